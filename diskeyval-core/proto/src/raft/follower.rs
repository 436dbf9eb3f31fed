//! How a node answers a leader and a candidate. These rules hold in every role: a node that accepts
//! a message from a leader of its own or a higher term becomes a follower.

use alloc::vec::Vec;

use super::{Role, Transition};
use crate::mutants::{Mutant, is, mutate};
use crate::raft::common::Common;
use crate::raft::message::{Append, DurableMessage, Heartbeat, LeaderMessage, VoteRequest};
use crate::raft::repair::fresh::Verdict;
use crate::raft::snapshot::SnapshotMessage;
use crate::types::{
    CloseReason, ClusterId, Entry, EntryId, Fault, Incarnation, Index, NodeId, Payload, Term,
};

/// The result of checking a leader's message.
pub(super) enum Acceptance {
    /// Ignore the message: its term is over, or its sender is not accepted.
    Ignore,
    /// The sender is already our leader.
    OurLeader,
    /// Follow the sender first.
    Follow(Transition),
}

/// Checks whether to accept a message from a leader. An error means that the sender violated the
/// protocol.
pub(super) fn check_leader_message(
    common: &mut Common,
    from: &NodeId,
    incarnation: Incarnation,
    message: &LeaderMessage,
    entries: &[Entry],
) -> Result<Acceptance, CloseReason> {
    let term = message.term();
    if term < common.term() {
        // The sender learns from this reply that its term is over.
        let stale = DurableMessage::Confirmed { term: common.term(), round: 0, compared: None };
        common.send_durable_message(from, stale);
        return Ok(Acceptance::Ignore);
    }
    let sender_configuration = match message {
        LeaderMessage::Append(append) => append.configuration,
        LeaderMessage::Heartbeat(heartbeat) => heartbeat.configuration,
        LeaderMessage::Snapshot(chunk) => chunk.configuration,
        LeaderMessage::Commit { .. }
        | LeaderMessage::Stored { .. }
        | LeaderMessage::TimeoutNow { .. } => EntryId::default(),
        // Only a damaged node receives reset permissions, and this node does not present itself as
        // one.
        LeaderMessage::Offer { .. } => return Err(CloseReason::OutOfPlace),
    };
    let is_our_leader = term == common.term() && common.leader.as_ref() == Some(from);
    if !is_our_leader && !common.accepts_from(from, incarnation, sender_configuration) {
        common.halt_if_outgrown(from, sender_configuration);
        return Ok(Acceptance::Ignore);
    }
    if term == common.term() && common.leader.as_ref().is_some_and(|leader| leader != from) {
        // Two leaders in one term: some node voted twice, and neither can be trusted.
        return Err(CloseReason::OutOfPlace);
    }
    // A late `TimeoutNow` was given up by its sender, and others may still follow a leader.
    let is_in_time = is_our_leader && common.follows_a_living_leader();
    if matches!(message, LeaderMessage::TimeoutNow { .. }) && !is_in_time {
        return Ok(Acceptance::Ignore);
    }
    if let LeaderMessage::Append(append) = message {
        let is_well_formed = is_well_formed(append, entries);
        mutate!(is_well_formed, MalformedAppend => true);
        if !is_well_formed {
            return Err(CloseReason::Malformed);
        }
        check_log_id(common, append.log, append.term)?;
    }
    if let LeaderMessage::Snapshot(chunk) = message {
        let is_plausible = (Index(1)..=Index::MAX_VALID).contains(&chunk.last.index)
            && chunk.last.term <= chunk.term;
        if !is_plausible || chunk.offset.checked_add(chunk.bytes.len() as u64).is_none() {
            return Err(CloseReason::Malformed);
        }
        check_log_id(common, chunk.log, chunk.term)?;
    }
    Ok(if is_our_leader {
        Acceptance::OurLeader
    } else {
        Acceptance::Follow(Transition::Follow(term, Some(from.clone())))
    })
}

