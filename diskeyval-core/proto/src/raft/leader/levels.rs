//! The gate for entries that older programs do not understand. The *level* of an entry is the
//! feature version that it needs.
//!
//! 1. A leader appends the first entry of a higher level only if every member that stores a log
//!    understands it, and a majority of the voters is linked. A member that is down is judged by
//!    its last link, or else by the program that has drawn its incarnation. An empty seat stores no
//!    log, unless a process waits for it.
//! 2. From then on, whether that entry is committed or not, a node replicates nothing to older
//!    programs, and does not count their votes. Otherwise they could elect a node that can never
//!    commit its log. It still follows an older leader, which has no such entry and replaces it.
//! 3. Once the entry is applied, older programs are refused in the handshake.
//!
//! Every program that can link to this one understands the levels up to [`Level::SHARED`], so those
//! pass at once.
//!
//! A membership change does not close the gate. The latest configuration counts, with both halves
//! of a joint one: every log that has the new entry also has that configuration. A node that joins
//! later falls under rule 2. One that is being removed counts until its link is closed.

use alloc::vec::Vec;
use core::fmt;

use crate::mutants::{Mutant, is};
use crate::raft::common::Common;
use crate::raft::leader::Leader;
use crate::raft::{Raft, Role};
use crate::types::{Configuration, Level, NodeId, Seat};

/// Why the log cannot have entries of a higher level yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LevelError {
    /// The leader is new, or has not committed an entry of its own term.
    NotEstablished,
    /// These members run an older program, and these are not linked and may run one.
    Members { old: Vec<NodeId>, unlinked: Vec<NodeId> },
}

impl fmt::Display for LevelError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (old, unlinked) = match self {
            LevelError::NotEstablished => {
                return f.write_str("there is a new leader, which will know soon");
            }
            LevelError::Members { old, unlinked } => (old, unlinked),
        };
        let mut separator = "";
        for (nodes, trouble) in
            [(old, "runs an older version"), (unlinked, "is not reached by the leader")]
        {
            for node in nodes {
                write!(f, "{separator}{node} {trouble}")?;
                separator = ", ";
            }
        }
        Ok(())
    }
}

impl Common {
    /// Returns whether a peer understands the log of this node, by the program at the last link to
    /// it.
    pub(in crate::raft) fn peer_understands_log(&self, peer: &NodeId) -> bool {
        self.speaks(peer, self.log.level())
    }

    /// Returns `true` if the protocol version of a peer supports a level.
    fn speaks(&self, peer: &NodeId, level: Level) -> bool {
        level <= Level::SHARED
            || self.peers.versions.get(peer).is_some_and(|version| *version >= level.protocol())
    }
}

impl Leader {
    fn check_level(&self, common: &Common, level: Level) -> Result<(), LevelError> {
        if !self.is_established(common) {
            return Err(LevelError::NotEstablished);
        }
        let Configuration::Seats(_, members) = common.configuration() else {
            return Err(LevelError::NotEstablished);
        };
        let is_linked = |seat: &Seat| {
            seat.bound.is_some() && common.peers.links.get(&seat.id) == seat.bound.as_ref()
        };
        // If a member has gone back to an older program meanwhile, the others have to commit the
        // entry without that member.
        let has_majority = common
            .configuration()
            .is_majority(|id| *id == common.id || members.member(id).is_some_and(is_linked));
        let (mut old, mut unlinked) = (Vec::new(), Vec::new());
        for seat in members.members().filter(|seat| seat.id != common.id) {
            if members.learner(&seat.id).is_some() && is(Mutant::UpgradeWithoutLearner) {
                continue;
            }
            let was_linked = common.peers.versions.contains_key(&seat.id);
            let is_known = was_linked
                || seat.bound.is_some_and(|bound| bound.was_created_by_release_with(level));
            if was_linked && !common.speaks(&seat.id, level) {
                old.push(seat.id.clone());
            } else if seat.bound.is_some() && !is_linked(seat) && !(is_known && has_majority) {
                unlinked.push(seat.id.clone());
            }
        }
        // A node whose removal is not applied yet still gets every entry. Without a link it gets
        // none, and no new link changes that.
        let leaving = self
            .followers
            .iter()
            .filter(|(id, follower)| follower.linked && members.member(id).is_none());
        for (id, _) in leaving.filter(|(id, _)| !common.speaks(id, level)) {
            if is(Mutant::UpgradeBesideLeavingMember) {
                continue;
            }
            old.push(id.clone());
        }
        if old.is_empty() && unlinked.is_empty() {
            Ok(())
        } else {
            Err(LevelError::Members { old, unlinked })
        }
    }
}

impl Raft {
    /// Records the protocol version of a peer. Its link is about to come up.
    pub(crate) fn set_peer_version(&mut self, peer: &NodeId, version: u16) {
        self.common.peers.versions.insert(peer.clone(), version);
        // The peer reports its watches again on each link.
        self.common.peers.watching.remove(peer);
    }

    /// Checks whether this leader may append an entry of a level.
    pub(crate) fn check_level(&self, level: Level) -> Result<(), LevelError> {
        match &self.role {
            _ if level <= self.common.log.level().max(Level::SHARED) => Ok(()),
            Role::Leader(leader) => leader.check_level(&self.common, level),
            Role::Follower | Role::Candidate(_) => Err(LevelError::NotEstablished),
        }
    }
}
