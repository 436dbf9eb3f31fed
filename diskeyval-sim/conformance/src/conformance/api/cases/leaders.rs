//! Transfers of leadership, and the end of a node.

use std::assert_matches;
use std::net::TcpStream;
use std::thread;

use diskeyval_core::host::wait;
use diskeyval_core::{Address, Command, Expect, Hindrance, KeyRange, MemberChange, Read, Refusal};

use super::super::fixture::{
    Fixture, NAMES, end_all, id, leader, member, refused, set, split, until, value,
};
use super::super::{LONG_TIMEOUT, Node, Parcel, Parcels};

async fn hindrance(asked: &Node, to: Option<&str>) -> Hindrance {
    match refused(asked.transfer_leadership(to.map(id).as_ref(), LONG_TIMEOUT).await) {
        Refusal::NotTransferred { why } => why,
        other => panic!("nobody is in the way: {other:?}"),
    }
}

pub(super) async fn leadership_goes_where_it_is_wanted(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    for wanted in &nodes {
        for asked in &nodes {
            asked.transfer_leadership(Some(wanted.id()), LONG_TIMEOUT).await.expect("it leads");
            assert_eq!(
                asked.leader_id(),
                Some(wanted.id().clone()),
                "the one that was asked sees it"
            );
        }
    }
    let former = nodes[leader(&nodes).await].id();
    nodes[0].transfer_leadership(None, LONG_TIMEOUT).await.expect("another leads");
    assert_ne!(nodes[leader(&nodes).await].id(), former);
    assert_eq!(hindrance(&nodes[0], Some("n9")).await, Hindrance::NotAMember { node: id("n9") });
    // Writes continue, and none is lost.
    for node in &nodes {
        node.set("k", node.id().to_string()).await.expect("committed");
    }
    nodes[1].add_learner(member("n4")).await.expect("announced");
    let why = hindrance(&nodes[0], Some("n4")).await;
    assert_matches!(&why, Hindrance::NotLinked { node, .. } if *node == id("n4"));
    let n4 = fixture.start(fixture.joiner("n4", &nodes[0]));
    n4.wait_ready(LONG_TIMEOUT).await.expect("a learner serves");
    assert_eq!(hindrance(&nodes[0], Some("n4")).await, Hindrance::NotInItsSeat { node: id("n4") });
    n4.end().await;
    let (leader, others) = split(nodes).await;
    others[0].end().await;
    let gone = others[0].id();
    until("the leader knows that one is gone", async || {
        leader
            .members()
            .await
            .expect("it runs")
            .iter()
            .any(|one| one.node_id == *gone && !one.linked)
    })
    .await;
    let why = hindrance(&others[1], Some(gone.as_str())).await;
    assert_matches!(&why, Hindrance::NotLinked { node, .. } if node == gone);
    end_all(&[leader, others[1].clone()]).await;

    let alone = fixture.alone(fixture.config("n1")).await;
    assert_eq!(hindrance(&alone, None).await, Hindrance::NobodyElse { leader: id("n1") });
    alone.end().await;

    // A node with a higher priority becomes the leader without a request.
    let nodes = fixture
        .found_with(&NAMES, |config| config.leader_priority = u8::from(config.node_id == id("n2")))
        .await;
    until("the preferred one leads", async || nodes[1].is_leader()).await;
    end_all(&nodes).await;
}

pub(super) async fn the_leader_ends(fixture: &Fixture<'_>) {
    let (leader, others) = split(fixture.three().await).await;
    leader.set("k", "before").await.expect("committed");
    leader.end().await;
    assert!(!leader.is_leader());
    assert_eq!(leader.metrics().transfers_started, 1, "it hands over");
    assert_eq!(refused(leader.set("k", "too late").await), Refusal::Stopped);
    for node in &others {
        assert_eq!(value(node, "k").await.as_deref(), Some("before"));
    }
    assert!(others[0].wait_leader(LONG_TIMEOUT).await.is_ok_and(|known| known != *leader.id()));
    others[0].set("k", "after").await.expect("committed");
    end_all(&others).await;
}

