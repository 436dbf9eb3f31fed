//! How a leader ties the replicated time to the date. All numbers are milliseconds.
//!
//! The leader counts the time, and drops what it cannot vouch for (`ticks.rs`). No single clock is
//! trusted to say how much that was:
//!
//! 1. The leader asks the voters for their dates (`dates/poll.rs`): when it is elected, when it has
//!    stood still or its date steps, when a member links, and every 10 s. That gives bounds which
//!    one wrong clock among three cannot move past the right date.
//! 2. It keeps the date of the [`Calendar`] within the bounds, and writes an entry only if that
//!    moves the date or its doubt noticeably. So an idle cluster writes none.
//! 3. After an election or dropped time, keys *age* by the time that has passed for certain. A date
//!    that steps at any other moment ages nothing.
//! 4. It stamps no batch before that. A key that got its time to live from an outdated calendar
//!    would age by an outage that it has not seen.
//! 5. Reads and batches wait until the keys that have become due are gone, while the log advances.

mod poll;

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::room::check_reserve;
use super::ticks::{Dropped, ExpiryClock};
use crate::engine::own::EngineSettings;
use crate::kv::Machine;
use crate::mutants::{Mutant, is, mutate};
use crate::raft::{LevelError, Raft, Requester};
use crate::transport::{Service, Transport};
use crate::types::{Calendar, Date, Index, Instant, Level, NodeId, Payload, Term, is_leap, millis};
use poll::{Bounds, Poll, WRONG_BY};

/// The time between two polls.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// Keys age by so much less than the bounds allow. That covers the next two constants, and two
/// right clocks that are 250 ms off in opposite directions.
const MARGIN: u64 = 1000;

/// The calendar is written if the date or its upper bound moves by so much.
const MIN_MOVE: u64 = 400;

/// The count may drop less than this without a look at the calendar.
const MIN_DROPPED: Duration = Duration::from_millis(100);

/// The size of the entry in the log.
const ENTRY_BYTES: usize = 48;

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct Dates {
    /// The date of this machine, and the time at which it was read.
    own: Option<(u64, Instant)>,
    /// The number of the latest poll.
    question: u64,
    /// The term that this node leads.
    term: Option<Term>,
    /// Nothing is to do before this time, unless the term changes.
    next_at: Instant,
    /// Set while this node leads a cluster that has level 5, or is about to get it.
    duty: Option<Box<Duty>>,
    /// The reads that wait by rule 5, each with its read index.
    held: Vec<(Requester, Index)>,
    /// The keys that have aged last are gone from this entry on.
    aged_at: Index,
    /// The voters whose dates the latest leader has found wrong, and by how much they are ahead.
    wrong: Vec<(NodeId, i64)>,
}

#[derive(Clone, Debug, Hash)]
struct Duty {
    poll: Poll,
    /// The result of the latest poll that has one.
    bounds: Option<Bounds>,
    /// What the count has dropped since the calendar was checked, and since the poll began.
    dropped: Dropped,
    /// The calendar has to be checked before the next stamp.
    is_due: bool,
    /// That check may age keys.
    may_age: bool,
    /// The last calendar that this leader has appended.
    written: Option<(Index, Calendar)>,
    /// Set until the keys that are due by this time are gone.
    ages_to: Option<u64>,
    /// The last applied entry, and since when it is.
    progress: (Index, Instant),
}

/// The parts of a node that a leader needs for the calendar.
pub(in crate::engine) struct Parts<'e> {
    pub(in crate::engine) now: Instant,
    pub(in crate::engine) id: &'e NodeId,
    pub(in crate::engine) settings: &'e EngineSettings,
    pub(in crate::engine) raft: &'e mut Raft,
    pub(in crate::engine) transport: &'e mut Transport,
    pub(in crate::engine) kv: &'e Machine,
    pub(in crate::engine) clock: &'e mut ExpiryClock,
}

impl Dates {
    /// Records the date of this machine.
    pub(in crate::engine) fn set_own(&mut self, since_1970: Duration, now: Instant) {
        let date = millis(since_1970);
        self.own = Some((date, now));
        // The monotonic clock may have stood still, so that the calendar lags.
        if let Some(duty) = &mut self.duty
            && duty.poll.has_stepped(date, now)
        {
            (duty.poll, self.next_at) = (Poll::overdue(), now);
        }
    }

    /// Returns the date of this machine, if the driver tells it.
    pub(in crate::engine) fn own(&self, now: Instant) -> Option<u64> {
        self.own.map(|(date, read_at)| date.saturating_add(millis(now.since(read_at))))
    }

