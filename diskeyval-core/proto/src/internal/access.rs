//! Optimistic transactions, as far as those of programs and of Redis clients are alike.
//!
//! A transaction reads from one state and buffers its changes. It commits one batch with an
//! operation for each key that it has used. The operation of a key that was read expects the
//! revision that was read, so the batch fails on a conflict.

use bytes::Bytes;

use crate::types::{Action, Expect, Expiry, Found, Op};

/// What a transaction has done with one key: its entry in the read set and the write set.
#[derive(Clone, Debug, Default)]
pub struct Access {
    /// The revision of the key, if it was read. `Some(None)`: the key was absent.
    pub read: Option<Option<u64>>,
    pub change: Option<Change>,
}

/// A buffered change of a key.
#[derive(Clone, Debug)]
pub enum Change {
    Set(Bytes, Expiry),
    Deleted,
}

impl Access {
    /// Returns the value as the transaction sees it. Without a change, that is a read of the stored
    /// one.
    #[inline]
    pub fn get<'s>(&mut self, stored: impl FnOnce() -> Option<Found<'s>>) -> Option<Bytes> {
        match &self.change {
            Some(Change::Set(value, _)) => Some(value.clone()),
            Some(Change::Deleted) => None,
            None => {
                let found = stored();
                self.read = Some(found.map(|found| found.revision));
                found.map(Found::to_bytes)
            }
        }
    }

    /// Buffers a new value.
    #[inline]
    pub fn set(&mut self, value: Bytes, expiry: Expiry) {
        // What was set before in this transaction is not committed yet, and so the store cannot
        // keep its expiry.
        let expiry = match &self.change {
            Some(Change::Set(_, before)) if expiry == Expiry::Keep => *before,
            Some(Change::Deleted) if expiry == Expiry::Keep => Expiry::Never,
            _ => expiry,
        };
        self.change = Some(Change::Set(value, expiry));
    }

    /// Returns what the commit expects of the key, if it was read.
    #[inline]
    pub fn expect(&self) -> Option<Expect> {
        self.read.map(|revision| revision.map_or(Expect::Absent, Expect::Revision))
    }

    /// Returns the operation that checks and changes the key. It takes any time to live.
    #[inline]
    pub fn into_operation(self, key: Bytes) -> Op {
        let expect = self.expect();
        let change = match self.change {
            Some(Change::Set(value, expiry)) => Op::new(key, Action::Set(value, expiry)),
            Some(Change::Deleted) => Op::delete(key),
            None => return Op::check(key, expect.unwrap_or(Expect::Absent)),
        };
        match expect {
            Some(expect) => change.only_if(expect),
            None => change,
        }
    }
}
