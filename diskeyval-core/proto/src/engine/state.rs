//! The state of the store at a node, and the watches that wait for it to change.

pub(super) mod applying;
pub(super) mod dates;
pub(super) mod memory;
pub(super) mod quota;
pub(super) mod reported;
pub(super) mod room;
pub(super) mod ticks;

use alloc::boxed::Box;
use core::num::NonZeroU32;
use core::time::Duration;

use bytes::Bytes;

use crate::config::Limits;
use crate::io::{Answer, Watched};
use crate::kv::{Applied, Journal, JournalScope, Machine, View};
use crate::raft::Raft;
use crate::requests::{PendingRequests, PendingWatch, Wanted, Watches};
use crate::transport::Transport;
use crate::types::{Asker, Content, Index, Instant, Payload, Refusal, Write};
use dates::Dates;
use memory::Memory;
use quota::Quota;
use ticks::ExpiryClock;

/// The time limit of the read that checks the positions of watches. It is repeated.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// The request that waits for the journal, with its deadline.
type Reader = (Asker, Instant);

/// A journal that records applied entries, and the request that waits for its next page.
#[derive(Clone, Debug, Hash)]
struct OpenJournal {
    journal: Journal,
    reader: Option<Reader>,
}

#[derive(Clone, Debug, Hash)]
pub(super) struct State {
    /// The replicated state machine.
    pub(super) kv: Machine,
    /// This node's estimate of the time by which keys expire.
    pub(super) clock: ExpiryClock,
    /// Ties that time to the date.
    pub(super) dates: Dates,
    pub(super) watches: Watches,
    /// The revision at which each waiting lock holder got its lock.
    pub(super) handovers: crate::kv::Handovers,
    /// Set by the first read of the journal, and kept until a request ends it.
    journal: Option<Box<OpenJournal>>,
    /// The size limit of the journal.
    journal_bytes: usize,
    pub(super) quota: Quota,
    pub(super) memory: Memory,
    /// The maximum bytes of updates of one entry that stay in a history that is too small for them.
    max_update_bytes: usize,
    /// The limit `bufferBytes`, once it has changed with the memory.
    new_buffer_bytes: Option<NonZeroU32>,
}

impl State {
    pub(super) fn new(limits: &Limits) -> State {
        State {
            kv: Machine::default(),
            clock: ExpiryClock::default(),
            dates: Dates::default(),
            watches: Watches::new(limits.history_bytes),
            handovers: Default::default(),
            journal: None,
            journal_bytes: limits.buffer_bytes / 2,
            quota: Quota::new(limits),
            memory: Memory::default(),
            max_update_bytes: limits.largest_updates(),
            new_buffer_bytes: None,
        }
    }

    /// Takes the limits that follow from another amount of memory.
    pub(super) fn set_limits(&mut self, limits: &Limits, transport: &mut Transport) {
        self.watches.history.set_max_bytes(limits.history_bytes);
        self.journal_bytes = limits.buffer_bytes / 2;
        // A size beyond 32 bits is configured, and so has not changed.
        self.new_buffer_bytes = u32::try_from(limits.buffer_bytes).ok().and_then(NonZeroU32::new);
        self.quota.set_limits(limits, transport);
    }

    /// Returns a view of all keys, at this node's estimate of the present time.
    pub(super) fn view(&self) -> View {
        let mut view = self.kv.view_at(self.clock.time());
        view.usage.quota = self.quota.of_cluster().unwrap_or(0);
        view.usage.new_buffer_bytes = self.new_buffer_bytes;
        view
    }

    /// Applies a committed entry.
    pub(super) fn apply(&mut self, index: Index, payload: Payload, raft: &Raft) -> Applied {
        let has_time = payload.time().is_some();
        if let Payload::Date(date) = &payload {
            self.clock.on_aged(raft, date.aged);
        }
        self.watches.history.begin_entry(index);
        let applied = match self.journal {
            None => self.kv.apply_with(index, payload, &mut self.watches.history.previous),
            Some(_) => self.apply_with_journal(index, payload),
        };
        if has_time {
            self.clock.follow(raft, &self.kv);
        }
        applied
    }

    #[cold]
    fn apply_with_journal(&mut self, index: Index, payload: Payload) -> Applied {
        let operations = match &payload {
            Payload::Write(Write { content: Content::Batch(operations), .. }) => {
                Some(operations.clone())
            }
            _ => None,
        };
        let applied = self.kv.apply(index, payload);
        if let Some(open) = &mut self.journal {
            open.journal.record(index, operations.as_ref(), &applied);
        }
        applied
    }

