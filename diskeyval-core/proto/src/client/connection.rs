//! The connection of a client to the node that serves it.
//!
//! A client that waits *doubts* its node after [`DOUBT_AFTER`] without an answer to a call or a
//! ping, and when the node says that it has lost contact with its cluster. It then dials the others
//! beside this connection (`uplink.rs`). The longer limits here close a connection that is dead.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::{Bytes, BytesMut};

use super::trouble::Trouble;
use crate::config::MAX_FRAME;
use crate::io::Effect;
use crate::prng::Prng;
use crate::transport::client_wire::ClientMessage;
use crate::transport::{Frame, FrameDecoder, Release, write_client, write_goodbye, write_ping};
use crate::types::{Address, CloseReason, ClusterId, ConnId, Instant, Member, NodeId, earlier};

/// Without a word of the node for this long, it is asked for one; and after the longer time it is
/// given up. First while the client waits for something, then otherwise.
const PATIENCE: [(Duration, Duration); 2] = [
    (Duration::from_secs(1), Duration::from_secs(3)),
    (Duration::from_secs(15), Duration::from_secs(30)),
];

/// A node that answers pings, but has served nothing for this long, may not reach the others.
/// Another one may.
const SERVES_WITHIN: Duration = Duration::from_secs(2);

/// An ordinary election is over by then, and a call with the default timeout has time for another
/// node. Each move that brings no service doubles this.
const DOUBT_AFTER: Duration = Duration::from_millis(750);

/// While a call waits, the node is pinged so often. An answer that takes half as long shows that
/// the node has stood still. All may have, so it gets its time again.
const PING_WHILE_WAITING: Duration = Duration::from_millis(250);

/// A client without a call waits up to this much longer, since thousands may doubt at once.
const SPREAD: Duration = Duration::from_millis(300);

/// A write may take longer, since it has to cross links of so many bytes a second, which the client
/// cannot see.
const SLOWEST: u64 = 64 << 10;

/// As many bytes are on their way to the node at once, and one more message.
const CREDIT: usize = 256 << 10;

/// The way to the node that serves the client.
#[derive(Clone, Debug, Hash)]
pub(super) enum Connection {
    /// No node serves it. It tries to connect to one ([`Nodes`](super::nodes::Nodes)).
    None,
    /// This node has said welcome.
    Open(Box<Open>),
}

/// An open connection to a node.
#[derive(Clone, Debug, Hash)]
pub(super) struct Open {
    pub(super) conn: ConnId,
    pub(super) node: NodeId,
    pub(super) address: Address,
    /// What the node understands, as far as its welcome has shown.
    pub(super) release: Release,
    /// What the node cannot do now.
    pub(super) trouble: Option<Trouble>,
    /// The welcome of a node of another cluster, until that node has told its revision.
    pub(super) welcome: Option<Welcome>,
    decoder: FrameDecoder,
    out: BytesMut,
    unsent: usize,
    /// When the node last said something, or when the client began to wait for it.
    last_received: Instant,
    /// When the client last said something.
    last_sent: Instant,
    last_ping: Instant,
    /// When the oldest ping was sent that nothing has followed.
    unanswered_ping: Option<Instant>,
    was_waiting: bool,
    /// Since when the client has waited for reads or writes, or when the node last did one of them.
    unserved_since: Option<Instant>,
    /// The same without the answers to watches, which also a node gives that cannot send.
    calls_unserved_since: Option<Instant>,
    /// When the present wait began, until the node has served.
    wait_began: Option<Instant>,
    last_served: Instant,
    /// When the node said that it has lost contact with its cluster.
    out_of_contact_since: Option<Instant>,
    /// [`DOUBT_AFTER`], or more until the node has served.
    doubt_after: Duration,
    /// How long a far node needs: as long as its handshake took, unless calls have been quicker.
    distance: Duration,
    /// This client's part of [`SPREAD`].
    spread: Duration,
}

/// What a node says first.
#[derive(Clone, Debug, Hash)]
pub(super) struct Welcome {
    pub(super) version: u16,
    pub(super) cluster: ClusterId,
    pub(super) members: Vec<Member>,
}

/// What a client expects of its node. It sets the timeouts of the connection.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Expectation {
    /// The client is idle.
    Nothing,
    /// Any message will do, as long as the node is not silent. Another node is of use only if the
    /// client `may_move`.
    SignOfLife { may_move: bool },
    /// Reads or writes are under way. The oldest write has this size.
    Answers { bytes: usize },
}

