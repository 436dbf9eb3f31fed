//! Patience is the adaptive election timeout: how long a node waits before it gives up on its
//! leader, its quorum or its disk.
//!
//! It starts at the configured election timeout, and grows when the node observes delays. A node
//! that is short of processor time or disk bandwidth cannot tell its own delays from the silence of
//! others. If the members run on similar machines, another leader would be just as late, so an
//! election would not help.
//!
//! 1. A node measures how late its turns (the steps of the engine) come, and how long its records
//!    wait for the disk. Its patience is three times the longest delay, but at least the election
//!    timeout and at most a limit. It is halved after 30 s without such a delay. A delay above the
//!    limit is an outage, and is ignored.
//! 2. A leader that has lost its quorum, and is elected again within that limit, has given up too
//!    early: its majority depends on a voter that stalls at times. So its patience triples, up to
//!    the limit.
//! 3. A snapshot transfer fills the uplink of any leader, whose heartbeats then arrive in bursts.
//!    So during a snapshot transfer, the silence between a leader and a voter counts as a delay,
//!    once it has ended. A node expects a transfer when the leader reports one, and when a learner
//!    links to it (`Raft::link_up`).
//! 4. Patience only answers whether a *silent* node or disk is dead. If the link to the leader
//!    closes, the election begins without that wait (`failover.rs`). And a node sends its clients
//!    to other nodes after a fixed time without a leader (`contact.rs`).
//! 5. Read leases, and the time for which a node refuses votes after contact with a leader, keep
//!    the configured election timeout. So no rule of safety depends on patience, and followers
//!    without delays replace a slow leader as quickly as if there were no patience.
//!
//! Delays are measured only if the driver, the code that runs the engine, begins each turn when it
//! is due. Tests that step an engine by hand do not.

use alloc::format;
use alloc::string::String;
use core::time::Duration;

use crate::config::Settings;
use crate::mutants::mutate;
use crate::prng::Prng;
use crate::types::{Instant, Term, millis};

/// The patience is this multiple of the longest delay.
const DELAY_FACTOR: u32 = 3;
/// The limit of the patience, in election timeouts. The RPC timeout limits it, too.
const MAX_TIMEOUTS: u32 = 8;
/// The time without a new longest delay after which the patience is halved.
const HALF_LIFE: Duration = Duration::from_secs(30);

/// A snapshot transfer counts as ended after this many election timeouts without a report. Until
/// then, silences count as delays (rule 3).
const SNAPSHOT_TRANSFER_TIMEOUTS: u32 = 30;

/// The number of late turns or lost terms in a row from which the status reports them.
const MIN_STREAK: u32 = 3;
/// The time without a late turn or lost term that ends a streak.
const STREAK_ENDS_AFTER: Duration = Duration::from_secs(10);

/// The adaptive election timeout, and the measurements that it is derived from.
#[derive(Clone, Debug, Hash)]
pub(in crate::raft) struct Patience {
    /// The patience: the election timeout in effect.
    timeout: Duration,
    /// The configured election timeout, which is the least patience.
    election_timeout: Duration,
    /// The interval between heartbeats.
    heartbeat: Duration,
    /// The limit of `timeout`. `None` if the node measures no delays.
    max_timeout: Option<Duration>,
    /// When `timeout` is halved next. `None` while it equals the configured election timeout.
    halves_at: Option<Instant>,
    /// When this node last stepped down because its quorum was silent. It is cleared when
    /// the node wins an election.
    lost_quorum_at: Option<Instant>,
    /// Until when the leader may be sending a snapshot. Each report of a transfer extends it.
    snapshot_transfer_until: Instant,
    /// The last contact with a leader, unless this node has led since.
    last_leader_contact: Option<Instant>,
    /// The turns that came at least half an election timeout late, with the delay of the last one.
    late_turns: Streak<Duration>,
    /// The terms that ended by a timeout, with the last such term.
    lost_terms: Streak<Term>,
}

/// By how much the patience has grown, if it was set. A running election timer grows with it.
#[must_use]
pub(in crate::raft) struct Growth(pub(in crate::raft) Option<Duration>);

/// Events that have followed each other within [`STREAK_ENDS_AFTER`].
#[derive(Clone, Debug, Default, Hash)]
struct Streak<T> {
    /// The number of events.
    count: u32,
    /// The time of the last event.
    last_at: Instant,
    /// The value of the last event.
    last: T,
}

impl<T> Streak<T> {
    /// Adds an event, or begins a new streak with it.
    fn record(&mut self, last: T, now: Instant) {
        let previous_count =
            if now.since(self.last_at) < STREAK_ENDS_AFTER { self.count } else { 0 };
        *self = Streak { count: previous_count.saturating_add(1), last_at: now, last };
    }

    /// Returns `true` if the streak has not ended, and is long enough to be reported.
    fn is_long(&self, now: Instant) -> bool {
        self.count >= MIN_STREAK && now.since(self.last_at) < STREAK_ENDS_AFTER
    }
}

