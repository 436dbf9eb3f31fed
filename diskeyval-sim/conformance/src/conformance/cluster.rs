//! A cluster of nodes, each in its own process, with a proxy between any two, and the operations
//! that cases use.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use diskeyval_core::{Config, NodeId, Outcome, Tls};
use serde_json::Value;

use super::LONG_TIMEOUT;
use super::remote::{Gone, Remote, tail};
use super::words::{Ask, Found, Reply, Trouble};
use crate::processes::{Layout, Passage, Proxies, lock};

/// Issues certificates.
pub(super) type Certificates<'a> = &'a (dyn Fn(&[NodeId]) -> Result<Vec<Tls>, String> + Sync);

/// The timeout of a request that is repeated if it fails.
pub(super) const BUDGET: Duration = Duration::from_secs(5);

/// The layout of a cluster.
pub(super) struct Plan {
    pub(super) nodes: usize,
    /// Whether each node has a directory.
    pub(super) disk: bool,
    /// Changes the default configuration.
    pub(super) adjust: fn(&mut Config),
}

impl Plan {
    pub(super) fn in_memory(nodes: usize) -> Plan {
        Plan { nodes, disk: false, adjust: |_| {} }
    }

    pub(super) fn on_disk(nodes: usize) -> Plan {
        Plan { nodes, disk: true, adjust: |_| {} }
    }

    pub(super) fn with(self, adjust: fn(&mut Config)) -> Plan {
        Plan { adjust, ..self }
    }
}

pub(super) struct Cluster {
    pub(super) proxies: Proxies,
    pub(super) configs: Vec<Config>,
    /// The listening address of each node.
    pub(super) addresses: Vec<SocketAddr>,
    nodes: Mutex<Vec<Option<Arc<Remote>>>>,
    scratch: tempfile::TempDir,
}

impl Cluster {
    /// Prepares a cluster without starting any node.
    pub(super) fn plan(certificates: Certificates<'_>, plan: &Plan) -> Cluster {
        let names: Vec<_> = (0..plan.nodes).map(name).collect();
        let tls = certificates(&names)
            .unwrap_or_else(|why| panic!("the adapter makes no certificates: {why}"));
        assert_eq!(tls.len(), names.len(), "a certificate for each node");
        let layout = Layout::new(&names, tls, true).expect("proxies on loopback");
        let scratch = tempfile::tempdir().expect("a directory");
        let mut configs = Vec::new();
        for mut config in layout.configs {
            config.election_timeout = Duration::from_millis(500);
            config.heartbeat = Duration::from_millis(100);
            config.rpc_timeout = Duration::from_secs(2);
            config.founding_grace = Duration::from_millis(200);
            if plan.disk {
                let directory = scratch.path().join(config.node_id.as_str());
                config = config.persist(directory.to_str().expect("text"));
            }
            (plan.adjust)(&mut config);
            configs.push(config);
        }
        let nodes = Mutex::new(names.iter().map(|_| None).collect());
        Cluster { proxies: layout.proxies, configs, addresses: layout.addresses, nodes, scratch }
    }

    /// Starts a cluster, and waits until every node is admitted.
    pub(super) fn start(certificates: Certificates<'_>, plan: &Plan) -> Cluster {
        let cluster = Cluster::plan(certificates, plan);
        for which in 0..plan.nodes {
            cluster.run(which);
        }
        cluster.wait_until_seated();
        cluster
    }

    // ---- Starting and stopping ------------------------------------------------------------------

    /// Starts a node. The error is that of the adapter.
    pub(super) fn try_to_run(&self, which: usize, config: &Config) -> Result<(), String> {
        let node = Remote::start(config, &self.log(which))?;
        lock(&self.nodes)[which] = Some(Arc::new(node));
        Ok(())
    }

    pub(super) fn run(&self, which: usize) {
        let started = self.try_to_run(which, &self.configs[which]);
        started.unwrap_or_else(|why| panic!("{} does not start: {why}", name(which)));
    }

