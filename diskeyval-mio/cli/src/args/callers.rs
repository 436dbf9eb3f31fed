//! The arguments of a command for a running node: its verb, the way to the node, and the form of
//! the output.

use std::env;
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::parser::ValueSource;
use clap::{ArgMatches, Command, CommandFactory, FromArgMatches, Parser};
use diskeyval_host::options::{self, variables::name_of};
use diskeyval_mio::{Address, NodeId};

use super::{Output, variables, with_expanded_paths};
use crate::commands::reject;
use crate::exit::Failure;
use crate::terminal::{self, Style, for_shell};
use crate::verbs::{self, Action, Mistake, values};

const LOCAL: &str = "A node on this machine";
const REMOTE: &str = "A cluster on other machines";

const EXAMPLES: &str = "\
Without a command, there is a prompt, or each line of stdin is one. Each gets one line as its
answer, which begins with the outcome: ok, value, absent, mismatch, refused:, unknown: or error:.

Examples:
  diskeyval ctl --data data < commands.txt
  diskeyval client --connect app.internal --secret-file secret";

// The options that every verb takes. No field has the name of one of a verb.
#[derive(Clone, Debug, Parser)]
#[command(name = "diskeyval", max_term_width = 100)]
pub(crate) struct Options {
    /// The directory of the node [default: that of the only node in /data or /var/lib/diskeyval/*]
    #[arg(long, value_name = "DIR", conflicts_with_all = ["control", "connect"])]
    #[arg(help_heading = LOCAL)]
    pub(crate) data: Option<PathBuf>,

    /// The control socket, for a node that was started with --control
    #[arg(long, value_name = "PATH", conflicts_with = "connect", help_heading = LOCAL)]
    pub(crate) control: Option<PathBuf>,

    /// Addresses of nodes, separated by commas; the port is 8050 by default. One is enough
    #[arg(long, value_name = "HOST[:PORT]", value_delimiter = ',', value_parser = values::address)]
    #[arg(alias = "endpoints", help_heading = REMOTE)]
    pub(crate) connect: Vec<Address>,

    /// The member that has to answer [default: any]
    #[arg(long = "node", value_name = "ID", conflicts_with_all = ["data", "control"])]
    #[arg(help_heading = REMOTE)]
    pub(crate) member_id: Option<NodeId>,

    /// The file with the secret of the cluster, in place of certificates
    #[arg(long, value_name = "FILE", conflicts_with_all = ["certs", "cert", "key_file", "ca"])]
    #[arg(help_heading = REMOTE)]
    pub(crate) secret_file: Option<PathBuf>,

    /// The secret itself. Only its variable should give it: other users can read a command line
    #[arg(long, conflicts_with_all = ["secret_file", "certs", "cert", "key_file", "ca"])]
    #[arg(hide = true, help_heading = REMOTE)]
    pub(crate) secret: Option<String>,

    /// The directory with ca.pem, client-NAME.pem and client-NAME-key.pem
    #[arg(long, value_name = "DIR", conflicts_with_all = ["cert", "key_file", "ca"])]
    #[arg(help_heading = REMOTE)]
    pub(crate) certs: Option<PathBuf>,

    /// The name that --allow-client or --allow-admin has [default: with a secret, admin; with
    /// --certs, the only one there]
    #[arg(long = "name", value_name = "NAME", help_heading = REMOTE)]
    pub(crate) client_name: Option<String>,

    /// The certificate of the client, in place of --certs
    #[arg(long, value_name = "FILE", help_heading = REMOTE)]
    pub(crate) cert: Option<PathBuf>,

    /// Its private key
    #[arg(long = "key", value_name = "FILE", help_heading = REMOTE)]
    pub(crate) key_file: Option<PathBuf>,

    /// The certificate of the cluster's CA
    #[arg(long, value_name = "FILE", help_heading = REMOTE)]
    pub(crate) ca: Option<PathBuf>,

    /// A name for this process. The first write ends the session of the former one with this name
    /// and certificate
    #[arg(long, value_name = "NAME", help_heading = REMOTE)]
    pub(crate) instance: Option<String>,

    /// How long to wait for a sign of life of a node on this machine [default: 5s, and 60s for
    /// `init`], or for a read or write on another [default: 2s]
    #[arg(long, value_name = "TIME", value_parser = values::time, help_heading = "Time")]
    timeout: Option<Duration>,

    /// The same, with a plain number as milliseconds
    #[arg(long, value_name = "TIME", value_parser = options::values::time)]
    #[arg(conflicts_with = "timeout", hide = true, help_heading = "Time")]
    timeout_ms: Option<Duration>,

    /// Print JSON: one object, or one a line for a list
    #[arg(long = "json", help_heading = "Output")]
    prints_json: bool,

    #[command(flatten)]
    pub(crate) output: Output,
}

impl Options {
    pub(crate) fn timeout(&self) -> Option<Duration> {
        self.timeout.or(self.timeout_ms)
    }
}

