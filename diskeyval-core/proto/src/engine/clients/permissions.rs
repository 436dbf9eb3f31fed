//! What each remote client may read and write.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::Server;
use crate::mutants::mutate;
use crate::requests::check_bounds;
use crate::text;
use crate::types::{
    Action, Condition, ConnId, KeyRange, Level, Op, Operations, Refusal, prefix_of_appended,
};

/// How many bytes of a key a refusal quotes.
const MAX_QUOTED_KEY: usize = 200;

impl Server<'_> {
    /// Returns the name by which the permissions of a client are found. An observer has none: it
    /// may do what a member may.
    pub(super) fn restricted_name(&self, conn: ConnId) -> Option<&str> {
        let (name, _) = self.transport.clients.client(conn)?;
        if self.transport.clients.is_observer(conn) { None } else { Some(name) }
    }

    /// Returns an error if a client may not read this range, or if a bound of the range is too
    /// long.
    pub(super) fn check_reads(&self, conn: ConnId, range: &KeyRange) -> Result<(), Refusal> {
        // A watch and a scan of several pages keep their range.
        check_bounds(range.start(), range.end(), self.limits)?;
        let Some(name) = self.restricted_name(conn) else { return Ok(()) };

        if !self.transport.clients.access_of(name).any(|access| access.covers(range)) {
            return denied(format!("the client {name} may not read these keys here"));
        }
        Ok(())
    }

    /// Returns the prefixes of the keys that a client may change.
    pub(super) fn prefixes_to_write(&self, conn: ConnId) -> Result<Vec<&str>, Refusal> {
        let Some(name) = self.restricted_name(conn) else { return Ok(Vec::new()) };
        let writable = self.transport.clients.access_of(name).filter(|access| !access.read_only);
        let prefixes: Vec<&str> = writable.map(|access| &access.prefix[..]).collect();
        if prefixes.is_empty() {
            return denied(format!("the client {name} may not write here"));
        }
        Ok(prefixes)
    }

    /// Returns an error if a client may not make one of these operations.
    pub(super) fn check_writes(
        &self,
        conn: ConnId,
        operations: &Operations,
    ) -> Result<(), Refusal> {
        let Some(name) = self.restricted_name(conn) else { return Ok(()) };
        let is_for_nodes = |op: Op| {
            matches!(op.action, Action::Patch(..) | Action::Now { resets: true })
                || matches!(op.condition, Some(Condition::AbsentSince(_)))
        };
        if operations.level > Level::Two && operations.iter().any(is_for_nodes) {
            return denied("only nodes write operations of level 3, or reset the time".into());
        }
        if self
            .transport
            .clients
            .access_of(name)
            .any(|access| !access.read_only && access.prefix.is_empty())
        {
            return Ok(());
        }
        let access = self.prefixes_to_write(conn)?;
        for op in operations.iter() {
            if let Action::CheckCount { end, .. } = &op.action {
                let counted = KeyRange::new(op.key.clone(), end.clone());
                mutate!(counted, CountEndIsUnauthorized => KeyRange::one(op.key.clone()));
                self.check_reads(conn, &counted)?;
                continue;
            }
            if let Some(deleted) = op.range() {
                mutate!(deleted, RangeEndIsUnauthorized => KeyRange::one(op.key.clone()));
                if !access.iter().any(|prefix| is_within(&deleted, prefix)) {
                    return denied(format!(
                        "the client {name} may not delete this range: it may only write keys that \
                         begin with {access:?} here"
                    ));
                }
                continue;
            }
            // The digits of an append are not known yet, so they cannot be a part of an allowed
            // prefix.
            let key = if let Action::Append(..) = op.action {
                prefix_of_appended(&op.key)
            } else {
                &op.key
            };
            let is_allowed = matches!(op.action, Action::Lease(_) | Action::Now { .. })
                || access.iter().any(|prefix| key.starts_with(prefix.as_bytes()))
                || checked_keys(&op).is_some_and(|keys| self.check_reads(conn, &keys).is_ok());
            if !is_allowed {
                // The key of a lock is not its name, so the operator needs it for the rule.
                let key = text::escape(&key[..key.len().min(MAX_QUOTED_KEY)]);
                return denied(format!(
                    "the client {name} may not write \"{key}\": it may only write keys that begin \
                     with {access:?} here"
                ));
            }
        }
        Ok(())
    }
}

fn is_within(range: &KeyRange, prefix: &str) -> bool {
    range.is_within(&KeyRange::prefix(Bytes::copy_from_slice(prefix.as_bytes())))
}

fn denied<T>(why: String) -> Result<T, Refusal> {
    Err(Refusal::AccessDenied { why })
}

/// Returns the keys that a check or a `get` reads. A check without a condition is left out: it is a
/// note of events for Redis clients.
fn checked_keys(op: &Op) -> Option<KeyRange> {
    match op.action {
        Action::Check if op.condition.is_some() => Some(KeyRange::one(op.key.clone())),
        Action::CheckNone => Some(KeyRange::prefix(op.key.clone())),
        Action::Get => Some(KeyRange::one(op.key.clone())),
        _ => None,
    }
}
