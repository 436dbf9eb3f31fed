//! The ordered map of the state machine, for values of the host.

use bytes::Bytes;

use crate::kv::map::{Map, Pair, Slot, Value};

/// An ordered map whose clones share their memory. A change copies only the path to its key.
#[derive(Clone, Debug)]
pub struct SharedMap<V: Clone>(Map<Loose<V>>);

/// A value that is never packed.
#[derive(Clone)]
struct Loose<V>(V);

impl<V: Clone> Value for Loose<V> {}

fn lend<V: Clone>(pair: Pair<'_, Loose<V>>) -> Option<(&Bytes, &V)> {
    match pair.slot() {
        Slot::Loose { key, value: Loose(value) } => Some((key, value)),
        Slot::Packed { .. } => None,
    }
}

impl<V: Clone> Default for SharedMap<V> {
    fn default() -> Self {
        SharedMap(Map::default())
    }
}

impl<V: Clone> SharedMap<V> {
    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn get(&self, key: &[u8]) -> Option<&V> {
        self.0.get(key).and_then(lend).map(|(_, value)| value)
    }

    pub fn insert(&mut self, key: Bytes, value: V) {
        self.0.insert(&key, Slot::Loose { key: &key, value: &Loose(value) });
    }

    pub fn remove(&mut self, key: &[u8]) {
        self.0.remove(key);
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Bytes, &V)> {
        self.0.iter().filter_map(lend)
    }
}
