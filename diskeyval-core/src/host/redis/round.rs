//! Writes of several clients that become one batch.

use std::vec::Vec;

use bytes::Bytes;

use super::reply::Reply;
use super::{WRONG_TYPE, strings};
use crate::types::{Op, OpResult};

/// The bytes of an operation besides its key and value, at most.
pub(super) const OPERATION: usize = 64;

/// Writes that become one batch.
#[derive(Debug, Default)]
pub(super) struct Writes {
    pub(super) number: u64,
    pub(super) ops: Vec<Op>,
    pub(super) bytes: usize,
    /// Whose they are, what their results mean, and how many operations they have.
    pub(super) parts: Vec<(u64, Shape, usize)>,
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
    /// This, whatever happens.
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
