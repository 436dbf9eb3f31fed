//! The invariants that can be checked on one node alone. They are a subset of the simulator's
//! rules, and have the same names.
//!
//! Durability is derived from the disk operations, not from what the node claims: the state at the
//! beginning of an fsync counts as durable once that fsync has ended. So the rules may miss a
//! fault, but never accuse a correct node.

use alloc::collections::{BTreeSet, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use super::Recorder;
use super::frames::Streams;
use crate::config::Settings;
use crate::engine::Engine;
use crate::identity::Identity;
use crate::io::{DiskOp, Effect, Input};
use crate::raft::{DurableMessage, LeaderMessage, Raft, Received};
use crate::small::SmallMap;
use crate::transport::Frame;
use crate::types::{
    ClusterId, Configuration, EntryId, Index, Instant, NodeId, OpId, RaftRole, Seat, StorageKind,
    Term, Ticket,
};

/// The rules, each with its name.
pub const RULES: &[(&str, &str)] = &[
    ("S1", "a node leads only after a majority has voted for it"),
    ("S2", "a node votes once in a term"),
    ("S3", "term, commit index and applied index never decrease"),
    ("S4", "nothing is promised before it is durable"),
    ("S6", "a leader only appends"),
    (
        "S7",
        "a follower commits only what a leader has committed or both have stored, and a committed \
         entry stays",
    ),
    ("S8", "a vote goes only to a candidate whose log is as complete as the voter's"),
    ("S9", "a leader commits by an entry of its own term that a majority has acknowledged"),
    ("S13", "applied, committed and last index are in this order"),
    ("V2", "a request gets one answer at most"),
];

/// A rule was broken.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Broken {
    /// Its name in [`RULES`].
    pub rule: &'static str,
    /// What the node did.
    pub what: String,
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = RULES.iter().find(|(name, _)| *name == self.rule).map_or("", |(_, text)| text);
        write!(f, "rule {} ({text}): {}", self.rule, self.what)
    }
}

/// The state of a node between two turns.
#[derive(Clone, Debug)]
struct State {
    cluster: Option<ClusterId>,
    role: RaftRole,
    term: Term,
    vote: Option<NodeId>,
    last: EntryId,
    commit: Index,
    /// The term of that entry, if it is in the log.
    commit_term: Option<Term>,
    applied: Index,
    /// The entry of its members.
    members: EntryId,
}

/// What has been observed of a node since it has opened its storage in its present cluster.
#[derive(Clone, Debug)]
struct Observed {
    state: State,
    /// The voters: two sets during a change.
    voters: Vec<Vec<NodeId>>,
    /// The latest durable term and vote, and the highest index that ever was durable.
    durable: (Term, Option<NodeId>, Index),
    /// The fsyncs in progress, with the state at their beginning.
    syncs: VecDeque<(OpId, State)>,
    /// Its latest vote that was sent.
    voted: Option<(Term, NodeId)>,
    /// For each peer: the latest term of its vote for this node, and its latest acknowledgement.
    votes: SmallMap<NodeId, Term>,
    acknowledged: SmallMap<NodeId, (Term, Index)>,
    /// The highest commit index that a leader has sent.
    leader_commit: Index,
    /// The highest index that a leader has vouched for.
    leader_stored: Index,
    /// For each peer: the term of a request for a vote that must be refused, and why.
    outdated_candidates: SmallMap<NodeId, (Term, EntryId, EntryId)>,
}

#[derive(Clone, Debug)]
pub(crate) struct Rules {
    own: NodeId,
    has_disk: bool,
    streams: Streams<NodeId>,
    asked: BTreeSet<Ticket>,
    observed: Option<Observed>,
    /// In this turn: the consensus messages received, the votes and acknowledgements sent, and the
    /// fsyncs begun.
    received: Vec<(NodeId, Received)>,
    sent: Vec<(NodeId, DurableMessage)>,
    syncs: Vec<OpId>,
    /// The highest index that the node has vouched for in this turn.
    vouched: Index,
    broken: Option<Broken>,
}

/// Returns from a check with a broken rule.
macro_rules! require {
    ($holds:expr, $rule:literal, $($what:tt)*) => {
        let holds: bool = $holds;
        if !holds {
            return Err(Broken { rule: $rule, what: format!($($what)*) });
        }
    };
}

