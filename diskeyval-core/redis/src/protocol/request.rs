//! Reads requests from the bytes that a client has sent.

use alloc::borrow::Cow;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::vec::Vec;
use core::ops::Range;

use bytes::{Buf, Bytes, BytesMut};

use super::Failure;

/// The words of a request: a command and its arguments.
pub(crate) type Words = Vec<Bytes>;

/// A request, or why it is not carried out: it was too large, and its words were dropped as they
/// arrived.
type Parsed = Result<Words, Failure>;

/// The longest line: the head of an argument, or a whole inline request.
const MAX_LINE: usize = 64 << 10;

/// The bytes at the end of a line, and after a word.
const LINE_END: usize = 2;

/// The largest number of words in a request, and the longest word, as in Redis.
const MAX_WORDS: i64 = 1 << 20;
const MAX_WORD: usize = 512 << 20;

/// With more bytes than this, the next ones are kept in a block of their own.
const BLOCK: usize = 64 << 10;

/// What a request may take up.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    pub(crate) words: i64,
    pub(crate) bytes: usize,
    /// Whether the connection ends if a request takes more.
    pub(crate) are_strict: bool,
}

impl Bounds {
    /// Before its password, a client gets no memory to speak of.
    pub(crate) const BEFORE_LOGIN: Bounds = Bounds { words: 10, bytes: 16 << 10, are_strict: true };

    /// For requests with so many bytes of arguments.
    pub(crate) fn of(bytes: usize) -> Bounds {
        Bounds { words: MAX_WORDS, bytes, are_strict: false }
    }
}

/// Why the bytes are no request. The connection cannot go on after it.
pub(crate) type ProtocolError = Cow<'static, str>;

/// Splits bytes into requests. A request that has arrived in part is not read again from its start.
#[derive(Debug, Default)]
pub(crate) struct Parser {
    bytes: BytesMut,
    /// What has arrived after `bytes`, in blocks: a request holds the memory of its block for as
    /// long as it is kept.
    later: VecDeque<BytesMut>,
    later_len: usize,
    /// What is read of the next request, and how many of its words are missing.
    read: usize,
    missing: i64,
    /// Where its words are.
    words: Vec<Range<usize>>,
    /// How many bytes the next word has with its line end, if its head is read.
    length: Option<usize>,
    /// Why the request that is being read is not carried out.
    refused: Option<Failure>,
    /// Whether the next request is known to be incomplete.
    lacks_bytes: bool,
}

impl Parser {
    pub(crate) fn push(&mut self, bytes: &[u8]) {
        if self.later.is_empty() && (self.lacks_bytes || self.bytes.len() < BLOCK) {
            self.bytes.extend_from_slice(bytes);
        } else {
            self.later_len += bytes.len();
            match self.later.back_mut().filter(|last| last.len() + bytes.len() <= BLOCK) {
                Some(last) => last.extend_from_slice(bytes),
                None => self.later.push_back(bytes.into()),
            }
        }
        self.lacks_bytes = false;
    }

    /// Returns how many bytes wait.
    pub(crate) fn len(&self) -> usize {
        self.bytes.len() + self.later_len
    }

    /// Returns how much memory is in use.
    pub(crate) fn memory(&self) -> usize {
        self.len() + self.words.capacity() * size_of::<Range<usize>>()
    }

    /// Returns whether the next request is known to be incomplete.
    pub(crate) fn lacks_bytes(&self) -> bool {
        self.lacks_bytes
    }

    /// Drops the request that is being read, and the rest of it when that arrives.
    pub(crate) fn refuse(&mut self, why: Failure) {
        if self.missing > 0 {
            self.refused.get_or_insert(why);
            self.words = Vec::new();
        }
    }

    /// Returns the next request if it is complete.
    pub(crate) fn next(&mut self, bounds: Bounds) -> Result<Option<Parsed>, ProtocolError> {
        loop {
            if let Some(request) = self.parse(bounds)? {
                return Ok(Some(request));
            }
            let Some(block) = self.later.pop_front() else {
                self.lacks_bytes = true;
                return Ok(None);
            };
            self.later_len -= block.len();
            if self.bytes.is_empty() {
                self.bytes = block;
            } else {
                self.bytes.extend_from_slice(&block);
            }
        }
    }

