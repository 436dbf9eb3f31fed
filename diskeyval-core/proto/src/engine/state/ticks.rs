//! The time by which keys expire, and the entries that carry it. A *tick* is an entry that carries
//! only the time.
//!
//! The present time is a part of the replicated state, and only entries advance it. A leader stamps
//! them:
//!
//! 1. It counts on from the time in the state by its own clock, and from one point for all of its
//!    term. So each node counts for how long it has known the present time.
//! 2. One turn counts for the patience at most: the election timeout, or more if the process keeps
//!    standing still. So time passes while this node stays leader, but little passes because a
//!    machine slept, or because its clock jumped.
//! 3. The count is never far ahead of the time in the state ([`Expiries::max_time_jump`]). An
//!    outage, or a full disk, lets no lease end when it is over. Keys make up for it by the
//!    calendar (`dates.rs`), which needs the whole count while nothing expires.
//! 4. A tick expires 4096 keys at most. While more are due, each *round* of ticks is twice as long
//!    as the one before, up to [`MAX_TICKS_PER_ROUND`]. Writes bring further ticks with them, which
//!    expire more keys than the writes can set.
//! 5. A node that restarts knows only the time in its log. So a leader writes the time when a
//!    member links to it, and before it stops or hands over.

use core::time::Duration;

use crate::engine::own::EngineSettings;
use crate::engine::state::room::check_reserve;
use crate::kv::{Expiries, MAX_EXPIRED_PER_TICK, Machine};
use crate::mutants::{Mutant, is, mutate};
use crate::raft::Raft;
use crate::types::{Content, Index, Instant, Term, millis};

/// The shortest time between two rounds of ticks, unless the first round has left keys that were
/// due.
const MIN_ROUND_INTERVAL: Duration = Duration::from_millis(10);

/// The size of a tick in the log.
const TICK_BYTES: usize = 32;

/// The maximum number of ticks in a round. A full round uses up the allowance of a turn
/// (`applying.rs`).
const MAX_TICKS_PER_ROUND: usize = 8;

/// The number of operations in batches after which a tick follows, while keys are due.
const OPERATIONS_PER_TICK: usize = MAX_EXPIRED_PER_TICK / 4 * 3;

/// This node's estimate of the time by which keys expire.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct ExpiryClock {
    /// The present time: the time in the state, plus the time that this node has counted since.
    reading: Duration,
    /// The time by which entries of a term age keys, as far as they are not applied yet. They may
    /// never be, so it is no part of `reading`.
    ageing: (Term, u64),
    /// The time of the last turn.
    last_turn: Option<Instant>,
    /// The last round of ticks that this node has appended.
    last_round: Round,
    /// The earliest time for the next round.
    next_round_at: Instant,
    /// The operations that this leader has appended, and for which no tick has followed.
    operations: usize,
    /// A member has linked since the last pass.
    has_new_link: bool,
    /// A leadership transfer was in progress in the last pass.
    is_transferring_leadership: bool,
}

/// Time that has passed by the clock of this node, and was not counted.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(in crate::engine) struct Dropped {
    pub(super) all: Duration,
    /// The part that was dropped by rule 2.
    pub(super) in_one_turn: Duration,
}

/// Ticks that were appended together because something was due.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Round {
    term: Term,
    /// The index of the last tick.
    last: Index,
    /// The time in the ticks, in milliseconds.
    time: u64,
    /// The number of ticks that the round was to have. Reset to zero if the next round finds no
    /// room.
    ticks: usize,
}

impl ExpiryClock {
    /// Counts the time since the last turn, up to `max_step`. Returns what it has dropped.
    #[inline(always)]
    pub(in crate::engine) fn advance(
        &mut self,
        now: Instant,
        max_step: Duration,
        expiries: &Expiries,
    ) -> Option<Dropped> {
        let elapsed = self.last_turn.replace(now).map_or_default(|last_turn| now.since(last_turn));
        let counted = if elapsed > max_step { max_step } else { elapsed };
        mutate!(counted, SleepAges => elapsed);
        mutate!(counted, StallsSlowTtls => counted.min(Duration::from_millis(300)));
        self.reading += counted;
        let max_reading =
            Duration::from_millis(expiries.time().saturating_add(expiries.max_time_jump()));
        let is_capped = self.reading > max_reading
            && (expiries.dates().calendar.is_none() || expiries.earliest_time().is_some())
            && !is(Mutant::OutageAges);
        if !is_capped && counted == elapsed {
            return None;
        }
        let beyond = if is_capped { self.reading - max_reading } else { Duration::ZERO };
        self.reading -= beyond;
        Some(Dropped { all: elapsed - counted + beyond, in_one_turn: elapsed - counted })
    }

    /// Records that this leader has appended an entry which ages keys.
    pub(super) fn expect_ageing(&mut self, term: Term, aged: u64) {
        self.ageing = (term, self.unapplied_ageing(term) + aged);
    }

    /// Counts the time by which an applied entry has aged keys.
    pub(in crate::engine) fn on_aged(&mut self, raft: &Raft, aged: u64) {
        self.reading += Duration::from_millis(aged);
        self.ageing.1 = self.unapplied_ageing(raft.term()).saturating_sub(aged);
    }

    fn unapplied_ageing(&self, term: Term) -> u64 {
        if self.ageing.0 == term { self.ageing.1 } else { 0 }
    }