/// Handles a message of our leader.
pub(super) fn receive_leader_message(
    common: &mut Common,
    from: &NodeId,
    message: LeaderMessage,
    entries: Vec<Entry>,
) -> Option<Transition> {
    debug_assert_eq!(message.term(), common.term(), "a follower is in the term of its leader");
    debug_assert_eq!(common.leader.as_ref(), Some(from), "only the leader is obeyed");
    common.record_leader_contact(from);
    common.reset_election_timer();
    let commit = match message {
        LeaderMessage::Append(append) => {
            append_entries(common, from, &append, entries);
            common.contact.on_append(append.commit, common.log.last().index, common.now);
            append.commit
        }
        LeaderMessage::Commit { commit, .. } => {
            common.raise_commit(commit);
            commit
        }
        LeaderMessage::Stored { index, .. } => {
            common.on_leader_stored(index);
            Index(0)
        }
        LeaderMessage::Heartbeat(heartbeat) => {
            confirm_heartbeat(common, from, &heartbeat);
            heartbeat.commit
        }
        LeaderMessage::TimeoutNow { .. } => return Some(Transition::Campaign(true)),
        LeaderMessage::Snapshot(chunk) => {
            let last = chunk.last;
            // The engine assembles the snapshot, because it has the state.
            if !common.halt_if_contradicted(last) {
                common.outbox.snapshots.push(SnapshotMessage::Chunk { from: from.clone(), chunk });
            }
            last.index
        }
        LeaderMessage::Offer { .. } => Index(0),
    };
    if common.fresh.is_some() {
        common.note_leader_commit(commit);
    }
    None
}

/// Checks the cluster id of the leader's log. Several bootstraps may compete until one of them is
/// committed; after that, logs with different ids never mix.
fn check_log_id(common: &mut Common, log: ClusterId, term: Term) -> Result<(), CloseReason> {
    let Some(own) = common.log.genesis().map(|genesis| genesis.cluster) else { return Ok(()) };
    if own == log {
        return Ok(());
    }
    if common.is_bootstrapped() || term <= common.log.last().term {
        return Err(CloseReason::OtherCluster { theirs: log, ours: own });
    }
    // Entries of the other bootstrap may have the same index and term, so the whole log is in
    // conflict.
    common.truncate_after(Index(0));
    Ok(())
}

/// Appends the leader's entries if the log contains their predecessor, and otherwise replies with a
/// conflict (Raft, 5.3).
fn append_entries(common: &mut Common, from: &NodeId, append: &Append, mut entries: Vec<Entry>) {
    let mut index = append.prev.index;
    let base = common.log.base();
    let is_compacted = index < base.index;
    mutate!(is_compacted, ReleasedIsTermZero => false);
    if is_compacted {
        // Compacted entries are committed, so every leader has them. Only the entries after them
        // are compared.
        let compacted = usize::try_from(base.index.0 - index.0).unwrap_or(usize::MAX);
        match entries.get(compacted - 1) {
            None => {
                let term = entries.last().map_or(append.prev.term, |entry| entry.term);
                let last = EntryId { index: Index(index.0 + entries.len() as u64), term };
                if !common.halt_if_contradicted(last) {
                    common.set_pending_ack(base.index);
                }
                return;
            }
            Some(entry) if entry.term != base.term => {
                common.fault.get_or_insert(Fault::CommittedOverwritten { at: base.index });
                return;
            }
            Some(_) => {}
        }
        entries.drain(..compacted);
        index = base.index;
    } else if !common.log.holds(append.prev) {
        if common.halt_if_contradicted(append.prev) {
            return;
        }
        // The leader cannot have entries of a higher term at or before that index, so the hint
        // leaves them out.
        let below =
            EntryId { index: Index(append.prev.index.0.saturating_sub(1)), term: append.prev.term };
        let hint = common.log.last_possible_match(below);
        let conflict =
            DurableMessage::Conflict { term: common.term(), probed: append.prev.index, hint };
        common.send_durable_message(from, conflict);
        return;
    }
    if common.log.last().index > index && common.commit() <= index && is(Mutant::TruncatesOnOverlap)
    {
        common.truncate_after(index);
    }
    for entry in entries {
        index = index.next();
        let existing_term = common.log.term(index);
        let is_duplicate = existing_term == Some(entry.term);
        mutate!(is_duplicate, KeepsWhatConflicts => existing_term.is_some());
        match existing_term {
            _ if is_duplicate => continue,
            Some(_) if index <= common.known_committed() => {
                common.fault.get_or_insert(Fault::CommittedOverwritten { at: index });
                return;
            }
            // The rest of the disk is reserved for entries of the protocol itself. The leader sends
            // the writes again.
            _ if entry.payload.is_write() && !common.has_room(entry.bytes.len()) => {
                index = Index(index.0 - 1);
                break;
            }
            // Entries are only removed if they conflict with the leader's.
            Some(_) => common.truncate_after(Index(index.0 - 1)),
            None => {}
        }
        debug_assert_eq!(
            common.log.last().index.next(),
            index,
            "an entry has the same index as in the leader's log"
        );
        debug_assert!(index > common.commit(), "no committed entry is replaced");
        common.push(entry);
    }
    // Acknowledge only entries that this message has confirmed. Later ones may come from another
    // leader.
    common.set_pending_ack(index);
    common.raise_commit(append.commit.min(index));
}

