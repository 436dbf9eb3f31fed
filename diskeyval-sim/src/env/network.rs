//! The network: connections, and the bytes in transit.
//!
//! A connection never reorders bytes, like TCP. What is split, delayed or stalled arrives in order,
//! or is lost with the connection. Reordering comes only from parallel or successive connections.
//!
//! Each call leaves [`Event`]s, which the caller takes with [`Network::next_event`].

mod conn;
mod routes;
#[cfg(test)]
mod tests;

use core::time::Duration;
use std::collections::VecDeque;

use bytes::Bytes;

use crate::schedule::choice::Choices;
use crate::trace::time::Time;
use conn::{Conn, Piece};
pub(crate) use routes::Far;
use routes::Routes;

/// An endpoint of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Party {
    Node(usize),
    /// A client outside the cluster, by its place.
    Client(usize),
    /// A Byzantine peer, by its number.
    Byzantine(usize),
}

/// One side of a connection. Side 0 has dialled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct End {
    conn: usize,
    side: usize,
}

impl End {
    /// Returns the end with a [number](End::number).
    pub(crate) fn of(number: u64) -> End {
        let conn = usize::try_from(number / 2).expect("a number that was given");
        End { conn, side: usize::from(number % 2 == 1) }
    }

    /// Returns a number that no other end has.
    pub(crate) fn number(self) -> u64 {
        self.conn as u64 * 2 + self.side as u64
    }

    pub(crate) fn other(self) -> End {
        End { side: 1 - self.side, ..self }
    }
}

/// The number and the kind of a message. The network returns them when the last byte of the message
/// arrives, or is lost.
pub(crate) type Mark = (u64, usize);

/// What the network has to do at a later time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Due {
    /// Bytes that this end has sent arrive.
    Arrive(End),
    /// This end notices that the connection broke.
    Broken(End),
}

/// What a call has caused.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Event {
    /// The caller has to pass this to [`Network::happen`] at that time.
    Later(Time, Due),
    Received {
        from: Party,
        to: Party,
        end: End,
        bytes: Bytes,
        marks: Vec<Mark>,
    },
    /// Bytes have left their sender. If they fitted into the buffer at once, the sender was not
    /// waiting for that.
    Drained {
        party: Party,
        end: End,
        bytes: usize,
        at_once: bool,
    },
    Broken {
        party: Party,
        end: End,
    },
    Lost(Vec<Mark>),
    /// A write was split into pieces.
    Torn,
    /// A write did not fit into the buffer of its connection.
    Full,
    Blocked {
        from: usize,
        to: usize,
    },
    Unblocked {
        from: usize,
        to: usize,
    },
}

/// The properties of all links.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Links {
    /// The minimum and maximum latency.
    pub(crate) delay: (Duration, Duration),
    /// How many of a thousand writes are split.
    pub(crate) torn: u64,
    /// The bytes that a connection buffers.
    pub(crate) buffer: usize,
    /// A blocked direction loses its packets, so a connection goes on only when TCP repeats them.
    pub(crate) retransmits: bool,
}

/// TCP repeats lost bytes after this time, and then doubles its pauses.
const FIRST_RETRANSMISSION: Duration = Duration::from_millis(200);

/// The link through which a node sends.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Uplink {
    /// The bytes of a second. Busy connections get equal shares.
    pub(crate) rate: u32,
    /// The most bytes that each busy connection has in a common queue. Zero is fair queueing.
    pub(crate) queue: u32,
}

/// The network. Each end of a connection has a `T` for the caller: a decoder of what that end
/// sends, for example.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Network<T> {
    links: Links,
    conns: Vec<Option<Conn<T>>>,
    /// The connections that each node has open.
    open: Vec<Vec<usize>>,
    routes: Routes,
    uplinks: Vec<Option<Uplink>>,
    events: VecDeque<Event>,
}

impl<T: Default> Network<T> {
    pub(crate) fn new(links: Links) -> Network<T> {
        Network {
            links,
            conns: Vec::new(),
            open: Vec::new(),
            routes: Routes::default(),
            uplinks: Vec::new(),
            events: VecDeque::new(),
        }
    }

    /// Adds a node, which gets the next number.
    pub(crate) fn add_node(&mut self) {
        self.open.push(Vec::new());
        self.routes.add_node();
        self.uplinks.push(None);
    }

    /// Makes each round trip between two nodes take longer, for good.
    pub(crate) fn set_distance(&mut self, one: usize, other: usize, round_trip: Duration) {
        self.routes.set_distance(one, other, round_trip / 2);
        self.routes.set_distance(other, one, round_trip / 2);
    }

