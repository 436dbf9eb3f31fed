//! Whether this node may take part in the bootstrap of a cluster, or has to wait for an existing
//! one.
//!
//! Bootstrapping, and voting before there is a log, need an answer from every initial member. A
//! [`Rule`] says what else they need, and when a member can be left out. A node that contacts a
//! member of an existing cluster waits to be admitted. If the initial members of two nodes differ,
//! both wait until that is corrected.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use crate::config::{SILENT_GRACE_FACTOR, Settings};
use crate::mutants::{Mutant, is, mutate};
use crate::transport::{PeerState, PeerView};
use crate::types::{Instant, StorageKind};

/// What a member without permission says.
const NEEDS_INIT: &str = "this node has found no cluster, and starts none by itself. If there was \
                          one, bring its volumes back, or `restore` a backup. For a new one, run \
                          `diskeyval init` once, or call `node.init()`; in a program, the command \
                          needs the option `control`";

/// When the initial members bootstrap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Rule {
    /// With directories: while an operator permits it, and all members are linked. One that is down
    /// may have the data.
    OnInit,
    /// In memory: a member that refuses connections has no data, and is left out after the grace
    /// period. A silent one may be suspended or cut off, and is never left out.
    UnlessSilent,
    /// With the option `bootstrap`: a silent member is left out, too, after ten times the grace
    /// period.
    AfterGrace,
}

#[derive(Clone, Debug, Hash)]
pub(crate) struct Bootstrap {
    /// When the grace period began.
    since: Instant,
    /// How long to wait for a member that refuses connections.
    grace: Duration,
    rule: Rule,
}

/// What the bootstrap waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BootstrapStatus {
    /// Nothing: this node may vote and bootstrap.
    Allowed,
    /// An answer from these members, or the end of their grace period.
    Wait(String),
    /// The permission of an operator.
    NeedsInit(String),
    /// These members were started with other initial members or another kind of storage. Someone
    /// has to correct that.
    Disagreement(String),
    /// This cluster exists already, and has to admit the node.
    Exists(String),
}

impl Bootstrap {
    pub(crate) fn new(settings: &Settings) -> Bootstrap {
        let rule = match settings.storage {
            _ if settings.bootstraps => Rule::AfterGrace,
            StorageKind::Memory => Rule::UnlessSilent,
            StorageKind::Disk => Rule::OnInit,
        };
        Bootstrap { since: Instant::ZERO, grace: settings.founding_grace, rule }
    }

    /// Starts the grace period.
    pub(crate) fn begin(&mut self, now: Instant) {
        self.since = now;
    }

    /// Returns what the bootstrap waits for, given the state of the other initial members, and
    /// whether `init` is pending at one of them or here.
    pub(crate) fn check<'m>(
        &self,
        now: Instant,
        peers: impl Iterator<Item = PeerView<'m>> + Clone,
        is_permitted: bool,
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
                "{} was started with other initial members: give every node the same set of ids, \
                 then restart",
                disagreeing.join(", ")
            ));
        }
        let other_storage = ids_where(|state| state == PeerState::OtherStorage);
        if !other_storage.is_empty() {
            return BootstrapStatus::Disagreement(format!(
                "{} and this node do not keep their logs in the same kind of storage: start all \
                 members memory-only, or all on disks",
                other_storage.join(", ")
            ));
        }
        let missing: Vec<String> = peers
            .filter(|peer| self.waits_for(peer, now))
            .map(|peer| format!("{} ({})", peer.id, peer.describe_trouble()))
            .collect();
        let missing = missing.join(", ");
        let needs_init = self.needs_init() && !is_permitted;
        mutate!(needs_init, BootstrapsWithoutInit => false);
        if needs_init {
            return BootstrapStatus::NeedsInit(match missing.as_str() {
                "" => NEEDS_INIT.into(),
                _ => format!("waiting for {missing}; {NEEDS_INIT}"),
            });
        }
        if missing.is_empty() {
            return BootstrapStatus::Allowed;
        }
        if is(Mutant::FoundsWithoutAsking) {
            return BootstrapStatus::Allowed;
        }
        let why = match self.rule {
            Rule::OnInit => ". Any member may have the data of a cluster, so all must run",
            Rule::UnlessSilent => {
                ". A silent member may have the data of a cluster, so it must answer, or refuse \
                 connections"
            }
            Rule::AfterGrace => "",
        };
        BootstrapStatus::Wait(format!(
            "the cluster is not bootstrapped yet; waiting for {missing}{why}"
        ))
    }

    /// Returns `true` if only an operator can permit the bootstrap.
    pub(crate) fn needs_init(&self) -> bool {
        self.rule == Rule::OnInit
    }

    /// Returns `true` once the members have had the time to answer.
    pub(crate) fn has_searched(&self, now: Instant) -> bool {
        now >= self.since + self.grace
    }

    /// Returns `true` if the bootstrap cannot do without another answer from this peer.
    fn waits_for(&self, peer: &PeerView<'_>, now: Instant) -> bool {
        let is_within_grace = now < self.since + self.grace_for(peer.state);
        let waits = match self.rule {
            Rule::OnInit => !peer.linked || peer.state != PeerState::NoCluster,
            Rule::UnlessSilent => is_within_grace || peer.state == PeerState::Silence,
            Rule::AfterGrace => is_within_grace,
        };
        mutate!(waits, LeavesAbsentMemberOut => is_within_grace);
        waits
    }

    /// Returns the grace period of a peer in this state.
    fn grace_for(&self, state: PeerState) -> Duration {
        match state {
            PeerState::NoCluster => Duration::ZERO,
            PeerState::Refusal => self.grace,
            PeerState::Silence
            | PeerState::InCluster(_)
            | PeerState::Disagrees
            | PeerState::OtherStorage => self.grace * SILENT_GRACE_FACTOR,
        }
    }
}
