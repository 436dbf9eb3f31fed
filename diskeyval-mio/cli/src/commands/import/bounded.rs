//! Bounds the time and the memory that a parser spends on one line or entry of JSON.
//!
//! Long strings are cut short before the parser collects them. What is left of such a value is
//! still too large in every encoding.

use std::cell::Cell;
use std::io::{self, BufReader, ErrorKind, Read};

use super::MIB;
use crate::commands::files::LARGEST_VALUE;

/// The most bytes of a line or an entry. That is enough for the largest value, with each byte
/// escaped.
pub(super) const LONGEST: usize = 100 * MIB;

/// The most lists and objects within each other.
const DEEPEST: usize = 128;

/// Returns JSON with these bounds. `length` counts its bytes, and the caller resets that after each
/// entry.
pub(super) fn json(input: impl Read, length: &Cell<usize>) -> impl Read {
    BufReader::new(Bounded::new(
        input,
        usize::try_from(LARGEST_VALUE).unwrap_or(usize::MAX),
        length,
    ))
}

/// Returns the error for a line or an entry above [`LONGEST`].
pub(super) fn too_long() -> io::Error {
    let why =
        format!("a line or entry is longer than {} MiB: remove it from the file", LONGEST / MIB);
    io::Error::new(ErrorKind::InvalidData, why)
}

struct Bounded<'l, R> {
    input: R,
    /// The bytes that a string keeps. An escape counts as one.
    longest: usize,
    /// The bytes of the string that is open.
    length: Option<usize>,
    escape: Escape,
    depth: usize,
    entry_length: &'l Cell<usize>,
}

#[derive(Clone, Copy)]
enum Escape {
    None,
    Begun,
    /// So many digits follow.
    Digits(u8),
    /// The last character was a backslash.
    AfterBackslash,
}

impl<R> Bounded<'_, R> {
    /// Keeps values of the size `largest` whole.
    fn new(input: R, largest: usize, entry_length: &Cell<usize>) -> Bounded<'_, R> {
        let longest = (2 * largest + 1).next_multiple_of(4);
        Bounded { input, longest, length: None, escape: Escape::None, depth: 0, entry_length }
    }

    /// Counts the bytes at the start of `bytes` that are plain ASCII within a string. Returns their
    /// number, and how many are kept.
    fn pass_plain(&mut self, bytes: &[u8]) -> (usize, usize) {
        let (Some(length), Escape::None) = (&mut self.length, self.escape) else { return (0, 0) };
        let plain = bytes.iter().take_while(|byte| !matches!(byte, b'"' | b'\\' | 0x80..)).count();
        let kept = plain.min(self.longest.saturating_sub(*length));
        *length += plain;
        (plain, kept)
    }

    fn keeps(&mut self, byte: u8) -> bool {
        let Some(length) = &mut self.length else {
            match byte {
                b'"' => self.length = Some(0),
                b'[' | b'{' => self.depth += 1,
                b']' | b'}' => self.depth = self.depth.saturating_sub(1),
                _ => {}
            }
            return true;
        };
        match (std::mem::replace(&mut self.escape, Escape::None), byte) {
            (Escape::None | Escape::AfterBackslash, b'"') => self.length = None,
            (Escape::Begun, b'u') => self.escape = Escape::Digits(4),
            (Escape::Begun, b'\\') => self.escape = Escape::AfterBackslash,
            (Escape::Digits(left @ 2..), _) => self.escape = Escape::Digits(left - 1),
            (Escape::Begun | Escape::Digits(_), _) | (_, 0x80..0xc0) => {}
            // In the first format of exports, `\xNN` is one byte.
            (Escape::AfterBackslash, b'x') if *length <= self.longest => *length -= 1,
            (_, b'\\') => (*length, self.escape) = (length.saturating_add(1), Escape::Begun),
            // All bytes of a character count with its first, so it is kept or dropped whole.
            (_, 0xc0..) => *length += byte.leading_ones() as usize,
            _ => *length = length.saturating_add(1),
        }
        self.length.is_none_or(|length| length <= self.longest)
    }
}

impl<R: Read> Read for Bounded<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let read = self.input.read(buffer)?;
            self.entry_length.set(self.entry_length.get() + read);
            if self.entry_length.get() > LONGEST {
                return Err(too_long());
            }
            let (mut place, mut kept) = (0, 0);
            loop {
                let (plain, count) = self.pass_plain(&buffer[place..read]);
                if kept < place {
                    buffer.copy_within(place..place + count, kept);
                }
                (place, kept) = (place + plain, kept + count);
                let Some(&byte) = buffer[..read].get(place) else { break };
                buffer[kept] = byte;
                (place, kept) = (place + 1, kept + usize::from(self.keeps(byte)));
                if self.depth > DEEPEST {
                    let why = format!(
                        "it is nested more than {DEEPEST} levels deep: give a document as a string"
                    );
                    return Err(io::Error::new(ErrorKind::InvalidData, why));
                }
            }
            if kept > 0 || read == 0 {
                return Ok(kept);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_strings_are_cut_and_never_within_a_character() {
        let shortened = |text: &str| {
            io::read_to_string(Bounded::new(text.as_bytes(), 1, &Cell::new(0))).expect("text")
        };
        let short = r#"["1234",123456,"\"\u0000\\\n","\\xff\\xff"]"#;
        assert_eq!(shortened(short), short);
        assert_eq!(shortened("[\"12\u{e4}\u{e4}\\\"\\\\\",\"1\"]"), "[\"12\u{e4}\",\"1\"]");
        assert_eq!(shortened(r#"["123456789","abcde",7]"#), r#"["1234","abcd",7]"#);
    }

    #[test]
    fn each_limit_is_exact() {
        let read = |text: &str, before: usize| {
            io::read_to_string(json(text.as_bytes(), &Cell::new(before)))
        };
        assert!(read("[1]", LONGEST - 3).is_ok() && read("[1]", LONGEST - 2).is_err());
        assert!(
            read(&"[".repeat(DEEPEST), 0).is_ok() && read(&"[".repeat(DEEPEST + 1), 0).is_err()
        );
        assert!(read(&r#"{"[\"{":[]}"#.repeat(1000), 0).is_ok());
    }
}
