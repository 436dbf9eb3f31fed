//! Keeps a restored or recovered directory from serving until it has looked for other clusters
//! (`fleet/lookout.rs`). Meanwhile the node does not count as admitted.

use crate::config::{SILENT_GRACE_FACTOR, Settings};
use crate::engine::Engine;
use crate::io::{Effect, Event};
use crate::types::{Configuration, is_leap};

impl Engine {
    /// Begins the lookout if the directory that was just opened needs one. Returns whether it has.
    pub(super) fn begin_lookout_if_new(&mut self, settings: &Settings) -> bool {
        let Configuration::Seats(entry, members) = self.raft.configuration() else { return false };
        // Such a log begins with a snapshot that names this node alone, and has no entry of a later
        // term until the node has served. So directories of any release are known without a mark.
        let log = self.raft.log();
        let is_new = entry == log.base()
            && log.last().term == entry.term
            && members.members().all(|seat| seat.id == self.own.id)
            && log.genesis().is_some_and(|genesis| {
                genesis.members == *members
                    && is_leap(entry.index.0)
                    && !genesis.cluster.is_tagged()
            });
        let has_others =
            !settings.peers.is_empty() || settings.joins || settings.discovery.is_some();
        // A running node that recovers has just seen that there is no leader.
        if !is_new || !has_others || self.recovery.is_under_way() {
            return false;
        }
        // As for a bootstrap, a name takes time to list all replicas.
        let factor = match settings.discovery {
            Some(_) if self.autopilot.is_one_address => 0,
            Some(_) => SILENT_GRACE_FACTOR,
            None => 1,
        };
        self.transport.begin_lookout(settings.founding_grace * factor);
        self.raft.hold_elections(true);
        true
    }

    /// Reports a new obstacle, and lets the node serve once there is none.
    pub(super) fn continue_lookout(&mut self) {
        if self.transport.end_lookout_if_clear() {
            self.on_members_applied();
            self.raft.hold_elections(false);
        } else if let Some(why) = self.transport.take_news_of_lookout() {
            self.effects.push_back(Effect::Event(Event::Obstacle { why }));
        }
    }
}
