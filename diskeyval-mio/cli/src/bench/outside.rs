//! A client outside the cluster, and certificates that let it in.

use std::error::Error;

use diskeyval_mio::certs::{Authority, Issued};
use diskeyval_mio::{Client, ClientAccess, ClientConfig, Config, Node, Tls};

/// The name of the client.
const NAME: &str = "bench";

pub(super) struct Outside(Authority);

impl Outside {
    pub(super) fn new() -> Result<Outside, Box<dyn Error>> {
        Ok(Outside(Authority::new("diskeyval bench")?))
    }

    fn tls(&self, Issued { cert_pem, key_pem }: Issued) -> Tls {
        Tls { cert: cert_pem, key: key_pem, ca: self.0.cert_pem().to_owned() }
    }

    /// Returns the configuration of a node that lets the client in.
    pub(super) fn let_in(&self, mut config: Config) -> Config {
        // Without a certificate, the node does not start, and says so.
        config.tls = self.0.issue_node(&config.node_id).ok().map(|issued| self.tls(issued));
        config.clients.extend(ClientAccess::to_write(NAME));
        config
    }

    /// Connects the client to a node.
    pub(super) fn connect(&self, node: &Node) -> Result<Client, Box<dyn Error>> {
        let address = node.local_addr();
        let mut config =
            ClientConfig::new(NAME)?.node(&address.ip().to_string(), address.port())?;
        config.tls = Some(self.tls(self.0.issue_client(NAME)?));
        Ok(Client::connect(config)?)
    }
}
