//! Limits on memory, disk and connections, and their checks.

use serde::{Deserialize, Serialize};

use crate::types::ConfigError;
use crate::types::state_bytes::MAX_KEY;

/// Limits on memory, disk and connections. A request over a limit is refused with an error; nothing
/// is dropped silently.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
#[serde(expecting = "an object such as {\"maxValue\": 1048576}")]
#[non_exhaustive]
pub struct Limits {
    /// Longest key in bytes, 1 B to 64 KiB. Default: 4 KiB.
    pub max_key: usize,
    /// Longest value in bytes, 1 B to 16 MiB. Default: 1 MiB.
    pub max_value: usize,
    /// Pending writes of this node, 1 to 1,048,576. Default: 4096.
    pub max_writes: usize,
    /// Bytes of keys and values in the pending writes of this node, at most 1 GiB. Default: 64 MiB.
    pub max_write_bytes: usize,
    /// Pending reads of this node, 1 to 16,777,216. Default: 65,536.
    pub max_reads: usize,
    /// Bytes of uncommitted log entries on a leader, and of entries that wait for its disk; at most
    /// 1 GiB. Default: 64 MiB.
    pub max_uncommitted: usize,
    /// Bytes of the whole log, at least 64 KiB. At this size writes are refused, and reads
    /// continue. At half of it the node writes a snapshot to shorten the log. Default: 1 GiB.
    pub log_bytes: usize,
    /// Bytes of log entries in flight to one follower, at most 1 GiB. Default: 4 MiB, or the
    /// largest write if that is more.
    pub append_window: usize,
    /// Unsent bytes of one connection, from four times `append_window` to 4 GiB. A connection over
    /// the limit is closed. Default: 16 MiB, or four times `append_window` if that is more.
    pub send_buffer: usize,
    /// Inbound connections in the TLS handshake, and as many after it that have not sent their
    /// hello, 1 to 65,536. Default: 64.
    #[doc(alias = "unauthenticated")]
    pub max_strangers: usize,
    /// Inbound connections in any state, from `2 * max_strangers + 64` to 262,144. Default: 512.
    pub max_connections: usize,
    /// Inbound connections from one node, 4 to 65,536. Default: 8.
    pub max_per_identity: usize,
    /// Event readers and event callbacks of this node, 1 to 65,536. Default: 1024.
    pub max_watchers: usize,
    /// Memory for the latest updates, from which watches continue, at most 1 GiB. A watch that
    /// begins further back gets a gap. Default: 16 MiB.
    pub history_bytes: usize,
    /// Connected clients, 1 to 65,536. There are fewer if `max_connections` leaves less room beside
    /// the members. Default: 256.
    pub max_clients: usize,
    /// Memory of the flight recorder, 64 KiB to 1 GiB, or 0 for none. Default: 8 MiB.
    pub flight_bytes: usize,
    /// Memory that this node may use, at least 16 MiB. The default quota follows from it, and
    /// `log_bytes`, `max_write_bytes`, `max_uncommitted`, `history_bytes` and `buffer_bytes` are
    /// lowered to fit unless they were changed. Default: adapters take the limit of the process
    /// (cgroup, resource limit, or the memory of the machine), and follow a cgroup whose limit
    /// changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory_bytes: Option<usize>,
    /// Quota for keys and values, at least 1 KiB: writes that would grow the state above the least
    /// quota of the members are refused ([`Refusal::OutOfMemory`](crate::Refusal::OutOfMemory)).
    /// Default: a quarter of `memory_bytes`.
    #[doc(alias = "quota")]
    #[doc(alias = "maxmemory")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state_bytes: Option<usize>,
    /// Memory for the requests and answers of all Redis clients, and as much for the answers and
    /// stored results of remote clients, at least 64 KiB. Default: 256 MiB.
    pub buffer_bytes: usize,
    /// Operations in the batches of this node, from its oldest pending write to its newest, 1024 to
    /// 1,048,576. Every member stores their results meanwhile. Default: 131,072.
    pub max_operations: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            max_key: 4 << 10,
            max_value: 1 << 20,
            max_writes: 4096,
            max_write_bytes: 64 << 20,
            max_reads: 1 << 16,
            max_uncommitted: 64 << 20,
            log_bytes: 1 << 30,
            append_window: 4 << 20,
            send_buffer: 16 << 20,
            max_strangers: 64,
            max_connections: 512,
            max_per_identity: 8,
            max_watchers: 1024,
            history_bytes: 16 << 20,
            max_clients: 256,
            flight_bytes: 8 << 20,
            memory_bytes: None,
            state_bytes: None,
            buffer_bytes: 256 << 20,
            max_operations: 1 << 17,
        }
    }
}

impl Limits {
    /// Returns how many clients may be connected. Members, and connections without a certificate,
    /// keep their room.
    pub(crate) fn clients(&self) -> usize {
        self.max_clients
            .min(self.max_connections.saturating_sub(2 * self.max_strangers + ROOM_FOR_MEMBERS))
    }

