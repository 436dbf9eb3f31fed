//! The methods of a product, with a record of those that were called.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{LazyLock, Mutex};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::host::{
    Added, ClusterError, Commit, Deleted, Holder, MirrorView, Notice, RecoverError, Recovered, RenewalError,
    Swap, TooManyWatchers, Transaction, TypedPage, TypedUpdate, Watch, WatchEvent,
};
use diskeyval_core::record::FlightRecording;
use diskeyval_core::{
    Address, Backup, BackupStream, Batch, BatchResult, Command, Error, Expect, Expiry, Fault, KeyRange,
    LeaseId, Member, MemberChange, MemberStatus, Metrics, NodeId, Op, Outcome, Page, Peer, Position, Read,
    Recovery, Scan, Status, StorageFault, Tls, Update, Versioned, View,
};
use serde::ser::Error as _;
use serde::{Deserialize, Serialize, Serializer};

use crate::api_methods;
use crate::processes::lock;

/// Makes the new value from the old one.
pub type Change = Box<dyn FnMut(Option<&[u8]>) -> Bytes>;

/// Makes the new typed value from the old one.
pub type ParcelChange = Box<dyn FnMut(Option<Parcel>) -> Parcel>;

/// Makes the new value and a result from the old value, or refuses.
pub type TryChange = Box<dyn FnMut(Option<&[u8]>) -> Result<(Bytes, usize), Error>>;

/// The same for a typed value.
pub type TryParcelChange = Box<dyn FnMut(Option<Parcel>) -> Result<(Parcel, u32), Error>>;

/// The function of a transaction.
pub type Body = Box<dyn FnMut(&mut Transaction) -> Result<usize, Error>>;

/// The methods that were called so far.
static CALLED: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());

pub(super) fn called(method: &'static str) {
    let mut all = lock(&CALLED);
    if method.starts_with("Typed::") {
        // Each of these calls makes a typed view.
        all.insert("Node::typed_postcard");
    }
    all.insert(method);
}

/// Returns the methods that were not called yet.
pub(super) fn missed() -> Vec<&'static str> {
    let called = lock(&CALLED);
    METHODS.iter().copied().filter(|method| !called.contains(method)).collect()
}

/// Returns the name of a method in the product.
macro_rules! name {
    ($of:ident $method:ident) => {
        concat!(stringify!($of), "::", stringify!($method))
    };
    ($of:ident $method:ident $name:literal) => {
        $name
    };
}

