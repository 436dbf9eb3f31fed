//! One connection: the state of its handshake, its queues and timers.

use alloc::boxed::Box;
use core::time::Duration;

use bytes::{Bytes, BytesMut};

use crate::fleet::replicas::{Introduction, Probe};
use crate::mutants::mutate;
use crate::transport::frame::{FrameDecoder, TooLarge};
use crate::transport::previous::Release;
use crate::transport::wire::{Frame, Hello};
use crate::types::{
    Address, CloseReason, ClusterId, DialId, Incarnation, Index, Instant, NodeId, StorageKind,
};

/// The largest frame during the handshake. A hello has a few hundred bytes.
const MAX_HELLO: usize = 4096;

/// Fewer bytes than this within a timeout count as no progress, unless they complete a frame or
/// empty the queue. Otherwise a single byte now and then would keep a large frame or queue in
/// memory forever.
const LEAST: usize = 16 << 10;

/// The initial capacity of the send buffer of an established link. It is reused after each send.
const ROOM: usize = 8 << 10;

#[derive(Clone, Debug, Hash)]
pub(super) struct Link {
    /// The peer's node id, from its certificate.
    pub(super) who: NodeId,
    pub(super) dialled_by_us: bool,
    pub(super) phase: Phase,
    /// What the peer understands, as far as its first message has shown.
    pub(super) release: Release,
    /// The last entry that admitted this node when it sent its hello.
    pub(super) seated_then: Option<Index>,
    pub(super) cutter: FrameDecoder,
    pub(super) out: BytesMut,
    /// The bytes that were passed to the driver and are not sent yet.
    pub(super) unsent: usize,
    /// The last progress in sending: the queue was empty, or enough bytes were sent.
    moved: Instant,
    /// The bytes sent since then.
    left: usize,
    /// The last progress in receiving: a complete frame, or enough bytes of one.
    pub(super) last_received: Instant,
    /// The bytes received since then.
    begun: usize,
    pub(super) spoke: Instant,
    /// When the handshake was completed.
    pub(super) established_at: Instant,
    /// The certificates were renewed since the handshake. The link is closed at this time unless a
    /// new one replaces it before.
    pub(super) outdated: Option<Instant>,
    /// The number of renewals that this node has named in its hello.
    pub(super) renewals_then: u32,
    /// When any byte last arrived.
    pub(super) last_byte: Instant,
    /// Set while the link is silent, and dials beside it get this time (`renewal.rs`).
    pub(super) dials_beside_within: Option<Duration>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Phase {
    /// The peer has dialled, and has to send its hello.
    AwaitHello,
    /// This node has dialled and sent its hello.
    AwaitWelcome,
    /// This node has accepted the hello. The peer may still refuse the welcome.
    AwaitConfirm(Partner),
    /// This node has sent its part of a probe. `dial` is `None` if the peer has dialled. Once the
    /// peer has `said` who it is, its details may follow.
    AwaitProbe { dial: Option<DialId>, said: Option<Box<(Probe, Introduction)>> },
    /// The handshake is complete.
    Up(Partner),
}

/// The relevant parts of the peer's hello.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Partner {
    /// The highest protocol version that both ends support.
    pub(super) version: u16,
    pub(super) incarnation: Incarnation,
    pub(super) boot: u128,
    pub(super) cluster: Option<ClusterId>,
    pub(super) leader_priority: u8,
    /// The last entry in the peer's log that names this incarnation as a member.
    pub(super) named: Option<Index>,
    pub(super) address: Option<Address>,
    pub(super) damaged: bool,
    /// The sum of the renewals of both ends at the handshake.
    pub(super) renewals: u64,
}

impl Link {
    pub(super) fn new(who: NodeId, dialled_by_us: bool, now: Instant) -> Link {
        Link {
            who,
            dialled_by_us,
            phase: if dialled_by_us { Phase::AwaitWelcome } else { Phase::AwaitHello },
            release: Release::Previous,
            seated_then: None,
            cutter: FrameDecoder::new(MAX_HELLO),
            out: BytesMut::new(),
            unsent: 0,
            moved: now,
            left: 0,
            last_received: now,
            begun: 0,
            spoke: now,
            established_at: now,
            outdated: None,
            renewals_then: 0,
            last_byte: now,
            dials_beside_within: None,
        }
    }

    pub(super) fn partner(&self) -> Option<&Partner> {
        match &self.phase {
            Phase::Up(partner) => Some(partner),
            Phase::AwaitHello
            | Phase::AwaitWelcome
            | Phase::AwaitConfirm(_)
            | Phase::AwaitProbe { .. } => None,
        }
    }

    /// Returns when the link has to be checked, unless something is sent or received before.
    pub(super) fn deadline(&self, rpc_timeout: Duration) -> Instant {
        let mut at = self.last_received + rpc_timeout;
        if self.partner().is_some() {
            at = at.min(self.spoke + rpc_timeout / 3);
            if self.unsent > 0 {
                at = at.min(self.moved + rpc_timeout);
            }
        }
        self.outdated.map_or(at, |outdated| outdated.min(at))
    }

    /// Returns `true` if there was no progress in receiving for the timeout.
    pub(super) fn is_silent(&self, now: Instant, rpc_timeout: Duration) -> bool {
        now.since(self.last_received) >= rpc_timeout
    }

    /// Returns `true` if there was no progress in sending for the timeout.
    pub(super) fn is_stuck(&self, now: Instant, rpc_timeout: Duration) -> bool {
        let is_stuck = self.stuck_for(now) >= rpc_timeout;
        mutate!(is_stuck, StuckLinkIsKept => false);
        is_stuck
    }

