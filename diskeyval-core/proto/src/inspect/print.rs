//! Messages and log entries as text on one line.

use core::fmt::{Formatter, Result, Write};

use bytes::Bytes;

use super::{Said, What};
use crate::fleet::init::Intent;
use crate::raft::{DurableMessage, LeaderMessage, Received};
use crate::text::needs_escape;
use crate::transport::{Frame, Hello, Service};
use crate::types::{Command, Entry, Expect, Incarnation, NodeId};

pub(super) fn frame(f: &mut Formatter<'_>, frame: &Frame) -> Result {
    let f = &mut OneLine(f);
    match frame {
        Frame::Hello(hello) => self::hello(f, "hello", hello),
        Frame::Welcome { hello, .. } => self::hello(f, "welcome", hello),
        Frame::Confirm => f.write_str("confirm"),
        Frame::Goodbye { reason } => write!(f, "goodbye: {reason}"),
        Frame::Removed { by } => write!(f, "removed by {by}"),
        Frame::Probe(probe) => write!(f, "probe: {:?}", probe.state),
        Frame::ProbeDetails(details) => write!(f, "I know {} addresses", details.addresses.len()),
        Frame::Ping => f.write_str("ping"),
        Frame::Client(message) => write!(f, "client {message:?}"),
        Frame::Raft(Received::LeaderMessage(leader_message, entries)) => {
            self::leader_message(f, leader_message, entries)
        }
        Frame::Raft(Received::DurableMessage(durable_message)) => {
            self::durable_message(f, durable_message)
        }
        Frame::Service(service, payload) => self::service(f, service, payload),
    }
}

/// Escapes control characters, so that no text from another node can break the line.
struct OneLine<'f, 'o>(&'f mut Formatter<'o>);

impl Write for OneLine<'_, '_> {
    fn write_str(&mut self, text: &str) -> Result {
        if !text.contains(needs_escape) {
            return self.0.write_str(text);
        }
        text.chars().try_for_each(|c| match needs_escape(c) {
            true => write!(self.0, "{}", c.escape_default()),
            false => self.0.write_char(c),
        })
    }
}

fn hello(f: &mut impl Write, kind: &str, hello: &Hello) -> Result {
    let founded = if hello.cluster.is_some() { " founded" } else { "" };
    write!(f, "{kind}{founded}{}", if hello.damaged { " damaged" } else { "" })
}

fn leader_message(f: &mut impl Write, message: &LeaderMessage, entries: &[Entry]) -> Result {
    match message {
        LeaderMessage::Append(append) => {
            write!(f, "append t{} prev={} commit={} [", append.term, append.prev, append.commit)?;
            // A forged message may start at an arbitrary index.
            let mut index = append.prev.index;
            for (nth, entry) in entries.iter().enumerate() {
                index = index.next();
                f.write_str(if nth == 0 { "" } else { ", " })?;
                write!(f, "{index}")?;
                said(f, &entry.bytes)?;
            }
            f.write_str("]")
        }
        LeaderMessage::Commit { term, commit } => write!(f, "commit t{term} {commit}"),
        LeaderMessage::Stored { term, index } => write!(f, "stored t{term} {index}"),
        LeaderMessage::Heartbeat(heartbeat) => {
            write!(
                f,
                "heartbeat t{} commit={} round={}",
                heartbeat.term, heartbeat.commit, heartbeat.round
            )
        }
        LeaderMessage::TimeoutNow { term } => write!(f, "timeout-now t{term}"),
        LeaderMessage::Offer { term } => write!(f, "offer t{term}: begin anew"),
        LeaderMessage::Snapshot(chunk) => {
            let end = chunk.offset.saturating_add(chunk.bytes.len() as u64);
            write!(f, "snapshot t{} last={} {}..{end}", chunk.term, chunk.last, chunk.offset)?;
            f.write_str(if chunk.done { " done" } else { "" })
        }
    }
}

fn durable_message(f: &mut impl Write, message: &DurableMessage) -> Result {
    match message {
        DurableMessage::VoteRequest(request) => {
            let kind = if request.pre { "pre-vote-request" } else { "vote-request" };
            let handed = if request.handed_over { " handed over" } else { "" };
            write!(f, "{kind} t{} last={}{handed}", request.term, request.last)
        }
        DurableMessage::VoteReply { term, pre, granted } => {
            let kind = if *pre { "pre-vote" } else { "vote" };
            write!(f, "{kind} t{term} {}", if *granted { "granted" } else { "refused" })
        }
        DurableMessage::Appended { term, matched } => {
            write!(f, "appended t{term} matched={matched}")
        }
        DurableMessage::Conflict { term, probed, hint } => {
            write!(f, "conflict t{term} probed={probed} hint={hint}")
        }
        DurableMessage::Confirmed { term, round, .. } => {
            write!(f, "confirmed t{term} round={round}")
        }
        DurableMessage::Received { term, last, offset, .. } => {
            write!(f, "received t{term} last={last} ..{offset}")
        }
    }
}

