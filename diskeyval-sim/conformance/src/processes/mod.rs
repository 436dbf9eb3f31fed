//! Runs clusters of real nodes, each in its own process, with a proxy between any two.
//!
//! ```text
//!  parent                                                  child: a process for each node
//!  Child::ask  ══ a line of JSON for each request ══▶  requests
//!              ◀═ and one for each answer or event ══  answer, report
//!  Proxies     ◀═══════════════ sockets ══════════════▶
//! ```
//!
//! The conformance suite for adapters and the demo of the command use this. It simulates nothing: it uses
//! real time, threads, sockets and processes.

mod child;
mod layout;
mod parent;
mod proxy;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use child::Child;
#[cfg(feature = "suite")]
pub(crate) use layout::reservations;
pub use layout::{Layout, free_address, release};
pub use parent::{Request, answer, report, requests};
pub use proxy::{Passage, Proxies};

/// Locks a mutex, even after a panic of another thread.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
