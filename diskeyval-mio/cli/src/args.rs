//! What can be given on the command line.

mod callers;
mod node;
mod variables;

use std::any::TypeId;

use std::env;
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process;

use clap::builder::{PathBufValueParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, ValueEnum};
use clap_complete::Shell;

use diskeyval_host::describe_lookalike;
use diskeyval_host::{LOCK_WAIT, MAX_LOCK_WAIT};
use diskeyval_mio::{ConfigError, NodeId};

use crate::bench::BenchArgs;
use crate::commands::print_data;
use crate::exit::Failure;
use crate::{log, paths, terminal};
pub(crate) use callers::{Call, Caller, Options, Program, read as read_call};
pub(crate) use node::NodeArgs;

/// A replicated key/value store: Raft over mutual TLS.
#[derive(Debug, Parser)]
#[command(name = "diskeyval", version, max_term_width = 100, after_help = AFTER_HELP)]
pub(crate) struct Args {
    #[command(flatten)]
    pub(crate) output: Output,

    #[command(subcommand)]
    pub(crate) command: Subcommand,
}

/// The options that all subcommands take.
#[derive(Clone, Debug, clap::Args)]
pub struct Output {
    /// The lowest level of log lines on stderr [default: warn; of node: info; of bench and dev:
    /// error]
    #[arg(long, value_name = "LEVEL", global = true, ignore_case = true, help_heading = "Output")]
    log: Option<LogLevel>,

    /// The form of the lines on stderr
    #[arg(
        long,
        value_name = "FORMAT",
        global = true,
        ignore_case = true,
        help_heading = "Output",
        default_value = "text"
    )]
    log_format: LogFormat,

    /// When to print tables for people in place of JSON; auto: at a terminal
    #[arg(
        long,
        value_name = "WHEN",
        global = true,
        ignore_case = true,
        help_heading = "Output",
        default_value = "auto"
    )]
    pretty: When,
}

impl Output {
    /// Sets up the log and the form of answers. `default` is the level if none was given.
    pub fn start(&self, default: LogLevel) {
        log::start(self.log.unwrap_or(default), self.log_format);
        terminal::set_pretty(self.pretty);
    }
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Subcommand {
    #[command(flatten)]
    Operation(Operation),
    Bench(BenchArgs),
    Demo(crate::demo::DemoArgs),
    /// A node of `demo`, which starts it
    #[command(hide = true)]
    DemoNode,
}

// The subcommands for operators. One variant a line, and what a command takes in a struct of its
// own.
#[derive(Debug, clap::Subcommand)]
pub enum Operation {
    Dev(crate::dev::DevArgs),
    Node(Box<NodeArgs>),

    Secret(crate::secret::SecretArgs),
    Certs(CertsArgs),
    #[command(subcommand)]
    Backup(BackupCommand),
    Restore(RestoreArgs),
    Recover(RecoverArgs),
    #[command(subcommand)]
    Wal(WalCommand),
    Timeline(crate::timeline::TimelineArgs),
    Replay(crate::replay::ReplayArgs),
    /// Print the completions for a shell: `source <(diskeyval completion bash)`
    Completion {
        shell: Shell,
    },
}

const CTL: (&str, &str) =
    ("ctl", "Send commands to a node on this machine, and print a line for each");
const CLIENT: (&str, &str) = ("client", "The same for a cluster on other machines");

const AFTER_HELP: &str = "\
Examples:
  Start three nodes on this machine, and learn what to type next:
    diskeyval dev
  Run a cluster whose leader fails again and again, and check that no write is lost:
    diskeyval demo
  Make a secret, and start each replica with the same line:
    diskeyval secret secret
    diskeyval node --discover app.internal:8050 --secret-file secret --data data
  Then start their cluster, once:
    diskeyval init --data data
  Use it, on its machine and from another:
    diskeyval set greeting hello --ttl 10m --data data
    diskeyval get greeting --connect app.internal --secret-file secret

Variables:
  DISKEYVAL_DATA stands for --data, and so on, for node, restore, recover, and the commands for a
  running node.
  DISKEYVAL_SECRET is the secret itself. A flag overrides a variable, and a variable --config.

Exit codes:
  0  success
  1  the command failed
  2  invalid options, names, configuration or certificates
  3  the node was removed from its cluster
  4  data would be lost, and `recover` or `import` needs an option that accepts that
  5  there is no such key, or a condition does not match
  6  unknown outcome: the command may take effect now or later
  7  the node has halted, and a restart does not help
  8  `health`: the cluster serves, and something is wrong
  A second Ctrl-C ends a command at once, with 130.

Errors are one line on stderr: `error: …`.";

/// The lowest level of log lines on stderr.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum LogLevel {
    Off,
    Error,
    Warn,
    Info,
    Debug,
    Trace,
}

/// The form of the lines on stderr.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    Text,
    Json,
}

/// When to print tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum When {
    Auto,
    Always,
    Never,
}

