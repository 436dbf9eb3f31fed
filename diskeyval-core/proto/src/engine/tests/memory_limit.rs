//! The memory limit of a running node falls and rises.

use alloc::format;
use core::assert_matches;
use core::time::Duration;

use crate::config::{Config, Limits};
use crate::engine::tests::harness::{Node, nothing};
use crate::io::{Answer, DiskError, DiskOp, Input, Read, Request};
use crate::store::folder::Folder;
use crate::types::{Command, Error, FileName, MemoryUsage, Refusal};

const MIB: usize = 1 << 20;

/// Starts a durable node in a process with this many MiB, as an adapter does.
fn start(given: &Limits, mebibytes: usize, folder: Folder) -> Node {
    let mut config = Config::new("n1").expect("a name").persist("its disk").bootstrap();
    config.limits =
        Limits { memory_bytes: given.memory_bytes.or(Some(mebibytes * MIB)), ..given.clone() };
    let mut settings = config.validate().expect("valid");
    settings.follow_memory_limit(given);
    let mut node = Node::start(settings, folder, 1);
    set_limit(&mut node, mebibytes);
    node.advance(Duration::from_secs(1));
    node
}

fn set_limit(node: &mut Node, mebibytes: usize) {
    node.inputs.push(Input::MemoryLimit(mebibytes * MIB));
    node.settle();
}

/// Reports a measurement with enough free memory.
fn measure(node: &mut Node) {
    node.inputs
        .push(Input::Memory(MemoryUsage { available_bytes: 1024 * MIB, ..MemoryUsage::default() }));
    node.settle();
}

/// Adds values of a million bytes.
fn fill(node: &mut Node, count: usize) {
    for key in 0..count {
        node.set(&format!("k{key}"), 1_000_000).expect("a write");
    }
}

fn quota(node: &Node) -> Option<usize> {
    node.engine.state.quota.of_cluster().map(|bytes| bytes / MIB)
}

#[test]
fn a_store_above_its_lowered_quota_only_refuses_growth_until_the_limit_rises_again() {
    let mut node = start(&Limits::default(), 1024, Folder::default());
    let at_start = node.engine.settings.limits.clone();
    fill(&mut node, 12);
    node.ask(Request::Lease { handle: 1, ttl: Duration::from_secs(3) });
    set_limit(&mut node, 32);
    measure(&mut node);

    assert_eq!(
        node.engine.settings.limits,
        Limits { memory_bytes: Some(32 * MIB), ..Limits::default() }.fitted()
    );
    assert!(node.engine.state.watches.history.bytes() <= MIB);
    assert_eq!((quota(&node), node.engine.status().trouble), (Some(8), None));
    assert_matches!(node.set("new", 1), Err(Error::Refused(Refusal::OutOfMemory { .. })));
    node.set("k0", 1_000_000).expect("a value that is not longer");
    node.ask(Request::Get { key: "k1".into(), read: Read::Linearizable });
    assert_matches!(node.answers.pop(), Some(Answer::Read(Ok(Some(_)))));
    node.ask(Request::Write(Command::delete("k1")));
    assert_matches!(node.answers.pop(), Some(Answer::Written(Ok(_))));
    node.advance(Duration::from_secs(10));
    assert_eq!(node.engine.leases(), [1]);

    set_limit(&mut node, 1024);
    assert_eq!((&node.engine.settings.limits, quota(&node)), (&at_start, Some(256)));
    node.set("new", 1).expect("there is room again");
}

#[test]
fn a_log_above_its_lowered_limit_takes_writes_until_a_snapshot_has_shortened_it() {
    let mut node = start(&Limits::default(), 1024, Folder::default());
    for _ in 0..12 {
        fill(&mut node, 1);
    }
    node.refuses = |op| {
        matches!(op, DiskOp::Create { file: FileName::Snapshot(_), .. }).then_some(DiskError::Full)
    };
    set_limit(&mut node, 80);
    measure(&mut node);
    node.set("k0", 10).expect("the snapshot takes its time");
    let status = node.engine.status();
    assert!(
        status.log_bytes > 10 * MIB && status.log_limit < status.log_bytes + 6 * MIB,
        "{status:?}"
    );

    node.refuses = nothing;
    node.advance(Duration::from_secs(2));
    measure(&mut node);
    assert_eq!(node.engine.status().log_limit, 10 * MIB);
}

#[test]
fn options_of_the_user_stay_and_are_a_trouble_only_while_they_do_not_fit() {
    let with_quota = Limits { state_bytes: Some(100 * MIB), ..Limits::default() };
    let with_memory = Limits { memory_bytes: Some(400 * MIB), ..Limits::default() };
    for (given, option) in [(with_quota, "`stateBytes`"), (with_memory, "`memoryBytes`")] {
        let mut node = start(&given, 1024, Folder::default());
        set_limit(&mut node, 400);
        assert_eq!((quota(&node), node.engine.status().trouble), (Some(100), None));
        set_limit(&mut node, 128);
        let trouble = node.engine.status().trouble.unwrap_or_default();
        assert!(trouble.contains("from 1024 to 128 MiB") && trouble.contains(option), "{trouble}");
        assert_eq!(quota(&node), Some(100));
        set_limit(&mut node, 1024);
        assert_eq!(node.engine.status().trouble, None);

        // Such a start was healthy in earlier releases.
        assert_eq!(start(&given, 128, Folder::default()).engine.status().trouble, None);
    }
}

#[test]
fn large_values_are_a_trouble_only_in_too_little_memory() {
    let mut node =
        start(&Limits { max_value: 8 * MIB, ..Limits::default() }, 512, Folder::default());
    for (mebibytes, is_trouble) in [(256, false), (150, true), (512, false)] {
        set_limit(&mut node, mebibytes);
        let trouble = node.engine.status().trouble.unwrap_or_default();
        assert_eq!(trouble.contains("`maxValue`"), is_trouble, "with {mebibytes} MiB: {trouble}");
    }
}

#[test]
fn a_quota_that_was_raised_at_the_start_returns_but_does_not_grow() {
    let mut large = start(&Limits::default(), 1024, Folder::default());
    fill(&mut large, 11);
    let mut node = start(&Limits::default(), 32, large.folder);
    for (mebibytes, expected) in [(32, 12), (16, 6), (32, 12), (40, 12), (1024, 256)] {
        set_limit(&mut node, mebibytes);
        assert_eq!(quota(&node), Some(expected), "with {mebibytes} MiB");
    }
}
