//! `import`: sets the keys of an export, or of another store.

mod between;
mod bounded;
mod documents;
mod json_lines;
mod losses;
mod pipe;
mod redis;
mod sorter;
mod temporary;
mod writer;

use std::io::{BufReader, Read, Seek};

use diskeyval_host::command::Answer;
use diskeyval_host::io_error_text;

use super::files::{Input, LARGEST_VALUE, open, unreadable};
use super::{Source, Target};
use crate::exit::Failure;
use crate::verbs::ImportFlags;
use crate::{lines, log};
pub(super) use between::Between;
use losses::Losses;
use pipe::Pipe;
use temporary::Temporary;
use writer::Writer;

/// The unit of buffers and limits. With a smaller one, unit tests reach those quickly.
const MIB: usize = if cfg!(test) { 1 << 10 } else { 1 << 20 };

/// No node takes a larger key, whatever its limits are.
const LARGEST_KEY: usize = 64 << 10;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Pair {
    pub(super) key: Vec<u8>,
    pub(super) value: Vec<u8>,
    pub(super) seconds: Option<f64>,
}

impl Pair {
    /// Returns `true` if no node would take it.
    fn is_too_large(&self) -> bool {
        self.key.len() > LARGEST_KEY || self.value.len() as u64 > LARGEST_VALUE
    }
}

/// What the check of a file has found.
#[derive(Clone, Copy)]
struct Checked {
    keys: u64,
    /// Each key is greater than the one before.
    is_sorted: bool,
}

/// What a source has.
#[derive(Debug, PartialEq)]
enum Item {
    Pair(Pair),
    /// A lock or a leased key, which means nothing without its holder, and which of the two it is.
    Spared(Vec<u8>, &'static str),
    /// A key whose date has passed.
    Ended,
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
) -> Result<Answer, Failure> {
    if let Some(server) = redis::Server::of(name)? {
        if !flags.may_be_partial {
            let mut losses = Losses::default();
            server.check(flags.may_be_stale, &mut |item| {
                losses.note(&item);
                Ok(())
            })?;
            losses.refuse_unless_accepted(flags)?;
        }
        return Writer::new(target, None, between, flags)
            .write_all(|sink| server.copy(flags.may_be_stale, sink));
    }
    let (checked, input) = match open(name, source)? {
        Input::File(mut file) => (
            Some(check(&mut file, name, flags)?),
            file.rewind().map(|()| Input::File(file).into_reader()),
        ),
        Input::Stream(stream) => {
            let mut pipe = Pipe::new(stream, Temporary::new);
            (check_pipe(&mut pipe, name, flags)?, pipe.rewound())
        }
    };
    let mut input = input.map_err(|error| unreadable(name, &error))?;
    Writer::new(target, checked, between, flags)
        .write_all(|sink| read(&mut input, name, flags, sink))
}

/// Reads a whole file, and writes nothing.
fn check(input: &mut dyn Read, name: &str, flags: ImportFlags) -> Result<Checked, Failure> {
    let mut losses = Losses::default();
    let checked = survey(input, name, flags, &mut losses)?;
    losses.refuse_unless_accepted(flags).map(|()| checked)
}

/// Checks a pipe as far as it can be kept. Returns `None` if that is only its beginning.
fn check_pipe(pipe: &mut Pipe, name: &str, flags: ImportFlags) -> Result<Option<Checked>, Failure> {
    let mut losses = Losses::default();
    let checked = survey(pipe, name, flags, &mut losses);
    let checked = match &pipe.lacks_file {
        None => Some(checked?),
        Some(error) => {
            log::warning(&format!(
                "the pipe cannot be copied to TMPDIR: {}; so only its beginning is checked before \
                 the first write",
                io_error_text(error)
            ));
            None
        }
    };
    losses.refuse_unless_accepted(flags).map(|()| checked)
}

/// Counts the keys of a file. `losses` gets those that were found, also after a failure.
fn survey(
    input: &mut dyn Read,
    name: &str,
    flags: ImportFlags,
    losses: &mut Losses,
) -> Result<Checked, Failure> {
    let (mut checked, mut last) = (Checked { keys: 0, is_sorted: true }, None);
    let mut note = |item| {
        checked.keys += u64::from(!matches!(item, Item::Loss(_)));
        losses.note(&item);
        if let Item::Pair(Pair { key, .. }) = item {
            checked.is_sorted &= last.as_ref().is_none_or(|last| *last < key);
            last = Some(key);
        }
        Ok(())
    };
    read(input, name, flags, &mut note).map_err(|failure| failure.and("nothing was written"))?;
    if checked.keys == 0 {
        Err(Failure::input(format!("{name} has no keys: {}", json_lines::FORM)))
    } else {
        Ok(checked)
    }
}

/// Reads a file in the format that its beginning shows.
fn read(
    input: &mut dyn Read,
    name: &str,
    flags: ImportFlags,
    sink: Sink<'_>,
) -> Result<(), Failure> {
    let mut input = lines::decoded(BufReader::with_capacity(64 << 10, input))
        .map_err(|error| unreadable(name, &error))?;
    let mut start = Vec::new();
    input.by_ref().take(256).read_to_end(&mut start).map_err(|error| unreadable(name, &error))?;
    let start = start.trim_prefix(b"\xef\xbb\xbf");
    let dense: Vec<u8> = start.iter().copied().filter(|byte| !byte.is_ascii_whitespace()).collect();
    let input = start.chain(input);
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
        None if [r#"{"header""#, r#"{"kvs""#, r#"{"count""#]
            .map(str::as_bytes)
            .into_iter()
            .any(begins) =>
        {
            documents::read_etcd(input, name, sink)
        }
        None => json_lines::read(input, name, flags, sink),
    }
}

#[cfg(test)]
mod tests;
