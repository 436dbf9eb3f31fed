//! The state that all roles share: term and vote, log, commit index, election timer and outgoing
//! messages.
//!
//! This is the only file of `raft/` that writes to the store. Each write returns a [`Receipt`].
//! Whatever relies on a write, such as a vote or an acknowledgement, is a [`Claim`], and waits in
//! the [`Gate`] until that receipt is durable. The *hard state* is the current term together with
//! the vote in it.
//!
//! A *turn* is one step of the engine: it handles all inputs that have arrived, and then sends its
//! output.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;

use crate::config::Settings;
use crate::mutants::{Mutant, is, mutate};
use crate::prng::Prng;
use crate::raft::Raft;
use crate::raft::configurations::KnownMembers;
use crate::raft::latency::shared_commit::Durables;
use crate::raft::leader::change::ReconfigureError;
use crate::raft::leader::transfer::{Preference, TransferError};
use crate::raft::liveness::contact::Contact;
use crate::raft::liveness::failover::Failover;
use crate::raft::liveness::patience::Patience;
use crate::raft::log::Log;
use crate::raft::message::{DurableMessage, LeaderMessage, Outgoing};
use crate::raft::peers::LinkedPeers;
use crate::raft::repair::fresh::Fresh;
use crate::raft::repair::room::Shortage;
use crate::raft::repair::state_hash::Checkpoints;
use crate::raft::requester::Requester;
use crate::raft::settings::RaftSettings;
use crate::raft::snapshot::{Base, SnapshotMessage};
use crate::store::gate::{Durable, Gate, Receipt};
use crate::store::{Opening, Recalled, Record, Storage};
use crate::types::{
    Entry, EntryId, Fault, Incarnation, Index, Instant, Metrics, NodeId, Payload, StorageKind, Term,
};

/// The state of a node that outlasts its changes of role. Only this file changes term, vote and
/// commit index, and what is stored.
#[derive(Clone, Debug, Hash)]
pub(super) struct Common {
    /// The id of this node.
    pub(super) id: NodeId,
    /// The random id of this node's stored data. A node that loses its data gets a new one.
    incarnation: Incarnation,
    pub(super) settings: RaftSettings,
    /// The time of the current turn, set by [`Raft::wake`].
    pub(super) now: Instant,
    /// The source of election jitter and of cluster ids.
    pub(super) prng: Prng,
    /// The latest term that this node has entered. It never decreases.
    term: Term,
    vote: Vote,
    pub(super) log: Log,
    disk: LogStorage,
    /// The configurations in the log, and the addresses of the members.
    pub(super) known: KnownMembers,
    /// The highest index that is known to be committed. It never decreases.
    commit: Index,
    /// What a follower of three commits by itself (`latency/shared_commit.rs`).
    durables: Durables,
    /// The leader of the current term, if this node knows it. A leader has its own id here.
    pub(super) leader: Option<NodeId>,
    pub(super) election: ElectionState,
    /// Set from a restart until this node has caught up with a leader.
    pub(super) fresh: Option<Box<Fresh>>,
    /// The adaptive election timeout.
    pub(super) patience: Patience,
    /// For how long this node has been out of contact with its cluster.
    pub(super) contact: Contact,
    pub(super) peers: LinkedPeers,
    pub(super) outbox: Outbox,
    /// The number of the last round of heartbeats, in any term (`leader/read_index.rs`).
    last_round: u64,
    pub(super) answers: Answers,
    /// The leader priorities of the members.
    pub(super) preference: Preference,
    /// Recent hashes of the state machine, for the comparison with other members.
    pub(super) checkpoints: Checkpoints,
    pub(super) metrics: Metrics,
    /// The first fatal error. The engine halts the node when it is set.
    pub(super) fault: Option<Fault>,
}

/// The vote of this node in the current term.
#[derive(Clone, Debug, Hash)]
struct Vote {
    /// The node that got the vote (`votedFor` in the paper).
    candidate: Option<NodeId>,
    /// The incarnation that got the vote. It is not stored: after a restart the vote still stands,
    /// but is not granted a second time, even to the same candidate.
    incarnation: Option<Incarnation>,
    /// The receipt for the last write of the hard state.
    receipt: Receipt,
}

