//! The answer to a read of several keys.

use alloc::vec::Vec;

use super::Versioned;

/// Keys at one revision, in the order of the request.
#[derive(Clone, Debug, Hash)]
pub struct Lookups {
    /// The revision of the state.
    pub revision: u64,
    /// What each key is like. A client leaves out the last keys if they do not fit into one message.
    pub keys: Vec<Lookup>,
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
