//! What all clients of a node share.

use std::collections::{BTreeMap, VecDeque};
use std::format;
use std::string::String;
use std::sync::Arc;
use std::vec::Vec;

use bytes::Bytes;

use super::messages::Subscribers;
use super::scripts::Scripts;
use super::transaction::Failure;
use super::users::Users;
use crate::host::Clock;
use crate::io::Read;
use crate::types::{Address, Limits, Refusal};

/// The most entries of a [`Latest`], and the most bytes that they take.
const MOST_ENTRIES: usize = 1 << 16;
const MOST_ENTRY_BYTES: usize = 16 << 20;

/// The settings, the time, and what commands keep for a later one.
#[derive(Debug, Default)]
pub(super) struct Common {
    pub(super) settings: Settings,
    /// Milliseconds since 1970, by the clock of this machine.
    pub(super) now: u64,
    /// When the node began to serve clients.
    pub(super) started: u64,
    pub(super) clients: usize,
    /// The requests so far.
    pub(super) requests: usize,
    /// Where each `SCAN` goes on. Its cursor is a number, as Redis has it, and stands for the last key that was returned.
    pub(super) cursors: Latest<u64, Bytes>,
    /// When keys expire, as clients of this node have asked for it: the revision at which that was set, and the time.
    pub(super) ends: Latest<Bytes, (u64, u64)>,
    /// The state of the random numbers.
    pub(super) random: u64,
    pub(super) subscribers: Arc<Subscribers>,
    /// The messages so far.
    pub(super) published: u64,
    /// Whether a client has asked this node for the master.
    pub(super) is_sentinel: bool,
    pub(super) scripts: Scripts,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Settings {
    pub(super) node: String,
    pub(super) port: u16,
    pub(super) cluster: String,
    /// The address of this port for clients, and those of other nodes.
    pub(super) advertise: Option<Address>,
    pub(super) sentinels: Vec<Address>,
    pub(super) users: Users,
    /// Measures the time of scripts. In a simulation, only their steps count.
    #[cfg_attr(not(feature = "scripts"), expect(dead_code, reason = "only scripts are timed"))]
    pub(super) clock: Option<Clock>,
    /// How a new connection reads.
    pub(super) read: Read,
    pub(super) max_key: usize,
    pub(super) max_value: usize,
    /// `None`: the default.
    pub(super) buffer_bytes: Option<usize>,
    /// The quota of the cluster in the latest view, or that of this node before the first view; 0 if there is none.
    pub(super) quota: usize,
}

impl Settings {
    /// Returns how many bytes a batch can have.
    pub(super) fn max_batch(&self) -> usize {
        self.max_key + 2 * self.max_value
    }

    /// Returns the most bytes that all clients together may have sent or not read yet. Beyond that, each gets only a small share.
    pub(super) fn buffer_bytes(&self) -> usize {
        self.buffer_bytes.unwrap_or_else(|| Limits::default().buffer_bytes)
    }

    /// Checks the lengths of a key and its value. The node would refuse the whole batch.
    pub(super) fn check(&self, key: usize, value: usize) -> Result<(), Failure> {
        for (what, size, limit) in [("key", key, self.max_key), ("value", value, self.max_value)] {
            if size > limit {
                return Err(format!("ERR {}", Refusal::TooLarge { what, size, limit }).into());
            }
        }
        Ok(())
    }
}

impl Common {
    /// Returns what a long script needs on another thread.
    pub(super) fn for_job(&mut self) -> Common {
        let (settings, subscribers, scripts) =
            (self.settings.clone(), self.subscribers.clone(), self.scripts.for_job());
        let (cursors, ends) = Default::default();
        Common { settings, subscribers, scripts, cursors, ends, random: self.draw(), ..*self }
    }

    /// Returns the next random number (splitmix64).
    pub(super) fn draw(&mut self) -> u64 {
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.random ^ (self.random >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
}

/// The latest entries of a map. If there are too many, the oldest are dropped, even if they were put again.
#[derive(Clone, Debug)]
pub(super) struct Latest<K, V> {
    entries: BTreeMap<K, V>,
    /// Their keys with their sizes, the oldest first.
    order: VecDeque<(K, usize)>,
    bytes: usize,
}

impl<K, V> Default for Latest<K, V> {
    fn default() -> Self {
        Latest { entries: BTreeMap::new(), order: VecDeque::new(), bytes: 0 }
    }
}

impl<K: Ord + Clone, V> Latest<K, V> {
    pub(super) fn get(&self, key: &K) -> Option<&V> {
        self.entries.get(key)
    }

    /// Puts an entry of so many bytes.
    pub(super) fn put(&mut self, key: K, value: V, bytes: usize) {
        self.bytes += bytes;
        self.order.push_back((key.clone(), bytes));
        self.entries.insert(key, value);
        while (self.order.len() > MOST_ENTRIES || self.bytes > MOST_ENTRY_BYTES)
            && let Some((oldest, bytes)) = self.order.pop_front()
        {
            self.bytes -= bytes;
            self.entries.remove(&oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_entries_are_dropped() {
        let mut latest = Latest::default();
        (1..=5).for_each(|key| latest.put(key, (), MOST_ENTRY_BYTES / 4));
        assert_eq!((latest.get(&1), latest.get(&2), latest.entries.len()), (None, Some(&()), 4));
        (10..=10 + MOST_ENTRIES).for_each(|key| latest.put(key, (), 0));
        assert_eq!((latest.get(&10), latest.entries.len()), (None, MOST_ENTRIES));
    }
}
