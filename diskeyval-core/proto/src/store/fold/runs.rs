//! Keeps of a log only what its checks need, in memory that grows with its terms and not with its
//! entries.
//!
//! The checks (`fold.rs`, `replay.rs`) ask only whether an entry can be decoded, for its term, and
//! for the cluster of a genesis. Consecutive entries that agree in these are a *run*, and one small
//! entry stands in for all of them.

use alloc::vec::Vec;

use bytes::Bytes;

use super::Entries;
use crate::types::{Entry, Payload, Term};

#[derive(Debug, Default)]
pub(in crate::store) struct Runs(Vec<Run>);

#[derive(Debug)]
struct Run {
    kind: Kind,
    stand_in: Bytes,
    /// The place after its last entry.
    end: usize,
}

#[derive(Debug, PartialEq)]
enum Kind {
    Undecodable,
    Genesis(Bytes),
    Other(Term),
}

impl Runs {
    /// Returns the number of runs that end before a place.
    fn count_before(&self, place: usize) -> usize {
        self.0.partition_point(|run| run.end <= place)
    }
}

impl Entries for Runs {
    fn len(&self) -> usize {
        self.0.last().map_or(0, |run| run.end)
    }

    fn get(&self, place: usize) -> Option<&Bytes> {
        self.0.get(self.count_before(place)).map(|run| &run.stand_in)
    }

    fn push(&mut self, entry: &Bytes) {
        let kind = match Entry::parse(entry.clone()) {
            Err(_) => Kind::Undecodable,
            Ok(Entry { payload: Payload::Genesis(_), bytes, .. }) => Kind::Genesis(bytes),
            Ok(Entry { term, .. }) => Kind::Other(term),
        };
        let end = self.len() + 1;
        if let Some(last) = self.0.last_mut().filter(|last| last.kind == kind) {
            last.end = end;
            return;
        }
        let stand_in = match &kind {
            Kind::Undecodable => Bytes::new(),
            Kind::Genesis(bytes) => bytes.clone(),
            Kind::Other(term) => Entry::new(*term, Payload::Noop).bytes,
        };
        self.0.push(Run { kind, stand_in, end });
    }

    fn truncate(&mut self, len: usize) {
        self.0.truncate(len.checked_sub(1).map_or(0, |last| self.count_before(last) + 1));
        if let Some(last) = self.0.last_mut() {
            last.end = last.end.min(len);
        }
    }

    /// Returns one entry for each run.
    fn into_tail(self, place: usize) -> Vec<Bytes> {
        self.0.into_iter().filter(|run| run.end > place).map(|run| run.stand_in).collect()
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::VecDeque;

    use proptest::prelude::*;

    use super::*;

    fn term(entry: &Bytes) -> Option<Term> {
        Entry::parse(entry.clone()).ok().map(|entry| entry.term)
    }

    proptest! {
        #[test]
        fn runs_have_the_terms_of_their_entries(
            steps in proptest::collection::vec((0..5_u64, 0..6_usize), 0..20),
        ) {
            let (mut runs, mut all) = (Runs::default(), VecDeque::new());
            for (step, count) in steps {
                if step == 0 {
                    runs.truncate(all.len().saturating_sub(count));
                    all.truncate(all.len().saturating_sub(count));
                    continue;
                }
                for time in 0..count as u64 {
                    let entry = Entry::new(Term(step), Payload::Tick(time)).bytes;
                    let entry = if step == 1 { entry.slice(..1) } else { entry };
                    runs.push(&entry);
                    all.push_back(entry);
                }
            }
            prop_assert_eq!(runs.len(), all.len());
            for place in 0..=all.len() {
                prop_assert_eq!(runs.get(place).map(term), all.get(place).map(term));
            }
            let place = all.len() / 2;
            let mut expected: Vec<_> = all.into_tail(place).iter().map(term).collect();
            expected.dedup();
            prop_assert_eq!(runs.into_tail(place).iter().map(term).collect::<Vec<_>>(), expected);
        }
    }
}
