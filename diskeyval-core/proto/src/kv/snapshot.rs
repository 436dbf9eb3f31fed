//! Encodes the state at an index as a stream of bytes, for a file or for a lagging follower.
//!
//! ```text
//! snapshot = magic version length head pair* checksum
//! magic    = "dkv-snap"
//! version  = u16, little endian like all below; the highest level of an entry that the state has
//!            seen
//! length   = u32, of the head
//! head     = postcard(last, genesis, configuration, members, sessions, number of pairs,
//!                     hash of the state)
//!          | the same, and postcard(time, leases) from version 2 on
//!          | the same, and postcard(first revision of level 3, latest deletions) from version 3 on
//!          | the same, and postcard(calendar, floor of the date) from version 5 on
//!          | the same, and postcard(owners of leases, writes of clients) if there are any
//! pair     = u32 length of key, u32 length of value, u64 revision, key, value
//!          | the same, and the expiry from version 2 on:
//!            0 for never, 1 and u64 time, or 2 and u64 lease
//! checksum = 128 bits of XXH3 of everything before
//! ```
//!
//! Pairs are sorted by key. Every node encodes the same state as the same bytes, so a transfer can
//! be resumed from another node.

mod skimmer;
mod verifier;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::Xxh3;

use crate::bounded::bounded;
use crate::kv::answers::Answers;
use crate::kv::clients::Clients;
use crate::kv::deletions::{Deletions, StoredDeletions};
use crate::kv::expiries::{Dates, Expiries, ExpiriesLoader, KeyExpiry, Lease, MAX_LEASES};
use crate::kv::machine::{Machine, pair_hash};
use crate::kv::map::{Ascending, Emptied, Slot, is_small};
use crate::kv::sessions::{Session, Sessions};
use crate::mutants::{Mutant, is, mutate};
use crate::types::entry::write_head;
use crate::types::{
    EntryId, Genesis, Index, LeaseId, Level, Membership, SessionId, Versioned, compact, make_room,
    state_bytes,
};
use skimmer::Skim;
pub(super) use skimmer::SkimmedPair;
pub(crate) use skimmer::Skimmer;
pub(super) use verifier::Verifier;

/// The first bytes of a snapshot.
const MAGIC: [u8; 8] = *b"dkv-snap";

/// Returns the version of the format for a state of this level. A level has the number of its
/// version.
///
/// Older programs understand the results of batches in no version, and everything else in
/// version 1.
fn version(level: Level) -> u16 {
    level.number()
}

/// The number of bytes before the head.
const PREFIX_BYTES: usize = MAGIC.len() + 2 + 4;

/// The number of bytes of a pair before its key.
const PAIR_HEADER_BYTES: usize = 4 + 4 + 8;

/// The maximum size of the expiry after the value of a pair.
const MAX_EXPIRY_BYTES: usize = 1 + 8;

/// The state after an entry. Creating one copies no data.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Snapshot {
    /// The last entry that it includes.
    pub(crate) last: EntryId,
    /// The genesis entry of its cluster.
    pub(crate) genesis: Genesis,
    /// The entry that set its members.
    pub(crate) configuration: EntryId,
    pub(crate) machine: Machine,
}

/// The part of the head that all versions have.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Head {
    last: EntryId,
    genesis: Genesis,
    configuration: EntryId,
    members: Membership,
    sessions: BTreeMap<SessionId, Session>,
    pairs: u64,
    hash: u128,
}

/// The replicated time and the leases, which follow [`Head`] from version 2 on.
#[derive(Debug, Serialize, Deserialize)]
struct Timing {
    time: u64,
    #[serde(deserialize_with = "bounded::<MAX_LEASES, _, _>")]
    leases: Vec<(LeaseId, Lease)>,
}

/// The last part of the head, present only if clients have sessions or other leases.
#[derive(Debug, Default, Serialize, Deserialize)]
struct OfClients {
    /// The leases of clients, each with the id (`ClientKey`) of its client.
    #[serde(deserialize_with = "bounded::<MAX_LEASES, _, _>")]
    owners: Vec<(LeaseId, u128)>,
    /// The results of their writes, by session.
    #[serde(deserialize_with = "bounded::<MAX_LEASES, _, _>")]
    sessions: Vec<(LeaseId, Answers)>,
}

