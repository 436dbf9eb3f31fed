//! The network: dials, connections, and the bytes in transit.
//!
//! A connection never reorders bytes, like TCP. What is split, delayed or stalled arrives in order, or is
//! lost with the connection. Reordering comes only from parallel or successive connections.

use core::time::Duration;
use std::collections::VecDeque;

use bytes::Bytes;
use diskeyval_core::inspect::Ear;
use diskeyval_core::{ConnId, NodeId};

use super::far::Far;
use crate::trace::observe::Time;

/// An endpoint of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Party {
    Node(usize),
    /// A client outside the cluster, by its place.
    Client(usize),
    /// A Byzantine peer, by its number.
    Byzantine(usize),
}

/// A connection between two endpoints. Side 0 has dialled.
#[derive(Clone, Debug, Hash)]
pub(super) struct Conn {
    pub(super) sides: [Side; 2],
    /// Whether the bytes that are sent on it arrive.
    pub(super) carries: bool,
}

/// One side, and what it has sent.
#[derive(Clone, Debug, Hash)]
pub(super) struct Side {
    pub(super) party: Party,
    /// Whether its process has the connection open.
    pub(super) open: bool,
    pub(super) pipe: Pipe,
}

/// The bytes in transit in one direction.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Pipe {
    pub(super) pieces: VecDeque<Piece>,
    /// The earliest time at which the last piece can arrive.
    pub(super) last: Time,
    /// The number of bytes in transit.
    pub(super) bytes: usize,
    /// The number of bytes that the sender has not been told about as drained.
    pub(super) owed: usize,
    /// The sender has closed: nothing follows the last piece.
    pub(super) ended: bool,
    /// A delivery waits until the direction is no longer blocked.
    pub(super) stalled: bool,
    pub(super) ear: Ear,
}

/// A piece of a stream, and the numbers of the messages that end in it.
#[derive(Clone, Debug, Hash)]
pub(super) struct Piece {
    /// The earliest time at which it can arrive.
    pub(super) at: Time,
    pub(super) bytes: Bytes,
    /// The numbers and kinds of the messages.
    pub(super) words: Vec<(u64, usize)>,
}

impl Conn {
    pub(super) fn new(dialler: Party, acceptor: Party) -> Conn {
        let side = |party| Side { party, open: true, pipe: Pipe::default() };
        Conn { sides: [side(dialler), side(acceptor)], carries: true }
    }

    /// Returns whether it connects these two nodes.
    pub(super) fn is_between(&self, one: usize, other: usize) -> bool {
        let [left, right] = [self.sides[0].party, self.sides[1].party];
        let (one, other) = (Party::Node(one), Party::Node(other));
        (left, right) == (one, other) || (left, right) == (other, one)
    }

    pub(super) fn has_end_at(&self, node: usize) -> bool {
        self.sides.iter().any(|side| side.party == Party::Node(node))
    }

    /// Drops all bytes in transit. Returns the messages that were lost.
    pub(super) fn drop_pieces(&mut self) -> Vec<(u64, usize)> {
        let pipes = self.sides.iter_mut().map(|side| &mut side.pipe);
        pipes.flat_map(|pipe| pipe.pieces.drain(..)).flat_map(|piece| piece.words).collect()
    }

    /// Returns the side of an endpoint, if it is open there.
    pub(super) fn side_of(&self, party: Party) -> Option<usize> {
        (0..2).find(|side| self.sides[*side].party == party && self.sides[*side].open)
    }
}

/// Returns the number that one side of a connection has for its process.
pub(super) fn conn_id(conn: usize, side: usize) -> ConnId {
    ConnId(conn as u64 * 2 + side as u64)
}

/// Returns the connection and the side that have a number.
pub(super) fn conn_of(id: ConnId) -> (usize, usize) {
    (usize::try_from(id.0 / 2).expect("a number that was given"), usize::from(id.0 % 2 == 1))
}

