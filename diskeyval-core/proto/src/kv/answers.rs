//! The numbered writes of one writer that were applied, with their results.
//!
//! 1. All writes with numbers below the low-water mark (`floor`) have ended for their writer, and
//!    are never applied again.
//! 2. At and above it, a result is stored for exactly those numbers that were applied.

use alloc::collections::VecDeque;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use crate::bounded::bounded_queue;
use crate::mutants::{Mutant, is};
use crate::types::{Outcome, WriteResult};

/// The maximum number of stored results of one writer.
pub(super) const MAX_ANSWERS: usize = 1 << 20;

/// How to handle a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// It is new: apply it, and record the result.
    New,
    /// It was applied before, with this result.
    Applied(WriteResult),
    /// Its writer has declared its number as ended. Do not apply it; no request waits for it.
    Stale,
    /// Its session does not exist, or has ended.
    NoSession,
    /// Its number is too far above the low-water mark.
    TooFar,
}

/// The results of the writes of one session.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Answers {
    /// The low-water mark. The writer raises it with its entries.
    floor: u64,
    /// The result of write `floor + i` at index `i`, or `None` if that write was not applied.
    #[serde(deserialize_with = "bounded_queue::<MAX_ANSWERS, _, _>")]
    results: VecDeque<Option<WriteResult>>,
    #[serde(skip)]
    summed: Summed,
    /// The bytes that the results of batches take outside of `results`.
    #[serde(skip)]
    batch_bytes: usize,
}

/// The sum of the hashes of all results with numbers below `end`. Most results are dropped before
/// their hash is needed, so the others are added when the hash of the whole state is due.
#[derive(Clone, Debug, Default, Hash)]
struct Summed {
    end: u64,
    hashes: u128,
}

impl Default for Answers {
    fn default() -> Answers {
        Answers { floor: 1, results: VecDeque::new(), summed: Summed::default(), batch_bytes: 0 }
    }
}

impl Answers {
    /// Checks whether a write has been applied before. A new one is at most `window` above the
    /// low-water mark. Its entry declares all numbers below `floor` as ended, so their results are
    /// dropped. `session` is the writer's session.
    #[inline(always)]
    pub(super) fn check_repeat(
        &mut self,
        (session, seq, floor): (u64, u64, u64),
        window: u64,
    ) -> Verdict {
        while self.floor < floor.min(seq) {
            if let Some(Some(result)) = self.results.pop_front() {
                self.batch_bytes -= batch_bytes(&result);
                if self.floor < self.summed.end {
                    let hash = answer_hash(session, self.floor, &result);
                    self.summed.hashes = self.summed.hashes.wrapping_sub(hash);
                }
            }
            if self.results.is_empty() {
                self.floor = floor.min(seq);
            } else {
                self.floor += 1;
            }
        }
        let Some(ahead) = seq.checked_sub(self.floor) else { return Verdict::Stale };
        if ahead >= window {
            return Verdict::TooFar;
        }
        let slot = usize::try_from(ahead).ok().and_then(|ahead| self.results.get(ahead));
        let Some(Some(result)) = slot else { return Verdict::New };
        if is(Mutant::NoDedupe) {
            return Verdict::New;
        }
        Verdict::Applied(result.clone())
    }

    /// Records the result of a new write.
    #[inline(always)]
    pub(super) fn record(&mut self, (session, seq): (u64, u64), result: WriteResult) {
        let Ok(ahead) = usize::try_from(seq - self.floor) else { return };
        if seq < self.summed.end {
            self.summed.hashes =
                self.summed.hashes.wrapping_add(answer_hash(session, seq, &result));
        }
        self.batch_bytes += batch_bytes(&result);
        if self.results.len() < ahead {
            self.results.resize(ahead, None);
        }
        match self.results.get_mut(ahead) {
            Some(slot) => *slot = Some(result),
            None => self.results.push_back(Some(result)),
        }
    }