/// Create a CA, and certificates signed by it
///
/// DIR/ca.pem and DIR/ca-key.pem are the CA. If they exist they are used, so that a cluster can
/// grow. Each NODE gets DIR/NODE.pem and DIR/NODE-key.pem, each client DIR/client-NAME.pem and its
/// key. No file is overwritten, and only the owner can read the keys.
///
/// ca-key.pem can issue a certificate for any node: keep it away from the machines of the nodes. A
/// node needs ca.pem and its own two files.
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  diskeyval certs --dir certs n1 n2 n3
  diskeyval certs --dir certs n4                   add a node with the same CA
  diskeyval certs --dir certs --host 10.0.0.5 n5   a node that Redis clients reach there by TLS
  diskeyval certs --dir certs --client backup      a certificate for a client, not for a node")]
pub struct CertsArgs {
    /// The directory for the files, created if missing
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: PathBuf,

    /// The ids of the nodes: 1 to 63 of A-Z a-z 0-9 _ . -
    #[arg(
        value_name = "NODE",
        value_parser = node_id,
        required_unless_present_any = ["client", "secret_file"]
    )]
    pub(crate) nodes: Vec<NodeId>,

    /// The name of a client; can be given several times
    #[arg(long, value_name = "NAME")]
    pub(crate) client: Vec<String>,

    /// DNS names or IP addresses for the certificate of each NODE, which Redis clients verify;
    /// separated by commas
    #[arg(long, value_name = "HOST", value_delimiter = ',', requires = "nodes")]
    pub(crate) host: Vec<String>,

    /// Use the CA of the secret in this file, for clients that must not have the secret. Its key is
    /// not written
    #[arg(long, value_name = "FILE")]
    pub(crate) secret_file: Option<PathBuf>,
}

/// Recover a single node after a majority is lost for good
///
/// Prints what the directory holds, and what is lost. With --accept-data-loss the node becomes the
/// only member of a new cluster with that data; start it with its usual options. The new cluster
/// refuses the other nodes if they return with their old data. Start them with empty directories;
/// fixed members have to be added again (`add`, `promote`).
///
/// A directory with corrupted files is recovered as far as it can be verified. The former files are
/// quarantined, not deleted. If a node runs in the directory, that one recovers itself.
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  diskeyval recover --data /var/lib/n1                        shows what would be kept and lost
  diskeyval recover --data /var/lib/n1 --accept-data-loss

Exit codes:
  0  success
  1  no data to recover, no need to, or disk failure
  2  the directory cannot be opened
  4  nothing was changed, because --accept-data-loss is missing")]
pub struct RecoverArgs {
    /// The directory of the node, as given to `node --data`
    #[arg(long, value_name = "DIR")]
    pub(crate) data: PathBuf,

    /// Recover now. Writes that only the other nodes have are lost
    #[arg(long)]
    pub(crate) accept_data_loss: bool,
}

/// Create the directory of a node from a backup
///
/// The node becomes the only member of a new cluster that has all keys of the backup. With
/// discovery, empty replicas join it; fixed members have to be added (`add`, `promote`). To get
/// only some keys back, use `backup export`.
///
/// Revisions of the new cluster are greater than those of the old one, so they stay valid as
/// fencing tokens.
///
/// The time since the backup counts for keys that expire. Those whose time is over are left out.
///
/// `diskeyval backup FILE` writes a backup.
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Example:
  diskeyval backup /backups/monday.dkv --data /var/lib/n1
  diskeyval restore --from /backups/monday.dkv --data /var/lib/new-n1 --id n1

Exit codes:
  0  success
  1  the directory is not empty, or disk failure
  2  the backup or the directory cannot be read, or part of the backup is damaged")]
pub struct RestoreArgs {
    /// The backup; - is stdin
    #[arg(long, value_name = "FILE")]
    pub(crate) from: PathBuf,

    /// The new directory of the node: missing or empty
    #[arg(long, value_name = "DIR")]
    pub(crate) data: PathBuf,

    /// The id of the node
    #[arg(long)]
    pub(crate) id: NodeId,

    /// The name of the cluster, if its nodes are started with --cluster
    #[arg(long, value_name = "NAME", default_value = "diskeyval")]
    pub(crate) cluster: String,

    /// The new cluster starts above this revision. Its revisions follow from the time of day, so
    /// this is needed only if the clock is wrong
    #[arg(long, value_name = "REVISION", default_value_t = 0)]
    pub(crate) above: u64,

    /// The new cluster grants no lock for this long, since the former one may have promised it.
    /// Use the longest TTL of your locks, or 0 for a copy that no holder uses
    #[arg(long, value_name = "SECONDS", default_value_t = LOCK_WAIT.as_secs())]
    #[arg(value_parser = clap::value_parser!(u64).range(..=MAX_LOCK_WAIT.as_secs()))]
    pub(crate) lock_wait: u64,
}

