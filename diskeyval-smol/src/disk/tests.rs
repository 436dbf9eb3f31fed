//! The disk with simulated files.

use diskeyval_sim::conformance::disk;
use futures_lite::future::block_on;

use super::*;

struct Smol {
    disk: Disk,
    waker: Arc<DriverWaker>,
}

impl disk::Disk for Smol {
    fn start(node: NodeId, performer: impl DiskBackend) -> Smol {
        let waker = Arc::new(DriverWaker::default());
        Smol { disk: Disk::start(node, performer, waker.clone()), waker }
    }

    fn order(&mut self, batch: Vec<(OpId, DiskOp)>) {
        for (op, what) in batch {
            self.disk.order(op, what);
        }
        self.disk.send();
    }

    fn turn(&mut self) -> Vec<DiskReport> {
        block_on(within(&Timers, Duration::from_millis(1), self.waker.woken()));
        mem::take(&mut *lock(&self.disk.shared.reports))
    }

    fn finish(self, span: Duration) -> Option<Vec<DiskReport>> {
        let shared = self.disk.shared.clone();
        let is_done = block_on(self.disk.finish(span));
        is_done.then(|| mem::take(&mut *lock(&shared.reports)))
    }
}

diskeyval_sim::disk_tests!(Smol);
