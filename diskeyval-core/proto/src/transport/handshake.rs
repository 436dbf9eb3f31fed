//! The handshake: whether a peer is accepted, and which of two links to the same node is kept.

use alloc::string::ToString;
use core::cmp::Ordering;

use bytes::Bytes;

use super::link::{Partner, Phase, check_hello};
use super::service::Service;
use super::wire::{self, Frame, Hello, Malformed, VERSIONS};
use super::{ClientMessage, Delivery, Dial, MAX_BACK_OFF, PeerState, Release, Transport, Trouble};
use crate::config::MAX_FRAME;
use crate::fleet::names::Authenticity;
use crate::identity::Identity;
use crate::io::{Event, Origin};
use crate::mutants::{Mutant, is, mutate};
use crate::types::{CloseReason, ConnId, Membership, NodeId};

/// How many election timeouts one of two processes with the same node id stays linked if there is
/// no leader. After that, the other one gets its turn.
const TURN: u32 = 4;

impl Transport {
    /// Checks the identity in the certificate, before any message is exchanged.
    pub(super) fn check_identity(
        &mut self,
        who: &Identity,
        origin: Origin,
    ) -> Result<NodeId, CloseReason> {
        if let Origin::Dialled(dial) = origin {
            let dialled = self.peers.iter_mut().find(|(_, peer)| peer.dial == Dial::Asked(dial));
            let Some((wanted, peer)) = dialled else { return Err(CloseReason::Replaced) };
            if !matches!(who, Identity::Node(id) if id == wanted) {
                let why = CloseReason::WrongPeer { wanted: wanted.clone(), found: who.to_string() };
                peer.dial = Dial::At(self.now + self.prng.once_to_twice(peer.back_off));
                peer.back_off = (peer.back_off * 2).min(MAX_BACK_OFF);
                peer.dials.failed();
                peer.trouble = Some(Trouble::Closed(why.clone()));
                peer.state = PeerState::Silence;
                return Err(why);
            }
        }
        match who {
            Identity::Client(_) => Err(CloseReason::NotANode),
            // With discovery, this may be a probe.
            Identity::Node(id) if *id == self.hello.node && self.replicas.is_none() => {
                Err(CloseReason::OwnName)
            }
            Identity::Node(id) => Ok(id.clone()),
        }
    }

    /// Decodes a frame and acts on it. A decoded frame is large, so those that writes need are not
    /// passed from call to call.
    pub(super) fn receive_frame(&mut self, conn: ConnId, body: &Bytes) -> Result<(), CloseReason> {
        let Some(link) = self.links.get(&conn) else { return Ok(()) };
        let partner = link.partner();
        match Frame::parse(body) {
            // A damaged node must not send any of these.
            Ok(Frame::Raft(_) | Frame::Service(..))
                if partner.is_some_and(|partner| partner.damaged) =>
            {
                return Err(CloseReason::OutOfPlace);
            }
            Ok(Frame::Raft(message)) if partner.is_some() => {
                self.delivered.push_back(Delivery::Raft(link.who.clone(), message));
            }
            Ok(Frame::Service(service, payload)) if partner.is_some() => {
                self.delivered.push_back(Delivery::Service(link.who.clone(), service, payload));
            }
            Ok(Frame::Ping) if partner.is_some() => {}
            Ok(frame) => return self.receive_control_frame(conn, frame),
            Err(Malformed) => return Err(CloseReason::Malformed),
        }
        Ok(())
    }

