//! Statuses in a comparable form: one for each node, and the voting members that they list.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::Finding;
use crate::small::SmallSort;
use crate::types::{ClusterId, Incarnation, MemberRole, MemberStatus, NodeId, Standing, Status};

/// Text for a member that is not connected and has no known connection error.
pub(super) const NOT_YET: &str = "not reached yet";

/// The statuses of one cluster. The status that a node reports is called its *view*.
pub(super) struct Scene<'s> {
    /// One status for each node, sorted by id.
    pub(super) views: Vec<&'s Status>,
    /// Voting members, sorted by id.
    pub(super) members: Vec<Member<'s>>,
    /// `true` if any node knows that the cluster is bootstrapped. Before that, no member needs to
    /// be admitted.
    pub(super) founded: bool,
}

/// A voting member.
pub(super) struct Member<'s> {
    pub(super) id: &'s NodeId,
    /// Its role: a voter, or an incoming or outgoing voter during a change.
    pub(super) part: MemberRole,
    /// The incarnation that is admitted under its id, if any.
    pub(super) seat: Option<Incarnation>,
    /// Its own status, if that was given.
    pub(super) view: Option<&'s Status>,
    /// Admitted and running, according to its own status or, without one, to a node that is
    /// connected to it.
    pub(super) up: bool,
}

/// A count of voters, compared with their majority. While the voters change, both the old and the
/// new ones need a majority of their own, and each set has a share.
pub(super) struct Share {
    /// The number of voters in the set that are up and meet the condition.
    pub(super) counted: usize,
    /// The number of all voters in the set.
    pub(super) members: usize,
    /// The size of a majority of the set.
    pub(super) needed: usize,
    /// The role that is not counted: `Incoming` in the share of the old voters, `Outgoing` in that
    /// of the new voters.
    excluded_role: MemberRole,
}

impl Share {
    pub(super) fn is_majority(&self) -> bool {
        self.counted >= self.needed
    }
}

/// Returns what a node knows of a member.
pub(super) fn member<'s>(view: &'s Status, id: &NodeId) -> Option<&'s MemberStatus> {
    view.members.iter().find(|member| member.node_id == *id)
}

/// Returns `true` if a node is connected to another one.
pub(super) fn is_connected_to(view: &Status, id: &NodeId) -> bool {
    member(view, id).is_some_and(|member| member.linked)
}

/// Returns `true` if a node takes part in the cluster, so that its connections are meaningful.
pub(super) fn takes_part(view: &Status) -> bool {
    match view.standing {
        Standing::Founding(_)
        | Standing::Waiting(_)
        | Standing::Member
        | Standing::Learner
        | Standing::Observer => true,
        Standing::Opening
        | Standing::Damaged(_)
        | Standing::Removed(_)
        | Standing::Stopping
        | Standing::Halted(_) => false,
    }
}

/// Returns `true` if a node serves requests while there is a leader.
pub(super) fn serves(view: &Status) -> bool {
    matches!(view.standing, Standing::Member | Standing::Learner | Standing::Observer)
}

/// Returns `true` if a node connects to all members, so that a missing connection is a problem. An
/// observer connects to one.
pub(super) fn has_links(view: &Status) -> bool {
    takes_part(view) && view.standing != Standing::Observer
}

fn is_only_observed(views: &[&Status]) -> bool {
    views.iter().any(|view| takes_part(view)) && !views.iter().any(|view| has_links(view))
}

impl<'s> Scene<'s> {
    /// Sorts the statuses and reports contradictions between them. Returns `None` if there is no
    /// status.
    pub(super) fn of(statuses: &'s [Status]) -> Option<(Scene<'s>, Vec<Finding>)> {
        let mut findings = Vec::new();
        let mut all: Vec<&Status> = statuses.iter().collect();
        // The debug text comes last in the key, so that the given order never matters.
        all.small_sort_by_cached_key(|view| {
            (view.node_id.clone(), view.incarnation, progress(view), format!("{view:?}"))
        });
        let views = of_one_cluster(all, &mut findings);
        // A stopping node has closed its connections and lists only itself.
        let not_stopping = views.iter().filter(|view| view.standing != Standing::Stopping);
        let source = not_stopping.max_by_key(|view| {
            let log = (view.last_term, view.last_index, view.commit_index);
            (takes_part(view), view.cluster_id.is_some(), has_links(view), log, view.members.len())
        });
        let voters =
            source.iter().flat_map(|view| &view.members).filter(|member| member.part.votes());
        let mut members: Vec<&MemberStatus> = voters.collect();
        members.small_sort_by(|left, right| left.node_id.cmp(&right.node_id));
        members.dedup_by(|left, right| left.node_id == right.node_id);
        let views = one_per_node(views, &members, &mut findings);
        let founded = views.iter().any(|view| view.cluster_id.is_some());
        let members = members.into_iter().map(|member| Member {
            id: &member.node_id,
            part: member.part,
            seat: member.seat,
            view: find(&views, &member.node_id),
            up: false,
        });
        let mut members: Vec<Member<'s>> = members.collect();
        for member in &mut members {
            member.up = is_up(member, &views, founded);
        }
        (!views.is_empty()).then_some((Scene { views, members, founded }, findings))
    }

