//! Checks the lengths and the checksum of a snapshot, and keeps none of its pairs. The encoder has
//! checked the hash of the state.

use alloc::vec::Vec;

use xxhash_rust::xxh3::Xxh3;

use super::{
    AT, Head, MAX_EXPIRY_BYTES, NEVER, NotASnapshot, PAIR_HEADER_BYTES, PREFIX_BYTES, WITH,
    read_pair_head, read_prefix,
};
use crate::types::{ClusterId, Level};

/// How much of the head is decoded at the first try; each further try doubles it. The stored length
/// of the head may be corrupted, and claim the whole file.
const FIRST_TRY_BYTES: usize = 64;

/// Verifies a snapshot in chunks of any size. Its memory does not grow with the keys and values.
pub(in crate::kv) struct Verifier {
    /// What is read next, once `skipped` is zero.
    step: Step,
    /// The number of bytes that `step` needs.
    wanted: usize,
    /// The bytes of `step` that have arrived.
    held: Vec<u8>,
    /// The number of bytes before `step` that only go into the checksum.
    skipped: u64,
    checksum: Xxh3,
    level: Level,
    /// What the head says: the cluster, the revision, and the number of pairs.
    summary: Option<(ClusterId, u64, u64)>,
    pairs_left: u64,
    /// The offset of the first byte of `held` in the snapshot.
    offset: u64,
    /// The offset of the head, pair or checksum that is being verified.
    item_offset: u64,
}

#[derive(Clone, Copy, PartialEq)]
enum Step {
    Prefix,
    Head { len: usize },
    Pair,
    Expiry,
    Checksum,
    Done,
}

impl Default for Verifier {
    fn default() -> Verifier {
        Verifier {
            step: Step::Prefix,
            wanted: PREFIX_BYTES,
            held: Vec::new(),
            skipped: 0,
            checksum: Xxh3::new(),
            level: Level::One,
            summary: None,
            pairs_left: 0,
            offset: 0,
            item_offset: 0,
        }
    }
}

impl Verifier {
    /// Verifies the next bytes.
    pub(in crate::kv) fn push(&mut self, mut bytes: &[u8]) -> Result<(), NotASnapshot> {
        loop {
            let skipped =
                split_off(&mut bytes, usize::try_from(self.skipped).unwrap_or(usize::MAX));
            self.checksum.update(skipped);
            self.offset += skipped.len() as u64;
            self.skipped -= skipped.len() as u64;
            if self.skipped > 0 {
                return Ok(());
            }
            if matches!(self.step, Step::Pair | Step::Checksum | Step::Done) {
                self.item_offset = self.offset;
            }
            let taken = split_off(&mut bytes, self.wanted - self.held.len());
            self.held.extend_from_slice(taken);
            if !self.read()? {
                return Ok(());
            }
        }
    }

    /// Returns the offset of the first item that is not verified yet, or cannot be.
    pub(in crate::kv) fn read_bytes(&self) -> u64 {
        self.item_offset
    }

    /// Returns the cluster, the revision and the number of pairs, if the snapshot is complete.
    pub(in crate::kv) fn finish(&self) -> Option<(ClusterId, u64, u64)> {
        if self.step == Step::Done { self.summary } else { None }
    }

    /// Takes the next step. Returns `false` if that needs more bytes.
    fn read(&mut self) -> Result<bool, NotASnapshot> {
        let (next, wanted) = match self.step {
            // A wrong magic is refused before it is complete.
            Step::Prefix => {
                let Some((level, len)) = read_prefix(&self.held)? else { return Ok(false) };
                self.level = level;
                (Step::Head { len }, len.min(FIRST_TRY_BYTES))
            }
            _ if self.held.len() < self.wanted => return Ok(false),
            Step::Head { len } => match postcard::take_from_bytes::<Head>(&self.held) {
                Ok((Head { last, genesis, pairs, .. }, _)) => {
                    self.summary = Some((genesis.cluster, last.index.0, pairs));
                    self.pairs_left = pairs;
                    self.skipped = (len - self.held.len()) as u64;
                    self.next_item()
                }
                Err(postcard::DeserializerError::Decode(postcard::DecodeError::Pop(_)))
                    if self.wanted < len =>
                {
                    self.wanted = len.min(self.wanted.saturating_mul(2));
                    return Ok(true);
                }
                Err(_) => return Err(NotASnapshot::Malformed),
            },
            Step::Pair => {
                let (key_len, value_len, revision) =
                    read_pair_head(self.held.first_chunk().ok_or(NotASnapshot::Malformed)?);
                if self.summary.is_none_or(|(_, last, _)| revision > last) {
                    return Err(NotASnapshot::Malformed);
                }
                self.skipped = key_len as u64 + value_len as u64;
                self.pairs_left -= 1;
                if self.level >= Level::Two { (Step::Expiry, 1) } else { self.next_item() }
            }
            Step::Expiry => {
                self.skipped = match self.held[..] {
                    [NEVER] => 0,
                    [AT | WITH] => MAX_EXPIRY_BYTES as u64 - 1,
                    _ => return Err(NotASnapshot::Malformed),
                };
                self.next_item()
            }
            Step::Checksum if self.held == self.checksum.digest128().to_le_bytes() => {
                (Step::Done, 1)
            }
            Step::Checksum => return Err(NotASnapshot::Changed),
            Step::Done => return Err(NotASnapshot::Malformed),
        };
        self.checksum.update(&self.held);
        self.offset += self.held.len() as u64;
        self.held.clear();
        self.step = next;
        self.wanted = wanted;
        Ok(true)
    }

    fn next_item(&self) -> (Step, usize) {
        if self.pairs_left > 0 {
            (Step::Pair, PAIR_HEADER_BYTES)
        } else {
            (Step::Checksum, size_of::<u128>())
        }
    }
}

/// Removes the first `count` bytes, or all if there are fewer, and returns them.
fn split_off<'b>(bytes: &mut &'b [u8], count: usize) -> &'b [u8] {
    let (first, rest) = bytes.split_at(count.min(bytes.len()));
    *bytes = rest;
    first
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::internal::fixtures::{bytes_of, expiring};
    use crate::kv::BackupStream;

    #[test]
    fn no_damaged_byte_makes_it_keep_what_follows() {
        let whole = bytes_of(BackupStream::new(expiring()), None);
        let rest = alloc::vec![1; 1 << 16];
        for offset in 0..whole.len() {
            let (mut damaged, mut verifier) = (whole.clone(), Verifier::default());
            damaged[offset] ^= 0x40;
            let pushed = verifier.push(&damaged).and_then(|()| verifier.push(&rest));
            assert!(pushed.is_err() || verifier.finish().is_none(), "{offset}");
            assert!(verifier.held.capacity() <= 4 * whole.len(), "{offset}");
        }
    }
}