    /// Acts on a frame that begins or ends a link, or belongs to a probe.
    #[inline(never)]
    fn receive_control_frame(&mut self, conn: ConnId, frame: Frame) -> Result<(), CloseReason> {
        if let Frame::Hello(hello) | Frame::Welcome { hello, .. } = &frame
            && let Some(link) = self.links.get_mut(&conn)
        {
            link.release = Release::of_node(self.hello.versions.1.min(hello.versions.1));
            if link.who == hello.node && self.refuse_copy(conn, hello) {
                return Ok(());
            }
        }
        let Some(link) = self.links.get_mut(&conn) else { return Ok(()) };
        if !matches!(frame, Frame::Raft(_) | Frame::Service(..) | Frame::Ping) {
            self.idle = None;
        }
        if let Frame::Raft(message) = &frame
            && is(Mutant::HeardBeforeHello)
        {
            self.delivered.push_back(Delivery::Raft(link.who.clone(), message.clone()));
            return Ok(());
        }
        let by_provisional =
            |who: &NodeId| self.peers.get(who).is_none_or(|peer| peer.is_provisional);
        match (&link.phase, frame) {
            (Phase::AwaitHello, Frame::Probe(probe)) => {
                let from = link.who.clone();
                self.answer_probe(conn, &from, probe);
            }
            (Phase::AwaitProbe { said: None, .. }, Frame::Probe(probe)) => {
                let from = link.who.clone();
                self.take_answer(conn, &from, probe);
            }
            (
                Phase::AwaitProbe { said: Some(_), .. },
                Frame::Service(Service::Placement(placement), _),
            ) => self.take_placement(conn, placement),
            (Phase::AwaitProbe { said: Some(_), .. }, Frame::Service(Service::Init(intent), _)) => {
                self.take_intent(conn, intent)
            }
            (Phase::AwaitProbe { said: Some(_), .. }, Frame::ProbeDetails(details)) => {
                self.take_details(conn, details)
            }
            (
                Phase::AwaitHello,
                Frame::Client(ClientMessage::Observe { versions, cluster, after }),
            ) => {
                self.observer_opened(conn, versions, cluster, after)?;
            }
            (Phase::AwaitHello, Frame::Hello(_)) if link.who == self.hello.node => {
                return Err(CloseReason::OwnName);
            }
            (Phase::AwaitHello, Frame::Hello(hello)) => {
                // The welcome is sent even if the hello is refused, so that the peer can check it
                // and report the reason.
                let version = self.hello.versions.1.min(hello.versions.1);
                wire::write_welcome(&mut link.out, version, self.hello.clone());
                (link.seated_then, link.renewals_then) = (self.hello.seated, self.hello.renewals);
                let partner = self.check_peer_hello(conn, &hello)?;
                if let Some(link) = self.links.get_mut(&conn) {
                    link.phase = Phase::AwaitConfirm(partner);
                }
            }
            (Phase::AwaitWelcome, Frame::Welcome { version, hello }) => {
                let partner = self.check_peer_hello(conn, &hello)?;
                let (lowest, highest) = self.hello.versions;
                if !(lowest..=highest).contains(&version) {
                    return Err(CloseReason::Version { theirs: hello.versions });
                }
                if let Some(link) = self.links.get_mut(&conn) {
                    wire::write_confirm(&mut link.out);
                }
                self.establish(conn, partner)?;
            }
            (Phase::AwaitConfirm(partner), Frame::Confirm) => {
                let partner = partner.clone();
                self.establish(conn, partner)?;
            }
            // Both ends come to the same decision about which link is kept. The first one to decide
            // notifies the other.
            (_, Frame::Goodbye { reason: CloseReason::Replaced }) => {
                self.close_without_goodbye(conn, CloseReason::Replaced);
            }
            // Only a peer that has completed the handshake can know this.
            (
                Phase::Up(_) | Phase::AwaitConfirm(_),
                Frame::Goodbye { reason: reason @ CloseReason::Superseded },
            ) => {
                // The peer judges by the hello. This node may have been admitted again since.
                let is_current = link.seated_then == self.hello.seated;
                mutate!(is_current, HeedsOldGoodbye => true);
                if is_current {
                    let by_provisional = by_provisional(&link.who);
                    self.delivered.push_back(Delivery::Superseded { by_provisional });
                }
                self.close_without_goodbye(conn, CloseReason::Goodbye(reason.into()));
            }
            // The peer may have applied less than this node, and refer to a time before this node
            // was added, or added again.
            (Phase::Up(_) | Phase::AwaitConfirm(_), Frame::Removed { by }) => {
                let member_by = self.hello.seated.max(self.hello.named);
                if member_by.is_some_and(|member_by| by > member_by) {
                    let by_provisional = by_provisional(&link.who);
                    self.delivered.push_back(Delivery::Removed { by, by_provisional });
                }
            }
            (Phase::Up(_), Frame::Goodbye { reason: reason @ CloseReason::WentBack { .. } }) => {
                self.has_lost_entries = true;
                self.close_without_goodbye(conn, CloseReason::Goodbye(reason.into()));
            }
            (Phase::AwaitWelcome, Frame::Goodbye { reason }) => {
                if let CloseReason::Cloned { original } = &reason {
                    self.note_original(original.clone());
                }
                self.close_without_goodbye(conn, CloseReason::Goodbye(reason.into()));
            }
            (_, Frame::Goodbye { reason }) => {
                self.close_without_goodbye(conn, CloseReason::Goodbye(reason.into()))
            }
            _ => return Err(CloseReason::OutOfPlace),
        }
        Ok(())
    }

