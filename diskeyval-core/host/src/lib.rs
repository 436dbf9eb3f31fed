#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]
#![cfg_attr(
    not(feature = "redis"),
    allow(dead_code, reason = "only the Redis port uses some of the host")
)]

pub mod adapter;
mod api;
mod blocking;
mod clock;
pub mod command;
mod crypto;
#[cfg(feature = "dev-certs")]
mod dev;
mod disk;
mod driver;
mod error;
mod fork;
mod log;
mod net;
pub mod parts;
mod ports;
#[cfg(feature = "inspect")]
pub mod simulation;
pub mod store;
mod sync;
mod takeover;
mod threads;
mod troubles;

pub use api::handle::{
    Blocking, Campaign, Fence, Handle, Holder, HolderWatcher, Lease, Lock, Mirror, MirrorView,
    NodeInfo, NodeShared, Pending, Promise, Published, ReadAnswer, Runtime, ScanStream, Sleep,
    Subscribers, Subscription, Transaction, Watcher, shut_down, wait, within, without_waiting,
};
pub use api::lock_queue::{LockPlace, QueuePosition};
pub use api::notice::{Backlog, Notice, TooManyWatchers, fit_backlog};
pub use api::results::{Added, Commit, Deleted, Swap, decode, encode};
pub use api::signals::{SignalGuard, exit_at_second_interrupt};
pub use api::store_config::StoreConfig;
pub use api::typed::{Encoding, TypedPage, TypedUpdate};
pub use api::watch::{Watch, WatchEvent, WatchState};
pub use blocking::unblock;
pub use clock::{Clock, TimeSource};
#[cfg(feature = "dev-certs")]
pub use dev::certs;
#[cfg(feature = "dev-certs")]
pub use dev::cluster::{ClusterError, DevCluster, dev_cluster, leader_among};
pub use disk::backup::{
    BackupError, read_backup, read_backup_from, save_backup, save_chunks, verify_backup,
};
pub use disk::directory::Directory;
pub use disk::files::{DiskBackend, Files, completes_with, describe_disk_op};
pub use disk::recover::{RecoverError, Recoverable, Recovered};
pub use disk::restore::{restore, restore_named};
pub use disk::text_files::{check_start_of_text, decoded, describe_lookalike, read_pem, read_text};
pub use disk::thread::DiskThread;
pub use disk::volume::VolumeGauge;
pub use disk::worker::{DiskReport, DiskWorker, panic_message, wake_task};
pub use diskeyval_proto::internal::{
    BuildIdHasher, EngineExt, LOCK_WAIT, MAX_LOCK_WAIT, OpExt, SettingsExt, is_in_queue,
    is_lock_key, options,
};
#[cfg(feature = "redis")]
pub use diskeyval_redis::copied as redis_keys;
pub use driver::directories::check_replaced_directory;
pub use driver::dropped_writes::DroppedWrites;
pub use driver::event_log::EventLog;
pub use driver::inbox::{Admission, Inbox, InboxMessage, Requester};
pub use driver::memory::dedicate_process;
pub use driver::node_state::{NodeState, StopReason};
pub use driver::overrides::{check_switches, is_off_in_vain};
pub use driver::recorders::{FlightHandle, PendingRecordings, Recorders};
pub use driver::start::{PreparedClient, PreparedNode, bind, client_name, prepare, prepare_client};
pub use driver::turns::{Adapter, Answered, Driven, Tickets, Turns};
pub use error::{StartError, io_error_text};
pub use fork::ForkGuard;
pub use log::log_guarded;
pub use net::connections::Connections;
pub use net::discovery::choose_id;
pub use net::file_limit::{ConnectionKind, check_file_limit, raise_file_limit};
pub use net::inbound::{AcceptErrors, InboundConnections};
pub use net::loopback::Loopback;
pub use net::renewal::{ExpiryWarnings, Renewal, RenewalError};
pub use net::secret::{new_secret, readable_secret_warning};
pub use net::send::send;
pub use net::sockets::{dial_error, resolve};
pub use ports::CONTROL_SOCKET;
pub use ports::control::{Control, ControlStream, TRY_AGAIN, connect};
pub use ports::monitor::{Monitor, Observe, openmetrics};
pub use ports::redis::PortWait;
#[cfg(feature = "inspect")]
pub use ports::redis::{LocalRedis, SimulatedRedis};
pub use threads::spawn_thread;
