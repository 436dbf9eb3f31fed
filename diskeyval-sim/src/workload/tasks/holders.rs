//! H1: no process holds a lock while another one is within a time that `remaining()` has promised.
//!
//! A promise ends early only if the holder drops the lock or dies, or if a program sets the key of
//! the lock again with its lease: not by any other write, nor by a signal or `end()`. Nor does a
//! shutdown end a plain lease whose `remaining()` the program has read.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use diskeyval_core::{Expiry, Instant, Request};
use diskeyval_host::is_lock_key;
use diskeyval_host::simulation::Context;
use diskeyval_proto::inspect::operation::{Effect, Operation, operations};

use super::Place;
use crate::trace::observe::{Rule, Violation};

/// The locks of all processes.
#[derive(Default)]
pub(crate) struct Holders {
    /// For the key of each lock: until when the lock was promised, by the clock of its process.
    promises: BTreeMap<Place, BTreeMap<Bytes, Instant>>,
    /// The keys of locks that a program has tried to set with a lease.
    broken: BTreeSet<Bytes>,
    violation: Option<Violation>,
}

/// Returns the key without its lease.
fn queue_of(key: &[u8]) -> &[u8] {
    &key[..key.iter().rposition(|byte| *byte == b'/').unwrap_or(0)]
}

impl Holders {
    pub(super) fn see_request(&mut self, place: Place, context: &Context, request: &Request) {
        if let Request::SpareLeases(spared) = request
            && let Some((_, left)) = context
                .spared_leases()
                .into_iter()
                .find(|(number, left)| !left.is_zero() && !spared.contains(number))
        {
            let what = format!(
                "{place} ends a lease as it stops, although it was promised for {left:.1?} more"
            );
            self.violation.get_or_insert(Violation::new(Rule::H1, what));
        }
        if let Request::Batch(batch) = request {
            let is_entry = |op: &Operation| {
                matches!(op.effect, Effect::Set(_, Expiry::Lease(_))) && is_lock_key(&op.key)
            };
            self.broken.extend(operations(batch).filter(is_entry).map(|op| op.key));
        }
    }

    pub(super) fn forget(&mut self, place: Place) {
        self.promises.remove(&place);
    }

    /// Checks the locks of a process that has run. `clock` reads the clock of another process.
    pub(super) fn see_process(
        &mut self,
        place: Place,
        context: &Context,
        clock: impl Fn(Place) -> Instant,
    ) {
        let (former, now) = (self.promises.remove(&place).unwrap_or_default(), clock(place));
        for (key, remaining) in
            context.held_locks().into_iter().filter(|(key, _)| !self.broken.contains(key))
        {
            for (other, locks) in self.promises.iter().filter(|_| !remaining.is_zero()) {
                let queue = key.slice_ref(queue_of(&key));
                let same =
                    locks.range(queue.clone()..).take_while(|(of, _)| of.starts_with(&queue));
                let same = same.filter(|(of, _)| !self.broken.contains(*of));
                if let Some(left) =
                    same.map(|(_, until)| until.since(clock(*other))).find(|left| !left.is_zero())
                {
                    let name = queue_of(&key)
                        .splitn(3, |byte| *byte == b'/')
                        .last()
                        .unwrap_or_default()
                        .escape_ascii();
                    let what = format!(
                        "{place} holds the lock {name}, which was promised to {other} for \
                         {left:.1?} more"
                    );
                    self.violation.get_or_insert(Violation::new(Rule::H1, what));
                }
            }
            let until = former.get(&key).copied().unwrap_or_default().max(now + remaining);
            self.promises.entry(place).or_default().insert(key, until);
        }
    }

    pub(super) fn check(&self) -> Result<(), Violation> {
        self.violation.clone().map_or(Ok(()), Err)
    }
}
