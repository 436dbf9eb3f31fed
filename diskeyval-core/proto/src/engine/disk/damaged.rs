//! A node with damaged files. It neither votes nor replicates, reports the damage to its peers, and
//! resets its storage once a leader permits that.
//!
//! 1. It does not vote, acknowledge entries or bootstrap a cluster. It accepts only the reset
//!    permission and the member list.
//! 2. Until the permission, it keeps its files and its identity, because they may contain
//!    acknowledged entries.
//! 3. After the reset it has a new incarnation, which has promised nothing. It does not count until
//!    the leader admits it; see `raft/repair/reset_permission.rs` and `raft/repair/seats.rs`.
//!
//! If its cluster has lost its quorum for good, the node can recover alone from the part of its
//! files that can be verified (`wiring/recovery.rs`). `offline/recover.rs` turns the directory into
//! that of a new cluster; after a crash halfway, the next start finds either the same damage or the
//! complete new directory. Meanwhile the node has no links, so no leader can permit a reset. Then
//! it opens the directory as at a start.

use crate::config::Settings;
use crate::prng::Prng;
use crate::raft::is_reset_permission;
use crate::transport::{Delivery, Service, Transport};

/// What a node needs to continue with a new incarnation.
#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct NextIncarnation {
    pub(in crate::engine) settings: Settings,
    pub(in crate::engine) prng: Prng,
}

/// Takes the messages of the last turn from the transport. Returns `true` if one of them permits
/// this damaged node to reset its storage.
pub(in crate::engine) fn take_reset_permission(transport: &mut Transport) -> bool {
    let mut is_permitted = false;
    while let Some(delivery) = transport.next_delivery() {
        match delivery {
            // A provisional peer may have replaced all known members, or may lie. It counts only
            // while no known member is there.
            Delivery::Raft(from, message) if is_reset_permission(&message) => {
                is_permitted |= transport.is_peer(&from) || transport.has_no_member_link();
            }
            Delivery::Service(from, Service::Members { known }, _) if transport.is_peer(&from) => {
                transport.add_reported_members(known);
            }
            _ => {}
        }
    }
    is_permitted
}
