//! The last entry that a node knows to be committed. After a restart, the node halts rather than
//! drop that entry, which only a member that has forgotten its promises can ask for.
//!
//! ```text
//! mark     = magic version index term checksum
//! magic    = "dkv-mark"
//! version  = u16, little endian like all below: 1
//! index    = u64
//! term     = u64
//! checksum = 64 bits of XXH3 of everything before, seeded with the salt of the storage
//! ```
//!
//! The mark follows the slots of the superblock, in a block of its own, where older programs do not
//! look. It is never synced, and nothing is promised by it. So a mark that is missing, torn, or of
//! a former storage counts as none.

use alloc::vec::Vec;

use bytes::{Buf, BufMut, Bytes};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::format::Salt;
use super::superblock;
use crate::types::{EntryId, Index, Term};

const MAGIC: &[u8; 8] = b"dkv-mark";
const VERSION: u16 = 1;
/// The number of bytes before the index.
const PREFIX: usize = MAGIC.len() + 2;
const LEN: usize = PREFIX + 3 * 8;

/// Where the mark begins and ends in the file of the superblock.
pub(super) const START: u64 = superblock::SIZE;
pub(super) const END: u64 = START + LEN as u64;

pub(super) fn encode(committed: EntryId, salt: Salt) -> Bytes {
    let mut mark = Vec::with_capacity(LEN);
    mark.put_slice(MAGIC);
    mark.put_u16_le(VERSION);
    mark.put_u64_le(committed.index.0);
    mark.put_u64_le(committed.term.0);
    mark.put_u64_le(xxh3_64_with_seed(&mark, salt.0));
    mark.into()
}

/// Returns the entry in the mark of a superblock file, if there is a valid one.
pub(super) fn decode(file: &[u8], salt: Salt) -> Option<EntryId> {
    let mark = file.get(2 * superblock::SLOT..)?.first_chunk::<LEN>()?;
    let mut numbers = &mark[PREFIX..];
    let entry = EntryId { index: Index(numbers.get_u64_le()), term: Term(numbers.get_u64_le()) };
    (encode(entry, salt) == mark[..]).then_some(entry)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENTRY: EntryId = EntryId { index: Index(0x0102), term: Term(3) };
    const GOLDEN: &[u8] = include_bytes!("../../tests/golden/commit-mark.bin");

    fn file_with(mark: &[u8]) -> Vec<u8> {
        [&[0; 2 * superblock::SLOT], mark].concat()
    }

    #[test]
    fn version_1_keeps_its_bytes() {
        assert_eq!(encode(ENTRY, Salt(7)), GOLDEN);
        assert_eq!(decode(&file_with(GOLDEN), Salt(7)), Some(ENTRY));
    }

    #[test]
    fn a_mark_that_is_cut_changed_or_of_another_storage_is_none() {
        assert_eq!(decode(&file_with(GOLDEN), Salt(8)), None);
        for place in 0..LEN {
            assert_eq!(decode(&file_with(&GOLDEN[..place]), Salt(7)), None);
            let mut changed = GOLDEN.to_vec();
            changed[place] ^= 1;
            assert_eq!(decode(&file_with(&changed), Salt(7)), None);
        }
    }
}
