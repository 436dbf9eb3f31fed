//! A hash as one value of the store, so that it is deleted, renamed and expired like a string.
//!
//! ```text
//! value  = MARK postcard(number of fields) record* index?
//! record = postcard(field, value)
//! index  = size* postcard(bits) TAG        2 ^ bits sizes, each a little-endian u32
//! ```
//!
//! The records of a small hash are in the order in which they were added, as in Redis. Those of a
//! large hash are sorted by the *rank* of their fields, a hash of 32 bits, whose highest bits are
//! the *bucket* of a record. The index has the bytes of the buckets as a Fenwick tree. So a read
//! adds up a few sizes to find its bucket, and a write changes a few.
//!
//! The first releases wrote no index. Such a hash gets one with its next write.

use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use crate::protocol::{Failure, WRONG_TYPE};
use crate::transaction::{Edit, Edited};

/// No text begins with these bytes.
const MARK: &[u8] = b"\xff\0redis-hash-1\0";
const EMPTY: &[u8] = b"\xff\0redis-hash-1\0\0";
const TAG: &[u8] = b"\xff\0index";

/// A hash with more fields gets an index.
const SMALL: usize = 128;

/// An index is made anew when its buckets have more records than this on average, or less than one.
const MAX_PER_BUCKET: usize = 16;

/// The bytes of a size in the index.
const SIZE: usize = 4;

pub(crate) fn is_hash(value: &[u8]) -> bool {
    value.starts_with(MARK)
}

/// Returns the value of a new hash with these fields and their values.
pub(crate) fn encode_hash(fields: &[[Bytes; 2]]) -> Bytes {
    let empty = Hash {
        stored: Bytes::from_static(EMPTY),
        len: 0,
        records: EMPTY.len()..EMPTY.len(),
        bits: None,
    };
    let changes: Vec<_> = fields.iter().map(|[field, value]| (field, Some(value))).collect();
    empty.edit(&changes, usize::MAX).0.into_value(EMPTY)
}

/// Checks that a string would not be taken for a hash.
pub(super) fn check_string(value: &[u8]) -> Result<(), Failure> {
    if is_hash(value) {
        Err("ERR a value cannot begin with the bytes that mark a hash".into())
    } else {
        Ok(())
    }
}

/// Checks that an edited string would not be taken for a hash.
pub(super) fn check_edit(edit: &Edit, former: &[u8]) -> Result<(), Failure> {
    let is_marked = edit.parts(former).flatten().take(MARK.len()).eq(MARK);
    if is_marked { check_string(MARK) } else { Ok(()) }
}

fn rank(field: &[u8]) -> u64 {
    xxh3_64(field) >> 32
}

fn encoded(value: &impl serde::Serialize) -> Vec<u8> {
    postcard::serialize_with_flavor(value, Vec::with_capacity(64))
        .expect("memory is the only limit")
}

fn size_bytes(size: usize) -> [u8; SIZE] {
    u32::try_from(size).unwrap_or(u32::MAX).to_le_bytes()
}

#[derive(Clone)]
pub(super) struct Hash {
    stored: Bytes,
    pub(super) len: usize,
    /// Where the records are. The index begins after them.
    records: Range<usize>,
    /// How many bits a bucket has, if there is an index.
    bits: Option<u8>,
}

struct Record<'h> {
    place: Range<usize>,
    field: &'h [u8],
    value: &'h [u8],
}

/// A record that is added, replaced or removed.
struct Splice {
    /// The former record, or the empty range where a new one belongs.
    place: Range<usize>,
    /// Orders the new records of one place.
    order: u64,
    record: Vec<u8>,
}

impl Hash {
    /// Reads the value of a key. An absent key is an empty hash.
    pub(super) fn parse(stored: Option<Bytes>) -> Result<Hash, Failure> {
        let stored = stored.unwrap_or(Bytes::from_static(EMPTY));
        let counted = stored
            .strip_prefix(MARK)
            .and_then(|rest| postcard::take_from_bytes::<usize>(rest).ok());
        let (len, start) =
            counted.map(|(len, rest)| (len, stored.len() - rest.len())).ok_or(WRONG_TYPE)?;
        let plain = Hash { records: start..stored.len(), stored, len, bits: None };
        let indexed = plain.with_stored_index();
        if let Some(indexed) = indexed.as_ref().filter(|_| len > SMALL) {
            return Ok(indexed.clone());
        }
        let (count, end) = plain
            .within(plain.records.clone())
            .take(len)
            .fold((0, start), |(count, _), record| (count + 1, record.place.end));
        match indexed {
            _ if count < len => Err(WRONG_TYPE.into()),
            // Otherwise the last value only ends like an index.
            Some(indexed) if indexed.records.end == end => Ok(indexed),
            _ => Ok(Hash { records: start..end, ..plain }),
        }
    }

