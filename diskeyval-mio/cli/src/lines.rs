//! Commands from another program: one command a line on stdin, one answer a line on stdout.

use std::cell::Cell;
use std::io::{self, BufRead, BufReader, IsTerminal, Read};

use diskeyval_host::command::line::Line;
use diskeyval_host::command::{Command, Failed, read_command};
use tracing::warn;

use crate::commands::{self, Source, Target, print_data, reject};
use crate::exit::Failure;
use crate::session::Session;
use crate::terminal;
use crate::verbs::{Action, Grammar, Quoting};

/// The longest accepted line. No node accepts a longer one, whatever its limits are.
const LONGEST: usize = 64 << 20;

/// Carries out the commands on stdin, up to `quit`, or to the first failure. The exit code is that
/// of this failure, or else of the first command that has not succeeded.
pub(crate) fn run_stdin(target: &mut dyn Target, keeps_going: bool) -> Result<(), Failure> {
    if terminal::is_stdin_a_null_device() {
        return Err(Failure::input(
            "there is no command: give one as arguments, or on stdin; `--help` lists them",
        ));
    }
    let mut input = decoded(io::stdin()).map_err(|error| commands::unreadable("stdin", &error))?;
    let (mut grammar, mut first_failure, is_cut) = (Grammar::new(), None, Cell::new(false));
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
            Line::Whole(line) => match grammar.read_line(&line, Quoting::OfFile).map_err(reject) {
                Ok(Some(Action::Quit)) => break,
                Ok(Some(_)) if target.is_lost() => Err(Failure::failed(
                    "the connection to the node is lost, so the commands from here on were not run",
                )),
                Ok(Some(action)) => commands::run(target, &action, Source::Stdin),
                other => other.map(drop),
            },
        };
        let Some(mut failure) = done.err().filter(|failure| !failure.is_success()) else {
            continue;
        };
        let has_to_end = target.is_lost() || is_cut.get() || is_too_long;
        let stops = !keeps_going && !failure.is_not_so();
        if stops && !has_to_end {
            failure = failure.and("the later lines were not run (--keep-going runs them)");
        }
        let failure = failure.report_line((!io::stdin().is_terminal()).then_some(number));
        if stops {
            return Err(failure);
        }
        first_failure.get_or_insert(failure);
        if has_to_end {
            break;
        }
    }
    first_failure.map_or(Ok(()), Err)
}

/// Answers each line that a node gets on its own stdin, until `quit` or the end of the input.
/// Returns `true` for `quit`.
pub(crate) fn serve(
    node: &mut dyn Target,
    longest: usize,
    input: &mut impl BufRead,
    session: &Session,
) -> io::Result<bool> {
    // Most nodes get no line.
    let mut grammar = None;
    for number in 1_u64.. {
        let line = read_command(input, longest, &is_last_line_whole)?;
        let _busy = session.busy();
        let read = match line {
            Line::End => break,
            Line::TooLong => Err(format!("the line is longer than {longest} bytes").into()),
            Line::Whole(line) => {
                grammar.get_or_insert_with(Grammar::new).read_line(&line, Quoting::OfFile)
            }
        };
        let failed = match read {
            Ok(None) => None,
            Ok(Some(Action::Quit | Action::Ask(Command::Shutdown))) => return Ok(true),
            Ok(Some(action)) => {
                commands::run(node, &action, Source::Stdin).err().and_then(Failure::unprinted)
            }
            Err(mistake) => {
                warn!("line {number} of stdin is no valid command");
                Some(Failed::invalid(mistake.why))
            }
        };
        if let Some(failed) = failed {
            print_data(format!("{failed}\n").as_bytes()).map_err(|_| io::ErrorKind::WriteZero)?;
        }
    }
    Ok(false)
}

/// Decides about a last line of stdin that lacks its line feed.
fn is_last_line_whole() -> bool {
    let has_left = terminal::has_caller_left();
    if has_left {
        crate::log::warning(
            "the last line of stdin is ignored: it has no line feed, and nobody reads its answer",
        );
    }
    !has_left
}

/// Returns the input as UTF-8, which a Windows shell may have redirected as UTF-16. Waits for the
/// first line.
///
/// # Errors
/// Also if that line shows a form that would be misread.
pub(crate) fn decoded<'r>(input: impl Read + 'r) -> io::Result<Box<dyn BufRead + 'r>> {
    let mut input = BufReader::new(diskeyval_host::decoded(input));
    let mut first = Vec::new();
    input.by_ref().take(EXAMINED).read_until(b'\n', &mut first)?;
    diskeyval_host::check_start_of_text(&first)?;
    if ends_lines_by_carriage_returns(&first) {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "its lines end with a carriage return alone: convert them, as with `tr '\\r' '\\n'`",
        ));
    }
    Ok(Box::new(io::Cursor::new(first).chain(input)))
}

/// The most bytes of the first line that are examined.
const EXAMINED: u64 = 8 << 10;

/// Whether a command or a line of an export follows a carriage return. Otherwise that may belong to
/// a value.
fn ends_lines_by_carriage_returns(start: &[u8]) -> bool {
    let is_command = |line: &[u8]| {
        line.starts_with(b"{\"")
            || matches!(Grammar::new().read_line(line, Quoting::OfPrompt), Ok(Some(_)))
    };
    !start.ends_with(b"\n") && start.split(|byte| *byte == b'\r').skip(1).take(16).any(is_command)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> Result<Vec<u8>, String> {
        let mut read = Vec::new();
        let done = decoded(io::Cursor::new(bytes.to_vec()))
            .and_then(|mut input| input.read_to_end(&mut read));
        done.map(|_| read).map_err(|error| error.to_string())
    }

    fn utf_16(text: &str) -> [Vec<u8>; 2] {
        [u16::to_le_bytes, u16::to_be_bytes]
            .map(|unit| text.encode_utf16().flat_map(unit).collect())
    }

    #[test]
    fn a_cut_character_is_an_error_and_not_the_end_of_a_value() {
        for bytes in utf_16("\u{feff}a\u{1f511}") {
            assert!((3..=bytes.len()).filter(|cut| read(&bytes[..*cut]).is_ok()).eq([4, 8]));
        }
    }

    #[test]
    fn commands_are_read_as_editors_and_shells_save_them() {
        let text = "set a \u{fc}\u{1f511}\r\nget a\r\n";
        let marked = format!("\u{feff}{text}");
        for bytes in utf_16(&marked).into_iter().chain([marked.into(), text.into()]) {
            assert_eq!(read(&bytes), Ok(text.into()));
        }
        // A value may hold any bytes.
        for line in
            [&b"set a 1\r2\nget a\r"[..], b"set a 1\r2", b"set a 1\rget a\n", b"set a \xff\0", b""]
        {
            assert_eq!(read(line), Ok(line.into()));
        }
    }

    #[test]
    fn a_form_that_would_be_misread_is_refused_with_its_cause() {
        for bytes in utf_16("set a 1\n") {
            assert!(read(&bytes).is_err_and(|why| why.contains("without a byte order mark")));
        }
        for text in ["set a 1\rget a\r", "# saved\r{\"key\":\"a\",\"value\":\"1\"}\r"] {
            for bytes in utf_16(&format!("\u{feff}{text}")).into_iter().chain([text.into()]) {
                assert!(read(&bytes).is_err_and(|why| why.contains("carriage return alone")));
            }
        }
    }
}
