//! Programs whose transactions count ranges, add and append: seats with a limit, a tally, and a
//! feed.
//!
//! Each transaction reports what its function has seen, and the model of the store checks that
//! (E10).

mod feed;
mod seats;
mod tally;

use core::time::Duration;
use std::collections::BTreeMap;

use bytes::Bytes;
use diskeyval_core::host::{Commit, Handle, Transaction};
use diskeyval_core::{Error, Expiry, IntoBytes, KeyRange, Refusal, Scan};

use super::dropping::interrupt;
use super::programs::{Shared, join, span};
use crate::schedule::choice::Choices;
use crate::trace::observe::Rule;
use crate::trace::sighting::{Reading, Seen, Sighting};
use crate::workload::ALLOWED;
use crate::workload::program::Instruction;
use crate::workload::tasks::{Place, Process};

/// What has to go on once a majority is undisturbed.
pub(super) const ALL: &[&str] = &["seats", "tally", "append", "cursor"];

/// What all processes have been told.
#[derive(Default)]
pub(super) struct Records {
    /// The highest revision of a commit.
    revision: u64,
    /// The sum of all additions to the tally.
    added: u64,
    /// The keys and values of all appends.
    appended: BTreeMap<Bytes, Bytes>,
}

/// A process that runs these programs.
#[derive(Clone)]
struct Caller {
    handle: Handle,
    place: Place,
    is_observer: bool,
    book: Shared,
}

/// Starts the programs of a process, which first wait for a time. `seed` decides their pauses.
pub(super) fn begin(
    process: &mut Process,
    (place, is_observer): (Place, bool),
    seed: u64,
    after: Duration,
    book: &Shared,
) {
    let caller = Caller { handle: process.handle.clone(), place, is_observer, book: book.clone() };
    let choices = |program: u64| Choices::from_seed(seed.wrapping_add(program));
    process.spawn(repeat(caller.clone(), choices(1), after, seats::call));
    process.spawn(repeat(caller.clone(), choices(2), after, tally::call));
    process.spawn(repeat(caller.clone(), choices(3), after, feed::call));
    process.spawn(feed::follow(caller, choices(4)));
}

/// Makes calls again and again, often several at once, so that they travel as a chain. Some are
/// dropped.
async fn repeat(
    caller: Caller,
    mut choices: Choices<'static>,
    after: Duration,
    call: impl AsyncFn(&Caller, &mut Choices<'static>) -> Result<(), Error>,
) {
    caller.handle.sleep(after).await;
    loop {
        let at_once = *choices.pick(&[1, 1, 2, 4]);
        let one = |_| {
            let mut own = Choices::from_seed(choices.below(u64::MAX));
            let mut drops =
                choices.chance(1, 10).then(|| Choices::from_seed(choices.below(u64::MAX)));
            let (caller, call) = (&caller, &call);
            Box::pin(async move {
                let result = match &mut drops {
                    Some(drops) => interrupt(&caller.handle, drops, call(caller, &mut own)).await,
                    None => Some(call(caller, &mut own).await),
                };
                if let Some(Err(error)) = result {
                    caller.note_error(&error);
                }
            })
        };
        join((0..at_once).map(one).collect()).await;
        caller.handle.sleep(span(&mut choices, 400)).await;
    }
}

impl Caller {
    fn unique(&self) -> Bytes {
        format!("v{}", self.book.borrow_mut().unique()).into()
    }

    fn blame(&self, rule: Rule, what: &str) {
        self.book.borrow_mut().blame(rule, format!("{} {what}", self.place));
    }

    fn cover(&self, name: &'static str) {
        self.book.borrow_mut().reports.push(Instruction::Covered(name));
    }

    /// Counts a round of a program, and a line of the coverage.
    fn complete(&self, program: &'static str, line: &'static str) {
        self.book.borrow_mut().complete(program);
        self.cover(line);
        if self.is_observer {
            self.cover("ranges: a round at an observer");
        } else if self.place.node().is_none() {
            self.cover("ranges: a round at a remote client");
        }
    }

    fn note_error(&self, error: &Error) {
        if let Error::Refused(
            Refusal::NotApplied { .. } | Refusal::BadBatch { .. } | Refusal::NotFetched,
        ) = error
        {
            self.blame(Rule::H19, &format!("makes a valid call, which fails: {error}"));
        }
    }

    /// Runs a transaction, and reports what it has seen.
    async fn transaction(
        &self,
        mut body: impl FnMut(&mut Observed<'_>) -> Result<(), Error>,
    ) -> Result<Option<Commit>, Error> {
        let since = self.book.borrow().ranges.revision;
        let observe = |transaction: &mut Transaction| {
            let mut observed =
                Observed { transaction, sighting: Sighting { since, ..Sighting::default() } };
            body(&mut observed).map(|()| observed.sighting)
        };
        let (mut sighting, commit) = self.handle.transaction_with_commit(observe).await?;
        sighting.commit = commit.map(|commit| commit.revision);
        let book = &mut *self.book.borrow_mut();
        book.ranges.revision = book.ranges.revision.max(sighting.commit.unwrap_or(0));
        book.reports.push(Instruction::Sighted(self.place, Box::new(sighting)));
        Ok(commit)
    }
}

/// A transaction that notes its reads and changes. Additions and appends go to `transaction`
/// itself.
struct Observed<'t> {
    transaction: &'t mut Transaction,
    sighting: Sighting,
}

impl Observed<'_> {
    fn note(&mut self, range: KeyRange, seen: Seen) {
        self.sighting.readings.push(Reading {
            range,
            changes: self.sighting.changes.clone(),
            seen,
        });
    }

    fn get(&mut self, key: impl IntoBytes) -> Result<Option<Bytes>, Error> {
        let key = key.into_bytes();
        let value = self.transaction.get(key.clone())?;
        let pairs = value.iter().map(|value| (key.clone(), value.clone())).collect();
        self.note(KeyRange::one(key), Seen::Pairs { pairs, reversed: false, limit: 1 });
        Ok(value)
    }

    fn count(&mut self, range: KeyRange) -> Result<u64, Error> {
        let count = self.transaction.count(range.clone())?;
        self.note(range, Seen::Count(count));
        Ok(count)
    }

    fn range(
        &mut self,
        range: KeyRange,
        reversed: bool,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, Error> {
        let scan = Scan::from(range.clone()).limit(limit);
        let pairs = self.transaction.range(if reversed { scan.reversed() } else { scan })?;
        self.note(range, Seen::Pairs { pairs: pairs.clone(), reversed, limit });
        Ok(pairs)
    }

    fn set(&mut self, key: impl IntoBytes, value: Bytes, expiry: Expiry) {
        let key = key.into_bytes();
        self.transaction.set_with(key.clone(), value.clone(), expiry);
        self.sighting.changes.insert(key, Some(value));
    }

    fn delete(&mut self, key: impl IntoBytes) {
        let key = key.into_bytes();
        self.transaction.delete(key.clone());
        self.sighting.changes.insert(key, None);
    }
}
