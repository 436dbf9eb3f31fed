//! The addresses that nodes announce, and those that others have for them.

use diskeyval_core::Address;

use super::super::fixture::{
    Fixture, NAMES, at, end_all, everywhere, free, id, knowing, known, member, port_of, until,
    value,
};
use super::super::{LONG_TIMEOUT, Node};

/// The configured port is 0, so the real one differs.
pub(super) async fn a_node_announces_where_it_listens(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&["n1"], |name| fixture.config(name)).await;
    let own =
        async |node: &Node| known(node, node.id().as_str()).await.map(|member| member.address);
    let announced =
        async |name: &str| known(&nodes[0], name).await.map_or_default(|member| member.address);
    until("it is kept", async || own(&nodes[0]).await == Some(nodes[0].local_addr().to_string()))
        .await;

    // A node that listens on all interfaces does not know the address at which others reach it.
    let n2 = fixture.start_on(everywhere(), fixture.joiner("n2", &nodes[0]));
    nodes[0].add_learner(member("n2")).await.expect("announced");
    n2.wait_ready(LONG_TIMEOUT).await.expect("it comes by itself");
    assert_eq!(announced("n2").await, "");
    let there = Address::new("127.0.0.1", n2.local_addr().port()).expect("a good address");
    nodes[0].update_address(&id("n2"), there.clone()).await.expect("moved");
    assert_eq!(announced("n2").await, there.to_string());

    // But it can be configured.
    let mut told = fixture.joiner("n3", &nodes[0]);
    let listener = everywhere();
    told.advertise = Address::new("127.0.0.1", port_of(&listener)).ok();
    let advertised = told.advertise.as_ref().map(ToString::to_string);
    let n3 = fixture.start_on(listener, told);
    nodes[0].add_learner(member("n3")).await.expect("announced");
    n3.wait_ready(LONG_TIMEOUT).await.expect("taken in");
    until("it is kept", async || Some(announced("n3").await) == advertised).await;
    end_all(&[n2, n3, nodes[0].clone()]).await;
}

/// If the configured address replaced the announced one, the two would replace each other forever.
pub(super) async fn its_own_word_goes_first(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&["n1", "n2"], |name| fixture.config(name)).await;
    let wrong = Address::new("localhost", 1).expect("a good address");
    nodes[0].update_address(&id("n2"), wrong).await.expect("it comes to an end");
    let n3 = fixture.start(fixture.joiner("n3", &nodes[0]));
    nodes[0].reconfigure(["n1", "n2", "n3=localhost:1"].map(member)).await.expect("so does this");
    n3.wait_ready(LONG_TIMEOUT).await.expect("admitted");
    for node in [&nodes[0], &nodes[1], &n3] {
        let own = async || known(&n3, node.id().as_str()).await.map(|member| member.address);
        until("its own word is kept", async || own().await == Some(node.local_addr().to_string()))
            .await;
    }
    end_all(&[n3, nodes[0].clone(), nodes[1].clone()]).await;
}

pub(super) async fn back_elsewhere(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&NAMES, |name| fixture.durable(name)).await;
    // It has the address of n3 only from the cluster.
    let n4 = fixture.start(fixture.durable_joiner("n4", &nodes[0]));
    nodes[0].add_learner(at(&n4)).await.expect("announced");
    n4.wait_ready(LONG_TIMEOUT).await.expect("taken in");
    let former = nodes[2].local_addr().to_string();
    until("it knows the former address", async || {
        known(&n4, "n3").await.is_some_and(|n3| n3.address == former)
    })
    .await;
    nodes[2].end().await;
    let elsewhere = free();
    let config = nodes[..2].iter().fold(fixture.durable("n3"), knowing);
    let n3 = fixture.start_on(elsewhere, config);
    n3.wait_ready(LONG_TIMEOUT).await.expect("admitted");
    let address = n3.local_addr().to_string();
    assert_ne!(address, former);
    for node in [&n3, &n4] {
        until("the cluster has kept it", async || {
            known(node, "n3").await.is_some_and(|n3| n3.address == address)
        })
        .await;
    }
    until("n4 is linked with it there", async || {
        known(&n4, "n3").await.is_some_and(|n3| n3.linked)
    })
    .await;
    end_all(&[n3, n4, nodes[0].clone(), nodes[1].clone()]).await;
}

/// The members keep their names and their disks. At the start, all of them get the current
/// addresses of the others.
pub(super) async fn moved_as_a_whole(fixture: &Fixture<'_>) {
    let first = fixture.found(&NAMES, |name| fixture.durable(name)).await;
    first[0].set("k", "v").await.expect("committed");
    end_all(&first).await;
    let second = fixture.found(&NAMES, |name| fixture.durable(name)).await;
    for node in &second {
        assert_eq!(value(node, "k").await.as_deref(), Some("v"));
        let own = async || known(node, node.id().as_str()).await.map(|member| member.address);
        until("its new address is kept", async || {
            own().await == Some(node.local_addr().to_string())
        })
        .await;
    }
    let last = second[0].set("k", "w").await.expect("committed").revision;
    for node in &second {
        until("it has the write", async || {
            node.status().await.is_ok_and(|status| status.last_applied.0 >= last)
        })
        .await;
    }
    end_all(&second).await;

    // Now no node gets the addresses of the others: those on disk are enough.
    let listening: Vec<u16> = second.iter().map(|node| node.local_addr().port()).collect();
    let third: Vec<Node> = NAMES
        .iter()
        .zip(&listening)
        .map(|(name, port)| fixture.start(fixture.durable(name).listen("127.0.0.1", *port)))
        .collect();
    for node in &third {
        node.wait_ready(LONG_TIMEOUT).await.expect("admitted");
        assert_eq!(value(node, "k").await.as_deref(), Some("w"));
    }
    end_all(&third).await;
}
