//! The time by which keys expire, and the entries that carry it.
//!
//! The present time is a part of the replicated state, and only entries advance it. A leader stamps them:
//!
//! 1. It counts on from the time in the state by its own clock, and from one point for all of its term. So each node counts
//!    for how long it has known the present time.
//! 2. One turn counts for an election timeout at most. Nothing expires because a machine slept, or because its clock jumped.
//! 3. The count is never far ahead of the time in the state ([`Expiries::most_ahead`]). An outage, or a full disk, lets nothing
//!    expire all at once when it is over.

use core::time::Duration;

use super::messages::check_room;
use super::own::EngineSettings;
use crate::kv::{Expiries, Machine};
use crate::mutants::{Mutant, is, mutate};
use crate::raft::Raft;
use crate::types::{Index, Instant, Payload, Term, millis};

/// The shortest time between two entries that let keys expire.
const PAUSE: Duration = Duration::from_millis(10);

/// The size of such an entry.
const SIZE: usize = 32;

/// What this node takes for the present time.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct ExpiryClock {
    reading: Duration,
    /// The time of the last turn.
    looked: Option<Instant>,
    /// The last entry that this node has appended to let keys expire, and the earliest time for the next.
    last_tick: (Term, Index),
    not_before: Instant,
}

impl ExpiryClock {
    /// Counts the time since the last turn.
    pub(super) fn look(&mut self, now: Instant, longest: Duration, expiries: &Expiries) {
        let since = self.looked.replace(now).map_or(Duration::ZERO, |looked| now.since(looked));
        self.reading += if since > longest && !is(Mutant::SleepAges) { longest } else { since };
        let most = Duration::from_millis(expiries.time().saturating_add(expiries.most_ahead()));
        if self.reading > most && !is(Mutant::OutageAges) {
            self.reading = most;
        }
    }

    /// Follows the time in the state after an entry was applied, or a snapshot. What this leader has stamped itself is no news.
    pub(super) fn follow(&mut self, raft: &Raft, kv: &Machine) {
        let is_news = !raft.is_of_own_term(kv.applied());
        mutate!(is_news, CountsFromStampToStamp => true, NewLeaderBeginsAtZero => false);
        if is_news {
            self.reading = Duration::from_millis(kv.expiries().time());
        }
    }

    /// Returns the present time.
    pub(super) fn time(&self) -> u64 {
        millis(self.reading)
    }

    /// Returns the time for an entry that this leader appends. `None`: entries of its predecessors, which may have later times,
    /// are not all applied yet.
    pub(super) fn stamp(&self, raft: &Raft, kv: &Machine) -> Option<u64> {
        raft.is_of_own_term(kv.applied()).then(|| self.time())
    }

    /// Returns when this leader has to append an entry with the time: when something expires, and otherwise often enough that a
    /// next leader knows it well.
    pub(super) fn tick_at(&self, now: Instant, raft: &Raft, kv: &Machine) -> Option<Instant> {
        let expiries = kv.expiries();
        let first = expiries.first().or(is(Mutant::TicksUnasked).then_some(u64::MAX))?;
        let due = first.min(expiries.time().saturating_add(expiries.most_ahead() / 2));
        let is_under_way = self.last_tick.0 == raft.term() && self.last_tick.1 > kv.applied();
        let is_ready = !is_under_way && raft.takes_proposals() && self.stamp(raft, kv).is_some();
        if !is_ready || is(Mutant::NoTickWhenIdle) {
            return None;
        }
        let left = Duration::from_millis(due).saturating_sub(self.reading);
        Some((now + left).max(self.not_before))
    }

    /// Appends an entry with the time, if it is due.
    pub(super) fn tick(&mut self, now: Instant, settings: &EngineSettings, raft: &mut Raft, kv: &Machine) {
        if self.tick_at(now, raft, kv).is_none_or(|at| at > now) {
            return;
        }
        if check_room(raft, &settings.limits, SIZE).is_err() {
            // Nothing expires until there is room.
            self.not_before = now + settings.heartbeat;
            return;
        }
        if let Ok(index) = raft.propose(Payload::Tick(self.time())) {
            self.last_tick = (raft.term(), index);
            self.not_before = now + PAUSE;
        }
    }
}
