//! Children with the async adapter (`--mixed`), and with clients that connect to other nodes
//! (`--remote`).

use std::iter;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;

use diskeyval::demo::Standard;
use diskeyval::demo::cluster::tls;
use diskeyval::demo::messages::Setup;
use diskeyval::demo::node::{Events, Node};
use diskeyval::demo::scenario::Equipment;
use diskeyval::demo::store::Store;
use diskeyval_host::Handle;
use diskeyval_mio::certs::Authority;
use diskeyval_mio::{
    Client, ClientAccess, ClientConfig, Config, Fault, StartError, Tls, TooManyWatchers,
};
use diskeyval_processes::free_address;
use serde::{Deserialize, Serialize};
use smol::block_on;
use smol::stream::StreamExt;

use super::redis::Redis;

/// The name in the certificate of the clients that connect to other nodes.
const OUTSIDE: &str = "demo";

/// How a child runs its node and its clients.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Equipped {
    pub(super) adapter: Adapter,
    /// `None`: the clients use their own node.
    pub(super) outside: Option<Outside>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Adapter {
    #[default]
    Mio,
    Smol,
}

/// How clients connect to other nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Outside {
    /// The nodes that they may use.
    nodes: Vec<SocketAddr>,
    /// The ports of these nodes for Redis clients.
    redis: Vec<SocketAddr>,
    tls: Tls,
}

/// Lets all nodes admit remote clients and Redis clients. Returns how the clients of each reach the
/// others.
pub(super) fn open_to_clients(
    setups: &mut [Setup],
    authority: &Authority,
) -> Result<Vec<Outside>, String> {
    let tls = tls(authority, authority.issue_client(OUTSIDE))?;
    let nodes: Vec<SocketAddr> = setups.iter().map(|setup| setup.address).collect();
    // A node has the same port in all of its processes.
    let ports: Vec<SocketAddr> = setups.iter().map(|_| free_address()).collect();
    let others =
        |all: &[SocketAddr], own| all.iter().copied().filter(|other| *other != own).collect();
    let mut outside = Vec::new();
    for (setup, port) in setups.iter_mut().zip(&ports) {
        setup.config.redis = diskeyval_mio::Redis::listen(&port.ip().to_string(), port.port()).ok();
        setup
            .config
            .clients
            .push(ClientAccess::to_write(OUTSIDE).map_err(|error| error.to_string())?);
        let nodes = others(&nodes, setup.address);
        outside.push(Outside { nodes, redis: others(&ports, *port), tls: tls.clone() });
    }
    Ok(outside)
}

impl Equipment for Equipped {
    fn start_node(
        &self,
        listener: TcpListener,
        config: Config,
    ) -> Result<Arc<dyn Node>, StartError> {
        match self.adapter {
            Adapter::Mio => Standard.start_node(listener, config),
            Adapter::Smol => {
                Ok(Arc::new(OnSmol(block_on(diskeyval_smol::Node::start_on(listener, config))?)))
            }
        }
    }

    fn store(&self, node: &Arc<dyn Node>, place: usize) -> Result<Box<dyn Store>, String> {
        let Some(outside) = &self.outside else { return Standard.store(node, place) };
        // Every other client is a Redis client.
        if place % 2 == 1 {
            return Ok(Box::new(Redis::new(outside.redis.clone(), place / 2)));
        }
        let mut config = ClientConfig::new(OUTSIDE).map_err(|error| error.to_string())?;
        for node in &outside.nodes {
            config = config
                .node(&node.ip().to_string(), node.port())
                .map_err(|error| error.to_string())?;
        }
        config.tls = Some(outside.tls.clone());
        Ok(Box::new(Client::connect(config).map_err(|error| error.to_string())?))
    }
}

struct OnSmol(diskeyval_smol::Node);

impl Node for OnSmol {
    fn handle(&self) -> &Handle {
        self.0.as_ref()
    }

    fn subscribe(&self) -> Result<Events, TooManyWatchers> {
        let mut events = self.0.events()?;
        Ok(Box::new(iter::from_fn(move || block_on(StreamExt::next(&mut events)))))
    }

    fn finish(&self) -> Option<Fault> {
        let fault = self.0.fault();
        block_on(self.0.end());
        fault
    }
}
