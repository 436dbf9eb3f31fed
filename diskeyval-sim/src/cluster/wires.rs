//! Connects the nodes to the network: their dials, the messages that they send, and what arrives.

use core::time::Duration;

use bytes::Bytes;
use diskeyval_core::identity::Identity;
use diskeyval_core::{
    Address, CloseReason, ConnId, DialError, DialId, Input, NodeId, Origin, Term,
};
use diskeyval_proto::inspect::{Claim, Ear, Word};

use super::{Due, World};
use crate::env::network::{End, Event, Mark, Network, Party};
use crate::rules::conduct::{Peer, check_close, check_replacement};
use crate::schedule::choice::Choices;
use crate::trace::notes::What;
use crate::trace::observe::Time;

/// TCP repeats the first packet of a dial after this time.
const DIAL_REPEATED_AFTER: Duration = Duration::from_secs(1);

impl World<'_> {
    /// Calls the network, and passes on what that causes.
    pub(super) fn with_network(
        &mut self,
        call: impl FnOnce(&mut Network<Ear>, Time, &mut Choices<'_>),
    ) {
        call(&mut self.network, self.now, &mut self.noise);
        while let Some(event) = self.network.next_event() {
            self.pass_on(event);
        }
    }

    fn pass_on(&mut self, event: Event) {
        match event {
            Event::Later(at, due) => self.schedule(at, Due::Network(due)),
            Event::Received { from, to, end, bytes, marks } => {
                if let Party::Node(to) = to {
                    self.see_arrival(from, to, &marks);
                }
                self.give_party(to, Input::Received { conn: ConnId(end.number()), bytes });
            }
            Event::Drained { party, end, bytes, at_once } => {
                let drained = Input::Drained { conn: ConnId(end.number()), bytes };
                match (party, at_once) {
                    // No turn is needed for this input alone.
                    (Party::Node(node), true) => self.nodes[node].inbox.push(drained),
                    (Party::Client(client), true) => self.clients[client].inbox.push(drained),
                    _ => self.give_party(party, drained),
                }
            }
            Event::Broken { party, end } => {
                if let Party::Node(_) = party {
                    self.coverage.count("connection: broken");
                }
                let why = CloseReason::Broken("reset".into());
                self.give_party(party, Input::Closed { conn: ConnId(end.number()), why });
            }
            Event::Lost(marks) => {
                marks.into_iter().for_each(|(word, _)| self.note(What::Lose { word }))
            }
            Event::Torn => self.coverage.count("stream: torn"),
            Event::Full => self.coverage.count("stream: full"),
            Event::Blocked { from, to } => self.note(What::Block { from, to }),
            Event::Unblocked { from, to } => self.note(What::Unblock { from, to }),
        }
    }

    /// Gives an input to an endpoint that has an engine.
    fn give_party(&mut self, party: Party, input: Input) {
        match party {
            Party::Node(node) => self.give(node, input),
            Party::Client(client) => self.give_client(client, input),
            Party::Byzantine(_) => {}
        }
    }

    fn see_arrival(&mut self, from: Party, to: usize, marks: &[Mark]) {
        if let Party::Node(from) = from {
            self.conduct.leaders.arrives(from, to);
        }
        let role = self.nodes[to].last.map_or_default(|vitals| vitals.role as usize);
        for (number, kind) in marks {
            self.coverage.count_word(role, *kind);
            if self.is_traced {
                self.note(What::Arrive { word: *number });
            }
        }
    }

    // Dials.

    /// Returns the node that listens at an address.
    pub(super) fn node_at(&mut self, address: &Address) -> Option<usize> {
        let listens =
            |node: &usize| self.nodes[*node].host == address.host() && self.is_present(*node);
        (0..self.nodes.len()).find(listens).or_else(|| self.any_replica_at(address.host()))
    }

    pub(super) fn dial(
        &mut self,
        node: usize,
        dial: DialId,
        peer: &NodeId,
        address: &Address,
        within: Duration,
    ) {
        *self.fleet.dials += 1;
        let to = self.node_at(address);
        if let Some(to) = to {
            let checked =
                self.conduct.pace.dials(node, self.nodes[node].clock.reckon(self.now), to, peer);
            self.judge(checked);
        }
        self.send_dial(node, self.nodes[node].life, dial, to, within);
    }

    /// Sends the first packet of a dial to a machine, if there is one.
    pub(super) fn send_dial(
        &mut self,
        node: usize,
        life: u32,
        dial: DialId,
        to: Option<usize>,
        within: Duration,
    ) {
        if let Some(to) = to
            && self.variants.retransmits()
            && !self.network.are_connected(node, to)
            && let Some(left) = within.checked_sub(DIAL_REPEATED_AFTER)
        {
            let repeated = Due::DialRepeated { node, life, dial, to, left };
            return self.schedule_in(DIAL_REPEATED_AFTER, repeated);
        }
        let answered = to.and_then(|to| {
            let takes = self.network.round_trip(node, to, &mut self.noise)?;
            (takes <= within && !self.nodes[to].is_mute()).then_some((takes, to))
        });
        let (takes, to) = answered.unzip();
        self.schedule_in(takes.unwrap_or(within), Due::Dialled { node, life, dial, to });
    }

    pub(super) fn dialled(&mut self, node: usize, life: u32, dial: DialId, to: Option<usize>) {
        if self.nodes[node].life != life || !self.is_up(node) {
            return;
        }
        let secret = |node: usize| self.environment_of(node).map(|environment| environment.secret);
        let (what, why) = match to.map(|to| self.current(to)) {
            None => ("dial: silent", DialError::Silent),
            Some(to) if !self.is_up(to) => ("dial: refused", DialError::Refused),
            Some(to) if secret(to) != secret(node) => {
                ("dial: refused", DialError::Other("another secret".into()))
            }
            Some(to) => {
                self.coverage.count("dial: connected");
                return self.connect(Party::Node(node), Identity::Node(self.id(node)), dial, to);
            }
        };
        self.coverage.count(what);
        self.give(node, Input::DialFailed { dial, why });
    }

    /// Connects a process to the node that it has dialled.
    pub(super) fn connect(&mut self, dialler: Party, who: Identity, dial: DialId, to: usize) {
        let end = self.network.connect(dialler, Party::Node(to));
        self.give(
            to,
            Input::Opened { conn: ConnId(end.other().number()), who, origin: Origin::Accepted },
        );
        let (who, origin) = (Identity::Node(self.id(to)), Origin::Dialled(dial));
        self.give_party(dialler, Input::Opened { conn: ConnId(end.number()), who, origin });
    }

    /// Returns the number of connections between two nodes.
    pub(crate) fn connections(&self, one: usize, other: usize) -> usize {
        self.network.connections(one, |peer| peer == Party::Node(other)).len()
    }

    // Messages.

    /// Sends bytes of a node. Adds the messages that end in them to `words`, if they go to another
    /// node.
    pub(super) fn send(
        &mut self,
        node: usize,
        end: End,
        bytes: Bytes,
        words: &mut Vec<(usize, Word)>,
    ) {
        let Some(receiver) = self.network.party(end.other()) else { return };
        self.hash.update(&bytes);
        let mut marks = Vec::new();
        match receiver {
            Party::Node(to) => {
                if let Some(largest) =
                    self.fleet.largest_sends.as_mut().map(|sends| sends.entry(to).or_default())
                {
                    *largest = bytes.len().max(*largest);
                }
                self.conduct.pressure.is_sent(to, bytes.len());
                self.hear(end, &bytes);
                while let Some((mark, word)) = self.next_word(end) {
                    self.see_word(node, (to, end.other()), mark, &word);
                    marks.push(mark);
                    // A vote on the connection of a process that has ended is no vote for the next
                    // process.
                    let is_vote = || {
                        matches!(word.claim(), Claim::VoteReply { pre: false, granted: true, .. })
                    };
                    if self.network.is_open(end.other()) || !is_vote() {
                        words.push((to, word));
                    }
                }
            }
            Party::Client(client) => _ = self.hear_of_client(client, end, &bytes),
            Party::Byzantine(peer) => return self.send_to_byzantine_peer(peer, end, bytes),
        }
        self.with_network(|network, now, noise| network.send(now, end, bytes, marks, noise));
    }

    /// Passes bytes that an end sends to its decoder.
    pub(super) fn hear(&mut self, end: End, bytes: &Bytes) {
        self.network.tap(end).into_iter().for_each(|ear| ear.push(bytes.clone()));
    }

    /// Returns the next message that an end has sent, with its mark.
    pub(super) fn next_word(&mut self, end: End) -> Option<(Mark, Word)> {
        let word = self.network.tap(end)?.next_word()?;
        *self.words += 1;
        Some(((*self.words, word.index()), word))
    }

    fn see_word(
        &mut self,
        from: usize,
        (to, reader): (usize, End),
        (number, _): Mark,
        word: &Word,
    ) {
        let incarnation =
            |node: usize| self.nodes[node].engine().map(|engine| engine.status().incarnation);
        match word.claim() {
            Claim::VoteRequest { term, pre: false, .. } => {
                self.conduct.votes.asks(from, incarnation(from), term)
            }
            // A Byzantine peer asks in the name of others, and a directory that is put back has an
            // earlier term.
            Claim::VoteReply { term, pre: false, granted: true }
                if self.network.is_open(reader)
                    && self.byzantine_peers.is_empty()
                    && !self.setting.ruin =>
            {
                self.judge(self.conduct.votes.grants(from, term, to, incarnation(to)));
            }
            _ => {}
        }
        if self.is_traced {
            let (kind, routine, text) = (word.kind(), word.is_routine(), word.to_string());
            self.note(What::Send { word: number, from, to, kind, routine, text });
        }
    }

    // Disconnects.

    /// Closes a connection, as the engine at an end has asked.
    pub(super) fn close(&mut self, end: End, why: &CloseReason) {
        let peer = |end: End| match self.network.party(end)? {
            Party::Node(node) => {
                Some(Peer::Node { node, was_old: self.nodes[node].old_until > Time(0) })
            }
            Party::Client(client) => Some(Peer::Client(self.clients[client].number)),
            Party::Byzantine(_) => None,
        };
        if let (Some(one), Some(other)) = (peer(end), peer(end.other())) {
            let replica = match other {
                Peer::Node { node, .. } => self.nodes[node].replica.map(|_| &self.names[node]),
                Peer::Client(_) => None,
            };
            self.judge(check_close(one, other, replica, why));
            if let (Peer::Node { node, .. }, Peer::Node { node: member, .. }) = (one, other)
                && *why == CloseReason::Replaced
                && self.has_to_keep_link(node, member)
            {
                let ends = self.network.connections(node, |peer| peer == Party::Node(member));
                self.judge(check_replacement(node, member, ends.iter().any(|open| *open != end)));
            }
        }
        self.with_network(|network, now, _| network.close(now, end));
    }

    /// Returns whether `member` has a twin, and `node` has no reason to prefer that: it has its
    /// first leader, and no fault has hit.
    fn has_to_keep_link(&self, node: usize, member: usize) -> bool {
        let has_twin = member == 0 && self.setting.reshape.is_some_and(|reshape| reshape.twin);
        let seat = (self.names[member].clone(), self.nodes[member].incarnation);
        let has_seat =
            self.nodes[node].members.as_ref().is_some_and(|members| members.seats.contains(&seat));
        let has_first_leader = self
            .engine(node)
            .is_some_and(|engine| engine.leader().is_some() && engine.vitals().term == Term(1));
        has_twin && has_seat && has_first_leader && self.has_faults() && !self.has_had_faults()
    }

    /// Breaks the connections between two nodes, at about the same time. Some of the bytes in
    /// transit are lost.
    pub(super) fn cut(&mut self, one: usize, other: usize) {
        self.note(What::Cut { one, other });
        let ends = self.network.connections(one, |peer| peer == Party::Node(other));
        self.with_network(|network, now, noise| network.cut(now, &ends, noise));
    }
}
