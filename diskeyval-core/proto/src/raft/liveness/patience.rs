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
use crate::raft::common::Common;
use crate::raft::{Raft, Role};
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
    /// The patience: the election timeout in effect. [`Common::set_patience`] changes it.
    pub(in crate::raft) timeout: Duration,
    /// The limit of `timeout`. `None` if the node measures no delays.
    max_timeout: Option<Duration>,
    /// When `timeout` is halved next. `None` while it equals the configured election timeout.
    halves_at: Option<Instant>,
    /// When this node last stepped down because its quorum was silent. Set by [`Raft::wake`], and
    /// cleared when the node wins an election.
    pub(in crate::raft) lost_quorum_at: Option<Instant>,
    /// Until when the leader may be sending a snapshot. Each report of a transfer extends it.
    snapshot_transfer_until: Instant,
    /// The last contact with a leader, unless this node has led since.
    last_leader_contact: Option<Instant>,
    /// The turns that came at least half an election timeout late, with the delay of the last one.
    late_turns: Streak<Duration>,
    /// The terms that ended by a timeout, with the last such term.
    lost_terms: Streak<Term>,
}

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
        mutate!(timeout, PatientWithoutDelays => if driver_keeps_deadlines { max_timeout } else { timeout });
        Patience {
            timeout,
            max_timeout: driver_keeps_deadlines.then_some(max_timeout),
            halves_at: None,
            lost_quorum_at: None,
            snapshot_transfer_until: Instant::ZERO,
            last_leader_contact: None,
            late_turns: Streak::default(),
            lost_terms: Streak::default(),
        }
    }
}

impl Common {
    /// Restarts the election timer. The only voter of a cluster starts at once, unless it recently
    /// had contact with a leader: that leader may be leaving the cluster and still rely on a lease.
    pub(in crate::raft) fn reset_election_timer(&mut self) {
        let is_alone = self.is_alone();
        let lease_may_last_until = self
            .election
            .leader_contact
            .map_or(self.now, |contact| contact + self.settings.election_timeout);
        self.election.election_at = if is_alone {
            self.now.max(lease_may_last_until)
        } else {
            self.now + self.election_wait()
        };
    }

    /// Draws the time until the next election: the patience plus random jitter. Without delays,
    /// that is between one and two election timeouts. A node that should not lead waits longer
    /// (`room.rs`).
    fn election_wait(&mut self) -> Duration {
        let timeout = self.settings.election_timeout;
        let patience = self.patience.timeout;
        let wait = if patience == timeout {
            self.prng.once_to_twice(timeout)
        } else {
            // Late turns blur the timers of patient nodes, so the jitter has to grow with the
            // patience.
            let max_jitter = timeout.max(patience / 2);
            let jitter = self.prng.once_to_twice(max_jitter).saturating_sub(max_jitter);
            patience + jitter
        };
        mutate!(wait, NoJitter => patience);
        debug_assert!(wait >= patience, "jitter never shortens the patience");
        wait + timeout * self.extra_election_timeouts()
    }

    /// Returns `true` if there was no contact yet, or none for as long as the patience.
    pub(in crate::raft) fn has_timed_out(&self, last_contact: Option<Instant>) -> bool {
        last_contact.is_none_or(|at| self.now.since(at) >= self.patience.timeout)
    }

    /// Returns when a busy disk counts as stalled, unless it finishes an operation before.
    pub(in crate::raft) fn disk_stalls_at(&self) -> Option<Instant> {
        self.busy_since().map(|since| since + self.patience.timeout)
    }

    /// Returns `true` if the disk has finished nothing for as long as the patience. The node can
    /// make no vote or entry durable then.
    pub(in crate::raft) fn is_disk_stalled(&self) -> bool {
        let is_stalled = self.disk_stalls_at().is_some_and(|at| self.now >= at);
        mutate!(is_stalled, StallUnnoticed => false);
        is_stalled
    }

    /// Returns `true` if the leader may be sending a snapshot to any member.
    #[inline]
    pub(in crate::raft) fn expects_snapshot_transfer(&self) -> bool {
        let is_expected = self.now < self.patience.snapshot_transfer_until;
        mutate!(is_expected, CopyTeachesNoPatience => false, EverySilenceIsADelay => true);
        is_expected
    }

