//! The answer to a request that was sent: a channel for one value, from a [`Promise`] to a
//! [`Pending`].
//!
//! 1. The caller always gets an answer: from the driver, from the watchdog if the driver is
//!    blocked, or from the drop of the promise.
//! 2. The engine learns of a write whose caller no longer waits, so that it cannot take effect
//!    after a later write of that caller.

#[cfg(feature = "inspect")]
pub(super) mod simulated;

use std::fmt;
use std::future::Future;
use std::mem;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::task::{Context, Poll, Waker};

use diskeyval_proto::{Answer, Doubt, Error, Refusal, Ticket};

use super::Yielding;
use super::spans::CallSpan;
use crate::disk::worker::wake_task;
use crate::driver::dropped_writes::DroppedWrites;
use crate::driver::inbox::Requester;
use crate::driver::node_state::StopReason;
use crate::fork::ForkGuard;
use crate::log;
use crate::sync::lock;

/// Extracts the result of a request from an answer; `None` if the two do not match, which only a
/// bug can cause.
pub type ReadAnswer<T> = fn(Answer) -> Option<Result<T, Error>>;

/// The pending answer to a request that was sent. It always arrives, and is returned once.
///
/// Dropping this does not withdraw the request. A write then counts as unknown: the next
/// acknowledged one settles it.
#[must_use = "the request was sent; dropping this only means not to learn its result"]
pub struct Pending<T> {
    receiver: Receiver,
    read: ReadAnswer<T>,
    yielding: Yielding,
    /// Whether the request changes something, so that its outcome is unknown if no answer comes.
    pub(super) has_effect: bool,
    process: ForkGuard,
    pub(super) span: CallSpan,
}

impl<T> Pending<T> {
    /// Wraps an answer that is known already.
    pub(super) fn ready(answer: Answer, read: ReadAnswer<T>) -> Pending<T> {
        let slot = Arc::new(Slot(Mutex::new(State::Settled(Ok(answer)))));
        Pending::of(slot, read)
    }

    #[inline]
    fn of(slot: Arc<Slot>, read: ReadAnswer<T>) -> Pending<T> {
        Pending {
            receiver: Receiver(Some(slot)),
            read,
            yielding: Yielding::default(),
            has_effect: true,
            span: CallSpan::default(),
            process: ForkGuard::default(),
        }
    }

    /// Returns the answer if it has arrived and was not returned before. Does not wait.
    pub fn try_take(&mut self) -> Option<Result<T, Error>> {
        let answer = self.take_in_child().or_else(|| self.receiver.take())?;
        Some(self.decode(answer))
    }

    /// Polls for the answer. After the answer was returned, this stays pending.
    pub fn poll_answer(&mut self, context: &mut Context<'_>) -> Poll<Result<T, Error>> {
        let answer = match self.take_in_child() {
            Some(error) => Poll::Ready(error),
            None => self.receiver.poll(context),
        };
        answer.map(|answer| self.decode(answer))
    }

    /// Returns an error once if this process is a forked child: only the parent gets the answer.
    #[inline]
    fn take_in_child(&mut self) -> Option<Result<Answer, Error>> {
        if !self.process.has_forked() {
            return None;
        }
        // The slot is not locked: a thread of the parent may have held its mutex at the fork.
        self.receiver.0.take()?;
        Some(Err(ended_by(&StopReason::FORKED, self.has_effect)))
    }

    /// Checks that the answer was not returned before: a caller would wait for it forever.
    ///
    /// # Panics
    /// If the answer was returned before.
    pub fn check_not_taken(&self) {
        assert!(self.receiver.0.is_some(), "the answer to this request was given out already");
    }

    fn decode(&mut self, answer: Result<Answer, Error>) -> Result<T, Error> {
        self.span.close(&answer);
        (self.read)(answer?).unwrap_or_else(|| Err(mismatched_answer()))
    }
}

/// Logs that an answer does not fit its request, and returns the error for the caller.
pub(super) fn mismatched_answer() -> Error {
    log::error!(target: log::HANDLE, "an answer does not fit its request");
    Error::Unknown(Doubt::Stopped)
}

/// Returns the error of a request whose node has ended before it answered.
fn ended_by(end: &StopReason, may_have_effect: bool) -> Error {
    if may_have_effect { Error::Unknown(end.doubt()) } else { end.refusal().into() }
}

impl<T> Future for Pending<T> {
    type Output = Result<T, Error>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.check_not_taken();
        let mut yielding = self.yielding;
        let answer = yielding.poll(context, |context| self.poll_answer(context));
        self.yielding = yielding;
        answer
    }
}

impl<T> fmt::Debug for Pending<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pending").finish_non_exhaustive()
    }
}