impl Rules {
    pub(crate) fn new(settings: &Settings) -> Rules {
        Rules {
            own: settings.node_id.clone(),
            has_disk: settings.storage == StorageKind::Disk,
            streams: Streams::new(),
            asked: BTreeSet::new(),
            observed: None,
            received: Vec::new(),
            sent: Vec::new(),
            syncs: Vec::new(),
            vouched: Index(0),
            broken: None,
        }
    }

    /// Returns the first rule that was broken since the last call.
    pub(crate) fn take_broken(&mut self) -> Option<Broken> {
        self.broken.take()
    }

    fn check(&mut self, raft: &Raft, now: State) -> Result<(), Broken> {
        let observed = match &mut self.observed {
            Some(observed) if observed.state.cluster == now.cluster => observed,
            // The first turn after a start, or in a new cluster, is not checked.
            former => {
                let (votes, acknowledged) = former
                    .take()
                    .map(|observed| (observed.votes, observed.acknowledged))
                    .unwrap_or_default();
                let observed =
                    former.insert(Observed { votes, acknowledged, ..Observed::new(raft, now) });
                self.received.iter().for_each(|(peer, message)| observed.receive(peer, message));
                return Ok(());
            }
        };
        let before = core::mem::replace(&mut observed.state, now.clone());
        observed.syncs.extend(self.syncs.iter().map(|op| (*op, now.clone())));
        if !self.has_disk {
            observed.make_durable(&now);
        }
        observed.durable.2 = observed.durable.2.max(raft.log().base().index);
        for (peer, message) in &self.received {
            observed.receive(peer, message);
            observed.note_vote_request(peer, message, &before);
        }
        let former_voters = (before.members != now.members)
            .then(|| core::mem::replace(&mut observed.voters, voters(raft)));
        check_steps(raft, &before, &now)?;
        self.sent.iter().try_for_each(|(peer, durable_message)| {
            observed.check_promise(&self.own, peer, durable_message)
        })?;
        let (_, _, durable) = observed.durable;
        require!(
            self.vouched <= durable,
            "S4",
            "it vouches for {}, and its disk has {durable}",
            self.vouched
        );

        let has_majority = |is_among: &dyn Fn(&NodeId) -> bool| {
            let is_enough =
                |half: &Vec<NodeId>| half.iter().filter(|id| is_among(id)).count() > half.len() / 2;
            // Members can change more than once in a turn. Then a majority of any of the sets
            // counts.
            match &former_voters {
                None => observed.voters.iter().all(is_enough),
                Some(former) => former.iter().chain(&observed.voters).any(is_enough),
            }
        };
        let (term, commit) = (now.term, now.commit);
        let led = before.role == RaftRole::Leader;
        if now.role == RaftRole::Leader && !(led && before.term == term) {
            let has_voted = |id: &NodeId| *id == self.own || observed.votes.get(id) == Some(&term);
            require!(
                has_majority(&has_voted),
                "S1",
                "it leads in term {term} without the votes of a majority"
            );
        } else if now.role == RaftRole::Leader && commit > before.commit {
            let is_own = now.commit_term.is_none_or(|of_entry| of_entry == term);
            require!(
                is_own,
                "S9",
                "it commits {commit} in term {term}, which is an entry of an earlier term"
            );
            let has_entry = |id: &NodeId| match *id == self.own {
                true => observed.durable.2 >= commit,
                false => {
                    observed.acknowledged.get(id).is_some_and(|latest| *latest >= (term, commit))
                }
            };
            require!(
                has_majority(&has_entry),
                "S9",
                "it commits {commit} in term {term}, which no majority has durably"
            );
        } else if !led && now.role != RaftRole::Leader && commit > before.commit {
            let allowed = observed.leader_commit.max(observed.leader_stored.min(durable));
            require!(
                commit <= allowed,
                "S7",
                "it commits {commit}, and leaders have told {allowed}"
            );
        }
        Ok(())
    }
}