/// The store of log and hard state, and the claims that wait for it.
#[derive(Clone, Debug, Hash)]
struct LogStorage {
    /// The receipt for the last change of the log.
    log_receipt: Receipt,
    /// The last entry that was read from the disk at the start, or the end of an installed
    /// snapshot. Truncation lowers it. Until this index is applied, the state may be older than
    /// before the restart.
    last_restored: Index,
    /// The last entry of the log that an earlier run knew to be committed. It is apart from the
    /// commit index, since the directory may be an old copy, whose state must not be served.
    committed_before: Index,
    /// When the commit index is stored next.
    store_commit_at: Instant,
    store: Storage,
    /// The claims whose writes are not durable yet.
    gate: Gate<Claim>,
}

/// When a follower or candidate starts an election.
#[derive(Clone, Debug, Hash)]
pub(super) struct ElectionState {
    /// The incarnation of the leader that this node follows.
    leader_incarnation: Option<Incarnation>,
    /// The last contact with a leader. A restart counts as one; see [`Raft::begin`].
    pub(super) leader_contact: Option<Instant>,
    /// Whether this node may replace a crashed leader before the timer is due.
    pub(super) failover: Failover,
    /// The time at which an election starts.
    pub(super) election_at: Instant,
    /// Set when this node gave up leadership because it was slow or could not replicate its log. It
    /// delays its elections until there is a leader again, so that another node can win.
    pub(super) steps_aside: bool,
    /// Set when the timer expires on a node that has links but may not start an election. Only the
    /// status reads it: no leader has contacted this node in time.
    pub(super) found_no_leader: bool,
    /// When this node last voted, which shows that a majority had no leader.
    pub(super) voted_at: Option<Instant>,
    /// Set while a sole voter looks around (`fleet/lookout.rs`).
    pub(super) is_held: bool,
}

/// The results of requests to the leader. The engine takes them in each turn.
#[derive(Clone, Debug, Hash)]
pub(super) struct Answers {
    /// The read index for each requester. `None` means that it has to ask another leader.
    pub(super) reads: Vec<(Requester, Option<Index>)>,
    /// Leadership transfers that failed, and why.
    pub(super) failed_transfers: Vec<(Requester, TransferError)>,
    /// The results of membership changes.
    pub(super) changes: Vec<(Requester, Result<Index, ReconfigureError>)>,
}

/// Messages that are sent at the end of the turn.
#[derive(Clone, Debug, Hash)]
pub(super) struct Outbox {
    /// The last entry that our log is known to share with the leader's. One acknowledgement for it
    /// is sent at the end of the turn.
    pending_ack: Option<Index>,
    /// The messages that may leave now, each with its receiver.
    pub(super) outgoing: VecDeque<(NodeId, Outgoing)>,
    /// Messages about snapshots. The engine handles them, because it has the state.
    pub(super) snapshots: Vec<SnapshotMessage>,
}

/// A statement that must not take effect before a write is durable.
#[derive(Clone, Debug, Hash)]
pub(super) enum Claim {
    /// A message to a peer, with the incarnation that was linked when the message was queued. By
    /// the time of its release, another incarnation may be linked.
    ToPeer(NodeId, Option<Incarnation>, DurableMessage),
    /// The vote of a candidate for itself.
    OwnVote(Term),
    /// The entries of the current term, up to this index, in a leader's own log.
    OwnEntries(Term, Index),
}