/// The sending end of a [`Pending`]: it gives one answer. If it is dropped before that (with its
/// driver), the answer is an error.
pub struct Promise {
    slot: Option<Arc<Slot>>,
    /// Whether the request may have had an effect by now.
    may_have_effect: bool,
    pub(super) is_measured: bool,
    /// The number by which the simulator knows the request.
    #[cfg(feature = "inspect")]
    ticket: Option<Ticket>,
}

impl Promise {
    /// Creates both ends.
    pub fn new<T>(read: ReadAnswer<T>) -> (Promise, Pending<T>) {
        let slot = Arc::new(Slot(Mutex::new(State::Open { waker: None, on_drop: None })));
        let pending = Pending::of(slot.clone(), read);
        (Promise::of(Some(slot)), pending)
    }

    /// Creates a promise that passes its answer to a function, on the thread that gives the answer.
    /// The function must not block.
    pub(super) fn with_callback(
        function: impl FnOnce(Result<Answer, Error>) + Send + 'static,
    ) -> Promise {
        let slot = Arc::new(Slot(Mutex::new(State::Callback(Box::new(function)))));
        Promise::of(Some(slot))
    }

    fn of(slot: Option<Arc<Slot>>) -> Promise {
        Promise {
            slot,
            may_have_effect: false,
            is_measured: true,
            #[cfg(feature = "inspect")]
            ticket: None,
        }
    }

    #[inline]
    pub(super) fn downgrade(&self) -> WeakPromise {
        WeakPromise(self.slot.as_ref().map_or_else(Weak::new, Arc::downgrade))
    }

    /// Sends the answer.
    pub fn answer(mut self, answer: Result<Answer, Error>) {
        if let Some(slot) = self.slot.take() {
            slot.settle(answer);
        }
    }
}

impl Requester for Promise {
    fn doubtful(&mut self) {
        self.may_have_effect = true;
    }

    fn is_measured(&self) -> bool {
        self.is_measured
    }

    fn refuse(self, why: Refusal) {
        self.answer(Err(why.into()));
    }

    fn report_drop(&mut self, ticket: Ticket, to: &DroppedWrites) -> bool {
        let Some(slot) = &self.slot else { return false };
        match &mut *slot.lock() {
            State::Open { on_drop, .. } => *on_drop = Some(DropReport { ticket, to: to.clone() }),
            // The caller is gone already: it has dropped its end, or the watchdog has answered
            // before the engine got the request.
            State::Dropped | State::Settled(_) | State::Taken => return true,
            State::Callback(_) => {}
        }
        false
    }
}

impl Drop for Promise {
    fn drop(&mut self) {
        let Some(slot) = self.slot.take() else { return };
        slot.settle(Err(ended_by(&StopReason::of_drop(), self.may_have_effect)));
    }
}

impl fmt::Debug for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Promise")
            .field("may_have_effect", &self.may_have_effect)
            .finish_non_exhaustive()
    }
}

/// Lets the watchdog answer in place of a [`Promise`].
pub(super) struct WeakPromise(Weak<Slot>);

impl WeakPromise {
    /// Returns a number that no other promise has while this exists.
    pub(super) fn id(&self) -> usize {
        self.0.as_ptr().addr()
    }

    /// Returns `false` once both ends are dropped.
    #[inline]
    pub(super) fn is_in_use(&self) -> bool {
        self.0.strong_count() > 0
    }

    /// Returns `true` if a caller waits for the answer.
    pub(super) fn is_open(&self) -> bool {
        self.0.upgrade().is_some_and(|slot| matches!(*slot.lock(), State::Open { .. }))
    }

    /// Answers with an error, unless there is an answer. A write then counts as dropped, so the
    /// next acknowledged one settles it.
    pub(super) fn give_up(&self, error: Error) {
        let Some(slot) = self.0.upgrade() else { return };
        let mut state = slot.lock();
        let State::Open { waker, on_drop } = &mut *state else { return };
        let waker = waker.take();
        // The report must be queued before the caller can see the error, and send its next write.
        if let Some(report) = on_drop.take() {
            report.send();
        }
        *state = State::Settled(Err(error));
        drop(state);
        if let Some(waker) = waker {
            wake_task(waker);
        }
    }
}

/// The state that both ends share: the only allocation of a pending request.
struct Slot(Mutex<State>);

enum State {
    /// The caller waits for the answer.
    Open {
        waker: Option<Waker>,
        /// This is set once the engine has the request, if that is a write.
        on_drop: Option<DropReport>,
    },
    /// A function waits for the answer, and there is no [`Pending`].
    Callback(Box<dyn FnOnce(Result<Answer, Error>) + Send>),
    /// The answer has arrived.
    Settled(Result<Answer, Error>),
    /// The caller has got the answer.
    Taken,
    /// The caller has dropped its [`Pending`].
    Dropped,
}

