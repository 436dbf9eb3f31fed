//! Forwards the calls of the suite for programs to an adapter.
//!
//! The test of each adapter includes this file. It names the adapter `product`, and defines how to wait: with `now` for the result of
//! a call, and with `waited` for a pending answer.

use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::time::Duration;

use diskeyval_sim::conformance::api::{
    self, Body, Campaign, Change, Client, Cluster, Drive, Events, HolderWatcher, Lease, Lock, Mirror, Node,
    Parcel, ParcelChange, Pending, Product, Recoverable, TryChange, TryParcelChange, Watcher,
};
use diskeyval_sim::internal::api_methods;

use super::product::{self, *};
use super::{now, waited};

/// The adapter.
pub(crate) struct Tested;

impl Product for Tested {
    fn name(&self) -> &'static str {
        super::NAME
    }

    fn sources(&self) -> Vec<PathBuf> {
        super::sources()
    }

    fn is_of_the_process(&self, thread: &str) -> bool {
        super::is_of_the_process(thread)
    }

    fn start(&self, config: Config) -> Result<Node, StartError> {
        now(product::Node::start(config)).wrap()
    }

    fn start_on(&self, listener: TcpListener, config: Config) -> Result<Node, StartError> {
        now(product::Node::start_on(listener, config)).wrap()
    }

    fn with_driver(&self, config: Config) -> Result<(Node, Drive), StartError> {
        now(product::Node::with_driver(config)).map(|(node, driver)| (node.wrap(), super::drive(driver)))
    }

    fn with_driver_on(&self, listener: TcpListener, config: Config) -> Result<(Node, Drive), StartError> {
        now(product::Node::with_driver_on(listener, config))
            .map(|(node, driver)| (node.wrap(), super::drive(driver)))
    }

    fn connect(&self, config: ClientConfig) -> Result<Client, StartError> {
        now(product::Client::connect(config)).wrap()
    }

    fn open(&self, config: StoreConfig) -> Result<Option<Node>, StartError> {
        Ok(now(AnyStore::open(config))?.node().map(Wrap::wrap))
    }

    fn dev(&self, nodes: usize) -> Result<Cluster, String> {
        now(product::Cluster::dev(nodes)).map_err(|error| error.to_string()).wrap()
    }

    fn dev_with(&self, nodes: usize, adjust: &dyn Fn(Config) -> Config) -> Result<Cluster, String> {
        now(product::Cluster::dev_with(nodes, adjust)).map_err(|error| error.to_string()).wrap()
    }

    fn recoverable(&self, dir: &Path) -> Result<Recoverable, RecoverError> {
        now(product::Recoverable::open(dir)).wrap()
    }
}

/// Turns a result of the adapter into that of the suite.
trait Wrap<T> {
    fn wrap(self) -> T;
}

/// Most are the same.
impl<T> Wrap<T> for T {
    fn wrap(self) -> T {
        self
    }
}

impl Wrap<Campaign> for product::Campaign {
    fn wrap(mut self) -> Campaign {
        Box::new(move || now(self.next()).map(Wrap::wrap))
    }
}

impl Wrap<Node> for &product::Node {
    fn wrap(self) -> Node {
        self.clone().wrap()
    }
}

impl Wrap<Vec<Node>> for &[product::Node] {
    fn wrap(self) -> Vec<Node> {
        self.iter().map(Wrap::wrap).collect()
    }
}

impl Wrap<Result<Node, Error>> for Result<&product::Node, Error> {
    fn wrap(self) -> Result<Node, Error> {
        self.map(Wrap::wrap)
    }
}

/// A value of the adapter.
struct Forward<T>(T);

/// Implements the methods of a trait of the suite.
macro_rules! forward {
    ($({ $self:ident $of:ident $(
        $kind:ident $method:ident(
            $(&$($by:ident)+)? $(move $own:ident)? $(, $arg:ident: $type:ty)*
        ) -> $result:ty $(= $call:expr)? $(, $name:literal)?;
    )* })+) => {
        $($(
            fn $method($(&$($by)+)? $($own: Box<Self>)? $(, $arg: $type)*) -> $result {
                call!($kind $self.0.$method($($arg),*) $(, $call)?).wrap()
            }
        )*)+
    };
}

/// Calls the method of the same name, unless another call is given.
macro_rules! call {
    (async $($call:tt)+) => { now(call!(fn $($call)+)) };
    (fn $same:expr) => { $same };
    (fn $same:expr, $call:expr) => { $call };
}

/// Implements a trait of the suite for a type of the adapter, and wraps its values.
macro_rules! types {
    ($($calls:ident for $type:ident$(<$item:ident: $bound:path>)?;)*) => { $(
        impl$(<$item: $bound + 'static>)? api::$calls$(<$item>)? for Forward<product::$type$(<$item>)?> {
            api_methods!($type forward);
        }

        impl$(<$item: $bound + 'static>)? Wrap<$type$(<$item>)?> for product::$type$(<$item>)? {
            fn wrap(self) -> $type$(<$item>)? {
                $type::new(Forward(self))
            }
        }

        impl<$($item: $bound + 'static,)? E> Wrap<Result<$type$(<$item>)?, E>> for Result<product::$type$(<$item>)?, E> {
            fn wrap(self) -> Result<$type$(<$item>)?, E> {
                self.map(Wrap::wrap)
            }
        }
    )* };
}

/// The values of a mirror.
trait Value: Clone + Send + Sync {}

impl<T: Clone + Send + Sync> Value for T {}

types! {
    MirrorCalls for Mirror<T: Value>;
    HolderWatcherCalls for HolderWatcher;
    Calls for Node;
    ClientCalls for Client;
    Group for Cluster;
    Awaited for Pending<T: Send>;
    Told for Events;
    Watching for Watcher<U: From<Update>>;
    Leased for Lease;
    Locked for Lock;
    Lost for Recoverable;
}

impl Wrap<Result<Option<Lock>, Error>> for Result<Option<product::Lock>, Error> {
    fn wrap(self) -> Result<Option<Lock>, Error> {
        self.map(|lock| lock.map(Wrap::wrap))
    }
}

impl api::Another for Forward<product::Node> {
    fn another(&self) -> Node {
        self.0.clone().wrap()
    }
}
