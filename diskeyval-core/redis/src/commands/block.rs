//! The commands between `MULTI` and `EXEC`.

use alloc::vec::Vec;

use bytes::Bytes;

use super::effort::{COMMAND, WORD};
use crate::protocol::Words;
use crate::transaction::WatchedKey;

/// A list of commands, which takes about as much memory as they took on the wire.
#[derive(Clone, Debug, Default)]
pub(crate) struct Block<B> {
    /// All words, one after the other.
    bytes: B,
    word_ends: Vec<usize>,
    /// For each command, the number of words up to its end.
    command_ends: Vec<usize>,
}

/// A complete block, and the keys that must not have changed.
#[derive(Clone, Debug)]
pub(crate) struct Multi {
    pub(crate) commands: Block<Bytes>,
    pub(crate) watched: Vec<WatchedKey>,
}

/// The bytes of an end.
const END: usize = 8;

/// Returns the bytes that a command takes in a block.
pub(crate) fn queued_size(words: &[Bytes]) -> usize {
    END + words.iter().map(|word| word.len() + END).sum::<usize>()
}

impl<B: AsRef<[u8]>> Block<B> {
    /// Returns the number of commands.
    pub(crate) fn len(&self) -> usize {
        self.command_ends.len()
    }

    pub(crate) fn size(&self) -> usize {
        self.bytes.as_ref().len() + END * (self.word_ends.len() + self.len())
    }
}

impl Block<Vec<u8>> {
    pub(crate) fn push(&mut self, words: &[Bytes]) {
        for word in words {
            self.bytes.extend_from_slice(word);
            self.word_ends.push(self.bytes.len());
        }
        self.command_ends.push(self.word_ends.len());
    }

    pub(crate) fn finish(self) -> Block<Bytes> {
        let Block { bytes, word_ends, command_ends } = self;
        Block { bytes: bytes.into_boxed_slice().into(), word_ends, command_ends }
    }
}

impl Block<Bytes> {
    pub(crate) fn iter(&self) -> impl Iterator<Item = Words> {
        let (mut first, mut start) = (0, 0);
        self.command_ends.iter().map(move |last| {
            let ends = &self.word_ends[core::mem::replace(&mut first, *last)..*last];
            ends.iter()
                .map(|end| self.bytes.slice(core::mem::replace(&mut start, *end)..*end))
                .collect()
        })
    }

    /// Returns the fewest steps that the commands take.
    pub(super) fn steps(&self) -> usize {
        self.len().saturating_mul(COMMAND).saturating_add(self.word_ends.len().saturating_mul(WORD))
    }
}
