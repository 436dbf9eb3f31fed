//! Commands from another program: one command a line on stdin, one answer a line on stdout.

use std::io::{self, BufRead, BufReader, Read, Write};

use diskeyval_host::command::line::Line;
use diskeyval_host::command::{Call, Reply, read_command, respond};
use diskeyval_mio::Node;
use tracing::warn;

use crate::session::Session;
use crate::{redirect, terminal};

/// Answers line by line until `quit` or the end of the input. Returns `true` for `quit`.
pub(crate) fn serve(
    node: &Node,
    longest: usize,
    input: &mut impl BufRead,
    output: &mut impl Write,
    session: &Session,
) -> io::Result<bool> {
    let mut number = 0_u64;
    // Only then is a line worth parsing twice.
    let is_exposed = redirect::is_exposed();
    loop {
        let line = read_command(input, longest, &is_last_line_whole)?;
        number += 1;
        let _busy = session.busy();
        if is_exposed
            && let Line::Whole(line) = &line
            && let Ok(Some(call)) = Call::parse(line)
        {
            redirect::before_answer(&call);
        }
        match respond(node, &line, longest, &|| true) {
            Ok(response) => match response.write_to(&mut *output) {
                // The line ends with the reason, and stdout cannot be opened again as a socket can.
                Err(error) if error.kind() == io::ErrorKind::OutOfMemory => {
                    writeln!(output).and_then(|()| output.flush())?
                }
                written => written?,
            },
            Err(Reply::None) => {}
            Err(Reply::Answer(answer)) => {
                warn!("line {number} of stdin is no valid command");
                writeln!(output, "{answer}")?;
                output.flush()?;
            }
            Err(Reply::Quit) => return Ok(true),
            Err(Reply::End) => return Ok(false),
        }
    }
}

/// Decides about a last line of stdin that lacks its line feed.
pub(crate) fn is_last_line_whole() -> bool {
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
    let is_command =
        |line: &[u8]| matches!(Call::parse(line), Ok(Some(_))) || line.starts_with(b"{\"");
    !start.ends_with(b"\n") && start.split(|byte| *byte == b'\r').skip(1).any(is_command)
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
