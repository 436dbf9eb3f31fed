//! What a test can do with its simulated cluster.

use core::cell::{Cell, RefCell};
use core::future::{Future, poll_fn};
use core::pin::{Pin, pin};
use core::task::{Context, Poll, Waker};
use core::time::Duration;
use std::rc::Rc;

use diskeyval_core::ClientAccess;
use diskeyval_core::host::Handle;

use super::calls::Calls;
use crate::History;
use crate::cluster::CLIENTS_OF_TESTS;
use crate::schedule::REPLICA_CLIENTS;
use crate::workload::tasks::{Executor, Role, Task};

/// Makes the task that runs in a process.
pub(super) type Service = Box<dyn Fn(Handle) -> Task>;

/// The simulated cluster, as a test sees it.
///
/// Its methods take functions of a node or client. That is a `diskeyval_smol::Node`, `Client` or
/// `AnyStore`, or any other type that is made from a [`Handle`]. All its calls and timers are
/// simulated, except for certificates.
#[derive(Clone)]
pub struct Cluster {
    shared: Rc<Shared>,
    /// Has the timers of the test.
    outside: Handle,
    /// What the functions of services are to their processes.
    role: Role,
}

/// What a test shares with its run.
pub(super) struct Shared {
    pub(super) executor: Rc<Executor>,
    pub(super) asked: RefCell<Asked>,
    calls: Rc<RefCell<Calls>>,
    has_recovered: Cell<bool>,
    /// The tasks that wait for the recovery.
    waiting: RefCell<Vec<Waker>>,
    /// What the test itself waits for.
    waits: RefCell<Vec<Rc<str>>>,
    /// The task that runs is the test, or one that the test waits for.
    is_in_test: Cell<bool>,
    /// Such a task has run since this was cleared.
    pub(super) test_has_run: Cell<bool>,
}

/// What a test has asked for.
#[derive(Default)]
pub(super) struct Asked {
    /// What runs in the process of each node, in one version or two.
    pub(super) services: Vec<Vec<Service>>,
    /// What waits for a leader, to run there once.
    pub(super) calls: Vec<Box<dyn FnOnce(Handle) -> Task>>,
    /// Each with the rules of a replica, and one version of its service or two.
    pub(super) new_clients: Vec<(u64, Vec<ClientAccess>, Vec<Service>)>,
    clients: u64,
    replicas: u64,
}

impl Shared {
    pub(super) fn new() -> Shared {
        let calls = Rc::<RefCell<Calls>>::default();
        Shared {
            executor: Rc::new(Executor {
                log: Some(calls.clone()),
                is_of_user: true,
                ..Executor::default()
            }),
            asked: RefCell::default(),
            calls,
            has_recovered: Cell::new(false),
            waiting: RefCell::default(),
            waits: RefCell::default(),
            is_in_test: Cell::default(),
            test_has_run: Cell::default(),
        }
    }

    pub(super) fn recover(&self) {
        self.has_recovered.set(true);
        self.waiting.take().into_iter().for_each(Waker::wake);
    }

    /// Notes what the test waits for, until the result is dropped.
    fn note_wait(&self, what: impl FnOnce() -> String) -> Option<Rc<str>> {
        let (wait, mut waits) =
            (Rc::<str>::from(self.is_in_test.get().then(what)?), self.waits.borrow_mut());
        waits.retain(|other| Rc::strong_count(other) > 1);
        waits.push(wait.clone());
        Some(wait)
    }

    pub(super) fn waits(&self) -> Vec<Rc<str>> {
        self.waits.borrow().iter().filter(|wait| Rc::strong_count(wait) > 1).cloned().collect()
    }
}

impl Cluster {
    pub(super) fn new(shared: Rc<Shared>, outside: Handle) -> Cluster {
        Cluster { shared, outside, role: Role::Plain }
    }

