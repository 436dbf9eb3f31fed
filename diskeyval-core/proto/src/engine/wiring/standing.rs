//! The status of a node, and the reason why it cannot serve requests. The *standing* is the state
//! of a node as operators see it, a *part* is the role of a member, and a *seat* is a member's id
//! together with its admitted incarnation.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use crate::bootstrap::BootstrapStatus;
use crate::engine::Engine;
use crate::engine::own::Phase;
use crate::engine::parts::Belonging;
use crate::explain::describe_majority_on_machine;
use crate::io::{Effect, Event};
use crate::small::SmallSort;
use crate::transport::PeerState;
use crate::types::status::PUT_BACK;
use crate::types::{
    Activity, Configuration, Latencies, MemberRole, MemberStatus, Membership, NodeId, RaftRole,
    Refusal, SlowDisks, Standing, Status, StorageKind,
};

/// Returns the role of a node in the configuration in force.
fn part(configuration: Configuration<'_>, id: &NodeId) -> MemberRole {
    let members = match configuration {
        Configuration::ByName(names) => {
            return if names.contains(id) { MemberRole::Voter } else { MemberRole::Stranger };
        }
        Configuration::Seats(_, members) => members,
    };
    let is_going = members.outgoing.iter().any(|seat| seat.id == *id);
    match (members.seat(id).is_some(), is_going) {
        (true, false) if members.is_joint() => MemberRole::Incoming,
        (true, _) => MemberRole::Voter,
        (false, true) => MemberRole::Outgoing,
        (false, false) if members.learner(id).is_some() => MemberRole::Learner,
        (false, false) => MemberRole::Stranger,
    }
}

/// Returns what this node knows about itself and its peers.
pub(in crate::engine) fn status(engine: &Engine) -> Status {
    let last = engine.raft.log().last();
    let reported = engine.observer.status_of_member();
    let members = status_of_members(engine, reported.as_ref());
    let (clients, observers) = engine.transport.clients.counts();
    let activity = Activity {
        handovers: engine.state.handovers.0.clone(),
        forced_releases: engine.clients.forced_releases.clone(),
        watches: engine.state.watches.len(),
        connections: [clients, observers, 0],
        volume_bytes: engine.disk.volume,
        are_secrets_settled: reported.as_ref().map_or(
            engine.rosters.are_secrets_settled(engine.now, &engine.own.description.secrets),
            |status| {
                // The member of this observer may not know its new secrets yet.
                let own = &engine.own.description.secrets;
                status.activity.are_secrets_settled
                    && (own.is_empty() || status.replicas().any(|replica| replica.secrets == *own))
            },
        ),
        ..Activity::default()
    };
    let mut observers = reported
        .as_ref()
        .map_or_else(|| engine.rosters.observers(), |status| status.observers.clone());
    observers.retain(|observer| {
        !members
            .iter()
            .any(|member| member.node_id == observer.node_id && member.part != MemberRole::Stranger)
    });
    let slow = slow_disks(engine);
    let (leader, term) = engine.leader_and_term();
    let genesis = if engine.raft.is_bootstrapped() { engine.raft.log().genesis() } else { None };
    Status {
        node_id: engine.own.id.clone(),
        incarnation: engine.own.incarnation,
        cluster_id: genesis.map(|genesis| genesis.cluster),
        standing: standing(engine),
        role: engine.raft.role(),
        term,
        leader: leader.cloned(),
        last_index: last.index,
        last_term: last.term,
        commit_index: engine.raft.commit(),
        last_applied: engine.state.kv.applied(),
        keys: engine.state.kv.keys(),
        keys_incomplete: engine.is_loading(),
        sick_members: sick_members(engine, reported),
        observers,
        activity: activity.into(),
        state_bytes: engine.state.kv.bytes(),
        model_bytes: engine.model_bytes(),
        memory: engine.state.memory.usage,
        released_index: engine
            .raft
            .log()
            .base()
            .index
            .min(engine.raft.store().durable_snapshot().index),
        log_bytes: engine.raft.log().stored_bytes(),
        log_limit: engine.settings.limits.log_bytes,
        level: engine.raft.log().level().number(),
        state_hash: engine.state.kv.hash(),
        members,
        trouble: own_trouble(engine, &slow),
        certificates: None,
        redis_certificates: alloc::vec::Vec::new(),
        client_certificates: alloc::vec::Vec::new(),
        discovery: engine.autopilot.discovery_status(engine.facts(), &engine.decisions),
        latencies: Latencies { slow, ..engine.clients.latencies.clone() }.into(),
        history_after: engine.state.watches.history.complete_after(),
        callers: engine.clients.callers(),
        revision_ages: engine.revision_ages.as_of(engine.now),
    }
}

