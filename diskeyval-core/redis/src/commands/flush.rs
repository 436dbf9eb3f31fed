//! `FLUSHDB` and `FLUSHALL`: they delete the keys that exist when they begin, one batch after the
//! other.
//!
//! Keys with a lease stay, and so do the keys of locks, which no write may delete.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{KeyRangeExt, OpExt, ViewExt, is_lock_key};
use diskeyval_proto::{KeyRange, MAX_OPERATIONS, Op, View};

use super::call::Call;
use crate::protocol::{Failure, Outcome, Reply, SYNTAX};
use crate::transaction::{DATABASES, Event, Keyspace, OPERATION};

#[derive(Debug)]
pub(crate) struct Flush {
    view: View,
    /// What is left to delete.
    ranges: VecDeque<KeyRange>,
    /// Who has asked. The flush goes on if that client leaves.
    pub(crate) caller: String,
}

/// Returns the ranges of the store that a request empties.
fn ranges(keyspace: &Keyspace, words: &[Bytes]) -> Result<VecDeque<KeyRange>, Failure> {
    match &words[1..] {
        [] => {}
        [how] if how.eq_ignore_ascii_case(b"sync") || how.eq_ignore_ascii_case(b"async") => {}
        _ => return Err(SYNTAX.into()),
    }
    let is_meant = |database: &u8| {
        *database == keyspace.database || words[0].eq_ignore_ascii_case(b"flushall")
    };
    Ok((0..DATABASES)
        .filter(is_meant)
        .flat_map(|database| keyspace.in_database(database).ranges(b"", true))
        .collect())
}

fn stays(view: &View, key: &[u8]) -> bool {
    view.has_lease(key) || is_lock_key(key)
}

impl Flush {
    pub(crate) fn new(
        keyspace: &Keyspace,
        words: &[Bytes],
        view: &View,
        caller: String,
    ) -> Result<Flush, Failure> {
        Ok(Flush { view: view.clone(), ranges: ranges(keyspace, words)?, caller })
    }

    /// Returns the revision before the first deletion.
    pub(crate) fn revision(&self) -> u64 {
        self.view.revision()
    }

    /// Returns the next deletions, in a batch of so many bytes. There are none at the end.
    pub(crate) fn next(&mut self, max_batch: usize) -> Vec<Op> {
        let (mut ops, mut bytes): (Vec<Op>, usize) = (Vec::new(), 0);
        while ops.is_empty()
            && let Some(range) = self.ranges.pop_front()
        {
            for key in self
                .view
                .pairs(&range)
                .map(|(key, _)| key.to_bytes())
                .filter(|key| !stays(&self.view, key))
            {
                bytes += key.len() + OPERATION;
                if let Some(last) =
                    ops.last().filter(|_| ops.len() == MAX_OPERATIONS || bytes > max_batch)
                {
                    self.ranges.push_front(range.rest(last.key(), false));
                    break;
                }
                ops.push(Op::delete(key));
            }
        }
        ops
    }
}

/// Deletes the same keys within a transaction, which fails if they are too many.
pub(super) fn in_transaction(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let keys = &mut call.keys;
    keys.listings += 1;
    let all = ranges(&call.caller.keyspace, words)?.into_iter().flat_map(|range| keys.range(range));
    let deleted = all.map(|(key, _)| key).filter(|key| !stays(keys.view, key));
    for key in deleted.take(MAX_OPERATIONS + 1).collect::<Vec<_>>() {
        keys.delete(&key, Event::Del);
        call.has_flushed = true;
    }
    Ok(Reply::OK)
}
