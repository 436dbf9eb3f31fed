//! The replication state of one follower, as seen by the leader, for one link.

use alloc::collections::VecDeque;

use crate::mutants::{Mutant, is, mutate};
use crate::raft::settings::RaftSettings;
use crate::types::{EntryId, Incarnation, Index, Instant};

/// The replication state of a follower.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Progress {
    /// The incarnation of the follower that this state belongs to.
    pub(crate) incarnation: Incarnation,
    /// The follower's log equals ours up to this index. It never decreases within a term.
    pub(crate) matched: Index,
    /// The last entry that the follower has reported on this link without having stored it.
    held: Index,
    pub(crate) replication: Replication,
    /// The last answer in our term.
    pub(crate) last_contact: Option<Instant>,
    /// The highest round that was sent on this link.
    sent_round: u64,
    /// The highest round that the follower has confirmed on this link.
    confirmed_round: u64,
    /// The last reported progress of a snapshot transfer.
    pub(crate) received: Option<(EntryId, u64)>,
    /// How often the follower has reported that it receives a long message, or writes a snapshot.
    pub(crate) receiving_reports: u32,
}

/// How entries are sent.
#[derive(Clone, Debug, Hash)]
pub(crate) enum Replication {
    /// The last common entry is not known: one append at a time.
    Probe {
        next: Index,
        /// The append that is not answered yet.
        asked: Option<InFlight>,
    },
    /// The logs match: appends are sent without waiting, as far as the window allows.
    Stream { next: Index, in_flight: VecDeque<InFlight>, bytes: usize },
    /// The follower needs compacted entries, so it gets the snapshot that ends with this entry;
    /// zero before the transfer starts.
    Snapshot { last: EntryId },
}

/// An append that is not acknowledged yet: when it was sent, its last entry, and its size.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct InFlight {
    pub(crate) sent: Sent,
    pub(crate) last: Index,
    pub(crate) bytes: usize,
}

/// When a message was sent, and after which round. Links preserve the order, so a follower that has
/// confirmed a later round has received it, however slow the link is.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Sent {
    pub(crate) at: Instant,
    pub(crate) round: u64,
}

impl Progress {
    /// Returns the state of a follower on a new link. Without a known match, the first append
    /// starts at `next`.
    pub(crate) fn new(incarnation: Incarnation, matched: Index, next: Index) -> Progress {
        let next = if matched > Index(0) { matched.next() } else { next };
        debug_assert!(next > matched, "replication starts after the match index");
        Progress {
            incarnation,
            matched,
            held: Index(0),
            replication: Replication::Probe { next, asked: None },
            last_contact: None,
            sent_round: 0,
            confirmed_round: 0,
            received: None,
            receiving_reports: 0,
        }
    }