impl Common {
    pub(super) fn new(settings: &Settings, incarnation: Incarnation, prng: Prng) -> Common {
        let store = Storage::new(settings.storage, settings.election_timeout);
        let mut common = Common {
            id: settings.node_id.clone(),
            incarnation,
            settings: RaftSettings::new(settings),
            now: Instant::ZERO,
            prng,
            term: Term(0),
            vote: Vote { candidate: None, incarnation: None, receipt: store.opened() },
            log: Log::default(),
            disk: LogStorage {
                log_receipt: store.opened(),
                last_restored: Index(0),
                committed_before: Index(0),
                store_commit_at: Instant::ZERO,
                store,
                gate: Gate::default(),
            },
            known: KnownMembers::new(settings),
            commit: Index(0),
            durables: Durables::default(),
            leader: None,
            election: ElectionState {
                leader_incarnation: None,
                leader_contact: None,
                failover: Failover::default(),
                election_at: Instant::ZERO,
                steps_aside: false,
                found_no_leader: false,
                voted_at: None,
                is_held: false,
            },
            fresh: None,
            patience: Patience::new(settings),
            contact: Contact::new(settings.heartbeat),
            peers: LinkedPeers::new(),
            outbox: Outbox { pending_ack: None, outgoing: VecDeque::new(), snapshots: Vec::new() },
            last_round: 0,
            answers: Answers {
                reads: Vec::new(),
                failed_transfers: Vec::new(),
                changes: Vec::new(),
            },
            preference: Preference::new(settings.leader_priority),
            checkpoints: Checkpoints::default(),
            metrics: Metrics::default(),
            fault: None,
        };
        common.update_voter_status();
        common
    }

    #[inline(always)]
    pub(super) fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    #[inline(always)]
    pub(super) fn term(&self) -> Term {
        self.term
    }

    #[inline(always)]
    pub(super) fn commit(&self) -> Index {
        self.commit
    }

    #[inline(always)]
    pub(super) fn last_round(&self) -> u64 {
        self.last_round
    }

    /// Enters a term that is not lower than the current one, follows `leader` or nobody, and
    /// restarts the election timer.
    pub(super) fn enter_term(&mut self, term: Term, leader: Option<NodeId>) {
        assert!(term >= self.term, "terms never go back");
        if term == self.term
            && leader.is_some()
            && self.vote.candidate.is_some()
            && is(Mutant::StepDownForgetsVote)
        {
            self.vote.candidate = None;
        }
        if term > self.term {
            self.advance_term(term);
            self.drop_outdated_ack();
        }
        if leader.is_none() && is(Mutant::TermEndsPromise) {
            self.election.leader_contact = None;
        }
        if let Some(leader) = &leader {
            self.preference.on_leader_seen(leader);
            self.election.steps_aside = false;
        }
        self.election.leader_incarnation =
            leader.as_ref().and_then(|leader| self.peers.links.get(leader)).copied();
        self.leader = leader;
        self.reset_election_timer();
    }

    /// Moves to a later term, in which this node has not voted, and stores that.
    fn advance_term(&mut self, term: Term) {
        debug_assert!(term > self.term, "only a later term frees the vote");
        self.term = term;
        self.vote.candidate = None;
        self.durables.forget();
        if self.storage() == StorageKind::Disk && is(Mutant::TermNotStored) {
            return;
        }
        self.save_hard_state();
    }

    /// Drops the pending acknowledgement, which was meant for the leader of an earlier term.
    fn drop_outdated_ack(&mut self) {
        if self.outbox.pending_ack.is_some() && is(Mutant::AckOutlivesTerm) {
            return;
        }
        self.outbox.pending_ack = None;
    }

    /// Records the incarnation of a peer whose link has come up. If the peer has the node id of the
    /// leader but another incarnation, it is not the leader, and this node no longer knows one.
    pub(super) fn set_peer_incarnation(&mut self, peer: &NodeId, incarnation: Incarnation) {
        self.peers.links.insert(peer.clone(), incarnation);
        let replaces_leader = self.leader.as_ref() == Some(peer)
            && self.election.leader_incarnation != Some(incarnation);
        mutate!(replaces_leader, AnotherLifeLeads => false);
        if replaces_leader {
            self.leader = None;
        }
    }

    /// Votes in the current term. A vote never changes within a term.
    pub(super) fn cast_vote(&mut self, candidate: &NodeId, incarnation: Incarnation) {
        assert!(self.may_vote_for(candidate, incarnation), "one vote in each term");
        if self.vote.candidate.is_none() {
            self.election.voted_at = Some(self.now);
            self.vote.candidate = Some(candidate.clone());
            self.vote.incarnation = Some(incarnation);
            self.save_hard_state();
        }
    }

