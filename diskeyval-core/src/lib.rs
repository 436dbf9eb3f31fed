#![doc = include_str!("../README.md")]
//!
//! # The API at a glance
//!
//! | Task | Items |
//! |---|---|
//! | Create an engine | [`Config`] → [`Settings`] → [`Engine`], with a [`Seed`]; [`ClientConfig`] → [`ClientSettings`] → [`ClientEngine`] |
//! | Take a turn | [`Turn`], [`Input`], [`Effect`], [`Instant`], [`Deadline`] |
//! | Pass requests of the program | [`Request`], [`Ticket`], [`Answer`], [`Event`] |
//! | Connections | [`ConnId`], [`DialId`], [`Origin`], [`CloseReason`], [`DialError`], [`identity`] |
//! | Disk | [`DiskOp`], [`OpId`], [`FileName`], [`DiskDone`], [`DiskError`], [`storage`] |
#![cfg_attr(feature = "tls", doc = " | TLS (feature `tls`) | [`tls`] |")]
#![cfg_attr(
    feature = "host",
    doc = " | A whole node for an adapter (feature `host`) | [`host`], [`record`] |"
)]
//!
//! The other types are the keys, results and errors that programs see. The front page of each
//! adapter groups them.
#![cfg_attr(docsrs, feature(doc_cfg))]
#![no_std]
#![forbid(unsafe_code)]

#[cfg(feature = "host")]
pub mod host;

#[cfg(feature = "host")]
pub use diskeyval_proto::record;
#[cfg(feature = "tls")]
pub use diskeyval_proto::tls;
pub use diskeyval_proto::{
    Address, Answer, Backup, BackupReader, BackupStream, BadBackup, BadPosition, Batch,
    BatchResult, Cause, CertificateStatus, Certificates, Change, ClientAccess, ClientConfig,
    ClientEngine, ClientSettings, CloseReason, ClusterId, Command, Config, ConfigError, ConnId,
    Damage, Deadline, DialError, DialId, Discovery, DiscoveryStatus, DiskDone, DiskError, DiskOp,
    Doubt, Effect, Effects, Engine, EntryId, Error, Event, Expect, Expiry, Explanation, Fault,
    FileName, Finding, Hindrance, Incarnation, Index, Input, Instant, IntoBytes, KeyRange, LeaseId,
    Limits, MAX_CLUSTER_NAME, MAX_MEMBERS, MAX_OPERATIONS, Member, MemberChange, MemberRole,
    MemberStatus, MemoryUsage, Metrics, NodeId, Obstacle, Op, OpId, OpResult, Origin, Outcome,
    Page, Peer, Persistence, Position, RaftRole, Read, Recovery, Redis, RedisTls, Refusal, Request,
    Scan, Secret, Seed, Settings, Standing, Status, StorageFault, TTLS, Term, Ticket, Timer,
    Timestamp, Tls, TlsFiles, Turn, Update, Versioned, View, Watched, explain, identity,
    is_lock_key, storage,
};
