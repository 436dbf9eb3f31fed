//! Observers: replicas for which the cluster has no place. The log has room for seven learners, and a service may have many more replicas.
//!
//! An observer connects to one member, as a client does. The member sends it the state and each committed entry, so the observer
//! has a whole copy in memory, and serves from that what a member serves from its own state.
//!
//! 1. A linearizable read waits until the member has confirmed a read of its own. The entries up to then have arrived before.
//! 2. Writes and leases go to the member, in a client session.
//! 3. The node stays a candidate. Once it is admitted, its requests go to the leader (`requests/observers.rs`), and its own log feeds
//!    the copy. When both states are the same, the watches move over, and the copy is dropped. So the program notices nothing.

mod copy;
mod feeds;
#[cfg(test)]
mod tests;

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::Engine;
use super::lifecycle::Phase;
use super::state::State;
use crate::client::{Uplink, Waiting};
use crate::founding::mismatch;
use crate::io::{Effect, Input, Origin, Read};
use crate::mutants::{Mutant, is};
use crate::snapshot::freeze;
use crate::transport::client_wire::CLIENT_VERSIONS;
use crate::transport::{ClientMessage, ClientQuestion, Replica};
use crate::types::entry::read_batch;
use crate::types::{
    Address, CloseReason, ClusterId, Configuration, ConnId, Deadline, Index, Membership, NodeId, Seat, Term,
    Timer,
};
use copy::Copy;
pub(super) use feeds::Feeds;

/// The dials of an observer have numbers above this one, and those of the transport below.
const FIRST_DIAL: u64 = 1 << 63;

/// The session of an observer lives for so long after its last write.
const SESSION_TTL: Duration = Duration::from_secs(60);

/// The time for a member to confirm a read, in milliseconds.
const READ_WITHIN: u64 = 2000;

#[derive(Clone, Debug, Hash)]
pub(super) struct Observer {
    pub(super) copy: Copy,
    /// `None` once the node is admitted.
    uplink: Option<Uplink>,
    /// The leader, once the present member has named it: after all entries that the member had.
    leader: Option<(Option<NodeId>, Term)>,
    /// The writes of the node that had ended as unknown when it began to observe.
    unknown_before: u64,
}

impl Engine {
    /// Returns the state that the program sees.
    #[inline]
    pub(super) fn served(&self) -> &State {
        self.observer.as_ref().map_or(&self.state, |observer| &observer.copy.state)
    }

    /// Returns the connection through which requests go, unless they go to the leader.
    #[inline]
    pub(super) fn uplink(&self) -> Option<&Uplink> {
        self.observer.as_ref()?.uplink.as_ref()
    }

    /// Returns the leader and its term as the member of an observer knows them, once the copy has caught up with that member.
    #[inline]
    pub(super) fn observed_leader(&self) -> Option<(Option<&NodeId>, Term)> {
        let (leader, term) = self.observer.as_ref()?.leader.as_ref()?;
        self.uplink()?.is_connected().then_some((leader.as_ref(), *term))
    }

    /// Returns the members as an observer knows them.
    pub(super) fn observed_members(&self) -> Option<&Membership> {
        self.uplink().and(self.served().kv.members())
    }

