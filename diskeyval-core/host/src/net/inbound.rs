//! Counts and logs inbound connections that end before the engine knows of them.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use diskeyval_proto::{Instant, Limits, Metrics, NodeId};
use tracing::{debug, warn};

use crate::{Clock, in_words, log};

/// The minimum time between two log lines of the same kind, so that a flood of connections does not flood the
/// log.
const PACE: Duration = Duration::from_secs(5);

/// Counters of inbound connections.
#[derive(Debug)]
pub struct Visitors {
    node: NodeId,
    clock: Clock,
    max_connections: usize,
    max_strangers: usize,
    accepted: u64,
    turned_away: Paced,
    cut: Paced,
    late: Paced,
    refused: u64,
    /// The last logged refusal: the log does not repeat it.
    last_refused: Option<(IpAddr, String)>,
    /// Refusals that differ from the last one that was logged.
    refusals: Paced,
}

/// A counter that is logged at intervals.
#[derive(Debug, Default)]
struct Paced {
    count: u64,
    told: Option<(Instant, u64)>,
}

impl Visitors {
    /// Creates the counters for a node with these limits.
    pub fn new(node: NodeId, limits: &Limits) -> Visitors {
        Visitors {
            node,
            clock: Clock::new(),
            max_connections: limits.max_connections,
            max_strangers: limits.max_strangers,
            accepted: 0,
            turned_away: Paced::default(),
            cut: Paced::default(),
            late: Paced::default(),
            refused: 0,
            last_refused: None,
            refusals: Paced::default(),
        }
    }

    /// Returns how many connections may be in the TLS handshake. If one more arrives, the oldest is closed.
    pub fn max_strangers(&self) -> usize {
        self.max_strangers
    }

    /// Returns how many inbound connections there may be. If one more arrives, the oldest that is already
    /// closing is dropped.
    pub fn max_connections(&self) -> usize {
        self.max_connections
    }

    /// Returns whether another connection is accepted if there are `present` inbound ones in any state
    /// (`maxConnections`).
    pub fn lets_in(&mut self, from: SocketAddr, present: usize) -> bool {
        let has_room = present < self.max_connections;
        if has_room {
            self.accepted += 1;
        } else if let Some(others) = self.turned_away.count(self.clock.now()) {
            let (node, limit) = (&self.node, self.max_connections);
            warn!(target: log::INBOUND, %node, %from, limit, others, "connection refused: too many connections (maxConnections)");
        }
        has_room
    }

    /// Counts a connection that was closed because too few file descriptors are left.
    pub fn lacks_files(&mut self, from: SocketAddr, error: &io::Error) {
        if let Some(others) = self.turned_away.count(self.clock.now()) {
            let (node, error) = (&self.node, in_words(error));
            warn!(target: log::INBOUND, %node, %from, error, others, "connection refused");
        }
    }

    /// Counts a connection that was closed during its handshake, to make room for a newer one
    /// (`maxStrangers`).
    pub fn cut(&mut self, from: SocketAddr, newcomer: SocketAddr) {
        if let Some(others) = self.cut.count(self.clock.now()) {
            warn!(
                target: log::INBOUND, node = %self.node, %from, %newcomer, limit = self.max_strangers, others,
                "a connection was cut: too many have not shown their certificate, and it is the oldest (maxStrangers)"
            );
        }
    }

    /// Counts a connection whose handshake has timed out.
    pub fn late(&mut self, from: SocketAddr) {
        if let Some(others) = self.late.count(self.clock.now()) {
            let node = &self.node;
            warn!(target: log::INBOUND, %node, %from, others, "a connection was cut: it did not finish its TLS handshake in time");
        }
    }

    /// Counts a connection whose handshake has failed, or whose certificate has no valid name. Such a peer
    /// tries again and again, so the same error from the same address is logged once.
    pub fn refused(&mut self, from: IpAddr, why: String) {
        self.refused += 1;
        let node = &self.node;
        let known = self.last_refused.as_ref().is_some_and(|(last, text)| *last == from && *text == why);
        if known {
            debug!(target: log::INBOUND, %node, %from, why, "a connection was refused again");
            return;
        }
        match self.refusals.count(self.clock.now()) {
            Some(others) => {
                warn!(target: log::INBOUND, %node, %from, why, others, "a connection was refused");
                self.last_refused = Some((from, why));
            }
            // The next connection of this kind is logged as a warning.
            None => debug!(target: log::INBOUND, %node, %from, why, "a connection was refused"),
        }
    }

    /// Adds these counts to the metrics of the engine.
    pub fn add_to(&self, metrics: &mut Metrics) {
        metrics.connections_accepted += self.accepted;
        metrics.connections_turned_away += self.turned_away.count;
        metrics.handshakes_cut += self.cut.count;
        metrics.handshakes_late += self.late.count;
        metrics.handshakes_refused += self.refused;
    }
}

/// Logs that a port accepts no connections, mostly because there are too few file descriptors left.
#[derive(Debug)]
pub struct Jammed {
    node: NodeId,
    /// Who connects there.
    callers: &'static str,
    clock: Clock,
    failures: Paced,
    tls_failures: Paced,
}

impl Jammed {
    /// Creates this for the port of a node to which other nodes connect.
    pub fn new(node: NodeId) -> Jammed {
        Jammed::of("nodes", node)
    }

    /// Creates this for another port.
    pub(crate) fn of(callers: &'static str, node: NodeId) -> Jammed {
        Jammed {
            node,
            callers,
            clock: Clock::new(),
            failures: Paced::default(),
            tls_failures: Paced::default(),
        }
    }

    /// Reports that a connection was not accepted. The next ones will mostly end in the same way.
    pub fn tell(&mut self, error: &io::Error) {
        if let Some(others) = self.failures.count(self.clock.now()) {
            let (error, callers) = (in_words(error), self.callers);
            warn!(target: log::INBOUND, node = %self.node, error, others, "cannot accept connections of {callers} for now");
        }
    }

    /// Reports that a caller and the port do not agree on TLS.
    pub(crate) fn tell_of_tls(&mut self, error: &io::Error) {
        if let Some(others) = self.tls_failures.count(self.clock.now()) {
            warn!(target: log::INBOUND, node = %self.node, %error, others, "TLS fails with one of the {}", self.callers);
        }
    }
}

impl Paced {
    /// Counts one more. Returns the number of those that were not logged since the last one, if this one has
    /// to be logged.
    fn count(&mut self, now: Instant) -> Option<u64> {
        self.count += 1;
        let others = match self.told {
            Some((at, _)) if now.since(at) < PACE => return None,
            Some((_, told)) => self.count - told - 1,
            None => 0,
        };
        self.told = Some((now, self.count));
        Some(others)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_connections_is_logged_at_intervals_with_the_total() {
        let mut paced = Paced::default();
        let at = |millis| Instant::ZERO + Duration::from_millis(millis);
        assert_eq!(paced.count(at(10)), Some(0), "the first is told at once");
        for millis in 11..5_010 {
            assert_eq!(paced.count(at(millis)), None);
        }
        assert_eq!(paced.count(at(5_010)), Some(4_999), "and with it how many were not");
        assert_eq!(paced.count(at(5_011)), None);
        assert_eq!(paced.count(at(60_000)), Some(1));
        assert_eq!(paced.count, 5_003);
    }
}
