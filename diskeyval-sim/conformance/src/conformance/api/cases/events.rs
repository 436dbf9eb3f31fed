//! The events that programs receive.

use std::collections::BTreeMap;

use bytes::Bytes;
use diskeyval_core::host::store::Events;
use diskeyval_core::host::{Notice, TooManyWatchers};
use diskeyval_core::identity::Identity;
use diskeyval_core::{Change, CloseReason, Command, Event, Expect, Outcome};

use super::super::fixture::{Fixture, NAMES, end_all, id, knowing, set, until, wait_for_event};
use super::super::{LONG_TIMEOUT, Node};

/// Returns the next `n` changes, and skips other events.
async fn changes(events: &mut Events, n: usize) -> Vec<Change> {
    let mut found = Vec::new();
    while found.len() < n {
        match events.next_timeout(LONG_TIMEOUT).await.expect("a change in time") {
            Notice::Event(Event::Change(change)) => found.push(change),
            other => assert!(
                !matches!(other, Notice::Lagged { .. } | Notice::Resync { .. }),
                "{other:?}"
            ),
        }
    }
    found
}

/// Returns all further events of a node that has ended.
async fn rest(events: &mut Events) -> Vec<Notice> {
    let mut notices = Vec::new();
    while let Some(notice) = events.next().await {
        notices.push(notice);
    }
    notices
}

pub(super) async fn each_change_once_and_in_order(fixture: &Fixture<'_>) {
    const WRITES: usize = 300;
    let nodes = fixture.three().await;
    nodes[0].set("before", "nobody listens").await.expect("committed");
    for node in &nodes {
        until("it has the key", async || node.view().await.is_ok_and(|view| view.len() == 1)).await;
    }
    let events = |node: &Node| node.events().expect("room for a reader");
    let mut subscriptions: Vec<Events> = nodes.iter().chain(&nodes).map(events).collect();
    let mut without_changes = nodes[0].events_without_changes().expect("room for a reader");
    // A node handles the requests of a handle in order: once this is answered, every node reports
    // events.
    for node in &nodes {
        node.status().await.expect("it runs");
    }
    let mut expected: BTreeMap<u64, (Bytes, Option<Bytes>)> = BTreeMap::new();
    for round in 0..3 {
        let pending: Vec<_> = (0..WRITES / 3)
            .map(|n| {
                let (key, value) =
                    (Bytes::from(format!("k{}", n % 20)), Bytes::from(format!("{round}-{n}")));
                let command = match n % 7 {
                    6 => Command::Delete { key: key.clone() },
                    _ => Command::Set { key: key.clone(), value: value.clone() },
                };
                (key, value, nodes[n % 3].submit(command))
            })
            .collect();
        // Pending writes are delayed, but take effect once all the same.
        nodes[round]
            .transfer_leadership(Some(nodes[(round + 1) % 3].id()), LONG_TIMEOUT)
            .await
            .expect("it leads");
        for (key, value, pending) in pending {
            match pending.await.expect("committed") {
                Outcome::Set { revision } => {
                    assert_eq!(expected.insert(revision, (key, Some(value))), None)
                }
                Outcome::Deleted { revision, found: true } => {
                    assert_eq!(expected.insert(revision, (key, None)), None);
                }
                // The write has changed nothing.
                _ => {}
            }
        }
    }
    nodes[1].compare_and_set("k1", Expect::Revision(1), "never").await.map(drop).expect("decided");
    let last = nodes[2].set("last", "").await.expect("committed").revision;
    expected.insert(last, ("last".into(), Some(Bytes::new())));
    for events in &mut subscriptions {
        let told = changes(events, expected.len()).await;
        let told = told.into_iter().map(|change| (change.revision, (change.key, change.value)));
        assert!(told.eq(expected.clone()), "each once, in the order of revisions");
    }
    end_all(&nodes).await;
    for mut events in subscriptions {
        assert!(
            rest(&mut events).await.iter().all(|notice| notice.change().is_none()),
            "nothing is told twice"
        );
    }
    let (leaders, others): (Vec<_>, Vec<_>) = rest(&mut without_changes)
        .await
        .into_iter()
        .partition(|notice| matches!(notice, Notice::Event(Event::Leader { .. })));
    assert!(
        !leaders.is_empty() && others.iter().all(|notice| notice.change().is_none()),
        "{others:?}"
    );
}

