use alloc::vec::Vec;
use core::time::Duration;

use super::*;
use crate::config::Config;
use crate::prng::{Prng, Seed};
use crate::raft::{Append, Outgoing, Received};
use crate::types::{Entry, Instant, Payload, Term};

fn id(name: &str) -> NodeId {
    NodeId::new(name).expect("a good name")
}

/// A leader of two nodes in term 1 that has applied six entries and compacted the first four.
fn released() -> Raft {
    let settings = Config::new("a")
        .and_then(|c| c.peer("b", "localhost", 1))
        .and_then(|config| config.validate());
    let settings = settings.expect("a good configuration");
    let mut raft = Raft::new(&settings, Incarnation(1), Prng::new(Seed::from_u64(1)));
    raft.begin(Instant::ZERO);
    raft.allow_bootstrap(crate::raft::ByName::Anybody);
    raft.link_up(&id("b"), Incarnation(2));
    raft.wake(Instant::ZERO + Duration::from_secs(1));
    raft.tick();
    for pre in [true, false] {
        settle(&mut raft);
        deliver(&mut raft, DurableMessage::VoteReply { term: Term(1), pre, granted: true });
    }
    settle(&mut raft);
    deliver(&mut raft, DurableMessage::Appended { term: Term(1), matched: Index(1) });
    settle(&mut raft);
    while raft.log().last().index < Index(6) {
        raft.propose(Payload::Noop).expect("it leads");
    }
    settle(&mut raft);
    deliver(&mut raft, DurableMessage::Appended { term: Term(1), matched: Index(6) });
    settle(&mut raft);
    raft.store_mut().begin_snapshot(EntryId::new(5, 1));
    raft.store_mut().end_snapshot();
    raft.compact_log(Index(4));
    assert_eq!((raft.log().base(), raft.commit()), (EntryId::new(4, 1), Index(6)));
    raft
}

fn settle(raft: &mut Raft) -> Vec<Outgoing> {
    while raft.settle() {}
    while raft.take_committed(raft.commit()).is_some() {}
    raft.take_outgoing().map(|(_, message)| message).collect()
}

fn deliver(raft: &mut Raft, message: DurableMessage) {
    assert_eq!(raft.receive(&id("b"), Received::DurableMessage(message)), Ok(()));
}

/// Returns the answer to a leader of term 2 that appends entries with these terms after `prev`.
fn append(raft: &mut Raft, prev: EntryId, terms: &[u64]) -> Vec<DurableMessage> {
    let log = raft.log().genesis().map(|genesis| genesis.cluster).expect("it has founded");
    let configuration = EntryId::new(1, 1);
    let append = Append { term: Term(2), log, configuration, prev, commit: Index(0) };
    let genesis = raft.log().genesis().cloned().expect("it has founded");
    let entry = |(position, term): (usize, &u64)| {
        let first = position == 0 && prev == EntryId::default();
        let payload = if first { Payload::Genesis(genesis.clone()) } else { Payload::Noop };
        Entry::new(Term(*term), payload)
    };
    let entries = terms.iter().enumerate().map(entry).collect();
    let received =
        raft.receive(&id("b"), Received::LeaderMessage(LeaderMessage::Append(append), entries));
    assert_eq!(received, Ok(()));
    let answers = settle(raft).into_iter().filter_map(|message| match message {
        Outgoing::DurableMessage(message) => Some(message),
        Outgoing::LeaderMessage(..) => None,
    });
    answers.collect()
}

fn appended(matched: u64) -> Vec<DurableMessage> {
    alloc::vec![DurableMessage::Appended { term: Term(2), matched: Index(matched) }]
}

/// The follower has compacted entries that the leader sends. It must acknowledge them all the same.
#[test]
fn compacted_entries_in_an_append_are_acknowledged() {
    let mut raft = released();
    assert_eq!(append(&mut raft, EntryId::default(), &[]), appended(4));
    assert_eq!(append(&mut raft, EntryId::default(), &[1, 1]), appended(4));
    assert_eq!(append(&mut raft, EntryId::new(2, 1), &[1, 1]), appended(4));
    assert_eq!(append(&mut raft, EntryId::new(2, 1), &[1, 1, 1]), appended(5));
    assert_eq!(append(&mut raft, EntryId::new(3, 1), &[1, 1, 1, 2, 2]), appended(8));
    assert_eq!((raft.log().last(), raft.fault()), (EntryId::new(8, 2), None));
}

#[test]
fn an_append_that_conflicts_with_compacted_entries_is_a_fault() {
    let mut raft = released();
    assert_eq!(append(&mut raft, EntryId::new(2, 1), &[1, 2]), []);
    assert_eq!(raft.fault(), Some(&Fault::CommittedOverwritten { at: Index(4) }));
}

/// The configuration stays in force after its entry is compacted.
#[test]
fn the_configuration_stays_in_force_after_its_entry_is_compacted() {
    let mut raft = released();
    let before = alloc::format!("{:?}", raft.configuration());
    assert_eq!(raft.configuration().entry(), EntryId::new(1, 1));
    raft.compact_log(Index(5));
    assert_eq!(alloc::format!("{:?}", raft.configuration()), before);
    assert_eq!(raft.configuration_at(Index(5)), Some(EntryId::new(1, 1)));
    assert!(raft.is_bootstrapped());
}

#[test]
fn the_log_is_compacted_only_up_to_a_durable_snapshot() {
    let mut raft = released();
    raft.compact_log(Index(6));
    assert_eq!(raft.log().base(), EntryId::new(5, 1));
}

fn base(index: u64, term: u64, raft: &Raft) -> Base {
    let genesis = raft.log().genesis().cloned().expect("it has founded");
    let members = genesis.members.clone();
    Base {
        last: EntryId::new(index, term),
        level: Level::One,
        genesis,
        configuration: EntryId::new(1, 1),
        members,
    }
}

/// An older snapshot must not set the state back.
#[test]
fn an_older_snapshot_is_recognized() {
    let mut raft = released();
    // Compacted, in the log, and with the term of another log.
    for older in [EntryId::new(2, 1), EntryId::new(6, 1), EntryId::new(6, 3)] {
        assert!(raft.skip_snapshot_if_held(older), "{older}");
    }
    assert!(!raft.skip_snapshot_if_held(EntryId::new(7, 2)));
    assert_eq!((raft.commit(), raft.log().base()), (Index(6), EntryId::new(4, 1)));
}

#[test]
#[should_panic(expected = "the state never goes back")]
fn an_older_snapshot_is_never_installed() {
    let mut raft = released();
    let older = base(6, 3, &raft);
    raft.install(older, None);
}

/// Entries after the snapshot may conflict with it, so they are removed, too.
#[test]
fn an_installed_snapshot_replaces_the_whole_log() {
    let mut raft = released();
    assert_eq!(append(&mut raft, EntryId::new(6, 1), &[1, 1, 1]), appended(9));
    let newer = base(8, 2, &raft);
    assert!(!raft.skip_snapshot_if_held(newer.last));
    raft.install(newer, None);
    assert_eq!((raft.log().base(), raft.log().last()), (EntryId::new(8, 2), EntryId::new(8, 2)));
    assert_eq!(raft.commit(), Index(8));
    let said = settle(&mut raft)
        .into_iter()
        .any(|message| message == Outgoing::DurableMessage(appended(8)[0].clone()));
    assert!(said, "it is acknowledged like any entry");
}
