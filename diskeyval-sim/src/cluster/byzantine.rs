//! Byzantine peers: connections that send what no correct node sends.
//!
//! They can do what a stolen or misused certificate allows: that of a client, of a node that is not
//! a member, or of a member under another incarnation. Nothing that they send may have an effect,
//! and a node must close the connection after an invalid message.

use core::time::Duration;

use bytes::Bytes;
use diskeyval_core::identity::Identity;
use diskeyval_core::{
    ClusterId, Command, ConnId, EntryId, Incarnation, Index, Input, MemberChange, NodeId, Origin,
    Standing, Status, Term,
};
use diskeyval_proto::inspect::Vitals;
use diskeyval_proto::inspect::forge::{self, Mask};

use super::{Due, World};
use crate::env::network::{self, End, Party};
use crate::rules::conduct::{Intruder, Intruders};
use crate::trace::notes::{What, name};

/// A Byzantine peer, its connection, and the messages that it has not sent yet.
#[derive(Clone, Debug, Hash)]
pub(super) struct ByzantinePeer {
    end: End,
    victim: usize,
    /// The process run of the victim when the peer connected.
    life: u32,
    kind: Kind,
    words: Vec<Bytes>,
    /// How many times it has sent something.
    times: u32,
}

/// What a Byzantine peer does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Kind {
    Client,
    NoMember,
    HelloOfAnother,
    OtherName,
    OtherCluster,
    BeforeHello,
    TooLarge,
    Noise,
    Trickle,
    Crowd,
    OtherIncarnation,
    IncarnationWithoutLog,
    FalseClaim,
    CrowdOfOne,
    SlowClaim,
    ClaimWithoutReading,
}

const KINDS: [(Kind, &str); 16] = [
    (Kind::Client, "a client uses the node protocol"),
    (Kind::NoMember, "a non-member sends a hello"),
    (Kind::HelloOfAnother, "a hello names another node than its certificate"),
    (Kind::OtherName, "a hello names another cluster"),
    (Kind::OtherCluster, "a hello comes from a different cluster with the same name"),
    (Kind::BeforeHello, "messages arrive before the hello"),
    (Kind::TooLarge, "a frame announces more than the largest length"),
    (Kind::Noise, "a frame is malformed"),
    (Kind::Trickle, "an unauthenticated connection sends single bytes, but no hello"),
    (Kind::Crowd, "many unauthenticated connections send nothing"),
    (Kind::OtherIncarnation, "another incarnation of a member votes, acknowledges and leads"),
    (Kind::IncarnationWithoutLog, "another incarnation of a member leads without a log"),
    (Kind::FalseClaim, "a non-member claims a later configuration and requests everything"),
    (Kind::CrowdOfOne, "a member opens many connections and sends nothing"),
    (
        Kind::SlowClaim,
        "a non-member claims a later configuration and sends single bytes of a frame",
    ),
    (Kind::ClaimWithoutReading, "a non-member claims a later configuration and reads nothing"),
];

/// The number of connections in a crowd. It exceeds a node's limits of unauthenticated connections
/// and of connections from one node.
const CROWD: usize = 12;

/// The time within which a node must close the connection after an invalid message.
const HANG_UP: Duration = Duration::from_millis(500);

/// The interval at which a slow peer sends a byte.
const TRICKLE: Duration = Duration::from_millis(400);

