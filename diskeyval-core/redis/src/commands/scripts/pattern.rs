//! `string.find` with the patterns of Lua 5.1. Lua's own cannot be interrupted, and a few bytes of pattern keep it busy for years.
//! This one charges for each step.

use alloc::vec;
use alloc::vec::Vec;

use mlua::{Error, Lua, LuaString, MultiValue, Result, Value};

use super::budget::charge;

const MOST_CAPTURES: usize = 32;

/// The longest pattern in bytes.
const LONGEST: usize = 16 << 10;

/// Steps are charged in portions of this size.
const PORTION: usize = 1000;

/// A part of a pattern.
enum Item<'p> {
    /// Bytes of a class: at least so many, and at most so many.
    Bytes {
        class: &'p [u8],
        least: usize,
        most: usize,
        is_lazy: bool,
    },
    /// The start or the end of a capture, by its place among the marks.
    Mark(usize),
    /// The text of a capture once more.
    Again(usize),
    Balanced(u8, u8),
    Frontier(&'p [u8]),
    ScriptOutcome,
}

fn malformed(why: &str) -> Error {
    Error::runtime(alloc::format!("malformed pattern ({why})"))
}

/// Takes a class from the start of a pattern: a byte, `%` and a byte, or a set.
fn take_class<'p>(pattern: &mut &'p [u8]) -> Result<&'p [u8]> {
    let width = |at: usize| 1 + usize::from(pattern.get(at) == Some(&b'%'));
    let mut len = width(0);
    if pattern[0] == b'[' {
        len += usize::from(pattern.get(1) == Some(&b'^'));
        // The first member may be a bracket.
        len += width(len);
        while *pattern.get(len).ok_or_else(|| malformed("missing ']'"))? != b']' {
            len += width(len);
        }
        len += 1;
    }
    pattern.split_off(..len).ok_or_else(|| malformed("ends with '%'"))
}

fn fits(class: &[u8], byte: u8) -> bool {
    match class {
        b"." => true,
        [b'%', letter] => {
            let is = match letter.to_ascii_lowercase() {
                b'a' => byte.is_ascii_alphabetic(),
                b'c' => byte.is_ascii_control(),
                b'd' => byte.is_ascii_digit(),
                b'l' => byte.is_ascii_lowercase(),
                b'p' => byte.is_ascii_punctuation(),
                b's' => matches!(byte, b' ' | b'\t'..=b'\r'),
                b'u' => byte.is_ascii_uppercase(),
                b'w' => byte.is_ascii_alphanumeric(),
                b'x' => byte.is_ascii_hexdigit(),
                b'z' => byte == 0,
                _ => return *letter == byte,
            };
            is == letter.is_ascii_lowercase()
        }
        [b'[', b'^', set @ .., _] => !is_in(set, byte),
        [b'[', set @ .., _] => is_in(set, byte),
        _ => class == [byte],
    }
}

fn is_in(mut set: &[u8], byte: u8) -> bool {
    let mut is = false;
    while !is {
        (is, set) = match set {
            [b'%', _, rest @ ..] => (fits(&set[..2], byte), rest),
            [from, b'-', to, rest @ ..] => ((*from..=*to).contains(&byte), rest),
            [one, rest @ ..] => (*one == byte, rest),
            [] => break,
        };
    }
    is
}

struct Search<'s> {
    lua: &'s Lua,
    text: &'s [u8],
    items: Vec<Item<'s>>,
    /// For each capture, whether it only notes a position.
    captures: Vec<bool>,
    /// Where each capture starts and ends.
    marks: [usize; 2 * MOST_CAPTURES],
    /// What is not charged yet.
    steps: usize,
}

