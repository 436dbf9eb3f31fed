//! The dates at which keys expire, as clients of this node have set them. The store knows only
//! times to live, by its own clock.

use diskeyval_proto::internal::BuildIdHasher;
use hashbrown::HashMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The dates of at least so many keys are kept, and of at most twice as many. A table of 2^16
/// places has room for them.
const GENERATION: usize = 57_000;

#[derive(Clone, Debug, Default)]
pub(crate) struct Dates {
    /// Keeps clients from choosing keys with the same hash.
    seed: u64,
    /// By the hash of a key: its revision, and the date in milliseconds since 1970. The later
    /// generation is the first.
    generations: [HashMap<u64, (u64, u64), BuildIdHasher>; 2],
}

impl Dates {
    pub(super) fn new(seed: u64) -> Dates {
        Dates { seed, ..Dates::default() }
    }

    /// Returns the date that a key has got with a revision.
    pub(super) fn get(&self, key: &[u8], revision: u64) -> Option<u64> {
        let hash = xxh3_64_with_seed(key, self.seed);
        let (set_by, date) = self.generations.iter().find_map(|dates| dates.get(&hash))?;
        (*set_by == revision).then_some(*date)
    }

    pub(super) fn put(&mut self, key: &[u8], revision: u64, date: u64) {
        if self.generations[0].len() == GENERATION {
            self.generations.reverse();
            self.generations[0].clear();
        }
        self.generations[0].insert(xxh3_64_with_seed(key, self.seed), (revision, date));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_latest_dates_are_kept() {
        let (mut dates, count) = (Dates::new(1), 2 * GENERATION + 1);
        (0..count).for_each(|number| dates.put(&number.to_le_bytes(), 7, 9));
        let date = |number: usize, revision| dates.get(&number.to_le_bytes(), revision);
        assert_eq!(
            [0, count - GENERATION, count - 1].map(|number| date(number, 7)),
            [None, Some(9), Some(9)]
        );
        assert_eq!(date(count - 1, 8), None);
    }
}
