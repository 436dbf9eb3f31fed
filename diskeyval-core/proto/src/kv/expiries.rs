//! Keys that expire, and leases.
//!
//! 1. The *replicated time* is a part of the state. Entries advance it, and it never goes back. All
//!    times and durations in this file are milliseconds.
//! 2. A key expires at a time of its own, or when the lease to which it is attached ends.
//! 3. A key or lease whose time has come is *due*. It is removed by a following *tick*, an entry
//!    that does nothing else ([`Payload::Tick`](crate::types::Payload)), so all nodes remove it at
//!    the same revision.
//! 4. The *session* of a remote client is a lease without keys, whose owner is that client.
//! 5. From level 5 on, a *calendar* ties the time to the date. An entry that sets it can let time
//!    pass that no leader has counted. Keys age by that time, and leases do not.
//!
//! Each node of the trees knows the earliest time below it. That saves a second tree in the order
//! of time, and lets a snapshot load in the order of the keys.

use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_128, xxh3_128_with_seed};

use super::map::{
    Emptied, Map, Pair, Slot, TimedAscending, TimedEmptied, TimedMap, Value, is_small,
};
use crate::mutants::{Mutant, is, mutate};
use crate::types::{Calendar, Date, LeaseId, PreviousEnd, Timestamp, compact, state_bytes};

/// The maximum number of keys that one tick expires. The keys of a lease are never split, so the
/// last lease of a tick may exceed it.
pub(crate) const MAX_EXPIRED_PER_TICK: usize = 4096;

/// The maximum number of keys that are attached to one lease.
const MAX_KEYS_PER_LEASE: u32 = 4096;

/// The maximum number of leases in a cluster.
pub(super) const MAX_LEASES: usize = 1 << 16;

/// The lease during which no lock is granted (`alone.rs`). A lease has the index of the entry that
/// has granted it, and the first entry of a log grants none.
pub(super) const LOCK_PAUSE: LeaseId = LeaseId(1);

/// The expiry of all keys, and all leases. Nothing is stored for a key that never expires.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Expiries {
    /// The replicated time, counted from the start of the cluster's first leader. Applied entries
    /// advance it.
    time: u64,
    /// The expiry of each key that has one.
    keys: TimedMap<KeyExpiry>,
    /// All leases, by their encoded ids ([`lease_key`]).
    leases: TimedMap<Lease>,
    /// The keys that are attached to leases, sorted by lease ([`key_with_lease`]).
    keys_by_lease: Map<()>,
    /// The wrapping sum of the hashes of all entries of `keys` and `leases`.
    hash: u128,
    /// The bytes that the entries of `keys` count for the quota.
    bytes: usize,
    /// When [`LOCK_PAUSE`] ends, if it exists. A leader asks for each batch.
    lock_pause_ends_at: Option<u64>,
    dates: Dates,
}

/// What the state knows of the date. A snapshot has it from version 5 on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Dates {
    pub(crate) calendar: Option<Calendar>,
    /// The latest date by an earlier calendar. The time of the cluster is never below it.
    pub(crate) floor: u64,
}

/// When a key expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum KeyExpiry {
    /// At this replicated time.
    At(u64),
    /// When this lease ends.
    With(LeaseId),
}

impl KeyExpiry {
    /// Calls `store` with this expiry in the form in which a map stores it. If it is packed, the
    /// number is the time or the id of the lease, and one more byte marks a lease.
    #[inline(always)]
    fn with_slot<R>(self, key: &[u8], store: impl FnOnce(Slot<'_, KeyExpiry>) -> R) -> R {
        let (number, kind): (u64, &[u8]) = match self {
            KeyExpiry::At(time) => (time, &[]),
            KeyExpiry::With(lease) => (lease.0, &[0]),
        };
        let loose_key = if is_small(key.len(), kind.len()) { None } else { Some(compact(&[key])) };
        let slot = match &loose_key {
            None => Slot::Packed { number, bytes: kind },
            Some(key) => Slot::Loose { key, value: &self },
        };
        store(slot)
    }
}

impl Value for KeyExpiry {
    const HAS_TIME: bool = true;

