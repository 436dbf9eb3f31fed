//! Lists of keys in a `MULTI` block that writes.
//!
//! No condition of a commit covers a list, so others can add or delete keys between the view and
//! the commit. What the block writes does not depend on its lists. So they are made again after the
//! commit, from the view and the updates up to that commit.

use alloc::boxed::Box;
use alloc::vec::Vec;

use diskeyval_proto::internal::ViewExt;
use diskeyval_proto::{Error, View, Watched};

use super::connection::Request;
use super::pipeline::Attempt;
use super::{Ask, InFlight, Server};
use crate::commands::{Call, Multi, Postponed};
use crate::protocol::Reply;
use crate::transaction::{Transaction, Uncommitted};

const UNKNOWN_KEYS: &str = "ERR the transaction has taken effect, but its keys cannot be listed \
                            any more: list them in a later request";

/// The lists of a block.
#[derive(Debug)]
pub(super) struct Listings {
    /// The places of the commands that list keys.
    places: Vec<usize>,
    /// The latest state before the commit that is known so far.
    view: View,
    /// Whether that differs from the state on which the block has run.
    is_outdated: bool,
    /// The revision of the commit, once it is applied.
    pub(super) committed_at: u64,
}

impl Listings {
    /// Returns those of the block that has just run, if it needs a commit. A flush is not isolated,
    /// and nor are the lists beside it.
    pub(super) fn of(call: &mut Call<'_>) -> Option<Box<Listings>> {
        let places = core::mem::take(&mut call.listing_places);
        (!places.is_empty() && call.keys.needs_commit() && !call.has_flushed).then(|| {
            Box::new(Listings {
                places,
                view: call.keys.view.clone(),
                is_outdated: false,
                committed_at: 0,
            })
        })
    }
}

impl Attempt {
    /// Returns the block that has listed keys, and the latest state before its commit.
    pub(super) fn block_to_list(&self) -> Option<(&Multi, &View)> {
        let [(Request::Multi(multi), _)] = &self.requests[..] else { return None };
        Some((multi, &self.listings.as_ref()?.view))
    }
}

impl Server {
    /// Replies to requests that are committed, as soon as their lists are those of that moment.
    pub(super) fn reply_to_committed(&mut self, attempt: Attempt) {
        match &attempt.listings {
            Some(listings) if listings.view.revision() + 1 < listings.committed_at => {
                self.ask(Ask::Updates(listings.view.position()), InFlight::Listings(attempt));
            }
            Some(listings) if listings.is_outdated => match self.run_block_again(&attempt) {
                Some(Err(Postponed::NeedsThread)) => self.relistings.push_back(attempt),
                reply => self.reply_with_lists(attempt, reply.and_then(Result::ok)),
            },
            Some(_) | None => self.reply_to_attempt(attempt),
        }
    }

    pub(super) fn on_updates(&mut self, mut attempt: Attempt, watched: Result<Watched, Error>) {
        if let (Some(listings), Ok(Watched::Updates { mut updates, position })) =
            (&mut attempt.listings, watched)
            && position.revision() > listings.view.revision()
        {
            updates.retain(|update| update.revision < listings.committed_at);
            listings.is_outdated |= !updates.is_empty();
            listings.view = listings.view.with_updates(&updates, position);
            return self.reply_to_committed(attempt);
        }
        self.reply_with_lists(attempt, None);
    }

    /// Returns the reply that a block has on the latest state before its commit. Its changes are
    /// dropped.
    fn run_block_again(&mut self, attempt: &Attempt) -> Option<Result<Reply, Postponed>> {
        let (multi, view) = attempt.block_to_list()?;
        let (room, none) = (self.room(), Uncommitted::default());
        let caller = self.connections.get(&attempt.client)?.session.caller.clone();
        let keys = Transaction::new(view, &none, self.shared.settings.limits());
        Some(Call::new(keys, &mut self.shared, caller, room).multi(multi))
    }

    /// Replies with the lists of another reply to the same block. Without those, each list becomes
    /// an error.
    pub(super) fn reply_with_lists(&mut self, mut attempt: Attempt, mut other: Option<Reply>) {
        if let (Some(listings), [(_, Reply::Array(replies))]) =
            (&attempt.listings, &mut attempt.requests[..])
        {
            for place in &listings.places {
                replies[*place] = match &mut other {
                    Some(Reply::Array(others)) => {
                        core::mem::replace(&mut others[*place], Reply::Null)
                    }
                    _ => Reply::Error(UNKNOWN_KEYS.into()),
                };
            }
        }
        self.reply_to_attempt(attempt);
    }
}
