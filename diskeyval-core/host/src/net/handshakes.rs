//! Decides which inbound TLS handshake gives way to a new one. Work that has begun is finished
//! first: if each new connection cut the oldest, a node with little CPU would finish none.

use std::collections::BTreeMap;
use std::time::Duration;

use diskeyval_proto::{ConnId, Instant, Limits};

/// A handshake that has taken so long gives way, whatever it has sent.
const STALE: Duration = Duration::from_secs(2);

/// The inbound connections that have not shown a certificate yet, by rising numbers.
#[derive(Debug)]
pub(super) struct Handshakes {
    began: BTreeMap<ConnId, Instant>,
    max: usize,
}

/// What a node does about the next connection that waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Room {
    /// It accepts the connection.
    Free,
    /// It accepts the connection, and closes this one.
    InPlaceOf(ConnId),
    /// It first reads what the connections of this turn have sent.
    NextTurn,
    /// It leaves the connection with the operating system until a handshake ends or is stale.
    Later,
}

impl Handshakes {
    pub(super) fn new(limits: &Limits) -> Handshakes {
        Handshakes { began: BTreeMap::new(), max: limits.max_strangers }
    }

    /// Adds a connection that was just accepted.
    pub(super) fn begin(&mut self, conn: ConnId, now: Instant) {
        self.began.insert(conn, now);
    }

    /// Removes a connection that is authenticated or closed.
    pub(super) fn end(&mut self, conn: ConnId) {
        self.began.remove(&conn);
    }

    pub(super) fn contains(&self, conn: ConnId) -> bool {
        self.began.contains_key(&conn)
    }

    pub(super) fn count(&self) -> usize {
        self.began.len()
    }

    pub(super) fn oldest(&self) -> Option<ConnId> {
        self.began.keys().next().copied()
    }

    /// Decides about the next connection. Those from the number `unread` on were accepted in this
    /// turn. `is_under_way` says whether a connection has sent a whole TLS hello, and has not
    /// failed since.
    pub(super) fn room(
        &self,
        now: Instant,
        unread: ConnId,
        is_under_way: impl Fn(ConnId) -> bool,
    ) -> Room {
        if self.began.len() < self.max {
            return Room::Free;
        }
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
        let (soon, late) = (Instant::ZERO + STALE / 2, Instant::ZERO + STALE);
        all.began.extend([1, 2].map(|conn| (ConnId(conn), Instant::ZERO)));
        assert_eq!(all.room(late, ConnId(3), |_| false), Room::Free);
        all.begin(ConnId(3), Instant::ZERO);
        assert_eq!(all.room(soon, ConnId(4), |conn| conn.0 == 1), Room::InPlaceOf(ConnId(2)));
        assert_eq!(all.room(soon, ConnId(2), |conn| conn.0 == 1), Room::NextTurn);
        assert_eq!(all.room(soon, ConnId(4), |_| true), Room::Later);
        assert_eq!(all.room(late, ConnId(4), |_| true), Room::InPlaceOf(ConnId(1)));
        assert_eq!(all.room(late, ConnId(4), |conn| conn.0 < 3), Room::InPlaceOf(ConnId(3)));
    }
}
