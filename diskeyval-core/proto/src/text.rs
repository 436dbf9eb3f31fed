//! Keys, values and messages as one line of text.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;

/// Escapes bytes as text without line breaks and control characters. Different bytes give different
/// text.
///
/// UTF-8 text is unchanged, except for these: a backslash becomes `\\`; a line feed, carriage
/// return and tab become `\n`, `\r` and `\t`; each byte of other control characters, of those that
/// reorder text (such as U+202E), and of invalid UTF-8, becomes `\xNN`.
pub fn escape(bytes: &[u8]) -> String {
    let mut shown = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for char in chunk.valid().chars() {
            match char {
                '\\' => shown.push_str("\\\\"),
                _ => push(&mut shown, char),
            }
        }
        hex(&mut shown, chunk.invalid());
    }
    shown
}

/// Escapes a message as one line, like [`escape`], but leaves backslashes unchanged.
pub fn one_line(message: &str) -> String {
    let mut shown = String::with_capacity(message.len());
    message.chars().for_each(|char| push(&mut shown, char));
    shown
}

/// Returns bytes as a string for formats with escapes of their own, such as JSON. Different bytes
/// give different strings.
///
/// UTF-8 text is unchanged. Invalid UTF-8 is escaped like [`escape`] does, which always gives a
/// `\x`. So text that contains `\x` is escaped as well: otherwise it could not be told apart.
pub fn name(bytes: &[u8]) -> Cow<'_, str> {
    match str::from_utf8(bytes) {
        Ok(text) if !text.contains("\\x") => Cow::Borrowed(text),
        _ => Cow::Owned(escape(bytes)),
    }
}

/// Returns the bytes for a string from [`name`], or `None` if it is not one.
pub fn named(name: &str) -> Option<Vec<u8>> {
    if name.contains("\\x") { unescape(name) } else { Some(name.into()) }
}

/// Returns the bytes for a text from [`escape`], or `None` if it is not one.
pub fn unescape(text: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let [byte, after @ ..] = rest {
        let (byte, after) = match (byte, after) {
            (b'\\', [b'\\', after @ ..]) => (b'\\', after),
            (b'\\', [b'n', after @ ..]) => (b'\n', after),
            (b'\\', [b'r', after @ ..]) => (b'\r', after),
            (b'\\', [b't', after @ ..]) => (b'\t', after),
            (b'\\', [b'x', high, low, after @ ..]) => (digit(*high)? << 4 | digit(*low)?, after),
            (b'\\', _) => return None,
            (byte, after) => (*byte, after),
        };
        bytes.push(byte);
        rest = after;
    }
    Some(bytes)
}

fn digit(byte: u8) -> Option<u8> {
    char::from(byte).to_digit(16).and_then(|digit| u8::try_from(digit).ok())
}

/// Returns `true` for a control character, and for a separator that some programs treat as a line
/// break.
pub fn breaks_line(char: char) -> bool {
    char.is_control() || matches!(char, '\u{2028}' | '\u{2029}')
}

/// Returns `true` for a character that breaks a line, or that makes a terminal show other text in
/// another order (an embedding, override or isolate). With such a character, one key can look like
/// another. Marks such as U+200F are ordinary in Hebrew and Arabic, and act only as a letter does.
pub(crate) fn needs_escape(char: char) -> bool {
    breaks_line(char) || matches!(char, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

fn push(shown: &mut String, char: char) {
    match char {
        '\n' => shown.push_str("\\n"),
        '\r' => shown.push_str("\\r"),
        '\t' => shown.push_str("\\t"),
        _ if needs_escape(char) => hex(shown, char.encode_utf8(&mut [0; 4]).as_bytes()),
        _ => shown.push(char),
    }
}

fn hex(shown: &mut String, bytes: &[u8]) {
    for byte in bytes {
        shown.push_str("\\x");
        for half in [byte >> 4, byte & 15] {
            shown.push(char::from(b"0123456789abcdef"[usize::from(half)]));
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;
    use alloc::vec;

    use super::*;

    #[test]
    fn every_value_becomes_one_line() {
        assert_eq!(escape("plain text, höher".as_bytes()), "plain text, höher");
        assert_eq!(escape(b"a\nb\r\tc\\n"), r"a\nb\r\tc\\n");
        assert_eq!(escape(b"\0\x1b[2J\x7f"), r"\x00\x1b[2J\x7f");
        assert_eq!(escape(b"\xff\xc3("), r"\xff\xc3(");
        assert_eq!(escape("\u{85}\u{2028}".as_bytes()), r"\xc2\x85\xe2\x80\xa8");
    }

    #[test]
    fn characters_that_reorder_text_are_escaped_and_letters_of_any_direction_are_not() {
        let key = "a\u{202e}txt.exe\u{2069}";
        let shown = r"a\xe2\x80\xaetxt.exe\xe2\x81\xa9";
        assert_eq!([escape(key.as_bytes()), one_line(key)], [shown; 2]);
        assert_eq!(unescape(shown), Some(key.into()));
        assert_eq!(escape("a\u{200f}".as_bytes()), "a\u{200f}");
        // Persian and emoji need the joiners.
        for text in ["שלום", "می\u{200c}خواهم", "👩\u{200d}💻"] {
            assert_eq!(escape(text.as_bytes()), text);
        }
    }

    #[test]
    fn a_message_keeps_its_backslashes() {
        assert_eq!(one_line("C:\\certs:\nno such file"), "C:\\certs:\\nno such file");
    }

    #[test]
    fn ordinary_text_is_unchanged() {
        for text in ["k", "user/7", "höher", "two words", "a\nb", r"C:\new\dir", r"\\"] {
            assert_eq!(name(text.as_bytes()), text);
        }
        assert_eq!(name(b"\xff"), r"\xff");
        assert_eq!(name(br"\xff"), r"\\xff");
        assert_eq!(named(r"\xf"), None);
        assert_eq!(named(r"\x41\q"), None);
    }

    /// Tries all combinations of bytes that escapes could confuse, up to the length of the longest
    /// escape.
    #[test]
    fn different_bytes_have_different_names_and_each_is_read_back() {
        let pieces: [&[u8]; 7] = [b"\\", b"x", b"f", b"n", b"\n", b"\xff", "ü".as_bytes()];
        let mut all: Vec<Vec<u8>> = vec![Vec::new()];
        let mut names = BTreeMap::new();
        for _ in 0..5 {
            for bytes in &all {
                let name = name(bytes).into_owned();
                assert_eq!(named(&name).as_ref(), Some(bytes), "{name}");
                assert_eq!(names.insert(name, bytes.clone()), None);
            }
            all =
                all.iter().flat_map(|bytes| pieces.map(|piece| [bytes, piece].concat())).collect();
        }
    }
}
