#![doc = include_str!("../README.md")]
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod bootstrap;
mod bounded;
mod client;
mod config;
mod engine;
mod explain;
mod fleet;
pub mod identity;
#[cfg(any(test, feature = "inspect"))]
pub mod inspect;
#[doc(hidden)]
pub mod internal;
mod io;
mod kv;
#[doc(hidden)]
pub mod mutants;
mod offline;
mod prng;
mod raft;
#[cfg(any(test, feature = "record"))]
pub mod record;
mod requests;
#[cfg(test)]
mod script;
mod small;
mod snapshot;
mod store;
#[cfg(any(test, feature = "inspect"))]
pub mod testkit;
pub mod text;
#[cfg(feature = "tls")]
pub mod tls;
mod transport;
mod turn;
mod types;

/// Examines a node's directory without running the node: what its files contain, whether they are
/// valid, and which state a new cluster could start from.
pub mod storage {
    pub use crate::offline::{Description, NoRecovery, Recoverer, describe};
}

pub use client::ClientEngine;
pub use config::{
    ClientAccess, ClientConfig, ClientSettings, Config, Discovery, Limits, MAX_CLUSTER_NAME, Peer,
    Persistence, Redis, RedisTls, Secret, Settings, Tls, TlsFiles,
};
pub use engine::Engine;
pub use explain::{Explanation, Finding, explain};
pub use io::{
    Answer, Change, DiskDone, DiskError, DiskOp, Effect, Event, Input, Origin, Read, Recovery,
    Request, Watched,
};
pub use kv::{Backup, BackupReader, BackupStream, BadBackup, Page, Scan, View};
pub use prng::Seed;
pub use store::{Record, gate};
pub use turn::{Effects, Turn};
pub use types::{
    Address, BadPosition, Batch, BatchResult, Cause, CertificateStatus, Certificates, CloseReason,
    ClusterId, Command, ConfigError, ConnId, Damage, Deadline, DialError, DialId, DiscoveryStatus,
    Doubt, EntryId, Error, Expect, Expiry, Fault, FileName, Hindrance, Incarnation, Index, Instant,
    IntoBytes, KeyRange, LeaseId, MAX_MEMBERS, MAX_OPERATIONS, Member, MemberChange, MemberRole,
    MemberStatus, MemoryUsage, Metrics, NodeId, Obstacle, Op, OpId, OpResult, Outcome, Position,
    RaftRole, Refusal, Standing, Status, StorageFault, TTLS, Term, Ticket, Timer, Timestamp,
    Update, Versioned, is_lock_key,
};