    /// Returns how long there was no progress in sending.
    pub(super) fn stuck_for(&self, now: Instant) -> Duration {
        let waits = self.partner().is_some() && self.unsent > 0;
        if waits { now.since(self.moved) } else { Duration::ZERO }
    }

    /// Returns `true` if this node wants another link in its place.
    pub(super) fn is_outdated(&self) -> bool {
        self.outdated.is_some() || self.dials_beside_within.is_some()
    }

    /// Returns `true` if the link is from before a certificate renewal, and its time to be replaced
    /// is over.
    pub(super) fn is_over(&self, now: Instant) -> bool {
        self.outdated.is_some_and(|end| end <= now)
    }

    /// Returns `true` if both ends support a protocol version.
    pub(super) fn speaks(&self, version: u16) -> bool {
        self.partner().is_some_and(|partner| partner.version >= version)
    }

    /// Returns `true` if the peer has damaged files.
    pub(super) fn is_damaged(&self) -> bool {
        self.partner().is_some_and(|partner| partner.damaged)
    }

    /// Completes the handshake. From now on, frames of the full size are accepted.
    pub(super) fn establish(&mut self, partner: Partner, max_frame: usize) {
        self.phase = Phase::Up(partner);
        self.cutter.set_max_frame(max_frame);
        let queued = core::mem::replace(&mut self.out, BytesMut::with_capacity(ROOM));
        self.out.extend_from_slice(&queued);
    }

    pub(super) fn push(&mut self, bytes: Bytes, now: Instant) {
        self.begun += bytes.len();
        (self.last_byte, self.dials_beside_within) = (now, None);
        // During the handshake, only complete frames count as progress.
        let is_met = self.partner().is_some();
        let counts = is_met && self.begun >= LEAST;
        mutate!(counts, TrickleKeepsLink => is_met, TrickleKeepsStranger => counts || !is_met);
        if counts {
            self.note_received(now);
        }
        self.cutter.push(bytes);
    }

    fn note_received(&mut self, now: Instant) {
        self.last_received = now;
        self.begun = 0;
    }

    /// Takes the queued bytes for the driver.
    pub(super) fn take_queued(&mut self, now: Instant) -> Bytes {
        if self.unsent == 0 {
            self.has_moved(now);
        }
        self.unsent += self.out.len();
        take_bytes(&mut self.out)
    }

    /// Notes that the driver has sent this number of bytes.
    pub(super) fn drained(&mut self, bytes: usize, now: Instant) {
        self.unsent = self.unsent.saturating_sub(bytes);
        self.left += bytes;
        if self.unsent == 0 || self.left >= LEAST {
            self.has_moved(now);
        }
    }

    fn has_moved(&mut self, now: Instant) {
        self.moved = now;
        self.left = 0;
    }

    #[cfg(any(test, feature = "inspect"))]
    pub(super) fn unread(&self) -> usize {
        self.cutter.unread()
    }

    /// Returns `true` if a long message is arriving over an established link.
    pub(super) fn is_receiving(&self) -> bool {
        self.cutter.is_in_long_frame() && self.partner().is_some()
    }

    /// Returns the body of the next frame, if it is complete.
    pub(super) fn next_frame(&mut self, now: Instant) -> Result<Option<Bytes>, CloseReason> {
        match self.cutter.next() {
            Ok(None) => Ok(None),
            Ok(Some(body)) => {
                if self.partner().is_some() {
                    self.note_received(now);
                }
                // The socket may take no bytes for seconds while the peer reads what the system has
                // buffered.
                if self.unsent > 0 && Frame::is_reply(&body) {
                    self.has_moved(now);
                }
                Ok(Some(body))
            }
            Err(TooLarge { size, limit }) => Err(CloseReason::FrameTooLarge { size, limit }),
        }
    }
}

/// Empties a send buffer. A large one is replaced, so that a connection does not keep memory for
/// its largest message.
#[inline]
pub(super) fn take_bytes(out: &mut BytesMut) -> Bytes {
    let bytes = out.split().freeze();
    if bytes.len() > ROOM {
        *out = BytesMut::with_capacity(ROOM);
    }
    bytes
}

/// Checks the hello of a peer. Both ends come to the same result.
pub(super) fn check_hello(ours: &Hello, theirs: &Hello) -> Result<(), CloseReason> {
    if theirs.versions.0 > ours.versions.1 || theirs.versions.1 < ours.versions.0 {
        return Err(CloseReason::Version { theirs: theirs.versions });
    }
    let names_differ = theirs.cluster_name != ours.cluster_name;
    mutate!(names_differ, ClusterNameUnchecked => false);
    if names_differ {
        return Err(CloseReason::ClusterName {
            theirs: theirs.cluster_name.chars().take(63).collect(),
        });
    }
    let differing_ids = ours.cluster.zip(theirs.cluster).filter(|(ours, theirs)| ours != theirs);
    mutate!(differing_ids, ClusterIdUnchecked => None);
    if let Some((ours, theirs)) = differing_ids {
        return Err(CloseReason::OtherCluster { theirs, ours });
    }
    if ours.storage != theirs.storage {
        return Err(CloseReason::OtherStorage { on_disk: theirs.storage == StorageKind::Disk });
    }
    match (ours.cluster, theirs.cluster) {
        (None, None) if ours.initial_members.is_none() || theirs.initial_members.is_none() => {
            Err(CloseReason::Unfounded)
        }
        (None, None) if ours.initial_members != theirs.initial_members => {
            Err(CloseReason::MembersDisagree)
        }
        _ => Ok(()),
    }
}
