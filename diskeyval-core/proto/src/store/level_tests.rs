//! A directory has its new format before anything in it needs that: an older program would take it
//! for damaged.

use alloc::vec::Vec;
use core::time::Duration;

use super::folder::Folder;
use super::{Origin, Record};
use crate::io::DiskOp;
use crate::types::{EntryId, FileName, Incarnation, Index, Level};

const MARK: &[u8] = b"an entry of level 2";

fn origin() -> Origin {
    Origin::of("n1", Incarnation(1))
}

/// Returns the format of both slots of the superblock.
fn formats(folder: &Folder) -> [u8; 2] {
    let superblock = &folder.files[&FileName::Superblock];
    [superblock[8], superblock[4096 + 8]]
}

#[test]
fn an_entry_of_level_2_is_written_after_the_format() {
    let mut folder = Folder::default();
    let mut store = folder.open(origin(), Duration::MAX);
    let _ =
        store.record(|| Record::Entry { index: Index(1), bytes: b"an entry".as_slice().into() });
    folder.settle(&mut store);
    assert_eq!(formats(&folder), [1, 1]);
    store.require_format_for(Level::Two);
    let _ = store.record(|| Record::Entry { index: Index(2), bytes: MARK.into() });
    let mut is_written = false;
    loop {
        let ops = store.take_ops();
        if ops.is_empty() {
            break;
        }
        for (op, what) in ops {
            if let DiskOp::Write { parts, .. } = &what {
                let bytes: Vec<u8> = parts.concat();
                if bytes.windows(MARK.len()).any(|part| part == MARK) {
                    assert_eq!(formats(&folder), [2, 2]);
                    is_written = true;
                }
            }
            store.done(op, folder.perform(&what));
        }
    }
    assert!(is_written && store.durable().covers(&store.opened()));
    drop(store);
    folder.open(origin(), Duration::MAX);
    assert_eq!(formats(&folder), [2, 2], "the next start keeps it");
}

#[test]
fn a_state_of_level_2_is_written_after_the_format() {
    let mut folder = Folder::default();
    let mut store = folder.open(origin(), Duration::MAX);
    folder.settle(&mut store);
    store.require_format_for(Level::Two);
    store.begin_snapshot(EntryId::new(1, 1));
    assert_eq!(store.snapshot_room(), 0);
    folder.settle(&mut store);
    assert!(store.snapshot_room() > 0 && formats(&folder) == [2, 2]);
}