/// Changes a status so that the `health` of a remote client is true. A client of any release
/// reports the obstacles as problems.
pub(in crate::engine) fn adapt_for_client(engine: &Engine, status: &mut Status) {
    let mut obstacles = Vec::new();
    if engine.is_handing_over() {
        // The cluster still serves this client, but tolerates one failure less.
        status.standing = as_member(engine);
        obstacles.push(alloc::format!("{} is ending", engine.own.id));
    }
    // The status that a client gets has no machines.
    obstacles.extend(describe_majority_on_machine(status));
    if let Some(discovery) = &mut status.discovery {
        discovery.obstacles.append(&mut obstacles);
    }
}

/// Describes the most urgent problem of this node.
fn own_trouble(engine: &Engine, slow_disks: &SlowDisks) -> Option<String> {
    if engine.phase.lacks_room() {
        return Some(NO_ROOM.into());
    }
    engine
        .memory_limit_trouble()
        .or_else(|| engine.memory_trouble())
        .or_else(|| engine.raft.store().volume_trouble())
        .or_else(|| slow_disks.trouble())
        .or_else(|| shortage(engine))
}

/// Returns the members that slow down or limit the cluster, each with a description. `reported` is
/// the status of an observer's member.
fn sick_members(engine: &Engine, reported: Option<Status>) -> Vec<(NodeId, String)> {
    // A client, and so an observer, gets this list as the trouble of its node.
    let reported = reported.and_then(|status| {
        let trouble =
            status.trouble.filter(|trouble| !status.latencies.slow.is_cause_of(trouble))?;
        Some((status.node_id.clone(), alloc::format!("{}: {trouble}", status.node_id)))
    });
    let facts = engine.facts();
    let leader = engine
        .slow_leaders
        .describe_for_status(facts)
        .or_else(|| engine.distances.describe_far_leader(facts));
    let state = &engine.state;
    let date = state.dates.trouble(&engine.own.id, &state.kv, state.clock.time());
    [engine.distances.describe_short_timeout(facts), leader, state.quota.trouble(), date, reported]
        .into_iter()
        .flatten()
        .collect()
}

/// Returns the members as an observer sees them: it has one link, and knows the rest from what the
/// linked member has `reported`.
fn as_observed(
    engine: &Engine,
    mut members: Vec<MemberStatus>,
    linked_member: Option<&NodeId>,
    reported: &[MemberStatus],
) -> Vec<MemberStatus> {
    members.retain(|member| member.part != MemberRole::Stranger || member.node_id == engine.own.id);
    for member in members.iter_mut().filter(|member| member.node_id != engine.own.id) {
        member.linked = linked_member == Some(&member.node_id);
        member.trouble = None;
        member.has_lost_entries = false;
        let Some(known) = reported.iter().find(|known| known.node_id == member.node_id).cloned()
        else {
            continue;
        };
        member.version = known.version;
        member.zone = known.zone.or(member.zone.take());
        member.host_name = known.host_name.or(member.host_name.take());
        member.secrets = known.secrets;
        // Without a link, the last report is out of date.
        member.lag = if linked_member.is_some() { known.lag } else { None };
        member.disk_full = linked_member.is_some() && known.disk_full;
    }
    members
}

