//! L2: no node and no client is accused of a protocol violation. Only Byzantine peers commit any.
//! L3: a second process with the id of a member does not get its link while all is well.

use diskeyval_core::{CloseReason, NodeId};

use super::Checked;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// A process that keeps to the protocol.
#[derive(Clone, Copy)]
pub(crate) enum Peer {
    /// A connection may be older than the present process of a node, so `was_old` says whether any
    /// has run the release before.
    Node {
        node: usize,
        was_old: bool,
    },
    Client(u64),
}

impl Peer {
    fn name(self) -> String {
        match self {
            Peer::Node { node, .. } => name(node),
            Peer::Client(client) => format!("c{client}"),
        }
    }
}

/// Checks why one process closes its connection to another. `replica` is the id of the other one,
/// if addresses pass from id to id.
pub(crate) fn check_close(
    one: Peer,
    other: Peer,
    replica: Option<&NodeId>,
    why: &CloseReason,
) -> Checked {
    let was_old = |peer| matches!(peer, Peer::Node { was_old: true, .. });
    let is_accusation = match why {
        CloseReason::Version { .. } => !was_old(one) && !was_old(other),
        CloseReason::WrongPeer { wanted, .. } => replica.is_none_or(|id| id == wanted),
        _ => matches!(
            why,
            CloseReason::HelloMismatch { .. }
                | CloseReason::NotANode
                | CloseReason::OwnName
                | CloseReason::ClusterName { .. }
                | CloseReason::OtherStorage { .. }
                | CloseReason::FrameTooLarge { .. }
                | CloseReason::Malformed
                | CloseReason::OutOfPlace
        ),
    };
    if !is_accusation {
        return Ok(());
    }
    Err(Violation::new(
        Rule::L2,
        format!("{} closes a valid connection to {}: {why}", one.name(), other.name()),
    ))
}

/// Checks a node that gives up a connection to a member for another one with the same id, before
/// any fault or second election. `has_other` says whether it has another connection to the same
/// process.
pub(crate) fn check_replacement(node: usize, member: usize, has_other: bool) -> Checked {
    if has_other {
        return Ok(());
    }
    let what = format!(
        "{} gives the link of {} to a second process with its id",
        name(node),
        name(member)
    );
    Err(Violation::new(Rule::L3, what))
}
