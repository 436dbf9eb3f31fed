//! Parses a node with its address from a command-line option.

use diskeyval_proto::{Address, ConfigError, NodeId, Peer};

/// Parses `ID=HOST:PORT`.
///
/// # Errors
/// What is wrong with it.
pub fn peer(given: &str) -> Result<Peer, ConfigError> {
    if given.is_empty() {
        let why = "a comma stands between two nodes, without a space, and not after the last";
        return Err(ConfigError::BadAddress { given: String::new(), why });
    }
    let Some((id, address)) = given.split_once('=') else {
        return Err(ConfigError::BadAddress {
            given: given.chars().take(80).collect(),
            why: "a node is given as ID=HOST:PORT",
        });
    };
    let node_id = NodeId::new(id)?;
    let address: Address = address.parse()?;
    Ok(Peer { node_id, host: address.host().to_owned(), port: address.port() })
}
