//! Observers: replicas for which the cluster has no place. The log has room for seven learners, and a service may have many more replicas.
//!
//! An observer is a learner outside the configuration. It connects to one member, as a client does, stores the committed entries
//! that the member sends, and applies them like every node. No vote or commit rests on it.
//!
//! 1. In a full cluster, a replica that no leader calls asks a member for the feed. The feed ends when the replica is a member and
//!    has a leader.
//! 2. Once its log says that it is no member, its requests go through that member, in a client session. They go to the
//!    leader again when the feed ends (`requests/observers.rs`).
//! 3. A replica without a place has promised nothing. So it resets by itself if its files are damaged, or if its cluster is gone and
//!    the name leads to a recovered or restored one. Beside a newly founded cluster, it may have the last copy of the data.

mod backlog;
mod feeds;
mod subscription;
#[cfg(test)]
mod tests;

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::Engine;
use crate::client::Uplink;
use crate::io::{Input, Origin};
use crate::kv::LEAP;
use crate::mutants::{Mutant, is};
use crate::transport::Replica;
use crate::types::{
    Address, CloseReason, ClusterId, Configuration, Deadline, Index, Instant, NodeId, Seat, Status, Term,
    Timer,
};
pub(super) use feeds::Feeds;
use subscription::{Subscriber, Subscription};

/// The dials of an observer have numbers above this one, and those of the transport below.
const FIRST_DIAL: u64 = 1 << 63;

/// The session of an observer lives for so long after its last write.
const SESSION_TTL: Duration = Duration::from_secs(60);

#[derive(Clone, Debug, Hash)]
pub(super) struct Observer {
    feed: Subscription,
    /// Set while requests go through the member: how many writes of the node had ended as unknown before.
    unknown_before: Option<u64>,
    /// Since when no member serves this replica, while one of another cluster answers.
    doubts_since: Option<Instant>,
    must_reset: bool,
}

impl Engine {
    /// Returns the connection through which requests go, unless they go to the leader.
    #[inline]
    pub(super) fn uplink(&self) -> Option<&Uplink> {
        self.observer.as_ref().filter(|it| it.unknown_before.is_some()).map(|it| &it.feed.uplink)
    }

    /// Returns `true` if the program gets the state of this node: it is admitted, or an observer with a state.
    #[inline]
    pub(super) fn serves_its_state(&self) -> bool {
        self.seat.admitted || self.observer.is_some() && self.state.kv.applied() > Index(0)
    }

    /// Returns the leader and its term as the member of an observer knows them, once the log has caught up with that member.
    #[inline]
    pub(super) fn observed_leader(&self) -> Option<(Option<&NodeId>, Term)> {
        self.uplink().and(self.observer.as_ref())?.feed.leader(self.now, self.settings.election_timeout)
    }

    pub(super) fn status_of_member(&self) -> Option<Status> {
        self.observer.as_ref()?.feed.status_of_member()
    }

    fn subscription(&mut self) -> Option<(&mut Subscription, Subscriber<'_>)> {
        let node = Subscriber {
            now: self.now,
            raft: &mut self.raft,
            requests: &mut self.requests,
            applied: self.state.kv.applied(),
            is_installing: self.snapshots.is_installing(),
            backlog_limit: self.settings.limits.max_uncommitted,
        };
        Some((&mut self.observer.as_mut()?.feed, node))
    }

    /// Returns `true` if the log gives this replica no place.
    fn is_outside(&self) -> bool {
        !self.is_named() && !self.raft.may_still_be_needed()
    }

    /// Begins the feed if this replica needs one, and looks after its members.
    pub(super) fn check_observing(&mut self) {
        self.requests.check_former_session(&self.state.kv);
        self.requests.narrow_window(!self.is_member() || self.observer.is_some());
        if self.observer.is_none()
            && let Some(cluster) = self.cluster_to_observe()
        {
            self.subscribe(cluster, self.is_damaged());
        }
        if !self.is_damaged() {
            self.check_cluster();
        }
        let (Some(observer), Some(replicas)) = (&mut self.observer, self.transport.replicas()) else {
            return;
        };
        let found = self.transport.found_members().filter(|(.., its)| *its == observer.feed.cluster);
        let of_log = replicas.of_members().filter(|_| !observer.feed.is_inquiry);
        let addresses = found.map(|(address, ..)| address).chain(of_log).cloned().collect();
        observer.feed.uplink.set_addresses(addresses);
        self.transport.redirect_clients(self.uplink().and(self.state.kv.members()));
    }

