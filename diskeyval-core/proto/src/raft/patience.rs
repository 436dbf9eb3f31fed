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

const DELAYS: u32 = 3;
const MOST_TIMEOUTS: u32 = 8;
const HALF_LIFE: Duration = Duration::from_secs(30);

/// A sign of a copy counts for so many election timeouts.
const COPY_TIMEOUTS: u32 = 30;

/// The status reports so many late turns or elections in a row, until there was none for this time.
const STREAK: u32 = 3;
const STREAK_ENDS_AFTER: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Hash)]
pub(super) struct Patience {
    pub(super) time: Duration,
    /// The limit. `None`: the node measures nothing.
    most: Option<Duration>,
    /// Set while the time is above the election timeout.
    halves_at: Option<Instant>,
    /// When this node last stepped down for the silence of its quorum.
    pub(super) lost_quorum_at: Option<Instant>,
    /// Until when the leader may be sending a copy.
    copies_until: Instant,
    /// The last contact with a leader, unless this node has led since.
    heard_at: Option<Instant>,
    /// The longest silence beside that copy that has ended since the last turn.
    silence: Duration,
    /// The turns that came half an election timeout late, with the delay of the last one.
    late_turns: Streak<Duration>,
    /// The terms whose leader was given up although it ran, with the last of them.
    lost_terms: Streak<Term>,
}

#[derive(Clone, Debug, Default, Hash)]
struct Streak<T> {
    count: u32,
    at: Instant,
    last: T,
}

impl<T> Streak<T> {
    fn note(&mut self, last: T, now: Instant) {
        let before = if now.since(self.at) < STREAK_ENDS_AFTER { self.count } else { 0 };
        *self = Streak { count: before.saturating_add(1), at: now, last };
    }

    fn is_long(&self, now: Instant) -> bool {
        self.count >= STREAK && now.since(self.at) < STREAK_ENDS_AFTER
    }
}

impl Patience {
    pub(super) fn new(settings: &Settings) -> Patience {
        let most = (settings.election_timeout * MOST_TIMEOUTS).min(settings.rpc_timeout);
        let time = settings.election_timeout;
        mutate!(time, PatientWithoutDelays => if settings.applies_later { most } else { time });
        Patience {
            time,
            most: settings.applies_later.then_some(most),
            halves_at: None,
            lost_quorum_at: None,
            copies_until: Instant::ZERO,
            heard_at: None,
            silence: Duration::ZERO,
            late_turns: Streak::default(),
            lost_terms: Streak::default(),
        }
    }
}

impl Common {
    /// Restarts the election timer. The only voter of a cluster starts at once, unless it recently had contact with a leader: that
    /// leader may be leaving the cluster and still rely on a lease.
    pub(super) fn rearm_election(&mut self) {
        let alone = self.is_alone();
        let promised =
            self.election.leader_contact.map_or(self.now, |heard| heard + self.settings.election_timeout);
        self.election.election_at =
            if alone { self.now.max(promised) } else { self.now + self.election_wait() };
    }

    /// Returns the patience and a random part. Without delays, that is between one and two election timeouts.
    fn election_wait(&mut self) -> Duration {
        let (timeout, patience) = (self.settings.election_timeout, self.patience.time);
        let drawn = if patience == timeout {
            self.prng.once_to_twice(timeout)
        } else {
            let spread = timeout.max(patience / 2);
            self.prng.once_to_twice(spread) + patience.saturating_sub(spread)
        };
        mutate!(drawn, NoJitter => patience);
        drawn + timeout * self.election_delay()
    }

    /// Returns `true` if there was no contact yet, or none within the adaptive timeout.
    pub(super) fn has_timed_out(&self, last_contact: Option<Instant>) -> bool {
        last_contact.is_none_or(|at| self.now.since(at) >= self.patience.time)
    }

    /// Returns when the disk will have finished nothing for too long.
    pub(super) fn disk_stalls_at(&self) -> Option<Instant> {
        self.busy_since().map(|since| since + self.patience.time)
    }

    /// Returns `true` if that time has come. The node can promise nothing then.
    pub(super) fn disk_is_stalled(&self) -> bool {
        let is_stalled = self.disk_stalls_at().is_some_and(|at| self.now >= at);
        mutate!(is_stalled, StallUnnoticed => false);
        is_stalled
    }

    /// Returns `true` if the leader may be sending a copy.
    #[inline]
    pub(super) fn is_beside_copy(&self) -> bool {
        let is_expected = self.now < self.patience.copies_until;
        mutate!(is_expected, CopyTeachesNoPatience => false, EverySilenceIsADelay => true);
        is_expected
    }

    /// Notes a contact with a leader.
    #[inline]
    pub(super) fn note_contact(&mut self) {
        let heard_at = self.patience.heard_at.replace(self.now);
        self.note_silence(heard_at);
    }

