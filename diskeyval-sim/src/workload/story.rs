//! Tells what has happened before a failure, and what the processes held and waited for at that
//! time.

mod lines;
mod locks;

use std::collections::BTreeMap;

use diskeyval_core::{Answer, Error, Instant, Request, Ticket};
use diskeyval_host::is_lock_key;
use diskeyval_proto::internal::{SmallMap, SmallSet, SmallSort};
use diskeyval_proto::text::escape;

use super::program::OWN_TICKETS;
use super::tasks::{Place, changed_keys, is_write};
use crate::trace::observe::{Checker, ClientTurn, Time, Turn, Violation};
use lines::Lines;
use locks::Locks;

/// The most locks, and the most calls without an answer, that are listed.
const LISTED: usize = 8;

#[derive(Default)]
pub(crate) struct Story {
    /// The requests of the program that have no answer yet.
    calls: BTreeMap<Ticket, (Place, Request)>,
    last_writes: SmallMap<Place, Request>,
    locks: Locks,
    faults: Lines,
    deaths: Lines,
    losses: Lines,
    /// What calls have returned, other than a refusal that a fault explains.
    outcomes: Lines,
    refusals: Lines,
}

pub(crate) fn seconds(at: Time) -> String {
    let at = at.since(Time(0));
    format!("{}.{:03} s", at.as_secs(), at.subsec_millis())
}

/// Names a lock by the prefix of its queue.
fn lock_name(queue: &[u8]) -> String {
    let name = queue.splitn(3, |byte| *byte == b'/').last().unwrap_or_default();
    format!("the lock `{}`", escape(name.trim_suffix(b"/")))
}

/// Names a call in the words of the program. Returns `None` for what the library does in the
/// background.
fn call_name(request: &Request) -> Option<String> {
    Some(match request {
        Request::Write(_) | Request::Batch(_) => {
            let keys: SmallSet<String> = changed_keys(request, None)
                .iter()
                .take(3)
                .map(|(key, _)| format!("`{}`", escape(key)))
                .collect();
            if keys.is_empty() {
                "a batch of checks".into()
            } else {
                format!("its write of {}", Vec::from_iter(keys).join(", "))
            }
        }
        Request::Get { key, .. } if !is_lock_key(key) => format!("its read of `{}`", escape(key)),
        Request::ViewWith { .. } | Request::Scan { .. } => {
            "the read of a scan or transaction".into()
        }
        Request::Watch { range, .. } if !range.start().starts_with(b"lock/") => {
            format!("a change of `{}`", escape(range.start()))
        }
        Request::Lock(entry) => lock_name(&entry.queue),
        Request::Lease { .. } => "a lease".into(),
        _ => return None,
    })
}

/// Says that a call has returned an error, as a sentence without a subject.
pub(crate) fn failed_call(request: &Request, error: &Error) -> String {
    let variant = match error {
        Error::Refused(why) => {
            format!("{why:?}").chars().take_while(char::is_ascii_alphabetic).collect()
        }
        Error::Unknown(_) => String::from("Unknown"),
    };
    format!("got `{variant}` for {}", call_name(request).as_deref().unwrap_or("a read"))
}

impl Story {
    /// Adds the story to the description of a violation at this time. With `marks_causes`,
    /// shrinking has left only the faults that the violation needs.
    pub(crate) fn explain(
        mut self,
        mut violation: Violation,
        now: Time,
        marks_causes: bool,
    ) -> Violation {
        for (at, place, loss) in self.locks.expire(now) {
            self.losses.add(at, format!("{place} {loss}, and has not noticed yet"));
        }
        let state = [self.locks.describe(now), self.describe_waits()];
        let (mut lines, text) = (Vec::new(), &mut violation.what);
        let mut choose = |kind: Lines, is_fault: bool| kind.choose(text, is_fault, &mut lines);
        let left_out = choose(self.faults, true)
            + choose(self.deaths, true)
            + choose(self.losses, false)
            + choose(self.outcomes, false)
            + choose(self.refusals, false);
        lines.small_sort_by_key(|(at, ..)| *at);
        if !lines.is_empty() {
            *text += &format!("\nThat was at {}. Before that:", seconds(now));
        }
        for (at, line, is_cause) in &lines {
            *text += &format!(
                "\n{}{:>10}  {line}",
                if marks_causes && *is_cause { '*' } else { ' ' },
                seconds(*at)
            );
        }
        if marks_causes && lines.iter().any(|(.., is_cause)| *is_cause) {
            *text += "\n  (*: a fault that shrinking has left, or an event of a key that the \
                      failure names)";
        }
        if left_out > 0 {
            *text += &format!("\n  ({left_out} lines in between are left out)");
        }
        if state.iter().any(|lines| !lines.is_empty()) {
            *text += &format!("\nAt {}:", seconds(now));
        }
        for lines in state {
            lines.iter().take(LISTED).for_each(|line| *text += &format!("\n    {line}"));
            if lines.len() > LISTED {
                *text += &format!("\n    (and {} more)", lines.len() - LISTED);
            }
        }
        violation
    }