    #[inline(always)]
    fn unpack(number: u64, kind: &[u8]) -> KeyExpiry {
        if kind.is_empty() { KeyExpiry::At(number) } else { KeyExpiry::With(LeaseId(number)) }
    }

    #[inline(always)]
    fn time(&self) -> Option<u64> {
        match self {
            KeyExpiry::At(time) => Some(*time),
            KeyExpiry::With(_) => None,
        }
    }
}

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

/// A time to live that several keys share, and that their owner keeps renewing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Lease {
    /// The time for which the lease lives after it was granted or renewed.
    ttl: u64,
    /// The replicated time at which the lease ends, unless it is renewed.
    ends_at: u64,
    /// The id (`ClientKey`) of the remote client that was granted the lease; no other client may
    /// use it. 0 if it was granted to the program of a node. Snapshots store the owners separately.
    #[serde(skip)]
    owner: u128,
    /// The number of attached keys. It is counted again when a snapshot is loaded.
    #[serde(skip)]
    keys: u32,
}

// Leases are always stored as loose pairs, so they are never unpacked.
impl Value for Lease {
    const HAS_TIME: bool = true;

    fn time(&self) -> Option<u64> {
        Some(self.ends_at)
    }
}

/// Returns the entry of a key in [`Expiries::keys_by_lease`]: the encoded id of its lease, then the
/// key.
fn key_with_lease(lease: LeaseId, key: &[u8]) -> Bytes {
    compact(&[&lease_key(lease), key])
}

/// Encodes the id of a lease as a key of a map. Big-endian keys sort as their ids do.
fn lease_key(id: LeaseId) -> [u8; 8] {
    id.0.to_be_bytes()
}

/// Decodes an entry of [`Expiries::leases`].
fn lease_entry(pair: Pair<'_, Lease>) -> (LeaseId, Lease) {
    // `put_lease` stores each lease as a loose pair, whose key is whole: it has no separate prefix.
    let [_no_prefix, key] = pair.key().parts();
    (LeaseId(key.first_chunk().map_or(0, |id| u64::from_be_bytes(*id))), pair.value())
}

impl Expiries {
    /// Returns the replicated time.
    pub(crate) fn time(&self) -> u64 {
        self.time
    }

    /// Advances the replicated time. An earlier time changes nothing.
    pub(super) fn advance(&mut self, time: u64) {
        self.time = self.time.max(time);
    }

    pub(crate) fn dates(&self) -> Dates {
        self.dates
    }

    /// Returns the time of the cluster.
    pub(crate) fn date(&self) -> Timestamp {
        let date = self.dates.calendar.map_or(0, |calendar| calendar.date_at(self.time));
        let floor = self.dates.floor;
        mutate!(floor, DateHasNoFloor => 0);
        Timestamp::from_millis(date.max(floor))
    }

    /// Applies an entry that sets the calendar.
    pub(super) fn set_date(&mut self, Date { time, aged, calendar }: Date) {
        self.dates = Dates { calendar: Some(calendar), floor: self.date().as_millis() };
        self.advance(time);
        if aged == 0 || (!self.leases.is_empty() && is(Mutant::LeasesAge)) {
            return;
        }
        for (id, lease) in self.leases() {
            self.put_lease(id, Lease { ends_at: lease.ends_at.saturating_add(aged), ..lease });
        }
    }

    /// Lets the time of the cluster go back to the date of the calendar.
    pub(super) fn clear_floor(&mut self) {
        self.dates.floor = 0;
    }

    /// Returns the expiry of a key that ends at a date. A leader appends no such operation before
    /// there is a calendar.
    pub(super) fn expiry_at(&self, date: Timestamp) -> KeyExpiry {
        let time = self.dates.calendar.map_or(0, |calendar| calendar.time_at(date.as_millis()));
        KeyExpiry::At(time.max(self.time))
    }

    /// Returns the number of expiring keys from `lower` (inclusive) to `upper` (exclusive).
    pub(super) fn count(&self, lower: &[u8], upper: Option<&[u8]>) -> usize {
        self.keys.count(lower, upper)
    }

    /// Returns the bytes that the expiry of all keys counts for the quota.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the number of keys that expire.
    pub(super) fn len(&self) -> usize {
        self.keys.len()
    }

