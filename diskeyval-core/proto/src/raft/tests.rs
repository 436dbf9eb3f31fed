//! Messages of peers to the leader of a three-node cluster.

use super::*;
use crate::config::{Config, Limits};
use crate::prng::Seed;
use crate::types::entry::MAX_BATCH_ENTRIES;
use crate::types::{ClusterId, Entry, EntryId, Genesis, Membership, Seat, StorageKind};
use core::time::Duration;

use bytes::Bytes;

fn id(name: &str) -> NodeId {
    NodeId::new(name).expect("a good name")
}

/// Returns a leader of three nodes in term 1 with a committed genesis.
fn leader() -> Raft {
    leader_within(Limits::default())
}

fn leader_within(limits: Limits) -> Raft {
    let config = Config::new("a")
        .and_then(|c| c.peer("b", "localhost", 1))
        .and_then(|c| c.peer("c", "localhost", 2));
    let config = config.map(|config| Config { limits, ..config });
    let settings = config.and_then(|config| config.validate()).expect("a good configuration");
    let mut raft = Raft::new(&settings, Incarnation(1), Prng::new(Seed::from_u64(1)));
    raft.begin(Instant::ZERO);
    raft.allow_bootstrap(crate::raft::ByName::Anybody);
    raft.link_up(&id("b"), Incarnation(2));
    raft.link_up(&id("c"), Incarnation(3));
    raft.wake(Instant::ZERO + Duration::from_secs(1));
    raft.tick();
    for pre in [true, false] {
        settle(&mut raft);
        deliver(&mut raft, "b", DurableMessage::VoteReply { term: Term(1), pre, granted: true });
    }
    settle(&mut raft);
    deliver(&mut raft, "b", DurableMessage::Appended { term: Term(1), matched: Index(1) });
    settle(&mut raft);
    assert!(raft.is_leader() && raft.accepts_proposals());
    raft
}

impl Raft {
    pub(super) fn take_outgoing(&mut self) -> impl Iterator<Item = (NodeId, Outgoing)> + '_ {
        self.common.outbox.outgoing.drain(..)
    }
}

fn settle(raft: &mut Raft) {
    while raft.settle() {}
    while raft.take_committed(raft.commit()).is_some() {}
    raft.take_outgoing().for_each(drop);
}

fn deliver(raft: &mut Raft, from: &str, message: DurableMessage) {
    assert_eq!(raft.receive(&id(from), Received::DurableMessage(message)), Ok(()));
}

#[test]
fn a_leader_steps_down_on_an_append_of_a_higher_term() {
    let mut raft = leader();
    let log = raft.log().genesis().map(|genesis| genesis.cluster).expect("it has founded");
    let append = Append {
        term: Term(2),
        log,
        configuration: EntryId::new(1, 1),
        prev: raft.log().last(),
        commit: Index(1),
    };
    let received = raft
        .receive(&id("b"), Received::LeaderMessage(LeaderMessage::Append(append), alloc::vec![]));
    assert_eq!(received, Ok(()));
    assert_eq!(
        (raft.role(), raft.leader(), raft.term()),
        (RaftRole::Follower, Some(&id("b")), Term(2))
    );
}

/// Any node certificate is enough for such a claim. A leader cannot have missed that its members
/// were replaced.
#[test]
fn a_leader_ignores_non_members_that_claim_a_newer_configuration() {
    let mut raft = leader();
    let (term, configuration) = (Term(7), EntryId::new(1 << 40, 1 << 40));
    let log = raft.log().genesis().map(|genesis| genesis.cluster).expect("it has founded");
    let last = EntryId::new(1 << 40, 7);
    raft.link_up(&id("stranger"), Incarnation(9));
    // Wait longer than a node sticks to its leader after an election.
    for _ in 0..8 {
        let now = raft.common.now + Duration::from_millis(100);
        raft.wake(now);
        deliver(&mut raft, "b", DurableMessage::Appended { term: Term(1), matched: Index(1) });
        raft.tick();
        settle(&mut raft);
    }
    let heartbeat = Heartbeat {
        term,
        configuration,
        commit: Index(9),
        round: 1,
        compare_at: Index(0),
        verdict: None,
    };
    let append = Append { term, log, configuration, prev: raft.log().last(), commit: Index(1) };
    let request = VoteRequest { term, pre: false, last, handed_over: true, configuration };
    for message in [
        Received::LeaderMessage(LeaderMessage::Heartbeat(heartbeat), alloc::vec![]),
        Received::LeaderMessage(LeaderMessage::Append(append), alloc::vec![]),
        Received::DurableMessage(DurableMessage::VoteRequest(request)),
    ] {
        assert_eq!(raft.receive(&id("stranger"), message), Ok(()));
        assert_eq!((raft.role(), raft.term()), (RaftRole::Leader, Term(1)));
    }
}

