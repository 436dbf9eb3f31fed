//! A conformance suite for all adapters. It runs an adapter with real sockets, files and clocks,
//! and checks that it carries out everything that [`diskeyval_core::Effect`] asks for and reports
//! everything that [`Input`](diskeyval_core::Input) describes.
//!
//! An adapter needs no hooks for it. It implements [`Adapter`] and [`Node`], which is a page, and
//! calls [`main`] from a test without a harness:
//!
//! ```toml
//! [[test]]
//! name = "conformance"
//! harness = false
//! ```
//!
//! ```no_run
//! # use std::time::Duration;
//! # use diskeyval_core::{Answer, Config, Request};
//! # use diskeyval_conformance::conformance::{self, Adapter, Node};
//! struct Mine;
//! # struct MyNode;
//!
//! impl Adapter for Mine {
//!     type Node = MyNode;
//! #   fn start(&self, config: Config) -> Result<MyNode, String> { Err("not yet".into()) }
//!     // …
//! }
//! # impl Node for MyNode {
//! #   fn ask(&self, request: Request, budget: Duration) -> Answer { Answer::Stopped }
//! #   fn stop(&self) {}
//! # }
//!
//! fn main() -> std::process::ExitCode {
//!     conformance::main(&Mine)
//! }
//! ```
//!
//! ```text
//!  this process                                                 the program of each node
//!  cases ──▶ cluster.rs ──▶ remote.rs ══ pipes, words.rs ══▶ served.rs ──▶ Adapter, Node
//!                └────────▶ Proxies   ◀════════ sockets ════════┘
//! ```
//!
//! Each node is a process, so that it can be killed without warning. Between any two nodes there is
//! a proxy that can cut, stall and split their connection.
//!
//! The suite simulates nothing: it uses real time, threads, sockets and files. `-- --list` prints
//! the cases; every adapter has to pass all of them, and those of [`certificates`] and [`duties`].

pub mod api;
mod cases;
pub mod certificates;
mod cluster;
mod damage;
pub mod disk;
pub mod duties;
mod leftovers;
mod load;
mod remote;
mod runner;
mod served;
pub mod sockets;
mod words;

use std::process::ExitCode;
use std::time::Duration;

use diskeyval_core::host::certs::{Authority, CertsError, Issued};
use diskeyval_core::{Answer, Config, NodeId, Request, Tls};

/// Makes a test of each of these cases, which are generic over the type that they test.
#[doc(hidden)]
#[macro_export]
macro_rules! tests_of {
    ($part:ident, $subject:ty: $($case:ident,)*) => {
        $(
            #[test]
            fn $case() {
                $crate::conformance::$part::cases::$case::<$subject>();
            }
        )*
    };
}

/// Starts nodes.
pub trait Adapter: Sync {
    /// A node of this adapter.
    type Node: Node;

    /// Issues certificates for these nodes, in their order, from an authority that is created for
    /// this call and then discarded. The default uses [`diskeyval_core::host::certs`].
    ///
    /// # Errors
    /// Why no certificates could be issued.
    fn certificates(&self, nodes: &[NodeId]) -> Result<Vec<Tls>, String> {
        issue(nodes).map_err(|error| error.to_string())
    }

    /// Starts a node, which from now on listens at the address in `config`. Does not wait for other
    /// nodes.
    ///
    /// # Errors
    /// Why the node cannot run: the address is in use, the directory belongs to another node, and
    /// so on.
    fn start(&self, config: Config) -> Result<Self::Node, String>;

    /// Returns whether a thread of this name belongs to the runtime of the process, and not to a
    /// node: to a pool that never shrinks, for example. All other threads must have ended when
    /// their node has stopped.
    fn is_of_the_process(&self, thread: &str) -> bool {
        let _ = thread;
        false
    }
}

/// A running node. Many threads send it requests at once.
pub trait Node: Send + Sync {
    /// Passes a request to the engine, and blocks until the answer is there. A request that the
    /// node no longer handles is answered with
    /// [`Refusal::Stopped`](diskeyval_core::Refusal::Stopped), one whose answer is lost with
    /// [`Doubt::Stopped`](diskeyval_core::Doubt::Stopped), and one that cannot be refused (a
    /// status, a view) with [`Answer::Stopped`].
    ///
    /// An asynchronous adapter blocks on the answer here. [`Request::Stop`] is never passed: that
    /// is [`stop`](Node::stop).
    fn ask(&self, request: Request, budget: Duration) -> Answer;

    /// Stops the node gracefully, and blocks until nothing of it is left: its address and directory
    /// are free, its connections are closed, and its threads have ended. Called once.
    fn stop(&self);
}

/// Runs all cases, or those whose names contain the text on the command line. Accepts `--list`,
/// `--exact` and `--test-threads`, and ignores the other options of Rust's test harness.
///
/// Call this first in `main`: the program is started again for each node.
pub fn main(adapter: &impl Adapter) -> ExitCode {
    match served::part() {
        Some(part) => served::serve(adapter, &part),
        None => {
            let certificates = |nodes: &[NodeId]| adapter.certificates(nodes);
            let ready = |case: &'static cases::Case| {
                let certificates = &certificates;
                runner::Ready {
                    name: case.name,
                    demand: case.demand.into(),
                    run: Box::new(move || (case.run)(certificates)),
                }
            };
            let verdict =
                runner::run(&cases::CASES.iter().map(ready).collect::<Vec<_>>(), usize::MAX);
            if matches!(verdict, runner::Verdict::AllPass) {
                runner::say(
                    "These cases try no discovery, signal, lock or renewal: `conformance::duties` \
                     does.",
                );
            }
            verdict.into()
        }
    }
}

fn issue(nodes: &[NodeId]) -> Result<Vec<Tls>, CertsError> {
    let authority = Authority::new("conformance")?;
    let issued = |node| {
        let Issued { cert_pem, key_pem } = authority.issue_node(node)?;
        Ok(Tls { cert: cert_pem, key: key_pem, ca: authority.cert_pem().to_owned() })
    };
    nodes.iter().map(issued).collect()
}

/// A timeout that even a very busy machine does not reach. No case waits for it to pass.
const LONG_TIMEOUT: Duration = Duration::from_secs(300);

#[cfg(test)]
mod tests {
    /// A case that is missing there would never run.
    #[test]
    fn the_macros_list_every_case() {
        for (list, cases) in [
            (include_str!("conformance/disk.rs"), include_str!("conformance/disk/cases.rs")),
            (include_str!("conformance/sockets.rs"), include_str!("conformance/sockets/cases.rs")),
        ] {
            let names =
                cases.lines().filter_map(|line| line.strip_prefix("pub fn ")?.split('<').next());
            let lost: Vec<&str> =
                names.filter(|name| !list.contains(&format!(" {name},\n"))).collect();
            assert!(lost.is_empty(), "no test is made of {lost:?}");
        }
    }
}
