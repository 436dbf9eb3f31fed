//! The nodes of one case, with their certificates and directories, and functions that wait for
//! conditions.

use std::collections::BTreeMap;
use std::fs;
use std::net::{Ipv4Addr, TcpListener};
use std::thread;
use std::time::{Duration, Instant};

use diskeyval_core::host::store::Events;
use diskeyval_core::host::{Blocking, Lock, RenewalError, Runtime, StartError};
use diskeyval_core::{
    ClientConfig, Command, Config, Error, Event, Member, MemberRole, MemberStatus, NodeId,
    Obstacle, Op, Refusal, Standing, Tls,
};
use diskeyval_host::{DevCluster, OpExt};

use super::{Client, LONG_TIMEOUT, Node, Product, Store};
use crate::conformance::issue;
use crate::processes::free_address;

/// The nodes of a development cluster, which allow a client.
pub(super) struct Cluster<'p> {
    product: &'p dyn Product,
    pub(super) nodes: Vec<Node>,
    client: ClientConfig,
}

impl Cluster<'_> {
    pub(super) fn client(&self) -> Client {
        self.product.connect(self.client.clone()).expect("a client")
    }
}

pub(super) struct Fixture<'p> {
    pub(super) product: &'p dyn Product,
    scratch: tempfile::TempDir,
    tls: BTreeMap<NodeId, Tls>,
}

impl<'p> Fixture<'p> {
    pub(super) fn new(product: &'p dyn Product) -> Fixture<'p> {
        Fixture { product, scratch: tempfile::tempdir().expect("a directory"), tls: certificates() }
    }

    // ---- Configurations -------------------------------------------------------------------------

    /// Returns the configuration of a node at any free port, with a certificate of this fixture.
    pub(super) fn config(&self, name: &str) -> Config {
        let mut config = Config::new(name).expect("a good name").bootstrap().temporary();
        config.tls = self.tls.get(&config.node_id).cloned();
        assert!(config.tls.is_some(), "a name of this fixture: {name}");
        config.proposal_timeout = LONG_TIMEOUT;
        config
    }

    /// The same, with a directory.
    pub(super) fn durable(&self, name: &str) -> Config {
        self.config(name).persist(&self.dir(name))
    }

    /// Returns the configuration of a node that joins the cluster of `member`, the only node whose
    /// address it has.
    pub(super) fn joiner(&self, name: &str, member: &Node) -> Config {
        knowing(self.config(name), member).join()
    }

    /// The same, with a directory.
    pub(super) fn durable_joiner(&self, name: &str, member: &Node) -> Config {
        knowing(self.durable(name), member).join()
    }

    /// Returns the path of a directory.
    pub(super) fn dir(&self, name: &str) -> String {
        self.scratch.path().join(name).to_str().expect("text").to_owned()
    }

    // ---- Single nodes ---------------------------------------------------------------------------

    pub(super) fn try_to_start(&self, config: Config) -> Result<Node, StartError> {
        self.product.start(None, config)
    }

    pub(super) fn start(&self, config: Config) -> Node {
        self.try_to_start(config).expect("it starts")
    }

    /// Returns the error of a node that does not start.
    pub(super) fn refusal(&self, config: Config) -> StartError {
        match self.try_to_start(config) {
            Ok(_) => panic!("it must not start"),
            Err(error) => error,
        }
    }

    pub(super) fn start_on(&self, listener: TcpListener, config: Config) -> Node {
        self.product.start(Some(listener), config).expect("it starts")
    }

    /// Starts a node that a thread of the case drives until it has ended.
    pub(super) fn drive(
        &self,
        listener: Option<TcpListener>,
        config: Config,
    ) -> (Node, thread::JoinHandle<()>) {
        let (node, drive) = self.product.with_driver(listener, config).expect("it starts");
        (node, thread::spawn(drive))
    }

    // ---- Clusters -------------------------------------------------------------------------------

    /// Starts nodes that know each other, with configurations made by `adjust`, and waits until
    /// each is admitted.
    pub(super) async fn found(&self, names: &[&str], adjust: impl Fn(&str) -> Config) -> Vec<Node> {
        let listeners: Vec<TcpListener> = names.iter().map(|_| free()).collect();
        let ports: Vec<u16> = listeners.iter().map(port_of).collect();
        let started = names.iter().zip(listeners).map(|(name, listener)| {
            let others = names.iter().zip(&ports).filter(|(other, _)| *other != name);
            let config =
                others.fold(adjust(name), |config, (other, port)| peer(config, other, *port));
            self.start_on(listener, config)
        });
        let nodes: Vec<Node> = started.collect();
        for node in &nodes {
            node.wait_ready(LONG_TIMEOUT).await.expect("it is admitted");
        }
        nodes
    }

    /// Starts a development cluster of three nodes, with configurations made by `adjust`.
    pub(super) fn dev(&self, adjust: impl Fn(Config) -> Config) -> Cluster<'p> {
        let DevCluster { nodes, client } =
            DevCluster::prepare(3, adjust).expect("ports and certificates");
        let nodes =
            nodes.into_iter().map(|(listener, config)| self.start_on(listener, config)).collect();
        Cluster { product: self.product, nodes, client }
    }