    fn subscribe(&mut self, cluster: ClusterId, is_inquiry: bool) {
        let dials = FIRST_DIAL + self.transport.reserve_dials();
        let mut uplink = Uplink::new(Vec::new(), dials, SESSION_TTL, self.transport.fork_prng())
            .of_observer(self.settings.election_timeout);
        uplink.wake(self.now);
        let feed = Subscription::new(cluster, uplink, is_inquiry);
        self.observer =
            Some(Box::new(Observer { feed, unknown_before: None, doubts_since: None, must_reset: false }));
    }

    /// Turns to another cluster under the name once no member of the observed one answers, and back if one does.
    fn check_cluster(&mut self) {
        let (is_outside, transport) = (self.is_outside(), &self.transport);
        let Some(Observer { feed, doubts_since, .. }) = self.observer.as_deref_mut() else { return };
        let found = || transport.found_members().map(|(.., cluster)| cluster);
        let (own, answers) = (transport.own_probe().cluster(), found().any(|its| its == feed.cluster));
        if feed.is_inquiry {
            if let Some(own) = own.filter(|own| !answers || !is_outside || found().any(|its| its == *own)) {
                self.abandon_feed();
                self.subscribe(own, false);
            }
            return;
        }
        let other = found().find(|its| *its != feed.cluster && transport.is_meant(*its));
        let other = other.filter(|_| is_outside && !feed.uplink.is_connected());
        *doubts_since = other.and(doubts_since.or(Some(self.now)));
        match other.filter(|_| !answers && self.addresses_in_doubt().is_empty()) {
            None => {}
            Some(_) if own.is_none() => self.leave_observed_cluster(),
            Some(other) => {
                self.abandon_feed();
                self.subscribe(other, true);
            }
        }
    }

    /// Returns the full cluster of a replica that no leader calls. A member with links would hear of its removal.
    fn cluster_to_observe(&self) -> Option<ClusterId> {
        let (replicas, own) = (self.transport.replicas()?, self.transport.own_probe().cluster());
        let is_called =
            self.raft.has_living_leader() || self.is_member() && !self.transport.has_no_member_link();
        if is_called
            || self.autopilot.handover.is_some()
            || self.recovery.is_under_way()
            || is(Mutant::NobodyObserves)
        {
            return None;
        }
        let is_full = |(_, one, cluster): &(&Address, &Replica, ClusterId)| {
            one.is_full()
                && replicas.is_fresh(one, self.now)
                && own.is_none_or(|own| own == *cluster)
                && self.transport.is_meant(*cluster)
        };
        let by_probe = self.transport.found_members().find(is_full).map(|(.., cluster)| cluster);
        by_probe
            .or(own.filter(|_| replicas.keeps_places && self.is_outside()))
            .filter(|_| !(self.is_named() && is(Mutant::RemovedFounderWaits)))
    }

    /// Returns the addresses that have to answer before this replica knows whether its cluster is gone.
    pub(super) fn addresses_in_doubt(&self) -> Vec<Address> {
        let since = self.observer.as_ref().and_then(|observer| observer.doubts_since);
        since
            .zip(self.transport.replicas())
            .map_or_else(Vec::new, |(since, replicas)| replicas.unchecked_since(since).cloned().collect())
    }

    #[inline]
    pub(super) fn must_reset(&self) -> bool {
        self.observer.as_ref().is_some_and(|observer| observer.must_reset)
            && self.is_outside()
            && self.transport.replicas().is_some_and(|replicas| !replicas.is_hidden)
    }

    /// Ends the feed of a cluster that is gone. Its sessions and leases mean nothing in another one.
    pub(super) fn leave_observed_cluster(&mut self) {
        self.abandon_feed();
        self.requests.leave_cluster();
    }

