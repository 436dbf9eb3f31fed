//! Carries out commands, wherever they come from and wherever their node is.

mod deletion;
mod document;
mod files;
mod import;
mod listing;
mod members;
mod output;
mod place;
mod pretty;
mod watch;
mod writes;

use diskeyval_host::command::{Command, Reply, Undoing, as_text};

use crate::exit::Failure;
use crate::terminal::Style;
use crate::verbs::Action;
use crate::{redirect, terminal};
pub(crate) use files::{is_stdout, save_stream, unreadable};
pub(crate) use output::{print, print_data, print_part, reject};
pub(crate) use place::{Place, Target};
pub(crate) use watch::Watch;

/// A client may have moved to another node than the user means.
pub(crate) const SHUTDOWN_NEEDS_NODE: &str =
    "from another machine, `shutdown` has to name the node that it stops: add --node ID";

/// Where a command comes from.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Source {
    Arguments,
    /// The command cannot read a file from there, too.
    Stdin,
    /// The same, and a person types the commands.
    Prompt,
}

impl Action {
    /// Returns `true` if stdout gets a file that a program will read as a whole.
    pub(crate) fn prints_a_file(&self) -> bool {
        match self {
            Action::Save { command: Command::Keys { .. }, .. } => false,
            Action::Save { file, .. } => is_stdout(file),
            Action::GetRaw { .. } => true,
            Action::Ask(Command::Get { .. }) => terminal::style() == terminal::Style::Data,
            _ => false,
        }
    }

    /// Returns `true` if stdout can get keys or values of the store.
    pub(crate) fn shows_data(&self) -> bool {
        use Command::*;
        match self {
            Action::Save { file, .. } => is_stdout(file),
            Action::Import { is_dry_run, .. } => *is_dry_run,
            Action::GetRaw { .. } | Action::List(_) | Action::Watch { .. } => true,
            Action::Ask(command) | Action::AskAll(command) => matches!(
                command,
                Get { .. }
                    | Add { .. }
                    | Batch(_)
                    | History { .. }
                    | Locks
                    | Changes { .. }
                    | Undo(_)
                    | State
                    | Queue { .. }
                    | Usage { .. }
                    | Clients
                    | Largest
                    | Slow
            ),
            _ => false,
        }
    }

    pub(crate) fn asks_all(&self) -> bool {
        matches!(self, Action::AskAll(_) | Action::AwaitHealth { is_of_all: true, .. })
    }

    /// Returns the same with `--dry-run`, if it can have that flag and lacks it.
    pub(crate) fn as_dry_run(&self) -> Option<Action> {
        let mut action = self.clone();
        match &mut action {
            Action::Ask(
                Command::DeletePrefix { is_dry_run, .. }
                | Command::Undo(Undoing { is_dry_run, .. }),
            )
            | Action::Import { between: Some(_), is_dry_run, .. }
                if !*is_dry_run =>
            {
                *is_dry_run = true
            }
            _ => return None,
        }
        Some(action)
    }
}

/// Carries out a command on a connection of its own, and prints its answer.
pub(crate) fn run_at(place: &Place, action: &Action, source: Source) -> Result<(), Failure> {
    match action {
        // The node may not run yet.
        Action::AwaitHealth { within, is_of_all } => {
            members::await_health(place, *within, *is_of_all)
        }
        Action::Help(text) => print_data(text.as_bytes()),
        _ => run(&mut *place.open()?, action, source),
    }
}

/// Carries out a command, and prints its answer.
pub(crate) fn run(target: &mut dyn Target, action: &Action, source: Source) -> Result<(), Failure> {
    if action.shows_data() {
        redirect::before_data();
    }
    let refuse = |why: &str| Err(reject(why.to_owned().into()));
    match action {
        Action::Ask(Command::Shutdown) if target.place().may_move() => refuse(SHUTDOWN_NEEDS_NODE),
        Action::Ask(Command::Get { key, is_local: false })
            if terminal::style() == terminal::Style::Json =>
        {
            listing::one(target, key)
        }
        Action::Ask(command @ Command::DeletePrefix { .. }) => {
            deletion::run(target, command, source)
        }
        Action::Ask(Command::Cas { key, old, new })
            if [new].into_iter().chain(old).any(|value| as_text(value).is_none()) =>
        {
            writes::cas_by_batch(target, key, old, new)
        }
        Action::Ask(command) => document::ask(target, command),
        Action::AskAll(command) => members::ask_all(target.place(), command),
        Action::AwaitHealth { .. } => run_at(target.place(), action, source),
        Action::GetRaw { key } => {
            output::raw(target.ask(&Command::Get { key: key.clone(), is_local: false })?)
        }
        Action::Write { key, value, expiry, expect } => {
            writes::set(target, key, value, (*expiry, expect.clone()), source)
        }
        Action::Delete { keys, if_revision } => writes::delete(target, keys, *if_revision),
        Action::List(listing) => listing::all(target, listing),
        Action::Watch { prefix, after } if source == Source::Arguments => {
            let mut watch = Watch::of(prefix, *after);
            loop {
                print_part(watch.next_lines(target, watch::WAIT)?.as_bytes())?;
            }
        }
        Action::Watch { .. } => {
            refuse("`watch` works as an argument, and at a terminal: use `changes`")
        }
        Action::Save { command, file } => files::save_answer(target, command, file),
        Action::Import { file, flags, between, is_dry_run } => {
            let between =
                between.map(|(after, until)| import::Between::new(after, until, *is_dry_run));
            match import::run(target, file, *flags, between.transpose()?, source)? {
                // A dry run has printed its list, and the length is no further line of that.
                Ok(Reply::Count(_)) if terminal::style() == Style::Data => Ok(()),
                answer => output::conclude(answer, true),
            }
        }
        Action::InitFrom { file, lock_wait } => {
            let mut backup = files::open(file, source)?.into_reader();
            output::conclude(target.init_from(&mut backup, file, *lock_wait)?, true)
        }
        Action::Run(_) => refuse(
            "a lock lasts for as long as a program runs, so a line cannot take one: run \
             `diskeyval lock NAME [WAIT] PROGRAM...`",
        ),
        // A program expects one line for each of its own.
        Action::Help(text) => {
            let words = Vec::from_iter(text.split_whitespace());
            print_data(format!("{}\n", words.join(" ")).as_bytes())
        }
        // Sessions end before this. As an argument, it would let a script believe that the node has
        // stopped.
        Action::Quit => {
            refuse("`quit` only ends a prompt or a file of commands: `shutdown` stops the node")
        }
    }
}
