//! Configuration of a node. A program writes a [`Config`]; [`Config::validate`] turns it into the
//! [`Settings`] that the engine takes.

mod alone;
mod clients;
mod discovery;
mod limits;
mod members;
mod mistakes;
pub mod options;
#[cfg(feature = "paths")]
mod paths;
mod redis;
mod secret;
mod tls;

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::net::SocketAddr;
use core::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::types::{Address, ConfigError, Level, MAX_MEMBERS, NodeId, ProgramVersion, StorageKind};
pub use alone::without_cluster;
pub use clients::{ClientAccess, ClientConfig, ClientSettings};
pub use discovery::Discovery;
pub(crate) use discovery::default_handover;
pub use limits::Limits;
pub use limits::MIN_MEMORY;
pub(crate) use limits::{MAX_BATCH, MAX_FRAME};
pub use redis::{Redis, RedisTls};
pub use secret::Secret;
pub use tls::{Tls, TlsFiles};

/// The grace period of a peer that does not respond, as a multiple of that of one that refuses
/// connections.
pub(crate) const SILENT_GRACE_FACTOR: u32 = 10;

/// Longest name of a cluster, in bytes.
pub const MAX_CLUSTER_NAME: usize = 63;

/// Configuration of a node, as a program or a file gives it. Serde reads the names of the npm
/// package (`nodeId`, `electionTimeoutMs`, …) and refuses unknown options. Every time must be 1 ms
/// to 1 hour; use the same times on all members.
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use diskeyval_core::Config;
///
/// let config = Config::new("node-1")?
///     .listen("127.0.0.1", 8050)
///     .peer("node-2", "127.0.0.1", 8051)?
///     .peer("node-3", "127.0.0.1", 8052)?;
/// assert!(config.validate().is_ok());
/// # Ok::<(), diskeyval_core::ConfigError>(())
/// ```
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[serde(expecting = "an object with options")]
#[non_exhaustive]
pub struct Config {
    /// Id of this node. Its certificate must name the same id.
    pub node_id: NodeId,
    /// Address to listen on: a host name, an IPv4 address, or an IPv6 address without brackets.
    /// Default: `127.0.0.1`.
    #[serde(default = "default::host")]
    pub host: String,
    /// Port to listen on; 0 takes a free one. Default: 0.
    #[serde(default)]
    pub port: u16,
    /// Address at which the other members reach this node, if it is not the listen address (NAT,
    /// `0.0.0.0`). The node announces it to the cluster. Default: the listen address, if others can
    /// dial it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advertise: Option<Address>,
    /// Joins an existing cluster instead of bootstrapping one. `peers` then lists at least one
    /// member of it. The node is admitted after a member has added it
    /// ([`MemberChange::AddLearner`](crate::MemberChange)). Default: false.
    #[serde(default)]
    pub join: bool,
    /// Starts a new cluster without `init`, whenever the nodes find none. That is for tests and
    /// throwaway clusters: **if all directories are missing once, an empty cluster serves, and
    /// fencing tokens go back.** `join` overrides it. Default: false.
    #[doc(alias = "init")]
    #[serde(default)]
    pub bootstrap: bool,
    /// The data need not outlive this node. A node without a directory starts only with this,
    /// [`Discovery::temporary`] or `alone`. With discovery, the first two mean the same. Default:
    /// false.
    #[serde(default)]
    pub temporary: bool,
    /// The other initial members. Start every member with the same set of ids. The list may also
    /// name this node, with the port on which it listens, so that one list serves all nodes. After
    /// the bootstrap, this is only a list of addresses to try. Default: empty.
    #[serde(default)]
    pub peers: Vec<Peer>,
    /// Finds the other replicas by a DNS name, in place of `peers`, and manages the membership by
    /// itself. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub discovery: Option<Discovery>,
    /// Runs this node by itself, for development: on loopback only, without a secret or other
    /// replicas, whatever the other options say. [`Config::alone()`] has the details. Default:
    /// false.
    #[serde(default)]
    pub alone: bool,
    /// A secret from which the node derives its certificates, in place of `tls` or `tls_files`.
    /// Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<Secret>,
    /// Certificate, private key and CA certificates as PEM text. Adapters need this, `tls_files` or
    /// `secret`.
    #[serde(default)]
    pub tls: Option<Tls>,
    /// Files with certificate, private key and CA certificates. Adapters reload them when they
    /// change. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_files: Option<TlsFiles>,
    /// Name of the cluster, 1 to 63 bytes. Nodes of clusters with other names are refused. Default:
    /// `diskeyval`.
    #[serde(default = "default::cluster")]
    pub cluster: String,
    /// Time without contact to a leader after which a follower starts an election. Each time, the
    /// node waits a random time between this and twice this. Default: 300 ms.
    #[serde(rename = "electionTimeoutMs", with = "millis", default = "default::election_timeout")]
    pub election_timeout: Duration,
    /// Interval of the leader's heartbeats, at most a third of the election timeout. Default:
    /// 50 ms.
    #[serde(rename = "heartbeatMs", with = "millis", default = "default::heartbeat")]
    pub heartbeat: Duration,
    /// Largest difference in clock rate between two nodes, in per mille (100 = 10 %), from 1
    /// to 500. Enables lease reads ([`Read::Lease`](crate::Read::Lease)) while this node leads.
    /// **All members then need the same election timeout.** Default: none; `Read::Lease` uses
    /// ReadIndex.
    #[doc(alias = "lease")]
    #[serde(rename = "maxClockDriftPermille", default)]
    pub max_clock_drift: Option<u32>,
    /// Time limit of a read or write. Default: 2 s.
    #[serde(rename = "proposalTimeoutMs", with = "millis", default = "default::proposal_timeout")]
    pub proposal_timeout: Duration,
    /// Time limit for a dial with its handshake, and for silence on a connection. At least the
    /// election timeout. Default: 3 s.
    #[serde(rename = "rpcTimeoutMs", with = "millis", default = "default::rpc_timeout")]
    pub rpc_timeout: Duration,
    /// Time that fixed members in memory, or with `bootstrap`, wait for a missing member whose
    /// machine refuses connections. Then a majority starts without it. With `bootstrap`, they wait
    /// ten times this for one that does not answer at all. With discovery, the replicas must stay
    /// the same for ten times this before they start a cluster. Default: 1 s.
    #[serde(rename = "foundingGraceMs", with = "millis", default = "default::founding_grace")]
    pub founding_grace: Duration,
    /// Priority of this node as leader, 0 to 255. A leader that has led undisturbed for ten
    /// election timeouts transfers leadership to an up-to-date voter of higher priority. Any voter
    /// can still be elected. Default: 0.
    #[serde(default)]
    pub leader_priority: u8,
    /// Storage on disk. Without it, everything is in memory and lost when the process ends, which
    /// needs `temporary` or `alone`. Set it on all members or on none. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub persistence: Option<Persistence>,
    /// Path of a Unix socket for commands to the running node (`diskeyval ctl --control PATH`).
    /// Only the user that runs the node can connect. Default: with `discovery` or `alone`,
    /// `control.sock` in the directory of the node, if a socket can be there; otherwise none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub control: Option<String>,
    /// Address at which the node shows metrics, health checks and a page for people over HTTP, to
    /// everybody who can connect. Port 0 takes a free one. Default: none.
    #[doc(alias = "prometheus")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub monitor: Option<Address>,
    /// Port for Redis clients. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub redis: Option<Redis>,
    /// What clients may do: programs with a certificate of their own that are no nodes. Default:
    /// nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<ClientAccess>,
    /// Directory for a full recording: each start writes a file there with every input of the
    /// engine, keys and values included. `diskeyval replay` reads it. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub record: Option<String>,
    /// Limits on memory, disk and connections.
    #[serde(default)]
    pub limits: Limits,
    /// What is doubtful about the variables that the configuration was read from. The node logs
    /// that at its start.
    #[serde(skip)]
    pub(crate) warnings: Vec<String>,
    /// The variables that were read. The node warns of those that the program has overridden since.
    #[serde(skip)]
    pub(crate) variables: options::variables::Variables,
    /// The directory that [`Config::persist_by_default`] has set, since nobody named another.
    #[serde(skip)]
    pub(crate) default_directory: Option<String>,
}

