//! What adapters share of the operating system. Programs that embed a node need none of this: their adapter re-exports the types that
//! its calls take and return.
//!
//! An adapter owns the sockets and TLS sessions between nodes, and decides how to wait. This module has the other parts:
//!
//! | Task | Items |
//! |---|---|
//! | Start | [`bind`], [`prepare`] → [`PreparedNode`], [`prepare_client`] → [`PreparedClient`], [`Recorders`] |
//! | Drive the engine | [`Turns`] calls your [`Adapter`]; [`Clock`], [`Inbox`], [`NodeState`], [`StopReason`] |
//! | Offer calls to programs | [`Handle`] on a [`Link`], with your [`Runtime`]; [`Pending`], [`Lease`], [`Lock`], [`Watcher`], [`Mirror`], [`wait`] |
//! | Store data | [`Directory`], [`Files`], [`DiskWorker`] |
//! | Connect | [`resolve`], [`send`], [`dial_error`], [`Renewal`] |
//! | Open ports, each with sockets and threads of its own | [`RedisPort`], [`Monitor`], [`Control`] and its [`command`]s |

// What programs see through an adapter.
pub use diskeyval_host::{
    Added, BackupError, Commit, Deleted, Holder, MirrorView, Notice, RecoverError, Recoverable, Recovered,
    RenewalError, StartError, StoreConfig, Swap, TooManyWatchers, Transaction, TypedPage, TypedUpdate, Watch,
    WatchEvent, openmetrics, raise_file_limit, read_backup, restore, restore_named, save_backup,
};

// What an adapter is made of.
pub use diskeyval_host::{
    Adapter, Answered, Backlog, Blocking, Campaign, Clock, Control, Directory, DiskBackend, DiskReport,
    DiskWorker, Encoding, Files, Handle, HolderWatcher, Inbox, Lease, Link, Lock, Loopback, Mirror, Monitor,
    NodeInfo, NodeState, Observe, Pending, PreparedClient, PreparedNode, Promise, Published, Recorders,
    RedisPort, Renewal, Requester, Runtime, ServeRedis, Sleep, StopReason, Subscribers, Subscription,
    TimeSource, Turns, Watcher, bind, dial_error, prepare, prepare_client, resolve, send, wait, within,
};

#[cfg(unix)]
#[doc(hidden)]
pub use diskeyval_host::connect;

#[cfg(feature = "dev-certs")]
pub use diskeyval_host::{ClusterError, certs, dev_cluster};

// Released names that are of no use outside this project, or that have a plainer name by now. Nothing is added here: the adapters of
// this project depend on `diskeyval-host`.
#[doc(hidden)]
pub use diskeyval_host::{
    AcceptErrors as Jammed, Admission as Waiting, ConnectionKind as Visitor, DiskBackend as Perform,
    DiskWorker as Worker, Driven, EventLog as Journal, ExpiryWarnings as Expiries, FlightHandle as Flight,
    InboundConnections as Visitors, InboxMessage as Ask, LockPlace, NodeInfo as About, NodeState as News,
    PendingRecordings as Unwritten, PreparedClient as ClientGround, PreparedNode as Ground,
    QueuePosition as Turn, ReadAnswer, StopReason as End, Tickets, WatchState as Feed,
    check_file_limit as leaves_enough, client_name, completes_with as belongs_to, decode, decode_found,
    describe_disk_op as verb, describe_lookalike as look_alike, encode, io_error_text as in_words,
    panic_message as text_of, read_pem, read_text, save_chunks, wake_task as wake,
};

#[cfg(feature = "dev-certs")]
#[doc(hidden)]
pub use diskeyval_host::leader_among;

#[cfg(feature = "inspect")]
#[doc(hidden)]
pub use diskeyval_host::{LocalRedis, SimulatedRedis};

/// The commands of operators, which the control socket and the prompt take: one line in, one line out.
pub mod command {
    pub use diskeyval_host::command::{Awaited, Command, Held, Operate, all_commands, request, serve};

    #[doc(hidden)]
    pub use diskeyval_host::command::{
        BYE, COMMAND_GRACE, COMMAND_LOCK_TTL, Reply, answer, error_reply as mistake, line,
        lock_busy_reply as not_free, lock_lost_reply as lost, max_line_len as longest, not_for_clients, peer,
        reply, report, text, update_line,
    };
}