    /// Checks a hello, and stores what it says about the bootstrap.
    fn check_peer_hello(&mut self, conn: ConnId, hello: &Hello) -> Result<Partner, CloseReason> {
        let Some(link) = self.links.get_mut(&conn) else { return Err(CloseReason::OutOfPlace) };
        if hello.node != link.who && is(Mutant::BelievesHello) {
            link.who = hello.node.clone();
        }
        if hello.node != link.who {
            return Err(CloseReason::HelloMismatch { claimed: hello.node.clone() });
        }
        let checked = check_hello(&self.hello, hello);
        if let Some(peer) = self.peers.get_mut(&link.who) {
            peer.state = match (&checked, hello.cluster) {
                (Err(CloseReason::MembersDisagree), _) => PeerState::Disagrees,
                (_, Some(cluster)) => PeerState::InCluster(cluster),
                // A damaged node may not know whether it belongs to a cluster.
                (Ok(()) | Err(CloseReason::Unfounded), None) if hello.damaged => PeerState::Silence,
                (Err(CloseReason::OtherStorage { .. }), None) => PeerState::OtherStorage,
                (Ok(()) | Err(CloseReason::Unfounded), None) => PeerState::NoCluster,
                (Err(_), None) => PeerState::Silence,
            };
        }
        self.look_at_hello(hello);
        checked?;
        if self.peers.get(&hello.node).is_none_or(|peer| peer.is_provisional) {
            self.accept_provisional(hello)?;
        }
        let Some(link) = self.links.get_mut(&conn) else { return Err(CloseReason::OutOfPlace) };
        // The peer was admitted and has been replaced without knowing it yet. An incarnation that
        // waits for admission was never admitted.
        if let (Some(then), Some((now, members))) = (hello.seated, &self.members.applied)
            && then < *now
            && members.has_replaced(&link.who, hello.incarnation)
        {
            return Err(CloseReason::Superseded);
        }
        Ok(Partner {
            version: self.hello.versions.1.min(hello.versions.1),
            incarnation: hello.incarnation,
            boot: hello.boot,
            cluster: hello.cluster,
            leader_priority: hello.leader_priority,
            named: hello.seated.max(hello.named),
            address: hello.address.clone(),
            damaged: hello.damaged,
            renewals: u64::from(link.renewals_then) + u64::from(hello.renewals),
        })
    }

