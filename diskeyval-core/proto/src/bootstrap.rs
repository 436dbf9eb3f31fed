//! Whether this node may take part in the bootstrap of a cluster, or has to wait for an existing one.
//!
//! Bootstrapping, and voting before there is a log, need an answer from every initial member, or a grace
//! period without one. That period is short if the peer refuses connections, and ten times as long if it
//! does not respond: it may be suspended or cut off, and belong to a cluster. A node that contacts a member
//! of an existing cluster waits to be admitted. If the initial members of two nodes differ, both wait until
//! that is corrected.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use crate::mutants::{Mutant, is};
use crate::transport::{PeerState, PeerView};
use crate::types::{Instant, SILENT_GRACE_FACTOR};

#[derive(Clone, Debug, Hash)]
pub(crate) struct Bootstrap {
    /// When the grace period began.
    since: Instant,
    /// How long to wait for a member that refuses connections.
    grace: Duration,
}

/// What the bootstrap waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BootstrapStatus {
    /// Nothing: this node may vote and bootstrap.
    Allowed,
    /// An answer from these members, or the end of their grace period.
    Wait(String),
    /// These members were started with other initial members or another kind of storage. Someone has to
    /// correct that.
    Disagreement(String),
    /// This cluster exists already, and has to admit the node.
    Exists(String),
}

impl Bootstrap {
    pub(crate) fn new(grace: Duration) -> Bootstrap {
        Bootstrap { since: Instant::ZERO, grace }
    }

    /// Starts the grace period.
    pub(crate) fn begin(&mut self, now: Instant) {
        self.since = now;
    }

    /// Returns what the bootstrap waits for, given the state of the other initial members.
    pub(crate) fn check<'m>(
        &self,
        now: Instant,
        peers: impl Iterator<Item = PeerView<'m>> + Clone,
    ) -> BootstrapStatus {
        let ids_where = |matches: fn(PeerState) -> bool| -> Vec<&str> {
            peers.clone().filter(|peer| matches(peer.state)).map(|peer| peer.id.as_str()).collect()
        };
        let in_cluster = ids_where(|state| matches!(state, PeerState::InCluster(_)));
        if !in_cluster.is_empty() {
            return BootstrapStatus::Exists(in_cluster.join(", "));
        }
        let disagreeing = ids_where(|state| state == PeerState::Disagrees);
        if !disagreeing.is_empty() {
            return BootstrapStatus::Disagreement(format!(
                "{} was started with other initial members: give every node the same set of ids, then restart",
                disagreeing.join(", ")
            ));
        }
        let other_storage = ids_where(|state| state == PeerState::OtherStorage);
        if !other_storage.is_empty() {
            return BootstrapStatus::Disagreement(format!(
                "{} and this node do not keep their logs in the same kind of storage: start all members memory-only, or all on disks",
                other_storage.join(", ")
            ));
        }
        let missing: Vec<String> = peers
            .filter(|peer| now < self.since + self.grace_for(peer.state))
            .map(|peer| format!("{} ({})", peer.id, peer.trouble.unwrap_or("not reached yet")))
            .collect();
        if missing.is_empty() {
            return BootstrapStatus::Allowed;
        }
        if is(Mutant::FoundsWithoutAsking) {
            return BootstrapStatus::Allowed;
        }
        BootstrapStatus::Wait(format!(
            "the cluster is not bootstrapped yet; waiting for {}",
            missing.join(", ")
        ))
    }

    /// Returns how long to wait for a peer in this state.
    fn grace_for(&self, state: PeerState) -> Duration {
        match state {
            PeerState::NoCluster => Duration::ZERO,
            PeerState::Refusal => self.grace,
            PeerState::Silence | PeerState::InCluster(_) | PeerState::Disagrees | PeerState::OtherStorage => {
                self.grace * SILENT_GRACE_FACTOR
            }
        }
    }
}
