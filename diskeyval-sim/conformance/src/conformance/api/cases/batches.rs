//! Batches, counters, and writes that depend on the present value.

use std::assert_matches;

use diskeyval_core::host::{Added, Swap, wait};
use diskeyval_core::{Batch, Expect, Op, OpResult, Read, Refusal};

use super::super::fixture::{Fixture, end_all, refused, value};
use super::super::{Client, Parcel, Parcels};

pub(super) async fn all_or_nothing(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    nodes[0].set("stock", "1").await.expect("committed");
    let order = |number: &str| {
        Batch::from([
            Op::check(format!("order/{number}"), Expect::Absent),
            Op::add("stock", -1).within(0..=i64::MAX),
            Op::set(format!("order/{number}"), "one"),
            Op::delete("cart"),
        ])
    };
    let done = nodes[1].batch(order("1")).await.expect("decided");
    assert!(done.applied);
    assert_eq!(
        done.results,
        [OpResult::Matched, OpResult::Value(0), OpResult::Set, OpResult::Deleted { found: false }]
    );
    for key in ["stock", "order/1"] {
        let found =
            nodes[2].get_with(key, Read::Linearizable).await.expect("read").expect("it is there");
        assert_eq!(found.revision, done.revision, "{key}");
    }
    let sold_out = nodes[2].submit_batch(order("2")).await.expect("decided");
    assert!(!sold_out.applied && sold_out.revision > done.revision);
    let skipped = OpResult::Skipped;
    assert_eq!(sold_out.results, [skipped, OpResult::OutOfRange { value: 0 }, skipped, skipped]);
    let again = nodes[0].batch(order("1")).await.expect("decided");
    assert_eq!(again.results[0], OpResult::Mismatch { actual: Some(done.revision) });
    assert_eq!(
        (value(&nodes[0], "stock").await.as_deref(), value(&nodes[0], "order/2").await),
        (Some("0"), None)
    );
    end_all(&nodes).await;
}

pub(super) async fn each_on_its_own(fixture: &Fixture<'_>) {
    let node = fixture.alone(fixture.config("n1")).await;
    let revision = node.set("a", "1").await.expect("committed").revision;
    let batch = Batch::from([
        Op::set("a", "2").only_if(Expect::Absent),
        Op::set("b", "2").only_if(Expect::Absent),
        Op::delete("c").only_if_exists(),
        Op::add("a", 4).only_if_exists(),
    ]);
    let result = node.batch(batch.independent()).await.expect("decided");
    assert!(!result.applied, "two of them had no effect");
    let [first, second, third, fourth] = result.results[..] else { panic!("{result:?}") };
    assert_eq!((first, second), (OpResult::Mismatch { actual: Some(revision) }, OpResult::Set));
    assert_eq!((third, fourth), (OpResult::Mismatch { actual: None }, OpResult::Value(5)));
    assert_eq!(
        (value(&node, "a").await.as_deref(), value(&node, "b").await.as_deref()),
        (Some("5"), Some("2"))
    );
    node.end().await;
}

pub(super) async fn counters(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    std::thread::scope(|scope| {
        for node in &nodes {
            scope.spawn(move || {
                wait(async {
                    for _ in 0..20 {
                        assert_matches!(node.add("visits", 2).await, Ok(Added::Value { .. }));
                    }
                })
            });
        }
    });
    assert_eq!(value(&nodes[0], "visits").await.as_deref(), Some("120"));
    let Ok(Added::Value { value: sum, .. }) = nodes[1].add("visits", -121).await else {
        panic!("it is a counter")
    };
    assert_eq!(sum, -1);
    assert_eq!(nodes[2].add("visits", i64::MIN).await, Ok(Added::OutOfRange { value: -1 }));
    nodes[0].set("word", "seven").await.expect("committed");
    assert_eq!(nodes[1].add("word", 1).await, Ok(Added::NotANumber));
    assert_eq!(value(&nodes[0], "word").await.as_deref(), Some("seven"));
    end_all(&nodes).await;
}