    fn parse(&mut self, bounds: Bounds) -> Result<Option<Parsed>, ProtocolError> {
        while self.missing == 0 {
            match self.bytes.first() {
                None => return Ok(None),
                Some(b'*') => {
                    let Some(count) = self.head(1, "too big mbulk count string")? else {
                        return Ok(None);
                    };
                    let count = count
                        .filter(|count| *count <= MAX_WORDS)
                        .ok_or("invalid multibulk length")?;
                    if count > bounds.words {
                        return Err("unauthenticated multibulk length".into());
                    }
                    self.missing = count.max(0);
                    if self.missing == 0 {
                        self.take();
                    }
                }
                Some(_) => match self.inline()? {
                    Some(words) if words.is_empty() => {}
                    inline => return Ok(inline.map(Ok)),
                },
            }
        }
        while self.missing > 0 {
            let length = match self.length {
                Some(length) => length,
                None => match self.length(bounds)? {
                    Some(length) => *self.length.insert(length),
                    None => return Ok(None),
                },
            };
            let end = self.read + length;
            if self.refused.is_some() {
                let here = end.min(self.bytes.len());
                self.bytes.advance(here);
                if here > BLOCK {
                    self.bytes = self.bytes[..].into();
                }
                self.read = 0;
                if here < end {
                    self.length = Some(end - here);
                    return Ok(None);
                }
            } else if self.bytes.len() < end {
                return Ok(None);
            } else {
                self.words.push(self.read..end - LINE_END);
                self.read = end;
            }
            self.missing -= 1;
            self.length = None;
        }
        let words = self.take();
        Ok(Some(self.refused.take().map_or(Ok(words), Err)))
    }

    /// Returns the words that were read, and begins with the next request.
    fn take(&mut self) -> Words {
        let request = self.bytes.split_to(core::mem::take(&mut self.read)).freeze();
        let words = self.words.drain(..).map(|word| request.slice(word)).collect();
        if request.len() > BLOCK {
            // The connection would keep the memory of its largest request.
            (self.bytes, self.words) = (self.bytes[..].into(), Vec::new());
        }
        words
    }

    /// Reads the head of a word. Returns how many bytes follow.
    fn length(&mut self, bounds: Bounds) -> Result<Option<usize>, ProtocolError> {
        let Some(&kind) = self.bytes.get(self.read) else { return Ok(None) };
        if kind != b'$' {
            return Err(format!("expected '$', got '{}'", char::from(kind).escape_default()).into());
        }
        let Some(length) = self.head(self.read + 1, "too big bulk count string")? else {
            return Ok(None);
        };
        let length = length.and_then(|length| usize::try_from(length).ok());
        let length = length.filter(|length| *length <= MAX_WORD).ok_or("invalid bulk length")?;
        // What was read so far counts, too: all of it is kept until the request is complete.
        if self.read + length > bounds.bytes {
            if bounds.are_strict {
                return Err("unauthenticated bulk length".into());
            }
            let most = bounds.bytes;
            self.refuse(
                format!(
                    "ERR the request has more than {most} bytes, and has no effect: send less at \
                     once"
                )
                .into(),
            );
        }
        Ok(Some(length + LINE_END))
    }

    /// Reads a number and the end of its line. `None`: the line is not complete. Within, `None`: it
    /// is no number.
    fn head(
        &mut self,
        from: usize,
        too_long: &'static str,
    ) -> Result<Option<Option<i64>>, ProtocolError> {
        let rest = &self.bytes[from..];
        let Some(len) = rest.iter().take(MAX_LINE).position(|byte| *byte == b'\r') else {
            return if rest.len() >= MAX_LINE { Err(too_long.into()) } else { Ok(None) };
        };
        if rest.len() < len + LINE_END {
            return Ok(None);
        }
        let number = integer(&rest[..len]);
        self.read = from + len + LINE_END;
        Ok(Some(number))
    }

