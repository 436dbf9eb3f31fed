//! Clients that are no members.

use std::assert_matches;
use std::time::Duration;

use diskeyval_core::host::certs::{Authority, Issued};
use diskeyval_core::host::{Added, Swap, WatchEvent};
use diskeyval_core::{
    Batch, ClientAccess, ClientConfig, Config, Expect, Expiry, KeyRange, Op, Outcome, Read,
    Refusal, Scan, Tls,
};

use super::super::fixture::{Fixture, NAMES, end_all, force_unlock, refused, renew, set, until};
use super::super::{Client, LONG_TIMEOUT, Node, Parcel, Parcels};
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
    pub(super) async fn new(fixture: &'f Fixture<'f>, access: &[ClientAccess]) -> Cluster<'f> {
        Cluster::with(fixture, |config| config.clients = access.to_vec()).await
    }

    pub(super) async fn with(
        fixture: &'f Fixture<'f>,
        change: impl Fn(&mut Config),
    ) -> Cluster<'f> {
        let authority = Authority::new("clients").expect("an authority");
        let nodes = fixture
            .found_with(&NAMES, |config| {
                let issued = authority.issue_node(&config.node_id).expect("a certificate");
                config.tls = Some(tls(&authority, issued));
                change(config);
            })
            .await;
        // The first batch needs all members.
        let is_done = async |node: &Node| node.batch(Op::set("first", "1")).await.is_ok();
        until("the cluster takes batches", async || is_done(&nodes[0]).await).await;
        Cluster { fixture, authority, nodes }
    }

    pub(super) fn client(&self, name: &str) -> Client {
        let mut config = ClientConfig::new(name).expect("a good name").timeout(LONG_TIMEOUT);
        for node in &self.nodes {
            config = config.node("127.0.0.1", node.local_addr().port()).expect("an address");
        }
        config.tls =
            Some(tls(&self.authority, self.authority.issue_client(name).expect("a certificate")));
        self.fixture.product.connect(config).expect("a good configuration")
    }
}

fn tls(authority: &Authority, Issued { cert_pem, key_pem }: Issued) -> Tls {
    Tls { cert: cert_pem, key: key_pem, ca: authority.cert_pem().to_owned() }
}