    /// Returns the next entry to send.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn next(&self) -> Index {
        match &self.replication {
            Replication::Probe { next, .. } | Replication::Stream { next, .. } => *next,
            Replication::Snapshot { last } => last.index.max(self.matched).next(),
        }
    }

    /// Begins the search for the last common entry no earlier than here: the follower may have
    /// entries that no leader has sent.
    pub(super) fn probe_from(&mut self, next: Index) {
        if let Replication::Probe { next: first, .. } = &mut self.replication {
            *first = next.max(*first);
        }
    }

    /// Returns `true` if the next entry to send is after `matched`, or the follower gets a
    /// snapshot.
    fn is_next_after_matched(&self) -> bool {
        match self.replication {
            Replication::Probe { next, .. } | Replication::Stream { next, .. } => {
                next > self.matched
            }
            Replication::Snapshot { .. } => true,
        }
    }

    /// Returns the unacknowledged bytes that were sent before the last append.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn before_last_append(&self) -> usize {
        match &self.replication {
            Replication::Probe { .. } | Replication::Snapshot { .. } => 0,
            Replication::Stream { in_flight, .. } => {
                in_flight.iter().rev().skip(1).map(|append| append.bytes).sum()
            }
        }
    }

    /// Returns `true` if the logs match, and all entries up to this one were sent.
    pub(super) fn was_sent_up_to(&self, last: Index) -> bool {
        matches!(self.replication, Replication::Stream { next, .. } if next > last)
    }

    /// Returns the mark for a message that is sent now.
    pub(crate) fn sent(&self, now: Instant) -> Sent {
        Sent { at: now, round: self.sent_round }
    }

    /// Records that a heartbeat with this round is sent.
    pub(super) fn on_round_sent(&mut self, round: u64) {
        self.sent_round = self.sent_round.max(round);
    }

    /// Records that the follower has confirmed a round. Ignores a round that was never sent on this
    /// link.
    #[inline]
    pub(super) fn on_round_confirmed(&mut self, round: u64) {
        if round <= self.sent_round {
            self.confirmed_round = self.confirmed_round.max(round);
        }
        debug_assert!(
            self.confirmed_round <= self.sent_round,
            "only rounds that were sent are confirmed"
        );
    }

    /// Returns the highest round that the follower has confirmed on this link.
    #[inline]
    pub(super) fn confirmed_round(&self) -> u64 {
        self.confirmed_round
    }

    /// Counts a report that the follower receives a long message, or writes a snapshot.
    pub(super) fn count_receiving_report(&mut self) {
        self.receiving_reports = self.receiving_reports.wrapping_add(1);
    }

    /// Handles an acknowledgement up to `matched`. `base` is the last compacted entry. Returns
    /// `true` if the follower has made progress.
    pub(crate) fn on_appended(&mut self, matched: Index, base: Index, now: Instant) -> bool {
        let has_advanced = matched > self.matched;
        self.matched = self.matched.max(matched);
        match &mut self.replication {
            // The follower may have received the entries from a previous leader as well.
            Replication::Snapshot { .. } if self.matched >= base => {
                self.replication = Replication::Stream {
                    next: self.matched.next(),
                    in_flight: VecDeque::new(),
                    bytes: 0,
                };
            }
            // The snapshot is complete, but the log was compacted further meanwhile. The follower
            // needs a newer snapshot.
            Replication::Snapshot { last } if self.matched >= last.index => {
                *last = EntryId::default()
            }
            Replication::Snapshot { .. } => {}
            // The follower has stored only a part for lack of room, so it would reject the rest as
            // well.
            Replication::Probe { next, asked: Some(asked) } if self.matched < asked.last => {
                *next = self.matched.next().max(*next);
            }
            Replication::Probe { .. } => {
                self.replication = Replication::Stream {
                    next: self.matched.next(),
                    in_flight: VecDeque::new(),
                    bytes: 0,
                };
            }
            Replication::Stream { next, in_flight, bytes } => {
                // The follower may acknowledge late what it received on an earlier link.
                *next = self.matched.next().max(*next);
                while let Some(first) = in_flight.front().filter(|first| first.last <= matched) {
                    let acknowledged_bytes = first.bytes;
                    mutate!(acknowledged_bytes, InFlightBytesLeak => 0);
                    *bytes -= acknowledged_bytes;
                    in_flight.pop_front();
                    // The next append had to wait for this one.
                    if let Some(next) = in_flight.front_mut() {
                        next.sent.at = now;
                    }
                }
            }
        }
        debug_assert!(self.is_next_after_matched(), "the next index is after the match index");
        has_advanced
    }

    /// Handles the report that the follower has the entries up to `held` in its memory
    /// (`hanging_disk.rs`).
    pub(super) fn on_held(&mut self, held: Index) {
        self.held = self.held.max(held);
        if held > self.matched && is(Mutant::HoldsRaisesMatched) {
            self.matched = held;
        }
        let after = self.held.max(self.matched).next();
        match &mut self.replication {
            Replication::Probe { .. } => {
                self.replication =
                    Replication::Stream { next: after, in_flight: VecDeque::new(), bytes: 0 };
            }
            Replication::Stream { next, in_flight, bytes } => {
                *next = after.max(*next);
                while let Some(first) = in_flight.pop_front_if(|first| first.last <= held) {
                    *bytes -= first.bytes;
                }
            }
            Replication::Snapshot { .. } => {}
        }
    }

    /// Returns the round that preceded the oldest unanswered append, if that append was sent by
    /// `overdue_cutoff`. On a slow link the append may still be in transit; the confirmation of a
    /// later round shows that it has arrived.
    pub(crate) fn round_before_overdue_append(&self, overdue_cutoff: Instant) -> Option<u64> {
        let first = match &self.replication {
            Replication::Probe { asked, .. } => asked.map(|asked| asked.sent),
            Replication::Stream { in_flight, .. } => in_flight.front().map(|first| first.sent),
            Replication::Snapshot { .. } => None,
        };
        first.filter(|sent| sent.at <= overdue_cutoff).map(|sent| sent.round)
    }

    /// Returns the last entry that was sent, if an overdue append is known to have arrived
    /// (`liveness/overdue_appends.rs`).
    pub(super) fn last_sent_if_overdue(&self, overdue_cutoff: Instant) -> Option<Index> {
        if self.confirmed_round <= self.round_before_overdue_append(overdue_cutoff)? {
            return None;
        }
        match &self.replication {
            Replication::Probe { asked, .. } => asked.map(|asked| asked.last),
            Replication::Stream { next, .. } => Some(Index(next.0 - 1)),
            Replication::Snapshot { .. } => None,
        }
    }

    /// Records that an empty append after `prev` is sent. A stream goes on: a follower that waits
    /// for its disk needs further entries only in memory, to answer its callers.
    pub(super) fn on_empty_probe_sent(&mut self, prev: Index, now: Instant) {
        let probe = InFlight { sent: self.sent(now), last: prev, bytes: 0 };
        let next = prev.next();
        match &mut self.replication {
            _ if is(Mutant::SlowDiskEndsStream) => {
                self.replication = Replication::Probe { next, asked: Some(probe) }
            }
            Replication::Stream { in_flight, .. } => {
                in_flight.front_mut().into_iter().for_each(|oldest| oldest.sent = probe.sent);
            }
            // The follower has not rejected an empty probe, so the logs match, and only its disk
            // holds back the answer.
            Replication::Probe { asked: Some(asked), .. } if asked.bytes == 0 => {
                self.replication =
                    Replication::Stream { next, in_flight: VecDeque::from([probe]), bytes: 0 };
            }
            // The follower may have dropped the entries for lack of room. It would then reject a
            // whole window.
            Replication::Probe { .. } => {
                self.replication = Replication::Probe { next, asked: Some(probe) }
            }
            Replication::Snapshot { .. } => {}
        }
        debug_assert!(self.is_next_after_matched(), "no probe goes below the match index");
    }

    /// Forgets the unanswered appends, so that the first of them is sent again.
    pub(super) fn probe_again(&mut self) {
        let next = match self.replication {
            Replication::Probe { next, .. } => next,
            _ => self.matched.next(),
        };
        self.replication = Replication::Probe { next, asked: None };
    }

    /// Handles a rejection of `probed`. `next_probe` is the next candidate for the last common
    /// entry. Returns `false` if the answer is outdated.
    pub(crate) fn on_conflict(&mut self, probed: Index, next_probe: Index) -> bool {
        let is_current = match &self.replication {
            Replication::Probe { next, asked } => asked.is_some() && probed.next() == *next,
            // The rejection may have waited for the follower's disk.
            Replication::Stream { .. } => probed > self.matched.max(self.held),
            Replication::Snapshot { .. } => false,
        };
        mutate!(is_current, ConflictIsIgnored => false);
        if is_current {
            // The next attempt is below the rejected entry, but not below the known match.
            let below = Index(probed.0.saturating_sub(1));
            let next = next_probe.min(below).max(self.matched).next();
            self.replication = Replication::Probe { next, asked: None };
            debug_assert!(self.is_next_after_matched(), "no probe goes below the match index");
        }
        is_current
    }
}

