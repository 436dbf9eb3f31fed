//! The answer to a request that was sent.

use std::fmt;
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use diskeyval_core::{Error, host};
use diskeyval_host::{Blocking, wait, within, without_waiting};

use crate::notifier::{Hub, Job, log_panic};
use crate::sync::lock;

/// The pending answer to a request that was sent, for example by
/// [`Node::submit`](crate::Node::submit).
///
/// Block for it with [`wait`](Pending::wait), check for it with [`try_take`](Pending::try_take),
/// pass it to a callback with [`on_complete`](Pending::on_complete), or `.await` it on any
/// executor. Dropping a `Pending` does not withdraw the request. A write then counts as
/// [`Error::Unknown`], so it never takes effect after a later one was acknowledged.
///
/// The answer always arrives: within the time limit of the request, or when the node stops. It is
/// returned once. After that, `wait`, `on_complete` and `.await` panic.
#[doc(alias = "future")]
#[doc(alias = "promise")]
#[must_use = "the request has been made; dropping this only means not to learn what became of it"]
pub struct Pending<T> {
    answer: host::Pending<T>,
    hub: Arc<Hub>,
}

impl<T> Pending<T> {
    pub(crate) fn new(answer: host::Pending<T>, hub: Arc<Hub>) -> Pending<T> {
        Pending { answer, hub }
    }

    /// Blocks until the answer arrives, and returns it.
    ///
    /// # Errors
    /// Those of the request, for example of [`Node::set`](crate::Node::set).
    pub fn wait(self) -> Result<T, Error> {
        wait(self.answer)
    }

    /// Blocks for the answer, for `span` at most. Returns `None` if it has not arrived; you can
    /// then wait again. If the answer was returned before, this waits for all of `span`.
    pub fn wait_timeout(&mut self, span: Duration) -> Option<Result<T, Error>> {
        wait(within(&Blocking, span, poll_fn(|context| self.answer.poll_answer(context))))
    }

    /// Returns the answer if it has arrived and was not returned before. Does not wait.
    pub fn try_take(&mut self) -> Option<Result<T, Error>> {
        self.answer.try_take()
    }

    /// Passes the answer to `f` when it arrives.
    ///
    /// `f` runs on the thread of the node that also runs the callbacks of
    /// [`Node::on`](crate::Node::on). It may call the node and block, but delays the callbacks
    /// after it. The number of callbacks that wait there is not limited. If the node has stopped,
    /// `f` runs at once on the calling thread.
    pub fn on_complete(self, f: impl FnOnce(Result<T, Error>) + Send + 'static)
    where
        T: Send + 'static,
    {
        self.call_back(f, false);
    }

    /// Passes the answer to `f` on the [thread](crate::Node#threads) that runs the node. That saves
    /// up to two switches between threads for each request.
    ///
    /// **`f` must be short, and must not block**: meanwhile the node sends no heartbeat and answers
    /// nothing. `f` may send further requests by the calls that return a `Pending`, and read keys
    /// and views of the same node with [`Read::Local`](crate::Read::Local). A call that would wait
    /// for a node panics instead; a panic is logged, and harms nothing else. `f` can run before the
    /// callbacks of [`Node::on`](crate::Node::on) have seen the change of its write. If the answer
    /// has arrived already, this does the same as [`on_complete`](Pending::on_complete).
    ///
    /// ```
    /// # fn example(node: &diskeyval_mio::Node) {
    /// let (sender, results) = std::sync::mpsc::channel();
    /// let write = node.submit(diskeyval_mio::Command::set("k", "v"));
    /// write.on_complete_inline(move |result| _ = sender.send(result));
    /// # }
    /// ```
    pub fn on_complete_inline(self, f: impl FnOnce(Result<T, Error>) + Send + 'static)
    where
        T: Send + 'static,
    {
        self.call_back(f, true);
    }

    fn call_back(self, f: impl FnOnce(Result<T, Error>) + Send + 'static, is_inline: bool)
    where
        T: Send + 'static,
    {
        self.answer.check_not_taken();
        let Pending { mut answer, hub } = self;
        let call = Arc::new(Call { state: Mutex::new(None), hub, is_inline });
        // Locked until the waker is registered, so that a call at this moment finds the function.
        let mut state = lock(&call.state);
        match answer.poll_answer(&mut Context::from_waker(&Waker::from(call.clone()))) {
            Poll::Pending => *state = Some((Answer::Pending(answer), f)),
            Poll::Ready(answer) => {
                *state = Some((Answer::Taken(answer), f));
                drop(state);
                if call.hub.is_forked() { call.run() } else { call.hub.run(call.clone()) }
            }
        }
    }
}

/// A function that waits for an answer. The node only wakes it: the thread that runs the function
/// also takes the answer, which leaves less to do for the node's thread.
struct Call<T, F> {
    state: Mutex<Option<(Answer<T>, F)>>,
    hub: Arc<Hub>,
    is_inline: bool,
}

enum Answer<T> {
    Pending(host::Pending<T>),
    Taken(Result<T, Error>),
}

impl<T: Send, F: FnOnce(Result<T, Error>) + Send> Job for Call<T, F> {
    fn run(&self) {
        let state = lock(&self.state).take();
        match state {
            Some((Answer::Pending(mut answer), f)) => answer.try_take().map_or((), f),
            Some((Answer::Taken(answer), f)) => f(answer),
            None => {}
        }
    }
}

impl<T: Send + 'static, F: FnOnce(Result<T, Error>) + Send + 'static> Wake for Call<T, F> {
    fn wake(self: Arc<Self>) {
        if !self.is_inline {
            self.hub.run(self.clone());
        } else if let Err(panic) = without_waiting(|| self.run()) {
            log_panic(&*panic);
        }
    }
}

impl<T> Future for Pending<T> {
    type Output = Result<T, Error>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.answer).poll(context)
    }
}

impl<T> fmt::Debug for Pending<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pending").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::thread;

