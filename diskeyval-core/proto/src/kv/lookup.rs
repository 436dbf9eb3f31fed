//! Reads several keys and ranges from one state, for the transactions of remote clients.

use alloc::vec::Vec;

use bytes::Bytes;

use super::Machine;
use super::view::count_range;
use crate::types::{Found, Lookup, Lookups, RangeLookup, RangeQuery, Refusal, Versioned};

/// The size of its values at which an answer takes no further value.
const MAX_BYTES: usize = 1 << 20;

/// The size of the keys in all ranges of an answer. Each key counts its place in the list, too,
/// which bounds the time of a read.
const MAX_KEY_BYTES: usize = 4 << 20;
const BYTES_PER_KEY: usize = 128;

impl Machine {
    /// Returns which keys exist and what the ranges contain, with as many values as fit into one
    /// answer.
    pub(crate) fn look_up(
        &self,
        keys: &[Bytes],
        queries: &[RangeQuery],
    ) -> Result<Lookups, Refusal> {
        let mut value_bytes = 0;
        let mut with_value = |found: Found<'_>| {
            if value_bytes >= MAX_BYTES {
                return Lookup::LeftOut;
            }
            value_bytes += found.value.len();
            Lookup::Found(found.to_versioned())
        };
        let keys =
            keys.iter().map(|key| self.get(key).map_or(Lookup::Absent, &mut with_value)).collect();

        let mut key_bytes = 0;
        let mut ranges = Vec::with_capacity(queries.len());
        for RangeQuery { range, reversed, limit, keys_only } in queries {
            let end = range.end().map(|end| &end[..]);
            let mut stored = self.map().range(range.start(), end);
            let in_order =
                core::iter::from_fn(|| if *reversed { stored.next_back() } else { stored.next() });
            let mut pairs = Vec::new();
            for pair in in_order.take(*limit as usize) {
                let key = pair.key().to_bytes();
                key_bytes += key.len() + BYTES_PER_KEY;
                if key_bytes > MAX_KEY_BYTES {
                    let what = "list of keys in the ranges of a transaction";
                    return Err(Refusal::TooLarge { what, size: key_bytes, limit: MAX_KEY_BYTES });
                }
                let found = pair.found();
                let without_value =
                    || Lookup::Found(Versioned { value: Bytes::new(), revision: found.revision });
                pairs.push((key, if *keys_only { without_value() } else { with_value(found) }));
            }
            ranges.push(RangeLookup {
                count: count_range(self.map(), self.level(), range) as u64,
                pairs,
            });
        }
        Ok(Lookups { revision: self.applied().0, keys, ranges })
    }
}
