//! The counters of disk errors, on which an alert rests: each real error counts, and nothing else
//! does.

#![cfg(feature = "long-tests")]

use alloc::string::ToString;
use alloc::vec::Vec;
use core::time::Duration;

use super::disk::start;
use super::harness::Node;
use crate::io::{DiskError, DiskOp, Event, Request};
use crate::store::folder::Folder;
use crate::types::FileName;

/// Longer than a pass of the scrub over the files of these tests.
const PASS: Duration = Duration::from_secs(70);

/// Returns a node with a snapshot, and entries after it.
fn node_with_all_kinds_of_files() -> Node {
    let mut node = start(Folder::default(), 1);
    node.set("a", 10).expect("a write");
    node.ask(Request::Snapshot);
    node.set("b", 3000).expect("a write");
    node
}

/// Returns the counts of failed writes and of corrupted files.
fn failures(node: &Node) -> (u64, u64) {
    let metrics = node.engine.metrics();
    (metrics.persistence_save_failures, metrics.persistence_load_failures)
}

fn corrupted_files(node: &Node) -> Vec<FileName> {
    let file =
        |event: &Event| if let Event::Rotten(damage) = event { Some(damage.file) } else { None };
    node.events.iter().filter_map(file).collect()
}

#[test]
fn a_file_that_a_snapshot_removes_during_the_scrub_is_no_error() {
    let mut missed = Vec::new();
    for seconds in 0..PASS.as_secs() {
        let mut node = node_with_all_kinds_of_files();
        node.advance(Duration::from_secs(seconds));
        for key in 0..5 {
            node.set(&key.to_string(), 10_000).expect("a write");
        }
        node.ask(Request::Snapshot);
        node.ops.clear();
        node.advance(PASS);
        assert_eq!(failures(&node), (0, 0), "after {seconds} s");
        missed.extend(node.ops.iter().filter_map(|op| match op {
            DiskOp::Read { file, .. } if !node.folder.files.contains_key(file) => Some(*file),
            _ => None,
        }));
    }
    assert!(missed.iter().any(|file| matches!(file, FileName::Segment(_))), "{missed:?}");
    assert!(missed.iter().any(|file| matches!(file, FileName::Snapshot(_))), "{missed:?}");
}

#[test]
fn a_needed_file_that_cannot_be_read_is_an_error() {
    let mut node = node_with_all_kinds_of_files();
    let snapshot =
        node.folder.files.keys().copied().find(|file| matches!(file, FileName::Snapshot(_)));
    let snapshot = snapshot.expect("a snapshot");
    node.folder.files.remove(&snapshot);
    node.advance(PASS);
    assert_eq!((failures(&node), corrupted_files(&node)), ((0, 1), [snapshot].into()));

    let mut node = node_with_all_kinds_of_files();
    node.refuses = |op| {
        matches!(op, DiskOp::Read { file: FileName::Segment(_), .. })
            .then(|| DiskError::Failed("EIO".into()))
    };
    node.advance(PASS);
    assert!(failures(&node).1 > 0 && matches!(corrupted_files(&node)[0], FileName::Segment(_)));
}

/// The further operations of that snapshot fail too, since its file is missing.
#[test]
fn a_snapshot_that_meets_a_full_disk_is_one_error() {
    let mut node = node_with_all_kinds_of_files();
    node.refuses = |op| {
        matches!(op, DiskOp::Create { file: FileName::Snapshot(_), .. }).then_some(DiskError::Full)
    };
    node.ops.clear();
    node.ask(Request::Snapshot);
    assert!(
        node.ops.iter().any(|op| matches!(op, DiskOp::Write { file: FileName::Snapshot(_), .. }))
    );
    assert_eq!(failures(&node), (1, 0));
}

#[test]
fn each_corruption_of_the_superblock_is_reported_once() {
    let mut node = node_with_all_kinds_of_files();
    for (count, at) in (1..).zip([24, 4096 + 24, 24]) {
        node.folder.files.get_mut(&FileName::Superblock).expect("a superblock")[at] ^= 4;
        node.advance(PASS);
        assert_eq!(failures(&node), (0, count));
    }
    assert_eq!(corrupted_files(&node), [FileName::Superblock; 3]);
    assert_eq!(node.restart().keys(), 2);
}

#[test]
fn an_older_slot_of_the_superblock_is_repaired_without_a_report() {
    let mut node = node_with_all_kinds_of_files();
    let older = node.folder.files[&FileName::Superblock][..4096].to_vec();
    node.ask(Request::Snapshot);
    let superblock = node.folder.files.get_mut(&FileName::Superblock).expect("a superblock");
    assert_ne!(superblock[..4096], older);
    superblock[..4096].copy_from_slice(&older);
    node.advance(PASS);
    assert_ne!(node.folder.files[&FileName::Superblock][..4096], older);
    assert_eq!((failures(&node), corrupted_files(&node)), ((0, 0), Vec::new()));
}
