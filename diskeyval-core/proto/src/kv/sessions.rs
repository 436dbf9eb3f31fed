//! Exactly-once writes: records which writes of each node were applied, with their results.
//!
//! This is replicated state: only applied entries change it, so it is the same on every node at the
//! same index. A retry gets the first result, whichever node leads by then.
//!
//! 1. An entry opens a session. The id of the session is the index of that entry.
//! 2. Its writes are numbered ([`Answers`]).
//! 3. A session ends when its owner restarts or is removed from the cluster.

use alloc::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_128;

use super::answers::{Answers, MAX_ANSWERS, Verdict};
use crate::mutants::mutate;
use crate::types::{NodeId, Owner, SessionId, WriteResult};

/// The largest difference between a write number and the low-water mark of its session.
pub(crate) const WINDOW: u64 = MAX_ANSWERS as u64;

/// All sessions of the cluster.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Sessions {
    open: BTreeMap<SessionId, Session>,
}

/// The session of one process run of a node.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Session {
    owner: Owner,
    answers: Answers,
}

impl Sessions {
    /// Opens a session at an index, and returns its id. If the same process repeats this, the id
    /// stays the same. The next process of the node ends the previous session.
    pub(crate) fn open(&mut self, at: SessionId, owner: Owner) -> SessionId {
        let previous = self.open.iter().find(|(_, session)| session.owner.node == owner.node);
        if let Some((&id, session)) = previous {
            let is_same_process = session.owner == owner;
            mutate!(is_same_process, OpeningNotIdempotent => false);
            if is_same_process {
                return id;
            }
            self.open.remove(&id);
        }
        self.open.insert(at, Session { owner, answers: Answers::default() });
        at
    }

    /// Ends the sessions of all nodes that are not members.
    pub(crate) fn end_of_non_members(&mut self, is_member: impl Fn(&NodeId) -> bool) {
        self.open.retain(|_, session| is_member(&session.owner.node));
    }

    /// Checks whether a write has been applied before. Its entry declares all numbers below `floor`
    /// as ended, so their results are dropped.
    #[inline(always)]
    pub(crate) fn check_repeat(&mut self, id: SessionId, seq: u64, floor: u64) -> Verdict {
        let Some(session) = self.open.get_mut(&id) else { return Verdict::NoSession };
        session.answers.check_repeat((id, seq, floor), WINDOW)
    }

    /// Records the result of a new write.
    #[inline(always)]
    pub(crate) fn record(&mut self, id: SessionId, seq: u64, result: WriteResult) {
        if let Some(session) = self.open.get_mut(&id) {
            session.answers.record((id, seq), result);
        }
    }

    /// Returns the owner of a session.
    pub(crate) fn owner(&self, id: SessionId) -> Option<&Owner> {
        self.open.get(&id).map(|session| &session.owner)
    }

    /// Returns the result of a write, if it is stored.
    pub(crate) fn answer(&self, id: SessionId, seq: u64) -> Option<WriteResult> {
        self.open.get(&id)?.answers.get(seq).cloned()
    }

    /// Returns `true` if a write lies below the low-water mark of its session.
    pub(crate) fn is_stale(&self, id: SessionId, seq: u64) -> bool {
        self.open.get(&id).is_some_and(|session| seq < session.answers.floor())
    }

    /// Returns the open session of an owner.
    pub(crate) fn of(&self, owner: &Owner) -> Option<SessionId> {
        self.open.iter().find(|(_, session)| session.owner == *owner).map(|(id, _)| *id)
    }

    /// Returns all sessions, for a snapshot.
    pub(super) fn table(&self) -> &BTreeMap<SessionId, Session> {
        &self.open
    }

    /// Restores the sessions from a snapshot at an index. Returns `None` if no node can have
    /// written them.
    pub(super) fn from_table(mut open: BTreeMap<SessionId, Session>, at: u64) -> Option<Sessions> {
        for session in open.values_mut() {
            session.answers.count_bytes();
        }
        let mut owners = BTreeSet::new();
        for (&id, session) in &open {
            if id > at
                || !session.answers.is_possible(WINDOW)
                || !owners.insert(&session.owner.node)
            {
                return None;
            }
        }
        Some(Sessions { open })
    }

    /// Returns the hash of all sessions.
    pub(crate) fn hash(&self) -> u128 {
        let mut sum = 0u128;
        for (id, session) in &self.open {
            let mut bytes = [0; 8 + 16 + 16 + 8];
            bytes[..8].copy_from_slice(&id.to_le_bytes());
            bytes[8..24].copy_from_slice(&session.owner.incarnation.0.to_le_bytes());
            bytes[24..40].copy_from_slice(&session.owner.boot.to_le_bytes());
            bytes[40..].copy_from_slice(&session.answers.floor().to_le_bytes());
            let owner = xxh3_128(session.owner.node.as_str().as_bytes());
            sum =
                sum.wrapping_add(xxh3_128(&bytes) ^ owner).wrapping_add(session.answers.hash(*id));
        }
        sum
    }

