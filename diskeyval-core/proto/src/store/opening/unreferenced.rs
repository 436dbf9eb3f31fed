//! Checks files that the superblock does not name. They hold nothing that was acknowledged, unless
//! the superblock is an older one.

use alloc::format;

use super::{Opening, Step};
use crate::store::format::{BLOCK, HEADER, Header, Salt, Written, decode_body};
use crate::types::{Damage, FileName, Incarnation, StorageFault};

impl Opening {
    /// Reads the next segment that is not named, to find out whether the superblock is an older
    /// one.
    pub(super) fn read_next_unnamed(&mut self, from: usize) -> Result<(), StorageFault> {
        let segment = (from..self.strays.len())
            .find(|place| matches!(self.strays[*place], FileName::Segment(_)));
        match segment {
            Some(place) => {
                self.step = Step::Stray(place);
                self.directory.read(self.strays[place], 0, 2 * BLOCK);
                Ok(())
            }
            None => self.read_next_segment(0),
        }
    }

    pub(super) fn read_unnamed(&mut self, place: usize, bytes: &[u8]) -> Result<(), StorageFault> {
        self.reads += 1;
        let (Some(names), FileName::Segment(number)) = (&self.directory.names, self.strays[place])
        else {
            return Ok(());
        };
        let generation = generation_of(number, bytes, Salt(names.salt), names.incarnation);
        if let Some(generation) = generation.filter(|generation| *generation > names.generation) {
            return Err(StorageFault::Damaged(outdated_superblock(
                names.generation,
                number,
                generation,
            )));
        }
        self.read_next_unnamed(place + 1)
    }
}

/// Returns the generation of the superblock that first named a segment, if the segment belongs to
/// this storage.
pub(in crate::store) fn generation_of(
    number: u64,
    bytes: &[u8],
    salt: Salt,
    incarnation: Incarnation,
) -> Option<u64> {
    // The head is the first record, so it is in the first block, even if the flush is incomplete.
    let header = Header::decode(bytes, salt, incarnation, number, 0).ok()?;
    let body = bytes.get(HEADER..)?;
    let len = usize::try_from(header.body_len).unwrap_or(usize::MAX).min(body.len());
    head_of(&body[..len])
}

/// Returns the damage for a superblock that no longer names a segment.
pub(in crate::store) fn outdated_superblock(own: u64, segment: u64, generation: u64) -> Damage {
    let segment = FileName::Segment(segment);
    let what =
        format!("it is of generation {own}, and {segment} was written in generation {generation}");
    Damage { file: FileName::Superblock, at: 0, what }
}

/// Returns the generation in the head of a segment.
fn head_of(body: &[u8]) -> Option<u64> {
    let (len, _) = body.split_first_chunk::<4>()?;
    let len = 4 + usize::try_from(u32::from_le_bytes(*len)).ok()?;
    match decode_body(body.get(..len)?)?.as_slice() {
        [Written::Head(head)] => Some(head.generation),
        _ => None,
    }
}