    /// Writes term and vote to the store.
    fn save_hard_state(&mut self) {
        let vote = self.vote.candidate.as_ref();
        mutate!(vote, VoteNotStored => None);
        self.vote.receipt =
            self.disk.store.record(|| Record::Ballot { term: self.term, vote: vote.cloned() });
    }

    /// Returns `true` if the current term and vote are durable.
    pub(super) fn is_hard_state_durable(&self) -> bool {
        self.disk.store.durable().covers(&self.vote.receipt)
    }

    /// Returns `true` if the vote of this term is free, or was given to this incarnation. Two
    /// processes with the same node id are two candidates, since both may believe that they are
    /// admitted.
    pub(super) fn may_vote_for(&self, candidate: &NodeId, incarnation: Incarnation) -> bool {
        let Some(vote) = &self.vote.candidate else { return true };
        let is_same = vote == candidate && self.vote.incarnation == Some(incarnation);
        mutate!(is_same, VotesForAnotherLife => vote == candidate, VotesTwice => true);
        is_same
    }

    /// Returns `true` if this process has voted for itself in the current term.
    pub(super) fn has_voted_for_itself(&self) -> bool {
        self.vote.candidate.as_ref() == Some(&self.id)
            && self.vote.incarnation == Some(self.incarnation)
    }

    /// Enters the next term and votes for this node. The vote counts once it is durable.
    pub(super) fn enter_next_term_as_candidate(&mut self) {
        self.enter_term(self.term.next(), None);
        self.cast_vote(&self.id.clone(), self.incarnation);
        let claim = Claim::OwnVote(self.term);
        if self.storage() == StorageKind::Disk && is(Mutant::OwnVoteBeforeDurable) {
            self.hold_until(self.disk.store.opened(), claim);
            return;
        }
        self.hold_until(self.vote.receipt.clone(), claim);
    }

    /// Returns a new round number.
    pub(super) fn next_round(&mut self) -> u64 {
        self.last_round += 1;
        self.last_round
    }

    /// Appends an entry to the log, writes it to the store, and returns its index.
    #[inline(always)]
    pub(super) fn push(&mut self, entry: Entry) -> Index {
        // An older release must not open a directory with entries that it cannot read.
        self.disk.store.require_format_for(entry.payload.level());
        let index = self.log.last().index.next();
        let record = || Record::Entry { index, bytes: entry.bytes.clone() };
        self.disk.log_receipt = self.disk.store.record(record);
        self.push_in_memory(entry)
    }

    /// Appends an entry without writing it to the store. A configuration is in force from here on.
    #[inline(always)]
    pub(super) fn push_in_memory(&mut self, entry: Entry) -> Index {
        let term = entry.term;
        let members = match &entry.payload {
            Payload::Genesis(genesis) => Some(genesis.members.clone()),
            Payload::Members(members) => Some(members.clone()),
            Payload::Noop
            | Payload::OpenSession(_)
            | Payload::Date(_)
            | Payload::Write(_)
            | Payload::Tick(_) => None,
        };
        let index = self.log.push(entry);
        if let Some(members) = members {
            self.known.memberships.push((EntryId { index, term }, members));
            self.update_voter_status();
        }
        index
    }

    /// Removes the entries after an index, and stores that. Configurations among them are no longer
    /// in force.
    pub(super) fn truncate_after(&mut self, index: Index) {
        assert!(index >= self.commit, "what is committed is never given up");
        self.truncate_in_memory(index);
        debug_assert!(
            self.commit <= self.log.last().index,
            "truncation keeps all committed entries"
        );
        // A pending acknowledgement may include removed entries.
        self.outbox.pending_ack = self.outbox.pending_ack.map(|matched| matched.min(index));
        self.durables.forget();
        if self.storage() == StorageKind::Disk && is(Mutant::TruncationNotStored) {
            return;
        }
        self.disk.log_receipt = self.disk.store.record(|| Record::Truncate { behind: index });
    }