/// The tags with which the expiry of a pair begins, from version 2 on.
const NEVER: u8 = 0;
const AT: u8 = 1;
const WITH: u8 = 2;

/// The pairs do not match the stored hash of the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Corrupted;

/// Encodes a snapshot in chunks. Drops the state as it is written.
#[derive(Clone)]
pub(crate) struct Encoder {
    last: EntryId,
    level: Level,
    /// The pairs that are not encoded yet.
    pairs: Emptied,
    expiries: Arc<Expiries>,
    /// Encoded bytes that were not returned yet.
    output: BytesMut,
    /// The number of encoded pairs.
    pairs_encoded: usize,
    /// Whether the last pair was encoded.
    has_all_pairs: bool,
    /// The sum of the hashes of all pairs, as the state has maintained it.
    stored_hash: u128,
    /// The sum of the hashes of the encoded pairs. If it differs from `stored_hash` at the end,
    /// memory is corrupted.
    map_hash: u128,
    checksum: Xxh3,
}

impl Encoder {
    pub(crate) fn new(snapshot: Snapshot) -> Encoder {
        let mut output = BytesMut::new();
        write_prefix(&mut output, &snapshot);
        let mut checksum = Xxh3::new();
        checksum.update(&output);
        let Snapshot { last, machine, .. } = snapshot;
        let level = machine.level();
        let stored_hash = machine.map_hash();
        let (pairs, expiries) = machine.into_keys();
        let pairs = Emptied::new(pairs);
        Encoder {
            last,
            level,
            pairs,
            expiries,
            output,
            pairs_encoded: 0,
            has_all_pairs: false,
            stored_hash,
            map_hash: 0,
            checksum,
        }
    }

    /// Returns the last entry that the snapshot includes.
    pub(crate) fn last(&self) -> EntryId {
        self.last
    }

    /// Returns how many pairs were encoded so far.
    pub(crate) fn pairs_encoded(&self) -> usize {
        self.pairs_encoded
    }

    /// Returns whether all bytes were returned.
    pub(crate) fn is_done(&self) -> bool {
        self.has_all_pairs && self.output.is_empty()
    }

    /// Returns the next `count` bytes, or all that are left.
    pub(crate) fn next(&mut self, count: usize) -> Result<Bytes, Corrupted> {
        if !self.has_all_pairs {
            let before = self.output.len();
            self.write_pairs(count);
            self.checksum.update(self.output.get(before..).unwrap_or_default());
            if self.has_all_pairs {
                if self.map_hash != self.stored_hash {
                    return Err(Corrupted);
                }
                self.output.put_u128_le(self.checksum.digest128());
            }
        }
        Ok(self.output.split_to(count.min(self.output.len())).freeze())
    }

    /// Encodes pairs until at least `count` bytes are ready.
    fn write_pairs(&mut self, count: usize) {
        while self.output.len() < count {
            let Some(pair) = self.pairs.next() else {
                self.has_all_pairs = true;
                return;
            };
            let key = pair.key();
            let found = pair.found();
            self.pairs_encoded += 1;
            self.output
                .reserve(PAIR_HEADER_BYTES + key.len() + found.value.len() + MAX_EXPIRY_BYTES);
            for len in [key.len(), found.value.len()] {
                self.output.put_u32_le(u32::try_from(len).unwrap_or(u32::MAX));
            }
            self.output.put_u64_le(found.revision);
            let start = self.output.len();
            let [prefix, suffix] = key.parts();
            self.output.put_slice(prefix);
            self.output.put_slice(suffix);
            let key = self.output.get(start..).unwrap_or_default();
            self.map_hash = self.map_hash.wrapping_add(pair_hash(key, found.value, found.revision));
            let expiry = if self.expiries.is_empty() { None } else { self.expiries.get(key) };
            self.output.put_slice(found.value);
            if self.level >= Level::Two {
                write_expiry(&mut self.output, expiry);
            }
        }
    }
}

