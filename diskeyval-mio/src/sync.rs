//! The locks, atomics, polls and clock with which the threads of a node wait for each other.
//!
//! `diskeyval-core/tests/threads` compiles `loan.rs`, `notifier.rs` and `threads.rs` against a
//! module with the same names, in which a seed decides the order of the threads.

#[cfg(all(target_os = "linux", feature = "redis"))]
pub(crate) use std::sync::OnceLock;
pub(crate) use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
pub(crate) use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
pub(crate) use std::time::Instant;

pub(crate) use diskeyval_host::PortWait;
pub(crate) use mio::Waker;

/// Takes a lock, even if a thread has panicked while it held it: each critical section leaves its
/// data consistent at every step.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
