//! Several engines in one process, with the messages between them and a clock that is set by hand.
//!
//! Nothing happens by itself. The caller decides which engine takes a turn and when messages
//! arrive, and handles all effects that do not concern connections. Disks are not included, since
//! each caller needs another kind.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use crate::engine::Engine;
use crate::identity::Identity;
use crate::io::{Effect, Input, Origin, Request};
use crate::types::{CloseReason, ConnId, DialError, DialId, Instant, NodeId, Ticket};

/// Returns the id of a node.
///
/// # Panics
/// If the name is invalid.
pub fn id(name: &str) -> NodeId {
    NodeId::new(name).expect("a valid name")
}

/// Engines that are run by hand. Each is identified by its index in `nodes`.
#[derive(Debug, Default)]
pub struct World {
    /// The time of all engines.
    pub now: Instant,
    /// The nodes. More may be added at any time.
    pub nodes: Vec<Node>,
    /// Both ends of all open connections. Their numbers differ in the last bit.
    ends: BTreeMap<ConnId, Endpoint>,
    next_conn: u64,
    last_ticket: u64,
}

/// A node, which may be running or not.
#[derive(Debug)]
pub struct Node {
    /// Its id, as in its certificate.
    pub id: NodeId,
    /// Its engine, while it runs.
    pub engine: Option<Engine>,
    /// The inputs for its next turn.
    pub inbox: Vec<Input>,
}

#[derive(Debug)]
struct Endpoint {
    /// The node at this end.
    node: usize,
    /// What was sent from this end and has not arrived.
    sent: VecDeque<Bytes>,
}

fn other_end(conn: ConnId) -> ConnId {
    ConnId(conn.0 ^ 1)
}

impl Node {
    /// Creates a node that does not run.
    pub fn new(id: NodeId) -> Node {
        Node { id, engine: None, inbox: Vec::new() }
    }
}

impl World {
    /// Passes all inputs to an engine in one turn. Returns its effects; none if it does not run.
    pub fn turn(&mut self, node: usize) -> Vec<Effect> {
        let Node { engine, inbox, .. } = &mut self.nodes[node];
        let Some(engine) = engine else {
            inbox.clear();
            return Vec::new();
        };
        let mut turn = engine.turn(self.now);
        inbox.drain(..).for_each(|input| turn.input(input));
        turn.end().collect()
    }

    /// Carries out an effect that concerns connections. Returns any other effect.
    pub fn perform(&mut self, node: usize, effect: Effect) -> Option<Effect> {
        match effect {
            Effect::Dial { dial, peer, .. } => {
                let to = self
                    .nodes
                    .iter()
                    .position(|node| node.id == peer)
                    .expect("a node of this name");
                self.dial(node, dial, to);
            }
            Effect::Send { conn, bytes } => self.send(conn, bytes),
            Effect::Close { conn, .. } => drop(self.close(conn, "closed")),
            other => return Some(other),
        }
        None
    }

    /// Connects two nodes, if the other one runs.
    pub fn dial(&mut self, from: usize, dial: DialId, to: usize) {
        if self.nodes[to].engine.is_none() {
            let why = DialError::Refused;
            return self.nodes[from].inbox.push(Input::DialFailed { dial, why });
        }
        let ours = ConnId(self.next_conn);
        self.next_conn += 2;
        for (conn, node, peer, origin) in
            [(ours, from, to, Origin::Dialled(dial)), (other_end(ours), to, from, Origin::Accepted)]
        {
            self.ends.insert(conn, Endpoint { node, sent: VecDeque::new() });
            let who = Identity::Node(self.nodes[peer].id.clone());
            self.nodes[node].inbox.push(Input::Opened { conn, who, origin });
        }
    }

    /// Sends bytes from this end. They are lost if the connection is closed.
    pub fn send(&mut self, conn: ConnId, bytes: Bytes) {
        if let Some(end) = self.ends.get_mut(&conn) {
            end.sent.push_back(bytes);
        }
    }

    /// Returns the connections of a node, the oldest first, each with the node at the other end.
    pub fn conns(&self, node: usize) -> Vec<(ConnId, usize)> {
        let own = self.ends.iter().filter(|(_, end)| end.node == node);
        own.map(|(conn, _)| (*conn, self.ends[&other_end(*conn)].node)).collect()
    }

    /// Delivers the oldest message that was sent from this end, and returns it.
    pub fn deliver(&mut self, conn: ConnId) -> Option<Bytes> {
        let from = self.ends.get_mut(&conn)?;
        let (node, bytes) = (from.node, from.sent.pop_front()?);
        self.nodes[node].inbox.push(Input::Drained { conn, bytes: bytes.len() });
        let conn = other_end(conn);
        let to = self.ends[&conn].node;
        self.nodes[to].inbox.push(Input::Received { conn, bytes: bytes.clone() });
        Some(bytes)
    }

    /// Delivers all messages, one connection after the other.
    pub fn deliver_all(&mut self) {
        let conns: Vec<ConnId> = self.ends.keys().copied().collect();
        for conn in conns {
            while self.deliver(conn).is_some() {}
        }
    }

    /// Closes a connection at this end, and notifies the other one. Returns the messages in
    /// transit, from this end and to it.
    pub fn close(&mut self, conn: ConnId, why: &str) -> [VecDeque<Bytes>; 2] {
        let (Some(ours), Some(theirs)) =
            (self.ends.remove(&conn), self.ends.remove(&other_end(conn)))
        else {
            return Default::default();
        };
        let why = CloseReason::Broken(why.into());
        self.nodes[theirs.node].inbox.push(Input::Closed { conn: other_end(conn), why });
        [ours.sent, theirs.sent]
    }

    /// Breaks a connection, and notifies both ends. Returns the messages in transit, from this end
    /// and to it.
    pub fn cut(&mut self, conn: ConnId, why: &str) -> [VecDeque<Bytes>; 2] {
        self.cut_as(conn, &CloseReason::Broken(why.into()))
    }

    /// The same, with any reason.
    pub fn cut_as(&mut self, conn: ConnId, why: &CloseReason) -> [VecDeque<Bytes>; 2] {
        [conn, other_end(conn)].map(|conn| {
            let Some(end) = self.ends.remove(&conn) else { return VecDeque::new() };
            self.nodes[end.node].inbox.push(Input::Closed { conn, why: why.clone() });
            end.sent
        })
    }

    /// Sends a request to a node, for its next turn.
    pub fn ask(&mut self, node: usize, request: Request, budget: Duration) -> Ticket {
        self.last_ticket += 1;
        let ticket = Ticket(self.last_ticket);
        self.nodes[node].inbox.push(Input::Ask { ticket, request, budget });
        ticket
    }
}