    /// Returns `true` if no key expires.
    pub(super) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Returns the earliest time at which a key or a lease expires.
    pub(crate) fn earliest_time(&self) -> Option<u64> {
        self.earliest_key_time().into_iter().chain(self.earliest_lease_time()).min()
    }

    /// Returns the earliest time at which a key without a lease expires.
    pub(crate) fn earliest_key_time(&self) -> Option<u64> {
        // `keys_by_lease` has one entry for each key with a lease.
        let has_key_without_lease = self.keys.len() > self.keys_by_lease.len();
        has_key_without_lease.then(|| self.keys.earliest())
    }

    /// Returns the earliest time at which a lease ends.
    fn earliest_lease_time(&self) -> Option<u64> {
        if self.leases.is_empty() { None } else { Some(self.leases.earliest()) }
    }

    fn lease(&self, id: LeaseId) -> Option<Lease> {
        self.leases.get(&lease_key(id)).map(Pair::value)
    }

    /// Returns how far the clock of a leader may run ahead of the replicated time: an eighth of the
    /// time until the next expiry, at least 2 s and at most 2 min. So an outage, in which no entry
    /// advances the replicated time, uses up at most this much of a time to live.
    pub(crate) fn max_time_jump(&self) -> u64 {
        let left = self.earliest_time().map_or(0, |first| first.saturating_sub(self.time));
        (left / 8).clamp(2_000, 120_000)
    }

    /// Returns the time at which a time to live ends if it begins now.
    fn deadline_after(&self, ttl: u64) -> u64 {
        deadline(self.time, ttl)
    }

    /// Returns when a key expires.
    pub(super) fn get(&self, key: &[u8]) -> Option<KeyExpiry> {
        self.keys.get(key).map(Pair::value)
    }

    /// Returns the time to live that a key has left at `time`, or `None` if the key does not
    /// expire.
    pub(super) fn time_left(&self, key: &[u8], time: u64) -> Option<u64> {
        let ends_at = match self.get(key)? {
            KeyExpiry::At(ends_at) => ends_at,
            KeyExpiry::With(id) => self.lease(id)?.ends_at,
        };
        Some(ends_at.saturating_sub(time))
    }

    /// Returns the expiry of a key whose time to live begins now.
    pub(super) fn expiry_after(&self, ttl: u64) -> KeyExpiry {
        KeyExpiry::At(self.deadline_after(ttl))
    }