    /// Prepares the next hashes ([`Answers::sum_up`]).
    pub(super) fn sum_up(&mut self) {
        for (id, session) in &mut self.open {
            session.answers.sum_up(*id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Incarnation, Outcome};

    fn owner(node: &str, boot: u128) -> Owner {
        Owner { node: NodeId::new(node).expect("a good name"), incarnation: Incarnation(1), boot }
    }

    fn set(revision: u64) -> WriteResult {
        WriteResult::Command(Outcome::Set { revision })
    }

    #[test]
    fn a_repeated_write_returns_the_first_result() {
        let mut sessions = Sessions::default();
        let id = sessions.open(5, owner("n1", 1));
        assert_eq!(sessions.check_repeat(id, 1, 1), Verdict::New);
        sessions.record(id, 1, set(6));
        assert_eq!(sessions.check_repeat(id, 2, 1), Verdict::New);
        sessions.record(id, 2, set(7));
        assert_eq!(
            sessions.check_repeat(id, 1, 1),
            Verdict::Applied(set(6)),
            "the older answer, not the latest"
        );
        assert_eq!(sessions.check_repeat(id, 2, 1), Verdict::Applied(set(7)));
    }

    #[test]
    fn a_write_below_the_low_water_mark_is_never_applied() {
        let mut sessions = Sessions::default();
        let id = sessions.open(5, owner("n1", 1));
        assert_eq!(sessions.check_repeat(id, 9, 4), Verdict::New);
        sessions.record(id, 9, set(6));
        assert_eq!(sessions.check_repeat(id, 3, 1), Verdict::Stale);
        assert_eq!(
            sessions.check_repeat(id, 4, 1),
            Verdict::New,
            "a gap at or above the floor is still open"
        );
    }

    #[test]
    fn an_unknown_session_never_creates_one() {
        let mut sessions = Sessions::default();
        assert_eq!(sessions.check_repeat(7, 1, 1), Verdict::NoSession);
        sessions.record(7, 1, set(8));
        assert_eq!(sessions.hash(), Sessions::default().hash());
    }

    #[test]
    fn a_repeated_opening_returns_the_same_session_and_the_next_boot_ends_it() {
        let mut sessions = Sessions::default();
        let first = sessions.open(5, owner("n1", 1));
        assert_eq!(sessions.open(8, owner("n1", 1)), first);
        let second = sessions.open(9, owner("n1", 2));
        assert_ne!(first, second);
        assert_eq!(sessions.check_repeat(first, 1, 1), Verdict::NoSession);
        assert_eq!(sessions.check_repeat(second, 1, 1), Verdict::New);
    }

    /// Otherwise the results of removed nodes would stay forever.
    #[test]
    fn a_removed_node_leaves_no_results() {
        let mut sessions = Sessions::default();
        let (stays, goes) = (sessions.open(5, owner("n1", 1)), sessions.open(6, owner("n2", 1)));
        let before = sessions.hash();
        let other = sessions.open(7, owner("n3", 1));
        sessions.check_repeat(other, 1, 1);
        sessions.record(other, 1, set(8));
        sessions.end_of_non_members(|node| node.as_str() != "n3");
        assert_eq!(
            (sessions.check_repeat(other, 2, 1), sessions.hash()),
            (Verdict::NoSession, before)
        );
        sessions.end_of_non_members(|node| node.as_str() == "n1");
        assert_eq!(
            (sessions.check_repeat(goes, 1, 1), sessions.check_repeat(stays, 1, 1)),
            (Verdict::NoSession, Verdict::New)
        );
    }

    #[test]
    fn a_write_beyond_the_window_is_refused() {
        let mut sessions = Sessions::default();
        let id = sessions.open(1, owner("n1", 1));
        assert_eq!(sessions.check_repeat(id, WINDOW + 1, 1), Verdict::TooFar);
        assert_eq!(sessions.check_repeat(id, WINDOW, 1), Verdict::New);
    }

    #[test]
    fn the_hash_covers_exactly_the_stored_results() {
        let mut left = Sessions::default();
        let mut right = Sessions::default();
        let (a, b) = (left.open(1, owner("n1", 1)), right.open(1, owner("n1", 1)));
        for seq in 1..50 {
            left.check_repeat(a, seq, 1);
            left.record(a, seq, set(seq + 1));
        }
        left.check_repeat(a, 50, 50);
        right.check_repeat(b, 50, 50);
        assert_eq!(left.hash(), right.hash());
    }

    #[test]
    fn the_hash_does_not_depend_on_when_it_was_summed_up() {
        let [mut left, mut right] = [(); 2].map(|()| Sessions::default());
        let (a, b) = (left.open(1, owner("n1", 1)), right.open(1, owner("n1", 1)));
        // Some numbers arrive late, and the low-water mark passes others that were never applied.
        for (step, seq) in [2, 1, 5, 9, 4, 8, 12, 11, 20, 19].into_iter().enumerate() {
            for (sessions, id) in [(&mut left, a), (&mut right, b)] {
                if sessions.check_repeat(id, seq, seq.saturating_sub(4)) == Verdict::New {
                    sessions.record(id, seq, set(seq + 1));
                }
            }
            if step % 3 == 1 {
                left.sum_up();
            }
            assert_eq!(left.hash(), right.hash(), "after {seq}");
        }
    }
}
