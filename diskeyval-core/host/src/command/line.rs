//! Reads lines with a limited length.

use std::io::{self, BufRead};

use super::input::read_command;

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
            let expected =
                [whole("12345"), Line::TooLong, whole(""), Line::TooLong, whole("ab\r"), whole("end")];
            assert_eq!(cut, expected, "{buffer}");
        }
        assert_eq!(lines(b"", 8), []);
    }
}
