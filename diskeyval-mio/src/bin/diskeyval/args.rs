//! What can be given on the command line.

use std::ffi::OsString;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process;

use clap::error::ErrorKind;
use clap::{Parser, Subcommand, ValueEnum};
use diskeyval_host::command::peer::peer;
use diskeyval_host::describe_lookalike;
use diskeyval_mio::{Address, ClientAccess, ConfigError, NodeId, Peer};

use crate::bench::BenchArgs;
use crate::commands::list;
use crate::exit::Failure;

/// A replicated key/value store: Raft over mutual TLS.
#[derive(Debug, Parser)]
#[command(name = "diskeyval", version, after_help = AFTER_HELP)]
pub(crate) struct Args {
    /// The lowest level of log lines on stderr [default: warn; of bench: error]
    #[arg(long, value_name = "LEVEL", global = true)]
    pub(crate) log: Option<LogLevel>,

    #[command(subcommand)]
    pub(crate) command: Command,
}

// One variant a line, and what a command takes in a struct of its own.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Bench(BenchArgs),
    Certs(CertsArgs),
    Client(ClientArgs),
    #[cfg(unix)]
    Ctl(CtlArgs),
    Node(Box<NodeArgs>),
    Recover(RecoverArgs),
    Replay(crate::replay::ReplayArgs),
    Restore(RestoreArgs),
    /// Print a new secret for a cluster: `diskeyval secret > FILE`
    Secret,
    Timeline(crate::timeline::TimelineArgs),
    #[command(subcommand)]
    Wal(WalCommand),
    #[cfg(unix)]
    Demo(crate::demo::DemoArgs),
    #[cfg(unix)]
    Failover(crate::demo::FailoverArgs),
    /// A node of `demo` or `failover`, which start it
    #[cfg(unix)]
    #[command(hide = true)]
    DemoNode {
        /// Where to listen, if that is free
        #[arg(long)]
        at: Option<SocketAddr>,
    },
}

const AFTER_HELP: &str = "\
Examples:
  Run a cluster whose leader fails again and again, and check that no write is lost:
    diskeyval demo
  Create a CA and certificates for three nodes, and start the first node:
    diskeyval certs --dir certs n1 n2 n3
    diskeyval node --id n1 --listen 127.0.0.1:8051 --peer n2=127.0.0.1:8052 n3=127.0.0.1:8053 \\
      --certs certs --data data/n1

Exit codes:
  0  success
  1  the command failed
  2  invalid options, names, configuration or certificates
  3  the node was removed from its cluster
  4  `recover` changed nothing, because --accept-data-loss is missing
  5, 6  see `diskeyval client --help`
  A second signal ends a command at once, with 128 + its number.

Errors are one line on stderr: `error: …`.";

/// The lowest level of log lines on stderr.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogLevel {
    Off,
    Error,
    Warn,
    Info,
    Debug,
    Trace,
}

/// Create a CA, and certificates signed by it
///
/// DIR/ca.pem and DIR/ca-key.pem are the CA. If they exist they are used, so that a cluster can grow. Each NODE
/// gets DIR/NODE.pem and DIR/NODE-key.pem, each client DIR/client-NAME.pem and its key. No file is overwritten,
/// and only the owner can read the keys.
///
/// ca-key.pem can issue a certificate for any node: keep it away from the machines of the nodes. A node needs
/// ca.pem and its own two files.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  diskeyval certs --dir certs n1 n2 n3
  diskeyval certs --dir certs n4                   add a node with the same CA
  diskeyval certs --dir certs --client backup      a certificate for a client, not for a node"
)]
pub(crate) struct CertsArgs {
    /// The directory for the files, created if missing
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: PathBuf,

    /// The ids of the nodes: 1 to 63 of A-Z a-z 0-9 _ . -
    #[arg(value_name = "NODE", value_parser = node_id, required_unless_present_any = ["client", "secret_file"])]
    pub(crate) nodes: Vec<NodeId>,

    /// The name of a client; can be given several times
    #[arg(long, value_name = "NAME")]
    pub(crate) client: Vec<String>,

