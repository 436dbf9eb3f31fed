//! With the feature `libraries`, a simulated program takes its time and randomness from the seed.
#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![expect(clippy::disallowed_methods, reason = "libraries read the date")]

use std::cell::RefCell;
use std::collections::{BTreeSet, HashSet};
use std::rc::Rc;
use std::sync::{Arc, Barrier, mpsc};
use std::time::{Duration, Instant, SystemTime};

use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_sim::{Sim, builder::Outcome, faults::Fault, plan::Plan};
use diskeyval_smol::{Error, KeyRange, Node, Read};
use tower_sessions::session::{Id, Record};
use tower_sessions::{Session, SessionStore, session_store};
use uuid::Uuid;

const S: Duration = Duration::from_secs(1);

/// Runs a test on three nodes, with these further lines of a schedule.
fn run<F: Future<Output = ()> + 'static>(lines: &str, body: impl FnOnce(Cluster) -> F) -> Outcome {
    let plan = Plan::parse(&format!("diskeyval schedule 2\nnodes 3\n{lines}")).expect("a schedule");
    sim().run_plan(&plan, &mut Test::new(body)).expect("possible")
}

fn in_a_task(call: impl FnOnce() + 'static) -> Outcome {
    run("hostile 1s", |_| async move { call() })
}

/// Returns a value of each source.
fn sample() -> [String; 6] {
    let mut bytes = [0; 16];
    old_getrandom::getrandom(&mut bytes).expect("random bytes");
    [
        rand::random::<u128>().to_string(),
        Uuid::new_v4().to_string(),
        format!("{bytes:?}"),
        format!("{:?}", (0..30).collect::<HashSet<u8>>()),
        format!("{:?}", SystemTime::now()),
        format!("{:?}", Instant::now()),
    ]
}

#[test]
fn each_source_repeats_with_its_seed_and_with_no_other() {
    let of_seed = |seed| {
        let samples = Rc::new(RefCell::new(Vec::new()));
        let of_test = samples.clone();
        let test = |cluster: Cluster| async move {
            cluster.recovered().await;
            let at_leader = cluster.on_leader(|node: Node| async move {
                let blocking = || tokio::task::spawn_blocking(sample);
                let (first, second) = (sample(), blocking().await.expect("no panic"));
                node.sleep(S).await;
                [first, second, sample(), blocking().await.expect("no panic")].concat()
            });
            of_test.replace(at_leader.await.expect("no crash"));
        };
        let sim = Sim::builder().nodes(3).faults([]).time(S).build().expect("possible");
        assert!(sim.run_seed(seed, &mut Test::new(test)).passed());
        samples.take()
    };
    let (first, other, again) = (of_seed(1), of_seed(2), of_seed(1));
    assert_eq!(first, again);
    let random = [first, other].concat();
    let random: BTreeSet<_> = random.chunks(6).flat_map(|sample| &sample[..4]).collect();
    assert_eq!(random.len(), 2 * 4 * 4, "{random:#?}");
}

#[test]
fn a_wrong_date_is_that_of_one_machine_and_leaves_its_instants_alone() {
    let dates = Rc::new(RefCell::new(Vec::new()));
    let of_test = dates.clone();
    let lines = "hostile 5s\nat 1s wrong-date n2 for 4s seconds 3600 ahead yes";
    let outcome = run(lines, |cluster| async move {
        cluster.on_each_node(move |node: Node| {
            let dates = of_test.clone();
            async move {
                let (date, instant, by_node) = (SystemTime::now(), Instant::now(), node.now());
                node.sleep(S * 2).await;
                assert_eq!(instant.elapsed(), node.now() - by_node);
                assert_eq!(SystemTime::now(), node.time_of_day());
                let passed = date.elapsed().expect("it is later").as_secs();
                dates.borrow_mut().push((node.id().to_string(), passed));
            }
        });
        cluster.recovered().await;
    });
    assert!(outcome.passed(), "{outcome}");
    dates.borrow_mut().sort();
    assert_eq!(dates.take(), [("n1".into(), 2), ("n2".into(), 3602), ("n3".into(), 2)]);
}

#[test]
fn a_destructor_sees_the_clocks_of_its_process() {
    let lives = Rc::new(RefCell::new(Vec::new()));
    let of_test = lives.clone();
    let outcome = run("hostile 3s\nat 2s crash n1 for 100ms", |cluster| async move {
        cluster.on_each_node(move |node: Node| {
            let lives = of_test.clone();
            async move {
                let note = |began: Instant| lives.borrow_mut().push(began.elapsed().as_secs());
                let _guard = std::mem::DropGuard::new(Instant::now(), note);
                loop {
                    node.sleep(S / 10).await;
                }
            }
        });
        cluster.recovered().await;
    });
    assert!(outcome.passed(), "{outcome}");
    assert_eq!(lives.borrow()[0], 1, "its last step was just before 2 s");
}

#[test]
fn a_task_that_waits_for_its_clock_without_awaiting_ends() {
    let outcome = in_a_task(|| {
        let (began, span) = (Instant::now(), S / 1000);
        while began.elapsed() < span {}
        let (_sender, receiver) = mpsc::channel::<()>();
        assert_eq!(receiver.recv_timeout(span), Err(mpsc::RecvTimeoutError::Timeout));
        assert!((span * 2..span * 3).contains(&began.elapsed()), "{:?}", began.elapsed());
    });
    assert!(outcome.passed(), "{outcome}");
}

