//! Findings about a cluster with discovery.

use alloc::string::String;
use alloc::vec::Vec;

use super::Finding;
use super::scene::{self, Scene, serves, takes_part};
use crate::small::SmallMap;
use crate::types::{DiscoveryStatus, MemberRole, MemberStatus, NodeId, Standing, Status};

fn discovering<'s>(scene: &Scene<'s>) -> impl Iterator<Item = (&'s Status, &'s DiscoveryStatus)> {
    scene
        .views
        .iter()
        .filter(|view| takes_part(view))
        .filter_map(|view| Some((*view, view.discovery.as_ref()?)))
}

/// Reports another cluster once, however many nodes have found it.
pub(super) fn other_clusters(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    findings.extend(discovering(scene).find_map(|(view, discovery)| {
        Some(Finding::OtherCluster {
            node: view.node_id.clone(),
            why: discovery.other_cluster.clone()?,
        })
    }));
}

/// Reports the obstacles that no other finding has, each once.
pub(super) fn obstacles(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    let mut reported: Vec<&String> = Vec::new();
    for (view, discovery) in discovering(scene) {
        // The obstacle of a node that waits for a cluster is its standing, as of the last check.
        if view.cluster_id.is_none()
            && matches!(view.standing, Standing::Founding(_) | Standing::Waiting(_))
        {
            continue;
        }
        for why in &discovery.obstacles {
            let is_standing =
                matches!(&view.standing, Standing::Waiting(standing) if standing == why);
            if !is_standing
                && discovery.other_cluster.as_ref() != Some(why)
                && !reported.contains(&why)
            {
                reported.push(why);
                findings.push(Finding::DiscoveryObstacle {
                    node: view.node_id.clone(),
                    why: why.clone(),
                });
            }
        }
    }
}

/// Reports too few voters, and a majority of them in one zone or on one machine. During a change,
/// the new voters count.
pub(super) fn voters(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    let voters: Vec<&NodeId> = scene
        .members
        .iter()
        .filter(|member| member.part != MemberRole::Outgoing)
        .map(|member| member.id)
        .collect();
    let count = voters.len();
    let serving = scene.views.iter().filter(|view| serves(view));
    let wanted = serving.filter_map(|view| Some(view.discovery.as_ref()?.voters)).min();
    if let Some(wanted) = wanted.filter(|wanted| (1..*wanted).contains(&count)) {
        findings.push(Finding::TooFewVoters { voters: count, wanted });
    }
    if let Some((zone, nodes)) = place_of_majority(scene, &voters, |member| member.zone.as_ref()) {
        findings.push(Finding::MajorityInZone { zone, nodes, voters: count });
    }
    if let Some((machine, nodes)) =
        place_of_majority(scene, &voters, |member| member.machine.as_ref())
    {
        findings.push(Finding::MajorityOnMachine { machine, nodes, voters: count });
    }
}

/// Returns the place that has a majority of the voters, and these voters, if the members are in two
/// places or more.
fn place_of_majority(
    scene: &Scene<'_>,
    voters: &[&NodeId],
    place_of: fn(&MemberStatus) -> Option<&String>,
) -> Option<(String, Vec<NodeId>)> {
    let serving = || scene.views.iter().filter(|view| serves(view));
    let members = serving()
        .flat_map(|view| &view.members)
        .filter(|member| member.part != MemberRole::Stranger);
    let mut places: SmallMap<&String, Vec<NodeId>> =
        members.filter_map(|member| Some((place_of(member)?, Vec::new()))).collect();
    // A single voter cannot be spread.
    if places.len() < 2 || voters.len() < 2 {
        return None;
    }
    for voter in voters {
        if let Some(place) = serving().find_map(|view| place_of(scene::member(view, voter)?)) {
            places.entry(place).or_default().push((*voter).clone());
        }
    }
    let (place, nodes) = places.into_iter().find(|(_, nodes)| nodes.len() > voters.len() / 2)?;
    Some((place.clone(), nodes))
}
