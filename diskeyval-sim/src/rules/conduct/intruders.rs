//! R1 and R5: a node closes the connection of a Byzantine peer, tells it nothing, and does not
//! follow it.

use core::time::Duration;

use bytes::Bytes;
use diskeyval_core::{Engine, Instant, RaftRole, Term};
use diskeyval_proto::inspect::{Ear, Vitals};

use super::Checked;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// The answers to requests.
const ANSWERS: &[&str] = &[
    "refused",
    "read-at",
    "read-refused",
    "not-transferred",
    "members-changed",
    "members-not-changed",
];

/// A Byzantine peer, and what it does.
#[derive(Clone, Hash)]
pub(crate) struct Intruder {
    pub(crate) victim: usize,
    pub(crate) text: &'static str,
    /// Its first messages are invalid.
    pub(crate) is_invalid: bool,
    /// It sends requests, and is no member.
    pub(crate) sends_requests: bool,
}

#[derive(Clone, Default, Hash)]
pub(crate) struct Intruders {
    connections: Vec<Connection>,
    /// The highest term of a process that has ended. Its messages may arrive later.
    former_term: Term,
}

#[derive(Clone, Hash)]
struct Connection {
    intruder: Intruder,
    /// The victim's clock when it had handled the new connection.
    began: Instant,
    ear: Ear,
    /// How many times the connection was open although its timeout had passed. Once is allowed,
    /// since the victim may be about to wake.
    late: u32,
}

impl Intruders {
    /// By how many terms a candidate that is no member is ahead. No other node reaches such a term
    /// by then.
    pub(crate) const LEAP: u64 = 1_000;

    /// Adds a peer, which gets the next number.
    pub(crate) fn connects(&mut self, intruder: Intruder, clock: Instant) {
        self.connections.push(Connection { intruder, began: clock, ear: Ear::default(), late: 0 });
    }

    /// The victim has handled the connection of a peer by this time of its clock.
    pub(crate) fn is_accepted(&mut self, peer: usize, clock: Instant) {
        self.connections[peer].began = clock;
    }

    pub(crate) fn process_ended(&mut self, term: Term) {
        self.former_term = self.former_term.max(term);
    }

    /// Checks a connection that is still open some time after the peer's messages.
    pub(crate) fn is_still_open(&self, peer: usize) -> Checked {
        let Intruder { victim, text, is_invalid, .. } = self.connections[peer].intruder;
        if !is_invalid {
            return Ok(());
        }
        Err(Violation::new(
            Rule::R1,
            format!("{} has not closed a connection, although {text}", name(victim)),
        ))
    }

    /// Checks that an open connection without a hello, or without a complete frame, has not
    /// outlived its timeout.
    pub(crate) fn trickles(&mut self, peer: usize, clock: Instant, timeout: Duration) -> Checked {
        let Connection { intruder: Intruder { victim, text, .. }, began, late, .. } =
            &mut self.connections[peer];
        let (waited, within) = (clock.since(*began), timeout + Duration::from_secs(1));
        *late += u32::from(waited > within);
        if *late <= 1 {
            return Ok(());
        }
        let victim = name(*victim);
        let what = format!(
            "{victim} has kept a connection open for {waited:?}, although {text}: the limit is \
             {within:?}"
        );
        Err(Violation::new(Rule::R1, what))
    }

    /// Checks what a node sends to a peer: only its hello, that the member of the certificate was
    /// removed, and a goodbye.
    pub(crate) fn gets(&mut self, peer: usize, bytes: Bytes) -> Checked {
        let Connection { intruder, ear, .. } = &mut self.connections[peer];
        let Intruder { victim, text, is_invalid, sends_requests } = *intruder;
        ear.push(bytes);
        while let Some(word) = ear.next_word() {
            let is_answer = sends_requests && ANSWERS.contains(&word.kind());
            if is_answer || is_invalid && !matches!(word.kind(), "welcome" | "goodbye" | "removed")
            {
                let what =
                    format!("{} sends `{word}` to a Byzantine peer, although {text}", name(victim));
                return Err(Violation::new(Rule::R5, what));
            }
        }
        Ok(())
    }

    /// Checks that a leader does not follow a peer that is no member and claims to know newer
    /// members: it is in contact with a majority. `before` is the state of the node before its last
    /// turn, and how many times it had lost its quorum.
    pub(crate) fn has_led(
        &self,
        node: usize,
        engine: &Engine,
        (former, quorums_lost): (Vitals, u64),
        mut other_terms: impl Iterator<Item = Term>,
    ) -> Checked {
        let term = engine.vitals().term;
        let has_leapt =
            former.role == RaftRole::Leader && term.0 >= former.term.0 + Intruders::LEAP;
        if has_leapt
            && engine.metrics().quorum_lost == quorums_lost
            && self.former_term < term
            && other_terms.all(|other| other < term)
        {
            let what = format!(
                "the leader {} enters term {term} because of a message from a non-member",
                name(node)
            );
            return Err(Violation::new(Rule::R5, what));
        }
        Ok(())
    }
}