    /// Loads the expiry of these keys into the CPU cache ([`Map::prefetch`]).
    pub(super) fn prefetch<'k>(&self, keys: impl Iterator<Item = &'k [u8]>) {
        if !self.is_empty() {
            self.keys.prefetch(keys);
        }
    }

    /// Moves the expiry of the keys from `first` to `last` to new memory ([`Map::copy_leaves`]).
    pub(super) fn copy_leaves(&mut self, first: &[u8], last: &[u8]) {
        self.keys.copy_leaves(first, last);
    }

    /// Sets when a key expires; `None` means never. Returns the previous expiry.
    pub(super) fn set(&mut self, key: &[u8], expiry: Option<KeyExpiry>) -> Option<KeyExpiry> {
        let previous = match expiry {
            None => self.keys.remove(key),
            Some(expiry) => expiry.with_slot(key, |slot| self.keys.insert(key, slot)),
        };
        if previous != expiry {
            if let Some(previous) = previous {
                self.unregister_expiry(key, previous);
            }
            if let Some(expiry) = expiry {
                self.register_expiry(key, expiry);
            }
        }
        previous
    }

    /// Adds the expiry of a key to `hash` and `bytes`, and attaches the key to its lease, if it has
    /// one.
    fn register_expiry(&mut self, key: &[u8], expiry: KeyExpiry) {
        self.hash = self.hash.wrapping_add(key_hash(key, expiry));
        self.bytes += state_bytes::of_expiry(key.len());
        if let KeyExpiry::With(id) = expiry {
            let key = &key_with_lease(id, key);
            let slot = if is_small(key.len(), 0) {
                Slot::Packed { number: 0, bytes: &[] }
            } else {
                Slot::Loose { key, value: &() }
            };
            self.keys_by_lease.insert(key, slot);
            self.change_lease(id, |lease| lease.keys += 1);
        }
    }

    /// Subtracts the expiry of a key from `hash` and `bytes`, and detaches the key from its lease,
    /// if it has one.
    fn unregister_expiry(&mut self, key: &[u8], expiry: KeyExpiry) {
        self.hash = self.hash.wrapping_sub(key_hash(key, expiry));
        self.bytes -= state_bytes::of_expiry(key.len());
        if let KeyExpiry::With(id) = expiry {
            self.keys_by_lease.remove(&key_with_lease(id, key));
            self.change_lease(id, |lease| lease.keys -= 1);
        }
    }

    /// Returns whether another key can be attached to a lease, or `None` if the lease does not
    /// exist.
    pub(super) fn has_room(&self, id: LeaseId) -> Option<bool> {
        self.lease(id).map(|lease| lease.keys < MAX_KEYS_PER_LEASE)
    }

    /// Returns the [`Lease::owner`] of a lease, or `None` if the lease does not exist.
    pub(super) fn owner(&self, id: LeaseId) -> Option<u128> {
        self.lease(id).map(|lease| lease.owner)
    }

    /// Returns `true` if keys are attached to a lease. A lease that is the session of a client has
    /// none.
    pub(crate) fn has_keys(&self, id: LeaseId) -> bool {
        self.lease(id).is_some_and(|lease| lease.keys > 0)
    }

    /// Returns the leases that have no keys, and whose owner passes a test. These include all
    /// sessions of those owners.
    pub(crate) fn leases_without_keys(
        &self,
        is_wanted_owner: impl Fn(u128) -> bool,
    ) -> Vec<LeaseId> {
        let leases = self.leases().into_iter();
        leases
            .filter(|(_, lease)| lease.keys == 0 && is_wanted_owner(lease.owner))
            .map(|(id, _)| id)
            .collect()
    }

    /// Grants a lease, unless it exists already. Returns `false` if the cluster has [`MAX_LEASES`].
    pub(super) fn grant(&mut self, id: LeaseId, ttl: u64, owner: u128) -> bool {
        let has_room = self.leases.len() < MAX_LEASES;
        if has_room && self.lease(id).is_none() {
            self.put_lease(id, Lease { ttl, ends_at: self.deadline_after(ttl), owner, keys: 0 });
        }
        has_room
    }

    /// Restarts the time to live of a lease. Returns `false` if the lease does not exist.
    pub(super) fn renew(&mut self, id: LeaseId) -> bool {
        let time = self.time;
        self.change_lease(id, |lease| {
            if is(Mutant::RenewalIgnored) {
                return;
            }
            lease.ends_at = deadline(time, lease.ttl);
        })
    }

    /// Lets a lease live for its whole time to live from `time` on.
    pub(super) fn renew_from(&mut self, id: LeaseId, time: u64) {
        self.change_lease(id, |lease| lease.ends_at = deadline(time, lease.ttl));
    }

    /// Returns when the pause of locks ends, if there is one.
    #[inline]
    pub(crate) fn lock_pause_ends_at(&self) -> Option<u64> {
        self.lock_pause_ends_at
    }

    /// Lets the pause of locks last for `ttl` from now on, whatever the number of leases.
    pub(super) fn pause_locks(&mut self, ttl: u64) {
        let keys = self.lease(LOCK_PAUSE).map_or(0, |lease| lease.keys);
        self.put_lease(
            LOCK_PAUSE,
            Lease { ttl, ends_at: self.deadline_after(ttl), owner: 0, keys },
        );
    }

    /// Removes a lease and the expiry of its keys. Returns the keys, which the caller must delete,
    /// or `None` if the lease does not exist.
    pub(super) fn revoke(&mut self, id: LeaseId) -> Option<Vec<Bytes>> {
        self.lease(id)?;
        let id_bytes = lease_key(id);
        let pairs = self.keys_by_lease.with_prefix(&id_bytes);
        let mut keys: Vec<Bytes> =
            pairs.map(|pair| pair.key().to_bytes().split_off(id_bytes.len())).collect();
        for key in &keys {
            self.set(key, None);
        }
        if let Some(lease) = self.leases.remove(&id_bytes) {
            self.hash = self.hash.wrapping_sub(lease_hash(id, &lease));
        }
        if id == LOCK_PAUSE {
            self.lock_pause_ends_at = None;
        }
        if is(Mutant::LeaseForgetsKey) {
            keys.pop();
        }
        Some(keys)
    }

    /// Removes and returns the keys and leases that are due, until [`MAX_EXPIRED_PER_TICK`] keys
    /// are reached. Leases without keys do not count towards that. The caller must delete the keys.
    ///
    /// All nodes have to agree on the order: by time, keys before leases, and then by key or id.
    pub(super) fn take_due(&mut self) -> (Vec<Bytes>, Vec<LeaseId>) {
        let mut keys = Vec::new();
        let mut leases = Vec::new();
        while keys.len() < MAX_EXPIRED_PER_TICK
            && let Some(first) = self.earliest_time()
            && first <= self.time
        {
            if self.earliest_key_time() == Some(first) {
                let Some(key) = self.keys.first_due().map(|pair| pair.key().to_bytes()) else {
                    break;
                };
                self.set(&key, None);
                keys.push(key);
            } else {
                let Some((lease, _)) = self.leases.first_due().map(lease_entry) else { break };
                keys.extend(self.revoke(lease).unwrap_or_default());
                leases.push(lease);
            }
        }
        (keys, leases)
    }

    /// Changes a lease. Returns `false` if it does not exist.
    fn change_lease(&mut self, id: LeaseId, change: impl FnOnce(&mut Lease)) -> bool {
        let Some(previous) = self.lease(id) else { return false };
        let mut lease = previous;
        change(&mut lease);
        if lease != previous {
            self.put_lease(id, lease);
        }
        true
    }

    /// Inserts or replaces a lease, and updates `hash`.
    fn put_lease(&mut self, id: LeaseId, lease: Lease) {
        if id == LOCK_PAUSE {
            self.lock_pause_ends_at = Some(lease.ends_at);
        }
        self.hash = self.hash.wrapping_add(lease_hash(id, &lease));
        let key = &compact(&[&lease_key(id)]);
        if let Some(previous) = self.leases.insert(key, Slot::Loose { key, value: &lease }) {
            self.hash = self.hash.wrapping_sub(lease_hash(id, &previous));
        }
    }

    /// Returns the hash of the expiries, the leases, the time and the date. It is zero for a new
    /// state.
    pub(super) fn hash(&self) -> u128 {
        let of_dates = self.dates.calendar.map_or(0, |Calendar { epoch, doubt }| {
            xxh3_128(
                [epoch.cast_unsigned(), doubt, self.dates.floor]
                    .map(u64::to_le_bytes)
                    .as_flattened(),
            )
        });
        self.hash.wrapping_add(u128::from(self.time) << 64).wrapping_add(of_dates)
    }

    /// Returns all leases, for a snapshot.
    pub(super) fn leases(&self) -> Vec<(LeaseId, Lease)> {
        self.leases.iter().map(lease_entry).collect()
    }

    /// Returns the leases of remote clients, each with its owner.
    pub(crate) fn owners(&self) -> Vec<(LeaseId, u128)> {
        let owners = self.leases().into_iter().map(|(id, lease)| (id, lease.owner));
        owners.filter(|(_, owner)| *owner != 0).collect()
    }

    /// Returns the two maps of keys, so that they can be freed leaf by leaf, over several turns of
    /// the engine.
    pub(super) fn into_maps_to_free(self) -> ExpiriesToFree {
        ExpiriesToFree {
            keys: Emptied::new(self.keys),
            keys_by_lease: Emptied::new(self.keys_by_lease),
        }
    }
}