    /// Use the CA of the secret in this file, for clients that must not have the secret. Its key is not written
    #[arg(long, value_name = "FILE")]
    pub(crate) secret_file: Option<PathBuf>,
}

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
/// `error: WHY` (not a valid command). Blank lines get no answer.
///
/// K and OLD have no spaces. V and NEW are the rest of the line after one space, and may be empty.
/// In the answer to a `get`, \n, \r, \t and \\ stand for a line feed, a carriage return, a tab and a
/// backslash, and \xNN for a byte of another control character or of what is no UTF-8. JSON has its own
/// escapes; there only a string that is no UTF-8 takes that form.
///
/// `quit`, SIGINT and SIGTERM transfer leadership and stop the node, also while it starts: exit code 0. At a terminal
/// Ctrl-C and Ctrl-D do so, too; elsewhere the node runs on after the end of stdin. A second signal ends the process at
/// once, with 130 or 143. A node that halts ends with 1, and one that was removed from its cluster with 3.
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

    /// With --discover: never found a cluster, only join one
    #[arg(long)]
    pub(crate) no_founding: bool,

    /// The file with the secret of the cluster (`diskeyval secret`), in place of --certs; the node watches it
    #[arg(long, value_name = "FILE", conflicts_with = "certs")]
    pub(crate) secret_file: Option<PathBuf>,

    /// The id of this node, as in its certificate
    #[arg(long, value_name = "ID", value_parser = node_id, required_unless_present_any = ["config", "discover"])]
    pub(crate) id: Option<NodeId>,

    /// The address to listen on. Port 0 selects a free port; IPv6 addresses are in brackets. Other machines cannot connect
    /// to a loopback address, to which a machine's own name may resolve
    #[arg(long, value_name = "HOST:PORT", required_unless_present_any = ["config", "discover"])]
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
    #[arg(long, value_name = "DIR", required_unless_present_any = ["config", "secret_file"])]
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
  diskeyval node --id n1 --listen 127.0.0.1:8051 --peer n2=127.0.0.1:8052 n3=127.0.0.1:8053 --certs certs
  diskeyval node --id n1 --listen 127.0.0.1:8051 --certs certs --data /var/lib/n1
  diskeyval node --id n4 --listen 127.0.0.1:8054 --join n1=127.0.0.1:8051,n2=127.0.0.1:8052 --certs certs
  diskeyval node --config n1.json < /dev/null      as a service
  echo 'set greeting hello' | diskeyval node --id solo --listen [::1]:0 --certs certs

FILE is a JSON object with the options of the library, as \
{\"nodeId\":\"n1\",\"port\":8051,\"electionTimeoutMs\":500,\"persistence\":{\"dir\":\"/var/lib/n1\"}}.";

/// The exit codes of commands that a node answers, from 2 on.
macro_rules! exit_codes {
    () => {
        "  2  invalid command or option
  5  `get` found no such key, or `cas` another value
  6  unknown outcome: the command may take effect now or later

Exit codes of `lock K SECONDS COMMAND...` are that of COMMAND (128 + N after a signal N), or:
  123  the lock was lost while COMMAND ran
  124  the lock was not free in time
  125  the lock could not be requested
  126, 127  COMMAND cannot be run, or was not found"
    };
}

/// Use a cluster from outside
///
/// Connects to one of the nodes, and goes on with another one if that fails. Runs COMMAND, prints its answer, and ends. Without
/// COMMAND, commands are read from the terminal, or one a line from stdin. `diskeyval node --help` describes those about keys.
///
/// `diskeyval certs --client NAME` makes the certificate. The nodes have to allow the client: `--allow-client NAME`.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = concat!("\
Examples:
  diskeyval certs --dir certs --client web
  diskeyval client --connect 10.0.0.1:8050,10.0.0.2:8050 --cert certs/client-web.pem --key certs/client-web-key.pem \\
    --ca certs/ca.pem get greeting
  diskeyval client ... lock reports 60 ./reports.sh      runs it once no other process does, for which it waits 60 s at most

Exit codes:
  0  success
  1  no node has answered, or the command was refused and has no effect
", exit_codes!())
)]
pub(crate) struct ClientArgs {
    /// Addresses of nodes, separated by commas. One is enough, since it knows the others
    #[arg(long, value_name = "HOST:PORT", required = true, value_delimiter = ',')]
    pub(crate) connect: Vec<Address>,

    /// The file with the secret of the cluster, in place of --cert, --key and --ca
    #[arg(long, value_name = "FILE", conflicts_with_all = ["cert", "key", "ca"])]
    pub(crate) secret_file: Option<PathBuf>,

