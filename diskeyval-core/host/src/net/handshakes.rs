//! Decides which inbound TLS handshake gives way to a new one. Work that has begun is finished first: if each new connection cut the
//! oldest, a node with little CPU would finish none.

use std::collections::BTreeMap;
use std::time::Duration;

use diskeyval_proto::{Instant, Limits};

use crate::Clock;

/// A handshake that has taken so long gives way, whatever it has sent.
const STALE: Duration = Duration::from_secs(2);

/// The inbound connections that have not shown a certificate yet, by rising numbers.
#[derive(Debug)]
pub struct Handshakes {
    began: BTreeMap<u64, Instant>,
    most: usize,
    clock: Clock,
}

/// What a node does about the next connection that waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Room {
    /// It accepts the connection.
    Free,
    /// It accepts the connection, and closes this one.
    InPlaceOf(u64),
    /// It first reads what the connections of this turn have sent.
    NextTurn,
    /// It leaves the connection with the operating system until a handshake ends or is stale.
    Later,
}

impl Handshakes {
    /// The most connections that a turn accepts.
    pub const IN_A_TURN: usize = 16;

    /// Creates the list of a node with these limits.
    pub fn new(limits: &Limits) -> Handshakes {
        Handshakes { began: BTreeMap::new(), most: limits.max_strangers, clock: Clock::new() }
    }

    /// Adds a connection that was just accepted.
    pub fn begin(&mut self, conn: u64) {
        self.began.insert(conn, self.clock.now());
    }

    /// Removes a connection that is authenticated or closed.
    pub fn end(&mut self, conn: u64) {
        self.began.remove(&conn);
    }

    /// Returns the number of handshakes.
    pub fn count(&self) -> usize {
        self.began.len()
    }

    /// Returns `true` if there are `maxStrangers` handshakes.
    pub fn is_full(&self) -> bool {
        self.began.len() >= self.most
    }

    /// Returns the connection that was accepted first.
    pub fn oldest(&self) -> Option<u64> {
        self.began.keys().next().copied()
    }

    /// Decides about the next connection. Those from the number `unread` on were accepted in this turn. `is_under_way` says whether
    /// a connection has sent a whole TLS hello, and has not failed since.
    pub fn room(&self, unread: u64, is_under_way: impl Fn(u64) -> bool) -> Room {
        if self.is_full() { self.room_at(self.clock.now(), unread, is_under_way) } else { Room::Free }
    }

    fn room_at(&self, now: Instant, unread: u64, is_under_way: impl Fn(u64) -> bool) -> Room {
        let silent = self.began.range(..unread).find(|(conn, _)| !is_under_way(**conn));
        let stale = self.began.first_key_value().filter(|(_, began)| now.since(**began) >= STALE);
        match silent.or(stale) {
            Some((conn, _)) => Room::InPlaceOf(*conn),
            None if self.began.range(unread..).next().is_some() => Room::NextTurn,
            None => Room::Later,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_silent_or_stale_handshake_gives_way() {
        let mut limits = Limits::default();
        limits.max_strangers = 3;
        let mut all = Handshakes::new(&limits);
        all.began.extend([1, 2].map(|conn| (conn, Instant::ZERO)));
        assert_eq!(all.room(3, |_| false), Room::Free);
        all.began.insert(3, Instant::ZERO);
        let (soon, late) = (Instant::ZERO + STALE / 2, Instant::ZERO + STALE);
        assert_eq!(all.room_at(soon, 4, |conn| conn == 1), Room::InPlaceOf(2));
        assert_eq!(all.room_at(soon, 2, |conn| conn == 1), Room::NextTurn);
        assert_eq!(all.room_at(soon, 4, |_| true), Room::Later);
        assert_eq!(all.room_at(late, 4, |_| true), Room::InPlaceOf(1));
        assert_eq!(all.room_at(late, 4, |conn| conn < 3), Room::InPlaceOf(3));
    }
}
