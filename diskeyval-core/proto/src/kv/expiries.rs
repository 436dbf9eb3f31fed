//! Keys that expire, and leases.
//!
//! 1. The time is a number of milliseconds in the state. Entries advance it, and it never goes back.
//! 2. A key expires at a time of its own, or when its lease ends.
//! 3. What is due is removed by the next entry that does nothing else ([`Payload::Tick`](crate::types::Payload)), so all
//!    nodes remove it at the same revision.

use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_128, xxh3_128_with_seed};

use super::map::{Map, Touch};
use crate::mutants::{Mutant, is};
use crate::types::{LeaseId, PreviousEnd, TOUCHED, compact, state_bytes};

/// As many keys expire at once, and those that share a lease with the last one.
pub(crate) const MOST_AT_ONCE: usize = 4096;

/// The most keys of a lease.
const MOST_KEYS: u32 = 4096;

/// The most leases of a cluster.
pub(super) const MOST_LEASES: usize = 1 << 16;

/// When keys and leases end. Nothing is stored for other keys.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Expiries {
    /// The present time, in milliseconds since the beginning of the cluster's first leader.
    time: u64,
    keys: Map<KeyExpiry>,
    /// By their ids, as [`lease_key`] has them.
    leases: Map<Lease>,
    /// Everything that has a time, by that: see [`Due`].
    due: Map<()>,
    /// The keys of each lease: its id, followed by the key.
    held: Map<()>,
    /// The sum of the hashes of all keys and leases.
    hash: u128,
    /// What the expiry of all keys counts for the quota.
    bytes: usize,
}

/// When a key expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum KeyExpiry {
    /// At this time.
    At(u64),
    With(LeaseId),
}

impl Touch for KeyExpiry {}

impl From<Option<KeyExpiry>> for PreviousEnd {
    #[inline]
    fn from(expiry: Option<KeyExpiry>) -> PreviousEnd {
        match expiry {
            None => PreviousEnd::NEVER,
            Some(KeyExpiry::At(time)) => PreviousEnd::at(time),
            Some(KeyExpiry::With(_)) => PreviousEnd::WITH_LEASE,
        }
    }
}

/// A lease, with times in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Lease {
    /// For how long it lives after it was granted or renewed.
    ttl: u64,
    ends_at: u64,
    /// The key of the client that it was granted to; 0 for the programs of nodes, and for those who may use it.
    #[serde(skip)]
    owner: u128,
    #[serde(skip)]
    keys: u32,
}

/// What ends at a time.
enum Due {
    Key(Bytes),
    Lease(LeaseId),
}

/// The first byte after the time in `due`.
const KEY: u8 = 0;
const LEASE: u8 = 1;

impl Due {
    fn parse(entry: &Bytes) -> Option<(u64, Due)> {
        let (time, rest) = entry.split_first_chunk::<8>()?;
        let what = match rest.split_first()? {
            (&KEY, key) => Due::Key(entry.slice_ref(key)),
            (_, id) => Due::Lease(LeaseId(u64::from_be_bytes(id.try_into().ok()?))),
        };
        Some((u64::from_be_bytes(*time), what))
    }
}

/// Returns the entry in `due` of a key that expires at a time of its own.
fn due_key(time: u64, key: &[u8]) -> Bytes {
    compact(&[&time.to_be_bytes(), &[KEY], key])
}

/// Returns the entry in `held` of a key.
fn held_key(lease: LeaseId, key: &[u8]) -> Bytes {
    compact(&[&lease_key(lease), key])
}

fn lease_key(lease: LeaseId) -> [u8; 8] {
    lease.0.to_be_bytes()
}

impl Expiries {
    /// Returns the present time.
    pub(crate) fn time(&self) -> u64 {
        self.time
    }

    /// Goes on to a time, unless it has passed.
    pub(super) fn advance(&mut self, time: u64) {
        self.time = self.time.max(time);
    }

    /// Returns the number of keys that expire, between two bounds.
    pub(super) fn count(&self, lower: &[u8], upper: Option<&[u8]>) -> usize {
        self.keys.count(lower, upper)
    }

    /// Returns what the expiry of all keys counts for the quota.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns `true` if no key expires.
    pub(super) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Returns the time of what is due first.
    pub(crate) fn first(&self) -> Option<u64> {
        self.due.first().and_then(|(entry, ())| entry.first_chunk()).map(|time| u64::from_be_bytes(*time))
    }

    /// Returns by how much the clock of a leader may run ahead of the time in the state: an eighth of what is left until
    /// something is due, at least 2 s and at most 2 min. An outage counts for no more.
    pub(crate) fn most_ahead(&self) -> u64 {
        let left = self.first().map_or(0, |first| first.saturating_sub(self.time));
        (left / 8).clamp(2_000, 120_000)
    }

