//! Tells what has happened before a failure, in plain lines: faults, deaths, writes of unknown outcome, and lost leases.

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use diskeyval_core::text::escape;
use diskeyval_core::{Answer, Error, Instant, Request, Ticket};

use super::tasks::{Place, changed_keys, is_write};
use crate::trace::observe::{Checker, ClientTurn, Time, Turn, Violation};

/// So many lines of each kind are listed. They are the last ones.
const LISTED: usize = 6;

#[derive(Default)]
pub(crate) struct Story {
    /// The first key of each write that has no answer yet.
    writes: BTreeMap<Ticket, (Place, Bytes)>,
    last_writes: BTreeMap<Place, Bytes>,
    /// Each lease that the program has not ended itself: its time to live, and until when it is valid once it is granted.
    leases: BTreeMap<(Place, u64), (Duration, Option<Time>)>,
    faults: Lines,
    deaths: Lines,
    consequences: Lines,
}

#[derive(Default)]
struct Lines {
    last: VecDeque<(Time, String)>,
    left_out: usize,
}

impl Lines {
    fn add(&mut self, at: Time, line: String) {
        if self.last.len() == LISTED {
            self.last.pop_front();
            self.left_out += 1;
        }
        self.last.push_back((at, line));
    }
}

pub(crate) fn seconds(at: Time) -> String {
    let at = at.since(Time(0));
    format!("{}.{:03} s", at.as_secs(), at.subsec_millis())
}

impl Story {
    /// Adds the story to the description of a violation at this time.
    pub(crate) fn explain(mut self, mut violation: Violation, now: Time) -> Violation {
        for ((place, _), (ttl, valid_until)) in core::mem::take(&mut self.leases) {
            if let Some(at) = valid_until.filter(|at| *at <= now) {
                self.note(at, place, &format!("lost a lease or lock of {ttl:?}, and has not noticed yet"));
            }
        }
        let mut lines: Vec<_> =
            self.faults.last.into_iter().chain(self.deaths.last).chain(self.consequences.last).collect();
        lines.sort_by_key(|(at, _)| *at);
        if !lines.is_empty() {
            violation.what += &format!("\nThat was at {}. Before that:", seconds(now));
        }
        if let left_out @ 1.. = self.faults.left_out + self.deaths.left_out + self.consequences.left_out {
            violation.what += &format!("\n  ({left_out} earlier lines are left out)");
        }
        lines.iter().for_each(|(at, line)| violation.what += &format!("\n{:>11}  {line}", seconds(*at)));
        violation
    }

    fn note(&mut self, at: Time, place: Place, what: &str) {
        self.consequences.add(at, format!("{place} {what}"));
    }

    fn died(&mut self, at: Time, place: Place, how: &str) {
        let after =
            self.last_writes.remove(&place).map(|key| format!(", after its write of `{}`", escape(&key)));
        let pending = self.writes.extract_if(.., |_, (writer, _)| *writer == place).last();
        let during = pending.map(|(_, (_, key))| format!(", while it was writing `{}`", escape(&key)));
        self.deaths
            .add(at, format!("{place} {how}{}{}", after.unwrap_or_default(), during.unwrap_or_default()));
        self.process_ended(place);
    }

    fn request(&mut self, place: Place, ticket: Ticket, request: &Request) {
        match request {
            Request::Lease { handle, ttl } => _ = self.leases.insert((place, *handle), (*ttl, None)),
            Request::Lock(entry) => _ = self.leases.insert((place, entry.handle), (entry.ttl, None)),
            Request::EndLease { handle } | Request::Unlock(handle, ..) => {
                _ = self.leases.remove(&(place, *handle))
            }
            Request::Stop => self.process_ended(place),
            request if is_write(request) => self
                .writes
                .extend(changed_keys(request).into_iter().next().map(|(key, _)| (ticket, (place, key)))),
            _ => {}
        }
    }

    fn answer(&mut self, at: Time, place: Place, ticket: Ticket, answer: &Answer) {
        let Some((_, key)) = self.writes.remove(&ticket) else { return };
        match answer {
            Answer::Written(Err(Error::Unknown(_))) | Answer::Batched(Err(Error::Unknown(_))) => {
                self.note(at, place, &format!("got `Unknown` for its write of `{}`", escape(&key)));
            }
            Answer::Written(Ok(_)) | Answer::Batched(Ok(_)) => _ = self.last_writes.insert(place, key),
            _ => {}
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

impl Checker for Story {
    fn disturbed(&mut self, at: Time, text: &dyn Fn() -> String) {
        self.faults.add(at, text());
    }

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

    fn crashed(&mut self, at: Time, node: usize, wiped: bool) -> Result<(), Violation> {
        self.died(at, Place::Node(node), if wiped { "died and lost its data" } else { "died" });
        Ok(())
    }

    fn client_ended(&mut self, at: Time, client: u64) -> Result<(), Violation> {
        self.died(at, Place::Client(client), "died");
        Ok(())
    }

    fn client_turn(&mut self, turn: &ClientTurn<'_>) -> Result<(), Violation> {
        self.lease_reports(turn.at, turn.clock, Place::Client(turn.client), turn.leases);
        Ok(())
    }
}