pub(super) async fn outside(fixture: &Fixture<'_>) {
    let cluster =
        Cluster::new(fixture, &[ClientAccess::to_write("web").expect("a good name")]).await;
    let client = cluster.client("web");
    let revision = client.set("k", "1").await.expect("written").revision;
    assert!(client.is_connected());
    assert_eq!(client.get("k").await.expect("read").as_deref(), Some(&b"1"[..]));
    let found = client.get_with("k", Read::Local).await.expect("read").expect("present");
    assert_eq!((found.revision, client.exists("none").await.expect("read")), (revision, false));
    let swap = client.compare_and_set("k", Expect::Revision(revision), "2").await.expect("written");
    assert_matches!(swap, Swap::Swapped { .. });
    batches::deleted_if_as_expected(&client).await;
    let change = |old: Option<&[u8]>| [old.unwrap_or_default(), b"!"].concat();
    client.update("k", change).await.expect("written");
    assert_matches!(client.add("n", 2).await, Ok(Added::Value { value: 2, .. }));
    assert!(client.batch([Op::set("a", "1"), Op::delete("k")]).await.expect("written").applied);
    client.set_with("b", "1", LONG).await.expect("written");
    assert!(client.expire("b", Expiry::Never).await.expect("written"));
    assert!(client.get_and_expire("b", Expiry::Never).await.expect("written").is_some());
    assert!(client.delete("b").await.expect("written").found);
    client.parcels().set("typed", &Parcel::default()).await.expect("written");
    assert_matches!(client.submit(set("c", "1")).await, Ok(Outcome::Set { .. }));
    assert!(client.submit_batch(Batch::from(Op::add("n", 1))).await.expect("written").applied);
    assert_eq!(
        client.submit_get("n", Read::Lease).await.expect("read").expect("present").value,
        "3"
    );

    let page =
        client.scan(Scan::from(KeyRange::all()).limit(2), Read::Linearizable).await.expect("read");
    assert_eq!((page.pairs.len(), page.next.is_some()), (2, true));
    let next = client.scan(page.next.expect("more"), Read::Linearizable).await.expect("read");
    assert_eq!((next.pairs.len(), next.revision), (2, page.revision));
    assert_eq!(client.count(KeyRange::prefix("c")).await.expect("read"), 1);
    client.wait_serving(LONG_TIMEOUT).await.expect("a node serves it");
    let view = cluster.nodes[0].view_with(Read::Linearizable).await.expect("read");
    assert_eq!((client.len().await, client.is_empty().await), (Ok(view.len()), Ok(false)));
    assert_matches!(
        refused(client.view().await.map(drop)),
        Refusal::ByNode { why, .. } if why.contains("`scan`")
    );

    let mut watcher = client.watch(KeyRange::one("a")).await.expect("watched");
    let mut present = client.watch_prefix("a").await.expect("watched");
    let lease = client.lease(LONG).await.expect("granted");
    client.set_with("kept", "1", lease.id()).await.expect("written");
    let lock = client.lock("it", LONG).await.expect("locked");
    assert!(client.try_lock("it", LONG).await.expect("answered").is_none());
    assert!(client.lock_timeout("it", LONG, Duration::ZERO).await.expect("answered").is_none());
    let leads = client.campaign("leader", LONG).next().await.expect("not over").expect("elected");

    // Whichever node it uses, it goes on with another one.
    cluster.nodes[0].end().await;
    client.set("a", "2").await.expect("written");
    let restarted = client.get("a").await.expect("read");
    assert_eq!(restarted.as_deref(), Some(&b"2"[..]));
    let is_update = |event: Option<WatchEvent>| match event {
        Some(WatchEvent::Update(update)) => update.value.as_deref() == Some(b"2"),
        _ => false,
    };
    assert!(is_update(watcher.next().await));
    until("it sees the new value", async || is_update(present.next().await)).await;
    assert!(!lease.is_lost() && !lock.is_lost() && !leads.is_lost());
    force_unlock(&cluster.nodes[1], "leader", &leads).await;
    assert!(leads.wait_lost(LONG_TIMEOUT).await, "the next node reports the deletion of its key");
    assert_eq!(refused(leads.unlock().await), Refusal::LeaseEnded);
    lock.unlock().await.expect("unlocked");
    lease.revoke().await.expect("ended");
    assert!(!client.exists("kept").await.expect("read"), "it was bound to the lease");

    assert!(client.reload().await.is_err(), "its certificates are no files");
    let issued = cluster.authority.issue_client("web").expect("a certificate");
    renew(&client, tls(&cluster.authority, issued)).await.expect("it is good");
    client.stop();
    client.end().await;
    assert_matches!(refused(client.with_timeout(LONG).get("a").await), Refusal::Stopped);
    end_all(&cluster.nodes).await;
}

pub(super) async fn rights(fixture: &Fixture<'_>) {
    let access = |text: &str| text.parse::<ClientAccess>().expect(text);
    let reads = ClientAccess::to_read("*").expect("a good name").prefix("open/");
    let cluster = Cluster::new(fixture, &[access("web=app/"), reads]).await;
    let (web, other) = (cluster.client("web"), cluster.client("other"));
    web.set("app/k", "1").await.expect("it may");
    let is_no_right = |refusal| matches!(refusal, Refusal::AccessDenied { .. });
    assert!(is_no_right(refused(web.set("open/k", "1").await)));
    assert!(is_no_right(refused(web.scan(KeyRange::all(), Read::Linearizable).await)));
    assert!(
        web.scan(KeyRange::prefix("open/"), Read::Linearizable)
            .await
            .expect("it may")
            .pairs
            .is_empty()
    );
    let long = KeyRange::between("open/", "open/".repeat(1_000));
    let refusal = refused(web.scan(long, Read::Linearizable).await);
    assert!(refusal.to_string().contains("4097"), "{refusal}");
    assert!(is_no_right(refused(other.get("app/k").await)));
    assert!(is_no_right(refused(other.set("open/k", "1").await)));
    assert_eq!(other.get("open/k").await.expect("it may"), None);
    other.end().await;
    web.end().await;
    end_all(&cluster.nodes).await;
}