    /// Returns the time at which something ends that lives this long from now on.
    fn end_of(&self, ttl: u64) -> u64 {
        // Stamps are rounded down, so the present time may be almost a millisecond later.
        self.time.saturating_add(ttl).saturating_add(1)
    }

    /// Returns when a key expires.
    pub(super) fn get(&self, key: &[u8]) -> Option<KeyExpiry> {
        self.keys.get(key).copied()
    }

    /// Returns how long a key still lives at a time, if it expires.
    pub(super) fn left(&self, key: &[u8], time: u64) -> Option<u64> {
        let ends_at = match self.get(key)? {
            KeyExpiry::At(time) => time,
            KeyExpiry::With(lease) => self.leases.get(&lease_key(lease))?.ends_at,
        };
        Some(ends_at.saturating_sub(time))
    }

    /// Returns the end of a key that expires after this time.
    pub(super) fn after(&self, ttl: u64) -> KeyExpiry {
        KeyExpiry::At(self.end_of(ttl))
    }

    /// Loads the memory that the next changes of these keys need ([`Map::touch`]).
    pub(super) fn touch<'k>(&self, keys: impl Iterator<Item = &'k [u8]>) {
        if !self.is_empty() {
            self.keys.touch(keys);
        }
    }

    /// Sets when a key expires; `None` means never. Returns when it expired before.
    pub(super) fn set(&mut self, key: &[u8], end: Option<KeyExpiry>) -> Option<KeyExpiry> {
        let former = match end {
            None => self.keys.remove(key),
            Some(end) => {
                self.hash = self.hash.wrapping_add(key_hash(key, end));
                self.bytes += state_bytes::of_expiry(key.len());
                let (index, entry) = match end {
                    KeyExpiry::At(time) => (&mut self.due, due_key(time, key)),
                    KeyExpiry::With(lease) => (&mut self.held, held_key(lease, key)),
                };
                // Both entries are removed together, so they can share memory.
                let key = entry.slice(entry.len() - key.len()..);
                index.insert(entry, ());
                self.keys.insert(key, end)
            }
        };
        if let Some(former) = former {
            self.subtract(key, former);
        }
        if former != end {
            match former {
                Some(KeyExpiry::At(time)) => _ = self.due.remove(&due_key(time, key)),
                Some(KeyExpiry::With(lease)) => {
                    self.held.remove(&held_key(lease, key));
                    self.change_lease(lease, |lease| lease.keys -= 1);
                }
                None => {}
            }
            if let Some(KeyExpiry::With(lease)) = end {
                self.change_lease(lease, |lease| lease.keys += 1);
            }
        }
        former
    }

    /// Takes the former end of a key out of the sums.
    fn subtract(&mut self, key: &[u8], end: KeyExpiry) {
        self.hash = self.hash.wrapping_sub(key_hash(key, end));
        self.bytes -= state_bytes::of_expiry(key.len());
    }

    /// Returns whether a lease exists, and whether it takes another key.
    pub(super) fn has_room(&self, lease: LeaseId) -> Option<bool> {
        self.leases.get(&lease_key(lease)).map(|lease| lease.keys < MOST_KEYS)
    }

    /// Returns the key of the client that a lease was granted to, or 0. `None`: it has ended.
    pub(super) fn owner(&self, lease: LeaseId) -> Option<u128> {
        self.leases.get(&lease_key(lease)).map(|lease| lease.owner)
    }

    /// Returns `true` if there are keys that expire with a lease. The session of a client has none.
    pub(crate) fn has_keys(&self, lease: LeaseId) -> bool {
        self.leases.get(&lease_key(lease)).is_some_and(|lease| lease.keys > 0)
    }

    /// Returns the leases without keys that were granted to clients with such a key. All their sessions are among them.
    pub(crate) fn without_keys(&self, is_of: impl Fn(u128) -> bool) -> Vec<LeaseId> {
        let leases = self.leases().into_iter();
        leases.filter(|(_, lease)| lease.keys == 0 && is_of(lease.owner)).map(|(id, _)| id).collect()
    }

    /// Grants a lease. Returns `false` if there are too many.
    pub(super) fn grant(&mut self, lease: LeaseId, ttl: u64, owner: u128) -> bool {
        let has_room = self.leases.len() < MOST_LEASES;
        if has_room && self.leases.get(&lease_key(lease)).is_none() {
            self.put_lease(lease, Lease { ttl, ends_at: self.end_of(ttl), owner, keys: 0 });
        }
        has_room
    }

    /// Renews a lease. Returns `false` if it has ended.
    pub(super) fn renew(&mut self, lease: LeaseId) -> bool {
        let time = self.time;
        self.change_lease(lease, |lease| {
            let ends_at = time.saturating_add(lease.ttl).saturating_add(1);
            lease.ends_at = if is(Mutant::RenewalIgnored) { lease.ends_at } else { ends_at };
        })
    }

    /// Ends a lease. Returns its keys, which nothing expires any more.
    pub(super) fn revoke(&mut self, lease: LeaseId) -> Option<Vec<Bytes>> {
        self.leases.get(&lease_key(lease))?;
        let id = lease_key(lease);
        let held = self
            .held
            .range_from(&id)
            .map_while(|(entry, ())| entry.strip_prefix(&id).map(|key| entry.slice_ref(key)));
        let mut keys: Vec<Bytes> = held.collect();
        keys.iter().for_each(|key| _ = self.set(key, None));
        if let Some(former) = self.leases.remove(&id) {
            self.forget_lease(lease, &former);
        }
        if is(Mutant::LeaseForgetsKey) {
            keys.pop();
        }
        Some(keys)
    }

    /// Ends what is due, the earliest first, but not all if it is too much. Returns the keys and the leases.
    pub(super) fn take_due(&mut self) -> (Vec<Bytes>, Vec<LeaseId>) {
        let (mut keys, mut leases) = (Vec::new(), Vec::new());
        while keys.len() < MOST_AT_ONCE
            && let Some((time, what)) = self.due.first().and_then(|(entry, ())| Due::parse(entry))
            && time <= self.time
        {
            match what {
                Due::Key(key) => {
                    self.due.pop_first();
                    keys.push(key);
                }
                Due::Lease(lease) => {
                    keys.extend(self.revoke(lease).unwrap_or_default());
                    leases.push(lease);
                }
            }
        }
        for keys in keys.chunks(TOUCHED) {
            self.touch(keys.iter().map(|key| &key[..]));
            for key in keys {
                if let Some(end) = self.keys.remove(key) {
                    self.subtract(key, end);
                }
            }
        }
        (keys, leases)
    }

    /// Changes a lease. Returns `false` if there is none.
    fn change_lease(&mut self, id: LeaseId, change: impl FnOnce(&mut Lease)) -> bool {
        let Some(former) = self.leases.get(&lease_key(id)).copied() else { return false };
        let mut lease = former;
        change(&mut lease);
        if lease != former {
            self.forget_lease(id, &former);
            self.put_lease(id, lease);
        }
        true
    }

    fn put_lease(&mut self, id: LeaseId, lease: Lease) {
        self.hash = self.hash.wrapping_add(lease_hash(id, &lease));
        self.due.insert(compact(&[&lease.ends_at.to_be_bytes(), &[LEASE], &lease_key(id)]), ());
        self.leases.insert(compact(&[&lease_key(id)]), lease);
    }

    fn forget_lease(&mut self, id: LeaseId, lease: &Lease) {
        self.hash = self.hash.wrapping_sub(lease_hash(id, lease));
        self.due.remove(&compact(&[&lease.ends_at.to_be_bytes(), &[LEASE], &lease_key(id)]));
    }

    /// Returns the hash of all this. It is zero if there has never been anything that expires.
    pub(super) fn hash(&self) -> u128 {
        self.hash.wrapping_add(u128::from(self.time) << 64)
    }

    /// Returns all leases, for a snapshot.
    pub(super) fn leases(&self) -> Vec<(LeaseId, Lease)> {
        let id = |key: &Bytes| key.first_chunk().map_or(0, |id| u64::from_be_bytes(*id));
        self.leases.iter().map(|(key, lease)| (LeaseId(id(key)), *lease)).collect()
    }

    /// Returns the owners of the leases of clients, for a snapshot.
    pub(super) fn owners(&self) -> Vec<(LeaseId, u128)> {
        let owners = self.leases().into_iter().map(|(id, lease)| (id, lease.owner));
        owners.filter(|(_, owner)| *owner != 0).collect()
    }

    /// Restores the owners of leases from a snapshot.
    pub(super) fn restore_owners(&mut self, owners: Vec<(LeaseId, u128)>) {
        for (lease, owner) in owners {
            self.change_lease(lease, |lease| lease.owner = owner);
        }
    }

    /// Restores the leases from a snapshot. Their keys follow ([`restore`](Expiries::restore)).
    pub(super) fn restored(time: u64, leases: Vec<(LeaseId, Lease)>) -> Expiries {
        let mut expiries = Expiries { time, ..Expiries::default() };
        for (id, lease) in leases {
            expiries.put_lease(id, lease);
        }
        expiries
    }

    /// Restores when a key expires. Returns `false` if its lease does not exist or has too many keys.
    #[must_use]
    pub(super) fn restore(&mut self, key: &[u8], end: KeyExpiry) -> bool {
        let is_possible = match end {
            KeyExpiry::At(_) => true,
            KeyExpiry::With(lease) => self.has_room(lease) == Some(true),
        };
        if is_possible {
            self.set(key, Some(end));
        }
        is_possible
    }
}

