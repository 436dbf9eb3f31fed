//! The options of `client` and `ctl`.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use diskeyval_host::command::list_commands;
use diskeyval_host::options::values::time;
use diskeyval_mio::Address;

/// The exit codes of commands that a node answers, from 2 on.
const EXIT_CODES: &str = "  2  invalid command or option
  4  `import` would lose data, and needs an option that accepts that
  5  `get` or `expire` found no such key, or `cas` or a check of `batch` another value
  6  unknown outcome: the command may take effect now or later
  8  `health`: the cluster serves, and something is wrong

Exit codes of `lock K SECONDS COMMAND...` are that of COMMAND (128 + N after a signal N), or:
  123  the lock was lost while COMMAND ran
  124  the lock was not free in time
  125  the lock could not be requested
  126, 127  COMMAND cannot be run, or was not found";

fn patience(text: &str) -> Result<Duration, &'static str> {
    Some(time(text)?).filter(|time| time.as_millis() >= 10).ok_or("give at least 10ms")
}

/// Use a cluster from outside
#[derive(Debug, clap::Args)]
#[command(
    after_help = format!("\
{}
`COMMAND --help` explains one. The nodes have to allow this client: `--allow-client NAME`.

Examples:
  diskeyval client --connect app.internal:8050 --secret-file secret get greeting
  diskeyval client ... lock reports 60 ./reports.sh     waits up to 60 s, and runs it with the lock

Exit codes:
  0  success
  1  no node has answered, or the command was refused and has no effect
{EXIT_CODES}", list_commands(true))
)]
pub struct ClientArgs {
    /// Addresses of nodes, separated by commas. One is enough, since it knows the others
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',')]
    pub(crate) connect: Vec<Address>,

    /// The file with the secret of the cluster, in place of certificates
    #[arg(long, value_name = "FILE", conflicts_with_all = ["certs", "cert", "key", "ca"])]
    pub(crate) secret_file: Option<PathBuf>,

    /// The secret itself. Only its variable should give it: other users can read a command line
    #[arg(long, hide = true, conflicts_with_all = ["secret_file", "certs", "cert", "key", "ca"])]
    pub(crate) secret: Option<String>,

    /// The directory with ca.pem, client-NAME.pem and client-NAME-key.pem, in place of --cert,
    /// --key and --ca
    #[arg(long, value_name = "DIR", conflicts_with_all = ["cert", "key", "ca"])]
    pub(crate) certs: Option<PathBuf>,

    /// The name of the client, as --allow-client has it [default: with a secret, admin; with
    /// --certs, the only one there]
    #[arg(long, value_name = "NAME")]
    pub(crate) name: Option<String>,

    /// The certificate of the client
    #[arg(long, value_name = "FILE")]
    pub(crate) cert: Option<PathBuf>,

    /// Its private key
    #[arg(long, value_name = "FILE")]
    pub(crate) key: Option<PathBuf>,

    /// The certificate of the cluster's CA
    #[arg(long, value_name = "FILE")]
    pub(crate) ca: Option<PathBuf>,

    /// The timeout of reads and writes [default: 2s]
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub(crate) timeout_ms: Option<Duration>,

    /// A name for this process. The first write ends the session of the former one with this name
    /// and certificate
    #[arg(long, value_name = "NAME")]
    pub(crate) instance: Option<String>,

    /// The command. Without one, there is a prompt, or each line of stdin is one
    #[arg(value_name = "COMMAND", trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) command: Vec<OsString>,
}

/// Send a command to a running node
#[derive(Debug, clap::Args)]
#[command(
    after_help = format!("\
{}
`COMMAND --help` explains one. Only the user that runs the node can send commands. Files are read
and written here, not where the node runs.

Examples:
  diskeyval ctl --data data status
  diskeyval ctl --data data set 'a key' 'a value'
  diskeyval ctl --data data get -- --key                     a key that looks like an option
  diskeyval ctl --data data lock reports 60 ./reports.sh     waits up to 60 s, runs it with the lock

Exit codes:
  0  success
  1  no node answers, or it refused the command, which has no effect
{EXIT_CODES}", list_commands(false))
)]
pub struct CtlArgs {
    /// The directory of the node
    #[arg(long, value_name = "DIR", conflicts_with = "control")]
    pub(crate) data: Option<PathBuf>,

    /// The path of the control socket, for a node that was started with --control
    #[arg(long, value_name = "PATH")]
    pub(crate) control: Option<PathBuf>,

    /// Give up after so long without a sign of life from the node. A command that the node works on
    /// may take longer, except `init` [default: 5s, and 60s for `init`]
    #[arg(long, value_name = "TIME", value_parser = patience)]
    pub(crate) timeout_ms: Option<Duration>,

    /// The command. Without one, there is a prompt, or each line of stdin is one
    #[arg(value_name = "COMMAND", trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) command: Vec<OsString>,
}
