//! Writes the events of a node to the log.

use std::format_args;
use std::vec::Vec;

use tracing::{debug, error, info, warn};

use crate::io::Event;
use crate::types::{DialError, NodeId};

/// Writes events to the log of the program, without repetitions.
#[derive(Debug)]
pub struct Journal {
    node: NodeId,
    /// The last error for each unreachable peer.
    unreachable: Vec<(NodeId, DialError)>,
}

impl Journal {
    /// Creates a journal for a node.
    pub fn new(node: NodeId) -> Journal {
        Journal { node, unreachable: Vec::new() }
    }

    /// Logs an event, if it is of interest.
    pub fn note(&mut self, event: &Event) {
        let node = &self.node;
        match event {
            Event::Change(_) => {}
            Event::Leader { leader: Some(leader), term } => info!(%node, %leader, %term, "there is a leader"),
            Event::Leader { leader: None, term } => info!(%node, %term, "there is no leader"),
            Event::LinkUp { peer } => {
                self.unreachable.retain(|(other, _)| other != peer);
                info!(%node, %peer, "a link is up");
            }
            Event::LinkDown { peer, why } => warn!(%node, %peer, %why, "a link is down"),
            Event::Unreachable { peer, why } => {
                let last = self.unreachable.iter_mut().find(|(other, _)| other == peer);
                match last {
                    Some((_, last)) if last == why => {
                        debug!(%node, %peer, %why, "a peer is still out of reach")
                    }
                    Some((_, last)) => {
                        *last = why.clone();
                        warn!(%node, %peer, %why, "a peer is out of reach");
                    }
                    None => {
                        self.unreachable.push((peer.clone(), why.clone()));
                        warn!(%node, %peer, %why, "a peer is out of reach");
                    }
                }
            }
            Event::Resync { revision } => info!(%node, revision, "the state was replaced by a snapshot"),
            Event::Rotten(damage) => {
                warn!(%node, %damage, "a file is corrupted: it was quarantined, and is written again from memory")
            }
            Event::Damaged(damage) => {
                error!(%node, %damage, "this node does not vote, replicate or serve, and keeps its files")
            }
            Event::PeerDamaged { peer } => {
                self.unreachable.retain(|(other, _)| other != peer);
                warn!(%node, %peer, "a file of a peer is corrupted, and the peer does not take part");
            }
            Event::DiskFull { node: member, is_full: true } => {
                warn!(%node, %member, "the disk of a member is full: free space on it");
            }
            Event::DiskFull { node: member, is_full: false } => {
                info!(%node, %member, "the disk of a member has room again")
            }
            Event::BegunAnew { set_aside, under } => {
                let under = format_args!("aside-{under:016x}-");
                warn!(%node, files = set_aside, %under, "this node was reset: it has quarantined its corrupted files, and joins again");
            }
            Event::QuotaRaised { used, default, quota } => {
                warn!(%node, used, default, quota, "the keys take more than the default quota, which was raised: a snapshot may not fit into memory, so give this node more memory, or delete keys");
            }
            Event::CertsRenewed => info!(%node, "certificates were renewed, and links move over"),
            Event::CertsRefused { why } => {
                warn!(%node, why, "new certificates cannot be used, and the former ones stay in force");
            }
            Event::CertExpires { whose, days_left } if *days_left < 1 => {
                error!(%node, whose, days_left, "a certificate ends within a day, or has ended: renew it");
            }
            Event::CertExpires { whose, days_left } => {
                warn!(%node, whose, days_left, "a certificate ends soon: renew it");
            }
            Event::NotAdmitted { why } => warn!(%node, why, "this node does not serve"),
            Event::Admitted => info!(%node, "this node is admitted, and serves"),
            Event::Removed => warn!(%node, "this node was removed from its cluster, and serves no more"),
        }
    }
}