    /// Removes the entries after an index, and their configurations, without writing to the store.
    fn truncate_in_memory(&mut self, index: Index) {
        self.disk.last_restored = self.disk.last_restored.min(index);
        self.disk.committed_before = self.disk.committed_before.min(index);
        self.log.truncate_after(index);
        if is(Mutant::ConfigurationOutlivesEntry) {
            return;
        }
        self.known.memberships.retain(|(entry, _)| entry.index <= index);
        self.update_voter_status();
    }

    /// Compacts the log in memory up to an index. Only a node with a disk goes beyond its snapshot.
    pub(super) fn compact_log(&mut self, up_to: Index) {
        self.log.release(up_to.min(self.disk.store.durable_snapshot().index));
        if self.storage() == StorageKind::Disk {
            self.log.release_to_disk(up_to);
        }
        let base = self.log.base().index;
        // Of the compacted configurations, the last one is still in force at the start of the log.
        let compacted =
            self.known.memberships.iter().take_while(|(entry, _)| entry.index <= base).count();
        self.known.memberships.drain(..compacted.saturating_sub(1));
        debug_assert!(
            compacted == 0 || self.configuration_at(base).is_some(),
            "compaction keeps the configuration at the base"
        );
        debug_assert!(base <= self.commit, "only committed entries are compacted");
    }

    /// Replaces the log by a snapshot, and acknowledges its last entry. The snapshot must be
    /// durable, and newer than our commit index.
    pub(super) fn install(&mut self, base: Base) {
        let last = base.last;
        let is_newer = last.index > self.commit;
        mutate!(is_newer, OlderSnapshotTaken => true);
        assert!(is_newer, "the state never goes back");
        self.start_after(base);
        self.disk.log_receipt = self.disk.store.record(|| Record::Base { last });
        self.outbox.pending_ack = Some(last.index);
    }

    /// Sets log, configuration and commit index to the end of a snapshot.
    fn start_after(&mut self, base: Base) {
        let Base { last, level, genesis, configuration, members } = base;
        mutate!(members, MembersNotInSnapshot => genesis.members.clone());
        self.log.reset((last, level), genesis);
        self.known.memberships = alloc::vec![(configuration, members)];
        if self.known.memberships[0].1.is_joint() && is(Mutant::JointNotInSnapshot) {
            self.known.memberships[0].1.outgoing.clear();
        }
        self.update_voter_status();
        self.commit = last.index;
        self.disk.last_restored = last.index;
        self.disk.committed_before = Index(0);
        debug_assert_eq!(self.log.base(), last, "the log continues at the end of the snapshot");
    }

    /// Raises the commit index, at most to the end of the log.
    pub(super) fn raise_commit(&mut self, to: Index) {
        self.commit = self.commit.max(to.min(self.log.last().index));
        debug_assert!(self.commit <= self.log.last().index, "the commit index is within the log");
    }

    /// Returns the last entry that this run or an earlier one knows to be committed.
    pub(super) fn known_committed(&self) -> Index {
        self.commit.max(self.disk.committed_before)
    }

    /// Halts the node if an entry of the leader's log cannot be in one log with the committed
    /// entries of this node. Returns `true` in that case.
    #[cold]
    pub(super) fn halt_if_contradicted(&mut self, by: EntryId) -> bool {
        let contradicts = by.index <= self.known_committed()
            && match self.log.term(by.index) {
                Some(own) => own != by.term,
                // The entry is compacted, and terms never fall within a log.
                None => by.term > self.log.base().term,
            };
        if contradicts {
            self.fault.get_or_insert(Fault::CommittedOverwritten { at: by.index });
        }
        contradicts
    }

    /// Stores the last committed entry, without a sync.
    #[cold]
    fn store_commit(&mut self) {
        self.disk.store_commit_at = self.now + self.settings.election_timeout;
        // With an earlier term on the disk, the next run could accept a leader that rightly lacks
        // the entry.
        if self.is_hard_state_durable()
            && self.commit > self.disk.committed_before
            && let Some(term) = self.log.term(self.commit)
        {
            self.disk.store.mark_committed(EntryId { index: self.commit, term });
        }
    }