    /// Lets all connections of a node to other nodes share one link.
    pub(crate) fn set_uplink(&mut self, node: usize, uplink: Option<Uplink>) {
        self.uplinks[node] = uplink;
    }

    pub(crate) fn has_narrow_uplink(&self) -> bool {
        self.uplinks.iter().any(Option::is_some)
    }

    /// Returns when the last bytes arrive that have been sent so far.
    pub(crate) fn last_arrival(&self) -> Time {
        let sides = self.conns.iter().flatten().flat_map(|conn| &conn.sides);
        sides.map(|side| side.pipe.last).max().unwrap_or_default()
    }

    /// Gives the faults of one node's links to another node, which has taken over its machine.
    pub(crate) fn hand_over(&mut self, from: usize, to: usize) {
        self.routes.swap(from, to);
    }

    pub(crate) fn next_event(&mut self) -> Option<Event> {
        self.events.pop_front()
    }

    pub(crate) fn happen(&mut self, now: Time, due: Due) {
        match due {
            Due::Arrive(end) => self.arrive(now, end),
            Due::Broken(end) => self.notify_broken(end),
        }
    }

    // Connections.

    /// Returns how long a dial between two nodes takes; `None` if it gets no answer.
    pub(crate) fn round_trip(
        &self,
        from: usize,
        to: usize,
        noise: &mut Choices<'_>,
    ) -> Option<Duration> {
        let there = noise.span(self.links.delay) + self.routes.slower(from, to);
        let back = noise.span(self.links.delay) + self.routes.slower(to, from);
        self.are_connected(from, to).then_some(there + back)
    }

    /// Returns whether bytes pass between two nodes in both directions.
    pub(crate) fn are_connected(&self, one: usize, other: usize) -> bool {
        !self.routes.is_blocked(one, other) && !self.routes.is_blocked(other, one)
    }

    /// Returns `true` if a fault or a distance has slowed the link between two nodes, in either
    /// direction.
    pub(crate) fn is_slowed(&self, one: usize, other: usize) -> bool {
        !self.routes.slower(one, other).is_zero() || !self.routes.slower(other, one).is_zero()
    }

    /// Connects two endpoints without notifying them. Returns the end of the dialler.
    pub(crate) fn connect(&mut self, dialler: Party, acceptor: Party) -> End {
        let conn = self.conns.len();
        self.conns.push(Some(Conn::new(dialler, acceptor)));
        for party in [dialler, acceptor] {
            if let Party::Node(node) = party {
                self.open[node].push(conn);
            }
        }
        End { conn, side: 0 }
    }

    /// Returns who is at an end, as long as anything is left of the connection.
    pub(crate) fn party(&self, end: End) -> Option<Party> {
        Some(self.conns[end.conn].as_ref()?.sides[end.side].party)
    }

    pub(crate) fn is_open(&self, end: End) -> bool {
        self.conns[end.conn].as_ref().is_some_and(|conn| conn.sides[end.side].open)
    }

    pub(crate) fn tap(&mut self, end: End) -> Option<&mut T> {
        Some(&mut self.conns[end.conn].as_mut()?.sides[end.side].tap)
    }

    /// Returns the connections that a node has open to certain other endpoints.
    pub(crate) fn connections(&self, node: usize, is_peer: impl Fn(Party) -> bool) -> Vec<End> {
        let end = |conn: &usize| {
            let sides = &self.conns[*conn].as_ref()?.sides;
            let side = (0..2).find(|side| sides[*side].party == Party::Node(node))?;
            is_peer(sides[1 - side].party).then_some(End { conn: *conn, side })
        };
        self.open[node].iter().filter_map(end).collect()
    }

    /// Returns the endpoints that have lost a connection which the other side still has open.
    pub(crate) fn half_closed(&self) -> impl Iterator<Item = Party> {
        let conns =
            self.conns.iter().flatten().filter(|conn| conn.sides[0].open != conn.sides[1].open);
        conns.map(|conn| conn.sides[usize::from(conn.sides[0].open)].party)
    }

    // Bytes.