/// Write all keys to a new FILE, or check or export such a backup
#[derive(Debug, clap::Subcommand)]
pub enum BackupCommand {
    /// Check that a backup is whole, in little memory. Exits with 1 if it is damaged, and 2 if it
    /// cannot be read
    Verify {
        /// The backup; - is stdin
        file: PathBuf,
    },
    /// Write the keys with a prefix as `export` does, without a node. Keys that have expired
    /// since are left out
    Export {
        /// The backup; - is stdin
        file: PathBuf,
        /// "" stands for all keys
        prefix: std::ffi::OsString,
        /// A new file; - is stdout
        #[arg(default_value = "-")]
        to: String,
    },
}

/// Inspect the directory of a node
///
/// Reads the files, changes nothing and takes no lock. If a node is running in DIR, the output says
/// so, and may be slightly outdated.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Exit codes:
  0  a node can start with these files
  1  a node cannot start with them: the output names the first problem, with file and position
  2  the directory cannot be read, or the arguments are invalid")]
pub enum WalCommand {
    /// Print the content of the files as text, record by record
    Dump(WalArgs),
    /// Check to which node the files belong, and whether it can start with them
    Verify(WalArgs),
}

#[derive(Debug, clap::Args)]
pub struct WalArgs {
    /// The directory of the node, as given to `node --data`
    #[arg(value_name = "DIR")]
    pub(crate) dir: PathBuf,
}

fn node_id(given: &str) -> Result<NodeId, ConfigError> {
    NodeId::new(given)
}

impl Operation {
    /// Returns the log level if none was given.
    pub fn log_level(&self) -> LogLevel {
        match self {
            // Each of its nodes would report every event.
            Operation::Dev(_) => LogLevel::Error,
            // New leaders and recoveries are of this level.
            Operation::Node(_) => LogLevel::Info,
            _ => LogLevel::Warn,
        }
    }
}

/// Takes the command line. Where help or the version is asked for, it is printed, and the process
/// ends.
pub fn read<A: Parser>() -> Result<A, Failure> {
    let mut command = with_expanded_paths(A::command());
    let (words, variables) =
        variables::add(&command, env::args_os().collect(), |name| env::var_os(name));
    // The verbs were read before, and take time to build. Only the help and hints need them.
    let backup = command.find_subcommand("backup");
    let is_subcommand = |word: &OsString| match word == "backup" {
        true => words.iter().any(|word| backup.and_then(|it| it.find_subcommand(word)).is_some()),
        false => command.find_subcommand(word).is_some(),
    };
    if !words.iter().any(is_subcommand) {
        command = with_verbs(command);
    }
    let parsed =
        command.try_get_matches_from(words).and_then(|matches| A::from_arg_matches(&matches));
    parsed.map_err(|error| match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => {
            // A closed stdout has no reader.
            let _ = error.print();
            process::exit(0)
        }
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            let _ = write!(io::stderr(), "{}", error.render());
            Failure::input("no command was given: `diskeyval --help` lists them")
        }

        _ => Failure::input(variables.explain(summary(&error.render().to_string()))),
    })
}

/// Adds the commands for a running node, as `callers.rs` reads them.
fn with_verbs(command: clap::Command) -> clap::Command {
    let verbs = crate::verbs::all();
    let prefixed = [CTL, CLIENT].map(|(name, about)| callers::command_of(name, about));
    let command = verbs.get_subcommands().fold(command, |command, verb| match verb.get_name() {
        "recover" => command,
        "backup" => command.mut_subcommand("backup", |offline| {
            let offline = offline.subcommand_required(false);
            callers::with_options(
                offline.subcommand_negates_reqs(true).args(verb.get_arguments().cloned()),
            )
        }),
        _ => command.subcommand(callers::with_options(verb.clone())),
    });
    let mut places = 0..;
    command
        .subcommands(prefixed)
        .mut_subcommands(|one| one.display_order(places.next().unwrap_or_default()))
}

/// Lets every option that is a path begin with `~`.
fn with_expanded_paths(command: clap::Command) -> clap::Command {
    let expanded = |arg: clap::Arg| match arg.get_value_parser().type_id()
        == TypeId::of::<PathBuf>()
    {
        true => arg.value_parser(PathBufValueParser::new().try_map(|path| paths::expand(&path))),
        false => arg,
    };
    command.mut_args(expanded).mut_subcommands(with_expanded_paths)
}

pub(crate) fn print_completion(shell: Shell) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut with_verbs(Args::command()), "diskeyval", &mut script);
    print_data(&script)
}

/// What clap says in several lines, in one: what is wrong and its tips, without the usage.
fn summary(rendered: &str) -> String {
    let said = rendered.trim_prefix("error: ");
    let end =
        ["\n\nUsage:", "\n\nFor more information"].iter().filter_map(|mark| said.find(mark)).min();
    let said = said[..end.unwrap_or(said.len())].replace("\n\n", "; ");
    let strange =
        said.chars().find_map(describe_lookalike).map(|what| format!("; there is {what}"));
    let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
    format!("{said}{}; `--help` shows what can be given", strange.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_fit_each_other() {
        with_verbs(Args::command()).debug_assert();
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