    /// Reads an inline request: one line, with spaces between the words.
    fn inline(&mut self) -> Result<Option<Words>, ProtocolError> {
        let Some(end) = self.bytes.iter().take(MAX_LINE).position(|byte| *byte == b'\n') else {
            return if self.bytes.len() >= MAX_LINE {
                Err("too big inline request".into())
            } else {
                Ok(None)
            };
        };
        let line = self.bytes.split_to(end + 1);
        split(line[..end].strip_suffix(b"\r").unwrap_or(&line[..end]))
            .map(Some)
            .ok_or_else(|| "unbalanced quotes in request".into())
    }
}

/// Returns a number as Redis reads it: decimal, without a plus sign, leading zeros or spaces.
pub(crate) fn integer(text: &[u8]) -> Option<i64> {
    let digits = text.trim_prefix(b"-");
    let is_plain = match digits {
        b"0" => digits.len() == text.len(),
        [b'1'..=b'9', rest @ ..] => rest.iter().all(u8::is_ascii_digit),
        _ => false,
    };
    core::str::from_utf8(text).ok().filter(|_| is_plain)?.parse().ok()
}

/// Splits a line into words. A word in quotes may have spaces, and in double quotes `\n`, `\xff`
/// and others stand for a byte. `None`: a quote is not closed, or something follows it.
fn split(line: &[u8]) -> Option<Words> {
    let mut words = Vec::new();
    let mut rest = line.trim_ascii_start();
    while let Some(&first) = rest.first() {
        let mut word = Vec::new();
        if matches!(first, b'"' | b'\'') {
            rest = quoted(first, &rest[1..], &mut word)?;
            if rest.first().is_some_and(|byte| !byte.is_ascii_whitespace()) {
                return None;
            }
        } else {
            let len = rest.iter().position(u8::is_ascii_whitespace).unwrap_or(rest.len());
            word.extend_from_slice(&rest[..len]);
            rest = &rest[len..];
        }
        words.push(word.into());
        rest = rest.trim_ascii_start();
    }
    Some(words)
}

/// Reads the rest of a word in quotes. Returns what follows the last one.
fn quoted<'l>(quote: u8, mut rest: &'l [u8], word: &mut Vec<u8>) -> Option<&'l [u8]> {
    loop {
        let (&byte, after) = rest.split_first()?;
        rest = after;
        match (byte, rest) {
            (byte, _) if byte == quote => return Some(rest),
            (b'\\', [b'x', high, low, after @ ..]) if quote == b'"' => {
                match (hex(*high), hex(*low)) {
                    (Some(high), Some(low)) => {
                        word.push(high << 4 | low);
                        rest = after;
                    }
                    _ => {
                        word.push(b'x');
                        rest = &rest[1..];
                    }
                }
            }
            (b'\\', [escaped, after @ ..]) if quote == b'"' || *escaped == quote => {
                word.push(match (quote, escaped) {
                    (b'"', b'n') => b'\n',
                    (b'"', b'r') => b'\r',
                    (b'"', b't') => b'\t',
                    (b'"', b'b') => 8,
                    (b'"', b'a') => 7,
                    (_, other) => *other,
                });
                rest = after;
            }
            (byte, _) => word.push(byte),
        }
    }
}

