//! Requests that were refused for the quota because of other requests in their batch.
//!
//! The leader refuses a batch as a whole. The requests in it that do not grow the state are sent again without the others, so that
//! a `DEL` succeeds beside any number of failing `SET`s.

use core::time::Duration;

use diskeyval_proto::internal::{Action, OpExt, ViewExt};
use diskeyval_proto::{Batch, Error, Op, Read, View};

use super::super::refusal::in_words;
use super::super::reply::Reply;
use super::super::round::Writes;
use super::{Ask, Server, UnderWay};

/// For how long after a refusal the next one is expected.
const FULL_FOR: Duration = Duration::from_secs(60);

impl Server {
    /// Returns `true` if a batch was refused for the quota lately.
    pub(super) fn is_memory_full(&self) -> bool {
        self.now < self.full_until
    }

    /// Handles the refusal of writes that needed no view.
    pub(super) fn over_quota(&mut self, mut writes: Writes, error: Error) {
        self.full_until = self.now + FULL_FOR;
        writes.refusals += 1;
        match writes.refusals {
            _ if writes.parts.len() == 1 => self.written(writes, Err(error), None),
            1 => self.ask(Ask::View(Read::Local), UnderWay::OverQuota(writes, error)),
            // The state has changed since the view, or there is no room for times to live either.
            2 => self.send_again(writes, &error, deletes),
            _ => self.written(writes, Err(error), None),
        }
    }

    /// Sends the writes again that do not grow the state of a view.
    pub(super) fn send_what_fits(&mut self, writes: Writes, error: &Error, view: Option<View>) {
        self.send_again(writes, error, |op| view.as_ref().map_or(deletes(op), |view| !view.grows_by(op)));
    }

    fn send_again(&mut self, mut writes: Writes, error: &Error, fits: impl Fn(&Op) -> bool) {
        match writes.without(fits, &Reply::Error(in_words(error))) {
            ops if ops.is_empty() => self.written(writes, Err(error.clone()), None),
            ops => self.ask(Ask::Batch(Batch::from(ops).independent()), UnderWay::Writes(writes)),
        }
    }
}

fn deletes(op: &Op) -> bool {
    matches!(op.action(), Action::Delete)
}
