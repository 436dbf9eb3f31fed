//! The options of `client` and `ctl`.

use std::ffi::OsString;
use std::path::PathBuf;

use diskeyval_mio::Address;

use crate::commands::list;

/// The exit codes of commands that a node answers, from 2 on.
const EXIT_CODES: &str = "  2  invalid command or option
  5  `get` found no such key, or `cas` another value
  6  unknown outcome: the command may take effect now or later
  8  `health`: the cluster serves, and something is wrong

Exit codes of `lock K SECONDS COMMAND...` are that of COMMAND (128 + N after a signal N), or:
  123  the lock was lost while COMMAND ran
  124  the lock was not free in time
  125  the lock could not be requested
  126, 127  COMMAND cannot be run, or was not found";

/// Use a cluster from outside
///
/// Connects to one of the nodes, and goes on with another one if that fails. Runs COMMAND, prints its answer, and ends. Without
/// COMMAND, commands are read from the terminal, or one a line from stdin. A client has the commands about keys and locks, except
/// `ttl` and `backup`, and `status`, `members` and `health`.
///
/// `diskeyval certs --client NAME` makes the certificate. The nodes have to allow the client: `--allow-client NAME`.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = format!("\
Commands for a node:
{}
Examples:
  diskeyval certs --dir certs --client web
  diskeyval client --connect 10.0.0.1:8050,10.0.0.2:8050 --certs certs get greeting
  diskeyval client ... lock reports 60 ./reports.sh      runs it once no other process does, for which it waits 60 s at most

Exit codes:
  0  success
  1  no node has answered, or the command was refused and has no effect
{EXIT_CODES}", list())
)]
pub(crate) struct ClientArgs {
    /// Addresses of nodes, separated by commas. One is enough, since it knows the others
    #[arg(long, value_name = "HOST:PORT", required = true, value_delimiter = ',')]
    pub(crate) connect: Vec<Address>,

    /// The file with the secret of the cluster, in place of certificates
    #[arg(long, value_name = "FILE", conflicts_with_all = ["certs", "cert", "key", "ca"])]
    pub(crate) secret_file: Option<PathBuf>,

    /// The secret itself. Only its variable should give it: other users can read a command line
    #[arg(long, hide = true, conflicts_with_all = ["secret_file", "certs", "cert", "key", "ca"])]
    pub(crate) secret: Option<String>,

    /// The directory with ca.pem, client-NAME.pem and client-NAME-key.pem, in place of --cert, --key and --ca
    #[arg(long, value_name = "DIR", conflicts_with_all = ["cert", "key", "ca"])]
    pub(crate) certs: Option<PathBuf>,

    /// The name of the client, as --allow-client has it [default: with a secret, admin; with --certs, the only one there]
    #[arg(long, value_name = "NAME", conflicts_with = "cert")]
    pub(crate) name: Option<String>,

    /// The certificate of the client
    #[arg(long, value_name = "FILE", required_unless_present_any = ["secret_file", "secret", "certs"])]
    pub(crate) cert: Option<PathBuf>,

    /// Its private key
    #[arg(long, value_name = "FILE", required_unless_present_any = ["secret_file", "secret", "certs"])]
    pub(crate) key: Option<PathBuf>,

    /// The certificate of the cluster's CA
    #[arg(long, value_name = "FILE", required_unless_present_any = ["secret_file", "secret", "certs"])]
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
/// Sends the command through the control socket of the node, and prints the answer: a table at a terminal, else one
/// line. Only the user that runs the node can do so.
///
/// Each argument is a word of the command, and a key may hold spaces. Without COMMAND, commands are read from stdin, one a line.
/// Files are read and written here, not where the node runs.
#[cfg(unix)]
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = format!("\
Commands for a node:
{}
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
{EXIT_CODES}", list())
)]
pub(crate) struct CtlArgs {
    /// The directory of the node
    #[arg(long, value_name = "DIR", required_unless_present = "control", conflicts_with = "control")]
    pub(crate) data: Option<PathBuf>,

    /// The path of the control socket, for a node that was started with --control
    #[arg(long, value_name = "PATH")]
    pub(crate) control: Option<PathBuf>,

    /// Give up after so many milliseconds without a sign of life from the node. A command that the node works on may take longer
    #[arg(long, value_name = "MS", default_value_t = 5000, value_parser = clap::value_parser!(u64).range(10..))]
    pub(crate) timeout_ms: u64,

    /// The command for the node
    #[arg(value_name = "COMMAND", trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) command: Vec<OsString>,
}