    /// Records a contact with a leader, and the silence that it ends.
    #[inline]
    pub(in crate::raft) fn measure_leader_silence(&mut self) {
        let previous_contact = self.patience.last_leader_contact.replace(self.now);
        self.record_silence(previous_contact);
    }

    /// Records the silence for which this node gave up its leadership, now that a majority answers
    /// its pre-vote. Its vote requests wait in the same queue, so without more patience, it would
    /// give up each term before the votes arrive.
    pub(in crate::raft) fn end_silence_of_quorum(&mut self) {
        let silent_since = self.patience.lost_quorum_at;
        mutate!(silent_since, FormerLeaderOutrunsItsVotes => None);
        self.record_silence(silent_since);
    }

    /// Records a silence that ends now: of the leader, or of a voter that this node leads. It
    /// counts only during a snapshot transfer (rule 3).
    #[inline]
    pub(in crate::raft) fn record_silence(&mut self, since: Option<Instant>) {
        if let Some(since) = since
            && self.expects_snapshot_transfer()
        {
            // One heartbeat interval of silence is normal.
            let silence = self.now.since(since + self.settings.heartbeat);
            self.record_delay(silence);
        }
    }

    /// Raises the patience for a delay: a late turn, a silence, or the time that records have
    /// waited for the disk.
    fn record_delay(&mut self, delay: Duration) {
        let Some(max_timeout) = self.patience.max_timeout else { return };
        if delay > max_timeout {
            // An outage, not a delay.
            return;
        }
        let needed = max_timeout.min(delay * DELAY_FACTOR);
        mutate!(needed, PatienceWithoutLimit => delay * DELAY_FACTOR);
        // A longer delay raises the patience. One that needs exactly the present patience restarts
        // its half-life.
        let sustains_patience = needed >= self.patience.timeout;
        mutate!(sustains_patience, NoPatience => false);
        if sustains_patience {
            self.set_patience(needed);
        }
    }

    /// Sets the patience, but not below the election timeout. A running election timer grows with
    /// the patience.
    #[cold]
    fn set_patience(&mut self, timeout: Duration) {
        let timeout = timeout.max(self.settings.election_timeout);
        debug_assert!(
            self.patience
                .max_timeout
                .is_some_and(|max| timeout <= max.max(self.settings.election_timeout)),
            "the patience stays within its limit"
        );
        let increase = timeout.saturating_sub(self.patience.timeout);
        self.patience.timeout = timeout;
        let is_raised = timeout > self.settings.election_timeout;
        mutate!(is_raised, PatienceNeverHalves => false);
        self.patience.halves_at = if is_raised { Some(self.now + HALF_LIFE) } else { None };
        // The only voter waits for no leader.
        if !self.is_alone() {
            self.election.election_at = self.election.election_at + increase;
        }
    }

    /// Records for the status that the leader of the current term is given up. Each term counts
    /// once.
    pub(in crate::raft) fn record_lost_term(&mut self) {
        if self.patience.lost_terms.last != self.term && self.is_bootstrapped() {
            self.patience.lost_terms.record(self.term, self.now);
        }
    }
}

impl Raft {
    /// Returns how long this node waits for a silent peer or disk.
    pub(crate) fn patience(&self) -> Duration {
        self.common.patience.timeout
    }

    /// Returns by when a follower or candidate asks to be woken: within two heartbeats, only to
    /// measure how late it is woken.
    #[inline]
    pub(in crate::raft) fn next_turn_due_at(&self) -> Option<Instant> {
        let Common { patience, leader, now, settings, .. } = &self.common;
        // A non-voter without a leader has no timeout to adapt.
        let measures =
            patience.max_timeout.is_some() && (leader.is_some() || self.common.is_voter());
        measures.then(|| *now + settings.two_heartbeats)
    }

