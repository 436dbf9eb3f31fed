//! One node at the limits of its quota, its memory and its turns.

use alloc::vec::Vec;
use alloc::{format, vec};
use core::time::Duration;

use crate::config::{Config, Settings};
use crate::engine::tests::harness::Node;
use crate::io::{Answer, Input, LockEntry, Request};
use crate::store::folder::Folder;
use crate::types::{Action, Batch, Error, Expect, Expiry, Kept, MemoryUsage, Op, Patch, Refusal};

const MIB: usize = 1 << 20;
const MEMORY: usize = 16 * MIB;
const QUOTA: usize = MEMORY / 4;
const HOUR: Duration = Duration::from_secs(3600);

fn settings(memory: usize) -> Settings {
    let mut config = Config::new("n1").expect("a good name").persist("its disk").bootstrap();
    config.limits.memory_bytes = Some(memory);
    config.persistence.as_mut().expect("a disk").compact_every = 16 << 20;
    Settings { applies_later: true, ..config.validate().expect("a good configuration") }
}

fn start(memory: usize, folder: Folder) -> Node {
    let mut node = Node::start(settings(memory), folder, 1);
    node.advance(Duration::from_secs(1));
    node
}

/// Returns `false` if the quota refuses the batch.
fn takes(node: &mut Node, batch: impl Into<Batch>) -> bool {
    node.ask(Request::Batch(batch.into()));
    match node.answers.pop() {
        Some(Answer::Batched(Ok(_))) => true,
        Some(Answer::Batched(Err(Error::Refused(Refusal::OutOfMemory { .. })))) => false,
        other => panic!("{other:?}"),
    }
}

/// Keys are long, so that few of them fill a reserve.
fn key(number: usize) -> Vec<u8> {
    format!("{number:04000}").into()
}

/// Adds keys until one is refused, and returns the size of the state.
fn fill(node: &mut Node) -> usize {
    assert!((node.keys()..).any(|number| !takes(node, Op::set(key(number), ""))));
    node.engine.status().state_bytes
}

fn quota(node: &Node) -> usize {
    node.engine.status().quota().expect("a quota").0
}

fn measure(node: &mut Node, resident_bytes: usize, available_bytes: usize) {
    node.inputs.push(Input::Memory(MemoryUsage {
        resident_bytes,
        cgroup_bytes: None,
        available_bytes,
    }));
    node.advance(Duration::from_millis(250));
}

fn address(node: &Node, key: &[u8]) -> usize {
    node.engine.state.kv.get(key).expect("the key").value.as_ptr().addr()
}

#[test]
fn reserves_are_bounded_and_a_restart_keeps_the_quota() {
    let mut node = start(MEMORY, Folder::default());
    fill(&mut node);
    assert!((0..node.keys()).any(|number| !takes(&mut node, Op::expire(key(number), HOUR))));

    node.ask(Request::Lease { handle: 1, ttl: HOUR });
    let Some(Answer::Leased(Ok(lease))) = node.answers.pop() else { panic!("no lease") };
    let lock = |number: usize| {
        Op::set(format!("lock/4000/{number:04000}/{:016x}", lease.0), "n1").expires(lease)
    };
    let locks = (0..1000).take_while(|number| takes(&mut node, lock(*number))).count();
    assert!(locks > 50 && node.engine.status().state_bytes <= QUOTA / 4 * 5, "{locks} locks");
    assert!(!takes(&mut node, Op::set(key(5000), "").expires(lease)));

    assert!(takes(&mut node, [Op::delete(key(500)), Op::set(key(5000), "")]));
    assert!(!takes(
        &mut node,
        [
            Op::delete(key(501)),
            Op::delete(key(501)),
            Op::set(key(5001), ""),
            Op::set(key(5002), "")
        ]
    ));
    let never_deletes = [Op::delete(key(501)).only_if(Expect::Absent), Op::set(key(5001), "")];
    assert!(!takes(&mut node, Batch::from(never_deletes).independent()));

    node.ask(Request::Snapshot);
    assert_eq!(quota(&start(MEMORY, node.folder)), QUOTA);
}

