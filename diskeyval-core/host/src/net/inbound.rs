//! Counts and logs inbound connections that end before the engine knows of them. `troubles.rs`
//! decides counters and levels.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use diskeyval_proto::{DialError, Limits, Metrics, NodeId};

use crate::clock::Clock;
use crate::error::io_error_text;
use crate::troubles::{Trouble, Troubles, log_trouble};

/// Counters of inbound connections.
#[derive(Debug)]
pub struct InboundConnections {
    node: NodeId,
    clock: Clock,
    max_connections: usize,
    max_strangers: usize,
    accepted: u64,
    troubles: Troubles,
    /// The last logged refusal: the log does not repeat it.
    last_refused: Option<(IpAddr, DialError)>,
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
            troubles: Troubles::default(),
            last_refused: None,
        }
    }

    /// Returns how many connections may be in the TLS handshake.
    pub fn max_strangers(&self) -> usize {
        self.max_strangers
    }

    /// Returns how many inbound connections there may be. If one more arrives, the oldest that is
    /// already closing is dropped.
    pub fn max_connections(&self) -> usize {
        self.max_connections
    }

    /// Returns whether another connection is accepted if there are `present` inbound ones in any
    /// state (`maxConnections`).
    pub fn lets_in(&mut self, from: SocketAddr, present: usize) -> bool {
        let has_room = present < self.max_connections;
        if has_room {
            self.accepted += 1;
        } else {
            log_trouble!(
                self.count(Trouble::NoRoom),
                [node = %self.node, %from, limit = self.max_connections],
                "connection refused: too many connections (maxConnections)"
            );
        }
        has_room
    }

    /// Counts a connection that was closed because too few file descriptors are left.
    pub fn lacks_files(&mut self, from: SocketAddr, error: &io::Error) {
        log_trouble!(
            self.count(Trouble::NoRoom), [node = %self.node, %from, error = io_error_text(error)],
            "connection refused"
        );
    }

    /// Counts a connection that was closed during its handshake, to make room for a newer one
    /// (`maxStrangers`).
    pub fn cut(&mut self, from: SocketAddr, newcomer: SocketAddr) {
        log_trouble!(
            self.count(Trouble::HandshakeCut),
            [node = %self.node, %from, %newcomer, limit = self.max_strangers],
            "a connection was cut: too many have not shown their certificate, and it is the \
             oldest that is silent or stale (maxStrangers)"
        );
    }

    /// Counts a connection whose handshake has timed out.
    pub fn late(&mut self, from: SocketAddr) {
        log_trouble!(
            self.count(Trouble::HandshakeLate), [node = %self.node, %from],
            "a connection was cut: it did not finish its TLS handshake in time"
        );
    }

    /// Counts a connection whose handshake has failed, or whose certificate has no valid name. Such
    /// a peer tries again and again, so the same error from the same address is logged once.
    ///
    /// Do not call this for a connection that ends before its TLS hello, without a TLS error: load
    /// balancers check a port in that way.
    pub fn refused(&mut self, from: IpAddr, why: DialError) {
        let is_repeated = self
            .last_refused
            .as_ref()
            .is_some_and(|(last, reason)| *last == from && *reason == why);
        let others = self.count(if matches!(why, DialError::Interrupted(_)) {
            Trouble::HandshakeInterrupted
        } else if is_repeated {
            Trouble::HandshakeRefusedAgain
        } else {
            Trouble::HandshakeRefused
        });
        log_trouble!(others, [node = %self.node, %from, %why], "a connection was refused");
        if others.is_some() {
            self.last_refused = Some((from, why));
        }
    }

    fn count(&self, trouble: Trouble) -> Option<u64> {
        self.troubles.count(trouble, self.clock.now())
    }

    /// Adds these counts to the metrics of the engine.
    pub fn add_to(&self, metrics: &mut Metrics) {
        metrics.connections_accepted += self.accepted;
        self.troubles.add_to_metrics(metrics);
    }
}

/// Logs that a port accepts no connections, mostly because there are too few file descriptors left.
#[derive(Debug)]
pub struct AcceptErrors {
    node: NodeId,
    /// The users of the port, for the log.
    callers: &'static str,
    clock: Clock,
    troubles: Arc<Troubles>,
}

impl AcceptErrors {
    /// Creates the log for the port of a node to which other nodes connect.
    pub fn new(node: NodeId) -> AcceptErrors {
        AcceptErrors::of("nodes", node)
    }

    /// Creates the log for another port.
    pub(crate) fn of(callers: &'static str, node: NodeId) -> AcceptErrors {
        AcceptErrors { node, callers, clock: Clock::new(), troubles: Arc::default() }
    }

    /// Counts in the metrics of a node from now on.
    pub(crate) fn count_in(&mut self, troubles: Arc<Troubles>) {
        self.troubles = troubles;
    }

    /// Logs that a connection was not accepted, at most once in five seconds.
    pub fn tell(&mut self, error: &io::Error) {
        self.log_not_accepted(Trouble::AcceptFailed, error);
    }

    /// Counts and logs a connection that was refused for lack of room.
    pub(crate) fn turned_away(&self, error: &io::Error) {
        self.log_not_accepted(Trouble::NoRoom, error);
    }

    fn log_not_accepted(&self, trouble: Trouble, error: &io::Error) {
        log_trouble!(
            self.troubles.count(trouble, self.clock.now()),
            [node = %self.node, error = io_error_text(error)],
            "cannot accept connections of {} for now", self.callers
        );
    }

    /// Counts and logs that a caller and the port do not agree on TLS.
    pub(crate) fn tls_failed(&self, error: &io::Error) {
        log_trouble!(
            self.troubles.count(Trouble::HandshakeRefused, self.clock.now()),
            [node = %self.node, %error],
            "TLS fails with one of the {}", self.callers
        );
    }
}
