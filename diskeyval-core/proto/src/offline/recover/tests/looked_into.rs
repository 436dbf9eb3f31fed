//! Examining a directory reports the same damage that its node would find.

use super::*;

fn described(folder: &Folder) -> crate::offline::Description {
    let files = folder.files.iter().map(|(file, bytes)| (*file, Bytes::copy_from_slice(bytes)));
    crate::offline::describe(&files.collect::<Vec<_>>())
}

/// Intact records that no node can have written count as damage here, too.
#[test]
fn an_examination_finds_the_same_damage_as_a_node() {
    assert_eq!(described(&directory(None)).fault, None);
    let at = |index| Record::Entry {
        index: Index(index),
        bytes: Entry::new(Term(1), Payload::Noop).bytes,
    };
    let no_entry = Record::Entry { index: Index(LAST + 1), bytes: Bytes::from_static(b"none") };
    let another =
        Entry::new(Term(1), Payload::Genesis(Genesis { cluster: ClusterId(8), ..genesis() })).bytes;
    for wrong in [
        at(LAST + 2),
        Record::Truncate { behind: Index(LAST + 1) },
        no_entry,
        entry(LAST + 1, 2),
        Record::Entry { index: Index(LAST + 1), bytes: another },
        Record::Ballot { term: Term(u64::MAX), vote: None },
    ] {
        let mut folder = directory(None);
        let mut store = folder.open(origin(), Duration::MAX);
        keep(&mut folder, &mut store, [wrong.clone()]);
        let described = described(&folder);
        assert!(described.damage().is_some(), "{wrong:?}: {:?}", described.fault);
        assert!(start(&mut folder, usize::MAX).is_none(), "{wrong:?} keeps no node out");
    }
}

/// If a directory was recovered in part, the snapshot from which the node will start is examined,
/// too.
#[test]
fn the_recovered_snapshot_is_examined_before_the_next_start() {
    let is_void = |folder: &Folder| {
        recover(&mut folder.clone(), usize::MAX)
            .0
            .is_err_and(|why| why.to_string().contains("given up before"))
    };
    let half = |most| {
        let mut folder = directory(None);
        recover(&mut folder, most).0.is_ok().then_some(folder).filter(is_void)
    };
    let mut folder = (0..100).find_map(half).expect("one that is half done");
    let description = described(&folder);
    assert_eq!(description.fault, None);
    assert!(
        description.lines.iter().any(|(_, line)| line.contains("18 keys")),
        "{:?}",
        description.lines
    );
    let is_snapshot = |file: &&FileName| matches!(file, FileName::Snapshot(_));
    let snapshot = *folder.files.keys().find(is_snapshot).expect("a snapshot");
    folder.files.get_mut(&snapshot).expect("just seen")[300] ^= 1;
    assert_eq!(described(&folder).damage().map(|damage| damage.file), Some(snapshot));
}
