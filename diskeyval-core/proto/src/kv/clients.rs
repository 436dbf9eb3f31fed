//! Exactly-once writes of clients, which send them to one node after the other.
//!
//! The session of a client is a lease. While it lives, the results of its writes are stored, so
//! every node gives the same answer to a repetition. A write of a session that has ended has no
//! effect.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use xxhash_rust::xxh3::xxh3_128;

use super::answers::{Answers, Verdict};
use crate::mutants::{Mutant, is};
use crate::types::{ClientNumber, LeaseId, WriteResult};

/// The largest difference between the number of a client's write and the low-water mark of its
/// session.
pub(crate) const CLIENT_WINDOW: u64 = 8192;

/// The results of writes, by session.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Clients {
    sessions: BTreeMap<LeaseId, Answers>,
}

impl Clients {
    /// Checks whether a write has been applied before. Its session has not ended.
    pub(super) fn check_repeat(&mut self, number: ClientNumber) -> Verdict {
        let ClientNumber { session, seq, floor } = number;
        let answers = self.sessions.entry(session).or_default();
        let verdict = answers.check_repeat((session.0, seq, floor), CLIENT_WINDOW);
        if let (Verdict::Applied(_), Some(last)) = (&verdict, answers.last())
            && is(Mutant::AnswersTheLatest)
        {
            return Verdict::Applied(last.clone());
        }
        if verdict == Verdict::Stale && is(Mutant::OldNumberIsNew) {
            return Verdict::New;
        }
        verdict
    }

    /// Records the result of a new write, unless that has ended the session.
    pub(super) fn record(&mut self, number: ClientNumber, result: WriteResult) {
        let ClientNumber { session, seq, .. } = number;
        if let Some(answers) = self.sessions.get_mut(&session)
            && answers.floor() <= seq
        {
            answers.record((session.0, seq), result);
        }
    }

    /// Forgets the writes of a session that has ended.
    pub(super) fn end(&mut self, session: LeaseId) {
        self.sessions.remove(&session);
    }

    /// Returns the memory of the results of a session.
    pub(super) fn bytes_of(&self, session: LeaseId) -> usize {
        self.sessions.get(&session).map_or(0, Answers::bytes)
    }

    /// Returns the low-water mark of a session.
    pub(super) fn floor_of(&self, session: LeaseId) -> u64 {
        self.sessions.get(&session).map_or(0, Answers::floor)
    }

    /// Returns the memory of all results.
    pub(super) fn bytes(&self) -> usize {
        self.sessions.values().map(Answers::bytes).sum()
    }

    /// Returns all sessions, for a snapshot.
    pub(super) fn table(&self) -> Vec<(LeaseId, Answers)> {
        self.sessions.iter().map(|(session, answers)| (*session, answers.clone())).collect()
    }

    /// Restores the sessions from a snapshot. Returns `None` if no node can have written them.
    pub(super) fn from_table(table: Vec<(LeaseId, Answers)>) -> Option<Clients> {
        let len = table.len();
        let mut sessions: BTreeMap<LeaseId, Answers> = table.into_iter().collect();
        for answers in sessions.values_mut() {
            answers.count_bytes();
        }
        let is_possible = sessions.len() == len
            && sessions.values().all(|answers| answers.is_possible(CLIENT_WINDOW));
        is_possible.then_some(Clients { sessions })
    }

    /// Returns the hash of all sessions. It is zero if there are none.
    pub(super) fn hash(&self) -> u128 {
        let hash = |(session, answers): (&LeaseId, &Answers)| {
            let mut bytes = [0; 16];
            bytes[..8].copy_from_slice(&session.0.to_le_bytes());
            bytes[8..].copy_from_slice(&answers.floor().to_le_bytes());
            xxh3_128(&bytes).wrapping_add(answers.hash(session.0))
        };
        self.sessions.iter().map(hash).fold(0, u128::wrapping_add)
    }

    /// Prepares the next hashes ([`Answers::sum_up`]).
    pub(super) fn sum_up(&mut self) {
        for (session, answers) in &mut self.sessions {
            answers.sum_up(session.0);
        }
    }
}
