//! Tests async functions of a program on a simulated cluster: [`test()`].

use core::cell::RefCell;
use core::future::{Future, poll_fn};
use core::pin::Pin;
use core::task::{Poll, Waker};
use core::time::Duration;
use std::collections::BTreeMap;
use std::rc::Rc;

use diskeyval_core::host::Handle;
use diskeyval_core::{Answer, Ticket};

use crate::Sim;
use crate::program::{Hands, Program};
use crate::tasks::{Place, Process};

/// Runs a test on a simulated cluster. The seed decides its size and its faults.
///
/// ```
/// use diskeyval_core::host::Handle;
///
/// diskeyval_sim::test(7, |cluster| async move {
///     cluster.recovered().await;
///     let written = cluster.on_leader(|node: Handle| async move { node.set("k", "v").await }).await;
///     assert!(matches!(written, Some(Ok(_))));
/// });
/// ```
///
/// # Panics
/// If the test panics or does not end, or if the store violates a rule. The message has the smallest schedule that does so.
pub fn test<F: Future<Output = ()> + 'static>(seed: u64, body: impl Fn(Cluster) -> F) {
    let sim = Sim::builder().build().expect("the default settings are possible");
    sim.assert_clean(seed..seed.saturating_add(1), || Test::new(&body));
}

type Task = Pin<Box<dyn Future<Output = ()>>>;

/// The simulated cluster, as a test sees it.
///
/// Its methods take functions of a node. That node is a `diskeyval_smol::Node`, or any other type that is made from a [`Handle`].
/// Its keys, batches, scans, watches, leases, locks and timers are simulated. Its events and its published status are not.
#[derive(Clone)]
pub struct Cluster {
    shared: Rc<RefCell<Shared>>,
    /// Has the timers of the test.
    outside: Handle,
}

/// What a test has asked for, and what it waits for.
#[derive(Default)]
struct Shared {
    /// What runs in each process.
    services: Vec<Rc<dyn Fn(Handle) -> Task>>,
    /// What waits for a leader, to run there once.
    calls: Vec<Box<dyn FnOnce(Handle) -> Task>>,
    has_recovered: bool,
    waiting: Vec<Waker>,
}

impl Cluster {
    /// Runs a function in the process of each node. It is dropped when the process dies, and called again in the next one.
    pub fn on_each_node<N: From<Handle>, F: Future<Output = ()> + 'static>(
        &self,
        service: impl Fn(N) -> F + 'static,
    ) {
        self.shared.borrow_mut().services.push(Rc::new(move |handle| Box::pin(service(handle.into()))));
    }

    /// Runs a function in the process of the leader, as soon as there is one. Returns `None` if that process dies first.
    pub async fn on_leader<N: From<Handle>, F: Future<Output: 'static> + 'static>(
        &self,
        call: impl FnOnce(N) -> F + 'static,
    ) -> Option<F::Output> {
        let result = Rc::new(RefCell::new(None));
        let (sent, end) = (result.clone(), WakesTest(self.shared.clone()));
        self.shared.borrow_mut().calls.push(Box::new(move |handle| {
            let running = call(handle.into());
            Box::pin(async move {
                let _end = end;
                sent.replace(Some(running.await));
            })
        }));
        // The task has the other reference until it ends or dies.
        self.until(|_| Rc::strong_count(&result) == 1).await;
        result.take()
    }

    /// Waits until the faults are over, and a majority serves again.
    pub async fn recovered(&self) {
        self.until(|shared| shared.has_recovered).await;
    }

    /// Waits for simulated time.
    pub async fn sleep(&self, span: Duration) {
        self.outside.sleep(span).await;
    }

    async fn until(&self, holds: impl Fn(&Shared) -> bool) {
        let check = poll_fn(|context| {
            let shared = &mut *self.shared.borrow_mut();
            if holds(shared) {
                return Poll::Ready(());
            }
            shared.waiting.push(context.waker().clone());
            Poll::Pending
        });
        check.await;
    }
}

/// Lets the test look at its conditions again when it is dropped.
struct WakesTest(Rc<RefCell<Shared>>);

