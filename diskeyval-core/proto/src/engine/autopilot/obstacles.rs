//! What keeps a replica from bootstrapping, joining or mending a cluster, in words for people.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::{Autopilot, TRUST_INTERVALS};
use crate::engine::observer::Observer;
use crate::engine::parts::{Belonging, Facts, Parts};
use crate::fleet::founding::{duplicate, mismatch};
use crate::fleet::replicas::{Replicas, Target};
use crate::io::{Effect, Event};
use crate::types::{Address, DiscoveryStatus, Standing};

impl Autopilot {
    /// Adds this node's own obstacles to `obstacles`, and emits an event for each one that is new.
    pub(super) fn report_obstacles(
        &mut self,
        node: &mut Parts<'_>,
        observer: &Observer,
        mut obstacles: Vec<String>,
    ) {
        let Some(replicas) = node.transport.discovery() else { return };
        match self.standing_outside(node.facts(), observer) {
            Some(Standing::Founding(why) | Standing::Waiting(why))
                if !node.raft.is_bootstrapped() =>
            {
                obstacles.push(why)
            }
            _ => obstacles.extend(self.obstacles_of_a_member(node.facts(), replicas)),
        }
        for why in obstacles.iter().filter(|why| !self.obstacles.contains(why)) {
            node.effects.push_back(Effect::Event(Event::Obstacle { why: why.clone() }));
        }
        self.obstacles = obstacles;
    }

    /// Emits an event if the reason why this node has not stopped is new.
    pub(super) fn report_obstacle_of_handover(&mut self, node: &mut Parts<'_>) {
        let obstacle =
            node.transport.discovery().and_then(|_| self.obstacle_of_handover(node.facts()));
        if let Some(why) = obstacle.as_ref().filter(|_| obstacle != self.handover_obstacle) {
            node.effects.push_back(Effect::Event(Event::Obstacle { why: why.clone() }));
        }
        self.handover_obstacle = obstacle;
    }

    /// Returns the problems that discovery shows: its own trouble, mismatched replicas, and
    /// duplicate ids.
    fn obstacles_of_a_member(&self, node: Facts<'_>, replicas: &Replicas) -> Vec<String> {
        let own = node.transport.own_probe();
        let mut obstacles: Vec<String> = replicas.trouble.iter().cloned().collect();
        for (address, replica) in replicas.answered() {
            obstacles.extend(mismatch(address, replica, &own));
            let duplicates =
                replicas.duplicate_of(&replica.id).filter(|(first, _)| *first == address);
            obstacles
                .extend(duplicates.map(|(first, second)| duplicate(&replica.id, first, second)));
        }
        obstacles
    }

    /// Returns the standing of a node with discovery that is no member.
    pub(in crate::engine) fn standing_outside(
        &self,
        node: Facts<'_>,
        observer: &Observer,
    ) -> Option<Standing> {
        let replicas = node.transport.discovery()?;
        if let Some(original) = node.transport.original() {
            return Some(Standing::Waiting(format!(
                "two processes have the id {}, and this one is a copy of that at {original}: stop \
                 the copy, and start it with a directory of its own",
                node.own.id
            )));
        }
        if node.belonging() == Belonging::Member {
            return None;
        }
        if observer.uplink().is_some() {
            return Some(observer.trouble(node).map_or(Standing::Observer, Standing::Waiting));
        }
        let own = node.transport.own_probe();
        let why = if let Some((first, second)) = replicas.duplicate_of(&node.own.id) {
            duplicate(&node.own.id, first, second)
        } else if node.raft.leader().is_some() && node.admission.removed_by.is_none() {
            "the leader admits this node once it has caught up".into()
        } else if replicas.met.is_some() || node.raft.is_bootstrapped() {
            let mismatch =
                replicas.answered().find_map(|(address, replica)| mismatch(address, replica, &own));
            mismatch.unwrap_or_else(|| not_admitted(node, replicas))
        } else if node.raft.log().genesis().is_some() {
            return Some(Standing::Founding(NO_MAJORITY_OF_FOUNDERS.into()));
        } else if node.settings.joins {
            "this node bootstraps no cluster, and knows none yet: start the members, or list their \
             addresses under this name"
                .into()
        } else if node.admission.is_reset {
            KNEW_A_CLUSTER.into()
        } else {
            return Some(Standing::Founding(self.founding(node)?.obstacle()));
        };
        Some(Standing::Waiting(why))
    }

    /// Returns the part of the status about discovery; `None` with fixed members.
    pub(in crate::engine) fn discovery_status(
        &self,
        node: Facts<'_>,
        decisions: &VecDeque<String>,
    ) -> Option<DiscoveryStatus> {
        let replicas = node.transport.discovery()?;
        let describe = |(address, target): (&Address, &Target)| match &target.answer {
            Ok(replica) => format!("{address}: {}", replica.id),
            Err(why) => format!("{address}: {why}"),
        };
        let own = node.transport.own_probe();
        let other =
            replicas.answered().find(|(_, replica)| replica.probe.is_of_another_cluster_than(&own));
        Some(DiscoveryStatus {
            addresses: replicas.targets.iter().map(describe).collect(),
            decisions: decisions.iter().cloned().collect(),
            obstacles: self.obstacles.iter().chain(&self.handover_obstacle).cloned().collect(),
            voters: self.discovery.as_ref()?.voters,
            other_cluster: other.and_then(|(address, replica)| mismatch(address, replica, &own)),
        })
    }
}

/// Returns why a replica waits for a cluster that it has met. If that goes on, the text names a
/// replica that has data.
fn not_admitted(node: Facts<'_>, replicas: &Replicas) -> String {
    if let Some(refusal) = node.transport.version_refusal() {
        return format!(
            "there is a cluster, and its leader has not admitted this node yet ({refusal})"
        );
    }
    let has_waited = Duration::from_millis(replicas.introduction(node.now).uptime)
        >= replicas.interval() * 2 * TRUST_INTERVALS;
    match replicas.preferred().find(|(_, replica)| replica.has_data() && has_waited) {
        Some((address, replica)) => format!(
            "{NOT_ADMITTED}. If those are lost, `recover` a replica with data, such as {} at \
             {address}",
            replica.id
        ),
        None => NOT_ADMITTED.into(),
    }
}

const NOT_ADMITTED: &str = "there is a cluster, and its leader has not admitted this node yet: \
                            that takes a majority of the voters, and a leader that reaches this \
                            replica. Start as many replicas as before; `health` at a member names \
                            the missing voters";

pub(in crate::engine) const KNEW_A_CLUSTER: &str = "this directory has known a cluster, so this \
                                                    node bootstraps no other one: start the \
                                                    members. A new cluster takes new directories";

const NO_MAJORITY_OF_FOUNDERS: &str = "the cluster is being bootstrapped, which takes a majority \
                                       of its first voters: keep them running";