/// Checks what every honest leader guarantees, before the log changes.
fn is_well_formed(append: &Append, entries: &[Entry]) -> bool {
    let mut previous = append.prev.term;
    for entry in entries {
        if entry.term < previous || entry.term > append.term {
            return false;
        }
        previous = entry.term;
    }
    let ids_agree = entries.iter().all(|entry| match &entry.payload {
        Payload::Genesis(genesis) => genesis.cluster == append.log,
        Payload::Noop
        | Payload::Members(_)
        | Payload::OpenSession(_)
        | Payload::Write(_)
        | Payload::Date(_)
        | Payload::Tick(_) => true,
    });
    let begins_with_genesis = match entries.first() {
        Some(first) if append.prev.index == Index(0) => {
            matches!(first.payload, Payload::Genesis(_))
        }
        Some(_) | None => true,
    };
    ids_agree
        && begins_with_genesis
        && (append.prev.index > Index(0) || append.prev == EntryId::default())
}

/// Takes the commit index and the hash verdict of a heartbeat, and confirms its round.
fn confirm_heartbeat(common: &mut Common, from: &NodeId, heartbeat: &Heartbeat) {
    common.raise_commit(heartbeat.commit);
    if let Some(fault) = heartbeat.verdict.and_then(|verdict| common.checkpoints.check(verdict)) {
        common.fault.get_or_insert(fault);
        return;
    }
    let compared = common.checkpoints.at(heartbeat.compare_at).map(|own| (own.at, own.hash));
    let confirmed =
        DurableMessage::Confirmed { term: common.term(), round: heartbeat.round, compared };
    common.send_durable_message(from, confirmed);
}

/// The result of the first checks of a vote request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Screening {
    /// The request was ignored or refused.
    Refused,
    /// The request was for a pre-vote, which was granted.
    PreVoteGranted,
    /// The node has to enter the term of the request, and [`vote`] has to answer.
    NeedsVote,
    /// The node has waited for absent voters in vain. It has to leap to a later term, and refuse.
    NeedsLeap,
}

/// Answers a pre-vote, and refuses a candidate that must not change the term.
pub(super) fn screen_vote_request(
    common: &mut Common,
    role: &Role,
    from: &NodeId,
    incarnation: Incarnation,
    request: &VoteRequest,
) -> Screening {
    if !common.accepts_from(from, incarnation, request.configuration) {
        return Screening::Refused;
    }
    match common.screen_while_fresh(from, request) {
        Verdict::Proceed => {}
        Verdict::Leap => return Screening::NeedsLeap,
        Verdict::Refuse => {
            reply(common, from, request, false);
            return Screening::Refused;
        }
    }
    let is_past = request.term < common.term();
    mutate!(is_past, VotesInPastTerm => false);
    let leads = matches!(role, Role::Leader(_));
    let follows = common.had_recent_leader_contact() && !common.election.failover.is_released();
    let has_living_leader = leads || follows;
    mutate!(has_living_leader, LeaderIsNotSticky => follows, FollowersAreNotSticky => leads);
    let is_loyal = has_living_leader && !request.handed_over;
    let is_unfit = is_past || (request.pre && !may_pre_vote(common, from, incarnation, request));
    if is_unfit || is_loyal {
        if !is_unfit && request.pre && is_eligible(common, from, request) {
            common.election.failover.on_pre_vote_refused(common.now);
        }
        reply(common, from, request, false);
        return Screening::Refused;
    }
    let only_asks = request.pre;
    mutate!(only_asks, PreVoteIsVote => false);
    if !only_asks {
        return Screening::NeedsVote;
    }
    // A pre-vote promises nothing.
    let is_granted = is_eligible(common, from, request);
    reply(common, from, request, is_granted);
    if is_granted { Screening::PreVoteGranted } else { Screening::Refused }
}

