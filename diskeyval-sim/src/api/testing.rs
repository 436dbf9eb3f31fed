//! Tests async functions of a program on a simulated cluster: [`test()`].

mod calls;
mod cluster;

use core::future::Future;
use core::time::Duration;
use std::collections::BTreeMap;
use std::rc::Rc;

use diskeyval_core::host::NodeInfo;
use diskeyval_core::{Answer, Event, Limits, NodeId, Ticket};
use diskeyval_host::simulation::Context;

use crate::Sim;
use crate::scenario::run::caught;
use crate::trace::observe::Violation;
use crate::workload::clients::describe;
use crate::workload::program::{BUDGET, Hands, Program, Wish};
use crate::workload::tasks::{Place, Processes, TOKIO_REMEDY};
pub use cluster::{Cluster, JoinHandle};
use cluster::{Service, Shared};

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

/// A test as a [`Program`], for a [`Sim`] with options of your own: `sim.assert_clean(0..100, || Test::new(&body))`.
pub struct Test {
    shared: Rc<Shared>,
    processes: Processes,
    body: JoinHandle<()>,
    /// For the process of each node that is up, how many of the services it has started, and their version.
    started: BTreeMap<usize, (usize, usize)>,
    /// What runs in the process of each remote client.
    clients: BTreeMap<u64, Service>,
}

/// How often a call looks for a leader.
const LOOK: Duration = Duration::from_millis(10);

/// The tag of the timer for that.
const LOOKS: u64 = 1;

impl Test {
    /// Creates one run of a test.
    pub fn new<F: Future<Output = ()> + 'static>(body: impl FnOnce(Cluster) -> F) -> Test {
        let shared = Rc::new(Shared::new());
        let mut processes = Processes::new(shared.executor.clone());
        let about = NodeInfo::client(NodeId::new("test").expect("a good name"));
        let outside = processes.begin(Place::Outside, Context::new(about, &Limits::default(), BUDGET));
        let cluster = Cluster::new(shared.clone(), outside.handle.clone());
        let body = cluster.spawn(body(cluster.clone()));
        shared.executor.spawned.take().into_iter().for_each(|task| outside.spawn(task));
        Test { shared, processes, body, started: BTreeMap::new(), clients: BTreeMap::new() }
    }

    /// Lets the test go on, and starts what it has asked for.
    fn go_on(&mut self, hands: &mut Hands<'_, '_>) {
        self.processes.run(hands, Place::Outside);
        for (node, (started, version)) in &mut self.started {
            let Some(process) = self.processes.get(Place::Node(*node)) else { continue };
            let mut asked = self.shared.asked.borrow_mut();
            for versions in &asked.services[*started..] {
                let service = &versions[*version % versions.len()];
                process.spawn(service(process.handle.clone()));
            }
            *started = asked.services.len();
            if !asked.calls.is_empty() && hands.leader() == Some(*node) {
                asked.calls.drain(..).for_each(|call| process.spawn(call(process.handle.clone())));
            }
        }
        if !hands.conditions.has_versions
            && self.shared.asked.borrow().services.iter().any(|versions| versions.len() > 1)
        {
            hands.wishes.push(Wish::HasVersions);
        }
        let clients = core::mem::take(&mut self.shared.asked.borrow_mut().new_clients);
        for (number, service) in clients {
            hands.wishes.push(Wish::AddClient(number));
            self.clients.insert(number, service);
            // The client exists by then.
            hands.wake_in(Duration::ZERO, number);
        }
        self.processes.schedule_woken(hands);
    }

    fn begin_client(&mut self, hands: &Hands<'_, '_>, number: u64) {
        let place = Place::Client(number);
        if let (Some(service), Some(context)) = (self.clients.get(&number), hands.machines.context(place)) {
            let process = self.processes.begin(place, context);
            process.spawn(service(process.handle.clone()));
        }
    }
}

