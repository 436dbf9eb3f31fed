//! Locks and atomics. Mutexes ignore poisoning.
//!
//! `diskeyval-core/tests/threads` compiles the inbox and the local reads against a module with the
//! same names, in which a seed decides the order of the threads.

use std::sync::PoisonError;
pub(crate) use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
pub(crate) use std::sync::{Arc, Mutex, MutexGuard, OnceLock, RwLock};
pub(crate) use std::thread_local;

/// Locks a mutex, even if a thread has panicked while it held the lock: each critical section in
/// this crate leaves its data valid at every step.
pub(crate) fn lock<T: ?Sized>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
