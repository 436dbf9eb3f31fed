//! Replaces the modules `sync` of `diskeyval-host` and `diskeyval-mio`. At each use of a lock or an
//! atomic, another thread may run.

use std::cell::RefCell;
pub(crate) use std::sync::{Arc, OnceLock, PoisonError};

pub(crate) use shuttle::sync::atomic::{AtomicBool, AtomicU64, Ordering};
pub(crate) use shuttle::sync::{Mutex, MutexGuard, RwLock};

pub(crate) use crate::clock::{Condvar, Instant};
pub(crate) use crate::polls::{PortWait, Waker};

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The thread-local value of shuttle, with the methods that std has for a `RefCell`.
pub(crate) struct LocalKey<T: 'static>(pub(crate) &'static shuttle::thread::LocalKey<RefCell<T>>);

impl<T> LocalKey<T> {
    pub(crate) fn set(&self, value: T) {
        self.replace(value);
    }

    pub(crate) fn replace(&self, value: T) -> T {
        self.0.with(|cell| cell.replace(value))
    }

    pub(crate) fn with_borrow<R>(&self, read: impl FnOnce(&T) -> R) -> R {
        self.0.with(|cell| read(&cell.borrow()))
    }
}

macro_rules! local_key {
    ($(#[$attribute:meta])* static $name:ident: RefCell<$type:ty> = const { $value:expr };) => {
        $(#[$attribute])*
        static $name: $crate::sync::LocalKey<$type> = {
            shuttle::thread_local!(static KEY: RefCell<$type> = $value);
            $crate::sync::LocalKey(&KEY)
        };
    };
}

pub(crate) use local_key as thread_local;
