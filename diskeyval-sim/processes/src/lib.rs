#![doc = include_str!("../README.md")]
//!
//! A [`Process`] is any program. A [`Child`] is one that takes requests from its parent. A
//! [`Layout`] gives the nodes of a cluster their addresses, with [`Proxies`] between any two.
//!
//! ```text
//!  parent                                                  child: a process for each node
//!  Child::ask  ══ a line of JSON for each request ══▶  requests
//!              ◀═ and one for each answer or event ══  answer, report
//!  Proxies     ◀═══════════════ sockets ══════════════▶
//! ```

mod child;
mod layout;
mod parent;
mod process;
mod proxy;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use child::Child;
pub use layout::{Layout, free_address, release, reservations};
pub use parent::{Request, answer, report, requests};
pub use process::{Process, end_with_parent, lines};
pub use proxy::{Passage, Proxies};
#[cfg(unix)]
pub use rustix::process::Signal;

/// Locks a mutex, even after a panic of another thread.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
