//! How long a node waits before it gives up on its leader, its quorum or its disk.
//!
//! A node that is short of processor time or disk bandwidth cannot tell its own delays from the silence of others. Equal machines have
//! equal delays, so another leader would be no better.
//!
//! 1. A node measures how late its turns come, and how long its records wait for the disk. Its patience is three times the longest delay, from the
//!    election timeout up to a limit, and is halved every 30 s. A delay above the limit is an outage, and teaches nothing.
//! 2. A leader that has lost its quorum, and is elected again within that limit, has given up too early: it needs a voter that keeps
//!    standing still. The time for which it had waited counts as a delay.
//! 3. A copy fills the uplink of any leader, whose heartbeats then arrive in bursts. So beside a copy, the silence between a leader and a
//!    voter counts as a delay, once it has ended.
//! 4. Patience delays what a node starts, and never what it grants. Votes, promises and leases keep the election timeout, so no rule of
//!    safety depends on patience, and healthy followers replace a sick leader as soon as ever.
//!
//! This needs a driver that keeps every deadline. An engine that is driven by hand measures nothing.

use alloc::format;
use alloc::string::String;
use core::time::Duration;

use super::common::Common;
use super::{Raft, Role};
use crate::mutants::mutate;
use crate::types::{Instant, Settings, Term, millis};

const DELAY_FACTOR: u32 = 3;
const MAX_TIMEOUTS: u32 = 8;
const HALF_LIFE: Duration = Duration::from_secs(30);

/// A sign of a copy counts for so many election timeouts.
const SNAPSHOT_TRANSFER_TIMEOUTS: u32 = 30;

/// The status reports so many late turns or elections in a row, until there was none for this time.
const MIN_STREAK: u32 = 3;
const STREAK_ENDS_AFTER: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Hash)]
pub(super) struct Patience {
    pub(super) timeout: Duration,
    /// The limit. `None`: the node measures nothing.
    max_timeout: Option<Duration>,
    /// Set while the time is above the election timeout.
    halves_at: Option<Instant>,
    /// When this node last stepped down for the silence of its quorum.
    pub(super) lost_quorum_at: Option<Instant>,
    /// Until when the leader may be sending a copy.
    snapshot_transfer_until: Instant,
    /// The last contact with a leader, unless this node has led since.
    leader_contact: Option<Instant>,
    /// The longest silence beside that copy that has ended since the last turn.
    longest_silence: Duration,
    /// The turns that came half an election timeout late, with the delay of the last one.
    late_turns: Streak<Duration>,
    /// The terms whose leader was given up although it ran, with the last of them.
    lost_terms: Streak<Term>,
}

#[derive(Clone, Debug, Default, Hash)]
struct Streak<T> {
    count: u32,
    last_at: Instant,
    last: T,
}

impl<T> Streak<T> {
    fn record(&mut self, last: T, now: Instant) {
        let previous_count = if now.since(self.last_at) < STREAK_ENDS_AFTER { self.count } else { 0 };
        *self = Streak { count: previous_count.saturating_add(1), last_at: now, last };
    }

    fn is_long(&self, now: Instant) -> bool {
        self.count >= MIN_STREAK && now.since(self.last_at) < STREAK_ENDS_AFTER
    }
}

impl Patience {
    pub(super) fn new(settings: &Settings) -> Patience {
        let max_timeout = (settings.election_timeout * MAX_TIMEOUTS).min(settings.rpc_timeout);
        let timeout = settings.election_timeout;
        mutate!(timeout, PatientWithoutDelays => if settings.applies_later { max_timeout } else { timeout });
        Patience {
            timeout,
            max_timeout: settings.applies_later.then_some(max_timeout),
            halves_at: None,
            lost_quorum_at: None,
            snapshot_transfer_until: Instant::ZERO,
            leader_contact: None,
            longest_silence: Duration::ZERO,
            late_turns: Streak::default(),
            lost_terms: Streak::default(),
        }
    }
}