    /// Starts three nodes in memory, with default options.
    pub(super) async fn three(&self) -> Vec<Node> {
        self.found(&NAMES, |name| self.config(name)).await
    }

    /// Starts nodes in memory, with adjusted options.
    pub(super) async fn found_with(
        &self,
        names: &[&str],
        adjust: impl Fn(&mut Config),
    ) -> Vec<Node> {
        self.found(names, |name| {
            let mut config = self.config(name);
            adjust(&mut config);
            config
        })
        .await
    }

    /// Starts a node in memory without peers, with adjusted options.
    pub(super) async fn alone_with(&self, adjust: impl Fn(&mut Config)) -> Node {
        self.found_with(&["n1"], adjust).await.remove(0)
    }

    /// Starts a node without peers, and waits until it is admitted.
    pub(super) async fn alone(&self, config: Config) -> Node {
        let node = self.start(config);
        node.wait_ready(LONG_TIMEOUT).await.expect("it is admitted");
        node
    }

    pub(super) fn is_there(&self, name: &str) -> bool {
        fs::exists(self.dir(name)).expect("it can be looked at")
    }
}

pub(super) const NAMES: [&str; 3] = ["n1", "n2", "n3"];

/// Returns certificates for `n1` to `n9` from a new authority.
pub(super) fn certificates() -> BTreeMap<NodeId, Tls> {
    let names: Vec<NodeId> = (1..=9).map(|number| id(&format!("n{number}"))).collect();
    let tls = issue(&names).unwrap_or_else(|why| panic!("no certificates: {why}"));
    names.into_iter().zip(tls).collect()
}

pub(super) fn id(name: &str) -> NodeId {
    NodeId::new(name).expect("a good name")
}

pub(super) fn member(text: &str) -> Member {
    text.parse().expect(text)
}

/// Returns a node as a member with its listening address.
pub(super) fn at(node: &Node) -> Member {
    Member { node: node.id().clone(), address: node.local_addr().to_string().parse().ok() }
}

pub(super) fn set(key: impl Into<String>, value: impl Into<String>) -> Command {
    Command::Set { key: key.into().into(), value: value.into().into() }
}

/// Returns a listener at a port that can be used again later.
pub(super) fn free() -> TcpListener {
    loop {
        if let Ok(listener) = TcpListener::bind(free_address()) {
            return listener;
        }
    }
}

/// Returns a listener on all interfaces.
pub(super) fn everywhere() -> TcpListener {
    TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0)).expect("a free port")
}

pub(super) fn port_of(listener: &TcpListener) -> u16 {
    listener.local_addr().expect("bound").port()
}

pub(super) fn peer(config: Config, name: &str, port: u16) -> Config {
    config.peer(name, "127.0.0.1", port).expect("a good name")
}

/// Adds the address of a node to a configuration.
pub(super) fn knowing(config: Config, node: &Node) -> Config {
    peer(config, node.id().as_str(), node.local_addr().port())
}