/// Encodes when a key expires.
fn write_expiry(output: &mut BytesMut, expiry: Option<KeyExpiry>) {
    let (kind, number) = match expiry {
        None => {
            output.put_u8(NEVER);
            return;
        }
        Some(KeyExpiry::At(time)) => (AT, time),
        Some(KeyExpiry::With(lease)) => (WITH, lease.0),
    };
    output.put_u8(kind);
    output.put_u64_le(number);
}

/// Encodes everything before the pairs.
fn write_prefix(output: &mut BytesMut, snapshot: &Snapshot) {
    let Snapshot { last, genesis, configuration, machine } = snapshot;
    let head = Head {
        last: *last,
        genesis: genesis.clone(),
        configuration: *configuration,
        members: machine.members().unwrap_or(&genesis.members).clone(),
        sessions: machine.sessions().table().clone(),
        pairs: machine.keys() as u64,
        hash: machine.hash(),
    };
    let mut bytes = BytesMut::new();
    write_head(&mut bytes, &head);
    if machine.level() >= Level::Two {
        let time = machine.expiries().time();
        let leases = machine.expiries().leases();
        write_head(&mut bytes, &Timing { time, leases });
        if let Some(deletions) = machine.deletions().stored() {
            write_head(&mut bytes, &deletions);
        }
        if machine.level() >= Level::Five {
            write_head(&mut bytes, &machine.expiries().dates());
        }
        let owners = machine.expiries().owners();
        if !owners.is_empty() {
            write_head(&mut bytes, &OfClients { owners, sessions: machine.clients().table() });
        }
    }
    output.put_slice(&MAGIC);
    output.put_u16_le(version(machine.level()));
    output.put_u32_le(u32::try_from(bytes.len()).unwrap_or(u32::MAX));
    output.put_slice(&bytes);
}

/// The checksum stands for all that was encoded so far, and the entry for what follows.
impl core::hash::Hash for Encoder {
    fn hash<H: core::hash::Hasher>(&self, state: &mut H) {
        (self.last, self.output.len(), self.has_all_pairs, self.checksum.digest()).hash(state);
    }
}

impl fmt::Debug for Encoder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Encoder").field("last", &self.last()).finish_non_exhaustive()
    }
}

/// Why bytes are not a valid snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NotASnapshot {
    /// No version writes such bytes.
    Malformed,
    /// The checksum does not match.
    Changed,
    /// A later version of the format.
    Newer(u16),
}

impl fmt::Display for NotASnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NotASnapshot::Malformed => f.write_str("a state that cannot be understood"),
            NotASnapshot::Changed => {
                f.write_str("the checksum does not match, so bytes before it were changed")
            }
            NotASnapshot::Newer(version) => write!(f, "a state in version {version} of its format"),
        }
    }
}

/// Decodes a snapshot from chunks of any size. The bytes may be arbitrary: memory grows only with
/// the bytes that were received, whatever lengths they claim.
#[derive(Clone)]
pub(crate) struct Decoder {
    /// Bytes of an incomplete item.
    held: Vec<u8>,
    reading: Reading,
    checksum: Xxh3,
    /// How many bytes were understood.
    read_bytes: u64,
    /// Whether small pairs are packed.
    packs: bool,
    /// Takes the pairs in place of the state, in a [`Skimmer`].
    skim: Option<Box<Skim>>,
}

/// The part of the snapshot that a decoder expects next.
#[derive(Clone)]
#[expect(clippy::large_enum_variant, reason = "there is one, and it takes each form in turn")]
enum Reading {
    Head,
    Pairs(Partial),
    Done(Snapshot),
}

/// A state whose head is decoded, and whose pairs are still arriving.
#[derive(Clone)]
struct Partial {
    level: Level,
    last: EntryId,
    genesis: Genesis,
    configuration: EntryId,
    members: Membership,
    sessions: (Sessions, Clients),
    expiries: ExpiriesLoader,
    deletions: Deletions,
    /// The hash of the whole state, as the head claims it.
    hash: u128,
    /// The number of pairs that are still to come.
    pairs_left: u64,
    map: Ascending,
    /// The sum of the hashes of the pairs in `map`.
    map_hash: u128,
    pair_bytes: usize,
    large_pairs: usize,
}

impl Default for Decoder {
    fn default() -> Decoder {
        Decoder {
            held: Vec::new(),
            reading: Reading::Head,
            checksum: Xxh3::new(),
            read_bytes: 0,
            packs: true,
            skim: None,
        }
    }
}