    /// Sends bytes, whole or in pieces.
    pub(crate) fn send(
        &mut self,
        now: Time,
        end: End,
        bytes: Bytes,
        marks: Vec<Mark>,
        noise: &mut Choices<'_>,
    ) {
        let (from, to) = match (self.party(end), self.party(end.other())) {
            (Some(Party::Node(from)), Some(Party::Node(to))) => (from, to),
            // Anything else stands beside its node.
            _ => (0, 0),
        };
        let (length, mut rest) = (bytes.len(), bytes);
        let (mut slower, mut burst) = (self.routes.slower(from, to), self.routes.burst(from, to));
        let mut rate = self.routes.rate(from, to);
        if let Some(uplink) = self.uplinks.get(from).copied().flatten().filter(|_| from != to) {
            let (mut others, most) = (0, Duration::from_secs(uplink.queue.into()) / uplink.rate);
            for backlog in self.backlogs_beside(from, end, now) {
                (others, slower) = (others + 1, slower + backlog.min(most));
            }
            let share = uplink.rate / (others + 1);
            (rate, burst) = (
                Some(rate.map_or(share, |rate| rate.min(share))),
                burst.min((share as usize / 25).max(1024)),
            );
        }
        while rest.len() > burst {
            let takes = self.links.delay.0 + slower + self.transmit(end, rate, now, burst);
            self.put(end, now + takes, rest.split_to(burst), Vec::new());
        }
        while rest.len() > 1 && self.links.torn > 0 && noise.chance(self.links.torn, 1000) {
            let at = 1 + noise.place(rest.len() - 1);
            let takes = noise.span(self.links.delay) + slower + self.transmit(end, rate, now, at);
            self.events.push_back(Event::Torn);
            self.put(end, now + takes, rest.split_to(at), Vec::new());
        }
        let takes =
            noise.span(self.links.delay) + slower + self.transmit(end, rate, now, rest.len());
        self.put(end, now + takes, rest, marks);
        self.give_credit(end, length);
    }

    /// Returns how long each other open connection of a node that has bytes to send needs for them.
    fn backlogs_beside(&self, node: usize, end: End, now: Time) -> impl Iterator<Item = Duration> {
        let sides = self.open[node]
            .iter()
            .filter(move |conn| **conn != end.conn)
            .flat_map(|conn| &self.conns[*conn]);
        let own =
            sides.flat_map(|conn| &conn.sides).filter(move |side| side.party == Party::Node(node));
        own.filter(move |side| side.pipe.busy > now)
            .map(move |side| Duration::from_nanos(side.pipe.busy.0 - now.0))
    }

    /// Queues bytes, and returns how long it takes until the last has left. Each connection has its
    /// own queue, so the bytes of a closed one hold up no other.
    fn transmit(&mut self, end: End, rate: Option<u32>, now: Time, bytes: usize) -> Duration {
        let (Some(this), Some(rate)) = (&mut self.conns[end.conn], rate) else {
            return Duration::ZERO;
        };
        let busy = &mut this.sides[end.side].pipe.busy;
        *busy = now.max(*busy) + Duration::from_secs(bytes as u64) / rate;
        busy.since(now)
    }

    fn put(&mut self, end: End, at: Time, bytes: Bytes, marks: Vec<Mark>) {
        let Some(this) = &mut self.conns[end.conn] else { return };
        if !this.carries || !this.sides[1 - end.side].open {
            return self.lose(marks);
        }
        let pipe = &mut this.sides[end.side].pipe;
        let at = at.max(pipe.last);
        pipe.last = at;
        pipe.bytes += bytes.len();
        pipe.pieces.push_back(Piece { at, bytes, marks });
        self.events.push_back(Event::Later(at, Due::Arrive(end)));
    }

    /// Reports as drained what fits into the buffer of the connection. The rest follows when it
    /// arrives.
    fn give_credit(&mut self, end: End, bytes: usize) {
        let Some(this) = &mut self.conns[end.conn] else { return };
        let side = &mut this.sides[end.side];
        if side.pipe.bytes + side.pipe.owed <= self.links.buffer {
            self.events.push_back(Event::Drained { party: side.party, end, bytes, at_once: true });
        } else {
            side.pipe.owed += bytes;
            self.events.push_back(Event::Full);
        }
    }

    /// Returns sender and receiver of the bytes that an end delivers at this time, if it does.
    pub(crate) fn delivers(&self, end: End, at: Time) -> Option<(Party, Party)> {
        let sides = &self.conns[end.conn].as_ref()?.sides;
        let (sender, receiver) = (&sides[end.side], &sides[1 - end.side]);
        sender.pipe.pieces.front().filter(|piece| piece.at <= at && receiver.open)?;
        (!is_blocked(&self.routes, sender.party, receiver.party))
            .then_some((sender.party, receiver.party))
    }

