use super::*;
use crate::types::Payload;

fn fold(base: EntryId, entries: &[EntryId]) -> Option<usize> {
    let mut fold = Fold::new(base, None);
    fold.begin_after(Index(entries[0].index.0 - 1));
    for entry in entries {
        let bytes = Entry::new(entry.term, Payload::Noop).bytes;
        fold.take_record(&Written::Entry { index: entry.index, bytes }).expect("the next one");
    }
    fold.take_entries_after_base().map(|entries| entries.len())
}

/// The segment that ended with the last entry of a leader's snapshot was removed. The entries after
/// it may belong to another log.
#[test]
fn entries_that_cannot_follow_a_snapshot_are_not_used() {
    let id = EntryId::new;
    let tail = [id(151, 2), id(152, 2)];
    assert_eq!(fold(id(150, 3), &tail), None, "of a term before that of the snapshot");
    assert_eq!(fold(id(150, 2), &tail), Some(2));
    assert_eq!(fold(id(151, 3), &tail), None, "the entry itself is there, and is another");
    assert_eq!(fold(id(151, 2), &tail), Some(1));
    assert_eq!(fold(id(152, 2), &tail), Some(0));
    assert_eq!(fold(id(153, 2), &tail), None);
}
