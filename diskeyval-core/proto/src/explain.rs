//! Explanation of why a cluster has no leader or makes no progress, from the [`Status`] of one or
//! more nodes.
//!
//! It knows only these statuses. It can be wrong where a node is wrong, or where the statuses are
//! from different moments. It always says something, and the order of the statuses does not matter.

mod discovery;
mod disks;
mod finding;
pub(crate) mod problems;
mod quota;
mod scene;
#[cfg(test)]
pub(crate) mod tests;
mod words;

use alloc::vec::Vec;
use core::time::Duration;

use crate::small::{SmallMap, SmallSort};
use crate::types::{Index, NodeId, RaftRole, Standing, Status, Term};
pub use finding::Finding;
use scene::{Scene, Share, has_links, takes_part};

/// What the statuses show. The text form is one line: the leader or `no leader`, then every
/// problem.
#[doc(alias = "troubleshooting")]
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Explanation {
    /// The findings, the most important first.
    pub findings: Vec<Finding>,
}

/// Time without an answer after which a connected follower is reported. Far longer than a heartbeat
/// interval.
const LONG: Duration = Duration::from_secs(10);

/// Explains why a cluster has no leader or makes no progress, or says that nothing is wrong. One
/// status is enough; those of more nodes give a better answer.
///
/// If there are several statuses of the same incarnation of a node, the latest counts.
pub fn explain(statuses: &[Status]) -> Explanation {
    let (scene, mut findings) = match Scene::of(statuses) {
        Some(scene) => scene,
        None => return Explanation { findings: alloc::vec![Finding::NothingKnown] },
    };
    removed(&scene, &mut findings);
    let leader = find_leader(&scene, &mut findings);
    diverged(&scene, &mut findings);
    let whole = findings.len();
    match leader {
        Some((leader, term)) => {
            findings.push(Finding::Led { leader: leader.clone(), term });
            led(&scene, leader, term, &mut findings);
        }
        None => leaderless(&scene, &mut findings),
    }
    discovery::other_clusters(&scene, &mut findings);
    disks::put_back(&scene, &mut findings);
    disks::full_disks(&scene, &mut findings);
    disks::slow_voters(&scene, &mut findings);
    links(&scene, &mut findings);
    standings(&scene, &mut findings);
    for view in &scene.views {
        // A status has room for one trouble, which may hide that of the disk.
        let of_disk =
            view.latencies.slow.trouble().filter(|trouble| view.trouble.as_ref() != Some(trouble));
        for trouble in view.trouble.clone().into_iter().chain(of_disk) {
            findings.push(Finding::Trouble { node: view.node_id.clone(), trouble });
        }
    }
    discovery::voters(&scene, &mut findings);
    discovery::obstacles(&scene, &mut findings);
    logs(&scene, leader, &mut findings);
    let mut quota = quota::nearness(&scene);
    findings
        .extend(quota.take_if(|(percent, _)| *percent >= quota::FULL).map(|(_, finding)| finding));
    if let (Some((leader, _)), 0, 1) = (leader, whole, findings.len()) {
        let says = match scene.view(leader) {
            Some(_) => Vec::new(),
            None => scene.names(),
        };
        findings.push(Finding::Fine { says });
    }
    findings.extend(quota.map(|(_, finding)| finding));
    Explanation { findings }
}

/// Describes the machine that has a majority of the voters, if that is a problem.
pub(crate) fn describe_majority_on_machine(status: &Status) -> Option<alloc::string::String> {
    let (scene, mut findings) = Scene::of(core::slice::from_ref(status))?;
    discovery::voters(&scene, &mut findings);
    let finding =
        findings.iter().find(|finding| matches!(finding, Finding::MajorityOnMachine { .. }))?;
    Some(alloc::format!("{finding}"))
}

/// Reports removed nodes. What they know of the leader and of the members is outdated and not used.
fn removed(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    for view in scene.views.iter().filter(|view| matches!(view.standing, Standing::Removed(_))) {
        let (node, standing) = (view.node_id.clone(), view.standing.clone());
        findings.push(Finding::Standing { node, standing });
    }
}

