//! A node and its directory over several restarts: segments, snapshots, full disks, failed syncs,
//! seals.

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::assert_matches;
use core::time::Duration;

use crate::config::{Config, Settings};
use crate::engine::tests::harness::{Node, nothing};
use crate::io::{Answer, DiskError, DiskOp, Event, Request};
use crate::store::folder::Folder;
use crate::types::{Error, Fault, FileName, Refusal, Standing, StorageFault};

fn settings() -> Settings {
    let config = Config::new("n1").expect("a good name").persist("its disk").bootstrap();
    config.validate().expect("a good configuration").with_small_segments()
}

/// Starts a single-node cluster.
pub(super) fn start(folder: Folder, run: u64) -> Node {
    Node::start(settings(), folder, run)
}

fn files(node: &Node) -> Vec<String> {
    node.folder.files.keys().map(ToString::to_string).collect()
}

#[test]
fn segments_are_deleted_after_snapshots() {
    let mut node = start(Folder::default(), 1);
    for n in 0..400 {
        node.set(&(n % 50).to_string(), 1000).expect("a write");
    }
    let hash = node.engine.state_hash();
    let snapshots = files(&node).iter().filter(|file| file.starts_with("snapshot")).count();
    assert_eq!(snapshots, 1, "{:?}", files(&node));
    // 400 writes of a kilobyte, each with a flush of one block, need 1.6 MiB. A snapshot is due
    // after 64 KiB of entries.
    let bytes: usize = node.folder.files.values().map(Vec::len).sum();
    assert!(bytes < 700 << 10, "{bytes} bytes in {:?}", files(&node));
    let mut node = node.restart();
    assert_eq!((node.keys(), node.halted.clone()), (50, None));
    node.advance(Duration::from_secs(1));
    node.set("one more", 1).expect("a write");
    assert_ne!(node.engine.state_hash(), hash);
    for run in 0..20 {
        node = node.restart();
        assert_eq!(node.keys(), 51, "life {run}");
    }
    let segments = files(&node).iter().filter(|file| file.starts_with("wal")).count();
    assert!(
        segments <= 8,
        "segments of lives in which nothing was written are given up: {:?}",
        files(&node)
    );
}

/// Without a snapshot, each start adds a segment. Their number must stay within the limit.
#[test]
fn a_node_can_restart_many_times_without_a_snapshot() {
    let mut settings = settings();
    settings.compact_every = 1 << 20;
    let mut folder = Folder::default();
    for run in 1..130 {
        let mut node = Node::new(settings.clone(), folder, run);
        node.refuses = |op| {
            let is_snapshot = matches!(op, DiskOp::Create { file: FileName::Snapshot(_), .. });
            is_snapshot.then_some(DiskError::Full)
        };
        node.settle();
        for _ in 0..5 {
            node.set("k", 14_000).unwrap_or_else(|why| panic!("life {run}: {why}"));
        }
        folder = node.folder;
    }
}

#[test]
fn a_snapshot_is_written_when_it_is_asked_for() {
    let mut node = start(Folder::default(), 1);
    node.set("k", 10).expect("a write");
    node.ask(Request::Snapshot);
    assert_matches!(node.answers.pop(), Some(Answer::Snapshot(Ok(_))));
    assert_eq!(node.restart().keys(), 1);
}

#[test]
fn changes_are_not_reported_again_after_a_restart() {
    let mut node = start(Folder::default(), 1);
    node.set("before", 10).expect("a write");
    let mut node = node.restart();
    node.set("after", 10).expect("a write");
    let told: Vec<_> = node
        .events
        .iter()
        .filter(|e| matches!(e, Event::Change(_) | Event::Resync { .. }))
        .collect();
    assert_matches!(
        told[..],
        [Event::Resync { .. }, Event::Change(change)] if change.key == "after"
    );
}

/// Returns the directory after a crash at such an operation during the start.
fn cut_short(folder: &Folder, run: u64, at: fn(&DiskOp) -> bool) -> Folder {
    let mut node = Node::new(settings(), folder.clone(), run);
    node.dies_at = at;
    while node.left > 0 {
        node.turn();
        assert!(node.left == 0 || !node.inputs.is_empty(), "the opening does not come to this");
    }
    node.folder
}

