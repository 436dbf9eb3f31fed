//! Lists what a program had to cope with before it failed: writes of unknown outcome, and lost leases.

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use diskeyval_core::inspect::operation::operations;
use diskeyval_core::text::escape;
use diskeyval_core::{Answer, Error, Instant, Request, Ticket};

use crate::trace::observe::{Checker, ClientTurn, Time, Turn, Violation};
use crate::workload::clients::describe;
use crate::workload::tasks::{Place, is_write};

/// So many are listed. They are the last ones.
const LISTED: usize = 10;

#[derive(Default)]
pub(super) struct Setbacks {
    writes: BTreeMap<Ticket, Request>,
    /// Each lease that the program has not ended itself: its time to live, and until when it is valid once it is granted.
    leases: BTreeMap<(Place, u64), (Duration, Option<Time>)>,
    last: VecDeque<(Time, String)>,
    count: usize,
}

impl Setbacks {
    /// Adds the list to the description of a violation at this time.
    pub(super) fn explain(mut self, mut violation: Violation, now: Time) -> Violation {
        for ((place, _), (ttl, valid_until)) in core::mem::take(&mut self.leases) {
            if let Some(at) = valid_until.filter(|at| *at <= now) {
                self.note(at, place, &format!("lost a lease or lock of {ttl:?}, and has not noticed yet"));
            }
        }
        if self.count > 0 {
            let (listed, count) = (self.last.len(), self.count);
            violation.what +=
                &format!("\nUnknown outcomes and lost leases before that (the last {listed} of {count}):");
            self.last.make_contiguous().sort_by_key(|(at, _)| *at);
            self.last.iter().for_each(|(_, line)| violation.what += line);
        }
        violation
    }

    fn note(&mut self, at: Time, place: Place, what: &str) {
        if self.last.len() == LISTED {
            self.last.pop_front();
        }
        self.last.push_back((at, format!("\n  {:.3?} {place}: {what}", at.since(Time(0)))));
        self.count += 1;
    }

    fn request(&mut self, place: Place, ticket: Ticket, request: &Request) {
        match request {
            Request::Lease { handle, ttl } => _ = self.leases.insert((place, *handle), (*ttl, None)),
            Request::Lock(entry) => _ = self.leases.insert((place, entry.handle), (entry.ttl, None)),
            Request::EndLease { handle } | Request::Unlock(handle, ..) => {
                _ = self.leases.remove(&(place, *handle))
            }
            Request::Stop => self.process_ended(place),
            request if is_write(request) => _ = self.writes.insert(ticket, request.clone()),
            _ => {}
        }
    }

    fn answer(&mut self, at: Time, place: Place, ticket: Ticket, answer: &Answer) {
        let Some(request) = self.writes.remove(&ticket) else { return };
        if let Answer::Written(Err(Error::Unknown(_))) | Answer::Batched(Err(Error::Unknown(_))) = answer {
            let first = if let Request::Batch(batch) = &request { operations(batch).next() } else { None };
            let key = first.map(|op| format!(", first on {}", escape(&op.key))).unwrap_or_default();
            self.note(at, place, &format!("unknown outcome of: {}{key}", describe(&request)));
        }
    }

    fn process_ended(&mut self, place: Place) {
        self.leases.retain(|(other, _), _| *other != place);
    }

    fn lease_reports(&mut self, at: Time, clock: Instant, place: Place, leases: &[(u64, Option<Instant>)]) {
        for (number, valid_until) in leases {
            let Some((ttl, _)) = self.leases.remove(&(place, *number)) else { continue };
            match valid_until {
                Some(until) => _ = self.leases.insert((place, *number), (ttl, Some(at + until.since(clock)))),
                None => self.note(at, place, &format!("lost a lease or lock of {ttl:?}")),
            }
        }
    }
}

impl Checker for Setbacks {
    fn turn(&mut self, turn: &Turn<'_>) -> Result<(), Violation> {
        let place = Place::Node(turn.node);
        turn.answers.iter().for_each(|(ticket, answer)| self.answer(turn.at, place, *ticket, answer));
        self.lease_reports(turn.at, turn.clock, place, turn.leases);
        Ok(())
    }

    fn asked(&mut self, _: Time, node: usize, ticket: Ticket, request: &Request) -> Result<(), Violation> {
        self.request(Place::Node(node), ticket, request);
        Ok(())
    }

    fn client_asked(
        &mut self,
        _: Time,
        client: u64,
        ticket: Ticket,
        request: &Request,
    ) -> Result<(), Violation> {
        self.request(Place::Client(client), ticket, request);
        Ok(())
    }

    fn client_answered(
        &mut self,
        at: Time,
        client: u64,
        ticket: Ticket,
        answer: &Answer,
    ) -> Result<(), Violation> {
        self.answer(at, Place::Client(client), ticket, answer);
        Ok(())
    }

    fn crashed(&mut self, _: Time, node: usize, _: bool) -> Result<(), Violation> {
        self.process_ended(Place::Node(node));
        Ok(())
    }

    fn client_ended(&mut self, _: Time, client: u64) -> Result<(), Violation> {
        self.process_ended(Place::Client(client));
        Ok(())
    }

    fn client_turn(&mut self, turn: &ClientTurn<'_>) -> Result<(), Violation> {
        self.lease_reports(turn.at, turn.clock, Place::Client(turn.client), turn.leases);
        Ok(())
    }
}
