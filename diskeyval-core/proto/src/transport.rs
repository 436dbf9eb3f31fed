//! Connections between nodes: dialling, handshake, one link per pair of nodes, liveness, flow
//! control and limits.
//!
//! The transport contains no consensus. Every message that it delivers came over the current link
//! to a member, and the certificate of that link names the sender. After a link is replaced,
//! nothing from the old one is delivered.
//!
//! A connection to a node ends in one of three ways:
//!
//! | When | Function |
//! |---|---|
//! | this node does not want a new connection | `refuse`; there is no link yet |
//! | this node ends a link | `close`, or `close_without_goodbye`; then `remove_link` |
//! | the adapter reports the end | `closed`; then `remove_link` |

#[cfg(any(test, feature = "record"))]
mod client_tag;
pub(crate) mod client_wire;
mod clients;
mod clones;
mod coded;
mod damaged;
mod dials;
mod frame;
mod handshake;
#[cfg(any(test, feature = "record", feature = "inspect"))]
mod kinds;
mod link;
mod lookout;
mod previous;
mod probes;
mod provisional_peers;
mod renewal;
mod sent_status;
mod service;
mod survey;
#[cfg(test)]
mod tests;
mod timers;
mod views;
pub(crate) mod wire;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use xxhash_rust::xxh3::Xxh3;

use crate::config::{Limits, Settings};
use crate::identity::Identity;
use crate::io::{Effect, Event, Origin};
use crate::mutants::{Mutant, is, mutate};
use crate::prng::Prng;
use crate::raft::{Outgoing, Received};
use crate::small::{SmallMap, SmallSort};
use crate::types::{
    Address, CloseReason, ClusterId, ConnId, Deadline, DialError, DialId, EntryId, Incarnation,
    Index, Instant, MAX_KNOWN, Membership, Metrics, NodeId,
};

use crate::fleet::lookout::Lookout;
use crate::fleet::replicas::Replicas;
#[cfg(any(test, feature = "record"))]
pub(crate) use client_tag::{ClientTag, WrittenTag};
pub(crate) use client_wire::{
    ClientMessage, ClientQuestion, ClientReply, Failure, Packed, PartOfScan,
};
use clients::ClientLinks;
pub(crate) use clients::Queued;
use dials::Dials;
pub(crate) use frame::FrameDecoder;
#[cfg(any(test, feature = "record", feature = "inspect"))]
pub(crate) use frame::LENGTH as FRAME_LENGTH;
use link::{Link, Phase};
pub(crate) use previous::Release;
use provisional_peers::KnownMembers;
pub use service::SERVICE_MESSAGES;
pub(crate) use service::{Complaint, Service, Urgency, WriteRejection};
pub(crate) use survey::SurveyMessage;
pub(crate) use views::PeerView;
use views::Trouble;
use wire::VERSIONS;
pub(crate) use wire::{Frame, Hello, write_client, write_goodbye, write_ping};

/// The first pause between two dials to the same peer. It doubles up to [`MAX_BACK_OFF`].
const MIN_BACK_OFF: Duration = Duration::from_millis(25);
const MAX_BACK_OFF: Duration = Duration::from_millis(500);

/// How many bytes of client requests may be queued ahead of consensus messages. With more, those
/// would arrive too late on a slow link.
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
    /// Set while a restored or recovered directory looks for other clusters.
    lookout: Option<Box<Lookout>>,
    delivered: VecDeque<Delivery>,
    effects: VecDeque<Effect>,
    next_dial: u64,
    /// The reason why this node neither dials nor accepts connections yet.
    not_ready: Option<CloseReason>,
    /// This node is an observer that its log does not name. It dials no members: they dial it if it
    /// becomes one.
    is_outside: bool,
    /// The leader reports that this node lost entries that it had acknowledged.
    pub(crate) has_lost_entries: bool,
    leadership: Leadership,
    now: Instant,
    /// The result of the last [`Transport::tick`], valid until a dial, a link or a peer changes.
    /// Consensus messages and sent bytes can only postpone timers.
    idle: Option<Idle>,
    /// When this node last had a link to a member.
    last_member_link: Instant,
    /// Refused connections that were already reported, and why.
    reported_refusals: Vec<(Identity, CloseReason)>,
    prng: Prng,
    timeouts: Timeouts,
    limits: Limits,
    /// The bytes that were sent to nodes and received from them, in all.
    pub(crate) traffic: u64,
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
    /// The peer is no member, as far as this node knows. This node may have missed a membership
    /// change.
    is_provisional: bool,
    dial: Dial,
    back_off: Duration,
    link: Option<ConnId>,
    /// The process of the last link.
    boot: Option<u128>,
    state: PeerState,
    trouble: Option<Trouble>,
    /// The reason why the last short-lived link ended. The same reason is not reported again.
    reported: Option<CloseReason>,
}

