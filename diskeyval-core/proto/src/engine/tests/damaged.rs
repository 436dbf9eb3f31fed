//! A damaged node that recovers alone on a full disk.

use alloc::vec::Vec;
use core::assert_matches;
use core::time::Duration;

use crate::config::Config;
use crate::engine::Engine;
use crate::io::{Answer, DiskError, DiskOp, Effect, Input, Request};
use crate::prng::Seed;
use crate::store::folder::Folder;
use crate::store::{Origin, Record};
use crate::types::{
    ClusterId, Entry, Error, FileName, Genesis, Incarnation, Index, Instant, Membership, NodeId,
    Payload, Refusal, Seat, Standing, StorageKind, Term, Ticket,
};

const OWN: Incarnation = Incarnation(1);

fn id(name: &str) -> NodeId {
    NodeId::new(name).expect("a good name")
}

/// Returns the directory of a node in a cluster of three. Its fourth flush is corrupted, and a
/// later one follows.
fn damaged() -> Folder {
    let seat = |name, bound| Seat { id: id(name), bound: Some(Incarnation(bound)), address: None };
    let members = Membership::of(alloc::vec![seat("n1", OWN.0), seat("n2", 2), seat("n3", 3)]);
    let genesis = Genesis { cluster: ClusterId(7), storage: StorageKind::Disk, members };
    let entry = |index, payload| Record::Entry {
        index: Index(index),
        bytes: Entry::new(Term(1), payload).bytes,
    };
    let ballot = |term| Record::Ballot { term: Term(term), vote: None };
    let records =
        [entry(1, Payload::Genesis(genesis)), entry(2, Payload::Noop), ballot(2), ballot(3)];
    let mut folder = Folder::default();
    let cluster_name = "diskeyval".into();
    let origin =
        Origin { node: id("n1"), cluster_name, incarnation: OWN, salt: 5, segment_bytes: 32 << 10 };
    let mut store = folder.open(origin, Duration::MAX);
    for record in records {
        let _ = store.record(|| record);
        folder.settle(&mut store);
    }
    folder.files.get_mut(&FileName::Segment(1)).expect("a log")[3 * 4096 + 85] ^= 1;
    folder
}

/// A node with a directory in memory.
struct Turns {
    engine: Engine,
    folder: Folder,
    /// The operations that fail because the disk is full.
    is_full_for: fn(&DiskOp) -> bool,
    done: Vec<Input>,
    answers: Vec<Answer>,
    now: Instant,
}

impl Turns {
    fn start(folder: Folder) -> Turns {
        let config =
            Config::new("n1").and_then(|config| config.peer("n2", "n2", 1)?.peer("n3", "n3", 1));
        let config = config.expect("good names").persist("its disk").bootstrap();
        let engine =
            Engine::open(config.validate().expect("a good configuration"), Seed::from_u64(1));
        let (done, answers) = (Vec::new(), Vec::new());
        let mut turns =
            Turns { engine, folder, is_full_for: |_| false, done, answers, now: Instant::ZERO };
        turns.settle();
        turns
    }

    fn settle(&mut self) {
        loop {
            let mut turn = self.engine.turn(self.now);
            for input in self.done.drain(..) {
                turn.input(input);
            }
            for effect in turn.end() {
                match effect {
                    Effect::Disk { op, what } => {
                        let is_full = (self.is_full_for)(&what);
                        let result =
                            if is_full { Err(DiskError::Full) } else { self.folder.perform(&what) };
                        self.done.push(Input::Disk { op, result });
                    }
                    Effect::Answer { answer, .. } => self.answers.push(answer),
                    Effect::Halt { fault } => panic!("{fault}"),
                    _ => {}
                }
            }
            if self.done.is_empty() {
                return;
            }
        }
    }

    fn until(&mut self, end: Duration) {
        let end = Instant::ZERO + end;
        while let Some(due) = self.engine.deadline().filter(|due| due.at <= end) {
            self.now = self.now.max(due.at);
            self.settle();
        }
        self.now = end;
    }

    fn recover(&mut self) -> Option<Answer> {
        let budget = Duration::from_secs(60);
        self.done.push(Input::Ask { ticket: Ticket(1), request: Request::Recover, budget });
        self.settle();
        self.answers.pop()
    }
}

#[test]
fn a_recovery_on_a_full_disk_changes_nothing() {
    let before = damaged();
    let mut turns = Turns::start(before.clone());
    assert_matches!(turns.engine.status().standing, Standing::Damaged(_));
    turns.is_full_for = |op| matches!(op, DiskOp::Create { .. });
    let answer = turns.recover();
    let Some(Answer::Recovered(Err(Error::Refused(Refusal::NothingToRecover { why })))) = &answer
    else {
        panic!("{answer:?}");
    };
    assert!(why.contains("make room"), "{why}");
    assert_matches!(turns.engine.status().standing, Standing::Damaged(_));
    assert_eq!(turns.folder, before);
    turns.is_full_for = |_| false;
    turns.recover();
    turns.until(Duration::from_secs(6));
    assert!(turns.engine.is_leader(), "{:?}", turns.engine.status());
}

/// At this point the files are those of the new cluster, so the node waits like one that starts
/// there.
#[test]
fn a_recovered_node_waits_for_room_for_its_log() {
    let mut turns = Turns::start(damaged());
    turns.is_full_for = |op| matches!(op, DiskOp::Create { file: FileName::Segment(_), .. });
    assert!(turns.recover().is_none());
    turns.until(Duration::from_secs(6));
    assert_eq!(turns.engine.status().standing, Standing::Opening);
    turns.is_full_for = |_| false;
    turns.until(Duration::from_secs(12));
    assert!(turns.engine.is_leader(), "{:?}", turns.engine.status());
    assert_matches!(turns.answers[..], [Answer::Recovered(Ok(_))], "{:?}", turns.answers);
}
