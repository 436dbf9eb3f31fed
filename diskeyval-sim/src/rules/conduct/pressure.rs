//! V19, V21, V22 and M4: a turn copies little, patience follows real delays, few states are sent to each node, and one at a time.

use core::hash::{Hash, Hasher};
use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use diskeyval_core::inspect::{Claim, Members, Word};
use diskeyval_core::{EntryId, Index, Input, Instant, Limits, RoleName, Term};
use diskeyval_proto::internal::EngineExt;

use super::Checked;
use crate::trace::notes::name;
use crate::trace::observe::{Turn, Violation};

/// The other messages that leave together with chunks.
const SMALL_MESSAGES: usize = 8 << 10;

#[derive(Clone)]
pub(crate) struct Pressure {
    election_timeout: Duration,
    nodes: Vec<Node>,
    /// There was a learner or a copy, so the silence of a leader or of a follower may count as a delay.
    has_copied: bool,
}

/// The times are those of its own clock. As in the engine, that stands still while it shows less than before.
#[derive(Clone, Default)]
struct Node {
    last_turn: Instant,
    due: Option<Instant>,
    /// When it has asked for each disk operation that has not ended.
    asked: VecDeque<Instant>,
    /// A record that is not durable, and since when.
    waiting: Option<(u64, Instant)>,
    longest_delay: Duration,
    /// When it last had a heartbeat from each leader, or a confirmation from each follower. A message in a later term may be
    /// outdated, so it ends no earlier silence.
    heard: BTreeMap<(Term, usize), Instant>,
    /// The earliest of those times before a new link. The node drops what arrives on the link that is replaced.
    relinked_after: Option<Instant>,
    /// The senders for its next turn, and whether the message was one of those two. Another one can only begin a silence.
    arrived: Vec<(usize, bool)>,
    /// Its last turn as a leader, with its term.
    led: Option<(Instant, Term)>,
    /// The last state that it was sent, with the term of the sender, and the number of those before it has joined. Later, a state may
    /// cost less than the entries that a slow member lacks.
    state: Option<(Term, EntryId)>,
    states: u64,
    has_joined: bool,
    /// The last entry of the latest state of which it has sent a part.
    sent: Index,
}

/// These are only measurements, so runs that differ in them alone are the same to the explorer.
impl Hash for Pressure {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Pressure {
    pub(super) fn new(election_timeout: Duration) -> Pressure {
        Pressure { election_timeout, nodes: Vec::new(), has_copied: false }
    }

    pub(super) fn add_node(&mut self) {
        self.nodes.push(Node::default());
    }

    pub(super) fn crashed(&mut self, node: usize) {
        self.nodes[node] = Node::default();
    }

    /// A node asks for its next turn.
    pub(crate) fn is_due(&mut self, node: usize, at: Option<Instant>) {
        self.nodes[node].due = at;
    }

    pub(crate) fn begins_turn(&mut self, node: usize, clock: Instant, inputs: &[Input]) {
        let this = &mut self.nodes[node];
        let clock = clock.max(this.last_turn);
        let before = core::mem::replace(&mut this.last_turn, clock);
        let due = this.due.filter(|_| before > Instant::ZERO).map(|due| due.max(before));
        let ended = inputs
            .iter()
            .filter(|input| matches!(input, Input::Disk { .. }))
            .filter_map(|_| this.asked.pop_front());
        let waiting = this.waiting.map(|(_, since)| since);
        this.longest_delay = ended
            .chain(due)
            .chain(waiting)
            .map(|since| clock.since(since))
            .fold(this.longest_delay, Duration::max);
    }

    /// A message of a kind in [`Word::KINDS`] has arrived.
    pub(crate) fn arrives(&mut self, from: usize, to: usize, kind: usize) {
        let this = &mut self.nodes[to];
        let is_beat = match Word::KINDS[kind] {
            "heartbeat" | "confirmed" => true,
            "append" | "commit" | "snapshot" => false,
            "hello" | "welcome" => {
                let heard = this.heard.iter().filter(|((_, peer), _)| *peer == from).map(|(_, at)| *at);
                return this.relinked_after = heard.chain(this.relinked_after).min();
            }
            _ => return,
        };
        this.arrived.push((from, is_beat));
    }

    pub(crate) fn asks_disk(&mut self, node: usize, operations: usize) {
        let this = &mut self.nodes[node];
        this.asked.extend(core::iter::repeat_n(this.last_turn, operations));
    }