/// Describes what else the node lacks, or the elections that follow from a shortage that it cannot
/// see.
fn shortage(engine: &Engine) -> Option<String> {
    if !engine.phase.takes_part() {
        return None;
    }
    engine
        .raft
        .cpu_starvation()
        .or_else(|| engine.snapshots.trouble())
        .or_else(|| engine.raft.election_storm())
}

/// Returns the disks, of this node and of its peers, that are too slow for the election timeout.
fn slow_disks(engine: &Engine) -> SlowDisks {
    // A process that stands still gets the results of fast disks late, too.
    if !engine.phase.takes_part()
        || engine.settings.storage == StorageKind::Memory
        || engine.raft.cpu_starvation().is_some()
    {
        return SlowDisks::default();
    }
    let leader_term = engine.raft.is_leader().then(|| engine.raft.term());
    engine.disk.times.too_slow(engine.now, engine.settings.election_timeout, leader_term)
}

/// Returns the status of this node and of each peer, ordered by id. `reported` is the status of an
/// observer's member.
fn status_of_members(engine: &Engine, reported: Option<&Status>) -> Vec<MemberStatus> {
    let last = engine.raft.log().last();
    let configuration = engine.raft.configuration();
    let seat_of = |id: &NodeId| match configuration {
        Configuration::Seats(_, members) => members.member(id),
        Configuration::ByName(_) => None,
    };
    let admitted_incarnation = |id: &NodeId| seat_of(id).and_then(|seat| seat.bound);
    let own_part = match configuration {
        // Only its contacts and the node itself are listed here, not members.
        Configuration::ByName(_) if engine.settings.joins => MemberRole::Stranger,
        configuration => part(configuration, &engine.own.id),
    };
    let lag = |id: &NodeId, part: MemberRole| {
        if part == MemberRole::Stranger {
            None
        } else {
            engine.peer_facts.lag_of(id, &engine.raft, &engine.transport)
        }
    };
    // A later leader may have accepted the node with its present log.
    let has_lost_entries = engine.transport.has_lost_entries && !engine.raft.has_living_leader();
    let own = MemberStatus {
        node_id: engine.own.id.clone(),
        part: own_part,
        address: seat_of(&engine.own.id)
            .and_then(|seat| seat.address.as_ref())
            .map_or_else(|| engine.own.description.address.clone(), ToString::to_string),
        seat: admitted_incarnation(&engine.own.id),
        linked: true,
        trouble: has_lost_entries.then(|| PUT_BACK.into()),
        has_lost_entries,
        disk_full: engine.raft.is_disk_full(&engine.own.id),
        quota_bytes: engine.state.quota.in_force(),
        matched: engine.raft.is_leader().then_some(last.index),
        heard: None,
        round_trip: None,
        version: engine.own.description.version.clone(),
        lag: lag(&engine.own.id, own_part),
        snapshot_bytes: engine.snapshots.received_bytes(),
        zone: engine.autopilot.zone_of(engine.facts(), &engine.own.id),
        machine: engine.autopilot.machine_of(engine.facts(), &engine.own.id),
        host_name: engine.autopilot.host_name_of(engine.facts(), &engine.own.id),
        secrets: engine.own.description.secrets.clone(),
    };
    let peers = engine.transport.peers().map(|peer| {
        let progress = engine.raft.progress(peer.id);
        let seat = admitted_incarnation(peer.id);
        let is_other_incarnation = match (seat, engine.raft.linked_incarnation(peer.id)) {
            (Some(bound), Some(linked)) => bound != linked,
            (_, _) => false,
        };
        let has_lost_entries = !is_other_incarnation && engine.raft.has_lost_entries(peer.id);
        let trouble = if is_other_incarnation {
            Some("it lost its data, and is not admitted yet".into())
        } else if has_lost_entries {
            Some(PUT_BACK.into())
        } else if !peer.linked {
            Some(peer.describe_trouble())
        } else {
            None
        };
        MemberStatus {
            node_id: peer.id.clone(),
            part: part(configuration, peer.id),
            address: seat_of(peer.id)
                .and_then(|seat| seat.address.as_ref())
                .or(peer.address)
                .map_or_else(String::new, ToString::to_string),
            seat,
            linked: peer.linked,
            trouble,
            has_lost_entries,
            disk_full: engine.raft.is_disk_full(peer.id),
            quota_bytes: engine.state.quota.of_peer(peer.id),
            matched: progress.map(|progress| progress.matched),
            heard: progress
                .and_then(|progress| progress.last_contact)
                .map(|at| engine.now.since(at)),
            round_trip: engine.distances.round_trip_to(peer.id),
            version: engine.peer_facts.version_of(peer.id),
            lag: lag(peer.id, part(configuration, peer.id)),
            snapshot_bytes: engine.snapshots.bytes_sent_to(peer.id),
            zone: engine.autopilot.zone_of(engine.facts(), peer.id),
            machine: engine.autopilot.machine_of(engine.facts(), peer.id),
            host_name: engine.autopilot.host_name_of(engine.facts(), peer.id),
            secrets: engine.rosters.secrets_of(peer.id),
        }
    });
    let mut members: Vec<MemberStatus> = core::iter::once(own).chain(peers).collect();
    members.small_sort_by(|left, right| left.node_id.cmp(&right.node_id));
    if let Some(uplink) = engine.observer.uplink()
        && engine.facts().belonging() < Belonging::Expected
    {
        return as_observed(
            engine,
            members,
            uplink.node(),
            reported.map_or(&[], |status| &status.members),
        );
    }
    members
}