/// A batch larger than the send buffer of a link would get a lagging follower disconnected for not
/// reading, again and again.
#[test]
fn no_append_is_larger_than_the_window() {
    let window = 2048;
    let mut limits = Limits::default();
    (limits.max_key, limits.max_value) = (16, 16);
    (limits.append_window, limits.send_buffer) = (window, 4 * window);
    let mut raft = leader_within(limits);
    for _ in 0..5_000 {
        raft.propose(Payload::Noop).expect("it leads");
    }
    settle(&mut raft);
    raft.link_down(&id("c"));
    raft.link_up(&id("c"), Incarnation(3));
    let mut appends = 0;
    while raft.settle() {}
    while let Some((to, message)) = raft.next_outgoing() {
        if let (Outgoing::LeaderMessage(LeaderMessage::Append(_), _), true) =
            (&message, to == id("c"))
        {
            assert!(raft.entries_of(&message).map(|entry| entry.len()).sum::<usize>() <= window);
            appends += 1;
        }
    }
    assert_eq!(appends, 1, "one probe");
}

/// A slow link, on which a window takes longer than an election timeout. The follower receives
/// everything in order and answers at once.
#[test]
fn nothing_is_sent_twice_on_a_slow_link() {
    let mut raft = leader();
    let value = Bytes::from(alloc::vec![0; 64 << 10]);
    let write = |seq| {
        let command = crate::types::Command::Set { key: "k".into(), value: value.clone() };
        Payload::Write(crate::types::Write { session: 2, seq, floor: 1, content: command.into() })
    };
    for seq in 1..=256 {
        raft.propose(write(seq)).expect("it leads");
    }
    let log = raft.log().bytes();
    let (mut link, mut room, mut carried) = (alloc::collections::VecDeque::new(), 0, 0);
    while raft.progress(&id("b")).is_some_and(|progress| progress.matched < raft.log().last().index)
    {
        raft.wake(raft.common.now + Duration::from_millis(10));
        raft.tick();
        while raft.settle() {}
        link.extend(
            raft.take_outgoing().filter(|(to, _)| *to == id("b")).map(|(_, message)| message),
        );
        // 100 Mbit/s.
        room += 125_000;
        while let Some(outgoing @ Outgoing::LeaderMessage(message, entries)) = link.front() {
            let size = 100 + raft.entries_of(outgoing).map(|entry| entry.len()).sum::<usize>();
            if size > room {
                break;
            }
            (room, carried) = (room - size, carried + size);
            let answer = match message {
                LeaderMessage::Append(append) => {
                    let matched = Index(append.prev.index.0 + *entries as u64);
                    Some(DurableMessage::Appended { term: Term(1), matched })
                }
                LeaderMessage::Heartbeat(heartbeat) => Some(DurableMessage::Confirmed {
                    term: Term(1),
                    round: heartbeat.round,
                    compared: None,
                }),
                _ => None,
            };
            link.pop_front();
            if let Some(answer) = answer {
                deliver(&mut raft, "b", answer);
            }
        }
        if link.is_empty() {
            room = 0;
        }
    }
    assert!(raft.is_leader() && carried < log + log / 10, "{carried} bytes for {log}");
}

/// Small entries take more memory than room on the wire.
#[test]
fn no_append_exceeds_the_number_of_entries_of_a_frame() {
    let mut raft = leader();
    for _ in 0..5_000 {
        raft.propose(Payload::Noop).expect("it leads");
    }
    settle(&mut raft);
    raft.link_down(&id("c"));
    raft.link_up(&id("c"), Incarnation(3));
    while raft.settle() {}
    let sent = raft.take_outgoing().filter_map(|(to, message)| match message {
        Outgoing::LeaderMessage(LeaderMessage::Append(_), entries) if to == id("c") => {
            Some(entries)
        }
        _ => None,
    });
    // The batch includes the genesis, which counts as 32 entries.
    assert_eq!(sent.max(), Some(MAX_BATCH_ENTRIES - 31));
}

