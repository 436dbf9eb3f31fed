//! Pending reads. Each one waits for a read-index request to the leader, for its answer, and until
//! that index is applied.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::mem;
use core::time::Duration;

use bytes::Bytes;

use crate::io::Answer;
use crate::kv::Scan;
use crate::mutants::{Mutant, is, mutate};
use crate::raft::READ_GATHERING;
use crate::types::{Asker, Error, Index, Instant, RangeQuery};

/// The largest number of open read-index requests.
const MAX_ASKED: usize = 64;

/// While fewer requests are open, the next one follows after [`READ_GATHERING`]. At that pace, a
/// round trip of 32 ms would reach [`MAX_ASKED`].
const MAX_ASKED_QUICKLY: usize = 8;

/// The longest time that reads wait for the answers to open requests. Only this has a timer: one
/// for the short pause would wake a busy node so often that it answers fewer reads.
const LONGEST_GATHERING: Duration = Duration::from_millis(4);

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Reads {
    /// Reads that are not covered by a request to the leader yet.
    waiting: Vec<PendingRead>,
    /// The open read-index requests, and the reads that each covers.
    asked: Vec<(u64, Vec<PendingRead>)>,
    /// When the last request was sent, while reads wait for the answers to the open ones.
    gathers_since: Option<Instant>,
    /// Reads that can be answered once this index is applied.
    granted: Vec<(Index, Vec<PendingRead>)>,
    /// The number of the last request.
    questions: u64,
    /// The leader has reported that it does not lead. No request is sent before this time.
    again_at: Option<Instant>,
}

/// What a read returns.
#[derive(Clone, Debug, Hash)]
pub(crate) enum Wanted {
    /// The value of a key.
    Key(Bytes),
    /// Several keys and ranges.
    Keys(Vec<Bytes>, Vec<RangeQuery>),
    /// All keys.
    View,
    /// A part of a range.
    Page(Box<Scan>),
    /// A backup of all keys.
    Backup,
}

impl Wanted {
    /// The answer to a read that failed.
    pub(crate) fn failed(&self, error: Error) -> Answer {
        match self {
            Wanted::Key(_) => Answer::Read(Err(error)),
            Wanted::View => Answer::Viewed(Err(error)),
            Wanted::Page(_) => Answer::Scanned(Err(error)),
            Wanted::Keys(..) => Answer::LookedUp(Err(error)),
            Wanted::Backup => Answer::Backup(Err(error)),
        }
    }
}

#[derive(Clone, Debug, Hash)]
pub(super) struct PendingRead {
    pub(super) ticket: Asker,
    pub(super) what: Wanted,
    pub(super) by_lease: bool,
    pub(super) deadline: Instant,
}

impl Reads {
    pub(super) fn len(&self) -> usize {
        self.all().count()
    }

    fn all(&self) -> impl Iterator<Item = &PendingRead> {
        let asked = self.asked.iter().flat_map(|(_, reads)| reads);
        self.waiting.iter().chain(asked).chain(self.granted.iter().flat_map(|(_, reads)| reads))
    }

    pub(super) fn push(&mut self, read: PendingRead) {
        self.waiting.push(read);
    }

    /// Repeats the open requests, because there is another leader or another link.
    pub(super) fn repeat_request(&mut self) {
        self.again_at = None;
        self.gathers_since = None;
        if !self.asked.is_empty() && is(Mutant::ReadsForgotten) {
            self.asked.clear();
        }
        self.waiting.extend(self.asked.drain(..).flat_map(|(_, reads)| reads));
    }

    /// Asks again for the reads that wait for their index. A former leader may have vouched for
    /// entries that the present one lacks, and without further writes that index would never be
    /// reached.
    pub(super) fn repeat_granted(&mut self) {
        if !self.granted.is_empty() && is(Mutant::GrantedReadIsKept) {
            return;
        }
        self.waiting.extend(self.granted.drain(..).flat_map(|(_, reads)| reads));
    }

