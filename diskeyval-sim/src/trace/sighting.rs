//! What the function of a transaction has seen and changed. A program reports it, and the model of
//! the store checks it.

use std::collections::BTreeMap;

use bytes::Bytes;
use diskeyval_core::KeyRange;

/// The keys that a transaction has set, and without a value those that it has deleted.
pub(crate) type OwnChanges = BTreeMap<Bytes, Option<Bytes>>;

/// The last call of the function of a transaction that has succeeded.
#[derive(Clone, Debug, Default)]
pub struct Sighting {
    /// A revision that was acknowledged before the transaction began.
    pub(crate) since: u64,
    /// The revision of its commit, if it has changed anything.
    pub(crate) commit: Option<u64>,
    pub(crate) readings: Vec<Reading>,
    pub(crate) changes: OwnChanges,
}

/// One read of a key or range.
#[derive(Clone, Debug)]
pub(crate) struct Reading {
    pub(crate) range: KeyRange,
    /// The changes before this read.
    pub(crate) changes: OwnChanges,
    pub(crate) seen: Seen,
}

#[derive(Clone, Debug)]
pub(crate) enum Seen {
    Count(u64),
    Pairs { pairs: Vec<(Bytes, Bytes)>, reversed: bool, limit: usize },
}
