//! What a node tells the other members about itself: whether its disk is full, and whether programs watch for changes.

use core::time::Duration;

use crate::transport::{Service, Transport};
use crate::types::{Instant, NodeId};

/// What the other members know.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Announced {
    disk_full: bool,
    /// Programs of this node watch for changes.
    watching: bool,
    /// When there was a watch last.
    watched_at: Instant,
}

impl Announced {
    /// Notifies the members when the disk of this node becomes full, and when it has room again. Returns `true` if it has.
    pub(super) fn room(&mut self, is_full: bool, transport: &mut Transport) -> bool {
        let is_news = is_full != self.disk_full;
        if is_news {
            self.disk_full = is_full;
            transport.send_to_all(|| Service::Room { is_full });
        }
        is_news
    }

    /// Tells the members when programs of this node begin to watch for changes. Then the leader does not postpone
    /// its commit messages. The end is only reported after a time without watches, since a program that has got an
    /// update usually waits for the next.
    pub(super) fn watching(
        &mut self,
        has_watches: bool,
        now: Instant,
        pause: Duration,
        transport: &mut Transport,
    ) {
        if has_watches {
            self.watched_at = now;
        }
        let is_over = now.since(self.watched_at) >= pause;
        let is_watching = has_watches || (self.watching && !is_over);
        if is_watching != self.watching {
            self.watching = is_watching;
            transport.send_to_all(|| Service::Watching { is_watching });
        }
    }

    /// Tells a newly linked peer. Without these messages, it assumes that there is room, and that nobody watches.
    pub(super) fn tell(&self, peer: &NodeId, transport: &mut Transport) {
        if self.disk_full {
            transport.send_service(peer, Service::Room { is_full: true }, &[]);
        }
        if self.watching {
            transport.send_service(peer, Service::Watching { is_watching: true }, &[]);
        }
    }
}
