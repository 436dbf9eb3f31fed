//! Reports to operators for how long locks have been held. The key of a holder only shows when it
//! began to wait.

use alloc::collections::BTreeMap;

use super::Machine;
use crate::types::lock_key::is_lock_key;
use crate::types::{Activity, Update};

/// The maximum number of handovers that are kept. It is needed because an installed snapshot
/// removes holders without an update.
const MAX_HANDOVERS: usize = 1 << 14;

/// The maximum number of keys that [`count_locks`] reads.
const MAX_COUNTED: usize = 1 << 17;

/// The number of keys at the front of a queue among which the holder is sought. A queue is sorted
/// by leases, and so nearly by tokens.
const FRONT: usize = 8;

/// For the fencing token of each holder that had to wait, the revision at which it got the lock.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Handovers(pub(crate) BTreeMap<u64, u64>);

/// Returns the prefix that all keys of one lock share: the key without the 16 hex digits of its
/// lease.
fn queue_of(key: &[u8]) -> &[u8] {
    &key[..key.len() - 16]
}

impl Handovers {
    /// Records a handover, if an update that was just applied removes a key from the queue of a
    /// lock.
    #[inline(always)]
    pub(crate) fn record_update(&mut self, update: &Update, kv: &Machine) {
        if update.value.is_none()
            && is_lock_key(&update.key)
            && let Some(previous) = &update.previous
        {
            self.record_departure(queue_of(&update.key), previous.revision, kv);
        }
    }

    /// Forgets a token that has left a queue. If it held the lock, records that the next token gets
    /// it now.
    #[cold]
    fn record_departure(&mut self, queue: &[u8], token: u64, kv: &Machine) {
        self.0.remove(&token);
        let front = kv.map().with_prefix(queue).take(FRONT);
        let next_token = front.map(|pair| pair.found().revision).min();
        if let Some(next_token) = next_token
            && next_token > token
        {
            self.0.insert(next_token, kv.applied().0);
        }
        if self.0.len() > MAX_HANDOVERS {
            self.0.pop_first();
        }
    }
}

/// Adds the number of locks, their waiters and the oldest holders to `activity`.
pub(crate) fn count_locks(kv: &Machine, activity: &mut Activity) {
    // The length of a name follows the prefix.
    let keys = kv.map().range(b"lock/0", Some(b"lock/:")).take(MAX_COUNTED);
    let mut entries = keys
        .map(|pair| (pair.key().to_bytes(), pair.found().revision))
        .filter(|(key, _)| is_lock_key(key))
        .peekable();
    while let Some((first, mut token)) = entries.next() {
        let mut waiters = 0;
        while let Some((_, other)) = entries.next_if(|(next, _)| queue_of(next) == queue_of(&first))
        {
            token = token.min(other);
            waiters += 1;
        }
        activity.locks += 1;
        activity.lock_waiters += waiters;
        let since = activity.held_since(token);
        for longest in &mut activity.longest_held[..=waiters.min(1)] {
            *longest = Some(longest.map_or(since, |other| other.min(since)));
        }
    }
}
