//! The timers of a simulated process.

use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};
use std::time::Duration;

use diskeyval_proto::Instant;

use crate::api::handle::{Runtime, Sleep};
use crate::clock::TimeSource;
use crate::sync::lock;

/// Clock and timers of a process.
pub(super) struct Simulated {
    pub(super) clock: TimeSource,
    pub(super) timers: Timers,
}

impl Runtime for Simulated {
    fn sleep(&self, span: Duration) -> Sleep {
        let (clock, timers, due) =
            (self.clock.clone(), self.timers.clone(), self.clock.now() + span);
        Box::pin(std::future::poll_fn(move |context| {
            if due <= clock.now() {
                return Poll::Ready(());
            }
            timers.add(due, context.waker());
            Poll::Pending
        }))
    }

    fn clock(&self) -> TimeSource {
        self.clock.clone()
    }
}

/// Pauses that have not ended. Futures of the store can be sent to other threads, so this could be,
/// too.
#[derive(Clone, Default)]
pub(super) struct Timers(Arc<Mutex<Vec<(Instant, Waker)>>>);

impl Timers {
    fn with<T>(&self, change: impl FnOnce(&mut Vec<(Instant, Waker)>) -> T) -> T {
        change(&mut lock(&self.0))
    }

    fn add(&self, due: Instant, waker: &Waker) {
        self.with(|timers| {
            timers.retain(|(other, same)| *other != due || !same.will_wake(waker));
            timers.push((due, waker.clone()));
        });
    }

    pub(super) fn wake(&self, now: Instant) {
        self.with(|timers| {
            timers.iter().filter(|(due, _)| *due <= now).for_each(|(_, waker)| waker.wake_by_ref());
            timers.retain(|(due, _)| *due > now);
        });
    }

    pub(super) fn first(&self) -> Option<Instant> {
        self.with(|timers| timers.iter().map(|(due, _)| *due).min())
    }
}
