//! Nodes take turns with keys that clients of several of them change.
//!
//! A commit fails if another node has changed a key since the view, and the leader would win every such race. So a node that has
//! lost *claims* the keys, by a key of its own in the store. No node commits while an older claim than its own names one of the
//! keys, and a claim ends with the next commit of its node, or when its time is over.
//!
//! Claims only decide who goes next. Every commit still checks what it has read.

use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Action, OpExt, millis};
use diskeyval_proto::{Expiry, Instant, KeyRange, Op, View};
use xxhash_rust::xxh3::xxh3_64;

use crate::ClientId;

/// Followed by the id of a node.
const CLAIM: &str = "__redis__/claim/";

/// For how long after a claim plain writes of its keys take turns, too.
const REMEMBERED: Duration = Duration::from_secs(1);

/// How often a node whose clients read nothing reads the claims.
const READ_EVERY: Duration = Duration::from_millis(50);

/// The pause before waiting clients try again.
const RETRY_PAUSE: Duration = Duration::from_millis(1);

/// A set of keys, with one bit for each. Keys that share a bit only wait for each other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct KeySet([u8; 32]);

impl KeySet {
    pub(super) fn of<'k>(keys: impl Iterator<Item = &'k Bytes>) -> KeySet {
        let mut set = KeySet::default();
        for [bit, ..] in keys.map(|key| xxh3_64(key).to_le_bytes()) {
            set.0[usize::from(bit / 8)] |= 1 << (bit % 8);
        }
        set
    }

    pub(super) fn meets(&self, other: &KeySet) -> bool {
        self.0.iter().zip(other.0).any(|(one, other)| one & other != 0)
    }

    fn add(&mut self, bits: &[u8]) {
        self.0.iter_mut().zip(bits).for_each(|(one, other)| *one |= other);
    }
}

#[derive(Debug)]
pub(super) struct Claims {
    own: Bytes,
    all: KeyRange,
    /// The time limit of a request. A claim lives half as long.
    budget: Duration,
    /// Whether this node has a claim, as far as it knows.
    has_own: bool,
    /// The clients that wait for the turn of this node, since when, and for which keys.
    pub(super) waiting: Vec<ClientId>,
    since: Instant,
    wanted: KeySet,
    /// How many of them had waited when the present view was asked for. Later waiters need a newer view.
    pub(super) had_waited: usize,
    /// When they look again.
    pub(super) again_at: Instant,
    /// The keys of recent claims, and until when they count.
    contested: (KeySet, Instant),
    read_at: Instant,
}

impl Claims {
    pub(super) fn new(node: &str, budget: Duration) -> Claims {
        let (own, all) = (format!("{CLAIM}{node}").into(), KeyRange::prefix(CLAIM));
        let (waiting, wanted, contested) = Default::default();
        Claims {
            own,
            all,
            budget,
            has_own: false,
            waiting,
            since: Instant::ZERO,
            wanted,
            had_waited: 0,
            again_at: Instant::ZERO,
            contested,
            read_at: Instant::ZERO,
        }
    }

    /// Returns the keys for which other nodes come first.
    pub(super) fn read(&mut self, view: &View, now: Instant) -> KeySet {
        self.read_at = now;
        let mut taken = KeySet::default();
        for (_, claim) in view.range(&self.all) {
            if self.contested.1 <= now {
                self.contested = (KeySet::default(), now + REMEMBERED);
            }
            self.contested.0.add(&claim.value);
            if view.get(&self.own).is_none_or(|own| claim.revision < own.revision) {
                taken.add(&claim.value);
            }
        }
        // While the cluster takes no writes, no claim expires.
        if !self.waiting.is_empty() && self.since + self.budget < now { KeySet::default() } else { taken }
    }

    /// Returns `true`, once, if the claims should be read again.
    pub(super) fn is_read_due(&mut self, now: Instant) -> bool {
        let is_due = self.read_at + READ_EVERY <= now;
        if is_due {
            self.read_at = now;
        }
        is_due
    }

    /// Returns whether one of these keys was claimed lately.
    pub(super) fn are_contested<'k>(&self, keys: impl Iterator<Item = &'k Bytes>, now: Instant) -> bool {
        now < self.contested.1 && KeySet::of(keys).meets(&self.contested.0)
    }

    /// Lets a client wait for the turn of this node.
    pub(super) fn wait(&mut self, id: ClientId, keys: &KeySet, now: Instant) {
        if self.waiting.is_empty() {
            (self.since, self.wanted) = (now, KeySet::default());
        }
        self.wanted.add(&keys.0);
        self.waiting.push(id);
    }

    /// Returns whether the waiting clients may go on with this view.
    pub(super) fn has_turn(&mut self, view: &View, taken: &KeySet, now: Instant) -> bool {
        self.has_own = view.get(&self.own).is_some();
        let has_turn = self.waiting.is_empty() || !self.wanted.meets(taken);
        self.again_at = if has_turn { now } else { now + RETRY_PAUSE };
        has_turn
    }

    /// Returns the waiting clients that can use the present view.
    pub(super) fn release(&mut self, now: Instant) -> impl Iterator<Item = ClientId> {
        self.since = now;
        self.waiting.drain(..self.had_waited)
    }

    /// Returns the operation that makes a claim, if clients wait without one.
    pub(super) fn claim(&mut self) -> Option<Op> {
        (!self.waiting.is_empty() && !self.has_own).then(|| {
            self.has_own = true;
            let life = Expiry::After(Duration::from_millis(millis(self.budget) / 2));
            Op::new(self.own.clone(), Action::Set(self.wanted.0.to_vec().into(), life))
        })
    }

    /// Returns the operation that ends the claim of this node, if it has one.
    pub(super) fn end(&self) -> Option<Op> {
        self.has_own.then(|| Op::delete(self.own.clone()))
    }
}