    /// Stops a node gracefully, and checks that this succeeds.
    pub(super) fn stop(&self, which: usize) {
        let node = self.node(which);
        // This takes up to two election timeouts, a second to send the remaining data, and some
        // time for the disk: much less than the limit.
        assert_eq!(
            node.ask(Ask::Stop, BUDGET),
            Ok(Reply::Stopped),
            "{} stops in order",
            name(which)
        );
        assert!(
            node.ended(),
            "the process of {} ends in order: {}",
            name(which),
            tail(&self.log(which))
        );
        lock(&self.nodes)[which] = None;
    }

    /// Kills a node without warning.
    pub(super) fn kill(&self, which: usize) {
        let node = lock(&self.nodes)[which].take().expect("it runs");
        node.kill();
    }

    /// Ends all nodes, by `stop` or `kill`, and starts them again.
    pub(super) fn restart_all(&self, end: fn(&Cluster, usize)) {
        let all = self.running();
        all.iter().for_each(|which| end(self, *which));
        all.iter().for_each(|which| self.run(*which));
    }

    /// Returns a running node.
    pub(super) fn node(&self, which: usize) -> Arc<Remote> {
        lock(&self.nodes)[which].clone().unwrap_or_else(|| panic!("{} runs", name(which)))
    }

    pub(super) fn node_if_it_runs(&self, which: usize) -> Option<Arc<Remote>> {
        lock(&self.nodes)[which].clone()
    }

    /// Returns the numbers of the running nodes.
    pub(super) fn running(&self) -> Vec<usize> {
        let nodes = lock(&self.nodes);
        nodes.iter().enumerate().filter_map(|(which, node)| node.as_ref().map(|_| which)).collect()
    }

    pub(super) fn directory(&self, which: usize) -> PathBuf {
        self.scratch.path().join(name(which).as_str())
    }

    pub(super) fn path(&self) -> &Path {
        self.scratch.path()
    }

    fn log(&self, which: usize) -> PathBuf {
        self.scratch.path().join(format!("{}.log", name(which)))
    }

    // ---- Status ---------------------------------------------------------------------------------

    pub(super) fn status(&self, which: usize) -> Value {
        match self.node(which).ask(Ask::Status, BUDGET) {
            Ok(Reply::Status(status)) => status,
            other => {
                panic!("{} tells no status: {other:?}: {}", name(which), tail(&self.log(which)))
            }
        }
    }

    /// Returns the state of a node in one word.
    pub(super) fn standing(&self, which: usize) -> String {
        self.status(which)["standing"]["is"].as_str().unwrap_or_default().to_owned()
    }

    /// Waits until every running node is admitted and connected to all others.
    pub(super) fn wait_until_seated(&self) {
        until("every node is admitted and linked to the others", || {
            let running = self.running();
            running.iter().all(|&which| {
                let status = self.status(which);
                let linked = |other: usize| {
                    member(&status, other).is_some_and(|other| other["linked"] == true)
                };
                status["standing"]["is"] == "member" && running.iter().all(|&other| linked(other))
            })
        });
    }

    /// Waits until all these nodes follow the same leader, which is one of them.
    pub(super) fn leader_of(&self, these: &[usize]) -> usize {
        let mut leader = None;
        until("there is a leader that all agree on", || {
            let known: Vec<_> =
                these.iter().map(|&which| self.status(which)["leader"].clone()).collect();
            leader = these.iter().copied().find(|&which| {
                known.iter().all(|known| *known == name(which).as_str())
                    && self.status(which)["role"] == "leader"
            });
            leader.is_some()
        });
        leader.expect("just found")
    }

    pub(super) fn leader(&self) -> usize {
        self.leader_of(&self.running())
    }

    /// Returns the leader, and the other running nodes.
    pub(super) fn split(&self) -> (usize, Vec<usize>) {
        let leader = self.leader();
        (leader, self.running().into_iter().filter(|which| *which != leader).collect())
    }

