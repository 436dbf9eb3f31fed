//! Tests async functions of a program on a simulated cluster: [`test()`].

mod calls;
mod cluster;

use core::future::Future;
use core::time::Duration;
use std::rc::Rc;

use diskeyval_core::{Answer, Event, Limits, NodeId, Ticket};
use diskeyval_host::NodeInfo;
use diskeyval_host::simulation::Context;
use diskeyval_proto::internal::SmallMap;

use crate::Sim;
use crate::trace::observe::{Rule, Violation};
use crate::workload::caught;
use crate::workload::program::{BUDGET, Hands, Instruction, Program};
pub use crate::workload::tasks::has_crashed;
use crate::workload::tasks::{Place, Processes, Sleeps, TOKIO_REMEDY};
pub use cluster::{Cluster, JoinHandle};
use cluster::{Service, Shared};

/// Runs a test on a simulated cluster. The seed decides its size and its faults.
///
/// ```
/// use diskeyval_core::host::Handle;
///
/// diskeyval_sim::test(7, |cluster| async move {
///     cluster.recovered().await;
///     let write = |node: Handle| async move { node.set("k", "v").await };
///     let written = cluster.on_leader(write).await;
///     assert!(matches!(written, Some(Ok(_))));
/// });
/// ```
///
/// # Panics
/// If the test panics or does not end, or if the store violates a rule. The message has the
/// smallest schedule that does so.
pub fn test<F: Future<Output = ()> + 'static>(seed: u64, body: impl Fn(Cluster) -> F) {
    let sim = Sim::builder().build().expect("the default settings are possible");
    sim.assert_clean(seed..seed.saturating_add(1), || Test::new(&body));
}

/// A test as a [`Program`], for a [`Sim`] with options of your own:
/// `sim.assert_clean(0..100, || Test::new(&body))`.
pub struct Test {
    shared: Rc<Shared>,
    processes: Processes,
    body: JoinHandle<()>,
    /// The version of the services in the process of each node that is up.
    versions: SmallMap<usize, usize>,
    /// What runs in the process of each remote client, in one version or two, and the version of
    /// its present process.
    clients: SmallMap<u64, (Vec<Service>, usize)>,
    /// A call waits for a leader, and its timer is set.
    is_looking: bool,
    sleeps: Sleeps,
}

/// How often a call looks for a leader.
const LOOK: Duration = Duration::from_millis(10);

/// How often the run looks whether the test sleeps, and the shortest sleep that does not count
/// against its time.
const SECOND: Duration = Duration::from_secs(1);
const LONG_SLEEP: Duration = Duration::from_secs(30);

/// The tags of the timers for both.
const LOOKS: u64 = 1;
const SLEEPS: u64 = 2;

impl Test {
    /// Creates one run of a test.
    pub fn new<F: Future<Output = ()> + 'static>(body: impl FnOnce(Cluster) -> F) -> Test {
        let shared = Rc::new(Shared::new());
        let mut processes = Processes::new(shared.executor.clone());
        let about = NodeInfo::client(NodeId::new("test").expect("a good name"));
        let outside =
            processes.begin(Place::Outside, Context::new(about, &Limits::default(), BUDGET));
        let cluster = Cluster::new(shared.clone(), outside.handle.clone());
        let body = cluster.spawn_test(body(cluster.clone()));
        shared.executor.spawned.take().into_iter().for_each(|task| outside.start(task));
        let (versions, clients, sleeps) = Default::default();
        Test { shared, processes, body, versions, clients, is_looking: false, sleeps }
    }

    /// Lets the test go on, and starts what it has asked for.
    fn go_on(&mut self, hands: &mut Hands<'_, '_>) {
        if self
            .processes
            .get(Place::Outside)
            .is_some_and(|it| it.has_woken_tasks() || it.has_new_timer())
        {
            self.processes.run(hands, Place::Outside);
        }
        self.start_tasks(hands);
        if !hands.conditions.has_versions
            && self.shared.asked.borrow().services.iter().any(|versions| versions.len() > 1)
        {
            hands.instructions.push(Instruction::HasVersions);
        }
        let clients = core::mem::take(&mut self.shared.asked.borrow_mut().new_clients);
        for (number, access, versions) in clients {
            hands.instructions.push(Instruction::AddClient(number, access));
            self.clients.insert(number, (versions, 0));
            // The client exists by then.
            hands.wake_in(Duration::ZERO, number);
        }
        self.processes.schedule_woken(hands);
    }

    /// Starts the services that a process lacks, and the calls that wait for a leader.
    fn start_tasks(&mut self, hands: &mut Hands<'_, '_>) {
        let mut asked = self.shared.asked.borrow_mut();
        for (node, version) in &self.versions {
            let Some(process) = self.processes.get(Place::Node(*node)) else { continue };
            for versions in
                &asked.services[core::mem::replace(&mut process.services, asked.services.len())..]
            {
                process.start(versions[*version % versions.len()](process.handle.clone()));
            }
            if !asked.calls.is_empty() && hands.leader() == Some(*node) {
                asked.calls.drain(..).for_each(|call| process.start(call(process.handle.clone())));
            }
        }
        for (number, (versions, version)) in &self.clients {
            if let Some(process) =
                self.processes.get(Place::Client(*number)).filter(|it| it.services == 0)
            {
                process.services = 1;
                process.start(versions[*version](process.handle.clone()));
            }
        }
        if !asked.calls.is_empty() && !core::mem::replace(&mut self.is_looking, true) {
            hands.wake_in(LOOK, LOOKS);
        }
    }

    fn begin_client(&mut self, hands: &Hands<'_, '_>, number: u64) {
        let place = Place::Client(number);
        if let Some((context, (_, version))) =
            hands.machines.context(place).zip(self.clients.get_mut(&number))
        {
            *version = hands.conditions.deployed_clients.contains(&number).into();
            self.processes.begin(place, context);
        }
    }

    /// Tokio does not say whether a task waits for a timer. So the test sleeps while nothing
    /// happens to it, and something could.
    fn count_sleep(&mut self, hands: &mut Hands<'_, '_>) {
        let can_wake =
            self.processes.get(Place::Outside).is_some_and(|process| process.can_be_woken());
        let if_long = |sleep| if sleep >= LONG_SLEEP { sleep } else { Duration::ZERO };
        self.sleeps.present += SECOND;
        if self.shared.test_has_run.take() || !can_wake {
            self.sleeps.ended += if_long(core::mem::take(&mut self.sleeps.present));
        }
        hands.instructions.push(Instruction::Sleeps(self.sleeps));
        hands.wake_in(SECOND, SLEEPS);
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
        Rule::P2,
        format!("a task of {place} uses {what}, so the run does not test it. {TOKIO_REMEDY}"),
    )
}

