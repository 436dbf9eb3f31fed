//! Small updates, copied one after the other into chunks of memory.
//!
//! An [`Update`] shares the memory of two log entries. Kept for long, it would free that memory
//! when no cache holds it any more, and the next writes would get that cold memory. Copying a few
//! bytes to the end of a chunk costs much less.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::types::{Cause, PreviousEnd, Update, Versioned, compact};

/// The size of a chunk in bytes.
const CHUNK: usize = 4096;

/// The maximum size of an update that is copied: key, value and previous value together.
const MAX_PACKED_BYTES: usize = 512;

/// An update whose key, value and previous value are in [`Chunks`], in this order.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Packed {
    pub(super) revision: u64,
    previous_revision: u64,
    /// The number of the chunk, which wraps around.
    chunk: u32,
    /// The offset of the key in the chunk.
    offset: u16,
    key_len: u16,
    /// The length of the new value; `None` for a deletion.
    value_len: Option<u16>,
    /// The length of the previous value; `None` if the key is new.
    previous_len: Option<u16>,
    cause: Cause,
    previous_end: PreviousEnd,
}

impl Packed {
    /// Returns the bytes of key and values.
    pub(super) fn len(&self) -> usize {
        usize::from(self.key_len + self.value_len.unwrap_or(0) + self.previous_len.unwrap_or(0))
    }
}

/// The bytes of packed updates, the oldest first.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Chunks {
    chunks: VecDeque<Vec<u8>>,
    /// The number of the first chunk.
    first: u32,
}

impl Chunks {
    /// Copies an update with the bytes of its previous value, unless it is large.
    #[inline]
    #[expect(
        clippy::cast_possible_truncation,
        reason = "lengths are below `CHUNK`, and chunks are fewer than 2^32"
    )]
    pub(super) fn pack(&mut self, update: &Update, previous: Option<&[u8]>) -> Option<Packed> {
        let value = update.value.as_deref();
        let parts = [&update.key[..], value.unwrap_or_default(), previous.unwrap_or_default()];
        let len: usize = parts.iter().map(|part| part.len()).sum();
        if len > MAX_PACKED_BYTES {
            return None;
        }
        if self.chunks.back().is_none_or(|last| last.len() + len > CHUNK) {
            self.chunks.push_back(Vec::with_capacity(CHUNK));
        }
        let chunk = self.first.wrapping_add(self.chunks.len() as u32 - 1);
        let last = self.chunks.back_mut()?;
        let offset = last.len() as u16;
        for part in &parts {
            last.extend_from_slice(part);
        }
        Some(Packed {
            revision: update.revision,
            previous_revision: update.previous.as_ref().map_or(0, |found| found.revision),
            chunk,
            offset,
            key_len: update.key.len() as u16,
            value_len: value.map(|value| value.len() as u16),
            previous_len: previous.map(|value| value.len() as u16),
            cause: update.cause,
            previous_end: update.previous_end,
        })
    }

    fn bytes(&self, packed: &Packed) -> &[u8] {
        &self.chunks[packed.chunk.wrapping_sub(self.first) as usize][packed.offset.into()..]
            [..packed.len()]
    }

    pub(super) fn key(&self, packed: &Packed) -> &[u8] {
        &self.bytes(packed)[..packed.key_len.into()]
    }

    /// Returns the update again. The previous value gets its own memory, since programs keep only
    /// the new one.
    pub(super) fn unpack(&self, packed: &Packed) -> Update {
        let (pair, previous) = self
            .bytes(packed)
            .split_at(usize::from(packed.key_len + packed.value_len.unwrap_or(0)));
        let mut key = compact(&[pair]);
        let value = packed.value_len.map(|_| key.split_off(packed.key_len.into()));
        let previous = packed
            .previous_len
            .map(|_| Versioned { value: compact(&[previous]), revision: packed.previous_revision });
        Update {
            key,
            value,
            revision: packed.revision,
            previous,
            cause: packed.cause,
            previous_end: packed.previous_end,
        }
    }

    /// Frees the chunks before the chunk of an update.
    pub(super) fn free_before(&mut self, packed: &Packed) {
        self.chunks.drain(..packed.chunk.wrapping_sub(self.first) as usize);
        self.first = packed.chunk;
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::option;
    use proptest::prelude::*;

    use super::*;

    fn updates() -> impl Strategy<Value = Update> {
        let bytes = || vec(any::<u8>(), 0..200).prop_map(bytes::Bytes::from);
        let previous = option::of(
            (bytes(), any::<u64>()).prop_map(|(value, revision)| Versioned { value, revision }),
        );
        (bytes(), option::of(bytes()), any::<u64>(), previous).prop_map(
            |(key, value, revision, previous)| {
                Update::new(key, value, revision, previous, Cause::Added)
            },
        )
    }

    proptest! {
        #[test]
        fn updates_come_back_as_they_were_while_older_chunks_are_freed(
            updates in vec(updates(), 0..100),
        ) {
            let mut chunks = Chunks { first: u32::MAX - 1, ..Chunks::default() };
            let packed = updates.iter().filter_map(|update| {
                let previous = update.previous.as_ref().map(|it| &it.value[..]);
                Some((chunks.pack(update, previous)?, update))
            });
            let packed: Vec<_> = packed.collect();
            for (packed, update) in packed {
                chunks.free_before(&packed);
                prop_assert_eq!(chunks.key(&packed), &update.key[..]);
                prop_assert_eq!(&chunks.unpack(&packed), update);
            }
            prop_assert!(chunks.chunks.len() <= 1);
        }
    }
}
