//! The keys of a mirror at one revision.

use std::fmt;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use diskeyval_proto::internal::{SharedMap, ViewExt, owned};
use diskeyval_proto::{Error, KeyRange, Position, Update, Versioned, View};

use crate::api::typed::Decoder;

/// The keys of a mirror at one revision. Later writes do not change it, and cloning it copies no
/// data.
///
/// Keys are whole, with the prefix. If a value is not a `T`, its place has a
/// [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) that names the key. The other values are not
/// affected.
#[doc(alias = "snapshot")]
pub struct MirrorView<T> {
    entries: SharedMap<Arc<Entry<T>>>,
    position: Position,
    decode: Decoder<T>,
}

/// A value. All views that have it share the result of deserializing it.
struct Entry<T> {
    stored: Versioned,
    decoded: OnceLock<Result<T, Error>>,
}

impl<T> MirrorView<T> {
    pub(super) fn of(view: &View, range: &KeyRange, decode: Decoder<T>) -> MirrorView<T> {
        let mut copy =
            MirrorView { entries: SharedMap::default(), position: view.position(), decode };
        for (key, found) in view.pairs(range).map(|(key, found)| owned(key, found)) {
            copy.insert(key, found);
        }
        copy
    }

    pub(super) fn reload(&mut self, view: &View, range: &KeyRange) {
        *self = MirrorView::of(view, range, self.decode);
    }

    pub(super) fn apply(&mut self, updates: Vec<Update>, position: Position) {
        for Update { key, value, revision, .. } in updates {
            match value {
                Some(value) => self.insert(key, Versioned { value, revision }),
                None => self.entries.remove(&key),
            }
        }
        self.position = position;
    }

    fn insert(&mut self, key: Bytes, stored: Versioned) {
        self.entries.insert(key, Arc::new(Entry { stored, decoded: OnceLock::new() }));
    }

    pub(super) fn position(&self) -> Position {
        self.position
    }

    /// Returns the values as the store has them.
    pub(in crate::api) fn stored(&self) -> impl Iterator<Item = &Versioned> {
        self.entries.iter().map(|(_, entry)| &entry.stored)
    }

    fn value<'e>(&self, key: &[u8], entry: &'e Entry<T>) -> Result<&'e T, Error> {
        entry
            .decoded
            .get_or_init(|| (self.decode)(key, &entry.stored))
            .as_ref()
            .map_err(Error::clone)
    }

    /// Returns the revision of the store that these keys are of.
    pub fn revision(&self) -> u64 {
        self.position.revision()
    }

    /// Returns the value of a key, or `None` if there is no such key.
    ///
    /// # Errors
    /// The value is not a `T`.
    pub fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<&T>, Error> {
        let key = key.as_ref();
        self.entries.get(key).map(|entry| self.value(key, entry)).transpose()
    }

    /// Returns all keys with their values, sorted by the bytes of the keys.
    pub fn iter(&self) -> impl Iterator<Item = (&Bytes, Result<&T, Error>)> {
        self.entries.iter().map(|(key, entry)| (key, self.value(key, entry)))
    }

    /// Returns the number of keys.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns `true` if there are no keys.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}

impl<T> Clone for MirrorView<T> {
    fn clone(&self) -> Self {
        MirrorView { entries: self.entries.clone(), position: self.position, decode: self.decode }
    }
}

/// Shows no values, which may be secret.
impl<T> fmt::Debug for MirrorView<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MirrorView")
            .field("revision", &self.revision())
            .field("len", &self.len())
            .finish()
    }
}
