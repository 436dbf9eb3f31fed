//! The callbacks of the embedding program, and their queue. They run on a thread of their own, so
//! they may be slow, block or panic.

use std::any::Any;
use std::mem;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use diskeyval_core::Event;
use diskeyval_host::{
    Backlog, ForkGuard, Notice, Subscription, fit_backlog, log_guarded, panic_message,
};
use tracing::error;

use crate::sync::{
    Arc, AtomicBool, AtomicU64, Condvar, Instant, Mutex, MutexGuard, Ordering, PoisonError, Waker,
    lock,
};

/// Identifies a subscription of [`Node::on`](crate::Node::on), for [`Node::off`](crate::Node::off).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct SubscriptionId(pub(crate) u64);

/// A callback for the answer to one request.
pub(crate) trait Job: Send + Sync {
    /// Runs the callback. It is called once.
    fn run(&self);
}

/// The callbacks of a node, and the queue of the thread that runs them.
#[derive(Default)]
pub(crate) struct Hub {
    limits: crate::Limits,
    last_id: AtomicU64,
    queue: Mutex<Queue>,
    arrived: Condvar,
    functions: Mutex<Vec<Arc<Function>>>,
    process: ForkGuard,
}

#[derive(Default)]
struct Queue {
    notices: Backlog,
    jobs: Vec<Arc<dyn Job>>,
    /// How many events were ever put here: a subscription receives only later ones.
    put: u64,
    sleep: Option<Sleep>,
    /// The thread has to wake even without a callback.
    is_interrupted: bool,
    /// The answers of a turn are being given, and the thread is woken afterwards.
    is_held: bool,
    closed: bool,
}

/// Where the thread waits.
enum Sleep {
    OnCondvar,
    /// It runs the driver.
    InPoll(Arc<Waker>),
}

/// The callbacks that ran until none was left.
pub(crate) struct Run {
    pub(crate) began: Instant,
    pub(crate) took: Duration,
    /// How many of them took an answer.
    pub(crate) answers: u32,
}

struct Function {
    id: SubscriptionId,
    /// How many events were put before it was subscribed.
    since: u64,
    live: AtomicBool,
    subscription: Mutex<Option<Subscription>>,
    call: Mutex<Callback>,
}

pub(crate) type Callback = Box<dyn FnMut(&Notice) + Send>;

impl Queue {
    fn is_empty(&self) -> bool {
        self.notices.is_empty() && self.jobs.is_empty()
    }
}

impl Hub {
    pub(crate) fn new(limits: &crate::Limits) -> Hub {
        let queue = Queue { notices: fit_backlog(Backlog::default(), limits), ..Queue::default() };
        Hub { limits: limits.clone(), queue: Mutex::new(queue), ..Hub::default() }
    }

    /// Returns `true` in a forked child, which lacks the thread.
    pub(crate) fn is_forked(&self) -> bool {
        self.process.has_forked()
    }

    /// Calls `call` for everything that happens from now on, and keeps its subscription for as
    /// long.
    pub(crate) fn add_function(
        &self,
        call: Callback,
        subscription: Option<Subscription>,
    ) -> SubscriptionId {
        let id = SubscriptionId(self.last_id.fetch_add(1, Ordering::Relaxed) + 1);
        // The locks are released before the function is dropped, here and below: what it owns may
        // call the node when it is dropped.
        let mut functions = lock(&self.functions);
        let queue = lock(&self.queue);
        if !queue.closed {
            let (since, live, subscription) =
                (queue.put, AtomicBool::new(true), Mutex::new(subscription));
            functions.push(Arc::new(Function {
                id,
                since,
                live,
                subscription,
                call: Mutex::new(call),
            }));
        }
        id
    }

    /// Returns whether there was such a subscription.
    pub(crate) fn remove_function(&self, id: SubscriptionId) -> bool {
        let mut functions = lock(&self.functions);
        let Some(at) = functions.iter().position(|function| function.id == id) else {
            return false;
        };
        let removed = functions.remove(at);
        drop(functions);
        removed.live.store(false, Ordering::Release);
        lock(&removed.subscription).take();
        true
    }

    /// Queues the events of a turn, then gives the answers: a subscriber receives a change before
    /// the callback of its write runs. The thread is woken once for all of them.
    pub(crate) fn publish(&self, events: &[Event], answer: impl FnOnce()) {
        let heard = !events.is_empty() && !lock(&self.functions).is_empty();
        let mut queue = lock(&self.queue);
        if heard {
            for event in events {
                queue.notices.push(event);
            }
            queue.put += events.len() as u64;
        }
        queue.is_held = true;
        // Only the driver publishes, so its poll has ended.
        queue.sleep.take_if(|sleep| matches!(sleep, Sleep::InPoll(_)));
        drop(queue);
        answer();
        let mut queue = lock(&self.queue);
        queue.is_held = false;
        if !queue.is_empty() {
            self.wake(queue);
        }
    }