impl<'s> Search<'s> {
    fn parse(&mut self, mut pattern: &'s [u8]) -> Result<()> {
        let mut open: Vec<usize> = Vec::new();
        while !pattern.is_empty() {
            let (item, len) = match pattern {
                [b'(', ..] if self.captures.len() == MOST_CAPTURES => {
                    return Err(malformed("too many captures"));
                }
                [b'(', rest @ ..] => {
                    open.push(self.captures.len());
                    self.captures.push(rest.starts_with(b")"));
                    (Item::Mark(2 * self.captures.len() - 2), 1)
                }
                [b')', ..] => (Item::Mark(2 * open.pop().ok_or_else(|| malformed("missing '('"))? + 1), 1),
                b"$" => (Item::ScriptOutcome, 1),
                [b'%', b'b', opens, closes, ..] => (Item::Balanced(*opens, *closes), 4),
                [b'%', b'f', b'[', ..] => {
                    pattern = &pattern[2..];
                    (Item::Frontier(take_class(&mut pattern)?), 0)
                }
                [b'%', b'b' | b'f', ..] => return Err(malformed("missing arguments of '%b' or '%f'")),
                [b'%', digit @ b'0'..=b'9', ..] => {
                    let capture = usize::from(digit.wrapping_sub(b'1'));
                    if capture >= self.captures.len() || open.contains(&capture) {
                        return Err(malformed("invalid capture index"));
                    }
                    (Item::Again(capture), 2)
                }
                _ => {
                    let class = take_class(&mut pattern)?;
                    let (least, most) = match pattern.first() {
                        Some(b'*' | b'-') => (0, usize::MAX),
                        Some(b'+') => (1, usize::MAX),
                        Some(b'?') => (0, 1),
                        _ => (1, 1),
                    };
                    (
                        Item::Bytes { class, least, most, is_lazy: pattern.starts_with(b"-") },
                        usize::from(least != most),
                    )
                }
            };
            self.items.push(item);
            pattern = &pattern[len..];
        }
        if open.is_empty() { Ok(()) } else { Err(malformed("unfinished capture")) }
    }

    fn spend(&mut self, steps: usize) -> Result<()> {
        self.steps += steps;
        if self.steps < PORTION { Ok(()) } else { charge(self.lua, core::mem::take(&mut self.steps), 0) }
    }

    fn fits_at(&mut self, class: &[u8], at: usize) -> Result<bool> {
        self.spend(1 + class.len() / 8).map(|()| self.text.get(at).is_some_and(|byte| fits(class, *byte)))
    }

    fn capture(&self, number: usize) -> &'s [u8] {
        &self.text[self.marks[2 * number]..self.marks[2 * number + 1]]
    }

    /// Returns where an item that starts here ends: for the first time, or after the end `tried` has led nowhere.
    fn end_of(&mut self, item: usize, at: usize, tried: Option<usize>) -> Result<Option<usize>> {
        let rest = &self.text[at..];
        Ok(match (&self.items[item], tried) {
            (Item::Bytes { is_lazy: true, .. }, None) => Some(at),
            (&Item::Bytes { is_lazy: true, class, .. }, Some(tried)) => {
                self.fits_at(class, tried)?.then_some(tried + 1)
            }
            (Item::Bytes { least, .. }, Some(tried)) => (tried > at + least).then(|| tried - 1),
            (_, Some(_)) => None,
            (&Item::Bytes { class, least, most, .. }, None) => {
                let mut len = 0;
                while len < most && self.fits_at(class, at + len)? {
                    len += 1;
                }
                (len >= least).then_some(at + len)
            }
            (&Item::Mark(mark), None) => {
                self.marks[mark] = at;
                Some(at)
            }
            (&Item::Again(number), None) => {
                let capture = self.capture(number);
                self.spend(capture.len() / 16)?;
                (!self.captures[number] && rest.starts_with(capture)).then_some(at + capture.len())
            }
            (&Item::Balanced(opens, closes), None) => {
                let Some(inner) = rest.strip_prefix(&[opens]) else { return Ok(None) };
                let mut depth = 1_usize;
                let len = inner.iter().position(|byte| {
                    depth = if *byte == closes { depth - 1 } else { depth + usize::from(*byte == opens) };
                    depth == 0
                });
                self.spend(len.unwrap_or(inner.len()))?;
                len.map(|len| at + len + 2)
            }
            (&Item::Frontier(set), None) => {
                self.spend(set.len() / 4)?;
                let [before, after] =
                    [self.text[..at].last(), rest.first()].map(|byte| fits(set, *byte.unwrap_or(&0)));
                (after && !before).then_some(at)
            }
            (Item::ScriptOutcome, None) => rest.is_empty().then_some(at),
        })
    }

    /// Returns where a match ends that starts here. `ends` has that of each item so far, and is empty if there is no match.
    fn match_at(&mut self, start: usize, ends: &mut Vec<usize>) -> Result<Option<usize>> {
        let mut tried = None;
        loop {
            let at = ends.last().copied().unwrap_or(start);
            if ends.len() == self.items.len() {
                return Ok(Some(at));
            }
            self.spend(1)?;
            match self.end_of(ends.len(), at, tried.take())? {
                Some(end) => ends.push(end),
                None if ends.is_empty() => return Ok(None),
                None => tried = ends.pop(),
            }
        }
    }
}