/// A process reads a flush from the page cache that is not durable, and the machine crashes during
/// the next start. Until another copy of these entries is durable, the original must stay.
#[test]
fn a_segment_stays_until_its_copy_is_durable() {
    let mut node = start(Folder::default(), 1);
    for n in 0..3 {
        node.set(&n.to_string(), 10).expect("a write");
    }
    let is_write = |op: &DiskOp| matches!(op, DiskOp::Write { file: FileName::Segment(_), .. });
    let is_sync = |op: &DiskOp| matches!(op, DiskOp::Sync { file: FileName::Segment(_) });
    let on_disk = cut_short(&node.folder, 2, is_write);
    let in_cache = cut_short(&node.folder, 2, is_sync);
    assert_ne!(on_disk, in_cache);
    // In the third start the superblock is synced, but its segment is not.
    let mut after = cut_short(&in_cache, 3, is_write);
    for (file, bytes) in on_disk.files.iter().filter(|(file, _)| **file != FileName::Superblock) {
        assert!(after.files.contains_key(file), "{file} is given up too early");
        after.files.insert(*file, bytes.clone());
    }
    let node = start(after, 4);
    let damaged = node.events.iter().find(|event| matches!(event, Event::Damaged(_)));
    assert_eq!((node.halted.clone(), damaged, node.keys()), (None, None, 3));
}

#[test]
fn a_failed_sync_halts_the_node_and_acknowledges_nothing() {
    let mut node = start(Folder::default(), 1);
    node.set("k", 10).expect("a write");
    node.refuses = |op| match op {
        DiskOp::Sync { file: FileName::Segment(_) } => {
            Some(DiskError::Failed("input/output error".into()))
        }
        _ => None,
    };
    let ended = node.set("lost", 10);
    assert_matches!(
        node.halted,
        Some(Fault::Storage(StorageFault::Failed { .. })),
        "{:?}",
        node.halted
    );
    assert_matches!(ended, Err(Error::Unknown(_)), "it may have reached the disk: {ended:?}");
}

#[test]
fn a_request_to_stop_is_answered_even_if_the_disk_fails() {
    let mut node = start(Folder::default(), 1);
    node.set("before", 10).expect("a write");
    node.refuses =
        |op| matches!(op, DiskOp::Write { .. }).then(|| DiskError::Failed("broken".into()));
    node.ask(Request::Stop);
    assert_matches!(node.halted, Some(Fault::Storage(StorageFault::Failed { .. })));
    assert_matches!(node.answers[..], [Answer::Stopped], "{:?}", node.answers);
}

#[test]
fn a_full_disk_refuses_writes_and_serves_reads_until_there_is_room() {
    let mut node = start(Folder::default(), 1);
    node.set("k", 10).expect("a write");
    node.refuses = |op| match op {
        DiskOp::Create { file: FileName::Segment(_) | FileName::Snapshot(_), .. } => {
            Some(DiskError::Full)
        }
        _ => None,
    };
    let mut refused = None;
    for n in 0..2000 {
        if let Err(error) = node.set(&n.to_string(), 1000) {
            refused = Some(error);
            break;
        }
    }
    assert_eq!(refused, Some(Error::Refused(Refusal::DiskFull)));
    assert_eq!(node.halted, None);
    node.ask(Request::Get { key: "k".into(), read: crate::io::Read::Linearizable });
    assert_matches!(node.answers.pop(), Some(Answer::Read(Ok(Some(_)))));
    node.refuses = nothing;
    node.advance(Duration::from_secs(2));
    node.set("there is room", 10).expect("a write");
    let keys = node.keys();
    assert_eq!(node.restart().keys(), keys);
}

