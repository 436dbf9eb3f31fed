//! Carries out commands for `ctl`, `client` and the prompt, and prints their answers.

mod answer;
mod files;
mod import;
mod in_process;
mod pretty;
mod words;

use std::io::{self, BufReader, IsTerminal, Write};

use diskeyval_host::command::line::{Line, read_line};
use diskeyval_host::command::{CallerCommand, Command, Piece, all_commands};

use crate::exit::{Answered, Failure};
use crate::{lines, terminal};
pub(crate) use answer::Answer;
#[cfg(unix)]
pub(crate) use files::quoted;
pub(crate) use in_process::InProcess;
pub(crate) use words::line_of;

/// The longest accepted line. No node accepts a longer one, whatever its limits are.
const LONGEST: usize = 64 << 20;

/// A node or client that answers commands: in this process, or at a control socket.
pub(crate) trait Target {
    /// Writes the answer to a command, with its line feed.
    fn request_into(&mut self, command: &[u8], answer: &mut Answer) -> Result<(), Failure>;

    /// Returns the whole answer to a command.
    fn request(&mut self, command: &[u8]) -> Result<Vec<u8>, Failure> {
        let mut answer = Answer::whole();
        self.request_into(command, &mut answer).map(|()| answer.kept)
    }

    /// Begins a command whose answer comes in pieces, and returns the first.
    fn begin(&mut self, command: &CallerCommand) -> Result<Piece, Failure>;

    /// Returns the piece after a chunk.
    fn next_piece(&mut self) -> Result<Piece, Failure>;

    /// Returns `true` if no further command can be answered.
    fn is_lost(&self) -> bool {
        false
    }
}

/// Where a command comes from.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Source {
    Arguments,
    /// The command cannot read a file from there, too.
    Stdin,
}

/// Carries out a command, and prints its answer.
pub(crate) fn run(target: &mut impl Target, line: &[u8], source: Source) -> Result<(), Failure> {
    // The output of these may be taken for data, so their errors go to stderr.
    if let Some(command) = CallerCommand::parse(line).map_err(Failure::input)? {
        return files::run(target, &command, source);
    }
    if Command::parse(line) == Ok(None) {
        return Ok(());
    }
    let mut answer = Answer::printed_if_long();
    target.request_into(line, &mut answer)?;
    if !answer.is_printed {
        let text = terminal::is_pretty().then(|| pretty::render(line, &answer.kept)).flatten();
        print(text.as_ref().map_or(&answer.kept, |text| text.as_bytes()));
    }
    outcome(&answer.kept)
}

/// Carries out all commands on stdin. The first one that fails determines the exit code.
pub(crate) fn run_stdin(target: &mut impl Target) -> Result<(), Failure> {
    if terminal::is_stdin_a_null_device() {
        return Err(Failure::input(
            "there is no command: give one as arguments, or on stdin; `--help` lists them",
        ));
    }
    let mut input = lines::decoded(BufReader::new(io::stdin())).map_err(Failure::failed)?;
    let mut first_failure = None;
    for number in 1_u64.. {
        let done = match read_line(&mut input, LONGEST).map_err(Failure::failed)? {
            Line::End => break,
            Line::TooLong => Err(Failure::input(format!("the line is longer than {LONGEST} bytes"))),
            Line::Whole(line) => run(target, &line, Source::Stdin),
        };
        if let Err(failure) = done {
            first_failure.get_or_insert(failure.report_line((!io::stdin().is_terminal()).then_some(number)));
        }
        if target.is_lost() {
            break;
        }
    }
    first_failure.map_or(Ok(()), Err)
}

pub(crate) fn print(answer: &[u8]) {
    // The exit code is right even if stdout is closed.
    let _ = io::stdout().write_all(answer).and_then(|()| io::stdout().flush());
}

/// Returns the exit code of an answer.
pub(crate) fn outcome(answer: &[u8]) -> Result<(), Failure> {
    let failed = match answer.split(|byte| matches!(byte, b' ' | b'\n')).next() {
        Some(b"refused:" | b"unhealthy:") => Answered::Refused,
        Some(b"error:") => Answered::Mistake,
        Some(b"unknown:") => Answered::Unknown,
        Some(b"absent" | b"mismatch") => Answered::NotSo,
        Some(b"degraded:") => Answered::Degraded,
        _ => return Ok(()),
    };
    Err(Failure::answered(failed, answer))
}

/// Returns a table of all commands, with their answers.
pub(crate) fn list() -> String {
    let mut table = String::new();
    for [form, does, answers] in all_commands() {
        table += format!("  {form:<29} {does:<52} {answers}").trim_end();
        table.push('\n');
    }
    table
}
