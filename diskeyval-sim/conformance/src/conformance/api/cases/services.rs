//! What a service needs around its keys.

use std::thread;
use std::time::UNIX_EPOCH;

use diskeyval_core::{Expiry, Op, Read};

use super::super::AGES;
use super::super::calls::Parcel;
use super::super::fixture::{Fixture, until, value};
use super::ready_parts::cluster;

pub(super) fn calls_of_a_service(fixture: &Fixture<'_>) {
    let cluster = cluster(fixture);
    let (node, client) = (cluster.node(0_usize), cluster.client().expect("a client"));
    until("the node is ready", || node.readiness().is_ok());
    assert!(node.prometheus().expect("it runs").contains("diskeyval_build_version"));
    assert!(
        node.random_id() != client.random_id() && node.time_of_day().min(client.time_of_day()) > UNIX_EPOCH
    );

    node.with_expiry(AGES).set("a", "").and(client.with_expiry(AGES).set("b", "")).expect("committed");
    _ = node.add_expiring("c", 1, AGES).and(client.add_expiring("d", 1, AGES)).expect("committed");
    node.typed_with_expiry("e", Parcel::default(), AGES).expect("committed");
    node.typed_set_in_with("e", Parcel::default(), Expiry::Keep).expect("committed");
    let view = node.view_with(Read::Linearizable).expect("read");
    assert!(b"abcde".chunks(1).all(|key| view.expires_in(key).is_some()));

    let lock = node.lock("job", AGES).expect("it is free");
    let check = lock.check();
    let writes = || node.batch([check.clone(), Op::set("work", "")]).expect("committed").applied;
    assert!(writes());
    // The function owns the lock, and drops it.
    assert_eq!(node.transaction(lock.check_in()), Ok(0));
    until("the former holder cannot write", || !writes());

    thread::scope(|scope| {
        let of_node = scope.spawn(|| (node.register("node", "", AGES), node.ended()));
        let of_client = scope.spawn(|| (client.register("client", "", AGES), client.ended()));
        until("both are registered", || value(&node, "node").and(value(&node, "client")).is_some());
        client.end();
        until("the key of the client is gone", || value(&node, "client").is_none());
        cluster.end();
        for registration in [of_node, of_client] {
            assert_eq!(registration.join().expect("no panic"), (Ok(()), Ok(())));
        }
    });
}
