//! The clusters of `bench wide`, and who calls them.

use std::any::Any;
use std::fmt;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use clap::ValueEnum;
use diskeyval::bench::load::PATIENCE;
use diskeyval_host::store::Store;
use diskeyval_host::{Handle, new_secret, wait};
use diskeyval_mio::{Cluster, Config, Node, Redis, Standing};
use diskeyval_processes::{Process, free_address};

use super::Outcome;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Setup {
    /// One node of `diskeyval-mio`
    Mio,
    /// A follower among three nodes of `diskeyval-mio`
    Mio3,
    /// One node of `diskeyval-smol`
    Smol,
    /// A follower among three nodes of `diskeyval-smol`
    Smol3,
    /// A remote client of three nodes of `diskeyval-mio`
    Client,
    /// A remote client of one node of `diskeyval-smol`
    SmolClient,
    /// An observer beside one voter and seven learners
    Observer,
    /// A Redis client of one node
    Redis,
}

impl fmt::Display for Setup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_possible_value().map_or(Ok(()), |value| f.write_str(value.get_name()))
    }
}

/// Running nodes. Dropping this ends them.
pub(super) struct Target {
    /// Makes the calls. The blocking adapter waits for the same futures.
    pub(super) store: Store<()>,
    /// The node that is asked, or one of those of a client.
    pub(super) node: Store<()>,
    pub(super) redis: Option<TcpStream>,
    /// The other server, if that is the one at `redis`.
    pub(super) server: Option<Process>,
    _owners: Box<dyn Any + Send + Sync>,
}

impl Target {
    fn new(caller: &Handle, node: &Handle, owners: impl Any + Send + Sync) -> Outcome<Target> {
        let (store, node) = (Store::from(caller.clone()), Store::from(node.clone()));
        wait(store.wait_serving(PATIENCE))?;
        Ok(Target { store, node, redis: None, server: None, _owners: Box::new(owners) })
    }
}

/// A busy machine must cause neither timeouts nor elections.
fn patient(mut config: Config) -> Config {
    (config.proposal_timeout, config.election_timeout) = (PATIENCE, Duration::from_secs(1));
    config
}

impl Setup {
    /// Starts the nodes. With `server`, a Redis client connects to that program instead.
    pub(super) fn start(self, server: Option<&Path>) -> Outcome<Target> {
        let count = if matches!(self, Setup::Mio3 | Setup::Smol3 | Setup::Client) { 3 } else { 1 };
        match self {
            Setup::Mio | Setup::Mio3 | Setup::Client => {
                let cluster = Cluster::dev_with(count, patient)?;
                let leader = cluster.leader(PATIENCE)?;
                let node =
                    cluster.nodes().iter().find(|node| !node.is_leader()).unwrap_or(leader).clone();
                let client = (self == Setup::Client).then(|| cluster.client()).transpose()?;
                Target::new(
                    client.as_ref().map_or(node.as_ref(), AsRef::as_ref),
                    node.as_ref(),
                    (client.clone(), cluster),
                )
            }
            Setup::Smol | Setup::Smol3 | Setup::SmolClient => smol::block_on(async {
                let cluster = diskeyval_smol::Cluster::dev_with(count, patient).await?;
                let leader = cluster.leader(PATIENCE).await?;
                let node =
                    cluster.nodes().iter().find(|node| !node.is_leader()).unwrap_or(leader).clone();
                let client =
                    if self == Setup::SmolClient { Some(cluster.client().await?) } else { None };
                Target::new(
                    client.as_ref().map_or(node.as_ref(), AsRef::as_ref),
                    node.as_ref(),
                    (client.clone(), cluster),
                )
            }),
            Setup::Observer => with_observer(),
            Setup::Redis => with_redis(server),
        }
    }
}

fn with_observer() -> Outcome<Target> {
    let (addresses, secret) = ([(); 9].map(|()| free_address()), new_secret()?);
    let names = addresses.map(|address| address.to_string()).join(",");
    let start = |address: &SocketAddr| -> Outcome<Node> {
        let mut config = Config::discover(&names)?
            .listen("127.0.0.1", address.port())
            .secret(&secret)
            .bootstrap();
        config.founding_grace = Duration::from_millis(100);
        config.discovery.iter_mut().for_each(|discovery| discovery.voters = 1);
        Ok(Node::start(patient(config).temporary())?)
    };
    let nodes = addresses.iter().map(start).collect::<Outcome<Vec<Node>>>()?;
    nodes.iter().try_for_each(|node| node.wait_serving(PATIENCE))?;
    let is_observer =
        |node: &&Node| node.status().is_ok_and(|status| status.standing == Standing::Observer);
    let observer = nodes.iter().find(is_observer).ok_or("no replica is an observer")?.clone();
    Target::new(observer.as_ref(), observer.as_ref(), nodes)
}

fn with_redis(program: Option<&Path>) -> Outcome<Target> {
    let port = Redis::listen("127.0.0.1", 0)?;
    let cluster = Cluster::dev_with(1, |mut config| {
        config.redis = Some(port.clone());
        patient(config)
    })?;
    let (node, mut server) = (cluster.node(0).clone(), None);
    let mut address = node.redis_addr().ok_or("the node has no Redis port")?;
    if let Some(program) = program {
        address = free_address();
        let mut command = Command::new(program);
        command.args(["--bind", "127.0.0.1", "--port", &address.port().to_string(), "--save", ""]);
        server = Some(Process::start(command.stdout(Stdio::null()))?);
    }
    let (target, began) = (Target::new(node.as_ref(), node.as_ref(), cluster)?, Instant::now());
    let redis = loop {
        match TcpStream::connect(address) {
            Err(_) if began.elapsed() < PATIENCE => thread::sleep(Duration::from_millis(20)),
            connected => break connected?,
        }
    };
    redis.set_nodelay(true)?;
    Ok(Target { redis: Some(redis), server, ..target })
}