    /// Returns `true` if [`keep`](Dates::keep) has something to do.
    #[inline(always)]
    pub(in crate::engine) fn has_work(&self, now: Instant, raft: &Raft) -> bool {
        if raft.is_leader() {
            now >= self.next_at || self.term != Some(raft.term())
        } else {
            self.term.is_some()
        }
    }

    /// Follows the leadership of this node, polls, and writes the calendar. With `is_urgent`, a
    /// batch waits for its stamp.
    #[cold]
    pub(in crate::engine) fn keep(&mut self, node: &mut Parts<'_>, is_urgent: bool) {
        let term = node.raft.is_leader().then(|| node.raft.term());
        if core::mem::replace(&mut self.term, term) != term {
            self.duty.take_if(|_| !is(Mutant::OldDatesAreKept));
            let is_new = self.own.is_some() && !node.settings.is_upgraded && is_new(node.raft);
            if term.is_some() && (is_new || node.raft.log().level() >= Level::Five) {
                self.take_up(node);
            }
        }
        self.next_at = node.now + Duration::MAX;
        if self.duty.as_ref().is_some_and(|duty| node.now >= duty.poll.ends_at()) {
            self.poll_again(node);
        }
        let Some(duty) = &mut self.duty else { return };
        if let Some(bounds) = duty.poll.conclude(node) {
            let bounds = duty.bounds.filter(|_| is(Mutant::OldDatesAreKept)).unwrap_or(bounds);
            self.wrong = duty.poll.wrong_voters(bounds);
            (duty.bounds, duty.is_due) = (Some(bounds), true);
        }
        // A log that stands still gets no further entry that nobody waits for.
        let has_applied = duty.written.is_none_or(|(index, _)| index <= node.kv.applied());
        if duty.is_due && (is_urgent || has_applied) && duty.check_calendar(node).is_err() {
            self.duty = None;
            return;
        }
        if duty.progress.0 != node.kv.applied() {
            duty.progress = (node.kv.applied(), node.now);
        }
        let expiries = node.kv.expiries();
        let is_gone = |time: &mut u64| {
            expiries.time() >= *time
                && expiries.earliest_key_time().is_none_or(|first| first > *time)
        };
        if duty.ages_to.take_if(is_gone).is_some() {
            self.aged_at = node.kv.applied();
        }
        let is_busy = duty.is_due || duty.ages_to.is_some() || duty.poll.is_open();
        self.next_at = if is_busy { node.now } else { duty.poll.ends_at() };
    }

    /// Begins to keep the calendar, unless this leader does so already.
    pub(in crate::engine) fn take_up(&mut self, node: &mut Parts<'_>) {
        if self.duty.is_none() {
            self.duty = Some(Box::new(Duty {
                poll: self.new_poll(node),
                bounds: None,
                dropped: Dropped::default(),
                is_due: true,
                may_age: true,
                written: None,
                ages_to: None,
                progress: (node.kv.applied(), node.now),
            }));
        }
    }

    fn new_poll(&mut self, node: &mut Parts<'_>) -> Poll {
        self.question += 1;
        self.next_at = node.now;
        let voters: Vec<NodeId> = node.raft.configuration().names().cloned().collect();
        for voter in voters.iter().filter(|voter| *voter != node.id) {
            self.ask(voter, node.transport);
        }
        Poll::new(node.id, self.own(node.now), node.now)
    }

    fn poll_again(&mut self, node: &mut Parts<'_>) {
        let poll = self.new_poll(node);
        if let Some(duty) = &mut self.duty {
            (duty.poll, duty.dropped.in_one_turn) = (poll, Duration::ZERO);
        }
    }

    fn ask(&self, voter: &NodeId, transport: &mut Transport) {
        let request = Service::DateRequest { question: self.question, wrong: self.wrong.clone() };
        transport.send_service(voter, request, &[]);
    }

    /// Asks a member that has linked. It may decide between two dates that differ.
    pub(in crate::engine) fn on_link_up(&mut self, peer: &NodeId, node: &mut Parts<'_>) {
        match &self.duty {
            Some(duty) if duty.poll.is_open() => self.ask(peer, node.transport),
            Some(_) => self.poll_again(node),
            None => {}
        }
    }

    /// Records which dates the leader has found wrong.
    pub(in crate::engine) fn on_request(&mut self, wrong: Vec<(NodeId, i64)>) {
        self.wrong = wrong;
    }