impl Drop for WakesTest {
    fn drop(&mut self) {
        self.0.borrow_mut().waiting.drain(..).for_each(Waker::wake);
    }
}

/// A test as a [`Program`], for a [`Sim`] with options of your own: `sim.assert_clean(0..100, || Test::new(&body))`.
pub struct Test {
    shared: Rc<RefCell<Shared>>,
    outside: Process,
    /// The process of each node that is up, and how many of the services it has started.
    nodes: BTreeMap<usize, (Process, usize)>,
}

/// How often a call looks for a leader.
const LOOK: Duration = Duration::from_millis(10);

/// The tag of the timer for that.
const LOOKS: u64 = 1;

impl Test {
    /// Creates one run of a test.
    pub fn new<F: Future<Output = ()> + 'static>(body: impl FnOnce(Cluster) -> F) -> Test {
        let (shared, mut outside) = (Rc::<RefCell<Shared>>::default(), Process::new(Place::Outside));
        outside.spawn(body(Cluster { shared: shared.clone(), outside: outside.handle.clone() }));
        Test { shared, outside, nodes: BTreeMap::new() }
    }

    /// Lets the process of a node go on, and then the test.
    fn run(&mut self, hands: &mut Hands<'_, '_>, node: Option<usize>) {
        // A test may look at the locks of all processes.
        self.nodes.values().for_each(|(process, _)| _ = process.set_clock(hands));
        self.outside.set_clock(hands);
        if let Some((process, _)) = node.and_then(|node| self.nodes.get_mut(&node)) {
            process.run(hands);
        }
        self.outside.run(hands);
        for (node, (process, started)) in &mut self.nodes {
            let services = self.shared.borrow().services[*started..].to_vec();
            *started += services.len();
            let mut tasks: Vec<Task> =
                services.iter().map(|service| service(process.handle.clone())).collect();
            if !self.shared.borrow().calls.is_empty() && hands.leader() == Some(*node) {
                let calls = core::mem::take(&mut self.shared.borrow_mut().calls);
                tasks.extend(calls.into_iter().map(|call| call(process.handle.clone())));
            }
            if !tasks.is_empty() {
                tasks.into_iter().for_each(|task| process.spawn(task));
                // The process may be paused.
                process.wake_in(hands, Duration::ZERO);
            }
        }
    }
}

impl Drop for Test {
    fn drop(&mut self) {
        // These may hold the cluster that holds them.
        let shared = self.shared.take();
        drop(shared);
    }
}

impl Program for Test {
    fn listens(&self) -> bool {
        false
    }

    fn begin(&mut self, hands: &mut Hands<'_, '_>) {
        self.wake(hands, LOOKS);
    }

    fn up(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        self.nodes.insert(node, (Process::new(Place::Node(node)), 0));
        self.run(hands, None);
    }

    fn down(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        self.nodes.remove(&node);
        self.run(hands, None);
    }

    fn wake(&mut self, hands: &mut Hands<'_, '_>, tag: u64) {
        match tag {
            LOOKS => hands.wake_in(LOOK, LOOKS),
            _ => self.outside.is_due(),
        }
        self.run(hands, None);
    }

    fn wake_node(&mut self, hands: &mut Hands<'_, '_>, node: usize, _: u64) {
        self.nodes.get_mut(&node).into_iter().for_each(|(process, _)| process.is_due());
        self.run(hands, Some(node));
    }

    fn lease(&mut self, _: &mut Hands<'_, '_>, node: usize, number: u64, valid_until: Option<Duration>) {
        self.nodes.get(&node).into_iter().for_each(|(process, _)| process.lease(number, valid_until));
    }

    fn answered(&mut self, hands: &mut Hands<'_, '_>, node: usize, ticket: Ticket, answer: &Answer) {
        if self.nodes.get_mut(&node).is_some_and(|(process, _)| process.answered(ticket, answer)) {
            self.run(hands, Some(node));
        }
    }

    fn recovered(&mut self, hands: &mut Hands<'_, '_>) {
        self.shared.borrow_mut().has_recovered = true;
        drop(WakesTest(self.shared.clone()));
        self.run(hands, None);
    }

    fn done(&self) -> bool {
        self.outside.is_done()
    }
}