/// The word before the verb.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Caller {
    /// There is none.
    Short,
    /// `ctl`, which reads the variables of a node on this machine.
    Ctl,
    /// `client`, which reads those of a cluster on others.
    Client,
}

/// What this process is asked to do.
pub(crate) struct Call {
    pub(crate) caller: Caller,
    pub(crate) options: Options,
    pub(crate) is_remote: bool,
    /// Without one, the commands come from stdin.
    pub(crate) action: Option<Action>,
    pub(crate) keeps_going: bool,
    pub(crate) program: Program,
}

/// The words by which a shell reaches the same node.
#[derive(Clone, Default)]
pub(crate) struct Program {
    /// Those that a verb follows.
    pub(crate) before_verb: String,
    /// Those that read commands from stdin.
    pub(crate) for_lines: String,
}

impl Program {
    fn new(caller: Caller, is_remote: bool) -> Program {
        let reader = match caller {
            Caller::Short if is_remote => Caller::Client,
            Caller::Short => Caller::Ctl,
            named => named,
        };
        let [before_verb, for_lines] =
            [caller, reader].map(|caller| format!("diskeyval{}", caller.word()));
        Program { before_verb, for_lines }
    }

    /// Returns the words for a shell on the machine of a node.
    pub(crate) fn at_node() -> Program {
        Program::new(Caller::Short, false)
    }

    pub(crate) fn with(&self, options: &str) -> Program {
        let [before_verb, for_lines] =
            [&self.before_verb, &self.for_lines].map(|words| format!("{words}{options}"));
        Program { before_verb, for_lines }
    }
}

/// Returns `ctl` or `client`, for the help and the completion.
pub(super) fn command_of(name: &'static str, about: &'static str) -> Command {
    let verbs = verbs::all().mut_subcommands(with_options);
    without_verb()
        .name(name)
        .about(about)
        .subcommands(verbs.get_subcommands().cloned())
        .after_help(EXAMPLES)
}

/// Adds the options that every verb takes.
pub(super) fn with_options(verb: Command) -> Command {
    let options = Options::command();
    with_expanded_paths(verb.args(options.get_arguments().map(|arg| arg.clone().global(false))))
}

fn without_verb() -> Command {
    let keep_going =
        clap::Arg::new("keep_going").long("keep-going").action(clap::ArgAction::SetTrue);
    let keep_going =
        keep_going.help("Run all lines of stdin, and not only up to the first failure");
    with_options(Command::new("diskeyval").max_term_width(100)).arg(keep_going)
}

/// Reads the arguments of this process. Returns `None` if they are no command for a running node.
pub(crate) fn read(mut words: Vec<OsString>) -> Option<Result<Call, Failure>> {
    // The script has the line ends of Windows.
    if let Some(last) = words.last_mut()
        && let Some(clean) = last.to_str().and_then(|last| last.strip_suffix('\r'))
    {
        *last = clean.into();
    }
    let (verbs, options) = (verbs::all(), Options::command());
    let places = {
        let all =
            options.get_arguments().chain(verbs.get_subcommands().flat_map(Command::get_arguments));
        let all = Vec::from_iter(all);
        let bytes = words.iter().map(|word| word.as_encoded_bytes());
        Vec::from_iter(verbs::positionals(bytes, &all).take(3))
    };
    let word =
        |nth: usize| places.get(nth).map(|place| words[*place].to_string_lossy().into_owned());
    let (caller, verb) = match (word(0).as_deref(), word(1).as_deref()) {
        (Some("ctl"), _) => (Caller::Ctl, places.get(1)),
        (Some("client"), _) => (Caller::Client, places.get(1)),
        // These work on files.
        (Some("backup"), Some("verify" | "export" | "help") | None) | (Some("recover"), _) => {
            return None;
        }
        (Some(name), _)
            if verbs.find_subcommand(name.to_ascii_lowercase()).is_some()
                || verbs::habits::hint(name).is_some() =>
        {
            (Caller::Short, places.first())
        }
        _ => return None,
    };
    // From here on, the verb is the first word.
    let verb = verb.map(|place| words.remove(*place));
    if caller != Caller::Short {
        words.remove(places[0]);
        terminal::set_style(Style::Lines);
    } else {
        terminal::set_style(Style::Data);
    }
    let mut parser = match verb.filter(|verb| {
        verb != "-h" || {
            words.push(verb.clone());
            false
        }
    }) {
        Some(verb) => Parsing::with_verb(verbs, verb, words),
        None => Parsing { command: help_for(caller).no_binary_name(true), words, has_verb: false },
    };
    Some(parser.call(caller))
}

fn help_for(caller: Caller) -> Command {
    let (name, about) = if caller == Caller::Client { super::CLIENT } else { super::CTL };
    command_of(name, about).bin_name(format!("diskeyval {name}"))
}

struct Parsing {
    command: Command,
    words: Vec<OsString>,
    has_verb: bool,
}

