//! Cuts long JSON strings short before a parser collects them. What is left of such a value is still too large in every encoding.

use std::io::{self, Read};

pub(super) struct Shortened<R> {
    input: R,
    /// The characters that a string keeps. An escape counts as one.
    longest: usize,
    /// The characters of the string that is open.
    length: Option<usize>,
    escape: Escape,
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

impl<R> Shortened<R> {
    /// Keeps values of this size whole.
    pub(super) fn new(input: R, largest: usize) -> Shortened<R> {
        Shortened {
            input,
            longest: (2 * largest + 1).next_multiple_of(4),
            length: None,
            escape: Escape::None,
        }
    }

    fn keeps(&mut self, byte: u8) -> bool {
        let Some(length) = &mut self.length else {
            self.length = (byte == b'"').then_some(0);
            return true;
        };
        match (std::mem::replace(&mut self.escape, Escape::None), byte) {
            // A comment can have a single quotation mark.
            (_, b'\n') | (Escape::None | Escape::AfterBackslash, b'"') => self.length = None,
            (Escape::Begun, b'u') => self.escape = Escape::Digits(4),
            (Escape::Begun, b'\\') => self.escape = Escape::AfterBackslash,
            (Escape::Digits(left @ 2..), _) => self.escape = Escape::Digits(left - 1),
            (Escape::Begun | Escape::Digits(_), _) | (_, 0x80..0xc0) => {}
            // In the first format of exports, `\xNN` is one byte.
            (Escape::AfterBackslash, b'x') if *length <= self.longest => *length -= 1,
            (_, b'\\') => (*length, self.escape) = (length.saturating_add(1), Escape::Begun),
            _ => *length = length.saturating_add(1),
        }
        self.length.is_none_or(|length| length <= self.longest)
    }
}

impl<R: Read> Read for Shortened<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let (read, mut kept) = (self.input.read(buffer)?, 0);
            for place in 0..read {
                buffer[kept] = buffer[place];
                kept += usize::from(self.keeps(buffer[kept]));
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
        let shortened = |text: &str| io::read_to_string(Shortened::new(text.as_bytes(), 1)).expect("text");
        let short = "# \"\n".to_owned() + r#"["1234",123456,"\"\u0000\\\n","\\xff\\xff"]"#;
        assert_eq!(shortened(&short), short);
        assert_eq!(shortened("[\"123\u{e4}\u{e4}\\\"\\\\\",\"1\"]"), "[\"123\u{e4}\",\"1\"]");
    }
}