    /// Calls the function only when its process runs.
    fn service<N: From<Handle>, F: Future<Output = ()> + 'static>(
        &self,
        function: impl Fn(N) -> F + 'static,
    ) -> Service {
        let (function, role) = (Rc::new(function), self.role);
        Box::new(move |handle| {
            let function = function.clone();
            Task::new(role, async move { function(handle.into()).await })
        })
    }

    /// Returns the cluster as a platform runs it. The function of
    /// [`on_each_node`](Cluster::on_each_node), [`roll_out`](Cluster::roll_out),
    /// [`on_new_client`](Cluster::on_new_client) or [`roll_out_clients`](Cluster::roll_out_clients)
    /// is then the `main` of its process:
    ///
    /// - When the function returns, the process exits with all its tasks, and starts again within a
    ///   second. If the cluster cannot do without the node, or the faults are over, the node runs
    ///   on meanwhile.
    /// - When the process is killed, none of its destructors runs during the test. So its channels
    ///   stay open, as the connections of a lost machine do, and a mutex that it shares with the
    ///   test stays locked.
    #[must_use = "only the functions that are started through the result are supervised"]
    pub fn supervised(&self) -> Cluster {
        Cluster { role: Role::Main, ..self.clone() }
    }

    /// Runs a function in the process of each node. It is dropped when the process dies, and called
    /// again in the next one.
    ///
    /// For a service, prefer [`supervised`](Cluster::supervised): in production, a crash runs no
    /// destructor.
    pub fn on_each_node<N: From<Handle>, F: Future<Output = ()> + 'static>(
        &self,
        service: impl Fn(N) -> F + 'static,
    ) {
        self.shared.asked.borrow_mut().services.push(vec![self.service(service)]);
    }

    /// As [`on_each_node`](Cluster::on_each_node), with a rollout: nodes start with `old`, and are
    /// replaced one by one by processes that run `new`. In some runs, both versions stay until the
    /// end.
    pub fn roll_out<
        N: From<Handle>,
        F: Future<Output = ()> + 'static,
        G: Future<Output = ()> + 'static,
    >(
        &self,
        old: impl Fn(N) -> F + 'static,
        new: impl Fn(N) -> G + 'static,
    ) {
        self.shared.asked.borrow_mut().services.push(vec![self.service(old), self.service(new)]);
    }

    /// Runs the handler of a request to your service. During faults, its client may leave: the
    /// future is then dropped at one of its `await`s, as a server does, and this returns `None`.
    pub async fn request<T>(&self, handler: impl Future<Output = T>) -> Option<T> {
        let (mut handler, executor) = (pin!(handler), &self.shared.executor);
        let leaves = || {
            let dropping = executor.dropping.borrow();
            let Some(mut system) = dropping.as_ref().map(|context| context.system()) else {
                return false;
            };
            let leaves = system.random().is_multiple_of(6);
            system.rare_outcomes.extend(
                leaves.then(|| "dropped the future of a request, whose client had left".into()),
            );
            leaves
        };
        poll_fn(|context| match handler.as_mut().poll(context) {
            Poll::Pending if leaves() => Poll::Ready(None),
            polled => polled.map(Some),
        })
        .await
    }

    /// Starts a remote client, and runs a function in its process. It is dropped when the process
    /// dies, and called again in the next one.
    ///
    /// The client has a name of its own, an instance and all rights. It gets SIGTERM only if it has
    /// called `end_on_signals`. For the replicas of a service, prefer
    /// [`roll_out_clients`](Cluster::roll_out_clients).
    ///
    /// # Panics
    /// If the test has 16 clients already.
    pub fn on_new_client<C: From<Handle>, F: Future<Output = ()> + 'static>(
        &self,
        service: impl Fn(C) -> F + 'static,
    ) {
        let mut asked = self.shared.asked.borrow_mut();
        let number = CLIENTS_OF_TESTS.start + asked.clients;
        assert!(
            CLIENTS_OF_TESTS.contains(&number),
            "a test can have {} remote clients",
            asked.clients
        );
        asked.clients += 1;
        asked.new_clients.push((number, Vec::new(), vec![self.service(service)]));
    }

    /// Starts `count` replicas of a service, each with a remote client as production has it: all
    /// have the name of the rules in `access` and only its rights, and none has an instance. They
    /// start with `old`. In most runs, a rollout gives each of them SIGTERM, and starts it again
    /// with `new`. The write of a replica may arrive after its lock has passed on.
    ///
    /// ```
    /// use diskeyval_core::ClientAccess;
    /// use diskeyval_core::host::Handle;
    ///
    /// diskeyval_sim::test(7, |cluster| async move {
    ///     let access = ClientAccess::to_write("web").unwrap().prefix("app/");
    ///     let service = |client: Handle| async move {
    ///         assert!(client.set("other", "key").await.is_err())
    ///     };
    ///     cluster.roll_out_clients([access], 3, service, service);
    ///     cluster.recovered().await;
    ///     cluster.on_leader(|node: Handle| async move { node.set("other", "key").await }).await;
    /// });
    /// ```
    ///
    /// # Panics
    /// If the rules are none, or have `*` or different names; or if the test would have more than
    /// 16 replicas.
    pub fn roll_out_clients<
        C: From<Handle>,
        F: Future<Output = ()> + 'static,
        G: Future<Output = ()> + 'static,
    >(
        &self,
        access: impl IntoIterator<Item = ClientAccess>,
        count: usize,
        old: impl Fn(C) -> F + 'static,
        new: impl Fn(C) -> G + 'static,
    ) {
        let access = Vec::from_iter(access);
        let has_one_name = access.first().is_some_and(|first| {
            first.name != "*" && access.iter().all(|rule| rule.name == first.name)
        });
        assert!(
            has_one_name,
            "replicas need at least one rule, and all rules need the name of their client"
        );
        let (old, new, mut asked) = (Rc::new(old), Rc::new(new), self.shared.asked.borrow_mut());
        for _ in 0..count {
            let number = REPLICA_CLIENTS.start + asked.replicas;
            assert!(
                REPLICA_CLIENTS.contains(&number),
                "a test can have {} replicas with clients",
                asked.replicas
            );
            let (old, new) = (old.clone(), new.clone());
            let versions = vec![
                self.service(move |client| old(client)),
                self.service(move |client| new(client)),
            ];
            asked.replicas += 1;
            asked.new_clients.push((number, access.clone(), versions));
        }
    }

    /// Runs a function in the process of the leader, as soon as there is one. Returns `None` if
    /// that process dies first.
    pub async fn on_leader<N: From<Handle>, F: Future<Output: 'static> + 'static>(
        &self,
        call: impl FnOnce(N) -> F + 'static,
    ) -> Option<F::Output> {
        let (sender, mut result) = JoinHandle::new(&self.shared);
        result.wait = self.shared.note_wait(|| "a function of `on_leader`".into());
        let call = move |handle: Handle| sender.task(async move { call(handle.into()).await });
        self.shared.asked.borrow_mut().calls.push(Box::new(call));
        result.await
    }

    /// Runs a future beside the caller, in the same process: it is paused with that process, and
    /// dies with it. Unlike with `tokio::spawn`, the future need not be `Send`.
    pub fn spawn<T: 'static>(&self, future: impl Future<Output = T> + 'static) -> JoinHandle<T> {
        let (sender, result) = JoinHandle::new(&self.shared);
        self.shared.executor.spawned.borrow_mut().push(sender.task(future));
        result
    }

    pub(super) fn spawn_test(&self, test: impl Future<Output = ()> + 'static) -> JoinHandle<()> {
        let result = self.spawn(test);
        result.slot.borrow_mut().is_of_test = true;
        result
    }

    /// Waits until the faults are over, and a majority serves again. The other nodes may stay down,
    /// cut off, or outside the cluster.
    pub async fn recovered(&self) {
        let check = poll_fn(|context| {
            if self.shared.has_recovered.get() {
                return Poll::Ready(());
            }
            let mut waiting = self.shared.waiting.borrow_mut();
            if !waiting.iter().any(|other| other.will_wake(context.waker())) {
                waiting.push(context.waker().clone());
            }
            Poll::Pending
        });
        check.await;
    }

    /// Returns the simulated time since the start of the run. No process could know it: a service
    /// uses the clock of its node.
    pub fn now(&self) -> Duration {
        Duration::from_nanos(self.outside.now().as_nanos())
    }

    /// Waits for simulated time.
    pub async fn sleep(&self, span: Duration) {
        let _wait = self.shared.note_wait(|| format!("a `sleep` of {span:?}"));
        self.outside.sleep(span).await;
    }

    /// Returns the calls of all nodes and clients so far, for [`check`](crate::check), which needs
    /// a different value in each write.
    ///
    /// The history has the keys that were only changed by `set`, `delete`, and comparisons of their
    /// values. It has every read of such a key, so the checker also finds a stale `Read::Local`.
    pub fn history(&self) -> History {
        self.shared.calls.borrow().history()
    }
}