/// Returns whether this node serves, or else what it waits for.
pub(in crate::engine) fn standing(engine: &Engine) -> Standing {
    match &engine.phase {
        Phase::Opening(_) => return Standing::Opening,
        Phase::Serving => {}
        Phase::HandingOver(_) | Phase::Stopping { .. } | Phase::Stopped => {
            return Standing::Stopping;
        }
        Phase::Halted(fault) => return Standing::Halted(fault.to_string()),
        Phase::Damaged(damage, _) => return Standing::Damaged(damage.to_string()),
    }
    if let Some(lookout) = engine.transport.lookout() {
        return Standing::Waiting(lookout.obstacle());
    }
    if is_seated_candidate(engine) {
        return as_member(engine);
    }
    if let Some(standing) = engine.autopilot.standing_outside(engine.facts(), &engine.observer) {
        return standing;
    }
    if engine.admission.removed_by.is_some() && !engine.is_member() {
        return Standing::Removed(REMOVED.into());
    }
    if engine.admission.admitted {
        return as_member(engine);
    }
    if let Configuration::Seats(_, members) = engine.raft.configuration()
        && engine.raft.is_bootstrapped()
    {
        let Some(seat) = members.member(&engine.own.id) else {
            return Standing::Waiting(NOT_A_MEMBER.into());
        };
        let text = match seat.bound {
            Some(bound) if bound == engine.own.incarnation => "its admission is not committed yet",
            Some(_) if !members.can_do_without(&engine.own.id) => TOO_FEW,
            Some(_) => OTHER_INCARNATION,
            None => "the leader admits this node once it has caught up",
        };
        return Standing::Waiting(text.into());
    }
    if engine.settings.joins {
        return Standing::Waiting(NOT_A_MEMBER.into());
    }
    if engine.admission.is_reset {
        return Standing::Waiting(RESET.into());
    }
    match engine.bootstrap_status() {
        BootstrapStatus::Allowed => {
            let (troubles, _) = troubles(engine);
            let missing = if troubles.is_empty() {
                String::new()
            } else {
                alloc::format!(" ({})", troubles.join("; "))
            };
            Standing::Founding(alloc::format!(
                "ready to bootstrap the cluster; waiting for a majority{missing}"
            ))
        }
        BootstrapStatus::Wait(why)
        | BootstrapStatus::NeedsInit(why)
        | BootstrapStatus::Disagreement(why) => Standing::Founding(why),
        BootstrapStatus::Exists(by) => Standing::Waiting(alloc::format!(
            "the cluster exists already (says {by}), and {NOT_ADMITTED}"
        )),
    }
}

