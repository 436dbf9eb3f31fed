//! A connection, and the bytes in transit on it.

use std::collections::VecDeque;

use bytes::Bytes;

use super::{Mark, Party};
use crate::trace::time::Time;

/// A connection between two endpoints. Side 0 has dialled.
#[derive(Clone, Debug, Hash)]
pub(super) struct Conn<T> {
    pub(super) sides: [Side<T>; 2],
    /// Whether the bytes that are sent on it arrive.
    pub(super) carries: bool,
}

/// One side, and what it has sent.
#[derive(Clone, Debug, Hash)]
pub(super) struct Side<T> {
    pub(super) party: Party,
    /// Whether its process has the connection open.
    pub(super) open: bool,
    pub(super) pipe: Pipe,
    pub(super) tap: T,
}

/// The bytes in transit in one direction.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Pipe {
    pub(super) pieces: VecDeque<Piece>,
    /// The earliest time at which the last piece can arrive.
    pub(super) last: Time,
    /// Until when it is busy with the bytes that were sent over a far link.
    pub(super) busy: Time,
    /// The number of bytes in transit.
    pub(super) bytes: usize,
    /// The number of bytes that the sender has not been told about as drained.
    pub(super) owed: usize,
    /// The sender has closed: nothing follows the last piece.
    pub(super) ended: bool,
    /// Since when a delivery waits until the direction is no longer blocked.
    pub(super) stalled: Option<Time>,
}

/// A piece of a stream, and the marks of the messages that end in it.
#[derive(Clone, Debug, Hash)]
pub(super) struct Piece {
    /// The earliest time at which it can arrive.
    pub(super) at: Time,
    pub(super) bytes: Bytes,
    pub(super) marks: Vec<Mark>,
}

impl<T: Default> Conn<T> {
    pub(super) fn new(dialler: Party, acceptor: Party) -> Conn<T> {
        let side = |party| Side { party, open: true, pipe: Pipe::default(), tap: T::default() };
        Conn { sides: [side(dialler), side(acceptor)], carries: true }
    }

    pub(super) fn has_end_at(&self, is_it: impl Fn(Party) -> bool) -> bool {
        self.sides.iter().any(|side| is_it(side.party))
    }

    /// Drops all bytes in transit. Returns the messages that were lost.
    pub(super) fn drop_pieces(&mut self) -> Vec<Mark> {
        let pipes = self.sides.iter_mut().map(|side| &mut side.pipe);
        pipes.flat_map(|pipe| pipe.pieces.drain(..)).flat_map(|piece| piece.marks).collect()
    }

    /// Returns the side of an endpoint, if it is open there.
    pub(super) fn side_of(&self, party: Party) -> Option<usize> {
        (0..2).find(|side| self.sides[*side].party == party && self.sides[*side].open)
    }
}