/// What a node has done for its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Service {
    Call,
    Watch,
}

/// When the node is asked for a word, when it counts as silent, and when as not serving.
struct Timers {
    ping: Instant,
    silent: Instant,
    unserved: Option<Instant>,
}

impl Connection {
    /// Returns the open connection with this id.
    pub(super) fn open(&mut self, conn: ConnId) -> Option<&mut Open> {
        match self {
            Connection::Open(open) if open.conn == conn => Some(open),
            Connection::None | Connection::Open(_) => None,
        }
    }

    /// Returns `true` if more can be sent now.
    pub(super) fn has_credit(&self) -> bool {
        matches!(self, Connection::Open(open) if open.unsent + open.out.len() < CREDIT)
    }
}

impl Open {
    pub(super) fn new(
        conn: ConnId,
        node: NodeId,
        address: Address,
        dialled_at: Instant,
        now: Instant,
    ) -> Open {
        Open {
            conn,
            node,
            address,
            release: Release::Previous,
            trouble: None,
            welcome: None,
            decoder: FrameDecoder::new(MAX_FRAME),
            out: BytesMut::new(),
            unsent: 0,
            last_received: now,
            last_sent: now,
            last_ping: now,
            unanswered_ping: None,
            was_waiting: true,
            unserved_since: None,
            calls_unserved_since: None,
            wait_began: None,
            last_served: now,
            out_of_contact_since: None,
            doubt_after: DOUBT_AFTER,
            distance: now.since(dialled_at),
            spread: Duration::ZERO,
        }
    }

    /// The node has said welcome, after so many `moves` of the client without service.
    pub(super) fn begin_service(&mut self, moves: u32, now: Instant, prng: &mut Prng) {
        self.set_contact(false, now);
        self.last_served = now;
        self.doubt_after = DOUBT_AFTER * (1 << moves.min(2));
        self.spread = prng.once_to_twice(SPREAD).saturating_sub(SPREAD);
    }

    /// Notes what the node says of its contact with its cluster.
    pub(super) fn set_contact(&mut self, is_lost: bool, now: Instant) {
        self.out_of_contact_since = is_lost.then_some(now);
        self.trouble = is_lost.then_some(Trouble::Closed(CloseReason::NotServing));
    }

    /// Returns from when the client doubts this node, unless the node answers before.
    pub(super) fn doubt_at(&self, expectation: Expectation) -> Option<Instant> {
        let (bytes, spread) = match expectation {
            Expectation::Nothing | Expectation::SignOfLife { may_move: false } => return None,
            Expectation::SignOfLife { may_move: true } => (0, self.spread),
            Expectation::Answers { bytes } => (bytes as u64, Duration::ZERO),
        };
        let patience = self.doubt_after.max(self.distance).min(SERVES_WITHIN);
        let unanswered = earlier(self.calls_unserved_since, self.unanswered_ping)
            .map(|since| since + patience + Duration::from_millis(bytes * 1000 / SLOWEST));
        // A node without contact still serves local reads, and the pages of a scan.
        let told = self.out_of_contact_since.map(|since| since.max(self.last_served + patience));
        Some(earlier(unanswered, told)? + spread)
    }

    fn timers(&self, expectation: Expectation, election_timeout: Option<Duration>) -> Timers {
        let (ping, silence) = PATIENCE[usize::from(matches!(expectation, Expectation::Nothing))];
        let bytes = if let Expectation::Answers { bytes } = expectation { bytes as u64 } else { 0 };
        // A failover ends within this time.
        let failover = election_timeout.unwrap_or_default() * 4;
        let serves_within = SERVES_WITHIN.max(failover) + Duration::from_secs(bytes / SLOWEST);
        let ping = self.last_sent.max(self.last_received) + ping;
        let waits_since = self.calls_unserved_since.filter(|_| self.unanswered_ping.is_none());
        let early_ping = waits_since.map(|since| since.max(self.last_ping) + PING_WHILE_WAITING);
        Timers {
            ping: early_ping.map_or(ping, |early| early.min(ping)),
            silent: self.last_received + silence.max(failover / 2),
            unserved: self.unserved_since.map(|since| since + serves_within),
        }
    }

    /// Returns when the node has to be asked for a word, or is given up.
    pub(super) fn deadline(
        &self,
        expectation: Expectation,
        election_timeout: Option<Duration>,
    ) -> Instant {
        let Timers { ping, silent, unserved } = self.timers(expectation, election_timeout);
        ping.min(silent).min(unserved.unwrap_or(ping))
    }

