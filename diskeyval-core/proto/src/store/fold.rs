//! Replays the records of a log: determines the term, the vote, and the entries after a snapshot.

mod runs;

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::format::Written;
use super::superblock::Named;
use super::verdict::Flush;
use crate::types::FileName;
use crate::types::{Damage, Entry, EntryId, Index, NodeId, Term};
pub(super) use runs::Runs;

/// What a fold keeps of consecutive entries.
pub(super) trait Entries: Default {
    fn len(&self) -> usize;
    fn get(&self, place: usize) -> Option<&Bytes>;
    fn push(&mut self, entry: &Bytes);
    fn truncate(&mut self, len: usize);
    /// Returns the entries from a place on.
    fn into_tail(self, place: usize) -> Vec<Bytes>;
}

impl Entries for VecDeque<Bytes> {
    fn len(&self) -> usize {
        self.len()
    }

    fn get(&self, place: usize) -> Option<&Bytes> {
        self.get(place)
    }

    fn push(&mut self, entry: &Bytes) {
        self.push_back(entry.clone());
    }

    fn truncate(&mut self, len: usize) {
        self.truncate(len);
    }

    fn into_tail(mut self, place: usize) -> Vec<Bytes> {
        self.drain(..place);
        self.into()
    }
}

/// The result of the records so far.
#[derive(Debug)]
pub(super) struct Fold<E = VecDeque<Bytes>> {
    base: EntryId,
    pub(super) term: Term,
    pub(super) vote: Option<NodeId>,
    pub(super) log_end: Index,
    /// The entries up to `log_end`, from the first known one.
    entries: E,
    first: Option<Named>,
}

impl Fold {
    pub(super) fn new(base: EntryId, first: Option<Named>) -> Fold {
        Fold::keeping(VecDeque::new(), base, first)
    }
}

impl<E: Entries> Fold<E> {
    pub(super) fn keeping(entries: E, base: EntryId, first: Option<Named>) -> Fold<E> {
        Fold { base, term: Term(0), vote: None, log_end: Index(0), entries, first }
    }

    /// Sets the end of the log before its first record.
    pub(super) fn begin_after(&mut self, end: Index) {
        self.log_end = end;
        self.first = None;
    }

    /// Returns the end of the log before a flush.
    pub(super) fn end_before(&self, flush: &Flush) -> Index {
        match flush.records.first() {
            Some(Written::Head(head)) => head.log_end,
            _ => self.log_end,
        }
    }

    pub(super) fn take(&mut self, flush: &Flush) -> Result<(), Damage> {
        let taken = check_heads(flush)
            .and_then(|()| flush.records.iter().try_for_each(|record| self.take_record(record)));
        taken.map_err(|what| Damage {
            file: FileName::Segment(flush.header.number.segment()),
            at: flush.header.at,
            what,
        })
    }

    fn take_record(&mut self, record: &Written) -> Result<(), String> {
        match record {
            Written::Head(head) => {
                if self.first.take().is_some() {
                    if head.log_end > self.base.index {
                        let (end, base) = (head.log_end, self.base.index);
                        return Err(format!(
                            "the log continues after entry {end}, and is known up to {base}"
                        ));
                    }
                    self.log_end = head.log_end;
                } else if head.log_end != self.log_end {
                    let (end, own) = (head.log_end, self.log_end);
                    return Err(format!(
                        "the log continues after entry {end}, and ends with {own}"
                    ));
                }
            }
            Written::Ballot { term, vote } => {
                if *term < self.term {
                    return Err(format!("term {term} after term {}", self.term));
                }
                if *term == self.term && self.vote.is_some() && *vote != self.vote {
                    return Err(format!("another vote in term {term}"));
                }
                (self.term, self.vote) = (*term, vote.clone());
            }
            Written::Entry { index, bytes } => {
                if *index != self.log_end.next() {
                    return Err(format!("entry {index} after entry {}", self.log_end));
                }
                self.log_end = *index;
                self.entries.push(bytes);
            }
            Written::Truncate { after } => {
                let Some(gone) = self.log_end.0.checked_sub(after.0) else {
                    return Err(format!(
                        "the end after {after} discarded, and the log ends with {}",
                        self.log_end
                    ));
                };
                let keep =
                    self.entries.len().saturating_sub(usize::try_from(gone).unwrap_or(usize::MAX));
                self.entries.truncate(keep);
                self.log_end = *after;
            }
            Written::Seal => {}
            Written::Base { last } => {
                if last.index > self.base.index {
                    return Err(format!(
                        "a snapshot up to {last}, and there is one up to {}",
                        self.base
                    ));
                }
                self.entries.truncate(0);
                self.log_end = last.index;
            }
        }
        Ok(())
    }

    /// Removes and returns the entries after the base. `None`: the log does not include the last
    /// entry of the snapshot.
    pub(super) fn take_entries_after_base(&mut self) -> Option<Vec<Bytes>> {
        let count = usize::try_from(self.log_end.0.checked_sub(self.base.index.0)?).ok()?;
        if count > self.entries.len() {
            // Entries between the two are missing. The check of the first segment head has excluded
            // that.
            return None;
        }
        let place = self.entries.len() - count;
        if self.base != EntryId::default() {
            let term_at = |at: usize| {
                Entry::parse(self.entries.get(at)?.clone()).ok().map(|entry| entry.term)
            };
            let follows = match place.checked_sub(1) {
                Some(last) => term_at(last)? == self.base.term,
                // It is unknown which entry was here. Terms never decrease within a log.
                None => count == 0 || term_at(place)? >= self.base.term,
            };
            if !follows {
                return None;
            }
        }
        Some(core::mem::take(&mut self.entries).into_tail(place))
    }
}

/// Checks that a segment has exactly one head, as its first record. Records that are repeated in
/// the next segment would otherwise be read in another order.
fn check_heads(flush: &Flush) -> Result<(), String> {
    let is_head = |record: &Written| matches!(record, Written::Head(_));
    let begins = flush.header.at == 0;
    if flush.records.first().is_some_and(is_head) != begins {
        return Err(
            if begins { "a segment without a head" } else { "a head within a segment" }.into()
        );
    }
    if flush.records.iter().skip(1).any(is_head) {
        return Err("a head after other records".into());
    }
    Ok(())
}

#[cfg(test)]
mod tests;
