//! A node with its threads, and the calls of a program. All writes set one key, so its revision
//! shows how recent a read is.

use std::time::Duration;

use diskeyval_core::{Answer, Command, Error, Instant, Limits, Outcome, Read, Refusal, Request};
use shuttle::sync::mpsc::{self, Receiver};
use shuttle::thread::JoinHandle;

use crate::driver::{Driving, EVENTS_THREAD, IO_THREAD, Reply, Shared};
use crate::host::inbox::Inbox;
use crate::notifier::{Hub, Job};
use crate::polls::Polls;
use crate::scheduler::{join, one_in, reach, spawn};
use crate::sync::{Arc, AtomicBool, Ordering};
use crate::threads::{Loans, run_callbacks, run_node};

pub(crate) const READ_PUBLISHED: &str = "a read finds published keys";
pub(crate) const READ_ASKS: &str = "a read asks the driver";

const KEY: &str = "key";

/// The revision of the key after a write or at a read, or why the node has refused the request.
pub(crate) type Revision = Result<u64, Refusal>;

#[derive(Clone)]
pub(crate) struct Node(pub(crate) Arc<Shared>);

/// The io thread and the events thread.
pub(crate) struct Threads([JoinHandle<()>; 2]);

impl Threads {
    pub(crate) fn join(self) {
        self.0.into_iter().for_each(join);
    }
}

impl Node {
    pub(crate) fn start(limits: &Limits) -> (Node, Threads) {
        let polls = Arc::new(Polls::default());
        let woken = polls.clone();
        let shared = Arc::new(Shared {
            inbox: Inbox::new(limits, move || woken.wake_node()),
            hub: Hub::new(limits),
            loans: Loans::default(),
            polls,
            is_broken: AtomicBool::new(false),
        });
        let (driving, node) = (Driving::new(shared.clone()), Node(shared.clone()));
        let io = spawn(IO_THREAD, move || run_node(driving));
        (node, Threads([io, spawn(EVENTS_THREAD, move || run_callbacks(&shared))]))
    }

    /// Starts a thread of the program.
    pub(crate) fn client<T: Send + 'static>(
        &self,
        name: &str,
        run: impl FnOnce(&Node) -> T + Send + 'static,
    ) -> JoinHandle<T> {
        let node = self.clone();
        spawn(name, move || run(&node))
    }

    /// Asks the engine to stop, or makes the driver fail while the engine still serves. Does not
    /// block.
    pub(crate) fn end(&self) {
        if one_in(3) {
            self.0.is_broken.store(true, Ordering::SeqCst);
            self.0.polls.wake_node();
        } else {
            self.0.inbox.stop(|| Reply(Box::new(drop)));
        }
    }

    /// Writes, and runs `then` on the thread that gives the answer.
    pub(crate) fn write_inline(&self, then: impl FnOnce(Revision) + Send + 'static) {
        self.ask(Request::Write(Command::set(KEY, "value")), then);
    }

    /// Writes, and has the notifier run `then`.
    pub(crate) fn write_then(&self, then: impl FnOnce(Revision) + Send + 'static) {
        let node = self.clone();
        self.write_inline(move |written| node.call_back(move || then(written)));
    }

    /// Writes, and returns the receiver of the answer.
    pub(crate) fn submit(&self) -> Receiver<Revision> {
        let (sender, answer) = mpsc::channel();
        self.write_inline(move |written| _ = sender.send(written));
        answer
    }

    /// Has the notifier run a function, as for an answer that has arrived already.
    pub(crate) fn call_back(&self, callback: impl FnOnce() + Send + 'static) {
        self.0.hub.run(Arc::new(Callback(std::sync::Mutex::new(Some(callback)))));
    }

    /// Reads locally, by the ways of `Handle::ask`. Blocks if it has to ask the driver.
    pub(crate) fn read(&self) -> Revision {
        let reads = &self.0.inbox.local_reads;
        if let Some(found) = reads.get(KEY.as_bytes(), Read::Local, || Instant::ZERO) {
            reach(READ_PUBLISHED);
            return Ok(found.map_or(0, |found| found.revision));
        }
        let request = Request::Get { key: KEY.into(), read: Read::Local };
        if let Some(answer) = reads.answer_callback(&request) {
            return revision(Ok(answer));
        }
        reach(READ_ASKS);
        let (sender, answer) = mpsc::channel();
        self.ask(request, move |read| _ = sender.send(read));
        wait(&answer)
    }

    fn ask(&self, request: Request, then: impl FnOnce(Revision) + Send + 'static) {
        let reply = Reply(Box::new(|answer| then(revision(answer))));
        self.0.inbox.ask(request, Duration::from_secs(1), reply);
    }
}

/// Blocks until an answer arrives.
pub(crate) fn wait<T>(answer: &Receiver<T>) -> T {
    answer.recv().expect("no request or callback is dropped without an answer")
}

fn revision(answer: Result<Answer, Error>) -> Revision {
    match answer {
        Ok(Answer::Written(Ok(Outcome::Set { revision }))) => Ok(revision),
        Ok(Answer::Read(Ok(found))) => Ok(found.map_or(0, |found| found.revision)),
        Ok(Answer::Written(Err(Error::Refused(why))) | Answer::Read(Err(Error::Refused(why))))
        | Err(Error::Refused(why)) => Err(why),
        other => panic!("a write or a read has the answer {other:?}"),
    }
}

struct Callback<F>(std::sync::Mutex<Option<F>>);

impl<F: FnOnce() + Send> Job for Callback<F> {
    fn run(&self) {
        let callback = self.0.lock().expect("a panic ends the process").take();
        callback.expect("a callback runs once")();
    }
}
