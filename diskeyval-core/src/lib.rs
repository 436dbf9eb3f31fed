#![doc = include_str!("../README.md")]
#![no_std]
#![forbid(unsafe_code)]

#[cfg(feature = "host")]
pub mod host;

#[cfg(feature = "mutants")]
pub use diskeyval_proto::mutants;
#[cfg(feature = "host")]
pub use diskeyval_proto::record;
#[cfg(feature = "tls")]
pub use diskeyval_proto::tls;
pub use diskeyval_proto::{
    Address, Answer, Backup, BackupReader, BackupStream, BadBackup, BadPosition, Batch, BatchResult, Cause,
    CertificateStatus, Certificates, Change, ClientAccess, ClientConfig, ClientEngine, ClientSettings,
    CloseReason, ClusterId, Command, Config, ConfigError, ConnId, Damage, Deadline, DialError, DialId,
    DiskDone, DiskError, DiskOp, Doubt, Effect, Effects, Engine, EntryId, Error, Event, Expect, Expiry,
    Explanation, Fault, FileName, Finding, Hindrance, Incarnation, Index, Input, Instant, IntoBytes,
    KeyRange, LeaseId, Limits, MAX_CLUSTER_NAME, MAX_MEMBERS, MAX_OPERATIONS, Member, MemberChange,
    MemberStatus, Metrics, NodeId, Obstacle, Op, OpId, OpResult, Origin, Outcome, Page, Part, Peer,
    Persistence, Position, Read, Record, Recovery, Redis, RedisTls, Refusal, Request, RoleName, Scan, Seed,
    Settings, Standing, Status, StorageFault, Term, Ticket, Timer, Tls, TlsFiles, Turn, Update, Versioned,
    View, Watched, explain, gate, identity, storage, text,
};
#[cfg(feature = "inspect")]
pub use diskeyval_proto::{inspect, testkit};