    use diskeyval_core::Answer;
    use diskeyval_host::Promise;

    use super::*;

    fn pair_on(hub: &Arc<Hub>) -> (Promise, Pending<u64>) {
        let (promise, answer) =
            Promise::new(
                |answer| if let Answer::Snapshot(result) = answer { Some(result) } else { None },
            );
        (promise, Pending::new(answer, hub.clone()))
    }

    fn pair() -> (Promise, Pending<u64>) {
        pair_on(&Arc::new(Hub::default()))
    }

    fn send(promise: Promise, answer: u64) {
        promise.answer(Ok(Answer::Snapshot(Ok(answer))));
    }

    #[test]
    fn an_answer_reaches_a_thread_that_waits_for_it() {
        let (promise, pending) = pair();
        let waiting = thread::spawn(move || pending.wait());
        send(promise, 7);
        assert_eq!(waiting.join().expect("no panic"), Ok(7));
    }

    #[test]
    fn who_waits_for_some_time_only_may_wait_again() {
        let (promise, mut pending) = pair();
        assert_eq!(pending.wait_timeout(Duration::from_millis(1)), None);
        send(promise, 7);
        assert_eq!(pending.wait_timeout(Duration::MAX), Some(Ok(7)));
        assert_eq!(pending.wait_timeout(Duration::from_millis(1)), None, "it is given out once");
    }

    #[test]
    fn a_function_gets_the_answer_whether_it_comes_first_or_last() {
        let (sender, receiver) = mpsc::channel();
        let hub = Arc::new(Hub::default());
        hub.close();
        for is_first in [true, false] {
            let (promise, pending) = pair_on(&hub);
            let sender = sender.clone();
            let call = move |answer| sender.send(answer).expect("still received");
            if is_first {
                send(promise, 1);
                pending.on_complete(call);
            } else {
                pending.on_complete(call);
                send(promise, 1);
            }
            assert_eq!(receiver.try_recv(), Ok(Ok(1)));
        }
    }

    #[test]
    fn an_inline_callback_runs_on_the_thread_that_answers_and_cannot_block_it() {
        let (sender, receiver) = mpsc::channel();
        let ((promise, pending), (_unanswered, other)) = (pair(), pair());
        pending.on_complete_inline(move |answer| {
            sender.send((answer, thread::current().id())).expect("still received");
            sender.send((other.wait(), thread::current().id())).expect("still received");
        });
        send(promise, 1);
        assert!(receiver.iter().eq([(Ok(1), thread::current().id())]));
    }

    /// Many waiters and answers at once: no wake-up is lost.
    #[test]
    fn no_wake_up_is_lost() {
        for round in 0..2_000 {
            let (promise, mut pending) = pair();
            let waiting = thread::spawn(move || pending.wait_timeout(Duration::from_secs(60)));
            send(promise, round);
            assert_eq!(waiting.join().expect("no panic"), Some(Ok(round)));
        }
    }
}