    /// Estimates the memory of all results in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.results.len() * size_of::<Option<WriteResult>>() + self.batch_bytes
    }

    /// Counts the memory of results that were read from a snapshot.
    pub(super) fn count_bytes(&mut self) {
        self.batch_bytes = self.results.iter().flatten().map(batch_bytes).sum();
    }

    /// Returns the low-water mark.
    pub(super) fn floor(&self) -> u64 {
        self.floor
    }

    /// Returns the result of a write, if it is stored.
    pub(super) fn get(&self, seq: u64) -> Option<&WriteResult> {
        let ahead = usize::try_from(seq.checked_sub(self.floor)?).ok()?;
        self.results.get(ahead)?.as_ref()
    }

    /// Returns the latest result. Only a mutant calls this.
    pub(super) fn last(&self) -> Option<&WriteResult> {
        self.results.back()?.as_ref()
    }

    /// Returns the sum of the hashes of all results.
    pub(super) fn hash(&self, session: u64) -> u128 {
        let from = self.summed.end.max(self.floor);
        let known =
            usize::try_from(from - self.floor).unwrap_or(usize::MAX).min(self.results.len());
        let hash = |(seq, result): (u64, &Option<WriteResult>)| {
            result.as_ref().map_or(0, |result| answer_hash(session, seq, result))
        };
        (from..)
            .zip(self.results.range(known..))
            .map(hash)
            .fold(self.summed.hashes, u128::wrapping_add)
    }

    /// Adds the hashes of the results that were recorded since the last time.
    pub(super) fn sum_up(&mut self, session: u64) {
        self.summed =
            Summed { hashes: self.hash(session), end: self.floor + self.results.len() as u64 };
    }

    /// Returns `true` if a node can have written this to a snapshot: a list never ends with a gap,
    /// nor exceeds the window.
    pub(super) fn is_possible(&self, window: u64) -> bool {
        let within =
            self.results.len() as u64 <= window && self.floor.checked_add(window).is_some();
        self.results.back().is_none_or(Option::is_some) && within
    }
}

/// Returns the memory of a result outside of the list.
fn batch_bytes(result: &WriteResult) -> usize {
    match result {
        WriteResult::Batch(batch) => size_of_val(&**batch) + size_of_val(&batch.results[..]),
        WriteResult::Command(_) | WriteResult::OneSet(_) => 0,
    }
}

fn answer_hash(session: u64, seq: u64, result: &WriteResult) -> u128 {
    let (kind, revision, detail) = match result {
        WriteResult::Command(Outcome::Set { revision }) => (1, *revision, 0),
        WriteResult::Command(Outcome::Deleted { revision, found }) => {
            (2, *revision, u64::from(*found))
        }
        WriteResult::Command(Outcome::Swapped { revision }) => (3, *revision, 0),
        WriteResult::Command(Outcome::Mismatch { revision, actual }) => (4, *revision, *actual),
        // As below, for the encoding of this one result.
        WriteResult::OneSet(revision) => (6, *revision, xxh3_64(&[1, 1])),
        WriteResult::Batch(result) => {
            let results = postcard::to_vec(&result.results).unwrap_or_default();
            (5 + u64::from(result.applied), result.revision, xxh3_64(&results))
        }
    };
    let mut bytes = [0; 40];
    for (chunk, field) in
        bytes.as_chunks_mut().0.iter_mut().zip([session, seq, kind, revision, detail])
    {
        *chunk = u64::to_le_bytes(field);
    }
    xxh3_128(&bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes of earlier releases compare these hashes, and read these bytes.
    #[test]
    fn one_set_is_hashed_and_stored_like_any_batch() {
        let short = WriteResult::OneSet(7);
        let long = WriteResult::Batch(short.clone().into_batch().expect("a batch").into());
        assert_eq!(answer_hash(1, 2, &short), answer_hash(1, 2, &long));
        assert_eq!(postcard::from_bytes(&postcard::to_vec(&long).expect("bytes")), Ok(short));
    }
}