/// Tells the engine that nobody waits for a write any more.
struct DropReport {
    ticket: Ticket,
    to: DroppedWrites,
}

impl DropReport {
    fn send(self) {
        self.to.push(self.ticket);
    }
}

/// The receiving end of a slot, until it has taken the answer.
struct Receiver(Option<Arc<Slot>>);

impl Receiver {
    fn take(&mut self) -> Option<Result<Answer, Error>> {
        self.take_or_register(None)
    }

    fn poll(&mut self, context: &Context<'_>) -> Poll<Result<Answer, Error>> {
        self.take_or_register(Some(context.waker())).map_or(Poll::Pending, Poll::Ready)
    }

    fn take_or_register(&mut self, waker: Option<&Waker>) -> Option<Result<Answer, Error>> {
        let mut state = self.0.as_ref()?.lock();
        if let State::Open { waker: registered, .. } = &mut *state {
            // A look without a waker must not unregister the task that waits.
            if waker.is_some() {
                *registered = waker.cloned();
            }
            return None;
        }
        let State::Settled(answer) = mem::replace(&mut *state, State::Taken) else { return None };
        drop(state);
        self.0 = None;
        Some(answer)
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        let Some(slot) = &self.0 else { return };
        let former = mem::replace(&mut *slot.lock(), State::Dropped);
        if let State::Open { on_drop: Some(report), .. } = former {
            report.send();
        }
    }
}

impl Slot {
    fn settle(&self, answer: Result<Answer, Error>) {
        let mut state = self.lock();
        match mem::replace(&mut *state, State::Taken) {
            State::Open { waker, .. } => {
                *state = State::Settled(answer);
                // Wake after the unlock, so that the woken thread does not block on the mutex.
                drop(state);
                if let Some(waker) = waker {
                    wake_task(waker);
                }
            }
            State::Callback(function) => {
                // The function may send further requests, so it runs without the lock.
                drop(state);
                function(answer);
            }
            // The watchdog has answered before.
            settled @ State::Settled(_) => *state = settled,
            State::Taken | State::Dropped => {}
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use super::*;

    fn pair() -> (Promise, Pending<u64>) {
        Promise::new(
            |answer| if let Answer::Snapshot(result) = answer { Some(result) } else { None },
        )
    }

    fn polled<T>(future: impl Future<Output = T>) -> Poll<T> {
        pin!(future).poll(&mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn an_answer_is_given_out_once() {
        let (promise, mut pending) = pair();
        assert!(polled(&mut pending).is_pending());
        assert_eq!(pending.try_take(), None);
        promise.answer(Ok(Answer::Snapshot(Ok(7))));
        assert_eq!(polled(&mut pending), Poll::Ready(Ok(7)));
        assert_eq!(pending.try_take(), None);
        let mut context = Context::from_waker(Waker::noop());
        assert!(pending.poll_answer(&mut context).is_pending());
    }

    /// Otherwise the caller would wait forever.
    #[test]
    #[should_panic(expected = "given out already")]
    fn awaiting_an_answer_twice_panics() {
        let (promise, mut pending) = pair();
        promise.answer(Ok(Answer::Snapshot(Ok(7))));
        assert_eq!(pending.try_take(), Some(Ok(7)));
        let _ = polled(pending);
    }

    #[test]
    fn a_dropped_promise_is_refused_or_unknown() {
        let (promise, pending) = pair();
        drop(promise);
        assert_eq!(polled(pending), Poll::Ready(Err(Error::Refused(Refusal::Stopped))));
        let (mut promise, pending) = pair();
        promise.doubtful();
        drop(promise);
        assert_eq!(polled(pending), Poll::Ready(Err(Error::Unknown(Doubt::Stopped))));
    }

    #[test]
    fn a_write_that_is_dropped_before_its_answer_is_reported_once() {
        let dropped = DroppedWrites::default();
        let (mut promise, pending) = pair();
        drop(pending);
        assert!(promise.report_drop(Ticket(1), &dropped), "before the engine has it");
        let (mut promise, pending) = pair();
        assert!(!promise.report_drop(Ticket(2), &dropped));
        drop(pending);
        let (mut promise, pending) = pair();
        assert!(!promise.report_drop(Ticket(3), &dropped));
        promise.answer(Ok(Answer::Snapshot(Ok(7))));
        drop(pending);
        assert_eq!((dropped.take(), dropped.take()), (vec![Ticket(2)], vec![]));
    }

    #[test]
    fn nobody_has_to_wait_for_an_answer() {
        let (promise, pending) = pair();
        drop(pending);
        promise.answer(Ok(Answer::Snapshot(Ok(7))));
    }
}