/// The part of the large maps of [`Expiries`] that is not freed yet.
#[derive(Clone)]
pub(super) struct ExpiriesToFree {
    keys: TimedEmptied<KeyExpiry>,
    keys_by_lease: Emptied<()>,
}

impl ExpiriesToFree {
    /// Drops one leaf. Returns `None` if no further leaf is left.
    pub(super) fn free_next_leaf(&mut self) -> Option<()> {
        self.keys.free_next_leaf().or_else(|| self.keys_by_lease.free_next_leaf())
    }
}

/// Builds [`Expiries`] from a snapshot: first the leases, and then the keys in ascending order.
#[derive(Clone)]
pub(super) struct ExpiriesLoader {
    /// Everything but `keys`.
    expiries: Expiries,
    /// The keys that were read so far.
    keys: TimedAscending<KeyExpiry>,
}

impl ExpiriesLoader {
    /// Begins with the time, the date, the leases and their owners, from the head of a snapshot.
    pub(super) fn new(
        (time, dates): (u64, Dates),
        leases: Vec<(LeaseId, Lease)>,
        owners: Vec<(LeaseId, u128)>,
    ) -> ExpiriesLoader {
        let mut expiries = Expiries { time, dates, ..Expiries::default() };
        for (id, lease) in leases {
            expiries.put_lease(id, lease);
        }
        for (id, owner) in owners {
            expiries.change_lease(id, |lease| lease.owner = owner);
        }
        ExpiriesLoader { expiries, keys: TimedAscending::default() }
    }