/// Returns the leader of the latest term that has one, unless a majority is in later terms.
fn find_leader<'s>(scene: &Scene<'s>, findings: &mut Vec<Finding>) -> Option<(&'s NodeId, Term)> {
    let mut leaders: SmallMap<Term, Vec<&'s NodeId>> = SmallMap::new();
    for view in scene.views.iter().filter(|view| leads(view)) {
        leaders.entry(view.term).or_default().push(&view.node_id);
    }
    for (term, leaders) in leaders.iter().filter(|(_, leaders)| leaders.len() > 1) {
        let leaders = leaders.iter().copied().cloned().collect();
        findings.push(Finding::TwoLeaders { term: *term, leaders });
    }
    let own = leaders.into_iter().filter_map(|(term, leaders)| Some((term, *leaders.first()?)));
    // A leader without a status of its own is known from its followers.
    let told = scene.views.iter().filter(|view| takes_part(view)).filter_map(|view| {
        let leader = view.leader.as_ref().filter(|leader| scene.view(leader).is_none())?;
        Some((view.term, leader))
    });
    // If two nodes lead in one term, which is a bug, the first by id counts.
    let best =
        own.chain(told).max_by(|one, other| one.0.cmp(&other.0).then_with(|| other.1.cmp(one.1)));
    let beyond =
        |term: Term| scene.share(|member| member.view.is_some_and(|view| view.term > term));
    best.filter(|(term, _)| !beyond(*term).is_majority()).map(|(term, leader)| (leader, term))
}

fn leads(view: &Status) -> bool {
    view.role == RaftRole::Leader && takes_part(view)
}

/// Reports different states after the same entry.
fn diverged(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    let mut states: SmallMap<Index, SmallMap<u128, Vec<NodeId>>> = SmallMap::new();
    // A status from a flight recording has no hash.
    for view in scene.views.iter().filter(|view| view.cluster_id.is_some() && view.state_hash != 0)
    {
        let same = states.entry(view.last_applied).or_default().entry(view.state_hash).or_default();
        same.push(view.node_id.clone());
    }
    for (at, states) in states.into_iter().filter(|(_, states)| states.len() > 1) {
        let mut states: Vec<Vec<NodeId>> = states.into_values().collect();
        states.small_sort();
        findings.push(Finding::Diverged { at, states });
    }
}

/// Reports problems of a cluster that has a leader.
fn led(scene: &Scene<'_>, leader: &NodeId, term: Term, findings: &mut Vec<Finding>) {
    let latest = scene.views.iter().map(|view| view.term).max().unwrap_or(term);
    former(scene, Some((leader, term)), latest, findings);
    let lost =
        scene.views.iter().filter(|view| takes_part(view) && view.leader.is_none() && !leads(view));
    let nodes: Vec<NodeId> = lost.map(|view| view.node_id.clone()).collect();
    if !nodes.is_empty() {
        findings.push(Finding::Leaderless { nodes });
    }
    let view = scene.view(leader);
    if let Some(view) = view.filter(|view| !scene.reach(view).is_majority()) {
        findings.push(reach(scene, view));
    }
    let up = scene.share(|_| true);
    if scene.views.len() > 1 && !up.is_majority() {
        findings.push(no_majority(scene, &up));
    }
    stand(scene, findings);
    for member in view.iter().flat_map(|view| &view.members) {
        if let Some(span) = member.heard.filter(|span| member.linked && *span >= LONG) {
            let (leader, node) = (leader.clone(), member.node_id.clone());
            findings.push(Finding::Silent { leader, node, span });
        }
    }
}

