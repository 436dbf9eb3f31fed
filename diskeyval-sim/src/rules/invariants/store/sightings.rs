//! Checks that transactions are strictly serializable, with their ranges.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::StoreModel;
use crate::trace::sighting::{Reading, Seen, Sighting};

impl StoreModel {
    /// Checks that a transaction has seen the state just before its commit, and that its changes
    /// are those of the commit. Without a commit, it must have seen one state of the time of its
    /// call.
    pub(crate) fn check_sighting(&self, sighting: &Sighting) -> Result<(), String> {
        let Sighting { since, commit, readings, changes } = sighting;
        let wrong_at = |revision| readings.iter().find(|reading| !self.shows(reading, revision));
        let Some(commit) = *commit else {
            if (*since..=self.applied).rev().any(|revision| wrong_at(revision).is_none()) {
                return Ok(());
            }
            return Err(format!(
                "has seen {readings:?}, and no state from {since} to {} is like that",
                self.applied
            ));
        };
        if let Some(reading) = wrong_at(commit - 1) {
            return Err(format!(
                "has seen {reading:?}, which is not the state before its commit at {commit}"
            ));
        }
        for (key, value) in changes {
            let stored =
                self.found_all(commit, |other| other == key).next().map(|(_, found)| found.value);
            if stored != *value {
                return Err(format!(
                    "has left {key:?} as {value:?}, but its commit at {commit} has made it \
                     {stored:?}"
                ));
            }
        }
        Ok(())
    }

    /// Returns `true` if a read has the right result for the state at a revision.
    fn shows(&self, Reading { range, changes, seen }: &Reading, revision: u64) -> bool {
        let stored = self.found_all(revision, |key| range.contains(key));
        let mut keys: BTreeMap<&Bytes, Option<Bytes>> =
            stored.map(|(key, found)| (key, Some(found.value))).collect();
        keys.extend(
            changes
                .iter()
                .filter(|(key, _)| range.contains(key))
                .map(|(key, value)| (key, value.clone())),
        );
        let mut expected: Vec<(Bytes, Bytes)> =
            keys.into_iter().filter_map(|(key, value)| Some((key.clone(), value?))).collect();
        match seen {
            Seen::Count(count) => *count == expected.len() as u64,
            Seen::Pairs { pairs, reversed, limit } => {
                if *reversed {
                    expected.reverse();
                }
                expected.truncate(*limit);
                *pairs == expected
            }
        }
    }
}
