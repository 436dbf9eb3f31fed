//! Clients that are no members.

use std::time::Duration;

use diskeyval_core::host::certs::{Authority, Issued};
use diskeyval_core::host::{Added, Swap, WatchEvent};
use diskeyval_core::{
    Batch, ClientAccess, ClientConfig, Expect, Expiry, KeyRange, Op, Outcome, Read, Refusal, Scan, Tls,
};

use super::super::AGES;
use super::super::calls::{Client, Node, Parcel, called};
use super::super::fixture::{Fixture, NAMES, end_all, refused, set, until};
use super::batches;

/// Long enough that it does not end during a case.
const LONG: Duration = Duration::from_secs(60);

/// Three nodes and certificates for clients, from one authority.
pub(super) struct Cluster<'f> {
    fixture: &'f Fixture<'f>,
    authority: Authority,
    pub(super) nodes: Vec<Node>,
}

impl<'f> Cluster<'f> {
    pub(super) fn new(fixture: &'f Fixture<'f>, access: &[ClientAccess]) -> Cluster<'f> {
        let authority = Authority::new("clients").expect("an authority");
        let nodes = fixture.found_with(&NAMES, |config| {
            let issued = authority.issue_node(&config.node_id).expect("a certificate");
            config.tls = Some(tls(&authority, issued));
            config.clients = access.to_vec();
        });
        // The first batch needs all members.
        let is_done = |node: &Node| node.batch(Op::set("first", "1")).is_ok();
        until("the cluster takes batches", || is_done(&nodes[0]));
        Cluster { fixture, authority, nodes }
    }

    pub(super) fn client(&self, name: &str) -> Client {
        let mut config = ClientConfig::new(name).expect("a good name").timeout(AGES);
        for node in &self.nodes {
            config = config.node("127.0.0.1", node.local_addr().port()).expect("an address");
        }
        config.tls = Some(tls(&self.authority, self.authority.issue_client(name).expect("a certificate")));
        called("Client::connect");
        self.fixture.product.connect(config).expect("a good configuration")
    }
}

fn tls(authority: &Authority, Issued { cert_pem, key_pem }: Issued) -> Tls {
    Tls { cert: cert_pem, key: key_pem, ca: authority.cert_pem().to_owned() }
}