    /// Delivers the pieces that an end has sent.
    fn arrive(&mut self, now: Time, end: End) {
        loop {
            let Some(this) = &mut self.conns[end.conn] else { return };
            let [from, to] = [this.sides[end.side].party, this.sides[1 - end.side].party];
            let open = this.sides[1 - end.side].open;
            let pipe = &mut this.sides[end.side].pipe;
            if is_blocked(&self.routes, from, to) {
                pipe.stalled.get_or_insert(now);
                return;
            }
            let Some(Piece { bytes, marks, .. }) =
                pipe.pieces.pop_front_if(|piece| piece.at <= now)
            else {
                break;
            };
            pipe.bytes -= bytes.len();
            // What has arrived has left the sender, even if the buffer never gets half empty.
            let owed = if pipe.bytes <= self.links.buffer / 2 {
                pipe.owed
            } else {
                pipe.owed.saturating_sub(pipe.bytes)
            };
            pipe.owed -= owed;
            if owed > 0 {
                self.events.push_back(Event::Drained {
                    party: from,
                    end,
                    bytes: owed,
                    at_once: false,
                });
            }
            match open {
                true => self.events.push_back(Event::Received {
                    from,
                    to,
                    end: end.other(),
                    bytes,
                    marks,
                }),
                false => self.lose(marks),
            }
        }
        self.end_if_over(now, end);
    }

    fn lose(&mut self, marks: Vec<Mark>) {
        if !marks.is_empty() {
            self.events.push_back(Event::Lost(marks));
        }
    }

    // Disconnects.

    /// Closes an end gracefully: what it has sent still arrives, and then the other end is
    /// notified.
    pub(crate) fn close(&mut self, now: Time, end: End) {
        let Some(this) = &mut self.conns[end.conn] else { return };
        let side = &mut this.sides[end.side];
        (side.open, side.pipe.ended) = (false, true);
        let party = side.party;
        self.forget(party, end);
        self.end_if_over(now, end);
    }

    /// Takes an end from the open ones. A node that has dialled itself keeps the other one.
    fn forget(&mut self, party: Party, end: End) {
        if let Party::Node(node) = party
            && let Some(place) = self.open[node].iter().position(|conn| *conn == end.conn)
        {
            self.open[node].remove(place);
        }
    }

    /// Notifies the other end once an end has closed and all its bytes have arrived.
    fn end_if_over(&mut self, now: Time, end: End) {
        let Some(this) = &self.conns[end.conn] else { return };
        let (own, other) = (&this.sides[end.side], &this.sides[1 - end.side]);
        let over = own.pipe.ended && own.pipe.pieces.is_empty();
        if over && other.open {
            self.events.push_back(Event::Later(now, Due::Broken(end.other())));
        } else if over && other.pipe.pieces.is_empty() {
            self.conns[end.conn] = None;
        }
    }

    /// Notifies an end that still has the connection open that it broke.
    fn notify_broken(&mut self, end: End) {
        let Some(this) = self.conns[end.conn].as_mut().filter(|conn| conn.sides[end.side].open)
        else {
            return;
        };
        this.sides[end.side].open = false;
        this.carries = false;
        let (party, lost) = (this.sides[end.side].party, this.drop_pieces());
        if !this.sides[1 - end.side].open {
            self.conns[end.conn] = None;
        }
        self.lose(lost);
        self.forget(party, end);
        self.events.push_back(Event::Broken { party, end });
    }

    /// Breaks connections. The two ends notice it at different times, or not at all.
    pub(crate) fn cut(&mut self, now: Time, ends: &[End], noise: &mut Choices<'_>) {
        for End { conn, .. } in ends.iter().copied() {
            let Some(this) = &mut self.conns[conn] else { continue };
            this.carries = false;
            let lost = this.drop_pieces();
            self.lose(lost);
            // A device in between may forget the connection and notify neither side.
            let told = !noise.chance(1, 4);
            for side in (0..2).filter(|_| told) {
                // One side may notice much later than the other.
                let patience = *noise.pick(&[1, 20, 500]);
                let after = Duration::from_micros(noise.below(1000 * patience));
                self.events.push_back(Event::Later(now + after, Due::Broken(End { conn, side })));
            }
        }
    }