    fn describe_waits(&self) -> Vec<String> {
        let mut waits = SmallMap::<String, SmallSet<String>>::new();
        for (place, request) in self.calls.values() {
            call_name(request)
                .into_iter()
                .for_each(|call| _ = waits.entry(call).or_default().insert(place.to_string()));
        }
        let line = |(call, places): (String, SmallSet<String>)| {
            let each = if places.len() > 1 { "each of " } else { "" };
            format!("{each}{} waits for {call}", Vec::from_iter(places).join(", "))
        };
        waits.into_iter().map(line).collect()
    }

    pub(crate) fn note(&mut self, at: Time, place: Place, what: &str) {
        self.outcomes.add(at, format!("{place} {what}"));
    }

    fn died(&mut self, at: Time, place: Place, how: &str) {
        let pending = self
            .calls
            .extract_if(.., |_, (caller, _)| *caller == place)
            .map(|(_, (_, request))| request);
        let parts = [
            self.last_writes
                .remove(&place)
                .and_then(|write| Some(format!(", after {}", call_name(&write)?))),
            pending
                .filter(is_write)
                .last()
                .and_then(|write| Some(format!(", during {}", call_name(&write)?))),
            self.locks.died(at, place).map(|lock| format!(", with {lock}")),
        ];
        self.deaths
            .add(at, format!("{place} {how}{}", String::from_iter(parts.into_iter().flatten())));
    }

    fn request(&mut self, at: Time, place: Place, ticket: Ticket, request: &Request) {
        match request {
            Request::Stop => return self.locks.stopped(place),
            _ if ticket.0 >= OWN_TICKETS => return,
            Request::Lease { handle, ttl } => {
                self.locks.asked(at, place, ticket, *handle, None, *ttl)
            }
            Request::Lock(entry) => self.locks.asked(
                at,
                place,
                ticket,
                entry.handle,
                Some(entry.queue.clone()),
                entry.ttl,
            ),
            Request::EndLease { handle } | Request::Unlock(handle, ..) => {
                self.lease_ended(at, place, *handle, true)
            }
            _ => {}
        }
        self.calls.insert(ticket, (place, request.clone()));
    }

    fn answer(&mut self, at: Time, place: Place, ticket: Ticket, answer: &Answer) {
        let Some((_, request)) = self.calls.remove(&ticket) else { return };
        match (&request, answer) {
            (Request::Lock(_), Answer::Batched(Ok(result))) => {
                self.locks.entered(at, ticket, result.revision)
            }
            (_, Answer::Written(Ok(_)) | Answer::Batched(Ok(_))) => {
                _ = self.last_writes.insert(place, request)
            }
            (Request::Watch { .. }, Answer::Watched(Ok(diskeyval_core::Watched::Gap { .. }))) => {
                call_name(&request).into_iter().for_each(|call| {
                    self.note(at, place, &format!("got a gap while it waited for {call}"))
                });
            }
            (
                _,
                Answer::Written(Err(error))
                | Answer::Batched(Err(error))
                | Answer::Read(Err(error)),
            ) => {
                let lines = if matches!(error, Error::Unknown(_)) {
                    &mut self.outcomes
                } else {
                    &mut self.refusals
                };
                lines.add(at, format!("{place} {}", failed_call(&request, error)));
            }
            _ => {}
        }
    }

    fn lease_ended(&mut self, at: Time, place: Place, number: u64, is_released: bool) {
        if let Some((at, loss)) = self.locks.ended(at, place, number, is_released) {
            self.losses.add(at, format!("{place} {loss}"));
        }
    }

    fn lease_reports(
        &mut self,
        at: Time,
        clock: Instant,
        place: Place,
        leases: &[(u64, Option<Instant>)],
    ) {
        for (number, valid_until) in leases {
            match valid_until {
                Some(until) => self.locks.renewed(at, place, *number, at + until.since(clock)),
                None => self.lease_ended(at, place, *number, false),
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
        turn.answers
            .iter()
            .for_each(|(ticket, answer)| self.answer(turn.at, place, *ticket, answer));
        self.lease_reports(turn.at, turn.clock, place, turn.leases);
        Ok(())
    }

    fn asked(
        &mut self,
        at: Time,
        node: usize,
        ticket: Ticket,
        request: &Request,
    ) -> Result<(), Violation> {
        self.request(at, Place::Node(node), ticket, request);
        Ok(())
    }

    fn client_asked(
        &mut self,
        at: Time,
        client: u64,
        ticket: Ticket,
        request: &Request,
    ) -> Result<(), Violation> {
        self.request(at, Place::Client(client), ticket, request);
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