    /// Returns limits that allow all keys and values that any node can allow.
    pub(crate) fn largest() -> Limits {
        Limits { max_key: MAX_KEY, max_value: MAX_VALUE, ..Limits::default() }
    }

    /// Returns the size of the largest message with a write that this node accepts.
    pub(crate) fn largest_write(&self) -> usize {
        self.max_key + 2 * self.max_value + ENTRY_ROOM
    }

    /// Returns the most bytes of updates of one entry that watches can rely on: enough for the
    /// largest write with the values before it, and for 4096 small keys that expire.
    pub(crate) fn largest_updates(&self) -> usize {
        2 * self.largest_write() + (1 << 20)
    }

    /// Returns these limits with the defaults of `append_window` and `send_buffer` raised as far as
    /// the largest write needs.
    pub(super) fn with_room_for_largest_write(&self) -> Limits {
        let (usual, mut raised) = (Limits::default(), self.clone());
        // The check refuses larger keys and values.
        if self.append_window == usual.append_window
            && self.max_key.max(self.max_value) <= MAX_VALUE
        {
            raised.append_window = self.append_window.max(self.largest_write());
        }
        if self.send_buffer == usual.send_buffer {
            raised.send_buffer = self.send_buffer.max(raised.append_window.saturating_mul(4));
        }
        raised
    }

    /// Returns these limits with the defaults lowered to their shares of `memory_bytes`.
    pub(crate) fn fitted(&self) -> Limits {
        let Some(memory) = self.memory_bytes else { return self.clone() };
        let (usual, largest) = (Limits::default(), self.largest_write());
        let fit = |limit: fn(&Limits) -> usize, share: usize, least: usize| match limit(self) {
            given if given == limit(&usual) => given.min(share.max(least)),
            given => given,
        };
        Limits {
            log_bytes: fit(|limits| limits.log_bytes, memory / 8, (4 * largest).max(1 << 20)),
            max_write_bytes: fit(|limits| limits.max_write_bytes, memory / 32, largest),
            max_uncommitted: fit(|limits| limits.max_uncommitted, memory / 32, largest),
            history_bytes: fit(|limits| limits.history_bytes, memory / 32, 0),
            buffer_bytes: fit(|limits| limits.buffer_bytes, memory / 16, 2 * largest),
            ..self.clone()
        }
    }

    /// Returns the names of the changed limits that a process with this much memory cannot keep. A
    /// snapshot can double the data, so no single part may take more than half.
    pub(crate) fn too_large_for(&self, memory: usize) -> impl Iterator<Item = &'static str> {
        let usual = Limits::default();
        let changed =
            |limit: fn(&Limits) -> usize| Some(limit(self)).filter(|given| *given != limit(&usual));
        let parts = [
            ("memoryBytes", self.memory_bytes, memory),
            ("stateBytes", self.state_bytes, memory / 2),
            ("logBytes", changed(|limits| limits.log_bytes), memory / 2),
            ("maxWriteBytes", changed(|limits| limits.max_write_bytes), memory / 2),
            ("maxUncommitted", changed(|limits| limits.max_uncommitted), memory / 2),
            ("historyBytes", changed(|limits| limits.history_bytes), memory / 2),
            ("bufferBytes", changed(|limits| limits.buffer_bytes), memory / 2),
            // Log and buffers keep room for sixteen such values, however little memory there is.
            (
                "maxValue",
                Some(self.max_value).filter(|given| *given > usual.max_value),
                memory / 32,
            ),
        ];
        parts.into_iter().filter(|(_, given, max)| *given > Some(*max)).map(|(name, ..)| name)
    }

    /// Returns the quotas of a node without `state_bytes`. It takes the first one that holds its
    /// data at the start.
    ///
    /// 1. The default. A snapshot can take as much again, and log and buffers have the rest.
    /// 2. What log, buffers and the allocator leave at the highest load, while no snapshot is sent.
    /// 3. Nearly all memory.
    pub(crate) fn default_quotas(&self) -> Option<[usize; 3]> {
        /// Code, stacks, connections between members and the flight recorder.
        const PROGRAM: usize = 48 << 20;
        let memory = self.memory_bytes?;
        let others = [
            self.log_bytes,
            self.max_write_bytes,
            self.history_bytes,
            self.buffer_bytes,
            memory / 4,
        ];
        let left = memory.saturating_sub(others.into_iter().fold(PROGRAM, usize::saturating_add));
        // Log and buffers that are configured to be large are rarely full at once.
        Some([memory / 4, left.max(memory / 8 * 3), memory / 8 * 7])
    }

    pub(super) fn check(&self) -> Result<(), ConfigError> {
        const GIB: usize = 1 << 30;
        let least_flight = if self.flight_bytes == 0 { 0 } else { 64 << 10 };
        let ranges = [
            ("maxKey", self.max_key, 1, MAX_KEY, "1 to 65,536 bytes"),
            ("maxValue", self.max_value, 1, MAX_VALUE, "1 byte to 16 MiB"),
            ("maxWrites", self.max_writes, 1, 1 << 20, "1 to 1,048,576"),
            ("maxReads", self.max_reads, 1, 1 << 24, "1 to 16,777,216"),
            ("maxStrangers", self.max_strangers, 1, 1 << 16, "1 to 65,536"),
            ("maxPerIdentity", self.max_per_identity, 4, 1 << 16, "4 to 65,536"),
            ("maxWatchers", self.max_watchers, 1, 1 << 16, "1 to 65,536"),
            ("maxClients", self.max_clients, 1, 1 << 16, "1 to 65,536"),
            ("historyBytes", self.history_bytes, 0, 1 << 30, "at most 1 GiB"),
            ("flightBytes", self.flight_bytes, least_flight, GIB, "64 KiB to 1 GiB, or 0"),
            (
                "memoryBytes",
                self.memory_bytes.unwrap_or(MIN_MEMORY),
                MIN_MEMORY,
                usize::MAX,
                "at least 16 MiB",
            ),
            (
                "stateBytes",
                self.state_bytes.unwrap_or(usize::MAX),
                1 << 10,
                usize::MAX,
                "at least 1 KiB",
            ),
            ("bufferBytes", self.buffer_bytes, 1 << 16, usize::MAX, "at least 64 KiB"),
            ("maxOperations", self.max_operations, 1 << 10, 1 << 20, "1024 to 1,048,576"),
            ("logBytes", self.log_bytes, 1 << 16, usize::MAX, "at least 64 KiB"),
        ];
        for (limit, given, from, to, must) in ranges {
            if given < from || given > to {
                return Err(ConfigError::BadLimit { limit, given, must });
            }
        }
        // One write of the largest size (a compare-and-set that expects a value) must fit, or it
        // could never succeed.
        let largest = self.largest_write();
        for (limit, given) in [
            ("maxWriteBytes", self.max_write_bytes),
            ("maxUncommitted", self.max_uncommitted),
            ("appendWindow", self.append_window),
        ] {
            if given < largest || given > GIB {
                return Err(ConfigError::BadLimit {
                    limit,
                    given,
                    must: "at least maxKey + 2 maxValue + 1 KiB, at most 1 GiB",
                });
            }
        }
        // Refused connections take a while to close and must not keep members from connecting.
        if self.max_connections < 2 * self.max_strangers + ROOM_FOR_MEMBERS
            || self.max_connections > 1 << 18
        {
            return Err(ConfigError::BadLimit {
                limit: "maxConnections",
                given: self.max_connections,
                must: "at least twice maxStrangers and 64 more, at most 262,144",
            });
        }
        // The window can be exceeded by one batch, and a probe of another batch can follow. A
        // lagging follower must not be disconnected for that.
        if self.send_buffer < 4 * self.append_window || self.send_buffer > 4 * GIB {
            let (limit, given) = ("sendBuffer", self.send_buffer);
            return Err(ConfigError::BadLimit {
                limit,
                given,
                must: "at least four times appendWindow, at most 4 GiB",
            });
        }
        Ok(())
    }
}