    /// Completes the handshake. There is one link for each pair of nodes. If there are two, the one
    /// with more renewals (`renewal.rs`) is kept, as both ends count them alike. Otherwise it is
    /// the newer one if the same node has dialled both, and else the one that the node with the
    /// smaller id has dialled. A living link yields to another process with the same directory only
    /// if it leads to a copy.
    fn establish(&mut self, conn: ConnId, partner: Partner) -> Result<(), CloseReason> {
        if partner.version < self.hello.versions.0 {
            // The cluster was upgraded during the handshake.
            return Err(CloseReason::Version { theirs: (VERSIONS.0, partner.version) });
        }
        let Some(link) = self.links.get(&conn) else { return Ok(()) };
        let (who, dialled_by_us) = (link.who.clone(), link.dialled_by_us);
        let former = self.peers.get(&who).and_then(|peer| peer.link);
        let other = self
            .partner_of(&who)
            .filter(|it| it.boot != partner.boot)
            .map(|it| (it.incarnation, it.boot));
        let leads_to_copy = other.is_some_and(|(incarnation, boot)| {
            matches!(self.check_process(&who, incarnation, boot), Authenticity::Cloned(_))
        });
        if let Some((former, old)) =
            former.and_then(|former| Some((former, self.links.get(&former)?)))
        {
            let holder = old.partner().unwrap_or(&partner);
            // The admitted incarnation takes precedence. Without a member list, the claims in the
            // hellos decide.
            let members = self.members.latest.as_ref().map(|(_, members)| members);
            mutate!(
                members,
                AppliedMembersRank => self.members.applied.as_ref().map(|(_, members)| members)
            );
            let rank = |process: &Partner| {
                let is_seated = |members: &Membership| members.admits(&who, process.incarnation);
                (members.is_some_and(is_seated), process.named)
            };
            // Followers only ping each other. If this node leads, or may have to elect a leader, it
            // needs to know sooner.
            let expects_only_pings =
                self.leadership.is_known && self.now < self.leadership.followers_answer_from;
            let silence_timeout =
                if expects_only_pings { self.timeouts.rpc } else { self.timeouts.election };
            mutate!(silence_timeout, QuietProcessIsDead => self.timeouts.election);
            let is_alive = self.now.since(old.last_received) < silence_timeout;
            // The log of this node may be outdated, and the other process may be the leader, which
            // could otherwise never tell.
            let had_its_turn = !self.leadership.is_known
                && self.now.since(old.established_at) >= self.timeouts.election * TURN;
            let holds = is_alive && !had_its_turn;
            mutate!(holds, NameIsHeldForEver => is_alive);
            if holder.incarnation != partner.incarnation && holds && rank(&partner) <= rank(holder)
            {
                return Err(CloseReason::NameInUse { holder: holder.incarnation });
            }
            // A copy of a directory has the same incarnation.
            if holder.incarnation == partner.incarnation
                && other.is_some()
                && is_alive
                && !leads_to_copy
            {
                return Err(CloseReason::NameInUse { holder: holder.incarnation });
            }
            let dialled_by_smaller = dialled_by_us == (self.hello.node < who);
            let gives_way = match partner.renewals.cmp(&holder.renewals) {
                Ordering::Less => true,
                Ordering::Equal => old.dialled_by_us != dialled_by_us && !dialled_by_smaller,
                Ordering::Greater => false,
            };
            if holder.boot == partner.boot && gives_way {
                self.close(conn, CloseReason::Replaced);
                return Ok(());
            }
            if old.is_outdated() {
                // In this order, the peer is never without a link.
                self.send_queued(conn);
            }
            self.close_replaced(former);
        }
        let (Some(link), Some(peer)) = (self.links.get_mut(&conn), self.peers.get_mut(&who)) else {
            return Ok(());
        };
        let (is_damaged, incarnation) = (partner.damaged, partner.incarnation);
        if peer.boot.replace(partner.boot).is_some_and(|former| former != partner.boot) {
            self.delivered.push_back(Delivery::Restarted(who.clone()));
        }
        link.establish(partner, MAX_FRAME);
        link.last_received = self.now;
        link.established_at = self.now;
        peer.link = Some(conn);
        peer.trouble = is_damaged.then_some(Trouble::Damaged);
        if peer.dial == Dial::Open(conn) {
            peer.dial = Dial::At(self.now);
        }
        self.metrics.links_up += 1;
        if is_damaged {
            self.delivered.push_back(Delivery::UpDamaged(who.clone()));
            self.event(Event::PeerDamaged { peer: who });
        } else {
            self.delivered.push_back(Delivery::Up(who.clone(), incarnation));
            self.event(Event::LinkUp { peer: who });
        }
        Ok(())
    }

    /// Closes a link that a new one replaces, so that nothing more is delivered from it.
    fn close_replaced(&mut self, conn: ConnId) {
        if is(Mutant::ReplacedLinkIsHeard) {
            return;
        }
        self.close(conn, CloseReason::Replaced);
    }
}
