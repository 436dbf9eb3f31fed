//! Connections between nodes: dialling, handshake, one link per pair of nodes, liveness, flow control and
//! limits.
//!
//! The transport contains no consensus. Every message that it delivers came over the current link to a
//! member, and the certificate of that link names the sender. After a link is replaced, nothing from the
//! old one is delivered.

#[cfg(any(test, feature = "record"))]
mod client_tag;
pub(crate) mod client_wire;
mod clients;
mod clones;
mod damaged;
mod dials;
mod frame;
mod handshake;
#[cfg(any(test, feature = "record", feature = "inspect"))]
mod kinds;
mod link;
mod probes;
mod provisional_peers;
mod renewal;
mod service;
#[cfg(test)]
mod tests;
mod timers;
mod views;
pub(crate) mod wire;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use xxhash_rust::xxh3::Xxh3;

use crate::identity::Identity;
use crate::io::{Effect, Event, Origin};
use crate::mutants::{Mutant, is, mutate};
use crate::prng::Prng;
use crate::raft::{Outgoing, Received};
use crate::small::{SmallMap, SmallSort};
use crate::types::{
    Address, CloseReason, ClusterId, ConnId, Deadline, DialError, DialId, EntryId, Incarnation, Index,
    Instant, Limits, MAX_KNOWN, Membership, Metrics, NodeId, Settings,
};

use crate::fleet::replicas::Replicas;
#[cfg(any(test, feature = "record"))]
pub(crate) use client_tag::ClientTag;
pub(crate) use client_wire::{ClientMessage, ClientQuestion, ClientReply, Failure, Packed, PartOfScan};
use clients::ClientLinks;
pub(crate) use clients::Queued;
use dials::Dials;
pub(crate) use frame::FrameDecoder;
#[cfg(any(test, feature = "record", feature = "inspect"))]
pub(crate) use frame::LENGTH as FRAME_LENGTH;
use link::{Link, Phase};
use provisional_peers::KnownMembers;
pub use service::SERVICE_MESSAGES;
pub(crate) use service::{Complaint, Service, Urgency, WriteRejection};
pub(crate) use views::PeerView;
use wire::VERSIONS;
pub(crate) use wire::{Frame, Hello, write_client, write_goodbye, write_ping};

/// The first pause between two dials to the same peer. It doubles up to [`MAX_BACK_OFF`].
const MIN_BACK_OFF: Duration = Duration::from_millis(25);
const MAX_BACK_OFF: Duration = Duration::from_millis(500);

/// How many bytes of client requests may be queued ahead of consensus messages. With more, those would
/// arrive too late on a slow link.
const FORWARDED: usize = 256 << 10;

/// The configured timeouts.
#[derive(Clone, Copy, Debug, Hash)]
struct Timeouts {
    rpc: Duration,
    election: Duration,
}

#[derive(Clone, Debug, Hash)]
pub(crate) struct Transport {
    hello: Hello,
    members: KnownMembers,
    peers: SmallMap<NodeId, Peer>,
    links: BTreeMap<ConnId, Link>,
    pub(crate) clients: ClientLinks,
    /// What probes have found, if this node uses discovery.
    replicas: Option<Box<Replicas>>,
    delivered: VecDeque<Delivery>,
    effects: VecDeque<Effect>,
    next_dial: u64,
    /// The reason why this node neither dials nor accepts connections yet.
    not_ready: Option<CloseReason>,
    /// This node is an observer that its log does not name. It dials no members: they dial it if it becomes one.
    is_outside: bool,
    /// The leader reports that this node lost entries that it had acknowledged.
    pub(crate) has_lost_entries: bool,
    leadership: Leadership,
    now: Instant,
    /// The result of the last [`Transport::tick`], valid until a dial, a link or a peer changes. Consensus
    /// messages and sent bytes can only postpone timers.
    idle: Option<Idle>,
    /// When this node last had a link to a member.
    last_member_link: Instant,
    /// Refused connections that were already reported, and why.
    reported_refusals: Vec<(Identity, CloseReason)>,
    prng: Prng,
    timeouts: Timeouts,
    limits: Limits,
    pub(crate) metrics: Metrics,
}

/// The leader that this node has, as far as links depend on it.
#[derive(Clone, Copy, Debug, Hash)]
struct Leadership {
    /// This node leads, or has contact with its leader.
    is_known: bool,
    /// From then on, all followers have answered this node as their leader.
    followers_answer_from: Instant,
}