fn service(f: &mut impl Write, service: &Service, payload: &Bytes) -> Result {
    match service {
        Service::OpenSession => f.write_str("open-session"),
        Service::Write { attempt, .. } => {
            f.write_str("please ")?;
            match Said::parse(payload.clone()) {
                Some(said) => what(f, &said.what)?,
                None => f.write_str("?")?,
            }
            write!(f, " (attempt {attempt})")
        }
        Service::Refused { seq, attempt, why } => {
            write!(f, "refused #{seq} (attempt {attempt}): {why:?}")
        }
        Service::TooNew { seq, attempt, why } => {
            write!(f, "too new #{seq} (attempt {attempt}): {why}")
        }
        Service::Read { question, by_lease } => {
            write!(f, "read-index question={question}{}", if *by_lease { " by lease" } else { "" })
        }
        Service::ReadAt { question, index } => write!(f, "read-at question={question} {index}"),
        Service::ReadRefused { question } => write!(f, "read-refused question={question}"),
        Service::Transfer { to: Some(to), .. } => write!(f, "transfer to {to}"),
        Service::Transfer { to: None, .. } => f.write_str("transfer to whoever is most advanced"),
        Service::NotTransferred { why, .. } => write!(f, "not transferred: {why:?}"),
        Service::ChangeMembers { change, .. } => write!(f, "change the members: {change}"),
        Service::Members { known } => {
            f.write_str("there are")?;
            known.iter().try_for_each(|member| write!(f, " {member}"))
        }
        Service::Room { is_full: true } => f.write_str("my disk is full"),
        Service::Room { is_full: false } => f.write_str("my disk has room again"),
        Service::Ending { leaves: true } => f.write_str("I am leaving"),
        Service::Ending { leaves: false } => f.write_str("I am ending"),
        Service::Program { uses_lease_reads: true, .. } => f.write_str("I use lease reads"),
        Service::Program { uses_lease_reads: false, .. } => f.write_str("I use no lease reads"),
        Service::Init(Intent::Nothing) => f.write_str("init has ended"),
        Service::Init(Intent::Bootstrap) => f.write_str("init"),
        Service::Init(Intent::Restore) => f.write_str("init from a backup"),
        Service::Init(Intent::Observe) => f.write_str("it only observes"),
        Service::Roster(roster) => write!(f, "I serve {} observers", roster.observers.len()),
        Service::HostName(name) => write!(f, "my host is {name}"),
        Service::Introduction(said) => {
            write!(f, "my zone is {}", said.zone.as_deref().unwrap_or("unknown"))
        }
        Service::Lags { lags } => write!(f, "{} members lag", lags.len()),
        Service::Replicated { up_to } => write!(f, "all members hold {up_to}"),
        Service::Placement(said) => {
            f.write_str(if said.is_temporary { "my data is temporary" } else { "my data lasts" })
        }
        Service::Overdue => f.write_str("half of my time is over"),
        Service::EchoRequest => f.write_str("echo request"),
        Service::Echo => f.write_str("echo"),
        Service::Complaint(one) => {
            write!(f, "complaint t{}: {} ms, {:?}", one.term, one.round_trip_ms, one.urgency)
        }
        Service::Progress => f.write_str("a successor makes progress"),
        Service::Survey(message) => write!(f, "survey: {message:?}"),
        Service::DateRequest { .. } => f.write_str("which date?"),
        Service::Date { date, .. } => write!(f, "my date is {date:?}"),
        Service::Holds { term, index } => write!(f, "I hold {index} of t{term} in memory"),
        Service::Unreachable { voters } => {
            f.write_str("I cannot reach")?;
            voters.iter().try_for_each(|voter| write!(f, " {voter}"))
        }
        Service::Unused => f.write_str("unused"),
        Service::Limits { quota: Some(quota), .. } => write!(f, "my quota is {quota}"),
        Service::Limits { quota: None, .. } => f.write_str("my quota is as before"),
        Service::OutOfMemory { seq, attempt, quota, member, .. } => {
            write!(f, "out of memory #{seq} (attempt {attempt}): the quota of {member} is {quota}")
        }
        Service::Watching { is_watching: true } => f.write_str("my programs watch for changes"),
        Service::Watching { is_watching: false } => {
            f.write_str("my programs no longer watch for changes")
        }
        Service::Changed { at, .. } => write!(f, "members changed by {at}"),
        Service::NotReconfigured { why, .. } => write!(f, "members not changed: {why:?}"),
    }
}