    /// Adds the expiry of the next key. Returns `false` if the key is out of order, or its lease
    /// does not exist or is full.
    #[must_use]
    pub(super) fn push(&mut self, key: &[u8], expiry: KeyExpiry) -> bool {
        let has_room = match expiry {
            KeyExpiry::At(_) => true,
            KeyExpiry::With(lease) => self.expiries.has_room(lease) == Some(true),
        };
        let is_added = has_room && expiry.with_slot(key, |slot| self.keys.push(key, slot));
        if is_added {
            self.expiries.register_expiry(key, expiry);
        }
        is_added
    }

    /// Works like [`push`](Self::push), but only counts the key for the hash. Returns the time at
    /// which it expires, or `None` if its lease does not exist or is full.
    pub(super) fn skim(&mut self, key: &[u8], expiry: KeyExpiry) -> Option<u64> {
        let expiries = &mut self.expiries;
        expiries.hash = expiries.hash.wrapping_add(key_hash(key, expiry));
        match expiry {
            KeyExpiry::At(time) => Some(time),
            KeyExpiry::With(id) => {
                let lease = expiries.lease(id).filter(|lease| lease.keys < MAX_KEYS_PER_LEASE)?;
                expiries.change_lease(id, |lease| lease.keys += 1);
                Some(lease.ends_at)
            }
        }
    }

    /// Returns the replicated time.
    pub(super) fn time(&self) -> u64 {
        self.expiries.time
    }

    pub(super) fn finish(self) -> Expiries {
        Expiries { keys: self.keys.finish(), ..self.expiries }
    }
}

/// Returns the time at which a time to live of `ttl` ends if it begins at `time`.
#[inline]
fn deadline(time: u64, ttl: u64) -> u64 {
    // One millisecond more, so that nothing expires early: timestamps are rounded down.
    time.saturating_add(ttl).saturating_add(1)
}

/// Returns what the expiry of a key adds to the hash of the state.
fn key_hash(key: &[u8], expiry: KeyExpiry) -> u128 {
    let (kind, number) = match expiry {
        KeyExpiry::At(time) => (0, time),
        KeyExpiry::With(lease) => (1, lease.0),
    };
    xxh3_128_with_seed(key, number.rotate_left(1) ^ kind)
}

/// Returns what a lease adds to the hash of the state.
fn lease_hash(id: LeaseId, lease: &Lease) -> u128 {
    let mut bytes = [0; 32];
    let fields = [id.0, lease.ttl, lease.ends_at, lease.keys.into()];
    for (chunk, field) in bytes.as_chunks_mut().0.iter_mut().zip(fields) {
        *chunk = field.to_le_bytes();
    }
    // A lease without an owner must hash as in the releases that had no owners.
    let owner =
        if lease.owner == 0 { 0 } else { xxh3_128_with_seed(&lease.owner.to_le_bytes(), id.0) };
    xxh3_128(&bytes).wrapping_add(owner)
}

#[cfg(test)]
mod tests;
