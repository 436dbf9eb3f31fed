//! Patterns with `*`, `?`, `[a-z]`, `[^a]` and `\`, as `KEYS` and `SCAN` take them.

use alloc::format;

use bytes::Bytes;

use super::Failure;

/// The most bytes of a pattern after its literal prefix. Each byte of a text can be compared with
/// them all.
const MAX_PATTERN: usize = 8 << 10;

/// Refuses a pattern that is too long.
pub(crate) fn check(pattern: &[u8]) -> Result<(), Failure> {
    match pattern.len() - prefix_len(pattern) {
        ..=MAX_PATTERN => Ok(()),
        len => Err(format!(
            "ERR the pattern has {len} bytes from its first wildcard on, and the limit is \
             {MAX_PATTERN}: use a shorter one"
        )
        .into()),
    }
}

/// Returns whether a text fits a pattern.
pub(crate) fn matches(pattern: &[u8], text: &[u8]) -> bool {
    let Ok(fits) = try_match(pattern, text, |_| Ok::<(), !>(()));
    fits
}

/// Returns whether a text fits a pattern. Reports to `charge` how many bytes it compares, which are
/// no more than the lengths of both multiplied, and ends with its first error.
pub(crate) fn try_match<E>(
    mut pattern: &[u8],
    mut text: &[u8],
    mut charge: impl FnMut(usize) -> Result<(), E>,
) -> Result<bool, E> {
    // After the last star, and how much text it has left to the rest so far.
    let mut star: Option<(&[u8], &[u8])> = None;
    // The length of the pattern where this attempt has begun.
    let mut begun = pattern.len();
    loop {
        match (pattern, text) {
            ([b'*'], _) | ([], []) => return charge(begun).map(|()| true),
            ([b'*', rest @ ..], _) => {
                pattern = rest;
                star = Some((rest, text));
                continue;
            }
            ([_, ..], [byte, after @ ..]) => {
                let fits;
                (fits, pattern) = one(pattern, *byte);
                if fits {
                    text = after;
                    continue;
                }
            }
            _ => {}
        }
        // The last star takes one byte more, and all that a literal after it does not fit.
        let Some((rest, [_, after @ ..])) = star else {
            return charge(begun - pattern.len()).map(|()| false);
        };
        let skipped = match rest.first().filter(|byte| !SPECIAL.contains(byte)) {
            Some(literal) => after.iter().position(|byte| byte == literal).unwrap_or(after.len()),
            None => 0,
        };
        charge(1 + skipped + begun - pattern.len())?;
        (pattern, text, begun) = (rest, &after[skipped..], rest.len());
        star = Some((pattern, text));
    }
}

/// Returns whether a byte fits the first item of a pattern, and the items after that.
#[inline(always)]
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

/// The bytes that do not stand for themselves.
const SPECIAL: &[u8] = b"*?[\\";

fn prefix_len(pattern: &[u8]) -> usize {
    pattern.iter().position(|byte| SPECIAL.contains(byte)).unwrap_or(pattern.len())
}

/// Returns what all texts begin with that fit a pattern.
pub(crate) fn prefix(pattern: &[u8]) -> Bytes {
    Bytes::copy_from_slice(&pattern[..prefix_len(pattern)])
}

/// Returns a further text that they all contain: up to 32 bytes of the last literal before any
/// class or escape.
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
            fits.iter().for_each(|text| {
                assert!(matches(pattern.as_bytes(), text.as_bytes()), "{pattern} {text}")
            });
            others.iter().for_each(|text| {
                assert!(!matches(pattern.as_bytes(), text.as_bytes()), "{pattern} {text}")
            });
        }
    }

    /// Tries every length for each star.
    fn fits_slowly(pattern: &[u8], text: &[u8]) -> bool {
        match (pattern, text) {
            ([b'*', rest @ ..], _) => (0..=text.len()).any(|len| fits_slowly(rest, &text[len..])),
            (_, [byte, after @ ..]) => {
                matches!(one(pattern, *byte), (true, rest) if fits_slowly(rest, after))
            }
            _ => pattern.is_empty(),
        }
    }

    proptest::proptest! {
        #[test]
        fn no_shortcut_changes_a_result(pattern in r"[ab**?\[\]\\]{0,7}", text in "[ab*]{0,7}") {
            let (pattern, text) = (pattern.as_bytes(), text.as_bytes());
            proptest::prop_assert_eq!(matches(pattern, text), fits_slowly(pattern, text));
        }
    }

    #[test]
    fn many_stars_take_no_time() {
        assert!(!matches("*a".repeat(1000).as_bytes(), "a".repeat(999).as_bytes()));
        assert!(!matches(
            ["*a".repeat(500), "b".into()].concat().as_bytes(),
            "a".repeat(10_000).as_bytes()
        ));
    }

    #[test]
    fn only_keys_that_begin_alike_are_looked_at() {
        assert_eq!(prefix(b"user/*"), "user/");
        assert_eq!(prefix(b"k"), "k");
        assert_eq!(prefix(b"?"), "");
    }
}