    /// Runs one callback on the notifier's thread, or at once on this one if that has ended.
    pub(crate) fn run(&self, job: Arc<dyn Job>) {
        let mut queue = lock(&self.queue);
        if queue.closed {
            drop(queue);
            job.run();
        } else {
            queue.jobs.push(job);
            if !queue.is_held {
                self.wake(queue);
            }
        }
    }

    /// One system call for a whole batch, and none while the thread is busy.
    fn wake(&self, mut queue: MutexGuard<'_, Queue>) {
        let sleep = queue.sleep.take();
        drop(queue);
        match sleep {
            Some(Sleep::OnCondvar) => self.arrived.notify_one(),
            // If this fails, the thread finds the callback after the next turn.
            Some(Sleep::InPoll(waker)) => _ = waker.wake(),
            None => {}
        }
    }

    /// Makes the thread begin a run, even without a callback.
    pub(crate) fn interrupt(&self) {
        let mut queue = lock(&self.queue);
        queue.is_interrupted = true;
        self.wake(queue);
    }

    /// Marks the thread as waiting in the poll of this waker. Returns `false` if a callback is
    /// queued: then it must not wait.
    pub(crate) fn may_poll(&self, waker: &Arc<Waker>) -> bool {
        let mut queue = lock(&self.queue);
        queue.sleep = queue.is_empty().then(|| Sleep::InPoll(waker.clone()));
        queue.sleep.is_some()
    }

    /// Lets the thread run what is queued, and end.
    pub(crate) fn close(&self) {
        lock(&self.queue).closed = true;
        self.arrived.notify_one();
    }

    /// Runs callbacks until the hub is closed. Calls `after` whenever none is left.
    pub(crate) fn serve(&self, mut after: impl FnMut(Run)) {
        let mut told = 0;
        while self.wait() {
            let (began, mut answers) = (Instant::now(), 0_u32);
            while let Some((mut notices, jobs)) = self.next_batch() {
                while let Some(notice) = notices.pop() {
                    told += if let Notice::Lagged { missed } = notice { missed } else { 1 };
                    self.tell(&notice, told);
                }
                for job in jobs {
                    answers = answers.saturating_add(1);
                    if let Err(panic) = catch_unwind(AssertUnwindSafe(|| job.run())) {
                        log_panic(&*panic);
                    }
                }
            }
            after(Run { began, took: began.elapsed(), answers });
        }
        // Nothing calls these functions any more, and they may hold handles of this node.
        let functions = mem::take(&mut *lock(&self.functions));
        functions.into_iter().for_each(drop_function);
    }

    /// Waits for a callback or an interruption. Returns `false` at the end.
    fn wait(&self) -> bool {
        let mut queue = lock(&self.queue);
        while !mem::take(&mut queue.is_interrupted) && queue.is_empty() {
            if queue.closed {
                return false;
            }
            queue.sleep = Some(Sleep::OnCondvar);
            queue = self.arrived.wait(queue).unwrap_or_else(PoisonError::into_inner);
        }
        queue.sleep = None;
        true
    }

    fn next_batch(&self) -> Option<(Backlog, Vec<Arc<dyn Job>>)> {
        let mut queue = lock(&self.queue);
        (!queue.is_empty()).then(|| {
            (
                mem::replace(&mut queue.notices, fit_backlog(Backlog::default(), &self.limits)),
                mem::take(&mut queue.jobs),
            )
        })
    }

    /// Calls every function that was subscribed before the event with this number.
    fn tell(&self, notice: &Notice, number: u64) {
        // No lock is held during a call: it may subscribe and unsubscribe.
        let functions = lock(&self.functions).clone();
        for function in functions {
            if function.since < number && function.live.load(Ordering::Acquire) {
                self.call(&function, notice);
            }
            drop_function(function);
        }
    }

    fn call(&self, function: &Function, notice: &Notice) {
        let mut call = lock(&function.call);
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| call(notice))) {
            drop(call);
            self.remove_function(function.id);
            log_guarded(|| {
                error!(
                    subscription = function.id.0,
                    what = panic_message(&*panic),
                    "a subscribed function has panicked, and its subscription has ended"
                )
            });
        }
    }
}

/// Logs the panic of a callback for an answer.
pub(crate) fn log_panic(panic: &(dyn Any + Send)) {
    log_guarded(|| {
        error!(what = panic_message(panic), "the function that was to take an answer has panicked")
    });
}

