//! Files with a patch, a note of events and a watched key: the superblock has format 3, and the
//! snapshot stream version 3.

use super::level_2::{batch, check_directory, checked_backup};
use super::*;
use crate::types::{Action, Condition, Expiry, Kept, Op, Patch};

pub(super) const SUPERBLOCK: &str = "level-3-superblock";
pub(super) const SEGMENT: &str = "level-3-wal-0000000000000001";
pub(super) const BACKUP: &str = "level-3-backup";

fn log() -> Vec<Payload> {
    let append = Action::Patch(Patch::new(b"v+", &[Kept { from: 0, to: 0, len: 1 }]), Expiry::Keep);
    let later = [
        batch(5, 3000, [Op::read_back(&[1, 0, 7][..]), Op::new("k", append)]),
        batch(
            6,
            3000,
            [Op::delete("n"), Op::set("w", "1").with_condition(Condition::AbsentSince(9))],
        ),
    ];
    level_2::log().into_iter().chain(later).collect()
}

#[test]
fn a_directory_with_a_patch_is_still_written_and_read() {
    check_directory(SUPERBLOCK, SEGMENT, log());
}

#[test]
fn a_backup_with_deletions_is_still_written_and_read() {
    let view = checked_backup(BACKUP, log()).view();
    let value = |key: &[u8]| view.get(key).map(|found| found.value.clone());
    assert_eq!((value(b"k"), value(b"w")), (Some("v+".into()), Some("1".into())));
    assert_eq!([9, 10].map(|since| view.is_absent_since(b"n", since)), [false, true]);
}
