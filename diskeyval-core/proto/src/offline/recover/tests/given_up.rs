//! Logs of which a part was truncated or replaced by a leader's snapshot before they were
//! corrupted.

use super::*;

/// One segment, so that no file is removed.
fn one_segment() -> (Folder, Storage) {
    let mut folder = Folder::default();
    let mut store = folder.open(Origin { segment_bytes: 1 << 20, ..origin() }, Duration::MAX);
    store.set_cluster(FORMER);
    (folder, store)
}

/// The log was replaced by a leader's snapshot, or its end was truncated after a conflict. The
/// corruption is in the part before that.
#[test]
fn corruption_in_a_replaced_part_of_the_log_loses_nothing() {
    let (mut folder, mut store) = one_segment();
    write(&mut folder, &mut store, 1..=5);
    keep_state(&mut folder, &mut store, EntryId::new(9, 1));
    keep(&mut folder, &mut store, [Record::Base { last: EntryId::new(9, 1) }]);
    write(&mut folder, &mut store, 10..=12);
    spoil(&mut folder, 5);
    let report = kept_of(&mut folder);
    assert_eq!((report.kept, report.seen), (Index(12), Index(12)));

    let (mut folder, mut store) = one_segment();
    write(&mut folder, &mut store, 1..=7);
    keep(&mut folder, &mut store, [Record::Truncate { behind: Index(5) }, entry(6, 2)]);
    keep(&mut folder, &mut store, [entry(7, 2), entry(8, 2), entry(9, 2)]);
    keep_state(&mut folder, &mut store, EntryId::new(8, 2));
    spoil(&mut folder, 7);
    let report = kept_of(&mut folder);
    assert_eq!((report.kept, report.seen), (Index(9), Index(9)));

    // The same, with entries after the corruption that were truncated, too.
    let (mut folder, mut store) = one_segment();
    write(&mut folder, &mut store, 1..=12);
    keep(&mut folder, &mut store, [Record::Truncate { behind: Index(5) }, entry(6, 2)]);
    keep(&mut folder, &mut store, [entry(7, 2), entry(8, 2), entry(9, 2)]);
    keep_state(&mut folder, &mut store, EntryId::new(8, 2));
    spoil(&mut folder, 11);
    let report = kept_of(&mut folder);
    assert_eq!((report.kept, report.seen), (Index(9), Index(9)));
}

/// A crash came after a leader's snapshot was durable, but before the log was marked as replaced,
/// and the log is corrupted up to the end of the snapshot. The rest of the log may have followed
/// another entry.
#[test]
fn entries_that_may_belong_to_another_log_are_not_recovered() {
    for (term, kept) in [(2, 10), (3, 9)] {
        let (mut folder, mut store) = one_segment();
        write(&mut folder, &mut store, 1..=8);
        keep(&mut folder, &mut store, [entry(9, term)]);
        keep(&mut folder, &mut store, [entry(10, term)]);
        keep_state(&mut folder, &mut store, EntryId::new(9, 2));
        spoil(&mut folder, 9);
        let report = kept_of(&mut folder);
        assert_eq!((report.kept, report.seen), (Index(kept), Index(10)), "in term {term}");
    }
}

/// Only entries at the end of the log, and those in the snapshot, count as lost.
#[test]
fn only_entries_at_the_end_count_as_lost() {
    let (mut folder, mut store) = one_segment();
    write(&mut folder, &mut store, 1..=14);
    keep(&mut folder, &mut store, [Record::Truncate { behind: Index(5) }]);
    keep_state(&mut folder, &mut store, EntryId::new(4, 1));
    let is_snapshot = |file: &&FileName| matches!(file, FileName::Snapshot(_));
    let snapshot = *folder.files.keys().find(is_snapshot).expect("a snapshot");
    folder.files.get_mut(&snapshot).expect("just seen")[300] ^= 1;
    let report = kept_of(&mut folder);
    assert_eq!((report.kept, report.seen), (Index(5), Index(5)));

    let (mut folder, mut store) = one_segment();
    write(&mut folder, &mut store, 1..=5);
    keep_state(&mut folder, &mut store, EntryId::new(9, 1));
    let snapshot = *folder.files.keys().find(is_snapshot).expect("a snapshot");
    folder.files.get_mut(&snapshot).expect("just seen")[300] ^= 1;
    let report = kept_of(&mut folder);
    assert_eq!((report.kept, report.seen), (Index(5), Index(9)));
}