pub(super) async fn everything_after_the_end(fixture: &Fixture<'_>) {
    let node = fixture.alone(fixture.config("n1")).await;
    let (address, kept) = (node.local_addr(), node.with_timeout(LONG_TIMEOUT));
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| wait(node.end()));
        }
    });
    node.end().await;
    let stopped = |why: Refusal| assert_eq!(why, Refusal::Stopped);
    stopped(refused(node.set("k", "v").await));
    stopped(refused(node.delete("k").await));
    stopped(refused(node.compare_and_set("k", Expect::Absent, "v").await));
    stopped(refused(node.submit(set("k", "v")).await));
    stopped(refused(
        node.submit(Command::Delete { key: "k".into() })
            .wait_timeout(LONG_TIMEOUT)
            .await
            .expect("at once"),
    ));
    stopped(refused(node.submit_get("k", Read::Local).try_take().expect("at once")));
    for read in [Read::Linearizable, Read::Lease, Read::Local] {
        stopped(refused(kept.get_with("k", read).await));
    }
    stopped(refused(node.get("k").await));
    stopped(refused(node.view().await.map(|view| view.len())));
    stopped(refused(node.snapshot().await));
    stopped(refused(node.status().await));
    stopped(refused(node.members().await));
    stopped(refused(node.parcels().set("k", &Parcel::default()).await));
    stopped(refused(node.parcels().get("k").await));
    stopped(refused(node.parcels().get_with("k", Read::Local).await));
    stopped(refused(node.parcels().compare_and_set("k", None, &Parcel::default()).await));
    stopped(refused(node.parcels().get_versioned("k", Read::Local).await));
    stopped(refused(
        node.parcels().compare_and_set_with("k", Expect::Absent, &Parcel::default()).await,
    ));
    stopped(refused(node.parcels().delete("k").await));
    stopped(refused(node.parcels().exists("k").await));
    stopped(refused(node.parcels().scan(KeyRange::all(), Read::Local).await.map(drop)));
    stopped(refused(node.parcels().watch(KeyRange::all()).await.map(drop)));
    stopped(refused(node.parcels().watch_prefix("k").await.map(drop)));
    stopped(refused(node.wait_leader(LONG_TIMEOUT).await));
    stopped(refused(node.wait_ready(LONG_TIMEOUT).await));
    stopped(refused(node.transfer_leadership(None, LONG_TIMEOUT).await));
    stopped(refused(node.reconfigure(vec![member("n1")]).await));
    stopped(refused(node.add_learner(member("n2")).await));
    stopped(refused(node.promote(&id("n2")).await));
    stopped(refused(node.remove(&id("n2")).await));
    stopped(refused(
        node.update_address(&id("n1"), Address::new("127.0.0.1", 1).expect("a good address")).await,
    ));
    stopped(refused(node.submit_change(MemberChange::Remove { node: id("n2") }).await));
    stopped(refused(node.recover_accepting_data_loss(LONG_TIMEOUT).await));
    assert_eq!(node.events().expect("room for a reader").next().await, None);
    assert_eq!(
        (node.is_leader(), node.leader_id(), node.ready(), node.fault()),
        (false, None, false, None)
    );
    assert_eq!((node.id(), node.local_addr(), node.peers()), (&id("n1"), address, Vec::new()));
    assert!(node.metrics().commits_applied > 0, "what it counted stays");
    assert!(TcpStream::connect(address).is_err(), "nobody listens any more");
}

pub(super) async fn the_last_handle(fixture: &Fixture<'_>) {
    let node = fixture.alone(fixture.config("n1")).await;
    let (other, soon, address) = (node.clone(), node.with_timeout(LONG_TIMEOUT), node.local_addr());
    let mut events = node.events().expect("room for a reader");
    drop(node);
    other.set("k", "v").await.expect("it lives");
    drop(other);
    soon.set("k", "w").await.expect("it lives");
    let pending = soon.submit(set("k", "x"));
    drop(soon);
    // Neither keeps a handle of the node, and both end with it.
    until("the events end", async || {
        while events.try_next().is_some() {}
        events.is_over()
    })
    .await;
    pending.await.expect("it was handed over before the end");
    assert!(TcpStream::connect(address).is_err(), "nobody listens any more");
}