    /// Begins to observe if the cluster has no place for this replica, and ends that if there is only another cluster.
    pub(super) fn check_observing(&mut self) {
        self.requests.check_former_session(&self.state.kv);
        self.requests.narrow_window(!self.is_member());
        let Some(replicas) = self.transport.replicas().filter(|_| !self.is_member()) else { return };
        let own = self.transport.own_probe();
        let fits = |(address, one): &(&Address, &Replica)| {
            one.id != self.own.id && mismatch(address, one, &own).is_none()
        };
        let members_of = |cluster: ClusterId| -> Vec<Address> {
            let members =
                replicas.answered().filter(fits).filter(|(_, one)| one.said.cluster() == Some(cluster));
            members.map(|(address, _)| address.clone()).collect()
        };
        let full = replicas
            .answered()
            .filter(fits)
            .filter(|(_, one)| one.is_full() && replicas.is_fresh(one, self.now));
        let full =
            full.filter_map(|(_, one)| one.said.cluster()).find(|cluster| self.transport.is_meant(*cluster));
        let present = self.observer.as_ref().filter(|it| it.uplink.is_some()).map(|it| it.copy.cluster);
        match (present, full) {
            (Some(present), full) => {
                let addresses = members_of(present);
                if addresses.is_empty() && full.is_some() && !self.uplink().is_some_and(Uplink::is_connected)
                {
                    return self.leave_observed_cluster();
                }
                let Some(Observer { copy, uplink: Some(uplink), .. }) = self.observer.as_deref_mut() else {
                    return;
                };
                uplink.set_addresses(addresses);
                self.transport.redirect_clients(copy.state.kv.members());
            }
            (None, Some(cluster))
                if !self.has_place() && self.autopilot.handover.is_none() && !is(Mutant::NobodyObserves) =>
            {
                self.begin_observing(cluster, members_of(cluster));
            }
            (None, _) => {}
        }
    }

    /// Returns `true` if this replica is a member, or about to become one. Two replicas are never told of their removal: a learner
    /// whose seat was not bound yet, and a first voter that has only the genesis. Their logs still name them, but no leader calls.
    pub(super) fn has_place(&self) -> bool {
        let is_bound = match self.raft.configuration() {
            Configuration::Seats(_, members) => members.names(&self.own.id, self.own.incarnation),
            Configuration::ByName(_) => true,
        };
        let would_be_told = is_bound && (self.raft.is_bootstrapped() || is(Mutant::RemovedFounderWaits));
        self.is_named() && (self.is_member() || would_be_told || self.raft.has_living_leader())
    }

    fn begin_observing(&mut self, cluster: ClusterId, addresses: Vec<Address>) {
        self.requests.begin_observing();
        // The copy of an earlier time may still be ahead of the node.
        let copy = self.observer.take().map(|former| former.copy).unwrap_or_else(|| {
            let own = freeze(&self.raft, &self.state.kv).filter(|own| own.genesis.cluster == cluster);
            let mut copy = Copy::new(cluster, own, &self.settings.limits);
            copy.state.swap_readers(&mut self.state);
            let resync = self.reported.resync(copy.applied()).filter(|_| copy.applied() > Index(0));
            self.effects.extend(resync.map(Effect::Event));
            copy
        });
        let mut uplink = Uplink::new(
            addresses,
            FIRST_DIAL + self.transport.reserve_dials(),
            SESSION_TTL,
            self.transport.fork_prng(),
        );
        uplink.wake(self.now);
        let unknown_before = self.requests.metrics.writes_unknown;
        self.observer = Some(Box::new(Observer { copy, uplink: Some(uplink), leader: None, unknown_before }));
        self.decide("serves through a member, since the cluster has no place for it".into());
    }

    /// Drops the copy, whose cluster is gone. Its revisions and leases mean nothing in another one.
    pub(super) fn leave_observed_cluster(&mut self) {
        self.close_uplink(&CloseReason::Starting);
        self.requests.begin_observing();
        self.requests.leave_cluster();
        self.drop_copy();
        self.reported.resync_pending = true;
        if self.seat.admitted {
            self.requests.want_session();
        }
    }

    fn drop_copy(&mut self) {
        if let Some(mut observer) = self.observer.take() {
            observer.copy.state.swap_readers(&mut self.state);
        }
    }

    pub(super) fn close_uplink(&mut self, why: &CloseReason) {
        if let Some(mut uplink) = self.observer.as_mut().and_then(|observer| observer.uplink.take()) {
            uplink.end_session();
            uplink.close(why);
            self.effects.append(&mut uplink.effects);
            self.transport.redirect_clients(None);
        }
    }

    /// Lets requests go to the leader from now on.
    #[cold]
    pub(super) fn observer_is_admitted(&mut self) {
        let Some(Observer { copy, uplink: Some(uplink), unknown_before, .. }) = self.observer.as_deref_mut()
        else {
            return;
        };
        if self.state.kv.cluster() != Some(copy.cluster) {
            return self.leave_observed_cluster();
        }
        let has_unknown = self.requests.metrics.writes_unknown > *unknown_before;
        if self.requests.end_observing(uplink.session(), has_unknown) {
            uplink.abandon_session();
        }
        self.close_uplink(&CloseReason::Replaced);
    }

