//! The callers of the table of costs, and what they meet.
//!
//! Each node has a program, and a remote client that begins at that node. Each of these processes
//! writes and reads in turn, holds a lock of its own, and watches. A second client of each node
//! only watches. In the end, each node is asked for the updates since a revision from before the
//! event, as `undo` does.

use core::time::Duration;
use std::cell::Cell;
use std::rc::Rc;

use diskeyval_core::host::{Handle, Watch, WatchEvent};
use diskeyval_core::{Answer, ClientAccess, KeyRange, Position, Ticket};
use diskeyval_proto::internal::{SmallMap, SmallSet};

use crate::schedule::REPLICA_CLIENTS;
use crate::trace::observe::Violation;
use crate::workload::program::{Hands, Instruction, Program};
use crate::workload::tasks::{Place, Processes};

/// When the callers begin. The cluster has been bootstrapped by then.
const BEGINNING: Duration = Duration::from_secs(25);

/// The pause between two calls of a process.
const PAUSE: Duration = Duration::from_millis(100);

/// The time to live of each lock.
const TTL: Duration = Duration::from_secs(10);

/// The number of the first client that only watches.
const FIRST_WATCHER: u64 = REPLICA_CLIENTS.start + 8;

/// The keys that the callers write.
const PREFIX: &str = "calls/";

/// The tags of the timers. Those of clients are their numbers.
const ADD_CLIENTS: u64 = 1;
const BEGIN: u64 = 2;
const LOOK: u64 = 3;

/// What the callers of a run have met. The arrays have the programs at the nodes that a fault has
/// hit, the other programs, and the remote clients.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Costs {
    pub(crate) calls: [Calls; 3],
    /// The longest time between two updates at a client that only watches.
    pub(crate) longest_silence: Duration,
    pub(crate) lost_locks: [bool; 3],
    /// A watch has missed updates, or a node has forgotten those from before the event.
    pub(crate) has_gap: bool,
    /// A node was sent the whole state.
    pub(crate) has_snapshot: bool,
}

/// What the calls of one process have met.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Calls {
    pub(crate) failed: u64,
    /// The longest time from a call to the next success.
    pub(crate) longest_pause: Duration,
}

impl Calls {
    fn max(self, other: Calls) -> Calls {
        Calls {
            failed: self.failed.max(other.failed),
            longest_pause: self.longest_pause.max(other.longest_pause),
        }
    }
}

impl Costs {
    /// Returns the worse of each figure.
    pub(crate) fn max(self, other: Costs) -> Costs {
        Costs {
            calls: [0, 1, 2].map(|at| self.calls[at].max(other.calls[at])),
            longest_silence: self.longest_silence.max(other.longest_silence),
            lost_locks: [0, 1, 2].map(|at| self.lost_locks[at] || other.lost_locks[at]),
            has_gap: self.has_gap || other.has_gap,
            has_snapshot: self.has_snapshot || other.has_snapshot,
        }
    }
}

/// The programs of all nodes and clients.
#[derive(Default)]
pub(crate) struct Callers {
    processes: Processes,
    has_begun: bool,
    /// What each process has met, also one that has ended.
    records: Vec<(Place, Rc<Record>)>,
    hit: SmallSet<usize>,
    /// A position from before the event.
    old_position: Rc<Cell<Option<Position>>>,
    /// How many snapshots the present process of each node had installed when the callers began.
    snapshots_before: SmallMap<usize, u64>,
    has_snapshot: bool,
    /// Each check of a node's history holds this until it is done. `None` before they begin.
    history_checks: Option<Rc<()>>,
}

/// What one process has met.
#[derive(Default)]
struct Record {
    calls: Cell<Calls>,
    longest_silence: Cell<Duration>,
    has_lost_lock: Cell<bool>,
    has_gap: Cell<bool>,
    /// The process was asked to stop, or the run is over. What it meets from now on is no cost.
    is_ending: Cell<bool>,
}

