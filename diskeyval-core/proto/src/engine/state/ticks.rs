//! The time by which keys expire, and the entries that carry it.
//!
//! The present time is a part of the replicated state, and only entries advance it. A leader stamps them:
//!
//! 1. It counts on from the time in the state by its own clock, and from one point for all of its term. So each node counts
//!    for how long it has known the present time.
//! 2. One turn counts for an election timeout at most. Nothing expires because a machine slept, or because its clock jumped.
//! 3. The count is never far ahead of the time in the state ([`Expiries::most_ahead`]). An outage, or a full disk, lets nothing
//!    expire all at once when it is over.
//! 4. A tick expires 4096 keys at most. While more are due, each round has twice the ticks of the round before, up to
//!    [`MOST_IN_ROUND`]. Writes bring further ticks with them, which expire more keys than the writes can set.
//! 5. A node that restarts knows only the time in its log. So a leader writes the time when a member links to it, and before it
//!    stops or hands over.

use core::time::Duration;

use crate::engine::own::EngineSettings;
use crate::engine::state::room::check_reserve;
use crate::kv::{Expiries, MOST_AT_ONCE, Machine};
use crate::mutants::{Mutant, is, mutate};
use crate::raft::Raft;
use crate::types::{Content, Index, Instant, Term, millis};

/// The shortest time between two rounds of ticks, unless the first round has left keys that were due.
const PAUSE: Duration = Duration::from_millis(10);

/// The size of a tick.
const SIZE: usize = 32;

/// The most ticks of a round. A full one uses up the allowance of a turn (`applying.rs`).
const MOST_IN_ROUND: usize = 8;

/// While keys are due, a tick follows each so many operations of batches.
const OPERATIONS_FOR_TICK: usize = MOST_AT_ONCE / 4 * 3;

/// What this node takes for the present time.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct ExpiryClock {
    reading: Duration,
    /// The time of the last turn.
    last_turn: Option<Instant>,
    /// The last round of ticks that this node has appended, and the earliest time for the next.
    round: Round,
    not_before: Instant,
    /// The operations that this leader has appended, and for which no tick has followed.
    operations: usize,
    /// A member has linked since the last pass.
    has_new_link: bool,
    /// A leadership transfer was in progress in the last pass.
    hands_over: bool,
}

/// Ticks that were appended together because something was due.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Round {
    term: Term,
    last: Index,
    time: u64,
    ticks: usize,
}

impl ExpiryClock {
    /// Counts the time since the last turn.
    #[inline(always)]
    pub(in crate::engine) fn advance(&mut self, now: Instant, longest: Duration, expiries: &Expiries) {
        let since = self.last_turn.replace(now).map_or(Duration::ZERO, |last_turn| now.since(last_turn));
        let counted = if since > longest { longest } else { since };
        mutate!(counted, SleepAges => since);
        self.reading += counted;
        let most = Duration::from_millis(expiries.time().saturating_add(expiries.most_ahead()));
        if self.reading > most {
            if is(Mutant::OutageAges) {
                return;
            }
            self.reading = most;
        }
    }

    /// Follows the time in the state after an entry was applied, or a snapshot. Ignore this leader's own timestamps.
    pub(in crate::engine) fn follow(&mut self, raft: &Raft, kv: &Machine) {
        let is_news = !raft.is_of_own_term(kv.applied());
        mutate!(is_news, CountsFromStampToStamp => true, NewLeaderBeginsAtZero => false);
        if is_news {
            self.reading = Duration::from_millis(kv.expiries().time());
        }
    }

    /// Returns the present time.
    pub(in crate::engine) fn time(&self) -> u64 {
        millis(self.reading)
    }

    /// Returns the time for an entry that this leader appends. `None`: entries of its predecessors, which may have later times,
    /// are not all applied yet.
    pub(in crate::engine) fn stamp(&self, raft: &Raft, kv: &Machine) -> Option<u64> {
        raft.is_of_own_term(kv.applied()).then(|| self.time())
    }

    /// Returns when this leader has to append an entry with the time: when something expires, and otherwise often enough that a
    /// next leader knows it well.
    #[inline]
    pub(in crate::engine) fn tick_at(&self, now: Instant, raft: &Raft, kv: &Machine) -> Option<Instant> {
        if !raft.is_leader() {
            return None;
        }
        let first = kv.expiries().first();
        mutate!(first, TicksUnasked => first.or(Some(u64::MAX)));
        self.tick_for(first?, now, raft, kv)
    }