    /// Handles a `Stored` of the leader, and commits what both have stored.
    pub(super) fn on_leader_stored(&mut self, index: Index) {
        let stored_by_both = self.durables.on_leader_stored(index, &self.log);
        self.raise_commit(stored_by_both);
    }

    /// Counts an acknowledgement of this node that has become durable, and commits what the leader
    /// has stored, too.
    #[inline]
    pub(super) fn on_ack_durable(&mut self, term: Term, matched: Index) {
        if let Some(stored_by_both) =
            self.durables.on_ack_durable(term, matched, self.term, &self.log)
        {
            self.raise_commit(stored_by_both);
        }
    }

    /// Returns `true` if this node belongs to a bootstrapped cluster: its log has an entry after
    /// the genesis (the first entry, which names the cluster), or the genesis is known to be
    /// committed.
    pub(super) fn is_bootstrapped(&self) -> bool {
        self.log.has_non_genesis_entry() || self.commit > Index(0)
    }

    /// Sends a leader message that carries no entries. Like all leader messages, it need not wait
    /// for the disk.
    pub(super) fn send_leader_message(&mut self, to: &NodeId, message: LeaderMessage) {
        let entry_count = 0;
        self.send(to.clone(), Outgoing::LeaderMessage(message, entry_count));
    }

    /// Sends a message once the current term and vote are durable.
    pub(super) fn send_durable_message(&mut self, to: &NodeId, message: DurableMessage) {
        let claim = self.claim(to.clone(), message);
        if matches!(claim, Claim::ToPeer(_, _, DurableMessage::VoteReply { granted: true, .. }))
            && self.storage() == StorageKind::Disk
            && is(Mutant::VoteBeforeDurable)
        {
            self.hold_until(self.disk.store.opened(), claim);
            return;
        }
        self.hold_until(self.vote.receipt.clone(), claim);
    }

    /// Counts the leader's own entries once they are durable.
    pub(super) fn acknowledge_own_entries_when_durable(&mut self, last: Index) {
        let claim = Claim::OwnEntries(self.term, last);
        if self.storage() == StorageKind::Disk && is(Mutant::CountsOwnVolatile) {
            self.hold_until(self.disk.store.opened(), claim);
            return;
        }
        self.hold_until(self.disk.log_receipt.clone(), claim);
    }

    /// Records that our log equals the leader's up to this entry. One acknowledgement is sent at
    /// the end of the turn.
    pub(super) fn set_pending_ack(&mut self, matched: Index) {
        debug_assert!(matched <= self.log.last().index, "only entries of the log are acknowledged");
        self.outbox.pending_ack = self.outbox.pending_ack.max(Some(matched));
    }

    /// Sends the pending acknowledgement once the log is durable. If a node installs a snapshot
    /// while it knows no leader, the acknowledgement stays pending until it follows the leader of
    /// its term.
    pub(super) fn send_ack_when_durable(&mut self) {
        let Some(leader) = self.leader.clone() else {
            if self.outbox.pending_ack.is_some() && is(Mutant::AckNeedsLeaderAtOnce) {
                self.outbox.pending_ack = None;
            }
            return;
        };
        let Some(matched) = self.outbox.pending_ack.take() else { return };
        debug_assert!(matched <= self.log.last().index, "no acknowledgement outlasts its entries");
        let claim = self.claim(leader, DurableMessage::Appended { term: self.term, matched });
        if self.storage() == StorageKind::Disk && is(Mutant::AckBeforeDurable) {
            self.hold_until(self.disk.store.opened(), claim);
            return;
        }
        // An acknowledgement without new entries still states that this node has entered the term,
        // so term and vote must be durable, too.
        self.hold_until(self.disk.log_receipt.and(&self.vote.receipt), claim);
    }

    /// Binds a message to the incarnation of its receiver that is linked now.
    fn claim(&self, to: NodeId, message: DurableMessage) -> Claim {
        let incarnation = self.peers.links.get(&to).copied();
        Claim::ToPeer(to, incarnation, message)
    }