/// Storage of a node: the directory of its log and snapshots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[serde(expecting = "an object such as {\"dir\": \"data\"}")]
#[non_exhaustive]
pub struct Persistence {
    /// Directory of this node alone. A relative path starts at the working directory. A missing
    /// part is created if it has only letters, digits, spaces and `._-+@:,=`.
    pub dir: String,
    /// Growth of the log, in bytes, after which the node writes a snapshot; or the size of the last
    /// snapshot, if that is larger. 64 KiB to 1 TiB. Default: 64 MiB.
    ///
    /// The node keeps a quarter of this size in memory for replicas that return, up to a quarter of
    /// `log_bytes`.
    #[serde(default = "default::compact_every")]
    pub compact_every: u64,
}

impl Persistence {
    /// Stores data in this directory, with all other options at their defaults.
    pub fn in_dir(dir: &str) -> Persistence {
        Persistence { dir: dir.to_string(), compact_every: default::compact_every() }
    }
}

/// Another initial member and its address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[serde(
    expecting = "an object such as {\"nodeId\": \"n2\", \"host\": \"10.0.0.2\", \"port\": 8050}"
)]
pub struct Peer {
    /// Id of the member.
    pub node_id: NodeId,
    /// Host name, IPv4 address, or IPv6 address without brackets.
    pub host: String,
    /// Port, not 0.
    pub port: u16,
}