/// Reports why there is no leader.
fn leaderless(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    let latest = scene.views.iter().map(|view| view.term).max().unwrap_or_default();
    if let [view] = &scene.views[..] {
        return alone(scene, view, findings);
    }
    findings.push(Finding::NoLeader);
    former(scene, None, latest, findings);
    let up = scene.share(|_| true);
    if !scene.members.is_empty() && !up.is_majority() {
        findings.push(no_majority(scene, &up));
    } else if !scene.members.is_empty() {
        let able: Vec<&Status> = scene.up().filter_map(|member| member.view).collect();
        let electable = able.iter().filter(|view| scene.reach(view).is_majority());
        let nodes: Vec<NodeId> = electable.map(|view| view.node_id.clone()).collect();
        if !nodes.is_empty() {
            findings.push(Finding::Electable { nodes });
        } else if let Some(most) = able.iter().map(|view| scene.reach(view).counted).max() {
            findings.push(Finding::Split { up: up.counted, members: up.members, most });
        }
    }
    stand(scene, findings);
}

/// Reports why there is no leader, from the status of a single node.
fn alone(scene: &Scene<'_>, view: &Status, findings: &mut Vec<Finding>) {
    match &view.standing {
        Standing::Member | Standing::Learner => {
            findings.push(Finding::NoLeader);
            former(scene, None, view.term, findings);
            findings.push(reach(scene, view));
            if scene.reach(view).is_majority() {
                findings.push(Finding::Electable { nodes: scene.names() });
            }
            stand(scene, findings);
        }
        // It has one link, and cannot know who is missing.
        Standing::Observer => findings.push(Finding::NoLeader),
        // Its state says which members it waits for.
        Standing::Founding(_) => {
            findings.push(Finding::NoLeader);
            stand(scene, findings);
        }
        Standing::Waiting(_) => findings.push(Finding::Leaderless { nodes: scene.names() }),
        // It does not take part, and knows nothing of the others.
        Standing::Opening
        | Standing::Damaged(_)
        | Standing::Removed(_)
        | Standing::Stopping
        | Standing::Halted(_) => {}
    }
}

/// Reports leaders of earlier terms, and their followers.
fn former(
    scene: &Scene<'_>,
    now: Option<(&NodeId, Term)>,
    latest: Term,
    findings: &mut Vec<Finding>,
) {
    for view in scene.views.iter().filter(|view| takes_part(view)) {
        let (node, term) = (view.node_id.clone(), view.term);
        if leads(view) {
            // `TwoLeaders` reports two leaders in one term.
            if now.is_none_or(|(_, latest)| term < latest) {
                findings.push(Finding::Overtaken { node, term, latest });
            }
        } else if let Some(leader) = &view.leader
            && now != Some((leader, term))
            && !scene.view(leader).is_some_and(|view| leads(view) && view.term == term)
        {
            findings.push(Finding::FollowsFormer { node, leader: leader.clone(), term });
        }
    }
}

/// Reports candidates and pre-candidates.
fn stand(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    for asks in [RaftRole::PreCandidate, RaftRole::Candidate] {
        let mut terms: SmallMap<Term, Vec<NodeId>> = SmallMap::new();
        for view in scene.views.iter().filter(|view| takes_part(view) && view.role == asks) {
            terms.entry(view.term).or_default().push(view.node_id.clone());
        }
        findings.extend(terms.into_iter().map(|(term, nodes)| Finding::Stand {
            nodes,
            role: asks,
            term,
        }));
    }
}

fn reach(scene: &Scene<'_>, view: &Status) -> Finding {
    let Share { counted: reached, members, needed, .. } = scene.reach(view);
    Finding::Reach {
        node: view.node_id.clone(),
        reached,
        members,
        needed,
        absent: scene.out_of_reach(view),
    }
}

fn no_majority(scene: &Scene<'_>, up: &Share) -> Finding {
    Finding::NoMajority {
        up: up.counted,
        members: up.members,
        needed: up.needed,
        could_return: scene.could_return(up),
    }
}