    /// The node has done what the client wanted.
    pub(super) fn has_served(&mut self, service: Service, now: Instant) {
        if service == Service::Call {
            if let Some(began) = self.wait_began.take() {
                self.distance = self.distance.min(now.since(began) * 2);
            }
            self.calls_unserved_since = Some(now);
        }
        (self.unserved_since, self.last_served) = (Some(now), now);
        self.doubt_after = DOUBT_AFTER;
        self.trouble = None;
    }

    /// Asks the node for a word if it was silent. Returns an error if it was silent for too long,
    /// or does not serve.
    pub(super) fn tick(
        &mut self,
        expectation: Expectation,
        election_timeout: Option<Duration>,
        now: Instant,
    ) -> Result<(), CloseReason> {
        match expectation {
            Expectation::Answers { .. } if self.calls_unserved_since.is_some() => {}
            Expectation::Answers { .. } => {
                (self.calls_unserved_since, self.wait_began) = (Some(now), Some(now));
                self.unserved_since = Some(now);
            }
            Expectation::Nothing | Expectation::SignOfLife { .. } => {
                (self.unserved_since, self.calls_unserved_since, self.wait_began) =
                    (None, None, None);
            }
        }
        let is_waiting = !matches!(expectation, Expectation::Nothing);
        if is_waiting && !self.was_waiting {
            // The silence before was none.
            self.last_received = now;
        }
        self.was_waiting = is_waiting;
        let Timers { ping, silent, unserved } = self.timers(expectation, election_timeout);
        if unserved.is_some_and(|at| at <= now) {
            let is_silent = self.unserved_since.is_some_and(|since| self.last_received <= since);
            return Err(if is_silent { CloseReason::Silent } else { CloseReason::NotServing });
        }
        if silent <= now {
            return Err(CloseReason::Silent);
        }
        if ping <= now {
            (self.last_sent, self.last_ping) = (now, now);
            self.unanswered_ping.get_or_insert(now);
            write_ping(&mut self.out);
        }
        Ok(())
    }

    pub(super) fn send(&mut self, message: ClientMessage, now: Instant) {
        self.last_sent = now;
        write_client(&mut self.out, message);
    }

    pub(super) fn drained(&mut self, bytes: usize) {
        self.unsent = self.unsent.saturating_sub(bytes);
    }

    pub(super) fn received(&mut self, bytes: Bytes, now: Instant) {
        self.last_received = now;
        let is_late = |sent: Instant| now.since(sent) > self.distance.max(PING_WHILE_WAITING / 2);
        if self.unanswered_ping.take().is_some_and(is_late) {
            self.calls_unserved_since = self.calls_unserved_since.and(Some(now));
        }
        if self.decoder.is_in_long_frame() {
            self.unserved_since = self.unserved_since.and(Some(now));
            self.calls_unserved_since = self.calls_unserved_since.and(Some(now));
            self.last_served = now;
        }
        self.decoder.push(bytes);
    }

    /// Returns the next message of the node, if it is complete.
    pub(super) fn next_message(&mut self) -> Result<Option<ClientMessage>, CloseReason> {
        loop {
            let Some(body) = self.decoder.next().map_err(|_| CloseReason::Malformed)? else {
                return Ok(None);
            };
            return match Frame::parse(&body) {
                Ok(Frame::Client(message)) => Ok(Some(message)),
                Ok(Frame::Ping) => continue,
                Ok(Frame::Goodbye { reason }) => Err(CloseReason::Goodbye(reason.into())),
                Ok(_) => Err(CloseReason::OutOfPlace),
                Err(_) => Err(CloseReason::Malformed),
            };
        }
    }

    /// Returns the bytes to send now.
    pub(super) fn flush(&mut self) -> Option<Effect> {
        let bytes = self.out.split().freeze();
        self.unsent += bytes.len();
        (!bytes.is_empty()).then_some(Effect::Send { conn: self.conn, bytes })
    }

    /// Says goodbye.
    pub(super) fn close(&mut self, why: CloseReason) -> [Effect; 2] {
        write_goodbye(&mut self.out, &why, self.release);
        let bytes = self.out.split().freeze();
        [Effect::Send { conn: self.conn, bytes }, Effect::Close { conn: self.conn, why }]
    }
}