    /// Returns `true` if these messages have a part of a state.
    pub(crate) fn sends(&mut self, words: &[(usize, Word)]) -> bool {
        let mut has_state = false;
        for (to, word) in words {
            if let Claim::Snapshot { term, last, .. } = word.claim() {
                let this = &mut self.nodes[*to];
                this.states +=
                    u64::from(!this.has_joined && this.state.replace((term, last)) != Some((term, last)));
                has_state = true;
            }
            // Reports of progress are of this kind.
            self.has_copied |= has_state || word.kind() == "ending";
        }
        has_state
    }

    /// Checks that a node does not go on with a state after it has begun a later one. `words` are the messages of one turn.
    pub(crate) fn check_sharing(&mut self, node: usize, words: &[(usize, Word)]) -> Checked {
        let (before, this) = (self.nodes[node].sent, &mut self.nodes[node]);
        for (_, word) in words {
            let Claim::Snapshot { last, .. } = word.claim() else { continue };
            if last.index < before {
                let (node, older) = (name(node), last.index);
                return Err(Violation::new(
                    "M4",
                    format!("{node} sends the states of {older} and {before} at once"),
                ));
            }
            this.sent = this.sent.max(last.index);
        }
        Ok(())
    }

    /// Checks that a node waits no longer than its delays justify.
    pub(super) fn turn(&mut self, turn: &Turn<'_>, members: Option<&Members>) -> Checked {
        let (this, patience) = (&mut self.nodes[turn.node], turn.engine.patience());
        self.has_copied |= members.is_some_and(|members| !members.learners.is_empty());
        this.measure_silence(turn, self.has_copied);
        this.has_joined |= turn.engine.is_member();
        let (newest, durable) = ((turn.engine.journal().1, this.last_turn), turn.engine.journal_durable());
        this.waiting = this.waiting.into_iter().chain([newest]).find(|(record, _)| *record > durable);
        // If a leader is soon elected again, its quorum was only late, by the time that it was allowed to wait.
        if turn.vitals.role == RoleName::Leader
            && let Some((at, term)) = this.led.replace((this.last_turn, turn.vitals.term))
            && term < turn.vitals.term
            && this.last_turn.since(at) <= self.election_timeout * 16
        {
            this.longest_delay =
                self.election_timeout.max(this.longest_delay * 3).min(self.election_timeout * 8);
        }
        let delay = this.longest_delay;
        // A damaged node keeps no deadline of consensus, and has no use for patience.
        if patience <= self.election_timeout.max(delay * 3) || turn.engine.found().is_none() {
            return Ok(());
        }
        let node = name(turn.node);
        Err(Violation::new(
            "V21",
            format!("{node} waits for {patience:?}, although its longest delay was {delay:?}"),
        ))
    }

    /// Checks the number of states that a node was sent, after so many changes of the leader.
    pub(crate) fn check_states(&self, node: usize, terms: u64) -> Checked {
        match self.nodes[node].states {
            states if states <= 3 + terms => Ok(()),
            states => Err(Violation::new(
                "V22",
                format!("{} was sent {states} states within {terms} new terms", name(node)),
            )),
        }
    }
}

impl Node {
    fn measure_silence(&mut self, turn: &Turn<'_>, counts: bool) {
        let (now, term) = (self.last_turn, turn.vitals.term);
        if let Some(since) = self.heard.values().chain(&self.relinked_after).min().filter(|_| counts) {
            self.longest_delay = self.longest_delay.max(now.since(*since));
        }
        for (from, is_beat) in self.arrived.drain(..) {
            let heard = self.heard.entry((term, from)).or_insert(now);
            *heard = if is_beat { now } else { *heard };
        }
        for (to, _) in turn.words.iter().filter(|(_, word)| matches!(word.claim(), Claim::Heartbeat { .. })) {
            self.heard.entry((term, *to)).or_insert(now);
        }
    }
}

/// Checks the bytes of states that a turn has sent to followers: its allowance, and one chunk.
pub(crate) fn check_copied(node: usize, bytes: usize, limits: &Limits) -> Checked {
    let most = limits.append_window / 8 + limits.append_window / 4 + SMALL_MESSAGES;
    if bytes <= most {
        return Ok(());
    }
    Err(Violation::new(
        "V19",
        format!("one turn of {} sends {bytes} bytes of states, but the limit is {most}", name(node)),
    ))
}
