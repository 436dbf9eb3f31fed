//! The flags of `node`. They are made of the table of options, which `Config::from_env` reads, too.

use std::path::PathBuf;

use clap::{Arg, ArgAction, ArgMatches, Command, FromArgMatches, value_parser};
use diskeyval_host::options::{Given, NodeOption, OPTIONS};

const AFTER_HELP: &str = "\
Each option has a variable: DISKEYVAL_DATA for --data. A SIZE is bytes or like 512Mi, a TIME is
milliseconds or like 10s.

The node prints `ready HOST:PORT` on stderr. It takes the commands of `diskeyval ctl --help` at a
prompt, or one a line on stdin. `quit`, SIGINT and SIGTERM stop it in order, a second Ctrl-C at
once. SIGHUP reloads secrets and certificates. `diskeyval --help` lists the exit codes.
The nodes of a new cluster wait until `diskeyval init` is run at one of them.

Examples:
  diskeyval node --discover app.internal:8050 --secret-file secret --data data
  diskeyval node --alone --data data
  diskeyval node --id n1 --listen host1:8050 --peer n2=host2:8050,n3=host3:8050 --certs certs \
                          --data n1";

pub struct NodeArgs {
    pub(crate) config: Option<PathBuf>,
    pub(crate) flags: Vec<Given>,
}

/// A flag may be a secret.
impl std::fmt::Debug for NodeArgs {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NodeArgs").finish_non_exhaustive()
    }
}

fn flag(option: &NodeOption) -> Arg {
    let flag = Arg::new(option.name())
        .long(option.name())
        .help(option.help)
        .conflicts_with_all(option.alternatives());
    match option.value() {
        None => flag
            .value_name("BOOL")
            .num_args(0..=1)
            .require_equals(true)
            .default_missing_value("true"),
        Some(value) if !option.is_list() => flag.value_name(value).hide(option.name() == "secret"),
        Some(value) if value.ends_with("HOST:PORT") => {
            flag.value_name(value).action(ArgAction::Append).num_args(1..).value_delimiter(',')
        }
        // A prefix may have commas.
        Some(value) => flag.value_name(value).action(ArgAction::Append),
    }
}

impl clap::Args for NodeArgs {
    fn augment_args(command: Command) -> Command {
        let flags = OPTIONS.iter().flat_map(|(group, options)| {
            options.iter().map(|option| flag(option).help_heading(*group))
        });
        let file = Arg::new("config")
            .long("config")
            .value_name("FILE")
            .value_parser(value_parser!(PathBuf));
        let file = file
            .help("A JSON file with the options of the library; flags and variables override it")
            .help_heading(OPTIONS[1].0);
        // It would have a group of its own, before that of discovery.
        let help = Arg::new("help")
            .short('h')
            .long("help")
            .action(ArgAction::Help)
            .help("Print help")
            .help_heading("Output");
        command
            .about("Run one node of a cluster")
            .after_help(AFTER_HELP)
            .args(flags)
            .args([file, help])
            .disable_help_flag(true)
    }

    fn augment_args_for_update(command: Command) -> Command {
        NodeArgs::augment_args(command)
    }
}

impl FromArgMatches for NodeArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<NodeArgs, clap::Error> {
        let flags = NodeOption::all().flat_map(|option| {
            let values = matches.get_many::<String>(option.name()).into_iter().flatten();
            values.map(move |value| Given { option, value: value.clone(), is_variable: false })
        });
        Ok(NodeArgs { config: matches.get_one("config").cloned(), flags: flags.collect() })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        NodeArgs::from_arg_matches(matches).map(|args| *self = args)
    }
}