/// The result of a task of [`Cluster::spawn`]; `None` if its process has died first. Dropping this
/// lets the task go on.
pub struct JoinHandle<T> {
    slot: Rc<RefCell<Slot<T>>>,
    shared: Rc<Shared>,
    wait: Option<Rc<str>>,
}

struct Slot<T> {
    result: Option<T>,
    is_finished: bool,
    waker: Option<Waker>,
    /// The task is the test, or the test waits for it.
    is_of_test: bool,
}

/// The task's end of a [`JoinHandle`].
struct Sender<T>(Rc<RefCell<Slot<T>>>, Rc<Shared>);

impl<T: 'static> Sender<T> {
    fn task(self, future: impl Future<Output = T> + 'static) -> Task {
        let (slot, shared, mut future) = (self.0.clone(), self.1.clone(), Box::pin(future));
        let noted = poll_fn(move |context| {
            let is_of_test = slot.borrow().is_of_test;
            shared.is_in_test.set(is_of_test);
            shared.test_has_run.update(|has_run| has_run || is_of_test);
            let polled = future.as_mut().poll(context);
            shared.is_in_test.set(false);
            polled.map(|result| slot.borrow_mut().result = Some(result))
        });
        let mut task = Task::new(Role::Plain, noted);
        task.guard = Some(Box::new(self));
        task
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        let mut slot = self.0.borrow_mut();
        slot.is_finished = true;
        slot.waker.take().into_iter().for_each(Waker::wake);
    }
}

impl<T> JoinHandle<T> {
    fn new(shared: &Rc<Shared>) -> (Sender<T>, JoinHandle<T>) {
        let slot = Rc::new(RefCell::new(Slot {
            result: None,
            is_finished: false,
            waker: None,
            is_of_test: false,
        }));
        (
            Sender(slot.clone(), shared.clone()),
            JoinHandle { slot, shared: shared.clone(), wait: None },
        )
    }

    /// Returns `true` if the task has ended, or has died with its process.
    pub fn is_finished(&self) -> bool {
        self.slot.borrow().is_finished
    }
}

impl<T> Future for JoinHandle<T> {
    type Output = Option<T>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<T>> {
        let JoinHandle { slot, shared, wait } = self.get_mut();
        let mut slot = slot.borrow_mut();
        if slot.is_finished {
            *wait = None;
            return Poll::Ready(slot.result.take());
        }
        *wait = wait.take().or_else(|| shared.note_wait(|| "a task of `spawn`".into()));
        slot.is_of_test = shared.is_in_test.get();
        slot.waker = Some(context.waker().clone());
        Poll::Pending
    }
}