/// Which directions are blocked or slow.
#[derive(Clone, Debug, Hash)]
pub(super) struct Routes {
    nodes: usize,
    /// The number of faults that block each direction, by sender and receiver.
    blocks: Vec<u32>,
    slower: Vec<Duration>,
    /// The nodes that are far from all others.
    far: Vec<Option<Far>>,
    /// Until when each direction of a far link is busy with the bytes that were sent.
    busy: Vec<Time>,
}

impl Routes {
    pub(super) fn new(nodes: usize) -> Routes {
        let pairs = nodes * nodes;
        let (far, busy) = (vec![None; nodes], vec![Time(0); pairs]);
        Routes { nodes, blocks: vec![0; pairs], slower: vec![Duration::ZERO; pairs], far, busy }
    }

    pub(super) fn is_blocked(&self, from: usize, to: usize) -> bool {
        self.blocks[from * self.nodes + to] > 0
    }

    /// Blocks a direction. Returns whether it was free.
    pub(super) fn block(&mut self, from: usize, to: usize) -> bool {
        let blocks = &mut self.blocks[from * self.nodes + to];
        *blocks += 1;
        *blocks == 1
    }

    /// Removes one block. Returns whether the direction is free now.
    pub(super) fn unblock(&mut self, from: usize, to: usize) -> bool {
        let blocks = &mut self.blocks[from * self.nodes + to];
        let was = *blocks;
        *blocks = was.saturating_sub(1);
        was == 1
    }

    pub(super) fn slower(&self, from: usize, to: usize) -> Duration {
        self.slower[from * self.nodes + to] + self.far_ends(from, to).map(|far| far.delay).sum::<Duration>()
    }

    /// Returns the ends of a link that are far. A client outside the cluster stands beside its node.
    fn far_ends(&self, from: usize, to: usize) -> impl Iterator<Item = Far> {
        [self.far[from], self.far[to]].into_iter().flatten().filter(move |_| from != to)
    }

    /// Makes a node far, or near again. Returns whether it was far.
    pub(super) fn set_far(&mut self, node: usize, far: Option<Far>) -> bool {
        for other in (0..self.nodes).filter(|_| far.is_none()) {
            self.busy[node * self.nodes + other] = Time(0);
            self.busy[other * self.nodes + node] = Time(0);
        }
        core::mem::replace(&mut self.far[node], far).is_some()
    }

    /// Returns how many bytes arrive together: on a far link, about those of 20 ms.
    pub(super) fn burst(&self, from: usize, to: usize) -> usize {
        self.far_ends(from, to).map(|far| (far.rate as usize / 50).max(1024)).min().unwrap_or(usize::MAX)
    }

    /// Queues bytes in a direction. Returns how long it takes until the last of them has left.
    pub(super) fn transmit(&mut self, from: usize, to: usize, now: Time, bytes: usize) -> Duration {
        let Some(rate) = self.far_ends(from, to).map(|far| far.rate).min() else { return Duration::ZERO };
        let busy = &mut self.busy[from * self.nodes + to];
        *busy = now.max(*busy) + Duration::from_secs(bytes as u64) / rate;
        busy.since(now)
    }

    pub(super) fn set_slower(&mut self, from: usize, to: usize, by: Duration) {
        self.slower[from * self.nodes + to] = by;
    }

    /// Returns all directions that are blocked.
    pub(super) fn blocked(&self) -> Vec<(usize, usize)> {
        let pairs = (0..self.nodes).flat_map(|from| (0..self.nodes).map(move |to| (from, to)));
        pairs.filter(|(from, to)| self.is_blocked(*from, *to)).collect()
    }

    /// Ends all blocks and delays.
    pub(super) fn heal(&mut self) {
        self.blocks.fill(0);
        self.slower.fill(Duration::ZERO);
    }
}

/// Returns the name of a node.
pub(super) fn node_id(node: usize) -> NodeId {
    NodeId::new(&crate::trace::notes::name(node)).expect("a good name")
}