    /// Returns `true` if an input concerns a connection of the observer.
    #[cold]
    pub(super) fn concerns_observer(&mut self, input: &Input) -> bool {
        let Some(Observer { uplink: Some(uplink), .. }) = self.observer.as_deref_mut() else { return false };
        match input {
            Input::Opened { origin: Origin::Dialled(dial), .. } | Input::DialFailed { dial, .. } => {
                dial.0 >= FIRST_DIAL
            }
            Input::Received { conn, .. } | Input::Drained { conn, .. } | Input::Closed { conn, .. } => {
                uplink.owns(*conn)
            }
            _ => false,
        }
    }

    /// Takes such an input, and all messages that it completes.
    #[cold]
    pub(super) fn pass_to_observer(&mut self, input: Input) {
        let Some(Observer { copy, uplink: Some(uplink), .. }) = self.observer.as_deref_mut() else { return };
        let hello = || ClientMessage::Observe {
            versions: CLIENT_VERSIONS,
            cluster: copy.cluster,
            after: copy.applied(),
        };
        let Some(conn) = uplink.take_input(input, hello, &mut self.requests) else { return };
        while let Some(message) = self.observer.as_mut().and_then(|it| it.uplink.as_mut()?.next_message(conn))
        {
            if let Err(why) = message.and_then(|message| self.receive_as_observer(conn, message))
                && let Some(uplink) = self.observer.as_mut().and_then(|it| it.uplink.as_mut())
            {
                uplink.disconnect(conn, why, &mut self.requests);
            }
        }
    }

    fn receive_as_observer(&mut self, conn: ConnId, message: ClientMessage) -> Result<(), CloseReason> {
        let Some(Observer { copy, uplink: Some(uplink), leader, .. }) = self.observer.as_deref_mut() else {
            return Ok(());
        };
        let (is_up, listener) = (uplink.is_up(conn), self.reported.listening.then_some(&mut self.effects));
        match message {
            ClientMessage::Welcome { cluster, members, .. } if !is_up && cluster == copy.cluster => {
                (copy.incoming, *leader) = (None, None);
                uplink.connected(conn, members, &mut self.requests);
            }
            ClientMessage::Entries { first, entries } if is_up => {
                uplink.was_served();
                copy.apply(first, read_batch(&entries).map_err(|_| CloseReason::Malformed)?, listener)?;
            }
            ClientMessage::State { bytes, done } if is_up => {
                uplink.was_served();
                copy.receive(&bytes, done, listener)?;
            }
            ClientMessage::LedBy { id: named, term } if is_up => *leader = Some((named, term)),
            ClientMessage::Answer { question, applied, answer } if is_up => {
                uplink.note_answer(applied, &answer);
                self.requests.question_answered(question, answer.is_ok().then_some(Index(applied)));
            }
            other => return uplink.receive(conn, other, &mut self.requests),
        }
        Ok(())
    }

    /// An observer always waits for entries, so it soon notices a member that has vanished.
    fn waiting(&self) -> Waiting {
        match self.requests.has_writes() || self.requests.has_reads() {
            true => Waiting::ToBeServed { bytes: self.requests.oldest_write_bytes() },
            false => Waiting::ForNews,
        }
    }

    /// Sends the pending requests to the member.
    #[cold]
    pub(super) fn send_through_member(&mut self) {
        let waiting = self.waiting();
        let Some(Observer { copy, uplink: Some(uplink), .. }) = self.observer.as_deref_mut() else { return };
        uplink.keep_connected(waiting, &mut self.requests);
        uplink.send_writes(&mut self.requests);
        self.requests.refuse_late_writes();
        if let Some((question, by_lease)) = self.requests.take_question() {
            if is(Mutant::ObserverReadsLocally) {
                return self.requests.question_answered(question, Some(copy.applied()));
            }
            let read = if by_lease { Read::Lease } else { Read::Linearizable }.into();
            let what = ClientQuestion::Keys { keys: Vec::new(), read };
            uplink.send(ClientMessage::Ask { question, within: READ_WITHIN, seen: 0, what });
        }
    }

