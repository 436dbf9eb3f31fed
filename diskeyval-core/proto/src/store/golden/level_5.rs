//! Files with dates, a window, a read and a deleted range: the superblock has format 5, and the
//! snapshot stream version 5.

use super::level_2::{batch, check_directory, checked_backup, state};
use super::*;
use crate::types::{Calendar, Date, KeyRange, Op, Timestamp};

pub(super) const SUPERBLOCK: &str = "level-5-superblock";
pub(super) const SEGMENT: &str = "level-5-wal-0000000000000001";
pub(super) const BACKUP: &str = "level-5-backup";

const EPOCH: u64 = 1_800_000_000_000;

fn log() -> Vec<Payload> {
    let calendar = Calendar { epoch: EPOCH.cast_signed(), doubt: 20 };
    let later = [
        Payload::Date(Date { time: 3000, aged: 0, calendar }),
        batch(
            5,
            3000,
            [
                Op::add("rate", 1).within(0..=9).expires(Duration::from_secs(60)),
                Op::set("token", "t").expires(Timestamp::from_millis(EPOCH + 90_000)),
                Op::delete_range(KeyRange::prefix("k")),
                Op::delete_range(KeyRange::feed("feed/")),
                Op::get("n"),
                Op::now(),
            ],
        ),
        Payload::Date(Date { time: 5000, aged: 2000, calendar }),
    ];
    level_2::log().into_iter().chain(later).collect()
}

#[test]
fn a_directory_with_dates_is_still_written_and_read() {
    check_directory(SUPERBLOCK, SEGMENT, log());
}

#[test]
fn a_backup_with_dates_is_still_written_and_read() {
    let backup = checked_backup(BACKUP, log());
    let view = backup.view();
    assert!(view.get(b"k").is_none());
    let left = |key: &[u8]| view.expires_in(key).map(|left| left.as_secs());
    // The key `l` has a lease, which does not age.
    assert_eq!([left(b"rate"), left(b"token"), left(b"l")], [Some(58), Some(85), Some(8)]);
    assert_eq!(backup.into_snapshot().machine.hash(), state(log()).machine.hash());
}