    /// Records the date of a peer.
    pub(in crate::engine) fn on_answer(
        &mut self,
        from: &NodeId,
        question: u64,
        date: Option<u64>,
        now: Instant,
    ) {
        if let Some(duty) = self.duty.as_mut().filter(|_| question == self.question) {
            duty.poll.record(from, date, now);
            self.next_at = now;
        }
    }

    /// Records time that the count has dropped.
    #[cold]
    pub(in crate::engine) fn on_dropped(&mut self, dropped: Dropped, now: Instant) {
        let Some(duty) = &mut self.duty else { return };
        duty.dropped.all += dropped.all;
        duty.dropped.in_one_turn += dropped.in_one_turn;
        if duty.dropped.all >= MIN_DROPPED {
            (duty.is_due, duty.may_age, self.next_at) = (true, true, now);
        }
        // The monotonic clock may have jumped, and all answers are counted on by it.
        if duty.dropped.in_one_turn >= MIN_DROPPED && !is(Mutant::OldDatesAreKept) {
            (duty.bounds, duty.is_due, duty.may_age, self.next_at) = (None, true, true, now);
            duty.progress.1 = now;
            duty.poll = Poll::overdue();
            self.question += 1;
        }
    }

    /// Returns `true` if a batch may get its stamp now.
    #[inline]
    pub(in crate::engine) fn allows_batch(&self, now: Instant, raft: &Raft) -> bool {
        let is_checked = self.duty.as_ref().is_none_or(|duty| !duty.is_due);
        let allows = is_checked && !self.holds_reads(now, raft);
        mutate!(allows, StampBeforeAgeing => true);
        allows
    }

    /// Returns `true` if keys may be there that have ended in an outage. A log that stands still
    /// cannot remove them, and must not stop all reads.
    #[inline]
    pub(in crate::engine) fn holds_reads(&self, now: Instant, raft: &Raft) -> bool {
        let holds = self.duty.as_ref().is_some_and(|duty| {
            (duty.may_age || duty.ages_to.is_some())
                && raft.log().level() >= Level::Five
                && (now.since(duty.progress.1) < raft.patience() || !raft.is_established())
        });
        mutate!(holds, ReadsDoNotWaitForAgeing => false);
        holds
    }

    /// Returns `true` if the log has a calendar.
    pub(in crate::engine) fn has_calendar(&self, kv: &Machine) -> bool {
        kv.expiries().dates().calendar.is_some()
            || self.duty.as_ref().is_some_and(|duty| duty.written.is_some())
    }

    /// Raises a read index to the entry that has removed the keys which have aged. The read may
    /// have
    /// got its index before.
    pub(in crate::engine) fn after_ageing(&self, index: Index) -> Index {
        index.max(self.aged_at)
    }

    /// Lets a read wait.
    pub(in crate::engine) fn hold(&mut self, requester: Requester, index: Index) {
        self.held.push((requester, index));
    }

    #[inline(always)]
    pub(in crate::engine) fn has_held_reads(&self) -> bool {
        !self.held.is_empty()
    }

    /// Returns the reads that have waited, each with its read index. Without one, the read has to
    /// ask the next leader.
    #[inline]
    pub(in crate::engine) fn release(
        &mut self,
        now: Instant,
        raft: &Raft,
    ) -> Option<(Requester, Option<Index>)> {
        let (requester, index) = self.held.last().filter(|_| !self.holds_reads(now, raft))?.clone();
        self.held.pop();
        Some((requester, raft.is_leader().then(|| self.after_ageing(index))))
    }

    /// Describes a machine whose date is wrong, or a time that stands still.
    pub(in crate::engine) fn trouble(
        &self,
        id: &NodeId,
        kv: &Machine,
        time: u64,
    ) -> Option<(NodeId, String)> {
        if let Some((voter, ahead)) = self.wrong.first() {
            let direction = if *ahead > 0 { "ahead of" } else { "behind" };
            let seconds = ahead.unsigned_abs() / 1000;
            let text = format!(
                "the date of {voter} is {seconds} s {direction} that of the other voters: set its \
                 clock"
            );
            return Some((voter.clone(), text));
        }
        let dates = kv.expiries().dates();
        let ahead = dates.floor.saturating_sub(dates.calendar?.date_at(time));
        (ahead >= WRONG_BY).then(|| {
            let text = format!(
                "the time of the cluster stands still for {} s, since it has followed a date that \
                 was ahead: if the clocks are right now, `time --reset` lets it go back",
                ahead / 1000
            );
            (id.clone(), text)
        })
    }
}

/// Some member runs an older program, so the cluster keeps its level.
struct TooNew;

