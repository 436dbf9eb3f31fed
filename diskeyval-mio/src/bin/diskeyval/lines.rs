//! Commands from another program: one command a line on stdin, one answer a line on stdout.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read, Write};

use diskeyval_host::command::{Call, Reply, read_command, respond};
use diskeyval_mio::Node;
use tracing::warn;

use crate::session::Session;
use crate::terminal;

/// Answers line by line until `quit` or the end of the input. Returns `true` for `quit`.
pub(crate) fn serve(
    node: &Node,
    longest: usize,
    input: &mut impl BufRead,
    output: &mut impl Write,
    session: &Session,
) -> io::Result<bool> {
    let mut number = 0_u64;
    loop {
        let line = read_command(input, longest, &is_last_line_whole)?;
        number += 1;
        let _busy = session.busy();
        match respond(node, &line, longest, &|| true) {
            Ok(response) => response.write_to(&mut *output)?,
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

/// Returns the input as UTF-8, with line feeds. A Windows shell may redirect UTF-16, which starts with bytes that no command
/// starts with. Some editors and spreadsheets end lines with a carriage return alone.
pub(crate) fn decoded(mut input: impl BufRead + 'static) -> io::Result<Box<dyn BufRead>> {
    let unit = match input.fill_buf()? {
        [0xff, ..] | [_, 0, ..] => u16::from_le_bytes,
        [0xfe | 0, ..] => u16::from_be_bytes,
        chunk if ends_lines_by_carriage_returns(chunk) => {
            return Ok(Box::new(BufReader::new(CarriageReturns(input))));
        }
        _ => return Ok(Box::new(input)),
    };
    Ok(Box::new(BufReader::new(Utf16 { input, unit, left: VecDeque::new() })))
}

/// Whether there is no line feed, and a command or a line of an export after a carriage return. Otherwise that may belong to a value.
fn ends_lines_by_carriage_returns(chunk: &[u8]) -> bool {
    let is_command = |line: &[u8]| matches!(Call::parse(line), Ok(Some(_))) || line.starts_with(b"{\"");
    !chunk.contains(&b'\n') && chunk.split(|byte| *byte == b'\r').skip(1).any(is_command)
}

/// Reads each carriage return as a line feed.
struct CarriageReturns<R>(R);

impl<R: Read> Read for CarriageReturns<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let read = self.0.read(into)?;
        into[..read].iter_mut().filter(|byte| **byte == b'\r').for_each(|byte| *byte = b'\n');
        Ok(read)
    }
}

/// Decodes one character at a time, so that a line is answered without waiting for the next one.
struct Utf16<R> {
    input: R,
    unit: fn([u8; 2]) -> u16,
    left: VecDeque<u8>,
}

impl<R: BufRead> Utf16<R> {
    /// Returns `None` at the end of the input.
    fn next_unit(&mut self) -> io::Result<Option<u16>> {
        let mut bytes = self.input.by_ref().bytes();
        match (bytes.next().transpose()?, bytes.next().transpose()?) {
            (Some(first), Some(second)) => Ok(Some((self.unit)([first, second]))),
            // A program that knows no UTF-16 may have appended a line feed.
            (None | Some(b'\n'), _) => Ok(None),
            (Some(_), None) => Err(cut_character()),
        }
    }
}

fn cut_character() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the input is UTF-16, and ends in the middle of a character")
}

impl<R: BufRead> Read for Utf16<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.left.is_empty()
            && let Some(first) = self.next_unit()?
        {
            let is_pair = (0xd800..0xdc00).contains(&first);
            let second = if is_pair { Some(self.next_unit()?.ok_or_else(cut_character)?) } else { None };
            for character in char::decode_utf16([first].into_iter().chain(second)) {
                let character = character.unwrap_or(char::REPLACEMENT_CHARACTER);
                self.left.extend(character.encode_utf8(&mut [0; 4]).bytes());
            }
        }
        self.left.read(into)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_character_is_an_error_and_not_the_end_of_a_value() {
        let bytes: Vec<u8> = "\u{feff}a\u{1f511}".encode_utf16().flat_map(u16::to_le_bytes).collect();
        let is_read =
            |bytes: &[u8]| decoded(io::Cursor::new(bytes.to_vec())).and_then(io::read_to_string).is_ok();
        assert!((2..=bytes.len()).filter(|cut| is_read(&bytes[..*cut])).eq([2, 4, 8]));
        assert!(is_read(&[&bytes[..], b"\n"].concat()));
    }

    #[test]
    fn commands_are_read_as_editors_and_shells_save_them() {
        let text = "set a \u{fc}\u{1f511}\r\nget a\r\n";
        let marked = format!("\u{feff}{text}");
        for (text, unit) in [
            (&marked[..], u16::to_le_bytes as fn(u16) -> [u8; 2]),
            (&marked, u16::to_be_bytes),
            (text, u16::to_le_bytes),
            (text, u16::to_be_bytes),
        ] {
            let bytes: Vec<u8> = text.encode_utf16().flat_map(unit).collect();
            let mut read = String::new();
            let decoded =
                decoded(io::Cursor::new(bytes)).and_then(|mut input| input.read_to_string(&mut read));
            assert!(decoded.is_ok());
            assert_eq!(read, text);
        }
        for (given, expected) in [
            ("set a 1\rget a\r\rquit\r", "set a 1\nget a\n\nquit\n"),
            // A value may hold it.
            ("set a 1\r2\nget a\r", "set a 1\r2\nget a\r"),
            ("set a 1\r2", "set a 1\r2"),
        ] {
            let mut read = String::new();
            let decoded =
                decoded(io::Cursor::new(given)).and_then(|mut input| input.read_to_string(&mut read));
            assert!(decoded.is_ok());
            assert_eq!(read, expected);
        }
        let mut read = Vec::new();
        let decoded =
            decoded(io::Cursor::new(b"set a \xff")).and_then(|mut input| input.read_to_end(&mut read));
        assert!(decoded.is_ok());
        assert_eq!(read, b"set a \xff", "values are bytes");
    }
}