/// Returns the standing of an admitted member.
fn as_member(engine: &Engine) -> Standing {
    let is_voter =
        engine.raft.configuration().is_admitted_voter(&engine.own.id, engine.own.incarnation);
    if is_voter { Standing::Member } else { Standing::Learner }
}

/// Returns `true` for a restarted voter that finds no leader. It cannot apply its admission before
/// there is one, and what it lacks is a majority. Beside a leader, the stored log does not count,
/// since the node would be healthy while it catches up.
fn is_seated_candidate(engine: &Engine) -> bool {
    matches!(engine.raft.role(), RaftRole::PreCandidate | RaftRole::Candidate)
        && engine.facts().belonging() == Belonging::Seated
        && engine.raft.is_bootstrapped()
        && engine.transport.original().is_none()
        && engine.observer.uplink().is_none()
}

/// Returns the reason why an expired request could not be served.
pub(in crate::engine) fn refusal(engine: &Engine) -> Refusal {
    match standing(engine) {
        Standing::Opening if engine.phase.lacks_room() => {
            Refusal::NotAdmitted { why: NO_ROOM.into() }
        }
        Standing::Opening => Refusal::NotAdmitted { why: "it still reads what it has kept".into() },
        Standing::Founding(why) => Refusal::NoQuorum { why },
        Standing::Waiting(why)
            if engine.observer.uplink().is_some() && engine.serves_its_state() =>
        {
            Refusal::NoQuorum { why }
        }
        Standing::Observer => Refusal::NoQuorum {
            why: engine
                .observer
                .disk_obstacle(engine.facts())
                .or(engine.observer.uplink().map(|uplink| uplink.obstacles().to_string()))
                .unwrap_or_default(),
        },
        Standing::Waiting(why) | Standing::Removed(why) => Refusal::NotAdmitted { why },
        Standing::Damaged(_)
        | Standing::Member
        | Standing::Learner
        | Standing::Stopping
        | Standing::Halted(_) => {
            let (troubles, members) = troubles(engine);
            let able = members - troubles.len();
            let mut why = describe_missing_quorum(engine.raft.leader(), able, members, &troubles);
            if !engine.raft.full_disks().is_empty() {
                why = alloc::format!("{why}; {}", describe_full_disks(&engine.raft.full_disks()));
            }
            Refusal::NoQuorum { why }
        }
    }
}

/// Returns `true` if a rolling restart can continue with the next node. See [`Engine::is_ready`].
pub(in crate::engine) fn is_ready(engine: &Engine) -> bool {
    let applied = engine.state.kv.applied();
    let is_replaying = applied < engine.raft.last_restored().min(engine.raft.commit());
    if is_replaying {
        return false;
    }
    if engine.autopilot.discovery.is_some() {
        let serves_as_observer = engine.observer.uplink().is_some() && engine.serves_its_state();
        return engine.autopilot.has_settled && (engine.is_member() || serves_as_observer);
    }
    let is_joint = engine.state.kv.members().is_some_and(Membership::is_joint);
    let is_configuration_applied = engine.raft.configuration().entry().index <= applied;
    engine.is_member() && !is_joint && is_configuration_applied
}

impl Engine {
    /// Runs the checks of a node that is not admitted.
    #[inline]
    pub(in crate::engine) fn check_admission(&mut self) {
        if !self.admission.admitted {
            self.continue_lookout();
            self.report_not_admitted();
        }
    }

    /// Reports once that a cluster with fixed members does not admit this node.
    fn report_not_admitted(&mut self) {
        if self.reported.not_admitted
            || self.autopilot.discovery.is_some()
            || !is_refused_admission(self)
        {
            return;
        }
        self.reported.not_admitted = true;
        if let Standing::Waiting(why) | Standing::Removed(why) = standing(self) {
            self.effects.push_back(Effect::Event(Event::NotAdmitted { why }));
        }
    }
}

