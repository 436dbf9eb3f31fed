//! Lists of keys in a `MULTI` block that writes.
//!
//! No condition of a commit covers a list, so others can add or delete keys between the view and the commit. What the block writes does
//! not depend on its lists. So they are made again after the commit, from the view and the updates up to that commit.

use alloc::boxed::Box;
use alloc::vec::Vec;

use diskeyval_proto::internal::ViewExt;
use diskeyval_proto::{Error, View, Watched};

use super::connection::Request;
use super::pipeline::Attempt;
use super::{Ask, InFlight, Server};
use crate::commands::Call;
use crate::protocol::Reply;
use crate::transaction::{Transaction, Uncommitted};

const UNKNOWN_KEYS: &str = "ERR the transaction has taken effect, but its keys cannot be listed any more: list them in a later request";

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
    /// Returns those of the block that has just run, if it needs a commit. A flush is not isolated, and nor are the lists beside it.
    pub(super) fn of(call: &mut Call<'_>) -> Option<Box<Listings>> {
        let places = core::mem::take(&mut call.listing_places);
        (!places.is_empty() && call.keys.needs_commit() && !call.has_flushed).then(|| {
            Box::new(Listings { places, view: call.keys.view.clone(), is_outdated: false, committed_at: 0 })
        })
    }
}

impl Server {
    /// Replies to requests that are committed, as soon as their lists are those of that moment.
    pub(super) fn reply_to_committed(&mut self, mut attempt: Attempt) {
        match &attempt.listings {
            Some(listings) if listings.view.revision() + 1 < listings.committed_at => {
                self.ask(Ask::Updates(listings.view.position()), InFlight::Listings(attempt));
                return;
            }
            Some(listings) if listings.is_outdated => {
                let replies = self.run_block_again(&attempt, &listings.view);
                replace_lists(&mut attempt, replies);
            }
            Some(_) | None => {}
        }
        self.reply_to_attempt(attempt);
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
        replace_lists(&mut attempt, None);
        self.reply_to_attempt(attempt);
    }

    /// Returns the replies that a block has on another view. Its changes are dropped.
    fn run_block_again(&mut self, attempt: &Attempt, view: &View) -> Option<Vec<Reply>> {
        let [(Request::Multi(multi), _)] = &attempt.requests[..] else { return None };
        let (room, none) = (self.room(), Uncommitted::default());
        let caller = self.connections.get(&attempt.client)?.session.caller.clone();
        let keys = Transaction::new(view, &none, self.shared.settings.limits());
        match Call::new(keys, &mut self.shared, caller, room).multi(multi) {
            Ok(Reply::Array(replies)) => Some(replies),
            _ => None,
        }
    }
}

/// Takes the lists from other replies to the same block. Without those, each list becomes an error.
fn replace_lists(attempt: &mut Attempt, mut others: Option<Vec<Reply>>) {
    let (Some(listings), [(_, Reply::Array(replies))]) = (&attempt.listings, &mut attempt.requests[..])
    else {
        return;
    };
    for place in &listings.places {
        replies[*place] = match &mut others {
            Some(others) => core::mem::replace(&mut others[*place], Reply::Null),
            None => Reply::Error(UNKNOWN_KEYS.into()),
        };
    }
}
