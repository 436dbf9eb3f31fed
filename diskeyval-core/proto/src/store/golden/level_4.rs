//! Files with a count and appends: the superblock has format 4, and the snapshot stream version 4.
//! The log has no entry of level 3.

use super::level_2::{batch, check_directory, checked_backup};
use super::*;
use crate::types::{KeyRange, Op};

pub(super) const SUPERBLOCK: &str = "level-4-superblock";
pub(super) const SEGMENT: &str = "level-4-wal-0000000000000001";
pub(super) const BACKUP: &str = "level-4-backup";

fn log() -> Vec<Payload> {
    let expiring = Op::append("feed/", "b").expires(core::time::Duration::from_secs(60));
    let later = [
        batch(
            5,
            3000,
            [Op::check_count(KeyRange::prefix("feed/"), 0..=9), Op::append("feed/", "a"), expiring],
        ),
        batch(6, 3000, [Op::check_count(KeyRange::all(), 1..=u64::MAX), Op::delete("n")]),
    ];
    level_2::log().into_iter().chain(later).collect()
}

#[test]
fn a_directory_with_an_append_is_still_written_and_read() {
    check_directory(SUPERBLOCK, SEGMENT, log());
}

#[test]
fn a_backup_with_appended_keys_is_still_written_and_read() {
    let view = checked_backup(BACKUP, log()).view();
    let value = |key: &[u8]| view.get(key).map(|found| found.value.clone());
    assert_eq!(value(b"feed/00000000000000090000"), Some("a".into()));
    assert_eq!(value(b"feed/00000000000000090001"), Some("b".into()));
    assert_eq!([9, 10].map(|since| view.is_absent_since(b"n", since)), [false, true]);
}