    /// Drops all connections of an endpoint that went down. What it has sent still arrives, unless
    /// its machine went `silent`.
    pub(crate) fn drop_all(&mut self, now: Time, party: Party, silent: bool) {
        let conns = match party {
            Party::Node(node) => core::mem::take(&mut self.open[node]),
            Party::Client(_) | Party::Byzantine(_) => (0..self.conns.len()).collect(),
        };
        for conn in conns {
            let Some(this) = &mut self.conns[conn] else { continue };
            let Some(side) = this.side_of(party) else { continue };
            this.sides[side].open = false;
            let pipe = &mut this.sides[1 - side].pipe;
            let mut lost: Vec<Mark> = pipe.pieces.drain(..).flat_map(|piece| piece.marks).collect();
            if silent {
                this.carries = false;
                lost.extend(this.drop_pieces());
            } else {
                this.sides[side].pipe.ended = true;
            }
            self.lose(lost);
            self.end_if_over(now, End { conn, side });
        }
    }

    // Directions.

    /// Returns the directions between two different nodes that meet a condition.
    pub(crate) fn pairs(&self, which: impl Fn(usize, usize) -> bool) -> Vec<(usize, usize)> {
        self.routes.pairs(which)
    }

    pub(crate) fn blocked(&self) -> Vec<(usize, usize)> {
        self.routes.pairs(|from, to| self.routes.is_blocked(from, to))
    }

    /// Holds back all bytes in these directions. Each call needs its own
    /// [`unblock`](Network::unblock).
    pub(crate) fn block(&mut self, pairs: &[(usize, usize)]) {
        for (from, to) in pairs.iter().copied() {
            if self.routes.block(from, to) {
                self.events.push_back(Event::Blocked { from, to });
            }
        }
    }

    pub(crate) fn unblock(&mut self, now: Time, pairs: &[(usize, usize)]) {
        for (from, to) in pairs.iter().copied() {
            if self.routes.unblock(from, to) {
                self.resume(now, from, to);
            }
        }
    }

    /// Blocks all directions from and to a node, also those of nodes that are added before its
    /// [`rejoin`](Network::rejoin).
    pub(crate) fn isolate(&mut self, node: usize) {
        let pairs = self.routes.count_isolation(node, 1);
        self.block(&pairs);
    }

    pub(crate) fn rejoin(&mut self, now: Time, node: usize) {
        let pairs = self.routes.count_isolation(node, -1);
        self.unblock(now, &pairs);
    }

    /// Delivers what was stalled in a direction.
    fn resume(&mut self, now: Time, from: usize, to: usize) {
        self.events.push_back(Event::Unblocked { from, to });
        for end in self.connections(from, |peer| peer == Party::Node(to)) {
            let Some(this) = &mut self.conns[end.conn] else { continue };
            let pipe = &mut this.sides[end.side].pipe;
            let Some(since) = pipe.stalled.take() else { continue };
            let mut at = Time(now.0 + 1);
            if self.links.retransmits {
                let mut pause = FIRST_RETRANSMISSION;
                at = since + pause;
                while at <= now {
                    pause *= 2;
                    at = at + pause;
                }
                pipe.last = pipe.last.max(at);
                pipe.pieces.iter_mut().for_each(|piece| piece.at = piece.at.max(at));
            }
            self.events.push_back(Event::Later(at, Due::Arrive(end)));
        }
    }

    pub(crate) fn set_slower(&mut self, from: usize, to: usize, by: Duration) {
        self.routes.set_slower(from, to, by);
    }

    /// Makes all links of a node long and narrow.
    pub(crate) fn move_away(&mut self, node: usize, far: Far) {
        self.routes.set_far(node, Some(far));
    }

    /// Ends that. Bytes that wait for those links arrive at once.
    pub(crate) fn move_back(&mut self, now: Time, node: usize) {
        if !self.routes.set_far(node, None) {
            return;
        }
        let next = Time(now.0 + 1);
        for (conn, this) in self.conns.iter_mut().enumerate() {
            let Some(this) =
                this.as_mut().filter(|conn| conn.has_end_at(|party| party == Party::Node(node)))
            else {
                continue;
            };
            for (side, conn::Side { pipe, .. }) in this.sides.iter_mut().enumerate() {
                (pipe.last, pipe.busy) = (pipe.last.min(next), now);
                pipe.pieces.iter_mut().for_each(|piece| piece.at = piece.at.min(next));
                self.events.push_back(Event::Later(next, Due::Arrive(End { conn, side })));
            }
        }
    }

    /// Ends all faults of all directions.
    pub(crate) fn heal(&mut self, now: Time) {
        let blocked = self.blocked();
        self.routes.heal();
        (0..self.open.len()).for_each(|node| self.move_back(now, node));
        blocked.into_iter().for_each(|(from, to)| self.resume(now, from, to));
    }
}

fn is_blocked(routes: &Routes, from: Party, to: Party) -> bool {
    matches!((from, to), (Party::Node(from), Party::Node(to)) if routes.is_blocked(from, to))
}