    /// Lets a request wait for the next page of the journal, or ends the journal if `scope` is
    /// `None`. A request that was waiting gets an empty page.
    pub(super) fn read_journal(
        &mut self,
        ticket: Asker,
        scope: Option<JournalScope>,
        deadline: Instant,
        requests: &mut PendingRequests,
    ) {
        let (journal, previous_reader) = match self.journal.take() {
            Some(open) => (Some(open.journal), open.reader),
            None => (None, None),
        };
        let empty_page = || Answer::Journal(Ok(Box::default()));
        if let Some((previous_ticket, _)) = previous_reader {
            requests.answer(previous_ticket, empty_page());
        }
        let Some(scope) = scope else {
            requests.answer(ticket, empty_page());
            return;
        };
        let mut journal = journal
            .unwrap_or_else(|| Journal::new(scope.clone(), self.kv.applied(), self.journal_bytes));
        journal.scope = scope;
        self.journal = Some(Box::new(OpenJournal { journal, reader: Some((ticket, deadline)) }));
    }

    /// Answers the reader of the journal if there is a page, or if its time is over.
    #[cold]
    fn answer_journal(&mut self, now: Instant, requests: &mut PendingRequests) {
        let Some(OpenJournal { journal, reader }) = self.journal.as_deref_mut() else { return };
        journal.mark_gap_up_to(self.kv.applied());
        let Some((ticket, deadline)) = *reader else { return };
        let page = journal.take();
        if page.is_some() || deadline <= now {
            *reader = None;
            requests.answer(ticket, Answer::Journal(Ok(Box::new(page.unwrap_or_default()))));
        }
    }

    pub(super) fn has_journal(&self) -> bool {
        self.journal.is_some()
    }

    /// Passes the question of a survey to the Redis server.
    pub(super) fn ask_reader_of_journal(&mut self, number: u64, question: Bytes) {
        if let Some(open) = &mut self.journal {
            open.journal.ask(number, question);
        }
    }

    /// Returns `true` if a watch or the journal waits for changes.
    pub(super) fn is_watched(&self) -> bool {
        self.watches.len() > 0 || self.journal.is_some()
    }

    /// Returns the first deadline of a watch, or of the reader of the journal.
    #[inline]
    pub(super) fn deadline(&self) -> Option<Instant> {
        match self.journal.as_ref().and_then(|open| open.reader) {
            None => self.watches.deadline(),
            Some((_, reader)) => {
                Some(self.watches.deadline().map_or(reader, |watch| watch.min(reader)))
            }
        }
    }

    /// Adds a watch of the program or of a client.
    pub(super) fn watch(
        &mut self,
        ticket: Asker,
        watch: PendingWatch,
        limit: usize,
        requests: &mut PendingRequests,
    ) {
        if watch.range.is_reversed() {
            requests.answer(ticket, Answer::Watched(Err(Refusal::ReversedRange.into())));
        } else if self.watches.len() >= limit {
            let refusal = Refusal::Overloaded { limit: "maxReads" };
            requests.answer(ticket, Answer::Watched(Err(refusal.into())));
        } else {
            self.watches.add(ticket, watch, self.kv.applied());
        }
    }

    /// Asks for the latest revision if watches are ahead of this node.
    #[inline]
    pub(super) fn check_positions(&mut self, now: Instant, requests: &mut PendingRequests) {
        if self.watches.begin_check() {
            requests.read(Asker::Watches, Wanted::View, false, now + CHECK_TIMEOUT);
        }
    }

    /// Reports a gap to the watches that are ahead of the cluster.
    #[cold]
    pub(super) fn end_position_check(&mut self, answer: &Answer, requests: &mut PendingRequests) {
        let latest =
            if let Answer::Viewed(Ok(view)) = answer { Some(view.revision()) } else { None };
        for ticket in self.watches.end_check(latest) {
            requests.answer(ticket, Answer::Watched(Ok(Watched::Gap { view: self.kv.view() })));
        }
    }

    /// Answers the watches for which there is something to report, and those whose time is over.
    #[inline(always)]
    pub(super) fn answer_watches(&mut self, now: Instant, requests: &mut PendingRequests) {
        if self.watches.go_on_to(self.kv.applied()) {
            self.answer_waiting_watches(now, requests);
        }
        if self.journal.is_some() {
            self.answer_journal(now, requests);
        }
        self.watches.history.drop_oversized(self.max_update_bytes);
    }

    #[inline(never)]
    fn answer_waiting_watches(&mut self, now: Instant, requests: &mut PendingRequests) {
        let mut answers = self.watches.take_answers(&self.kv);
        answers.append(&mut self.watches.expire(now, &self.kv));
        for (ticket, watched) in answers {
            requests.answer(ticket, Answer::Watched(Ok(watched)));
        }
    }

    /// Refuses all watches, because the node ends.
    pub(super) fn close_watches(&mut self, refusal: &Refusal, requests: &mut PendingRequests) {
        if let Some((ticket, _)) = self.journal.take().and_then(|open| open.reader) {
            requests.answer(ticket, Answer::Journal(Err(refusal.clone().into())));
        }
        for ticket in self.watches.close() {
            requests.answer(ticket, Answer::Watched(Err(refusal.clone().into())));
        }
    }
}
