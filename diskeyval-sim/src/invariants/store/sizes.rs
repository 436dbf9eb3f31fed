//! The size of the state, in the model of the store.

/// The bytes of a key in the indexes of a node, besides the key itself.
const PER_KEY: usize = 64;

/// Sizes in bytes.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Sizes {
    /// The keys and values, and what the indexes need for them.
    now: usize,
    /// The most that this has been. A node that lags, or a frozen copy, has an earlier state.
    pub(crate) peak: usize,
    /// The new and the former values of the keys that the last entry has changed, and the most that this has been.
    entry: usize,
    pub(crate) largest_entry: usize,
}

impl Sizes {
    pub(super) fn begin_entry(&mut self) {
        self.entry = 0;
    }

    /// Notes that a key changes from one length of its value to another. `None` means absent.
    pub(super) fn change(&mut self, key: usize, from: Option<usize>, to: Option<usize>) {
        // A key that expires is in two more indexes.
        let [from, to] = [from, to].map(|value| value.map_or(0, |value| 3 * key + value + PER_KEY));
        self.now = self.now + to - from;
        self.peak = self.peak.max(self.now);
        self.entry += from + to;
        self.largest_entry = self.largest_entry.max(self.entry);
    }
}