mod default {
    use super::{Duration, String};

    pub(super) fn host() -> String {
        "127.0.0.1".into()
    }
    pub(super) fn cluster() -> String {
        "diskeyval".into()
    }
    pub(super) const fn election_timeout() -> Duration {
        Duration::from_millis(300)
    }
    pub(super) const fn heartbeat() -> Duration {
        Duration::from_millis(50)
    }
    pub(super) const fn proposal_timeout() -> Duration {
        Duration::from_secs(2)
    }
    pub(super) const fn rpc_timeout() -> Duration {
        Duration::from_secs(3)
    }
    pub(super) const fn founding_grace() -> Duration {
        Duration::from_secs(1)
    }
    pub(super) const fn look_every() -> Duration {
        Duration::from_secs(10)
    }
    pub(super) const fn compact_every() -> u64 {
        64 << 20
    }
}

/// Reads and writes durations as whole milliseconds.
mod millis {
    use super::{Deserialize, Deserializer, Duration, Serializer};

    pub(super) fn serialize<S: Serializer>(
        span: &Duration,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(u64::try_from(span.as_millis()).unwrap_or(u64::MAX))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Duration, D::Error> {
        Ok(Duration::from_millis(u64::deserialize(deserializer)?))
    }

    pub(super) mod optional {
        use serde::Serialize;

        use super::{Deserialize, Deserializer, Duration, Serializer};

        pub(in super::super) fn serialize<S: Serializer>(
            span: &Option<Duration>,
            serializer: S,
        ) -> Result<S::Ok, S::Error> {
            span.map(crate::types::millis).serialize(serializer)
        }

        pub(in super::super) fn deserialize<'de, D: Deserializer<'de>>(
            deserializer: D,
        ) -> Result<Option<Duration>, D::Error> {
            Ok(Option::deserialize(deserializer)?.map(Duration::from_millis))
        }
    }
}

impl Config {
    /// Creates a configuration with all defaults and no peers.
    ///
    /// # Errors
    /// [`ConfigError::BadNodeId`] if `node_id` is not a valid id.
    pub fn new(node_id: &str) -> Result<Config, ConfigError> {
        Ok(Config {
            node_id: NodeId::new(node_id)?,
            host: default::host(),
            port: 0,
            advertise: None,
            join: false,
            bootstrap: false,
            temporary: false,
            peers: Vec::new(),
            discovery: None,
            alone: false,
            secret: None,
            tls: None,
            tls_files: None,
            cluster: default::cluster(),
            election_timeout: default::election_timeout(),
            heartbeat: default::heartbeat(),
            max_clock_drift: None,
            proposal_timeout: default::proposal_timeout(),
            rpc_timeout: default::rpc_timeout(),
            founding_grace: default::founding_grace(),
            leader_priority: 0,
            persistence: None,
            control: None,
            monitor: None,
            redis: None,
            clients: Vec::new(),
            record: None,
            limits: Limits::default(),
            warnings: Vec::new(),
            variables: Default::default(),
            default_directory: None,
        })
    }