impl Common {
    /// Restarts the election timer. The only voter of a cluster starts at once, unless it recently had contact with a leader: that
    /// leader may be leaving the cluster and still rely on a lease.
    pub(super) fn reset_election_timer(&mut self) {
        let is_alone = self.is_alone();
        let promised_until =
            self.election.leader_contact.map_or(self.now, |contact| contact + self.settings.election_timeout);
        self.election.election_at =
            if is_alone { self.now.max(promised_until) } else { self.now + self.election_wait() };
    }

    /// Returns the patience and a random part. Without delays, that is between one and two election timeouts.
    fn election_wait(&mut self) -> Duration {
        let timeout = self.settings.election_timeout;
        let patience = self.patience.timeout;
        let wait = if patience == timeout {
            self.prng.once_to_twice(timeout)
        } else {
            let spread = timeout.max(patience / 2);
            self.prng.once_to_twice(spread) + patience.saturating_sub(spread)
        };
        mutate!(wait, NoJitter => patience);
        wait + timeout * self.election_delay()
    }

    /// Returns `true` if there was no contact yet, or none within the adaptive timeout.
    pub(super) fn has_timed_out(&self, last_contact: Option<Instant>) -> bool {
        last_contact.is_none_or(|at| self.now.since(at) >= self.patience.timeout)
    }

    /// Returns when the disk will have finished nothing for too long.
    pub(super) fn disk_stalls_at(&self) -> Option<Instant> {
        self.busy_since().map(|since| since + self.patience.timeout)
    }

    /// Returns `true` if that time has come. The node can promise nothing then.
    pub(super) fn is_disk_stalled(&self) -> bool {
        let is_stalled = self.disk_stalls_at().is_some_and(|at| self.now >= at);
        mutate!(is_stalled, StallUnnoticed => false);
        is_stalled
    }

    /// Returns `true` if the leader may be sending a copy.
    #[inline]
    pub(super) fn expects_snapshot_transfer(&self) -> bool {
        let is_expected = self.now < self.patience.snapshot_transfer_until;
        mutate!(is_expected, CopyTeachesNoPatience => false, EverySilenceIsADelay => true);
        is_expected
    }

    /// Notes a contact with a leader.
    #[inline]
    pub(super) fn end_leader_silence(&mut self) {
        let leader_contact = self.patience.leader_contact.replace(self.now);
        self.record_silence(leader_contact);
    }

    /// Notes the end of a silence of the leader, or of a voter that this node leads.
    #[inline]
    pub(super) fn record_silence(&mut self, since: Option<Instant>) {
        if let Some(since) = since
            && self.expects_snapshot_transfer()
        {
            // One heartbeat interval of silence is normal.
            let silence = self.now.since(since + self.settings.heartbeat);
            self.patience.longest_silence = self.patience.longest_silence.max(silence);
        }
    }

