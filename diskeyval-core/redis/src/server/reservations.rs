//! Nodes take turns with keys that clients of several nodes change.
//!
//! A commit conflicts if another node has changed a key since the view, and the leader would win
//! every such race. So a node that has lost *reserves* the keys, by a key of its own in the store.
//! No node commits while an older reservation than its own has one of the keys. A reservation ends
//! with the next commit of its node, or when its time is over.
//!
//! Reservations only decide who goes next. Every commit still checks its read set.

use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Action, OpExt, ViewExt, millis};
use diskeyval_proto::{Expiry, Instant, KeyRange, Op, Read, View};
use xxhash_rust::xxh3::xxh3_64;

use super::views::Queue;
use super::{Ask, InFlight, Server};
use crate::ClientId;

/// The prefix of the keys of reservations. The id of a node follows, and the value is a
/// [`KeyFilter`].
const RESERVATIONS: &str = "__redis__/claim/";

/// For how long after a reservation the blind writes of its keys take turns, too.
const CONTESTED_FOR: Duration = Duration::from_secs(1);

/// How often a node with nothing but blind writes reads the reservations.
const READ_INTERVAL: Duration = Duration::from_millis(50);

/// The pause before a node asks again whether it has its turn.
const TURN_INTERVAL: Duration = Duration::from_millis(1);

/// A set of keys, with one bit for each. Keys that share a bit only wait for each other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct KeyFilter([u8; 32]);

impl KeyFilter {
    pub(super) fn of<'k>(keys: impl IntoIterator<Item = &'k Bytes>) -> KeyFilter {
        let mut filter = KeyFilter::default();
        for [bit, ..] in keys.into_iter().map(|key| xxh3_64(key).to_le_bytes()) {
            filter.0[usize::from(bit / 8)] |= 1 << (bit % 8);
        }
        filter
    }

    fn overlaps(&self, other: &KeyFilter) -> bool {
        self.0.iter().zip(other.0).any(|(one, other)| one & other != 0)
    }

    fn add(&mut self, bits: &[u8]) {
        self.0.iter_mut().zip(bits).for_each(|(one, other)| *one |= other);
    }
}

#[derive(Debug)]
pub(super) struct Reservations {
    own_key: Bytes,
    all: KeyRange,
    /// The time limit of a request. A reservation lives half as long.
    timeout: Duration,
    /// Whether this node has a reservation, as far as it knows.
    has_own: bool,
    /// The keys for which other nodes come first, by the latest view.
    of_others: Option<KeyFilter>,
    read_at: Instant,
    /// The keys of recent reservations, and until when they count.
    contested: (KeyFilter, Instant),
    /// The clients that wait for the turn of this node, since when, and for which keys.
    waiting: Vec<ClientId>,
    since: Instant,
    wanted: KeyFilter,
    /// Whether a request about the turn is in flight, and when the next one is due.
    pub(super) is_asking: bool,
    ask_at: Instant,
    /// Until when the reservations of others are ignored. While the cluster takes no writes, none
    /// expires.
    ignored_until: Instant,
}

impl Reservations {
    pub(super) fn new(node: &str, timeout: Duration) -> Reservations {
        Reservations {
            own_key: format!("{RESERVATIONS}{node}").into(),
            all: KeyRange::prefix(RESERVATIONS),
            timeout,
            has_own: false,
            of_others: None,
            read_at: Instant::ZERO,
            contested: Default::default(),
            waiting: Vec::new(),
            since: Instant::ZERO,
            wanted: KeyFilter::default(),
            is_asking: false,
            ask_at: Instant::ZERO,
            ignored_until: Instant::ZERO,
        }
    }

    /// Reads the reservations of all nodes.
    pub(super) fn read(&mut self, view: &View, now: Instant) {
        (self.read_at, self.of_others) = (now, None);
        for (_, reservation) in view.pairs(&self.all) {
            if self.contested.1 <= now {
                self.contested = (KeyFilter::default(), now + CONTESTED_FOR);
            }
            self.contested.0.add(reservation.value);
            if view.find(&self.own_key).is_none_or(|own| reservation.revision < own.revision) {
                self.of_others.get_or_insert_default().add(reservation.value);
            }
        }
    }