#[test]
fn acknowledgements_of_other_terms_and_beyond_the_log_count_for_nothing() {
    let mut raft = leader();
    let index = raft.propose(Payload::Noop).expect("it leads");
    settle(&mut raft);
    let commit = raft.commit();
    deliver(&mut raft, "b", DurableMessage::Appended { term: Term(0), matched: index });
    deliver(
        &mut raft,
        "c",
        DurableMessage::Appended { term: Term(1), matched: Index(index.0 + 1) },
    );
    settle(&mut raft);
    assert_eq!(raft.commit(), commit);
    deliver(&mut raft, "c", DurableMessage::Appended { term: Term(1), matched: index });
    settle(&mut raft);
    assert_eq!(raft.commit(), index);
}

#[test]
fn an_incarnation_that_is_not_admitted_does_not_count() {
    let mut raft = leader();
    raft.link_down(&id("b"));
    raft.link_up(&id("b"), Incarnation(99));
    let index = raft.propose(Payload::Noop).expect("it leads");
    settle(&mut raft);
    deliver(&mut raft, "b", DurableMessage::Appended { term: Term(1), matched: index });
    settle(&mut raft);
    assert!(raft.commit() < index);
}

#[test]
fn an_append_that_no_honest_leader_sends_is_refused_and_changes_nothing() {
    let log = leader().log().genesis().map(|genesis| genesis.cluster).expect("it has founded");
    let after = leader().log().last();
    let genesis = |cluster| {
        let members = Membership::of(alloc::vec![Seat {
            id: id("b"),
            bound: Some(Incarnation(2)),
            address: None
        }]);
        Payload::Genesis(Genesis { cluster, storage: StorageKind::Memory, members })
    };
    let cases = [
        ("a term above the leader's own", after, alloc::vec![Entry::new(Term(3), Payload::Noop)]),
        ("a term below the one before it", after, alloc::vec![Entry::new(Term(0), Payload::Noop)]),
        (
            "terms that go back",
            after,
            alloc::vec![Entry::new(Term(2), Payload::Noop), Entry::new(Term(1), Payload::Noop)],
        ),
        (
            "a log that begins without a genesis",
            EntryId::default(),
            alloc::vec![Entry::new(Term(1), Payload::Noop)],
        ),
        (
            "the genesis of another log",
            EntryId::default(),
            alloc::vec![Entry::new(Term(1), genesis(ClusterId(log.0 ^ 1)))],
        ),
        ("a place before the first with a term", EntryId::new(0, 1), alloc::vec![]),
    ];
    for (what, prev, entries) in cases {
        let mut raft = leader();
        let before = raft.log().last();
        let configuration = EntryId::new(1, 1);
        let append = Append { term: Term(2), log, configuration, prev, commit: Index(0) };
        let received =
            raft.receive(&id("b"), Received::LeaderMessage(LeaderMessage::Append(append), entries));
        assert_eq!(received, Err(CloseReason::Malformed), "{what}");
        assert_eq!((raft.log().last(), raft.term()), (before, Term(1)), "{what}");
    }
}

#[test]
fn a_second_leader_of_the_same_term_is_refused() {
    let mut raft = leader();
    let append = Append {
        term: Term(1),
        log: ClusterId(1),
        configuration: EntryId::default(),
        prev: EntryId::default(),
        commit: Index(0),
    };
    let received = raft
        .receive(&id("b"), Received::LeaderMessage(LeaderMessage::Append(append), alloc::vec![]));
    assert!(received.is_err());
    assert!(raft.is_leader());
}

/// These entries are never committed, so they are never compacted.
#[test]
fn a_faulty_leader_fills_at_most_twice_the_log_limit_of_a_follower() {
    let mut limits = Limits::default();
    (limits.max_key, limits.max_value, limits.log_bytes) = (16, 1_000, 100_000);
    let mut raft = leader_within(limits);
    let log = raft.log().genesis().map(|genesis| genesis.cluster).expect("it has founded");
    let write = |seq| {
        let command =
            crate::types::Command::Set { key: "k".into(), value: alloc::vec![7; 900].into() };
        let session = 1;
        Entry::new(
            Term(2),
            Payload::Write(crate::types::Write { session, seq, floor: 1, content: command.into() }),
        )
    };
    for seq in 1..400 {
        let (prev, commit) = (raft.log().last(), Index(1));
        let append = Append { term: Term(2), log, configuration: EntryId::default(), prev, commit };
        let entries = alloc::vec![write(seq)];
        let received =
            raft.receive(&id("b"), Received::LeaderMessage(LeaderMessage::Append(append), entries));
        assert_eq!(received, Ok(()));
        settle(&mut raft);
    }
    let held = raft.log().bytes();
    assert!((199_000..=200_000).contains(&held), "{held} bytes");
}

