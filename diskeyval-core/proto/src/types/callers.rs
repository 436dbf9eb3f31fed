//! Counts the requests of each caller of a node, so that an operator can find the one that fills
//! the store or slows it down.

use alloc::collections::BTreeMap;
use alloc::string::String;
use core::hash::{Hash, Hasher};

use super::latency::{Begun, KeyStart};

/// The most names with a tally of their own, and the most bytes of a name.
const MAX_NAMES: usize = 256;
const MAX_NAME: usize = 256;

/// The name under which callers count that have made room for others.
const OTHERS: &str = "(others)";

/// What a caller has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Tally {
    /// The writes that the caller has sent.
    pub writes: u64,
    /// Their keys and values.
    pub bytes: u64,
    /// How many of the writes were refused.
    pub refusals: u64,
    /// The reads that were answered.
    pub reads: u64,
    /// The keys and values in their answers.
    pub read_bytes: u64,
    /// The latency of the slowest request.
    pub longest_micros: u64,
    /// For how long expensive requests have kept the thread of the port from serving others.
    pub blocking_micros: u64,
    /// The command of the last such request, or else of the last read.
    pub last_command: &'static str,
    last_key: KeyStart,
}

impl Tally {
    /// Counts a write, given its first key.
    #[inline]
    pub fn note_write(&mut self, key: &[u8], bytes: usize) {
        (self.writes, self.bytes) = (self.writes + 1, self.bytes + bytes as u64);
        // Operations on leases have no key.
        if !key.is_empty() {
            self.last_key = KeyStart::of(key);
        }
    }

    pub(super) fn note_reads(&mut self, begun: &Begun, count: u64) {
        self.reads += count;
        if self.blocking_micros == 0 {
            self.last_command = begun.command;
        }
    }

    /// Returns `true` if the caller has neither read nor written.
    pub fn is_empty(&self) -> bool {
        self.writes == 0 && self.reads == 0
    }

    /// Returns a number by which the heaviest callers are chosen. A millisecond counts as a
    /// megabyte.
    pub fn weight(&self) -> u64 {
        self.blocking_micros.saturating_mul(1000).saturating_add(self.bytes + self.read_bytes)
    }

    /// Returns the beginning of the key that was written last.
    pub fn last_key(&self) -> &[u8] {
        self.last_key.bytes()
    }

    /// Adds a later tally.
    pub fn add(&mut self, later: &Tally) {
        let is_less_telling =
            later.blocking_micros == 0 && (self.blocking_micros > 0 || later.reads == 0);
        *self = Tally {
            writes: self.writes + later.writes,
            bytes: self.bytes + later.bytes,
            refusals: self.refusals + later.refusals,
            reads: self.reads + later.reads,
            read_bytes: self.read_bytes + later.read_bytes,
            longest_micros: self.longest_micros.max(later.longest_micros),
            blocking_micros: self.blocking_micros + later.blocking_micros,
            last_command: if is_less_telling { self.last_command } else { later.last_command },
            last_key: if later.writes == 0 { self.last_key } else { later.last_key },
        };
    }
}

/// A caller in a status.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Caller {
    /// The port that the caller uses.
    pub kind: &'static str,
    /// What the port knows the caller by.
    pub name: String,
    /// What the caller has done.
    pub tally: Tally,
}

/// Tallies by name, in bounded memory.
#[derive(Clone, Debug, Default)]
pub struct Callers {
    named: BTreeMap<String, Tally>,
    others: Tally,
}

/// Tallies decide nothing, so engines that differ only in them have the same hash.
impl Hash for Callers {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Callers {
    /// Changes the tally of a caller. If there are too many, a new one takes the place of the
    /// lightest.
    pub fn update(&mut self, name: &str, change: impl FnOnce(&mut Tally)) {
        let name = &name[..name.floor_char_boundary(MAX_NAME)];
        if let Some(tally) = self.named.get_mut(name) {
            return change(tally);
        }
        if self.named.len() >= MAX_NAMES
            && let Some((least, tally)) = self.named.iter().min_by_key(|(_, tally)| tally.weight())
        {
            self.others.add(tally);
            self.named.remove(&least.clone());
        }
        change(self.named.entry(name.into()).or_default());
    }

    /// Returns all callers that have read or written.
    pub fn list(&self, kind: &'static str) -> impl Iterator<Item = Caller> {
        let all = self
            .named
            .iter()
            .map(|(name, tally)| (name.as_str(), tally))
            .chain([(OTHERS, &self.others)]);
        all.filter(|(_, tally)| !tally.is_empty()).map(move |(name, tally)| Caller {
            kind,
            name: name.into(),
            tally: *tally,
        })
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;

    use super::*;

    #[test]
    fn many_small_callers_neither_hide_a_large_one_nor_get_lost() {
        let mut callers = Callers::default();
        callers.update("large", |tally| tally.note_write(b"key", 100));
        for name in 0..10 * MAX_NAMES {
            callers.update(&name.to_string(), |tally| tally.note_write(b"other", 1));
        }
        assert_eq!(callers.list("").count(), MAX_NAMES + 1);
        assert_eq!(
            callers.list("").map(|one| one.tally.bytes).sum::<u64>(),
            100 + 10 * MAX_NAMES as u64
        );
        assert!(callers.list("").any(|one| one.name == "large" && one.tally.last_key() == b"key"));
    }
}