#[test]
fn more_data_than_the_reserves_explain_raise_the_quota() {
    let mut node = start(MEMORY / 5 * 6, Folder::default());
    fill(&mut node);
    assert_eq!(quota(&start(MEMORY, node.folder)), MEMORY / 8 * 3);
}

#[test]
fn short_memory_refuses_growth_but_not_to_a_small_store() {
    let mut node = start(MEMORY, Folder::default());
    measure(&mut node, MEMORY, 0);
    assert!((QUOTA / 2..QUOTA / 4 * 3).contains(&fill(&mut node)));
    assert!(node.engine.status().trouble.is_some_and(|why| why.contains("quota is lowered")));
    assert!(takes(&mut node, Op::set(key(0), "no longer")));
    // A program may be much larger than the share of its node.
    measure(&mut node, 100 * MEMORY, MEMORY);
    assert_eq!((quota(&node), node.engine.status().trouble), (QUOTA, None));
}

#[test]
fn keys_are_copied_once_when_the_process_outgrows_the_model() {
    let mut node = start(MEMORY, Folder::default());
    measure(&mut node, MIB, MEMORY);
    fill(&mut node);
    // The view keeps the first copies, so that no address is used again.
    let (_view, hash) = (node.engine.state.view(), node.engine.status().state_hash);
    let addresses = |node: &Node| {
        node.engine.state.view().iter().map(|(key, _)| key.as_ptr().addr()).collect::<Vec<usize>>()
    };
    let first = addresses(&node);
    measure(&mut node, MIB + QUOTA, MEMORY);
    assert_eq!(addresses(&node), first);
    measure(&mut node, 2 * MEMORY, MEMORY);
    let second = addresses(&node);
    assert!(first.iter().zip(&second).all(|(first, second)| first != second));
    measure(&mut node, 3 * MEMORY, MEMORY);
    assert_eq!((addresses(&node), node.engine.status().state_hash), (second, hash));
}

#[test]
fn a_batch_copies_no_long_value_that_it_leaves_as_it_is() {
    let mut node = start(MEMORY, Folder::default());
    node.set("k", 100_000).expect("room");
    let before = address(&node, b"k");
    assert!(takes(&mut node, vec![Op::expire("k", HOUR); 100]));
    assert!(takes(&mut node, [Op::delete("k"), Op::check("other", Expect::Revision(1))]));
    assert_eq!(address(&node, b"k"), before);
}

#[test]
fn patches_leave_a_short_replay_which_takes_many_turns() {
    let (mut node, value) = (start(MEMORY, Folder::default()), vec![b'x'; MIB]);
    node.set("k", MIB).expect("room");
    let patch = Op::new(
        "k",
        Action::Patch(Patch::new(&value, &[Kept { from: 0, to: 0, len: MIB - 1 }]), Expiry::Keep),
    );
    for _ in 0..200 {
        assert!(takes(&mut node, patch.clone()));
        node.events.clear();
    }
    let last = node.engine.status().last_applied.0;

    let (mut node, mut applied) = (Node::new(settings(MEMORY), node.folder, 2), Vec::new());
    while node.engine.status().last_applied.0 < last {
        applied.push(node.engine.status().last_applied.0);
        node.step();
    }
    applied.retain(|index| *index > 0);
    assert!((20..=128).contains(&(last - applied[0])), "{applied:?}");
    assert!(applied.is_sorted_by(|before, after| after - before <= 5), "{applied:?}");
}

#[test]
fn the_name_of_a_lock_is_measured_before_it_is_copied_into_a_batch() {
    let mut node = start(64 * MIB, Folder::default());
    let mut refusal = |len| {
        let queue = vec![b'q'; len].into();
        let entry = LockEntry {
            handle: len as u64,
            ttl: HOUR,
            queue,
            name: "n".into(),
            only_if_free: false,
        };
        node.ask(Request::Lock(entry.into()));
        let Some(Answer::Batched(result)) = node.answers.pop() else { panic!("it is answered") };
        result.err()
    };
    assert_eq!(refusal(4080), None);
    for len in [4081, 3 * MIB] {
        assert_eq!(
            refusal(len),
            Some(Refusal::TooLarge { what: "key", size: len + 16, limit: 4096 }.into())
        );
    }
}
