//! The prompt for a person. Its history is only kept in memory.

mod completion;

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use diskeyval_host::command::Command;
use rustyline::error::ReadlineError;
use rustyline::history::DefaultHistory;
use rustyline::{CompletionType, Config};

use crate::commands::{self, Place, Source, Watch};
use crate::exit::Failure;
use crate::session::Session;
use crate::verbs::{Action, Grammar, Quoting};
use crate::{notices, redirect, terminal};
use completion::Verbs;

type Editor = rustyline::Editor<Verbs, DefaultHistory>;

/// Whose prompt it is.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Owner {
    Node,
    /// `ctl` or `client`.
    Caller,
}

/// Creates the prompt. From now on, notices appear above it.
fn open(grammar: &Grammar) -> Result<Editor, ReadlineError> {
    terminal::remember();
    // Bracketed paste would stay active if a signal ends the process.
    let config = Config::builder().auto_add_history(false).bracketed_paste(false);
    let mut editor = Editor::with_config(config.completion_type(CompletionType::List).build())?;
    editor.set_helper(Some(Verbs(grammar.verbs().clone())));
    // Some terminals do not support this. Then notices go to stderr.
    if let Ok(printer) = editor.create_external_printer() {
        notices::print_by(printer)?;
    }
    Ok(editor)
}

/// Works like [`serve`], for a process that has nothing else to do.
pub(crate) fn talk(owner: Owner, name: &str, place: &Place) -> Result<(), Failure> {
    serve(owner, name, place, &Session::new(mpsc::channel().0)).map_err(Failure::failed)
}

/// Reads commands and prints the answers until the person ends the session. Each command has a
/// connection of its own, so the prompt of `ctl` outlasts a restart of its node.
pub(crate) fn serve(
    owner: Owner,
    name: &str,
    place: &Place,
    session: &Session,
) -> Result<(), ReadlineError> {
    let mut grammar = Grammar::new();
    let mut editor = open(&grammar)?;
    let quit = match owner {
        Owner::Node => "ends the node",
        Owner::Caller => "leaves this prompt, and `shutdown` stops the node",
    };
    writeln!(io::stdout(), "`help` lists the commands, `quit` {quit}.")?;
    while !session.is_ending() {
        let line = match editor.readline(&format!("{name}> ")) {
            Ok(line) if line.trim() == "exit" && owner != Owner::Node => return Ok(()),
            Ok(line) => line,
            Err(ReadlineError::Eof | ReadlineError::Interrupted) => return Ok(()),
            Err(ReadlineError::Signal(_)) => continue,
            Err(error) => return Err(error),
        };
        editor.add_history_entry(&line)?;
        let _busy = session.busy();
        let done =
            match grammar.read_line(line.as_bytes(), Quoting::OfPrompt).map_err(commands::reject) {
                Ok(Some(Action::Quit)) => return Ok(()),
                Ok(Some(Action::Ask(Command::Shutdown))) if owner == Owner::Node => return Ok(()),
                Ok(Some(Action::Watch { prefix, after })) => {
                    watch(Watch::of(&prefix, after), place, &mut editor)
                }
                Ok(Some(action)) => run(&action, place, &mut editor),
                other => other.map(drop),
            };
        if let Err(failure) = done {
            // The prompt goes on after a failure.
            _ = failure.report();
        }
    }
    Ok(())
}

/// Asks before a write that concerns many keys.
fn run(action: &Action, place: &Place, editor: &mut Editor) -> Result<(), Failure> {
    if let Some(dry_run) = action.as_dry_run() {
        commands::run_at(place, &dry_run, Source::Prompt)?;
        let question = match action {
            Action::Ask(Command::DeletePrefix { .. }) => "Delete so many keys?",
            _ => "Go on?",
        };
        let reply = editor.readline(&format!("{question} [y/N] ")).unwrap_or_default();
        if !matches!(&reply.trim().to_lowercase()[..], "y" | "yes") {
            return commands::print_data(b"nothing was changed\n");
        }
    }
    commands::run_at(place, action, Source::Prompt)
}

/// Shows each update until Enter is pressed.
fn watch(mut watch: Watch, place: &Place, editor: &mut Editor) -> Result<(), Failure> {
    redirect::before_data();
    let show = |lines: String| lines.lines().for_each(|line| notices::print(&format!("{line}\n")));
    show(watch.next_lines(&mut *place.open()?, Duration::ZERO)?);
    let is_over = AtomicBool::new(false);
    let mut follow = || {
        let mut target = place.open()?;
        while !is_over.load(Ordering::Relaxed) {
            show(watch.next_lines(&mut *target, Duration::from_secs(1))?);
        }
        Ok::<(), Failure>(())
    };
    thread::scope(|threads| {
        let follower = thread::Builder::new().name("watch".into());
        follower
            .spawn_scoped(threads, || follow().map_err(|failure| failure.report()))
            .map_err(Failure::failed)?;
        // Ctrl-C ends only the watch, and a broken terminal shows at the next prompt.
        let _ = editor.readline("Enter ends the watch ");
        is_over.store(true, Ordering::Relaxed);
        Ok(())
    })
}
