//! Carries out commands for `ctl`, `client` and the prompt, and prints their answers.

mod answer;
mod deletion;
mod files;
mod import;
mod in_process;
mod pretty;
mod watch;

use std::cell::Cell;
use std::ffi::OsString;
use std::io::{self, ErrorKind, IsTerminal, Read, Write};
use std::time::Duration;

use diskeyval_host::command::line::Line;
use diskeyval_host::command::{
    Call, CallerCommand, Command, Mistake, Piece, QUIT_STOPS_NO_NODE, describe_command,
    error_reply, list_commands, list_in_one_line, not_for_clients, read_command,
};
use diskeyval_proto::internal::{Action, BatchExt, OpExt};

use crate::exit::{Answered, Failure};
use crate::{lines, log, redirect, terminal};
pub(crate) use answer::Answer;
pub(crate) use files::{is_stdout, save_stream, unreadable};
pub(crate) use in_process::InProcess;
pub(crate) use watch::Watch;

/// The longest accepted line. No node accepts a longer one, whatever its limits are.
const LONGEST: usize = 64 << 20;

/// A node or client that answers commands: in this process, or at a control socket.
pub(crate) trait Target {
    /// Writes the answer to a command, with its line feed.
    fn request_into(&mut self, call: &Call, answer: &mut Answer) -> Result<(), Failure>;

    /// Returns the whole answer to a command.
    fn request(&mut self, call: &Call) -> Result<Vec<u8>, Failure> {
        let mut answer = Answer::whole();
        self.request_into(call, &mut answer).map(|()| answer.kept)
    }

    /// Begins a command whose answer comes in pieces, and returns the first.
    fn begin(&mut self, command: &CallerCommand) -> Result<Piece, Failure>;

    /// Returns the piece after a chunk.
    fn next_piece(&mut self) -> Result<Piece, Failure>;

    /// Asks where a deletion would save the keys with a prefix.
    fn locate_copy(&mut self, prefix: &[u8]) -> Result<String, Failure>;

    /// Asks after which of these revisions a deletion with a copy has begun.
    fn locate_beginning(&mut self, prefix: &[u8], earliest: u64, until: u64) -> Option<String>;

    /// Starts a cluster from the bytes of a backup, and returns the answer.
    fn init_from(
        &mut self,
        backup: &mut dyn Read,
        file: &str,
        lock_wait: Option<Duration>,
    ) -> Result<String, Failure>;

    /// Lets the node count a backup that is saved.
    fn note_backup(&mut self);

    /// Returns how many locks and leased keys the last export has left out, if the node answers.
    fn count_spared(&mut self) -> Option<u64>;

    /// Returns the options by which `ctl` reaches this node, each with a space after it.
    fn options(&self) -> String {
        String::new()
    }

    /// Returns `true` for a remote client.
    fn is_client(&self) -> bool {
        false
    }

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
    /// The same, and a person types the commands.
    Prompt,
}

/// Returns the command in the arguments of this process; `None` if there are none.
pub(crate) fn read_arguments(words: &[OsString]) -> Result<Option<Call>, Mistake> {
    let words: Vec<&[u8]> = words.iter().map(|word| word.as_encoded_bytes()).collect();
    (!words.is_empty()).then(|| Call::of_words(&words)).transpose()
}

/// Returns `true` if the arguments of this process ask for a backup, an export, a recording or a
/// raw value on stdout.
pub(crate) fn prints_a_file(words: &[OsString]) -> bool {
    let Ok(Some(call)) = read_arguments(words) else { return false };
    match &call.for_caller {
        Some(
            CallerCommand::Backup { file }
            | CallerCommand::Export { file, .. }
            | CallerCommand::Record { file },
        ) => is_stdout(file),
        Some(CallerCommand::GetRaw { .. }) => true,
        _ => false,
    }
}

/// Prints a mistake in the place of the answer, unless that may be taken for data.
pub(crate) fn reject(mistake: Mistake) -> Failure {
    if mistake.prints_data {
        return mistake.into();
    }
    let answer = error_reply(&mistake.why) + "\n";
    print(answer.as_bytes());
    Failure::answered(Answered::Mistake, answer.as_bytes())
}

/// Prints the help, if that is the command. It needs no node.
pub(crate) fn help(call: &Call, is_client: bool) -> Option<Result<(), Failure>> {
    let name = (call.given.row.name() == "help").then(|| call.given.bytes(0))?;
    let text = match &name[..] {
        [] if terminal::is_pretty() => Ok(list_commands(is_client)),
        [] => Ok(list_in_one_line() + "\n"),
        name => describe_command(name).map_err(|why| reject(why.into())),
    };
    Some(text.and_then(|text| print_data(text.as_bytes())))
}