impl Peer {
    /// Returns the pause before the next dial, and doubles the one after it.
    fn next_pause(&mut self, prng: &mut Prng) -> Duration {
        // It is random, so that nodes which lose a peer together do not dial it together.
        let pause = prng.once_to_twice(self.back_off);
        self.back_off = (self.back_off * 2).min(MAX_BACK_OFF);
        pause
    }
}

/// The attempt of this node to connect to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Dial {
    /// Dial at this time if there is no link by then.
    At(Instant),
    /// The adapter is connecting.
    Asked(DialId),
    /// The connection is open, and its handshake is not complete.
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
    /// A link to a node with damaged files is up. It may only receive a reset permission and the
    /// member list.
    UpDamaged(NodeId),
    Down {
        peer: NodeId,
        /// The peer has stopped, or the connection has ended without a goodbye and this node did
        /// not close it.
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
    /// A node has refused a connection, because it still loads its data.
    Starting(NodeId),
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
    pub(crate) fn new(
        settings: &Settings,
        incarnation: Incarnation,
        boot: u128,
        prng: Prng,
    ) -> Transport {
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
            lookout: None,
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
            traffic: 0,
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

    /// Refuses all connections until [`Transport::set_ready`]. Before the incarnation is durable, a
    /// hello would announce one that can still be lost.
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
        let other = |link: &Link| {
            link.partner().and_then(|partner| partner.cluster).filter(|its| *its != cluster)
        };
        let others: Vec<(ConnId, ClusterId)> =
            self.links.iter().filter_map(|(conn, link)| Some((*conn, other(link)?))).collect();
        for (conn, theirs) in others {
            self.close(conn, CloseReason::OtherCluster { theirs, ours: cluster });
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
            let theirs =
                self.links.get(&conn).and_then(Link::partner).map_or(0, |partner| partner.version);
            self.close(conn, CloseReason::Version { theirs: (VERSIONS.0, theirs) });
        }
        self.close_old_observers();
    }

    /// Sets the members from an applied entry.
    pub(crate) fn set_members(&mut self, at: Index, members: Membership) {
        if members.admits(&self.hello.node, self.hello.incarnation) {
            self.hello.seated = Some(at);
        }
        self.members.apply(at, members);
    }

    /// Takes a connection whose TLS handshake is complete. `who` is the name in its certificate.
    pub(crate) fn opened(&mut self, conn: ConnId, who: Identity, origin: Origin) {
        self.idle = None;
        if let Some(why) = self.not_ready.clone() {
            return self.refuse_quietly(conn, why);
        }
        if let Origin::Dialled(dial) = origin
            && self.probe_opened(conn, &who, dial)
        {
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
        // The node that has dialled speaks first.
        if dialled {
            wire::write_hello(&mut link.out, self.hello.clone());
            (link.seated_then, link.renewals_then) = (self.hello.seated, self.hello.renewals);
        }
        self.links.insert(conn, link);
    }

    /// Returns the reason to refuse an inbound connection of a node if there are already too many.
    fn is_crowded(&self, who: &NodeId) -> Option<CloseReason> {
        let Limits { max_strangers, max_per_identity, .. } = self.limits;
        let has_too_many = self.unfinished_handshakes() >= max_strangers;
        mutate!(has_too_many, StrangersUnbounded => false);
        if has_too_many {
            return Some(CloseReason::Crowded { limit: max_strangers });
        }
        // Otherwise one certificate could take all places, and keep the other members out.
        let has_too_many_of_one = self.inbound_from(who) >= max_per_identity;
        mutate!(has_too_many_of_one, OneIsACrowd => false);
        if has_too_many_of_one {
            return Some(CloseReason::CrowdedByOne { limit: max_per_identity });
        }
        None
    }

    /// Returns the number of inbound connections without a completed handshake.
    fn unfinished_handshakes(&self) -> usize {
        self.links.values().filter(|link| link.partner().is_none() && !link.dialled_by_us).count()
    }

    /// Returns the number of inbound connections of a node.
    fn inbound_from(&self, who: &NodeId) -> usize {
        self.links.values().filter(|link| link.who == *who && !link.dialled_by_us).count()
    }

    /// Takes the adapter's report that a dial has failed, and plans the next one.
    pub(crate) fn dial_failed(&mut self, dial: DialId, why: DialError) {
        let found = self.peers.iter_mut().find(|(_, peer)| peer.dial == Dial::Asked(dial));
        let Some((id, peer)) = found else { return self.probe_failed(dial, &why) };
        self.idle = None;
        self.metrics.dials_failed += 1;
        peer.dials.failed();
        if why == DialError::Silent && peer.dials_beside_within(&self.links).is_some() {
            peer.dial = Dial::At(self.now);
            return;
        }
        peer.dial = Dial::At(self.now + peer.next_pause(&mut self.prng));
        if is(Mutant::NeverBacksOff) {
            peer.back_off = MIN_BACK_OFF;
        }
        let trouble = Trouble::Dial(why.clone());
        let is_reported = peer.trouble.as_ref() == Some(&trouble);
        if peer.link.is_none() {
            peer.trouble = Some(trouble);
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
        if !is_reported {
            let peer = id.clone();
            self.event(Event::Unreachable { peer, why });
        }
    }

    /// Takes bytes from a connection, and handles each frame that they complete.
    pub(crate) fn received(&mut self, conn: ConnId, bytes: Bytes) {
        let Some(link) = self.links.get_mut(&conn) else {
            return self.client_received(conn, bytes);
        };
        self.traffic += bytes.len() as u64;
        link.push(bytes, self.now);
        // A frame may close or replace the link.
        while let Some(link) = self.links.get_mut(&conn) {
            let result = match link.next_frame(self.now) {
                Ok(None) if link.is_receiving() => {
                    return self.delivered.push_back(Delivery::Receiving(link.who.clone()));
                }
                Ok(None) => return,
                Ok(Some(body)) => self.receive_frame(conn, &body),
                Err(why) => Err(why),
            };
            if let Err(why) = result {
                self.metrics.links_refused += 1;
                self.close(conn, why);
            }
        }
    }

    /// Takes the adapter's report that this many bytes have left.
    pub(crate) fn drained(&mut self, conn: ConnId, bytes: usize) {
        match self.links.get_mut(&conn) {
            Some(link) => {
                self.traffic += bytes as u64;
                link.drained(bytes, self.now);
            }
            None => self.clients.drained(conn, bytes, self.now),
        }
    }

    /// Takes the adapter's report that a connection has ended.
    pub(crate) fn closed(&mut self, conn: ConnId, why: CloseReason) {
        // The connection is that of a client or of a node. Each call ignores the other kind.
        self.client_closed(conn);
        self.remove_link(conn, why);
    }

    /// Closes the link to a member that has sent something invalid.
    pub(crate) fn close_after_bad_message(&mut self, peer: &NodeId, why: CloseReason) {
        if let Some(conn) = self.peers.get(peer).and_then(|peer| peer.link) {
            self.metrics.links_refused += 1;
            self.close(conn, why);
        }
    }

    /// Closes a link, and tells the other end why.
    fn close(&mut self, conn: ConnId, why: CloseReason) {
        let Some(link) = self.links.get_mut(&conn) else { return };
        // A removed node needs the index, too: it may have been added again by a later entry.
        if why == CloseReason::Removed
            && let Some((by, _)) = &self.members.applied
        {
            wire::write_removed(&mut link.out, *by);
        }
        wire::write_goodbye(&mut link.out, &why, link.release);
        self.close_without_goodbye(conn, why);
    }

    /// Closes a link whose other end needs no reason, or would not read it. What is queued is still
    /// sent.
    fn close_without_goodbye(&mut self, conn: ConnId, why: CloseReason) {
        if !self.links.contains_key(&conn) {
            return;
        }
        self.send_queued(conn);
        self.effects.push_back(Effect::Close { conn, why: why.clone() });
        self.remove_link(conn, why);
    }

    /// Sends what is queued on a connection before anything on other connections.
    fn send_queued(&mut self, conn: ConnId) {
        let Some(link) = self.links.get_mut(&conn).filter(|link| !link.out.is_empty()) else {
            return;
        };
        let bytes = link.take_queued(self.now);
        self.effects.push_back(Effect::Send { conn, bytes });
    }

    /// Closes a new connection that has no link yet, tells the other end why, and reports it.
    fn refuse(&mut self, conn: ConnId, who: Identity, why: CloseReason) {
        self.refuse_quietly(conn, why.clone());
        self.report_refusal(who, why);
    }

    /// Refuses a connection without a report, because nothing is wrong with its other end.
    fn refuse_quietly(&mut self, conn: ConnId, why: CloseReason) {
        let mut out = bytes::BytesMut::new();
        wire::write_goodbye(&mut out, &why, Release::Previous);
        self.effects.push_back(Effect::Send { conn, bytes: out.freeze() });
        self.effects.push_back(Effect::Close { conn, why });
    }

    /// Reports a refused connection. A node that tries again and again is reported once.
    fn report_refusal(&mut self, who: Identity, why: CloseReason) {
        let refusal = (who.clone(), why.clone());
        if self.reported_refusals.len() < MAX_KNOWN && !self.reported_refusals.contains(&refusal) {
            self.reported_refusals.push(refusal);
            self.event(Event::LinkDown { peer: who, why });
        }
    }

    /// Removes the link of a connection that has ended, whichever end has closed it. Plans the next
    /// dial, and notifies the engine if the peer was reachable over this link.
    fn remove_link(&mut self, conn: ConnId, why: CloseReason) {
        let Some(link) = self.links.remove(&conn) else { return };
        self.idle = None;
        if matches!(&why, CloseReason::Goodbye(why) if **why == CloseReason::Starting) {
            self.delivered.push_back(Delivery::Starting(link.who.clone()));
        }
        if let Phase::AwaitProbe { dial, said } = link.phase {
            return self.probe_closed(dial, link.who, said, &why);
        }
        let has_other_link = self.has_link_or_handshake(&link.who);
        mutate!(has_other_link, GuestGoesWithNamesake => false);
        let Some(peer) = self.peers.get_mut(&link.who) else {
            // A failed connection of a non-member is not reported, unless an operator has to act:
            // another cluster is probably at a wrong address, and another version needs an upgrade.
            if why.is_of_another_cluster() || matches!(why, CloseReason::Version { .. }) {
                self.report_refusal(Identity::Node(link.who), why);
            }
            return;
        };

        // If neither holds, the peer had dialled, and this never became its link. That delays no
        // dial of ours.
        let was_up = peer.link == Some(conn);
        let was_our_attempt = peer.dial == Dial::Open(conn);
        // An attempt that has only lost against another connection says nothing against the
        // address.
        if was_our_attempt && why != CloseReason::Replaced {
            peer.dials.failed();
        }
        if was_up && self.now.since(link.established_at) >= self.timeouts.rpc {
            // The link was stable, so earlier failures no longer count.
            peer.back_off = MIN_BACK_OFF;
            peer.reported = None;
        }
        if was_up || was_our_attempt {
            let pause = peer.next_pause(&mut self.prng);
            // The adapter still owes the result of a dial that was asked for.
            if !matches!(peer.dial, Dial::Asked(_)) {
                peer.dial = Dial::At(self.now + pause);
            }
        }

        if was_up {
            peer.link = None;
            self.metrics.links_down += 1;
            let is_broken = match &why {
                CloseReason::Broken(_) | CloseReason::Tls(_) => true,
                CloseReason::Goodbye(why) => **why == CloseReason::Stopping,
                _ => false,
            };
            self.delivered.push_back(Delivery::Down { peer: link.who.clone(), is_broken });
        }
        // A provisional peer is known only while it is connected. Another handshake may still need
        // its entry.
        if peer.is_provisional && peer.link.is_none() && !has_other_link {
            self.peers.remove(&link.who);
        }
        // A replaced link has a successor, so an operator has nothing to learn.
        if why != CloseReason::Replaced {
            self.report_link_down(link.who, why);
        }
    }

    /// Returns `true` if any connection but a probe leads to a node.
    fn has_link_or_handshake(&self, who: &NodeId) -> bool {
        self.links
            .values()
            .any(|link| link.who == *who && !matches!(link.phase, Phase::AwaitProbe { .. }))
    }

    /// Reports why a connection to a peer has ended, in the status and as an event.
    fn report_link_down(&mut self, who: NodeId, why: CloseReason) {
        self.set_trouble(&who, &why);
        if let Some(peer) = self.peers.get_mut(&who) {
            // A peer that fails in the same way at each dial would fill the log.
            if peer.reported.as_ref() == Some(&why) {
                return;
            }
            peer.reported = Some(why.clone());
        }
        self.event(Event::LinkDown { peer: Identity::Node(who), why });
    }

    /// Closes all connections and stops dialling.
    pub(crate) fn stop(&mut self) {
        let conns: Vec<ConnId> = self.links.keys().copied().collect();
        for conn in conns {
            self.close(conn, CloseReason::Stopping);
        }
        self.redirect_clients(None);
        self.serve_clients(Some(CloseReason::Stopping));
        self.serve_observers(Some(CloseReason::Stopping));
        self.peers.clear();
        self.replicas = None;
        self.idle = None;
    }

    /// Queues a consensus message for a member. Without a link it is dropped; consensus tolerates
    /// lost messages.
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
        let Some(link) = self.link_for_service(to, &service) else { return false };
        wire::write_service(&mut link.out, service, payload);
        true
    }

    /// Queues a message for each linked member.
    pub(crate) fn send_to_all(&mut self, service: impl Fn() -> Service) {
        let linked: Vec<NodeId> = self
            .peers
            .iter()
            .filter(|(_, peer)| self.takes_part(peer))
            .map(|(id, _)| id.clone())
            .collect();
        for peer in &linked {
            self.send_service(peer, service(), &[]);
        }
    }

    fn link_to(&mut self, to: &NodeId) -> Option<&mut Link> {
        let conn = self.peers.get(to)?.link?;
        self.links.get_mut(&conn)
    }

    /// Returns `true` if more client requests may be queued for a member. Consensus messages wait
    /// until these are sent.
    pub(crate) fn has_credit(&self, to: &NodeId) -> bool {
        let link =
            self.peers.get(to).and_then(|peer| peer.link).and_then(|conn| self.links.get(&conn));
        link.is_some_and(|link| {
            link.unsent + link.out.len() < FORWARDED.min(self.limits.send_buffer / 2)
        })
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
            // Members may have larger limits than this node, and their log entries have to be sent
            // in any case.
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
            self.close_without_goodbye(conn, CloseReason::NotReading);
            effects.append(&mut self.effects);
        }
    }

    pub(crate) fn next_delivery(&mut self) -> Option<Delivery> {
        self.delivered.pop_front()
    }

    fn event(&mut self, event: Event) {
        self.effects.push_back(Effect::Event(event));
    }

    /// Notes for the status why a peer has no link. While it has one, a failed second connection is
    /// no trouble.
    fn set_trouble(&mut self, id: &NodeId, why: &CloseReason) {
        if let Some(peer) = self.peers.get_mut(id).filter(|peer| peer.link.is_none()) {
            peer.trouble = Some(Trouble::Closed(why.clone()));
        }
    }
}

/// Returns a hash of the ids of the initial members, without their addresses. `None` if this node
/// joins an existing cluster.
pub(crate) fn initial_members(settings: &Settings) -> Option<u64> {
    if settings.joins {
        return None;
    }
    let mut ids: Vec<&str> = settings.peers.iter().map(|(id, _)| id.as_str()).collect();
    // With discovery the list is empty, as it is for no other node.
    if settings.discovery.is_none() {
        ids.push(settings.node_id.as_str());
    }
    ids.small_sort();
    let mut hash = Xxh3::new();
    for id in ids {
        hash.update(id.as_bytes());
        hash.update(&[0]);
    }
    Some(hash.digest())
}