    /// With --secret-file: the name of the client, as --allow-client has it [default: admin]
    #[arg(long, value_name = "NAME", requires = "secret_file")]
    pub(crate) name: Option<String>,

    /// The certificate of the client
    #[arg(long, value_name = "FILE", required_unless_present = "secret_file")]
    pub(crate) cert: Option<PathBuf>,

    /// Its private key
    #[arg(long, value_name = "FILE", required_unless_present = "secret_file")]
    pub(crate) key: Option<PathBuf>,

    /// The certificate of the cluster's CA
    #[arg(long, value_name = "FILE", required_unless_present = "secret_file")]
    pub(crate) ca: Option<PathBuf>,

    /// The timeout of reads and writes in milliseconds [default: 2000]
    #[arg(long, value_name = "MS")]
    pub(crate) timeout_ms: Option<u64>,

    /// A name for this process. The first write ends the session of the former one with this name and certificate
    #[arg(long, value_name = "NAME")]
    pub(crate) instance: Option<String>,

    /// The command
    #[arg(value_name = "COMMAND", trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) command: Vec<OsString>,
}

/// Send a command to a running node
///
/// Sends the command through the control socket of the node, and prints the answer. `diskeyval node --help` lists all
/// commands. Only the user that runs the node can do so.
///
/// Each argument is a word of the command, and a key may hold spaces. Without COMMAND, commands are read from stdin, one a line.
/// `backup FILE` writes FILE here, not where the node runs. So does `record FILE`, which only `ctl` has: it takes the flight
/// recording of the node, for `diskeyval timeline`.
#[cfg(unix)]
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = concat!("\
Examples:
  diskeyval ctl --data /var/lib/n1 status
  diskeyval ctl --data /var/lib/n1 add n4=10.0.0.4:8050
  diskeyval ctl --data /var/lib/n1 set greeting 'hello, world'
  diskeyval ctl --data /var/lib/n1 lock reports 60 ./reports.sh
                                                    runs it once no other process does, for which it waits 60 s at most
  diskeyval ctl --data /var/lib/n1 quit             once the node has stopped
  diskeyval ctl --control /run/n1.sock status       a node that was started with --control

Exit codes:
  0  success
  1  no node answers, or it refused the command, which has no effect
", exit_codes!())
)]
pub(crate) struct CtlArgs {
    /// The directory of the node
    #[arg(long, value_name = "DIR", required_unless_present = "control", conflicts_with = "control")]
    pub(crate) data: Option<PathBuf>,

    /// The path of the control socket, for a node that was started with --control
    #[arg(long, value_name = "PATH")]
    pub(crate) control: Option<PathBuf>,

    /// The command for the node, see `diskeyval node --help`
    #[arg(value_name = "COMMAND", trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) command: Vec<OsString>,
}

/// Recover a single node after a majority is lost for good
///
/// Prints what the directory holds, and what is lost. With --accept-data-loss the node becomes the only member of a new
/// cluster with that data; start it with its usual options. The new cluster refuses the other nodes if they return with
/// their old data. Delete that, and add them again (`add`, `promote`).
///
/// A directory with corrupted files is recovered as far as it can be verified. The former files are quarantined, not
/// deleted. Stop the node first, or use `recover` at its prompt.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  diskeyval recover --data /var/lib/n1                        shows what would be kept and lost
  diskeyval recover --data /var/lib/n1 --accept-data-loss

Exit codes:
  0  success
  1  no data to recover, no need to, a node is running in the directory, or disk failure
  2  the directory cannot be opened
  4  nothing was changed, because --accept-data-loss is missing"
)]
pub(crate) struct RecoverArgs {
    /// The directory of the node, as given to `node --data`
    #[arg(long, value_name = "DIR")]
    pub(crate) data: PathBuf,

    /// Recover now. Writes that only the other nodes have are lost
    #[arg(long)]
    pub(crate) accept_data_loss: bool,
}

/// Create the directory of a node from a backup
///
/// The node becomes the only member of a new cluster that has all keys of the backup. Start it with its usual options, and add
/// others (`add`, `promote`). Revisions of the new cluster are greater than those of the old one, so they stay valid as fencing
/// tokens.
///
/// The time since the backup counts for keys that expire. Those whose time is over are left out.
///
/// `backup FILE` at the prompt of a node, or with `ctl`, writes a backup.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Example:
  diskeyval ctl --data /var/lib/n1 backup /backups/monday.dkv
  diskeyval restore --from /backups/monday.dkv --data /var/lib/new-n1 --id n1

