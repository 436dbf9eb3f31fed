//! What an observer has received from its member, and not used yet: entries wait for the disk, and
//! answers for the entries before them.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::kv::{Decoder, Snapshot};
use crate::mutants::mutate;
use crate::raft::{LogMismatch, Raft};
use crate::transport::ClientMessage;
use crate::types::{CloseReason, Entry, Index};

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Backlog {
    /// The last entry that the member has sent, or that it was asked to skip.
    received: Index,
    /// The entries up to `received` that are not in the log yet.
    entries: VecDeque<Entry>,
    /// Other messages, each with the entry that must be applied first.
    messages: VecDeque<(Index, ClientMessage)>,
    /// The total size of `entries` and `messages`.
    bytes: usize,
    /// The snapshot that is arriving.
    snapshot: Option<Box<Decoder>>,
}

fn message_size(message: &ClientMessage) -> usize {
    size_of::<ClientMessage>() + message.bytes()
}

impl Backlog {
    /// Returns an empty backlog for a feed that begins after the entry `received`.
    pub(super) fn after(received: Index) -> Backlog {
        Backlog { received, ..Backlog::default() }
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn has_entries(&self) -> bool {
        !self.entries.is_empty()
    }

    /// Returns `true` if the member has skipped entries of the log, and has sent nothing that shows
    /// them to be committed.
    pub(super) fn has_unconfirmed_tail(&self, raft: &Raft) -> bool {
        self.entries.is_empty() && self.received > raft.commit()
    }

    /// Queues entries that begin at index `first`. Fails unless they continue the queued entries.
    pub(super) fn push_entries(
        &mut self,
        first: Index,
        entries: Vec<Entry>,
    ) -> Result<(), CloseReason> {
        let is_valid_index = (Index(1)..=Index::MAX_VALID).contains(&first);
        let breaks_sequence = self.has_entries() && first != self.received.next();
        if !is_valid_index || breaks_sequence {
            return Err(CloseReason::OutOfPlace);
        }
        self.received = Index(first.0 - 1 + entries.len() as u64);
        self.bytes += entries.iter().map(Entry::size).sum::<usize>();
        self.entries.extend(entries);
        Ok(())
    }

    /// Takes the next bytes of a snapshot. Returns the snapshot once it is complete.
    pub(super) fn push_snapshot_chunk(
        &mut self,
        bytes: &[u8],
        done: bool,
    ) -> Result<Option<Snapshot>, CloseReason> {
        self.snapshot.get_or_insert_default().push(bytes).map_err(|_| CloseReason::Malformed)?;
        if !done {
            return Ok(None);
        }
        let Some(decoder) = self.snapshot.take() else { return Ok(None) };
        let snapshot = decoder.finish().map_err(|_| CloseReason::Malformed)?;
        if snapshot.last.index > Index::MAX_VALID {
            return Err(CloseReason::Malformed);
        }
        self.bytes -= self.entries.drain(..).map(|entry| entry.size()).sum::<usize>();
        self.received = snapshot.last.index;
        Ok(Some(snapshot))
    }

    pub(super) fn push_message(&mut self, message: ClientMessage) {
        self.bytes += message_size(&message);
        // A member that finds a result in a snapshot of its leader sends that result before the
        // snapshot.
        let revision = match &message {
            ClientMessage::Written { result: Ok(result), .. }
            | ClientMessage::ReadBack { result, .. } => result.revision,
            _ => 0,
        };
        self.messages.push_back((self.received.max(Index(revision)), message));
    }

    /// Drops all but the entries, since the connection has ended. Requests are sent to the next
    /// member again.
    pub(super) fn end_connection(&mut self) {
        self.bytes -=
            self.messages.drain(..).map(|(_, message)| message_size(&message)).sum::<usize>();
        self.snapshot = None;
    }

    /// Returns `true` if the log has room for the next queued entry.
    pub(super) fn can_store(&self, raft: &Raft) -> bool {
        self.entries.front().is_some_and(|entry| raft.has_room_for(entry))
    }

    /// Moves entries into the log, as far as there is room.
    pub(super) fn store(&mut self, raft: &mut Raft) -> Result<(), LogMismatch> {
        while let Some(entry) = self.entries.pop_front_if(|entry| raft.has_room_for(entry)) {
            self.bytes -= entry.size();
            let index = Index(self.received.0 - self.entries.len() as u64);
            raft.store_committed(index, entry)?;
        }
        Ok(())
    }

    /// Returns `true` if there is a next message, and the entries before it are applied.
    pub(super) fn has_message(&self, applied: Index) -> bool {
        let Some((needed, _)) = self.messages.front() else { return false };
        let is_ready = *needed <= applied;
        mutate!(is_ready, AnswerOvertakesEntries => true);
        is_ready
    }

    /// Returns the next message, if the entries before it are applied.
    pub(super) fn next_message(&mut self, applied: Index) -> Option<ClientMessage> {
        if !self.has_message(applied) {
            return None;
        }
        let (_, message) = self.messages.pop_front()?;
        self.bytes -= message_size(&message);
        Some(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{BatchResult, OpResult};

    #[test]
    fn a_result_waits_for_the_entries_before_it_and_for_its_own() {
        for (revision, needed) in [(3, 5), (9, 9)] {
            let mut backlog = Backlog::after(Index(5));
            let result = Ok(BatchResult::new(revision, true, alloc::vec![OpResult::Set]));
            backlog.push_message(ClientMessage::Written { seq: 1, attempt: 1, result });
            assert_eq!(
                [needed - 1, needed].map(|applied| backlog.has_message(Index(applied))),
                [false, true]
            );
        }
    }
}
