//! Carries out the disk operations of a node in order, on a thread of the adapter.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::task::Waker;
use std::time::Duration;

use diskeyval_proto::{DiskDone, DiskError, DiskOp, NodeId, OpId};

use crate::clock::Clock;
use crate::disk::files::{DiskBackend, completes_with, describe_disk_op};
use crate::error::RAISE_LIMIT;
use crate::log::{self, error, warn};

/// Slower operations are logged.
const SLOW_OPERATION: Duration = Duration::from_secs(1);

/// The result of an operation.
pub type DiskReport = (OpId, Result<DiskDone, DiskError>);

/// Carries out the operations for one directory. Dropping it releases the directory, which may
/// block.
#[derive(Debug)]
pub struct DiskWorker<P> {
    node: NodeId,
    backend: P,
    clock: Clock,
    /// The last error that was logged for a file that could not be created, for lack of space or of
    /// file descriptors.
    logged: Option<DiskError>,
}

impl<P: DiskBackend> DiskWorker<P> {
    /// Creates a worker for a node.
    pub fn new(node: NodeId, backend: P) -> DiskWorker<P> {
        DiskWorker { node, backend, clock: Clock::new(), logged: None }
    }

    /// Carries out the operations of one turn, in order. May block. Each result is reported as soon
    /// as it is known, except that operations which belong together are reported together.
    pub fn work(
        &mut self,
        batch: Vec<(OpId, DiskOp)>,
        mut report: impl FnMut(&mut Vec<DiskReport>),
    ) {
        let mut done = Vec::new();
        let mut batch = batch.into_iter().peekable();
        while let Some((op, what)) = batch.next() {
            let more_follows = batch.peek().is_some_and(|(_, next)| completes_with(&what, next));
            done.push((op, self.carry_out(what)));
            if !more_follows {
                report(&mut done);
                done.clear();
            }
        }
    }

    fn carry_out(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
        let (node, description, begin) = (&self.node, describe_disk_op(&what), self.clock.now());
        let creates_file = matches!(what, DiskOp::Create { size: 1.., .. });
        let performed = catch_unwind(AssertUnwindSafe(|| self.backend.perform(what)));
        let result = performed.unwrap_or_else(|panic| {
            let why = panic_message(&*panic);
            error!(
                target: log::DISK_WORKER, %node, why,
                "an operation on the disk has panicked, which is a bug"
            );
            Err(DiskError::Failed(format!("{description}: this program has a bug: {why}")))
        });
        let took = self.clock.now().since(begin);
        if took > SLOW_OPERATION {
            warn!(target: log::DISK_WORKER, %node, ?took, "the disk is slow: {description}");
        }
        // A node that waits for disk space while it starts can report that only to the log. It
        // tries again and again.
        match &result {
            Err(why @ (DiskError::Full | DiskError::TooManyOpen))
                if creates_file && self.logged.as_ref() != Some(why) =>
            {
                if *why == DiskError::Full {
                    warn!(
                        target: log::DISK_WORKER, %node,
                        "the disk is full, and what follows waits for room: {description}"
                    );
                } else {
                    warn!(
                        target: log::DISK_WORKER, %node,
                        "too many files are open, and what follows waits until there are fewer: \
                         {description}; {RAISE_LIMIT}"
                    );
                }
                self.logged = Some(why.clone());
            }
            Ok(_) if creates_file => self.logged = None,
            _ => {}
        }
        result
    }
}

/// Wakes a task of the program. If its executor panics, the node must not be affected.
pub fn wake_task(task: Waker) {
    if let Err(panic) = catch_unwind(AssertUnwindSafe(|| task.wake())) {
        error!(
            target: log::DISK_WORKER, what = panic_message(&*panic),
            "a task that waits for a node cannot be woken: its executor has panicked"
        );
    }
}

/// Returns the text of a panic, if it has one.
pub fn panic_message(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("(no text)")
}
