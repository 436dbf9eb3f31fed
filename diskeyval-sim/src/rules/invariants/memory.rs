//! M1: the bytes that an engine holds stay within a formula.
//!
//! The bytes are measured, not taken from the counters of the engine: its `Hash` visits every key,
//! value, entry and buffer. The formula takes the size of the data from the reference model. For
//! log, writes and received bytes it takes what the engine admits to, which V7 compares with the
//! limits. So a run with a large log limit is checked as closely as one with a small limit.

use core::hash::{Hash, Hasher};

use diskeyval_core::{Engine, Event, Limits, RaftRole, Request};
use diskeyval_proto::inspect::Vitals;
use diskeyval_proto::internal::EngineExt;

use super::findings::Findings;
use super::store::Sizes;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Turn};

/// An engine is measured whenever its last or its applied index passes a multiple of this.
const EVERY: u64 = 32;

/// Names, addresses, members, sessions, the keys of reads and watches, and the headers of files.
const SMALL_THINGS: usize = 32 << 10;

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Memory {
    /// The number of scans that clients outside the cluster have asked for. Each may keep a former
    /// state alive, and its answer.
    scans: usize,
    pub(super) has_bounded_turns: bool,
}

impl Memory {
    pub(super) fn client_asked(&mut self, request: &Request) {
        self.scans +=
            usize::from(matches!(request, Request::Scan { .. } | Request::ViewWith { .. }));
    }

    /// Checks the events of each turn, and the whole node now and then. `before` is its state
    /// before the turn.
    pub(super) fn check(
        &self,
        turn: &Turn<'_>,
        before: &Vitals,
        sizes: Sizes,
        limits: &Limits,
        findings: &mut Findings,
    ) {
        let value_bytes = |event: &Event| match event {
            Event::Change(change) => change.value.as_ref().map_or_default(|value| value.len()),
            _ => 0,
        };
        let (produced, most) = (
            turn.events.iter().map(value_bytes).sum::<usize>(),
            2 * limits.append_window + sizes.largest_entry,
        );
        if self.has_bounded_turns && produced > most {
            findings.broken(Rule::M1, || {
                format!(
                    "one turn of {} has events of {produced} bytes, but the limit is {most}",
                    name(turn.node)
                )
            });
        }
        let steps = |vitals: &Vitals| (vitals.last.index.0 / EVERY, vitals.applied.0 / EVERY);
        if steps(before) == steps(&turn.vitals) {
            return;
        }
        let (held, terms) = (held_by(turn.engine), self.formula(turn, sizes, limits));
        let allowed: usize = terms.iter().map(|(_, bytes)| bytes).sum();
        if held > allowed {
            findings.broken(Rule::M1, || {
                let terms = terms.map(|(what, bytes)| format!("{bytes} for {what}")).join(", ");
                format!(
                    "{} holds {held} bytes, but only {allowed} are explained: {terms}",
                    name(turn.node)
                )
            });
        }
    }

    /// Returns what a node may hold, term by term.
    fn formula(
        &self,
        turn: &Turn<'_>,
        sizes: Sizes,
        limits: &Limits,
    ) -> [(&'static str, usize); 10] {
        let burden = turn.engine.burden();
        // A leader may send a snapshot to each follower, and any other node receives one.
        let transfers =
            if turn.vitals.role == RaftRole::Leader { turn.engine.beliefs().count() } else { 1 };
        [
            // The state, the snapshot that is being written, and its encoded form.
            ("data", 3 * sizes.peak),
            // All receivers share one frozen state, and each has its window.
            (
                "snapshots in transfer",
                sizes.peak + transfers * sizes.peak.min(limits.append_window),
            ),
            // Entries that are not applied yet are also on their way to the disk, and so may be
            // some that were replaced or released.
            ("the log", burden.log + burden.uncommitted + limits.max_uncommitted),
            // Observers share these entries with each other, and one that lags by more than the
            // limit is disconnected.
            (
                "observers",
                turn.engine.queued_for_observers().min(limits.log_bytes.max(limits.buffer_bytes)),
            ),
            ("the history", limits.history_bytes + sizes.largest_entry),
            ("pinned views", (self.scans * sizes.peak).min(limits.buffer_bytes.max(sizes.peak))),
            ("unread pages", (self.scans * sizes.peak).min(limits.buffer_bytes + sizes.peak)),
            ("pending writes", 2 * burden.write_bytes),
            ("connections", burden.unread * (transfers + limits.max_strangers)),
            ("small things", SMALL_THINGS),
        ]
    }
}

/// Returns the bytes that an engine holds, without the records that it keeps only for checkers.
fn held_by(engine: &Engine) -> usize {
    bytes_of(engine) - bytes_of(&(engine.found(), engine.journal().0))
}

/// Returns the size of all slices in a value. Bytes that several slices share count once.
fn bytes_of(value: &impl Hash) -> usize {
    let mut slices = Slices::default();
    value.hash(&mut slices);
    slices.0.sort_unstable();
    let (mut bytes, mut covered) = (0, 0);
    for (start, end) in slices.0 {
        bytes += end.saturating_sub(start.max(covered));
        covered = covered.max(end);
    }
    bytes
}

/// Collects where the slices of a value begin and end. Only their overlaps count, and those are the
/// same in every run.
#[derive(Default)]
struct Slices(Vec<(usize, usize)>);

/// Numbers would arrive as slices of the stack.
macro_rules! ignore {
    ($($method:ident: $number:ty),*) => { $(fn $method(&mut self, _: $number) {})* };
}

impl Hasher for Slices {
    fn write(&mut self, bytes: &[u8]) {
        let start = bytes.as_ptr().addr();
        self.0.push((start, start + bytes.len()));
    }

    // Signed numbers are passed on to these.
    ignore!(
        write_u8: u8, write_u16: u16, write_u32: u32, write_u64: u64, write_u128: u128,
        write_usize: usize
    );

    fn finish(&self) -> u64 {
        0
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    #[test]
    fn shared_bytes_count_once_and_numbers_not_at_all() {
        let buffer = Bytes::from(vec![0; 1000]);
        let parts = [
            buffer.slice(..300),
            buffer.slice(200..500),
            buffer.slice(250..260),
            buffer.slice(900..),
        ];
        assert_eq!(bytes_of(&(&parts, 7u64, -1i32, Some(true))), 600);
        assert_eq!(bytes_of(&(&parts, Bytes::copy_from_slice(&buffer))), 1600);
    }
}
