//! The start of a node that runs alone, for development.

use std::io;
use std::net::SocketAddr;

use diskeyval_proto::internal::without_cluster;
use diskeyval_proto::{Config, ConfigError};

use crate::error::StartError;
use crate::log::{self, info};
use crate::net::discovery::stored_id;
use crate::net::secret::new_secret;

/// The same options serve in production and on a laptop, so these are no error here.
const IGNORED: &str = "it ignores `listen`, its id, secrets and the rules for remote clients, and \
                       all its ports are on loopback";

/// Removes all that leads to a cluster from a configuration, and gives it a secret that nobody else
/// has. May block.
pub(super) fn isolate(config: &mut Config, local_addr: SocketAddr) -> Result<(), StartError> {
    if !local_addr.ip().to_canonical().is_loopback() {
        let why = "a node that runs alone listens only on loopback: bind the listener to 127.0.0.1";
        return Err(ConfigError::BadAddress { given: local_addr.to_string(), why }.into());
    }
    *config = without_cluster(config)?.secret(&new_secret()?);
    let node = &config.node_id;
    if let (Some(kept), Some(other)) =
        (&config.persistence, stored_id(config).filter(|stored| stored != node))
    {
        let why = format!(
            "it belongs to the node {other} of a cluster, and a node that runs alone needs a \
             directory of its own"
        );
        return Err(StartError::Directory {
            path: kept.dir.clone().into(),
            source: io::Error::other(why),
        });
    }
    info!(target: log::START, %node, "this node runs alone, for development; {IGNORED}");
    Ok(())
}
