//! The options of `node`.

use std::path::PathBuf;

use diskeyval_host::command::peer::peer;
use diskeyval_mio::{Address, ClientAccess, NodeId, Peer};

use super::node_id;
use crate::commands::list;

/// Run one node of a cluster
///
/// It reads DIR/ca.pem, DIR/ID.pem and DIR/ID-key.pem, which `diskeyval certs` makes, and prints
/// `ready HOST:PORT` on stderr once it listens. Start every initial member with the same set of ids. Start a further
/// node with --join: it prints on stderr which command adds it.
///
/// Commands come from stdin: at a terminal there is a prompt, else each line is a command and gets one line as
/// its answer on stdout, in their order. They are listed below.
///
/// A failed command answers `refused: WHY` (no effect, now or later), `unknown: WHY` (it may take effect), or
/// `error: WHY` (not a valid command). Blank lines, and those that begin with #, get no answer.
///
/// K and OLD have no spaces. V and NEW are the rest of the line after one space, and may be empty.
/// In the answer to a `get`, \n, \r, \t and \\ stand for a line feed, a carriage return, a tab and a
/// backslash, and \xNN for a byte of another control character or of what is no UTF-8. JSON has its own
/// escapes; there only a string that is no UTF-8 takes that form.
///
/// `quit`, SIGINT and SIGTERM transfer leadership and stop the node, also while it starts: exit code 0. At a terminal
/// Ctrl-C and Ctrl-D do so, too; elsewhere the node runs on after the end of stdin. A second signal ends the process at
/// once, with 130 or 143. A node that halts ends with 7, or with 1 if a restart may help. One that was removed from
/// its cluster ends with 3.
///
/// The certificate files are checked every 10 s, on `reload` and on SIGHUP. Renewed ones are used without an
/// interruption. Invalid ones are refused with a reason, and the former ones stay in use.
///
/// With --data DIR the node keeps its data when it is stopped or killed. No other node and no second process can use
/// DIR. `diskeyval wal` reads it.
#[derive(Clone, Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = format!("Commands on stdin:\n{}\n{NODE_EXAMPLES}", list())
)]
pub(crate) struct NodeArgs {
    /// A DNS name that lists all replicas, or names and addresses with commas between them. The node draws its id, listens on all
    /// addresses at the port of the name, and the cluster manages its members by itself
    #[arg(long, value_name = "HOST:PORT", conflicts_with_all = ["peer", "join"])]
    pub(crate) discover: Option<String>,

    /// With --discover: the number of voters; further replicas are learners [default: 3]
    #[arg(long, value_name = "N")]
    pub(crate) voters: Option<usize>,

    /// With --discover: how long a member may be silent before it is replaced, in milliseconds [default: 10000]
    #[arg(long, value_name = "MS")]
    pub(crate) replace_after_ms: Option<u64>,

    /// With --discover: the failure domain of this replica, such as an availability zone. The voters are spread over the zones
    #[arg(long, value_name = "NAME")]
    pub(crate) zone: Option<String>,

    /// With --discover: the directory does not outlive this replica, so the replica leaves the cluster when it ends
    #[arg(long)]
    pub(crate) temporary: bool,

    /// With --discover: how long a replica that ends may wait for a successor, in milliseconds [default: 10000]
    #[arg(long, value_name = "MS")]
    pub(crate) handover_ms: Option<u64>,

    /// With --discover: never found a cluster, only join one
    #[arg(long)]
    pub(crate) no_founding: bool,

    /// Run by itself, for development: on loopback only, without a secret, a name or peers, whatever the other options say
    #[arg(long)]
    pub(crate) alone: bool,

    /// The file with the secret of the cluster (`diskeyval secret`), in place of --certs; the node watches it
    #[arg(long, value_name = "FILE", conflicts_with = "certs")]
    pub(crate) secret_file: Option<PathBuf>,

    /// The secret itself. Only its variable should give it: other users can read a command line
    #[arg(long, hide = true, conflicts_with_all = ["secret_file", "certs"])]
    pub(crate) secret: Option<String>,

