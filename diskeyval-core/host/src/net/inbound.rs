//! Counts and logs inbound connections that end before the engine knows of them.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use diskeyval_proto::{Instant, Limits, Metrics, NodeId};
use tracing::{debug, warn};

use crate::{Clock, io_error_text, log};

/// The minimum time between two log lines of the same kind, so that a flood of connections does not flood the
/// log.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

/// Counters of inbound connections.
#[derive(Debug)]
pub struct InboundConnections {
    node: NodeId,
    clock: Clock,
    max_connections: usize,
    max_strangers: usize,
    accepted: u64,
    rejected: LoggedCounter,
    cut: LoggedCounter,
    late: LoggedCounter,
    refused: u64,
    /// The last logged refusal: the log does not repeat it.
    last_refused: Option<(IpAddr, String)>,
    /// Refusals that differ from the last one that was logged.
    refusals: LoggedCounter,
}

/// A counter that is logged at intervals.
#[derive(Debug, Default)]
struct LoggedCounter {
    count: u64,
    logged: Option<(Instant, u64)>,
}

impl InboundConnections {
    /// Creates the counters for a node with these limits.
    pub fn new(node: NodeId, limits: &Limits) -> InboundConnections {
        InboundConnections {
            node,
            clock: Clock::new(),
            max_connections: limits.max_connections,
            max_strangers: limits.max_strangers,
            accepted: 0,
            rejected: LoggedCounter::default(),
            cut: LoggedCounter::default(),
            late: LoggedCounter::default(),
            refused: 0,
            last_refused: None,
            refusals: LoggedCounter::default(),
        }
    }

    /// Returns how many connections may be in the TLS handshake.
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
        } else if let Some(others) = self.rejected.count(self.clock.now()) {
            let (node, limit) = (&self.node, self.max_connections);
            warn!(target: log::INBOUND, %node, %from, limit, others, "connection refused: too many connections (maxConnections)");
        }
        has_room
    }

    /// Counts a connection that was closed because too few file descriptors are left.
    pub fn lacks_files(&mut self, from: SocketAddr, error: &io::Error) {
        if let Some(others) = self.rejected.count(self.clock.now()) {
            let (node, error) = (&self.node, io_error_text(error));
            warn!(target: log::INBOUND, %node, %from, error, others, "connection refused");
        }
    }

    /// Counts a connection that was closed during its handshake, to make room for a newer one
    /// (`maxStrangers`).
    pub fn cut(&mut self, from: SocketAddr, newcomer: SocketAddr) {
        if let Some(others) = self.cut.count(self.clock.now()) {
            warn!(
                target: log::INBOUND, node = %self.node, %from, %newcomer, limit = self.max_strangers, others,
                "a connection was cut: too many have not shown their certificate, and it is the oldest that is silent or stale (maxStrangers)"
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
        if is_interrupted_handshake(&why) {
            return debug!(target: log::INBOUND, %node, %from, why, "a connection has ended early");
        }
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
        metrics.connections_turned_away += self.rejected.count;
        metrics.handshakes_cut += self.cut.count;
        metrics.handshakes_late += self.late.count;
        metrics.handshakes_refused += self.refused;
    }
}

/// Logs that a port accepts no connections, mostly because there are too few file descriptors left.
#[derive(Debug)]
pub struct AcceptErrors {
    node: NodeId,
    /// The users of the port, for the log.
    callers: &'static str,
    clock: Clock,
    failures: LoggedCounter,
    tls_failures: LoggedCounter,
}

impl AcceptErrors {
    /// Creates the log for the port of a node to which other nodes connect.
    pub fn new(node: NodeId) -> AcceptErrors {
        AcceptErrors::of("nodes", node)
    }

    /// Creates the log for another port.
    pub(crate) fn of(callers: &'static str, node: NodeId) -> AcceptErrors {
        AcceptErrors {
            node,
            callers,
            clock: Clock::new(),
            failures: LoggedCounter::default(),
            tls_failures: LoggedCounter::default(),
        }
    }

    /// Logs that a connection was not accepted, at most once in five seconds.
    pub fn tell(&mut self, error: &io::Error) {
        if let Some(others) = self.failures.count(self.clock.now()) {
            let (error, callers) = (io_error_text(error), self.callers);
            warn!(target: log::INBOUND, node = %self.node, error, others, "cannot accept connections of {callers} for now");
        }
    }

    /// Reports that a caller and the port do not agree on TLS.
    pub(crate) fn log_tls_error(&mut self, error: &io::Error) {
        if let Some(others) = self.tls_failures.count(self.clock.now()) {
            warn!(target: log::INBOUND, node = %self.node, %error, others, "TLS fails with one of the {}", self.callers);
        }
    }
}

impl LoggedCounter {
    /// Counts an occurrence. If it has to be logged, returns the number of occurrences that were skipped since the last log line.
    fn count(&mut self, now: Instant) -> Option<u64> {
        self.count += 1;
        let others = match self.logged {
            Some((at, _)) if now.since(at) < LOG_INTERVAL => return None,
            Some((_, logged)) => self.count - logged - 1,
            None => 0,
        };
        self.logged = Some((now, self.count));
        Some(others)
    }
}

/// Returns `true` if an adapter gives this reason for a connection that has ended without a TLS error. A node that stops while it
/// connects causes that, and so does a check whether the port is open.
pub(crate) fn is_interrupted_handshake(why: &str) -> bool {
    why.contains("during the handshake")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_connections_is_logged_at_intervals_with_the_total() {
        let mut counter = LoggedCounter::default();
        let at = |millis| Instant::ZERO + Duration::from_millis(millis);
        assert_eq!(counter.count(at(10)), Some(0), "the first is told at once");
        for millis in 11..5_010 {
            assert_eq!(counter.count(at(millis)), None);
        }
        assert_eq!(counter.count(at(5_010)), Some(4_999), "and with it how many were not");
        assert_eq!(counter.count(at(5_011)), None);
        assert_eq!(counter.count(at(60_000)), Some(1));
        assert_eq!(counter.count, 5_003);
    }
}
