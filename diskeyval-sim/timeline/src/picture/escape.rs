//! Escapes untrusted text: keys and values may contain anything.

/// Escapes text for HTML, between tags and in quoted attributes.
pub(crate) fn html(text: &str) -> String {
    // Invisible characters, and those that change the direction of the text around them. NUL is
    // always an error.
    let is_hidden = |char: char| {
        matches!(char, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}')
            || char.is_control() && !matches!(char, '\n' | '\t')
    };
    html_escape::encode_quoted_attribute(text).replace(is_hidden, "\u{fffd}")
}

/// Escapes JSON for a `<script>` element. Nothing in it can end the element or begin a comment.
/// Replacements occur only within strings, so the meaning is the same.
pub(super) fn json(json: &str) -> String {
    let mut safe = String::with_capacity(json.len());
    for char in json.chars() {
        match char {
            '<' => safe.push_str("\\u003c"),
            '>' => safe.push_str("\\u003e"),
            '&' => safe.push_str("\\u0026"),
            '\u{2028}' => safe.push_str("\\u2028"),
            '\u{2029}' => safe.push_str("\\u2029"),
            _ => safe.push(char),
        }
    }
    safe
}