    /// Notes that the leader of the present term is given up for its silence.
    pub(super) fn record_lost_term(&mut self) {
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

    /// Returns when a follower or candidate needs a turn to notice its own delays. Usually a heartbeat comes before.
    #[inline]
    pub(super) fn next_measurement_at(&self) -> Option<Instant> {
        let Common { patience, leader, now, settings, .. } = &self.common;
        let measures = patience.max_timeout.is_some() && (leader.is_some() || self.common.is_voter());
        measures.then(|| *now + settings.two_heartbeats)
    }

    /// Sets the time of a new turn, and learns from how late that is.
    #[inline]
    pub(super) fn advance_clock(&mut self, now: Instant) {
        let due = match &self.role {
            Role::Leader(leader) => Some(leader.heartbeat_at),
            Role::Follower | Role::Candidate(_) => self.next_measurement_at(),
        };
        self.common.now = now;
        if let Some(due) = due
            && due < now
        {
            self.record_late_turn(now.since(due));
        }
        if !self.common.patience.longest_silence.is_zero() {
            let silence = core::mem::take(&mut self.common.patience.longest_silence);
            self.note_delay(silence);
        }
        if self.common.patience.halves_at.is_some_and(|at| at <= now) {
            self.set_patience(self.common.patience.timeout / 2);
        }
    }

    #[cold]
    fn record_late_turn(&mut self, delay: Duration) {
        let Common { patience, settings, now, .. } = &mut self.common;
        let is_noticeable = delay >= settings.election_timeout / 2;
        if is_noticeable && patience.max_timeout.is_some_and(|max_timeout| delay <= max_timeout) {
            patience.late_turns.record(delay, *now);
        }
        self.note_delay(delay);
    }

    /// Notes that a copy advances, or is about to begin.
    pub(crate) fn expect_copy(&mut self) {
        let Common { patience, now, settings, .. } = &mut self.common;
        patience.snapshot_transfer_until = *now + settings.election_timeout * SNAPSHOT_TRANSFER_TIMEOUTS;
    }

    /// Waits no longer than a node without delays. A leader that has to yield would otherwise be the first to stand again.
    pub(crate) fn hurry_election(&mut self) {
        let common = &mut self.common;
        let timeout = common.settings.election_timeout;
        let is_patient = common.patience.timeout > timeout;
        mutate!(is_patient, PatientWithAYieldingLeader => false);
        if is_patient {
            let wait = common.prng.once_to_twice(timeout) + timeout * common.election_delay();
            common.election.election_at = common.election.election_at.min(common.now + wait);
        }
    }

    /// Learns from an election that this node has won.
    pub(super) fn on_election_won(&mut self) {
        let leader_contact = self.common.patience.leader_contact.take();
        self.common.record_silence(leader_contact);
        let Common { patience, now, .. } = &mut self.common;
        let time_out_of_office = patience.lost_quorum_at.take().map(|at| now.since(at));
        let was_false_alarm =
            time_out_of_office.zip(patience.max_timeout).is_some_and(|(time, max)| time <= max);
        mutate!(was_false_alarm, FalseAlarmIsForgotten => false);
        if was_false_alarm {
            self.note_delay(self.patience());
        }
    }

    /// Learns from a late turn, from a silence, or from the time that records have waited for the disk.
    pub(crate) fn note_delay(&mut self, delay: Duration) {
        let Some(max_timeout) = self.common.patience.max_timeout else { return };
        if delay > max_timeout {
            // An outage, not a delay.
            return;
        }
        let needed = max_timeout.min(delay * DELAY_FACTOR);
        let is_longest = needed >= self.common.patience.timeout;
        mutate!(is_longest, NoPatience => false);
        if is_longest {
            self.set_patience(needed);
        }
    }

    #[cold]
    fn set_patience(&mut self, timeout: Duration) {
        let common = &mut self.common;
        let timeout = timeout.max(common.settings.election_timeout);
        let increase = timeout.saturating_sub(common.patience.timeout);
        common.patience.timeout = timeout;
        let is_raised = timeout > common.settings.election_timeout;
        common.patience.halves_at = if is_raised { Some(common.now + HALF_LIFE) } else { None };
        match &mut self.role {
            Role::Leader(leader) => leader.known_quorum = None,
            Role::Follower | Role::Candidate(_) if common.is_alone() => {}
            Role::Follower | Role::Candidate(_) => {
                common.election.election_at = common.election.election_at + increase;
            }
        }
    }

    /// Describes the shortage of processor time, while turns keep coming late.
    pub(crate) fn starvation(&self) -> Option<String> {
        let Patience { late_turns, timeout, .. } = &self.common.patience;
        late_turns.is_long(self.common.now).then(|| {
            format!(
                "this process gets too little CPU: it stood still for {} ms, and waits {} ms for a silent member; raise its CPU limit, \
                 or lower the load",
                millis(late_turns.last),
                millis(*timeout)
            )
        })
    }

    /// Describes a storm of elections, while there is one.
    pub(crate) fn storm(&self) -> Option<String> {
        let lost = &self.common.patience.lost_terms;
        lost.is_long(self.common.now).then(|| {
            format!("{} leaders in a row were lost to timeouts: check CPU, network and disks; `timeline` names the causes", lost.count)
        })
    }
}
