//! The kinds of a store, for this adapter. The host has all their methods.

use diskeyval_core::host::store::Store;

/// The kinds of a [`Store`].
pub mod kind {
    use diskeyval_core::host::store::kind;

    /// This adapter.
    #[derive(Clone, Debug)]
    pub enum Smol {}

    /// A member of the cluster.
    pub type Node = kind::Node<Smol>;

    /// A program that uses a cluster without being a member.
    pub type Client = kind::Client<Smol>;

    /// A member or a client, as a configuration says.
    pub type Any = kind::Any<Smol>;
}

/// A running node: the handle to a linearizable map from bytes to bytes that all nodes of the
/// cluster share.
///
/// This is the node for axum, tokio and any other async program. In a program with threads use
/// `diskeyval-mio`, which has the same names and whose calls block.
///
/// A handle is cheap to clone, and its futures run on any executor. [`Store`] describes time
/// limits, cancellation and the end, and lists all methods.
pub type Node = Store<kind::Node>;

/// A program that uses a cluster without being a member. Its methods do what those of a [`Node`]
/// do.
///
/// A client is connected to one node at a time, and goes on with another one if that is gone or
/// cannot serve. Its writes are applied exactly once, whatever nodes they were sent to, its reads
/// never go back, its watches continue, and its leases stay alive.
///
/// The cluster has to allow it: [`Config::allow`](crate::Config::allow), or
/// `diskeyval node --allow-client NAME`. Its certificate names it, with the URI
/// `spiffe://diskeyval/client/NAME`.
///
/// ```no_run
/// use diskeyval_smol::{Client, ClientConfig};
///
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let config = ClientConfig::new("web")?
///     .node("10.0.0.1", 8050)?
///     .node("10.0.0.2", 8050)?
///     .tls_files("web.pem", "web-key.pem", "ca.pem");
/// let client = Client::connect(config).await?;
/// client.set("greeting", "hello").await?;
/// # Ok(())
/// # }
/// ```
///
/// A handle is cheap to clone. Calls end after the [timeout](crate::ClientConfig::timeout) at most,
/// and fail as [`Refusal::NoQuorum`](crate::Refusal::NoQuorum) if no node has answered in time. If
/// the nodes do not allow a call, it fails as
/// [`Refusal::AccessDenied`](crate::Refusal::AccessDenied). The client ends when its last handle,
/// lease, lock, watcher and mirror are dropped.
///
/// The client runs on a thread that all nodes and clients of the process share. Dropping a future
/// has the effect that *Cancellation* describes at the method of [`Node`].
pub type Client = Store<kind::Client>;

/// A [`Node`] or a [`Client`], with the methods that both have. Use it in a program that is a
/// member in some deployments and a client in others.
///
/// ```no_run
/// use diskeyval_smol::{AnyStore, StoreConfig};
///
/// # async fn example(config: StoreConfig) -> Result<(), Box<dyn std::error::Error>> {
/// // From a file: {"node": {"nodeId": "a", …}} or {"client": {"name": "web", …}}
/// let store = AnyStore::open(config).await?;
/// store.set("greeting", "hello").await?;
/// # Ok(())
/// # }
/// ```
pub type AnyStore = Store<kind::Any>;

const _: fn() = || {
    use crate::{Campaign, Driver, Error, Outcome, Pending, Watcher};

    fn shared_freely<T: Clone + Send + Sync + 'static>() {}
    shared_freely::<Node>();
    shared_freely::<Client>();
    fn sent<T: Send + 'static>(_: T) {}
    fn futures_are_sent(node: &'static Node) {
        sent(node.set("k", "v"));
        sent(node.lock("k", std::time::Duration::ZERO));
        sent(node.update("k", |_| "v"));
        sent(node.transaction(|tx| tx.get("k")));
        sent(node.try_update("k", |_| Ok::<_, Error>(("v", ()))));
        sent(async { node.mirror("k").await?.changed().await });
        sent(node.end());
        sent(node.reload());
        sent(async { AnyStore::open(crate::Config::from_env()?).await });
    }
    let _ = futures_are_sent;
    fn are_sent<T: Send + 'static>() {}
    are_sent::<Pending<Outcome>>();
    are_sent::<Driver>();
    fn are_lent<T: Send + Sync>() {}
    are_lent::<(Watcher, Campaign, crate::Mirror, crate::Lock)>();
};
