//! Answers of successful calls.

use std::assert_matches;
use std::pin::pin;
use std::task::{Context, Waker};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::host::Swap;
use diskeyval_core::{Command, Expect, KeyRange, MemberChange, Op, Outcome, Read, Refusal};

use super::super::fixture::{
    Fixture, NAMES, end_all, id, knowing, leader, refused, set, until, value,
};
use super::super::{LONG_TIMEOUT, Node, Parcel, Parcels};

pub(super) async fn every_kind_of_write(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let mut last = 0;
    let mut grows = |revision: u64| {
        assert!(revision > last, "{revision} is not above {last}");
        last = revision;
        revision
    };
    for (which, node) in nodes.iter().enumerate() {
        let other = &nodes[(which + 1) % 3];
        let key = Bytes::from(format!("k{which}"));
        let swap = async |node: &Node, expect: Expect, value: &'static str| {
            node.compare_and_set(key.clone(), expect, value).await.expect("decided")
        };
        let Swap::Swapped { revision } = swap(node, Expect::Absent, "1").await else {
            panic!("it was absent")
        };
        grows(revision);
        let Swap::Mismatch { revision: found_at, actual } = swap(other, Expect::Absent, "2").await
        else {
            panic!("it is there")
        };
        assert_eq!(actual, Some(revision));
        grows(found_at);
        let Swap::Swapped { revision } = swap(other, Expect::Revision(revision), "2").await else {
            panic!("it has this revision")
        };
        grows(revision);
        let Swap::Swapped { revision } = swap(node, Expect::Value("2".into()), "3").await else {
            panic!("it has this value")
        };
        grows(revision);
        assert!(!swap(node, Expect::Value("2".into()), "4").await.swapped());
        let set = grows(other.set(key.clone(), "5").await.expect("committed").revision);
        let own = other
            .get_with(key.clone(), Read::Local)
            .await
            .expect("read")
            .expect("a local read sees one's own write");
        assert_eq!((&own.value[..], own.revision), (&b"5"[..], set));
        let gone = node.delete(key.clone()).await.expect("decided");
        assert!(gone.found && gone.revision > set);
        assert!(!other.delete(key.clone()).await.expect("decided").found);
        assert_matches!(
            swap(node, Expect::Revision(set), "6").await,
            Swap::Mismatch { actual: None, .. }
        );
    }
    // `submit` returns the same outcome.
    let outcome = async |command| nodes[0].submit(command).await.expect("decided");
    assert_matches!(outcome(set("k", "v")).await, Outcome::Set { .. });
    assert_matches!(
        outcome(Command::Delete { key: "k".into() }).await,
        Outcome::Deleted { found: true, .. }
    );
    let absent =
        Command::CompareAndSet { key: "k".into(), expect: Expect::Revision(1), value: "v".into() };
    assert_matches!(outcome(absent).await, Outcome::Mismatch { actual: 0, .. });
    end_all(&nodes).await;
}

pub(super) async fn every_kind_of_read(fixture: &Fixture<'_>) {
    let nodes = fixture.found_with(&NAMES, |config| config.max_clock_drift = Some(100)).await;
    let revision = nodes[0].set("k", "v").await.expect("committed").revision;
    for node in &nodes {
        for read in [Read::Linearizable, Read::Lease] {
            let found = node.get_with("k", read).await.expect("read").expect("there");
            assert_eq!((&found.value[..], found.revision), (&b"v"[..], revision));
            assert_eq!(node.get_with("absent", read).await, Ok(None));
            let later = node.submit_get("k", read).await.expect("read").expect("there");
            assert_eq!(later, found);
        }
        // It has answered a linearizable read, so it has applied the write.
        assert_eq!(
            node.get_with("k", Read::Local).await.expect("read").map(|found| found.revision),
            Some(revision)
        );
        assert_eq!(value(node, "k").await.as_deref(), Some("v"));
        let view = node.view().await.expect("it runs");
        assert_eq!(view.get(b"k").map(|found| found.revision), Some(revision));
        let status = node.status().await.expect("it runs");
        assert_eq!((status.keys, status.leader), (1, node.leader_id()));
        assert!(status.last_applied.0 >= revision && node.metrics().commits_applied >= 1);
    }
    let view = nodes[1].view().await.expect("it runs");
    nodes[1].set("k", "w").await.expect("committed");
    assert_eq!(view.get(b"k").map(|found| &found.value[..]), Some(&b"v"[..]), "a view is frozen");
    assert_eq!(nodes[1].view().await.expect("it runs").len(), 1);
    let kept = nodes[1].snapshot().await.expect("its log is released");
    assert!(kept > revision, "{kept}");
    until("a lease answers without a round", async || {
        let node = &nodes[leader(&nodes).await];
        node.get_with("k", Read::Lease).await.expect("read");
        node.metrics().lease_reads > 0
    })
    .await;
    end_all(&nodes).await;
}

