//! The disk task with simulated files.

use diskeyval_sim::conformance::disk;
use futures_lite::future::block_on;

use super::*;

struct Smol {
    disk: Disk,
    waker: Arc<DriverWaker>,
    executor: Executor<'static>,
}

impl disk::Disk for Smol {
    fn start(node: NodeId, performer: impl DiskBackend) -> Smol {
        let (executor, waker) = (Executor::new(), Arc::new(DriverWaker::default()));
        Smol { disk: Disk::start(node, performer, waker.clone(), &executor), waker, executor }
    }

    fn order(&mut self, batch: Vec<(OpId, DiskOp)>) {
        for (op, what) in batch {
            self.disk.order(op, what);
        }
        self.disk.send();
    }

    fn turn(&mut self) -> Vec<DiskReport> {
        let pause = async {
            Timer::after(Duration::from_millis(1)).await;
        };
        block_on(self.executor.run(self.waker.woken().or(pause)));
        mem::take(&mut *lock(&self.disk.shared.reports))
    }

    fn finish(self, span: Duration) -> Option<Vec<DiskReport>> {
        let shared = self.disk.shared.clone();
        let is_done = block_on(self.executor.run(self.disk.finish(span)));
        is_done.then(|| mem::take(&mut *lock(&shared.reports)))
    }
}

diskeyval_sim::disk_tests!(Smol);