fn key_hash(key: &[u8], end: KeyExpiry) -> u128 {
    let (kind, number) = match end {
        KeyExpiry::At(time) => (0, time),
        KeyExpiry::With(lease) => (1, lease.0),
    };
    xxh3_128_with_seed(key, number.rotate_left(1) ^ kind)
}

fn lease_hash(id: LeaseId, lease: &Lease) -> u128 {
    let mut bytes = [0; 32];
    let words = [id.0, lease.ttl, lease.ends_at, lease.keys.into()];
    bytes
        .chunks_exact_mut(8)
        .zip(words)
        .for_each(|(chunk, word)| chunk.copy_from_slice(&u64::to_le_bytes(word)));
    // Without an owner, this is the hash that there was before leases had one.
    let owner = if lease.owner == 0 { 0 } else { xxh3_128_with_seed(&lease.owner.to_le_bytes(), id.0) };
    xxh3_128(&bytes).wrapping_add(owner)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1000;

    fn expire_after(expiries: &mut Expiries, key: &[u8], ttl: u64) {
        let end = expiries.after(ttl);
        expiries.set(key, Some(end));
    }

    fn due(expiries: &mut Expiries, time: u64) -> Vec<Bytes> {
        expiries.advance(time);
        expiries.take_due().0
    }

    #[test]
    fn keys_expire_in_the_order_of_their_times_and_never_early() {
        let mut expiries = Expiries::default();
        expiries.advance(5);
        expire_after(&mut expiries, b"later", 2 * SECOND);
        expire_after(&mut expiries, b"soon", SECOND);
        expire_after(&mut expiries, b"never", SECOND);
        expiries.set(b"never", None);
        assert_eq!((expiries.first(), expiries.left(b"soon", 505)), (Some(1006), Some(501)));
        assert_eq!(
            (due(&mut expiries, 1005), due(&mut expiries, 1006)),
            (Vec::new(), alloc::vec!["soon".into()])
        );
        assert_eq!(due(&mut expiries, 9000), ["later"]);
        assert_eq!((expiries.first(), expiries.left(b"later", 0)), (None, None));
        assert_eq!(expiries.hash(), 9000 << 64);
    }

    #[test]
    fn a_lease_takes_its_keys_with_it_and_no_others() {
        let mut expiries = Expiries::default();
        assert!(expiries.grant(LeaseId(1), SECOND, 0) && expiries.grant(LeaseId(2), SECOND, 0));
        for (key, lease) in [("a", 1), ("b", 2), ("c", 1)] {
            expiries.set(key.as_bytes(), Some(KeyExpiry::With(LeaseId(lease))));
        }
        expiries.advance(600);
        assert!(expiries.renew(LeaseId(2)) && !expiries.renew(LeaseId(3)));
        assert_eq!(due(&mut expiries, 1001), ["a", "c"]);
        assert_eq!((expiries.has_room(LeaseId(1)), expiries.has_room(LeaseId(2))), (None, Some(true)));
        assert_eq!(expiries.revoke(LeaseId(2)), Some(alloc::vec!["b".into()]));
        assert_eq!((expiries.revoke(LeaseId(2)), expiries.first(), expiries.hash), (None, None, 0));
    }

    #[test]
    fn not_everything_expires_at_once() {
        let mut expiries = Expiries::default();
        for key in 0..MOST_AT_ONCE + 1 {
            expire_after(&mut expiries, &key.to_le_bytes(), SECOND);
        }
        assert_eq!((due(&mut expiries, 2000).len(), expiries.take_due().0.len()), (MOST_AT_ONCE, 1));
    }

    #[test]
    fn an_outage_counts_for_an_eighth_of_what_is_left() {
        let mut expiries = Expiries::default();
        assert_eq!(expiries.most_ahead(), 2_000);
        expire_after(&mut expiries, b"k", 80 * SECOND);
        assert_eq!(expiries.most_ahead(), 10_000);
        expiries.set(b"k", None);
        expire_after(&mut expiries, b"k", 80_000 * SECOND);
        assert_eq!(expiries.most_ahead(), 120_000);
    }
}
