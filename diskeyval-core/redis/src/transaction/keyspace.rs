//! The keys that a connection sees: those of its database, as far as its user may.
//!
//! Database 0 has the keys of the store as they are. Everything else that Redis clients store
//! begins with [`RESERVED`].

use alloc::format;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::KeyRange;
use diskeyval_proto::internal::{KeyRangeExt, compact};

use crate::users::User;

pub(crate) const RESERVED: &str = "__redis__/";
/// The least key after all reserved keys.
const AFTER_RESERVED: &str = "__redis__0";
/// Followed by the number of a database, a slash, and the key.
const DATABASE: &str = "__redis__/db/";

pub(crate) const DATABASES: u8 = 16;

#[derive(Clone, Debug, Default)]
pub(crate) struct Keyspace {
    pub(crate) database: u8,
    /// `None` at a port without passwords.
    pub(crate) user: Option<Arc<User>>,
}

/// Returns the database of a key of the store, and its name there.
pub(crate) fn locate(stored: &[u8]) -> Option<(u8, &[u8])> {
    if !stored.starts_with(RESERVED.as_bytes()) {
        return Some((0, stored));
    }
    let mut parts = stored.strip_prefix(DATABASE.as_bytes())?.splitn(2, |byte| *byte == b'/');
    Some((core::str::from_utf8(parts.next()?).ok()?.parse().ok()?, parts.next()?))
}

impl Keyspace {
    pub(crate) fn may_read(&self, name: &[u8]) -> bool {
        self.user.as_ref().is_none_or(|user| user.may(name, false))
    }

    pub(crate) fn may_write(&self, name: &[u8]) -> bool {
        self.user.as_ref().is_none_or(|user| user.may(name, true))
    }

    /// Returns `true` if the user may use commands that affect all clients.
    pub(crate) fn may_write_everything(&self) -> bool {
        self.may_write(b"")
    }

    /// Returns the same user in another database.
    pub(crate) fn in_database(&self, database: u8) -> Keyspace {
        Keyspace { database, user: self.user.clone() }
    }

    /// Returns the key of the store that a name stands for.
    pub(crate) fn stored(&self, name: &Bytes) -> Bytes {
        match self.database {
            0 => name.clone(),
            database => compact(&[format!("{DATABASE}{database}/").as_bytes(), name]),
        }
    }

    /// Returns the length of the key that a name stands for.
    pub(crate) fn stored_len(&self, name: &[u8]) -> usize {
        match self.database {
            0 => name.len(),
            database => DATABASE.len() + if database < 10 { 2 } else { 3 } + name.len(),
        }
    }

    /// Returns the ranges of the store that have the names with a prefix that the user may read, or
    /// write. They ascend.
    pub(crate) fn ranges(&self, prefix: &[u8], writes: bool) -> Vec<KeyRange> {
        let allowed = self.user.as_ref().map_or(vec![&[][..]], |user| user.prefixes(writes));
        let both = allowed.into_iter().filter_map(|allowed| match prefix.starts_with(allowed) {
            true => Some(prefix),
            false => allowed.starts_with(prefix).then_some(allowed),
        });
        both.flat_map(|prefix| self.ranges_of(&Bytes::copy_from_slice(prefix))).flatten().collect()
    }

    fn ranges_of(&self, prefix: &Bytes) -> [Option<KeyRange>; 2] {
        let all = KeyRange::prefix(self.stored(prefix));
        if self.database == 0 && prefix.starts_with(RESERVED.as_bytes()) {
            return [None, None];
        }
        if self.database > 0 || !RESERVED.as_bytes().starts_with(prefix) {
            return [Some(all), None];
        }
        let after = match all.end() {
            Some(end) => KeyRange::between(AFTER_RESERVED, end.clone()),
            None => KeyRange::from_key(AFTER_RESERVED.into()),
        };
        [Some(KeyRange::between(prefix.clone(), RESERVED)), Some(after)]
    }
}
