//! Tests which certificates nodes accept. The suite has its own authority, which issues valid and
//! invalid ones. Peers made by the suite use them to connect to a node, and to accept its
//! connections, over real sockets.
//!
//! An adapter runs this suite in a second test without a harness, next to that of
//! [`conformance::main`](super::main):
//!
//! ```no_run
//! # use std::process::ExitCode;
//! # use std::time::Duration;
//! # use diskeyval_core::{Answer, Config, NodeId, Request, Tls};
//! # use diskeyval_conformance::conformance::{Adapter, Node, certificates};
//! # struct Mine;
//! # struct MyNode;
//! # impl Adapter for Mine {
//! #     type Node = MyNode;
//! #     fn certificates(&self, _: &[NodeId]) -> Result<Vec<Tls>, String> { Err("no CA".into()) }
//! #     fn start(&self, config: Config) -> Result<MyNode, String> { Err("not yet".into()) }
//! # }
//! # impl Node for MyNode {
//! #     fn ask(&self, request: Request, budget: Duration) -> Answer { Answer::Stopped }
//! #     fn stop(&self) {}
//! # }
//! fn main() -> ExitCode {
//!     certificates::main(&Mine, certificates::Log::Tracing)
//! }
//! ```
//!
//! Nodes run in the process of the test. The other peers use rustls without verification,
//! certificates made by `rcgen`, by `openssl` and by hand, and the protocol as the manual describes
//! it, which also lists the cases.

mod cases;
mod der;
mod handshakes;
mod issuer;
mod log;
mod rsa;
mod sessions;
mod subject;
mod talk;
mod test_peer;

use std::process::ExitCode;
use std::sync::{Arc, Mutex};

use self::cases::{Case, Verdict};
use self::issuer::{Issuer, PEER};
use self::subject::{Subject, World};
use self::talk::Hello;
use self::test_peer::{Conversation, End, TestListener};
use super::{Adapter, Node, runner};
use crate::processes::lock;

/// Where an adapter logs why it has refused a connection in the handshake, which it does not report
/// to the engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Log {
    /// In events of `tracing`: the reason in a field `why`, and the node's name in a field `node`.
    /// The target does not matter. An event with a field `peer` or `conn` counts only if it has the
    /// visitor's address in a field `from`.
    Tracing,
    /// It does not log the reason.
    Nowhere,
}

/// A case that is more than one certificate.
struct HandshakeCase {
    name: &'static str,
    /// The requirement, which is printed if the case fails.
    demand: &'static str,
    run: fn(&World<'_>),
}

const HANDSHAKES: &[&[HandshakeCase]] = &[sessions::CASES, handshakes::CASES];

/// Runs all cases, or those whose names contain the text on the command line, like
/// [`conformance::main`](super::main).
pub fn main<A: Adapter>(adapter: &A, log: Log) -> ExitCode
where
    A::Node: 'static,
{
    if log == Log::Tracing {
        self::log::listen();
    }
    let start = |config| adapter.start(config).map(|node| Box::new(node) as Box<dyn Node>);
    let world = World { start: &start, issuer: Issuer::new(), log };
    let world = &world;
    let single = cases::all().map(|case| runner::Ready {
        name: case.name,
        demand: format!("the certificate: {} (made by {})", case.what, case.by),
        run: Box::new(move || judge(world, case)),
    });
    let handshakes = HANDSHAKES.iter().copied().flatten();
    let handshakes = handshakes.map(|meeting| runner::Ready {
        name: meeting.name,
        demand: meeting.demand.into(),
        run: Box::new(move || (meeting.run)(world)),
    });
    runner::run(&single.chain(handshakes).collect::<Vec<_>>(), usize::MAX).into()
}

/// Lets the node dial a peer with the certificate, and then lets the peer dial the node.
fn judge(world: &World<'_>, case: &Case) {
    let credentials = (case.make)(&world.issuer);
    // A case may have a name that is no valid node id.
    let own = format!("at-{}", case.name);
    let hello = Hello::of(PEER, [&own, PEER]);
    let ends = Arc::new(Mutex::new(Vec::new()));
    let listener = TestListener::new(test_peer::receive(
        world.issuer.server(&credentials),
        hello.clone(),
        ends.clone(),
    ));
    let subject = Subject::start(world, &own, listener.address);
    subject.check_outbound(case.dialled);
    if matches!(case.dialled, Verdict::Refused(_)) {
        subject.until("the other end is told", || !lock(&ends).is_empty());
        assert_ne!(lock(&ends)[0], End::HungUp, "a refused peer gets the refusal");
    }
    drop(listener);
    subject.until("it is gone", || !subject.is_linked(PEER));
    let mut conversation =
        Conversation::dial(subject.address, Arc::new(world.issuer.client(Some(&credentials))));
    let end = conversation.handshake_until(&hello, || subject.is_linked(PEER));
    subject.check_inbound(case.dials, end.as_ref());
    drop(conversation);
    subject.stop();
}

#[cfg(test)]
mod tests;
