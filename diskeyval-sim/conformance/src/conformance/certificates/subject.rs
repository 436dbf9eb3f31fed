//! The node under test.

use std::net::SocketAddr;
use std::time::Duration;

use diskeyval_core::{Address, Answer, Config, Request};
use serde_json::Value;

use super::cases::Verdict;
use super::issuer::{Issuer, PEER};
use super::test_peer::End;
use super::{Log, log};
use crate::conformance::cluster::until;
use crate::conformance::{LONG_TIMEOUT, Node};
use crate::processes::free_address;

/// What a status says of a member that was dialled without a result so far.
const NOT_YET: &str = "not reached yet";

/// What all cases of a run share.
pub(super) struct World<'a> {
    pub(super) start: &'a (dyn Fn(Config) -> Result<Box<dyn Node>, String> + Sync),
    pub(super) issuer: Issuer,
    pub(super) log: Log,
}

pub(super) struct Subject {
    name: String,
    pub(super) address: SocketAddr,
    pub(super) node: Box<dyn Node>,
    log: Log,
}

impl Subject {
    /// Starts a node with this name in a cluster of two, whose other member is [`PEER`], at this
    /// address.
    pub(super) fn start(world: &World<'_>, name: &str, peer: SocketAddr) -> Subject {
        Subject::start_at(world, name, free_address(), (PEER, peer))
    }

    pub(super) fn start_at(
        world: &World<'_>,
        name: &str,
        address: SocketAddr,
        peer: (&str, SocketAddr),
    ) -> Subject {
        let mut config = Config::new(name)
            .expect("a good name")
            .listen("127.0.0.1", address.port())
            .bootstrap()
            .temporary();
        config = config.peer(peer.0, "127.0.0.1", peer.1.port()).expect("a good name");
        config.tls = Some(world.issuer.node(name));
        config.advertise = Address::new("127.0.0.1", 1).ok();
        // No case depends on this timeout.
        config.rpc_timeout = Duration::from_secs(60);
        let node =
            (world.start)(config).unwrap_or_else(|why| panic!("{name} does not start: {why}"));
        Subject { name: name.to_owned(), address, node, log: world.log }
    }

    pub(super) fn stop(self) {
        self.node.stop();
    }

    pub(super) fn status(&self) -> Value {
        match self.node.ask(Request::Status, LONG_TIMEOUT) {
            Answer::Status(status) => serde_json::to_value(&status).expect("a status has a text"),
            other => panic!("{} tells no status: {other:?}", self.name),
        }
    }

    fn of_member(&self, id: &str) -> Value {
        let status = self.status();
        let found = status["members"]
            .as_array()
            .into_iter()
            .flatten()
            .find(|member| member["nodeId"] == id);
        found.cloned().unwrap_or_default()
    }

    pub(super) fn is_linked(&self, id: &str) -> bool {
        self.of_member(id)["linked"] == true
    }

    pub(super) fn until(&self, what: &str, holds: impl FnMut() -> bool) {
        until(&format!("{}: {what}", self.name), holds);
    }

    /// Checks the result of dialling [`PEER`], at the first attempt. If it fails, the status must
    /// give the reason.
    pub(super) fn check_outbound(&self, verdict: Verdict) {
        let mut found = Value::Null;
        self.until("something comes of dialling", || {
            found = self.of_member(PEER);
            found["linked"] == true || found["trouble"].as_str().is_some_and(|why| why != NOT_YET)
        });
        match (verdict, found["trouble"].as_str()) {
            (Verdict::Linked, None) => {}
            (Verdict::Refused(words) | Verdict::CutOff(words), Some(why))
                if why.contains(words) => {}
            (verdict, Some(why)) => {
                panic!("it is wanted to be {verdict:?}, and the status says: {why}")
            }
            (verdict, None) => panic!("it is let in, and wanted to be {verdict:?}"),
        }
    }

    /// Checks the result for a peer that has dialled. A refusal is sent as an alert or a goodbye,
    /// and logged with its reason.
    pub(super) fn check_inbound(&self, verdict: Verdict, end: Option<&End>) {
        match (verdict, end) {
            (Verdict::Linked, None) => {}
            (Verdict::Refused(words), Some(End::Goodbye(why))) if why.contains(words) => {}
            (Verdict::Refused(words), Some(End::Alert(_)))
            | (Verdict::CutOff(words), Some(End::HungUp)) => {
                self.check_logged(words);
            }
            _ => panic!(
                "it is wanted to be {verdict:?}, and its end was {end:?}: {:?}",
                log::of(&self.name)
            ),
        }
    }

    /// Checks that the node has logged this reason, if its adapter logs reasons.
    pub(super) fn check_logged(&self, words: &str) {
        if self.log == Log::Tracing {
            self.until(&format!("{words:?} is said, and not {:?}", log::of(&self.name)), || {
                log::has_said(&self.name, words)
            });
        }
    }
}