impl Duty {
    /// Appends a calendar if the last one does not fit the bounds. The check stays due while there
    /// are no bounds, or no entry can be appended.
    fn check_calendar(&mut self, node: &mut Parts<'_>) -> Result<(), TooNew> {
        let Some(time) = node.clock.stamp(node.raft, node.kv) else { return Ok(()) };
        if let Err(LevelError::Members { .. }) = node.raft.check_level(Level::Five) {
            return Err(TooNew);
        }
        let Some(bounds) = self.bounds else { return Ok(()) };
        let expiries = node.kv.expiries();
        let last = self.written.map(|(_, calendar)| calendar).or(expiries.dates().calendar);
        let may_age = self.may_age && expiries.earliest_key_time().is_some();
        let ages_above = may_age.then_some(expiries.dates().floor);
        if let Some(date) = next_date(last, time, bounds.at(node.now), ages_above) {
            let has_room = check_reserve(node.raft, &node.settings.limits, ENTRY_BYTES).is_ok();
            let Some(Ok(index)) = has_room.then(|| node.raft.propose(Payload::Date(date))) else {
                return Ok(());
            };
            self.written = Some((index, date.calendar));
            if date.aged > 0 {
                node.clock.expect_ageing(node.raft.term(), date.aged);
                self.ages_to = Some(date.time);
            }
        }
        (self.is_due, self.may_age, self.dropped.all) = (false, false, Duration::ZERO);
        Ok(())
    }
}

/// Returns the entry that brings the calendar within the bounds of the date, if one is needed.
/// Keys may age if `ages_above` is set: it is a date that has passed already.
fn next_date(
    last: Option<Calendar>,
    time: u64,
    (low, high): (u64, u64),
    ages_above: Option<u64>,
) -> Option<Date> {
    let date_at = |time: u64, aged: u64, date: u64| {
        let epoch = date.cast_signed().wrapping_sub(time.cast_signed());
        Date { time, aged, calendar: Calendar { epoch, doubt: high - date } }
    };
    // Without a lower bound, most voters have no date.
    let Some(last) = last else { return (low > 0).then(|| date_at(time, 0, low)) };
    let latest = last.latest_at(time);
    mutate!(latest, DateHasNoDoubt => last.date_at(time));
    let aged = ages_above
        .map_or(0, |passed| low.saturating_sub(latest.max(passed).saturating_add(MARGIN)));
    let time = time.saturating_add(aged);
    let date = last.date_at(time).clamp(low, high);
    let moved = date.abs_diff(last.date_at(time)).max(high.abs_diff(last.latest_at(time)));
    (aged > 0 || moved >= MIN_MOVE).then(|| date_at(time, aged, date))
}

/// Returns `true` if programs with level 5 have started this cluster, and started it empty. The
/// present members prove nothing, since a rollout replaces directories.
fn is_new(raft: &Raft) -> bool {
    raft.log().genesis().is_some_and(|genesis| {
        let was_empty = genesis.cluster.is_tagged() || !is_leap(raft.log().last().index.0);
        let mut founders = genesis.members.members().filter_map(|seat| seat.bound);
        was_empty && founders.all(|founder| founder.was_created_by_release_with(Level::Five))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const LAST: Option<Calendar> = Some(Calendar { epoch: 1_000_000, doubt: 10 });

    #[test]
    fn the_first_calendar_has_the_lower_bound_and_ages_nothing() {
        let calendar = Calendar { epoch: 4900, doubt: 70 };
        let first = next_date(None, 100, (5000, 5070), Some(0));
        assert_eq!(first, Some(Date { time: 100, aged: 0, calendar }));
        assert_eq!(next_date(None, 100, (0, 1 << 60), Some(0)), None);
    }

    #[test]
    fn a_small_move_is_not_written() {
        assert_eq!(next_date(LAST, 100, (1_000_499, 1_000_500), Some(0)), None);
        assert!(next_date(LAST, 100, (1_000_500, 1_000_500), None).is_some());
    }

    #[test]
    fn keys_age_only_by_what_has_passed_for_certain() {
        let aged = |last, ages_above| {
            let date = next_date(last, 100, (1_060_110, 1_060_120), ages_above).expect("a move");
            assert_eq!(date.calendar.date_at(date.time), 1_060_110);
            date.aged
        };
        assert_eq!(aged(LAST, Some(0)), 59_000);
        assert_eq!(aged(LAST, None), 0, "a step under a serving leader");
        assert_eq!(aged(LAST, Some(1_050_110)), 9000, "the date was later before");
        assert_eq!(
            aged(Some(Calendar { epoch: 0, doubt: 1_059_110 }), Some(0)),
            0,
            "it has lagged"
        );
    }
}