impl Callers {
    pub(crate) fn costs(&self) -> Costs {
        let mut costs = Costs { has_snapshot: self.has_snapshot, ..Costs::default() };
        for (place, record) in &self.records {
            let at = place.node().map_or(2, |node| usize::from(!self.hit.contains(&node)));
            costs.calls[at] = costs.calls[at].max(record.calls.get());
            costs.lost_locks[at] |= record.has_lost_lock.get();
            costs.has_gap |= record.has_gap.get();
            if is_watcher(*place) {
                costs.longest_silence = costs.longest_silence.max(record.longest_silence.get());
            }
        }
        costs
    }

    fn begin_process(&mut self, hands: &mut Hands<'_, '_>, place: Place) {
        let Some(context) = hands.machines.context(place) else { return };
        let (process, record) = (self.processes.begin(place, context), Rc::<Record>::default());
        let handle = process.handle.clone();
        // The lock of a former process may still be held.
        let name = format!("{place}-{}", self.records.len());
        if !is_watcher(place) {
            process.spawn(call(handle.clone(), format!("{PREFIX}{place}"), record.clone()));
            process.spawn(hold_lock(handle.clone(), name, record.clone()));
        }
        process.spawn(watch(handle, self.old_position.clone(), record.clone()));
        self.records.push((place, record));
        self.processes.schedule_woken(hands);
    }

    fn record_of(&self, place: Place) -> Option<Rc<Record>> {
        self.records.iter().rfind(|(other, _)| *other == place).map(|(_, record)| record.clone())
    }

    fn look(&mut self, hands: &mut Hands<'_, '_>) {
        self.hit.clone_from(&hands.conditions.hit);
        for node in 0..hands.nodes() {
            let Some(engine) = hands.machines.engine(node) else { continue };
            let installed = engine.metrics().snapshots_installed;
            self.has_snapshot |=
                installed > *self.snapshots_before.entry(node).or_insert(installed);
        }
        hands.wake_in(PAUSE, LOOK);
    }
}

/// Returns the client that begins at a node and makes calls, and the one that only watches.
fn clients_of(node: usize) -> [u64; 2] {
    [REPLICA_CLIENTS.start, FIRST_WATCHER].map(|first| first + node as u64)
}

fn is_watcher(place: Place) -> bool {
    matches!(place, Place::Client(number) if number >= FIRST_WATCHER)
}

/// Writes and reads in turn, with the default timeout. A process that has just started first waits
/// until it is served.
async fn call(handle: Handle, key: String, record: Rc<Record>) {
    while handle.get(key.clone()).await.is_err() {
        handle.sleep(PAUSE).await;
    }
    let mut waits_since = None;
    for count in 0u64.. {
        let began = *waits_since.get_or_insert(handle.now());
        let has_succeeded = match count % 2 {
            0 => handle.set(key.clone(), count.to_string()).await.is_ok(),
            _ => handle.get(key.clone()).await.is_ok(),
        };
        if record.is_ending.get() {
            return;
        }
        record.calls.update(|calls| Calls {
            failed: calls.failed + u64::from(!has_succeeded),
            longest_pause: calls.longest_pause.max(handle.now().since(began)),
        });
        if has_succeeded {
            waits_since = None;
        }
        handle.sleep(PAUSE).await;
    }
}

/// Takes a lock, and holds it until it is lost.
async fn hold_lock(handle: Handle, name: String, record: Rc<Record>) {
    loop {
        if let Ok(lock) = handle.lock(name.clone(), TTL).await {
            lock.lease().lost().await;
            return record.has_lost_lock.set(!record.is_ending.get());
        }
        handle.sleep(PAUSE).await;
    }
}

/// Watches the keys of all callers. The first update that any process sees gives the old position.
async fn watch(handle: Handle, old_position: Rc<Cell<Option<Position>>>, record: Rc<Record>) {
    while handle.get(PREFIX).await.is_err() {
        handle.sleep(PAUSE).await;
    }
    let Ok(mut watcher) = handle.watch(KeyRange::prefix(PREFIX)).await else {
        return record.has_gap.set(!record.is_ending.get());
    };
    let mut last = handle.now();
    while let Some(WatchEvent::Update(_)) = watcher.next().await {
        let silence = handle.now().since(core::mem::replace(&mut last, handle.now()));
        if !record.is_ending.get() {
            record.longest_silence.update(|longest| longest.max(silence));
        }
        old_position.set(old_position.get().or(Some(watcher.position())));
    }
    if !record.is_ending.get() {
        record.has_gap.set(true);
    }
}

