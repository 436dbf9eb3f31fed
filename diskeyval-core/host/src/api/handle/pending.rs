//! The answer to a request that was sent.

use std::fmt;
use std::future::Future;
use std::mem;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

use diskeyval_proto::{Answer, Doubt, Error, Refusal};

use crate::{Requester, log, wake};

/// Takes the result of a request out of an answer; `None` if the two do not match, which only a bug can cause.
pub type ReadAnswer<T> = fn(Answer) -> Option<Result<T, Error>>;

/// The pending answer to a request that was sent. It always arrives, and is returned once.
///
/// Dropping this does not withdraw the request.
#[must_use = "the request was sent; dropping this only means not to learn its result"]
pub struct Pending<T> {
    slot: Arc<Slot>,
    read: ReadAnswer<T>,
}

impl<T> Pending<T> {
    /// Returns the answer if it has arrived and was not returned before. Does not wait.
    pub fn try_take(&mut self) -> Option<Result<T, Error>> {
        let answer = self.slot.take()?;
        Some(self.understood(answer))
    }

    /// Polls for the answer. If it was returned before, there will be no other.
    pub fn poll_answer(&mut self, context: &mut Context<'_>) -> Poll<Result<T, Error>> {
        self.slot.poll(context).map(|answer| self.understood(answer))
    }

    /// Checks that the answer was not returned before: a caller would wait for it forever.
    ///
    /// # Panics
    /// If it was.
    pub fn check_not_taken(&self) {
        let is_taken = matches!(*self.slot.lock(), State::Taken);
        assert!(!is_taken, "the answer to this request was given out already");
    }

    fn understood(&self, answer: Result<Answer, Error>) -> Result<T, Error> {
        (self.read)(answer?).unwrap_or_else(|| Err(mismatch()))
    }
}

/// Logs that an answer does not fit its request, and returns the error for the caller.
pub(super) fn mismatch() -> Error {
    tracing::error!(target: log::HANDLE, "an answer does not fit its request");
    Error::Unknown(Doubt::Stopped)
}

impl<T> Future for Pending<T> {
    type Output = Result<T, Error>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.check_not_taken();
        self.poll_answer(context)
    }
}

impl<T> fmt::Debug for Pending<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pending").finish_non_exhaustive()
    }
}

/// The sending end of a [`Pending`]: it gives one answer. If it is dropped before that (with its driver), the answer is
/// an error.
pub struct Promise {
    slot: Option<Arc<Slot>>,
    /// Whether the request may have had an effect by now.
    doubtful: bool,
}

impl Promise {
    /// Creates both ends.
    pub fn new<T>(read: ReadAnswer<T>) -> (Promise, Pending<T>) {
        let slot = Arc::new(Slot(Mutex::new(State::Open(None))));
        let pending = Pending { slot: slot.clone(), read };
        (Promise { slot: Some(slot), doubtful: false }, pending)
    }

    /// Creates a promise that passes its answer to a function, on the thread that gives the answer. The function must not block.
    pub(super) fn calling(function: impl FnOnce(Result<Answer, Error>) + Send + 'static) -> Promise {
        let slot = Arc::new(Slot(Mutex::new(State::Calls(Box::new(function)))));
        Promise { slot: Some(slot), doubtful: false }
    }

    /// Sends the answer.
    pub fn keep(mut self, answer: Result<Answer, Error>) {
        if let Some(slot) = self.slot.take() {
            slot.settle(answer);
        }
    }
}

impl Requester for Promise {
    fn doubtful(&mut self) {
        self.doubtful = true;
    }

    fn refuse(self, why: Refusal) {
        self.keep(Err(why.into()));
    }
}

impl Drop for Promise {
    fn drop(&mut self) {
        let Some(slot) = self.slot.take() else { return };
        let error = if self.doubtful { Error::Unknown(Doubt::Stopped) } else { Refusal::Stopped.into() };
        slot.settle(Err(error));
    }
}

impl fmt::Debug for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Promise").field("doubtful", &self.doubtful).finish_non_exhaustive()
    }
}

/// What both ends share: the only allocation of a pending request.
struct Slot(Mutex<State>);

enum State {
    Open(Option<Waker>),
    /// There is no [`Pending`].
    Calls(Box<dyn FnOnce(Result<Answer, Error>) + Send>),
    Settled(Result<Answer, Error>),
    Taken,
}

impl Slot {
    fn take(&self) -> Option<Result<Answer, Error>> {
        let mut state = self.lock();
        match mem::replace(&mut *state, State::Taken) {
            State::Settled(answer) => Some(answer),
            other => {
                *state = other;
                None
            }
        }
    }

    fn poll(&self, context: &Context<'_>) -> Poll<Result<Answer, Error>> {
        let mut state = self.lock();
        match mem::replace(&mut *state, State::Taken) {
            State::Settled(answer) => return Poll::Ready(answer),
            State::Open(_) => *state = State::Open(Some(context.waker().clone())),
            State::Calls(_) | State::Taken => {}
        }
        Poll::Pending
    }

    fn settle(&self, answer: Result<Answer, Error>) {
        let mut state = self.lock();
        match mem::replace(&mut *state, State::Taken) {
            State::Open(waker) => {
                *state = State::Settled(answer);
                // Woken outside the lock, or the woken thread would only run into it.
                drop(state);
                waker.into_iter().for_each(wake);
            }
            State::Calls(function) => {
                drop(state);
                function(answer);
            }
            State::Settled(_) | State::Taken => {}
        }
    }

    /// A panic of another thread while it held the lock does no harm: the content is valid at every step.
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use super::*;

    fn pair() -> (Promise, Pending<u64>) {
        Promise::new(|answer| if let Answer::Snapshot(result) = answer { Some(result) } else { None })
    }

    fn polled<T>(future: impl Future<Output = T>) -> Poll<T> {
        pin!(future).poll(&mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn an_answer_is_given_out_once() {
        let (promise, mut pending) = pair();
        assert!(polled(&mut pending).is_pending());
        assert_eq!(pending.try_take(), None);
        promise.keep(Ok(Answer::Snapshot(Ok(7))));
        assert_eq!(polled(&mut pending), Poll::Ready(Ok(7)));
        assert_eq!(pending.try_take(), None);
        let mut context = Context::from_waker(Waker::noop());
        assert!(pending.poll_answer(&mut context).is_pending());
    }

    /// Otherwise the caller would wait forever.
    #[test]
    #[should_panic(expected = "given out already")]
    fn who_awaits_an_answer_that_it_has_is_told() {
        let (promise, mut pending) = pair();
        promise.keep(Ok(Answer::Snapshot(Ok(7))));
        assert_eq!(pending.try_take(), Some(Ok(7)));
        let _ = polled(pending);
    }

    #[test]
    fn a_promise_that_is_dropped_ends_as_an_honest_error() {
        let (promise, pending) = pair();
        drop(promise);
        assert_eq!(polled(pending), Poll::Ready(Err(Error::Refused(Refusal::Stopped))));
        let (mut promise, pending) = pair();
        promise.doubtful();
        drop(promise);
        assert_eq!(polled(pending), Poll::Ready(Err(Error::Unknown(Doubt::Stopped))));
    }

    #[test]
    fn nobody_has_to_wait_for_an_answer() {
        let (promise, pending) = pair();
        drop(pending);
        promise.keep(Ok(Answer::Snapshot(Ok(7))));
    }
}