    pub(super) fn view(&self, id: &NodeId) -> Option<&'s Status> {
        find(&self.views, id)
    }

    /// Returns `true` if only observers report on the cluster. They do not know which members are
    /// up.
    pub(super) fn is_only_observed(&self) -> bool {
        is_only_observed(&self.views)
    }

    pub(super) fn names(&self) -> Vec<NodeId> {
        self.views.iter().map(|view| view.node_id.clone()).collect()
    }

    /// Returns the admitted incarnation of a member: `None` for a non-member, `Some(None)` if none
    /// is admitted.
    pub(super) fn seat(&self, id: &NodeId) -> Option<Option<Incarnation>> {
        self.members.iter().find(|member| member.id == id).map(|member| member.seat)
    }

    pub(super) fn up(&self) -> impl Iterator<Item = &Member<'s>> {
        self.members.iter().filter(|member| member.up)
    }

    /// Counts the voters that are up and meet the condition. During a change, returns the set that
    /// is further from its majority.
    pub(super) fn share(&self, condition: impl Fn(&Member<'s>) -> bool) -> Share {
        let [old, new] = self.shares(condition);
        let shortfall = |share: &Share| share.needed.saturating_sub(share.counted);
        if shortfall(&old) > shortfall(&new) { old } else { new }
    }

    /// Counts the voters that are up and meet the condition, among the old voters and among the new
    /// ones.
    pub(super) fn shares(&self, condition: impl Fn(&Member<'s>) -> bool) -> [Share; 2] {
        [MemberRole::Incoming, MemberRole::Outgoing].map(|excluded_role| {
            let voters = || self.members.iter().filter(move |member| member.part != excluded_role);
            let members = voters().count();
            let counted = voters().filter(|member| member.up && condition(member)).count();
            Share { counted, members, needed: members / 2 + 1, excluded_role }
        })
    }

    /// Counts the members that a node reaches, with itself.
    pub(super) fn reach(&self, view: &Status) -> Share {
        self.share(|member| self.reaches(view, member))
    }

    /// Returns `true` if a member is up, and is this node or is connected to it in both directions.
    pub(super) fn reaches(&self, view: &Status, member: &Member<'_>) -> bool {
        let is_itself = *member.id == view.node_id;
        let is_linked_both_ways = || {
            is_connected_to(view, member.id)
                && member.view.is_none_or(|other| is_connected_to(other, &view.node_id))
        };
        member.up && (is_itself || is_linked_both_ways())
    }

    /// Returns the members that a node does not reach, and why.
    pub(super) fn out_of_reach(&self, view: &Status) -> Vec<(NodeId, String)> {
        let absent = self.members.iter().filter(|member| !self.reaches(view, member));
        let others = absent.filter(|member| *member.id != view.node_id);
        others.map(|absent| (absent.id.clone(), self.why_absent(view, absent))).collect()
    }

    fn why_absent(&self, view: &Status, absent: &Member<'_>) -> String {
        let Some(seen) = member(view, absent.id) else {
            return format!("{} does not know it", view.node_id);
        };
        match &seen.trouble {
            Some(trouble) => trouble.clone(),
            None if !seen.linked => NOT_YET.into(),
            None if absent.up => format!("it receives nothing from {}", view.node_id),
            None if self.founded && absent.seat.is_none() => "it is not admitted yet".into(),
            None => "its admitted process does not run".into(),
        }
    }

    /// Returns the members that are not up, and would count for this majority again after a
    /// restart.
    pub(super) fn could_return(&self, share: &Share) -> Vec<NodeId> {
        let restartable =
            self.members.iter().filter(|member| member.part != share.excluded_role).filter(
                |member| {
                    let is_admitted = !self.founded || member.seat.is_some();
                    let has_its_data = member.view.is_none_or(|view| match view.standing {
                        Standing::Damaged(_) | Standing::Waiting(_) | Standing::Removed(_) => false,
                        Standing::Opening | Standing::Stopping | Standing::Halted(_) => true,
                        Standing::Founding(_)
                        | Standing::Member
                        | Standing::Learner
                        | Standing::Observer => member.seat == Some(view.incarnation),
                    });
                    !member.up && is_admitted && has_its_data
                },
            );
        restartable.map(|member| member.id.clone()).collect()
    }
}

fn find<'s>(views: &[&'s Status], id: &NodeId) -> Option<&'s Status> {
    views.iter().find(|view| view.node_id == *id).copied()
}

