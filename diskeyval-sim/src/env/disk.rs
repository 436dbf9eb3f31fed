//! A simulated disk. It carries out one operation after the other, with a delay. A crash loses what
//! was not synced, or any part of it.
//!
//! Each file has a medium and a cache ([`file`]). [`harm`] damages the medium.

pub(crate) mod file;
mod harm;

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use diskeyval_core::{DiskDone, DiskError, DiskOp, FileName, OpId};

use crate::schedule::choice::Choices;
use crate::schedule::plan::Sectors;
use crate::trace::observe::Time;
use file::{File, Luck};
pub(crate) use harm::Harm;

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Disk {
    pub(crate) files: BTreeMap<FileName, File>,
    queue: VecDeque<Job>,
    /// No operation completes before this time.
    stalled_until: Time,
    /// Added to the latency of each operation.
    slower: Duration,
    trouble: Trouble,
    /// The most bytes that all files can take.
    size: Option<u64>,
    /// Where the last flushes of the log are, the most recent first.
    flushes: VecDeque<Extent>,
    /// The medium was damaged.
    is_damaged: bool,
    /// A whole file was lost, or replaced by another node's.
    is_robbed: bool,
    /// A copy of all files, to be restored later.
    copy: Option<BTreeMap<FileName, File>>,
}

#[derive(Clone, Debug, Hash)]
struct Job {
    due: Time,
    op: OpId,
    what: DiskOp,
}

/// A part of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Extent {
    file: FileName,
    from: u64,
    to: u64,
}

/// The faults that are waiting to happen.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Trouble {
    /// There is no space for new files.
    full: bool,
    sync_fails: bool,
    write_fails: bool,
    read: Option<BadRead>,
    /// What the next power cut keeps, if that is not drawn.
    survives: Option<Luck>,
}

#[derive(Clone, Copy, Debug, Hash)]
enum BadRead {
    Fails,
    ComesShort,
}

/// The result of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Completed {
    pub(crate) op: OpId,
    pub(crate) what: DiskOp,
    pub(crate) result: Result<DiskDone, DiskError>,
    /// The operation failed, and not for lack of space.
    pub(crate) is_wrong: bool,
}

/// The result of a crash: how many sectors were not synced, and how many of them survived.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Survived {
    pub(crate) pending: usize,
    pub(crate) kept: usize,
}

impl Disk {
    /// Queues an operation after all earlier ones. Returns when it will complete.
    pub(crate) fn ask(&mut self, now: Time, takes: Duration, op: OpId, what: DiskOp) -> Time {
        let last = self.queue.back().map_or(now, |job| job.due.max(now));
        let due = (last + takes + self.slower).max(self.stalled_until);
        self.queue.push_back(Job { due, op, what });
        due
    }

    /// Carries out all operations that are due. Returns their results.
    pub(crate) fn complete(&mut self, now: Time, chance: &mut Choices<'_>) -> Vec<Completed> {
        let mut completed = Vec::new();
        while let Some(Job { op, what, .. }) = self.queue.pop_front_if(|job| job.due <= now) {
            let mut is_wrong = false;
            let result = self.carry_out(&what, &mut is_wrong, chance);
            completed.push(Completed { op, what, result, is_wrong });
        }
        completed
    }

    /// Carries out an operation at once, and without a fault.
    pub(crate) fn perform(&mut self, what: &DiskOp) -> Result<DiskDone, DiskError> {
        self.carry_out(what, &mut false, &mut Choices::from_bytes(&[]))
    }