pub(super) async fn typed_values(fixture: &Fixture<'_>) {
    let node = fixture.alone(fixture.config("n1")).await;
    let parcel = |number, word: &str| Parcel { number, word: word.into(), is_broken: false };
    let (seven, eight) = (parcel(7, "seven"), parcel(8, "eight"));
    assert_eq!(node.parcels().get("k").await, Ok(None));
    node.parcels().set("k", &seven).await.expect("committed");
    assert_eq!(node.parcels().get("k").await, Ok(Some(seven.clone())));
    assert!(
        node.parcels().compare_and_set("k", Some(&seven), &eight).await.expect("decided").swapped()
    );
    assert!(
        !node
            .parcels()
            .compare_and_set("k", Some(&seven), &eight)
            .await
            .expect("decided")
            .swapped()
    );
    assert!(!node.parcels().compare_and_set("k", None, &seven).await.expect("decided").swapped());
    assert_eq!(node.parcels().get_with("k", Read::Local).await, Ok(Some(eight.clone())));
    let found = node
        .parcels()
        .get_versioned("k", Read::Linearizable)
        .await
        .expect("read")
        .expect("it is there");
    assert_eq!(found.value, eight);
    let is_found = Expect::Revision(found.revision);
    assert!(
        node.parcels()
            .compare_and_set_with("k", is_found.clone(), &eight)
            .await
            .expect("decided")
            .swapped()
    );
    assert!(
        !node
            .parcels()
            .compare_and_set_with("k", is_found, &seven)
            .await
            .expect("decided")
            .swapped(),
        "it was changed"
    );
    assert!(node.parcels().delete("k").await.expect("committed").found);
    assert_eq!(node.parcels().get_versioned("k", Read::Linearizable).await, Ok(None));
    assert!(node.parcels().compare_and_set("k", None, &seven).await.expect("decided").swapped());

    let broken = Parcel { is_broken: true, ..seven.clone() };
    let before = node.status().await.expect("it runs").last_index;
    for why in [
        refused(node.parcels().set("k", &broken).await),
        refused(node.parcels().compare_and_set("k", Some(&broken), &seven).await),
        refused(node.parcels().compare_and_set("k", Some(&seven), &broken).await),
        refused(node.parcels().compare_and_set_with("k", Expect::Absent, &broken).await),
    ] {
        assert_matches!(&why, Refusal::Codec { why } if !why.is_empty());
    }
    assert_eq!(node.status().await.expect("it runs").last_index, before, "nothing was written");
    assert_eq!(node.parcels().get("k").await, Ok(Some(seven)));
    for other in ["", "\u{1}", "\u{1}\u{1}x\0, and more than belongs to it"] {
        node.set("k", other).await.expect("committed");
        let why = refused(node.parcels().get("k").await);
        assert_matches!(
            &why,
            Refusal::Codec { why } if why.contains("\"k\"") && why.contains("Parcel")
        );
        assert_matches!(
            refused(node.parcels().get_with("k", Read::Local).await),
            Refusal::Codec { .. },
            "{other:?}"
        );
    }
    node.end().await;
}

pub(super) async fn an_answer_on_its_way(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&["n1", "n2"], |name| fixture.durable(name)).await;
    let (one, other) = (&nodes[0], &nodes[1]);
    // Without the other node, nothing is committed.
    let address = other.local_addr();
    other.end().await;
    let mut write = one.submit(set("k", "v"));
    assert_eq!(write.try_take(), None);
    assert_eq!(write.wait_timeout(Duration::ZERO).await, None);
    assert_eq!(write.wait_timeout(Duration::from_millis(50)).await, None);
    drop(one.submit(set("dropped", "v")));
    let read = one.submit_get("k", Read::Linearizable);
    let listed = knowing(fixture.durable("n2"), one);
    let back = fixture.start(listed.listen("127.0.0.1", address.port()));
    let mut write = Some(write);
    until("it is decided", async || {
        let outcome =
            write.as_mut().expect("not yet taken").wait_timeout(Duration::from_millis(20)).await;
        outcome.is_some_and(|outcome| {
            outcome.expect("committed");
            true
        })
    })
    .await;
    let mut write = write.take().expect("still here");
    assert_eq!(
        (write.try_take(), write.wait_timeout(Duration::ZERO).await),
        (None, None),
        "it is given out once"
    );
    read.await.expect("read");
    until("what was dropped is withdrawn by nobody", async || {
        value(one, "dropped").await.is_some()
    })
    .await;

    let mut write = back.submit(set("k", "w"));
    assert!(write.wait_timeout(Duration::MAX).await.expect("a span without an end").is_ok());
    let mut write = back.submit(set("k", "x"));
    until("it can be looked after", async || {
        write.try_take().is_some_and(|outcome| outcome.is_ok())
    })
    .await;
    let mut change = back.submit_change(MemberChange::Remove { node: id("n9") });
    assert!(
        change.wait_timeout(LONG_TIMEOUT).await.expect("it comes").is_ok(),
        "who is no member need not go"
    );
    end_all(&[back, one.clone()]).await;
}

pub(super) async fn dropped_futures(fixture: &Fixture<'_>) {
    let node = fixture.alone(fixture.config("n1")).await;
    let mut context = Context::from_waker(Waker::noop());
    drop(node.set("never polled", "v"));
    drop(node.batch(Op::set("never polled", "v")));
    let _ = pin!(node.set("k", "dropped")).poll(&mut context);
    node.set("k", "later").await.expect("committed");
    assert_eq!(value(&node, "k").await.as_deref(), Some("later"));
    assert_eq!(value(&node, "never polled").await, None);

    let held = node.lock("job", LONG_TIMEOUT).await.expect("it is free");
    let queue = async || node.count(KeyRange::prefix("lock/")).await.expect("read");
    let mut waiting = Box::pin(node.lock("job", LONG_TIMEOUT));
    assert!(waiting.as_mut().poll(&mut context).is_pending());
    until("the first poll has entered the queue", async || queue().await == 2).await;
    drop(waiting);
    until("the dropped call has left the queue", async || queue().await == 1).await;
    held.unlock().await.expect("it was held");
    node.end().await;
}