    /// Returns `true`, once, if the reservations should be read again.
    pub(super) fn is_read_due(&mut self, now: Instant) -> bool {
        let is_due = self.read_at + READ_INTERVAL <= now;
        if is_due {
            self.read_at = now;
        }
        is_due
    }

    /// Returns whether a key was reserved lately.
    pub(super) fn is_contested(&self, key: &Bytes, now: Instant) -> bool {
        now < self.contested.1 && KeyFilter::of([key]).overlaps(&self.contested.0)
    }

    /// Returns `true` if another node comes first with one of these keys.
    pub(super) fn must_wait<'k>(
        &self,
        keys: impl Iterator<Item = &'k Bytes>,
        now: Instant,
    ) -> bool {
        self.ignored_until <= now
            && self.of_others.is_some_and(|reserved| KeyFilter::of(keys).overlaps(&reserved))
    }

    /// Lets a client wait for the turn of this node.
    pub(super) fn wait(&mut self, id: ClientId, keys: &KeyFilter, now: Instant) {
        if self.waiting.is_empty() {
            (self.since, self.wanted) = (now, KeyFilter::default());
        }
        self.wanted.add(&keys.0);
        self.waiting.push(id);
    }

    pub(super) fn due_at(&self) -> Option<Instant> {
        (!self.waiting.is_empty() && !self.is_asking).then_some(self.ask_at)
    }

    /// Returns the operation that ends the reservation of this node, if no client waits and a batch
    /// has room for it.
    pub(super) fn end_if(&mut self, has_room: impl FnOnce(&Op) -> bool) -> Option<Op> {
        let end = (self.has_own && self.waiting.is_empty())
            .then(|| Op::delete(self.own_key.clone()))
            .filter(has_room);
        self.has_own &= end.is_none();
        end
    }

    /// The batch that was to end the reservation has failed.
    pub(super) fn keep(&mut self) {
        self.has_own = true;
    }
}

impl Server {
    /// Makes the reservation for the clients that wait, asks whether it is their turn, or ends a
    /// reservation that nobody needs.
    pub(super) fn reserve(&mut self) {
        let reservations = &mut self.reservations;
        if reservations.is_asking {
            return;
        }
        let (ask, purpose) = if reservations.waiting.is_empty() {
            let is_needed =
                self.queues.is_used(Queue::Retry) || !self.commits.is_priority_within([]);
            let Some(end) = reservations.end_if(|_| !is_needed) else { return };
            (Ask::Batch(end.into()), InFlight::Reservation)
        } else if self.now < reservations.ask_at {
            return;
        } else if reservations.has_own {
            (Ask::View(Read::Linearizable), InFlight::Turn)
        } else {
            reservations.has_own = true;
            let ttl = Expiry::After(Duration::from_millis(millis(reservations.timeout) / 2));
            let set = Op::new(
                reservations.own_key.clone(),
                Action::Set(reservations.wanted.0.to_vec().into(), ttl),
            );
            (Ask::Batch(set.into()), InFlight::Reservation)
        };
        reservations.is_asking = true;
        self.ask(ask, purpose);
    }

    /// Lets the waiting clients go on if no other node comes first. Without a view, they ask for
    /// one themselves, and get its error.
    pub(super) fn on_turn(&mut self, view: Option<View>) {
        let reservations = &mut self.reservations;
        reservations.is_asking = false;
        let Some(view) = view else {
            return core::mem::take(&mut reservations.waiting)
                .into_iter()
                .for_each(|id| self.queues.push(Queue::Update, id, self.now));
        };
        reservations.read(&view, self.now);
        reservations.has_own = view.find(&reservations.own_key).is_some();
        if reservations.of_others.is_some_and(|reserved| reserved.overlaps(&reservations.wanted)) {
            if self.now <= reservations.since + reservations.timeout {
                reservations.ask_at = self.now + TURN_INTERVAL;
                return;
            }
            reservations.ignored_until = self.now + reservations.timeout;
        }
        core::mem::take(&mut reservations.waiting).into_iter().for_each(|id| self.queue_retry(id));
    }
}
