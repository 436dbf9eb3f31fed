//! Observers: replicas for which the cluster has no free slot. A membership has at most seven
//! learners, and a service may have many more replicas.
//!
//! An observer is a learner outside the configuration. It connects to one member, as a client does.
//! That member sends it the *feed*: the committed entries, which the observer stores and applies
//! like every node. No vote or commit rests on it.
//!
//! 1. If all learner slots are taken, a replica that no leader contacts asks a member for the feed.
//!    The feed ends when the replica is a member and has a leader.
//! 2. Once its log says that it is no member, its requests go through that member, in a client
//!    session. They go to the leader again when the feed ends (`requests/observers.rs`).
//! 3. A replica that is no member has promised nothing. So it resets by itself if its files are
//!    damaged, or if its cluster is gone and the discovery name leads to a recovered or restored
//!    one. It does not reset for a new cluster, since it may have the last copy of the data.
//!
//! An observer applies an entry without waiting for its own disk. A majority has stored that entry,
//! and a further fsync would slow each write.

mod backlog;
mod feeds;
mod subscription;

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use crate::client::Uplink;
use crate::engine::parts::{Belonging, Facts, InLog, Parts};
use crate::fleet::replicas::Replica;
use crate::io::{Input, Origin};
use crate::kv::Snapshot;
use crate::mutants::{Mutant, is, mutate};
use crate::transport::{ClientMessage, SurveyMessage};
use crate::types::{
    Address, CloseReason, ClusterId, ConnId, Deadline, Decision, Instant, MAX_LEARNERS, NodeId,
    Seat, Status, Term, Timer, is_successor,
};
pub(super) use feeds::Feeds;
use subscription::{Mode, NodeParts, Subscription};

/// The ids of an observer's dials begin here. The transport uses the ids below.
const FIRST_DIAL_ID: u64 = 1 << 63;

/// How long the session of an observer lives after its last write.
const SESSION_TTL: Duration = Duration::from_secs(60);

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Observer {
    /// Set while this replica asks a member for the log, since no leader contacts it.
    active: Option<Box<Observing>>,
}

#[derive(Clone, Debug, Hash)]
struct Observing {
    /// The connection to the member, and what has arrived on it.
    feed: Subscription,
    /// Set while requests go through the member: the number of this node's writes that had ended as
    /// unknown before that began.
    unknown_writes_before: Option<u64>,
    /// Since when no member serves this replica, while a member of another cluster answers probes.
    unserved_since: Option<Instant>,
    /// Set when the status that an inquiry has fetched shows that this replica has to reset.
    must_reset: bool,
}

impl Observer {
    /// Returns the connection through which requests go, unless they go to the leader.
    #[inline]
    pub(super) fn uplink(&self) -> Option<&Uplink> {
        let observing = self.active.as_ref()?;
        if observing.unknown_writes_before.is_some() { Some(&observing.feed.uplink) } else { None }
    }

    /// Returns `true` while this replica has a feed, or asks for one.
    #[inline]
    pub(super) fn is_active(&self) -> bool {
        self.active.is_some()
    }

    /// Returns the leader and its term as the member of an observer knows them, once the log has
    /// caught up with that member.
    #[inline]
    pub(super) fn observed_leader(&self, node: Facts<'_>) -> Option<(Option<&NodeId>, Term)> {
        self.uplink()?;
        self.active.as_ref()?.feed.leader(node.now, node.settings.election_timeout)
    }

    /// Returns the last status that the observer's member has sent.
    pub(super) fn status_of_member(&self) -> Option<Status> {
        self.active.as_ref()?.feed.status_of_member()
    }