/// What [`Transport::tick`] has found. It stays valid as long as no dial, link or peer changes.
#[derive(Clone, Copy, Debug, Hash)]
struct Idle {
    /// No timer is due before this one.
    next: Deadline,
    /// There is a link to a member, not only to provisional peers.
    has_member_link: bool,
}

/// Another member, or a provisional peer.
#[derive(Clone, Debug, Hash)]
struct Peer {
    dials: Dials,
    /// The peer is no member, as far as this node knows. This node may have missed a membership change.
    is_provisional: bool,
    dial: Dial,
    back_off: Duration,
    link: Option<ConnId>,
    /// The process of the last link.
    boot: Option<u128>,
    state: PeerState,
    trouble: Option<String>,
    /// The reason why the last short-lived link ended. The same reason is not reported again.
    reported: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Dial {
    /// Dial at this time if there is no link by then.
    At(Instant),
    Asked(DialId),
    Open(ConnId),
}

/// The last result of contacting a member, as far as it matters for the bootstrap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum PeerState {
    /// No answer, or none that is of use.
    Silence,
    /// The connection was refused.
    Refusal,
    /// The node belongs to no cluster yet.
    NoCluster,
    /// The node belongs to this cluster.
    InCluster(ClusterId),
    /// The node was started with other initial members.
    Disagrees,
    /// The node belongs to no cluster yet, and uses another kind of storage.
    OtherStorage,
}

/// A message or event for the engine.
#[derive(Clone, Debug, Hash)]
pub(crate) enum Delivery {
    Up(NodeId, Incarnation),
    /// The link that follows leads to another process than the last one.
    Restarted(NodeId),
    /// A link to a node with damaged files is up. It may only receive a reset permission and the member
    /// list.
    UpDamaged(NodeId),
    Down {
        peer: NodeId,
        /// The peer has stopped, or the connection has ended without a goodbye and this node did not close it.
        is_broken: bool,
    },
    /// A peer reports that another incarnation of this node is admitted.
    Superseded {
        /// The peer is no member, as far as this node knows.
        by_provisional: bool,
    },
    /// A peer reports that this node was removed.
    Removed {
        /// The log entry that removed it.
        by: Index,
        /// The peer is no member, as far as this node knows.
        by_provisional: bool,
    },
    /// A part of a long message has arrived.
    Receiving(NodeId),
    Raft(NodeId, Received),
    Service(NodeId, Service, Bytes),
    /// A request of a client.
    Client(ConnId, ClientMessage),
    /// A client has left, or was disconnected.
    ClientGone(ConnId),
}

impl Transport {
    pub(crate) fn new(settings: &Settings, incarnation: Incarnation, boot: u128, prng: Prng) -> Transport {
        let hello = Hello {
            versions: (VERSIONS.0, settings.highest_protocol.unwrap_or(VERSIONS.1)),
            cluster_name: settings.cluster.clone(),
            cluster: None,
            node: settings.node_id.clone(),
            incarnation,
            boot,
            storage: settings.storage,
            initial_members: initial_members(settings),
            seated: None,
            configuration: EntryId::default(),
            named: None,
            address: settings.announced.clone(),
            leader_priority: settings.leader_priority,
            damaged: false,
            renewals: 0,
        };
        let peer = |(id, address): &(NodeId, Address)| {
            (id.clone(), Peer::new(Dials::to(Some(address), None), Instant::ZERO))
        };
        Transport {
            hello,
            members: KnownMembers::listed(&settings.peers),
            peers: settings.peers.iter().map(peer).collect(),
            links: BTreeMap::new(),
            clients: ClientLinks::new(&settings.clients),
            replicas: probes::replicas_of(settings),
            delivered: VecDeque::new(),
            effects: VecDeque::new(),
            next_dial: 0,
            not_ready: None,
            is_outside: false,
            has_lost_entries: false,
            leadership: Leadership { is_known: false, followers_answer_from: Instant::ZERO },
            now: Instant::ZERO,
            idle: None,
            last_member_link: Instant::ZERO,
            reported_refusals: Vec::new(),
            prng,
            timeouts: Timeouts { rpc: settings.rpc_timeout, election: settings.election_timeout },
            limits: settings.limits.clone(),
            metrics: Metrics::default(),
        }
    }

    pub(crate) fn fork_prng(&mut self) -> Prng {
        self.prng.fork()
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        self.now = now;
    }

