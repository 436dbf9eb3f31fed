//! V19, V20, V22 and M4: a turn copies little, a leader learns from a false alarm, a new replica is
//! sent little more than the data, and a node sends one state at a time.

use core::hash::{Hash, Hasher};
use core::time::Duration;
use std::collections::BTreeSet;

use diskeyval_core::{Answer, Error, Index, Instant, Limits, RaftRole, Refusal, Term};
use diskeyval_proto::Record;
use diskeyval_proto::inspect::{Claim, Word};

use super::Checked;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Time, Turn, Violation};

/// The other messages that leave together with chunks.
const SMALL_MESSAGES: usize = 8 << 10;

/// Heartbeats, probes and reports are smaller than this, and do not count as data.
const MIN_DATA: usize = 4 << 10;

/// A leader that steps down twice within so many election timeouts was elected again at once.
pub(crate) const TIMEOUTS_OF_A_FALSE_ALARM: u32 = 4;

#[derive(Clone, Default)]
pub(crate) struct Pressure {
    nodes: Vec<Node>,
    /// The bytes of all entries that leaders have appended.
    written: usize,
    /// The terms in which a node has led.
    led_terms: BTreeSet<Term>,
    /// The times at which calls have timed out, or were refused as overloaded.
    failures: Vec<Time>,
}

#[derive(Clone, Default)]
struct Node {
    /// The bytes that had been written when its process began.
    written_before: usize,
    /// The bytes of data that other nodes have sent it.
    received: usize,
    /// The last entry of the latest state of which it has sent a part.
    sent: Index,
    /// When it last stepped down after a silence of only one election timeout, by its own clock.
    gave_up_at: Option<Instant>,
}

/// These are only measurements, so runs that differ in them alone are the same to the explorer.
impl Hash for Pressure {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Pressure {
    pub(super) fn add_node(&mut self) {
        self.nodes.push(Node::default());
    }

    pub(super) fn started(&mut self, node: usize) {
        self.nodes[node] = Node { written_before: self.written, ..Node::default() };
    }

    /// Another node sends so many bytes to a node at once.
    pub(crate) fn is_sent(&mut self, to: usize, bytes: usize) {
        if bytes >= MIN_DATA {
            self.nodes[to].received += bytes;
        }
    }

    /// Checks that a node does not go on with a state after it has begun a later one. `words` are
    /// the messages of one turn.
    pub(crate) fn check_sharing(&mut self, node: usize, words: &[(usize, Word)]) -> Checked {
        let (before, this) = (self.nodes[node].sent, &mut self.nodes[node]);
        for (_, word) in words {
            let Claim::Snapshot { last, .. } = word.claim() else { continue };
            if last.index < before {
                let (node, older) = (name(node), last.index);
                return Err(Violation::new(
                    Rule::M4,
                    format!("{node} sends the states of {older} and {before} at once"),
                ));
            }
            this.sent = this.sent.max(last.index);
        }
        Ok(())
    }

    /// Checks that a leader that gave up its quorum too early waits longer the next time.
    pub(crate) fn check_patience(
        &mut self,
        node: usize,
        now: Instant,
        waited: Duration,
        timeout: Duration,
    ) -> Checked {
        if waited.as_millis() != timeout.as_millis() {
            return Ok(());
        }
        match self.nodes[node].gave_up_at.replace(now) {
            Some(before) if now.since(before) <= timeout * TIMEOUTS_OF_A_FALSE_ALARM => {
                let what = format!(
                    "{} was elected again at once, and has waited no longer for its quorum than \
                     before",
                    name(node)
                );
                Err(Violation::new(Rule::V20, what))
            }
            Some(_) | None => Ok(()),
        }
    }

    pub(crate) fn call_failed(&mut self, at: Time) {
        self.failures.push(at);
    }

    /// Returns for how long calls have kept failing: the longest streak of failures that are at
    /// most `gap` apart.
    pub(crate) fn time_of_failures(&self, gap: Duration) -> Duration {
        let streaks = self.failures.chunk_by(|one, next| next.since(*one) <= gap);
        streaks.map(|streak| streak[streak.len() - 1].since(streak[0])).max().unwrap_or_default()
    }

    pub(super) fn turn(&mut self, turn: &Turn<'_>) {
        if turn.answers.iter().any(|(_, answer)| is_too_slow(answer)) {
            self.call_failed(turn.at);
        }
        if turn.vitals.role == RaftRole::Leader {
            let size = |record: &Record| {
                if let Record::Entry { bytes, .. } = record { bytes.len() } else { 0 }
            };
            self.written += turn.records.iter().map(size).sum::<usize>();
            self.led_terms.insert(turn.vitals.term);
        }
    }

    /// Returns how many terms after `term` have had a leader.
    pub(crate) fn leaders_after(&self, term: u64) -> u64 {
        self.led_terms.range(Term(term + 1)..).count() as u64
    }

    /// Checks what a new replica was sent. In each term, that may be a `state`, and a log of the
    /// same size or of one `window`. A write since its arrival may cost twice: as an entry, and by
    /// a copy that begins again.
    pub(crate) fn check_received(
        &self,
        node: usize,
        state: usize,
        window: usize,
        new_terms: usize,
    ) -> Checked {
        let Node { written_before, received, .. } = self.nodes[node];
        let written = self.written - written_before;
        if received <= (state + state.max(window)) * (1 + new_terms) + 2 * written {
            return Ok(());
        }
        let what = format!(
            "{} was sent {received} bytes for a state of {state}, with {written} bytes of writes \
             and {new_terms} new terms since it began",
            name(node)
        );
        Err(Violation::new(Rule::V22, what))
    }
}

/// Returns `true` if a call has timed out, or was refused as overloaded.
fn is_too_slow(answer: &Answer) -> bool {
    let (Answer::Written(Err(error)) | Answer::Batched(Err(error)) | Answer::Read(Err(error))) =
        answer
    else {
        return false;
    };
    matches!(
        error,
        Error::Unknown(_) | Error::Refused(Refusal::NoQuorum { .. } | Refusal::Overloaded { .. })
    )
}

/// Returns `true` if these messages have a part of a state.
pub(crate) fn has_state(words: &[(usize, Word)]) -> bool {
    words.iter().any(|(_, word)| matches!(word.claim(), Claim::Snapshot { .. }))
}

/// Checks the bytes of states that a turn has sent to followers: its allowance, and one chunk.
pub(crate) fn check_copied(node: usize, bytes: usize, limits: &Limits) -> Checked {
    let most = limits.append_window / 8 + limits.append_window / 4 + SMALL_MESSAGES;
    if bytes <= most {
        return Ok(());
    }
    Err(Violation::new(
        Rule::V19,
        format!(
            "one turn of {} sends {bytes} bytes of states, but the limit is {most}",
            name(node)
        ),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unbroken_streak_counts_as_calls_that_keep_failing() {
        let streak = |seconds: &[u64]| {
            let mut pressure = Pressure::default();
            seconds.iter().for_each(|at| pressure.call_failed(Time(0) + Duration::from_secs(*at)));
            pressure.time_of_failures(Duration::from_secs(3)).as_secs()
        };
        assert_eq!([streak(&[]), streak(&[1, 20]), streak(&[1, 4, 7, 20, 21])], [0, 0, 6]);
    }
}