    /// Returns the time of the next tick if `first` is the earliest expiry.
    #[inline(never)]
    fn tick_for(&self, first: u64, now: Instant, raft: &Raft, kv: &Machine) -> Option<Instant> {
        let expiries = kv.expiries();
        let due = first.min(expiries.time().saturating_add(expiries.most_ahead() / 2));
        let is_under_way = self.round.term == raft.term() && self.round.last > kv.applied();
        let is_ready = !is_under_way && raft.takes_proposals() && self.stamp(raft, kv).is_some();
        if !is_ready {
            return None;
        }
        if is(Mutant::NoTickWhenIdle) {
            return None;
        }
        if self.has_backlog(kv) {
            return Some(now);
        }
        let left = Duration::from_millis(due).saturating_sub(self.reading);
        Some((now + left).max(self.not_before))
    }

    /// Returns `true` if something that was due for the last round has not expired.
    fn has_backlog(&self, kv: &Machine) -> bool {
        let has_backlog =
            self.round.ticks > 0 && kv.expiries().first().is_some_and(|first| first <= self.round.time);
        mutate!(has_backlog, OneTickAtATime => false);
        has_backlog
    }

    /// Notes a write that this leader appends. Only batches can make keys expire.
    pub(in crate::engine) fn note_write(&mut self, content: &Content) {
        if let Content::Batch(operations) = content {
            self.operations += operations.len();
        }
    }

    /// Appends the ticks that are due.
    pub(in crate::engine) fn tick(
        &mut self,
        now: Instant,
        settings: &EngineSettings,
        raft: &mut Raft,
        kv: &Machine,
    ) {
        if self.operations >= OPERATIONS_FOR_TICK {
            self.keep_up_with_writes(settings, raft, kv);
        }
        if self.tick_at(now, raft, kv).is_none_or(|at| at > now) {
            return;
        }
        let ticks = if self.has_backlog(kv) { (2 * self.round.ticks).min(MOST_IN_ROUND) } else { 1 };
        let mut last_appended = None;
        for _ in 0..ticks {
            let Some(index) = self.append(settings, raft, kv) else { break };
            last_appended = Some(index);
        }
        if let Some(last) = last_appended {
            self.round = Round { term: raft.term(), last, time: self.time(), ticks };
            self.not_before = now + PAUSE;
        } else {
            // Nothing expires until there is room.
            self.round.ticks = 0;
            self.not_before = now + settings.heartbeat;
        }
    }

    fn keep_up_with_writes(&mut self, settings: &EngineSettings, raft: &mut Raft, kv: &Machine) {
        let ticks = self.operations / OPERATIONS_FOR_TICK;
        self.operations %= OPERATIONS_FOR_TICK;
        let is_due = kv.expiries().first().is_some_and(|first| first <= self.time());
        if is_due && raft.takes_proposals() {
            if is(Mutant::OneTickAtATime) {
                return;
            }
            for _ in 0..ticks {
                self.append(settings, raft, kv);
            }
        }
    }

    /// Notes that a member has linked. It may have restarted.
    pub(in crate::engine) fn note_link(&mut self) {
        self.has_new_link = true;
    }

    /// Writes the time if a member has linked, or a leadership transfer has begun.
    #[inline]
    pub(in crate::engine) fn pass_time_on(
        &mut self,
        settings: &EngineSettings,
        raft: &mut Raft,
        kv: &Machine,
    ) {
        let handed_over = core::mem::replace(&mut self.hands_over, raft.is_handing_over());
        let has_new_link = core::mem::take(&mut self.has_new_link);
        // Each tick delays a transfer by a round trip, so a transfer gets only one.
        let is_needed = if self.hands_over { !handed_over } else { has_new_link };
        if is_needed {
            self.write_time(settings, raft, kv);
        }
    }

    /// Appends a tick if this node leads, something expires, and the time in the state is not the present one.
    pub(in crate::engine) fn write_time(&mut self, settings: &EngineSettings, raft: &mut Raft, kv: &Machine) {
        let written = kv.expiries().time().max(self.round.time);
        if kv.expiries().first().is_some()
            && self.time() >= written.saturating_add(millis(PAUSE))
            && let Some(last) = self.append(settings, raft, kv)
        {
            self.round = Round { term: raft.term(), last, time: self.time(), ticks: 1 };
        }
    }

    /// Appends a tick, if this node leads and has room.
    fn append(&self, settings: &EngineSettings, raft: &mut Raft, kv: &Machine) -> Option<Index> {
        let time = self.stamp(raft, kv)?;
        check_reserve(raft, &settings.limits, SIZE).ok()?;
        raft.propose_tick(time).ok()
    }
}