    /// Notes the end of a silence of the leader, or of a voter that this node leads.
    #[inline]
    pub(super) fn note_silence(&mut self, since: Option<Instant>) {
        if let Some(since) = since.filter(|_| self.is_beside_copy()) {
            self.patience.silence =
                self.patience.silence.max(self.now.since(since + self.settings.heartbeat));
        }
    }

    /// Notes that the leader of the present term is given up for its silence.
    pub(super) fn note_lost_term(&mut self) {
        if self.patience.lost_terms.last != self.term && self.is_bootstrapped() {
            self.patience.lost_terms.note(self.term, self.now);
        }
    }
}

impl Raft {
    /// Returns how long this node waits for a silent peer or disk.
    pub(crate) fn patience(&self) -> Duration {
        self.common.patience.time
    }

    /// Returns when a follower or candidate needs a turn to notice its own delays. Usually a heartbeat comes before.
    #[inline]
    pub(super) fn measures_at(&self) -> Option<Instant> {
        let Common { patience, leader, now, settings, .. } = &self.common;
        let measures = patience.most.is_some() && (leader.is_some() || self.common.is_voter());
        measures.then(|| *now + settings.two_heartbeats)
    }

    /// Sets the time of a new turn, and learns from how late that is.
    #[inline]
    pub(super) fn advance_clock(&mut self, now: Instant) {
        let due = match &self.role {
            Role::Leader(leader) => Some(leader.heartbeat_at),
            Role::Follower | Role::Candidate(_) => self.measures_at(),
        };
        self.common.now = now;
        if let Some(due) = due.filter(|due| *due < now) {
            self.note_late_turn(now.since(due));
        }
        if !self.common.patience.silence.is_zero() {
            let silence = core::mem::take(&mut self.common.patience.silence);
            self.note_delay(silence);
        }
        if self.common.patience.halves_at.is_some_and(|at| at <= now) {
            self.set_patience(self.common.patience.time / 2);
        }
    }

    #[cold]
    fn note_late_turn(&mut self, delay: Duration) {
        let Common { patience, settings, now, .. } = &mut self.common;
        if delay >= settings.election_timeout / 2 && patience.most.is_some_and(|most| delay <= most) {
            patience.late_turns.note(delay, *now);
        }
        self.note_delay(delay);
    }

    /// Notes that a copy advances, or is about to begin.
    pub(crate) fn expect_copy(&mut self) {
        let Common { patience, now, settings, .. } = &mut self.common;
        patience.copies_until = *now + settings.election_timeout * COPY_TIMEOUTS;
    }

    /// Waits no longer than a node without delays. A leader that has to yield would otherwise be the first to stand again.
    pub(crate) fn hurry_election(&mut self) {
        let common = &mut self.common;
        let timeout = common.settings.election_timeout;
        let is_patient = common.patience.time > timeout;
        mutate!(is_patient, PatientWithAYieldingLeader => false);
        if is_patient {
            let wait = common.prng.once_to_twice(timeout) + timeout * common.election_delay();
            common.election.election_at = common.election.election_at.min(common.now + wait);
        }
    }

    /// Learns from an election that this node has won.
    pub(super) fn note_election(&mut self) {
        let heard_at = self.common.patience.heard_at.take();
        self.common.note_silence(heard_at);
        let Common { patience, now, .. } = &mut self.common;
        let away = patience.lost_quorum_at.take().map(|at| now.since(at));
        let was_false_alarm = away.is_some() && away <= patience.most;
        mutate!(was_false_alarm, FalseAlarmIsForgotten => false);
        if was_false_alarm {
            self.note_delay(self.patience());
        }
    }

    /// Learns from a late turn, from a silence, or from the time that records have waited for the disk.
    pub(crate) fn note_delay(&mut self, delay: Duration) {
        let Some(most) = self.common.patience.most.filter(|most| delay <= *most) else { return };
        let wanted = most.min(delay * DELAYS);
        let is_longest = wanted >= self.common.patience.time;
        mutate!(is_longest, NoPatience => false);
        if is_longest {
            self.set_patience(wanted);
        }
    }

    #[cold]
    fn set_patience(&mut self, time: Duration) {
        let common = &mut self.common;
        let time = time.max(common.settings.election_timeout);
        let former = core::mem::replace(&mut common.patience.time, time);
        common.patience.halves_at = (time > common.settings.election_timeout).then(|| common.now + HALF_LIFE);
        match &mut self.role {
            Role::Leader(leader) => leader.known_quorum = None,
            Role::Follower | Role::Candidate(_) if common.is_alone() => {}
            Role::Follower | Role::Candidate(_) => {
                common.election.election_at = common.election.election_at + time.saturating_sub(former);
            }
        }
    }

    /// Describes the shortage of processor time, while turns keep coming late.
    pub(crate) fn starvation(&self) -> Option<String> {
        let Patience { late_turns, time, .. } = &self.common.patience;
        late_turns.is_long(self.common.now).then(|| {
            format!(
                "this process gets too little CPU: it stood still for {} ms, and waits {} ms for a silent member; raise its CPU limit, \
                 or lower the load",
                millis(late_turns.last),
                millis(*time)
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
