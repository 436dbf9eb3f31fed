//! An embeddable, replicated key/value store, for programs with threads.
//!
//! ```no_run
//! use diskeyval_mio::{Config, Node};
//!
//! fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let node = Node::start(Config::from_env()?.persist_by_default("data"))?;
//!     node.wait_serving(std::time::Duration::MAX)?; // a new cluster waits for `init`
//!     node.set("greeting", "hello")?; // on the disks of a majority
//!     println!("{:?}", node.get("greeting")?); // at any replica
//!     node.end();
//!     Ok(())
//! }
//! ```
//!
//! Each replica of your service starts one [`Node`]. `DISKEYVAL_ALONE=true cargo run` runs this
//! program on a laptop. [A program with a lock and a clean stop](#diskeyval-mio) follows this
//! overview, of which most programs need only the first five rows.
//!
//! | Task | Items |
//! |---|---|
//! | Start a node, or connect to one | [`Node`] with a [`Config`]; [`Client`] with a [`ClientConfig`]. [`Store`] has the methods of both; [`AnyStore`] is either, by a [`StoreConfig`] |
//! | Write and read | [`Commit`], [`Deleted`], [`Expect`] → [`Swap`], [`Added`], [`Versioned`], [`Read`], [`Typed`]; [`Error`] |
//! | Locks, elections, expiring keys | [`Lock`], [`Campaign`], [`Lease`], [`Expiry`]; [`Holder`], [`HolderWatcher`] |
//! | Limits, jobs and feeds | [`Limiter`] → [`Allowance`]; [`Queue`] → [`Job`]; [`Every`] → [`Tick`]; [`Consumer`] → [`Entries`]; [`Semaphore`] → [`Permit`]; [`Timestamp`] |
//! | Configuration and flags | [`Mirror`] → [`MirrorView`] |
//! | Several keys at once | [`Transaction`]; [`Batch`] of [`Op`]s → [`BatchResult`], [`OpResult`] |
//! | Scan | [`KeyRange`], [`Scan`] → [`Page`], [`TypedPage`], [`ScanStream`]; [`View`] |
//! | Watch keys | [`Watch`] → [`Watcher`] → [`WatchEvent`], [`Update`], [`TypedUpdate`]; [`Position`] |
//! | End at SIGTERM | [`Store::end_on_signals`] → [`SignalGuard`] |
//! | Follow the node | [`Events`] → [`Notice`], [`Event`], [`Change`] |
//! | Send without waiting | [`Command`] → [`Pending`] → [`Outcome`] |
//! | Configure | [`Discovery`], [`Secret`], [`Peer`], [`Address`], [`NodeId`], [`Tls`], [`TlsFiles`], [`Persistence`], [`Limits`], [`ClientAccess`], [`Redis`], [`RedisTls`] |
//! | Change the members | [`Member`], [`MemberChange`], [`MemberStatus`] |
//! | Monitor | [`Status`], [`Metrics`], [`openmetrics`], [`explain`], [`FlightRecording`] |
//! | Back up and recover | [`save_backup`], [`read_backup`], [`restore`], [`Backup`], [`Recoverable`], [`storage`] |
//! | Run a node in your own event loop | [`Driver`] |
#![cfg_attr(
    feature = "dev-certs",
    doc = " | Test (feature `dev-certs`) | [`Cluster`], [`certs`] |"
)]
//!
//! | Error | Says why |
//! |---|---|
//! | [`StartError`], [`ConfigError`] | a node or client did not start |
//! | [`Refusal`] | a request had no effect. [`Hindrance`] explains a refused transfer of leadership, [`Obstacle`] a refused membership change |
//! | [`Doubt`] | the outcome of a write is unknown |
//! | [`Fault`] | a node has halted |
//!
#![doc = include_str!("../README.md")]
#![cfg_attr(docsrs, feature(doc_cfg))]
#![forbid(unsafe_code)]
#![cfg_attr(
    not(feature = "redis"),
    allow(dead_code, reason = "only the Redis port has a poll to watch")
)]

// The reference lists methods in the order of these modules.
mod start;

mod store;

#[cfg(feature = "dev-certs")]
mod cluster;
mod driver;
mod events;
mod lease;
mod loan;
mod mirror;
mod net;
mod notifier;
mod own_loop;
mod parts;
mod pending;
mod scan_stream;
mod signals;
mod sync;
mod threads;
mod typed;
mod watcher;

pub use bytes::Bytes;
#[cfg(feature = "dev-certs")]
pub use cluster::Cluster;
pub use diskeyval_core::record::FlightRecording;
pub use diskeyval_core::{
    Address, Backup, BackupStream, BadBackup, BadPosition, Batch, BatchResult, Cause,
    CertificateStatus, Certificates, Change, ClientAccess, ClientConfig, CloseReason, Command,
    Config, ConfigError, Damage, DialError, Discovery, DiscoveryStatus, Doubt, Error, Event,
    Expect, Expiry, Explanation, Fault, FileName, Finding, Hindrance, IntoBytes, KeyRange, LeaseId,
    Limits, Member, MemberChange, MemberRole, MemberStatus, MemoryUsage, Metrics, NodeId, Obstacle,
    Op, OpResult, Outcome, Page, Peer, Persistence, Position, RaftRole, Read, Recovery, Redis,
    RedisTls, Refusal, Scan, Secret, Standing, Status, StorageFault, TTLS, Term, Timestamp, Tls,
    TlsFiles, Update, Versioned, View, explain, is_lock_key, storage,
};
pub use diskeyval_host::parts::Allowance;
pub use diskeyval_host::{
    Added, BackupError, Commit, Deleted, Holder, MirrorView, Notice, RecoverError, Recoverable,
    Recovered, RenewalError, StartError, StoreConfig, Swap, TooManyWatchers, Transaction,
    TypedPage, TypedUpdate, Watch, WatchEvent, openmetrics, raise_file_limit, read_backup, restore,
    restore_named, save_backup,
};
#[cfg(feature = "dev-certs")]
pub use diskeyval_host::{ClusterError, certs};
pub use events::Events;
pub use lease::{Campaign, Lease, Lock};
pub use mirror::{HolderWatcher, Mirror};
pub use notifier::SubscriptionId;
pub use own_loop::Driver;
pub use parts::{Consumer, Entries, Every, Job, Limiter, Permit, Queue, Semaphore, Tick};
pub use pending::Pending;
pub use scan_stream::ScanStream;
pub use signals::SignalGuard;
pub use store::{AnyStore, Client, Node, Store, kind};
pub use typed::Typed;
pub use watcher::Watcher;

/// Compiles and runs the examples of the README at the top of the repository.
#[cfg(all(doctest, feature = "dev-certs", feature = "ring"))]
#[doc = include_str!("../../README.md")]
mod readme {}

/// Compiles and runs the examples of the manual.
#[cfg(all(doctest, feature = "dev-certs", feature = "ring"))]
#[doc = include_str!("../../docs/src/api.md")]
#[doc = include_str!("../../docs/src/parts.md")]
#[doc = include_str!("../../docs/src/recipes-ranges.md")]
#[doc = include_str!("../../docs/src/service.md")]
#[doc = include_str!("../../docs/src/configuration.md")]
#[doc = include_str!("../../docs/src/locks.md")]
#[doc = include_str!("../../docs/src/clients.md")]
#[doc = include_str!("../../docs/src/membership.md")]
mod manual {}
