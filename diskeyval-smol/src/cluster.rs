//! A whole cluster in one process, for development and tests.

use std::time::Duration;

use diskeyval_core::{ClientConfig, Config, Error};
use diskeyval_host::{ClusterError, DevCluster, leader_among};

use crate::store::{Client, Node};

/// A cluster of nodes named `node-1`, `node-2` and so on in this process. They are memory-only and
/// use mutual TLS on loopback, with a certificate authority that exists only for this value.
#[derive(Debug)]
pub struct Cluster {
    nodes: Vec<Node>,
    client: ClientConfig,
}

impl Cluster {
    /// Starts `n` nodes, one to seven.
    ///
    /// # Errors
    /// A node cannot start. The others are stopped.
    ///
    /// # Cancellation
    /// Dropping the future stops the nodes that are running.
    pub async fn dev(n: usize) -> Result<Cluster, ClusterError> {
        Cluster::dev_with(n, |config| config).await
    }

    /// Starts `n` nodes. `adjust` can change the configuration of each.
    ///
    /// # Errors
    /// A node cannot start. The others are stopped.
    ///
    /// # Cancellation
    /// As [`dev`](Cluster::dev).
    pub async fn dev_with(
        n: usize,
        adjust: impl Fn(Config) -> Config,
    ) -> Result<Cluster, ClusterError> {
        let DevCluster { nodes, client } = DevCluster::prepare(n, adjust)?;
        let mut cluster = Cluster { nodes: Vec::with_capacity(n), client };
        for (listener, config) in nodes {
            // If this fails, dropping the cluster stops the nodes that are running.
            cluster.nodes.push(Node::start_on(listener, config).await?);
        }
        Ok(cluster)
    }

    /// Returns the node with this number, from 0.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn node(&self, number: usize) -> &Node {
        &self.nodes[number]
    }

    /// Returns all nodes.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// Starts a remote client named `dev`, which may read and write all keys.
    ///
    /// # Errors
    /// The client cannot start.
    ///
    /// # Cancellation
    /// Dropping the future stops the client.
    pub async fn client(&self) -> Result<Client, ClusterError> {
        Ok(Client::connect(self.client.clone()).await?)
    }

    /// Waits until a node leads, and returns it.
    ///
    /// # Errors
    /// [`Refusal::NoQuorum`](crate::Refusal::NoQuorum) if no node leads in time.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn leader(&self, timeout: Duration) -> Result<&Node, Error> {
        leader_among(&self.nodes, Node::as_ref, timeout).await
    }

    /// Stops all nodes at the same time.
    ///
    /// # Cancellation
    /// Once the future was polled, the nodes stop even if it is dropped.
    pub async fn end(&self) {
        // All nodes are stopped before the first one is waited for.
        for node in &self.nodes {
            node.stop();
        }
        for node in &self.nodes {
            node.end().await;
        }
    }
}
