//! Limits: sizes, pending requests, the log, and timeouts.

use std::assert_matches;
use std::fmt::Debug;
use std::time::{Duration, Instant};

use diskeyval_core::{Command, Config, Doubt, Error, Expect, MemberChange, Read, Refusal};

use super::super::fixture::{
    Fixture, NAMES, each, end_all, id, refused, set, split, until, until_cut_off, value,
};
use super::super::{LONG_TIMEOUT, Parcels};

pub(super) async fn too_large(fixture: &Fixture<'_>) {
    let node = fixture
        .alone_with(|config| (config.limits.max_key, config.limits.max_value) = (100, 1000))
        .await;
    let (key, value) = ("k".repeat(100), "v".repeat(1000));
    node.set(key.clone(), value.clone()).await.expect("both fit");
    let found = node.get(key.clone()).await.expect("read").expect("there");
    assert_eq!(found, value);
    let (long_key, long_value) = ("k".repeat(101), "v".repeat(1001));
    let over_key = Refusal::TooLarge { what: "key", size: 101, limit: 100 };
    let over_value = Refusal::TooLarge { what: "value", size: 1001, limit: 1000 };
    assert_eq!(refused(node.set(long_key.clone(), "v").await), over_key);
    assert_eq!(refused(node.delete(long_key.clone()).await), over_key);
    assert_eq!(
        refused(node.compare_and_set(long_key.clone(), Expect::Absent, "v").await),
        over_key
    );
    assert_eq!(refused(node.submit(Command::Delete { key: long_key.into() }).await), over_key);
    assert_eq!(refused(node.set("k", long_value.clone()).await), over_value);
    assert_eq!(
        refused(node.compare_and_set("k", Expect::Absent, long_value.clone()).await),
        over_value
    );
    assert_eq!(
        refused(node.compare_and_set("k", Expect::Value(long_value.into()), "v").await),
        over_value
    );
    let error = Error::Refused(over_value);
    assert!(!error.is_retryable() && error.to_string().contains("1001"), "{error}");
    assert_eq!(node.view().await.expect("it runs").len(), 1);
    node.end().await;
}

pub(super) async fn too_much_at_once(fixture: &Fixture<'_>) {
    let nodes = fixture
        .found_with(&["n1", "n2"], |config| {
            let limits = &mut config.limits;
            (limits.max_key, limits.max_value) = (100, 1000);
            (limits.max_writes, limits.max_reads, limits.max_write_bytes) = (5, 3, 4000);
        })
        .await;
    // Nothing is committed without the other node.
    nodes[1].end().await;
    let node = &nodes[0];
    let settled = async || drop(node.status().await.expect("what was asked before is taken"));
    let over = |limit| Refusal::Overloaded { limit };
    let mut writes: Vec<_> = (0..3).map(|_| node.submit(set("k", "v".repeat(1000)))).collect();
    settled().await;
    assert_eq!(refused(node.submit(set("k", "v".repeat(1000))).await), over("maxWriteBytes"));
    writes.extend((0..2).map(|_| node.submit(set("k", "v"))));
    settled().await;
    assert_eq!(refused(node.submit(set("k", "v")).await), over("maxWrites"));
    let mut reads: Vec<_> = (0..3).map(|_| node.submit_get("k", Read::Linearizable)).collect();
    settled().await;
    let why = refused(node.submit_get("k", Read::Linearizable).await);
    assert_eq!(why, over("maxReads"));
    assert!(Error::Refused(why).is_retryable());
    // No pending request was dropped because of the refused ones, and a node can always be stopped.
    assert!(writes.iter_mut().all(|write| write.try_take().is_none()));
    assert!(reads.iter_mut().all(|read| read.try_take().is_none()));
    node.end().await;
    for write in writes {
        assert_matches!(
            write.await,
            Err(Error::Refused(Refusal::Stopped) | Error::Unknown(Doubt::Stopped))
        );
    }
    for read in reads {
        assert_eq!(refused(read.await), Refusal::Stopped);
    }
}

pub(super) async fn a_full_log(fixture: &Fixture<'_>) {
    let node = fixture.alone_with(|config| config.limits.log_bytes = 64 << 10).await;
    let full = Error::Refused(Refusal::LogFull { limit: 64 << 10 });
    // Writes that are sent together enter the log together. Their space is free again once they are
    // committed, and writes wait for that if they have time.
    let errors_within = async |budget| {
        let node = node.with_timeout(budget);
        let writes: Vec<_> = (0..500).map(|_| node.submit(set("k", "v".repeat(1000)))).collect();
        let results = each(writes, async |write| write.await).await;
        results.into_iter().filter_map(Result::err).collect::<Vec<Error>>()
    };
    assert_eq!(errors_within(Duration::from_secs(600)).await, []);
    until("more has come at once than the log holds", async || {
        errors_within(Duration::from_millis(80)).await.contains(&full)
    })
    .await;
    assert!(node.metrics().writes_refused >= 1);
    assert_eq!(value(&node, "k").await.map(|value| value.len()), Some(1000), "reads go on");
    node.set("k", "w").await.expect("there is room again");
    assert_eq!(value(&node, "k").await.as_deref(), Some("w"));
    node.snapshot().await.expect("one can be asked for");
    node.end().await;
}

