//! The manual lists every outcome of a call, and a program meets each one that the list promises.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use diskeyval_sim::Sim;
use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_smol::{AnyStore, Error, KeyRange, Node, Op, Read, Scan};

const S: Duration = Duration::from_secs(1);

static SEEN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

fn outcomes() -> MutexGuard<'static, BTreeSet<String>> {
    SEEN.lock().expect("no panic")
}

fn see(outcome: &str, has_occurred: bool) {
    outcomes().extend(has_occurred.then(|| outcome.into()));
}

fn first_word(text: &str) -> String {
    text.chars().take_while(char::is_ascii_alphabetic).collect()
}

fn see_variant(of: &str, value: impl Debug) {
    see(&format!("{of}{}", first_word(&format!("{value:?}"))), true);
}

fn seen<T>(result: Result<T, Error>) -> Result<T, Error> {
    result.inspect_err(|error| match error {
        Error::Refused(why) => see_variant("", why),
        Error::Unknown(why) => see_variant("Doubt::", why),
    })
}

/// Returns the outcomes in the rows of the manual's table that end with this text.
fn listed(end: &str) -> BTreeSet<String> {
    let page = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../docs/internals/simulator.md"
    ))
    .expect("the manual");
    let section = page
        .split("\n## ")
        .find(|section| section.starts_with("Outcomes of calls"))
        .expect("the section");
    let cells =
        section.lines().filter(|row| row.ends_with(end)).filter_map(|row| row.split('|').nth(2));
    cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).map(Into::into).collect()
}

async fn write_and_read(store: &AnyStore) -> Result<(), Error> {
    let key = format!("k/{}", store.random_id());
    store.set_with(&key, "", S * 5).await?;
    store.get(&key).await?;
    see("page.next", store.scan(KeyRange::prefix("k/"), Read::Linearizable).await?.next.is_some());
    let newest =
        store.scan(Scan::from(KeyRange::prefix("k/")).limit(4), Read::Linearizable).await?;
    assert!(
        newest.pairs.len() == 4 || newest.next.is_none(),
        "a page of a chosen length is never short"
    );
    let mut runs = 0;
    let done = store.transaction(|tx| {
        seen(tx.get(&key))?;
        runs += 1;
        tx.delete(&key);
        Ok(())
    });
    done.await.map(|()| see("again", runs > 1))
}

async fn hold(store: &AnyStore) -> Result<(), Error> {
    let lock = store.try_lock("job", S * 2).await?;
    see("None", lock.is_none());
    let Some(lock) = lock else { return Ok(()) };
    see("is_lost", lock.wait_lost(S).await);
    see("applied", !store.batch([lock.check(), Op::set("work", "")]).await?.applied);
    lock.unlock().await
}

async fn follow(store: &AnyStore) -> Result<(), Error> {
    let (mirror, mut watcher) = (store.mirror("work").await?, store.watch_prefix("k/").await?);
    while let Some(event) = watcher.next().await {
        see_variant("", event);
        see("age", mirror.age() > S * 3);
    }
    see("end", watcher.end().is_some());
    Ok(())
}

async fn repeat(store: AnyStore, work: impl AsyncFn(&AnyStore) -> Result<(), Error>) {
    loop {
        _ = seen(work(&store).await);
        store.sleep(S / 2).await;
    }
}

async fn calls_everything(cluster: Cluster) {
    let tasks = cluster.clone();
    let service = move |store: AnyStore| {
        tasks.spawn(repeat(store.clone(), hold));
        tasks.spawn(repeat(store.clone(), follow));
        repeat(store, write_and_read)
    };
    cluster.on_new_client(service.clone());
    cluster.on_each_node(service);
    cluster.on_each_node(|node: Node| async move {
        let mut events = node.events().expect("there is room");
        while let Some(notice) = events.next().await {
            see_variant("Notice::", notice);
        }
    });
    cluster.recovered().await;
    // No rare outcome outlasts the faults.
    let served = cluster.on_leader(|store: AnyStore| async move { write_and_read(&store).await });
    assert_eq!(served.await, Some(Ok(())));
}

/// Runs seeds until all of these outcomes have occurred.
fn reach(sim: &Sim, mut missing: BTreeSet<String>) {
    assert!(!missing.is_empty(), "the manual has no such row");
    for seed in 0..300 {
        sim.assert_clean(seed..seed + 1, || Test::new(calls_everything));
        missing.retain(|outcome| !outcomes().contains(outcome));
        if missing.is_empty() {
            return;
        }
    }
    panic!("these outcomes never occur: {missing:?}");
}

#[test]
fn default_runs_reach_every_outcome_that_needs_no_person() {
    reach(&Sim::builder().build().expect("possible"), listed("| by default |"));
    let at_quota = listed("`Builder::full_quota` |");
    assert!(std::mem::take(&mut *outcomes()).is_disjoint(&at_quota));
    reach(&Sim::builder().full_quota(true).build().expect("possible"), at_quota);
}

#[test]
fn the_manual_lists_every_refusal_doubt_and_notice() {
    let all = listed("|");
    for (source, name, prefix) in [
        (include_str!("../../../diskeyval-core/proto/src/types/error.rs"), "Refusal", ""),
        (
            include_str!("../../../diskeyval-core/proto/src/types/error/doubt.rs"),
            "Doubt",
            "Doubt::",
        ),
        (include_str!("../../../diskeyval-core/host/src/api/notice.rs"), "Notice", "Notice::"),
    ] {
        let (_, body) = source.split_once(&format!("pub enum {name} {{")).expect(name);
        let lines = body.lines().take_while(|line| *line != "}");
        for variant in lines
            .filter_map(|line| line.strip_prefix("    "))
            .map(first_word)
            .filter(|word| !word.is_empty())
        {
            assert!(
                all.contains(&format!("{prefix}{variant}")),
                "simulator.md lacks {name}::{variant}"
            );
        }
    }
}