/// Answers a request for a vote, after this node has entered its term.
pub(super) fn vote(
    common: &mut Common,
    from: &NodeId,
    incarnation: Incarnation,
    request: &VoteRequest,
) {
    debug_assert!(request.term <= common.term(), "a node enters a term before it votes in it");
    let granted = is_eligible(common, from, request) && common.may_vote_for(from, incarnation);
    if granted {
        common.cast_vote(from, incarnation);
        common.reset_election_timer();
    }
    reply(common, from, request, granted);
}

/// Returns whether the log and the configuration of a candidate allow it to lead.
fn is_eligible(common: &Common, from: &NodeId, request: &VoteRequest) -> bool {
    let is_complete = request.last.at_least_as_complete_as(common.log.last());
    mutate!(is_complete, VotesForAnyLog => true);
    is_complete && common.may_vote_with(from, request.configuration)
}

/// Returns `true` if this node's vote in the requested term is still free for the candidate.
fn may_pre_vote(
    common: &Common,
    from: &NodeId,
    incarnation: Incarnation,
    request: &VoteRequest,
) -> bool {
    request.term > common.term() || common.may_vote_for(from, incarnation)
}

pub(super) fn reply(common: &mut Common, from: &NodeId, request: &VoteRequest, granted: bool) {
    let term = if granted { request.term } else { common.term() };
    common
        .send_durable_message(from, DurableMessage::VoteReply { term, pre: request.pre, granted });
}