/// Returns `true` if a follower with this many unacknowledged bytes may get another append.
#[inline]
pub(super) fn is_window_open(settings: &RaftSettings, in_flight_bytes: usize) -> bool {
    let is_open = in_flight_bytes < settings.append_window;
    mutate!(is_open, AppendWindowIgnored => true);
    is_open
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;

    const SENT: Sent = Sent { at: Instant::ZERO, round: 1 };
    const ASKED: InFlight = InFlight { sent: SENT, last: Index(0), bytes: 0 };

    fn probing(next: u64) -> Progress {
        let mut progress = Progress::new(Incarnation(1), Index(0), Index(next));
        progress.replication = Replication::Probe { next: Index(next), asked: Some(ASKED) };
        progress
    }

    #[test]
    fn a_probe_that_fits_becomes_a_stream() {
        let mut progress = probing(8);
        assert!(progress.on_appended(Index(7), Index(0), Instant::ZERO));
        assert_matches!(progress.replication, Replication::Stream { next: Index(8), .. });
    }

    /// A follower without room would reject all further appends, and they would be sent again as
    /// fast as the link allows.
    #[test]
    fn after_a_partly_stored_probe_the_follower_is_probed_again() {
        let mut progress = probing(8);
        let asked = InFlight { last: Index(20), bytes: 100, ..ASKED };
        progress.replication = Replication::Probe { next: Index(8), asked: Some(asked) };
        progress.on_appended(Index(9), Index(0), Instant::ZERO);
        assert_matches!(
            progress.replication,
            Replication::Probe { next: Index(10), asked: Some(_) }
        );
        assert_eq!(progress.last_sent_if_overdue(Instant::ZERO), None, "it may be on its way");
        progress.confirmed_round = 2;
        assert_eq!(progress.last_sent_if_overdue(Instant::ZERO), Some(Index(20)));
        progress.on_empty_probe_sent(Index(20), Instant::ZERO);
        assert!(progress.on_conflict(Index(20), Index(9)));
        assert_matches!(progress.replication, Replication::Probe { next: Index(10), asked: None });
        progress.replication = Replication::Probe { next: Index(10), asked: Some(asked) };
        progress.on_appended(Index(20), Index(0), Instant::ZERO);
        assert_matches!(progress.replication, Replication::Stream { next: Index(21), .. });
    }

    #[test]
    fn the_match_index_never_decreases() {
        let mut progress = probing(8);
        progress.on_appended(Index(7), Index(0), Instant::ZERO);
        assert!(!progress.on_appended(Index(3), Index(0), Instant::ZERO));
        assert_eq!(progress.matched, Index(7));
        assert!(!progress.on_conflict(Index(5), Index(2)), "a late refusal is no news");
        assert_eq!(progress.matched, Index(7));
    }

    #[test]
    fn each_rejection_lowers_the_probe_but_not_below_the_match() {
        let mut progress = probing(8);
        assert!(
            progress.on_conflict(Index(7), Index(9)),
            "a hint that would not move it down is not believed"
        );
        let Replication::Probe { next, asked } = &mut progress.replication else { panic!() };
        assert!(*next == Index(7) && asked.is_none());
        *asked = Some(ASKED);
        progress.matched = Index(4);
        assert!(progress.on_conflict(Index(6), Index(0)));
        assert_matches!(progress.replication, Replication::Probe { next: Index(5), .. });
    }

    #[test]
    fn a_snapshot_transfer_ends_when_the_log_continues_there() {
        let mut progress = probing(8);
        progress.replication = Replication::Snapshot { last: EntryId::new(40, 2) };
        assert!(!progress.on_conflict(Index(7), Index(2)), "a late refusal is no news");
        progress.on_appended(Index(9), Index(30), Instant::ZERO);
        assert_matches!(progress.replication, Replication::Snapshot { .. }, "31 follows 30, not 9");
        progress.on_appended(Index(30), Index(30), Instant::ZERO);
        assert_matches!(progress.replication, Replication::Stream { next: Index(31), .. });
    }

    /// The log was full and was compacted during the transfer, so the snapshot ends before the log
    /// begins.
    #[test]
    fn a_follower_gets_another_snapshot_if_the_log_was_compacted_meanwhile() {
        let mut progress = probing(8);
        progress.replication = Replication::Snapshot { last: EntryId::new(40, 2) };
        progress.on_appended(Index(39), Index(50), Instant::ZERO);
        assert_matches!(
            progress.replication,
            Replication::Snapshot { last } if last == EntryId::new(40, 2)
        );
        progress.on_appended(Index(40), Index(50), Instant::ZERO);
        assert_matches!(
            progress.replication,
            Replication::Snapshot { last } if last == EntryId::default()
        );
    }

    /// The next entry to send is always after the last match.
    #[test]
    fn entries_that_are_acknowledged_late_are_not_sent_again() {
        let mut progress = probing(25);
        progress.on_appended(Index(24), Index(0), Instant::ZERO);
        progress.on_appended(Index(29), Index(0), Instant::ZERO);
        assert_matches!(progress.replication, Replication::Stream { next: Index(30), .. });
    }

    #[test]
    fn acknowledgements_free_the_append_window() {
        let mut progress = probing(1);
        progress.on_appended(Index(0), Index(0), Instant::ZERO);
        let Replication::Stream { in_flight, bytes, .. } = &mut progress.replication else {
            panic!()
        };
        let sent = SENT;
        in_flight.extend([
            InFlight { sent, last: Index(3), bytes: 30 },
            InFlight { sent, last: Index(6), bytes: 40 },
        ]);
        *bytes = 70;
        progress.on_appended(Index(5), Index(0), Instant::ZERO);
        assert_matches!(progress.replication, Replication::Stream { bytes: 40, .. });
        progress.on_appended(Index(6), Index(0), Instant::ZERO);
        assert_matches!(progress.replication, Replication::Stream { bytes: 0, .. });
    }
}
