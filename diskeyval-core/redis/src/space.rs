//! The keys that a connection sees: those of its database, as far as its user may.
//!
//! Database 0 has the keys of the store as they are. Everything else that Redis clients store begins with [`RESERVED`].

use alloc::borrow::Cow;
use alloc::format;
use alloc::sync::Arc;

use bytes::Bytes;
use diskeyval_proto::KeyRange;
use diskeyval_proto::internal::{KeyRangeExt, compact};

use super::command::{Command, Run};
use super::hashes;
use super::transaction::Failure;
use super::users::User;

pub(super) const RESERVED: &str = "__redis__/";
/// The least key after all that begin with it.
const AFTER_RESERVED: &str = "__redis__0";
/// Followed by the number of a database, a slash, and the key.
const DATABASE: &str = "__redis__/db/";

pub(super) const DATABASES: u8 = 16;

pub(super) const NO_CHANNEL: &str =
    "NOPERM this user has no permissions to access one of the channels used as arguments";
const NO_KEY: &str = "NOPERM this user has no permissions to access one of the keys used as arguments";

#[derive(Clone, Debug, Default)]
pub(super) struct Space {
    pub(super) database: u8,
    /// `None` at a port without passwords.
    pub(super) user: Option<Arc<User>>,
}

/// Returns the database of a key of the store, and its name there.
pub(super) fn locate(stored: &[u8]) -> Option<(u8, &[u8])> {
    if !stored.starts_with(RESERVED.as_bytes()) {
        return Some((0, stored));
    }
    let mut parts = stored.strip_prefix(DATABASE.as_bytes())?.splitn(2, |byte| *byte == b'/');
    Some((core::str::from_utf8(parts.next()?).ok()?.parse().ok()?, parts.next()?))
}

impl Space {
    pub(super) fn may_read(&self, name: &[u8]) -> bool {
        self.user.as_ref().is_none_or(|user| user.may(name, false))
    }

    pub(super) fn may_write(&self, name: &[u8]) -> bool {
        self.user.as_ref().is_none_or(|user| user.may(name, true))
    }

    /// Returns the key of the store that a name stands for.
    pub(super) fn stored(&self, name: &Bytes) -> Bytes {
        match self.database {
            0 => name.clone(),
            database => compact(&[format!("{DATABASE}{database}/").as_bytes(), name]),
        }
    }

    /// Returns the name of a key of the store, if the connection sees it.
    pub(super) fn name<'k>(&self, stored: &'k [u8]) -> Option<&'k [u8]> {
        let (database, name) = locate(stored)?;
        (database == self.database && self.may_read(name)).then_some(name)
    }

    /// Returns the ranges of the store that have the names with a prefix, in order.
    pub(super) fn ranges(&self, prefix: &Bytes) -> impl Iterator<Item = KeyRange> + use<> {
        let all = KeyRange::prefix(self.stored(prefix));
        let parts = match all.end() {
            _ if self.database > 0 || !RESERVED.as_bytes().starts_with(prefix) => [Some(all), None],
            end => {
                let after = end.map_or(KeyRange::from_key(AFTER_RESERVED.into()), |end| {
                    KeyRange::between(AFTER_RESERVED, end.clone())
                });
                [Some(KeyRange::between(prefix.clone(), RESERVED)), Some(after)]
            }
        };
        parts.into_iter().flatten()
    }

    /// Checks that the user may send a request, and that it names nothing that is reserved.
    pub(super) fn check(&self, command: &Command, words: &[Bytes]) -> Result<(), Failure> {
        let writes = command.writes();
        if writes && self.user.as_ref().is_some_and(|user| user.only_reads()) {
            return Err(
                format!("NOPERM this user has no permissions to run the '{}' command", command.name).into()
            );
        }
        for key in command.keys(words.len()).map(|place| &words[place]) {
            if key.starts_with(RESERVED.as_bytes()) {
                return Err(format!("ERR keys that begin with {RESERVED} are reserved").into());
            }
            if !self.user.as_ref().is_none_or(|user| user.may(key, writes)) {
                return Err(NO_KEY.into());
            }
        }
        match command.run {
            Run::Write(_) if !command.names_keys() && !self.may_write(&words[1]) => Err(NO_CHANNEL.into()),
            Run::Write(_) | Run::Update(_) => words.iter().try_for_each(|word| hashes::check_string(word)),
            _ => Ok(()),
        }
    }

    /// Returns a request with the keys of the store in place of their names.
    pub(super) fn resolve<'w>(&self, command: &Command, words: &'w [Bytes]) -> Cow<'w, [Bytes]> {
        let mut resolved = Cow::Borrowed(words);
        if self.database > 0 {
            command.keys(words.len()).for_each(|place| resolved.to_mut()[place] = self.stored(&words[place]));
        }
        resolved
    }
}