    fn carry_out(
        &mut self,
        what: &DiskOp,
        is_wrong: &mut bool,
        chance: &mut Choices<'_>,
    ) -> Result<DiskDone, DiskError> {
        let mut fail = || {
            *is_wrong = true;
            DiskError::Failed("input/output error".into())
        };
        match what {
            _ if self.size.is_some_and(|size| self.outgrows(size, what)) => {
                return Err(DiskError::Full);
            }
            DiskOp::List => {
                let mut listed: Vec<_> =
                    self.files.iter().map(|(name, file)| (*name, file.size())).collect();
                let first = chance.place(listed.len().max(1));
                listed.rotate_left(first);
                return Ok(DiskDone::Listed(listed));
            }
            DiskOp::Create { file, .. } if self.files.contains_key(file) => {
                // The engine never creates a file that exists. If it did, it would get this error
                // and would halt.
                return Err(DiskError::Failed(format!("{file} is there already")));
            }
            DiskOp::Create { file, size } => {
                let fails = core::mem::take(&mut self.trouble.write_fails);
                if fails || self.trouble.full {
                    // The file may exist with any part of its size.
                    if chance.chance(1, 2) {
                        self.files.insert(*file, File::new(chance.below(size + 1)));
                    }
                    return Err(if fails { fail() } else { DiskError::Full });
                }
                self.files.insert(*file, File::new(*size));
            }
            DiskOp::Write { file, at, parts } => {
                let fails = core::mem::take(&mut self.trouble.write_fails);
                let file = self.files.get_mut(file).ok_or(DiskError::Missing)?;
                if fails {
                    let first = chance.place(parts.len());
                    file.write(*at, &parts[..first]);
                    return Err(fail());
                }
                let len: usize = parts.iter().map(Bytes::len).sum();
                if self.trouble.full && at + len as u64 > file.size() {
                    file.write(*at, &parts[..chance.place(parts.len() + 1)]);
                    return Err(DiskError::Full);
                }
                file.write(*at, parts);
            }
            DiskOp::Sync { file: name } => {
                let file = self.files.get_mut(name).ok_or(DiskError::Missing)?;
                if core::mem::take(&mut self.trouble.sync_fails) {
                    file.fail_sync(Luck::draw(chance, file.pending()), chance);
                    return Err(fail());
                }
                if let (FileName::Segment(_), Some((from, to))) = (name, file.sync()) {
                    self.flushes.truncate(1);
                    self.flushes.push_front(Extent { file: *name, from, to });
                }
            }
            DiskOp::Read { file, at, len } => {
                let file = self.files.get(file).ok_or(DiskError::Missing)?;
                let mut bytes = file.read(*at, *len);
                match self.trouble.read.take() {
                    Some(BadRead::Fails) => return Err(fail()),
                    Some(BadRead::ComesShort) if !bytes.is_empty() => {
                        *is_wrong = true;
                        bytes.truncate(chance.place(bytes.len()));
                    }
                    Some(BadRead::ComesShort) | None => {}
                }
                return Ok(DiskDone::Read(Bytes::from(bytes)));
            }
            DiskOp::Remove { file } | DiskOp::SetAside { file, .. } => {
                if core::mem::take(&mut self.trouble.write_fails) {
                    return Err(fail());
                }
                self.files.remove(file);
            }
        }
        Ok(DiskDone::Done)
    }

    /// Returns whether an operation would let the files grow beyond a size.
    fn outgrows(&self, size: u64, what: &DiskOp) -> bool {
        let growth = match what {
            DiskOp::Create { size, .. } => *size,
            DiskOp::Write { file, at, parts } => {
                let end = at + parts.iter().map(|part| part.len() as u64).sum::<u64>();
                self.files.get(file).map_or_default(|file| end.saturating_sub(file.size()))
            }
            _ => 0,
        };
        growth > 0 && self.files.values().map(File::size).sum::<u64>() + growth > size
    }

    /// Ends the process, and with `power` the machine. Operations that are still queued are lost.
    /// The one in progress is done, not done, or done in part.
    pub(crate) fn crash(&mut self, now: Time, power: bool, chance: &mut Choices<'_>) -> Survived {
        self.complete(now, chance);
        if let Some(job) = self.queue.pop_front() {
            self.interrupt(job.what, chance);
        }
        self.queue.clear();
        let pending = self.pending();
        if !power {
            // Written data stays in the cache of the machine, where the next process finds it,
            // although it is not durable.
            return Survived { pending, kept: pending };
        }
        let mut luck = self.trouble.survives.take().unwrap_or_else(|| Luck::draw(chance, pending));
        let kept = self.files.values_mut().map(|file| file.lose_power(&mut luck, chance)).sum();
        Survived { pending, kept }
    }

