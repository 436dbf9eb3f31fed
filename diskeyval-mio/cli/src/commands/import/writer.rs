//! Writes the keys of an import in batches, and lists those that are left out.

use std::borrow::Cow;
use std::time::Duration;

use diskeyval_host::command::{Call, ImportFlags, Retries, text};
use diskeyval_host::{is_in_queue, is_lock_key};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::losses::left_out;
use super::sorter::Sorter;
use super::temporary::Temporary;
use super::{Between, Checked, Item, Pair, Sink};
use crate::commands::Target;
use crate::exit::Failure;
use crate::log;
use crate::progress::{Counter, Progress};
use crate::table::count;

/// One write has this many keys at most, and ends after this many bytes.
const BATCH_KEYS: usize = 1000;
const BATCH_BYTES: usize = 256 << 10;

/// The longest TTL that `batch` takes as `seconds`.
const TEN_YEARS: f64 = 315_360_000.0;

const TOO_LARGE: &str =
    "refused: the key or the value is larger than this node allows (`maxKey`, `maxValue`)";

pub(super) struct Writer<'t> {
    target: &'t mut dyn Target,
    /// `None`: all keys are set.
    between: Option<Between>,
    is_sorted: bool,
    batch: Vec<Pair>,
    bytes: usize,
    retries: Retries,
    written: Counter,
    revision: u64,
    left_out: u64,
    too_large: u64,
    /// The keys whose dates have passed.
    ended: u64,
    /// The losses that no check has foreseen, and that the user has not accepted.
    lost: u64,
    may_be_partial: bool,
    /// The answer that has ended the import.
    refusal: Option<String>,
    progress: Option<Progress>,
}

impl<'t> Writer<'t> {
    pub(super) fn new(
        target: &'t mut dyn Target,
        checked: Option<Checked>,
        between: Option<Between>,
        flags: ImportFlags,
    ) -> Writer<'t> {
        let (written, of_all) =
            (Counter::default(), checked.map_or_default(|checked| format!(" of {}", checked.keys)));
        let shown = written.clone();
        // The list of a dry run shows its progress.
        let progress = (!between.as_ref().is_some_and(|between| between.is_dry_run))
            .then(|| Progress::start(move || format!("{}{of_all} keys are written", shown.get())));
        Writer {
            target,
            between,
            is_sorted: checked.is_some_and(|checked| checked.is_sorted),
            batch: Vec::new(),
            bytes: 0,
            retries: Retries::default(),
            written,
            revision: 0,
            left_out: 0,
            too_large: 0,
            ended: 0,
            lost: 0,
            may_be_partial: flags.may_be_partial,
            refusal: None,
            progress,
        }
    }

    /// Writes all that a source has, and returns the answer.
    pub(super) fn write_all(
        mut self,
        source: impl FnOnce(Sink<'_>) -> Result<(), Failure>,
    ) -> Result<String, Failure> {
        // `--between` reads ranges, so the keys of a batch have to be neighbours.
        let done = match self.between.is_some() && !self.is_sorted {
            true => {
                Sorter::new(Temporary::new, log::warning).sort(source, &mut |item| self.take(item))
            }
            false => source(&mut |item| self.take(item)),
        };
        let done = done.and_then(|()| self.flush());
        drop(self.progress);
        let written = self.written.get();
        let are_written = format!("{} written", count(written, "key is", "keys are"));
        if self.left_out > 0 {
            log::notice(&format!("{} left out", count(self.left_out, "key is", "keys are")));
        }
        if self.ended > 0 {
            let ended = count(self.ended, "key has", "keys have");
            log::notice(&format!("{ended} expired since the export"));
        }
        if let Some(between) = &self.between {
            between.report_passed_over();
        }
        match (self.refusal, done) {
            (Some(answer), _) if written == 0 => Ok(answer),
            (Some(answer), _) => {
                Ok(format!("unknown: only {are_written}: repeat the import ({answer})"))
            }
            (None, Err(failure)) if written == 0 => Err(failure),
            (None, Err(failure)) => {
                // The exit code is that of the answer.
                _ = failure.report();
                Ok(format!("unknown: only {are_written}: repeat the import"))
            }
            (None, Ok(())) if self.too_large > 0 && written == 0 => Ok(TOO_LARGE.into()),
            (None, Ok(())) if self.too_large > 0 => Ok(format!(
                "unknown: {are_written}, and {} too large: store such values elsewhere, or raise \
                 `maxValue`",
                count(self.too_large, "is", "are")
            )),
            (None, Ok(())) if self.lost > 0 => Ok(format!(
                "{}: {are_written}, and the import is incomplete, as stderr shows: --partial \
                 accepts that",
                if written == 0 { "refused" } else { "unknown" }
            )),
            (None, Ok(())) => Ok(match self.between.filter(|between| between.is_dry_run) {
                Some(between) => format!("count {}", between.listed),
                None => format!("ok {} {written}", self.revision),
            }),
        }
    }

    fn take(&mut self, item: Item) -> Result<(), Failure> {
        match item {
            Item::Pair(pair) if is_lock_key(&pair.key) => {
                self.leave_out(&pair.key, "it would be a lock that nobody releases")
            }
            Item::Pair(pair) if is_in_queue(&pair.key) => {
                let why = "it would block a lock: give it a name outside `lock/`";
                return self.take(Item::Unsupported(pair.key, why.into()));
            }
            Item::Pair(pair) if pair.is_too_large() => {
                return self.take(Item::TooLarge(pair.key));
            }
            Item::Pair(pair) => {
                self.bytes += pair.key.len() + pair.value.len();
                self.batch.push(pair);
            }
            Item::Spared(key, why) => self.leave_out(&key, why),
            Item::Ended => self.ended += 1,
            Item::Unsupported(key, why) => {
                self.lost += u64::from(!self.may_be_partial);
                self.leave_out(&key, &why);
            }
            Item::TooLarge(key) => {
                self.too_large += 1;
                self.leave_out(&key, "it is too large");
            }
            Item::Loss(loss) => {
                self.lost += u64::from(!self.may_be_partial);
                log::notice(&loss);
            }
        }
        // A check doubles the operations for a key.
        let most = if self.between.is_some() { BATCH_KEYS / 2 } else { BATCH_KEYS };
        if self.batch.len() >= most || self.bytes >= BATCH_BYTES { self.flush() } else { Ok(()) }
    }

    fn leave_out(&mut self, key: &[u8], why: &str) {
        self.left_out += 1;
        log::notice(&left_out(key, why));
    }

    fn flush(&mut self) -> Result<(), Failure> {
        self.bytes = 0;
        let batch = std::mem::take(&mut self.batch);
        if batch.is_empty() { Ok(()) } else { self.write(&batch) }
    }

    /// Writes pairs, in halves if the node takes no batch of their size.
    fn write(&mut self, pairs: &[Pair]) -> Result<(), Failure> {
        loop {
            let done = match &mut self.between {
                Some(between) => between.write(self.target, pairs)?,
                None => write(self.target, pairs)?.map(|revision| (revision, pairs.len())),
            };
            match done {
                Ok((revision, count)) => {
                    self.revision = revision;
                    self.written.add(count);
                    self.retries.succeeded();
                    return Ok(());
                }
                Err(answer)
                    if answer == TOO_LARGE
                        || answer.starts_with("refused: ")
                            && answer.contains("bytes, and the limit is") =>
                {
                    return match pairs {
                        [pair] => self.take(Item::TooLarge(pair.key.clone())),
                        _ => pairs
                            .chunks(pairs.len().div_ceil(2))
                            .try_for_each(|half| self.write(half)),
                    };
                }
                Err(answer) if self.retries.wait_after(&answer) => {}
                Err(answer) => return Err(Failure::failed(self.refusal.insert(answer))),
            }
        }
    }
}

