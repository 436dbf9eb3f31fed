//! `import`: sets the keys of an export, which has a line of JSON for each.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek};
use std::time::Duration;

use diskeyval_host::command::line::{Line, read_line};
use diskeyval_host::command::text;
use diskeyval_host::io_error_text;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::Target;
use super::files::unreadable;
use crate::exit::Failure;
use crate::lines;
use crate::progress::{Counter, Progress};

/// One write has this many keys at most, and ends after this many bytes.
const BATCH_KEYS: usize = 1000;
const BATCH_BYTES: usize = 256 << 10;

/// The line of the largest value, with each byte escaped.
const LONGEST: usize = 100 << 20;

/// The TTLs that a node takes.
const TTLS: std::ops::RangeInclusive<Duration> = Duration::from_millis(10)..=Duration::from_secs(315_360_000);

const FORM: &str = r#"a line is {"key": "K", "value": "V"}, with "seconds" if the key expires"#;

pub(super) struct Pair {
    pub(super) key: Vec<u8>,
    pub(super) value: Vec<u8>,
    pub(super) seconds: Option<f64>,
}

/// Checks all lines, and then writes them. Returns the answer.
pub(super) fn run(target: &mut impl Target, mut input: impl Read, name: &str) -> Result<Vec<u8>, Failure> {
    // The input may be a pipe, and is read twice.
    let mut copy = tempfile::tempfile().map_err(|error| {
        Failure::failed(format!("cannot make a temporary file: {}; set TMPDIR", io_error_text(&error)))
    })?;
    io::copy(&mut input, &mut copy).map_err(|error| unreadable(name, &error))?;
    let total = pairs(&copy, name)?.try_fold(0, |count, pair| pair.map(|_| count + 1))?;
    if total == 0 {
        return Err(Failure::input(format!("{name} has no keys: {FORM}")));
    }
    let written = Counter::default();
    let shown = written.clone();
    let _progress = Progress::start(move || format!("{} of {total} keys are written", shown.get()));
    let (mut pairs, mut limit, mut revision) = (pairs(&copy, name)?, BATCH_KEYS, 0);
    let mut batch: Vec<Pair> = Vec::new();
    loop {
        let mut bytes: usize = batch.iter().map(Pair::bytes).sum();
        while batch.len() < limit && bytes < BATCH_BYTES {
            let Some(pair) = pairs.next().transpose()? else { break };
            bytes += pair.bytes();
            batch.push(pair);
        }
        let count = batch.len().min(limit);
        if count == 0 {
            return Ok(format!("ok {revision} {total}\n").into_bytes());
        }
        match write(target, &batch[..count])? {
            Ok(at) => {
                revision = at;
                written.add(batch.drain(..count).count());
            }
            Err(answer) if count > 1 && is_too_large(&answer) => limit = count / 2,
            Err(answer) if written.get() == 0 => return Ok(answer),
            Err(answer) => {
                let (done, why) = (written.get(), String::from_utf8_lossy(answer.trim_ascii_end()));
                let answer = format!(
                    "unknown: the first {done} of {total} keys are written: repeat the import ({why})\n"
                );
                return Ok(answer.into_bytes());
            }
        }
    }
}

/// Returns `true` if a node has refused a batch for its size, or a key or value in it.
fn is_too_large(answer: &[u8]) -> bool {
    let answer = String::from_utf8_lossy(answer);
    !answer.starts_with("unknown:")
        && ["bytes, and the limit is", "the line is longer"].iter().any(|why| answer.contains(why))
}

/// Sets keys in one write. Returns its revision, or the answer if it has failed.
pub(super) fn write(target: &mut impl Target, pairs: &[Pair]) -> Result<Result<u64, Vec<u8>>, Failure> {
    let operations: Value = pairs.iter().map(Pair::operation).collect();
    let answer = target.request(format!("batch {operations}").as_bytes())?;
    let revision = serde_json::from_slice::<Value>(&answer).ok().and_then(|done| done["revision"].as_u64());
    Ok(revision.ok_or(answer))
}

impl Pair {
    fn bytes(&self) -> usize {
        self.key.len() + self.value.len()
    }

    fn operation(&self) -> Value {
        let mut operation = json!({"set": text::name(&self.key), "value": text::name(&self.value)});
        // A node takes lines of twice the largest value, and escapes can take more.
        if operation["value"].to_string().len() > 2 * self.value.len() + 2 {
            let digits = self.value.iter().flat_map(|byte| [byte >> 4, byte & 15]);
            let digits: String = digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect();
            operation = json!({"set": text::name(&self.key), "hex": digits});
        }
        if let Some(seconds) = self.seconds {
            operation["seconds"] = seconds.into();
        }
        operation
    }

    fn parse(line: &[u8]) -> Result<Pair, String> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields, expecting = "an object")]
        struct Given {
            key: String,
            value: String,
            seconds: Option<Value>,
            /// As `scan` and `watch` print it.
            #[serde(default, rename = "revision")]
            _revision: Option<IgnoredAny>,
        }

        // The message of the parser may quote a value.
        let given: Given = serde_json::from_slice(line)
            .map_err(|error| format!("something is wrong at column {}", error.column()))?;
        let bytes = |given: &str| text::named(given).ok_or("there is a `\\` without a meaning");
        let is_ttl =
            |seconds: &f64| Duration::try_from_secs_f64(*seconds).is_ok_and(|ttl| TTLS.contains(&ttl));
        let seconds = |given: Value| {
            given.as_f64().filter(is_ttl).ok_or("`seconds` is a number from 0.01 to 315360000")
        };
        Ok(Pair {
            key: bytes(&given.key)?,
            value: bytes(&given.value)?,
            seconds: given.seconds.map(seconds).transpose()?,
        })
    }
}

/// Reads a file from its start. Blank lines and comments are skipped.
fn pairs(file: &File, name: &str) -> Result<impl Iterator<Item = Result<Pair, Failure>>, Failure> {
    let open = || -> io::Result<Box<dyn BufRead>> {
        let mut file = file.try_clone()?;
        file.rewind()?;
        lines::decoded(BufReader::new(file))
    };
    let (mut input, mut number) = (open().map_err(|error| unreadable(name, &error))?, 0);
    Ok(std::iter::from_fn(move || {
        loop {
            number += 1;
            let pair = match read_line(&mut input, LONGEST) {
                Err(error) => return Some(Err(unreadable(name, &error))),
                Ok(Line::End) => return None,
                Ok(Line::TooLong) => Err(format!("it is longer than {LONGEST} bytes")),
                Ok(Line::Whole(line)) => {
                    match line.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&line).trim_ascii() {
                        [] | [b'#', ..] => continue,
                        line => Pair::parse(line),
                    }
                }
            };
            let wrong =
                |why| Failure::input(format!("{name}, line {number}: {why}; {FORM}; nothing was written"));
            return Some(pair.map_err(wrong));
        }
    }))
}
