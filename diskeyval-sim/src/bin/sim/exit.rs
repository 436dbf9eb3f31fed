//! Errors and exit codes.

use std::fmt::Display;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;

use diskeyval_proto::text::one_line;

/// A rule was violated, or a mutant was not found.
pub(crate) const VIOLATED: u8 = 1;
/// The arguments or files are invalid.
const BAD_INPUT: u8 = 2;
/// No violation was found, but a budget was used up.
pub(crate) const UNDECIDED: u8 = 3;

/// The arguments are invalid, or a file cannot be read or written.
#[derive(Debug)]
pub(crate) struct Failure(String);

impl Failure {
    pub(crate) fn new(why: impl Display) -> Failure {
        Failure(why.to_string())
    }

    pub(crate) fn of_file(file: &Path, why: impl Display) -> Failure {
        Failure(format!("{}: {why}", file.display()))
    }

    /// An input file is missing or invalid. The reason may quote any bytes of it.
    pub(crate) fn of_input(file: &Path, why: impl Display, remedy: &str) -> Failure {
        Failure(format!("{}: {} ({remedy})", file.display(), one_line(&shortened(why.to_string()))))
    }

    /// Combines several failures; `None` if there are none.
    pub(crate) fn of_all(failures: Vec<Failure>) -> Option<Failure> {
        let texts: Vec<String> = failures.into_iter().map(|failure| failure.0).collect();
        (!texts.is_empty()).then(|| Failure(texts.join("\nerror: ")))
    }

    /// Prints it to stderr.
    pub(crate) fn report(&self) -> ExitCode {
        // If stderr cannot be written, there is no other place for the message.
        let _ = writeln!(io::stderr(), "error: {}", self.0);
        ExitCode::from(BAD_INPUT)
    }
}

/// Cuts the middle out of a long message. Its end often has the remedy.
fn shortened(mut message: String) -> String {
    const KEPT: usize = 1000;
    if message.len() > 2 * KEPT {
        let middle =
            message.floor_char_boundary(KEPT)..message.ceil_char_boundary(message.len() - KEPT);
        message.replace_range(middle, "…");
    }
    message
}

/// Prints a line. A reader that closes the pipe early is no error: the exit code has the result.
pub(crate) fn say(line: impl Display) {
    let _ = writeln!(io::stdout().lock(), "{line}");
}
