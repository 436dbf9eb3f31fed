//! Files with batches, a lease and keys that expire: the superblock has format 2, and the snapshot
//! stream version 2.

use super::*;
use crate::types::{Batch, Expect, LeaseAction, LeaseId, Level, Op, Operations};

pub(super) const SUPERBLOCK: &str = "level-2-superblock";
pub(super) const SEGMENT: &str = "level-2-wal-0000000000000001";
pub(super) const BACKUP: &str = "level-2-backup";

pub(super) fn batch(seq: u64, time: u64, operations: impl Into<Batch>) -> Payload {
    let operations = operations.into().into_operations().expect("no mistake");
    let operations = Operations { time, ..operations };
    Payload::Write(Write { session: 3, seq, floor: 1, content: Content::Batch(operations) })
}

pub(super) fn log() -> [Payload; 8] {
    [
        Payload::Genesis(genesis()),
        Payload::Noop,
        session(),
        batch(1, 1000, [Op::add("n", 5).within(0..=9), Op::set("k", "v").only_if(Expect::Absent)]),
        batch(
            2,
            1000,
            Batch::from([Op::delete("k").only_if(Expect::value("w")), Op::add("k", 1)])
                .independent(),
        ),
        batch(
            3,
            2000,
            [
                Op::lease(LeaseAction::Grant(Duration::from_secs(9))),
                Op::set("s", "1").expires(Duration::from_secs(5)),
            ],
        ),
        batch(4, 2000, [Op::check_none("l"), Op::set("l", "1").expires(LeaseId(6))]),
        Payload::Tick(3000),
    ]
}

/// Returns the files of a node with this log.
pub(super) fn written(log: impl IntoIterator<Item = Payload>) -> Folder {
    let mut folder = Folder::default();
    let mut store = folder.open(origin(), Duration::MAX);
    store.set_cluster(genesis().cluster);
    store.require_format_for(Level::Two);
    for (index, payload) in (1..).zip(log) {
        store.require_format_for(payload.level());
        let _ = store.record(|| entry(index, 1, payload));
    }
    folder.settle(&mut store);
    folder
}

/// Returns the state after this log.
pub(super) fn state(log: impl IntoIterator<Item = Payload>) -> Snapshot {
    let (mut machine, mut last) = (Machine::default(), 0);
    for payload in log {
        last += 1;
        machine.apply(Index(last), payload);
    }
    Snapshot {
        last: EntryId::new(last, 1),
        genesis: genesis(),
        configuration: EntryId::new(1, 1),
        machine,
    }
}

/// Checks that a log is still written as these stored files, and read from them.
pub(super) fn check_directory(superblock: &str, segment: &str, log: impl Into<Vec<Payload>>) {
    let log = log.into();
    let (files, mut folder) = (written(log.clone()).files, Folder::default());
    for (file, name) in [(FileName::Superblock, superblock), (FileName::Segment(1), segment)] {
        check_stored(name, &files[&file]);
        folder.files.insert(file, undump(&stored(name)));
    }
    let entries = log.into_iter().map(|payload| Entry::new(Term(1), payload).bytes);
    assert_eq!(recall(&mut folder).0.entries, Vec::from_iter(entries));
}

/// Checks that the state after a log is still written as this stored backup, and reads that.
pub(super) fn checked_backup(name: &str, log: impl Into<Vec<Payload>>) -> crate::Backup {
    check_stored(name, &backup_of(state(log.into())));
    let mut reader = BackupReader::default();
    reader.push(&undump(&stored(name))).expect("a part of a backup");
    reader.finish().expect("a whole backup")
}

#[test]
fn a_directory_with_a_batch_is_still_written_and_read() {
    check_directory(SUPERBLOCK, SEGMENT, log());
}

#[test]
fn a_backup_with_results_of_batches_is_still_written_and_read() {
    let backup = checked_backup(BACKUP, log());
    let view = backup.view();
    let value = |key: &[u8]| view.get(key).map(|found| found.value.clone());
    assert_eq!((value(b"n"), value(b"k")), (Some("5".into()), Some("v".into())));
    let ends = [b"n", b"s", b"l"].map(|key| view.expires_in(key));
    assert_eq!(ends, [None, Some(Duration::from_millis(4001)), Some(Duration::from_millis(8001))]);
    assert_eq!(backup.into_snapshot().machine.hash(), state(log()).machine.hash());
}
