//! Whatever a program has many of costs little for others, and shares its periodic work.

use std::future::pending;

use diskeyval_proto::Error;
use diskeyval_proto::internal::EngineExt;

use super::*;

const TTL: Duration = Duration::from_secs(10);

const KINDS: [&str; 10] = [
    "key",
    "prefix",
    "range",
    "mirror",
    "holder",
    "lease",
    "lock",
    "waiter",
    "registration",
    "end",
];

async fn keep(node: Handle, kind: &str, name: String) -> Result<(), Error> {
    let watch = async |range: KeyRange| Ok::<_, Error>(node.watch(range).await?.next().await);
    match kind {
        "key" => drop(watch(KeyRange::one(name)).await?),
        "prefix" => drop(watch(KeyRange::prefix(name)).await?),
        // These overlap, and their bounds have no common prefix.
        "range" => drop(watch(KeyRange::between(format!("a{name}"), format!("c{name}"))).await?),
        "mirror" => drop(node.mirror(name).await?.changed().await?),
        "holder" => drop(node.watch_holder(name).await?.changed().await?),
        "lease" => node.lease(TTL).await?.lost().await,
        "lock" => node.lock(name, TTL).await?.lease().lost().await,
        "waiter" => drop((node.lock("one", TTL).await?, pending::<()>().await)),
        "registration" => node.register(name, "here", TTL).await?,
        _ => drop(node.shared.published.wait(|state| state.end.clone()).await),
    }
    Ok(())
}

/// Returns the polls, requests and comparisons of unrelated calls, and the turns, entries and reads
/// of ten idle seconds.
fn work_beside(kind: &'static str, count: u32, is_client: bool) -> ([u64; 3], [u64; 3]) {
    let mut world = World::new(|_| ());
    let node = world.process_as(is_client);
    let step = |world: &mut World, span: Duration| {
        world.time.store((world.now() + span).as_nanos(), Ordering::Relaxed);
        let is_busy = world.turn();
        world.settle();
        is_busy
    };
    for number in 0..count {
        world.spawn(keep(node.clone(), kind, format!("tenant/{number}/")));
        step(&mut world, TTL / 3 / count);
    }
    let (before, steps) = (world.cost, world.engine.watch_steps());
    let calls = async move {
        node.set("tenant/50-other", "v").await?;
        node.lock("other", TTL).await?.unlock().await
    };
    world.run(calls).expect("they succeed");
    let calls = [
        (world.cost.polls - before.polls) as u64,
        (world.cost.requests - before.requests) as u64,
        world.engine.watch_steps() - steps,
    ];
    let before = world.engine.metrics();
    let turns = (0..1000).filter(|_| step(&mut world, TTL / 1000)).count() as u64;
    let after = world.engine.metrics();
    assert_eq!(world.tasks.len(), count as usize, "each {kind} still waits");
    let reads = after.read_barriers_requested - before.read_barriers_requested;
    (calls, [turns, after.commits_applied - before.commits_applied, reads])
}

#[test]
fn a_thousand_cost_what_a_hundred_cost() {
    for is_client in [false, true] {
        let ([polls, requests, _], _) = work_beside("", 0, is_client);
        for (kind, count) in KINDS.into_iter().flat_map(|kind| [(kind, 100), (kind, 1000)]) {
            let work @ (calls, [turns, entries, reads]) = work_beside(kind, count, is_client);
            // The search for the predecessor of a lock may take one more read.
            // Beyond 256, the keys of locks share one watch. The calls make three updates.
            let is_apart = calls[0] <= polls + 1
                && calls[1] <= requests + 2
                && calls[2] <= 3 * 2 * u64::from(count.ilog2() + 2);
            assert!(
                is_apart && turns <= 80 && entries <= 20 && reads <= 13,
                "{count} of {kind}: {work:?}, alone {polls}, {requests}"
            );
        }
    }
}

#[test]
fn a_mirror_stays_fresh_when_the_one_that_has_read_for_it_is_dropped() {
    let mut world = World::new(|_| ());
    let node = world.process();
    let [first, second] =
        ["a", "b"].map(|prefix| world.run_alone(node.mirror(prefix)).expect("a mirror"));
    world.settle();
    world.time.fetch_add(1_000_000_000, Ordering::Relaxed);
    world.turn();
    drop(first);
    for _ in 0..100 {
        world.run(node.set("other", "v")).expect("written");
        world.advance(TTL / 100);
        assert!(second.age() <= Duration::from_secs(2), "{:?}", second.age());
    }
    world.time.fetch_add(60_000_000_000, Ordering::Relaxed);
    assert!(second.age() >= Duration::from_secs(60), "the node has not answered");
}