fn check_steps(raft: &Raft, before: &State, now: &State) -> Result<(), Broken> {
    for (what, from, to) in [
        ("term", before.term.0, now.term.0),
        ("commit index", before.commit.0, now.commit.0),
        ("applied index", before.applied.0, now.applied.0),
    ] {
        require!(from <= to, "S3", "its {what} decreases from {from} to {to}");
    }
    let State { applied, commit, last, term, .. } = *now;
    require!(
        applied <= commit && commit <= last.index,
        "S13",
        "it has applied {applied} and committed {commit}, but its log ends at {last}"
    );
    let is_kept =
        |index, term| index < raft.log().base().index || raft.log().term(index) == Some(term);
    let is_committed_kept = before.commit_term.is_none_or(|term| is_kept(before.commit, term));
    require!(is_committed_kept, "S7", "it replaces the committed entry {}", before.commit);
    if before.role == RaftRole::Leader && before.term == term {
        require!(
            is_kept(before.last.index, before.last.term),
            "S6",
            "it loses the entry {} in its own term",
            before.last
        );
    }
    let keeps_vote = before.term != term || before.vote.is_none() || before.vote == now.vote;
    require!(keeps_vote, "S2", "it takes back its vote of term {term}");
    Ok(())
}

/// Returns the sets of voters, read without the code under test.
pub(super) fn voters(raft: &Raft) -> Vec<Vec<NodeId>> {
    let ids = |seats: &Vec<Seat>| seats.iter().map(|seat| seat.id.clone()).collect();
    match raft.configuration() {
        Configuration::ByName(names) => alloc::vec![names.to_vec()],
        Configuration::Seats(_, members) => [&members.seats, &members.outgoing]
            .into_iter()
            .filter(|seats| !seats.is_empty())
            .map(ids)
            .collect(),
    }
}

impl Observed {
    fn new(raft: &Raft, state: State) -> Observed {
        Observed {
            voters: voters(raft),
            durable: (state.term, state.vote.clone(), state.last.index),
            syncs: VecDeque::new(),
            voted: None,
            votes: SmallMap::new(),
            acknowledged: SmallMap::new(),
            leader_commit: state.commit,
            leader_stored: Index(0),
            outdated_candidates: SmallMap::new(),
            state,
        }
    }

    fn make_durable(&mut self, state: &State) {
        self.durable = (state.term, state.vote.clone(), self.durable.2.max(state.last.index));
    }

    fn receive(&mut self, peer: &NodeId, message: &Received) {
        match message {
            Received::LeaderMessage(LeaderMessage::Stored { index, .. }, _) => {
                self.leader_stored = self.leader_stored.max(*index);
            }
            Received::LeaderMessage(leader_message, _) => {
                self.leader_commit = self.leader_commit.max(match leader_message {
                    LeaderMessage::Append(append) => append.commit,
                    LeaderMessage::Commit { commit, .. } => *commit,
                    LeaderMessage::Heartbeat(heartbeat) => heartbeat.commit,
                    LeaderMessage::Snapshot(chunk) => chunk.last.index,
                    LeaderMessage::TimeoutNow { .. }
                    | LeaderMessage::Offer { .. }
                    | LeaderMessage::Stored { .. } => Index(0),
                });
            }
            Received::DurableMessage(DurableMessage::VoteReply {
                term,
                pre: false,
                granted: true,
            }) if *term <= self.state.term => {
                let latest = self.votes.entry(peer.clone()).or_default();
                *latest = (*term).max(*latest);
            }
            Received::DurableMessage(DurableMessage::Appended { term, matched })
                if *term <= self.state.term =>
            {
                let latest = self.acknowledged.entry(peer.clone()).or_default();
                *latest = (*term, *matched).max(*latest);
            }
            Received::DurableMessage(_) => {}
        }
    }

    /// Notes whether a candidate has an older log than this node, both before and after the turn of
    /// its first request.
    fn note_vote_request(&mut self, peer: &NodeId, message: &Received, before: &State) {
        let Received::DurableMessage(DurableMessage::VoteRequest(request)) = message else {
            return;
        };
        let rank = |entry: EntryId| (entry.term, entry.index);
        let is_outdated = rank(request.last) < rank(before.last).min(rank(self.state.last));
        let has_vote = before.term == request.term && before.vote.is_some();
        if request.pre || has_vote || request.term != self.state.term {
            return;
        }
        if is_outdated {
            self.outdated_candidates.entry(peer.clone()).or_insert((
                request.term,
                request.last,
                before.last,
            ));
        } else {
            self.outdated_candidates.remove(peer);
        }
    }

