//! Patterns with `*`, `?`, `[a-z]`, `[^a]` and `\`, as `KEYS` and `SCAN` take them.

use bytes::Bytes;

/// Returns whether a text fits a pattern. Takes no more steps than the lengths of both multiplied.
pub(crate) fn matches(pattern: &[u8], text: &[u8]) -> bool {
    let (mut pattern, mut text) = (pattern, text);
    // After the last star, and how much text it has left to the rest so far.
    let mut star: Option<(&[u8], &[u8])> = None;
    loop {
        match (pattern, text) {
            ([b'*', rest @ ..], _) => {
                pattern = rest;
                star = Some((rest, text));
                continue;
            }
            ([], []) => return true,
            (_, [byte, after @ ..]) if !pattern.is_empty() => {
                let (fits, rest) = one(pattern, *byte);
                if fits {
                    (pattern, text) = (rest, after);
                    continue;
                }
            }
            _ => {}
        }
        // The last star takes one byte more.
        match star {
            Some((rest, [_, after @ ..])) => {
                star = Some((rest, after));
                (pattern, text) = (rest, after);
            }
            _ => return false,
        }
    }
}

/// Returns whether a byte fits the first item of a pattern, and the items after that.
fn one(pattern: &[u8], byte: u8) -> (bool, &[u8]) {
    match pattern {
        [b'?', rest @ ..] => (true, rest),
        [b'\\', escaped, rest @ ..] => (*escaped == byte, rest),
        [b'[', rest @ ..] => class(rest, byte),
        [first, rest @ ..] => (*first == byte, rest),
        [] => (false, pattern),
    }
}

/// The same for a class, after its `[`. A class that is not closed ends with the pattern.
fn class(pattern: &[u8], byte: u8) -> (bool, &[u8]) {
    let (is_negated, mut rest) = match pattern {
        [b'^', rest @ ..] => (true, rest),
        _ => (false, pattern),
    };
    let mut fits = false;
    loop {
        rest = match rest {
            [b']', after @ ..] => return (fits != is_negated, after),
            [] => return (fits != is_negated, rest),
            [b'\\', escaped, after @ ..] => {
                fits |= *escaped == byte;
                after
            }
            [from, b'-', to, after @ ..] => {
                fits |= (from.min(to)..=from.max(to)).contains(&&byte);
                after
            }
            [item, after @ ..] => {
                fits |= *item == byte;
                after
            }
        };
    }
}

/// Returns what all texts begin with that fit a pattern.
pub(crate) fn prefix(pattern: &[u8]) -> Bytes {
    let len = pattern.iter().position(|byte| b"*?[\\".contains(byte)).unwrap_or(pattern.len());
    Bytes::copy_from_slice(&pattern[..len])
}

/// Returns a further text that they all contain: up to 32 bytes of the last literal before any class or escape.
pub(crate) fn later_literal(pattern: &[u8]) -> Bytes {
    let plain = pattern.split(|byte| b"[\\".contains(byte)).next().unwrap_or_default();
    let literals = plain.split(|byte| b"*?".contains(byte)).skip(1);
    let last = literals.filter(|literal| !literal.is_empty()).last().unwrap_or_default();
    Bytes::copy_from_slice(&last[last.len().saturating_sub(32)..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_fit_as_in_redis() {
        for (pattern, fits, others) in [
            ("", &[""][..], &["a"][..]),
            ("*", &["", "abc"], &[]),
            ("a*c", &["ac", "abc", "abcbc"], &["a", "abcd"]),
            ("*a*b*", &["ab", "xaxbx"], &["ba"]),
            ("h?llo", &["hello"], &["hllo"]),
            ("h[ae]llo", &["hallo", "hello"], &["hillo"]),
            ("h[^e]llo", &["hallo"], &["hello"]),
            ("h[b-a]llo", &["hallo", "hbllo"], &["hcllo"]),
            (r"a\*", &["a*"], &["ab"]),
            (r"[\]]x", &["]x"], &["x"]),
            ("[a", &["a"], &["b", ""]),
        ] {
            fits.iter()
                .for_each(|text| assert!(matches(pattern.as_bytes(), text.as_bytes()), "{pattern} {text}"));
            others
                .iter()
                .for_each(|text| assert!(!matches(pattern.as_bytes(), text.as_bytes()), "{pattern} {text}"));
        }
    }

    #[test]
    fn many_stars_take_no_time() {
        assert!(!matches("*a".repeat(1000).as_bytes(), "a".repeat(999).as_bytes()));
        assert!(!matches(["*a".repeat(500), "b".into()].concat().as_bytes(), "a".repeat(10_000).as_bytes()));
    }

    #[test]
    fn only_keys_that_begin_alike_are_looked_at() {
        assert_eq!(prefix(b"user/*"), "user/");
        assert_eq!(prefix(b"k"), "k");
        assert_eq!(prefix(b"?"), "");
    }
}