    /// The id of this node, as in its certificate
    #[arg(long, value_name = "ID", value_parser = node_id, required_unless_present_any = ["config", "discover", "alone"])]
    pub(crate) id: Option<NodeId>,

    /// The address to listen on. Port 0 selects a free port; IPv6 addresses are in brackets. Other machines cannot connect
    /// to a loopback address, to which a machine's own name may resolve
    #[arg(long, value_name = "HOST:PORT", required_unless_present_any = ["config", "discover", "alone"])]
    pub(crate) listen: Option<Address>,

    /// The other initial members and their addresses, separated by commas or spaces; can be given several times
    #[arg(long, value_name = "ID=HOST:PORT", value_parser = peer, num_args = 1.., value_delimiter = ',')]
    pub(crate) peer: Vec<Peer>,

    /// Members of an existing cluster to join; can be given several times. The node waits until `add` is run at a member
    #[arg(long, value_name = "ID=HOST:PORT", value_parser = peer, num_args = 1.., value_delimiter = ',', conflicts_with = "peer")]
    pub(crate) join: Vec<Peer>,

    /// The address at which other members reach this node, if it differs from --listen
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) advertise: Option<Address>,

    /// The directory of the certificates
    #[arg(long, value_name = "DIR", required_unless_present_any = ["config", "secret_file", "secret", "alone"])]
    pub(crate) certs: Option<PathBuf>,

    /// The directory of the log and the snapshots; created if missing. Without it, the data is in memory only, and
    /// lost when the node stops
    #[arg(long, value_name = "DIR")]
    pub(crate) data: Option<PathBuf>,

    /// Path of the Unix socket at which `diskeyval ctl` reaches this node [default: control.sock in the directory of --data]
    #[arg(long, value_name = "PATH")]
    pub(crate) control: Option<PathBuf>,

    /// The address for metrics (Prometheus), health checks and a status page over HTTP; port 0 selects a free port.
    /// Everybody who can connect can read them
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) monitor: Option<Address>,

    /// The address for Redis clients; port 0 selects a free port. Other machines can connect only with a password
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) redis: Option<Address>,

    /// A file with the password that Redis clients must give; the node watches it
    #[arg(long, value_name = "FILE")]
    pub(crate) redis_password_file: Option<PathBuf>,

    /// A file with a line for each user of the Redis port, such as `web write=app/ read=flags/ password=TEXT`; the node watches
    /// it
    #[arg(long, value_name = "FILE")]
    pub(crate) redis_users_file: Option<PathBuf>,

    /// Redis clients connect by TLS (rediss://), and see the certificate of the node
    #[arg(long)]
    pub(crate) redis_tls: bool,

    /// Another certificate for Redis clients to see; implies --redis-tls
    #[arg(long, value_name = "FILE", requires = "redis_key")]
    pub(crate) redis_cert: Option<PathBuf>,

    /// The private key of --redis-cert
    #[arg(long, value_name = "FILE", requires = "redis_cert")]
    pub(crate) redis_key: Option<PathBuf>,

    /// Redis clients must show a certificate of this CA; implies --redis-tls
    #[arg(long, value_name = "FILE")]
    pub(crate) redis_client_ca: Option<PathBuf>,

    /// Redis clients may use TLS 1.2, too, as .NET and native-tls on macOS must; implies --redis-tls
    #[arg(long)]
    pub(crate) redis_tls12: bool,

    /// A second port that is only a sentinel, as redis-rs and StackExchange.Redis demand
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) redis_sentinel: Option<Address>,

    /// The address that the node gives as a Redis sentinel [default: the one to which the client has connected]
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) redis_advertise: Option<Address>,

    /// The sentinels of all nodes, for libraries that ask a sentinel for the others: the Redis ports, or else the sentinel ports
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', num_args = 1..)]
    pub(crate) redis_sentinels: Vec<Address>,

    /// Redis clients read by lease, without a round trip to a majority. Needs --max-clock-drift-permille at all nodes
    #[arg(long)]
    pub(crate) redis_lease_reads: bool,

    /// Allows lease reads: the largest difference in clock rate between two nodes, 1 to 500 (100 = 10 %)
    #[arg(long, value_name = "N")]
    pub(crate) max_clock_drift_permille: Option<u32>,

    /// A client that may read and write, and the prefix of the keys that it may use; `*` for every client of the CA. Can be given
    /// several times; give it to all nodes
    #[arg(long, value_name = "NAME[=PREFIX]")]
    pub(crate) allow_client: Vec<ClientAccess>,

    /// The same for a client that may only read
    #[arg(long, value_name = "NAME[=PREFIX]")]
    pub(crate) allow_reader: Vec<ClientAccess>,

    /// Write a snapshot when the log has grown by this many bytes, or by the size of the last snapshot if that is larger
    /// [default: 67108864]
    #[arg(long, value_name = "BYTES")]
    pub(crate) compact_every: Option<u64>,

    /// Memory that this node may use; the quota, the log and buffers follow from it [default: the limit of the process]
    #[arg(long, value_name = "BYTES")]
    pub(crate) memory_bytes: Option<usize>,

    /// Quota for keys and values: writes that would grow them above it are refused [default: a quarter of the memory]
    #[arg(long, value_name = "BYTES")]
    pub(crate) state_bytes: Option<usize>,

    /// Write a full recording to a new file in this directory, for `diskeyval replay`. It has keys and values, and no size limit
    #[arg(long, value_name = "DIR")]
    pub(crate) record: Option<PathBuf>,

    /// A JSON file with options; the command line overrides it
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,

    /// The name of the cluster: nodes of differently named clusters refuse each other [default: diskeyval]
    #[arg(long, value_name = "NAME")]
    pub(crate) cluster: Option<String>,

    /// How long a follower waits for its leader before it starts an election, in milliseconds [default: 300]
    #[arg(long, value_name = "MS")]
    pub(crate) election_timeout_ms: Option<u64>,

    /// The interval at which a leader contacts its followers, in milliseconds [default: 50]
    #[arg(long, value_name = "MS")]
    pub(crate) heartbeat_ms: Option<u64>,

    /// The timeout of reads and writes in milliseconds [default: 2000]
    #[arg(long, value_name = "MS")]
    pub(crate) proposal_timeout_ms: Option<u64>,

    /// The timeout of connection attempts and of silent connections in milliseconds [default: 3000]
    #[arg(long, value_name = "MS")]
    pub(crate) rpc_timeout_ms: Option<u64>,

    /// How long the bootstrap waits for all members before it starts with a majority, in milliseconds [default: 1000]
    #[arg(long, value_name = "MS")]
    pub(crate) founding_grace_ms: Option<u64>,

    /// Priority as leader, 0 to 255: a leader transfers leadership to a member of higher priority [default: 0]
    #[arg(long, value_name = "N")]
    pub(crate) leader_priority: Option<u8>,
}

const NODE_EXAMPLES: &str = "\
Examples:
  diskeyval node --discover app.internal:8050 --secret-file secret --data data
  diskeyval node --alone --data data               for development
  diskeyval node --id n1 --listen 127.0.0.1:8051 --peer n2=127.0.0.1:8052 n3=127.0.0.1:8053 --certs certs
  diskeyval node --id n1 --listen 127.0.0.1:8051 --certs certs --data /var/lib/n1
  diskeyval node --id n4 --listen 127.0.0.1:8054 --join n1=127.0.0.1:8051,n2=127.0.0.1:8052 --certs certs
  diskeyval node --config n1.json < /dev/null      as a service
  echo 'set greeting hello' | diskeyval node --id solo --listen [::1]:0 --certs certs

FILE is a JSON object with the options of the library, as \
{\"nodeId\":\"n1\",\"port\":8051,\"electionTimeoutMs\":500,\"persistence\":{\"dir\":\"/var/lib/n1\"}}.";