#[test]
fn extreme_terms_and_indexes_are_refused_without_overflow() {
    let mut raft = leader();
    let log = raft.log().genesis().map(|genesis| genesis.cluster).expect("it has founded");
    let last = EntryId::new(u64::MAX, 1);
    let bytes = bytes::Bytes::new();
    let chunk = SnapshotChunk {
        term: Term(2),
        log,
        configuration: EntryId::default(),
        last,
        offset: 0,
        transfer_id: 0,
        done: false,
        bytes,
    };
    let received = raft
        .receive(&id("b"), Received::LeaderMessage(LeaderMessage::Snapshot(chunk), alloc::vec![]));
    assert_eq!(received, Err(CloseReason::Malformed));
    for term in [u64::MAX, MAX_TERM_LEAP + 2] {
        let message = DurableMessage::VoteReply { term: Term(term), pre: false, granted: false };
        assert_eq!(
            raft.receive(&id("b"), Received::DurableMessage(message)),
            Err(CloseReason::Malformed)
        );
    }
    let hint = EntryId::new(u64::MAX, u64::MAX);
    deliver(
        &mut raft,
        "c",
        DurableMessage::Conflict { term: Term(1), probed: Index(u64::MAX), hint },
    );
    deliver(&mut raft, "b", DurableMessage::Appended { term: Term(1), matched: Index(u64::MAX) });
    settle(&mut raft);
    assert!(raft.is_leader());
}

#[test]
fn a_follower_that_lost_acknowledged_entries_does_not_count() {
    let mut raft = leader();
    let index = raft.propose(Payload::Noop).expect("it leads");
    settle(&mut raft);
    let hint = EntryId::default();
    let conflict = DurableMessage::Conflict { term: Term(1), probed: Index(1), hint };
    let refused = raft.receive(&id("b"), Received::DurableMessage(conflict));
    assert_eq!(refused, Err(CloseReason::WentBack { acknowledged: Index(1) }));
    raft.link_down(&id("b"));
    raft.link_up(&id("b"), Incarnation(2));
    deliver(&mut raft, "b", DurableMessage::Appended { term: Term(1), matched: index });
    settle(&mut raft);
    assert!(raft.commit() < index);
    assert!(
        raft.has_lost_entries(&id("b")) && !raft.has_lost_entries(&id("c")),
        "the status says so"
    );

    // That process may have been a clone. The next one has to have the same entries.
    for has_entries in [false, true] {
        raft.link_down(&id("b"));
        raft.on_peer_restarted(&id("b"));
        raft.link_up(&id("b"), Incarnation(2));
        let reply = if has_entries {
            DurableMessage::Appended { term: Term(1), matched: index }
        } else {
            DurableMessage::Conflict { term: Term(1), probed: Index(1), hint }
        };
        assert_eq!(raft.receive(&id("b"), Received::DurableMessage(reply)).is_ok(), has_entries);
        settle(&mut raft);
        assert_eq!(raft.commit() == index, has_entries);
    }
}

#[test]
fn the_number_of_waiting_read_requests_is_limited() {
    let mut raft = leader();
    let refused = (0..1 << 20)
        .find(|question| raft.ask_read(Requester::Peer(id("b"), *question), false).is_err());
    // `MAX_REQUESTERS` reads are answered in one turn, and the same number waits for a round.
    assert_eq!(refused, Some(2 * leader::read_index::MAX_REQUESTERS as u64));
}

/// The next process of a node counts its requests from one again, and would take an older read
/// index for its own.
#[test]
fn requests_of_a_closed_link_are_not_answered_on_the_next() {
    let mut raft = leader();
    for is_confirmed in [false, true] {
        assert_eq!(raft.ask_read(Requester::Peer(id("c"), 1), false), Ok(()));
        settle(&mut raft);
        let round = raft.common.last_round();
        let confirm = |raft: &mut Raft| {
            deliver(raft, "b", DurableMessage::Confirmed { term: Term(1), round, compared: None });
            settle(raft);
        };
        if is_confirmed {
            confirm(&mut raft);
        }
        raft.link_down(&id("c"));
        raft.link_up(&id("c"), Incarnation(3));
        confirm(&mut raft);
        assert_eq!(raft.take_reads().count(), 0);
    }
}