impl Parsing {
    fn with_verb(verbs: Command, verb: OsString, mut words: Vec<OsString>) -> Parsing {
        // Only the verb that is given gets the options, which saves the start a millisecond.
        let command = match verbs.find_subcommand(verb.to_ascii_lowercase()) {
            Some(found) => {
                words.insert(0, verb.to_ascii_lowercase());
                Command::new("diskeyval")
                    .bin_name("diskeyval")
                    .max_term_width(100)
                    .subcommand(with_options(found.clone()))
            }
            None => {
                words.insert(0, verb);
                verbs.mut_subcommands(with_options)
            }
        };
        Parsing { command: command.no_binary_name(true), words, has_verb: true }
    }

    fn parse(&mut self) -> Result<(Option<Action>, ArgMatches), Mistake> {
        if self.has_verb {
            let (action, given) = verbs::parse_verb(&mut self.command, &self.words)?;
            return Ok((Some(action), given));
        }
        match self.command.try_get_matches_from_mut(&self.words) {
            Ok(given) => Ok((None, given)),
            Err(help) if help.kind() == clap::error::ErrorKind::DisplayHelp => {
                Ok((Some(Action::Help(help.render().to_string())), ArgMatches::default()))
            }
            Err(error) => {
                Err(Mistake { why: super::summary(&error.render().to_string()), prints_data: true })
            }
        }
    }

    fn call(&mut self, caller: Caller) -> Result<Call, Failure> {
        let (action, given) = self.parse().map_err(reject)?;
        if let Some(Action::Help(text)) = action {
            crate::commands::print_data(text.as_bytes())?;
            return Err(Failure::of_command(0));
        }
        let options = without_verb();
        let typed = Vec::from_iter(options.get_arguments().filter(|arg| {
            let id = arg.get_id().as_str();
            given.try_contains_id(id).is_ok()
                && given.value_source(id) == Some(ValueSource::CommandLine)
        }));
        let way = typed.iter().filter(|arg| matches!(arg.get_help_heading(), Some(LOCAL | REMOTE)));
        let is_remote = match way.clone().map(|arg| arg.get_help_heading() == Some(REMOTE)).min() {
            Some(is_remote) => is_remote,
            None if action.as_ref().is_some_and(Action::asks_all) => {
                env::var_os(name_of("connect")).is_some()
            }
            None => is_remote_by_variables(caller)?,
        };
        let mut program = Program::new(caller, is_remote);
        for arg in way.filter(|arg| !["secret", "member_id"].contains(&arg.get_id().as_str())) {
            for value in given.get_raw(arg.get_id().as_str()).into_iter().flatten() {
                let (option, value) = (arg.get_long().unwrap_or_default(), value.to_string_lossy());
                program = program.with(&format!(" --{option} {}", for_shell(&value)));
            }
        }
        let wanted = options.get_arguments().filter(|arg| match arg.get_help_heading() {
            _ if ["member_id", "timeout", "prints_json", "keep_going"]
                .contains(&arg.get_id().as_str()) =>
            {
                false
            }
            Some(LOCAL) => !is_remote,
            Some(REMOTE) => is_remote,
            _ => true,
        });
        let (added, used) =
            variables::of_options(&options, wanted, &typed, |name| env::var_os(name));
        let first = usize::from(self.has_verb);
        let (mut action, given) = if added.is_empty() {
            (action, given)
        } else {
            self.words.splice(first..first, added);
            self.parse().map_err(|mistake| Failure::input(used.explain(mistake.why)))?
        };
        let options = Options::from_arg_matches(&given).map_err(Failure::input)?;
        if options.timeout() < Some(Duration::from_millis(10)) && options.timeout().is_some() {
            return Err(Failure::input("the timeout is too short: give at least 10ms"));
        }
        if let Some(Action::AwaitHealth { within: within @ Duration::MAX, .. }) = &mut action {
            *within = options.timeout.unwrap_or(*within);
        }
        if options.prints_json {
            terminal::set_style(Style::Json);
        }
        let keeps_going = !self.has_verb && given.get_flag("keep_going");
        Ok(Call { caller, options, is_remote, action, keeps_going, program })
    }
}

impl Caller {
    fn word(self) -> &'static str {
        match self {
            Caller::Short => "",
            Caller::Ctl => " ctl",
            Caller::Client => " client",
        }
    }
}

/// Chooses between this machine and others where no flag does.
fn is_remote_by_variables(caller: Caller) -> Result<bool, Failure> {
    if caller != Caller::Short {
        return Ok(caller == Caller::Client);
    }
    let [data, control, connect] = ["data", "control", "connect"].map(|option| {
        let name = name_of(option);
        match env::var_os(&name) {
            Some(value) if value.as_encoded_bytes().trim_ascii().is_empty() => {
                Err(Failure::input(format!("{name} is empty: give it a value, or unset it")))
            }
            value => Ok(value.map(|_| name)),
        }
    });
    match (data?.or(control?), connect?) {
        (Some(local), Some(remote)) => Err(Failure::input(format!(
            "{local} and {remote} may name different clusters: unset one, or choose by --data or \
             --connect"
        ))),
        (_, remote) => Ok(remote.is_some()),
    }
}