    fn interrupt(&mut self, what: DiskOp, chance: &mut Choices<'_>) {
        match what {
            DiskOp::List | DiskOp::Read { .. } => {}
            DiskOp::Create { file, size } => {
                if !self.trouble.full && !self.files.contains_key(&file) {
                    match chance.below(3) {
                        0 => {}
                        1 => drop(self.files.insert(file, File::new(0))),
                        _ => drop(self.files.insert(file, File::new(size))),
                    }
                }
            }
            DiskOp::Write { file, at, parts } => {
                let first = chance.place(parts.len() + 1);
                if let Some(file) = self.files.get_mut(&file) {
                    file.write(at, &parts[..first]);
                }
            }
            // What it would have synced stays pending, and survives or not like everything that is
            // pending.
            DiskOp::Sync { .. } => {}
            DiskOp::Remove { file } | DiskOp::SetAside { file, .. } => {
                if chance.chance(1, 2) {
                    self.files.remove(&file);
                }
            }
        }
    }

    /// Returns the number of sectors that are not synced and may survive a crash.
    fn pending(&self) -> usize {
        self.files.values().map(File::pending).sum()
    }

    /// Replaces it by a new, empty disk.
    pub(crate) fn wipe(&mut self) {
        *self = Disk { stalled_until: self.stalled_until, slower: self.slower, ..Disk::default() };
    }

    /// Returns the highest format of a slot of the superblock, as a process would read it; 0 if
    /// there is none.
    pub(crate) fn superblock_format(&self) -> u16 {
        let Some(file) = self.files.get(&FileName::Superblock) else { return 0 };
        let format = |at: u64| match file.read(at, 10)[..] {
            [b'd', b'k', b'v', b's', b'u', b'p', b'e', b'r', low, high] => {
                u16::from_le_bytes([low, high])
            }
            _ => 0,
        };
        format(0).max(format(4096))
    }

    pub(crate) fn has_files(&self) -> bool {
        !self.files.is_empty()
    }

    /// Returns the superblock, as a process would read it.
    pub(crate) fn superblock(&self) -> Option<Vec<u8>> {
        Some(self.files.get(&FileName::Superblock)?.read(0, 8192))
    }

    /// Forgets all damage: its node has quarantined the damaged files.
    pub(crate) fn forget_damage(&mut self) {
        (self.is_damaged, self.is_robbed) = (false, false);
        self.flushes.clear();
    }

    // Faults.

    pub(crate) fn stall(&mut self, until: Time) {
        self.stalled_until = until;
        for job in &mut self.queue {
            job.due = job.due.max(until);
        }
    }

    pub(crate) fn stalled_until(&self) -> Time {
        self.stalled_until
    }

    /// Returns whether records may have to wait: for an operation, or for room.
    pub(crate) fn is_slow(&self, now: Time) -> bool {
        now <= self.stalled_until && self.stalled_until > Time(0)
            || !self.slower.is_zero()
            || self.is_full()
            || self.size.is_some()
    }

    pub(crate) fn set_slower(&mut self, slower: Duration) {
        self.slower = slower;
    }

    pub(crate) fn set_size(&mut self, size: u64) {
        self.size = Some(size);
    }

    pub(crate) fn is_full(&self) -> bool {
        self.trouble.full
    }

    /// Makes the disk full, so that there is no space for new files, or ends that.
    pub(crate) fn set_full(&mut self, full: bool) {
        self.trouble.full = full;
    }

    /// Chooses which unsynced sectors the next power cut keeps: none, all, the first, or all but
    /// the first.
    pub(crate) fn choose_what_survives(&mut self, keeps: Sectors) {
        self.trouble.survives = Some(match keeps {
            Sectors::Any => return,
            Sectors::None => Luck::None,
            Sectors::All => Luck::All,
            Sectors::First => Luck::First(1),
            Sectors::Rest => Luck::Last(1),
        });
    }

    /// Returns whether it completes an operation at this time.
    pub(crate) fn completes_at(&self, at: Time) -> bool {
        self.queue.iter().any(|job| job.due == at)
    }

    /// Returns whether a power cut could lose data that was written.
    pub(crate) fn has_unsynced_data(&self) -> bool {
        self.pending() > 0 || self.queue.iter().any(|job| matches!(job.what, DiskOp::Write { .. }))
    }

    pub(crate) fn fail_next_sync(&mut self) {
        self.trouble.sync_fails = true;
    }

