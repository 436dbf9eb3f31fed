//! The connections between nodes, and the messages on them.

use std::format;
use std::string::{String, ToString};
use std::vec;
use std::vec::Vec;

use bytes::{Bytes, BytesMut};
use core::time::Duration;

use super::World;
use crate::inspect::Ear;
use crate::io::Input;
use crate::transport::Service;
use crate::transport::wire::write_service;
use crate::types::{CloseReason, ConnId, DialError, DialId};

impl World {
    pub(crate) fn cut(&mut self, node: &str, other: Option<&str>) {
        let others: Vec<String> = match other {
            Some(other) => vec![other.to_string()],
            None => self.nodes.keys().filter(|name| *name != node).cloned().collect(),
        };
        for other in others {
            self.cuts.insert((node.into(), other.clone()));
            self.cuts.insert((other.clone(), node.into()));
            for (conn, to) in self.conns(node) {
                if to == other {
                    self.close(node, &to, conn, &CloseReason::Silent);
                }
            }
        }
    }

    /// Resets the connections of a node, or those to one other node.
    pub(crate) fn reset(&mut self, node: &str, other: Option<&str>) {
        for (conn, to) in
            self.conns(node).into_iter().filter(|(_, to)| other.is_none_or(|other| other == to))
        {
            self.close(node, &to, conn, &CloseReason::Broken("reset".into()));
        }
    }

    /// Returns the connections of a node, each with the name of its peer.
    pub(super) fn conns(&self, name: &str) -> Vec<(ConnId, String)> {
        let conns = self.engines.conns(self.nodes[name].at);
        let name_of =
            |at| self.nodes.iter().find(|(_, node)| node.at == at).map(|(name, _)| name.clone());
        conns.into_iter().map(|(conn, to)| (conn, name_of(to).expect("a node"))).collect()
    }

    /// Removes all cuts. Dials that have not failed yet succeed.
    pub(crate) fn heal(&mut self) {
        self.cuts.clear();
        for (_, name, dial) in core::mem::take(&mut self.silent) {
            let (peer, within) = self.dialled.remove(&(name.clone(), dial)).expect("a dial");
            self.dial(&name, dial, &peer, within);
        }
    }

    pub(crate) fn hold(&mut self, from: &str, to: &str, hold: bool) {
        let pair = (from.to_string(), to.to_string());
        if hold {
            self.held.insert(pair);
        } else {
            self.held.remove(&pair);
        }
    }

    pub(crate) fn refuse_as_too_new(&mut self, leader: &str, node: &str, seq: u64, attempt: u32) {
        let (conn, _) = self.conns(node).into_iter().find(|(_, to)| to == leader).expect("a link");
        let mut bytes = BytesMut::new();
        let why = "a membership change is in progress".into();
        write_service(&mut bytes, Service::TooNew { seq, attempt, why }, &[]);
        let bytes = bytes.freeze();
        self.say_frames(leader, node, bytes.clone(), "->");
        self.process(node).inbox.push(Input::Received { conn, bytes });
        self.run();
    }

    /// Breaks a connection. Both ends notice it, and messages in transit are lost.
    pub(super) fn close(&mut self, name: &str, to: &str, conn: ConnId, why: &CloseReason) {
        let [ours, theirs] = self.engines.cut_as(conn, why);
        ours.into_iter().for_each(|bytes| self.say_frames(name, to, bytes, "-x"));
        theirs.into_iter().for_each(|bytes| self.say_frames(to, name, bytes, "-x"));
    }

    fn say_frames(&mut self, from: &str, to: &str, bytes: Bytes, arrow: &str) {
        // Each piece contains whole frames.
        let mut ear = Ear::default();
        ear.push(bytes);
        while let Some(word) = ear.next_word() {
            let line = format!("{from} {arrow} {to}  {word}");
            // A round is repeated at every heartbeat until it is confirmed.
            let is_repeated = self
                .lines
                .iter()
                .rev()
                .take_while(|line| is_of_round(line))
                .any(|said| *said == line);
            if self.all || !(word.is_routine() || is_repeated) {
                self.say(line);
            }
        }
    }

    /// Delivers everything that a node has sent, except for delayed messages.
    pub(super) fn deliver_from(&mut self, name: &str) -> bool {
        let mut moved = false;
        for (conn, to) in self.conns(name) {
            let pair = (name.to_string(), to);
            if self.held.contains(&pair) {
                continue;
            }
            while let Some(bytes) = self.engines.deliver(conn) {
                self.say_frames(name, &pair.1, bytes, "->");
                moved = true;
            }
        }
        moved
    }

    pub(super) fn hang_up(&mut self, name: &str, conn: ConnId) {
        let Some((_, to)) = self.conns(name).into_iter().find(|(open, _)| *open == conn) else {
            return;
        };
        let [lost, _] = self.engines.close(conn, "end of stream");
        lost.into_iter().for_each(|bytes| self.say_frames(name, &to, bytes, "-x"));
    }

    pub(super) fn dial(&mut self, name: &str, dial: DialId, peer: &str, within: Duration) {
        if self.cuts.contains(&(name.to_string(), peer.to_string())) {
            self.silent.push((self.engines.now + within, name.into(), dial));
            self.dialled.insert((name.into(), dial), (peer.into(), within));
            return;
        }
        let (from, to) = (self.node(name).at, self.node(peer).at);
        self.engines.dial(from, dial, to);
    }

    pub(super) fn fail_silent_dials(&mut self) {
        let now = self.engines.now;
        let (due, later): (Vec<_>, Vec<_>) =
            self.silent.drain(..).partition(|(at, _, _)| *at <= now);
        self.silent = later;
        for (_, name, dial) in due {
            self.process(&name).inbox.push(Input::DialFailed { dial, why: DialError::Silent });
        }
    }
}

fn is_of_round(line: &str) -> bool {
    line.contains("  heartbeat ") || line.contains("  confirmed ")
}
