//! Operations of the network: connect, transmit, stall, disconnect.

use core::time::Duration;

use bytes::Bytes;
use diskeyval_core::identity::Identity;
use diskeyval_core::inspect::{Claim, Word};
use diskeyval_core::{Address, CloseReason, ConnId, DialError, DialId, Input, Origin};

use super::net::{Conn, Party, Piece, conn_id, conn_of};
use super::{Due, Time, World};
use crate::trace::notes::{What, name};
use crate::trace::observe::Violation;

/// More dials than this to one peer within `PACE_OVER` are too many. An exponential back-off needs about a
/// dozen, and a link that works for a while resets the back-off.
const PACE: usize = 40;
const PACE_OVER: Duration = Duration::from_secs(2);

/// Returns whether a connection was closed because the other side does not keep to the protocol.
pub(super) fn is_accusation(why: &CloseReason) -> bool {
    matches!(
        why,
        CloseReason::WrongPeer { .. }
            | CloseReason::HelloMismatch { .. }
            | CloseReason::NotANode
            | CloseReason::OwnName
            | CloseReason::ClusterName { .. }
            | CloseReason::OtherStorage { .. }
            | CloseReason::Version { .. }
            | CloseReason::FrameTooLarge { .. }
            | CloseReason::Malformed
            | CloseReason::OutOfPlace
    )
}

