//! What all clients of a node share.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::{Address, Limits, Read, Refusal};

use super::messages::Subscribers;
use super::scripts::Scripts;
use super::transaction::Failure;
use super::users::Users;

/// Reads a monotonic clock.
pub type Clock = fn() -> diskeyval_proto::Instant;

/// The most entries of a [`Latest`], and the most bytes that they take.
const MOST_ENTRIES: usize = 1 << 16;
const MOST_ENTRY_BYTES: usize = 16 << 20;

/// The settings, the time, and what commands keep for a later one.
#[derive(Debug, Default)]
pub(super) struct Common {
    pub(super) settings: Settings,
    /// Milliseconds since 1970, by the clock of this machine.
    pub(super) unix_ms: u64,
    /// When the node began to serve clients, in milliseconds since 1970.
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

/// The settings of a server.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// The id of the node.
    pub node: String,
    /// The port on which the server listens.
    pub port: u16,
    /// The name of the cluster, which sentinel clients ask for.
    pub cluster: String,
    /// The address of this port for clients.
    pub advertise: Option<Address>,
    /// The addresses of the Redis ports of the other nodes.
    pub sentinels: Vec<Address>,
    /// The users who may connect.
    pub users: Users,
    /// Measures the time of scripts. In a simulation, only their steps count.
    pub clock: Option<Clock>,
    /// How a new connection reads.
    pub read: Read,
    /// The longest key, in bytes.
    pub max_key: usize,
    /// The longest value, in bytes.
    pub max_value: usize,
    /// The limit `bufferBytes`. `None`: the default.
    pub buffer_bytes: Option<usize>,
    /// The quota of the cluster in the latest view, or that of this node before the first view; 0 if there is none.
    pub quota: usize,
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
