//! Files with dates, a window, a read and a deleted range: the superblock has format 5, and the
//! snapshot stream version 5.

use super::level_2::{batch, state, written};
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
    let folder = written(log());
    check_stored(SUPERBLOCK, &folder.files[&FileName::Superblock]);
    check_stored(SEGMENT, &folder.files[&FileName::Segment(1)]);

    let mut folder = Folder::default();
    folder.files.insert(FileName::Superblock, undump(&stored(SUPERBLOCK)));
    folder.files.insert(FileName::Segment(1), undump(&stored(SEGMENT)));
    let entries: Vec<Bytes> =
        log().into_iter().map(|payload| Entry::new(Term(1), payload).bytes).collect();
    assert_eq!(recall(&mut folder).0.entries, entries);
}

#[test]
fn a_backup_with_dates_is_still_written_and_read() {
    check_stored(BACKUP, &backup_of(state(log())));
    let mut reader = BackupReader::default();
    reader.push(&undump(&stored(BACKUP))).expect("a part of a backup");
    let backup = reader.finish().expect("a whole backup");
    let view = backup.view();
    assert!(view.get(b"k").is_none());
    let left = |key: &[u8]| view.expires_in(key).map(|left| left.as_secs());
    // The key `l` has a lease, which does not age.
    assert_eq!([left(b"rate"), left(b"token"), left(b"l")], [Some(58), Some(85), Some(8)]);
    assert_eq!(backup.into_snapshot().machine.hash(), state(log()).machine.hash());
}