/// Reports missing connections.
fn links(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    // For these nodes, `Reach` already lists the connection errors.
    let told: Vec<NodeId> = findings
        .iter()
        .filter_map(|finding| match finding {
            Finding::Reach { node, .. } => Some(node.clone()),
            _ => None,
        })
        .collect();
    let founds_alone =
        scene.views.len() == 1 && matches!(scene.views[0].standing, Standing::Founding(_));
    if founds_alone {
        return;
    }
    let mut one_way = Vec::new();
    for member in &scene.members {
        let mut by = Vec::new();
        for view in scene.views.iter().filter(|view| has_links(view) && view.node_id != *member.id)
        {
            let Some(seen) = scene::member(view, member.id).filter(|seen| !seen.linked) else {
                continue;
            };
            let trouble = seen.trouble.clone().unwrap_or_else(|| scene::NOT_YET.into());
            let hears =
                |other: &&Status| takes_part(other) && scene::is_connected_to(other, &view.node_id);
            if member.view.filter(hears).is_some() {
                let (deaf, unheard) = (view.node_id.clone(), member.id.clone());
                one_way.push(Finding::OneWay { deaf, unheard, trouble });
            } else if !told.contains(&view.node_id) {
                by.push((view.node_id.clone(), trouble, seen.heard));
            }
        }
        if !by.is_empty() {
            findings.push(Finding::Unheard { node: member.id.clone(), by });
        }
    }
    findings.append(&mut one_way);
}

/// Reports nodes that are not running as admitted members, and members without an admitted
/// incarnation.
fn standings(scene: &Scene<'_>, findings: &mut Vec<Finding>) {
    for view in &scene.views {
        match &view.standing {
            // Reported by `removed`.
            Standing::Removed(_) => {}
            Standing::Member | Standing::Learner | Standing::Observer => {}
            Standing::Opening
            | Standing::Damaged(_)
            | Standing::Founding(_)
            | Standing::Waiting(_)
            | Standing::Stopping
            | Standing::Halted(_) => {
                let (node, standing) = (view.node_id.clone(), view.standing.clone());
                findings.push(Finding::Standing { node, standing });
            }
        }
    }
    for view in &scene.views {
        let node = view.node_id.clone();
        match scene.seat(&node) {
            None if matches!(
                view.standing,
                Standing::Learner | Standing::Observer | Standing::Removed(_)
            ) => {}
            None if scene.founded && !scene.members.is_empty() => {
                findings.push(Finding::Stranger { node })
            }
            // The corrupted file may be the one that holds the incarnation, so this counts for
            // running nodes only.
            Some(Some(seat)) if seat != view.incarnation && takes_part(view) => {
                findings.push(Finding::AnotherLife { node, incarnation: view.incarnation, seat });
            }
            Some(_) | None => {}
        }
    }
    let knows_seats = scene.founded && !scene.is_only_observed();
    for member in scene.members.iter().filter(|member| knows_seats && member.seat.is_none()) {
        if !member.view.is_some_and(|view| matches!(view.standing, Standing::Waiting(_))) {
            findings.push(Finding::EmptySeat { node: member.id.clone() });
        }
    }
}

/// Reports lagging nodes and uncommitted entries.
fn logs(scene: &Scene<'_>, leader: Option<(&NodeId, Term)>, findings: &mut Vec<Finding>) {
    let leader = leader.and_then(|(leader, _)| scene.view(leader));
    let working = || scene.views.iter().filter(|view| takes_part(view));
    let committed = working().map(|view| view.commit_index).max().unwrap_or_default();
    for member in &scene.members {
        let node = member.id.clone();
        match member.view {
            Some(view) if !takes_part(view) => {}
            Some(view) if view.last_index < committed => {
                findings.push(Finding::Lags { node, last: view.last_index, committed });
            }
            Some(view) if view.last_applied < committed => {
                findings.push(Finding::Applies { node, applied: view.last_applied, committed });
            }
            Some(_) => {}
            None => {
                let matched = leader.and_then(|leader| scene::member(leader, member.id)?.matched);
                if let Some(last) = matched.filter(|matched| *matched < committed) {
                    findings.push(Finding::Lags { node, last, committed });
                }
            }
        }
    }
    if let Some(leader) = leader.filter(|leader| leader.commit_index < leader.last_index) {
        let (node, committed, last) =
            (leader.node_id.clone(), leader.commit_index, leader.last_index);
        findings.push(Finding::Uncommitted { leader: node, committed, last });
    }
}
