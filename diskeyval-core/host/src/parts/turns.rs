//! Lets the clones of a part do something one at a time. Unlike the async mutexes of libraries, it
//! reads no clock, so a simulation repeats.

use std::sync::atomic::{AtomicBool, Ordering};

use event_listener::Event;

#[derive(Debug, Default)]
pub(super) struct Turns {
    is_taken: AtomicBool,
    ended: Event,
}

/// A turn, until it is dropped.
pub(super) struct Turn<'t>(&'t Turns);

impl Turns {
    pub(super) async fn take(&self) -> Turn<'_> {
        loop {
            let ended = self.ended.listen();
            if !self.is_taken.swap(true, Ordering::SeqCst) {
                return Turn(self);
            }
            ended.await;
        }
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.0.is_taken.store(false, Ordering::SeqCst);
        self.0.ended.notify(1);
    }
}
