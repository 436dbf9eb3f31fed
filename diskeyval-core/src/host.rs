//! What adapters share of the operating system. Programs that embed a node need none of this: their adapter re-exports the types that
//! its calls take and return.
//!
//! **A new adapter begins with [`adapter`]**, which gives it a whole node. The other items are its parts:
//!
//! | Task | Items |
//! |---|---|
//! | Offer calls to programs | [`Handle`], with your [`Runtime`]; [`Pending`], [`Lease`], [`Lock`], [`Watcher`], [`Mirror`], [`SignalGuard`], [`wait`] |
//! | Use sockets | [`bind`], [`send`] |
//! | Drive an engine without [`adapter`] | [`prepare`], [`Recorders`], [`Link`], [`Turns`] with your [`Adapter`], [`DiskWorker`], [`Renewal`], [`RedisPort`], [`Monitor`], [`Control`] |
//!
//! An adapter that is built from the last row gets discovery, the size of its volume and signals. It keeps its own policy for floods,
//! and gets no later duty that concerns connections.

/// A whole node or client for any runtime. **The host decides; an adapter owns sockets, TLS sessions and the way to wait.**
///
/// Implement [`Io`](adapter::Io), call [`start`](adapter::start), and take the turns of the [`Driver`](adapter::Driver). The node then has
/// all that those of `diskeyval-mio` and `diskeyval-smol` have: disk, discovery, limits for floods, renewal of certificates, and the
/// ports for Redis clients and operators. "Writing an adapter" in the manual explains the example `tokio_adapter`.
pub mod adapter {
    pub use diskeyval_host::adapter::{Driver, Io, Ports, Report, Started, start, start_client};
}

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
    RedisPort, Renewal, Requester, Runtime, ServeRedis, SignalGuard, Sleep, StopReason, Subscribers,
    Subscription, TimeSource, Turns, Watcher, bind, dial_error, prepare, prepare_client, resolve, send, wait,
    within,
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
