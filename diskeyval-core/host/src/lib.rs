#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod answers;
mod backup;
#[cfg(feature = "dev-certs")]
pub mod certs;
mod clock;
mod closer;
#[cfg(feature = "dev-certs")]
mod cluster;
pub mod command;
mod connections;
#[cfg(unix)]
mod control;
#[cfg(not(unix))]
#[path = "no_control.rs"]
mod control;
mod descriptors;
mod directory;
mod error;
mod files;
mod handle;
mod inbox;
mod journal;
mod lock;
mod log;
mod loopback;
mod memory;
mod monitor;
mod news;
mod notice;
mod private;
mod recorders;
mod recover;
mod redis;
mod renewal;
mod restore;
mod send;
mod start;
mod text;
mod turns;
mod typed;
mod visitors;
mod watch;
mod worker;

pub use answers::{Added, Commit, Deleted, Swap, decode, decode_found, encode};
pub use backup::{BackupError, read_backup, save_backup, save_chunks};
pub use clock::{Clock, TimeSource};
#[cfg(feature = "dev-certs")]
pub use cluster::{ClusterError, dev_cluster, leader_among};
pub use control::Control;
#[cfg(unix)]
pub use control::connect;
pub use descriptors::{Visitor, leaves_enough, raise_file_limit};
pub use directory::Directory;
pub use error::{StartError, in_words};
pub use files::{Files, Perform, belongs_to, verb};
pub use handle::{
    About, Blocking, Campaign, Handle, Lease, Link, Lock, Pending, Promise, Published, ReadAnswer, Runtime,
    Sleep, Subscribers, Subscription, Watcher, wait, within,
};
pub use inbox::{Ask, Inbox, Requester, Waiting};
pub use journal::Journal;
pub use lock::{LockPlace, Turn};
pub use loopback::Loopback;
pub use monitor::{Monitor, Observe, openmetrics};
pub use news::{End, News};
pub use notice::{Backlog, Notice, TooManyWatchers};
pub use recorders::{Flight, Recorders, Unwritten};
pub use recover::{RecoverError, Recoverable, Recovered};
#[cfg(feature = "inspect")]
pub use redis::{LocalRedis, SimulatedRedis};
pub use redis::{RedisPort, ServeRedis};
pub use renewal::{Expiries, Renewal, RenewalError};
pub use restore::restore;
pub use send::send;
pub use start::{ClientGround, Ground, bind, client_name, dial_error, prepare, prepare_client, resolve};
pub use text::{look_alike, read_pem, read_text};
pub use turns::{Adapter, Answered, Driven, Tickets, Turns};
pub use typed::{Encoding, TypedPage, TypedUpdate};
pub use visitors::{Jammed, Visitors};
pub use watch::{Feed, Watch, WatchEvent};
pub use worker::{DiskReport, Worker, text_of, wake};
