//! The answer to a read of several keys and ranges.

use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{KeyRange, Versioned};

/// Asks for the number of keys in a range, and for its first keys.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RangeQuery {
    /// The range.
    pub range: KeyRange,
    /// Whether the keys descend.
    pub reversed: bool,
    /// The most keys to return.
    pub limit: u32,
    /// Whether the values are left empty. No recording has the requests of clients.
    #[serde(skip)]
    pub keys_only: bool,
}

impl RangeQuery {
    /// Returns an upper bound of its size, in memory and in a message.
    pub(crate) fn bytes(&self) -> usize {
        size_of::<RangeQuery>() + self.range.start().len() + self.range.end().map_or(0, Bytes::len)
    }
}

/// The answer to a [`RangeQuery`].
#[derive(Clone, Debug, Hash)]
pub struct RangeLookup {
    /// The number of keys in the whole range.
    pub count: u64,
    /// Its first keys, as many as were asked for.
    pub pairs: Vec<(Bytes, Lookup)>,
}

/// Keys and ranges at one revision, in the order of the request.
#[derive(Clone, Debug, Hash)]
pub struct Lookups {
    /// The revision of the state.
    pub revision: u64,
    /// What each key is like. A client leaves out the last keys if they do not fit into one
    /// message.
    pub keys: Vec<Lookup>,
    /// What each range is like.
    pub ranges: Vec<RangeLookup>,
}

/// What a key is like.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Lookup {
    /// The key does not exist.
    Absent,
    /// The key has this value.
    Found(Versioned),
    /// The key exists, and the answer has no room for its value.
    LeftOut,
}