    /// Ends the feed, and the writes that were sent through it.
    pub(super) fn abandon_feed(&mut self) {
        if self.uplink().is_some() {
            self.requests.set_route(None);
            self.requests.session_lost();
        }
        self.end_feed(&CloseReason::Starting);
        if self.seat.admitted {
            self.requests.want_session();
        }
    }

    pub(super) fn end_feed(&mut self, why: &CloseReason) {
        let Some(mut observer) = self.observer.take() else { return };
        let uplink = &mut observer.feed.uplink;
        uplink.end_session();
        uplink.close(why);
        self.effects.append(&mut uplink.effects);
        self.transport.redirect_clients(None);
        self.transport.set_outside(false);
    }

    /// Returns `true` if an input concerns a connection of the observer.
    #[cold]
    pub(super) fn concerns_observer(&mut self, input: &Input) -> bool {
        // Before it has a log, a replica follows any leader that admits it.
        let own = self.raft.log().genesis().filter(|_| self.raft.is_bootstrapped());
        if own
            .zip(self.observer.as_ref().filter(|it| !it.feed.is_inquiry))
            .is_some_and(|(own, observer)| own.cluster != observer.feed.cluster)
        {
            self.leave_observed_cluster();
        }
        let Some(observer) = &mut self.observer else { return false };
        match input {
            Input::Opened { origin: Origin::Dialled(dial), .. } | Input::DialFailed { dial, .. } => {
                dial.0 >= FIRST_DIAL
            }
            Input::Received { conn, .. } | Input::Drained { conn, .. } | Input::Closed { conn, .. } => {
                observer.feed.uplink.owns(*conn)
            }
            _ => false,
        }
    }

    /// Takes such an input, and all messages that it completes.
    #[cold]
    pub(super) fn pass_to_observer(&mut self, input: Input) {
        let Some(conn) = self.subscription().and_then(|(feed, mut node)| feed.take_input(input, &mut node))
        else {
            return;
        };
        while let Some(snapshot) =
            self.subscription().and_then(|(feed, mut node)| feed.receive(conn, &mut node))
        {
            self.transport.set_cluster(snapshot.genesis.cluster);
            if self.snapshots.install_fed(snapshot, &mut self.raft, &mut self.state.kv, &mut self.requests) {
                self.state_replaced();
            }
        }
    }

    /// Runs the feed, and chooses the way of the requests.
    #[cold]
    pub(super) fn follow_member(&mut self) {
        let Some((feed, mut node)) = self.subscription() else { return };
        let status = feed.advance(&mut node);
        feed.keep_connected(&mut node);
        let (is_damaged, is_called) = (self.is_damaged(), self.is_member() && self.raft.has_living_leader());
        self.transport.set_outside(self.is_outside());
        let Some(Observer { feed, unknown_before, must_reset, .. }) = self.observer.as_deref_mut() else {
            return;
        };
        match status {
            None => {}
            Some(status) if !feed.is_inquiry => self.state.quota.take_over(&status.members, &self.own.id),
            Some(status) if is_damaged => {
                *must_reset = status.members.iter().all(|one| one.node_id != self.own.id)
            }
            // Only a recovery or a restore lets the revisions leap.
            Some(status) => {
                *must_reset = status.last_applied.0 / LEAP > self.raft.log().last().index.0 / LEAP
            }
        }
        let unknown = self.requests.metrics.writes_unknown;
        if is_called {
            if unknown_before
                .is_some_and(|before| self.requests.end_observing(feed.uplink.session(), unknown > before))
            {
                feed.uplink.abandon_session();
            }
            return self.end_feed(&CloseReason::Replaced);
        }
        // A member that has restarted has not applied its admission yet.
        let has_seat = matches!(self.raft.configuration(), Configuration::Seats(_, members)
            if members.names(&self.own.id, self.own.incarnation));
        if unknown_before.is_none() && !self.seat.admitted && !has_seat && !feed.is_inquiry {
            self.requests.begin_observing(feed.uplink.route());
            *unknown_before = Some(self.requests.metrics.writes_unknown);
            self.decide("serves through a member, since the cluster has no place for it".into());
        }
        if self.uplink().is_some()
            && let Some((feed, mut node)) = self.subscription()
        {
            feed.send_requests(&mut node);
        }
    }

