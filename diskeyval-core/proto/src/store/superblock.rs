//! The superblock, which lists the files of a node's storage. It has two slots with the same
//! content, each in its own block. They are written and synced one after the other, so that a crash
//! damages at most one.
//!
//! It also has the id and the incarnation, so a directory that has lost its log still knows its
//! node.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::format::{BLOCK, BLOCK_LEN, FlushNumber, ZEROS};
use super::opening::Origin;
use crate::bounded::bounded;
use crate::types::{ClusterId, EntryId, Incarnation, NodeId};

/// The size of the file.
pub const SIZE: u64 = 2 * BLOCK;

/// The highest version of its format. It is a property of the directory: versions 2 to 5 have the
/// same content as version 1, and keep programs away that do not understand the log or the state.
pub(super) const FORMAT: u16 = 5;

/// The largest number of segments that can be named at once.
pub(super) const MAX_SEGMENTS: usize = 120;

/// With more segments than this, a snapshot should be written, however small the log is.
pub(super) const MANY_SEGMENTS: usize = MAX_SEGMENTS / 2;

/// The largest valid generation. No storage reaches it, so there is always a next one.
const MAX_GENERATION: u64 = 1 << 62;

const MAGIC: [u8; 8] = *b"dkvsuper";
/// The number of bytes before the body.
pub(super) const HEADER: usize = 8 + 2 + 2 + 4;
pub(super) const SLOT: usize = BLOCK_LEN;

/// The content of a slot.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Names {
    /// Incremented with each change.
    pub(super) generation: u64,
    pub(super) node: NodeId,
    /// The configured name of the cluster.
    pub(super) cluster_name: String,
    pub(super) incarnation: Incarnation,
    /// The seed of all checksums.
    pub(super) salt: u64,
    /// The id of the node's cluster, from the first write of the superblock after the bootstrap.
    pub(super) cluster: Option<ClusterId>,
    /// The segments, in order.
    #[serde(deserialize_with = "bounded::<MAX_SEGMENTS, _, _>")]
    pub(super) segments: Vec<Named>,
    pub(super) snapshot: Option<NamedSnapshot>,
    /// This is stored in the header, so that the body has the same format with and without a mark.
    #[serde(skip)]
    pub(super) mark: Mark,
    /// The version of the format, which is also in the header.
    #[serde(skip)]
    pub(super) format: u16,
}

/// Special states of a storage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum Mark {
    #[default]
    None,
    /// The storage is being reset. All other files have to be quarantined. Then the node starts
    /// with the incarnation in this superblock.
    Void,
    /// The node must not bootstrap a cluster: its storage was created by a reset, so it may have
    /// belonged to one before, or it has met one by discovery.
    Anew,
}

impl Mark {
    fn code(self) -> u16 {
        match self {
            Mark::None => 0,
            Mark::Void => 1,
            Mark::Anew => 2,
        }
    }

    fn of(code: u16) -> Option<Mark> {
        [Mark::None, Mark::Void, Mark::Anew].into_iter().find(|mark| mark.code() == code)
    }
}

/// A segment of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Named {
    pub(super) number: u64,
    /// Its size in bytes.
    pub(super) size: u64,
    /// The last flush that was known to be durable when this segment was named. The log before this
    /// segment ends there or later.
    pub(super) after: FlushNumber,
}

/// The current snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct NamedSnapshot {
    /// The number in its file name.
    pub(super) number: u64,
    /// The last entry that it includes.
    pub(super) last: EntryId,
    /// The size of its file in bytes.
    pub(super) size: u64,
}

/// Why a slot is not valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NoSlot {
    /// It was never written.
    Blank,
    /// A later version has written it.
    Newer(u16),
    /// It is damaged.
    Bad,
}

impl Names {
    /// Returns the content for new storage without any other files.
    pub(super) fn first(origin: &Origin) -> Names {
        Names {
            generation: 1,
            node: origin.node.clone(),
            cluster_name: origin.cluster_name.clone(),
            incarnation: origin.incarnation,
            salt: origin.salt,
            cluster: None,
            segments: Vec::new(),
            snapshot: None,
            mark: Mark::None,
            format: 1,
        }
    }

    /// Encodes a slot: 0 or 1.
    pub(super) fn encode(&self, slot: u64) -> Bytes {
        let mut bytes = BytesMut::with_capacity(SLOT);
        // Serialization to memory cannot fail for these types.
        let body = postcard::to_vec(self).unwrap_or_default();
        bytes.put_slice(&MAGIC);
        bytes.put_u16_le(self.format);
        bytes.put_u16_le(self.mark.code());
        bytes.put_u32_le(u32::try_from(body.len()).unwrap_or(u32::MAX));
        bytes.put_slice(&body);
        assert!(bytes.len() <= SLOT - 8, "as many segments as may be named fit into a slot");
        bytes.resize(SLOT - 8, 0);
        let sum = xxh3_64_with_seed(&bytes, slot);
        bytes.put_u64_le(sum);
        bytes.freeze()
    }

