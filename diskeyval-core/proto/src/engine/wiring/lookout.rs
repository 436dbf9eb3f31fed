//! Keeps a sole voter from serving until it has looked around (`fleet/lookout.rs`). Meanwhile the
//! node does not count as admitted.

use crate::config::{SILENT_GRACE_FACTOR, Settings};
use crate::engine::Engine;
use crate::fleet::lookout::{Lookout, Purpose};
use crate::io::{Effect, Event};
use crate::mutants::{Mutant, is};
use crate::raft::FRESH_WAIT_TIMEOUTS;
use crate::types::{Configuration, is_leap};

impl Engine {
    /// Begins the lookout if the directory that was just opened needs one.
    pub(super) fn begin_lookout_if_needed(&mut self, settings: &Settings) {
        let has_learners = self.transport.peers().next().is_some();
        let has_others = has_learners
            || settings.joins
            || !settings.peers.is_empty()
            || settings.discovery.is_some();
        // A running node that recovers has just seen that there is no leader.
        if !has_others || !self.raft.is_sole_voter() || self.recovery.is_under_way() {
            return;
        }
        let wait = settings.election_timeout * FRESH_WAIT_TIMEOUTS;
        let is_one_address = settings.discovery.is_some() && self.autopilot.is_one_address;
        let (purpose, grace) = if self.is_new_cluster() {
            // As for a bootstrap, a name takes time to list all replicas.
            let factor = if settings.discovery.is_some() { SILENT_GRACE_FACTOR } else { 1 };
            (Purpose::NewCluster, settings.founding_grace * factor)
        } else if is(Mutant::SoleVoterDoesNotLook) {
            return;
        } else {
            // The voters that its options expect get as long to start as any missing voter.
            let expects_more = !settings.peers.is_empty()
                || settings.discovery.as_ref().is_some_and(|discovery| discovery.voters > 1);
            (Purpose::Restart { asks_until: self.now + wait }, wait * u32::from(expects_more))
        };
        let until = if is_one_address { self.now } else { self.now + grace };
        self.transport.begin_lookout(Lookout::new(purpose, until, wait * 3));
        self.raft.hold_elections(true);
    }

    /// Returns `true` if the directory was restored or recovered, and its node has never served.
    ///
    /// Such a log begins with a snapshot that names this node alone, and has no entry of a later
    /// term. So directories of any release are known without a mark.
    fn is_new_cluster(&self) -> bool {
        let Configuration::Seats(entry, members) = self.raft.configuration() else { return false };
        let log = self.raft.log();
        entry == log.base()
            && log.last().term == entry.term
            && log.genesis().is_some_and(|genesis| {
                genesis.members == *members
                    && is_leap(entry.index.0)
                    && !genesis.cluster.is_tagged()
            })
    }

    /// Reports a new obstacle, and lets the node serve once there is none.
    pub(super) fn continue_lookout(&mut self) {
        if self.transport.lookout().is_none() {
            return;
        }
        // Once a leader has sent the later members, the ordinary rules hold again.
        if self.raft.is_sole_voter() && !self.transport.is_lookout_clear() {
            let news = self.transport.take_news_of_lookout();
            self.effects.extend(news.map(|why| Effect::Event(Event::Obstacle { why })));
            return;
        }
        if let Configuration::Seats(entry, members) = self.raft.configuration() {
            self.transport.end_lookout(entry, members);
        }
        self.on_members_applied();

        self.raft.hold_elections(false);
    }
}