    /// Returns `true` if a read waits only for entries to be applied.
    pub(super) fn are_granted(&self) -> bool {
        !self.granted.is_empty()
    }

    /// Returns the highest index that a read waits for.
    #[cfg(any(test, feature = "inspect"))]
    pub(super) fn highest_granted(&self) -> Option<Index> {
        self.granted.iter().map(|(index, _)| *index).max()
    }

    /// Returns `true` if a read is not covered by a request yet.
    pub(super) fn are_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Returns the number of a new read-index request for all waiting reads, and whether a lease is
    /// enough.
    pub(super) fn take_read_index_request(&mut self, now: Instant) -> Option<(u64, bool)> {
        let pause =
            if self.asked.len() < MAX_ASKED_QUICKLY { READ_GATHERING } else { LONGEST_GATHERING };
        let gathers = self.gathers_since.is_some_and(|since| now < since + pause);
        if self.waiting.is_empty()
            || gathers
            || self.asked.len() >= MAX_ASKED
            || self.again_at.is_some()
        {
            return None;
        }
        // Numbers are unique, so a late answer to an earlier request does not match.
        self.questions += 1;
        let by_lease = self.waiting.iter().all(|read| read.by_lease);
        self.asked.push((self.questions, mem::take(&mut self.waiting)));
        self.gathers_since = Some(now);
        Some((self.questions, by_lease))
    }

    /// The leader has answered a request. Without an index it does not lead, and the next request
    /// is sent after `again_at`.
    pub(super) fn answered(&mut self, question: u64, index: Option<Index>, again_at: Instant) {
        let mut asked = self.asked.extract_if(.., |(asked, _)| *asked == question).next();
        if asked.is_none() && is(Mutant::AnyAnswerToAnyQuestion) {
            asked = self.asked.pop().or_else(|| Some((question, mem::take(&mut self.waiting))));
        }
        if self.asked.is_empty() {
            self.gathers_since = None;
        }
        let Some((_, reads)) = asked else { return };
        match index {
            Some(index) => self.granted.push((index, reads)),
            None => {
                self.waiting.extend(reads);
                self.again_at.get_or_insert(again_at);
            }
        }
    }

    pub(super) fn wake(&mut self, now: Instant) {
        self.again_at.take_if(|at| now >= *at);
        self.gathers_since.take_if(|since| now >= *since + LONGEST_GATHERING);
    }

    /// Returns when the next request has to be sent.
    pub(super) fn again_at(&self) -> Option<Instant> {
        let gathers_since = self.gathers_since.filter(|_| !self.waiting.is_empty());
        self.again_at.or(gathers_since.map(|since| since + LONGEST_GATHERING))
    }

    /// Lets the backups that could be answered now wait for the entry after `applied`.
    pub(super) fn hold_backups(&mut self, applied: Index) {
        let ready = self.granted.iter_mut().filter(|(index, _)| *index <= applied);
        let backups: Vec<_> = ready
            .flat_map(|(_, reads)| reads.extract_if(.., |read| matches!(read.what, Wanted::Backup)))
            .collect();
        if !backups.is_empty() {
            self.granted.push((applied.next(), backups));
        }
    }

    /// Returns the reads that can be answered now that the entries up to `applied` are applied.
    pub(super) fn take_granted(&mut self, applied: Index) -> Vec<(Asker, Wanted)> {
        // A faulty leader may send an index that is never reached. Other reads must not wait for
        // that one.
        let is_ready = |(index, _): &mut (Index, _)| {
            let is_applied = *index <= applied;
            mutate!(is_applied, ReadBeforeApplied => true);
            is_applied
        };
        let ready = self.granted.extract_if(.., is_ready).flat_map(|(_, reads)| reads);
        ready.map(|read| (read.ticket, read.what)).collect()
    }

