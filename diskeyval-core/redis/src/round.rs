//! Writes of several clients that become one batch.

use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{Action, OpExt};
use diskeyval_proto::{Op, OpResult};

use super::reply::Reply;
use super::{WRONG_TYPE, strings};
use crate::{ClientId, RequestId};

/// The bytes of an operation besides its key and value, at most.
pub(super) const OPERATION: usize = 64;

/// Writes that become one batch.
#[derive(Debug, Default)]
pub(super) struct Writes {
    pub(super) number: RequestId,
    pub(super) ops: Vec<Op>,
    pub(super) bytes: usize,
    /// Whose they are, what their results mean, and how many operations they have.
    pub(super) parts: Vec<(ClientId, Shape, usize)>,
    /// The operations of the parts that can be sent again if the batch is refused for the quota, by their place in `parts`.
    pub(super) copies: Vec<(usize, Vec<Op>)>,
    /// How often the batch was refused for the quota.
    pub(super) refusals: u8,
}

impl Writes {
    /// Adds the operations of a request. `is_memory_full`: even a request that sets a value is copied, which takes time.
    pub(super) fn add(&mut self, id: ClientId, shape: Shape, mut ops: Vec<Op>, is_memory_full: bool) {
        if is_memory_full || !ops.iter().any(|op| matches!(op.action(), Action::Set(..))) {
            self.copies.push((self.parts.len(), ops.clone()));
        }
        self.parts.push((id, shape, ops.len()));
        self.ops.append(&mut ops);
    }

    /// Lets the requests that have an operation that does not `fit` fail. Returns the operations of the others.
    pub(super) fn without(&mut self, fits: impl Fn(&Op) -> bool, failure: &Reply) -> Vec<Op> {
        self.copies.retain(|(_, ops)| ops.iter().all(&fits));
        let mut kept = self.copies.iter().map(|(place, _)| *place).peekable();
        for (place, (_, shape, ops)) in self.parts.iter_mut().enumerate() {
            if kept.next_if_eq(&place).is_none() && *ops > 0 {
                (*shape, *ops) = (Shape::Is(failure.clone()), 0);
            }
        }
        self.copies.iter().flat_map(|(_, ops)| ops.iter().cloned()).collect()
    }
}

/// What the results of operations mean for a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    Ok,
    /// `OK`, or nothing if the key was not as expected.
    OkOrNull,
    /// The number of operations that have found their key, or that have changed it.
    Found,
    /// The value of this counter.
    Sum(Bytes),
    /// This number, once it is committed.
    Count(usize),
    /// A constant reply.
    Is(Reply),
}

impl Shape {
    /// Returns the reply to a request whose operations have these results. `is_hash` looks at a key that is no number.
    pub(super) fn reply(self, results: &[OpResult], mut is_hash: impl FnMut(&Bytes) -> bool) -> Reply {
        match (self, results) {
            (Shape::Is(reply), _) => reply,
            (Shape::Count(count), _) => Reply::count(count),
            (Shape::Sum(key), [OpResult::NotANumber]) if is_hash(&key) => Reply::Error(WRONG_TYPE.into()),
            (Shape::Sum(_), [OpResult::Value(sum), ..]) => Reply::Integer(*sum),
            (Shape::Sum(_), [refused, ..]) => {
                strings::not_added(matches!(refused, OpResult::OutOfRange { .. }))
            }
            (Shape::OkOrNull, [OpResult::Mismatch { .. }, ..]) => Reply::Null,
            (Shape::Found, results) => {
                Reply::count(results.iter().filter(|result| has_found(result)).count())
            }
            (Shape::Ok | Shape::OkOrNull | Shape::Sum(_), _) => Reply::OK,
        }
    }
}

fn has_found(result: &OpResult) -> bool {
    matches!(result, OpResult::Set | OpResult::Deleted { found: true } | OpResult::Expires { found: true })
}
