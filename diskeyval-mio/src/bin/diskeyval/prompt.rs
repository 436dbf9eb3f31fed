//! The prompt for a person. Its history is only kept in memory.

use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use diskeyval_host::command::request::Request;
use diskeyval_host::command::{Operate, update_line};
use diskeyval_mio::{Error, KeyRange, WatchEvent, Watcher};
use rustyline::error::ReadlineError;
use rustyline::{Config, DefaultEditor};

use crate::commands::{self, InProcess, Source};
use crate::session::Session;
use crate::terminal;

/// Creates the prompt. From now on, notices appear above it.
pub(crate) fn open() -> Result<DefaultEditor, ReadlineError> {
    terminal::remember();
    // Bracketed paste would stay active if a signal ends the process.
    let config = Config::builder().auto_add_history(true).bracketed_paste(false).build();
    let mut editor = DefaultEditor::with_config(config)?;
    // Some terminals do not support this. Then notices go to stderr.
    if let Ok(printer) = editor.create_external_printer() {
        terminal::print_by(printer)?;
    }
    Ok(editor)
}

/// Reads commands and prints the answers until the person ends the session. `node` may be a client.
pub(crate) fn serve(
    node: &impl Operate,
    begin_watch: impl Fn(KeyRange) -> Result<Watcher, Error>,
    mut editor: DefaultEditor,
    session: &Session,
) -> Result<(), ReadlineError> {
    let prompt = format!("{}> ", node.id());
    let mut out = io::stdout();
    writeln!(
        out,
        "`help` lists the commands, `quit` ends the {}.",
        if node.is_client() { "client" } else { "node" }
    )?;
    while !session.is_ending() {
        let line = match editor.readline(&prompt) {
            Ok(line) => line,
            Err(ReadlineError::Eof | ReadlineError::Interrupted) => return Ok(()),
            Err(ReadlineError::Signal(_)) => continue,
            Err(error) => return Err(error),
        };
        let _busy = session.busy();
        match Request::parse(line.as_bytes()) {
            Ok(Some(Request::Quit)) => return Ok(()),
            Ok(Some(Request::Watch { range })) => watch(begin_watch(range), &mut editor)?,
            _ => {
                if let Err(failure) = commands::run(&mut InProcess::new(node), line.as_bytes(), Source::Stdin)
                {
                    failure.report_line(None);
                }
            }
        }
    }
    Ok(())
}

/// Shows each update of a range until Enter is pressed.
fn watch(begun: Result<Watcher, Error>, editor: &mut DefaultEditor) -> Result<(), ReadlineError> {
    let mut watcher = match begun {
        Ok(watcher) => watcher,
        Err(error) => {
            terminal::notice(&format!("{error}\n"));
            return Ok(());
        }
    };
    let is_over = Arc::new(AtomicBool::new(false));
    let ends = is_over.clone();
    let shown = thread::Builder::new().name("watch".to_owned()).spawn(move || {
        while !ends.load(Ordering::Relaxed) && !watcher.is_over() {
            match watcher.next_timeout(Duration::from_millis(200)) {
                Some(WatchEvent::Update(update)) => terminal::notice(&format!("{}\n", update_line(&update))),
                Some(_) => terminal::notice("updates are missing here: read the keys again\n"),
                None => {}
            }
        }
        if let Some(error) = watcher.end() {
            terminal::notice(&format!("the watch has ended: {error}\n"));
        }
    })?;
    let entered = editor.readline("Enter ends the watch ");
    is_over.store(true, Ordering::Relaxed);
    // The thread handles its own errors.
    let _ = shown.join();
    match entered {
        Ok(_) | Err(ReadlineError::Eof | ReadlineError::Interrupted | ReadlineError::Signal(_)) => Ok(()),
        Err(error) => Err(error),
    }
}
