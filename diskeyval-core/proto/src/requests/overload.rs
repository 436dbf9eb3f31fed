//! Overload: a node sends the leader only as many writes as finish in time, and refuses what has
//! waited too long.
//!
//! A write that was sent can only succeed or end as unknown. A write that waits at its node can be
//! refused without any effect.
//!
//! 1. The writes that were sent and have not ended fit into a window. It shrinks when a write takes
//!    more than a third of its time, or more than an election timeout, and grows when writes are
//!    fast.
//! 2. A write that has waited for half of its time is refused.
//! 3. From then on until the queue is empty, a new write is refused at once if the queue already
//!    takes a quarter of its time.
//! 4. A write that meets a full log is sent again, until half of its time is over: a snapshot is
//!    about to make room.
//! 5. Renewals of leases do not wait. The end of a lease waits for its turn, and is never refused.

use core::time::Duration;

use super::{PendingRequests, PendingWrite, Session};
use crate::config::Limits;
use crate::types::{Content, Instant, Refusal};

/// An operation takes about as long as so many bytes.
const OPERATION: usize = 512;

/// The refusal of a write that would not finish in time.
const TOO_LATE: Refusal = Refusal::Overloaded { limit: "proposalTimeoutMs" };

/// Sizes are bytes, with [`OPERATION`] for each operation.
#[derive(Clone, Debug, Hash)]
pub(super) struct SendWindow {
    in_flight: usize,
    size: usize,
    least: usize,
    most: usize,
    /// A write that takes longer has waited in a queue, whatever its time limit is.
    longest: Duration,
    /// Since when there is a leader and a session. The time before was no overload.
    open_since: Instant,
    /// A write was refused for its wait since the queue was last empty.
    is_overloaded: bool,
    /// When a write last succeeded with this leader and session.
    pub(super) last_success: Option<Instant>,
}

impl SendWindow {
    pub(super) fn new(limits: &Limits, election_timeout: Duration) -> SendWindow {
        // The write of a follower takes two round trips, and the leader replicates a window in
        // each.
        let window = limits.append_window;
        SendWindow {
            size: window / 2,
            least: window / 16,
            most: 2 * window,
            longest: election_timeout,
            ..SendWindow::unlimited()
        }
    }

    /// Returns the window of a client, whose node decides what is too much.
    pub(super) fn unlimited() -> SendWindow {
        let (size, least, most) = (usize::MAX, usize::MAX, usize::MAX);
        let (longest, open_since) = (Duration::MAX, Instant::ZERO);
        SendWindow {
            in_flight: 0,
            size,
            least,
            most,
            longest,
            open_since,
            is_overloaded: false,
            last_success: None,
        }
    }

    pub(super) fn is_full(&self) -> bool {
        self.in_flight >= self.size
    }

    /// Notes a new route or session. No write has been sent on it.
    pub(super) fn open(&mut self, now: Instant) {
        (self.in_flight, self.open_since, self.last_success) = (0, now, None);
    }

    pub(super) fn sent(&mut self, write: &mut PendingWrite, now: Instant) {
        self.in_flight += weight(&write.content);
        (write.since, write.ahead) = (now, self.in_flight);
    }

    /// Notes that a write that was sent is in no log.
    pub(super) fn rejected(&mut self, write: &PendingWrite) {
        self.in_flight -= weight(&write.content);
    }

    /// Notes the end of a write that was sent, and adapts the window to the time that the write
    /// took.
    pub(super) fn ended(&mut self, write: &PendingWrite, now: Instant) {
        self.in_flight -= weight(&write.content);
        // A few small writes are slow for another reason, and say nothing about a larger window.
        if write.ahead < self.least {
            return;
        }
        let took = now.since(write.since);
        let target = (write.deadline.since(write.since) / 3).min(self.longest);
        if took > target {
            let in_time = write.ahead as u128 * target.as_micros() / took.as_micros().max(1);
            self.size =
                self.size.min(usize::try_from(in_time).unwrap_or(usize::MAX)).max(self.least);
        } else if took <= target / 2 {
            self.size = self.size.max(write.ahead.saturating_mul(2)).min(self.most);
        } else {
            self.size = self.size.max(write.ahead).min(self.most);
        }
    }

    fn waited(&self, write: &PendingWrite, now: Instant) -> Duration {
        now.since(write.since.max(self.open_since))
    }
}

fn weight(content: &Content) -> usize {
    content.payload() + OPERATION * content.operations()
}

impl PendingWrite {
    /// Returns `true` if the write is sent even if the window is full.
    pub(super) fn is_urgent(&self) -> bool {
        !self.purpose.is_limited() || self.content.renews_leases()
    }

    /// Returns `true` if the write has more than half of its time left then.
    pub(super) fn may_wait_for_room(&self, until: Instant) -> bool {
        until.since(self.asked) < self.deadline.since(until) && !self.is_abandoned()
    }
}

impl PendingRequests {
    /// Returns the next write to send, with its number, if there is a leader and a session for it.
    fn first_waiting(&self) -> Option<(u64, &PendingWrite)> {
        let (Some(_), Session::Open(_)) = (&self.route, self.session) else { return None };
        let seq = self.to_send.first()?;
        let place = usize::try_from(seq.checked_sub(self.floor)?).ok()?;
        Some((seq, self.writes.get(place)?.as_ref()?))
    }

    /// Returns an error if the queue takes too long for a new write.
    pub(super) fn check_queue(&self, content: &Content, deadline: Instant) -> Result<(), Refusal> {
        let is_long = self.window.is_overloaded
            && self.first_waiting().is_some_and(|(_, first)| {
                self.window.waited(first, self.now) > deadline.since(self.now) / 4
            });
        if is_long && !content.renews_leases() { Err(TOO_LATE) } else { Ok(()) }
    }

    /// Refuses the first writes of the queue while they have waited too long. Call this after all
    /// were sent that could be.
    #[inline(always)]
    pub(crate) fn refuse_late_writes(&mut self) {
        while let Some((seq, first)) = self.first_waiting() {
            let is_late = self.window.waited(first, self.now) > first.deadline.since(self.now);
            if !is_late || first.in_doubt || first.is_urgent() {
                return;
            }
            // A write that waits for the lost answer to a dropped one is in an outage, and keeps
            // its whole time.
            if self.window.last_success <= Some(first.since) && self.low_water_mark(seq).is_none() {
                return;
            }
            self.window.is_overloaded = true;
            self.to_send.pop();
            self.end_write(seq, Err(TOO_LATE.into()));
        }
        self.window.is_overloaded &= self.to_send.first().is_some();
    }

    /// Pauses for a write that has met a full log. Of the writes after it, those are refused that
    /// cannot wait for so long.
    pub(super) fn wait_for_room(&mut self, seq: u64, full: &Refusal) {
        if self.to_send.pause_until().is_some() {
            return;
        }
        self.pause();
        let until = self.now + self.to_send.pause;
        self.refuse_writes_after(seq, full, |write| !write.may_wait_for_room(until));
    }

    /// Returns why a write that was never sent has run out of time, if that is the queue.
    pub(super) fn queue_refusal(&self) -> Option<Refusal> {
        (self.window.is_full() && self.first_waiting().is_some()).then_some(TOO_LATE)
    }
}