    /// Stores the data of the node in this directory ([`Persistence`]).
    ///
    /// This overrides `DISKEYVAL_DATA`, with a warning. After `from_env`, use
    /// [`persist_by_default`](Config::persist_by_default).
    #[must_use]
    pub fn persist(mut self, dir: &str) -> Config {
        (self.persistence, self.default_directory) = (Some(Persistence::in_dir(dir)), None);
        self
    }

    /// Stores the data of the node in this directory, unless the configuration has one already, as
    /// from `DISKEYVAL_DATA`.
    ///
    /// A node with peers or discovery does not create this directory, unless it is
    /// [`temporary`](Config::temporary()). It refuses to start: the variable was probably
    /// forgotten, and the data would lie beside the volume.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// use diskeyval_core::Config;
    ///
    /// for (variable, dir) in [("/volume", "/volume"), ("", "data")] {
    ///     let variables = [("DISKEYVAL_ALONE", "true"), ("DISKEYVAL_DATA", variable)];
    ///     let config = Config::from_variables(variables)?;
    ///     assert_eq!(config.persist_by_default("data").persistence.unwrap().dir, dir);
    /// }
    /// # Ok::<(), diskeyval_core::ConfigError>(())
    /// ```
    #[must_use]
    pub fn persist_by_default(self, dir: &str) -> Config {
        if self.persistence.is_some() {
            self
        } else {
            Config { default_directory: Some(dir.to_string()), ..self.persist(dir) }
        }
    }

    /// Accepts commands on a Unix socket at this path ([`control`](Config::control)).
    #[must_use]
    pub fn control(mut self, path: &str) -> Config {
        self.control = Some(path.to_string());
        self
    }

    /// Writes a full recording to this directory ([`record`](Config::record)).
    #[must_use]
    pub fn record(mut self, dir: &str) -> Config {
        self.record = Some(dir.to_string());
        self
    }

    /// Joins an existing cluster instead of bootstrapping one ([`join`](Config::join)).
    #[must_use]
    pub fn join(mut self) -> Config {
        self.join = true;
        self
    }

    /// Starts a new cluster without `init`, for tests and throwaway clusters
    /// ([`bootstrap`](Config::bootstrap)).
    #[must_use]
    pub fn bootstrap(mut self) -> Config {
        self.bootstrap = true;
        self
    }

    /// Sets the address to listen on.
    #[must_use]
    pub fn listen(mut self, host: &str, port: u16) -> Config {
        self.host = host.to_string();
        self.port = port;
        self
    }

    /// Adds another initial member.
    ///
    /// # Errors
    /// [`ConfigError::BadNodeId`] if `node_id` is not a valid id.
    pub fn peer(mut self, node_id: &str, host: &str, port: u16) -> Result<Config, ConfigError> {
        self.peers.push(Peer { node_id: NodeId::new(node_id)?, host: host.to_string(), port });
        Ok(self)
    }