impl Patience {
    pub(in crate::raft) fn new(settings: &Settings) -> Patience {
        let max_timeout = (settings.election_timeout * MAX_TIMEOUTS).min(settings.rpc_timeout);
        let driver_keeps_deadlines = settings.driver_keeps_deadlines();
        let timeout = settings.election_timeout;
        mutate!(timeout, PatientWithoutDelays => {
            if driver_keeps_deadlines { max_timeout } else { timeout }
        });
        Patience {
            timeout,
            election_timeout: settings.election_timeout,
            heartbeat: settings.heartbeat,
            max_timeout: driver_keeps_deadlines.then_some(max_timeout),
            halves_at: None,
            lost_quorum_at: None,
            snapshot_transfer_until: Instant::ZERO,
            last_leader_contact: None,
            late_turns: Streak::default(),
            lost_terms: Streak::default(),
        }
    }

    /// Returns how long this node waits for a silent peer or disk.
    #[inline]
    pub(in crate::raft) fn timeout(&self) -> Duration {
        self.timeout
    }

    /// Returns `true` if this node measures its delays.
    #[inline]
    pub(in crate::raft) fn measures_delays(&self) -> bool {
        self.max_timeout.is_some()
    }

    /// Draws the time until the next election: the patience plus random jitter. Without delays,
    /// that is between one and two election timeouts.
    #[inline]
    pub(in crate::raft) fn election_wait(&self, prng: &mut Prng) -> Duration {
        let patience = self.timeout;
        let wait = if patience == self.election_timeout {
            prng.once_to_twice(self.election_timeout)
        } else {
            // Late turns blur the timers of patient nodes, so the jitter has to grow with the
            // patience.
            let max_jitter = self.election_timeout.max(patience / 2);
            let jitter = prng.once_to_twice(max_jitter).saturating_sub(max_jitter);
            patience + jitter
        };
        mutate!(wait, NoJitter => patience);
        debug_assert!(wait >= patience, "jitter never shortens the patience");
        wait
    }

    /// Draws the time until the next election as a node without delays does. Returns `None` if this
    /// is such a node.
    pub(in crate::raft) fn hurried_wait(&self, prng: &mut Prng) -> Option<Duration> {
        let is_patient = self.timeout > self.election_timeout;
        mutate!(is_patient, PatientWithAYieldingLeader => false);
        is_patient.then(|| prng.once_to_twice(self.election_timeout))
    }

    /// Returns `true` if there was no contact yet, or none for as long as the patience.
    pub(in crate::raft) fn has_timed_out(
        &self,
        last_contact: Option<Instant>,
        now: Instant,
    ) -> bool {
        last_contact.is_none_or(|at| now.since(at) >= self.timeout)
    }

    /// Returns when a busy disk counts as stalled, unless it finishes an operation before.
    #[inline]
    pub(in crate::raft) fn disk_stalls_at(&self, busy_since: Option<Instant>) -> Option<Instant> {
        busy_since.map(|since| since + self.timeout)
    }

    /// Returns `true` if the disk has finished nothing for as long as the patience.
    #[inline]
    pub(in crate::raft) fn is_disk_stalled(
        &self,
        busy_since: Option<Instant>,
        now: Instant,
    ) -> bool {
        let is_stalled = self.disk_stalls_at(busy_since).is_some_and(|at| now >= at);
        mutate!(is_stalled, StallUnnoticed => false);
        is_stalled
    }

    /// Returns `true` if the leader may be sending a snapshot to any member.
    #[inline]
    pub(in crate::raft) fn expects_snapshot_transfer(&self, now: Instant) -> bool {
        let is_expected = now < self.snapshot_transfer_until;
        mutate!(is_expected, CopyTeachesNoPatience => false, EverySilenceIsADelay => true);
        is_expected
    }

    /// Records that a snapshot transfer advances, or is about to begin.
    pub(in crate::raft) fn on_snapshot_transfer(&mut self, now: Instant) {
        self.snapshot_transfer_until = now + self.election_timeout * SNAPSHOT_TRANSFER_TIMEOUTS;
    }

    /// Records a contact with a leader, and the silence that it ends.
    #[inline]
    pub(in crate::raft) fn on_leader_contact(&mut self, now: Instant) -> Growth {
        let previous_contact = self.last_leader_contact.replace(now);
        self.on_silence(previous_contact, now)
    }

    /// Records that this node steps down because its quorum is silent.
    pub(in crate::raft) fn on_quorum_lost(&mut self, now: Instant) {
        self.lost_quorum_at = Some(now);
    }

    /// Records the silence for which this node gave up its leadership, now that a majority answers
    /// its pre-vote.
    pub(in crate::raft) fn end_silence_of_quorum(&mut self, now: Instant) -> Growth {
        // Its vote requests wait in the same queue, so without more patience, it would give up each
        // term before the votes arrive.
        let silent_since = self.lost_quorum_at;
        mutate!(silent_since, FormerLeaderOutrunsItsVotes => None);
        self.on_silence(silent_since, now)
    }