    /// Returns `true` if the feed has more to store or to answer.
    #[cold]
    pub(super) fn feed_can_advance(&self) -> bool {
        self.observer.as_ref().is_some_and(|observer| {
            observer.feed.can_advance(&self.raft, self.state.kv.applied(), self.snapshots.is_installing())
        })
    }

    #[cold]
    pub(super) fn wake_observer(&mut self) {
        // Without heartbeats, turns are further apart.
        self.state.clock.advance(self.now, self.settings.election_timeout * 4, self.state.kv.expiries());
        self.observer.iter_mut().for_each(|observer| observer.feed.uplink.wake(self.now));
    }

    /// Passes on what the observer has to send.
    #[cold]
    pub(super) fn flush_observer(&mut self) {
        if let Some(uplink) = self.observer.as_mut().map(|observer| &mut observer.feed.uplink) {
            uplink.flush();
            self.effects.append(&mut uplink.effects);
        }
    }

    pub(super) fn renew_uplink(&mut self) {
        self.observer.iter_mut().for_each(|observer| observer.feed.uplink.renew(&mut self.requests));
    }

    #[cold]
    pub(super) fn observer_deadline(&self) -> Option<Deadline> {
        if self.feed_can_advance() || self.must_reset() {
            return Some(Deadline { at: self.now, why: Timer::Commit });
        }
        self.observer.as_ref()?.feed.deadline(&self.requests, self.snapshots.is_installing())
    }

    /// Returns why the disk of an observer holds it up, if it does.
    pub(super) fn disk_obstacle(&self) -> Option<String> {
        let waits = self.observer.as_ref()?.feed.waits_for_disk(self.snapshots.is_installing());
        waits.then(|| match self.raft.store().is_full() || self.snapshots.lacks_room() {
            true => "the disk of this replica is full: make room, and it goes on by itself".into(),
            false => "this replica waits for its disk to store what it has received".into(),
        })
    }

    /// Returns why an observer cannot serve, or `None` if its member has named a leader.
    pub(super) fn observer_trouble(&self) -> Option<String> {
        let uplink = self.uplink()?;
        let why = match (uplink.node(), self.observed_leader()) {
            (_, Some((Some(_), _))) => return None,
            (Some(member), Some(_)) => format!("this replica serves through {member}, which knows no leader"),
            (Some(member), None) => {
                format!("this replica catches up with {member}, and waits for it to name the leader")
            }
            (None, _) => {
                format!(
                    "the cluster has no place for this replica, and no member serves it: {}",
                    uplink.obstacles()
                )
            }
        };
        self.disk_obstacle().or(Some(why))
    }

    /// Returns the voters that a new observer has not seen running yet; `None` until it has stored the log. The links of its member
    /// would not do: that to a machine that has just vanished is still up.
    pub(super) fn unseen_voters(&self, wanted: usize) -> Option<Vec<&Seat>> {
        let members =
            self.observer.as_ref().filter(|it| it.feed.is_stored(&self.raft)).and(self.state.kv.members())?;
        let replicas =
            self.transport.replicas().filter(|_| !members.is_joint() && members.seats.len() >= wanted)?;
        let is_seen = |seat: &Seat| {
            let is_it = |one: &Replica| one.id == seat.id && Some(one.said.incarnation) == seat.bound;
            // A linked member is not probed. Links remain of an admission that was never committed.
            let is_linked = seat.bound.is_some() && self.raft.linked_incarnation(&seat.id) == seat.bound;
            is_linked
                || replicas.answered().any(|(_, one)| is_it(one) && replicas.is_fresh(one, self.now))
                || is(Mutant::ObserverReadyBeforeRepair)
        };
        Some(members.seats.iter().filter(|seat| !is_seen(seat)).collect())
    }
}
