#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod api;
pub mod command;
#[cfg(feature = "dev-certs")]
mod dev;
mod disk;
mod driver;
mod error;
mod log;
mod net;
mod ports;

pub use api::handle::{
    About, Blocking, Campaign, Handle, Lease, Link, Lock, Pending, Promise, Published, ReadAnswer, Runtime,
    Sleep, Subscribers, Subscription, Watcher, wait, within,
};
pub use api::lock_queue::{LockPlace, Turn};
pub use api::notice::{Backlog, Notice, TooManyWatchers};
pub use api::results::{Added, Commit, Deleted, Swap, decode, decode_found, encode};
pub use api::typed::{Encoding, TypedPage, TypedUpdate};
pub use api::watch::{Feed, Watch, WatchEvent};
#[cfg(feature = "dev-certs")]
pub use dev::certs;
#[cfg(feature = "dev-certs")]
pub use dev::cluster::{ClusterError, dev_cluster, leader_among};
pub use disk::backup::{BackupError, read_backup, save_backup, save_chunks};
pub use disk::directory::Directory;
pub use disk::files::{Files, Perform, belongs_to, verb};
pub use disk::recover::{RecoverError, Recoverable, Recovered};
pub use disk::restore::restore;
pub use disk::text_files::{look_alike, read_pem, read_text};
pub use disk::worker::{DiskReport, Worker, text_of, wake};
pub use driver::clock::{Clock, TimeSource};
pub use driver::event_log::Journal;
pub use driver::inbox::{Ask, Inbox, Requester, Waiting};
pub use driver::node_state::{End, News};
pub use driver::recorders::{Flight, Recorders, Unwritten};
pub use driver::start::{
    ClientGround, Ground, bind, client_name, dial_error, prepare, prepare_client, resolve,
};
pub use driver::turns::{Adapter, Answered, Driven, Tickets, Turns};
pub use error::{StartError, in_words};
pub use net::file_limit::{Visitor, leaves_enough, raise_file_limit};
pub use net::inbound::{Jammed, Visitors};
pub use net::loopback::Loopback;
pub use net::renewal::{Expiries, Renewal, RenewalError};
pub use net::send::send;
pub use ports::control::Control;
#[cfg(unix)]
pub use ports::control::connect;
pub use ports::monitor::{Monitor, Observe, openmetrics};
#[cfg(feature = "inspect")]
pub use ports::redis::{LocalRedis, SimulatedRedis};
pub use ports::redis::{RedisPort, ServeRedis};
