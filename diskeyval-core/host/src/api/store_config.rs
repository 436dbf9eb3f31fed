//! The configuration of a program that is a node or a client.

use diskeyval_proto::{ClientConfig, Config};
use serde::{Deserialize, Serialize};

/// Says whether a program is a member of its cluster, or a remote client. As JSON, it is
/// `{"node": …}` or `{"client": …}`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
#[expect(clippy::large_enum_variant, reason = "a program has one, and a box would be in its way")]
pub enum StoreConfig {
    /// The program is a member.
    Node(Config),
    /// The program is a remote client.
    Client(ClientConfig),
}

impl From<Config> for StoreConfig {
    fn from(config: Config) -> StoreConfig {
        StoreConfig::Node(config)
    }
}

impl From<ClientConfig> for StoreConfig {
    fn from(config: ClientConfig) -> StoreConfig {
        StoreConfig::Client(config)
    }
}
