//! A hasher for ids that this process has chosen, so that no attacker can make them collide.

use core::hash::{BuildHasherDefault, Hasher};

/// Builds an [`IdHasher`]. The order of a table with it is the same in every process.
pub type BuildIdHasher = BuildHasherDefault<IdHasher>;

/// A fast hasher without a random seed.
#[derive(Debug, Default)]
pub struct IdHasher(u64);

impl Hasher for IdHasher {
    #[inline]
    fn finish(&self) -> u64 {
        self.0
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.write_u64(u64::from(*byte) ^ self.0);
        }
    }

    #[inline]
    fn write_usize(&mut self, number: usize) {
        self.write_u64(number as u64);
    }

    #[inline]
    fn write_u64(&mut self, number: u64) {
        // The hash table uses the low bits for the position, and the high ones for a tag.
        let mixed = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.0 = mixed ^ (mixed >> 32);
    }
}