    /// Returns `true` if the peer is linked with another incarnation than the given one.
    pub(super) fn is_replaced(&self, peer: &NodeId, incarnation: Option<Incarnation>) -> bool {
        let Some(linked) = self.peers.links.get(peer) else { return false };
        let is_replaced = incarnation.is_some_and(|incarnation| incarnation != *linked);
        mutate!(is_replaced, VoteOutlivesLink => false);
        is_replaced
    }

    /// Holds a claim back until the write with this receipt is durable.
    #[inline(always)]
    fn hold_until(&mut self, receipt: Receipt, claim: Claim) {
        self.disk.gate.hold(receipt.promise(claim));
    }

    /// Returns the proof for all writes that are durable now.
    pub(super) fn durable(&self) -> Durable {
        self.disk.store.durable()
    }

    /// Returns the next claim whose write is durable.
    pub(super) fn release_next(&mut self, durable: &Durable) -> Option<Claim> {
        self.disk.gate.release_next(durable)
    }

    /// Returns `true` if the disk of this node has no room for another segment.
    pub(super) fn is_full(&self) -> bool {
        self.disk.store.is_full()
    }

    /// Returns `true` if an entry of this size would take space that is reserved for the protocol.
    fn needs_reserve(&self, size: usize) -> bool {
        let needs_reserve = self.disk.store.needs_reserve(size);
        mutate!(needs_reserve, FullUnnoticed => false);
        needs_reserve
    }

    /// Returns `true` if a follower accepts client writes of this size. Its log may be longer than
    /// the leader's, because its last snapshot may be older, but at most twice as long.
    pub(super) fn has_room(&self, size: usize) -> bool {
        let is_full = self.log.stored_bytes() + size > self.settings.log_bytes.saturating_mul(2);
        !is_full && !self.needs_reserve(size)
    }

    /// Returns the facts about full disks, or `None` if this node knows of none.
    #[inline(always)]
    pub(super) fn shortage(&self) -> Option<Shortage<'_>> {
        let is_full = self.is_full();
        (is_full || !self.peers.full.is_empty()).then(|| Shortage {
            own_id: &self.id,
            is_full,
            has_uncommitted: self.log.last().index > self.commit,
            configuration: self.configuration(),
            peers: &self.peers,
        })
    }

    /// Returns the size of the entries that wait for the disk.
    pub(super) fn queued_bytes(&self) -> usize {
        self.disk.store.queued_bytes()
    }

    pub(super) fn storage(&self) -> StorageKind {
        self.disk.store.kind()
    }

    /// Returns since when the disk has had work without finishing any.
    pub(super) fn busy_since(&self) -> Option<Instant> {
        self.disk.store.busy_since()
    }

    pub(super) fn wake_storage(&mut self) {
        self.disk.store.wake(self.now);
    }

    pub(super) fn storage_deadline(&self) -> Option<Instant> {
        self.disk.store.deadline()
    }

    fn open(
        &mut self,
        opening: &mut Opening,
        base: Option<Base>,
    ) -> Option<Result<Recalled, String>> {
        let recalled = self.disk.store.open(opening)?;
        Some(self.recall(recalled, base))
    }

    /// Restores incarnation, hard state and log from what an earlier process run has stored. `base`
    /// is the snapshot that the log follows.
    fn recall(&mut self, mut recalled: Recalled, base: Option<Base>) -> Result<Recalled, String> {
        self.incarnation = recalled.incarnation;
        self.update_voter_status();
        self.term = recalled.term;
        self.vote.candidate = recalled.vote.clone();
        if self.vote.candidate.is_some() && is(Mutant::BallotNotRecalled) {
            self.vote.candidate = None;
        }
        let entries =
            recalled.take_log(base.as_ref().map(|base| (base.last, base.genesis.cluster)))?;
        if let Some(base) = base {
            self.start_after(base);
        }
        for entry in entries {
            let entry = entry.map_err(|what| alloc::format!("an entry that {what}"))?;
            debug_assert!(
                entry.term <= self.term,
                "no stored entry is from a later term than the stored term"
            );
            self.disk.last_restored = self.push_in_memory(entry);
        }
        // The mark may be ahead of the durable log. Entries of one term all come from one leader,
        // so a log that ends in the mark's term leads up to it.
        let (mark, last) = (recalled.committed, self.log.last());
        let is_held = self.log.holds(mark) || (mark.term == last.term && mark.index > last.index);
        mutate!(is_held, CommitNotStored => false);
        if is_held {
            self.disk.committed_before = mark.index.min(last.index);
        }
        Ok(recalled)
    }

    /// Returns the state that belongs on the disk, as records.
    #[cfg(any(test, feature = "inspect"))]
    fn durable_records(&self) -> Vec<Record> {
        let mut durable_records = alloc::vec![
            Record::Incarnation(self.incarnation),
            Record::Ballot { term: self.term, vote: self.vote.candidate.clone() },
        ];
        let base = self.log.base();
        if base != EntryId::default() {
            durable_records.push(Record::Base { last: base });
        }
        let first = base.index.0 + 1;
        let entries = self.log.entries(Index(first)).cloned();
        durable_records.extend(
            (first..)
                .zip(entries)
                .map(|(index, bytes)| Record::Entry { index: Index(index), bytes }),
        );
        durable_records
    }

    /// Queues a message that may leave at once.
    #[inline]
    pub(super) fn send(&mut self, to: NodeId, message: Outgoing) {
        self.outbox.outgoing.push_back((to, message));
    }
}