    fn check_promise(
        &mut self,
        own: &NodeId,
        peer: &NodeId,
        durable_message: &DurableMessage,
    ) -> Result<(), Broken> {
        let (durable_term, durable_vote, durable_index) = &self.durable;
        let (term, candidate) = match durable_message {
            DurableMessage::Appended { term, matched } => {
                let is_durable = term <= durable_term && matched <= durable_index;
                require!(
                    is_durable,
                    "S4",
                    "it acknowledges {matched} in term {term} to {peer}, and its disk has \
                     {durable_index} in term {durable_term}"
                );
                return Ok(());
            }
            DurableMessage::VoteRequest(request) if !request.pre => (request.term, own),
            DurableMessage::VoteReply { term, pre: false, granted: true } => (*term, peer),
            _ => return Ok(()),
        };
        if let Some((_, other)) =
            self.voted.replace((term, candidate.clone())).filter(|(former, _)| *former == term)
        {
            require!(
                other == *candidate,
                "S2",
                "it votes for {other} and for {candidate} in term {term}"
            );
        }
        let is_durable = term < *durable_term
            || (term, Some(candidate)) == (*durable_term, durable_vote.as_ref());
        require!(
            is_durable,
            "S4",
            "it votes for {candidate} in term {term} before its disk has that vote"
        );
        if let Some((_, theirs, ours)) =
            self.outdated_candidates.get(candidate).filter(|(asked, ..)| *asked == term)
        {
            let what = format!(
                "it votes for {candidate} in term {term}, whose log ends at {theirs}, and its own \
                 at {ours}"
            );
            return Err(Broken { rule: "S8", what });
        }
        Ok(())
    }
}

impl Recorder for Rules {
    fn begin(&mut self, _: Instant) {
        self.received.clear();
        self.sent.clear();
        self.syncs.clear();
        self.vouched = Index(0);
    }

    fn input(&mut self, input: &Input) {
        match input {
            Input::Opened { conn, who: Identity::Node(peer), .. } => {
                self.streams.open(*conn, peer.clone())
            }
            Input::Ask { ticket, .. } => _ = self.asked.insert(*ticket),
            Input::Disk { op, result } => {
                if let Some(observed) = &mut self.observed
                    && let Some((_, state)) = observed.syncs.pop_front_if(|(sync, _)| sync == op)
                    && result.is_ok()
                {
                    observed.make_durable(&state);
                }
            }
            _ => self.streams.input(input, |peer, frame_head| {
                if let Some(Frame::Raft(message)) = Frame::parse_head(frame_head.head) {
                    self.received.push((peer.clone(), message));
                }
            }),
        }
    }

    fn effect(&mut self, effect: &Effect) {
        match effect {
            Effect::Disk { op, what: DiskOp::Sync { .. } } => self.syncs.push(*op),
            Effect::Answer { ticket, .. } if !self.asked.remove(ticket) => {
                let what = format!("it answers {ticket}, which does not wait for an answer");
                self.broken.get_or_insert(Broken { rule: "V2", what });
            }
            _ => self.streams.effect(effect, |peer, frame_head| {
                match Frame::parse_head(frame_head.head) {
                    Some(Frame::Raft(Received::DurableMessage(durable_message))) => {
                        self.sent.push((peer.clone(), durable_message));
                    }
                    Some(Frame::Raft(Received::LeaderMessage(
                        LeaderMessage::Stored { index, .. },
                        _,
                    ))) => {
                        self.vouched = self.vouched.max(index);
                    }
                    _ => {}
                }
            }),
        }
    }

    fn end(&mut self, engine: &Engine) {
        let Some((raft, applied)) = engine.consensus() else {
            self.observed = None;
            return;
        };
        let state = State {
            cluster: raft.log().genesis().map(|genesis| genesis.cluster),
            role: raft.role(),
            term: raft.term(),
            vote: raft.vote().cloned(),
            last: raft.log().last(),
            commit: raft.commit(),
            commit_term: raft.log().term(raft.commit()),
            applied,
            members: raft.configuration().entry(),
        };
        if let Err(broken) = self.check(raft, state) {
            self.broken.get_or_insert(broken);
        }
        if let Some(observed) = &mut self.observed {
            observed.outdated_candidates.retain(|_, (term, ..)| *term == observed.state.term);
        }
    }
}