    /// Sets certificate, private key and CA certificates, each as PEM text.
    #[must_use]
    pub fn tls(mut self, cert: &str, key: &str, ca: &str) -> Config {
        self.tls = Some(Tls { cert: cert.to_string(), key: key.to_string(), ca: ca.to_string() });
        self
    }

    /// Sets the files of certificate, private key and CA certificates. Adapters read them at the
    /// start and when they change ([`TlsFiles`]).
    #[must_use]
    pub fn tls_files(mut self, cert: &str, key: &str, ca: &str) -> Config {
        self.tls_files = Some(TlsFiles::at(cert, key, ca));
        self
    }

    /// Lets a client use this node ([`clients`](Config::clients)). Use the same entries at all
    /// nodes.
    #[must_use]
    pub fn allow(mut self, client: ClientAccess) -> Config {
        self.clients.push(client);
        self
    }

    /// Checks the configuration, without any network or disk access.
    ///
    /// # Errors
    /// The first problem found. It names the option and its valid values.
    pub fn validate(&self) -> Result<Settings, ConfigError> {
        self.variables.check_redis_port(self)?;
        if self.alone { without_cluster(self)?.settings() } else { self.settings() }
    }

    /// Refuses a node that would keep its data in memory only, unless that is meant. Only the start
    /// of a real node checks this: an engine in a simulation has nothing to lose.
    pub(crate) fn check_directory(&self) -> Result<(), ConfigError> {
        if self.persistence.is_some() || self.alone || self.is_temporary() {
            Ok(())
        } else {
            Err(ConfigError::NoDirectory)
        }
    }

    /// Returns `true` if a node of a cluster is to keep lasting data in the directory of
    /// [`Config::persist_by_default`]. Only its existence shows that it is meant.
    pub(crate) fn needs_existing_directory(&self) -> bool {
        let is_default = (self.persistence.as_ref().zip(self.default_directory.as_ref()))
            .is_some_and(|(kept, default)| kept.dir == *default);
        let has_cluster = !self.alone && (self.discovery.is_some() || !self.peers.is_empty());
        is_default && has_cluster && !self.is_temporary()
    }

    fn is_temporary(&self) -> bool {
        self.temporary || self.discovery.as_ref().is_some_and(|discovery| discovery.temporary)
    }

    fn settings(&self) -> Result<Settings, ConfigError> {
        let own_address = Address::new(&self.host, self.port)?;
        let (listed_at, peers) = self.check_peers(&own_address)?;
        self.check_times()?;
        if self.tls.is_some() && self.tls_files.is_some() {
            let why = "it is given both as text (`tls`) and as a file (`tlsFiles`): give one of \
                       them"
                .into();
            return Err(ConfigError::BadTls { part: "cert", why });
        }
        secret::check_alone(self.secret.as_ref(), self.tls.is_some() || self.tls_files.is_some())?;
        self.discovery.iter().try_for_each(|discovery| discovery.check(self))?;
        let limits = self.limits.with_room_for_largest_write();
        limits.check()?;
        let compact_every =
            self.persistence.as_ref().map_or(default::compact_every(), |p| p.compact_every);
        if !(MIN_COMPACT_EVERY..=MAX_COMPACT_EVERY).contains(&compact_every) {
            return Err(ConfigError::BadLimit {
                limit: "compactEvery",
                given: usize::try_from(compact_every).unwrap_or(usize::MAX),
                must: "64 KiB to 1 TiB",
            });
        }
        if self.cluster.is_empty() || self.cluster.len() > MAX_CLUSTER_NAME {
            return Err(ConfigError::BadClusterName { limit: MAX_CLUSTER_NAME });
        }
        let announced = self
            .advertise
            .clone()
            .or(listed_at)
            .or_else(|| own_address.can_be_dialled().then(|| own_address.clone()));
        if announced.as_ref().is_some_and(|address| address.port() == 0) {
            let given = alloc::format!("{}", self.advertise.as_ref().unwrap_or(&own_address));
            return Err(ConfigError::BadAddress { given, why: "nobody can dial port 0" });
        }
        self.advertise.iter().chain(&self.monitor).try_for_each(Address::check)?;
        self.redis.iter().try_for_each(Redis::check)?;
        if self.join && peers.is_empty() && self.discovery.is_none() {
            return Err(ConfigError::NobodyToJoin);
        }
        self.clients.iter().try_for_each(ClientAccess::check)?;
        Ok(Settings {
            node_id: self.node_id.clone(),
            own_address,
            announced,
            joins: self.join,
            is_upgraded: false,
            bootstraps: self.bootstrap,
            peers,
            discovery: self
                .discovery
                .clone()
                .map(|given| Discovery { temporary: self.is_temporary(), ..given }),
            cluster: self.cluster.clone(),
            election_timeout: self.election_timeout,
            heartbeat: self.heartbeat,
            lease: self.max_clock_drift.map(|drift| self.election_timeout * (1000 - drift) / 1000),
            rpc_timeout: self.rpc_timeout,
            founding_grace: self.founding_grace,
            leader_priority: self.leader_priority,
            storage: if self.persistence.is_some() {
                StorageKind::Disk
            } else {
                StorageKind::Memory
            },
            compact_every,
            clients: self.clients.clone(),
            limits: limits.fitted(),
            given_limits: None,
            version: ProgramVersion::default(),
            highest_protocol: None,
            applies_later: false,
            listener: None,
        })
    }

