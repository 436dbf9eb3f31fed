//! Tests the public API of a product, method by method.
//!
//! A product implements [`Product`], and [`Calls`], [`Awaited`], [`Told`], [`Group`] and [`Lost`] for the
//! values that it returns. Each method of these traits calls one method of the product, and does nothing
//! else. An asynchronous product blocks on it.
//!
//! ```text
//!  cases/ ──▶ calls.rs: Node, Pending, Events, Cluster, Recoverable ──▶ the product's methods
//!    │             ├─ has the methods that stand in the table of methods.rs
//!    │             └─ notes what was called: a whole run has to come to all of them
//!    └──────▶ names.rs: what is public in the product's sources has to be in that list
//! ```
//!
//! All nodes are in this process, on the loopback interface. After each case, no thread and no file
//! descriptor may be left, so cases run one at a time.

#[cfg(unix)]
mod broken_pipe;
mod calls;
mod cases;
mod fixture;
mod methods;
mod names;

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::OnceLock;
use std::thread;
use std::time::{Duration, Instant};

use diskeyval_core::host::{RecoverError, StartError, StoreConfig};
use diskeyval_core::{ClientConfig, Config, NodeId, Tls};

#[cfg(unix)]
pub use broken_pipe::break_connections;
pub use calls::{
    Another, Awaited, Body, Calls, Campaign, Change, Client, ClientCalls, Cluster, Drive, Events, Group,
    HolderWatcher, HolderWatcherCalls, Lease, Leased, Lock, Locked, Lost, METHODS, Mirror, MirrorCalls, Node,
    Parcel, ParcelChange, Pending, Recoverable, Told, TryChange, TryParcelChange, Watcher, Watching,
};
pub use names::ALONE;

use super::leftovers::left;
use super::runner::{self, Ready, Verdict, say};
use fixture::Fixture;

/// The public API of a product.
pub trait Product: Sync {
    /// Returns the name of its runtime, `mio` or `smol`, as in [`ALONE`].
    fn name(&self) -> &'static str;

    /// Returns the folders and files that contain its public methods.
    fn sources(&self) -> Vec<PathBuf>;

    /// See [`Adapter::certificates`](super::Adapter::certificates).
    ///
    /// # Errors
    /// Why no certificates could be issued.
    fn certificates(&self, nodes: &[NodeId]) -> Result<Vec<Tls>, String> {
        super::issue(nodes).map_err(|error| error.to_string())
    }

    /// See [`Adapter::is_of_the_process`](super::Adapter::is_of_the_process).
    fn is_of_the_process(&self, thread: &str) -> bool;

    /// `Node::start`.
    ///
    /// # Errors
    /// Those of the product.
    fn start(&self, config: Config) -> Result<Node, StartError>;

    /// `Node::start_on`.
    ///
    /// # Errors
    /// Those of the product.
    fn start_on(&self, listener: TcpListener, config: Config) -> Result<Node, StartError>;

    /// `Node::with_driver`.
    ///
    /// # Errors
    /// Those of the product.
    fn with_driver(&self, config: Config) -> Result<(Node, Drive), StartError>;

    /// `Node::with_driver_on`.
    ///
    /// # Errors
    /// Those of the product.
    fn with_driver_on(&self, listener: TcpListener, config: Config) -> Result<(Node, Drive), StartError>;

    /// `Client::connect`. A product that was written before there was a client still compiles, and fails here.
    ///
    /// # Errors
    /// Those of the product.
    fn connect(&self, config: ClientConfig) -> Result<Client, StartError> {
        let _ = config;
        panic!("this product does not have Client::connect")
    }

    /// `AnyStore::open`, then `AnyStore::node`.
    ///
    /// # Errors
    /// Those of the product.
    fn open(&self, config: StoreConfig) -> Result<Option<Node>, StartError> {
        let _ = config;
        panic!("this product does not have AnyStore::open")
    }

    /// `Cluster::dev`.
    ///
    /// # Errors
    /// Those of the product, as text.
    fn dev(&self, nodes: usize) -> Result<Cluster, String>;

    /// `Cluster::dev_with`.
    ///
    /// # Errors
    /// Those of the product, as text.
    fn dev_with(&self, nodes: usize, adjust: &dyn Fn(Config) -> Config) -> Result<Cluster, String>;

    /// `Recoverable::open`.
    ///
    /// # Errors
    /// Those of the product.
    fn recoverable(&self, dir: &Path) -> Result<Recoverable, RecoverError>;
}

/// Runs all cases, or those whose names contain the text on the command line, like [`super::main`]. If all
/// cases were run, every method must have been called.
///
/// With `DISKEYVAL_API_SHARD=1/4`, only the second of every four cases runs, so that several processes can share the suite. The
/// last line then begins with `not called:`, and lists the methods that this shard has not called.
pub fn main(product: &impl Product) -> ExitCode {
    // Threads and descriptors that belong to the process or to the suite exist after the first cluster.
    let first = OnceLock::new();
    let first = &|| {
        *first.get_or_init(|| {
            cases::warm_up(&Fixture::new(product));
            left(&|thread| product.is_of_the_process(thread))
        })
    };
    let ready = |case: &'static cases::Case| Ready {
        name: case.name,
        demand: case.demand.into(),
        run: Box::new(move || {
            let first = first();
            (case.run)(&Fixture::new(product));
            nothing_is_left(product, first);
        }),
    };
    let shard = std::env::var("DISKEYVAL_API_SHARD").ok().map(|text| {
        let numbers = text.split_once('/').and_then(|(nth, of)| Some((nth.parse().ok()?, of.parse().ok()?)));
        numbers.filter(|(nth, of)| nth < of).expect("DISKEYVAL_API_SHARD has the form 0/4")
    });
    runner::assert_unique(cases::CASES.iter().map(|case| case.name));
    let (nth, of) = shard.unwrap_or((0, 1));
    let cases: Vec<_> = cases::CASES.iter().skip(nth).step_by(of).map(ready).collect();
    match runner::run(&cases, 1) {
        Verdict::Over(code) => code,
        Verdict::AllPass if shard.is_some() => {
            say(&format!("not called: {}", calls::missed().join(" ")));
            ExitCode::SUCCESS
        }
        Verdict::AllPass => {
            let missed = calls::missed();
            if missed.is_empty() {
                return ExitCode::SUCCESS;
            }
            say(&format!("no case has called {missed:?}"));
            ExitCode::FAILURE
        }
    }
}

/// Waits until the resources of all nodes are released, which may be later than the end of a call that does
/// not wait.
fn nothing_is_left(product: &impl Product, first: (usize, usize)) {
    let end = Instant::now() + AGES;
    loop {
        let now = left(&|thread| product.is_of_the_process(thread));
        if now.0 <= first.0 && now.1 <= first.1 {
            return;
        }
        assert!(Instant::now() < end, "threads and descriptors: {now:?} are left of {first:?}");
        thread::sleep(Duration::from_millis(5));
    }
}

/// A timeout that even a very busy machine does not reach. No case waits for it to pass.
const AGES: Duration = Duration::from_secs(60);
