//! Checks once a second that the node reaches a majority, and disconnects all clients after five
//! seconds without one.
//!
//! Libraries and load balancers choose another node only when a connection ends. A subscriber would
//! otherwise wait for ever.

use alloc::vec::Vec;
use core::time::Duration;

use diskeyval_proto::internal::mutate;
use diskeyval_proto::{Error, Instant, Read, Refusal};

use super::errors::is_cut_off;
use super::{Ask, InFlight, Server};
use crate::log::log;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The checks are counted, and not the time. So a pause of this process counts as one second,
/// however long it is.
const MAX_FAILED_CHECKS: u32 = 5;

#[derive(Debug, Default)]
pub(super) struct Majority {
    /// When the next check is due. `None`: there were no clients.
    check_at: Option<Instant>,
    /// The checks since a majority has last confirmed a view or a batch.
    unconfirmed: u32,
    pub(super) is_lost: bool,
}

impl Majority {
    pub(super) fn confirm(&mut self) {
        if core::mem::take(&mut self.is_lost) {
            log!(info, "this node reaches a majority again, and keeps its Redis clients");
        }
        self.unconfirmed = 0;
    }
}

impl Server {
    /// Returns `true` if this process has just been paused for so long that clients have given
    /// their requests up. The port then has to [disconnect](Server::disconnect) the clients that
    /// have left, before any [`work`](Server::work).
    pub fn was_paused(&self) -> bool {
        self.majority
            .check_at
            .is_some_and(|due| self.now.since(due) >= CHECK_INTERVAL * MAX_FAILED_CHECKS)
    }

    pub(super) fn majority_due_at(&self) -> Option<Instant> {
        self.majority.check_at
    }

    pub(super) fn check_majority(&mut self) {
        let majority = &mut self.majority;
        if majority.check_at.is_none() && self.connections.is_empty()
            || self.now < *majority.check_at.get_or_insert(self.now + CHECK_INTERVAL)
        {
            return;
        }
        // Clients that reconnect again and again must not begin the count anew.
        if self.connections.is_empty() && majority.unconfirmed == 0 {
            majority.check_at = None;
            return;
        }
        majority.check_at = Some(self.now + CHECK_INTERVAL);
        let must_disconnect =
            majority.unconfirmed > 0 && majority.unconfirmed.is_multiple_of(MAX_FAILED_CHECKS);
        mutate!(must_disconnect, ClientsStayWithoutMajority => false);
        if must_disconnect {
            if !core::mem::replace(&mut majority.is_lost, true) {
                log!(
                    warn,
                    "this node has reached no majority for 5 s, and disconnects its Redis clients \
                     until it does"
                );
            }
            self.sentinel.forget_failures();
            self.connections
                .keys()
                .copied()
                .collect::<Vec<_>>()
                .into_iter()
                .for_each(|id| self.abort(id));
        }
        self.majority.unconfirmed += 1;
        self.ask(Ask::View(Read::Linearizable), InFlight::Probe);
        if self.sentinel.has_listeners() {
            self.ask(Ask::Members, InFlight::Members);
        }
    }

    pub(super) fn on_probe(&mut self, has_majority: bool) {
        if has_majority {
            self.majority.confirm();
            self.announce_failures();
        }
    }

    /// Takes an error of the node. All clients leave after their replies if the node ends, or has
    /// lost its majority. The check of each second finds that out for idle clients.
    pub(super) fn note_error(&mut self, error: &Error) {
        let is_ending = *error == Error::Refused(Refusal::Stopped);
        if is_ending {
            // A node that hands over asks no majority.
            self.majority.unconfirmed = 0;
        }
        if is_ending || self.majority.is_lost && is_cut_off(error) {
            self.send_away(|_| true);
        }
    }
}