/// Drops a reference to a function. It is the last one after an `off` during a call, and what the
/// function owns may panic then.
fn drop_function(function: Arc<Function>) {
    let id = function.id;
    if let Err(panic) = catch_unwind(AssertUnwindSafe(|| drop(function))) {
        log_guarded(|| {
            error!(
                subscription = id.0,
                what = panic_message(&*panic),
                "what a subscribed function held has panicked at its end"
            )
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{self, Receiver, Sender};
    use std::thread;

    use diskeyval_core::Term;

    use super::*;

    impl<F: FnOnce() + Send> Job for Mutex<Option<F>> {
        fn run(&self) {
            lock(self).take().expect("it runs once")();
        }
    }

    fn once(function: impl FnOnce() + Send + 'static) -> Arc<dyn Job> {
        Arc::new(Mutex::new(Some(function)))
    }

    fn new_leader(term: u64) -> Event {
        Event::Leader { leader: None, term: Term(term) }
    }

    fn served() -> (Arc<Hub>, thread::JoinHandle<()>) {
        let hub = Arc::new(Hub::default());
        let serving = hub.clone();
        (hub, thread::spawn(move || serving.serve(drop)))
    }

    fn recorder() -> (Callback, Receiver<Notice>) {
        let (sender, receiver): (Sender<Notice>, _) = mpsc::channel();
        (
            Box::new(move |notice| sender.send(notice.clone()).expect("the test still listens")),
            receiver,
        )
    }

    fn next<T>(receiver: &Receiver<T>) -> T {
        receiver.recv_timeout(Duration::from_secs(60)).expect("something comes")
    }

    #[test]
    fn a_function_hears_of_what_happens_after_its_subscription_and_until_its_end() {
        let (hub, thread) = served();
        let (function, early) = recorder();
        hub.add_function(function, None);
        hub.publish(&[new_leader(1)], || ());
        let (function, late) = recorder();
        hub.add_function(function, None);
        hub.publish(&[new_leader(2)], || ());
        assert_eq!(next(&early), Notice::Event(new_leader(1)));
        assert_eq!(next(&early), Notice::Event(new_leader(2)));
        assert_eq!(next(&late), Notice::Event(new_leader(2)));
        assert!(hub.remove_function(SubscriptionId(1)));
        assert!(!hub.remove_function(SubscriptionId(1)));
        hub.publish(&[new_leader(3)], || ());
        assert_eq!(next(&late), Notice::Event(new_leader(3)));
        assert!(early.try_recv().is_err());
        hub.close();
        thread.join().expect("no panic");
    }

    #[test]
    fn a_function_that_panics_loses_its_subscription_and_harms_nobody() {
        let (hub, thread) = served();
        hub.add_function(Box::new(|_| panic!("on purpose")), None);
        let (function, healthy) = recorder();
        hub.add_function(function, None);
        hub.publish(&[new_leader(1), new_leader(2)], || hub.run(once(|| panic!("on purpose"))));
        assert_eq!(next(&healthy), Notice::Event(new_leader(1)));
        assert_eq!(next(&healthy), Notice::Event(new_leader(2)));
        assert!(!hub.remove_function(SubscriptionId(1)));
        hub.publish(&[new_leader(3)], || ());
        assert_eq!(next(&healthy), Notice::Event(new_leader(3)));
        hub.close();
        thread.join().expect("no panic");
    }

    /// A panicking callback must not end the thread, which would lose all answers of the node.
    #[test]
    fn what_a_function_holds_may_panic_when_it_is_dropped() {
        struct Spiteful;
        impl Drop for Spiteful {
            fn drop(&mut self) {
                panic!("on purpose");
            }
        }
        let (hub, thread) = served();
        let (inner, held) = (hub.clone(), Spiteful);
        let function = move |_: &Notice| {
            let _held = &held;
            assert!(inner.remove_function(SubscriptionId(1)));
        };
        hub.add_function(Box::new(function), None);
        let last = Spiteful;
        let function = move |_: &Notice| {
            let _held = &last;
        };
        hub.add_function(Box::new(function), None);
        hub.publish(&[new_leader(1)], || ());
        let (sender, receiver) = mpsc::channel();
        hub.run(once(move || sender.send(()).expect("the test still listens")));
        next(&receiver);
        hub.close();
        thread.join().expect("no panic");
    }

    #[test]
    fn a_function_may_subscribe_and_unsubscribe() {
        let (hub, thread) = served();
        let inner = hub.clone();
        let (sender, receiver) = mpsc::channel();
        let added = hub.add_function(
            Box::new(move |_| {
                assert!(inner.remove_function(SubscriptionId(1)));
                inner.add_function(Box::new(|_| {}), None);
                sender.send(()).expect("the test still listens");
            }),
            None,
        );
        assert_eq!(added, SubscriptionId(1));
        hub.publish(&[new_leader(1)], || ());
        next(&receiver);
        assert!(hub.remove_function(SubscriptionId(2)));
        hub.close();
        thread.join().expect("no panic");
    }

    #[test]
    fn what_was_handed_over_runs_before_the_end_and_in_order() {
        let (hub, thread) = served();
        let (function, notices) = recorder();
        hub.add_function(function, None);
        let (sender, ends) = mpsc::channel();
        let job = move || sender.send(notices.try_recv()).expect("still heard");
        hub.publish(&[new_leader(1)], || hub.run(once(job)));
        hub.close();
        thread.join().expect("no panic");
        assert_eq!(next(&ends), Ok(Notice::Event(new_leader(1))));
        let (sender, here) = mpsc::channel();
        hub.run(once(move || sender.send(thread::current().id()).expect("still heard")));
        assert_eq!(next(&here), thread::current().id());
    }
}