fn said(f: &mut impl Write, bytes: &Bytes) -> Result {
    match Said::parse(bytes.clone()) {
        Some(said) => write!(f, "{said}"),
        None => f.write_str("?"),
    }
}

pub(super) fn what(f: &mut impl Write, what: &What) -> Result {
    match what {
        What::Genesis { seats, .. } => {
            f.write_str("genesis(")?;
            self::seats(f, seats)
        }
        What::Noop => f.write_str("noop"),
        What::Members { seats, outgoing, learners } => {
            f.write_str("members(")?;
            self::seats(f, seats)?;
            for (what, seats) in [(" from(", outgoing), (" learners(", learners)] {
                if !seats.is_empty() {
                    f.write_str(what)?;
                    self::seats(f, seats)?;
                }
            }
            Ok(())
        }
        What::OpenSession { node, .. } => write!(f, "open-session({node})"),
        What::Write { session, seq, command, .. } => {
            self::command(f, command)?;
            write!(f, "#{session}.{seq}")
        }
        What::Batch { session, seq, batch, .. } => {
            write!(f, "{} operations#{session}.{seq}", batch.len())
        }
        What::Tick(time) => write!(f, "tick({time} ms)"),
        What::Date { time, aged, epoch, doubt } => {
            write!(f, "date({time} ms, aged {aged}, epoch {epoch}, doubt {doubt})")
        }
    }
}

/// Writes the members, with a dash before an empty seat.
fn seats(f: &mut impl Write, seats: &[(NodeId, Option<Incarnation>)]) -> Result {
    for (at, (id, bound)) in seats.iter().enumerate() {
        f.write_str(if at == 0 { "" } else { " " })?;
        write!(f, "{}{id}", if bound.is_some() { "" } else { "-" })?;
    }
    f.write_str(")")
}

fn command(f: &mut impl Write, command: &Command) -> Result {
    match command {
        Command::Set { key, value } => write!(f, "{}={}", Text(key), Text(value)),
        Command::Delete { key } => write!(f, "delete {}", Text(key)),
        Command::CompareAndSet { key, expect, value } => {
            write!(f, "{}: ", Text(key))?;
            match expect {
                Expect::Absent => f.write_str("-")?,
                Expect::Value(expected) => write!(f, "{}", Text(expected))?,
                Expect::Revision(revision) => write!(f, "revision {revision}")?,
            }
            write!(f, "=>{}", Text(value))
        }
    }
}

/// Bytes as text, shortened if there are too many.
struct Text<'t>(&'t [u8]);

impl core::fmt::Display for Text<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if self.0.len() > 100 {
            return write!(f, "<{} bytes>", self.0.len());
        }
        f.write_str(&crate::text::escape(self.0))
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;

    use super::*;
    use crate::inspect::{Ear, Word, forge};
    use crate::types::{ClusterId, Command, EntryId, Term};

    #[test]
    fn the_reason_of_a_refusal_is_printed_on_one_line() {
        let service = Service::TooNew { seq: 0, attempt: 1, why: "one\ntwo".into() };
        let word = Word { frame: Frame::Service(service, Bytes::new()) };
        assert_eq!(word.to_string(), "too new #0 (attempt 1): one\\ntwo");
    }

    /// Forged messages may contain line breaks or extreme numbers.
    #[test]
    fn forged_messages_are_printed_on_one_line() {
        let mut ear = Ear::default();
        ear.push(forge::goodbye(&crate::CloseReason::Other("one\ntwo: ü".into())));
        ear.push(forge::append(Term(1), ClusterId(9), EntryId::new(u64::MAX, 1), Term(1)));
        ear.push(forge::write(1, &Command::Delete { key: "k\ney".into() }));
        let mut told = || ear.next_word().map(|word| word.to_string());
        assert_eq!(told().as_deref(), Some("goodbye: one two: ü"));
        assert!(
            told().is_some_and(|word| word.starts_with("append t1 prev=18446744073709551615@1"))
        );
        assert!(told().is_some_and(|word| word.contains("k\\ney")));
    }
}