#[test]
fn a_node_without_room_to_start_reports_that_and_can_be_stopped() {
    let mut node = Node::new(settings(), Folder::default(), 1);
    node.refuses = |op| match op {
        DiskOp::Create { file: FileName::Segment(_), .. } => Some(DiskError::Full),
        _ => None,
    };
    node.settle();
    let status = node.engine.status();
    assert_eq!(status.standing, Standing::Opening);
    assert!(status.trouble.is_some_and(|trouble| trouble.contains("no room on the disk")));
    node.ask(Request::Get { key: "k".into(), read: crate::io::Read::Linearizable });
    node.advance(Duration::from_secs(2));
    let Some(Answer::Read(Err(refused))) = node.answers.pop() else { panic!("{:?}", node.answers) };
    assert!(refused.to_string().contains("no room on the disk"), "{refused}");
    node.ask(Request::Stop);
    assert_matches!(node.answers[..], [Answer::Stopped], "{:?}", node.answers);
}

/// A retry can take a long time. Meanwhile the rest of the last segment is reserved for the
/// protocol.
#[test]
fn a_disk_counts_as_full_during_a_retry() {
    let mut node = start(Folder::default(), 1);
    node.refuses = |op| matches!(op, DiskOp::Create { .. }).then_some(DiskError::Full);
    let refused = (0..2000).find_map(|n| node.set(&n.to_string(), 1000).err());
    assert_eq!(refused, Some(Error::Refused(Refusal::DiskFull)));
    // The retry is in progress.
    let due = node.engine.deadline().expect("a deadline").at;
    node.engine.turn(due + Duration::from_secs(2)).end().for_each(drop);
    assert!(node.engine.raft.store().is_full());
}

/// The same state is written again, although the superblock still names a snapshot of that index.
#[test]
fn a_corrupted_snapshot_is_written_again_once_there_is_room() {
    let mut node = start(Folder::default(), 1);
    node.set("a", 10).expect("a write");
    node.ask(Request::Snapshot);
    node.refuses = |op| {
        matches!(op, DiskOp::Create { file: FileName::Snapshot(_), .. }).then_some(DiskError::Full)
    };
    let snapshots =
        node.folder.files.iter_mut().filter(|(file, _)| matches!(file, FileName::Snapshot(_)));
    for (_, bytes) in snapshots {
        bytes[70] ^= 4;
    }
    node.advance(Duration::from_secs(20));
    assert!(node.events.iter().any(|event| matches!(event, Event::Rotten(_))));
    node.ops.retain(|op| !matches!(op, DiskOp::Read { len: 0, .. }));
    assert!(node.ops.len() < 100, "a disk that is full is left alone for a while");
    node.refuses = nothing;
    node.advance(Duration::from_secs(20));
    let node = node.restart();
    assert_eq!((node.halted.clone(), node.is_damaged(), node.keys()), (None, false, 1));
}

/// The preallocated segment leaves room for the next start.
#[test]
fn the_reserve_file_is_created_once_there_is_room() {
    let prepared = start(Folder::default(), 1);
    let mut node = Node::new(settings(), prepared.folder, 2);
    node.refuses = |op| match op {
        DiskOp::Create { size, .. } if *size == 20 << 10 => Some(DiskError::Full),
        _ => None,
    };
    node.settle();
    let has_reserve = |node: &Node| node.folder.files.values().any(|bytes| bytes.len() == 20 << 10);
    assert!(!has_reserve(&node));
    node.refuses = nothing;
    for n in 0..100 {
        node.set(&n.to_string(), 1000).expect("a write");
    }
    assert!(has_reserve(&node));
}

/// A full disk refuses at once, so retries need a pause.
#[test]
fn a_snapshot_without_room_is_repeated_after_a_pause() {
    let mut node = start(Folder::default(), 1);
    node.set("k", 10).expect("a write");
    node.refuses = |op| {
        matches!(op, DiskOp::Create { file: FileName::Snapshot(_), .. }).then_some(DiskError::Full)
    };
    let is_try = |op: &&DiskOp| matches!(op, DiskOp::Create { file: FileName::Snapshot(_), .. });
    for _ in 0..3 {
        node.ask_within(Duration::from_millis(9_500), Request::Snapshot);
    }
    for second in 1..10 {
        node.advance(Duration::from_secs(1));
        assert_eq!(node.ops.iter().filter(is_try).count(), second + 1);
    }
    node.advance(Duration::from_secs(1));
    assert_eq!(node.answers.len(), 3);
    for answer in node.answers.drain(..) {
        let Answer::Snapshot(Err(error)) = answer else { panic!("{answer:?}") };
        assert!(
            error.to_string().contains("there is no room for the snapshot on this node's disk"),
            "{error}"
        );
    }
    node.refuses = nothing;
    node.ask_within(Duration::from_millis(9_500), Request::Snapshot);
    node.advance(Duration::from_secs(1));
    assert_matches!(node.answers.pop(), Some(Answer::Snapshot(Ok(_))));
}