/// The storage functions for the engine.
impl Raft {
    /// Takes over the state from opened storage, before the timers start. `None` means that the
    /// storage is not open yet. An error describes content that no run can have written.
    pub(crate) fn open(
        &mut self,
        opening: &mut Opening,
        base: Option<Base>,
    ) -> Option<Result<Recalled, String>> {
        self.common.open(opening, base)
    }

    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn vote(&self) -> Option<&NodeId> {
        self.common.vote.candidate.as_ref()
    }

    pub(crate) fn store(&self) -> &Storage {
        &self.common.disk.store
    }

    pub(crate) fn store_mut(&mut self) -> &mut Storage {
        &mut self.common.disk.store
    }

    /// Returns the last log entry that an earlier run of this node has stored.
    pub(crate) fn last_restored(&self) -> Index {
        self.common.disk.last_restored
    }

    /// Stores the commit index once in each election timeout. Turns are more frequent than that.
    #[inline(always)]
    pub(crate) fn store_commit_if_due(&mut self) {
        if self.common.now >= self.common.disk.store_commit_at {
            self.common.store_commit();
        }
    }

    /// Stores the commit index and seals the log, because the node is about to stop.
    pub(crate) fn seal(&mut self) {
        self.common.store_commit();
        self.common.disk.store.seal();
    }

    /// Changes the limit `logBytes`.
    pub(crate) fn set_log_limit(&mut self, bytes: usize) {
        self.common.settings.log_bytes = bytes;
    }

    /// Returns the receipt for the whole log.
    pub(crate) fn log_receipt(&self) -> Receipt {
        self.common.disk.log_receipt.clone()
    }

    /// Drops the acknowledgement of a snapshot that came from an observer's feed, unless a leader
    /// is known. No leader has asked for it, and a leader that got it later would send all entries
    /// after that snapshot again.
    pub(crate) fn drop_ack_if_no_leader(&mut self) {
        if self.common.leader.is_none() {
            self.common.outbox.pending_ack = None;
        }
    }

    /// Returns `true` if the log in memory has all entries after the durable snapshot. Otherwise
    /// only the disk has some of them.
    pub(crate) fn can_rewrite_log(&self) -> bool {
        let is_complete = self.common.log.base().index <= self.store().durable_snapshot().index;
        mutate!(is_complete, RewritesShortenedLog => true);
        is_complete
    }

    /// Writes all entries after the durable snapshot to the store again.
    pub(crate) fn rewrite_log(&mut self) {
        assert!(self.can_rewrite_log(), "a rewritten log has every entry after the snapshot");
        let Common { disk: LogStorage { store, .. }, log, .. } = &mut self.common;
        store.rewrite(log.entries(store.durable_snapshot().index.next()).cloned());
    }

    /// Returns the state that belongs on the disk, as records.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn durable_records(&self) -> Vec<Record> {
        self.common.durable_records()
    }
}
