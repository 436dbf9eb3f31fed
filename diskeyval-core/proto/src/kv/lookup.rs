//! Reads several keys from one state, for the transactions of remote clients.

use alloc::vec::Vec;

use bytes::Bytes;

use super::Machine;
use crate::types::Versioned;

/// An answer takes no further value once it has so many bytes.
const MOST_BYTES: usize = 1 << 20;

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

impl Machine {
    /// Returns which keys exist, and as many of their values as fit into one answer.
    pub(crate) fn look_up(&self, keys: &[Bytes]) -> Lookups {
        let mut bytes = 0;
        let keys = keys.iter().map(|key| match self.get(key) {
            None => Lookup::Absent,
            Some(_) if bytes >= MOST_BYTES => Lookup::LeftOut,
            Some(found) => {
                bytes += found.value.len();
                Lookup::Found(found.clone())
            }
        });
        Lookups { revision: self.applied().0, keys: keys.collect() }
    }
}