/// Defines a trait with the methods of a product's type, and a handle that records each call.
macro_rules! calls {
    (
        $(#[$about:meta])*
        trait $calls:ident for $handle:ident$(<$item:ident $(= $default:ty)?>)? $(: $($bound:tt),+)?;
        $({ $self:ident $of:ident $(
            $kind:ident $method:ident(
                $(&$($by:ident)+)? $(move $own:ident)? $(, $arg:ident: $type:ty)*
            ) -> $result:ty $(= $call:expr)? $(, $name:literal)?;
        )* })+
    ) => {
        $(#[$about])*
        ///
        /// A method that a product does not implement panics, so a product that was written before there was that method compiles.
        #[allow(clippy::missing_errors_doc, reason = "each is the one of the product")]
        pub trait $calls$(<$item $(= $default)?>)? $(: $($bound +)+)? {
            $($(
                #[doc = concat!("`", name!($of $method $($name)?), "`.")]
                fn $method($(&$($by)+)? $($own: Box<Self>)? $(, $arg: $type)*) -> $result {
                    $(let _ = $arg;)*
                    panic!("this product does not have {}", name!($of $method $($name)?))
                }
            )*)+
        }

        $(#[$about])*
        pub struct $handle$(<$item $(= $default)?>)?(Box<dyn $calls$(<$item>)?>);

        impl$(<$item>)? $handle$(<$item>)? {
            const METHODS: &[&str] = &[$($(name!($of $method $($name)?)),*),+];

            /// Wraps one of the product.
            pub fn new(calls: impl $calls$(<$item>)? + 'static) -> Self {
                Self(Box::new(calls))
            }

            $($(
                pub(super) fn $method($(&$($by)+)? $($own)? $(, $arg: impl Into<$type>)*) -> $result {
                    called(name!($of $method $($name)?));
                    $self.0.$method($($arg.into()),*)
                }
            )*)+
        }
    };
}

api_methods! { Node calls
    /// A node.
    trait Calls for Node: Send, Sync, Another, 'static;
}

api_methods! { Client calls
    /// A client outside the cluster.
    trait ClientCalls for Client: Send, Sync, 'static;
}

api_methods! { Cluster calls
    /// A development cluster.
    trait Group for Cluster: Send, Sync, 'static;
}

api_methods! { Pending calls
    /// A pending answer.
    #[must_use = "the request has been made"]
    trait Awaited for Pending<T>: Send;
}

api_methods! { Events calls
    /// The events of a node.
    trait Told for Events: Send;
}

api_methods! { Watcher calls
    /// A watch of a range of keys.
    trait Watching for Watcher<U = Update>: Send;
}

api_methods! { Mirror calls
    /// A local copy of the keys with a prefix.
    trait MirrorCalls for Mirror<T>: Send;
}

api_methods! { HolderWatcher calls
    /// Follows who holds a lock.
    trait HolderWatcherCalls for HolderWatcher: Send;
}

api_methods! { Lease calls
    /// A lease.
    trait Leased for Lease: Send;
}

api_methods! { Lock calls
    /// A lock.
    trait Locked for Lock: Send;
}

api_methods! { Recoverable calls
    /// A directory from which a new cluster can be started.
    trait Lost for Recoverable;
}

/// Functions that do not take `&self`.
const OF_OTHERS: &[&str] = &[
    "Node::start",
    "Node::start_on",
    "Node::with_driver",
    "Node::with_driver_on",
    "Node::typed_postcard",
    "Client::typed_postcard",
    "Client::connect",
    "AnyStore::open",
    "AnyStore::node",
    "Cluster::dev",
    "Cluster::dev_with",
    "Recoverable::open",
];

/// The methods that a complete run calls.
pub static METHODS: LazyLock<Vec<&'static str>> = LazyLock::new(|| {
    let all = [
        Node::METHODS,
        Client::METHODS,
        Cluster::METHODS,
        Pending::<()>::METHODS,
        Events::METHODS,
        Watcher::<Update>::METHODS,
        Mirror::<()>::METHODS,
        HolderWatcher::METHODS,
        Lease::METHODS,
        Lock::METHODS,
        Recoverable::METHODS,
        OF_OTHERS,
    ];
    all.concat()
});

/// A node that can be cloned.
pub trait Another {
    /// `Node::clone`.
    fn another(&self) -> Node;
}

impl Clone for Node {
    fn clone(&self) -> Node {
        self.0.another()
    }
}

impl Iterator for Events {
    type Item = Notice;

    fn next(&mut self) -> Option<Notice> {
        Events::next(self)
    }
}

/// Drives a node until it has ended, on any thread.
pub type Drive = Box<dyn FnOnce() + Send>;

/// The elections in which a process takes part: each time it is elected, it gets the lock.
pub type Campaign = Box<dyn FnMut() -> Option<Result<Lock, Error>> + Send>;

/// A value of a program's own type, which may fail to serialize.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parcel {
    /// A number.
    pub number: u32,
    /// A text.
    pub word: String,
    /// Whether serialization fails.
    #[serde(serialize_with = "whole")]
    pub is_broken: bool,
}

fn whole<S: Serializer>(is_broken: &bool, serializer: S) -> Result<S::Ok, S::Error> {
    if *is_broken { Err(S::Error::custom("it is broken")) } else { serializer.serialize_bool(false) }
}