impl Decoder {
    /// Creates a decoder for a state over which a program will iterate. Its view lends loose pairs
    /// without a copy.
    pub(crate) fn of_loose_pairs() -> Decoder {
        Decoder { packs: false, ..Decoder::default() }
    }

    /// Decodes the next bytes.
    pub(crate) fn push(&mut self, bytes: &[u8]) -> Result<(), NotASnapshot> {
        // A map takes up to twice the space of its encoding.
        make_room(bytes.len() * 2);
        self.held.extend_from_slice(bytes);
        let held = core::mem::take(&mut self.held);
        let mut rest = &held[..];
        while let Some(taken) = self.read(rest)? {
            self.read_bytes += taken as u64;
            rest = rest.get(taken..).unwrap_or_default();
        }
        let read = held.len() - rest.len();
        self.held = held;
        self.held.drain(..read);
        Ok(())
    }

    /// Returns the offset of the first byte that is not understood yet, or cannot be.
    pub(crate) fn read_bytes(&self) -> u64 {
        self.read_bytes
    }

    /// Returns `true` if the snapshot is complete.
    pub(crate) fn is_done(&self) -> bool {
        matches!(self.reading, Reading::Done(_))
    }

    /// Returns the snapshot if it is complete.
    pub(crate) fn finish(self) -> Result<Snapshot, NotASnapshot> {
        match self.reading {
            Reading::Done(snapshot) => Ok(snapshot),
            Reading::Head | Reading::Pairs(_) => Err(NotASnapshot::Malformed),
        }
    }

    /// Decodes the first item, if it is complete. Returns its length.
    fn read(&mut self, bytes: &[u8]) -> Result<Option<usize>, NotASnapshot> {
        let len = match &mut self.reading {
            Reading::Head => {
                let Some((len, partial)) = read_head(bytes)? else { return Ok(None) };
                self.reading = Reading::Pairs(partial);
                len
            }
            Reading::Pairs(partial) if partial.pairs_left > 0 => {
                let Some(len) = partial.read_pair(bytes, self.packs, self.skim.as_deref_mut())?
                else {
                    return Ok(None);
                };
                len
            }
            Reading::Pairs(_) => return self.read_checksum(bytes),
            Reading::Done(_) if bytes.is_empty() => return Ok(None),
            Reading::Done(_) => return Err(NotASnapshot::Malformed),
        };
        self.checksum.update(bytes.get(..len).unwrap_or_default());
        Ok(Some(len))
    }

    /// Verifies the checksum, if it is complete, and finishes the snapshot. Returns the length of
    /// the checksum.
    fn read_checksum(&mut self, bytes: &[u8]) -> Result<Option<usize>, NotASnapshot> {
        let Some(checksum) = bytes.first_chunk().map(|bytes| u128::from_le_bytes(*bytes)) else {
            return Ok(None);
        };
        let checksum_matches = checksum == self.checksum.digest128();
        // The mutant that mixes chunks of two snapshots must not be caught by the checksum.
        mutate!(checksum_matches, ChunksMixed => true);
        if !checksum_matches {
            return Err(NotASnapshot::Changed);
        }
        let reading = core::mem::replace(&mut self.reading, Reading::Head);
        if let Reading::Pairs(partial) = reading {
            self.reading = Reading::Done(partial.finish()?);
        }
        Ok(Some(size_of::<u128>()))
    }
}

/// Decodes the level and the length of the head, if they are complete.
fn read_prefix(bytes: &[u8]) -> Result<Option<(Level, usize)>, NotASnapshot> {
    let magic = bytes.get(..MAGIC.len().min(bytes.len())).unwrap_or_default();
    if !MAGIC.starts_with(magic) {
        return Err(NotASnapshot::Malformed);
    }
    let Some(prefix) = bytes.get(..PREFIX_BYTES) else { return Ok(None) };
    let (version, len) = match prefix.get(MAGIC.len()..) {
        Some(&[v0, v1, l0, l1, l2, l3]) => {
            (u16::from_le_bytes([v0, v1]), u32::from_le_bytes([l0, l1, l2, l3]))
        }
        Some(_) | None => return Err(NotASnapshot::Malformed),
    };
    let level = match version {
        0 => return Err(NotASnapshot::Malformed),
        1 => Level::One,
        2 => Level::Two,
        3 => Level::Three,
        4 => Level::Four,
        5 => Level::Five,
        newer => return Err(NotASnapshot::Newer(newer)),
    };
    Ok(Some((level, len as usize)))
}