    /// Follows the time in the state after an entry or a snapshot was applied. Ignores this
    /// leader's own timestamps.
    pub(in crate::engine) fn follow(&mut self, raft: &Raft, kv: &Machine) {
        let is_from_other_leader = !raft.is_of_own_term(kv.applied());
        mutate!(
            is_from_other_leader,
            CountsFromStampToStamp => true,
            NewLeaderBeginsAtZero => false
        );
        if is_from_other_leader {
            self.reading = Duration::from_millis(kv.expiries().time());
        }
    }

    /// Returns the present time, in milliseconds.
    pub(in crate::engine) fn time(&self) -> u64 {
        millis(self.reading)
    }

    /// Returns the time for an entry that this leader appends. `None`: entries of its predecessors,
    /// which may have later times, are not all applied yet.
    pub(in crate::engine) fn stamp(&self, raft: &Raft, kv: &Machine) -> Option<u64> {
        raft.is_of_own_term(kv.applied()).then(|| self.time() + self.unapplied_ageing(raft.term()))
    }

    /// Returns when this leader has to append an entry with the time: when something expires, and
    /// otherwise often enough that a next leader knows it well.
    #[inline]
    pub(in crate::engine) fn tick_at(
        &self,
        now: Instant,
        raft: &Raft,
        kv: &Machine,
    ) -> Option<Instant> {
        if !raft.is_leader() {
            return None;
        }
        let first = kv.expiries().earliest_time();
        mutate!(first, TicksUnasked => first.or(Some(u64::MAX)));
        self.tick_for(first?, now, raft, kv)
    }

    /// Returns the time of the next tick if `first` is the earliest expiry.
    #[inline(never)]
    fn tick_for(&self, first: u64, now: Instant, raft: &Raft, kv: &Machine) -> Option<Instant> {
        let expiries = kv.expiries();
        let due = first.min(expiries.time().saturating_add(expiries.max_time_jump() / 2));
        let is_under_way =
            self.last_round.term == raft.term() && self.last_round.last > kv.applied();
        let is_ready = !is_under_way && raft.accepts_proposals() && self.stamp(raft, kv).is_some();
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
        Some((now + left).max(self.next_round_at))
    }

    /// Returns `true` if something that was due for the last round has not expired.
    fn has_backlog(&self, kv: &Machine) -> bool {
        let has_backlog = self.last_round.ticks > 0
            && kv.expiries().earliest_time().is_some_and(|first| first <= self.last_round.time);
        mutate!(has_backlog, OneTickAtATime => false);
        has_backlog
    }

    /// Counts the operations of a write that this leader appends. Only batches can make keys
    /// expire.
    pub(in crate::engine) fn on_write(&mut self, content: &Content) {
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
        if self.operations >= OPERATIONS_PER_TICK {
            self.keep_up_with_writes(settings, raft, kv);
        }
        if self.tick_at(now, raft, kv).is_none_or(|at| at > now) {
            return;
        }
        let ticks = if self.has_backlog(kv) {
            (2 * self.last_round.ticks).min(MAX_TICKS_PER_ROUND)
        } else {
            1
        };
        let mut last_appended = None;
        for _ in 0..ticks {
            let Some(index) = self.append(settings, raft, kv) else { break };
            last_appended = Some(index);
        }
        if let Some(last) = last_appended {
            self.last_round = Round { term: raft.term(), last, time: self.time(), ticks };
            self.next_round_at = now + MIN_ROUND_INTERVAL;
        } else {
            // Nothing expires until there is room.
            self.last_round.ticks = 0;
            self.next_round_at = now + settings.heartbeat;
        }
    }

    /// Appends a tick for each [`OPERATIONS_PER_TICK`] operations, if keys are due.
    fn keep_up_with_writes(&mut self, settings: &EngineSettings, raft: &mut Raft, kv: &Machine) {
        let ticks = self.operations / OPERATIONS_PER_TICK;
        self.operations %= OPERATIONS_PER_TICK;
        let is_due = kv.expiries().earliest_time().is_some_and(|first| first <= self.time());
        if is_due && raft.accepts_proposals() {
            if is(Mutant::OneTickAtATime) {
                return;
            }
            for _ in 0..ticks {
                self.append(settings, raft, kv);
            }
        }
    }

    /// Records that a member has linked. It may have restarted.
    pub(in crate::engine) fn on_link_up(&mut self) {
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
        let was_transferring_leadership = core::mem::replace(
            &mut self.is_transferring_leadership,
            raft.is_transferring_leadership(),
        );
        let has_new_link = core::mem::take(&mut self.has_new_link);
        // Each tick delays a transfer by a round trip, so a transfer gets only one.
        let is_needed = if self.is_transferring_leadership {
            !was_transferring_leadership
        } else {
            has_new_link
        };
        if is_needed {
            self.write_time(settings, raft, kv);
        }
    }

    /// Appends a tick if this node leads, something expires, and the time in the state is not the
    /// present one.
    pub(in crate::engine) fn write_time(
        &mut self,
        settings: &EngineSettings,
        raft: &mut Raft,
        kv: &Machine,
    ) {
        let written = kv.expiries().time().max(self.last_round.time);
        if kv.expiries().earliest_time().is_some()
            && self.time() >= written.saturating_add(millis(MIN_ROUND_INTERVAL))
            && let Some(last) = self.append(settings, raft, kv)
        {
            self.last_round = Round { term: raft.term(), last, time: self.time(), ticks: 1 };
        }
    }

    /// Appends a tick, if this node leads and has room.
    fn append(&self, settings: &EngineSettings, raft: &mut Raft, kv: &Machine) -> Option<Index> {
        let time = self.stamp(raft, kv)?;
        check_reserve(raft, &settings.limits, TICK_BYTES).ok()?;
        raft.propose_tick(time).ok()
    }
}