    /// Sets whether this node has a leader, and whether it leads.
    pub(crate) fn set_leader(&mut self, has_leader: bool, leads: bool) {
        self.leadership.is_known = has_leader;
        if !leads {
            self.leadership.followers_answer_from = self.now + self.timeouts.election;
        }
    }

    /// Refuses all connections until [`Transport::set_ready`]. Before the incarnation is durable, a hello
    /// would announce one that can still be lost.
    pub(crate) fn set_not_ready(&mut self, why: CloseReason) {
        self.idle = None;
        self.not_ready = Some(why);
        if is(Mutant::SpeaksBeforeIncarnation) {
            self.not_ready = None;
        }
    }

    /// Starts to dial and to accept connections, with this incarnation.
    pub(crate) fn set_ready(&mut self, incarnation: Incarnation) {
        self.hello.incarnation = incarnation;
        self.idle = None;
        self.not_ready = None;
    }

    /// Sets the cluster id that every hello contains. Links to nodes of another cluster are closed.
    #[inline]
    pub(crate) fn set_cluster(&mut self, cluster: ClusterId) {
        if self.hello.cluster != Some(cluster) {
            self.change_cluster(cluster);
        }
    }

    #[cold]
    fn change_cluster(&mut self, cluster: ClusterId) {
        self.hello.cluster = Some(cluster);
        let other =
            |link: &Link| link.partner().and_then(|partner| partner.cluster).filter(|its| *its != cluster);
        let others: Vec<(ConnId, ClusterId)> =
            self.links.iter().filter_map(|(conn, link)| Some((*conn, other(link)?))).collect();
        for (conn, theirs) in others {
            self.shut(conn, CloseReason::OtherCluster { theirs, ours: cluster }, true);
        }
    }

    /// Refuses programs with a lower protocol version from now on, and closes the links to them.
    #[inline]
    pub(crate) fn require_version(&mut self, version: u16) {
        if self.hello.versions.0 < version {
            self.raise_version(version);
        }
    }

    #[cold]
    fn raise_version(&mut self, version: u16) {
        self.hello.versions.0 = version;
        let is_old = |link: &Link| link.partner().is_some() && !link.speaks(version);
        let old: Vec<ConnId> =
            self.links.iter().filter(|(_, link)| is_old(link)).map(|(conn, _)| *conn).collect();
        for conn in old {
            let theirs = self.links.get(&conn).and_then(Link::partner).map_or(0, |partner| partner.version);
            self.shut(conn, CloseReason::Version { theirs: (VERSIONS.0, theirs) }, true);
        }
    }

    /// Sets the members from an applied entry.
    pub(crate) fn set_members(&mut self, at: Index, members: Membership) {
        if members.admits(&self.hello.node, self.hello.incarnation) {
            self.hello.seated = Some(at);
        }
        self.members.apply(at, members);
    }

    pub(crate) fn opened(&mut self, conn: ConnId, who: Identity, origin: Origin) {
        self.idle = None;
        if let Some(why) = self.not_ready.clone() {
            return self.refuse_quietly(conn, why);
        }
        if matches!(origin, Origin::Dialled(dial) if self.probe_opened(conn, &who, dial)) {
            return;
        }
        if let (Identity::Client(name), Origin::Accepted) = (&who, origin) {
            return self.client_opened(conn, name);
        }
        let id = match self.check_identity(&who, origin) {
            Ok(id) => id,
            Err(why) => {
                self.metrics.links_refused += 1;
                if let Identity::Node(id) = &who {
                    self.set_trouble(id, &why);
                }
                return self.refuse(conn, who, why);
            }
        };
        let dialled = matches!(origin, Origin::Dialled(_));
        if dialled {
            let Some(peer) = self.peers.get_mut(&id) else { return };
            if !peer.wants_link(&self.links) {
                // The connection that the peer has dialled was faster.
                peer.dial = Dial::At(self.now);
                self.effects.push_back(Effect::Close { conn, why: CloseReason::Replaced });
                return;
            }
            peer.dial = Dial::Open(conn);
        } else if let Some(why) = self.is_crowded(&id) {
            self.metrics.links_refused += 1;
            self.metrics.links_crowded += 1;
            self.effects.push_back(Effect::Close { conn, why });
            return;
        }
        let mut link = Link::new(id, dialled, self.now);
        if dialled {
            wire::write_hello(&mut link.out, self.hello.clone());
            link.seated_then = self.hello.seated;
        }
        self.links.insert(conn, link);
    }

