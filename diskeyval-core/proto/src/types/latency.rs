//! How long requests and fsyncs take. A request is measured where it arrives: by the driver, by the
//! Redis port, or, for remote clients, by the engine. Its one record feeds the histograms, the list
//! of the slowest, and the tally of its caller.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Instant, NodeId, Tally, millis};

/// The upper bounds of a histogram, in microseconds.
pub const BUCKETS: [u64; 15] = [
    100, 250, 500, 1000, 2500, 5000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000,
    2_500_000, 10_000_000,
];

/// How many of the slowest are kept, and for how long.
const SLOWEST: usize = 16;
const KEPT: Duration = Duration::from_secs(600);

/// How many bytes of a key are kept.
const KEY: usize = 46;

/// A kind of operation whose latency is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Measured {
    /// A write or a batch.
    Write,
    /// A read.
    Read,
    /// An fsync.
    Fsync,
}

impl Measured {
    /// All kinds, in the order of [`Latencies::histograms`].
    pub const ALL: [Measured; 3] = [Measured::Write, Measured::Read, Measured::Fsync];

    /// Returns the name in metrics.
    pub fn name(self) -> &'static str {
        ["write", "read", "fsync"][self as usize]
    }

    /// Begins to measure an operation on a key.
    pub fn begin(self, command: &'static str, key: &[u8], at: Instant) -> Begun {
        Begun { what: self, command, at, key: KeyStart::of(key) }
    }
}

/// The beginning of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct KeyStart([u8; KEY], u8);

impl KeyStart {
    #[inline]
    pub(super) fn of(key: &[u8]) -> KeyStart {
        let (mut start, len) = ([0; KEY], key.len().min(KEY));
        start[..len].copy_from_slice(&key[..len]);
        KeyStart(start, u8::try_from(len).unwrap_or_default())
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.0[..usize::from(self.1)]
    }
}

impl Default for KeyStart {
    fn default() -> KeyStart {
        KeyStart::of(b"")
    }
}

/// Something that is being measured. It allocates nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Begun {
    /// The kind of the operation.
    pub what: Measured,
    /// Its name at the port.
    pub command: &'static str,
    /// When the operation began.
    pub at: Instant,
    key: KeyStart,
}

impl Begun {
    /// Returns the beginning of its first key.
    pub fn key(&self) -> &[u8] {
        self.key.bytes()
    }
}

/// A histogram for each kind of operation, and the slowest operations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Latencies {
    /// For each kind: the count in each bucket and beyond the last, and the sum in microseconds.
    pub histograms: [([u64; BUCKETS.len() + 1], u64); 3],
    /// With the microseconds that each took and the caller, the slowest first. The program of the
    /// node has no name here.
    pub slowest: Vec<(u64, Begun, String)>,
    /// When old ones were last dropped.
    pub now: Instant,
    /// Only in a status.
    pub(crate) slow: SlowDisks,
}

/// What a node has lately found too slow for its election timeout.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct SlowDisks {
    pub(crate) election_timeout: Duration,
    /// The time of its own fsync.
    pub(crate) fsync: Option<Duration>,
    /// Other nodes, each with the time until its vote or its acknowledgement arrived.
    pub(crate) peers: Vec<(NodeId, Duration)>,
}

/// A longer election timeout is no remedy for an fsync that takes this long.
const HUNG: Duration = Duration::from_secs(5);

impl SlowDisks {
    /// Returns the problem of the node's own disk, and what to do.
    pub(crate) fn trouble(&self) -> Option<String> {
        let (fsync, timeout) = (self.fsync?, self.election_timeout);
        let verdict = match fsync >= HUNG.max(timeout * 4) {
            true => "which hangs: check the disk, or move this node to another machine".into(),
            false => {
                format!("too long for the election timeout: {}", slow_disk_remedy(fsync, timeout))
            }
        };
        Some(format!("an fsync takes {} ms on the disk of this node, {verdict}", millis(fsync)))
    }

    /// Returns `true` if a [`trouble`](super::Status::trouble) of the same status was made of this.
    pub(crate) fn is_cause_of(&self, trouble: &str) -> bool {
        self.trouble().is_some_and(|own| own == trouble)
    }
}

/// Says what to do about fsyncs that take so long. The timeout that it suggests has room for those
/// of two elections.
pub(crate) fn slow_disk_remedy(fsync: Duration, timeout: Duration) -> String {
    let enough = millis(fsync).div_ceil(25).saturating_mul(100);
    format!(
        "use a faster disk, or raise `electionTimeoutMs` from {} to {enough} on all nodes",
        millis(timeout)
    )
}

impl Latencies {
    /// Counts operations of a caller that have begun together, and end now.
    #[inline]
    pub fn end(
        &mut self,
        begun: &Begun,
        count: u64,
        now: Instant,
        tally: &mut Tally,
        caller: impl FnOnce() -> String,
    ) {
        let took = u64::try_from(now.since(begun.at).as_micros()).unwrap_or(u64::MAX);
        let (counts, sum) = &mut self.histograms[begun.what as usize];
        counts[BUCKETS.partition_point(|bound| *bound < took)] += count;
        *sum = sum.saturating_add(took.saturating_mul(count));
        tally.longest_micros = tally.longest_micros.max(took);
        if begun.what == Measured::Read {
            tally.note_reads(begun, count);
        }
        if now.since(self.now).as_secs() > 0 {
            self.drop_old(now);
        }
        self.rank(took, begun, caller);
    }

    fn drop_old(&mut self, now: Instant) {
        self.now = now;
        self.slowest.retain(|(_, begun, _)| now.since(begun.at) < KEPT);
    }

    fn rank(&mut self, took: u64, begun: &Begun, caller: impl FnOnce() -> String) {
        if self.slowest.get(SLOWEST - 1).is_none_or(|(least, ..)| *least < took) {
            self.slowest.truncate(SLOWEST - 1);
            self.slowest.insert(
                self.slowest.partition_point(|(other, ..)| *other >= took),
                (took, *begun, caller()),
            );
        }
    }

    /// Adds the counts and the slowest operations of `other`.
    pub fn add(&mut self, other: &mut Latencies, now: Instant) {
        for ((counts, sum), (more, time)) in self.histograms.iter_mut().zip(other.histograms) {
            counts.iter_mut().zip(more).for_each(|(count, more)| *count += more);
            *sum = sum.saturating_add(time);
        }
        self.drop_old(now);
        other.drop_old(now);
        other
            .slowest
            .iter()
            .for_each(|(took, begun, caller)| self.rank(*took, begun, || caller.clone()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slowest_are_kept_for_a_while_and_counts_for_ever() {
        let (mut some, mut all) = (Latencies::default(), Latencies::default());
        for micros in 1..=101 {
            some.end(
                &Measured::Write.begin("set", &[b'k'; 100], Instant::ZERO),
                1,
                Instant::ZERO + Duration::from_micros(micros),
                &mut Tally::default(),
                String::new,
            );
        }
        assert!(some.slowest.iter().map(|(took, ..)| *took).eq((86..=101).rev()));
        all.add(&mut some, Instant::ZERO + KEPT);
        let (counts, sum) = all.histograms[Measured::Write as usize];
        assert_eq!((counts[0], counts[1], sum, all.slowest.len()), (100, 1, 5151, 0));
    }
}
