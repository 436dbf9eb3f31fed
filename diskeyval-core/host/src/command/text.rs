//! Formats arbitrary bytes as text in one line.

use std::fmt::Write;

use diskeyval_proto::internal::needs_escape;
pub use diskeyval_proto::text::escape;
pub use diskeyval_proto::text::name;
pub use diskeyval_proto::text::named;
pub use diskeyval_proto::text::one_line;
pub use diskeyval_proto::text::unescape;

/// Returns `true` if a text can be meant as it is, and also as [`name`] shows other bytes.
pub fn has_escape(text: &str) -> bool {
    text.contains("\\x")
}

/// Returns the bytes that [`name`] shows as exactly this text. So `C:\x64` is not taken for `C:d`.
pub(super) fn printed(text: &str) -> Option<Vec<u8>> {
    named(text).filter(|bytes| name(bytes) == text)
}

/// Returns bytes as a JSON string, as commands take a key.
pub(super) fn quoted(bytes: &[u8]) -> String {
    json_line(serde_json::Value::from(name(bytes)).to_string())
}

/// Escapes everything in one-line JSON that could break the line, move the cursor or reorder text.
/// Such characters occur only in strings.
pub fn json_line(json: String) -> String {
    if json.bytes().all(|byte| matches!(byte, b' '..=b'~')) || !json.contains(needs_escape) {
        return json;
    }
    let mut line = String::with_capacity(json.len() + 16);
    for char in json.chars() {
        match char {
            // Writing to a string cannot fail.
            _ if needs_escape(char) => drop(write!(line, "\\u{:04x}", u32::from(char))),
            _ => line.push(char),
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_is_one_line_with_unchanged_text() {
        let told = |bytes| json_line(serde_json::to_string(&name(bytes)).expect("JSON"));
        assert_eq!(told(b"a\\b\n"), r#""a\\b\n""#);
        assert_eq!(told("\u{7f}\u{85}\u{2028}".as_bytes()), r#""\u007f\u0085\u2028""#);
        assert_eq!(told("a\u{202e}b".as_bytes()), r#""a\u202eb""#);
        assert_eq!(told(b"\xff\\"), r#""\\xff\\\\""#);
    }
}
