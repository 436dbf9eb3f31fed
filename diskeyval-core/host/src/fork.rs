//! Notices that this process is a forked child. A child has the memory and the descriptors of its
//! parent, but none of its other threads.

use crate::sync::{Mutex, MutexGuard, lock};

/// Remembers the process in which it was created.
#[derive(Clone, Debug, Default)]
pub struct ForkGuard(forkguard::Guard);

impl ForkGuard {
    /// Returns `true` in a child of that process. Costs no system call.
    #[inline]
    pub fn has_forked(&self) -> bool {
        // The original would report each fork only once.
        self.0.clone().detected_fork()
    }
}

/// A mutex with another value in a forked child. The driver may have held the parent's at the fork,
/// and would never release it.
#[derive(Debug)]
pub(crate) struct PerProcess<T> {
    process: ForkGuard,
    own: Mutex<T>,
    in_child: Mutex<T>,
}

impl<T> PerProcess<T> {
    pub(crate) fn new(own: T, in_child: T) -> PerProcess<T> {
        PerProcess {
            process: ForkGuard::default(),
            own: Mutex::new(own),
            in_child: Mutex::new(in_child),
        }
    }

    #[inline]
    pub(crate) fn lock(&self) -> MutexGuard<'_, T> {
        lock(if self.process.has_forked() { &self.in_child } else { &self.own })
    }
}
