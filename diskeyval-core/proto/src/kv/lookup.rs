//! Reads several keys from one state, for the transactions of remote clients.

use bytes::Bytes;

use super::Machine;
use crate::types::{Lookup, Lookups};

/// The size of its values at which an answer takes no further value.
const MAX_BYTES: usize = 1 << 20;

impl Machine {
    /// Returns which keys exist, and as many of their values as fit into one answer.
    pub(crate) fn look_up(&self, keys: &[Bytes]) -> Lookups {
        let mut bytes = 0;
        let keys = keys.iter().map(|key| match self.get(key) {
            None => Lookup::Absent,
            Some(_) if bytes >= MAX_BYTES => Lookup::LeftOut,
            Some(found) => {
                bytes += found.value.len();
                Lookup::Found(found.to_versioned())
            }
        });
        Lookups { revision: self.applied().0, keys: keys.collect() }
    }
}
