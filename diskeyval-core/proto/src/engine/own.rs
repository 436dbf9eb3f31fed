//! What a node knows about itself: its identity, its options, its phase, and whether it is a
//! member.

mod phase;

use alloc::string::ToString;
use core::time::Duration;

use crate::config::{Limits, Settings};
use crate::types::{Description, Incarnation, Index, NodeId, ProgramVersion, StorageKind};
pub(super) use phase::{Ending, Phase};

/// The identity of this node.
#[derive(Clone, Debug, Hash)]
pub(super) struct Own {
    pub(super) id: NodeId,
    /// The random id of this node's data. It survives a restart only with a directory.
    pub(super) incarnation: Incarnation,
    /// The random id of this process run.
    pub(super) boot: u128,
    pub(super) version: ProgramVersion,
    /// What the status shows about this node, such as its address and zone.
    pub(super) description: Description,
}

impl Own {
    pub(super) fn new(settings: &Settings, incarnation: Incarnation, boot: u128) -> Own {
        let discovery = settings.discovery.as_ref();
        let description = Description {
            host_name: discovery.and_then(|discovery| discovery.host_name.clone()),
            zone: discovery.and_then(|discovery| discovery.zone.clone()),
            version: Some(settings.version.to_string()),
            address: settings.own_address.to_string(),
            secrets: Default::default(),
        };
        Own {
            id: settings.node_id.clone(),
            incarnation,
            boot,
            version: settings.version,
            description,
        }
    }
}

/// The options that the engine itself uses.
#[derive(Clone, Debug, Hash)]
pub(super) struct EngineSettings {
    /// The limits in force. They follow the memory of the process (`wiring/memory_limit.rs`).
    pub(super) limits: Limits,
    /// The limits as the user gave them, if the others follow the memory.
    pub(super) given_limits: Option<Limits>,
    pub(super) election_timeout: Duration,
    pub(super) heartbeat: Duration,
    pub(super) storage: StorageKind,
    /// This node joins an existing cluster and never bootstraps one.
    pub(super) joins: bool,
    /// A new cluster begins at the level of the release before.
    pub(super) is_upgraded: bool,
}

impl EngineSettings {
    pub(super) fn new(settings: &Settings) -> EngineSettings {
        EngineSettings {
            limits: settings.limits.clone(),
            given_limits: settings.given_limits.clone(),
            election_timeout: settings.election_timeout,
            heartbeat: settings.heartbeat,
            storage: settings.storage,
            joins: settings.joins,
            is_upgraded: settings.is_upgraded,
        }
    }
}

/// What this node knows about its own membership.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Admission {
    /// The applied membership names this incarnation.
    pub(super) admitted: bool,
    /// Its storage was created to replace damaged storage. The node may have belonged to a cluster
    /// before, so it must not bootstrap one.
    pub(super) is_reset: bool,
    /// The log entry that removed this node, as reported by other nodes.
    pub(super) removed_by: Option<Index>,
}

impl Admission {
    /// Returns `true` if this node is admitted, and no member has reported a removal that it has
    /// yet to apply.
    pub(super) fn is_member(&self, applied: Index) -> bool {
        self.admitted && self.removed_by.is_none_or(|by| by <= applied)
    }

    /// Records that the membership at `applied` includes this node. Returns `true` if the node was
    /// not a member before.
    pub(super) fn admit(&mut self, applied: Index) -> bool {
        // A node that was away may have missed both its removal and the entry that added it again.
        let is_added_again = self.removed_by.is_some_and(|by| by <= applied);
        let is_news = !self.admitted || is_added_again;
        if is_news {
            self.admitted = true;
            self.removed_by = None;
        }
        is_news
    }
}