const BUDGET: Duration = Duration::from_millis(150);

/// Checks that a call waits for its whole budget. That begins at the first poll, and not when the
/// future is made.
async fn waits<T: Debug>(what: &str, call: impl Future<Output = Result<T, Error>>) {
    let before = Instant::now();
    let why = refused(call.await);
    assert_matches!(&why, Refusal::NoQuorum { why } if why.contains("n2"), "{what}: {why:?}");
    assert!(Error::Refused(why).is_retryable());
    assert!(before.elapsed() >= BUDGET, "{what}: the budget was not used");
    assert!(before.elapsed() < LONG_TIMEOUT, "{what}: it has used that of the configuration");
}

pub(super) async fn a_call_uses_its_budget(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    nodes[0].set("k", "v").await.expect("committed");
    end_all(&nodes[1..]).await;
    until_cut_off(&nodes[0]).await;
    let node = nodes[0].with_timeout(BUDGET);
    waits("set", node.set("k", "w")).await;
    waits("delete", node.delete("k")).await;
    waits("compare_and_set", node.compare_and_set("k", Expect::Absent, "w")).await;
    waits("submit", async { node.submit(set("k", "w")).await }).await;
    waits("get", node.get("k")).await;
    waits("get_with", node.get_with("k", Read::Lease)).await;
    waits("submit_get", async { node.submit_get("k", Read::Linearizable).await }).await;
    waits("typed", node.parcels().get("k")).await;
    waits("transfer_leadership", node.transfer_leadership(Some(&id("n1")), BUDGET)).await;
    waits("wait_leader", node.wait_leader(BUDGET)).await;
    waits("reconfigure", node.reconfigure(["n1".parse().expect("a name")])).await;
    waits("remove", node.remove(&id("n2"))).await;
    waits("submit_change", async {
        node.submit_change(MemberChange::Remove { node: id("n2") }).await
    })
    .await;
    // A timeout of zero is valid, too.
    assert_matches!(
        refused(node.with_timeout(Duration::ZERO).set("k", "w").await),
        Refusal::NoQuorum { .. }
    );
    // A request that needs no other node is answered at once, with any timeout.
    let node = nodes[0].with_timeout(Duration::MAX);
    assert!(node.get_with("k", Read::Local).await.expect("it only looks").is_some());
    assert_eq!(node.view().await.expect("it only looks").len(), 1);
    assert_eq!(node.status().await.expect("it only looks").leader, None);
    assert_eq!(node.members().await.expect("it only looks").len(), 3);
    let metrics = node.metrics();
    assert!(metrics.proposal_timeouts >= 4 && metrics.read_barriers_failed >= 3, "{metrics:?}");
    node.end().await;
}

pub(super) async fn what_is_not_known(fixture: &Fixture<'_>) {
    let patient = |config: &mut Config| config.election_timeout = Duration::from_secs(1);
    // A leader notices within an election timeout that the others are gone, and the machine may be
    // slow.
    until("a leader takes writes that it cannot decide", async || {
        let (leader, others) = split(fixture.found_with(&NAMES, patient).await).await;
        leader.set("k", "v").await.expect("committed");
        end_all(&others).await;
        let late = leader.with_timeout(Duration::from_millis(100)).set("k", "w").await;
        let pending = leader.submit(set("k", "x"));
        let change = leader.submit_change(MemberChange::Remove { node: others[0].id().clone() });
        let read = leader.submit_get("k", Read::Linearizable);
        leader.status().await.expect("it runs");
        leader.end().await;
        let (write, change) = (pending.await, change.await);
        let why = refused(read.await);
        assert_eq!(why, Refusal::Stopped, "a read has no effect that could be in doubt");
        for error in [late.as_ref().err(), write.as_ref().err(), change.as_ref().err()] {
            let error = error.expect("nothing is decided without a majority");
            match error {
                Error::Unknown(_) => assert!(!error.is_retryable()),
                Error::Refused(Refusal::NoQuorum { .. } | Refusal::Stopped) => {}
                Error::Refused(other) => panic!("{other:?}"),
            }
        }
        matches!(late, Err(Error::Unknown(Doubt::Deadline { why }))
            if why.contains(others[0].id().as_str()))
            && write == Err(Error::Unknown(Doubt::Stopped))
            && change == Err(Error::Unknown(Doubt::Stopped))
    })
    .await;
}