/// Returns the first and the last position of a match, and its captures.
pub(super) fn find(
    lua: &Lua,
    (text, pattern, from, is_plain): (LuaString, LuaString, Option<isize>, bool),
) -> Result<MultiValue> {
    let (text, pattern) = (&text.as_bytes()[..], &pattern.as_bytes()[..]);
    let from = match from.unwrap_or(1) {
        from @ ..0 => text.len().saturating_add_signed(from),
        from => from.unsigned_abs().saturating_sub(1).min(text.len()),
    };
    let mut search =
        Search { lua, text, items: Vec::new(), captures: Vec::new(), marks: [0; _], steps: pattern.len() };
    let anchored = pattern.strip_prefix(b"^").filter(|_| !is_plain);
    match is_plain {
        true => {}
        false if pattern.len() > LONGEST => return Err(malformed("too long")),
        false => search.parse(anchored.unwrap_or(pattern))?,
    }
    let (mut ends, mut found) = (Vec::new(), vec![Value::Nil]);
    for start in from..=if anchored.is_some() { from } else { text.len() } {
        let end = match is_plain {
            true => search
                .spend(1 + pattern.len() / 64)
                .map(|()| text[start..].starts_with(pattern).then_some(start + pattern.len()))?,
            false => search.match_at(start, &mut ends)?,
        };
        let Some(end) = end else { continue };
        found = vec![lua.pack(start + 1)?, lua.pack(end)?];
        for (number, is_position) in search.captures.iter().enumerate() {
            found.push(match is_position {
                true => lua.pack(search.marks[2 * number] + 1)?,
                false => Value::String(lua.create_string(search.capture(number))?),
            });
        }
        break;
    }
    charge(lua, search.steps, 0).map(|()| found.into())
}

#[cfg(test)]
mod tests {
    use mlua::Function;
    use proptest::prelude::*;
    use proptest::{collection, sample};

    use super::super::sandbox::{Commands, Sandbox, ScriptOutcome};
    use super::super::{Budget, Limits, values};
    use super::*;
    use crate::protocol::{Outcome, Version};

    struct NoCommands;

    impl Commands for NoCommands {
        fn call(&mut self, words: &[bytes::Bytes]) -> Outcome {
            self.is_allowed(words)
        }

        fn is_allowed(&self, _: &[bytes::Bytes]) -> Outcome {
            Err("ERR there are none".into())
        }
    }

    const PARTS: &[&str] = &[
        "a", "b", "1", ".", "%a", "%D", "%s", "%(", "[ab]", "[^a-b]", "[]%d-]", "*", "+", "-", "?", "^", "$",
        "()", "(a*)", "(.-)", "((.)b?)", "(.)%1", "%b()", "%f[%w]",
    ];

    const SCRIPT: &str = "local text, pattern, from, all = ARGV[1], ARGV[2], ARGV[3], {}
        for one, two in text:gmatch(pattern) do all[#all + 1] = {one, two} end
        return {all, {text:find(pattern, from)}, {text:find(pattern, from, true)}, {text:match(pattern, from)},
            {text:gsub(pattern, '<%0%1%%>')}, {text:gsub(pattern, {a = 1}, 2)}, {text:gsub(pattern, string.upper)}}";

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(1000))]

        #[test]
        fn patterns_match_as_in_lua(text in "[ab1 ()]{0,8}", parts in collection::vec(sample::select(PARTS), 0..5), from in -4..10) {
            let words = [text, parts.concat(), alloc::format!("{from}")];
            let lua = Lua::new();
            lua.globals().set("ARGV", words.clone()).expect("memory");
            let theirs: Function = lua.load(SCRIPT).into_function().expect("it compiles");
            let expected = values::reply(&lua, &theirs.call(()).expect("a valid pattern"), Version::Two, 0).expect("a reply");
            let mut sandbox = Sandbox::new().expect("it starts");
            let ours = sandbox.compile("", SCRIPT.as_bytes()).expect("it compiles");
            match sandbox.run(&ours, (&[], &words.map(Into::into)), (Budget::new(Limits::LONG, None), 1), &mut NoCommands) {
                ScriptOutcome::Returned(found) => prop_assert_eq!(found, expected),
                ScriptOutcome::Failed(why) => panic!("{why}"),
                ScriptOutcome::Exceeded(limit) => panic!("{limit}"),
            }
        }
    }
}
