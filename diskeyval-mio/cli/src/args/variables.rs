//! Variables for the flags that configure no node, such as `DISKEYVAL_DATA` for `get --data`.
//! `config.rs` reads those that do.
//!
//! Only names of options are read. No option has the name of a variable that Kubernetes makes of a
//! service, or that `lock` sets.

use std::ffi::OsString;

use clap::parser::ValueSource;
use clap::{Arg, ArgAction, Command};
use diskeyval_host::options::{NodeOption, values, variables};

/// The subcommands whose options describe a node or the way to it. `demo --data` must not get the
/// directory of a real node.
const SUBCOMMANDS: [&str; 3] = ["node", "restore", "recover"];

/// Each time, somebody has to type these.
const NEVER: [&str; 4] = ["accept-data-loss", "from", "above", "lock-wait"];

/// The options that variables have given, each with its variable.
pub(super) struct Used(Vec<(String, String)>);

impl Used {
    /// Adds to an error which of the options in it come from variables.
    pub(super) fn explain(&self, error: String) -> String {
        let is_named = |option: &str| error.split([' ', '\'', '=']).any(|word| word == option);
        let named = self.0.iter().filter(|(option, _)| is_named(option));
        let sources: String =
            named.map(|(option, name)| format!("; {option} comes from {name}")).collect();
        error + &sources
    }
}

/// Adds the options from variables to a command line, unless it gives them, or others that exclude
/// them.
pub(super) fn add(
    command: &Command,
    mut words: Vec<OsString>,
    variable: impl Fn(&str) -> Option<OsString>,
) -> (Vec<OsString>, Used) {
    let used = Used(Vec::new());
    let mut command = command.clone().ignore_errors(true);
    command.build();
    let matches = command.clone().try_get_matches_from(&words).unwrap_or_default();
    let Some((name, given)) = matches.subcommand() else { return (words, used) };
    let (Some(subcommand), Some(place)) =
        (command.find_subcommand(name), words.iter().position(|word| word == name))
    else {
        return (words, used);
    };
    let is_wanted = |arg: &&Arg| {
        let is_of_node = NodeOption::all().any(|option| arg.get_long() == Some(option.name()));
        (arg.is_global_set() || SUBCOMMANDS.contains(&name)) && !(name == "node" && is_of_node)
    };
    let is_typed = |arg: &&Arg| {
        given.ids().any(|id| id == arg.get_id())
            && given.value_source(arg.get_id().as_str()) == Some(ValueSource::CommandLine)
    };
    let typed = Vec::from_iter(subcommand.get_arguments().filter(is_typed));
    let (added, used) =
        of_options(subcommand, subcommand.get_arguments().filter(is_wanted), &typed, variable);
    words.splice(place + 1..=place, added);
    (words, used)
}

/// Returns the words that variables give for these options of a command, unless a typed option is
/// the same, or excludes it.
pub(super) fn of_options<'c>(
    command: &Command,
    wanted: impl Iterator<Item = &'c Arg>,
    typed: &[&Arg],
    variable: impl Fn(&str) -> Option<OsString>,
) -> (Vec<OsString>, Used) {
    let (mut added, mut used) = (Vec::new(), Used(Vec::new()));
    let given = |name: &str| {
        variable(name).filter(|value| !value.as_encoded_bytes().trim_ascii().is_empty())
    };
    let excludes = |one: &Arg, other: &Arg| {
        !one.is_global_set() && command.get_arg_conflicts_with(one).contains(&other)
    };
    for arg in wanted {
        let Some(long) = arg.get_long().filter(|long| !NEVER.contains(long) && *long != "help")
        else {
            continue;
        };
        let name = variables::name_of(long);
        let Some(value) = given(&name) else { continue };
        // The environment of a node has both, and its control socket is then not in its directory.
        let is_replaced = long == "data"
            && command.get_arguments().any(|other| other.get_id() == "connect")
            && given("DISKEYVAL_CONTROL").is_some();
        let is_overridden =
            typed.iter().any(|other| *other == arg || excludes(other, arg) || excludes(arg, other));
        if !is_replaced && !is_overridden {
            added.extend(options(arg, long, value));
            used.0.push((format!("--{long}"), name));
        }
    }
    (added, used)
}

/// Returns the words that give an option this value.
fn options(arg: &Arg, long: &str, value: OsString) -> Vec<OsString> {
    let option =
        |value: OsString| [format!("--{long}=").into(), value].into_iter().collect::<OsString>();
    match (value.to_str(), arg.get_action()) {
        (Some(list), ArgAction::Append) => {
            values::items(list).map(|item| option(item.into())).collect()
        }
        (Some(text), _) => vec![option(text.trim().into())],
        (None, _) => vec![option(value)],
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::args::Args;

    fn with(variables: &str, line: &str) -> String {
        let variable = |name: &str| {
            variables
                .split(';')
                .find_map(|one| Some(one.strip_prefix(name)?.strip_prefix('=')?.into()))
        };
        let words = format!("diskeyval {line}").split(' ').map(OsString::from).collect();
        add(&Args::command(), words, variable).0[1..]
            .join(" ".as_ref())
            .to_string_lossy()
            .into_owned()
    }

    #[test]
    fn the_command_line_overrides_variables() {
        for (variables, line, expected) in [
            ("DISKEYVAL_DATA=d", "recover", "recover --data=d"),
            ("DISKEYVAL_DATA=d", "recover --data e", "recover --data e"),
            ("DISKEYVAL_DATA=d;DISKEYVAL_LOG=off", "demo", "demo --log=off"),
            ("DISKEYVAL_DATA= ;DISKEYVAL_LOG=off", "--log info node", "--log info node"),
            ("DISKEYVAL_ACCEPT_DATA_LOSS=true", "recover", "recover"),
        ] {
            assert_eq!(with(variables, line), expected, "{variables}");
        }
    }

    #[test]
    fn each_variable_is_known_to_nodes_and_set_by_nobody_else() {
        let mut command = Args::command();
        command.build();
        let options = SUBCOMMANDS
            .iter()
            .filter_map(|name| command.find_subcommand(name))
            .flat_map(Command::get_arguments);
        for long in options
            .filter_map(Arg::get_long)
            .filter(|long| !NEVER.contains(long) && *long != "help")
        {
            assert_eq!(
                variables::Variables::of([(variables::name_of(long), "1")]).warnings(),
                [""; 0]
            );
            assert!(
                !long.split('-').any(|word| ["port", "service", "lock"].contains(&word)),
                "--{long}"
            );
        }
    }
}
