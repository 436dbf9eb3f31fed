//! Placeholders: revisions in a batch that only the leader knows.
//!
//! The leader fills them in as it appends the batch, so the log has only ordinary operations. A
//! placeholder is revision 0, which no key and no lease has. So if the leader cannot fill it in,
//! the operation does not match, and the writer takes the slower way.

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use super::{Action, Batch, Condition, LeaseAction, Op, Operations};
use crate::types::lock_key::{is_lock_key, key_in_queue};
use crate::types::{Expect, Expiry, Index, LeaseId, Level};

/// What the leader has to fill in. It travels in the time of the batch, which the leader replaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Placeholder {
    /// The lease that the batch grants, in the name and the expiry of a key in the queue of a lock.
    OwnLease,
    /// The revision of the link before this one, in the condition. The first link of a chain has an
    /// ordinary condition.
    Predecessor(ChainLink),
    /// The expiry of the addition in [`Batch::adding_expiring`], if the log has level 5. Otherwise
    /// the batch stays as it is.
    CounterExpiry,
}

/// The place of a transaction in a chain, in which each was computed from the changes of the one
/// before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ChainLink {
    /// A number above 0 and below 2^56, which the process uses for no other chain.
    pub chain: u64,
    /// Counts from 0.
    pub position: u8,
}

impl Placeholder {
    fn encode(self) -> u64 {
        match self {
            Placeholder::OwnLease => 1,
            Placeholder::CounterExpiry => 2,
            Placeholder::Predecessor(link) => link.chain << 8 | u64::from(link.position),
        }
    }

    fn decode(time: u64) -> Option<Placeholder> {
        match (time >> 8, time.to_le_bytes()[0]) {
            (0, 1) => Some(Placeholder::OwnLease),
            (0, 2) => Some(Placeholder::CounterExpiry),
            (0, _) => None,
            (chain, position) => Some(Placeholder::Predecessor(ChainLink { chain, position })),
        }
    }
}

impl Batch {
    /// Returns the batch that grants a lease, and enters the queue of a lock with it.
    pub(crate) fn entering(queue: &Bytes, name: Bytes, ttl: Duration, only_if_free: bool) -> Batch {
        let check = only_if_free.then(|| Op::check_none(queue.clone()));
        let enter = Op::set(key_in_queue(queue, LeaseId(0)), name).expires(LeaseId(0));
        let ops: Vec<Op> =
            check.into_iter().chain([Op::lease(LeaseAction::Grant(ttl)), enter]).collect();
        Batch::from(ops).independent().with_placeholder(Placeholder::OwnLease)
    }

    /// Returns the batch that creates a counter with a time to live, and adds to it. Only level 5
    /// can also give that time to a counter that exists without one. Programs of 0.2.0 make this
    /// call, so it must not raise the level.
    pub(crate) fn adding_expiring(key: Bytes, by: i64, ttl: Duration) -> Batch {
        let create = Op::set(key.clone(), "0").expires(ttl).only_if(Expect::Absent);
        let batch = Batch::from([create, Op::add(key, by)]).independent();
        batch.with_placeholder(Placeholder::CounterExpiry)
    }

    pub(crate) fn with_placeholder(mut self, placeholder: Placeholder) -> Batch {
        self.operations.time = placeholder.encode();
        self
    }

    #[cfg(any(test, feature = "record", feature = "inspect"))]
    pub(crate) fn link(&self) -> Option<ChainLink> {
        match self.operations.placeholder()? {
            Placeholder::Predecessor(link) => Some(link),
            Placeholder::OwnLease | Placeholder::CounterExpiry => None,
        }
    }
}

impl Operations {
    /// Returns what is missing in a batch that is on its way to the leader.
    #[inline]
    pub(crate) fn placeholder(&self) -> Option<Placeholder> {
        Placeholder::decode(self.time)
    }

    /// Names the lease that this batch grants at an index.
    pub(crate) fn fill_in_lease(&mut self, index: Index) {
        let (none, lease) = (key_in_queue(b"", LeaseId(0)), LeaseId(index.0));
        self.change(|op| {
            if let Action::Set(_, Expiry::Lease(named @ LeaseId(0))) = &mut op.action
                && let Some(queue) = op.key.strip_suffix(&none[..])
                && is_lock_key(&op.key)
            {
                (*named, op.key) = (lease, key_in_queue(queue, lease));
            }
        });
    }

    /// Lets the batch expect the value that the entry at an index sets.
    pub(crate) fn fill_in_predecessor(&mut self, index: Index) {
        self.change(|op| {
            if let Some(Condition::Is(Expect::Revision(revision @ 0))) = &mut op.condition {
                *revision = index.0;
            }
        });
    }

    /// Gives the addition the expiry with which its counter would be created.
    pub(crate) fn fill_in_counter_expiry(&mut self) {
        let ops: Vec<Op> = self.iter().collect();
        if let [Op { key, action: Action::Set(_, ttl @ Expiry::After(_)), .. }, add] = &ops[..]
            && let Action::Add { by, within, .. } = add.action
            && add.key == *key
        {
            let add = Op { action: Action::Add { by, within, expiry: *ttl }, ..add.clone() };
            (self.bytes, self.level) =
                (super::encoding::encode(&[ops[0].clone(), add]), Level::Five);
        }
    }

    fn change(&mut self, change: impl Fn(&mut Op)) {
        let mut ops: Vec<Op> = self.iter().collect();
        ops.iter_mut().for_each(change);
        self.bytes = super::encoding::encode(&ops);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes of later releases read these numbers.
    #[test]
    fn placeholders_keep_their_numbers() {
        let link = Placeholder::Predecessor(ChainLink { chain: 3, position: 255 });
        for (placeholder, time) in
            [(Placeholder::OwnLease, 1), (Placeholder::CounterExpiry, 2), (link, 0x3ff)]
        {
            assert_eq!(
                (placeholder.encode(), Placeholder::decode(time)),
                (time, Some(placeholder))
            );
        }
        assert_eq!([0, 3].map(Placeholder::decode), [None, None]);
    }

    #[test]
    fn only_the_key_of_a_lock_gets_another_name() {
        for (queue, key, lease) in [
            ("lock/1/a/", "lock/1/a/000000000000002a", 42),
            ("other/", "other/0000000000000000", 0),
        ] {
            let batch = Batch::entering(&queue.into(), "n1".into(), Duration::from_secs(1), true);
            let mut operations = batch.into_operations().expect("no mistake");
            operations.fill_in_lease(Index(42));
            assert_eq!(operations.iter().last(), Some(Op::set(key, "n1").expires(LeaseId(lease))));
        }
    }
}