    fn check_times(&self) -> Result<(), ConfigError> {
        const HOUR: Duration = Duration::from_secs(3600);
        let bad = |option, given, must| Err(ConfigError::BadTiming { option, given, must });
        for (option, given) in [
            ("electionTimeoutMs", self.election_timeout),
            ("heartbeatMs", self.heartbeat),
            ("proposalTimeoutMs", self.proposal_timeout),
            ("rpcTimeoutMs", self.rpc_timeout),
            ("foundingGraceMs", self.founding_grace),
            (
                "lookEveryMs",
                self.tls_files.as_ref().map_or(default::look_every(), |files| files.look_every),
            ),
        ] {
            if given < Duration::from_millis(1) || given > HOUR {
                return bad(option, given, "1 ms to 1 hour");
            }
        }
        if self.heartbeat * 3 > self.election_timeout {
            return bad("heartbeatMs", self.heartbeat, "at most a third of electionTimeoutMs");
        }
        if let Some(given) = self.max_clock_drift.filter(|drift| !(1..=500).contains(drift)) {
            return Err(ConfigError::BadDrift { given });
        }
        if self.rpc_timeout < self.election_timeout {
            return bad("rpcTimeoutMs", self.rpc_timeout, "at least electionTimeoutMs");
        }
        Ok(())
    }
}

/// Range of `compactEvery`.
const MIN_COMPACT_EVERY: u64 = 64 << 10;
const MAX_COMPACT_EVERY: u64 = 1 << 40;

/// A valid configuration, as the engine takes it. Created by [`Config::validate`].
#[derive(Clone, Debug, Hash)]
pub struct Settings {
    pub(crate) node_id: NodeId,
    pub(crate) own_address: Address,
    /// The address to announce to the other members, if one is known.
    pub(crate) announced: Option<Address>,
    /// Joins an existing cluster, and never bootstraps one.
    pub(crate) joins: bool,
    /// A new cluster begins at the level of the release before. Only the simulator sets this.
    pub(crate) is_upgraded: bool,
    /// Needs no `init` to bootstrap a cluster.
    pub(crate) bootstraps: bool,
    /// The other initial members, sorted by id.
    pub(crate) peers: Vec<(NodeId, Address)>,
    pub(crate) discovery: Option<Discovery>,
    pub(crate) cluster: String,
    pub(crate) election_timeout: Duration,
    pub(crate) heartbeat: Duration,
    /// Length of a leader's lease, counted from the start of the quorum round. `None` disables
    /// lease reads.
    pub(crate) lease: Option<Duration>,
    pub(crate) rpc_timeout: Duration,
    pub(crate) founding_grace: Duration,
    pub(crate) leader_priority: u8,
    pub(crate) storage: StorageKind,
    /// Growth of the log in bytes between snapshots.
    pub(crate) compact_every: u64,
    pub(crate) clients: Vec<ClientAccess>,
    pub(crate) limits: Limits,
    /// The limits as the user gave them, before they were fitted to the memory. With `None`,
    /// `limits` never change.
    pub(crate) given_limits: Option<Limits>,
    /// The version that the node reports. The simulator and a replay set another than that of this
    /// program.
    pub(crate) version: ProgramVersion,
    /// The highest version of the protocol to speak, for tests with older programs.
    pub(crate) highest_protocol: Option<u16>,
    /// The driver begins a turn whenever one is due, so a turn can leave committed entries to the
    /// next.
    pub(crate) applies_later: bool,
    /// Where a real node listens, and its option `advertise`. The engine only keeps them for the
    /// host, which resolves the names of discovery for each engine that has them.
    pub(crate) listener: Option<(SocketAddr, Option<Address>)>,
}

impl Settings {
    /// Returns the id of this node.
    pub fn node_id(&self) -> &NodeId {
        &self.node_id
    }

