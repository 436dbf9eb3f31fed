//! What a service needs around its keys.

use std::thread;
use std::time::UNIX_EPOCH;

use diskeyval_core::host::wait;
use diskeyval_core::{Expiry, Op, Read};

use super::super::fixture::{Fixture, end_all, until, value};
use super::super::{LONG_TIMEOUT, Parcel, Parcels};
use super::ready_parts::cluster;

pub(super) async fn calls_of_a_service(fixture: &Fixture<'_>) {
    let cluster = cluster(fixture).await;
    let node = &cluster.nodes[0];
    let client = cluster.client();
    until("the node is ready", async || node.readiness().await.is_ok()).await;
    assert!(node.prometheus().await.expect("it runs").contains("diskeyval_build_version"));
    assert!(
        node.random_id() != client.random_id()
            && node.time_of_day().min(client.time_of_day()) > UNIX_EPOCH
    );

    node.with_expiry(LONG_TIMEOUT)
        .set("a", "")
        .await
        .and(client.with_expiry(LONG_TIMEOUT).set("b", "").await)
        .expect("committed");
    _ = node
        .add_expiring("c", 1, LONG_TIMEOUT)
        .await
        .and(client.add_expiring("d", 1, LONG_TIMEOUT).await)
        .expect("committed");
    node.parcels().with_expiry(LONG_TIMEOUT).set("e", &Parcel::default()).await.expect("committed");
    node.transaction(|tx| node.parcels().set_in_with(tx, "e", &Parcel::default(), Expiry::Keep))
        .await
        .expect("committed");
    let view = node.view_with(Read::Linearizable).await.expect("read");
    assert!(b"abcde".chunks(1).all(|key| view.expires_in(key).is_some()));

    let lock = node.lock("job", LONG_TIMEOUT).await.expect("it is free");
    let check = lock.check();
    let writes =
        async || node.batch([check.clone(), Op::set("work", "")]).await.expect("committed").applied;
    assert!(writes().await);
    assert_eq!(node.transaction(|tx| lock.check_in(tx)).await, Ok(()));
    drop(lock);
    until("the former holder cannot write", async || !writes().await).await;

    thread::scope(|scope| {
        let of_node = scope.spawn(|| {
            wait(async { (node.register("node", "", LONG_TIMEOUT).await, node.ended().await) })
        });
        let of_client = scope.spawn(|| {
            wait(async {
                (client.register("client", "", LONG_TIMEOUT).await, client.ended().await)
            })
        });
        wait(async {
            until("both are registered", async || {
                value(node, "node").await.and(value(node, "client").await).is_some()
            })
            .await;
            client.end().await;
            until("the key of the client is gone", async || value(node, "client").await.is_none())
                .await;
            end_all(&cluster.nodes).await;
        });
        for registration in [of_node, of_client] {
            assert_eq!(registration.join().expect("no panic"), (Ok(()), Ok(())));
        }
    });
}