/// Decodes everything before the pairs, if it is complete.
fn read_head(bytes: &[u8]) -> Result<Option<(usize, Partial)>, NotASnapshot> {
    let Some((level, len)) = read_prefix(bytes)? else { return Ok(None) };
    let Some(head) = bytes.get(PREFIX_BYTES..).and_then(|rest| rest.get(..len)) else {
        return Ok(None);
    };
    let (head, after) =
        postcard::take_from_bytes::<Head>(head).map_err(|_| NotASnapshot::Malformed)?;
    let (timing, after) = match level {
        Level::One => (Timing { time: 0, leases: Vec::new() }, after),
        Level::Two | Level::Three | Level::Four | Level::Five => {
            postcard::take_from_bytes(after).map_err(|_| NotASnapshot::Malformed)?
        }
    };
    let (deletions, after) = match level {
        Level::One | Level::Two => (None, after),
        Level::Three | Level::Four | Level::Five => {
            let (deletions, after) =
                postcard::take_from_bytes(after).map_err(|_| NotASnapshot::Malformed)?;
            (Some(deletions), after)
        }
    };
    let (dates, after) = match level {
        Level::One | Level::Two | Level::Three | Level::Four => (Dates::default(), after),
        Level::Five => postcard::take_from_bytes(after).map_err(|_| NotASnapshot::Malformed)?,
    };
    let (of_clients, after) = match (level, after) {
        (Level::One, _) | (_, []) => (OfClients::default(), after),
        _ => postcard::take_from_bytes(after).map_err(|_| NotASnapshot::Malformed)?,
    };
    let partial = Partial::new(level, head, (timing, dates), deletions, of_clients)
        .ok_or(NotASnapshot::Malformed)?;
    if !after.is_empty() {
        return Err(NotASnapshot::Malformed);
    }
    Ok(Some((PREFIX_BYTES + len, partial)))
}

/// Decodes the length of a key, that of its value, and its revision.
#[inline]
fn read_pair_head(
    &[k0, k1, k2, k3, v0, v1, v2, v3, revision @ ..]: &[u8; PAIR_HEADER_BYTES],
) -> (usize, usize, u64) {
    let [key_len, value_len] = [[k0, k1, k2, k3], [v0, v1, v2, v3]].map(u32::from_le_bytes);
    (key_len as usize, value_len as usize, u64::from_le_bytes(revision))
}

/// Decodes when a key expires, if the bytes are complete. Returns their length, and the expiry.
fn read_expiry(bytes: &[u8]) -> Result<Option<(usize, Option<KeyExpiry>)>, NotASnapshot> {
    let Some((kind, rest)) = bytes.split_first() else { return Ok(None) };
    let number = rest.first_chunk().map(|number| u64::from_le_bytes(*number));
    let expiry = match *kind {
        NEVER => return Ok(Some((1, None))),
        AT => number.map(KeyExpiry::At),
        WITH => number.map(|lease| KeyExpiry::With(LeaseId(lease))),
        _ => return Err(NotASnapshot::Malformed),
    };
    Ok(expiry.map(|expiry| (MAX_EXPIRY_BYTES, Some(expiry))))
}