    /// Sets the time of a new turn, and adapts the patience: to the lateness of this turn, and to
    /// the half-life.
    #[inline]
    pub(in crate::raft) fn advance_clock(&mut self, now: Instant) {
        // `common.now` is still the time of the previous turn, so this is the deadline that that
        // turn has set.
        let due = match &self.role {
            Role::Leader(leader) => Some(leader.heartbeat_at),
            Role::Follower | Role::Candidate(_) => self.next_turn_due_at(),
        };
        self.common.now = now;
        if let Some(due) = due
            && due < now
        {
            self.record_late_turn(now.since(due));
        }
        if self.common.patience.halves_at.is_some_and(|at| at <= now) {
            self.halve_patience();
        }
    }

    #[cold]
    fn halve_patience(&mut self) {
        self.common.set_patience(self.common.patience.timeout / 2);
        if let Role::Leader(leader) = &mut self.role {
            // The cached end of the quorum was computed with the longer patience.
            leader.known_quorum = None;
        }
    }

    /// Counts the lateness of a turn as a delay, and for the status if it is noticeable.
    #[cold]
    fn record_late_turn(&mut self, delay: Duration) {
        let Common { patience, settings, now, .. } = &mut self.common;
        let is_noticeable = delay >= settings.election_timeout / 2;
        if is_noticeable && patience.max_timeout.is_some_and(|max_timeout| delay <= max_timeout) {
            patience.late_turns.record(delay, *now);
        }
        self.common.record_delay(delay);
        // This node could not receive while it stood still, so the delay must not count as a lack
        // of contact (`contact.rs`).
        self.excuse_late_turn(delay);
    }

    /// Raises the patience for the time that records have waited for the disk.
    pub(crate) fn record_disk_delay(&mut self, delay: Duration) {
        self.common.record_delay(delay);
    }

    /// Records that a snapshot transfer advances, or is about to begin.
    pub(crate) fn expect_snapshot_transfer(&mut self) {
        let Common { patience, now, settings, .. } = &mut self.common;
        patience.snapshot_transfer_until =
            *now + settings.election_timeout * SNAPSHOT_TRANSFER_TIMEOUTS;
    }

    /// Shortens the election timer to that of a node without delays. A follower calls this when it
    /// has lost its leader for certain, or abandons a slow one. With a raised patience, it would
    /// campaign later than that slow leader, which would be elected again.
    pub(crate) fn hurry_election(&mut self) {
        let common = &mut self.common;
        let timeout = common.settings.election_timeout;
        let is_patient = common.patience.timeout > timeout;
        mutate!(is_patient, PatientWithAYieldingLeader => false);
        if is_patient {
            let wait =
                common.prng.once_to_twice(timeout) + timeout * common.extra_election_timeouts();
            common.election.election_at = common.election.election_at.min(common.now + wait);
        }
    }

    /// Ends the silence of the previous leader, and raises the patience if this node had stepped
    /// down too early (rule 2).
    pub(in crate::raft) fn on_election_won(&mut self) {
        let previous_contact = self.common.patience.last_leader_contact.take();
        self.common.record_silence(previous_contact);
        let Common { patience, now, .. } = &mut self.common;
        let time_out_of_office = patience.lost_quorum_at.take().map(|at| now.since(at));
        let was_false_alarm =
            time_out_of_office.zip(patience.max_timeout).is_some_and(|(time, max)| time <= max);
        mutate!(was_false_alarm, FalseAlarmIsForgotten => false);
        if was_false_alarm {
            // Counting the patience itself as a delay triples it.
            self.common.record_delay(self.patience());
        }
    }

    /// Describes the shortage of processor time, while turns keep coming late.
    pub(crate) fn cpu_starvation(&self) -> Option<String> {
        let Patience { late_turns, timeout, .. } = &self.common.patience;
        late_turns.is_long(self.common.now).then(|| {
            format!(
                "this process gets too little CPU: it stood still for {} ms, and waits {} ms for \
                 a silent member; raise its CPU limit, or lower the load",
                millis(late_turns.last),
                millis(*timeout)
            )
        })
    }

    /// Describes a series of leaders that were lost to timeouts, while it lasts.
    pub(crate) fn election_storm(&self) -> Option<String> {
        let lost = &self.common.patience.lost_terms;
        lost.is_long(self.common.now).then(|| {
            format!(
                "{} leaders in a row were lost to timeouts: check CPU, network and disks; \
                 `timeline` names the causes",
                lost.count
            )
        })
    }
}