fn hex(digit: u8) -> Option<u8> {
    char::from(digit).to_digit(16).and_then(|digit| digit.try_into().ok())
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;
    use alloc::vec;

    use proptest::prelude::*;

    use super::*;

    const BOUNDS: Bounds = Bounds { words: 100, bytes: 1000, are_strict: false };

    /// Returns all requests, and the mistake that ends them.
    fn parse(bytes: &[u8], piece: usize) -> (Vec<Parsed>, Option<ProtocolError>) {
        let (mut parser, mut requests) = (Parser::default(), Vec::new());
        for piece in bytes.chunks(piece) {
            parser.push(piece);
            loop {
                match parser.next(BOUNDS) {
                    Ok(Some(request)) => requests.push(request),
                    Ok(None) => break,
                    Err(mistake) => return (requests, Some(mistake)),
                }
            }
        }
        (requests, None)
    }

    #[test]
    fn requests_are_read_however_they_arrive() {
        let sent = b"*2\r\n$3\r\nGET\r\n$5\r\na\r\nb \r\n*0\r\n*1\r\n$0\r\n\r\n\
            set k 'v w' \"\\x41\\n\"\r\n\r\nping\n";
        let expected: Vec<Parsed> = vec![
            Ok(vec!["GET".into(), "a\r\nb ".into()]),
            Ok(vec!["".into()]),
            Ok(vec!["set".into(), "k".into(), "v w".into(), "A\n".into()]),
            Ok(vec!["ping".into()]),
        ];
        for piece in [1, 2, 3, 7, 100] {
            assert_eq!(parse(sent, piece), (expected.clone(), None), "{piece}");
        }
    }

    #[test]
    fn what_is_no_request_is_named() {
        for (sent, mistake) in [
            (&b"*x\r\n"[..], "invalid multibulk length"),
            (b"*1048577\r\n", "invalid multibulk length"),
            (b"*101\r\n", "unauthenticated multibulk length"),
            (b"*1\r\n:3\r\n", "expected '$', got ':'"),
            (b"*1\r\n$-1\r\n", "invalid bulk length"),
            (b"*1\r\n$536870913\r\n", "invalid bulk length"),
            (b"*2\r\n$600\r\n", ""),
            (b"set k \"v\r\n", "unbalanced quotes in request"),
            (b"set k \"v\"w\r\n", "unbalanced quotes in request"),
            (&[b'x'; MAX_LINE], "too big inline request"),
            (&[&b"*"[..], &[b'1'; MAX_LINE]].concat(), "too big mbulk count string"),
        ] {
            let found = parse(sent, 1 << 20).1.unwrap_or_default();
            assert_eq!(found.to_string(), mistake);
        }
    }

    /// So its client gets an answer, and the connection stays usable.
    #[test]
    fn a_request_that_is_too_large_is_read_and_dropped() {
        let long = "v".repeat(600);
        let word = format!("$600\r\n{long}\r\n");
        let sent = format!("*4\r\n$3\r\nSET\r\n{word}{word}$0\r\n\r\n*1\r\n$4\r\nPING\r\n");
        for piece in [1, 7, 650, 10_000] {
            let (requests, mistake) = parse(sent.as_bytes(), piece);
            assert!(
                matches!(&requests[..], [Err(why), Ok(_)] if why.contains("more than 1000 bytes")),
                "{piece}"
            );
            assert_eq!(mistake, None);
        }
        let mut parser = Parser::default();
        parser.push(b"*2\r\n$3\r\nSET\r\n$500000000\r\n");
        for _ in 0..100 {
            parser.push(&[b'v'; BLOCK]);
            assert_eq!(parser.next(BOUNDS), Ok(None));
            assert_eq!(parser.memory(), 0, "nothing of it is kept");
        }
    }

    #[test]
    fn a_request_holds_the_memory_of_its_block_alone() {
        let mut parser = Parser::default();
        (0..20 * BLOCK / 4).for_each(|_| parser.push(b"a b\n"));
        assert!(
            parser.bytes.len() <= BLOCK && parser.later.iter().all(|block| block.len() <= BLOCK)
        );
        let mut count = 0;
        while let Ok(Some(_)) = parser.next(BOUNDS) {
            count += 1;
        }
        assert_eq!((count, parser.len()), (20 * BLOCK / 4, 0));
    }

    #[test]
    fn a_number_has_one_form() {
        for (text, number) in [("0", 0), ("-7", -7), ("9223372036854775807", i64::MAX)] {
            assert_eq!(integer(text.as_bytes()), Some(number));
        }
        for text in ["", "-", "-0", "+1", "01", " 1", "1 ", "1.0", "9223372036854775808"] {
            assert_eq!(integer(text.as_bytes()), None, "{text:?}");
        }
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_alike_in_any_pieces(
            parts in prop::collection::vec(prop_oneof![
                prop::sample::select(vec![
                    "*2\r\n", "*1\r\n", "$1\r\n", "a\r\n", "\"", "'", "\\x4", "get k\n", "*", "$",
                    "\r\n",
                ])
                .prop_map(|text| text.as_bytes().to_vec()),
                prop::collection::vec(any::<u8>(), 0..4),
            ], 0..20),
            piece in 1..9usize,
        ) {
            let bytes = parts.concat();
            prop_assert_eq!(parse(&bytes, piece), parse(&bytes, 1 << 20));
        }
    }
}