impl Partial {
    fn new(
        level: Level,
        head: Head,
        (timing, dates): (Timing, Dates),
        deletions: Option<StoredDeletions>,
        of_clients: OfClients,
    ) -> Option<Partial> {
        let Head { last, genesis, configuration, members, sessions, pairs, hash } = head;
        let is_ordered = configuration.index <= last.index && configuration.term <= last.term;
        if !(is_ordered
            && last.index <= Index::MAX_VALID
            && genesis.members.is_valid()
            && members.is_valid())
        {
            return None;
        }
        let clients = Clients::from_table(of_clients.sessions)?;
        let sessions = (Sessions::from_table(sessions, last.index.0)?, clients);
        let time = timing.time;
        mutate!(time, TimeNotInSnapshot => 0);
        let expiries = ExpiriesLoader::new((time, dates), timing.leases, of_clients.owners);
        mutate!(deletions, DeletionsNotInSnapshot => None);
        Some(Partial {
            level,
            last,
            genesis,
            configuration,
            members,
            sessions,
            expiries,
            deletions: Deletions::restored(last.index.0, deletions),
            hash,
            pairs_left: pairs,
            map: Ascending::default(),
            map_hash: 0,
            pair_bytes: 0,
            large_pairs: 0,
        })
    }

    /// Decodes a pair, if it is complete. Key and value of a loose pair share one new allocation.
    fn read_pair(
        &mut self,
        bytes: &[u8],
        packs: bool,
        skim: Option<&mut Skim>,
    ) -> Result<Option<usize>, NotASnapshot> {
        let Some((head, rest)) = bytes.split_first_chunk() else { return Ok(None) };
        let (key_len, value_len, revision) = read_pair_head(head);
        let both = key_len.checked_add(value_len).ok_or(NotASnapshot::Malformed)?;
        let Some((pair, rest)) = rest.split_at_checked(both) else { return Ok(None) };
        let expiry = if self.level >= Level::Two { read_expiry(rest)? } else { Some((0, None)) };
        let Some((expiry_len, expiry)) = expiry else { return Ok(None) };
        let (key, value) = pair.split_at(key_len);
        self.map_hash = self.map_hash.wrapping_add(pair_hash(key, value, revision));
        self.pair_bytes += state_bytes::of_pair(key_len, value_len);
        self.large_pairs += usize::from(!is_small(key_len, value_len));
        self.pairs_left -= 1;
        let is_valid = match skim {
            None => self.keep(pair, key_len, revision, expiry, packs),
            Some(skim) => skim.take(key, value, expiry, &mut self.expiries),
        };
        if !is_valid || revision > self.last.index.0 {
            return Err(NotASnapshot::Malformed);
        }
        Ok(Some(PAIR_HEADER_BYTES + both + expiry_len))
    }

    /// Adds a pair to the state. Returns `false` if it is out of order, or its lease does not exist
    /// or is full.
    fn keep(
        &mut self,
        pair: &[u8],
        key_len: usize,
        revision: u64,
        expiry: Option<KeyExpiry>,
        packs: bool,
    ) -> bool {
        let (key, value) = pair.split_at(key_len);
        let is_in_order = if packs && is_small(key_len, value.len()) {
            self.map.push(key, Slot::Packed { number: revision, bytes: value })
        } else {
            let mut key = compact(&[pair]);
            let value = &Versioned { value: key.split_off(key_len), revision };
            self.map.push(&key, Slot::Loose { key: &key, value })
        };
        is_in_order && expiry.is_none_or(|expiry| self.expiries.push(key, expiry))
    }

    fn finish(self) -> Result<Snapshot, NotASnapshot> {
        let Partial {
            last,
            genesis,
            configuration,
            members,
            sessions,
            expiries,
            deletions,
            hash,
            ..
        } = self;
        let at = (last.index, self.level);
        let map = (self.map.finish(), self.map_hash, self.pair_bytes, self.large_pairs);
        let expiries = (Arc::new(expiries.finish()), deletions);
        let mut machine = Machine::restored(at, map, expiries, sessions, genesis.cluster, members);
        let hash_matches = machine.hash() == hash;
        mutate!(hash_matches, ChunksMixed => true, TimeNotInSnapshot => true);
        if !hash_matches {
            return Err(NotASnapshot::Malformed);
        }
        if is(Mutant::SessionsNotInSnapshot) {
            machine.forget_sessions();
        }
        Ok(Snapshot { last, genesis, configuration, machine })
    }
}

/// The checksum stands for all that was decoded so far.
impl core::hash::Hash for Decoder {
    fn hash<H: core::hash::Hasher>(&self, state: &mut H) {
        (&self.held, self.read_bytes, self.checksum.digest()).hash(state);
    }
}

impl fmt::Debug for Decoder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Decoder").field("held", &self.held.len()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