pub(super) async fn too_many_readers(fixture: &Fixture<'_>) {
    let node = fixture.alone_with(|config| config.limits.max_watchers = 2).await;
    let (mut first, second) = (node.events().expect("one"), node.events().expect("two"));
    let error = node.events().expect_err("three are too many");
    assert_eq!(error, TooManyWatchers { limit: 2 });
    assert!(error.to_string().contains("maxWatchers"), "{error}");
    // The existing readers have lost no events, and one that is dropped makes room for another.
    drop(second);
    let mut third = node.events().expect("two");
    let revision = node.set("k", "v").await.expect("committed").revision;
    assert_eq!(changes(&mut first, 1).await[0].revision, revision);
    assert_eq!(changes(&mut third, 1).await[0].revision, revision);
    until("it is counted", async || node.metrics().watchers_refused == 1).await;
    node.end().await;
}

pub(super) async fn who_is_too_slow(fixture: &Fixture<'_>) {
    const WRITES: usize = 17_000;
    let node = fixture.alone(fixture.config("n1")).await;
    let (mut slow, mut other) =
        (node.events().expect("room for a reader"), node.events().expect("room for a reader"));
    node.status().await.expect("it listens now");
    let mut revisions = Vec::new();
    while revisions.len() < WRITES {
        let batch: Vec<_> = (0..1000).map(|_| node.submit(set("k", "v"))).collect();
        let first = revisions.len();
        for write in batch {
            revisions.push(write.await.expect("committed").revision());
        }
        let told = changes(&mut other, revisions.len() - first).await;
        assert!(told.iter().map(|change| change.revision).eq(revisions[first..].iter().copied()));
    }
    let mut read = 0;
    let missed = loop {
        match slow.try_next().expect("it has to say what it missed") {
            Notice::Lagged { missed } => break missed,
            notice => {
                // Events from before the writes may come as well.
                let Some(change) = notice.change() else { continue };
                assert_eq!(change.revision, revisions[read]);
                read += 1;
            }
        }
    };
    assert!(
        missed > 0 && read + usize::try_from(missed).expect("few") == WRITES,
        "{read} and {missed}"
    );
    // The gap is reported once, and then the next event follows.
    assert_eq!(slow.try_next(), None);
    let next = node.set("k", "w").await.expect("committed").revision;
    assert_eq!(changes(&mut slow, 1).await[0].revision, next);
    node.end().await;
}

pub(super) async fn what_else_is_told(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&NAMES, |name| fixture.durable(name)).await;
    let mut events = nodes[0].events().expect("room for a reader");
    nodes[0].status().await.expect("it listens now");
    nodes[0].transfer_leadership(Some(&id("n2")), LONG_TIMEOUT).await.expect("it leads");
    nodes[0].transfer_leadership(Some(&id("n1")), LONG_TIMEOUT).await.expect("it leads");
    let term = nodes[0].status().await.expect("it runs").term;
    wait_for_event(&mut events, "that it leads", |event| match event {
        Event::Leader { leader: Some(leader), term: reign } => {
            *leader == id("n1") && *reign <= term
        }
        _ => false,
    })
    .await;
    let port = nodes[2].local_addr().port();
    nodes[2].end().await;
    let third = Identity::Node(id("n3"));
    wait_for_event(&mut events, "that n3 has said goodbye", |event| match event {
        Event::LinkDown { peer, why: CloseReason::Goodbye(why) } => {
            *peer == third && **why == CloseReason::Stopping
        }
        _ => false,
    })
    .await;
    wait_for_event(
        &mut events,
        "that n3 is not reached",
        |event| matches!(event, Event::Unreachable { peer, .. } if *peer == id("n3")),
    )
    .await;
    let told = nodes[..2].iter().fold(fixture.durable("n3"), knowing).listen("127.0.0.1", port);
    let back = fixture.start(told);
    wait_for_event(
        &mut events,
        "that n3 is there again",
        |event| matches!(event, Event::LinkUp { peer } if *peer == id("n3")),
    )
    .await;
    back.wait_ready(LONG_TIMEOUT).await.expect("admitted");

    // When the node ends, the events end once all were read.
    let mut unread = nodes[0].events().expect("room for a reader");
    nodes[0].status().await.expect("it listens now");
    let last = nodes[0].set("k", "v").await.expect("committed").revision;
    assert!(!unread.is_over());
    nodes[0].end().await;
    assert!(!unread.is_over(), "there is something to be read");
    let last_change =
        rest(&mut unread).await.iter().rev().find_map(|notice| Some(notice.change()?.revision));
    assert_eq!(last_change, Some(last));
    assert!(unread.is_over());
    assert_eq!(
        (unread.next().await, unread.try_next(), unread.next_timeout(LONG_TIMEOUT).await),
        (None, None, None)
    );
    let mut late = nodes[0].events().expect("room for a reader");
    assert_eq!((late.next().await, late.is_over()), (None, true));
    end_all(&[nodes[1].clone(), back]).await;
}