    /// Returns the hash with the index at the end of its value, if there is a valid one.
    fn with_stored_index(&self) -> Option<Hash> {
        let (bits, rest) =
            self.stored.strip_suffix(TAG)?.split_last().filter(|(bits, _)| **bits <= 24)?;
        let end = rest.len().checked_sub(SIZE << bits).filter(|end| *end >= self.records.start)?;
        let indexed = Hash { records: self.records.start..end, bits: Some(*bits), ..self.clone() };
        (indexed.size(1 << bits) == indexed.records.len()).then_some(indexed)
    }

    /// Returns the place of a node of the Fenwick tree. They are numbered from 1.
    fn place_of_size(&self, node: usize) -> usize {
        self.records.end + (node - 1) * SIZE
    }

    fn size(&self, node: usize) -> usize {
        self.stored[self.place_of_size(node)..]
            .first_chunk()
            .map_or(0, |size| u32::from_le_bytes(*size) as usize)
    }

    /// Returns where a bucket begins.
    fn start_of(&self, bucket: usize) -> usize {
        let nodes = core::iter::successors(Some(bucket), |node| Some(node & node.wrapping_sub(1)))
            .take_while(|node| *node > 0);
        nodes
            .fold(self.records.start, |start, node| start.saturating_add(self.size(node)))
            .min(self.records.end)
    }

