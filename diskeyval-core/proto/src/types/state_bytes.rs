//! How many bytes a key counts for the quota: about the memory that the key takes if it is not
//! packed.

/// The memory of a key besides its bytes and those of its value. A key that expires takes as much
/// once more.
pub(crate) const OVERHEAD: usize = 200;

/// By so much the real memory of a packed pair, or of its expiry, is below what it counts. The
/// count must stay: members of different releases have to count alike.
pub(crate) const SAVED_BY_PACKING: usize = OVERHEAD - 24;

/// Largest key that any member can be configured to accept.
pub(crate) const MAX_KEY: usize = 1 << 16;

/// The length of the longest counter. No value counts as shorter, so adding to a counter never
/// grows the state.
const LEAST_VALUE: usize = 20;

/// Returns the bytes of a key with its value, given their lengths.
pub(crate) fn of_pair(key: usize, value: usize) -> usize {
    OVERHEAD + key + value.max(LEAST_VALUE)
}

/// Returns the further bytes of a key that expires, given its length.
pub(crate) fn of_expiry(key: usize) -> usize {
    OVERHEAD + key
}

/// Returns the most by which a batch can grow the state, without decoding the batch.
pub(crate) fn most_of_batch(operations: usize, encoded: usize) -> usize {
    let keys = encoded.min(operations.saturating_mul(MAX_KEY));
    encoded + keys + operations * (of_pair(0, 0) + of_expiry(0))
}

/// Returns about the size of a snapshot, given the number of keys, and what the pairs and their
/// expiries count for the quota.
pub(crate) fn of_snapshot(keys: usize, pairs: usize, expiries: usize) -> u64 {
    (pairs.saturating_sub(keys * (OVERHEAD - 16)) + expiries / 4) as u64
}
