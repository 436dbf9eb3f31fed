//! A value that one thread lends to another, and takes back when the other leaves it unused.
//!
//! ```text
//! owner ── lend ──▶ put down ◀── put_down ── borrowed
//!   ▲                │  └─────── pick_up ───────▲
//!   └────────────────┘ recalled, or not put down anew for `PATIENCE`
//! ```

use std::time::Duration;

use crate::sync::{AtomicBool, Condvar, Instant, Mutex, Ordering, PoisonError, lock};

/// For how long the value may lie unused. The owner wakes this often during a loan.
pub(crate) const PATIENCE: Duration = Duration::from_millis(2);

pub(crate) struct Loan<T> {
    state: Mutex<State<T>>,
    returned: Condvar,
    is_requested: AtomicBool,
}

struct State<T> {
    /// The value, while neither thread holds it.
    value: Option<T>,
    put_down_at: Instant,
    /// The loan is over: only the owner takes the value.
    is_recalled: bool,
}

impl<T> Default for Loan<T> {
    fn default() -> Loan<T> {
        let state = State { value: None, put_down_at: Instant::now(), is_recalled: true };
        Loan {
            state: Mutex::new(state),
            returned: Condvar::new(),
            is_requested: AtomicBool::new(false),
        }
    }
}

impl<T> Loan<T> {
    /// Asks the owner for the value.
    pub(crate) fn request(&self) {
        self.is_requested.store(true, Ordering::Relaxed);
    }

    /// Returns `true` once after a request.
    pub(crate) fn take_request(&self) -> bool {
        self.is_requested.load(Ordering::Relaxed)
            && self.is_requested.swap(false, Ordering::Relaxed)
    }

    /// Puts the value down, calls `announce`, and blocks until the loan is over.
    pub(crate) fn lend(&self, value: T, announce: impl FnOnce()) -> T {
        *lock(&self.state) =
            State { value: Some(value), put_down_at: Instant::now(), is_recalled: false };
        announce();
        let mut state = lock(&self.state);
        while !state.is_recalled {
            let left = PATIENCE.saturating_sub(state.put_down_at.elapsed());
            if left.is_zero() {
                state.is_recalled = true;
            } else {
                state = self
                    .returned
                    .wait_timeout(state, left)
                    .unwrap_or_else(PoisonError::into_inner)
                    .0;
            }
        }
        loop {
            if let Some(value) = state.value.take() {
                return value;
            }
            state = self.returned.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Returns the value if it is lent. The caller must put it down again.
    pub(crate) fn pick_up(&self) -> Option<T> {
        let mut state = lock(&self.state);
        if state.is_recalled { None } else { state.value.take() }
    }

    /// Puts the value down, for the next [`pick_up`](Loan::pick_up) or for its owner.
    pub(crate) fn put_down(&self, value: T) {
        let mut state = lock(&self.state);
        (state.value, state.put_down_at) = (Some(value), Instant::now());
        let is_recalled = state.is_recalled;
        drop(state);
        if is_recalled {
            self.returned.notify_one();
        }
    }

    /// Ends the loan, and returns the value to its owner at once.
    pub(crate) fn give_back(&self, value: T) {
        lock(&self.state).is_recalled = true;
        self.put_down(value);
    }

    /// Returns `true` if the owner waits for the value.
    pub(crate) fn is_recalled(&self) -> bool {
        lock(&self.state).is_recalled
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[test]
    fn a_request_is_seen_once() {
        let loan = Loan::<u8>::default();
        assert!(!loan.take_request());
        loan.request();
        assert_eq!((loan.take_request(), loan.take_request()), (true, false));
    }

    #[test]
    fn the_owner_takes_back_a_value_that_lies_unused() {
        let loan = Loan::default();
        assert_eq!(loan.lend(1, || ()), 1);
        assert_eq!(loan.lend(1, || loan.put_down(loan.pick_up().expect("it is lent") + 1)), 2);
        assert_eq!(loan.pick_up(), None);
    }

    #[test]
    fn a_value_that_was_given_back_is_for_the_owner_alone() {
        let loan = Loan::default();
        let borrow = || {
            loan.give_back(loan.pick_up().expect("it is lent"));
            assert_eq!(loan.pick_up(), None);
        };
        assert_eq!(loan.lend(1, borrow), 1);
    }

    #[test]
    fn the_owner_recalls_a_value_that_is_held_and_waits_for_it() {
        let loan = &Loan::default();
        thread::scope(|scope| {
            let borrow = || {
                let value = loan.pick_up().expect("it is lent");
                scope.spawn(move || {
                    while !loan.is_recalled() {
                        thread::yield_now();
                    }
                    loan.put_down(value + 1);
                });
            };
            assert_eq!(loan.lend(1, borrow), 2);
        });
    }
}