impl World<'_, '_, '_> {
    // Dials.

    pub(super) fn dial(&mut self, node: usize, dial: DialId, address: &Address, within: Duration) {
        let life = self.nodes[node].life;
        let Some(to) = self.hosts.iter().position(|host| host == address.host()) else {
            return self.schedule_in(within, Due::DialSilent { node, life, dial });
        };
        self.check_pace(node, to);
        let there = self.draw_span(self.setting.delay) + self.routes.slower(node, to);
        let back = self.draw_span(self.setting.delay) + self.routes.slower(to, node);
        let blocked = self.routes.is_blocked(node, to) || self.routes.is_blocked(to, node);
        let mute = self.nodes[to].frozen || (self.nodes[to].silent && !self.up[to]);
        if blocked || mute || there + back > within {
            self.schedule_in(within, Due::DialSilent { node, life, dial });
        } else {
            self.schedule_in(there + back, Due::Dialled { node, life, dial, to });
        }
    }

    /// Checks that a node backs off from a peer that it cannot reach.
    fn check_pace(&mut self, node: usize, to: usize) {
        let this = &mut self.nodes[node];
        let now = this.clock.reckon(self.now);
        this.dials.push_back((now, to));
        while this.dials.pop_front_if(|(at, _)| now.since(*at) > PACE_OVER).is_some() {}
        let dials = this.dials.iter().filter(|(_, peer)| *peer == to).count();
        if dials > PACE {
            let what = format!("{} connects to {} {dials} times within {PACE_OVER:?}", name(node), name(to));
            self.blame(Violation { rule: "V7", what });
        }
    }

    /// Checks that no node and no client is accused of a protocol violation: only Byzantine peers commit any.
    pub(super) fn check_blame(&mut self, node: usize, conn: usize, side: usize, why: &CloseReason) {
        let is_blamed = is_accusation(why);
        let other = self.conns[conn].as_ref().map(|conn| conn.sides[1 - side].party);
        // A connection may be older than the present process of a node.
        let was_old = |node: usize| self.nodes[node].old_until > Time(0);
        let is_of_upgrade =
            |other: usize| matches!(why, CloseReason::Version { .. }) && (was_old(node) || was_old(other));
        let other = match other {
            Some(Party::Node(other)) if is_blamed && !is_of_upgrade(other) => name(other),
            // The release before serves no clients.
            Some(Party::Client(client))
                if is_blamed && !(matches!(why, CloseReason::NotANode) && was_old(node)) =>
            {
                self.clients[client].name()
            }
            _ => return,
        };
        let what = format!("{} closes a valid connection to {other}: {why}", name(node));
        self.blame(Violation { rule: "L2", what });
    }

    /// Returns the number of connections between two nodes.
    pub(crate) fn connections(&self, one: usize, other: usize) -> usize {
        let conns = self.nodes[one].conns.iter().filter_map(|conn| self.conns[*conn].as_ref());
        conns.filter(|conn| conn.is_between(one, other)).count()
    }

    pub(super) fn dial_silent(&mut self, node: usize, life: u32, dial: DialId) {
        if self.nodes[node].life == life && self.up[node] {
            self.coverage.count("dial: silent");
            self.give(node, Input::DialFailed { dial, why: DialError::Silent });
        }
    }

    pub(super) fn dialled(&mut self, node: usize, life: u32, dial: DialId, to: usize) {
        if self.nodes[node].life != life || !self.up[node] {
            return;
        }
        if !self.up[to] {
            self.coverage.count("dial: refused");
            return self.give(node, Input::DialFailed { dial, why: DialError::Refused });
        }
        self.coverage.count("dial: connected");
        let (left, right) = self.connect(Party::Node(node), Party::Node(to));
        let who = |node: usize| Identity::Node(self.names[node].clone());
        let (dialler, acceptor) = (who(node), who(to));
        self.give(to, Input::Opened { conn: right, who: dialler, origin: Origin::Accepted });
        self.give(node, Input::Opened { conn: left, who: acceptor, origin: Origin::Dialled(dial) });
    }

    /// Connects two endpoints without notifying them. Returns the numbers that each has for the connection.
    pub(super) fn connect(&mut self, dialler: Party, acceptor: Party) -> (ConnId, ConnId) {
        let conn = self.conns.len();
        self.conns.push(Some(Conn::new(dialler, acceptor)));
        for party in [dialler, acceptor] {
            if let Party::Node(node) = party {
                self.nodes[node].conns.push(conn);
            }
        }
        (conn_id(conn, 0), conn_id(conn, 1))
    }

    // Bytes.

    pub(super) fn send(&mut self, node: usize, id: ConnId, bytes: Bytes, words: &mut Vec<(usize, Word)>) {
        let (conn, side) = conn_of(id);
        let Some(this) = &mut self.conns[conn] else { return };
        self.hash.update(&bytes);
        let to = match this.sides[1 - side].party {
            Party::Node(to) => to,
            Party::Client(client) => {
                let length = bytes.len();
                self.hear(client, conn, side, &bytes);
                self.put(conn, side, (node, node), bytes, Vec::new());
                return self.give_credit(conn, side, length);
            }
            Party::Byzantine(peer) => {
                if self.reads(peer) {
                    self.nodes[node].inbox.push(Input::Drained { conn: id, bytes: bytes.len() });
                }
                return self.check_reply(peer, bytes);
            }
        };
        let is_heard = this.sides[1 - side].open;
        let pipe = &mut this.sides[side].pipe;
        pipe.ear.push(bytes.clone());
        let mut numbers = Vec::new();
        while let Some(word) = pipe.ear.next_word() {
            self.words += 1;
            numbers.push((self.words, word.index()));
            words.push((to, word));
        }
        for (_, word) in &words[words.len() - numbers.len()..] {
            self.see_vote(node, Some(to).filter(|_| is_heard), &word.claim());
        }
        if self.watchers.notes.is_some() {
            let first = words.len() - numbers.len();
            for ((number, _), (to, word)) in numbers.iter().zip(&words[first..]) {
                let (kind, routine, text) = (word.kind(), word.is_routine(), word.to_string());
                if let Some(tell) = &mut self.watchers.notes {
                    let what = What::Send { word: *number, from: node, to: *to, kind, routine, text };
                    tell(crate::trace::notes::Note { at: self.now, what });
                }
            }
        }
        let length = bytes.len();
        self.put(conn, side, (node, to), bytes, numbers);
        self.give_credit(conn, side, length);
    }

    /// Checks that a vote goes to an incarnation that has asked for votes. `to` is the process that will read it, if there is one.
    fn see_vote(&mut self, node: usize, to: Option<usize>, claim: &Claim) {
        let incarnation =
            |node: usize| self.nodes[node].engine.as_ref().map(|engine| engine.status().incarnation);
        match (claim, to) {
            (Claim::VoteRequest { term, pre: false, .. }, _) => {
                self.nodes[node].campaigned = incarnation(node).map(|incarnation| (incarnation, *term));
            }
            // A Byzantine peer asks in the name of others, and a directory that is put back has an earlier term.
            (Claim::VoteReply { term, pre: false, granted: true }, Some(to))
                if self.byzantine_peers.is_empty() && !self.setting.ruin =>
            {
                let campaigned = self.nodes[to].campaigned;
                if campaigned.is_none_or(|(asker, latest)| Some(asker) != incarnation(to) || latest < *term) {
                    let (voter, to) = (name(node), name(to));
                    let what =
                        format!("{voter} votes in term {term} for an incarnation of {to} that has not asked");
                    self.blame(Violation { rule: "S2", what });
                }
            }
            _ => {}
        }
    }

    /// Sends bytes, whole or in pieces.
    pub(super) fn put(
        &mut self,
        conn: usize,
        side: usize,
        (from, to): (usize, usize),
        bytes: Bytes,
        words: Vec<(u64, usize)>,
    ) {
        let mut rest = bytes;
        let slower = self.routes.slower(from, to);
        let burst = self.routes.burst(from, to);
        while rest.len() > burst {
            let takes = self.setting.delay.0 + slower + self.routes.transmit(from, to, self.now, burst);
            self.put_piece(conn, side, takes, rest.split_to(burst), Vec::new());
        }
        while rest.len() > 1 && self.setting.torn > 0 && self.noise.chance(self.setting.torn, 1000) {
            let at = 1 + self.noise.place(rest.len() - 1);
            let torn = rest.split_to(at);
            let takes =
                self.draw_span(self.setting.delay) + slower + self.routes.transmit(from, to, self.now, at);
            self.coverage.count("stream: torn");
            self.put_piece(conn, side, takes, torn, Vec::new());
        }
        let takes = self.draw_span(self.setting.delay)
            + slower
            + self.routes.transmit(from, to, self.now, rest.len());
        self.put_piece(conn, side, takes, rest, words);
    }

    fn put_piece(
        &mut self,
        conn: usize,
        side: usize,
        takes: Duration,
        bytes: Bytes,
        words: Vec<(u64, usize)>,
    ) {
        let now = self.now;
        let Some(this) = &mut self.conns[conn] else { return };
        let carries = this.carries && this.sides[1 - side].open;
        let pipe = &mut this.sides[side].pipe;
        if !carries {
            // The receiver has closed.
            return self.lose(&words);
        }
        let at = (now + takes).max(pipe.last);
        pipe.last = at;
        pipe.bytes += bytes.len();
        pipe.pieces.push_back(Piece { at, bytes, words });
        self.schedule(at, Due::Arrive { conn, side });
    }

    /// Reports as drained what fits into the buffer of the connection. The rest follows when it arrives.
    pub(super) fn give_credit(&mut self, conn: usize, side: usize, length: usize) {
        let Some(this) = &mut self.conns[conn] else { return };
        let pipe = &mut this.sides[side].pipe;
        if pipe.bytes + pipe.owed <= self.setting.buffer {
            // No turn is needed for this input alone.
            let drained = Input::Drained { conn: conn_id(conn, side), bytes: length };
            match this.sides[side].party {
                Party::Node(node) => self.nodes[node].inbox.push(drained),
                Party::Client(client) => self.clients[client].inbox.push(drained),
                Party::Byzantine(_) => {}
            }
        } else {
            self.coverage.count("stream: full");
            pipe.owed += length;
        }
    }

    /// Delivers the pieces that a side has sent.
    pub(super) fn arrive(&mut self, conn: usize, side: usize) {
        let now = self.now;
        loop {
            let Some(this) = &mut self.conns[conn] else { return };
            let [from, to] = [this.sides[side].party, this.sides[1 - side].party];
            if let (Party::Node(from), Party::Node(to)) = (from, to)
                && self.routes.is_blocked(from, to)
            {
                this.sides[side].pipe.stalled = true;
                return;
            }
            let open = this.sides[1 - side].open;
            let pipe = &mut this.sides[side].pipe;
            let Some(piece) = pipe.pieces.pop_front_if(|piece| piece.at <= now) else { break };
            pipe.bytes -= piece.bytes.len();
            // What has arrived has left the sender, even if the buffer never gets half empty.
            let owed = if pipe.bytes <= self.setting.buffer / 2 {
                pipe.owed
            } else {
                pipe.owed.saturating_sub(pipe.bytes)
            };
            pipe.owed -= owed;
            if owed > 0 {
                self.give_party(from, Input::Drained { conn: conn_id(conn, side), bytes: owed });
            }
            match to {
                Party::Client(_) if open => {
                    self.give_party(
                        to,
                        Input::Received { conn: conn_id(conn, 1 - side), bytes: piece.bytes },
                    );
                }
                Party::Node(to) if open => {
                    self.count_arrivals(to, &piece.words);
                    if let Party::Node(from) = from {
                        self.nodes[to].arrived |= 1 << from;
                    }
                    self.give(to, Input::Received { conn: conn_id(conn, 1 - side), bytes: piece.bytes });
                }
                Party::Node(_) => self.lose(&piece.words),
                // Its messages were checked when they were sent.
                Party::Client(_) | Party::Byzantine(_) => {}
            }
        }
        self.end_if_over(conn, side);
    }

    /// Gives an input to an endpoint that has an engine.
    fn give_party(&mut self, party: Party, input: Input) {
        match party {
            Party::Node(node) => self.give(node, input),
            Party::Client(client) => self.give_client(client, input),
            Party::Byzantine(_) => {}
        }
    }

    fn count_arrivals(&mut self, to: usize, words: &[(u64, usize)]) {
        let role = self.nodes[to].last.map_or(0, |vitals| vitals.role as usize);
        for (number, kind) in words {
            self.coverage.count_word(role, *kind);
            if self.watchers.notes.is_some() {
                self.note(What::Arrive { word: *number });
            }
        }
    }

    fn lose(&mut self, words: &[(u64, usize)]) {
        if self.watchers.notes.is_some() {
            for (number, _) in words {
                self.note(What::Lose { word: *number });
            }
        }
    }

    // Disconnects.

    /// Closes a side gracefully: what it has sent still arrives, and then the other side is notified.
    pub(super) fn close(&mut self, conn: usize, side: usize) {
        let Some(this) = &mut self.conns[conn] else { return };
        this.sides[side].open = false;
        this.sides[side].pipe.ended = true;
        if let Party::Node(node) = this.sides[side].party {
            self.nodes[node].conns.retain(|other| *other != conn);
        }
        self.end_if_over(conn, side);
    }

    /// Notifies the other side once a side has closed and all its bytes have arrived.
    fn end_if_over(&mut self, conn: usize, side: usize) {
        let Some(this) = &mut self.conns[conn] else { return };
        let over = this.sides[side].pipe.ended && this.sides[side].pipe.pieces.is_empty();
        if over && this.sides[1 - side].open {
            self.schedule(self.now, Due::Broken { conn, side: 1 - side });
        } else if over && this.sides[1 - side].pipe.pieces.is_empty() {
            self.conns[conn] = None;
        }
    }

    /// Notifies a side that still has the connection open that it broke.
    pub(super) fn notify_broken(&mut self, conn: usize, side: usize) {
        let Some(this) = &mut self.conns[conn] else { return };
        if !this.sides[side].open {
            return;
        }
        this.sides[side].open = false;
        this.carries = false;
        let party = this.sides[side].party;
        let lost: Vec<(u64, usize)> = this.drop_pieces();
        if !this.sides[1 - side].open {
            self.conns[conn] = None;
        }
        self.lose(&lost);
        if let Party::Node(node) = party {
            self.nodes[node].conns.retain(|other| *other != conn);
            self.coverage.count("connection: broken");
        }
        let why = CloseReason::Broken("reset".into());
        self.give_party(party, Input::Closed { conn: conn_id(conn, side), why });
    }

    /// Breaks the connections between two nodes, at about the same time. Some of the bytes in transit are
    /// lost.
    pub(super) fn cut(&mut self, one: usize, other: usize) {
        self.note(What::Cut { one, other });
        let between: Vec<usize> = self.nodes[one]
            .conns
            .iter()
            .copied()
            .filter(|conn| self.conns[*conn].as_ref().is_some_and(|conn| conn.is_between(one, other)))
            .collect();
        self.break_connections(between);
    }

    /// Breaks connections. The two sides notice it at different times, or not at all.
    pub(super) fn break_connections(&mut self, conns: Vec<usize>) {
        for conn in conns {
            let Some(this) = &mut self.conns[conn] else { continue };
            this.carries = false;
            let lost = this.drop_pieces();
            self.lose(&lost);
            // A device in between may forget the connection and notify neither side.
            let told = !self.noise.chance(1, 4);
            for side in (0..2).filter(|_| told) {
                // One side may notice much later than the other.
                let patience = *self.noise.pick(&[1, 20, 500]);
                let after = Duration::from_micros(self.noise.below(1000 * patience));
                self.schedule_in(after, Due::Broken { conn, side });
            }
        }
    }

    /// Drops all connections of a node that went down.
    pub(super) fn drop_connections(&mut self, node: usize, silent: bool) {
        for conn in core::mem::take(&mut self.nodes[node].conns) {
            self.drop_connection(conn, Party::Node(node), silent);
        }
    }

    /// Drops all connections of a client that went down.
    pub(super) fn drop_client_connections(&mut self, client: usize) {
        for conn in 0..self.conns.len() {
            self.drop_connection(conn, Party::Client(client), false);
        }
    }

    /// Drops a connection of an endpoint that went down, if it has this one open. What it has sent still arrives, unless its
    /// machine went down with it.
    fn drop_connection(&mut self, conn: usize, party: Party, silent: bool) {
        let Some(this) = &mut self.conns[conn] else { return };
        let Some(side) = this.side_of(party) else { return };
        this.sides[side].open = false;
        let pipe = &mut this.sides[1 - side].pipe;
        let mut lost: Vec<(u64, usize)> = pipe.pieces.drain(..).flat_map(|piece| piece.words).collect();
        if silent {
            this.carries = false;
            lost.extend(this.drop_pieces());
        } else {
            this.sides[side].pipe.ended = true;
        }
        self.lose(&lost);
        self.end_if_over(conn, side);
    }

    // Directions.

    pub(super) fn block(&mut self, pairs: &[(usize, usize)]) {
        for (from, to) in pairs {
            if self.routes.block(*from, *to) {
                self.note(What::Block { from: *from, to: *to });
            }
        }
    }

    pub(super) fn unblock(&mut self, pairs: &[(usize, usize)]) {
        for (from, to) in pairs {
            if self.routes.unblock(*from, *to) {
                self.resume(*from, *to);
            }
        }
    }

    /// Delivers what was stalled in a direction.
    pub(super) fn resume(&mut self, from: usize, to: usize) {
        self.note(What::Unblock { from, to });
        for conn in self.nodes[from].conns.clone() {
            let Some(this) = &mut self.conns[conn] else { continue };
            for side in 0..2 {
                let parties = (this.sides[side].party, this.sides[1 - side].party);
                if parties == (Party::Node(from), Party::Node(to)) && this.sides[side].pipe.stalled {
                    this.sides[side].pipe.stalled = false;
                    self.order += 1;
                    let (at, order) = (Time(self.now.0 + 1), self.order);
                    self.queue.push(super::Entry { at, order, due: Due::Arrive { conn, side } });
                }
            }
        }
    }
}