    /// Returns the reason to refuse an inbound connection of a node if there are already too many.
    fn is_crowded(&self, who: &NodeId) -> Option<CloseReason> {
        let (of_all, of_one) = (self.limits.max_strangers, self.limits.max_per_identity);
        let many = (self.unfinished_handshakes() >= of_all, self.inbound_from(who) >= of_one);
        mutate!(many, StrangersUnbounded => (false, many.1), OneIsACrowd => (many.0, false));
        match many {
            (true, _) => Some(CloseReason::Crowded { limit: of_all }),
            (false, true) => Some(CloseReason::CrowdedByOne { limit: of_one }),
            (false, false) => None,
        }
    }

    /// Returns the number of inbound connections without a completed handshake.
    fn unfinished_handshakes(&self) -> usize {
        self.links.values().filter(|link| link.partner().is_none() && !link.dialled_by_us).count()
    }

    /// Returns the number of inbound connections of a node.
    fn inbound_from(&self, who: &NodeId) -> usize {
        self.links.values().filter(|link| link.who == *who && !link.dialled_by_us).count()
    }

    pub(crate) fn dial_failed(&mut self, dial: DialId, why: DialError) {
        let found = self.peers.iter_mut().find(|(_, peer)| peer.dial == Dial::Asked(dial));
        let Some((id, peer)) = found else { return self.probe_failed(dial, &why) };
        self.idle = None;
        self.metrics.dials_failed += 1;
        peer.dials.failed();
        peer.dial = Dial::At(self.now + self.prng.once_to_twice(peer.back_off));
        peer.back_off = (peer.back_off * 2).min(MAX_BACK_OFF);
        if is(Mutant::NeverBacksOff) {
            peer.back_off = MIN_BACK_OFF;
        }
        let text = why.to_string();
        let known = peer.trouble.as_ref() == Some(&text);
        if peer.link.is_none() {
            peer.trouble = Some(text);
            // The last answer stays valid: the node may just be restarting.
            let has_answered = !matches!(peer.state, PeerState::Silence | PeerState::Refusal);
            mutate!(has_answered, ForgetsWhoIsFounded => false);
            if !has_answered {
                peer.state = match why {
                    DialError::Refused => PeerState::Refusal,
                    _ => PeerState::Silence,
                };
            }
        }
        if !known {
            let peer = id.clone();
            self.event(Event::Unreachable { peer, why });
        }
    }

    pub(crate) fn received(&mut self, conn: ConnId, bytes: Bytes) {
        let Some(link) = self.links.get_mut(&conn) else { return self.client_received(conn, bytes) };
        link.push(bytes, self.now);
        // A frame may close or replace the link.
        while let Some(link) = self.links.get_mut(&conn) {
            let result = match link.next_frame(self.now) {
                Ok(None) if link.is_receiving() => {
                    return self.delivered.push_back(Delivery::Receiving(link.who.clone()));
                }
                Ok(None) => return,
                Ok(Some(frame)) => self.receive_frame(conn, frame),
                Err(why) => Err(why),
            };
            if let Err(why) = result {
                self.metrics.links_refused += 1;
                self.shut(conn, why, true);
            }
        }
    }

    pub(crate) fn drained(&mut self, conn: ConnId, bytes: usize) {
        match self.links.get_mut(&conn) {
            Some(link) => link.drained(bytes, self.now),
            None => self.clients.drained(conn, bytes, self.now),
        }
    }

    pub(crate) fn closed(&mut self, conn: ConnId, why: CloseReason) {
        self.client_closed(conn);
        self.forget(conn, why);
    }

    /// Closes a connection, with a goodbye message if requested.
    fn shut(&mut self, conn: ConnId, why: CloseReason, say_goodbye: bool) {
        if let Some(link) = self.links.get_mut(&conn) {
            if let (true, CloseReason::Removed, Some((by, _))) = (say_goodbye, &why, &self.members.applied) {
                wire::write_removed(&mut link.out, *by);
            }
            if say_goodbye {
                wire::write_goodbye(&mut link.out, &why.to_string());
            }
            self.send_queued(conn);
            self.effects.push_back(Effect::Close { conn, why: why.clone() });
        }
        self.forget(conn, why);
    }