    /// Records the silence of the previous leader, now that this node has won an election.
    pub(in crate::raft) fn end_silence_of_leader(&mut self, now: Instant) -> Growth {
        let previous_contact = self.last_leader_contact.take();
        self.on_silence(previous_contact, now)
    }

    /// Raises the patience of a node that has won an election, if it had stepped down too early
    /// (rule 2).
    pub(in crate::raft) fn on_election_won(&mut self, now: Instant) -> Growth {
        let time_out_of_office = self.lost_quorum_at.take().map(|at| now.since(at));
        let was_false_alarm =
            time_out_of_office.zip(self.max_timeout).is_some_and(|(time, max)| time <= max);
        mutate!(was_false_alarm, FalseAlarmIsForgotten => false);
        if !was_false_alarm {
            return Growth(None);
        }
        // Counting the patience itself as a delay triples it.
        self.on_delay(self.timeout, now)
    }

    /// Records a silence that ends now: of the leader, or of a voter that this node leads. It
    /// counts only during a snapshot transfer (rule 3).
    #[inline]
    pub(in crate::raft) fn on_silence(&mut self, since: Option<Instant>, now: Instant) -> Growth {
        match since {
            Some(since) if self.expects_snapshot_transfer(now) => {
                // One heartbeat interval of silence is normal.
                self.on_delay(now.since(since + self.heartbeat), now)
            }
            Some(_) | None => Growth(None),
        }
    }

    /// Counts the lateness of a turn as a delay, and for the status if it is noticeable.
    pub(in crate::raft) fn on_late_turn(&mut self, delay: Duration, now: Instant) -> Growth {
        let is_noticeable = delay >= self.election_timeout / 2;
        if is_noticeable && self.max_timeout.is_some_and(|max_timeout| delay <= max_timeout) {
            self.late_turns.record(delay, now);
        }
        self.on_delay(delay, now)
    }

    /// Raises the patience for a delay: a late turn, a silence, or the time that records have
    /// waited for the disk.
    pub(in crate::raft) fn on_delay(&mut self, delay: Duration, now: Instant) -> Growth {
        let Some(max_timeout) = self.max_timeout else { return Growth(None) };
        if delay > max_timeout {
            // An outage, not a delay.
            return Growth(None);
        }
        let needed = max_timeout.min(delay * DELAY_FACTOR);
        mutate!(needed, PatienceWithoutLimit => delay * DELAY_FACTOR);
        // A longer delay raises the patience. One that needs exactly the present patience restarts
        // its half-life.
        let sustains_patience = needed >= self.timeout;
        mutate!(sustains_patience, NoPatience => false);
        if !sustains_patience {
            return Growth(None);
        }
        let before = self.timeout;
        self.set(needed, now);
        Growth(Some(self.timeout.saturating_sub(before)))
    }

    /// Halves the patience at the end of its half-life. Returns `true` if it did.
    #[inline]
    pub(in crate::raft) fn halve_if_due(&mut self, now: Instant) -> bool {
        let is_due = self.halves_at.is_some_and(|at| at <= now);
        if is_due {
            self.set(self.timeout / 2, now);
        }
        is_due
    }

    /// Sets the patience, but not below the election timeout.
    #[cold]
    fn set(&mut self, timeout: Duration, now: Instant) {
        self.timeout = timeout.max(self.election_timeout);
        debug_assert!(
            self.max_timeout.is_some_and(|max| self.timeout <= max.max(self.election_timeout)),
            "the patience stays within its limit"
        );
        let is_raised = self.timeout > self.election_timeout;
        mutate!(is_raised, PatienceNeverHalves => false);
        self.halves_at = is_raised.then(|| now + HALF_LIFE);
    }

    /// Records for the status that the leader of a term is given up. Each term counts once.
    pub(in crate::raft) fn on_term_lost(&mut self, term: Term, now: Instant) {
        if self.lost_terms.last != term {
            self.lost_terms.record(term, now);
        }
    }

    /// Describes the shortage of processor time, while turns keep coming late.
    pub(in crate::raft) fn cpu_starvation(&self, now: Instant) -> Option<String> {
        let Patience { late_turns, timeout, .. } = self;
        late_turns.is_long(now).then(|| {
            format!(
                "this process gets too little CPU: it stood still for {} ms, and waits {} ms for \
                 a silent member; raise its CPU limit, or lower the load",
                millis(late_turns.last),
                millis(*timeout)
            )
        })
    }

    /// Describes a series of leaders that were lost to timeouts, while it lasts.
    pub(in crate::raft) fn election_storm(&self, now: Instant) -> Option<String> {
        let lost = &self.lost_terms;
        lost.is_long(now).then(|| {
            format!(
                "{} leaders in a row were lost to timeouts: check CPU, network and disks; \
                 `timeline` names the causes",
                lost.count
            )
        })
    }
}