    /// Returns the address to listen on.
    pub fn own_address(&self) -> &Address {
        &self.own_address
    }

    /// Returns the time limit for a dial with its handshake, and for silence on a connection.
    pub fn rpc_timeout(&self) -> Duration {
        self.rpc_timeout
    }

    /// Makes the node speak no later version of the protocol than this, as an older program does.
    #[cfg(any(test, feature = "inspect"))]
    pub fn set_highest_protocol(&mut self, version: u16) {
        self.highest_protocol = Some(version);
    }

    /// Returns the highest level that the node understands.
    pub(crate) fn level(&self) -> Level {
        self.highest_protocol.map_or(Level::HIGHEST, Level::of_protocol)
    }

    /// Returns the limits.
    pub fn limits(&self) -> &Limits {
        &self.limits
    }

    /// Lets the limits follow the memory of the process, as far as `given` leaves them to their
    /// defaults.
    pub(crate) fn follow_memory_limit(&mut self, given: &Limits) {
        self.given_limits = Some(given.with_room_for_largest_write());
    }

    /// Returns `true` if the driver begins each turn when it is due.
    pub(crate) fn driver_keeps_deadlines(&self) -> bool {
        self.applies_later
    }

    /// Returns the bytes of one kind of work that a turn may do although it could wait. Without a
    /// driver that keeps every deadline, no work can wait.
    pub(crate) fn allowance(&self) -> usize {
        if self.driver_keeps_deadlines() {
            (self.limits.append_window / 8).max(1)
        } else {
            usize::MAX
        }
    }
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;
    use alloc::format;

    fn three() -> Config {
        let config = Config::new("n1")
            .and_then(|c| c.peer("n2", "localhost", 2))
            .and_then(|c| c.peer("n3", "::1", 3));
        config.expect("all names are good")
    }

    #[test]
    fn defaults_are_valid() {
        assert!(three().validate().is_ok());
    }

    #[test]
    fn a_peer_list_with_this_node_elsewhere_or_a_duplicate_is_refused() {
        let own = three().peer("n1", "localhost", 9).expect("a good name");
        assert_matches!(own.validate(), Err(ConfigError::PeerIsSelf { .. }));
        let twice = three().peer("n2", "localhost", 9).expect("a good name");
        assert_matches!(twice.validate(), Err(ConfigError::DuplicatePeer { .. }));
    }

