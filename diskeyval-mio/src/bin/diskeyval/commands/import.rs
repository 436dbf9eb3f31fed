//! `import`: sets the keys of an export, or of another store.

mod between;
mod documents;
mod json_lines;
mod long_strings;
mod losses;
mod redis;
mod writer;

use std::io::{self, BufReader, Cursor, Read, Seek};

use diskeyval_host::command::ImportFlags;
use diskeyval_mio::Bytes;

use super::files::{Input, LARGEST_VALUE, open, unreadable};
use super::{Source, Target};
use crate::exit::Failure;
use crate::lines;
pub(super) use between::Between;
use losses::Losses;
use writer::Writer;
pub(super) use writer::write;

/// A pipe with up to so many bytes is checked in memory.
const KEPT_IN_MEMORY: u64 = 8 << 20;

#[derive(Debug, PartialEq)]
pub(super) struct Pair {
    pub(super) key: Vec<u8>,
    pub(super) value: Vec<u8>,
    pub(super) seconds: Option<f64>,
}

/// What a source has.
#[derive(Debug, PartialEq)]
enum Item {
    Pair(Pair),
    /// A lock or a leased key, which means nothing without its holder, and which of the two it is.
    Spared(Vec<u8>, &'static str),
    /// A key that cannot be imported, and why.
    Unsupported(Vec<u8>, String),
    /// A key whose value no node would take.
    TooLarge(Vec<u8>),
    /// Something else that an import would lose.
    Loss(String),
}

/// Takes the items of a source. An error ends the import.
type Sink<'s> = &'s mut dyn FnMut(Item) -> Result<(), Failure>;

/// Checks all of a source, and then writes its keys. Returns the answer.
pub(super) fn run(
    target: &mut dyn Target,
    name: &str,
    flags: ImportFlags,
    between: Option<Between>,
    source: Source,
) -> Result<String, Failure> {
    if flags.is_literal && flags.is_escaped {
        return Err(Failure::input("--literal and --escaped exclude each other: give one"));
    }
    if let Some(server) = redis::Server::of(name)? {
        if !flags.may_be_partial {
            let mut losses = Losses::default();
            server.check(flags.may_be_stale, &mut |item| {
                losses.note(&item);
                Ok(())
            })?;
            losses.refuse()?;
        }
        return Writer::new(target, None, between, flags)
            .write_all(|sink| server.copy(flags.may_be_stale, sink));
    }
    let (copy, input) = twice(open(name, source)?).map_err(|error| unreadable(name, &error))?;
    let total = copy.map(|copy| count(copy, name, flags)).transpose()?;
    if let Input::File(file) = &input {
        (&*file).rewind().map_err(|error| unreadable(name, &error))?;
    }
    Writer::new(target, total, between, flags).write_all(|sink| read(input.into_reader(), name, flags, sink))
}

/// Returns a reader for the check, and the input for the writes. A long pipe is only checked if there is a temporary directory.
fn twice(input: Input) -> io::Result<(Option<Box<dyn Read>>, Input)> {
    let mut pipe = match input {
        Input::File(file) => return Ok((Some(Box::new(file.try_clone()?)), Input::File(file))),
        Input::Stream(pipe) => pipe,
    };
    let mut start = Vec::new();
    let is_all = (pipe.by_ref().take(KEPT_IN_MEMORY).read_to_end(&mut start)? as u64) < KEPT_IN_MEMORY;
    let start = Cursor::new(Bytes::from(start));
    if is_all {
        return Ok((Some(Box::new(start.clone())), Input::Stream(Box::new(start))));
    }
    let Ok(mut copy) = tempfile::tempfile() else {
        return Ok((None, Input::Stream(Box::new(start.chain(pipe)))));
    };
    io::copy(&mut start.chain(pipe), &mut copy)?;
    copy.rewind()?;
    twice(Input::File(copy))
}

/// Checks a file, and returns the number of its keys.
fn count(input: Box<dyn Read>, name: &str, flags: ImportFlags) -> Result<u64, Failure> {
    let (mut total, mut losses) = (0, Losses::default());
    let mut note = |item| {
        total += u64::from(!matches!(item, Item::Loss(_)));
        losses.note(&item);
        Ok(())
    };
    read(input, name, flags, &mut note).map_err(|failure| failure.and("nothing was written"))?;
    if !flags.may_be_partial {
        losses.refuse()?;
    }
    if total == 0 {
        Err(Failure::input(format!("{name} has no keys: {}", json_lines::FORM)))
    } else {
        Ok(total)
    }
}

/// Reads a file in the format that its beginning shows.
fn read(input: Box<dyn Read>, name: &str, flags: ImportFlags, sink: Sink<'_>) -> Result<(), Failure> {
    let mut input = lines::decoded(input).map_err(|error| unreadable(name, &error))?;
    let mut start = Vec::new();
    input.by_ref().take(256).read_to_end(&mut start).map_err(|error| unreadable(name, &error))?;
    let start = start.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&start);
    let dense: Vec<u8> = start.iter().copied().filter(|byte| !byte.is_ascii_whitespace()).collect();
    let input = BufReader::new(long_strings::Shortened::new(
        start.chain(input),
        usize::try_from(LARGEST_VALUE).unwrap_or(usize::MAX),
    ));
    let begins = |mark: &[u8]| dense.starts_with(mark);
    let others: [(&[u8], &str); 4] = [
        (b"dkv-snap", "a backup: `diskeyval backup export` makes an export of it"),
        (b"\x1f\x8b", "compressed: pipe it through `gunzip` into `import -`"),
        (b"REDIS0", "a dump of Redis: start a server with it, and import redis://HOST:PORT"),
        (b"VALKEY", "a dump of Valkey: start a server with it, and import redis://HOST:PORT"),
    ];
    match others.iter().find(|(mark, _)| begins(mark)) {
        Some((_, what)) => Err(Failure::input(format!("{name} is {what}"))),
        None if begins(b"[") => documents::read_consul(input, name, sink),
        None if [r#"{"header""#, r#"{"kvs""#, r#"{"count""#].map(str::as_bytes).into_iter().any(begins) => {
            documents::read_etcd(input, name, sink)
        }
        None => json_lines::read(input, name, flags, sink),
    }
}

#[cfg(test)]
mod tests;
