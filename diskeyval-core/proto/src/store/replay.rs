//! Checks the entries of a recovered log: each has to be possible after the one before it.

use alloc::vec::{IntoIter, Vec};

use bytes::Bytes;

use super::Recalled;
use crate::types::{ClusterId, Entry, EntryId, Payload, Term};

/// Returns the entries after another one, in order. An error describes an entry that no node can
/// have written.
#[derive(Debug)]
pub(crate) struct Replay {
    entries: IntoIter<Bytes>,
    last: Term,
    /// A node has entered the term of each of its entries.
    entered: Term,
    /// `None` before the genesis.
    cluster: Option<ClusterId>,
}

impl Replay {
    /// Checks entries that follow one of the term `last`, in the log of this cluster, if it was
    /// bootstrapped by then.
    pub(crate) fn new(entries: Vec<Bytes>, last: Term, cluster: Option<ClusterId>) -> Replay {
        Replay { entries: entries.into_iter(), last, entered: Term(u64::MAX), cluster }
    }
}

impl Iterator for Replay {
    type Item = Result<Entry, &'static str>;

    fn next(&mut self) -> Option<Self::Item> {
        let Ok(entry) = Entry::parse(self.entries.next()?) else {
            return Some(Err("cannot be understood"));
        };
        let fits = match (&entry.payload, self.cluster) {
            (Payload::Genesis(genesis), cluster) => {
                cluster.is_none_or(|cluster| cluster == genesis.cluster)
            }
            (_, cluster) => cluster.is_some(),
        };
        if !fits || !(self.last..=self.entered).contains(&entry.term) {
            return Some(Err("does not fit after the one before it"));
        }
        if let Payload::Genesis(genesis) = &entry.payload {
            self.cluster = Some(genesis.cluster);
        }
        self.last = entry.term;
        Some(Ok(entry))
    }
}

impl Recalled {
    /// Returns the entries after a snapshot with this end, of this cluster. An error describes what
    /// no node can have written.
    pub(crate) fn take_log(
        &mut self,
        after: Option<(EntryId, ClusterId)>,
    ) -> Result<Replay, &'static str> {
        if self.term > Term::MAX_VALID {
            return Err("a term that no node has counted to");
        }
        let (last, cluster) = after.unzip();
        let last = last.unwrap_or_default();
        if last != self.base {
            return Err("an end that is not that of the snapshot");
        }
        Ok(Replay {
            entered: self.term,
            ..Replay::new(core::mem::take(&mut self.entries), last.term, cluster)
        })
    }
}