    #[test]
    fn addresses_that_cannot_be_dialled_are_refused() {
        let peer = three().peer("n4", "fe80::1", 4).expect("a good name");
        let mut advertised = three();
        advertised.advertise = "[fe80::1]:1".parse().ok();
        for config in [peer, advertised] {
            let error = config.validate().expect_err("it has no interface").to_string();
            assert!(error.contains("link-local") && error.contains("%eth0"), "{error}");
        }
        assert!(
            three().peer("n4", "fe80::1%eth0", 4).is_ok_and(|config| config.validate().is_ok())
        );
        // An address found by binding it has no interface name, so it cannot be announced to
        // others.
        let bound = three().listen("fe80::1", 1).validate().expect("it listens there");
        assert_eq!(bound.announced, None);
    }

    #[test]
    fn a_redis_port_that_other_machines_reach_needs_a_password() {
        let serving = |host| {
            let mut config = three();
            config.redis = Some(Redis::listen(host, 6379).expect("a good address"));
            config
        };
        for host in ["0.0.0.0", "::", "10.0.0.1", "::ffff:10.0.0.1", "fe80::1%eth0"] {
            let mut config = serving(host);
            let error = config.validate().expect_err(host);
            assert_matches!(
                &error,
                ConfigError::OpenRedis { address } if address.host() == host,
                "{error}"
            );
            config.redis = config.redis.map(|redis| redis.password("secret"));
            assert!(config.validate().is_ok(), "{host}");
        }
        // Only the start resolves a name.
        for host in ["127.0.0.1", "127.0.1.1", "::1", "::ffff:127.0.0.1", "localhost", "host1"] {
            assert!(serving(host).validate().is_ok(), "{host}");
        }
    }

    #[test]
    fn inconsistent_times_and_limits_are_refused() {
        let mut slow_heartbeat = three();
        slow_heartbeat.heartbeat = Duration::from_millis(101);
        assert_matches!(
            slow_heartbeat.validate(),
            Err(ConfigError::BadTiming { option: "heartbeatMs", .. })
        );
        let mut never = three();
        never.election_timeout = Duration::ZERO;
        assert_matches!(
            never.validate(),
            Err(ConfigError::BadTiming { option: "electionTimeoutMs", .. })
        );
        let mut narrow = three();
        narrow.limits.append_window = narrow.limits.max_value;
        assert_matches!(
            narrow.validate(),
            Err(ConfigError::BadLimit { limit: "appendWindow", .. })
        );
        let mut shallow = three();
        shallow.limits.send_buffer = 4 * shallow.limits.append_window - 1;
        assert_matches!(shallow.validate(), Err(ConfigError::BadLimit { limit: "sendBuffer", .. }));
    }

    #[test]
    fn a_larger_value_raises_the_window_and_the_buffer_unless_they_were_changed() {
        let with = |change: fn(&mut Limits)| {
            let mut config = three();
            config.limits.max_value = 8 << 20;
            change(&mut config.limits);
            config.validate().map(|settings| {
                [settings.limits.append_window, settings.limits.send_buffer]
                    .map(|bytes| bytes >> 20)
            })
        };
        assert_eq!(with(|_| {}), Ok([16, 64]));
        assert_eq!(with(|limits| limits.append_window = 32 << 20), Ok([32, 128]));
        assert_eq!(with(|limits| limits.max_value = 1), Ok([4, 16]));
        let narrow = with(|limits| limits.append_window = 8 << 20);
        assert_matches!(narrow, Err(ConfigError::BadLimit { limit: "appendWindow", .. }));
        let shallow = with(|limits| limits.send_buffer = 32 << 20);
        assert_matches!(shallow, Err(ConfigError::BadLimit { limit: "sendBuffer", .. }));
        let huge = with(|limits| limits.max_value = usize::MAX);
        assert_matches!(huge, Err(ConfigError::BadLimit { limit: "maxValue", .. }));
    }

    #[test]
    fn more_than_seven_members_are_refused() {
        let mut config = Config::new("n0").expect("a good name");
        for n in 1..=7 {
            config = config.peer(&format!("n{n}"), "localhost", n).expect("a good name");
        }
        assert_matches!(config.validate(), Err(ConfigError::TooManyMembers { given: 8, .. }));
    }
}
