//! One node by itself, for development.

use alloc::vec::Vec;
use core::net::IpAddr;

use super::Config;
use crate::types::{Address, CLUSTER_OF_ALONE, ConfigError, ID_OF_ALONE, NodeId};

const LOOPBACK: &str = "127.0.0.1";

impl Config {
    /// Runs this node by itself, for development. `DISKEYVAL_ALONE=true` does the same with
    /// `from_env`.
    ///
    /// The node has the id `alone`, and serves at once. It does not start beside discovery or
    /// peers. It ignores secrets, certificates and its own address, so no other node and no remote
    /// client can connect. The monitor and the Redis port listen on loopback, at their configured
    /// ports. It refuses the directory of a real cluster, and the nodes of a real cluster refuse
    /// its directory. To take its keys to a cluster, restore a backup of them.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// use diskeyval_core::Config;
    ///
    /// let config = Config::new("laptop")?.listen("0.0.0.0", 8050).alone();
    /// assert_eq!(config.validate()?.own_address().host(), "127.0.0.1");
    /// assert!(Config::discover("app.internal:8050")?.alone().validate().is_err());
    /// # Ok::<(), diskeyval_core::ConfigError>(())
    /// ```
    #[doc(alias = "standalone")]
    #[must_use]
    pub fn alone(self) -> Config {
        Config { alone: true, ..self }
    }
}

/// Returns the configuration with which a node runs alone. It has no credentials yet.
///
/// # Errors
/// The configuration names a cluster. Each of its replicas would run alone, and grant the same
/// lock.
pub fn without_cluster(config: &Config) -> Result<Config, ConfigError> {
    if config.discovery.is_some() {
        return Err(ConfigError::AloneInCluster {
            option: "`discovery` (--discover, DISKEYVAL_DISCOVER)",
        });
    }
    if !config.peers.is_empty() {
        return Err(ConfigError::AloneInCluster {
            option: "`peers` (--peer, --join, DISKEYVAL_PEER, DISKEYVAL_JOIN)",
        });
    }
    let mut config = Config {
        node_id: NodeId::new(ID_OF_ALONE)?,
        cluster: CLUSTER_OF_ALONE.into(),
        advertise: None,
        join: false,
        bootstrap: true,
        secret: None,
        tls: None,
        tls_files: None,
        ..config.clone().listen(LOOPBACK, 0)
    };
    let mut ports: Vec<&mut Address> = config.monitor.iter_mut().collect();
    if let Some(redis) = &mut config.redis {
        (redis.advertise, redis.sentinels) = (None, Vec::new());
        ports.push(&mut redis.listen);
        ports.extend(&mut redis.sentinel);
    }
    for address in ports {
        if !address.host().parse().is_ok_and(|ip: IpAddr| ip.is_loopback()) {
            *address = Address::new(LOOPBACK, address.port())?;
        }
    }
    Ok(config)
}
