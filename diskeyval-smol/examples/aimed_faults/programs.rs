//! One small program for each kind of fault that is aimed at programs. Each is correct unless
//! `has_bug`, and only that fault shows the bug.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::{Duration, UNIX_EPOCH};

use diskeyval_sim::testing::Cluster;
use diskeyval_smol::{Error, Expect, Node, Op, OpResult, Read, Refusal};
use tokio::time::sleep;

const PAUSE: Duration = Duration::from_millis(400);

/// The name of each fault in schedules, and the message of its failure.
pub(crate) const FAULTS: [(&str, &str); 8] = [
    ("pause-writer", "the hold had expired"),
    ("crash-writer", "a payment has no receipt"),
    ("slow-tasks", "the cache went back"),
    ("drop-requests", "a request is still counted"),
    ("terminate", "the last words were refused"),
    ("wrong-time", "time went back"),
    ("deploy", "cannot be read"),
    ("discovery", "is no number"),
];

pub(crate) async fn test(cluster: Cluster, fault: &'static str, has_bug: bool) {
    let shared = (cluster.clone(), Rc::<RefCell<BTreeSet<String>>>::default());
    let version = move |is_new: bool| {
        let shared = shared.clone();
        move |node: Node| {
            let (cluster, unprinted) = shared.clone();
            async move {
                loop {
                    _ = match fault {
                        "pause-writer" => buy_held_seat(&cluster, &node, has_bug).await,
                        "crash-writer" => pay(&node, &unprinted, has_bug).await,
                        "slow-tasks" => cache(&cluster, &node, has_bug).await,
                        "drop-requests" => count_requests(&cluster, &node, has_bug).await,
                        "terminate" => return shut_down(&node, has_bug).await,
                        "wrong-time" => stamp(&node, has_bug).await,
                        "deploy" => store_price(&node, is_new && has_bug).await,
                        _ => choose_shard(&node, has_bug).await,
                    };
                    sleep(PAUSE).await;
                }
            }
        }
    };
    match fault {
        "deploy" => cluster.roll_out(version(false), version(true)),
        _ => cluster.on_each_node(version(false)),
    }
    cluster.recovered().await;
}

/// The bug: a hold of a minute is trusted to outlast the next call.
async fn buy_held_seat(cluster: &Cluster, node: &Node, has_bug: bool) -> Result<(), Error> {
    const HOLD: Duration = Duration::from_secs(60);
    let (key, began) = (format!("hold/{}", node.id()), cluster.now());
    let held = node.set_with(&key, "", HOLD).await?;
    let check = (!has_bug).then(|| Op::check(&key, Expect::Revision(held.revision)));
    let sale = node
        .batch(check.into_iter().chain([Op::add("sold", 1), Op::delete(&key)]).collect::<Vec<_>>())
        .await?;
    let was_gone = sale.results.contains(&OpResult::Deleted { found: false });
    assert!(!was_gone || cluster.now() < began + HOLD, "the hold had expired");
    Ok(())
}

/// The bug: a receipt is printed a moment after the payment, and nothing in the store says that it
/// is still due.
async fn pay(
    node: &Node,
    unprinted: &RefCell<BTreeSet<String>>,
    has_bug: bool,
) -> Result<(), Error> {
    let receipt = format!("receipt/{}", node.id());
    if node.exists(&receipt).await? {
        unprinted.borrow_mut().remove(&receipt);
    }
    assert!(!unprinted.borrow().contains(&receipt), "a payment has no receipt");
    let due = (!has_bug).then(|| Op::set(&receipt, "due"));
    _ = node.batch([Op::set("paid/8", "")].into_iter().chain(due).collect::<Vec<_>>()).await?;
    unprinted.borrow_mut().insert(receipt.clone());
    _ = node.view().await;
    unprinted.borrow_mut().remove(&receipt);
    node.delete(receipt).await.map(drop)
}

/// The bug: two tasks write one after the other, and are trusted to update a cache in that order.
async fn cache(cluster: &Cluster, node: &Node, has_bug: bool) -> Result<(), Error> {
    let cached = Rc::new(Cell::new(0));
    let write = |_| {
        let (node, cached) = (node.clone(), cached.clone());
        cluster.spawn(async move {
            let Ok(commit) = node.set("price", "1").await else { return 0 };
            cached
                .update(|known| if has_bug { commit.revision } else { commit.revision.max(known) });
            commit.revision
        })
    };
    let [first, second] = [(); 2].map(write);
    let (first, second) = (first.await, second.await);
    // A repeated write may overtake another one.
    assert!(first > second || Some(cached.get()) == second, "the cache went back");
    Ok(())
}

/// The bug: the count of requests under way is lowered after an `await`, in the handler itself.
async fn count_requests(cluster: &Cluster, node: &Node, has_bug: bool) -> Result<(), Error> {
    let under_way = Cell::new(0);
    let handler = async {
        under_way.set(1);
        _ = node.add("visits", 1).await;
        under_way.set(0);
    };
    if cluster.request(handler).await.is_none() && !has_bug {
        under_way.set(0);
    }
    assert_eq!(under_way.get(), 0, "a request is still counted");
    Ok(())
}

/// The bug: the node is ended before the last write.
async fn shut_down(node: &Node, has_bug: bool) {
    // Dropping the guard after the signal would end the node, too.
    let signals = node.end_on_signals().expect("simulated");
    signals.wait().await;
    let was_running = node.get_with("", Read::Linearizable).await.is_ok();
    if has_bug {
        node.end().await;
    }
    let is_refused = node.set("goodbye", "").await == Err(Refusal::Stopped.into());
    assert!(!(was_running && is_refused), "the last words were refused");
    node.end().await;
}

/// The bug: the times of day of several machines are trusted to order their writes.
async fn stamp(node: &Node, has_bug: bool) -> Result<(), Error> {
    let next = |last: Option<u64>| {
        let now = node.time_of_day().duration_since(UNIX_EPOCH).expect("after 1970").as_secs();
        let next = if has_bug { now } else { now.max(last.unwrap_or(0)) };
        assert!(Some(next) >= last, "time went back");
        next
    };
    node.typed_json().update("stamp", next).await.map(drop)
}

/// The bug: the new version writes a type that only it can read, while the old one still runs.
async fn store_price(node: &Node, has_cents: bool) -> Result<(), Error> {
    if has_cents {
        return node.typed_json::<f64>().set("price", &49.99).await.map(drop);
    }
    let read = node.typed_json::<u32>().get("price").await;
    assert!(
        !matches!(read, Err(Error::Refused(Refusal::Codec { .. }))),
        "the price cannot be read"
    );
    node.typed_json::<u32>().set("price", &50).await.map(drop)
}

/// The bug: ids are trusted to be `n1`, `n2` and so on.
async fn choose_shard(node: &Node, has_bug: bool) -> Result<(), Error> {
    let id = node.id().as_str();
    let shard = if has_bug {
        id[1..].parse().expect("the id is no number")
    } else {
        id.bytes().fold(0, u8::wrapping_add)
    };
    node.add(format!("shard/{}", shard % 4), 1).await.map(drop)
}