#[test]
fn a_round_must_be_confirmed_on_the_link_that_it_was_sent_on() {
    let mut raft = leader();
    settle(&mut raft);
    let asked = raft.ask_read(Requester::Own(1), false);
    assert_eq!(asked, Ok(()));
    // The round was not sent on the new link yet.
    raft.link_down(&id("c"));
    raft.link_up(&id("c"), Incarnation(3));
    deliver(
        &mut raft,
        "c",
        DurableMessage::Confirmed { term: Term(1), round: u64::MAX, compared: None },
    );
    assert_eq!(raft.take_reads().count(), 0);
    settle(&mut raft);
    assert_eq!(raft.take_reads().count(), 0);
    let round = raft.common.last_round();
    deliver(&mut raft, "c", DurableMessage::Confirmed { term: Term(1), round, compared: None });
    settle(&mut raft);
    assert_eq!(raft.take_reads().count(), 1);
}

#[test]
fn a_follower_that_differs_from_an_agreeing_majority_halts() {
    let mut raft = leader();
    raft.on_applied(Some(Checkpoint { at: Index(1024), hash: 1 }));
    let heartbeat = |agreed| message::Heartbeat {
        term: Term(2),
        configuration: EntryId::new(1, 1),
        commit: Index(0),
        round: 0,
        compare_at: Index(0),
        verdict: Some(message::HashVerdict { at: Index(1024), agreed: Some(agreed) }),
    };
    for (agreed, fault) in [(1, None), (2, Some(Fault::Diverged { at: Index(1024) }))] {
        let message = LeaderMessage::Heartbeat(heartbeat(agreed));
        assert_eq!(raft.receive(&id("b"), Received::LeaderMessage(message, alloc::vec![])), Ok(()));
        assert_eq!(raft.fault().cloned(), fault);
    }
}

/// Entries after the last one of an append are neither acknowledged nor committed, even if the
/// leader's commit index is higher.
#[test]
fn only_entries_that_an_append_confirms_are_acknowledged_and_committed() {
    let mut raft = leader();
    let log = raft.log().genesis().map(|genesis| genesis.cluster).expect("it has founded");
    let tail: alloc::vec::Vec<Index> =
        (0..3).map(|_| raft.propose(Payload::Noop).expect("it leads")).collect();
    settle(&mut raft);
    let known = raft.commit();
    // Another leader knows the first of the three, and has committed its own entries in place of
    // the others.
    let append = Append {
        term: Term(2),
        log,
        configuration: EntryId::new(1, 1),
        prev: EntryId { index: tail[0], term: Term(1) },
        commit: tail[2],
    };
    let message = LeaderMessage::Append(append);
    assert_eq!(raft.receive(&id("b"), Received::LeaderMessage(message, alloc::vec![])), Ok(()));
    while raft.settle() {}
    assert_eq!(raft.commit(), tail[0].max(known));
    let told = raft.take_outgoing().find_map(|(_, message)| match message {
        Outgoing::DurableMessage(DurableMessage::Appended { matched, .. }) => Some(matched),
        _ => None,
    });
    assert_eq!(told, Some(tail[0]));
}

/// Followers with full disks answer but store no writes. Without the leader, they can continue with
/// a log that ends before these writes.
#[test]
fn a_leader_that_cannot_replicate_steps_down_and_delays_its_elections() {
    for others in [&["b", "c"][..], &["b"]] {
        let mut raft = leader();
        raft.propose(Payload::Noop).expect("it leads");
        settle(&mut raft);
        let timeout = raft.common.settings.election_timeout;
        for _ in 0..12 * 10 {
            raft.wake(raft.common.now + timeout / 10);
            raft.tick();
            settle(&mut raft);
            for other in others {
                deliver(
                    &mut raft,
                    other,
                    DurableMessage::Confirmed { term: Term(1), round: 0, compared: None },
                );
            }
        }
        // Two of three nodes are a majority without the leader, one is not.
        assert_eq!(raft.is_leader(), others.len() == 1, "{others:?}");
        if !raft.is_leader() {
            assert!(raft.common.extra_election_timeouts() > 2, "{others:?}");
        }
    }
}
