//! The memory of a process that was killed. Safe Rust frees it only by running its destructors,
//! which a real process would not do.

use core::cell::Cell;
use std::rc::Rc;

use super::Executor;
use super::runtime::Runtime;
use super::task::Running;
use crate::workload::caught;
use crate::workload::libraries::{self, Clocks};

thread_local!(static HAS_CRASHED: Cell<bool> = const { Cell::new(false) });

/// Returns `true` in a destructor that would not run in production, because its process was killed.
///
/// Such a destructor cannot change the store or start a task, and its panic is ignored. Let your
/// stand-ins for the outside world ignore it, too. In a
/// [supervised](crate::testing::Cluster::supervised) process, it runs only after the test.
pub fn has_crashed() -> bool {
    HAS_CRASHED.get()
}

pub(super) struct Remains {
    pub(super) tasks: Vec<Running>,
    pub(super) tokio: Option<Runtime>,
    /// As the process last saw them.
    pub(super) clocks: Clocks,
    pub(super) executor: Rc<Executor>,
}

impl Remains {
    /// Runs the destructors. The tasks that they spawn never run.
    pub(super) fn clear(&mut self, dispose: fn(Running)) {
        let of_others = self.executor.spawned.take();
        let other_clocks = libraries::set_clocks(self.clocks);
        let tokio = self.tokio.take().map(Runtime::shut_down);
        let _entered = tokio.as_ref().map(tokio::runtime::Handle::enter);
        self.tasks.drain(..).for_each(dispose);
        while !self.executor.spawned.take().is_empty() {}
        self.executor.spawned.replace(of_others);
        libraries::set_clocks(other_clocks);
    }
}

impl Drop for Remains {
    fn drop(&mut self) {
        if self.executor.is_of_user {
            let before = HAS_CRASHED.replace(true);
            _ = caught::catch(|| self.clear(|task| _ = caught::catch(|| drop(task))));
            HAS_CRASHED.set(before);
        }
    }
}