/// The least `memory_bytes`.
pub const MIN_MEMORY: usize = 16 << 20;

/// Largest value that any member can be configured to accept.
const MAX_VALUE: usize = 16 << 20;

/// Upper bound of the bytes of an entry other than its key and values.
const ENTRY_ROOM: usize = 1024;

/// The connections that are left for members in any case.
const ROOM_FOR_MEMBERS: usize = 64;

/// Largest frame that a member may send. It does not depend on the limits of the receiver: members
/// can have different limits, and every log entry of a leader must reach all of them.
pub(crate) const MAX_FRAME: usize = MAX_KEY + 2 * MAX_VALUE + MAX_BATCH + 4096;

/// Largest size of a batch of entries in one frame, unless a single entry is larger.
pub(crate) const MAX_BATCH: usize = 256 << 10;

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    fn with_memory(memory: usize) -> Limits {
        Limits { memory_bytes: Some(memory), ..Limits::default() }
    }

    #[test]
    fn defaults_shrink_with_the_memory_and_changed_limits_stay() {
        let small = Limits { history_bytes: 100 * MIB, ..with_memory(512 * MIB) }.fitted();
        let sizes =
            [small.log_bytes, small.max_write_bytes, small.buffer_bytes, small.history_bytes];
        assert_eq!(sizes.map(|size| size / MIB), [64, 16, 32, 100]);
        assert_eq!(
            with_memory(512 * MIB).fitted().default_quotas(),
            Some([128 * MIB, 208 * MIB, 448 * MIB])
        );
        assert_eq!(with_memory(8192 * MIB).fitted(), with_memory(8192 * MIB));
        assert_eq!(Limits::default().fitted(), Limits::default());
    }

    #[test]
    fn fitted_limits_are_valid_and_hold_the_largest_write() {
        for max_value in [1, MIB, MAX_VALUE] {
            let (append_window, send_buffer) = (64 * MIB, 256 * MIB);
            let limits =
                Limits { max_value, append_window, send_buffer, ..with_memory(MIN_MEMORY) }
                    .fitted();
            assert_eq!(limits.check(), Ok(()));
            assert!(limits.log_bytes >= 4 * limits.largest_write());
            assert_eq!(limits.fitted(), limits);
        }
    }
}