    /// Returns the active subscription, and the parts of the node that it uses.
    fn subscription<'n>(
        &mut self,
        node: &'n mut Parts<'_>,
    ) -> Option<(&mut Subscription, NodeParts<'n>)> {
        let subscriber = NodeParts {
            now: node.now,
            description: &node.own.description,
            raft: node.raft,
            requests: node.requests,
            applied: node.state.kv.applied(),
            is_installing: node.snapshots.is_installing(),
            backlog_limit: node.settings.limits.max_uncommitted,
        };
        Some((&mut self.active.as_mut()?.feed, subscriber))
    }

    /// Begins the feed if this replica needs one, and updates the addresses of the members that it
    /// may connect to.
    pub(super) fn start_observing_if_needed(&mut self, node: &mut Parts<'_>, may_begin: bool) {
        node.requests.check_former_session(&node.state.kv);
        node.requests
            .narrow_window(node.facts().belonging() != Belonging::Member || self.active.is_some());
        if self.active.is_none()
            && may_begin
            && let Some(cluster) = self.cluster_to_observe(node.facts())
        {
            let mode = if node.phase.is_damaged() { Mode::Inquiry } else { Mode::Feed };
            self.subscribe(node, cluster, mode);
        }
        if !node.phase.is_damaged() {
            self.check_cluster(node);
        }
        let Some(Observing { feed, .. }) = self.active.as_deref_mut() else { return };
        let Some(replicas) = node.transport.discovery() else { return };
        let found = node.transport.found_members().filter(|(.., cluster)| *cluster == feed.cluster);
        let mut addresses: Vec<Address> = found.map(|(address, ..)| address.clone()).collect();
        if feed.mode == Mode::Feed {
            addresses.extend(replicas.member_addresses().cloned());
        }
        feed.uplink.set_addresses(addresses);
        let redirect_to = if self.uplink().is_some() { node.state.kv.members() } else { None };
        node.transport.redirect_clients(redirect_to);
    }

    /// Begins to connect to a member of a cluster. An *inquiry* fetches only the status, to decide
    /// about a reset.
    fn subscribe(&mut self, node: &mut Parts<'_>, cluster: ClusterId, mode: Mode) {
        let first_dial = FIRST_DIAL_ID + node.transport.reserve_dials();
        let mut uplink =
            Uplink::new(Vec::new(), first_dial, SESSION_TTL, node.transport.fork_prng())
                .of_observer(node.settings.election_timeout);
        uplink.wake(node.now);
        let feed =
            Subscription::new(cluster, uplink, mode, node.transport.highest_client_version());
        self.active = Some(Box::new(Observing {
            feed,
            unknown_writes_before: None,
            unserved_since: None,
            must_reset: false,
        }));
    }

    /// Turns to another cluster under the discovery name once no member of the observed cluster
    /// answers, and turns back if one does.
    fn check_cluster(&mut self, node: &mut Parts<'_>) {
        let is_outside = node.facts().belonging() == Belonging::Outside;
        let transport = &*node.transport;
        let Some(Observing { feed, unserved_since, .. }) = self.active.as_deref_mut() else {
            return;
        };
        let found_clusters = || transport.found_members().map(|(.., cluster)| cluster);
        let answers = |cluster: ClusterId| found_clusters().any(|found| found == cluster);
        let own_cluster = transport.own_probe().cluster();
        let observed_cluster_answers = answers(feed.cluster);
        if feed.mode == Mode::Inquiry {
            if let Some(own_cluster) = own_cluster
                && (!observed_cluster_answers || !is_outside || answers(own_cluster))
            {
                self.abandon_feed(node);
                self.subscribe(node, own_cluster, Mode::Feed);
            }
            return;
        }
        if !is_outside || feed.uplink.is_connected() {
            *unserved_since = None;
            return;
        }
        let is_other = |cluster: &ClusterId| {
            *cluster != feed.cluster && transport.name_means_cluster(*cluster)
        };
        let Some(other_cluster) = found_clusters().find(is_other) else {
            *unserved_since = None;
            return;
        };
        unserved_since.get_or_insert(node.now);
        if observed_cluster_answers || !self.addresses_in_doubt(node.facts()).is_empty() {
            return;
        }
        if own_cluster.is_none() {
            self.leave_observed_cluster(node);
        } else {
            self.abandon_feed(node);
            self.subscribe(node, other_cluster, Mode::Inquiry);
        }
    }

    /// Returns the cluster to observe, if no learner slot is free and no leader contacts this
    /// replica.
    fn cluster_to_observe(&self, node: Facts<'_>) -> Option<ClusterId> {
        let replicas = node.transport.discovery()?;
        let own_cluster = node.transport.own_probe().cluster();
        let is_dismissed = node.admission.removed_by.is_some()
            && node.raft.leader().is_none_or(|leader| !node.transport.is_linked(leader));
        // A member with links would learn of its removal, unless its peers were removed with it.
        // Then probes find members that its log lacks.
        let is_log_outdated = || {
            node.transport.found_members().any(|(_, replica, cluster)| {
                own_cluster == Some(cluster)
                    && replica.is_full()
                    && replica.id != node.own.id
                    && !node.raft.configuration().has_member(&replica.id)
            })
        };
        let is_linked_member = || {
            node.belonging() == Belonging::Member
                && !node.transport.has_no_member_link()
                && !is_log_outdated()
        };
        let has_leader = node.raft.has_living_leader() && !is_dismissed;
        let is_cloned_process = || node.transport.original().is_some();
        if has_leader || is_linked_member() || is_cloned_process() {
            return None;
        }
        if is(Mutant::NobodyObserves) {
            return None;
        }
        let is_full = |(_, replica, cluster): &(&Address, &Replica, ClusterId)| {
            replica.is_full()
                && replicas.is_fresh(replica, node.now)
                && own_cluster.is_none_or(|own| own == *cluster)
                && node.transport.name_means_cluster(*cluster)
        };
        let by_probe = node.transport.found_members().find(is_full).map(|(.., cluster)| cluster);
        // A learner that has given its slot to another replica need not wait for a probe.
        let was_full =
            node.members().is_some_and(|members| members.learners.len() + 1 >= MAX_LEARNERS);
        let by_log =
            if was_full && node.belonging() == Belonging::Outside { own_cluster } else { None };
        let cluster = by_probe.or(by_log);
        if cluster.is_some()
            && node.belonging() >= Belonging::Expected
            && is(Mutant::RemovedFounderWaits)
        {
            return None;
        }
        cluster
    }

    /// Returns the addresses that have to answer before this replica knows whether its cluster is
    /// gone.
    pub(super) fn addresses_in_doubt(&self, node: Facts<'_>) -> Vec<Address> {
        let since = self.active.as_ref().and_then(|observing| observing.unserved_since);
        match (since, node.transport.discovery()) {
            (Some(since), Some(replicas)) => replicas.unchecked_since(since).cloned().collect(),
            _ => Vec::new(),
        }
    }

    /// Returns `true` if this replica has to discard its data and start with a new incarnation.
    #[inline]
    pub(super) fn must_reset(&self, node: Facts<'_>) -> bool {
        self.active.as_ref().is_some_and(|observing| observing.must_reset)
            && node.belonging() == Belonging::Outside
            && !node.phase.is_ending()
    }

    /// Ends the feed of a cluster that is gone. Its sessions and leases mean nothing in another
    /// one.
    pub(super) fn leave_observed_cluster(&mut self, node: &mut Parts<'_>) {
        self.abandon_feed(node);
        node.requests.leave_cluster();
    }

    /// Ends the feed, and gives up the session of the writes that were sent through it.
    pub(super) fn abandon_feed(&mut self, node: &mut Parts<'_>) {
        if self.uplink().is_some() {
            node.requests.set_route(None);
            node.requests.session_lost();
        }
        self.end_feed(node, &CloseReason::Starting);
        if node.admission.admitted {
            node.requests.want_session();
        }
    }

    /// Ends the session with the member, and closes the connection.
    pub(super) fn end_feed(&mut self, node: &mut Parts<'_>, why: &CloseReason) {
        let Some(mut observing) = self.active.take() else { return };
        let uplink = &mut observing.feed.uplink;
        uplink.end_session();
        uplink.close(why);
        node.effects.append(&mut uplink.effects);
        node.transport.redirect_clients(None);
        node.transport.set_outside(false);
        // Nothing would end a lowered quota that this node knows only through its member.
        node.state.quota.adopt_from_status(&[], &node.own.id);
    }

    /// Returns `true` if an input concerns a connection of the observer. First ends the feed if the
    /// log now belongs to another cluster.
    #[cold]
    pub(super) fn claims_input(&mut self, node: &mut Parts<'_>, input: &Input) -> bool {
        // Before it has a log, a replica follows any leader that admits it.
        if node.raft.is_bootstrapped()
            && let Some(genesis) = node.raft.log().genesis()
            && let Some(observing) = &self.active
            && observing.feed.mode == Mode::Feed
            && genesis.cluster != observing.feed.cluster
        {
            self.leave_observed_cluster(node);
        }
        let Some(observing) = &mut self.active else { return false };
        match input {
            Input::Opened { origin: Origin::Dialled(dial), .. }
            | Input::DialFailed { dial, .. } => dial.0 >= FIRST_DIAL_ID,
            Input::Received { conn, .. }
            | Input::Drained { conn, .. }
            | Input::Closed { conn, .. } => observing.feed.uplink.owns(*conn),
            _ => false,
        }
    }

    /// Handles an input that the observer [owns](Self::owns). Returns the connection if messages
    /// may have arrived on it.
    pub(super) fn take_input(&mut self, node: &mut Parts<'_>, input: Input) -> Option<ConnId> {
        self.subscription(node)
            .and_then(|(feed, mut subscriber)| feed.take_input(input, &mut subscriber))
    }

    /// Handles the messages that have arrived, up to a complete snapshot, which is returned.
    pub(super) fn receive(&mut self, node: &mut Parts<'_>, conn: ConnId) -> Option<Snapshot> {
        self.subscription(node)
            .and_then(|(feed, mut subscriber)| feed.receive(conn, &mut subscriber))
    }

    /// Runs the feed, and decides whether requests go through the member or to the leader.
    #[cold]
    pub(super) fn follow_member(&mut self, node: &mut Parts<'_>) {
        let Some((feed, mut subscriber)) = self.subscription(node) else { return };
        let status = feed.advance(&mut subscriber);
        feed.keep_connected(&mut subscriber);
        let is_damaged = node.phase.is_damaged();
        let is_member_with_leader =
            node.facts().belonging() == Belonging::Member && node.raft.has_living_leader();
        node.transport.set_outside(node.facts().belonging() == Belonging::Outside);
        let Some(Observing { feed, unknown_writes_before, must_reset, .. }) =
            self.active.as_deref_mut()
        else {
            return;
        };
        match status {
            None => {}
            Some(status) if feed.mode == Mode::Feed => {
                node.state.quota.adopt_from_status(&status.members, &node.own.id)
            }
            Some(status) if is_damaged => {
                *must_reset = status.members.iter().all(|member| member.node_id != node.own.id)
            }
            Some(status) => {
                let own = node.raft.log().last().index.0;
                *must_reset = is_successor(feed.cluster, status.last_applied.0, own)
            }
        }
        if is_member_with_leader {
            if let Some(before) = *unknown_writes_before {
                let has_unknown_writes = node.requests.metrics.writes_unknown > before;
                let is_session_needed =
                    node.requests.end_observing(feed.uplink.session(), has_unknown_writes);
                if is_session_needed {
                    feed.uplink.abandon_session();
                }
            }
            self.end_feed(node, &CloseReason::Replaced);
            return;
        }
        // A member that has restarted has not applied its admission yet.
        if unknown_writes_before.is_none()
            && !node.admission.admitted
            && node.facts().in_log() != InLog::Incarnation
            && feed.mode == Mode::Feed
        {
            node.requests.begin_observing(feed.uplink.route());
            *unknown_writes_before = Some(node.requests.metrics.writes_unknown);
            node.report_decision(Decision::Observes);
        }
        if self.uplink().is_some()
            && let Some((feed, mut subscriber)) = self.subscription(node)
        {
            feed.send_requests(&mut subscriber);
        }
    }

    /// Returns `true` if the feed has more to store or to answer.
    #[cold]
    pub(super) fn feed_can_advance(&self, node: Facts<'_>) -> bool {
        self.active.as_ref().is_some_and(|observing| {
            observing.feed.can_advance(
                node.raft,
                node.state.kv.applied(),
                node.snapshots.is_installing(),
            )
        })
    }

    /// Advances the clocks of the observer at the start of a turn.
    #[cold]
    pub(super) fn wake(&mut self, node: &mut Parts<'_>) {
        // Without heartbeats, turns are further apart.
        node.state.clock.advance(
            node.now,
            node.settings.election_timeout * 4,
            node.state.kv.expiries(),
        );
        if let Some(observing) = &mut self.active {
            observing.feed.uplink.wake(node.now);
        }
    }

    /// Passes on what the observer has to send.
    #[cold]
    pub(super) fn flush(&mut self, node: &mut Parts<'_>) {
        if let Some(uplink) = self.active.as_mut().map(|observing| &mut observing.feed.uplink) {
            uplink.flush();
            node.effects.append(&mut uplink.effects);
        }
    }

    /// Returns the next message of a survey that the member has sent, with its connection.
    #[inline]
    pub(super) fn next_survey_message(&mut self) -> Option<(ConnId, SurveyMessage)> {
        self.active.as_mut()?.feed.surveys.pop_front()
    }

    pub(super) fn send_survey_message(&mut self, conn: ConnId, message: SurveyMessage) {
        if let Some(observing) = &mut self.active
            && observing.feed.uplink.conn() == Some(conn)
        {
            observing.feed.uplink.send(ClientMessage::Survey(message));
        }
    }

    pub(super) fn renew_uplink(&mut self, node: &mut Parts<'_>) {
        if let Some(observing) = &mut self.active {
            observing.feed.uplink.renew(node.requests);
        }
    }

    /// Returns when the observer needs its next turn.
    #[cold]
    pub(super) fn deadline(&self, node: Facts<'_>) -> Option<Deadline> {
        if self.feed_can_advance(node) || self.must_reset(node) {
            return Some(Deadline { at: node.now, why: Timer::Commit });
        }
        self.active.as_ref()?.feed.deadline(node.requests, node.snapshots.is_installing())
    }

    /// Returns why the disk of an observer holds it up, if it does.
    pub(super) fn disk_obstacle(&self, node: Facts<'_>) -> Option<String> {
        if !self.active.as_ref()?.feed.waits_for_disk(node.snapshots.is_installing()) {
            return None;
        }
        let why = if node.raft.store().is_full() || node.snapshots.lacks_room() {
            "the disk of this replica is full, unless its log says that too many files are open: \
             make room, and it goes on by itself"
        } else {
            "this replica waits for its disk to store what it has received"
        };
        Some(why.into())
    }

    /// Returns why an observer cannot serve, or `None` if its member has named a leader.
    pub(super) fn trouble(&self, node: Facts<'_>) -> Option<String> {
        let uplink = self.uplink()?;
        let why = match (uplink.node(), self.observed_leader(node)) {
            (_, Some((Some(_), _))) => return None,
            (Some(member), Some(_)) => {
                format!("this replica serves through {member}, which knows no leader")
            }
            (Some(member), None) => {
                format!(
                    "this replica catches up with {member}, and waits for it to name the leader"
                )
            }
            (None, _) => {
                format!(
                    "the cluster has no place for this replica, and no member serves it: {}",
                    uplink.obstacles()
                )
            }
        };
        self.disk_obstacle(node).or(Some(why))
    }

    /// Returns the voters that a new observer has not seen running yet; `None` until it has stored
    /// the log, and the cluster has the `wanted` number of voters. The links of its member are no
    /// evidence: a link to a machine that has just vanished is still up.
    pub(super) fn unseen_voters<'n>(
        &self,
        node: Facts<'n>,
        wanted: usize,
    ) -> Option<Vec<&'n Seat>> {
        if !self.active.as_ref()?.feed.is_durably_caught_up(node.raft) {
            return None;
        }
        let members = node.state.kv.members()?;
        if members.is_joint() || members.seats.len() < wanted {
            return None;
        }
        let replicas = node.transport.discovery()?;
        let is_seen = |seat: &Seat| {
            let is_in_seat = |replica: &Replica| {
                replica.id == seat.id && Some(replica.probe.incarnation) == seat.bound
            };
            // A linked member is not probed. Links remain of an admission that was never committed.
            let is_linked =
                seat.bound.is_some() && node.raft.linked_incarnation(&seat.id) == seat.bound;
            is_linked
                || replicas
                    .answered()
                    .any(|(_, replica)| is_in_seat(replica) && replicas.is_fresh(replica, node.now))
        };
        let unseen: Vec<&Seat> = members.seats.iter().filter(|seat| !is_seen(seat)).collect();
        mutate!(unseen, ObserverReadyBeforeRepair => Vec::new());
        Some(unseen)
    }
}