    #[cold]
    pub(super) fn wake_observer(&mut self) {
        let Some(Observer { copy, uplink, .. }) = self.observer.as_deref_mut() else { return };
        copy.state.clock.advance(self.now, self.settings.election_timeout * 4, copy.state.kv.expiries());
        uplink.iter_mut().for_each(|uplink| uplink.wake(self.now));
    }

    /// Lets the copy follow the log of the node, and drops it once it is not needed.
    #[cold]
    pub(super) fn settle_observer(&mut self) {
        let is_member = self.is_member();
        let Some(Observer { copy, uplink, .. }) = self.observer.as_deref_mut() else { return };
        match self.state.kv.cluster() {
            Some(own) if own != copy.cluster && self.raft.is_bootstrapped() => {
                return self.leave_observed_cluster();
            }
            Some(own) if own == copy.cluster => {
                copy.catch_up(
                    &self.raft,
                    &self.state.kv,
                    self.reported.listening.then_some(&mut self.effects),
                );
            }
            _ => {}
        }
        let is_level = copy.applied() == self.state.kv.applied() || is(Mutant::ObserverDropsNewerCopy);
        if is_member && uplink.is_none() && is_level {
            // The program has got the events of the copy.
            self.reported.resync_pending = false;
            return self.drop_copy();
        }
        self.state.memory.tick(self.now, &mut copy.state.kv);
        copy.state.answer_watches(self.now, &mut self.requests);
    }

    /// Passes on what the observer has to send.
    #[cold]
    pub(super) fn flush_observer(&mut self) {
        if let Some(uplink) = self.observer.as_mut().and_then(|observer| observer.uplink.as_mut()) {
            uplink.flush();
            self.effects.append(&mut uplink.effects);
        }
    }

    pub(super) fn renew_uplink(&mut self) {
        if let Some(uplink) = self.observer.as_mut().and_then(|observer| observer.uplink.as_mut()) {
            uplink.renew(&mut self.requests);
        }
    }

    #[cold]
    pub(super) fn observer_deadline(&self) -> Option<Deadline> {
        let watches = self.served().deadline().map(|at| Deadline { at, why: Timer::Request });
        watches
            .into_iter()
            .chain(self.uplink().and_then(|uplink| uplink.deadline(self.waiting(), &self.requests)))
            .min()
    }

    /// Returns why an observer cannot serve, or `None` if its member has named a leader.
    pub(super) fn observer_trouble(&self) -> Option<String> {
        let (uplink, is_running) = (self.uplink()?, matches!(self.phase, Phase::Running));
        match (uplink.node(), self.observed_leader()) {
            (Some(_), Some((Some(_), _))) if is_running => None,
            (Some(member), Some(_)) => {
                Some(format!("this replica serves through {member}, which knows no leader"))
            }
            (Some(member), None) => Some(format!("this replica receives the state from {member}")),
            (None, _) => Some(format!(
                "the cluster has no place for this replica, and no member serves it; that takes one with a leader and a version later \
                than 0.1.3: {}",
                uplink.obstacles()
            )),
        }
    }

    /// Returns the voters that a new observer has not seen running yet; `None` while it cannot know them.
    pub(super) fn unseen_voters(&self, wanted: usize) -> Option<Vec<&Seat>> {
        let members = self.observed_leader().and(self.observed_members())?;
        let replicas =
            self.transport.replicas().filter(|_| !members.is_joint() && members.seats.len() >= wanted)?;
        let is_seen = |seat: &Seat| {
            let is_it = |one: &Replica| one.id == seat.id && Some(one.said.incarnation) == seat.bound;
            replicas.answered().any(|(_, one)| is_it(one) && replicas.is_fresh(one, self.now))
                || is(Mutant::ObserverReadyBeforeRepair)
        };
        Some(members.seats.iter().filter(|seat| !is_seen(seat)).collect())
    }
}