    /// Sends what is queued on a connection before anything on other connections.
    fn send_queued(&mut self, conn: ConnId) {
        let Some(link) = self.links.get_mut(&conn).filter(|link| !link.out.is_empty()) else { return };
        let bytes = link.take_queued(self.now);
        self.effects.push_back(Effect::Send { conn, bytes });
    }

    /// Refuses a connection before the handshake.
    fn refuse(&mut self, conn: ConnId, who: Identity, why: CloseReason) {
        self.refuse_quietly(conn, why.clone());
        self.report_refusal(who, why);
    }

    fn refuse_quietly(&mut self, conn: ConnId, why: CloseReason) {
        let mut out = bytes::BytesMut::new();
        wire::write_goodbye(&mut out, &why.to_string());
        self.effects.push_back(Effect::Send { conn, bytes: out.freeze() });
        self.effects.push_back(Effect::Close { conn, why });
    }

    /// Reports a refused connection. A node that tries again and again is reported once.
    fn report_refusal(&mut self, who: Identity, why: CloseReason) {
        let reported_refusals = (who.clone(), why.clone());
        if self.reported_refusals.len() < MAX_KNOWN && !self.reported_refusals.contains(&reported_refusals) {
            self.reported_refusals.push(reported_refusals);
            self.event(Event::LinkDown { peer: who, why });
        }
    }

    fn forget(&mut self, conn: ConnId, why: CloseReason) {
        let Some(link) = self.links.remove(&conn) else { return };
        self.idle = None;
        if let Phase::AwaitProbe { dial, said } = link.phase {
            return self.probe_closed(dial, link.who, said, &why);
        }
        let is_link = |other: &Link| !matches!(other.phase, Phase::AwaitProbe { .. });
        let is_same = |other: &Link| other.who == link.who && is_link(other);
        let has_other_link = self.links.values().any(is_same);
        mutate!(has_other_link, GuestGoesWithNamesake => false);
        let Some(peer) = self.peers.get_mut(&link.who) else {
            // A failed connection of a non-member is not reported, unless an operator has to act: another
            // cluster is probably at a wrong address, and another version needs an upgrade.
            if why.is_of_another_cluster() || matches!(why, CloseReason::Version { .. }) {
                self.report_refusal(Identity::Node(link.who), why);
            }
            return;
        };
        let was_up = peer.link == Some(conn);
        if peer.dial == Dial::Open(conn) && why != CloseReason::Replaced {
            peer.dials.failed();
        }
        if was_up && self.now.since(link.established_at) >= self.timeouts.rpc {
            // The link was stable, so earlier failures no longer count.
            peer.back_off = MIN_BACK_OFF;
            peer.reported = None;
        }
        if peer.dial == Dial::Open(conn) || was_up {
            let pause = self.prng.once_to_twice(peer.back_off);
            peer.back_off = (peer.back_off * 2).min(MAX_BACK_OFF);
            if !matches!(peer.dial, Dial::Asked(_)) {
                peer.dial = Dial::At(self.now + pause);
            }
        }
        if was_up {
            peer.link = None;
            self.metrics.links_down += 1;
            let is_broken = matches!(why, CloseReason::Broken(_))
                || matches!(&why, CloseReason::Goodbye(text) if *text == CloseReason::Stopping.to_string());
            self.delivered.push_back(Delivery::Down { peer: link.who.clone(), is_broken });
        }
        let is_replaced = why == CloseReason::Replaced;
        if peer.is_provisional && peer.link.is_none() && !has_other_link {
            self.peers.remove(&link.who);
            if !is_replaced {
                self.event(Event::LinkDown { peer: Identity::Node(link.who), why });
            }
            return;
        }
        if is_replaced {
            return;
        }
        let text = why.to_string();
        if peer.link.is_none() {
            peer.trouble = Some(text.clone());
        }
        if peer.reported.as_ref() != Some(&text) {
            peer.reported = Some(text);
            self.event(Event::LinkDown { peer: Identity::Node(link.who), why });
        }
    }

    /// Closes the link to a member because of a message that it sent.
    pub(crate) fn cut(&mut self, peer: &NodeId, why: CloseReason) {
        if let Some(conn) = self.peers.get(peer).and_then(|peer| peer.link) {
            self.metrics.links_refused += 1;
            self.shut(conn, why, true);
        }
    }

