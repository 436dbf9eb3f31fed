//! Tells operators for how long locks have been held. The key of a holder only shows when it began to wait.

use alloc::collections::BTreeMap;

use super::Machine;
use crate::types::lock_key::is_lock_key;
use crate::types::{Activity, Update};

/// The most handovers that are kept. A snapshot of the leader ends holders without an update.
const MAX_HANDOVERS: usize = 1 << 14;

/// The most keys that a count looks at.
const MAX_COUNTED: usize = 1 << 17;

/// A queue is sorted by leases, and so nearly by tokens. Its holder is among so many first keys.
const FRONT: usize = 8;

/// For the token of each holder that has waited, the revision at which its turn came.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Handovers(pub(crate) BTreeMap<u64, u64>);

fn queue_of(key: &[u8]) -> &[u8] {
    &key[..key.len() - 16]
}

impl Handovers {
    /// Takes an update that was just applied.
    #[inline(always)]
    pub(crate) fn note(&mut self, update: &Update, kv: &Machine) {
        if update.value.is_none()
            && is_lock_key(&update.key)
            && let Some(previous) = &update.previous
        {
            self.record_departure(queue_of(&update.key), previous.revision, kv);
        }
    }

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

/// Adds the figures of locks.
pub(crate) fn count_locks(kv: &Machine, activity: &mut Activity) {
    // The length of a name follows the prefix.
    let keys = kv.map().range(b"lock/0", Some(b"lock/:")).take(MAX_COUNTED);
    let mut entries = keys
        .map(|pair| (pair.key().to_bytes(), pair.found().revision))
        .filter(|(key, _)| is_lock_key(key))
        .peekable();
    while let Some((first, mut token)) = entries.next() {
        let mut waiters = 0;
        while let Some((_, other)) = entries.next_if(|(next, _)| queue_of(next) == queue_of(&first)) {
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
