//! The cases. Each is a test of every adapter.

use std::assert_matches;
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

use diskeyval_core::{DiskDone, DiskError, DiskOp, FileName, NodeId, OpId};
use diskeyval_host::{DiskBackend, DiskReport};

use super::{Disk, Scripted};

/// A timeout that even a busy machine does not reach.
const LONG_TIMEOUT: Duration = Duration::from_secs(60);

const SEGMENT: FileName = FileName::Segment(1);

const DONE: Result<DiskDone, DiskError> = Ok(DiskDone::Done);

fn sync() -> DiskOp {
    DiskOp::Sync { file: SEGMENT }
}

fn write() -> DiskOp {
    DiskOp::Write { file: SEGMENT, at: 0, parts: Vec::new() }
}

fn start<D: Disk>(performer: impl DiskBackend) -> D {
    D::start(NodeId::new("n1").expect("a good name"), performer)
}

/// Queues operations, numbered from 1.
fn order(disk: &mut impl Disk, batch: impl IntoIterator<Item = DiskOp>) {
    disk.order((1..).map(OpId).zip(batch).collect());
}

/// Lets the disk work until a condition holds for the results so far.
fn until(disk: &mut impl Disk, mut holds: impl FnMut(&[DiskReport]) -> bool) -> Vec<DiskReport> {
    let (mut told, end) = (Vec::new(), Instant::now() + LONG_TIMEOUT);
    while !holds(&told) {
        assert!(Instant::now() < end, "waited for ages: {told:?}");
        told.append(&mut disk.turn());
    }
    told
}

pub fn operations_are_reported_in_order_and_a_write_with_its_sync<D: Disk>() {
    let (performer, begun, results) = Scripted::new();
    let mut disk: D = start(performer);
    order(&mut disk, [write(), sync(), DiskOp::List]);
    results.send(Err(DiskError::Full)).expect("heard");
    let mut seen = Vec::new();
    let told = until(&mut disk, |_| {
        seen.extend(begun.try_recv());
        seen.len() == 2
    });
    assert_eq!(seen, [write(), sync()]);
    assert!(told.is_empty() && disk.turn().is_empty(), "nothing is told before the sync");
    results.send(DONE).expect("heard");
    let told = until(&mut disk, |told| !told.is_empty());
    assert_eq!(told, [(OpId(1), Err(DiskError::Full)), (OpId(2), DONE)]);
    results.send(Ok(DiskDone::Listed(Vec::new()))).expect("heard");
    let told = until(&mut disk, |told| !told.is_empty());
    assert_eq!(told, [(OpId(3), Ok(DiskDone::Listed(Vec::new())))]);
    assert_eq!(begun.try_recv(), Ok(DiskOp::List));
}

pub fn queued_operations_are_finished_before_the_end<D: Disk>() {
    let (performer, begun, results) = Scripted::new();
    let mut disk: D = start(performer);
    order(&mut disk, [write(), sync(), DiskOp::List]);
    for _ in 0..3 {
        results.send(DONE).expect("heard");
    }
    assert!(disk.finish(LONG_TIMEOUT).is_some());
    assert_eq!(begun.try_iter().count(), 3);
}

pub fn a_disk_that_hangs_does_not_block_the_end<D: Disk>() {
    let (performer, begun, results) = Scripted::new();
    let mut disk: D = start(performer);
    order(&mut disk, [sync()]);
    until(&mut disk, |_| begun.try_recv().is_ok());
    assert_eq!(disk.finish(Duration::from_millis(20)), None);
    // When the operation returns, the disk is released.
    drop(results);
    assert_eq!(begun.recv_timeout(LONG_TIMEOUT), Err(RecvTimeoutError::Disconnected));
}

pub fn a_panic_fails_only_one_operation<D: Disk>() {
    struct Panicking;
    impl DiskBackend for Panicking {
        fn perform(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
            assert!(what != DiskOp::List, "on purpose");
            DONE
        }
    }
    let mut disk: D = start(Panicking);
    order(&mut disk, [DiskOp::List, sync()]);
    let reports = disk.finish(LONG_TIMEOUT).expect("it does not hang");
    assert_matches!(
        &reports[..],
        [(OpId(1), Err(DiskError::Failed(why))), (OpId(2), Ok(DiskDone::Done))]
            if why.contains("on purpose")
    );
}
