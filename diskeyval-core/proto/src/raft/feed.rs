//! Committed entries that an observer gets from a member. That member is no leader: it gets no
//! acknowledgement, and counts as no contact.

use super::{MAX_TERM_LEAP, Raft, Role, Transition};
use crate::mutants::{Mutant, is, mutate};
use crate::types::{CloseReason, Entry, EntryId, Index, Term};

/// An entry is not in the log, and does not continue the committed part of the log either.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LogMismatch;

impl Raft {
    /// Enters a term that a member has reached. A leader of an earlier term may lack what that
    /// member knows as committed.
    pub(crate) fn raise_term(&mut self, term: Term) -> Result<(), CloseReason> {
        if term.0 > self.common.term().0.saturating_add(MAX_TERM_LEAP) {
            return Err(CloseReason::Malformed);
        }
        let is_later = term > self.common.term();
        mutate!(is_later, ObserverKeepsItsTerm => false);
        if is_later {
            self.transition(Transition::Follow(term, None));
        }
        Ok(())
    }

    /// Returns `true` if the log and the disk can take an entry now. The limits are those of a
    /// follower.
    pub(crate) fn has_room_for(&self, entry: &Entry) -> bool {
        self.common.queued_bytes() <= self.common.settings.append_window
            && (!entry.payload.is_write() || self.common.has_room(entry.bytes.len()))
    }

    /// Commits the log up to an entry that is known to be committed, unless this node leads.
    /// Returns `true` if the log holds that entry.
    pub(crate) fn commit_if_held(&mut self, entry: EntryId) -> bool {
        let is_held = entry.index <= self.common.commit() || self.common.log.holds(entry);
        if is_held && !self.is_leader() {
            self.common.raise_commit(entry.index);
        }
        is_held
    }

    /// Stores a committed entry, in place of the entries that conflict with it.
    pub(crate) fn store_committed(
        &mut self,
        index: Index,
        entry: Entry,
    ) -> Result<(), LogMismatch> {
        if self.commit_if_held(EntryId { index, term: entry.term }) {
            return Ok(());
        }
        let commit = self.common.commit();
        if index != commit.next()
            || commit == Index(0)
            || Some(entry.term) < self.common.log.term(commit)
        {
            return Err(LogMismatch);
        }
        // An election was for another log.
        if !matches!(self.role, Role::Follower) || self.failover_turns.is_some() {
            self.transition(Transition::Follow(self.common.term(), None));
        }
        if self.common.log.last().index > commit {
            self.common.truncate_after(commit);
        }
        debug_assert_eq!(
            self.common.log.last().index.next(),
            index,
            "a fed entry continues the log"
        );
        if is(Mutant::UnstoredFeed) {
            self.common.push_in_memory(entry);
            self.common.raise_commit(index);
            return Ok(());
        }
        self.common.push(entry);
        self.common.raise_commit(index);
        Ok(())
    }

    /// Returns `true` if this node was a voter before its removal, which may not be committed.
    pub(crate) fn may_still_be_needed(&self) -> bool {
        self.common.may_still_be_needed()
    }
}