/// Returns `true` if this node is not admitted, and cannot expect to be soon.
fn is_refused_admission(engine: &Engine) -> bool {
    match engine.raft.configuration() {
        Configuration::Seats(_, members) => {
            let bound = members.member(&engine.own.id).and_then(|seat| seat.bound);
            !members.can_do_without(&engine.own.id)
                && bound.is_some_and(|bound| bound != engine.own.incarnation)
        }
        // A leader admits the nodes that link to it. If there is a bootstrapped cluster, but no
        // leader has contacted this node for an election timeout, then none will admit it.
        Configuration::ByName(_) => {
            engine.transport.peers().any(|peer| matches!(peer.state, PeerState::InCluster(_)))
                && engine.raft.leader().is_none()
                && engine.raft.has_found_no_leader()
        }
    }
}

/// Returns the problems of the members that cannot vote or acknowledge, and the number of voters.
fn troubles(engine: &Engine) -> (Vec<String>, usize) {
    let mut members = status_of_members(engine, None);
    members.retain(|member| member.part.votes());
    let count = members.len();
    let troubles = members
        .into_iter()
        .filter_map(|member| {
            member.trouble.map(|trouble| alloc::format!("{}: {trouble}", member.node_id))
        })
        .collect();
    (troubles, count)
}

/// The status of a node that has read its files, but has no room to create a new segment.
const NO_ROOM: &str =
    "there is no room on the disk for this node to start: make some, and it goes on by itself";

/// The status of a node whose seat belongs to another incarnation.
const OTHER_INCARNATION: &str = "this node lost its data and is not admitted yet. The leader \
                                 admits it once it has caught up, the previous process with its \
                                 id is silent, and a majority of the other members responds";

/// The status of a node whose seat belongs to another incarnation, if the other members are no
/// majority.
const TOO_FEW: &str = "this node lost its data, and a cluster of one or two has no majority \
                       without it that could admit it: recover the other node (`recover`), or \
                       restore a backup";

/// The status of a node that was reset and has no log yet.
const RESET: &str = "this node was reset after a file was corrupted; it waits for the leader to \
                     send it the data and to admit it";

/// The status of a removed node.
const REMOVED: &str =
    "this node was removed from its cluster; add it again (`add ID`, at a member), or stop it";

/// The status of a node that wants to join a cluster, but is no member.
const NOT_A_MEMBER: &str = "this node is no member of the cluster; add it as a learner (`add \
                            ID=HOST:PORT`, at any member)";

/// The status of a node that has contacted a bootstrapped cluster, but has no log yet.
const NOT_ADMITTED: &str = "no leader has admitted this node yet: that takes a leader with a \
                            majority without this node, and no other process with its id";

/// Returns why there is no answer from a majority, with the problems of the members.
fn describe_missing_quorum(
    leader: Option<&NodeId>,
    able: usize,
    members: usize,
    troubles: &[String],
) -> String {
    let leader = match leader {
        Some(leader) => alloc::format!("the leader {leader} has not answered in time"),
        None => "no leader is known".into(),
    };
    let mut text =
        alloc::format!("{leader}; {able} of {members} members are within reach, this one included");
    if !troubles.is_empty() {
        text.push_str(" (");
        text.push_str(&troubles.join("; "));
        text.push(')');
    }
    text
}

/// Returns the nodes with full disks as text; empty if there are none. A node that lacks file
/// descriptors reports the same to its peers.
fn describe_full_disks(full: &[NodeId]) -> String {
    match full {
        [] => String::new(),
        [one] => {
            alloc::format!(
                "the disk of {one} is full, unless its log says that too many files are open"
            )
        }
        more => {
            let names: Vec<String> = more.iter().map(ToString::to_string).collect();
            alloc::format!(
                "the disks of {} are full, unless their logs say that too many files are open",
                names.join(", ")
            )
        }
    }
}
