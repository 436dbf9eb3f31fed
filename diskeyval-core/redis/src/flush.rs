//! `FLUSHDB` and `FLUSHALL`: they delete the keys that exist when they begin, one batch after the other.
//!
//! Keys with a lease stay. Locks have such keys, and two processes would hold one.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{KeyRangeExt, OpExt, ViewExt};
use diskeyval_proto::{KeyRange, MAX_OPERATIONS, Op, View};

use super::SYNTAX;
use super::reply::Reply;
use super::round::OPERATION;
use super::space::{DATABASES, Space, locate};
use super::transaction::{Failure, Transaction};

#[derive(Debug)]
pub(super) struct Flush {
    view: View,
    space: Space,
    /// What is left to delete.
    ranges: VecDeque<KeyRange>,
}

/// Returns the databases that a request empties.
fn spaces(space: &Space, words: &[Bytes]) -> Result<Vec<Space>, Failure> {
    match &words[1..] {
        [] => {}
        [how] if how.eq_ignore_ascii_case(b"sync") || how.eq_ignore_ascii_case(b"async") => {}
        _ => return Err(SYNTAX.into()),
    }
    let is_meant = |database: &u8| *database == space.database || words[0].eq_ignore_ascii_case(b"flushall");
    Ok((0..DATABASES).filter(is_meant).map(|database| Space { database, ..space.clone() }).collect())
}

fn is_deleted(key: &[u8], space: &Space, view: &View) -> bool {
    locate(key).is_some_and(|(_, name)| space.may_write(name)) && !view.has_lease(key)
}

impl Flush {
    pub(super) fn new(space: &Space, words: &[Bytes], view: &View) -> Result<Flush, Failure> {
        let ranges = spaces(space, words)?.iter().flat_map(|space| space.ranges(&Bytes::new())).collect();
        Ok(Flush { view: view.clone(), space: space.clone(), ranges })
    }

    /// Returns the next deletions, in a batch of so many bytes. There are none at the end.
    pub(super) fn next(&mut self, max_batch: usize) -> Vec<Op> {
        let (mut ops, mut bytes): (Vec<Op>, usize) = (Vec::new(), 0);
        while ops.is_empty()
            && let Some(range) = self.ranges.pop_front()
        {
            for (key, _) in
                self.view.range(&range).filter(|(key, _)| is_deleted(key, &self.space, &self.view))
            {
                bytes += key.len() + OPERATION;
                if let Some(last) = ops.last().filter(|_| ops.len() == MAX_OPERATIONS || bytes > max_batch) {
                    self.ranges.push_front(range.rest(last.key(), false));
                    break;
                }
                ops.push(Op::delete(key.clone()));
            }
        }
        ops
    }
}

/// Deletes the same keys within a transaction, which fails if they are too many.
pub(super) fn at_once(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let view = keys.view;
    for space in spaces(&keys.space, words)? {
        keys.space = space.clone();
        let all = keys.list(&Bytes::new(), None).map(|(name, _)| space.stored(&name));
        let deleted: Vec<Bytes> =
            all.filter(|key| is_deleted(key, &space, view)).take(MAX_OPERATIONS + 1).collect();
        deleted.iter().for_each(|key| _ = keys.delete(key));
    }
    Ok(Reply::OK)
}
