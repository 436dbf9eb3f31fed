//! The checks that every command passes, whichever path it takes afterwards: rights, reserved keys
//! and limits.

use alloc::borrow::Cow;
use alloc::format;

use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;

use super::pubsub::Survey;

use super::hash_encoding;
use super::table::Command;
use crate::ClientId;
use crate::protocol::Failure;
use crate::transaction::{Keyspace, Limits, RESERVED};

pub(crate) const NO_CHANNEL: &str =
    "NOPERM this user has no permissions to access one of the channels used as arguments";
const NO_KEY: &str =
    "NOPERM this user has no permissions to access one of the keys used as arguments";

/// The client for which a command is carried out.
#[derive(Clone, Debug, Default)]
pub(crate) struct Caller {
    pub(crate) id: ClientId,
    pub(crate) keyspace: Keyspace,
    /// What the other nodes have replied, for the present request.
    pub(crate) surveys: Vec<Arc<Survey>>,
}

fn not_allowed(command: &str) -> Failure {
    format!("NOPERM this user has no permissions to run the '{command}' command").into()
}

impl Caller {
    /// Checks that the user may send a request, that it names no reserved key, and that what it
    /// writes is within the limits.
    pub(crate) fn admit(
        &self,
        command: &Command,
        words: &[Bytes],
        limits: Limits,
    ) -> Result<(), Failure> {
        let (keyspace, writes) = (&self.keyspace, command.writes());
        if writes && keyspace.user.as_ref().is_some_and(|user| user.only_reads()) {
            return Err(not_allowed(command.name));
        }
        for place in command.keys(words.len()) {
            let key = &words[place];
            if key.starts_with(RESERVED.as_bytes()) {
                return Err(format!("ERR keys that begin with {RESERVED} are reserved").into());
            }
            if !if command.writes_key(place) {
                keyspace.may_write(key)
            } else {
                keyspace.may_read(key)
            } {
                return Err(NO_KEY.into());
            }
            if writes {
                limits.check(keyspace.stored_len(key), 0)?;
            }
        }
        if command.name == "publish" && !keyspace.may_write(&words[1]) {
            return Err(NO_CHANNEL.into());
        }
        let mut keys = command.keys(words.len()).peekable();
        for (_, value) in
            (1..).zip(&words[1..]).filter(|(place, _)| writes && keys.next_if_eq(place).is_none())
        {
            hash_encoding::check_string(value)?;
            limits.check(0, value.len())?;
        }
        Ok(())
    }

    /// Checks that the user may use a command that affects all clients.
    pub(crate) fn check_admin(&self, command: &str) -> Result<(), Failure> {
        self.keyspace.may_write_everything().then_some(()).ok_or_else(|| not_allowed(command))
    }

    /// Returns a request with the keys of the store in place of their names.
    pub(crate) fn resolve<'w>(&self, command: &Command, words: &'w [Bytes]) -> Cow<'w, [Bytes]> {
        let mut resolved = Cow::Borrowed(words);
        if self.keyspace.database > 0 {
            for place in command.keys(words.len()) {
                resolved.to_mut()[place] = self.keyspace.stored(&words[place]);
            }
        }
        resolved
    }
}
