//! Writes the events of a node to the log.
//!
//! An event is a warning only if it cannot occur in a faultless start or rollout. Other trouble
//! warns once it has lasted: see `problem_log.rs`.

use diskeyval_proto::identity::Identity;
use diskeyval_proto::internal::Decision;
use diskeyval_proto::internal::{Hosts, StatusExt};
use diskeyval_proto::{CloseReason, DialError, Event, FileName, Instant, NodeId, Status};

use super::problem_log::ProblemLog;
use crate::log::{self, debug, error, info, warn};
use crate::troubles::is_mistake;

/// So many hosts are remembered.
const MAX_HOSTS: usize = 1024;

/// Writes events to the log of the program, without repetitions.
#[derive(Debug)]
pub struct EventLog {
    node: NodeId,
    /// The last error for each unreachable peer.
    unreachable: Vec<(NodeId, DialError)>,
    /// The peers whose link was last reported as up. A node that is refused again and again reports
    /// only the first end.
    linked: Vec<NodeId>,
    /// With discovery, a new replica can get the address of a member.
    reuses_addresses: bool,
    problems: ProblemLog,
    /// Also those of replicas that have left.
    hosts: Hosts,
    /// The revision of the last forced release that was logged.
    released_at: u64,
}

impl EventLog {
    /// Creates the event log of a node.
    pub fn new(node: NodeId) -> EventLog {
        EventLog {
            node,
            unreachable: Vec::new(),
            linked: Vec::new(),
            reuses_addresses: false,
            problems: ProblemLog::default(),
            hosts: Hosts::default(),
            released_at: 0,
        }
    }

    /// Logs what a status shows: new hosts, forced releases, and problems that have begun or ended.
    pub(super) fn check(&mut self, status: &Status, now: Instant) {
        self.reuses_addresses = status.discovery.is_some();
        let (node, present) = (&self.node, Hosts::of(status).0);
        if self.hosts.0.len() > MAX_HOSTS {
            self.hosts.0.retain(|id, _| present.contains_key(id));
        }
        for (id, host) in present {
            if self.hosts.get(&id) != Some(&host) {
                info!(target: log::EVENTS, %node, "{id} runs on {host}");
                self.hosts.0.insert(id, host);
            }
        }
        for (revision, client, key) in status.activity().forced_releases.iter().rev() {
            if *revision > self.released_at {
                self.released_at = *revision;
                warn!(
                    target: log::EVENTS, %node, revision,
                    "the remote client {client} has taken a lock from its holder: {key}"
                );
            }
        }
        self.problems.check(&self.node, status, now);
    }

