//! The keys that a driver publishes between its turns, so that the threads of a program can read
//! them without waking it.
//!
//! Neither side ever waits for the other. A thread that finds no keys asks the driver, which is
//! awake then. A driver that finds a thread still reading goes on, and leaves the keys marked as
//! outdated.
//!
//! An inline callback runs on the thread of the driver, and cannot ask it. So that thread has the
//! state while it delivers answers.
//!
//! The keys are withdrawn for each turn. If they stayed published, each write would copy its leaf,
//! and with a lock, a preempted reader would stall the node.

use std::cell::RefCell;
use std::ptr;

use diskeyval_proto::internal::{LocalState, Reader};
use diskeyval_proto::{Answer, Instant, Metrics, Read, Request, Versioned};

use crate::sync::{AtomicBool, AtomicU64, Ordering, RwLock, thread_local};

thread_local! {
    /// The node whose answers this thread delivers, by the address of its [`LocalReads`], and its
    /// state.
    static DELIVERING: RefCell<Option<(usize, LocalState)>> = const { RefCell::new(None) };
}

/// The callbacks on this thread can read a state until this is dropped.
pub(crate) struct Delivering(Option<(usize, LocalState)>);

impl Drop for Delivering {
    fn drop(&mut self) {
        DELIVERING.set(self.0.take());
    }
}

#[derive(Debug, Default)]
pub(crate) struct LocalReads {
    reader: RwLock<Option<Reader>>,
    /// The engine has taken no turn since `reader` was stored.
    is_current: AtomicBool,
    /// The program has made such a read. Until then, turns publish nothing.
    is_used: AtomicBool,
    lease_reads: AtomicU64,
}

impl LocalReads {
    /// Returns the value of a key, or `None` if the driver has to answer. `now` reads the clock of
    /// the engine.
    #[inline]
    pub(crate) fn get(
        &self,
        key: &[u8],
        read: Read,
        now: impl FnOnce() -> Instant,
    ) -> Option<Option<Versioned>> {
        // While the keys are outdated, threads stay away from the lock, so that the driver gets it.
        if !self.is_current.load(Ordering::Relaxed) {
            self.is_used.store(true, Ordering::Relaxed);
            return None;
        }
        let reader = self.reader.try_read().ok()?;
        // The read takes effect here. The clock is read later, so a lease that holds then has held
        // here, too.
        let found = reader
            .as_ref()
            .filter(|_| self.is_current.load(Ordering::SeqCst))?
            .get(key, read, now)?;
        if read == Read::Lease {
            self.lease_reads.fetch_add(1, Ordering::Relaxed);
        }
        Some(found)
    }

    /// Gives the callbacks on this thread the state of the node.
    pub(crate) fn begin_delivery(&self, state: LocalState) -> Delivering {
        Delivering(DELIVERING.replace(Some((ptr::from_ref(self).addr(), state))))
    }

    /// Answers a local read, if this thread is delivering the answers of the node.
    pub(crate) fn answer_callback(&self, request: &Request) -> Option<Answer> {
        DELIVERING.with_borrow(|delivering| {
            delivering
                .as_ref()
                .filter(|(node, _)| *node == ptr::from_ref(self).addr())?
                .1
                .answer(request)
        })
    }

    /// Withdraws the keys before a turn, or at the end of the node.
    pub(crate) fn withdraw(&self) {
        if self.is_current.load(Ordering::Relaxed)
            && self.is_current.swap(false, Ordering::SeqCst)
            && let Ok(mut reader) = self.reader.try_write()
        {
            *reader = None;
        }
    }

    /// Publishes the keys after a turn.
    pub(crate) fn publish(&self, next: impl FnOnce() -> Option<Reader>) {
        if self.is_used.load(Ordering::Relaxed)
            && let Ok(mut reader) = self.reader.try_write()
        {
            let next = next();
            let is_current = next.is_some();
            *reader = next;
            drop(reader);
            self.is_current.store(is_current, Ordering::Release);
        }
    }

    /// Adds the reads by lease to the counters.
    pub(crate) fn add_to(&self, metrics: &mut Metrics) {
        let reads = self.lease_reads.load(Ordering::Relaxed);
        metrics.lease_reads += reads;
        metrics.read_barriers_requested += reads;
    }
}

/// For the copies and hashes of the simulator.
#[cfg(feature = "inspect")]
impl LocalReads {
    pub(crate) fn is_used(&self) -> bool {
        self.is_used.load(Ordering::Relaxed)
    }

    pub(crate) fn copy_from(&self, other: &LocalReads) {
        self.is_used.store(other.is_used(), Ordering::Relaxed);
        self.publish(|| other.reader.try_read().ok()?.clone());
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use diskeyval_proto::internal::EngineExt;
    use diskeyval_proto::{Command, Config, Engine, Input, Request, Seed, Ticket};

    use super::*;

    fn set(engine: &mut Engine, value: &'static str) {
        let (request, budget) = (Request::Write(Command::set("k", value)), Duration::from_secs(1));
        let mut turn = engine.turn(Instant::ZERO);
        turn.input(Input::Ask { ticket: Ticket(1), request, budget });
        turn.end().for_each(drop);
    }

    #[test]
    fn a_thread_that_is_still_reading_delays_no_turn_and_causes_no_stale_read() {
        let settings =
            Config::new("n1").and_then(|config| config.validate()).expect("a good configuration");
        let (mut engine, reads) =
            (Engine::open(settings, Seed::from_u64(1)), LocalReads::default());
        let value = || Some(reads.get(b"k", Read::Local, || Instant::ZERO)??.value);
        assert_eq!(value(), None, "the driver answers the first read");
        set(&mut engine, "old");
        reads.publish(|| engine.reader());
        assert_eq!(value(), Some("old".into()));

        let slow_thread = reads.reader.read();
        reads.withdraw();
        set(&mut engine, "new");
        reads.publish(|| engine.reader());
        assert_eq!(value(), None, "the driver answers");

        drop(slow_thread);
        reads.withdraw();
        reads.publish(|| engine.reader());
        assert_eq!(value(), Some("new".into()));
    }
}
