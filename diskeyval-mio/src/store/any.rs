//! A store that is a node or a client, as a configuration says.

use diskeyval_host::{StartError, StoreConfig};

use super::{Client, Node, Store, kind};

/// A [`Node`] or a [`Client`], with the methods that both have. Use it in a program that is a member in some deployments and a client in
/// others.
///
/// ```no_run
/// use diskeyval_mio::{AnyStore, StoreConfig};
///
/// # fn example(config: StoreConfig) -> Result<(), Box<dyn std::error::Error>> {
/// // From a file: {"node": {"nodeId": "a", …}} or {"client": {"name": "web", …}}
/// let store = AnyStore::open(config)?;
/// store.set("greeting", "hello")?;
/// # Ok(())
/// # }
/// ```
pub type AnyStore = Store<kind::Any>;

impl AnyStore {
    /// Starts a node or a client.
    ///
    /// # Errors
    /// As [`Node::start`] or [`Client::connect`].
    pub fn open(config: impl Into<StoreConfig>) -> Result<AnyStore, StartError> {
        match config.into() {
            StoreConfig::Node(config) => Node::start(config).map(AnyStore::from),
            StoreConfig::Client(config) => Client::connect(config).map(AnyStore::from),
            _ => unreachable!("the host has exactly the version of this crate"),
        }
    }

    /// Returns the node, for the methods that only nodes have; `None` if this is a client.
    pub fn node(&self) -> Option<Node> {
        (!self.handle.is_client()).then(|| self.cast())
    }
}

impl From<Node> for AnyStore {
    fn from(node: Node) -> AnyStore {
        node.cast()
    }
}

impl From<Client> for AnyStore {
    fn from(client: Client) -> AnyStore {
        client.cast()
    }
}
