//! The latest notes, in a bounded amount of memory.
//!
//! ```text
//! chunk = (microseconds since the note before, or since 0 for the first; note)*
//! ```

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;

use super::{Micros, Note, put};

/// The largest chunk. The oldest one is dropped as a whole.
const CHUNK: usize = 32 << 10;

/// Room at the end of a chunk, so that its last note seldom makes it grow.
const SLACK: usize = 256;

#[derive(Clone, Debug)]
pub(super) struct Ring {
    limit: usize,
    /// Full chunks, each with its memory. A recording shares them.
    full: VecDeque<(Bytes, usize)>,
    held: usize,
    /// The number of chunks that were dropped.
    dropped: u64,
    open: Vec<u8>,
    /// The time of the last note in `open`.
    last: Micros,
}

impl Ring {
    pub(super) fn new(limit: usize) -> Ring {
        Ring { limit, full: VecDeque::new(), held: 0, dropped: 0, open: Vec::new(), last: 0 }
    }

    /// Adds a note. Times never decrease.
    pub(super) fn push(&mut self, at: Micros, note: &Note) {
        if self.open.len() + SLACK > self.open.capacity() {
            self.next_chunk();
        }
        put(&mut self.open, &(at - core::mem::replace(&mut self.last, at), note));
    }

    #[cold]
    fn next_chunk(&mut self) {
        let size = CHUNK.min(self.limit / 8);
        let full = core::mem::replace(&mut self.open, Vec::with_capacity(size));
        self.last = 0;
        if !full.is_empty() {
            let memory = full.capacity();
            self.held += memory;
            self.full.push_back((full.into(), memory));
        }
        while self.held + size > self.limit && !self.full.is_empty() {
            self.drop_oldest();
        }
    }

    fn drop_oldest(&mut self) {
        if let Some((_, memory)) = self.full.pop_front() {
            self.held -= memory;
            self.dropped += 1;
        }
    }

    /// Drops each chunk that has a note from the time `at`, or from an earlier time.
    pub(super) fn drop_until(&mut self, at: Micros) {
        let is_early = |chunk: &[u8]| {
            postcard::take_from_bytes::<Micros>(chunk).is_ok_and(|(first, _)| first <= at)
        };
        if is_early(&self.open) {
            self.next_chunk();
        }
        while self.full.front().is_some_and(|(chunk, _)| is_early(chunk)) {
            self.drop_oldest();
        }
    }

    /// Returns the chunks with their numbers. The last one may still grow.
    pub(super) fn chunks(&self) -> impl Iterator<Item = (u64, Bytes)> {
        let full = self.full.iter().map(|(bytes, _)| bytes.clone());
        (self.dropped..).zip(full.chain([Bytes::copy_from_slice(&self.open)]))
    }
}

/// Returns the notes of a chunk with their times, or `None` if the chunk is invalid.
pub(super) fn read(mut chunk: &[u8]) -> Option<Vec<(u64, Note)>> {
    let (mut notes, mut at) = (Vec::new(), 0_u64);
    while !chunk.is_empty() {
        let ((passed, note), rest) = postcard::take_from_bytes::<(u64, Note)>(chunk).ok()?;
        (at, chunk) = (at.checked_add(passed)?, rest);
        notes.push((at, note));
    }
    Some(notes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ring_keeps_the_latest_notes_within_its_limit() {
        let (limit, count) = (16 << 10, 20_000);
        let mut ring = Ring::new(limit);
        for n in 0..count {
            ring.push(3 * n, &Note::Commit(n));
            assert!(ring.held + ring.open.capacity() <= limit);
        }
        let notes: Vec<_> =
            ring.chunks().flat_map(|(_, chunk)| read(&chunk).expect("a chunk")).collect();
        assert!(notes.len() > limit / 8, "{}", notes.len());
        assert!(
            notes
                .iter()
                .cloned()
                .eq((count - notes.len() as u64..count).map(|n| (3 * n, Note::Commit(n))))
        );
    }
}
