//! Reads lines with a limited length, and tells a whole command from one that was cut off.

use std::io::{self, BufRead};

/// The next item of the input.
#[derive(Debug, PartialEq, Eq)]
pub enum Line {
    /// A line.
    Whole(Vec<u8>),
    /// The line was too long.
    TooLong,
    /// The end of the input.
    End,
}

/// Reads a line, without its end. If it is longer than `longest`, it is skipped.
///
/// # Errors
/// Those of the reader.
pub fn read_line(input: &mut impl BufRead, longest: usize) -> io::Result<Line> {
    read_command(input, longest, &|| true)
}

/// Reads a line, without its end. If it is longer than `longest`, it is skipped.
///
/// A caller that dies in the middle of a line ends the input, too. So a last line without a line
/// feed counts only if its caller waits for the answer.
///
/// # Errors
/// Those of the reader.
pub fn read_command(
    input: &mut dyn BufRead,
    longest: usize,
    is_caller_waiting: &dyn Fn() -> bool,
) -> io::Result<Line> {
    let mut line = Vec::new();
    let mut too_long = false;
    let mut begun = false;
    loop {
        let chunk = match input.fill_buf() {
            Ok(chunk) => chunk,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        };
        // `contains` is many times as quick, and most chunks of a long line have no end.
        let end = if chunk.contains(&b'\n') {
            chunk.iter().position(|byte| *byte == b'\n')
        } else {
            None
        };
        let part = &chunk[..end.unwrap_or(chunk.len())];
        let over = chunk.is_empty();
        begun |= !over;
        if line.len() + part.len() > longest {
            too_long = true;
            line = Vec::new();
        } else if !too_long {
            line.extend_from_slice(part);
        }
        let used = part.len() + usize::from(end.is_some());
        input.consume(used);
        if end.is_some() || over {
            return Ok(match (begun && (!over || is_caller_waiting()), too_long) {
                (false, _) => Line::End,
                (true, true) => Line::TooLong,
                (true, false) => Line::Whole(line),
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use super::*;

    fn lines(input: &[u8], buffer: usize) -> Vec<Line> {
        let mut input = BufReader::with_capacity(buffer, input);
        let mut lines = Vec::new();
        loop {
            match read_line(&mut input, 5).expect("memory can be read") {
                Line::End => return lines,
                line => lines.push(line),
            }
        }
    }

    #[test]
    fn lines_are_split_and_long_ones_are_skipped() {
        let whole = |text: &str| Line::Whole(text.into());
        for buffer in [1, 2, 3, 7, 64] {
            let cut = lines(b"12345\n123456\n\n1234567890123\nab\r\nend", buffer);
            let expected = [
                whole("12345"),
                Line::TooLong,
                whole(""),
                Line::TooLong,
                whole("ab\r"),
                whole("end"),
            ];
            assert_eq!(cut, expected, "{buffer}");
        }
        assert_eq!(lines(b"", 8), []);
    }
}