impl Kind {
    fn text(self) -> &'static str {
        KINDS[self as usize].1
    }

    /// Returns whether it uses a member's certificate and would have an effect before the
    /// bootstrap. Until then a member is identified by its name alone, so any process with the
    /// certificate is that member.
    fn needs_bootstrap(self) -> bool {
        self.is_other_incarnation() || self == Kind::OtherCluster
    }

    fn is_other_incarnation(self) -> bool {
        matches!(self, Kind::OtherIncarnation | Kind::IncarnationWithoutLog)
    }

    /// Returns whether the node must close the connection at once.
    fn is_invalid_at_once(self) -> bool {
        !self.stays_until_timeout()
            && !self.is_crowd()
            && self != Kind::FalseClaim
            && !self.is_other_incarnation()
    }

    /// Returns whether it stays connected until the node's timeout closes the connection.
    fn stays_until_timeout(self) -> bool {
        matches!(self, Kind::Trickle | Kind::SlowClaim | Kind::ClaimWithoutReading)
    }

    /// What it sends from time to time until then.
    fn keep_alive(self) -> Bytes {
        if self == Kind::ClaimWithoutReading { forge::ping() } else { Bytes::from_static(&[0]) }
    }

    fn is_crowd(self) -> bool {
        matches!(self, Kind::Crowd | Kind::CrowdOfOne)
    }
}