/// Carries out a command, and prints its answer.
pub(crate) fn run(target: &mut dyn Target, call: &Call, source: Source) -> Result<(), Failure> {
    // Sessions end before this. As an argument, it would end `ctl` and let a script believe that
    // the node has stopped.
    if call.given.row.name() == "quit" {
        return Err(reject(QUIT_STOPS_NO_NODE.to_owned().into()));
    }
    redirect::before_answer(call);
    if let Some(command) = &call.for_caller {
        return files::run(target, command, source);
    }
    let deletion = deletion::begin(target, call)?;
    let progress = deletion.as_ref().and_then(deletion::Deletion::show);
    // A person wants the summary of an `undo`, however many keys it lists.
    let mut answer = if terminal::is_pretty() && call.given.row.name() == "undo" {
        Answer::whole()
    } else {
        Answer::printed_if_long()
    };
    match target.is_client() && !call.given.row.is_for_clients() {
        true => answer.kept = format!("{}\n", not_for_clients()).into(),
        false => target.request_into(call, &mut answer)?,
    }
    drop(progress);
    // This process has accepted the command.
    if [&b"error: the form of"[..], b"error: \""].iter().any(|start| answer.kept.starts_with(start))
        && call.given.row.name() != "help"
    {
        log::warning(
            "the node is of an older version, which lacks this form of the command: update it, or \
             ask another node",
        );
    }
    let printed = answer.printed.take().unwrap_or_else(|| {
        let text = terminal::is_pretty().then(|| pretty::render(call, &answer.kept)).flatten();
        print_data(text.as_ref().map_or(&answer.kept, |text| text.as_bytes()))
    });
    deletion.into_iter().for_each(|deletion| deletion.report(target, &answer.kept, source));
    outcome(&answer.kept)?;
    check_effect(call, &answer.kept)?;
    // The exit code of a refusal would deny the effect.
    printed.map_err(
        |failure| if call.given.row.only_reads() { failure } else { failure.after_an_effect() },
    )
}

/// Fails for an answer that is no refusal, and yet says that nothing was done.
fn check_effect(call: &Call, answer: &[u8]) -> Result<(), Failure> {
    let failed = match &call.for_node {
        Some(Command::Expire { .. }) if answer.ends_with(b" absent\n") => Answered::NotSo,
        Some(Command::Batch(batch)) => {
            let answer: serde_json::Value = serde_json::from_slice(answer).unwrap_or_default();
            if answer["applied"] == true {
                return Ok(());
            }
            let operations = batch.operations();
            let mut results =
                operations.iter().zip(answer["results"].as_array().into_iter().flatten());
            let has_failed_check = results.any(|(op, result)| {
                matches!(op.action(), Action::Check | Action::CheckCount { .. })
                    && result != "ok"
                    && result != "skipped"
            });
            if has_failed_check { Answered::NotSo } else { Answered::Refused }
        }
        _ => return Ok(()),
    };
    Err(Failure::answered(failed, answer))
}

/// Carries out the commands on stdin, up to `quit`. The first one that fails determines the exit
/// code.
pub(crate) fn run_stdin(target: &mut dyn Target) -> Result<(), Failure> {
    if terminal::is_stdin_a_null_device() {
        return Err(Failure::input(
            "there is no command: give one as arguments, or on stdin; `--help` lists them",
        ));
    }
    let mut input =
        lines::decoded(io::stdin()).map_err(|error| files::unreadable("stdin", &error))?;
    let (mut first_failure, is_cut) = (None, Cell::new(false));
    let is_last_line_whole = || {
        is_cut.set(terminal::has_caller_left());
        !is_cut.get()
    };
    for number in 1_u64.. {
        // The end of a longer line may never come.
        let mut bounded = input.by_ref().take(LONGEST as u64 + 1);
        let line =
            read_command(&mut bounded, LONGEST, &is_last_line_whole).map_err(Failure::failed)?;
        let is_too_long = line == Line::TooLong;
        let done = match line {
            Line::End if is_cut.get() => Err(Failure::input(
                "the last line was not run: it has no line feed, and nobody reads its answer",
            )),
            Line::End => break,
            Line::TooLong => Err(Failure::input(format!(
                "the line is longer than {LONGEST} bytes, so the commands from here on were not \
                 run: check that this is a file of commands"
            ))),
            Line::Whole(line) => match Call::parse(&line).map_err(reject) {
                Ok(Some(call)) if call.given.row.name() == "quit" => break,
                Ok(Some(_)) if target.is_lost() => Err(Failure::failed(
                    "the connection to the node is lost, so the commands from here on were not run",
                )),
                Ok(Some(call)) => run(target, &call, Source::Stdin),
                other => other.map(drop),
            },
        };
        if let Some(failure) = done.err().filter(|failure| !failure.is_success()) {
            first_failure
                .get_or_insert(failure.report_line((!io::stdin().is_terminal()).then_some(number)));
            if target.is_lost() || is_cut.get() || is_too_long {
                break;
            }
        }
    }
    first_failure.map_or(Ok(()), Err)
}

/// Prints what the exit code says as well.
pub(crate) fn print(answer: &[u8]) {
    let _ = print_data(answer);
}

/// Prints what the caller has asked for. A reader that has had enough, as `head`, is no failure.
pub(crate) fn print_data(data: &[u8]) -> Result<(), Failure> {
    match io::stdout().write_all(data).and_then(|()| io::stdout().flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(files::unwritable("-", &error)),
        _ => Ok(()),
    }
}

/// Prints a part of a long output. Without a reader, the command ends in success.
pub(crate) fn print_part(part: &[u8]) -> Result<(), Failure> {
    files::write_part(&mut io::stdout(), part, "-", true)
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
