//! Tests the connections of an adapter without an engine: real sockets and real TLS sessions, and
//! everything that peers and unauthenticated clients can do to them.
//!
//! The sockets of an adapter are private, so these cases are unit tests of the adapter. It
//! implements [`Connections`] there, and calls [`socket_tests!`](crate::socket_tests) to make a
//! test of each case:
//!
//! ```ignore
//! diskeyval_sim::socket_tests!(Mine);
//! ```

#[doc(hidden)]
pub mod cases;
#[doc(hidden)]
pub mod handshakes;
mod rig;

use std::net::TcpListener;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::tls::Policy;
use diskeyval_core::{Address, CloseReason, ConnId, DialId, Input, Limits, Metrics, NodeId};

/// All connections of one node. An asynchronous implementation blocks in each method.
pub trait Connections: Sized + Send + 'static {
    /// Accepts connections from this listener. `handshake` is the timeout of a handshake.
    fn new(
        listener: TcpListener,
        node: NodeId,
        policy: &Policy,
        handshake: Duration,
        limits: &Limits,
    ) -> Self;

    /// Waits for events for a millisecond at most, reads what has arrived, and writes what was
    /// sent. Returns the inputs for the engine.
    fn turn(&mut self) -> Vec<Input>;

    /// See [`Effect::Dial`](diskeyval_core::Effect::Dial).
    fn dial(&mut self, dial: DialId, peer: NodeId, address: Address, within: Duration);

    /// See [`Effect::Send`](diskeyval_core::Effect::Send).
    fn send(&mut self, to: ConnId, bytes: Bytes);

    /// See [`Effect::Close`](diskeyval_core::Effect::Close).
    fn close(&mut self, which: ConnId, why: &CloseReason);

    /// Uses other certificates for new connections.
    fn renew(&mut self, policy: &Policy);

    /// Closes everything gracefully, as at the end of a node.
    fn shut_down(&mut self);

    /// Returns the counters of connections; the others are 0.
    fn metrics(&self) -> Metrics;

    /// Returns the number of connections, from the first packet to the last.
    fn count(&self) -> usize;

    /// Returns how many accepted connections are not authenticated yet.
    fn strangers(&self) -> usize;

    /// Returns the number of timeouts and unfinished dials that are stored separately from the
    /// connections. Open connections must have none.
    fn timers(&self) -> usize {
        0
    }
}

/// Makes a test of each case of [`conformance::sockets`](crate::conformance::sockets) for a type
/// that implements [`Connections`](crate::conformance::sockets::Connections).
#[macro_export]
macro_rules! socket_tests {
    ($connections:ty) => {
        $crate::tests_of! {
            sockets, $connections:
            bytes_are_transferred_in_both_directions_and_counted,
            a_stream_that_arrives_byte_by_byte_is_read,
            data_left_after_a_turn_is_read_without_another_readiness_event,
            a_slow_reader_gets_only_what_sockets_buffer_and_later_everything,
            invalid_connections_are_closed_without_affecting_others,
            a_silent_unauthenticated_connection_times_out,
            the_oldest_unauthenticated_connection_is_closed_if_there_are_too_many,
            a_connection_above_the_total_limit_is_refused,
            a_closing_connection_makes_room_for_a_new_one,
            all_connections_are_accepted_even_if_one_turn_is_not_enough,
            closing_delivers_pending_data_and_a_goodbye,
            closing_does_not_wait_forever_for_a_peer_that_does_not_read,
            shutting_down_closes_all_connections_gracefully,
            a_peer_that_vanishes_without_closing_is_noticed,
            a_failed_dial_reports_refusal_timeout_or_unknown_name,
            a_name_is_resolved_and_all_its_addresses_are_tried,
            ipv6_works,
            renewing_certificates_aborts_handshakes_in_progress,
        }
    };
}