/// A disk that finishes one batch of operations in each turn would need 16 turns for the next
/// segment, and the log needs 4.
#[test]
fn the_next_segment_keeps_pace_with_large_writes() {
    let mut settings = Settings { compact_every: 16 << 20, ..settings() };
    settings.limits = crate::config::Limits::default();
    let mut node = Node::start(settings, Folder::default(), 1);
    let value = bytes::Bytes::from(alloc::vec![1; 1_000_000]);
    let mut longest = 0;
    for ticket in 100..110 {
        let request = Request::Write(crate::types::Command::set("k", value.clone()));
        let budget = Duration::from_secs(1);
        node.inputs.push(crate::io::Input::Ask {
            ticket: crate::types::Ticket(ticket),
            request,
            budget,
        });
        let turns = (1..100).find(|_| {
            node.turn();
            node.answers.pop().is_some()
        });
        longest = longest.max(turns.expect("it is answered"));
    }
    // Two for a flush, and two to name a segment in both slots of the superblock.
    assert_eq!(longest, 4);
}

/// Flushes have to wait while a part is written, so a large segment is not written at once.
#[test]
fn a_large_segment_is_preallocated_in_parts_and_a_crash_meanwhile_is_harmless() {
    let large = || Settings { compact_every: 4 << 20, ..settings() };
    let size_of_last = |node: &Node| match node.folder.files.last_key_value() {
        Some((FileName::Segment(number), bytes)) => (*number, bytes.len()),
        other => panic!("{:?}", other.map(|(file, _)| file)),
    };
    let node = Node::start(large(), Folder::default(), 1);
    let created = node.ops.iter().filter_map(|op| match op {
        DiskOp::Create { file: FileName::Segment(_), size } => Some(*size),
        _ => None,
    });
    assert!(
        created.eq([1 << 20, 1 << 19, 256 << 10]),
        "the first is waited for; a reserve, and the spare in pieces"
    );
    assert_eq!(size_of_last(&node).1, 1 << 20, "it came to its size");
    for turns in 0..40 {
        let mut node = Node::new(large(), Folder::default(), 1);
        for _ in 0..turns {
            node.turn();
        }
        let mut node = Node::start(large(), node.folder, 2);
        assert_eq!(node.halted, None, "after {turns} turns");
        node.set("k", 10).expect("a write");
        assert_eq!(Node::start(large(), node.folder, 3).keys(), 1, "after {turns} turns");
    }
}

#[test]
fn a_preallocated_segment_is_completed_once_there_is_room() {
    let mut large = Settings { compact_every: 4 << 20, ..settings() };
    large.limits.max_value = 60_000;
    let mut node = Node::start(large, Folder::default(), 1);
    node.refuses = |op| match op {
        DiskOp::Write { file: FileName::Segment(_), at: 524_288, parts } if parts.len() == 64 => {
            Some(DiskError::Full)
        }
        _ => None,
    };
    let refused = (0..100).find_map(|n| node.set(&n.to_string(), 60_000).err());
    assert_eq!(refused, Some(Error::Refused(Refusal::DiskFull)));
    let sizes = |node: &Node| -> Vec<usize> {
        let segments =
            node.folder.files.iter().filter(|(file, _)| matches!(file, FileName::Segment(_)));
        segments.map(|(_, bytes)| bytes.len()).collect()
    };
    assert_eq!(
        sizes(&node),
        [1 << 19, 1 << 20],
        "a reserve, and what is written to: a snapshot has released the rest"
    );
    node.refuses = nothing;
    node.advance(Duration::from_secs(2));
    assert_eq!(sizes(&node), [1 << 19, 1 << 20, 1 << 20]);
    node.set("there is room", 10).expect("a write");
}

