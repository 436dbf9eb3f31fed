//! The patterns of Lua 5.1. Lua's own search cannot be interrupted, and a few bytes of pattern keep
//! it busy for years. This one charges for each step.

use alloc::vec::Vec;
use core::ops::Range;

use mlua::{Error, Result};

use super::meter::{Meter, PORTION};

const MOST_CAPTURES: usize = 32;

/// The longest pattern in bytes.
const LONGEST: usize = 16 << 10;

/// So many bytes are tested against a class before that is charged. A class can be as long as a
/// pattern.
const CHARGED_TOGETHER: usize = 32;

/// How a pattern is read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    /// Each byte stands for itself.
    Plain,
    /// With `^` at its start, the pattern matches only where the search begins.
    Anchors,
    /// That `^` stands for itself.
    NoAnchor,
}

pub(super) enum Capture<'s> {
    Text(&'s [u8]),
    /// Counted from 1.
    Position(usize),
}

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
    /// The end of the text.
    End,
    /// A whole pattern without special bytes.
    Plain(&'p [u8]),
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

#[inline]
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
        _ => matches!(class, [one] if *one == byte),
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

/// Finds the matches of a pattern, one after the other.
pub(super) struct Search<'s, 'l> {
    pub(super) meter: &'s mut Meter<'l>,
    /// The present match.
    pub(super) found: Range<usize>,
    text: &'s [u8],
    /// Where further matches can start.
    starts: Range<usize>,
    items: Vec<Item<'s>>,
    /// Where each item has ended so far.
    ends: Vec<usize>,
    /// For each capture, whether it only notes a position.
    captures: Vec<bool>,
    /// Where each capture starts and ends.
    marks: [usize; 2 * MOST_CAPTURES],
}

impl<'s, 'l> Search<'s, 'l> {
    pub(super) fn new(
        meter: &'s mut Meter<'l>,
        text: &'s [u8],
        from: usize,
        pattern: &'s [u8],
        syntax: Syntax,
    ) -> Result<Search<'s, 'l>> {
        meter.spend(pattern.len())?;
        let anchored = pattern.strip_prefix(b"^").filter(|_| syntax == Syntax::Anchors);
        let starts = from..anchored.map_or(text.len(), |_| from) + 1;
        let (items, ends, captures) = (Vec::new(), Vec::new(), Vec::new());
        let mut search =
            Search { meter, found: 0..0, text, starts, items, ends, captures, marks: [0; _] };
        match syntax {
            Syntax::Plain => search.items.push(Item::Plain(pattern)),
            _ if pattern.len() > LONGEST => return Err(malformed("too long")),
            _ => search.parse(anchored.unwrap_or(pattern))?,
        }
        Ok(search)
    }

    /// Finds the next match. Returns `false` if there is none, or if the meter has passed
    /// `max_steps`.
    pub(super) fn advance(&mut self, max_steps: usize) -> Result<bool> {
        let first_class = match self.items.iter().find(|item| !matches!(item, Item::Mark(_))) {
            Some(&Item::Bytes { class, least: 1.., .. }) => Some(class),
            _ => None,
        };
        while !self.starts.is_empty() && self.meter.steps() <= max_steps {
            if let Some(class) = first_class {
                let most = PORTION.min(self.starts.len() - 1);
                self.starts.start += self.run(class, false, self.starts.start, most)?;
            }
            let start = self.starts.start;
            self.starts.start += 1;
            if let Some(end) = self.match_at(start)? {
                (self.found, self.starts.start) = (start..end, end.max(start + 1));
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns where the search would go on.
    pub(super) fn next_start(&self) -> Option<usize> {
        self.starts.clone().next()
    }

    /// Returns the number of captures in the pattern.
    pub(super) fn captures(&self) -> usize {
        self.captures.len()
    }

    /// Returns a capture of the present match. Without any, the whole match counts as the first.
    pub(super) fn capture(&self, number: usize) -> Result<Capture<'s>> {
        match self.captures.get(number) {
            Some(true) => Ok(Capture::Position(self.marks[2 * number] + 1)),
            Some(false) => Ok(Capture::Text(self.captured(number))),
            None if number == 0 => Ok(Capture::Text(&self.text[self.found.clone()])),
            None => Err(Error::runtime("invalid capture index")),
        }
    }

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
                [b')', ..] => {
                    (Item::Mark(2 * open.pop().ok_or_else(|| malformed("missing '('"))? + 1), 1)
                }
                b"$" => (Item::End, 1),
                [b'%', b'b', opens, closes, ..] => (Item::Balanced(*opens, *closes), 4),
                [b'%', b'f', b'[', ..] => {
                    pattern = &pattern[2..];
                    (Item::Frontier(take_class(&mut pattern)?), 0)
                }
                [b'%', b'b' | b'f', ..] => {
                    return Err(malformed("missing arguments of '%b' or '%f'"));
                }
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

    /// Returns how many bytes in a row are in a class, or are not, up to `most`.
    #[inline]
    fn run(&mut self, class: &[u8], is_wanted: bool, at: usize, most: usize) -> Result<usize> {
        let (rest, mut len) = (&self.text[at..], 0);
        for portion in rest[..most.min(rest.len())].chunks(CHARGED_TOGETHER) {
            let end = portion.iter().position(|byte| fits(class, *byte) != is_wanted);
            let taken = end.unwrap_or(portion.len());
            self.meter.spend(taken + (taken + 1) * (class.len() / 8))?;
            len += taken;
            if end.is_some() {
                break;
            }
        }
        Ok(len)
    }

    fn captured(&self, number: usize) -> &'s [u8] {
        &self.text[self.marks[2 * number]..self.marks[2 * number + 1]]
    }

    /// Returns where an item that starts here ends: for the first time, or after the end `tried`
    /// has led nowhere.
    fn end_of(&mut self, item: usize, at: usize, tried: Option<usize>) -> Result<Option<usize>> {
        let rest = &self.text[at..];
        Ok(match (&self.items[item], tried) {
            (Item::Bytes { is_lazy: true, .. }, None) => Some(at),
            (&Item::Bytes { is_lazy: true, class, .. }, Some(tried)) => {
                (self.run(class, true, tried, 1)? == 1).then_some(tried + 1)
            }
            (Item::Bytes { least, .. }, Some(tried)) => (tried > at + least).then(|| tried - 1),
            (_, Some(_)) => None,
            (&Item::Bytes { class, least, most, .. }, None) => {
                let len = self.run(class, true, at, most)?;
                (len >= least).then_some(at + len)
            }
            (&Item::Mark(mark), None) => {
                self.marks[mark] = at;
                Some(at)
            }
            (&Item::Again(number), None) => {
                let capture = self.captured(number);
                self.meter.spend(capture.len() / 16)?;
                (!self.captures[number] && rest.starts_with(capture)).then_some(at + capture.len())
            }
            (&Item::Balanced(opens, closes), None) => {
                let Some(inner) = rest.strip_prefix(&[opens]) else { return Ok(None) };
                let mut depth = 1_usize;
                let len = inner.iter().position(|byte| {
                    depth = if *byte == closes {
                        depth - 1
                    } else {
                        depth + usize::from(*byte == opens)
                    };
                    depth == 0
                });
                self.meter.spend(len.unwrap_or(inner.len()))?;
                len.map(|len| at + len + 2)
            }
            (&Item::Frontier(set), None) => {
                self.meter.spend(set.len() / 4)?;
                let [before, after] = [self.text[..at].last(), rest.first()]
                    .map(|byte| fits(set, *byte.unwrap_or(&0)));
                (after && !before).then_some(at)
            }
            (Item::End, None) => rest.is_empty().then_some(at),
            (&Item::Plain(bytes), None) => {
                self.meter.spend(bytes.len() / 64)?;
                rest.starts_with(bytes).then_some(at + bytes.len())
            }
        })
    }

    /// Returns where a match ends that starts here.
    fn match_at(&mut self, start: usize) -> Result<Option<usize>> {
        let mut tried = None;
        self.ends.clear();
        loop {
            let at = self.ends.last().copied().unwrap_or(start);
            if self.ends.len() == self.items.len() {
                return Ok(Some(at));
            }
            self.meter.spend(1)?;
            match self.end_of(self.ends.len(), at, tried.take())? {
                Some(end) => self.ends.push(end),
                None if self.ends.is_empty() => return Ok(None),
                None => tried = self.ends.pop(),
            }
        }
    }
}
