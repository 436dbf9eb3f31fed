//! Procedures of many handles against one engine, on simulated time, with their costs counted.

mod locks;
mod many;
mod ranges;
mod registrations;
mod updates;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Wake, Waker};

use diskeyval_proto::internal::{ViewExt, owned};
use diskeyval_proto::{Effect, Engine, Input, KeyRange, MemberChange, Seed, Ticket, Watched};

use super::*;

const BUDGET: Duration = Duration::from_secs(2);

/// A node, and processes that use it as remote clients do.
struct World {
    engine: Engine,
    time: Arc<AtomicU64>,
    processes: Vec<Handle>,
    tasks: Vec<Task>,
    /// The unanswered requests: their promises, and the range of a view.
    open: BTreeMap<Ticket, (Promise, Option<KeyRange>)>,
    /// The processes and their own numbers of leases, by the numbers that the engine has for those.
    leases: Vec<(usize, u64)>,
    tickets: u64,
    cost: Cost,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Cost {
    requests: usize,
    /// The keys in answers.
    keys: usize,
    polls: usize,
}

struct Task {
    future: Pin<Box<dyn Future<Output = ()>>>,
    is_woken: Arc<Flag>,
}

struct Flag(AtomicBool);

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Pauses end when the world advances, which wakes all tasks.
struct Simulated(TimeSource);

impl Runtime for Simulated {
    fn sleep(&self, span: Duration) -> Sleep {
        let (clock, due) = (self.0.clone(), self.0.now() + span);
        Box::pin(poll_fn(move |_| if due <= clock.now() { Poll::Ready(()) } else { Poll::Pending }))
    }

    fn clock(&self) -> TimeSource {
        self.0.clone()
    }
}

/// The result of a task, once there is one.
type Output<T> = Rc<RefCell<Option<T>>>;

impl World {
    fn new(adjust: impl FnOnce(&mut Limits)) -> World {
        let mut config = Config::new("n1").expect("a good name");
        adjust(&mut config.limits);
        let settings = config.validate().expect("a good configuration");
        let engine = Engine::open(settings, Seed::from_u64(1));
        let mut world = World {
            engine,
            time: Arc::default(),
            processes: Vec::new(),
            tasks: Vec::new(),
            open: BTreeMap::new(),
            leases: Vec::new(),
            tickets: 0,
            cost: Cost::default(),
        };
        world.turn();
        world
    }

    fn process(&mut self) -> Handle {
        self.process_as(true)
    }

    fn process_as(&mut self, is_client: bool) -> Handle {
        let about =
            NodeInfo { is_client, ..NodeInfo::client(NodeId::new("web").expect("a good name")) };
        let runtime = Simulated(TimeSource::Simulated(self.time.clone()));
        let handle = Handle::new(
            Arc::new(NodeShared::new(about, &Limits::default(), None, runtime, || ())),
            BUDGET,
        );
        self.processes.push(handle.clone());
        handle
    }

    fn spawn<T: 'static>(&mut self, future: impl Future<Output = T> + 'static) -> Output<T> {
        let output = Output::default();
        let slot = output.clone();
        let future = Box::pin(async move { drop(slot.replace(Some(future.await))) });
        self.tasks.push(Task { future, is_woken: Arc::new(Flag(AtomicBool::new(true))) });
        output
    }

