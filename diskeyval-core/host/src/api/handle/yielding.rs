//! Makes a task yield whose calls end without waiting, like the cooperative scheduling of tokio.
//!
//! Local reads end at once, and so do all calls after the end of a node. A loop of such calls would
//! starve the other tasks of its thread, among them perhaps the driver, and keep the runtime from
//! shutting down.
//!
//! A call yields before it takes its result, so dropping it there loses nothing.

use std::cell::Cell;
use std::future::poll_fn;
use std::task::{Context, Poll};

/// So many calls of a thread end without waiting before the next ones yield.
const BUDGET: u8 = 64;

/// So many calls in a row then yield, unless one of them is polled again. A `select!` yields only
/// if all its branches do. The bound is for callers that poll each call only once.
const MAX_YIELDS: u8 = 16;

thread_local! {
    /// The calls of this thread that have ended without waiting, or yielded, since its task
    /// yielded.
    static SPENT: Cell<u8> = const { Cell::new(0) };
}

/// How far a call is. A stream keeps this between its items.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Yielding {
    #[default]
    NotPolled,
    Yielded,
    Waiting,
}

impl Yielding {
    /// Polls a call, or yields in its place.
    #[inline]
    pub(crate) fn poll<T>(
        &mut self,
        context: &mut Context<'_>,
        call: impl FnOnce(&mut Context<'_>) -> Poll<T>,
    ) -> Poll<T> {
        let is_first = matches!(self, Yielding::NotPolled);
        match self {
            Yielding::NotPolled if (BUDGET..BUDGET + MAX_YIELDS).contains(&SPENT.get()) => {
                SPENT.set(SPENT.get() + 1);
                *self = Yielding::Yielded;
                // The result may be there, and then nothing else would wake this task.
                context.waker().wake_by_ref();
                return Poll::Pending;
            }
            Yielding::NotPolled if !is_budget_spent() => {}
            Yielding::NotPolled | Yielding::Yielded => reset_budget(),
            Yielding::Waiting => {}
        }
        let polled = call(context);
        if is_first && polled.is_ready() {
            SPENT.set(SPENT.get().saturating_add(1));
        }
        *self = if polled.is_ready() { Yielding::NotPolled } else { Yielding::Waiting };
        polled
    }

    /// Returns the end of a stream.
    pub(crate) fn poll_end<T>(&mut self, context: &mut Context<'_>) -> Poll<Option<T>> {
        self.poll(context, |_| Poll::Ready(None))
    }
}

/// Counts a call that may end without waiting, and yields if that is due.
pub(crate) async fn yield_if_due() {
    let mut yielding = Yielding::default();
    poll_fn(|context| yielding.poll(context, |_| Poll::Ready(()))).await;
}

/// Returns the result of a check that comes before any request. A call that passes it is not
/// delayed, so calls are sent in the order of their first polls.
pub(crate) async fn yield_on_error<T, E>(result: Result<T, E>) -> Result<T, E> {
    if result.is_err() {
        yield_if_due().await;
    }
    result
}

/// Returns `true` if a call may have been pending only to yield.
pub(super) fn is_budget_spent() -> bool {
    SPENT.get() >= BUDGET
}

pub(crate) fn reset_budget() {
    SPENT.set(0);
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::Waker;
    use std::time::Duration;

    use super::*;
    use crate::api::handle::{Blocking, wait, within};

    fn is_ready(future: impl Future) -> bool {
        pin!(future).poll(&mut Context::from_waker(Waker::noop())).is_ready()
    }

    #[test]
    fn a_task_yields_once_for_each_budget() {
        let mut task = pin!(async {
            for _ in 0..4 * u32::from(BUDGET) {
                yield_if_due().await;
            }
        });
        assert_eq!((0..).take_while(|_| !is_ready(&mut task)).count(), 3);
    }

    #[test]
    fn all_branches_of_a_select_yield_together() {
        let has_ready_branch = || (0..MAX_YIELDS).any(|_| is_ready(yield_if_due()));
        assert_eq!((0..1000).position(|_| !has_ready_branch()), Some(BUDGET.into()));
        assert!(is_ready(yield_if_due()), "calls that are polled only once get results again");
    }

    #[test]
    fn a_yield_is_no_timeout() {
        for _ in 0..1000 {
            assert_eq!(wait(within(&Blocking, Duration::ZERO, yield_if_due())), Some(()));
        }
    }

    #[test]
    fn a_call_that_passes_its_check_is_not_delayed() {
        while is_ready(yield_if_due()) {}
        assert!(is_ready(yield_on_error(Ok::<(), ()>(()))));
        assert!(!is_ready(yield_on_error(Err::<(), ()>(()))));
    }
}
