//! Commands from another program: one command a line on stdin, one answer a line on stdout.

use std::char::DecodeUtf16;
use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read, Write};

use diskeyval_host::command::line::read_line;
use diskeyval_host::command::{Call, Reply, respond};
use diskeyval_mio::Node;
use tracing::warn;

use crate::session::Session;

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
        let line = read_line(input, longest)?;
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
    let mut bytes = input.bytes().map_while(Result::ok);
    let units = std::iter::from_fn(move || Some(unit([bytes.next()?, bytes.next()?])));
    Ok(Box::new(BufReader::new(Utf16 { characters: char::decode_utf16(units), left: VecDeque::new() })))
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
struct Utf16<I: Iterator<Item = u16>> {
    characters: DecodeUtf16<I>,
    left: VecDeque<u8>,
}

impl<I: Iterator<Item = u16>> Read for Utf16<I> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.left.is_empty()
            && let Some(next) = self.characters.next()
        {
            let character = next.unwrap_or(char::REPLACEMENT_CHARACTER);
            self.left.extend(character.encode_utf8(&mut [0; 4]).bytes());
        }
        self.left.read(into)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
