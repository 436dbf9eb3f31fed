//! An embeddable, replicated key/value store, for async programs.
//!
//! ```no_run
//! use diskeyval_smol::{Config, Node};
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let node = Node::start(Config::from_env()?.persist_by_default("data")).await?;
//!     node.wait_serving(std::time::Duration::MAX).await?; // a new cluster waits for `init`
//!     node.set("greeting", "hello").await?; // on the disks of a majority
//!     println!("{:?}", node.get("greeting").await?); // at any replica
//!     node.end().await;
//!     Ok(())
//! }
//! ```
//!
//! Each replica of your service starts one [`Node`]. `DISKEYVAL_ALONE=true cargo run` runs this
//! program on a laptop. [A program with a lock and a clean stop](#diskeyval-smol) follows this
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
//! | Run a node on your own executor | [`Driver`] |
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

#[cfg(feature = "dev-certs")]
mod cluster;
mod driver;
mod executor;
mod net;
mod recover;
mod repoll;
mod start;
mod store;
mod timer;
mod waker;

use std::sync::{Mutex, MutexGuard, PoisonError};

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
pub use diskeyval_host::parts::{
    Allowance, Consumer, Entries, Every, Job, Limiter, Permit, Queue, Semaphore, Tick,
};
pub use diskeyval_host::store::{Events, Pending, Store, Typed};
pub use diskeyval_host::{
    Added, BackupError, Campaign, Commit, Deleted, Holder, HolderWatcher, Lease, Lock, Mirror,
    MirrorView, Notice, RecoverError, Recovered, RenewalError, ScanStream, SignalGuard, StartError,
    StoreConfig, Swap, TooManyWatchers, Transaction, TypedPage, TypedUpdate, Watch, WatchEvent,
    Watcher, openmetrics, raise_file_limit, read_backup, restore, restore_named, save_backup,
};
#[cfg(feature = "dev-certs")]
pub use diskeyval_host::{ClusterError, certs};
pub use driver::Driver;
pub use recover::Recoverable;
pub use store::{AnyStore, Client, Node, kind};

/// Takes a lock, even if a thread has panicked while it held it: each critical section leaves its
/// data consistent at every step. No lock is held while a task waits.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
