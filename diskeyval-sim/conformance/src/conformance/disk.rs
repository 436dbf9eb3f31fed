//! Tests the disk worker of an adapter without an engine. It carries out operations in the
//! background, on simulated files.
//!
//! These cases are unit tests of an adapter, like those of [`sockets`](super::sockets). It
//! implements [`Disk`] there, and calls [`disk_tests!`](crate::disk_tests) to make a test of each
//! case.

#[doc(hidden)]
pub mod cases;

use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;

use diskeyval_core::{DiskDone, DiskError, DiskOp, NodeId, OpId};
use diskeyval_host::{DiskBackend, DiskReport};

/// Carries out operations in order. An asynchronous implementation blocks in each method.
pub trait Disk: Sized {
    /// Starts it.
    fn start(node: NodeId, performer: impl DiskBackend) -> Self;

    /// Queues the operations of one turn.
    fn order(&mut self, batch: Vec<(OpId, DiskOp)>);

    /// Works for a millisecond at most. Returns the results since the last call.
    fn turn(&mut self) -> Vec<DiskReport>;

    /// Finishes the queued operations. Returns the results since the last call; `None` if it takes
    /// longer than `span`.
    fn finish(self, span: Duration) -> Option<Vec<DiskReport>>;
}

/// Simulated files on which each operation waits until the test lets it continue.
pub struct Scripted {
    begun: Sender<DiskOp>,
    results: Receiver<Result<DiskDone, DiskError>>,
}

impl Scripted {
    /// Returns the files, the operations that have begun, and the sender of their results. Once
    /// that sender is dropped, every operation succeeds.
    pub fn new() -> (Scripted, Receiver<DiskOp>, Sender<Result<DiskDone, DiskError>>) {
        let (begun_sender, begun) = mpsc::channel();
        let (results_sender, results) = mpsc::channel();
        (Scripted { begun: begun_sender, results }, begun, results_sender)
    }
}

impl DiskBackend for Scripted {
    fn perform(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
        // The test may have dropped the receiver.
        let _ = self.begun.send(what);
        self.results.recv().unwrap_or(Ok(DiskDone::Done))
    }
}

/// Makes a test of each case of [`conformance::disk`](crate::conformance::disk) for a type that
/// implements [`Disk`](crate::conformance::disk::Disk).
#[macro_export]
macro_rules! disk_tests {
    ($disk:ty) => {
        $crate::tests_of! {
            disk, $disk:
            operations_are_reported_in_order_and_a_write_with_its_sync,
            queued_operations_are_finished_before_the_end,
            a_disk_that_hangs_does_not_block_the_end,
            a_panic_fails_only_one_operation,
        }
    };
}
