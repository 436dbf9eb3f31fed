//! How the checkers find a request again in the log.

use core::hash::{Hash, Hasher};

use bytes::Bytes;
use diskeyval_core::{Batch, Command, Expiry};
use diskeyval_proto::inspect::operation::{Effect, operations};
use xxhash_rust::xxh3::Xxh3Default;

/// All keys, values and times to live of a write. Conditions and leases are left out, since nodes
/// rewrite them on the way to the log. Equal requests share an id, so the checkers count them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct WriteId {
    /// The first value that is set, and its key.
    first: Option<(Bytes, Bytes)>,
    /// A hash of all else, if there is more.
    rest: Option<u64>,
}

impl WriteId {
    pub(super) fn of_command(command: &Command) -> Option<WriteId> {
        match command {
            Command::Set { key, value } | Command::CompareAndSet { key, value, .. } => {
                Some(WriteId { first: Some((value.clone(), key.clone())), rest: None })
            }
            _ => None,
        }
    }

    /// Returns `None` for a batch that sets no value and no time to live, and for one that a node
    /// has made for a lock.
    pub(super) fn of_batch(batch: &Batch) -> Option<WriteId> {
        let (mut first, mut rest, mut has_ttl) = (None, None::<Xxh3Default>, false);
        for op in operations(batch) {
            if let Effect::Set(_, Expiry::After(ttl))
            | Effect::Append(_, Expiry::After(ttl))
            | Effect::Expire(Expiry::After(ttl)) = op.effect
            {
                has_ttl = true;
                (&op.key, ttl).hash(rest.get_or_insert_default());
            }
            match op.effect {
                Effect::Grant(_) => return None,
                Effect::Set(value, _) | Effect::Append(value, _) if first.is_none() => {
                    first = Some((value, op.key))
                }
                Effect::Set(value, _) | Effect::Append(value, _) => {
                    (op.key, value).hash(rest.get_or_insert_default())
                }
                Effect::Add { by, .. } => (op.key, by).hash(rest.get_or_insert_default()),
                Effect::Delete | Effect::DeleteRange { .. } => {
                    op.key.hash(rest.get_or_insert_default())
                }
                Effect::Check
                | Effect::CheckNone
                | Effect::CheckCount { .. }
                | Effect::Get
                | Effect::Now { .. }
                | Effect::Expire(_)
                | Effect::Renew(_)
                | Effect::Revoke(_) => {}
            }
        }
        (first.is_some() || has_ttl)
            .then(|| WriteId { first, rest: rest.map(|rest| rest.finish()) })
    }
}
