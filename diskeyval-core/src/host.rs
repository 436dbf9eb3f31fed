//! What adapters share.

pub use diskeyval_host::Control;
pub use diskeyval_host::Directory;
pub use diskeyval_host::Journal;
pub use diskeyval_host::Loopback;
#[cfg(feature = "dev-certs")]
pub use diskeyval_host::certs;
pub use diskeyval_host::command;
#[cfg(unix)]
pub use diskeyval_host::connect;
pub use diskeyval_host::restore;
pub use diskeyval_host::send;
pub use diskeyval_host::{
    About, Blocking, Campaign, Handle, Lease, Link, Lock, Pending, Promise, Published, ReadAnswer, Runtime,
    Sleep, Subscribers, Subscription, Watcher, wait, within,
};
pub use diskeyval_host::{Adapter, Answered, Driven, Tickets, Turns};
pub use diskeyval_host::{Added, Commit, Deleted, Swap, decode, decode_found, encode};
pub use diskeyval_host::{Ask, Inbox, Requester, Waiting};
pub use diskeyval_host::{Backlog, Notice, TooManyWatchers};
pub use diskeyval_host::{BackupError, read_backup, save_backup, save_chunks};
pub use diskeyval_host::{
    ClientGround, Ground, bind, client_name, dial_error, prepare, prepare_client, resolve,
};
pub use diskeyval_host::{Clock, TimeSource};
#[cfg(feature = "dev-certs")]
pub use diskeyval_host::{ClusterError, dev_cluster, leader_among};
pub use diskeyval_host::{DiskReport, Worker, text_of, wake};
pub use diskeyval_host::{Encoding, TypedPage, TypedUpdate};
pub use diskeyval_host::{End, News};
pub use diskeyval_host::{Expiries, Renewal, RenewalError};
pub use diskeyval_host::{Feed, Watch, WatchEvent};
pub use diskeyval_host::{Files, Perform, belongs_to, verb};
pub use diskeyval_host::{Flight, Recorders, Unwritten};
pub use diskeyval_host::{Jammed, Visitors};
#[cfg(feature = "inspect")]
pub use diskeyval_host::{LocalRedis, SimulatedRedis};
pub use diskeyval_host::{LockPlace, Turn};
pub use diskeyval_host::{Monitor, Observe, openmetrics};
pub use diskeyval_host::{RecoverError, Recoverable, Recovered};
pub use diskeyval_host::{RedisPort, ServeRedis};
pub use diskeyval_host::{StartError, in_words};
pub use diskeyval_host::{Visitor, leaves_enough, raise_file_limit};
pub use diskeyval_host::{look_alike, read_pem, read_text};
