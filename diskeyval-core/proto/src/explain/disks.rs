//! Findings about disks.

use alloc::vec::Vec;

use super::Finding;
use super::scene::{self, Scene};
use crate::types::{NodeId, SlowDisks, Status};

/// Reports nodes that have lost acknowledged log entries, according to any status.
pub(super) fn put_back(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    for member in &scene.members {
        let mut seen = scene.views.iter().filter_map(|view| scene::member(view, member.id));
        if seen.any(|seen| seen.has_lost_entries) {
            findings.push(Finding::PutBack { node: member.id.clone() });
        }
    }
}

/// Reports full disks.
pub(super) fn full_disks(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    for member in &scene.members {
        let says =
            |view: &Status| scene::member(view, member.id).is_some_and(|seen| seen.disk_full);
        if member.view.map_or_else(|| scene.views.iter().any(|view| says(view)), says) {
            findings.push(Finding::FullDisk { node: member.id.clone() });
        }
    }
}

/// Reports voters that answer too late, if a majority is up and needs them.
pub(super) fn slow_voters(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    // The slow disk of a node itself has the same remedy, and a more exact time.
    for view in scene.views.iter().filter(|view| view.latencies.slow.fsync.is_none()) {
        let SlowDisks { peers, election_timeout, .. } = &view.latencies.slow;
        // A full disk has a finding of its own.
        let counts = |id: &NodeId| {
            scene.up().any(|member| member.id == id)
                && scene::member(view, id).is_some_and(|seen| !seen.disk_full)
        };
        let (voters, times): (Vec<NodeId>, Vec<_>) =
            peers.iter().filter(|(id, _)| counts(id)).cloned().unzip();
        if let Some(took) = times.into_iter().max()
            && scene.share(|_| true).is_majority()
            && !scene.share(|member| !voters.contains(member.id)).is_majority()
        {
            let (node, election_timeout) = (view.node_id.clone(), *election_timeout);
            findings.push(Finding::SlowVoters { node, voters, took, election_timeout });
        }
    }
}
