//! A service with five classic bugs, each behind a switch, and its test. No fault is written here:
//! the simulator draws them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use diskeyval_sim::testing::Cluster;
use diskeyval_smol::{Error, Expect, Node, WatchEvent};

/// The switches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    /// Repeats a write after `Error::Unknown`.
    RepeatsUnknown,
    /// The ledger does not check the fencing token.
    IgnoresToken,
    /// Takes `is_leader()` for a lock.
    LeaderAsLock,
    /// Reads, then writes, without a condition.
    ReadsThenWrites,
    /// Keeps its copy after a gap of a watch.
    IgnoresGap,
}

/// Each bug, and what the test says of it.
pub(crate) const BUGS: [(Bug, &str); 5] = [
    (Bug::RepeatsUnknown, "was charged twice"),
    (Bug::IgnoresToken, "an entry of the ledger is lost"),
    (Bug::LeaderAsLock, "an entry of the ledger is lost"),
    (Bug::ReadsThenWrites, "was given out twice"),
    (Bug::IgnoresGap, "routes at once"),
];

const LOCK_TTL: Duration = Duration::from_secs(10);
const WORK: Duration = Duration::from_millis(20);
const PAUSE: Duration = Duration::from_millis(200);

/// What is outside the cluster, and so survives crashes.
#[derive(Default)]
struct Outside {
    orders: Cell<u64>,
    invoices: RefCell<BTreeSet<u64>>,
    /// A database: its number of entries, and the highest fencing token that it has seen.
    ledger: Cell<(u64, u64)>,
    /// The parts of the service that have done their work since this was cleared.
    working: RefCell<BTreeSet<&'static str>>,
}

/// The service in one process.
#[derive(Clone)]
struct Service {
    node: Node,
    bug: Option<Bug>,
    outside: Rc<Outside>,
}

impl Service {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// Does one piece of work after the other. One that fails is left for the next round.
    async fn repeat(self, name: &'static str, work: impl AsyncFn(&Service) -> Result<(), Error>) {
        loop {
            if work(&self).await.is_ok() {
                self.outside.working.borrow_mut().insert(name);
            }
            self.node.sleep(PAUSE).await;
        }
    }

    /// Charges a new order, once.
    async fn charge(&self) -> Result<(), Error> {
        let order =
            format!("charges/{}", self.outside.orders.replace(self.outside.orders.get() + 1));
        loop {
            let charged = if self.has(Bug::RepeatsUnknown) {
                self.node.add(&order, 1).await.map(drop)
            } else {
                // A repeated attempt finds the key of the first one.
                self.node.compare_and_set(&order, Expect::Absent, "1").await.map(drop)
            };
            if !matches!(charged, Err(Error::Unknown(_))) {
                break charged?;
            }
        }
        assert_eq!(self.node.counter(&order).await?, 1, "{order} was charged twice");
        self.node.delete(order).await.map(drop)
    }

    /// Appends to the ledger, which takes a read and a write.
    async fn book(&self) -> Result<(), Error> {
        let lock = match self.has(Bug::LeaderAsLock) {
            true if self.node.is_leader() => None,
            true => return Ok(()),
            false => Some(self.node.lock("ledger", LOCK_TTL).await?),
        };
        let token =
            lock.as_ref().filter(|_| !self.has(Bug::IgnoresToken)).map_or(0, |lock| lock.token());
        let ledger = &self.outside.ledger;
        let (read, highest) = ledger.get();
        ledger.set((read, highest.max(token)));
        self.node.sleep(WORK).await;
        let (entries, highest) = ledger.get();
        if token >= highest {
            assert_eq!(entries, read, "an entry of the ledger is lost");
            ledger.set((read + 1, highest));
        }
        Ok(())
    }

    /// Gives out the next invoice number.
    async fn number_an_invoice(&self) -> Result<(), Error> {
        let numbers = self.node.typed_json::<u64>();
        let next = |last: Option<u64>| last.unwrap_or(0) + 1;
        let number = if self.has(Bug::ReadsThenWrites) {
            let number = next(numbers.get("invoice").await?);
            numbers.set("invoice", &number).await?;
            number
        } else {
            numbers.try_update("invoice", |last| Ok::<_, Error>((next(last), next(last)))).await?
        };
        assert!(
            self.outside.invoices.borrow_mut().insert(number),
            "invoice {number} was given out twice"
        );
        Ok(())
    }

    /// Replaces the only route by another one.
    async fn change_the_route(&self) -> Result<(), Error> {
        let numbers = self.node.typed_json::<u64>();
        let change = self.node.transaction(|tx| {
            let last = numbers.get_in(tx, "last-route")?.unwrap_or(0);
            tx.delete(format!("routes/{last}"));
            tx.set(format!("routes/{}", last + 1), "10.0.0.1");
            numbers.set_in(tx, "last-route", &(last + 1))
        });
        change.await
    }

    /// Keeps an index of the routes. A plain copy would be `node.mirror("routes/")`.
    async fn follow_the_routes(&self) -> Result<(), Error> {
        let (mut routes, mut events) = (BTreeSet::new(), self.node.watch_prefix("routes/").await?);
        while let Some(event) = events.next().await {
            match event {
                WatchEvent::Update(update) if update.value.is_some() => {
                    _ = routes.insert(update.key)
                }
                WatchEvent::Update(update) => _ = routes.remove(&update.key),
                _ if self.has(Bug::IgnoresGap) => {}
                _ => routes.clear(),
            }
            assert!(
                !events.is_complete() || routes.len() <= 1,
                "there are {} routes at once",
                routes.len()
            );
            self.outside.working.borrow_mut().insert("follow");
        }
        Ok(())
    }
}

/// Runs the service on every node. When the faults are over, all its parts have to work.
pub(crate) async fn test(cluster: Cluster, bug: Option<Bug>) {
    let outside = Rc::<Outside>::default();
    let (tasks, of_nodes) = (cluster.clone(), outside.clone());
    cluster.on_each_node(move |node: Node| {
        let service = Service { node, bug, outside: of_nodes.clone() };
        tasks.spawn(service.clone().repeat("charge", Service::charge));
        tasks.spawn(service.clone().repeat("book", Service::book));
        tasks.spawn(service.clone().repeat("invoice", Service::number_an_invoice));
        tasks.spawn(service.clone().repeat("route", Service::change_the_route));
        service.repeat("follow", Service::follow_the_routes)
    });
    cluster.recovered().await;
    outside.working.take();
    while outside.working.borrow().len() < 5 {
        cluster.sleep(PAUSE).await;
    }
}
