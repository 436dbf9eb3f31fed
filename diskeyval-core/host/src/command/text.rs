//! Formats arbitrary bytes as text in one line.

use std::fmt::Write;
use std::time::Duration;

use diskeyval_proto::Timestamp;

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
pub fn printed(text: &str) -> Option<Vec<u8>> {
    named(text).filter(|bytes| name(bytes) == text)
}

/// Reads the JSON string with which a line begins, as [`quoted`] writes it. Returns its bytes, and
/// its length in the line.
pub fn first_string(line: &[u8]) -> Option<(Vec<u8>, usize)> {
    let mut strings = serde_json::Deserializer::from_slice(line).into_iter::<String>();
    Some((printed(&strings.next()?.ok()?)?, strings.byte_offset()))
}

/// Returns a value as JSON in one line.
pub fn json(what: &impl serde::Serialize) -> String {
    json_line(serde_json::to_string(what).expect("its maps have strings as keys"))
}

/// Returns a time as seconds with three decimals.
pub fn seconds(time: Duration) -> String {
    format!("{}.{:03}", time.as_secs(), time.subsec_millis())
}

/// Returns a date as RFC 3339 writes it. That has no year after 9999.
pub fn date(date: Timestamp) -> String {
    let last = Timestamp::from_millis(253_402_300_799_999);
    humantime::format_rfc3339_millis(date.min(last).into()).to_string()
}

/// Returns bytes as a JSON string, as commands take a key.
pub fn quoted(bytes: &[u8]) -> String {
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