#[test]
fn an_idle_log_is_sealed_once_and_a_stopping_node_seals_its_log() {
    let mut node = start(Folder::default(), 1);
    node.advance(Duration::from_secs(2));
    node.ops.clear();
    node.set("k", 10).expect("a write");
    node.advance(Duration::from_secs(5));
    let syncs = |node: &Node| {
        node.ops
            .iter()
            .filter(|op| matches!(op, DiskOp::Sync { file: FileName::Segment(_) }))
            .count()
    };
    assert_eq!(syncs(&node), 2, "the write, and one seal");
    node.ops.clear();
    node.set("k", 10).expect("a write");
    node.ask(Request::Stop);
    assert_matches!(node.answers.pop(), Some(Answer::Stopped));
    assert_eq!(syncs(&node), 2, "the write, and one seal");
    assert_eq!(node.restart().keys(), 1);
}

#[test]
fn a_directory_of_another_node_is_refused_by_name() {
    let node = start(Folder::of("n2", crate::types::Incarnation(4), []), 1);
    let Some(Fault::Storage(StorageFault::OtherNode { ours, theirs })) = node.halted else {
        panic!("{:?}", node.halted)
    };
    assert_eq!((ours.as_str(), theirs.as_str()), ("n1", "n2"));
}

#[test]
fn a_torn_write_loses_no_durable_entry() {
    let mut node = start(Folder::default(), 1);
    for n in 0..3 {
        node.set(&n.to_string(), 10).expect("a write");
    }
    let mut folder = node.folder;
    let (_, wal) = folder
        .files
        .iter_mut()
        .rfind(|(file, bytes)| {
            matches!(file, FileName::Segment(_)) && bytes.iter().any(|byte| *byte != 0)
        })
        .expect("a segment");
    let end = wal.iter().rposition(|byte| *byte != 0).expect("something").next_multiple_of(4096);
    wal[end..end + 3000].fill(0xa5);
    let node = start(folder, 2);
    assert_eq!((node.halted.clone(), node.engine.status().keys), (None, 3));
}

/// Changes one bit at many positions of each file while the node runs. The node repairs the file,
/// and a restart finds all data.
#[test]
fn corruption_is_repaired_while_a_node_runs() {
    let mut before = start(Folder::default(), 1);
    before.set("a", 10).expect("a write");
    before.ask(Request::Snapshot);
    before.set("b", 3000).expect("a write");
    before.advance(Duration::from_secs(3));
    let files: Vec<(FileName, usize)> =
        before.folder.files.iter().map(|(file, bytes)| (*file, bytes.len())).collect();
    for (file, len) in files {
        for at in (0..len).step_by(97) {
            let mut node = start(before.folder.clone(), 2);
            // The first pass of the scrub has not begun.
            node.advance(Duration::from_millis(900));
            let Some(bytes) = node.folder.files.get_mut(&file) else { continue };
            bytes[at] ^= 4;
            node.advance(Duration::from_secs(20));
            node.set("c", 10).expect("a write");
            let aside = node.folder.aside.len();
            let healed =
                node.events.iter().filter(|event| matches!(event, Event::Rotten(_))).count();
            let told: Vec<String> = node
                .events
                .iter()
                .filter_map(|event| match event {
                    Event::Rotten(damage) => Some(damage.to_string()),
                    _ => None,
                })
                .collect();
            // The superblock is repaired in place.
            assert_eq!(
                aside,
                if file == FileName::Superblock { 0 } else { healed },
                "{file} byte {at}: {told:#?}"
            );
            let node = node.restart();
            assert_eq!((node.halted.clone(), node.keys()), (None, 3), "{file} byte {at}");
        }
    }
}

