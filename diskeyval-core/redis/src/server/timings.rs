//! Measures each request from its arrival to its reply.
//!
//! The system does not tell when bytes have arrived. If the thread was busy until it read them,
//! they count as having arrived in the middle of that time.

use alloc::collections::VecDeque;
use core::time::Duration;

use diskeyval_proto::Instant;
use diskeyval_proto::internal::{Begun, Latencies, Measured};

use super::Server;
use super::connection::{Connection, Request};
use super::session::Session;
use crate::commands::{Clock, Run, ServerCommand, table};

/// The most reads of one connection whose times are kept apart.
const MAX_ARRIVALS: usize = 64;

/// A client blocks others if it keeps the thread for so long at once.
const BLOCKING: Duration = Duration::from_millis(1);

/// The clock of a server that measures, and the times of its last turn.
#[derive(Debug)]
pub(super) struct Stopwatch {
    pub(super) clock: Clock,
    began: Instant,
    ended: Instant,
    /// When the bytes of this turn have probably arrived.
    pub(super) arrival: Instant,
}

impl Stopwatch {
    pub(super) fn begin_turn(&mut self, now: Instant) {
        let was_busy = now.since(self.ended) * 4 < self.ended.since(self.began);
        (self.arrival, self.began) =
            (if was_busy { now - now.since(self.began) / 2 } else { now }, now);
    }
}

/// The requests of a connection whose measurements have not ended.
#[derive(Debug, Default)]
pub(super) struct Timings {
    /// How many bytes had arrived by each time.
    arrivals: VecDeque<(u64, Instant)>,
    /// Alike requests that have arrived together share a record. Those that use no keys have none.
    open: VecDeque<(Option<Begun>, u64)>,
    /// How many of them have their reply, and the bytes of those replies.
    replies: (u64, u64),
    replied_at: Instant,
}

impl Timings {
    pub(super) fn note_arrival(&mut self, received: u64, at: Instant) {
        self.arrivals.truncate(MAX_ARRIVALS - 1);
        // Most clients wait for a reply before they send.
        self.arrivals.push_back((received, at.max(self.replied_at)));
    }

    /// The client has held up its own requests until now, by not reading.
    pub(super) fn restart(&mut self, now: Instant) {
        self.arrivals.iter_mut().for_each(|(_, at)| *at = now.max(*at));
    }

    /// Begins to measure the request that ends at this byte.
    #[inline]
    pub(super) fn begin(&mut self, request: &Request, end: u64, session: &Session) {
        while self.arrivals.len() > 1
            && self.arrivals.pop_front_if(|(received, _)| *received < end).is_some()
        {}
        let Some(&(_, at)) = self.arrivals.front() else { return };
        if let (Request::Command(words), Some((Some(last), count))) =
            (request, self.open.back_mut())
            && last.at == at
            && words[0].eq_ignore_ascii_case(last.command.as_bytes())
        {
            return *count += 1;
        }
        match (record_of(request, session, at), self.open.back_mut()) {
            (None, Some((None, count))) => *count += 1,
            (begun, _) => self.open.push_back((begun, 1)),
        }
    }

    #[inline]
    pub(super) fn note_reply(&mut self, bytes: usize) {
        self.replies = (self.replies.0 + 1, self.replies.1 + bytes as u64);
    }

    pub(super) fn bytes(&self) -> usize {
        self.open.len() * size_of::<(Option<Begun>, u64)>()
    }
}

fn record_of(request: &Request, session: &Session, at: Instant) -> Option<Begun> {
    let Request::Command(words) = request else { return None };
    let command = table::of(words).ok().filter(|_| session.is_authenticated)?;
    let (what, key) = match command.run {
        Run::Server(ServerCommand::Exec) => (Measured::Write, None),
        _ if session.queued.is_some() => return None,
        Run::Read(_) => (Measured::Read, words.get(1)),
        Run::Write(_) | Run::Update(_) => (Measured::Write, words.get(1)),
        Run::Flush => (Measured::Write, None),
        // It counts as a write, too, if it commits one.
        Run::Script => (Measured::Read, words.get(3).filter(|_| words[2] != "0")),
        Run::Info(_) | Run::Local(_) | Run::Server(_) => return None,
    };
    Some(what.begin(command.name, key.map_or(&[], |key| key), at))
}

impl Connection {
    /// Notes for how long the requests of this client have just kept the thread.
    pub(super) fn note_execution(&mut self, took: Duration) {
        if took >= BLOCKING {
            self.tally.blocking_micros += u64::try_from(took.as_micros()).unwrap_or_default();
            let first = self.timings.open.iter().find_map(|(begun, _)| begun.as_ref());
            self.tally.last_command = first.map_or("", |begun| begun.command);
        }
    }

    /// Counts the scripts that wait for their replies as writes.
    pub(super) fn note_script_write(&mut self) {
        let open = self.timings.open.iter_mut().filter_map(|(begun, _)| begun.as_mut());
        open.filter(|begun| begun.command.starts_with("eval"))
            .for_each(|begun| begun.what = Measured::Write);
    }

    fn end_measurements(&mut self, now: Instant, latencies: &mut Latencies) {
        let Connection { timings, tally, session, .. } = self;
        let (mut replies, mut bytes) = core::mem::take(&mut timings.replies);
        while replies > 0
            && let Some((begun, count)) = timings.open.front_mut()
        {
            let ended = replies.min(*count);
            (replies, *count, timings.replied_at) = (replies - ended, *count - ended, now);
            if let Some(begun) = begun {
                latencies.end(begun, ended, now, tally, || session.describe());
                if begun.what == Measured::Read {
                    tally.read_bytes += core::mem::take(&mut bytes);
                }
            }
            timings.open.pop_front_if(|(_, count)| *count == 0);
        }
        timings.open.shrink_to(64.max(timings.open.len() * 4));
    }
}

impl Server {
    /// Measures requests from now on, by the clock of [`set_time`](Server::set_time). Then each
    /// turn has to call [`end_measurements`](Server::end_measurements).
    pub fn measure_by(&mut self, clock: Clock) {
        let now = clock.now();
        self.stopwatch = Some(Stopwatch { clock, began: now, ended: now, arrival: now });
    }

    /// Counts the requests whose replies are sent next. Call this before
    /// [`take_answered`](Server::take_answered). `ends_turn`: the thread has worked since the time
    /// was set.
    pub fn end_measurements(&mut self, latencies: &mut Latencies, ends_turn: bool) {
        let Some(stopwatch) = &mut self.stopwatch else { return };
        let now = stopwatch.clock.now();
        if ends_turn {
            stopwatch.ended = now;
        }
        self.answered.dedup();
        for id in &self.answered {
            self.connections
                .get_mut(id)
                .into_iter()
                .for_each(|connection| connection.end_measurements(now, latencies));
        }
    }
}