    /// Closes all connections and stops dialling.
    pub(crate) fn stop(&mut self) {
        let conns: Vec<ConnId> = self.links.keys().copied().collect();
        for conn in conns {
            self.shut(conn, CloseReason::Stopping, true);
        }
        self.redirect_clients(None);
        self.serve_clients(Some(CloseReason::Stopping));
        self.serve_observers(Some(CloseReason::Stopping));
        self.peers.clear();
        self.replicas = None;
        self.idle = None;
    }

    /// Queues a consensus message for a member. Without a link it is dropped; consensus tolerates lost
    /// messages.
    pub(crate) fn send_raft<'e>(
        &mut self,
        to: &NodeId,
        message: Outgoing,
        entries: impl Iterator<Item = &'e Bytes> + Clone,
    ) {
        if let Some(link) = self.link_for(to, &message) {
            wire::write_raft(&mut link.out, message, entries);
        }
    }

    /// Queues a request or an answer for a member. Returns `false` if there is no link.
    pub(crate) fn send_service(&mut self, to: &NodeId, service: Service, payload: &[u8]) -> bool {
        match self.link_for_service(to, &service) {
            Some(link) => {
                wire::write_service(&mut link.out, service, payload);
                true
            }
            None => false,
        }
    }

    /// Queues a message for each linked member.
    pub(crate) fn send_to_all(&mut self, service: impl Fn() -> Service) {
        let linked: Vec<NodeId> =
            self.peers.iter().filter(|(_, peer)| self.takes_part(peer)).map(|(id, _)| id.clone()).collect();
        linked.iter().for_each(|peer| _ = self.send_service(peer, service(), &[]));
    }

    fn link_to(&mut self, to: &NodeId) -> Option<&mut Link> {
        let conn = self.peers.get(to)?.link?;
        self.links.get_mut(&conn)
    }

    /// Returns `true` if more client requests may be queued for a member. Consensus messages wait until
    /// these are sent.
    pub(crate) fn has_credit(&self, to: &NodeId) -> bool {
        let link = self.peers.get(to).and_then(|peer| peer.link).and_then(|conn| self.links.get(&conn));
        link.is_some_and(|link| link.unsent + link.out.len() < FORWARDED.min(self.limits.send_buffer / 2))
    }

    /// Moves the queued bytes into effects, one for each connection.
    pub(crate) fn flush(&mut self, effects: &mut VecDeque<Effect>) {
        self.clients.flush(self.members.applied.as_ref(), self.now, &mut self.effects);
        if !self.effects.is_empty() {
            effects.append(&mut self.effects);
        }
        let mut stuck = Vec::new();
        for (conn, link) in &mut self.links {
            if link.out.is_empty() {
                continue;
            }
            // Members may have larger limits than this node, and their log entries have to be sent in any
            // case.
            let is_behind = link.unsent >= FORWARDED.min(self.limits.send_buffer / 2);
            let bytes = link.take_queued(self.now);
            link.spoke = self.now;
            if link.unsent > self.limits.send_buffer && is_behind {
                stuck.push(*conn);
            } else {
                effects.push_back(Effect::Send { conn: *conn, bytes });
            }
        }
        for conn in stuck {
            self.metrics.links_not_reading += 1;
            self.shut(conn, CloseReason::NotReading, false);
            effects.append(&mut self.effects);
        }
    }

    pub(crate) fn next_delivery(&mut self) -> Option<Delivery> {
        self.delivered.pop_front()
    }

    fn event(&mut self, event: Event) {
        self.effects.push_back(Effect::Event(event));
    }

    fn set_trouble(&mut self, id: &NodeId, why: &CloseReason) {
        if let Some(peer) = self.peers.get_mut(id).filter(|peer| peer.link.is_none()) {
            peer.trouble = Some(why.to_string());
        }
    }
}

/// Returns a hash of the ids of the initial members, without their addresses. `None` if this node joins an
/// existing cluster.
pub(crate) fn initial_members(settings: &Settings) -> Option<u64> {
    let mut ids: Vec<&str> = settings.peers.iter().map(|(id, _)| id.as_str()).collect();
    // With discovery the list is empty, as it is for no other node.
    ids.extend(settings.discovery.is_none().then(|| settings.node_id.as_str()));
    ids.small_sort();
    let mut hash = Xxh3::new();
    for id in ids {
        hash.update(id.as_bytes());
        hash.update(&[0]);
    }
    (!settings.joins).then(|| hash.digest())
}