pub(super) async fn values_that_depend_on_the_present_one(fixture: &Fixture<'_>) {
    let node = fixture.alone(fixture.config("n1")).await;
    let mut seen = 0;
    let change = |old: Option<&[u8]>| {
        seen += 1;
        if seen == 1 {
            assert_eq!(old, None);
            wait(node.set("log", "first,")).expect("committed");
        }
        [old.unwrap_or_default(), b"second"].concat()
    };
    let changed = node.update("log", change).await.expect("committed").revision;
    assert_eq!(value(&node, "log").await.as_deref(), Some("first,second"));

    let mismatch = node.compare_and_delete("log", Expect::Absent).await.expect("decided");
    assert_matches!(mismatch, Swap::Mismatch { actual, .. } if actual == Some(changed));
    assert!(
        node.compare_and_delete("log", Expect::Revision(changed)).await.expect("decided").swapped()
    );
    assert_eq!(value(&node, "log").await, None);

    let more = |old: Option<Parcel>| {
        let old = old.unwrap_or_default();
        Parcel { number: old.number + 1, ..old }
    };
    for _ in 0..3 {
        node.parcels().update("parcel", more).await.expect("committed");
    }
    let parcel = |number| Parcel { number, ..Parcel::default() };
    assert_eq!(node.parcels().get("parcel").await, Ok(Some(parcel(3))));
    assert!(
        !node.parcels().compare_and_delete("parcel", &parcel(2)).await.expect("decided").swapped()
    );
    assert!(
        node.parcels().compare_and_delete("parcel", &parcel(3)).await.expect("decided").swapped()
    );
    assert_eq!(node.parcels().get("parcel").await, Ok(None));
    let set = |number| node.parcels().set_op("parcel", &parcel(number)).expect("it can be written");
    let is_one = node.parcels().expect_value(&parcel(1)).expect("it can be written");
    for op in [set(1), set(2).only_if(is_one)] {
        assert!(node.batch(Batch::from(op)).await.expect("decided").applied);
    }
    assert_eq!(node.parcels().get("parcel").await, Ok(Some(parcel(2))));
    node.typed_json().set("number", &-7).await.expect("committed");
    assert_eq!(node.counter("number").await, Ok(-7));
    node.end().await;
}

/// A client deletes a key only if it is as expected, too.
pub(super) async fn deleted_if_as_expected(client: &Client) {
    client.typed_json().set("number", &-7).await.expect("committed");
    assert_eq!(client.counter("number").await, Ok(-7));
    assert!(
        client.compare_and_delete("number", Expect::value("-7")).await.expect("decided").swapped()
    );
    let revision = client.set("expected", "2").await.expect("written").revision;
    let mismatch =
        client.compare_and_delete("expected", Expect::value("1")).await.expect("decided");
    assert_matches!(mismatch, Swap::Mismatch { actual, .. } if actual == Some(revision));
    assert!(
        client.compare_and_delete("expected", Expect::value("2")).await.expect("decided").swapped()
    );
    assert_eq!(client.get("expected").await, Ok(None));
}

pub(super) async fn batches_that_are_refused(fixture: &Fixture<'_>) {
    let node = fixture
        .alone_with(|config| (config.limits.max_key, config.limits.max_value) = (100, 1000))
        .await;
    let bad = async |batch: Vec<Op>| match refused(node.batch(batch).await) {
        Refusal::BadBatch { why } => why,
        other => panic!("{other}"),
    };
    assert!(bad(Vec::new()).await.contains("no operation"));
    assert!(bad(vec![Op::delete("k"); 1025]).await.contains("1024"));
    let over_key = Refusal::TooLarge { what: "key", size: 101, limit: 100 };
    let over_value = Refusal::TooLarge { what: "value", size: 1001, limit: 1000 };
    assert_eq!(
        refused(node.batch([Op::set("k", "v"), Op::delete("k".repeat(101))]).await),
        over_key
    );
    assert_eq!(
        refused(node.batch([Op::set("k", "v"), Op::set("l", "v".repeat(1001))]).await),
        over_value
    );
    assert_eq!(value(&node, "k").await, None);
    node.end().await;
}
