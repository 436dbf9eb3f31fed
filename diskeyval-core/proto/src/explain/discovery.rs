//! Findings about a cluster with discovery.

use alloc::string::String;
use alloc::vec::Vec;

use super::Finding;
use super::scene::{self, Scene, serves, takes_part};
use crate::small::SmallMap;
use crate::types::{DiscoveryStatus, NodeId, Part, Standing, Status};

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
        Some(Finding::OtherCluster { node: view.node_id.clone(), why: discovery.other_cluster.clone()? })
    }));
}

/// Reports the obstacles that no other finding has, each once.
pub(super) fn obstacles(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    let mut reported: Vec<&String> = Vec::new();
    for (view, discovery) in discovering(scene) {
        // The obstacle of a node that waits for a cluster is its standing, as of the last check.
        if view.cluster_id.is_none() && matches!(view.standing, Standing::Founding(_) | Standing::Waiting(_))
        {
            continue;
        }
        for why in &discovery.obstacles {
            let is_standing = matches!(&view.standing, Standing::Waiting(standing) if standing == why);
            if !is_standing && discovery.other_cluster.as_ref() != Some(why) && !reported.contains(&why) {
                reported.push(why);
                findings.push(Finding::DiscoveryObstacle { node: view.node_id.clone(), why: why.clone() });
            }
        }
    }
}

/// Reports too few voters, and a majority of them in one zone. During a change, the new voters count.
pub(super) fn voters(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    let serving = || scene.views.iter().filter(|view| serves(view));
    let voters = || scene.members.iter().filter(|member| member.part != Part::Going);
    let count = voters().count();
    let wanted = serving().filter_map(|view| Some(view.discovery.as_ref()?.voters)).min();
    if let Some(wanted) = wanted.filter(|wanted| (1..*wanted).contains(&count)) {
        findings.push(Finding::TooFewVoters { voters: count, wanted });
    }

    let members = serving().flat_map(|view| &view.members).filter(|member| member.part != Part::Stranger);
    let mut zones: SmallMap<&String, Vec<NodeId>> =
        members.filter_map(|member| Some((member.zone.as_ref()?, Vec::new()))).collect();
    // A single voter cannot be spread.
    if zones.len() < 2 || count < 2 {
        return;
    }
    for voter in voters() {
        if let Some(zone) = serving().find_map(|view| scene::member(view, voter.id)?.zone.as_ref()) {
            zones.entry(zone).or_default().push(voter.id.clone());
        }
    }
    if let Some((zone, nodes)) = zones.into_iter().find(|(_, nodes)| nodes.len() > count / 2) {
        findings.push(Finding::MajorityInZone { zone: zone.clone(), nodes, voters: count });
    }
}