/// Calls a function for one item after the other, and returns the results.
pub(super) async fn each<I, T>(
    items: impl IntoIterator<Item = I>,
    mut call: impl AsyncFnMut(I) -> T,
) -> Vec<T> {
    let mut results = Vec::new();
    for item in items {
        results.push(call(item).await);
    }
    results
}

pub(super) async fn renew<K>(store: &Store<K>, tls: Tls) -> Result<(), RenewalError> {
    store.reload_tls(&tls.cert, &tls.key, &tls.ca).await
}

/// Takes a lock from its holder, as `unlock --force` does.
pub(super) async fn force_unlock<K>(by: &Store<K>, name: &str, lock: &Lock) {
    let lease = lock.lease().id();
    let key = format!("lock/{}/{name}/{:016x}", name.len(), lease.0);
    assert!(by.batch([Op::revoke(lease), Op::delete(key)]).await.expect("committed").applied);
}

pub(super) async fn until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let end = Instant::now() + LONG_TIMEOUT;
    while !holds().await {
        assert!(Instant::now() < end, "in vain: {what}");
        Blocking.sleep(Duration::from_millis(5)).await;
    }
}

/// Returns what one node reports about another, or about itself.
pub(super) async fn known(by: &Node, name: &str) -> Option<MemberStatus> {
    by.members().await.expect("it runs").into_iter().find(|member| member.node_id.as_str() == name)
}

pub(super) async fn part(by: &Node, name: &str) -> Option<MemberRole> {
    known(by, name).await.map(|member| member.part)
}

pub(super) async fn standing(node: &Node) -> Standing {
    node.status().await.expect("it runs").standing
}

/// Returns the value of a key on a node, as text.
pub(super) async fn value(node: &Node, key: &str) -> Option<String> {
    let found = node.get(key.to_owned()).await.expect("read");
    found.map(|value| String::from_utf8_lossy(&value).into_owned())
}

/// Returns the index of the leader, once all nodes know it.
pub(super) async fn leader(nodes: &[Node]) -> usize {
    let mut leader = None;
    until("all know the same leader", async || {
        let first = nodes[0].leader_id();
        leader = nodes.iter().position(|node| Some(node.id()) == first.as_ref());
        leader.is_some() && nodes.iter().all(|node| node.leader_id() == first)
    })
    .await;
    leader.expect("just found")
}

/// Returns the leader, and the other nodes.
pub(super) async fn split(nodes: Vec<Node>) -> (Node, Vec<Node>) {
    let mut nodes = nodes;
    let leader = leader(&nodes).await;
    (nodes.remove(leader), nodes)
}

pub(super) async fn end_all(nodes: &[Node]) {
    // Nodes that end together have nobody to hand over to, so none waits for that.
    nodes.iter().for_each(Node::stop);
    for node in nodes {
        node.end().await;
    }
}

/// Waits until a node whose peers have all ended knows no leader, and cannot be elected by a vote
/// that is still on its way.
pub(super) async fn until_cut_off(node: &Node) {
    until("it is cut off and knows no leader", async || {
        let status = node.status().await.expect("it runs");
        let has_link =
            status.members.iter().any(|member| member.linked && member.node_id != *node.id());
        status.leader.is_none() && !has_link
    })
    .await;
}

pub(super) fn refused<T: std::fmt::Debug>(result: Result<T, Error>) -> Refusal {
    match result {
        Err(Error::Refused(why)) => why,
        other => panic!("it is not refused: {other:?}"),
    }
}

pub(super) fn obstacle(result: Result<u64, Error>) -> Obstacle {
    match refused(result) {
        Refusal::NotChanged { why } => why,
        other => panic!("no obstacle: {other:?}"),
    }
}

/// Reads events until one satisfies a condition.
pub(super) async fn wait_for_event(
    events: &mut Events,
    what: &str,
    mut is_wanted: impl FnMut(&Event) -> bool,
) {
    let end = Instant::now() + LONG_TIMEOUT;
    loop {
        let left = end.saturating_duration_since(Instant::now());
        let notice =
            events.next_timeout(left).await.unwrap_or_else(|| panic!("in vain: it is told {what}"));
        if notice.event().is_some_and(&mut is_wanted) {
            return;
        }
    }
}
