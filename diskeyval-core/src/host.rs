//! A node for any runtime. Programs that embed a node need none of this: their adapter re-exports
//! the types that its calls take and return.
//!
//! | Task | Items |
//! |---|---|
//! | Run a node or client | [`adapter`], with your [`Runtime`] |
//! | Use sockets | [`bind`], [`send`] |
//! | Offer calls to programs | [`store`], and what its calls return, such as [`Lock`] and [`Watcher`] |
//! | Send requests without owning a node | [`Handle`], [`Pending`] |
//! | Wait for a call | [`wait`], [`within`] |

/// A whole node or client for any runtime. **The host decides; an adapter owns sockets, TLS
/// sessions and the way to wait.**
///
/// Implement [`Io`](adapter::Io), call [`start`](adapter::start), and take the turns of the
/// [`Driver`](adapter::Driver). The node then has all that those of `diskeyval-mio` and
/// `diskeyval-smol` have: disk, discovery, limits for floods, renewal of certificates, and the
/// ports for Redis clients and operators. "Writing an adapter" in the book "Internals" explains the
/// example `tokio_adapter`.
pub mod adapter {
    pub use diskeyval_host::adapter::{Driver, Io, Ports, Report, Started, start, start_client};
}

/// The calls of programs, as futures for any executor. Implement [`Adapter`](store::Adapter), and
/// [`Store`](store::Store) has all that `diskeyval-smol` offers. `diskeyval-mio` blocks on the same
/// futures.
pub mod store {
    pub use diskeyval_host::store::{Adapter, Events, Pending, Store, Typed, kind};
}

/// Ready-made parts: a rate limit, a queue, a consumer, periodic jobs and a semaphore.
pub mod parts {
    pub use diskeyval_host::parts::{
        Allowance, Consumer, Entries, Every, Job, Limiter, Permit, Queue, Semaphore, Tick,
    };
}

// What programs see through an adapter.
pub use diskeyval_host::{
    Added, BackupError, Commit, Deleted, Holder, MirrorView, Notice, RecoverError, Recoverable,
    Recovered, RenewalError, ScanStream, StartError, StoreConfig, Swap, TooManyWatchers,
    Transaction, TypedPage, TypedUpdate, Watch, WatchEvent, openmetrics, raise_file_limit,
    read_backup, restore, restore_named, save_backup,
};

// The handle, and what its calls and those of a store return.
pub use diskeyval_host::{
    Campaign, Encoding, Handle, HolderWatcher, Lease, Lock, Mirror, Pending, SignalGuard,
    Subscription, Watcher,
};

// What an adapter needs beside its driver.
pub use diskeyval_host::{Blocking, Runtime, Sleep, StopReason, bind, send, wait, within};

#[cfg(feature = "dev-certs")]
pub use diskeyval_host::{ClusterError, certs};
