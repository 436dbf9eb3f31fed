//! Writes the events of a node to the log.

use diskeyval_proto::identity::Identity;
use diskeyval_proto::{CloseReason, DialError, Event, NodeId};
use tracing::{debug, error, info, warn};

use crate::log;

/// Writes events to the log of the program, without repetitions.
#[derive(Debug)]
pub struct EventLog {
    node: NodeId,
    /// The last error for each unreachable peer.
    unreachable: Vec<(NodeId, DialError)>,
    /// The peers whose link was last reported as up. A node that is refused again and again reports only the first end.
    linked: Vec<NodeId>,
}

impl EventLog {
    /// Creates the event log of a node.
    pub fn new(node: NodeId) -> EventLog {
        EventLog { node, unreachable: Vec::new(), linked: Vec::new() }
    }

    /// Logs an event, if it is of interest.
    #[deny(clippy::wildcard_enum_match_arm, reason = "each variant needs a decision")]
    pub fn note(&mut self, event: &Event) {
        let node = &self.node;
        if let Event::LinkDown { peer: Identity::Node(peer), .. } | Event::Unreachable { peer, .. } = event {
            self.linked.retain(|other| other != peer);
        }
        match event {
            Event::Change(_) => {}
            Event::Leader { leader, term } => match leader {
                Some(leader) => info!(target: log::EVENTS, %node, %leader, %term, "there is a leader"),
                None => info!(target: log::EVENTS, %node, %term, "there is no leader"),
            },
            Event::LinkUp { peer } => {
                self.unreachable.retain(|(other, _)| other != peer);
                if !self.linked.contains(peer) {
                    self.linked.push(peer.clone());
                    info!(target: log::EVENTS, %node, %peer, "a link is up");
                }
            }
            Event::LinkDown { peer, why } if is_orderly(why) => {
                info!(target: log::EVENTS, %node, %peer, %why, "a link is down")
            }
            Event::LinkDown { peer, why } => warn!(target: log::EVENTS, %node, %peer, %why, "a link is down"),
            Event::Unreachable { peer, why } => {
                let last = self.unreachable.iter_mut().find(|(other, _)| other == peer);
                match last {
                    Some((_, last)) if last == why => {
                        debug!(target: log::EVENTS, %node, %peer, %why, "a peer is still out of reach")
                    }
                    Some((_, last)) => {
                        *last = why.clone();
                        warn!(target: log::EVENTS, %node, %peer, %why, "a peer is out of reach");
                    }
                    None => {
                        self.unreachable.push((peer.clone(), why.clone()));
                        warn!(target: log::EVENTS, %node, %peer, %why, "a peer is out of reach");
                    }
                }
            }
            Event::Resync { revision } => {
                info!(target: log::EVENTS, %node, revision, "the state was replaced by a snapshot")
            }
            Event::Rotten(damage) => {
                warn!(target: log::EVENTS, %node, %damage, "a file is corrupted: it was quarantined, and is written again from memory")
            }
            Event::Damaged(damage) => {
                error!(target: log::EVENTS, %node, %damage, "this node does not vote, replicate or serve, and keeps its files")
            }
            Event::PeerDamaged { peer } => {
                self.unreachable.retain(|(other, _)| other != peer);
                warn!(target: log::EVENTS, %node, %peer, "a file of a peer is corrupted, and the peer does not take part");
            }
            Event::DiskFull { node: member, is_full } => match is_full {
                true => {
                    warn!(target: log::EVENTS, %node, %member, "the disk of a member is full: free space on it")
                }
                false => info!(target: log::EVENTS, %node, %member, "the disk of a member has room again"),
            },
            Event::BegunAnew { set_aside, under } => {
                let under = format_args!("aside-{under:016x}-");
                warn!(target: log::EVENTS, %node, files = set_aside, %under, "this node was reset: it has quarantined its corrupted files, and joins again");
            }
            Event::QuotaRaised { used, default, quota, .. } => {
                warn!(target: log::EVENTS, %node, used, default, quota, "the keys take more than the default quota, which was raised: a snapshot may not fit into memory, so give this node more memory, or delete keys");
            }
            Event::CertsRenewed => {
                info!(target: log::EVENTS, %node, "certificates were renewed, and links move over")
            }
            Event::CertsRefused { why } => {
                warn!(target: log::EVENTS, %node, why, "new certificates cannot be used, and the former ones stay in force");
            }
            Event::CertExpires { whose, days_left } if *days_left < 1 => {
                error!(target: log::EVENTS, %node, whose, days_left, "a certificate ends within a day, or has ended: renew it");
            }
            Event::CertExpires { whose, days_left } => {
                warn!(target: log::EVENTS, %node, whose, days_left, "a certificate ends soon: renew it");
            }
            Event::NotAdmitted { why } => warn!(target: log::EVENTS, %node, why, "this node does not serve"),
            // Warnings, since no operator has asked for these changes.
            Event::Decision { what, .. } => warn!(target: log::EVENTS, %node, "this node {what}"),
            Event::Obstacle { why, .. } => warn!(target: log::EVENTS, %node, "{why}"),
            Event::Admitted => info!(target: log::EVENTS, %node, "this node is admitted, and serves"),
            Event::Removed => {
                warn!(target: log::EVENTS, %node, "this node was removed from its cluster, and serves no more")
            }
            _ => {}
        }
    }
}

/// Returns `true` if a link has ended because one of its ends starts or stops. A peer that stays away is reported as out of reach.
fn is_orderly(why: &CloseReason) -> bool {
    let is_reason = |reason: &CloseReason| why == reason || *why == CloseReason::Goodbye(reason.to_string());
    [CloseReason::Starting, CloseReason::Stopping].iter().any(is_reason)
}
