//! Enumerates what a directory may look like after a crash during an operation.

use diskeyval_core::{DiskOp, FileName};

use super::directory::{Directory, Unit, join};
use crate::schedule::choice::Choices;

/// Up to this many units, every subset may survive; of more, only a sample is tried.
const ALL_OF: usize = 8;

/// The number of subsets in the sample.
const SAMPLE: usize = 64;

/// How an image was made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Crash {
    /// The operation during which the crash happened.
    pub(super) op: &'static str,
    /// How much of the operation was done.
    pub(super) how: How,
    /// What was left of everything that was not synced before.
    pub(super) rest: String,
}

/// How much of an operation was done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum How {
    Lost,
    Done,
    /// This many bytes of it.
    Torn(usize),
}

/// Returns the kind of an operation.
pub(super) fn kind(op: &DiskOp) -> &'static str {
    match op {
        DiskOp::List => "list",
        DiskOp::Create { file: FileName::Snapshot(_), .. } => "create a snapshot",
        DiskOp::Create { .. } => "create a segment",
        DiskOp::Write { file: FileName::Superblock, .. } => "write a slot",
        DiskOp::Write { file: FileName::Segment(_), .. } => "write a flush",
        DiskOp::Write { file: FileName::Snapshot(_), .. } => "write a chunk",
        DiskOp::Sync { .. } => "sync",
        DiskOp::Read { .. } => "read",
        DiskOp::Remove { .. } => "remove",
        DiskOp::SetAside { .. } => "set aside",
    }
}

/// Enumerates the possible states of a directory. With `few`, only the extremes of the unsynced
/// data are tried.
pub(super) fn crashes(
    before: &Directory,
    op: &DiskOp,
    seed: u64,
    few: bool,
    take: &mut dyn FnMut(Crash, Directory),
) {
    let crash = |how, rest: String| Crash { op: kind(op), how, rest };
    let mut left = |how, directory: &Directory, few: bool| {
        if !directory.units().is_empty() {
            // Data in the cache can be read, although a later power loss may still remove it.
            take(crash(how, "only the process has died".into()), directory.clone());
        }
        powers(directory, seed, few, &mut |rest, after| take(crash(how, rest), after));
    };
    let mut after = before.clone();
    // An operation that fails is like one that is lost.
    let done = after.perform(op).is_ok();
    match op {
        DiskOp::List | DiskOp::Read { .. } => return left(How::Lost, before, few),
        DiskOp::Write { file, at, parts } => {
            let bytes = join(parts);
            for len in [0, 1, 8, 512, bytes.len().saturating_sub(1)] {
                if len >= bytes.len() || !done {
                    continue;
                }
                let mut torn = before.clone();
                let first = vec![bytes.slice(..len)];
                let _ = torn.perform(&DiskOp::Write { file: *file, at: *at, parts: first });
                left(How::Torn(len), &torn, true);
            }
        }
        DiskOp::Create { file, size } if *size > 0 && done => {
            let mut torn = before.clone();
            let _ = torn.perform(&DiskOp::Create { file: *file, size: size / 2 });
            left(How::Torn(usize::try_from(size / 2).expect("small")), &torn, true);
            left(How::Lost, before, true);
        }
        DiskOp::Create { .. } | DiskOp::Remove { .. } | DiskOp::SetAside { .. } => {
            left(How::Lost, before, true);
        }
        // A power loss during a sync is like one after the write before it.
        DiskOp::Sync { .. } => {}
    }
    if done {
        left(How::Done, &after, few || matches!(op, DiskOp::Sync { .. }));
    }
}

/// Enumerates power losses: unsynced data is kept, lost, or kept in part.
fn powers(directory: &Directory, seed: u64, few: bool, take: &mut dyn FnMut(String, Directory)) {
    let units = directory.units();
    for mask in masks(units.len(), seed, few) {
        let survive = units.iter().zip(&mask).filter(|(_, lives)| **lives).map(|(unit, _)| unit);
        take(tell(&units, &mask), directory.with_units(survive));
    }
}

fn tell(units: &[Unit], mask: &[bool]) -> String {
    if units.is_empty() {
        return "nothing else was on its way".into();
    }
    if mask.iter().all(|lives| *lives) {
        return format!("all {} sectors are there", units.len());
    }
    let lives: Vec<String> =
        units.iter().zip(mask).filter(|(_, lives)| **lives).map(|(unit, _)| name(unit)).collect();
    match lives.len() {
        0 => format!("none of {} sectors is there", units.len()),
        count => format!("{count} of {} sectors are there: {}", units.len(), lives.join(", ")),
    }
}

fn name(unit: &Unit) -> String {
    match unit {
        Unit::MemberRole(file, size, bytes) if bytes.is_empty() => {
            format!("the size {size} of {file}")
        }
        Unit::MemberRole(file, at, bytes) => format!("{at}..{} of {file}", at + bytes.len() as u64),
        Unit::Entry(file) => format!("the name {file}"),
    }
}

/// Returns which units survive, as a list of subsets.
fn masks(units: usize, seed: u64, few: bool) -> Vec<Vec<bool>> {
    if units == 0 {
        return vec![Vec::new()];
    }
    if few {
        return vec![vec![false; units], vec![true; units]];
    }
    if units <= ALL_OF {
        return (0..1u32 << units)
            .map(|mask| (0..units).map(|unit| mask >> unit & 1 == 1).collect())
            .collect();
    }
    let mut chance = Choices::from_seed(seed);
    let mut masks = vec![vec![false; units], vec![true; units]];
    while masks.len() < SAMPLE {
        let some = chance.place(units + 1);
        let odds = chance.between(1, 7);
        masks.push(match chance.below(4) {
            // In the order in which they were written, and in reverse.
            0 => (0..units).map(|unit| unit < some).collect(),
            1 => (0..units).map(|unit| unit >= some).collect(),
            2 => (0..units).map(|unit| unit != some).collect(),
            _ => (0..units).map(|_| chance.chance(odds, 8)).collect(),
        });
    }
    masks
}