impl Program for Test {
    fn works_with_discovery(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Violation> {
        if let Some(panic) = cfg!(feature = "tokio").then(caught::swallowed).flatten() {
            return Err(Violation::new(Rule::Assert, panic));
        }
        self.processes.check()?;
        self.shared
            .executor
            .escape
            .get()
            .map_or(Ok(()), |(place, what)| Err(not_simulated(place, what)))
    }

    fn after_run(&mut self) -> Result<(), Violation> {
        if !self.done() {
            return Ok(());
        }
        self.clients.clear();
        self.shared.asked.take();
        self.processes.end_all().map_or(Ok(()), |place| {
            Err(not_simulated(place, "a timer or channel outside the simulation"))
        })
    }

    fn event(&mut self, _: &mut Hands<'_, '_>, node: usize, _: &Event) {
        self.processes
            .get(Place::Node(node))
            .into_iter()
            .for_each(|process| process.look_at_tokio());
    }

    fn listens(&self) -> bool {
        false
    }

    fn begin(&mut self, hands: &mut Hands<'_, '_>) {
        hands.instructions.push(Instruction::Sleeps(self.sleeps));
        self.go_on(hands);
    }

    fn up(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        let place = Place::Node(node);
        self.processes.begin(place, hands.machines.context(place).expect("it runs"));
        self.versions.insert(node, hands.conditions.deployed.contains(&node).into());
        self.go_on(hands);
    }

    fn down(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        if self
            .processes
            .get(Place::Node(node))
            .is_some_and(|process| process.has_running_main(hands.now))
        {
            hands
                .instructions
                .push(Instruction::Narrate(Place::Node(node), "ran no destructor".into()));
        }
        self.processes.end(Place::Node(node));
        self.versions.remove(&node);
        self.go_on(hands);
    }

    fn client_down(&mut self, hands: &mut Hands<'_, '_>, client: u64) {
        self.begin_client(hands, client);
        self.go_on(hands);
    }

    fn wake(&mut self, hands: &mut Hands<'_, '_>, tag: u64) {
        match tag {
            LOOKS => self.is_looking = false,
            SLEEPS => self.count_sleep(hands),
            _ if self.processes.get(Place::of_timer(tag)).is_none() => {
                self.begin_client(hands, tag)
            }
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
        hands.wake_in(SECOND, SLEEPS);
        self.go_on(hands);
    }

    fn done(&self) -> bool {
        self.body.is_finished()
    }

    fn waits_for(&self) -> Option<String> {
        let text = self.shared.waits().join(" and ");
        Some(if text.is_empty() {
            "a future that is not of the simulator, such as a channel or a timer of tokio".into()
        } else {
            text
        })
    }
}

#[cfg(all(test, feature = "tokio", not(feature = "libraries")))]
mod tests {
    use super::*;

    #[test]
    fn inside_another_runtime_only_a_use_of_tokio_fails() {
        fn failure<F: Future<Output = ()> + 'static>(body: fn(Cluster) -> F) -> Option<String> {
            let outcome = Sim::builder().nodes(1).time(SECOND).run(&mut Test::new(body));
            outcome.expect("possible").violation.map(|violation| violation.to_string())
        }
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        let _entered = runtime.enter();
        let of_timer = failure(|_| async { tokio::time::sleep(LOOK).await });
        assert!(of_timer.is_some_and(|it| it.contains("not in a `#[tokio::test]`")));
        let of_task = failure(|_| async { _ = tokio::spawn(async {}) });
        assert!(of_task.is_some_and(|it| it.contains("P2")));
        assert_eq!(failure(|cluster| async move { cluster.sleep(LOOK).await }), None);
    }
}