    /// Removes and returns the reads whose deadline fulfils a condition.
    pub(super) fn end_where(&mut self, ends: impl Fn(Instant) -> bool) -> Vec<(Asker, Wanted)> {
        let asked = self.asked.iter_mut().map(|(_, reads)| reads);
        let granted = self.granted.iter_mut().map(|(_, reads)| reads);
        let mut ended = Vec::new();
        for reads in [&mut self.waiting].into_iter().chain(asked).chain(granted) {
            ended.extend(
                reads
                    .extract_if(.., |read| ends(read.deadline))
                    .map(|read| (read.ticket, read.what)),
            );
        }
        self.granted.retain(|(_, reads)| !reads.is_empty());
        ended
    }

    /// Returns the first deadline.
    pub(super) fn earliest(&self) -> Option<Instant> {
        self.all().map(|read| read.deadline).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_waits_only_a_moment_for_the_answer_to_an_earlier_request() {
        let (mut reads, later) = (Reads::default(), Instant::ZERO + READ_GATHERING);
        let read = |nth| PendingRead {
            ticket: Asker::Client(nth),
            what: Wanted::View,
            by_lease: false,
            deadline: later + Duration::from_secs(1),
        };
        reads.push(read(1));
        assert_eq!(
            (reads.take_read_index_request(Instant::ZERO), reads.again_at()),
            (Some((1, false)), None)
        );
        reads.push(read(2));
        assert_eq!(reads.take_read_index_request(Instant::ZERO + READ_GATHERING / 2), None);
        assert_eq!(
            reads.again_at(),
            Some(Instant::ZERO + LONGEST_GATHERING),
            "the short pause has no timer"
        );
        assert_eq!(reads.take_read_index_request(later), Some((2, false)));
        // An answer serves only the reads of its request.
        reads.answered(1, Some(Index(5)), later);
        assert!(
            reads
                .take_granted(Index(5))
                .into_iter()
                .map(|(ticket, _)| ticket)
                .eq([Asker::Client(1)])
        );
    }

    #[test]
    fn a_far_leader_gets_few_requests_at_the_quick_pace() {
        let mut reads = Reads::default();
        let mut asked_at = Vec::new();
        for micros in (0..200_000).step_by(100) {
            let now = Instant::ZERO + Duration::from_micros(micros);
            let deadline = now + Duration::from_secs(1);
            reads.wake(now);
            reads.push(PendingRead {
                ticket: Asker::Client(micros),
                what: Wanted::View,
                by_lease: false,
                deadline,
            });
            asked_at.extend(reads.take_read_index_request(now).map(|_| micros));
        }
        assert_eq!(asked_at[..10], [0, 500, 1000, 1500, 2000, 2500, 3000, 3500, 7500, 11_500]);
        assert!(asked_at.len() < MAX_ASKED, "a round trip of 200 ms holds no read back");
    }

    /// A faulty leader may be gone long before its answer matters.
    #[test]
    fn an_unreachable_read_index_does_not_delay_other_reads() {
        let mut reads = Reads::default();
        let at = |seconds| Instant::ZERO + Duration::from_secs(seconds);
        for (nth, index) in [(1, u64::MAX), (2, 5)] {
            reads.push(PendingRead {
                ticket: Asker::Client(nth),
                what: Wanted::Key(Bytes::new()),
                by_lease: false,
                deadline: at(nth),
            });
            let (question, _) = reads.take_read_index_request(at(0)).expect("a question");
            reads.answered(question, Some(Index(index)), at(9));
        }
        let granted: Vec<Asker> =
            reads.take_granted(Index(5)).into_iter().map(|(ticket, _)| ticket).collect();
        assert_eq!(granted, [Asker::Client(2)]);
        let ended = reads.end_where(|deadline| deadline <= at(1));
        assert!(ended.iter().map(|(ticket, _)| *ticket).eq([Asker::Client(1)]));
        assert!(reads.granted.is_empty(), "who waits no more takes no room");
    }
}