Exit codes:
  0  success
  1  the directory is not empty, or disk failure
  2  the backup or the directory cannot be read, or part of the backup is damaged"
)]
pub(crate) struct RestoreArgs {
    /// The backup
    #[arg(long, value_name = "FILE")]
    pub(crate) from: PathBuf,

    /// The new directory of the node: missing or empty
    #[arg(long, value_name = "DIR")]
    pub(crate) data: PathBuf,

    /// The id of the node
    #[arg(long)]
    pub(crate) id: NodeId,

    /// The new cluster starts above this revision. Needed if programs have seen greater revisions than the backup has
    #[arg(long, value_name = "REVISION", default_value_t = 0)]
    pub(crate) above: u64,
}

/// Inspect the directory of a node
///
/// Reads the files, changes nothing and takes no lock. If a node is running in DIR, the output says so, and may be
/// slightly outdated.
#[derive(Debug, Subcommand)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Exit codes:
  0  a node can start with these files
  1  a node cannot start with them: the output names the first problem, with file and position
  2  the directory cannot be read, or the arguments are invalid"
)]
pub(crate) enum WalCommand {
    /// Print the content of the files as text, record by record
    Dump(WalArgs),
    /// Check to which node the files belong, and whether it can start with them
    Verify(WalArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct WalArgs {
    /// The directory of the node, as given to `node --data`
    #[arg(value_name = "DIR")]
    pub(crate) dir: PathBuf,
}

fn node_id(given: &str) -> Result<NodeId, ConfigError> {
    NodeId::new(given)
}

impl Command {
    /// The log level if none was given.
    pub(crate) fn log_level(&self) -> LogLevel {
        match self {
            // Its clients would report every replica that ends.
            #[cfg(unix)]
            Command::Demo(demo) if demo.discover => LogLevel::Error,
            // It starts and ends clusters all the time, which is worth no word.
            Command::Bench(_) => LogLevel::Error,
            _ => LogLevel::Warn,
        }
    }
}

impl Args {
    /// Takes the command line. Where help or the version is asked for, it is printed, and the process ends.
    pub(crate) fn read() -> Result<Args, Failure> {
        Args::try_parse().map_err(|error| match error.kind() {
            ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => {
                // Whoever closed stdout does not want to read it.
                let _ = error.print();
                process::exit(0)
            }
            ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                let _ = write!(io::stderr(), "{}", error.render());
                Failure::input("no command was given: `diskeyval --help` lists them")
            }
            _ => Failure::input(summary(&error.render().to_string())),
        })
    }
}

/// What clap says in several lines, in one: what is wrong and its tips, without the usage.
fn summary(rendered: &str) -> String {
    let said = rendered.strip_prefix("error: ").unwrap_or(rendered);
    let end = ["\n\nUsage:", "\n\nFor more information"].iter().filter_map(|mark| said.find(mark)).min();
    let said = said[..end.unwrap_or(said.len())].replace("\n\n", "; ");
    let strange = said.chars().find_map(describe_lookalike).map(|what| format!("; there is {what}"));
    let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
    format!("{said}{}; `--help` shows what can be given", strange.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_arguments_fit_each_other() {
        Args::command().debug_assert();
    }

    #[test]
    fn what_clap_says_becomes_one_line() {
        let said = |args: &[&str]| {
            let error = Args::try_parse_from(args).expect_err("wrong");
            summary(&error.render().to_string())
        };
        let unknown = said(&["diskeyval", "certs", "--dirr", "x", "n1"]);
        assert!(unknown.starts_with("unexpected argument '--dirr' found"), "{unknown}");
        assert!(unknown.contains("'--dir'") && !unknown.contains("Usage"), "{unknown}");
        let missing = said(&["diskeyval", "certs", "n1"]);
        assert!(missing.contains("--dir <DIR>") && !missing.contains('\n'), "{missing}");
        let pasted = said(&["diskeyval", "certs", "\u{2013}\u{2013}dir=x", "n1"]);
        assert!(pasted.contains("a dash that is no hyphen"), "{pasted}");
        let bad = said(&["diskeyval", "certs", "--dir", "x", "a b"]);
        assert!(bad.contains("\"a b\" is no node id"), "{bad}");
    }
}