impl Drop for Test {
    fn drop(&mut self) {
        // These may hold the cluster that holds them.
        drop((self.shared.asked.take(), self.shared.executor.spawned.take()));
    }
}

fn not_simulated(place: Place, what: &str) -> Violation {
    Violation::new(
        "P2",
        format!("a task of {place} uses {what}, so the run does not test it. {TOKIO_REMEDY}"),
    )
}

impl Program for Test {
    fn works_with_discovery(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Violation> {
        if let Some(panic) = cfg!(feature = "tokio").then(caught::swallowed).flatten() {
            return Err(Violation::new("assert", panic));
        }
        self.processes.check()?;
        self.shared.executor.escape.get().map_or(Ok(()), |(place, what)| Err(not_simulated(place, what)))
    }

    fn after_run(&mut self) -> Result<(), Violation> {
        if !self.done() {
            return Ok(());
        }
        self.clients.clear();
        self.shared.asked.take();
        self.processes
            .end_all()
            .map_or(Ok(()), |place| Err(not_simulated(place, "a timer or channel outside the simulation")))
    }

    fn event(&mut self, _: &mut Hands<'_, '_>, node: usize, _: &Event) {
        self.processes.get(Place::Node(node)).into_iter().for_each(|process| process.look_at_tokio());
    }

    fn listens(&self) -> bool {
        false
    }

    fn begin(&mut self, hands: &mut Hands<'_, '_>) {
        self.wake(hands, LOOKS);
    }

    fn up(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        let place = Place::Node(node);
        self.processes.begin(place, hands.machines.context(place).expect("it runs"));
        self.started.insert(node, (0, hands.conditions.deployed.contains(&node).into()));
        self.go_on(hands);
    }

    fn down(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        self.processes.end(Place::Node(node));
        self.started.remove(&node);
        self.go_on(hands);
    }

    fn client_down(&mut self, hands: &mut Hands<'_, '_>, client: u64) {
        self.begin_client(hands, client);
        self.go_on(hands);
    }

    fn wake(&mut self, hands: &mut Hands<'_, '_>, tag: u64) {
        match tag {
            LOOKS => hands.wake_in(LOOK, LOOKS),
            _ if self.processes.get(Place::of_timer(tag)).is_none() => self.begin_client(hands, tag),
            _ => self.processes.is_due(hands, Place::of_timer(tag)),
        }
        self.go_on(hands);
    }

    fn wake_node(&mut self, hands: &mut Hands<'_, '_>, node: usize, _: u64) {
        self.processes.is_due(hands, Place::Node(node));
        self.go_on(hands);
    }

    fn answered(&mut self, hands: &mut Hands<'_, '_>, _: usize, ticket: Ticket, answer: &Answer) {
        self.processes.answered(hands.now, ticket, answer);
    }

    fn client_answered(&mut self, hands: &mut Hands<'_, '_>, ticket: Ticket, answer: &Answer) {
        self.processes.answered(hands.now, ticket, answer);
    }

    fn recovered(&mut self, hands: &mut Hands<'_, '_>) {
        self.shared.recover();
        self.go_on(hands);
    }

    fn done(&self) -> bool {
        self.body.is_finished()
    }

    fn waits_for(&self) -> Option<String> {
        let mut text = self.shared.waits().join(" and ");
        if text.is_empty() {
            text =
                "a future that is not of the simulator, such as a channel or the timer of an executor".into();
        }
        let of_process = |(place, process): (&Place, &crate::workload::tasks::Process)| {
            let requests: Vec<String> = process.requests().take(3).map(describe).collect();
            (!requests.is_empty()).then(|| format!("{place}: {}", requests.join(", ")))
        };
        let requests: Vec<String> = self.processes.iter().filter_map(of_process).collect();
        Some(if requests.is_empty() {
            text
        } else {
            format!("{text} (unanswered at {})", requests.join("; "))
        })
    }
}
