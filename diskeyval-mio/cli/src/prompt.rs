//! The prompt for a person. Its history is only kept in memory.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread;

use diskeyval_host::command::{Call, Command};
use rustyline::error::ReadlineError;
use rustyline::{Config, DefaultEditor};

use crate::commands::{self, Source, Target, Watch};
use crate::exit::Failure;
use crate::notices;
use crate::session::Session;
use crate::terminal;

/// Whose prompt it is.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Owner {
    Node,
    Client,
    Ctl,
}

/// Creates the prompt. From now on, notices appear above it.
fn open() -> Result<DefaultEditor, ReadlineError> {
    terminal::remember();
    // Bracketed paste would stay active if a signal ends the process.
    let config = Config::builder().auto_add_history(false).bracketed_paste(false).build();
    let mut editor = DefaultEditor::with_config(config)?;
    // Some terminals do not support this. Then notices go to stderr.
    if let Ok(printer) = editor.create_external_printer() {
        notices::print_by(printer)?;
    }
    Ok(editor)
}

/// Works like [`serve`], for a process that has nothing else to do.
pub(crate) fn talk<T: Target>(
    owner: Owner,
    name: &str,
    connect: impl Fn() -> Result<T, Failure> + Sync,
) -> Result<(), Failure> {
    let served = serve(owner, name, connect, &Session::new(mpsc::channel().0));
    served.map_err(Failure::failed)
}

/// Reads commands and prints the answers until the person ends the session. Each command has a
/// connection of its own, so the prompt of `ctl` outlasts a restart of its node.
pub(crate) fn serve<T: Target>(
    owner: Owner,
    name: &str,
    connect: impl Fn() -> Result<T, Failure> + Sync,
    session: &Session,
) -> Result<(), ReadlineError> {
    let mut editor = open()?;
    let quit = match owner {
        Owner::Node => "ends the node",
        Owner::Client => "ends the client",
        Owner::Ctl => "leaves this prompt, and `shutdown` stops the node",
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
        let done = match Call::parse(line.as_bytes()).map_err(commands::reject) {
            Ok(Some(call)) => match call.for_node {
                Some(Command::Shutdown)
                    if owner == Owner::Node || call.given.row.name() == "quit" =>
                {
                    return Ok(());
                }
                Some(Command::Watch { .. }) => watch(Watch::of(&call), &connect, &mut editor),
                _ => commands::help(&call, owner == Owner::Client)
                    .unwrap_or_else(|| run(call, &connect, &mut editor)),
            },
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
fn run<T: Target>(
    call: Call,
    connect: &impl Fn() -> Result<T, Failure>,
    editor: &mut DefaultEditor,
) -> Result<(), Failure> {
    let dry_run = call.as_dry_run();
    dry_run
        .iter()
        .try_for_each(|dry_run| commands::run(&mut connect()?, dry_run, Source::Prompt))?;
    if dry_run.is_some() {
        let question = if call.given.row.form.starts_with("delete --prefix") {
            "Delete so many keys?"
        } else {
            "Go on?"
        };
        let reply = editor.readline(&format!("{question} [y/N] ")).unwrap_or_default();
        if !matches!(&reply.trim().to_lowercase()[..], "y" | "yes") {
            return commands::print_data(b"nothing was changed\n");
        }
    }
    commands::run(&mut connect()?, &call, Source::Prompt)
}

/// Shows each update until Enter is pressed.
fn watch<T: Target>(
    mut watch: Watch,
    connect: &(impl Fn() -> Result<T, Failure> + Sync),
    editor: &mut DefaultEditor,
) -> Result<(), Failure> {
    let show = |lines: String| lines.lines().for_each(|line| notices::print(&format!("{line}\n")));
    show(watch.next_lines(&mut connect()?, 0)?);
    let is_over = AtomicBool::new(false);
    let mut follow = || {
        let mut target = connect()?;
        while !is_over.load(Ordering::Relaxed) {
            show(watch.next_lines(&mut target, 1)?);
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