/// The tests go through a complete decision table for votes.
#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use crate::prng::{Prng, Seed};
    use crate::raft::message::Outgoing;
    use crate::raft::{Raft, Received};
    use crate::types::{Instant, Term};
    use core::time::Duration;

    fn voter() -> Raft {
        let config = Config::new("v")
            .and_then(|c| c.peer("c", "localhost", 1))
            .and_then(|c| c.peer("d", "localhost", 2));
        let settings = config.and_then(|config| config.validate()).expect("a good configuration");
        let mut raft = Raft::new(&settings, Incarnation(1), Prng::new(Seed::from_u64(1)));
        raft.begin(Instant::ZERO);
        raft.allow_bootstrap(crate::raft::ByName::Anybody);
        raft.link_up(&id("c"), Incarnation(2));
        raft.link_up(&id("d"), Incarnation(3));
        raft
    }

    fn id(name: &str) -> NodeId {
        NodeId::new(name).expect("a good name")
    }

    fn ask(raft: &mut Raft, from: &str, term: u64, pre: bool, handed_over: bool) -> (Term, bool) {
        let request = VoteRequest {
            term: Term(term),
            pre,
            last: EntryId::default(),
            handed_over,
            configuration: EntryId::default(),
        };
        let asked =
            raft.receive(&id(from), Received::DurableMessage(DurableMessage::VoteRequest(request)));
        assert_eq!(asked, Ok(()));
        while raft.settle() {}
        let replies: Vec<_> = raft.take_outgoing().collect();
        match replies.as_slice() {
            [(_, Outgoing::DurableMessage(DurableMessage::VoteReply { term, granted, .. }))] => {
                (*term, *granted)
            }
            other => panic!("{other:?}"),
        }
    }

    fn hear_leader(raft: &mut Raft, from: &str, term: u64) {
        let heartbeat = Heartbeat {
            term: Term(term),
            configuration: EntryId::default(),
            commit: Index(0),
            round: 0,
            compare_at: Index(0),
            verdict: None,
        };
        let heard = raft.receive(
            &id(from),
            Received::LeaderMessage(LeaderMessage::Heartbeat(heartbeat), Vec::new()),
        );
        assert_eq!(heard, Ok(()));
        while raft.settle() {}
        raft.take_outgoing().for_each(drop);
    }

    /// Every combination of: vote or pre-vote; lower, same or higher term; vote free, given to the
    /// candidate or to another; leader alive or not; leadership transfer or not.
    #[test]
    fn votes_follow_one_table() {
        for case in 0..2 * 3 * 3 * 2 * 2 {
            let (pre, relation, vote, leader, handed_over) =
                (case % 2 == 1, case / 2 % 3, case / 6 % 3, case / 18 % 2 == 1, case / 36 == 1);
            let mut raft = voter();
            let mine = 5;
            // Enter the term, and use its vote as the case requires.
            match vote {
                1 => assert_eq!(ask(&mut raft, "c", mine, false, true), (Term(mine), true)),
                2 => assert_eq!(ask(&mut raft, "d", mine, false, true), (Term(mine), true)),
                _ => hear_leader(&mut raft, "d", mine),
            }
            if leader {
                hear_leader(&mut raft, "d", mine);
            } else {
                raft.wake(Instant::ZERO + Duration::from_secs(1));
            }
            let term = mine + relation - 1;
            let (_, granted) = ask(&mut raft, "c", term, pre, handed_over);
            let free = relation == 2 || (relation == 1 && vote != 2);
            let expected = relation > 0 && free && (!leader || handed_over);
            assert_eq!(
                granted, expected,
                "pre={pre} relation={relation} vote={vote} leader={leader} \
                 handed_over={handed_over}"
            );
            let moved = raft.term() > Term(mine);
            assert_eq!(
                moved,
                !pre && granted && relation == 2,
                "only a real vote in a later term moves the term"
            );
        }
    }

    #[test]
    fn a_follower_of_a_living_leader_ignores_candidates_of_a_higher_term() {
        let mut raft = voter();
        hear_leader(&mut raft, "d", 3);
        assert_eq!(ask(&mut raft, "c", 9, false, false), (Term(3), false));
        assert_eq!(raft.term(), Term(3));
    }

    /// A vote belongs to one incarnation: two processes with the same node id may be candidates in
    /// one term.
    #[test]
    fn a_vote_does_not_count_for_the_next_incarnation() {
        let mut raft = voter();
        assert_eq!(ask(&mut raft, "c", 4, false, false), (Term(4), true));
        assert_eq!(ask(&mut raft, "c", 4, false, false), (Term(4), true), "it may ask again");
        raft.link_up(&id("c"), Incarnation(9));
        assert_eq!(ask(&mut raft, "c", 4, true, false), (Term(4), false));
        assert_eq!(ask(&mut raft, "c", 4, false, false), (Term(4), false));
        assert_eq!(ask(&mut raft, "c", 5, false, false), (Term(5), true));
    }

    #[test]
    fn without_a_log_a_vote_needs_the_permission_to_bootstrap() {
        let mut raft = voter();
        raft.allow_bootstrap(crate::raft::ByName::Nobody);
        assert_eq!(ask(&mut raft, "c", 1, true, false), (Term(0), false));
        assert_eq!(ask(&mut raft, "c", 1, false, false), (Term(1), false));
    }

    #[test]
    fn a_candidate_that_steps_down_within_its_term_keeps_its_vote() {
        let mut raft = voter();
        raft.wake(Instant::ZERO + Duration::from_secs(1));
        raft.tick();
        while raft.settle() {}
        let grant = DurableMessage::VoteReply { term: Term(1), pre: true, granted: true };
        assert_eq!(raft.receive(&id("d"), Received::DurableMessage(grant)), Ok(()));
        while raft.settle() {}
        raft.take_outgoing().for_each(drop);
        assert_eq!(raft.term(), Term(1), "it stands for election");
        hear_leader(&mut raft, "d", 1);
        raft.wake(Instant::ZERO + Duration::from_secs(9));
        assert_eq!(ask(&mut raft, "c", 1, false, false), (Term(1), false));
    }
}
