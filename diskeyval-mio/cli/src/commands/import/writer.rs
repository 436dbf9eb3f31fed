//! Writes the keys of an import in batches, and lists those that are left out.

use std::time::Duration;

use crate::verbs::ImportFlags;
use diskeyval_host::command::{Answer, Cause, Failed, Reply, Retries};
use diskeyval_host::{is_in_queue, is_lock_key};
use diskeyval_mio::Op;
use diskeyval_proto::internal::OpExt;

use super::losses::left_out;
use super::sorter::Sorter;
use super::temporary::Temporary;
use super::{Between, Checked, Item, Pair, Sink};
use crate::commands::Target;
use crate::commands::writes::decide;
use crate::exit::Failure;
use crate::log;
use crate::progress::{Counter, Progress};
use crate::table::count;

/// One write has this many keys at most, and ends after this many bytes.
const BATCH_KEYS: usize = 1000;
const BATCH_BYTES: usize = 256 << 10;

const TOO_LARGE: &str =
    "the key or the value is larger than this node allows (`maxKey`, `maxValue`)";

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
    refusal: Option<Failed>,
    progress: Option<Progress>,
}

impl<'t> Writer<'t> {
    pub(super) fn new(
        target: &'t mut dyn Target,
        checked: Option<Checked>,
        between: Option<Between>,
        flags: ImportFlags,
    ) -> Writer<'t> {
        let (written, total) = (Counter::default(), checked.map(|checked| checked.keys));
        let shown = written.clone();
        // The list of a dry run shows its progress.
        let progress = (!between.as_ref().is_some_and(|between| between.is_dry_run))
            .then(|| Progress::of_keys("importing".into(), move || (shown.get(), total)));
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
    ) -> Result<Answer, Failure> {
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
        let partly = |why: String| {
            Err(if written == 0 { Failed::refused(why) } else { Failed::unknown(why) })
        };
        Ok(match (self.refusal, done) {
            (Some(failed), _) if written == 0 => Err(failed),
            (Some(failed), _) => {
                partly(format!("only {are_written}: repeat the import ({failed})"))
            }
            (None, Err(failure)) if written == 0 => return Err(failure),
            (None, Err(failure)) => {
                // The exit code is that of the answer.
                _ = failure.report();
                partly(format!("only {are_written}: repeat the import"))
            }
            (None, Ok(())) if self.too_large > 0 && written == 0 => partly(TOO_LARGE.into()),
            (None, Ok(())) if self.too_large > 0 => partly(format!(
                "{are_written}, and {} too large: store such values elsewhere, or raise `maxValue`",
                count(self.too_large, "is", "are")
            )),
            (None, Ok(())) if self.lost > 0 => partly(format!(
                "{are_written}, and the import is incomplete, as stderr shows: --partial accepts \
                 that"
            )),
            (None, Ok(())) => Ok(match self.between.filter(|between| between.is_dry_run) {
                Some(between) => Reply::Count(between.listed as u64),
                None => Reply::Changed(self.revision, written),
            }),
        })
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
                None => decide(self.target, pairs.iter().map(Pair::set).collect())?
                    .map(|done| (done.revision, pairs.len())),
            };
            match done {
                Ok((revision, count)) => {
                    self.revision = revision;
                    self.written.add(count);
                    self.retries.succeeded();
                    return Ok(());
                }
                Err(failed) if failed.cause == Cause::TooLarge => {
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

impl Pair {
    /// Returns the operation that writes it.
    pub(super) fn set(&self) -> Op {
        let (key, value) = (self.key.clone(), self.value.clone());
        // Redis clients can give a key more than ten years.
        match self
            .seconds
            .map(|seconds| Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX))
        {
            Some(ttl) => Op::set_with_any_ttl(key, value.into(), ttl),
            None => Op::set(key, value),
        }
    }
}