    pub(super) fn decode(bytes: &[u8], slot: u64) -> Result<Names, NoSlot> {
        let (Some((body, sum)), SLOT) = (bytes.split_last_chunk::<8>(), bytes.len()) else {
            return Err(NoSlot::Bad);
        };
        if *bytes == ZEROS {
            return Err(NoSlot::Blank);
        }
        // Magic number, format and checksum have the same place in every version, so that a
        // corrupted slot is not mistaken for a newer one.
        if u64::from_le_bytes(*sum) != xxh3_64_with_seed(body, slot) || bytes[..8] != MAGIC {
            return Err(NoSlot::Bad);
        }
        let format = u16::from_le_bytes([bytes[8], bytes[9]]);
        if format > FORMAT {
            return Err(NoSlot::Newer(format));
        }
        let mark = Mark::of(u16::from_le_bytes([bytes[10], bytes[11]])).ok_or(NoSlot::Bad)?;
        let (names, rest): (Names, _) =
            postcard::take_from_bytes(&body[HEADER..]).map_err(|_| NoSlot::Bad)?;
        if *rest != ZEROS[..rest.len()] {
            return Err(NoSlot::Bad);
        }
        // A void superblock names no segments. It may name a snapshot from which the next
        // incarnation starts.
        if names.generation > MAX_GENERATION || mark == Mark::Void && !names.segments.is_empty() {
            return Err(NoSlot::Bad);
        }
        Ok(Names { mark, format, ..names })
    }

    /// Decodes both slots.
    pub(super) fn decode_both(file: &[u8]) -> [Result<Names, NoSlot>; 2] {
        [0, 1].map(|slot| match file.get(slot * SLOT..(slot + 1) * SLOT) {
            Some(bytes) => Names::decode(bytes, slot as u64),
            None => Err(NoSlot::Bad),
        })
    }
}

/// Returns the id of the node that has written a superblock, if one of its slots can be read.
pub fn node_of_superblock(file: &[u8]) -> Option<NodeId> {
    Names::decode_both(file)
        .into_iter()
        .flatten()
        .max_by_key(|names| names.generation)
        .map(|names| names.node)
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) fn names(segments: usize) -> Names {
        let name = "n".repeat(NodeId::MAX_LEN);
        let segment = |number| Named {
            number: u64::MAX - number,
            size: u64::MAX,
            after: FlushNumber(u64::MAX),
        };
        Names {
            generation: MAX_GENERATION,
            node: NodeId::new(&name).expect("a good name"),
            cluster_name: name,
            incarnation: Incarnation(u128::MAX),
            salt: u64::MAX,
            cluster: Some(ClusterId(u128::MAX)),
            segments: (0..segments as u64).map(segment).collect(),
            snapshot: Some(NamedSnapshot {
                number: u64::MAX,
                last: EntryId::new(u64::MAX, u64::MAX),
                size: u64::MAX,
            }),
            mark: Mark::Anew,
            format: FORMAT,
        }
    }

    #[test]
    fn a_slot_is_valid_only_in_its_own_place() {
        let names = names(1);
        let file = [names.encode(0), names.encode(1)].concat();
        assert_eq!(Names::decode_both(&file), [Ok(names.clone()), Ok(names.clone())]);
        let swapped = [names.encode(1), names.encode(0)].concat();
        assert_eq!(Names::decode_both(&swapped), [Err(NoSlot::Bad), Err(NoSlot::Bad)]);
        assert_eq!(Names::decode_both(&[0; 2 * SLOT]), [Err(NoSlot::Blank), Err(NoSlot::Blank)]);
        assert_eq!(Names::decode_both(&file[..SLOT]), [Ok(names), Err(NoSlot::Bad)]);
    }

    #[test]
    fn only_known_marks_are_valid() {
        for mark in [Mark::None, Mark::Void, Mark::Anew] {
            let names = Names { mark, ..names(if mark == Mark::Void { 0 } else { 1 }) };
            assert_eq!(Names::decode(&names.encode(0), 0), Ok(names));
        }
        let mut slot = names(1).encode(0).to_vec();
        slot[10] = 3;
        let sum = xxh3_64_with_seed(&slot[..SLOT - 8], 0);
        slot[SLOT - 8..].copy_from_slice(&sum.to_le_bytes());
        assert_eq!(Names::decode(&slot, 0), Err(NoSlot::Bad));
    }

    /// The next generation could not be encoded.
    #[test]
    fn the_last_generation_is_invalid() {
        let names = Names { generation: MAX_GENERATION + 1, ..names(1) };
        assert_eq!(Names::decode(&names.encode(0), 0), Err(NoSlot::Bad));
    }

    /// A reset would start with segments that do not exist.
    #[test]
    fn a_void_superblock_with_segments_is_invalid() {
        let names = Names { mark: Mark::Void, ..names(1) };
        assert_eq!(Names::decode(&names.encode(0), 0), Err(NoSlot::Bad));
    }

    #[test]
    fn the_largest_number_of_segments_fits_into_a_slot() {
        let names = names(MAX_SEGMENTS);
        assert_eq!(Names::decode(&names.encode(0), 0), Ok(names));
    }

    #[test]
    fn every_flipped_bit_of_a_slot_is_found() {
        let slot = names(2).encode(1);
        for at in 0..slot.len() {
            for bit in 0..8 {
                let mut flipped = slot.to_vec();
                flipped[at] ^= 1 << bit;
                let read = Names::decode(&flipped, 1);
                assert_eq!(read, Err(NoSlot::Bad), "bit {bit} of byte {at}");
            }
        }
    }

    #[test]
    fn a_slot_of_a_later_format_is_distinguished_from_a_corrupted_one() {
        let mut slot = names(2).encode(1).to_vec();
        slot[8] = 6;
        let sum = xxh3_64_with_seed(&slot[..SLOT - 8], 1);
        slot[SLOT - 8..].copy_from_slice(&sum.to_le_bytes());
        assert_eq!(Names::decode(&slot, 1), Err(NoSlot::Newer(6)));
    }
}
