//! Carries out the disk operations of a node in order, on a thread of the adapter.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::task::Waker;
use std::time::Duration;

use diskeyval_proto::{DiskDone, DiskError, DiskOp, NodeId, OpId};
use tracing::{error, warn};

use crate::error::RAISE_LIMIT;
use crate::{Clock, Perform, belongs_to, log, verb};

/// Slower operations are logged.
const SLOW: Duration = Duration::from_secs(1);

/// The result of an operation.
pub type DiskReport = (OpId, Result<DiskDone, DiskError>);

/// Carries out the operations for one directory. Dropping it releases the directory, which may block.
#[derive(Debug)]
pub struct Worker<P> {
    node: NodeId,
    performer: P,
    clock: Clock,
    /// A file could not be created, for lack of space or of file descriptors, and that was logged.
    told: Option<DiskError>,
}

impl<P: Perform> Worker<P> {
    /// Creates a worker for a node.
    pub fn new(node: NodeId, performer: P) -> Worker<P> {
        Worker { node, performer, clock: Clock::new(), told: None }
    }

    /// Carries out the operations of one turn, in order. May block. Each result is reported as soon as it is
    /// known, except that operations which belong together are reported together.
    pub fn work(&mut self, batch: Vec<(OpId, DiskOp)>, mut report: impl FnMut(&mut Vec<DiskReport>)) {
        let mut done = Vec::new();
        let mut batch = batch.into_iter().peekable();
        while let Some((op, what)) = batch.next() {
            let more_follows = batch.peek().is_some_and(|(_, next)| belongs_to(&what, next));
            done.push((op, self.carry_out(what)));
            if !more_follows {
                report(&mut done);
                done.clear();
            }
        }
    }

    fn carry_out(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
        let (node, verb, begin) = (&self.node, verb(&what), self.clock.now());
        let makes = matches!(what, DiskOp::Create { size: 1.., .. });
        let result =
            catch_unwind(AssertUnwindSafe(|| self.performer.perform(what))).unwrap_or_else(|panic| {
                let why = text_of(&*panic);
                error!(target: log::DISK_WORKER, %node, why, "an operation on the disk has panicked, which is a bug");
                Err(DiskError::Failed(format!("{verb}: this program has a bug: {why}")))
            });
        let took = self.clock.now().since(begin);
        if took > SLOW {
            warn!(target: log::DISK_WORKER, %node, ?took, "the disk is slow: {verb}");
        }
        // A node that waits for disk space while it starts can report that only to the log. It tries again
        // and again.
        match &result {
            Err(why @ (DiskError::Full | DiskError::TooManyOpen))
                if makes && self.told.as_ref() != Some(why) =>
            {
                if *why == DiskError::Full {
                    warn!(target: log::DISK_WORKER, %node, "the disk is full, and what follows waits for room: {verb}");
                } else {
                    warn!(target: log::DISK_WORKER, %node, "too many files are open, and what follows waits until there are fewer: {verb}; {RAISE_LIMIT}");
                }
                self.told = Some(why.clone());
            }
            Ok(_) if makes => self.told = None,
            _ => {}
        }
        result
    }
}

/// Wakes a task of the program. If its executor panics, the node must not be affected.
pub fn wake(task: Waker) {
    if let Err(panic) = catch_unwind(AssertUnwindSafe(|| task.wake())) {
        error!(
            target: log::DISK_WORKER, what = text_of(&*panic),
            "a task that waits for a node cannot be woken: its executor has panicked"
        );
    }
}

/// Returns the text of a panic, if it has one.
pub fn text_of(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("(no text)")
}
