//! The one list of what an operator should look into, from the status of one node.
//!
//! `health`, `status`, the status page, the gauge `problems` and the log all show this list, and
//! add nothing to it.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::slice;

use super::scene::{self, Scene, has_links, serves};
use super::words::and;
use super::{Explanation, Finding, explain, quota};
use crate::small::SmallSort;
use crate::types::{Hosts, MemberRole, MemberStatus, NodeId, RaftRole, Standing, Status, is_leap};

/// Something that an operator should look into.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// Its kind.
    pub kind: ProblemKind,
    /// What distinguishes it from others of its kind, such as the id of a member. It stays the same
    /// while the text changes.
    pub subject: String,
    /// What is wrong, and what to do.
    pub text: String,
}

macro_rules! kinds {
    ($($(#[doc = $doc:literal])* $kind:ident = $name:literal,)*) => {
        /// The kind of a problem, the most important first.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum ProblemKind {
            $($(#[doc = $doc])* $kind,)*
        }

        impl ProblemKind {
            /// All kinds, in their order.
            pub const ALL: &[ProblemKind] = &[$(ProblemKind::$kind,)*];

            /// Returns its name in JSON, metrics and the log. Alerts depend on these names.
            pub fn name(self) -> &'static str {
                match self {
                    $(ProblemKind::$kind => $name,)*
                }
            }
        }
    };
}

kinds! {
    /// This node knows no leader, or leads without a majority.
    NoQuorum = "no_quorum",
    /// This node is starting, not admitted, removed, corrupted, stopping or halted.
    NotServing = "not_serving",
    /// A replica of another cluster answers under the name.
    TwoClusters = "two_clusters",
    /// The disk of this node is slow or hangs, or those of a majority are slow.
    SlowDisk = "slow_disk",
    /// The disk of this node or of a member is full.
    FullDisk = "full_disk",
    /// Another trouble of this machine, or a member that is a slow leader or lowers the quota.
    Machine = "machine",
    /// The keys take 95 % of the quota.
    QuotaFull = "quota_full",
    /// A member is not connected, silent or not admitted, or has lost data.
    MemberDown = "member_down",
    /// A member does not keep up.
    MemberLags = "member_lags",
    /// There are fewer voters than discovery wants.
    TooFewVoters = "too_few_voters",
    /// One of several zones has a majority of the voters.
    MajorityInZone = "majority_in_zone",
    /// One of several machines has a majority of the voters.
    MajorityOnMachine = "majority_on_machine",
    /// Another obstacle of discovery.
    Discovery = "discovery",
    /// Replicas trust several secrets, and none has changed its secrets for a minute.
    UnfinishedRotation = "unfinished_rotation",
    /// The keys take 80 % of the quota.
    QuotaNear = "quota_near",
}

impl Problem {
    fn new(kind: ProblemKind, subject: impl ToString, text: String) -> Problem {
        Problem { kind, subject: subject.to_string(), text }
    }
}

/// Returns the problems that a node knows of, the most important first. A node that does not serve
/// always has one.
pub fn problems(status: &Status) -> Vec<Problem> {
    let (mut problems, mut of_quorum) = (Vec::new(), Vec::new());
    // Members refuse a replica until the leader admits it, and their reasons advise commands that
    // discovery does not need.
    let waits = status.discovery.is_some() && matches!(status.standing, Standing::Waiting(_));
    for finding in explain(slice::from_ref(status)).findings {
        match classify(status, &finding) {
            None => {}
            Some(_)
                if waits
                    && matches!(finding, Finding::Stranger { .. } | Finding::Unheard { .. }) => {}
            Some((ProblemKind::NoQuorum, _)) => of_quorum.push(finding),
            Some((kind, subject)) => {
                problems.push(Problem::new(kind, subject, text(status, &finding)))
            }
        }
    }
    if !of_quorum.is_empty() {
        let mut text = Explanation { findings: of_quorum }.to_string();
        // A replica that waits may have been replaced, so its list of voters may be outdated.
        if !waits && let Some(remedy) = voters_to_start(status) {
            text += &format!("; {remedy}");
        }
        problems.push(Problem::new(ProblemKind::NoQuorum, "", text));
    }
    for member in status
        .members
        .iter()
        .filter(|member| member.part != MemberRole::Stranger || member.node_id == status.node_id)
    {
        problems.extend(of_learner(status, member));
        problems.extend(lag(member));
    }
    problems.extend(
        status
            .sick_members
            .iter()
            .map(|(id, text)| Problem::new(ProblemKind::Machine, id, text.clone())),
    );
    problems.extend(unfinished_rotation(status));
    problems.small_sort_by_key(|problem| problem.kind);
    if !problems.is_empty() {
        let hosts = Hosts::of(status);
        problems.iter_mut().for_each(|problem| problem.text = hosts.add_to(&problem.text));
    }
    problems
}

fn unfinished_rotation(status: &Status) -> Option<Problem> {
    let replicas = status
        .replicas()
        .filter(|one| one.secrets.len() > 1 && status.activity.are_secrets_settled);
    let mut names: Vec<String> = replicas.map(|one| one.node_id.to_string()).collect();
    let trust = match names.len() {
        0 => return None,
        1 => "trusts",
        2..=20 => "trust",
        all => {
            names.splice(19.., [format!("{} more", all - 19)]);
            "trust"
        }
    };
    let text = format!(
        "a rotation of the secret is unfinished, since {} still {trust} more than one: `status` \
         shows the secrets of each replica",
        and(&names)
    );
    Some(Problem::new(ProblemKind::UnfinishedRotation, "", text))
}

/// Returns the kind and the subject of a finding that is a problem.
fn classify<'f>(status: &Status, finding: &'f Finding) -> Option<(ProblemKind, &'f str)> {
    Some(match finding {
        Finding::NothingKnown | Finding::Led { .. } | Finding::Fine { .. } => return None,
        // Under load, a log is always a little ahead of another. The leader knows which members do
        // not keep up.
        Finding::Uncommitted { .. } | Finding::Lags { .. } | Finding::Applies { .. } => {
            return None;
        }
        // These take the statuses of several nodes.
        Finding::Apart { .. }
        | Finding::SameName { .. }
        | Finding::TwoLeaders { .. }
        | Finding::Diverged { .. }
        | Finding::OneWay { .. } => return None,
        Finding::NoLeader
        | Finding::Overtaken { .. }
        | Finding::FollowsFormer { .. }
        | Finding::Leaderless { .. }
        | Finding::Reach { .. }
        | Finding::NoMajority { .. }
        | Finding::Split { .. }
        | Finding::Electable { .. }
        | Finding::Stand { .. } => (ProblemKind::NoQuorum, ""),
        Finding::Standing { .. } | Finding::AnotherLife { .. } | Finding::Stranger { .. } => {
            (ProblemKind::NotServing, "")
        }
        Finding::Unheard { node, .. }
        | Finding::Silent { node, .. }
        | Finding::PutBack { node }
        | Finding::EmptySeat { node } => (ProblemKind::MemberDown, node.as_str()),
        Finding::Trouble { node, trouble } if status.latencies.slow.is_cause_of(trouble) => {
            (ProblemKind::SlowDisk, node.as_str())
        }
        Finding::Trouble { .. } => (ProblemKind::Machine, ""),
        Finding::SlowVoters { .. } => (ProblemKind::SlowDisk, ""),
        Finding::FullDisk { node } => (ProblemKind::FullDisk, node.as_str()),
        Finding::NearQuota { used, quota, .. } if quota::percent(*used, *quota) >= quota::FULL => {
            (ProblemKind::QuotaFull, "")
        }
        Finding::NearQuota { .. } => (ProblemKind::QuotaNear, ""),
        Finding::OtherCluster { .. } => (ProblemKind::TwoClusters, ""),
        Finding::TooFewVoters { .. } => (ProblemKind::TooFewVoters, ""),
        Finding::MajorityInZone { .. } => (ProblemKind::MajorityInZone, ""),
        Finding::MajorityOnMachine { .. } => (ProblemKind::MajorityOnMachine, ""),
        Finding::DiscoveryObstacle { why, .. } => (ProblemKind::Discovery, why),
    })
}

/// Returns the text of a finding. Before the bootstrap, it also says why members are missing.
fn text(status: &Status, finding: &Finding) -> String {
    let Finding::Standing { standing: Standing::Founding(why), .. } = finding else {
        return finding.to_string();
    };
    let troubles =
        status.members.iter().filter(|member| member.part.votes()).filter_map(|member| {
            Some(format!("{}: {}", member.node_id, member.trouble.as_ref()?))
                .filter(|trouble| !why.contains(trouble))
        });
    match troubles.collect::<Vec<_>>().join("; ").as_str() {
        "" => finding.to_string(),
        troubles => format!("{finding} ({troubles})"),
    }
}

/// Returns the problem of a learner or an observer. An explanation has none, since they hold
/// nothing up.
fn of_learner(status: &Status, member: &MemberStatus) -> Option<Problem> {
    let node = &member.node_id;
    if member.part.votes() {
        None
    } else if member.disk_full {
        Some(Problem::new(
            ProblemKind::FullDisk,
            node,
            Finding::FullDisk { node: node.clone() }.to_string(),
        ))
    } else if !member.linked && status.role == RaftRole::Leader {
        let trouble = member.trouble.as_deref().unwrap_or(scene::NOT_YET);
        let text =
            format!("{} receives nothing from the learner {node} ({trouble})", status.node_id);
        Some(Problem::new(ProblemKind::MemberDown, node, text))
    } else {
        None
    }
}

fn lag(member: &MemberStatus) -> Option<Problem> {
    let (node, lag) = (&member.node_id, member.lag.filter(|lag| member.linked && *lag > 0)?);
    let entries = if lag == 1 { "entry" } else { "entries" };
    // The log of a cluster may begin at a high revision.
    let text = match is_leap(lag) {
        true => format!("{node} has not copied the data of the cluster yet"),
        false => format!("{node} lacks {lag} {entries}"),
    };
    Some(Problem::new(ProblemKind::MemberLags, node, text))
}

/// Says which voters have to start, if this node reaches no majority. Recovery loses data, so it
/// comes last.
fn voters_to_start(status: &Status) -> Option<String> {
    let (scene, _) = Scene::of(slice::from_ref(status)).filter(|_| has_links(status))?;
    let reach = scene.reach(status);
    if !scene.founded || scene.members.is_empty() || reach.is_majority() {
        return None;
    }
    let missing = reach.needed - reach.counted;
    // A voter that is connected and does not count has lost its data.
    let absent =
        scene.could_return(&reach).into_iter().filter(|id| !scene::is_connected_to(status, id));
    let with_address =
        |id: NodeId| match scene::member(status, &id).map(|member| member.address.as_str()) {
            None | Some("") => id.to_string(),
            Some(address) => format!("{id} at {address}"),
        };
    let absent: Vec<String> = absent.map(with_address).collect();
    if absent.len() < missing {
        return Some(
            "too few voters are left that could come back with their data: recover one node \
             (`recover`)"
                .into(),
        );
    }
    let first = if status.discovery.is_some() { "start as many replicas as before: " } else { "" };
    let which = match absent.len() {
        1 => "the voter".into(),
        all if all == missing => "the voters".into(),
        _ => format!("{missing} of the voters"),
    };
    let (have, their) = if missing == 1 { ("has", "its") } else { ("have", "their") };
    Some(format!(
        "{first}{which} {} {have} to start with {their} data, and be reachable. Only if that is \
         impossible, recover one node (`recover`)",
        and(&absent)
    ))
}

/// Returns how many more voters can fail before the cluster stops, or `None` if this node cannot
/// know: it is an observer, or not admitted. A voter counts if it is connected, admitted, has
/// caught up, and can store entries.
pub fn tolerated_failures(status: &Status) -> Option<usize> {
    let (scene, _) =
        Scene::of(slice::from_ref(status)).filter(|_| serves(status) && has_links(status))?;
    let slow = &status.latencies.slow;
    let works = |seen: &MemberStatus| {
        let is_slow = match seen.node_id == status.node_id {
            true => slow.fsync.is_some(),
            false => slow.peers.iter().any(|(peer, _)| *peer == seen.node_id),
        };
        let is_silent = seen.heard.is_some_and(|span| span >= super::LONG);
        !is_slow && !is_silent && !seen.disk_full && seen.lag.is_none_or(|lag| lag == 0)
    };
    let shares = scene.shares(|member| {
        status.leader.is_some()
            && scene.reaches(status, member)
            && scene::member(status, member.id).is_some_and(works)
    });
    shares.iter().map(|share| share.counted.saturating_sub(share.needed)).min()
}