/// Asks a node for the updates after a position.
async fn check_history(handle: Handle, position: Position, record: Rc<Record>, _running: Rc<()>) {
    let first = match handle.watch(Watch::from(KeyRange::prefix(PREFIX)).after(position)).await {
        Ok(mut watcher) => watcher.next().await,
        Err(_) => None,
    };
    if !matches!(first, Some(WatchEvent::Update(_))) {
        record.has_gap.set(true);
    }
}

impl Program for Callers {
    fn listens(&self) -> bool {
        false
    }

    fn begin(&mut self, hands: &mut Hands<'_, '_>) {
        hands.wake_in(BEGINNING - PAUSE, ADD_CLIENTS);
        hands.wake_in(BEGINNING, BEGIN);
    }

    fn wake(&mut self, hands: &mut Hands<'_, '_>, tag: u64) {
        match tag {
            ADD_CLIENTS => {
                let access = ClientAccess::to_write("caller").expect("a good name");
                for node in 0..hands.nodes() {
                    for client in clients_of(node) {
                        let add = Instruction::AddClient(client, vec![access.clone()]);
                        hands.instructions.extend([add, Instruction::MoveClient { client, node }]);
                    }
                }
            }
            BEGIN => {
                self.has_begun = true;
                self.snapshots_before.clear();
                for node in 0..hands.nodes() {
                    self.begin_process(hands, Place::Node(node));
                    for client in clients_of(node) {
                        self.begin_process(hands, Place::Client(client));
                    }
                }
                self.look(hands);
            }
            LOOK => self.look(hands),
            client => self.processes.is_due(hands, Place::Client(client)),
        }
    }

    fn up(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        self.snapshots_before.insert(node, 0);
        if self.has_begun {
            self.begin_process(hands, Place::Node(node));
        }
    }

    fn down(&mut self, _: &mut Hands<'_, '_>, node: usize) {
        self.processes.end(Place::Node(node));
    }

    fn wake_node(&mut self, hands: &mut Hands<'_, '_>, node: usize, _: u64) {
        let place = Place::Node(node);
        if let Some(record) =
            self.record_of(place).filter(|_| hands.conditions.signalled.contains(&place))
        {
            record.is_ending.set(true);
        }
        self.processes.is_due(hands, place);
    }

    fn answered(&mut self, hands: &mut Hands<'_, '_>, _: usize, ticket: Ticket, answer: &Answer) {
        self.processes.answered(hands.now, ticket, answer);
    }

    fn client_answered(&mut self, hands: &mut Hands<'_, '_>, ticket: Ticket, answer: &Answer) {
        self.processes.answered(hands.now, ticket, answer);
    }

    fn recovered(&mut self, hands: &mut Hands<'_, '_>) {
        // The run is about to stop its clients.
        self.records.iter().for_each(|(_, record)| record.is_ending.set(true));
        let running = self.history_checks.insert(Rc::new(())).clone();
        for place in (0..hands.nodes()).map(Place::Node) {
            if let (Some(record), Some(process), Some(position)) =
                (self.record_of(place), self.processes.get(place), self.old_position.get())
            {
                process.spawn(check_history(
                    process.handle.clone(),
                    position,
                    record,
                    running.clone(),
                ));
            }
        }
        self.processes.schedule_woken(hands);
    }

    fn check(&self) -> Result<(), Violation> {
        self.processes.check()
    }

    fn done(&self) -> bool {
        let are_checked =
            self.history_checks.as_ref().is_some_and(|running| Rc::strong_count(running) == 1);
        are_checked && self.old_position.get().is_some()
    }

    fn waits_for(&self) -> Option<String> {
        Some(format!("the updates of callers, which begin after {BEGINNING:?}"))
    }
}
