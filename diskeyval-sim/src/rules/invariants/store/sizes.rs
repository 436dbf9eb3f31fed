//! The size of the state, in the model of the store.

/// The bytes of a key in the indexes of a node, besides the key itself.
const PER_KEY: usize = 64;

/// For a quota, a key counts so many bytes more, and a value no less than the longest counter.
const QUOTA_PER_KEY: usize = 200;
const QUOTA_LEAST_VALUE: usize = 20;

/// Sizes in bytes.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Sizes {
    /// The keys and values, and what the indexes need for them.
    now: usize,
    /// The most that this has been. A node that lags, or a frozen copy, has an earlier state.
    pub(crate) peak: usize,
    /// The new and the former values of the keys that the last entry has changed, and the most that
    /// this has been.
    entry: usize,
    pub(crate) largest_entry: usize,
    /// The keys and values, as they count for a quota.
    counted: usize,
}

impl Sizes {
    /// Returns what counts for a quota, given the lengths of the keys that expire. Those count once
    /// more.
    pub(super) fn for_quota(&self, expiring: impl Iterator<Item = usize>) -> usize {
        self.counted + expiring.map(|key| QUOTA_PER_KEY + key).sum::<usize>()
    }

    pub(super) fn begin_entry(&mut self) {
        self.entry = 0;
    }

    /// Notes that a key changes from one length of its value to another. `None` means absent.
    pub(super) fn change(&mut self, key: usize, from: Option<usize>, to: Option<usize>) {
        let count = |value: Option<usize>| {
            value.map_or_default(|value| QUOTA_PER_KEY + key + value.max(QUOTA_LEAST_VALUE))
        };
        self.counted = self.counted + count(to) - count(from);
        // A key that expires is in two more indexes.
        let [from, to] =
            [from, to].map(|value| value.map_or_default(|value| 3 * key + value + PER_KEY));
        self.now = self.now + to - from;
        self.peak = self.peak.max(self.now);
        self.entry += from + to;
        self.largest_entry = self.largest_entry.max(self.entry);
    }
}