/// Sets keys in one write. Returns its revision, or the answer if it has failed.
pub(in crate::commands) fn write(
    target: &mut dyn Target,
    pairs: &[Pair],
) -> Result<Result<u64, String>, Failure> {
    Ok(send_batch(target, pairs.iter().map(Operation::set))?.map(|done| done.revision))
}

/// The answer to a batch.
#[derive(Deserialize)]
pub(super) struct Decided {
    pub(super) revision: u64,
    pub(super) applied: bool,
}

pub(super) fn send_batch<'p>(
    target: &mut dyn Target,
    operations: impl Iterator<Item = Operation<'p>>,
) -> Result<Result<Decided, String>, Failure> {
    let json = serde_json::to_vec(&Vec::from_iter(operations)).map_err(Failure::failed)?;
    let call = Call::of("batch", &[&json])?;
    drop(json);
    ask(target, &call)
}

/// Returns the JSON that a command answers, or else its answer as text.
pub(super) fn ask<A: DeserializeOwned>(
    target: &mut dyn Target,
    call: &Call,
) -> Result<Result<A, String>, Failure> {
    let answer = target.request(call)?;
    Ok(serde_json::from_slice(&answer).map_err(|_| {
        match answer.starts_with(b"error: the line is longer") {
            true => TOO_LARGE.into(),
            false => String::from_utf8_lossy(answer.trim_ascii_end()).into_owned(),
        }
    }))
}

/// An operation of the command `batch`.
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum Operation<'p> {
    Check {
        check: Cow<'p, str>,
        revision: u64,
    },
    Set {
        set: Cow<'p, str>,
        #[serde(flatten)]
        value: Encoded<'p>,
        #[serde(flatten)]
        ttl: Option<Ttl>,
    },
}

#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Encoded<'p> {
    Value(&'p str),
    Hex(String),
}

#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Ttl {
    Seconds(f64),
    Milliseconds(i64),
}

impl Operation<'_> {
    pub(super) fn set(Pair { key, value, seconds }: &Pair) -> Operation<'_> {
        let value = as_text(value).map_or_else(|| Encoded::Hex(hex::encode(value)), Encoded::Value);
        let ttl = seconds.map(|seconds| match seconds {
            ..=TEN_YEARS => Ttl::Seconds(seconds),
            _ => {
                let ttl = Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX);
                Ttl::Milliseconds(i64::try_from(ttl.as_millis()).unwrap_or(i64::MAX))
            }
        });
        Operation::Set { set: text::name(key), value, ttl }
    }
}

/// Returns a value as text, unless hexadecimal digits serve better: a node takes lines of twice the
/// largest value, and escapes can take more.
pub(super) fn as_text(value: &[u8]) -> Option<&str> {
    str::from_utf8(value)
        .ok()
        .filter(|plain| !text::has_escape(plain) && added_by_escapes(value) <= value.len())
}

/// Returns by how many bytes a text grows in JSON, at most.
fn added_by_escapes(text: &[u8]) -> usize {
    text.iter()
        .map(|byte| 5 * usize::from(*byte < b' ') + usize::from(matches!(byte, b'"' | b'\\')))
        .sum()
}