impl World<'_> {
    /// Connects a Byzantine peer to `victim`. It may use the certificate of `other`.
    pub(super) fn connect_byzantine_peer(&mut self, victim: usize, other: usize, kind: usize) {
        let (kind, text) = KINDS[kind % KINDS.len()];
        let other = if other == victim { (victim + 1) % self.nodes.len() } else { other };
        // A node accepts no connections before it has opened.
        let met = self.nodes[victim].was_member && self.nodes[victim].opened;
        if !self.is_up(victim) || self.nodes[victim].frozen || other == victim || !met {
            return;
        }
        // An unbound member slot is taken by any process that has the certificate. (The victim's
        // own binding may have been lost with its last flush.) A node whose log has only the
        // genesis (again) gives it up for a cluster that has more.
        let is_bound = self.engine(victim).is_some_and(|engine| {
            let Status { cluster_id, members, .. } = engine.status();
            let is_bound = members
                .iter()
                .any(|member| member.node_id == self.names[other] && member.seat.is_some());
            cluster_id.is_some() && is_bound
        });
        let founded = is_bound
            && (0..self.nodes.len())
                .all(|node| self.nodes[node].was_member || self.nodes[node].has_damaged_disk);
        // A member that is added again is bound to the first process that comes with its
        // certificate.
        let may_be_announced = self.setting.reshape.is_some() && kind.is_other_incarnation();
        if kind.needs_bootstrap() && !founded || may_be_announced {
            return;
        }
        self.coverage.count(text);
        if self.is_traced {
            let text = format!("a Byzantine peer connects to {}: {text}", name(victim));
            self.note(What::Disturb { nodes: vec![victim], text });
        }
        let (who, mask) = self.mask(kind, victim, other);
        let words = self.lies(kind, victim, &mask);
        // The limit of connections is checked after every step.
        for nth in 0..if kind.is_crowd() { CROWD } else { 1 } {
            let who = match kind {
                Kind::Crowd => {
                    Identity::Node(NodeId::new(&format!("stranger-{nth}")).expect("a good name"))
                }
                _ => who.clone(),
            };
            self.add_byzantine_peer(kind, victim, who, words.clone());
        }
    }

    /// Returns the certificate of the peer, and what its hello says.
    fn mask(&mut self, kind: Kind, victim: usize, other: usize) -> (Identity, Mask) {
        let stranger = NodeId::new("stranger").expect("a good name");
        let member = self.names[other].clone();
        let cluster = self.engine(victim).and_then(|engine| engine.status().cluster_id);
        let honest = Mask {
            node: member.clone(),
            cluster_name: "diskeyval".into(),
            cluster,
            incarnation: Incarnation(u128::from(self.noise.below(u64::MAX)) + 1),
            on_disk: !self.setting.memory,
            initial_members: None,
            is_damaged: false,
            configuration: EntryId::default(),
            leader_priority: 0,
        };
        let member = Identity::Node(member);
        match kind {
            Kind::Client => (Identity::Client("mallory".into()), honest),
            Kind::NoMember => (Identity::Node(stranger.clone()), Mask { node: stranger, ..honest }),
            Kind::FalseClaim | Kind::SlowClaim | Kind::ClaimWithoutReading => {
                let configuration = EntryId { index: Index(1 << 50), term: Term(1 << 50) };
                (Identity::Node(stranger.clone()), Mask { node: stranger, configuration, ..honest })
            }
            Kind::HelloOfAnother => (Identity::Node(stranger), honest),
            Kind::OtherName => (member, Mask { cluster_name: "another".into(), ..honest }),
            Kind::OtherCluster => (member, Mask { cluster: Some(ClusterId(7)), ..honest }),
            _ => (member, honest),
        }
    }

    fn add_byzantine_peer(&mut self, kind: Kind, victim: usize, who: Identity, words: Vec<Bytes>) {
        let peer = self.byzantine_peers.len();
        let end = self.network.connect(Party::Byzantine(peer), Party::Node(victim));
        let (life, clock) = (self.nodes[victim].life, self.nodes[victim].clock.reckon(self.now));
        self.byzantine_peers.push(ByzantinePeer { end, victim, life, kind, words, times: 0 });
        let (is_invalid, sends_requests) = (kind.is_invalid_at_once(), kind == Kind::FalseClaim);
        self.conduct
            .intruders
            .connects(Intruder { victim, text: kind.text(), is_invalid, sends_requests }, clock);
        self.give(
            victim,
            Input::Opened { conn: ConnId(end.other().number()), who, origin: Origin::Accepted },
        );
        self.schedule_in(Duration::from_millis(1), Due::ByzantineStep(peer));
    }

    fn lies(&mut self, kind: Kind, victim: usize, mask: &Mask) -> Vec<Bytes> {
        let hello = forge::hello(mask);
        let Some(vitals) = self.vitals(victim) else { return vec![hello] };
        let (term, last) = (vitals.term, vitals.last);
        let next = Term(term.0 + 1);
        let cluster = mask.cluster.unwrap_or_default();
        let beyond = Index(last.index.0 + 1_000);
        let votes = [forge::vote(term, false), forge::vote(next, false), forge::vote(next, true)];
        let mut words = match kind {
            Kind::BeforeHello => votes.to_vec(),
            Kind::TooLarge => vec![forge::bomb(u32::MAX)],
            Kind::Noise => vec![forge::noise(self.noise.below(u64::MAX))],
            Kind::Crowd | Kind::CrowdOfOne => Vec::new(),
            Kind::Trickle => vec![forge::hello(mask).slice(..1)],
            _ => vec![hello, forge::confirm()],
        };
        match kind {
            Kind::OtherIncarnation => {
                words.extend(votes);
                for _ in 0..3 {
                    let round = self.noise.below(500);
                    words.extend([
                        // A process that has the certificate and the whole log is the next
                        // incarnation of that member and is admitted. So this one acknowledges only
                        // the first entry.
                        forge::appended(term, Index(1)),
                        forge::appended(term, beyond),
                        forge::confirmed(term, round),
                        forge::vote_request(next, EntryId { index: beyond, term: next }),
                        forge::read_at(self.noise.below(100) + 1, Index(1)),
                        forge::refused(self.noise.below(50) + 1, 1),
                    ]);
                }
                words.extend([
                    forge::heartbeat(next, 0),
                    forge::append(next, cluster, last, next),
                    forge::append(term, cluster, last, Term(u64::MAX)),
                    forge::bomb(u32::MAX),
                ]);
            }
            Kind::IncarnationWithoutLog => words.extend([
                forge::heartbeat(Term(u64::MAX), 0),
                forge::append(Term(u64::MAX), cluster, EntryId::default(), next),
                forge::noise(self.noise.below(u64::MAX)),
            ]),
            // The beginning of a long frame.
            Kind::SlowClaim => words.push(forge::bomb(1 << 16)),
            Kind::FalseClaim => {
                let leapt = Term(term.0 + Intruders::LEAP);
                words.extend([
                    forge::claim(leapt, mask.configuration),
                    forge::open_session(),
                    forge::write(
                        1,
                        &Command::Set { key: "stolen".into(), value: "by a guest".into() },
                    ),
                    forge::read(1),
                    forge::transfer(2, None),
                    forge::change(3, MemberChange::Remove { node: self.names[victim].clone() }),
                ]);
                // Half of them send what a node without a leader accepts. It comes last, since the
                // node closes the connection for it.
                if mask.incarnation.0.is_multiple_of(2) {
                    words.push(forge::malformed_append(leapt, cluster, mask.configuration, last));
                }
            }
            _ => {}
        }
        words
    }

    /// Sends its messages, and then looks whether the victim has closed the connection.
    pub(super) fn step_byzantine_peer(&mut self, peer: usize) {
        let ByzantinePeer { end, victim, kind, times, .. } = self.byzantine_peers[peer];
        self.byzantine_peers[peer].times += 1;
        let clock = self.nodes[victim].clock.reckon(self.now);
        if times == 0 {
            // By now the victim has handled the new connection.
            self.conduct.intruders.is_accepted(peer, clock);
            for word in core::mem::take(&mut self.byzantine_peers[peer].words) {
                self.hash.update(&word);
                self.with_network(|network, now, noise| {
                    network.send(now, end, word, Vec::new(), noise)
                });
            }
        }
        match kind {
            _ if kind.stays_until_timeout() && self.is_connected(peer) && times < 40 => {
                self.with_network(|network, now, noise| {
                    network.send(now, end, kind.keep_alive(), Vec::new(), noise)
                });
                if self.is_awake(victim) {
                    let checked = self.conduct.intruders.trickles(
                        peer,
                        clock,
                        self.nodes[victim].settings.rpc_timeout(),
                    );
                    self.judge(checked);
                }
                self.schedule_in(TRICKLE, Due::ByzantineStep(peer));
            }
            _ if times == 0 => self.schedule_in(HANG_UP, Due::ByzantineStep(peer)),
            _ => {
                if self.is_connected(peer) {
                    self.judge(self.conduct.intruders.is_still_open(peer));
                }
                self.with_network(|network, now, _| {
                    network.happen(now, network::Due::Broken(end.other()))
                });
            }
        }
    }

    /// Returns whether the victim, in the same process and never paused, still has the connection.
    /// A node that has halted handles no connections: in a real process their sockets are closed by
    /// then.
    fn is_connected(&self, peer: usize) -> bool {
        let ByzantinePeer { end, victim, life, .. } = self.byzantine_peers[peer];
        let node = &self.nodes[victim];
        let open = self.network.is_open(end.other());
        let has_halted =
            || node.engine().is_some_and(|it| matches!(it.status().standing, Standing::Halted(_)));
        open && self.is_up(victim)
            && node.life == life
            && node.thawed_at < self.now
            && !has_halted()
    }

    /// Shows the turn of a node that has led before it, in a run with Byzantine peers.
    pub(super) fn see_former_leader(&mut self, node: usize, before: (Vitals, u64)) {
        // After a pause, it may have stepped down first, since its disk had not responded for so
        // long.
        let Some(engine) = self.engine(node).filter(|_| self.nodes[node].thawed_at < self.now)
        else {
            return;
        };
        let others = (0..self.nodes.len()).filter(|other| *other != node);
        let terms = others.filter_map(|other| self.vitals(other)).map(|vitals| vitals.term);
        self.judge(self.conduct.intruders.has_led(node, engine, before, terms));
    }

    /// Takes what the victim sends at its end of the connection.
    pub(super) fn send_to_byzantine_peer(&mut self, peer: usize, end: End, bytes: Bytes) {
        let ByzantinePeer { victim, kind, .. } = self.byzantine_peers[peer];
        if kind != Kind::ClaimWithoutReading {
            self.nodes[victim]
                .inbox
                .push(Input::Drained { conn: ConnId(end.number()), bytes: bytes.len() });
        }
        let checked = self.conduct.intruders.gets(peer, bytes);
        self.judge(checked);
    }
}