/// The header of a segment counts towards its size as well.
#[test]
fn no_flush_exceeds_its_segment() {
    for size in (3000..13_000).step_by(313) {
        let mut node = start(Folder::default(), 1);
        for n in 0..12 {
            node.set(&n.to_string(), size).expect("a write");
        }
        let sizes: Vec<usize> = node.folder.files.values().map(Vec::len).collect();
        let made = node.ops.iter().filter_map(|op| match op {
            DiskOp::Create { file: FileName::Segment(number), size } => Some((*number, *size)),
            _ => None,
        });
        for (number, made) in made {
            if let Some(bytes) = node.folder.files.get(&FileName::Segment(number)) {
                assert_eq!(bytes.len() as u64, made, "values of {size} bytes: {sizes:?}");
            }
        }
        assert_eq!(node.restart().keys(), 12, "values of {size} bytes");
    }
}

#[test]
fn a_node_restarts_on_a_full_disk() {
    let mut node = start(Folder::default(), 1);
    node.set("k", 10).expect("a write");
    let bytes = |folder: &Folder| folder.files.values().map(Vec::len).sum::<usize>();
    let room = bytes(&node.folder);
    for run in 2..10 {
        // The room is as large as at the first start.
        let mut next = Node::new(settings(), node.folder, run);
        for _ in 0..60 {
            let is_full = bytes(&next.folder) + (20 << 10) > room;
            next.refuses = |op| match op {
                DiskOp::Create { size, .. } if *size > 20 << 10 => Some(DiskError::Full),
                _ => None,
            };
            if is_full {
                next.refuses = |op| matches!(op, DiskOp::Create { .. }).then_some(DiskError::Full);
            }
            next.turn();
        }
        assert_eq!((next.keys(), next.halted.clone()), (1, None), "life {run}");
        node = next;
    }
}

#[test]
fn the_scrub_begins_a_pass_once_a_minute_and_never_rests_within_one() {
    let reads = |keys: usize| {
        let mut node = start(Folder::default(), 1);
        for key in 0..keys {
            node.set(&key.to_string(), 4000).expect("a write");
        }
        node.ops.clear();
        node.advance(Duration::from_secs(180));
        let reads = node.ops.iter().filter_map(|op| match op {
            DiskOp::Read { file, len: 1.., .. } => Some(*file),
            _ => None,
        });
        (reads.clone().filter(|file| *file == FileName::Superblock).count(), reads.count())
    };
    let (small, large) = (reads(1), reads(40));
    assert_eq!((small.0, large.0), (3, 3));
    assert!(small.1 <= 9 && large.1 > small.1, "{small:?} {large:?}");
}

/// Returns in how many of the next seconds the node asks for a read, and in how many it reads
/// bytes.
fn seconds_with_reads(node: &mut Node, seconds: usize) -> (usize, usize) {
    let mut counts = (0, 0);
    for _ in 0..seconds {
        node.ops.clear();
        node.advance(Duration::from_secs(1));
        let longest = node
            .ops
            .iter()
            .filter_map(|op| if let DiskOp::Read { len, .. } = op { Some(*len) } else { None })
            .max();
        counts.0 += usize::from(longest.is_some());
        counts.1 += usize::from(longest.is_some_and(|len| len > 0));
    }
    counts
}

/// The host notices removed files at a read.
#[test]
fn a_node_asks_for_a_read_in_every_second_while_its_scrub_rests() {
    let mut node = start(Folder::default(), 1);
    node.set("a", 10).expect("a write");
    // Each pass reads the superblock and one segment.
    assert_eq!(seconds_with_reads(&mut node, 180), (180, 6));
}

#[test]
fn a_node_asks_for_a_read_in_every_second_during_a_repair() {
    let mut node = start(Folder::default(), 1);
    node.set("a", 10).expect("a write");
    node.ask(Request::Snapshot);
    let snapshot =
        node.folder.files.iter_mut().find(|(file, _)| matches!(file, FileName::Snapshot(_)));
    snapshot.expect("a snapshot").1[30] ^= 4;
    node.refuses = |op| matches!(op, DiskOp::Create { .. }).then_some(DiskError::Full);
    node.advance(Duration::from_secs(10));
    assert!(node.engine.raft.store().is_repairing());
    assert_eq!(seconds_with_reads(&mut node, 180), (180, 0));

    node.refuses = nothing;
    node.advance(Duration::from_secs(70));
    assert_eq!((node.engine.raft.store().is_repairing(), node.folder.aside.len()), (false, 1));
}