pub(super) fn outside(fixture: &Fixture<'_>) {
    let cluster = Cluster::new(fixture, &[ClientAccess::to_write("web").expect("a good name")]);
    let client = cluster.client("web");
    let revision = client.set("k", "1").expect("written").revision;
    assert!(client.is_connected());
    assert_eq!(client.get("k").expect("read").as_deref(), Some(&b"1"[..]));
    let found = client.get_with("k", Read::Local).expect("read").expect("present");
    assert_eq!((found.revision, client.exists("none").expect("read")), (revision, false));
    let swap = client.compare_and_set("k", Expect::Revision(revision), "2").expect("written");
    assert!(matches!(swap, Swap::Swapped { .. }));
    batches::deleted_if_as_expected(&client);
    let change = |old: Option<&[u8]>| [old.unwrap_or_default(), b"!"].concat().into();
    client.update("k", Box::new(change) as super::super::calls::Change).expect("written");
    assert!(matches!(client.add("n", 2), Ok(Added::Value { value: 2, .. })));
    assert!(client.batch([Op::set("a", "1"), Op::delete("k")]).expect("written").applied);
    client.set_with("b", "1", LONG).expect("written");
    assert!(client.expire("b", Expiry::Never).expect("written"));
    assert!(client.get_and_expire("b", Expiry::Never).expect("written").is_some());
    assert!(client.delete("b").expect("written").found);
    called("Client::typed_postcard");
    client.typed_set("typed", Parcel::default()).expect("written");
    assert!(matches!(client.submit(set("c", "1")).wait(), Ok(Outcome::Set { .. })));
    assert!(client.submit_batch(Batch::from(Op::add("n", 1))).wait().expect("written").applied);
    assert_eq!(client.submit_get("n", Read::Lease).wait().expect("read").expect("present").value, "3");

    let page = client.scan(Scan::from(KeyRange::all()).limit(2), Read::Linearizable).expect("read");
    assert_eq!((page.pairs.len(), page.next.is_some()), (2, true));
    let next = client.scan(page.next.expect("more"), Read::Linearizable).expect("read");
    assert_eq!((next.pairs.len(), next.revision), (2, page.revision));
    assert_eq!(client.count(KeyRange::prefix("c")).expect("read"), 1);
    client.wait_serving(AGES).expect("a node serves it");
    let view = cluster.nodes[0].view_with(Read::Linearizable).expect("read");
    assert_eq!((client.len(), client.is_empty()), (Ok(view.len()), Ok(false)));
    assert!(
        matches!(refused(client.view().map(drop)), Refusal::ByNode { why, .. } if why.contains("`scan`"))
    );

    let mut watcher = client.watch(KeyRange::one("a")).expect("watched");
    let mut present = client.watch_prefix("a").expect("watched");
    let lease = client.lease(LONG).expect("granted");
    client.set_with("kept", "1", lease.id()).expect("written");
    let lock = client.lock("it", LONG).expect("locked");
    assert!(client.try_lock("it", LONG).expect("answered").is_none());
    assert!(client.lock_timeout("it", LONG, Duration::ZERO).expect("answered").is_none());
    let leads = client.campaign("leader", LONG)().expect("not over").expect("elected");

    // Whichever node it uses, it goes on with another one.
    cluster.nodes[0].end();
    client.set("a", "2").expect("written");
    let restarted = client.get("a").expect("read");
    assert_eq!(restarted.as_deref(), Some(&b"2"[..]));
    let is_update = |event: Option<WatchEvent>| matches!(event, Some(WatchEvent::Update(update)) if update.value.as_deref() == Some(b"2"));
    assert!(is_update(watcher.next()));
    until("it sees the new value", || is_update(present.next()));
    assert!(!lease.is_lost() && !lock.is_lost() && !leads.is_lost());
    let queue = client.scan(KeyRange::prefix("lock/6/leader/"), Read::Linearizable).expect("read");
    _ = cluster.nodes[1].batch(Op::delete(queue.pairs[0].0.clone())).expect("written");
    assert!(leads.wait_lost(AGES), "the next node reports the deletion of its key");
    assert_eq!(refused(leads.unlock()), Refusal::LeaseEnded);
    lock.unlock().expect("unlocked");
    lease.revoke().expect("ended");
    assert!(!client.exists("kept").expect("read"), "it was bound to the lease");

    assert!(client.reload().is_err(), "its certificates are no files");
    let issued = cluster.authority.issue_client("web").expect("a certificate");
    client.reload_tls(tls(&cluster.authority, issued)).expect("it is good");
    client.stop();
    client.end();
    assert!(matches!(refused(client.with_timeout(LONG).get("a")), Refusal::Stopped));
    end_all(&cluster.nodes);
}

pub(super) fn rights(fixture: &Fixture<'_>) {
    let access = |text: &str| text.parse::<ClientAccess>().expect(text);
    let reads = ClientAccess::to_read("*").expect("a good name").prefix("open/");
    let cluster = Cluster::new(fixture, &[access("web=app/"), reads]);
    let (web, other) = (cluster.client("web"), cluster.client("other"));
    web.set("app/k", "1").expect("it may");
    let is_no_right = |refusal| matches!(refusal, Refusal::ByNode { is_temporary: false, .. });
    assert!(is_no_right(refused(web.set("open/k", "1"))));
    assert!(is_no_right(refused(web.scan(KeyRange::all(), Read::Linearizable))));
    assert!(web.scan(KeyRange::prefix("open/"), Read::Linearizable).expect("it may").pairs.is_empty());
    let long = KeyRange::between("open/", "open/".repeat(1_000));
    let refusal = refused(web.scan(long, Read::Linearizable));
    assert!(refusal.to_string().contains("4097"), "{refusal}");
    assert!(is_no_right(refused(other.get("app/k"))));
    assert!(is_no_right(refused(other.set("open/k", "1"))));
    assert_eq!(other.get("open/k").expect("it may"), None);
    other.end();
    web.end();
    end_all(&cluster.nodes);
}