    // ---- Reads and writes -----------------------------------------------------------------------

    /// Writes through a node, and repeats that until it is committed. Returns the revision.
    pub(super) fn set(&self, which: usize, key: &str, value: &str) -> u64 {
        let mut revision = 0;
        until(&format!("{} commits a write", name(which)), || {
            let ask = Ask::Set { key: key.to_owned(), value: value.to_owned() };
            match self.node(which).ask(ask, BUDGET) {
                Ok(Reply::Written(Ok(Outcome::Set { revision: found }))) => {
                    revision = found;
                    true
                }
                Ok(Reply::Written(Err(_))) => false,
                other => panic!(
                    "{} answers a write by {other:?}: {}",
                    name(which),
                    tail(&self.log(which))
                ),
            }
        });
        revision
    }

    /// Reads from a node, linearizably, and repeats that until there is an answer.
    pub(super) fn get(&self, which: usize, key: &str) -> Option<Found> {
        let mut answer = None;
        until(&format!("{} answers a read", name(which)), || {
            match self.node(which).ask(Ask::Get { key: key.to_owned() }, BUDGET) {
                Ok(Reply::Read(Ok(found))) => {
                    answer = found;
                    true
                }
                Ok(Reply::Read(Err(Trouble::Refused(_)))) => false,
                other => panic!(
                    "{} answers a read by {other:?}: {}",
                    name(which),
                    tail(&self.log(which))
                ),
            }
        });
        answer
    }

    pub(super) fn value(&self, which: usize, key: &str) -> Option<String> {
        self.get(which, key).map(|found| found.value)
    }

    /// Returns all data of a node, once it has caught up with everything that was acknowledged
    /// anywhere.
    pub(super) fn view(&self, which: usize) -> BTreeMap<String, Found> {
        self.get(which, "");
        match self.node(which).ask(Ask::View, BUDGET) {
            Ok(Reply::View(view)) => view,
            other => panic!("{} shows no view: {other:?}", name(which)),
        }
    }

    /// Waits until all running nodes have the same hash at the same index.
    pub(super) fn wait_until_equal(&self) {
        until("all nodes hold the same", || {
            let statuses: Vec<_> =
                self.running().into_iter().map(|which| self.status(which)).collect();
            statuses.iter().all(|status| {
                ["lastApplied", "stateHash", "keys"]
                    .iter()
                    .all(|part| status[*part] == statuses[0][*part])
            })
        });
    }

    /// Checks that every running node is admitted, writes, and reads what the others have written.
    pub(super) fn serves(&self, word: &str) {
        self.wait_until_seated();
        let running = self.running();
        for &writer in &running {
            let key = format!("{word}-{writer}");
            self.set(writer, &key, word);
            for &reader in &running {
                assert_eq!(self.value(reader, &key).as_deref(), Some(word), "{}", name(reader));
            }
        }
    }
}

/// Returns the name of a node by its number.
pub(super) fn name(which: usize) -> NodeId {
    NodeId::new(&format!("node-{which}")).expect("a good name")
}

/// Returns what a status says about another node.
pub(super) fn member(status: &Value, other: usize) -> Option<&Value> {
    status["members"].as_array()?.iter().find(|member| member["nodeId"] == name(other).as_str())
}

/// Waits until a condition holds.
pub(super) fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let end = Instant::now() + LONG_TIMEOUT;
    while !holds() {
        assert!(Instant::now() < end, "in vain: {what}");
        thread::sleep(Duration::from_millis(10));
    }
}

/// Returns whether a node has ended before it answered.
pub(super) fn is_gone(answer: &Result<Reply, Gone>) -> bool {
    *answer == Err(Gone)
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if thread::panicking() {
            self.proxies.set_all(Passage::Severed);
            for which in 0..self.configs.len() {
                let log = tail(&self.log(which));
                if !log.is_empty() {
                    super::runner::say(&format!("---- {} said last:\n{log}", name(which)));
                }
            }
        }
    }
}