/// Returns values that only grow in an incarnation, to find the later of two statuses.
fn progress(view: &Status) -> impl Ord + use<> {
    (view.term, view.commit_index, view.last_applied, view.last_index)
}

/// Keeps the statuses of the cluster with the most nodes, and of nodes that belong to no cluster
/// yet.
fn of_one_cluster<'s>(all: Vec<&'s Status>, findings: &mut Vec<Finding>) -> Vec<&'s Status> {
    let mut clusters: Vec<(ClusterId, Vec<NodeId>)> = Vec::new();
    for view in &all {
        let Some(cluster) = view.cluster_id else { continue };
        match clusters.iter_mut().find(|(id, _)| *id == cluster) {
            Some((_, nodes)) if nodes.last() == Some(&view.node_id) => {}
            Some((_, nodes)) => nodes.push(view.node_id.clone()),
            None => clusters.push((cluster, alloc::vec![view.node_id.clone()])),
        }
    }
    clusters.small_sort_by(|(left_id, left_nodes), (right_id, right_nodes)| {
        right_nodes.len().cmp(&left_nodes.len()).then_with(|| left_id.cmp(right_id))
    });
    if clusters.len() < 2 {
        return all;
    }
    let largest = clusters.first().map(|(cluster, _)| *cluster);
    findings.push(Finding::Apart { clusters });
    all.into_iter().filter(|view| view.cluster_id.is_none() || view.cluster_id == largest).collect()
}

/// Keeps one status for each node: that of the admitted incarnation, or else the latest. `views`
/// are sorted by id and incarnation.
fn one_per_node<'s>(
    views: Vec<&'s Status>,
    members: &[&MemberStatus],
    findings: &mut Vec<Finding>,
) -> Vec<&'s Status> {
    let mut kept: Vec<&Status> = Vec::new();
    for same_id in views.chunk_by(|left, right| left.node_id == right.node_id) {
        // The last status of each incarnation is the latest.
        let latest: Vec<&Status> = same_id
            .chunk_by(|left, right| left.incarnation == right.incarnation)
            .filter_map(|statuses| statuses.last().copied())
            .collect();
        let seat =
            |view: &Status| members.iter().find(|member| member.node_id == view.node_id)?.seat;
        let admitted = latest.iter().find(|view| seat(view) == Some(view.incarnation));
        let Some(view) = admitted.or_else(|| latest.iter().max_by_key(|view| progress(view)))
        else {
            continue;
        };
        if latest.len() > 1 {
            let incarnations = latest.iter().map(|view| view.incarnation).collect();
            findings.push(Finding::SameName { node: view.node_id.clone(), incarnations });
        }
        kept.push(view);
    }
    kept
}

/// Returns `true` if the admitted process of a voter runs; see [`Member::up`].
fn is_up(voter: &Member<'_>, views: &[&Status], founded: bool) -> bool {
    if voter.view.is_none() && is_only_observed(views) {
        return true;
    }
    if founded && voter.seat.is_none() {
        return false;
    }
    match voter.view {
        Some(view) => match view.standing {
            Standing::Member | Standing::Learner | Standing::Observer => {
                !founded || voter.seat == Some(view.incarnation)
            }
            // After the bootstrap the admitted incarnation counts; before it, the node id.
            Standing::Founding(_) | Standing::Waiting(_) if founded => {
                voter.seat == Some(view.incarnation)
            }
            Standing::Founding(_) => true,
            Standing::Waiting(_)
            | Standing::Removed(_)
            | Standing::Opening
            | Standing::Damaged(_)
            | Standing::Stopping
            | Standing::Halted(_) => false,
        },
        None => views.iter().filter(|view| takes_part(view)).any(|view| {
            member(view, voter.id).is_some_and(|seen| seen.linked && seen.trouble.is_none())
        }),
    }
}