    /// Returns the records in a range of the value.
    fn within(&self, range: Range<usize>) -> impl Iterator<Item = Record<'_>> {
        let mut rest = self.stored.get(range.clone()).unwrap_or_default();
        core::iter::from_fn(move || {
            let ((field, value), after) = postcard::take_from_bytes(rest).ok()?;
            let place = range.end - rest.len()..range.end - after.len();
            rest = after;
            Some(Record { place, field, value })
        })
    }

    /// Returns the record of a field, or else where it belongs.
    fn find(&self, field: &[u8]) -> Result<Record<'_>, usize> {
        let Some(bits) = self.bits else {
            return self
                .within(self.records.clone())
                .find(|record| record.field == field)
                .ok_or(self.records.end);
        };
        let own = rank(field);
        let range = self.start_of(bucket(own, bits))..self.start_of(bucket(own, bits) + 1);
        let found = self
            .within(range.clone())
            .find(|record| record.field == field || rank(record.field) > own);
        match found {
            Some(record) if record.field == field => Ok(record),
            later => Err(later.map_or(range.end, |later| later.place.start)),
        }
    }

    pub(super) fn get(&self, field: &[u8]) -> Option<Bytes> {
        self.find(field).ok().map(|record| self.stored.slice_ref(record.value))
    }

    fn pair(&self, record: &Record<'_>) -> (Bytes, Bytes) {
        (self.stored.slice_ref(record.field), self.stored.slice_ref(record.value))
    }

    /// Returns all fields with their values.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (Bytes, Bytes)> {
        self.within(self.records.clone()).map(|record| self.pair(&record))
    }

    /// Returns about `count` pairs from a cursor on, and the next cursor: a rank, or 0 at the end.
    /// A small hash is returned whole.
    pub(super) fn scan(&self, cursor: u64, count: usize) -> (Vec<(Bytes, Bytes)>, u64) {
        let Some(bits) = self.bits else { return (self.pairs().collect(), 0) };
        let (mut pairs, mut last) = (Vec::new(), 0);
        for record in
            self.within(self.start_of(bucket(cursor.min(u32::MAX.into()), bits))..self.records.end)
        {
            match rank(record.field) {
                rank if rank < cursor => continue,
                rank if pairs.len() >= count && rank > last => return (pairs, rank),
                rank => last = rank,
            }
            pairs.push(self.pair(&record));
        }
        (pairs, 0)
    }

    /// Sets fields, and removes those without a value. Returns what becomes of the value of the
    /// key, and its number of fields.
    pub(super) fn edit(
        self,
        changes: &[(&Bytes, Option<&Bytes>)],
        max_value: usize,
    ) -> (Edited, usize) {
        let reindexed =
            |hash: &Hash| hash.reindexed().filter(|hash| hash.stored.len() <= max_value);
        let other = reindexed(&self);
        // An empty hash stands for an absent key.
        let is_stored = other.is_none() && self.len > 0;
        let former = other.unwrap_or(self);
        let (edit, len, records) = former.spliced(changes);
        if is_stored && former.suits(len) {
            return (Edited::Partly(edit), len);
        }
        let hash = Hash { stored: edit.apply(&former.stored), len, records, bits: former.bits };
        let edited = match reindexed(&hash) {
            None if is_stored => Edited::Partly(edit),
            other => Edited::Whole(other.unwrap_or(hash).stored),
        };
        (edited, len)
    }

    /// Returns the edit that makes the changes, with the new number of fields and the new place of
    /// the records.
    fn spliced(&self, changes: &[(&Bytes, Option<&Bytes>)]) -> (Edit, usize, Range<usize>) {
        // A field that is named twice has its first place, and its last value.
        let mut by_field = BTreeMap::new();
        for (position, (field, value)) in (0..).zip(changes) {
            by_field.entry(*field).or_insert((position, None)).1 = *value;
        }
        let (mut splices, mut len) = (Vec::new(), self.len);
        for (field, (position, value)) in by_field {
            let place = self.find(field).map_or_else(|at| at..at, |record| record.place);
            len =
                (len + usize::from(value.is_some())).saturating_sub(usize::from(!place.is_empty()));
            let record = value.map(|value| encoded(&(field, value))).unwrap_or_default();
            splices.push(Splice {
                place,
                order: self.bits.map_or(position, |_| rank(field)),
                record,
            });
        }
        splices.sort_by_key(|splice| (splice.place.start, splice.place.end, splice.order));

        let (nodes, count) = (self.bits.map_or(0, usize::from) + 1, encoded(&len));
        let inserted = splices.iter().map(|splice| splice.record.len()).sum::<usize>();
        let mut edit = Edit::new(
            splices.len() + nodes + 1,
            MARK.len() + count.len() + inserted + nodes * SIZE,
        );
        edit.insert(MARK);
        edit.insert(&count);
        let (start, mut read) = (edit.len(), self.records.start);
        for Splice { place, record, .. } in &splices {
            edit.keep(read..place.start);
            edit.insert(record);
            read = read.max(place.end);
        }
        edit.keep(read..self.records.end);
        let records = start..edit.len();
        self.bits.into_iter().for_each(|bits| self.splice_index(bits, &splices, &mut edit));
        (edit, len, records)
    }

    /// Appends the index, with the sizes that the splices have changed.
    fn splice_index(&self, bits: u8, splices: &[Splice], edit: &mut Edit) {
        let mut changes = Vec::with_capacity(usize::from(bits) + 1);
        for splice in splices.iter().filter(|splice| splice.record.len() != splice.place.len()) {
            changes
                .extend(nodes_above(bucket(splice.order, bits), bits).map(|node| (node, splice)));
        }
        changes.sort_by_key(|(node, _)| *node);
        let mut read = self.records.end;
        for of_node in changes.chunk_by(|one, next| one.0 == next.0) {
            let node = of_node[0].0;
            let size = of_node.iter().fold(self.size(node), |size, (_, splice)| {
                (size + splice.record.len()).saturating_sub(splice.place.len())
            });
            edit.keep(read..self.place_of_size(node));
            edit.insert(&size_bytes(size));
            read = self.place_of_size(node) + SIZE;
        }
        edit.keep(read..self.stored.len());
    }

    /// Returns `true` if the index, or the lack of one, suits so many fields.
    fn suits(&self, len: usize) -> bool {
        self.bits.map_or(len <= SMALL, |bits| (1 << bits..=MAX_PER_BUCKET << bits).contains(&len))
    }

    /// Returns the hash with a new index, or without one, if its number of fields calls for that.
    fn reindexed(&self) -> Option<Hash> {
        if self.suits(self.len) {
            return None;
        }
        let mut records: Vec<_> = self
            .within(self.records.clone())
            .map(|record| (rank(record.field), record.place))
            .collect();
        records.sort_by_key(|(rank, _)| *rank);
        let mut value = [MARK, &encoded(&records.len())].concat();
        let (start, len) = (value.len(), records.len());
        records.iter().for_each(|(_, place)| value.extend_from_slice(&self.stored[place.clone()]));
        let end = value.len();
        let bits = (0..=24).take_while(|bits| 4 << bits <= len).last().filter(|_| len > SMALL);
        if let Some(bits) = bits {
            let mut sizes = vec![0; 1 << bits];
            for (rank, place) in records {
                nodes_above(bucket(rank, bits), bits)
                    .for_each(|node| sizes[node - 1] += place.len());
            }
            value.extend(
                sizes.into_iter().flat_map(size_bytes).chain([bits]).chain(TAG.iter().copied()),
            );
        }
        Some(Hash { stored: value.into(), len, records: start..end, bits })
    }
}

fn bucket(rank: u64, bits: u8) -> usize {
    usize::try_from(rank >> (32 - bits)).unwrap_or(0)
}

/// Returns the nodes of the Fenwick tree whose sizes include that of a bucket.
fn nodes_above(bucket: usize, bits: u8) -> impl Iterator<Item = usize> {
    core::iter::successors(Some(bucket + 1), |node| Some(node + (1 << node.trailing_zeros())))
        .take_while(move |node| *node <= 1 << bits)
}

#[cfg(test)]
mod tests;
