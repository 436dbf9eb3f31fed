//! The source of all random choices: a seed, bytes, or an enumeration of all possibilities.
//!
//! Whatever makes a history draws from it: the simulator, and the clients and faults of real
//! clusters.

use core::time::Duration;

/// A source of choices.
#[derive(Clone, Debug)]
pub struct Choices<'c> {
    source: Source<'c>,
}

#[derive(Clone, Debug)]
enum Source<'c> {
    Seed(u64),
    /// The remaining bytes. After the last one, every choice is the first option.
    Bytes(&'c [u8]),
    Counting {
        digits: Vec<Digit>,
        next: usize,
    },
}

/// One choice of an enumeration: the option taken, and how many there are.
#[derive(Clone, Copy, Debug)]
struct Digit {
    value: u64,
    bound: u64,
}

impl Choices<'static> {
    /// Returns pseudo-random choices. The same seed gives the same choices on every machine and in
    /// every version.
    pub fn from_seed(seed: u64) -> Choices<'static> {
        Choices { source: Source::Seed(seed) }
    }
}

impl<'c> Choices<'c> {
    /// Returns choices that are made by bytes, from a fuzzer for example. Small changes of the
    /// bytes lead to small changes of the run. Without bytes, the run is the simplest possible.
    pub fn from_bytes(bytes: &'c [u8]) -> Choices<'c> {
        Choices { source: Source::Bytes(bytes) }
    }

    /// Returns a number in `0..bound`.
    ///
    /// # Panics
    /// If `bound` is zero.
    pub fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "there must be something to choose from");
        match &mut self.source {
            Source::Seed(state) => {
                let wide = u128::from(split_mix(state)) * u128::from(bound);
                u64::try_from(wide >> 64).expect("a number below the bound")
            }
            Source::Bytes(bytes) => {
                let wanted = usize::try_from((u64::BITS - (bound - 1).leading_zeros()).div_ceil(8))
                    .expect("small");
                let (taken, rest) = bytes.split_at(wanted.min(bytes.len()));
                *bytes = rest;
                taken.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)) % bound
            }
            Source::Counting { digits, next } => {
                if *next == digits.len() {
                    digits.push(Digit { value: 0, bound });
                }
                let digit = digits[*next];
                assert_eq!(
                    digit.bound, bound,
                    "an enumerated run must ask the same questions again"
                );
                *next += 1;
                digit.value
            }
        }
    }

    /// Returns a number in `from..=to`.
    pub fn between(&mut self, from: u64, to: u64) -> u64 {
        from + self.below(to - from + 1)
    }

    /// Returns a duration in `from..=to`.
    #[doc(hidden)]
    pub fn span(&mut self, (from, to): (Duration, Duration)) -> Duration {
        let nanos =
            |span: Duration| u64::try_from(span.as_nanos()).expect("a setting that was checked");
        Duration::from_nanos(self.between(nanos(from), nanos(to)))
    }

    /// Returns a number in `0..bound`, as an index.
    pub fn place(&mut self, bound: usize) -> usize {
        usize::try_from(self.below(bound as u64)).expect("below a length")
    }

    /// Returns `true` in `so_many` of `of` cases. The first choice, and so the simplest, is
    /// `false`.
    pub fn chance(&mut self, so_many: u64, of: u64) -> bool {
        self.below(of) >= of - so_many.min(of)
    }

    /// Returns an element of a list.
    pub fn pick<'l, T>(&mut self, list: &'l [T]) -> &'l T {
        &list[self.place(list.len())]
    }
}

/// Calls a function for every sequence of choices that it can make, which turns a random test of
/// something small into a proof. Returns the number of sequences.
pub fn for_all(mut run: impl FnMut(&mut Choices<'static>)) -> u64 {
    let mut digits = Vec::new();
    let mut runs = 0;
    loop {
        let mut choices = Choices { source: Source::Counting { digits, next: 0 } };
        run(&mut choices);
        runs += 1;
        let Source::Counting { digits: used, .. } = choices.source else {
            unreachable!("it counts")
        };
        digits = used;
        while digits.pop_if(|last| last.value + 1 == last.bound).is_some() {}
        match digits.last_mut() {
            Some(last) => last.value += 1,
            None => return runs,
        }
    }
}

/// `SplitMix64` by Steele, Lea and Flood. Its sequence must never change.
fn split_mix(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut z = *state;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}