/// Keeps the sessions of `tower-sessions` in the store.
#[derive(Debug)]
struct Sessions(Node);

fn backend(error: impl ToString) -> session_store::Error {
    session_store::Error::Backend(error.to_string())
}

#[async_trait::async_trait]
impl SessionStore for Sessions {
    async fn create(&self, record: &mut Record) -> session_store::Result<()> {
        self.save(record).await
    }

    async fn save(&self, record: &Record) -> session_store::Result<()> {
        let value = serde_json::to_vec(record).map_err(backend)?;
        self.0.set(format!("session/{}", record.id), value).await.map(drop).map_err(backend)
    }

    async fn load(&self, id: &Id) -> session_store::Result<Option<Record>> {
        let value = self.0.get(format!("session/{id}")).await.map_err(backend)?;
        value.map(|value| serde_json::from_slice(&value).map_err(backend)).transpose()
    }

    async fn delete(&self, id: &Id) -> session_store::Result<()> {
        self.0.delete(format!("session/{id}")).await.map(drop).map_err(backend)
    }
}

/// Logs a customer in, and places one order. The bug: after `Unknown`, the order gets a new id.
async fn order(node: &Node, has_bug: bool) -> Option<()> {
    let store = Arc::new(Sessions(node.clone()));
    let login = Session::new(None, store.clone(), None);
    login.insert("order", Uuid::new_v4().to_string()).await.ok()?;
    login.insert("since", SystemTime::now()).await.ok()?;
    login.save().await.ok()?;

    let (customer, session) = (login.id()?, Session::new(login.id(), store, None));
    let mut order: String = session.get("order").await.ok()??;
    while let Err(Error::Unknown(_)) =
        node.set(format!("order/{order}"), customer.to_string()).await
    {
        if has_bug {
            order = Uuid::new_v4().to_string();
        }
    }
    Some(())
}

fn shop(has_bug: bool) -> Test {
    Test::new(|cluster| async move {
        cluster.supervised().on_each_node(move |node: Node| async move {
            loop {
                order(&node, has_bug).await;
                node.sleep(S / 2).await;
            }
        });
        cluster.recovered().await;
        let page = cluster.on_leader(|node: Node| async move {
            node.scan(KeyRange::prefix("order/"), Read::Linearizable).await
        });
        let mut customers = BTreeSet::new();
        for (_, customer) in page.await.expect("no crash").expect("it serves").pairs {
            let customer = customer.value;
            assert!(customers.insert(customer.clone()), "{customer:?} has two orders");
        }
    })
}

fn sim() -> Sim {
    let faults = [Fault::Isolate, Fault::Crash];
    Sim::builder().nodes(3).faults(faults).time(S * 5).shrink_tries(60).build().expect("possible")
}

#[test]
fn a_bug_beside_sessions_and_uuids_is_found_shrunk_and_replayed() {
    let sim = sim();
    let hunted = sim.hunt(0..50, || shop(true)).expect("there are seeds");
    let failure = hunted.failure.expect("the bug is found");
    let said = failure.to_string();
    assert!(said.contains("has two orders") && !said.contains("does not repeat"), "{said}");

    let shrunk = sim.shrink(&failure.plan, || shop(true)).expect("it fails again");
    assert!(shrunk.plan.steps.len() < failure.plan.steps.len());
    let kept = Plan::parse(&shrunk.plan.to_string()).expect("a schedule");
    let replay = |has_bug| sim.run_plan(&kept, &mut shop(has_bug)).expect("possible");
    let first = replay(true);
    assert!(first.to_string().contains("has two orders"), "{first}");

    assert!(replay(false).passed());
    sim.assert_clean(0..3, || shop(false));
    assert_eq!(replay(true).digest, first.digest);
    assert_eq!(sim.run_seed(failure.seed, &mut shop(true)).digest, failure.digest);
}

#[test]
fn simulations_repeat_beside_each_other_and_beside_real_nodes() {
    let digest = |seed| sim().run_seed(seed, &mut shop(false)).digest;
    let alone = [1, 2].map(digest);
    // The real nodes do their work while both simulations are in the middle of a task.
    let meeting = Arc::new(Barrier::new(3));
    let beside = |seed| {
        let meeting = meeting.clone();
        std::thread::spawn(move || {
            let outcome = in_a_task(move || {
                meeting.wait();
                meeting.wait();
            });
            assert!(outcome.passed(), "{outcome}");
            digest(seed)
        })
    };
    let file = tempfile::NamedTempFile::new().expect("a file");
    let by_kernel = file.as_file().metadata().and_then(|it| it.modified()).expect("a date");
    let threads = [1, 2].map(beside);
    meeting.wait();
    let (before, date) = (sample(), SystemTime::now());
    smol::block_on(async {
        let cluster = diskeyval_smol::Cluster::dev(3).await.expect("three nodes");
        let write = || cluster.nodes()[0].set("k", "v");
        write().await.expect("it serves over TLS");
        meeting.wait();
        while !threads.iter().all(|thread| thread.is_finished()) {
            write().await.expect("it serves");
        }
    });
    assert!(before.iter().zip(sample()).all(|(before, after)| *before != after));
    assert!((by_kernel - S..by_kernel + S * 3600).contains(&date));
    assert_eq!(threads.map(|thread| thread.join().expect("no panic")), alone);
}
