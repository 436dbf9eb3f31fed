//! The state of the store at a node, and the watches that wait for it to change.

use super::quota::Quota;
use super::ticks::ExpiryClock;
use crate::io::Answer;
use crate::kv::{Applied, Machine, View};
use crate::raft::Raft;
use crate::requests::{PendingRequests, PendingWatch, Watches};
use crate::types::{Asker, Index, Instant, Limits, Payload, Refusal};

#[derive(Clone, Debug, Hash)]
pub(super) struct State {
    pub(super) kv: Machine,
    /// What this node takes for the present time.
    pub(super) clock: ExpiryClock,
    pub(super) watches: Watches,
    pub(super) quota: Quota,
    /// The most bytes of the updates of one entry that stay in a history too small for them.
    largest_updates: usize,
}

impl State {
    pub(super) fn new(limits: &Limits) -> State {
        let watches = Watches::new(limits.history_bytes);
        let (kv, clock, quota) = (Machine::default(), ExpiryClock::default(), Quota::new(limits));
        State { kv, clock, watches, quota, largest_updates: limits.largest_updates() }
    }

    /// Returns all keys, with what this node takes for the present time.
    pub(super) fn view(&self) -> View {
        let mut view = self.kv.view_at(self.clock.time());
        view.usage.quota = self.quota.least().unwrap_or(0);
        view
    }

    /// Applies a committed entry.
    pub(super) fn apply(&mut self, index: Index, payload: Payload, raft: &Raft) -> Applied {
        self.watches.history.go_on_to(index);
        let has_time = payload.time().is_some();
        let applied = self.kv.apply(index, payload);
        if has_time {
            self.clock.follow(raft, &self.kv);
        }
        applied
    }

    /// Adds a watch of the program or of a client.
    pub(super) fn watch(
        &mut self,
        ticket: Asker,
        watch: PendingWatch,
        limit: usize,
        requests: &mut PendingRequests,
    ) {
        let refusal = if watch.range.is_reversed() {
            Some(Refusal::ReversedRange)
        } else {
            (self.watches.len() >= limit).then_some(Refusal::Overloaded { limit: "maxReads" })
        };
        match refusal {
            Some(refusal) => requests.answer(ticket, Answer::Watched(Err(refusal.into()))),
            None => self.watches.add(ticket, watch),
        }
    }

    /// Answers the watches for which there is something to report, and those whose time is over.
    #[inline]
    pub(super) fn answer_watches(&mut self, now: Instant, requests: &mut PendingRequests) {
        if self.watches.go_on_to(self.kv.applied()) {
            self.answer_waiting_watches(now, requests);
        }
        self.watches.history.drop_oversized(self.largest_updates);
    }

    fn answer_waiting_watches(&mut self, now: Instant, requests: &mut PendingRequests) {
        let mut answers = self.watches.take_answers(&self.kv);
        answers.append(&mut self.watches.expire(now, &self.kv));
        for (ticket, watched) in answers {
            requests.answer(ticket, Answer::Watched(Ok(watched)));
        }
    }

    /// Refuses all watches, because the node ends.
    pub(super) fn close_watches(&mut self, refusal: &Refusal, requests: &mut PendingRequests) {
        for ticket in self.watches.close() {
            requests.answer(ticket, Answer::Watched(Err(refusal.clone().into())));
        }
    }
}