    /// Runs a call to its end, and all tasks until they wait.
    fn run<T: 'static>(&mut self, future: impl Future<Output = T> + 'static) -> T {
        let output = self.spawn(future);
        self.settle();
        output.take().expect("the call does not wait")
    }

    /// Runs a call to its end, and no task.
    fn run_alone<T>(&mut self, future: impl Future<Output = T>) -> T {
        let mut future = pin!(future);
        loop {
            match future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                Poll::Ready(output) => return output,
                Poll::Pending => assert!(self.turn(), "the call waits"),
            }
        }
    }

    fn settle(&mut self) {
        while self.poll() | self.turn() {}
    }

    fn advance(&mut self, span: Duration) {
        self.time.store((self.now() + span).as_nanos(), Ordering::Relaxed);
        self.tasks.iter().for_each(|task| task.is_woken.clone().wake());
        self.settle();
    }

    fn now(&self) -> Instant {
        Instant::from_nanos(self.time.load(Ordering::Relaxed))
    }

    /// Polls the tasks that were woken. Returns `false` if there are none.
    fn poll(&mut self) -> bool {
        let before = self.cost.polls;
        self.tasks.retain_mut(|task| {
            !task.is_woken.0.swap(false, Ordering::Relaxed) || {
                self.cost.polls += 1;
                let waker = Waker::from(task.is_woken.clone());
                task.future.as_mut().poll(&mut Context::from_waker(&waker)).is_pending()
            }
        });
        self.cost.polls > before
    }

    /// Gives the engine all requests. Returns `false` if nothing has happened.
    fn turn(&mut self) -> bool {
        let mut inputs = Vec::new();
        for (process, handle) in self.processes.iter().enumerate() {
            for (mut request, budget, promise) in handle.shared.take_requests() {
                let is_new = matches!(request, Request::Lease { .. } | Request::Lock(_));
                let lease = match &mut request {
                    Request::Lease { handle, .. }
                    | Request::EndLease { handle }
                    | Request::Unlock(handle, ..) => Some(handle),
                    Request::Lock(entry) => Some(&mut entry.handle),
                    _ => None,
                };
                if let Some(handle) = lease {
                    self.leases.extend(is_new.then_some((process, *handle)));
                    let number = self.leases.iter().position(|lease| *lease == (process, *handle));
                    *handle = number.expect("it was requested") as u64;
                }
                let range = if let Request::ViewOf { range, .. } = &request {
                    Some(range.clone())
                } else {
                    None
                };
                self.tickets += 1;
                self.open.insert(Ticket(self.tickets), (promise, range));
                inputs.push(Input::Ask { ticket: Ticket(self.tickets), request, budget });
            }
        }
        self.cost.requests += inputs.len();
        let has_inputs = !inputs.is_empty();
        let mut turn = self.engine.turn(Instant::from_nanos(self.time.load(Ordering::Relaxed)));
        inputs.into_iter().for_each(|input| turn.input(input));
        let effects: Vec<Effect> = turn.end().collect();
        let has_effects = !effects.is_empty();
        effects.into_iter().for_each(|effect| self.perform(effect));
        has_inputs || has_effects
    }

    fn perform(&mut self, effect: Effect) {
        match effect {
            Effect::Lease { handle, valid_until } => {
                let (process, number) = self.leases[usize::try_from(handle).expect("an index")];
                self.processes[process].shared.lease(number, valid_until);
            }
            Effect::Answer { ticket, mut answer } => {
                let (promise, range) = self.open.remove(&ticket).expect("it was asked");
                if let (Answer::Viewed(Ok(view)), Some(range)) = (&mut answer, range) {
                    let pairs = view.pairs(&range).map(|(key, found)| owned(key, found));
                    *view = diskeyval_proto::internal::fixtures::view_of(pairs, view.position());
                }
                self.cost.keys += match &answer {
                    Answer::Viewed(Ok(view)) => view.len(),
                    Answer::Scanned(Ok(page)) => page.pairs.len(),
                    Answer::Watched(Ok(Watched::Updates { updates, .. })) => updates.len(),
                    _ => 0,
                };
                promise.answer(Ok(answer));
            }
            _ => {}
        }
    }
}

#[test]
fn long_calls_have_more_time_unless_the_program_has_set_a_limit() {
    let budgets = |handle: &Handle| {
        let change = MemberChange::Remove { node: handle.id().clone() };
        drop((
            handle.snapshot(),
            handle.change(change),
            handle.transfer_leadership(None),
            handle.get("k"),
        ));
        let requests = handle.shared.take_requests();
        requests.iter().map(|(_, budget, _)| budget.as_secs()).collect::<Vec<_>>()
    };
    let handle = World::new(|_| ()).process();
    assert_eq!(budgets(&handle), [600, 60, 60, 2]);
    assert_eq!(budgets(&handle.with_timeout(BUDGET)), [2; 4]);
    assert_eq!(
        budgets(&Handle::new(handle.shared.clone(), Duration::from_secs(100))),
        [600, 100, 100, 100]
    );
}