    pub(crate) fn fail_next_write(&mut self) {
        self.trouble.write_fails = true;
    }

    /// Makes the next read fail, or return fewer bytes than there are.
    pub(crate) fn fail_next_read(&mut self, short: bool) {
        self.trouble.read = Some(if short { BadRead::ComesShort } else { BadRead::Fails });
    }

    /// Ends all faults. Waiting operations complete now.
    pub(crate) fn heal(&mut self, now: Time) {
        self.slower = Duration::ZERO;
        self.stalled_until = now;
        self.trouble = Trouble::default();
        for job in &mut self.queue {
            job.due = job.due.min(now);
        }
    }
}

/// Describes an operation, for the trace.
pub(crate) fn describe(what: &DiskOp) -> String {
    match what {
        DiskOp::List => "list its files".into(),
        DiskOp::Create { file, size } => format!("create {file} of {size} bytes"),
        DiskOp::Write { file, at, parts } => {
            let size: usize = parts.iter().map(bytes::Bytes::len).sum();
            format!("write {size} bytes at {at} of {file}")
        }
        DiskOp::Sync { file } => format!("sync {file}"),
        DiskOp::Read { file, at, len } => format!("read {len} bytes at {at} of {file}"),
        DiskOp::Remove { file } => format!("remove {file}"),
        DiskOp::SetAside { file, under } => format!("quarantine {file} as number {under}"),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    const LOG: FileName = FileName::Segment(1);

    struct Bench {
        disk: Disk,
        chance: Choices<'static>,
        ops: u64,
    }

    impl Bench {
        fn new(seed: u64) -> Bench {
            Bench { disk: Disk::default(), chance: Choices::from_seed(seed), ops: 0 }
        }

        fn ask(&mut self, now: u64, takes: u64, what: DiskOp) -> Time {
            self.ops += 1;
            self.disk.ask(Time(now), Duration::from_nanos(takes), OpId(self.ops), what)
        }

        /// Queues an operation and waits for its result.
        fn call(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
            self.ask(0, 0, what);
            self.disk.complete(Time(u64::MAX), &mut self.chance).pop().expect("it is done").result
        }

        fn write(&mut self, at: u64, text: &'static str) {
            assert_eq!(self.call(write(at, text)), Ok(DiskDone::Done));
        }

        fn read(&mut self, len: usize) -> Vec<u8> {
            match self.call(DiskOp::Read { file: LOG, at: 0, len }) {
                Ok(DiskDone::Read(bytes)) => bytes.to_vec(),
                other => panic!("{other:?}"),
            }
        }

        fn crash(&mut self, power: bool) -> Survived {
            self.disk.crash(Time(0), power, &mut self.chance)
        }
    }

    fn create() -> DiskOp {
        DiskOp::Create { file: LOG, size: 8192 }
    }

    fn write(at: u64, text: &'static str) -> DiskOp {
        DiskOp::Write { file: LOG, at, parts: vec![Bytes::from_static(text.as_bytes())] }
    }

    const SYNC: DiskOp = DiskOp::Sync { file: LOG };

    #[test]
    fn operations_are_carried_out_in_order() {
        let mut bench = Bench::new(0);
        assert_eq!(bench.ask(0, 50, create()), Time(50));
        assert_eq!(bench.ask(0, 5, write(0, "a")), Time(55));
        assert_eq!(bench.ask(0, 20, SYNC), Time(75));
        let done = |bench: &mut Bench, now| {
            let completed = bench.disk.complete(Time(now), &mut bench.chance);
            completed.iter().map(|completed| completed.op.0).collect::<Vec<_>>()
        };
        assert!(done(&mut bench, 49).is_empty());
        assert_eq!(done(&mut bench, 60), [1, 2]);
        bench.disk.stall(Time(500));
        assert!(done(&mut bench, 499).is_empty());
        bench.disk.heal(Time(300));
        assert_eq!(done(&mut bench, 300), [3]);
        assert_eq!(
            bench.ask(400, 7, DiskOp::List),
            Time(407),
            "time goes on while nothing is asked"
        );
    }

    #[test]
    fn synced_data_survives_and_unsynced_data_may() {
        let mut outcomes = std::collections::BTreeSet::new();
        for seed in 0..100 {
            let mut bench = Bench::new(seed);
            bench.call(create()).expect("there is room");
            bench.write(0, "a");
            bench.call(SYNC).expect("it syncs");
            bench.write(1, "b");
            bench.write(4096, "c");
            assert_eq!(bench.crash(true).pending, 2);
            let found = bench.read(8192);
            assert_eq!(found[0], b'a');
            outcomes.insert((found[1], found[4096]));
        }
        let all = [(0, 0), (0, b'c'), (b'b', 0), (b'b', b'c')];
        assert_eq!(outcomes, all.into());
    }

    #[test]
    fn writes_of_a_killed_process_are_readable_until_a_power_loss() {
        let mut lost = 0;
        for seed in 0..50 {
            let mut bench = Bench::new(seed);
            bench.call(create()).expect("there is room");
            bench.write(0, "a");
            assert_eq!(bench.crash(false), Survived { pending: 1, kept: 1 });
            assert_eq!(bench.read(1), b"a");
            bench.crash(true);
            lost += usize::from(bench.read(1) == [0]);
        }
        assert!((10..40).contains(&lost), "{lost}");
    }

    #[test]
    fn an_operation_interrupted_by_a_crash_is_done_or_not() {
        let mut sizes = std::collections::BTreeSet::new();
        let mut removed = std::collections::BTreeSet::new();
        for seed in 0..50 {
            let mut bench = Bench::new(seed);
            bench.ask(0, 10, create());
            bench.ask(0, 10, DiskOp::Create { file: FileName::Superblock, size: 8192 });
            bench.crash(true);
            assert!(!bench.disk.files.contains_key(&FileName::Superblock), "it was not begun");
            sizes.insert(bench.disk.files.get(&LOG).map(File::size));
            let mut bench = Bench::new(seed);
            bench.call(create()).expect("there is room");
            bench.ask(0, 10, DiskOp::Remove { file: LOG });
            bench.crash(true);
            removed.insert(bench.disk.files.is_empty());
        }
        assert_eq!(sizes, [None, Some(0), Some(8192)].into());
        assert_eq!(removed, [false, true].into());
    }

    #[test]
    fn a_failure_is_reported_once_and_a_full_disk_is_no_failure() {
        let mut bench = Bench::new(1);
        bench.disk.set_full(true);
        assert_eq!(bench.call(create()), Err(DiskError::Full));
        bench.disk.set_full(false);
        bench.call(DiskOp::Remove { file: LOG }).expect("there or not");
        bench.call(create()).expect("there is room again");
        bench.write(0, "abc");
        bench.disk.fail_next_sync();
        assert_matches!(bench.call(SYNC), Err(DiskError::Failed(_)));
        assert_eq!(bench.read(3), b"abc");
        assert_eq!(bench.call(SYNC), Ok(DiskDone::Done));
        bench.disk.fail_next_read(true);
        assert!(bench.read(3).len() < 3);
        bench.disk.fail_next_read(false);
        assert!(bench.call(DiskOp::Read { file: LOG, at: 0, len: 3 }).is_err());
        bench.disk.fail_next_write();
        assert!(bench.call(write(0, "x")).is_err());
        assert_eq!(bench.read(3), b"abc");
        assert_eq!(
            bench.call(DiskOp::Sync { file: FileName::Snapshot(1) }),
            Err(DiskError::Missing)
        );
        assert_eq!(bench.call(DiskOp::Remove { file: FileName::Snapshot(1) }), Ok(DiskDone::Done));
        assert!(bench.call(create()).is_err(), "it is there");
    }

    #[test]
    fn data_is_lost_by_a_failed_sync_and_a_crash() {
        let mut found = std::collections::BTreeSet::new();
        for seed in 0..50 {
            let mut bench = Bench::new(seed);
            bench.call(create()).expect("there is room");
            bench.write(0, "a");
            bench.disk.fail_next_sync();
            bench.call(SYNC).expect_err("it fails");
            bench.call(SYNC).expect("a second one says that all is well");
            bench.crash(true);
            found.insert(bench.read(1)[0]);
        }
        assert_eq!(found, [0, b'a'].into());
    }
}