    /// Logs an event, if it is of interest.
    #[deny(clippy::wildcard_enum_match_arm, reason = "each variant needs a decision")]
    pub fn note(&mut self, event: &Event) {
        let (node, hosts) = (&self.node, &self.hosts);
        let host = |id: &dyn ToString| hosts.get(&id.to_string());
        if let Event::LinkDown { peer: Identity::Node(peer), .. }
        | Event::Unreachable { peer, .. } = event
        {
            self.linked.retain(|other| other != peer);
        }
        if is_orderly_change(event) {
            self.problems.note_change();
        }
        match event {
            Event::Change(_) => {}
            Event::Leader { leader, term } => match leader {
                Some(leader) => {
                    info!(
                        target: log::EVENTS, %node, %leader, %term, host = host(leader),
                        "there is a leader"
                    )
                }
                None => info!(target: log::EVENTS, %node, %term, "there is no leader"),
            },
            Event::LinkUp { peer } => {
                self.unreachable.retain(|(other, _)| other != peer);
                if !self.linked.contains(peer) {
                    self.linked.push(peer.clone());
                    info!(target: log::EVENTS, %node, %peer, host = host(peer), "a link is up");
                }
            }
            Event::LinkDown { peer, why } if is_mistake(why, self.reuses_addresses) => {
                warn!(target: log::EVENTS, %node, %peer, %why, host = host(peer), "a link is down")
            }
            Event::LinkDown { peer, why } => {
                info!(target: log::EVENTS, %node, %peer, %why, host = host(peer), "a link is down")
            }
            Event::Unreachable { peer, why } => {
                if self.unreachable.iter().any(|(other, last)| other == peer && last == why) {
                    return debug!(
                        target: log::EVENTS, %node, %peer, %why, host = host(peer),
                        "a peer is still out of reach"
                    );
                }
                self.unreachable.retain(|(other, _)| other != peer);
                self.unreachable.push((peer.clone(), why.clone()));
                if matches!(why, DialError::Tls(_) | DialError::Handshake(_)) {
                    warn!(
                        target: log::EVENTS, %node, %peer, %why, host = host(peer),
                        "a peer is out of reach"
                    );
                } else {
                    info!(
                        target: log::EVENTS, %node, %peer, %why, host = host(peer),
                        "a peer is out of reach"
                    );
                }
            }
            Event::Resync { revision } => {
                info!(target: log::EVENTS, %node, revision, "the state was replaced by a snapshot")
            }
            Event::Rotten(damage) if damage.file == FileName::Superblock => {
                warn!(
                    target: log::EVENTS, %node, %damage,
                    "a file is corrupted: it is written again from memory"
                )
            }
            Event::Rotten(damage) => {
                warn!(
                    target: log::EVENTS, %node, %damage,
                    "a file is corrupted: it was quarantined, and is written again from memory"
                )
            }
            Event::Damaged(damage) => {
                error!(
                    target: log::EVENTS, %node, %damage,
                    "this node does not vote, replicate or serve, and keeps its files"
                )
            }
            Event::PeerDamaged { peer } => {
                self.unreachable.retain(|(other, _)| other != peer);
                warn!(
                    target: log::EVENTS, %node, %peer, host = host(peer),
                    "a file of a peer is corrupted, and the peer does not take part"
                );
            }
            Event::DiskFull { node: member, is_full } => match is_full {
                true => {
                    info!(
                        target: log::EVENTS, %node, %member, host = host(member),
                        "the disk of a member is full, unless its log says that too many files are \
                         open"
                    )
                }
                false => {
                    info!(
                        target: log::EVENTS, %node, %member, host = host(member),
                        "the disk of a member has room again"
                    )
                }
            },
            Event::BegunAnew { set_aside, under } => {
                let under = format_args!("aside-{under:016x}-");
                warn!(
                    target: log::EVENTS, %node, files = set_aside, %under,
                    "this node was reset: it has quarantined its files, and joins again"
                );
            }
            Event::QuotaRaised { used, default, quota, .. } => {
                warn!(
                    target: log::EVENTS, %node, used, default, quota,
                    "the keys take more than the default quota, which was raised: a snapshot may \
                     not fit into memory, so give this node more memory, or delete keys"
                );
            }
            Event::CertsRenewed => {
                info!(target: log::EVENTS, %node, "certificates were renewed, and links move over")
            }
            Event::CertsRefused { why } => {
                warn!(
                    target: log::EVENTS, %node, why,
                    "new certificates cannot be used, and the former ones stay in force"
                );
            }
            Event::CertExpires { whose, days_left } if *days_left < 1 => {
                error!(
                    target: log::EVENTS, %node, whose, days_left,
                    "a certificate ends within a day, or has ended: renew it"
                );
            }
            Event::CertExpires { whose, days_left } => {
                warn!(
                    target: log::EVENTS, %node, whose, days_left,
                    "a certificate ends soon: renew it"
                );
            }
            Event::NotAdmitted { why } => {
                warn!(target: log::EVENTS, %node, why, "this node does not serve")
            }
            Event::Decision { what, decision, .. } if **decision == Decision::ForgetsCluster => {
                warn!(target: log::EVENTS, %node, "this node {what}")
            }
            Event::Decision { what, .. } => {
                info!(target: log::EVENTS, %node, "this node {}", hosts.add_to(what))
            }
            Event::Obstacle { why, .. } => {
                info!(target: log::EVENTS, %node, "{}", hosts.add_to(why))
            }
            Event::Admitted => {
                info!(target: log::EVENTS, %node, "this node is admitted, and serves")
            }
            Event::Removed => {
                warn!(
                    target: log::EVENTS, %node,
                    "this node was removed from its cluster, and serves no more"
                )
            }
            _ => {}
        }
    }
}

/// Returns `true` if an event shows that nodes start, stop, join or leave as intended.
fn is_orderly_change(event: &Event) -> bool {
    if let Event::LinkDown { why, .. } = event {
        let why = if let CloseReason::Goodbye(theirs) = why { theirs } else { why };
        return matches!(why, CloseReason::Starting | CloseReason::Stopping | CloseReason::Removed);
    }
    match event {
        Event::Decision { decision, .. } => !matches!(**decision, Decision::StepsDown(_)),
        _ => matches!(event, Event::LinkUp { .. }),
    }
}
