//! Prepares a development cluster: nodes in one process, on the loopback interface, with their own
//! certificates.

use std::fmt;
use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::time::Duration;

use diskeyval_proto::{ClientAccess, ClientConfig, Config, ConfigError, Error, Refusal};

use crate::api::handle::Handle;
use crate::dev::certs::{Authority, CertsError};
use crate::driver::node_state::NodeState;
use crate::error::StartError;

/// The name of the client of a development cluster.
const CLIENT: &str = "dev";

/// Returns listeners and configurations for `n` nodes that know each other, named `node-1`,
/// `node-2` and so on. `adjust` changes each configuration, and a node that it gives no directory
/// is `temporary`. The authority that has signed the certificates is discarded.
///
/// # Errors
/// Why the cluster cannot be prepared.
pub fn dev_cluster(
    n: usize,
    adjust: impl Fn(Config) -> Config,
) -> Result<Vec<(TcpListener, Config)>, ClusterError> {
    DevCluster::prepare(n, adjust).map(|cluster| cluster.nodes)
}

/// What a development cluster is started from.
#[derive(Debug)]
pub struct DevCluster {
    /// As [`dev_cluster`] returns them.
    pub nodes: Vec<(TcpListener, Config)>,
    /// The configuration of a client that may read and write, unless `adjust` has removed that
    /// right.
    pub client: ClientConfig,
}

impl DevCluster {
    /// Prepares `n` nodes and a client.
    ///
    /// # Errors
    /// Why the cluster cannot be prepared.
    pub fn prepare(
        n: usize,
        adjust: impl Fn(Config) -> Config,
    ) -> Result<DevCluster, ClusterError> {
        if n == 0 {
            return Err(ClusterError::NoNodes);
        }
        let authority = Authority::new("diskeyval dev")?;
        // All ports must be known before the first node starts, so the listeners come first.
        let listeners: Vec<_> = (0..n)
            .map(|_| TcpListener::bind((Ipv4Addr::LOCALHOST, 0)))
            .collect::<io::Result<_>>()?;
        let ports: Vec<_> = listeners
            .iter()
            .map(|l| l.local_addr().map(|a| a.port()))
            .collect::<io::Result<_>>()?;
        let config = |own: usize| {
            let mut config = Config::new(&name(own))?
                .bootstrap()
                .listen("127.0.0.1", ports[own])
                .allow(ClientAccess::to_write(CLIENT)?);
            for (other, port) in ports.iter().enumerate().filter(|(other, _)| *other != own) {
                config = config.peer(&name(other), "127.0.0.1", *port)?;
            }
            let issued = authority.issue_node(&config.node_id)?;
            let mut config =
                adjust(config.tls(&issued.cert_pem, &issued.key_pem, authority.cert_pem()));
            config.temporary |= config.persistence.is_none();
            Ok::<_, ClusterError>(config)
        };
        let nodes =
            listeners.into_iter().enumerate().map(|(own, listener)| Ok((listener, config(own)?)));
        let nodes: Vec<_> = nodes.collect::<Result<_, ClusterError>>()?;
        let issued = authority.issue_client(CLIENT)?;
        let mut client =
            ClientConfig::new(CLIENT)?.tls(&issued.cert_pem, &issued.key_pem, authority.cert_pem());
        for (port, (_, config)) in ports.iter().zip(&nodes) {
            client = client.node("127.0.0.1", *port)?.timeout(config.proposal_timeout);
        }
        Ok(DevCluster { nodes, client })
    }
}

/// Waits until one of these nodes leads, and returns it.
///
/// # Errors
/// No node leads in time, or all have stopped.
pub async fn leader_among<N>(
    nodes: &[N],
    handle: fn(&N) -> &Handle,
    timeout: Duration,
) -> Result<&N, Error> {
    let mut left = timeout;
    loop {
        let find = |holds: fn(&NodeState) -> bool| {
            nodes.iter().find(|node| handle(node).shared().published.read(holds))
        };
        if let Some(leader) = find(|state| state.is_leader) {
            return Ok(leader);
        }
        let asked = handle(find(|state| state.end.is_none()).ok_or(Refusal::Stopped)?);
        let began = asked.now();
        let known = asked.wait_leader(left).await?;
        if left.is_zero() {
            return Err(
                Refusal::NoQuorum { why: format!("{known} does not lead (any more)") }.into()
            );
        }
        // The leader may not have published its role yet, or may have stopped already.
        asked.sleep(Duration::from_millis(1)).await;
        left = left.saturating_sub(asked.now().since(began));
    }
}

fn name(number: usize) -> String {
    format!("node-{}", number + 1)
}

/// Why a development cluster does not start.
#[derive(Debug)]
#[non_exhaustive]
pub enum ClusterError {
    /// Certificates cannot be made.
    Certs(CertsError),
    /// A listener cannot be made.
    Io(io::Error),
    /// A node does not start.
    Start(StartError),
    /// It was to have no nodes.
    NoNodes,
}

impl fmt::Display for ClusterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClusterError::Certs(error) => write!(f, "cannot make certificates: {error}"),
            ClusterError::Io(error) => write!(f, "cannot listen on loopback: {error}"),
            ClusterError::Start(error) => error.fmt(f),
            ClusterError::NoNodes => {
                f.write_str("a cluster has one node at the least, and 0 were asked for")
            }
        }
    }
}

impl std::error::Error for ClusterError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            ClusterError::Certs(error) => Some(error),
            ClusterError::Io(error) => Some(error),
            ClusterError::Start(error) => Some(error),
            ClusterError::NoNodes => None,
        }
    }
}

impl From<CertsError> for ClusterError {
    fn from(error: CertsError) -> ClusterError {
        ClusterError::Certs(error)
    }
}

impl From<io::Error> for ClusterError {
    fn from(error: io::Error) -> ClusterError {
        ClusterError::Io(error)
    }
}

impl From<StartError> for ClusterError {
    fn from(error: StartError) -> ClusterError {
        ClusterError::Start(error)
    }
}

impl From<ConfigError> for ClusterError {
    fn from(error: ConfigError) -> ClusterError {
        ClusterError::Start(error.into())
    }
}
