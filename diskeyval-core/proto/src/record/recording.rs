//! A flight recording, and its file.

use alloc::collections::BTreeMap;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use x509_cert::der::DateTime;

use super::file::{Format, Unpacker};
use super::{BadRecording, Note, pack, put, ring};
use crate::small::SmallSort;
use crate::types::NodeId;

/// The largest valid time: 4,000 years, in microseconds. Below it, readers can add times without an
/// overflow.
const MAX_TIME: u64 = 1 << 57;

/// The most bytes of a recording before compression: the largest `flight_bytes`, and room for the
/// rest.
const MAX_BYTES: usize = (1024 + 256) << 20;

/// Stands between an id and its host. The format has no field for hosts, and earlier releases show
/// such a note as it is.
pub(super) const RUNS_ON: &str = " runs on ";

/// One process run of a node. Times are in microseconds, by the clock of its machine, which begins
/// anywhere.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Run {
    /// The id of the node.
    pub node: NodeId,
    /// A random number.
    pub id: u64,
    /// The version of the program.
    pub program: String,
    /// When the process started.
    pub started: u64,
    /// Its election timeout.
    pub election_timeout: u64,
    /// Its heartbeat interval.
    pub heartbeat: u64,
}

/// What a node did lately. It has the names and addresses of nodes, and no key or value, so it can
/// be sent to others. `diskeyval timeline` reads [its bytes](FlightRecording::to_bytes).
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FlightRecording {
    pub(super) run: Run,
    pub(super) why: String,
    pub(super) at: u64,
    pub(super) since_1970: u64,
    pub(super) peers: Vec<NodeId>,
    /// The chunks of both rings, by their numbers.
    pub(super) detail: BTreeMap<u64, Bytes>,
    pub(super) history: BTreeMap<u64, Bytes>,
    /// The requests and disk operations that were in progress, and an event for each known host.
    pub(super) waiting: Vec<Note>,
}

impl FlightRecording {
    /// Returns the content of its file. Compressing takes some milliseconds.
    pub fn to_bytes(&self) -> Vec<u8> {
        let (mut plain, mut file) = (Vec::new(), Format::Flight.start());
        put(&mut plain, self);
        pack(&plain, &mut file);
        file
    }

    /// Reads the content of a file.
    ///
    /// # Errors
    /// The bytes are not a flight recording of this version, or they are damaged.
    pub fn from_bytes(file: &[u8]) -> Result<FlightRecording, BadRecording> {
        FlightRecording::from_chunks([file].into_iter())
    }

    /// Works like [`from_bytes`](FlightRecording::from_bytes) on bytes that are split anywhere. It
    /// takes no chunk after the first wrong block, so another kind of file is refused at once.
    ///
    /// # Errors
    /// As `from_bytes`.
    pub fn from_chunks(
        chunks: impl Iterator<Item = impl AsRef<[u8]>>,
    ) -> Result<FlightRecording, BadRecording> {
        FlightRecording::read_within(MAX_BYTES, chunks)
    }

    pub(super) fn read_within(
        limit: usize,
        chunks: impl Iterator<Item = impl AsRef<[u8]>>,
    ) -> Result<FlightRecording, BadRecording> {
        let (mut unpacker, mut plain) = (Unpacker::new(Format::Flight), Vec::new());
        for chunk in chunks {
            unpacker.push(chunk.as_ref());
            while let Some(block) = unpacker.next()? {
                if plain.len() + block.len() > limit {
                    return Err(BadRecording::new(alloc::format!(
                        "it has over {} MiB of notes, more than any node records: use another copy",
                        limit >> 20
                    )));
                }
                plain.extend(block);
            }
        }
        match postcard::from_bytes::<FlightRecording>(&plain) {
            Ok(recording) if recording.is_valid() => Ok(recording),
            Err(postcard::DeserializerError::Decode(postcard::DecodeError::Pop(_))) => {
                Err(unpacker.too_short())
            }
            _ => Err(BadRecording::content()),
        }
    }

    fn is_valid(&self) -> bool {
        let Run { started, election_timeout, heartbeat, .. } = self.run;
        let fits = |note: &Note| match note {
            Note::Received(message) | Note::Sent(message) => {
                usize::from(message.peer) < self.peers.len()
            }
            Note::Requests(requests) => requests.took() < MAX_TIME,
            Note::Disk(done) => done.took < MAX_TIME,
            Note::Stalled(span) => *span < MAX_TIME,
            Note::Status(note) => note.period.max(note.busy) < MAX_TIME,
            _ => true,
        };
        let is_chunk = |chunk: &Bytes| {
            let notes = ring::read(chunk);
            notes.is_some_and(|notes| {
                notes.iter().all(|(at, note)| (started..=self.at).contains(at) && fits(note))
            })
        };
        [self.at, self.since_1970, election_timeout, heartbeat].iter().all(|time| *time < MAX_TIME)
            && started <= self.at
            && self.waiting.iter().all(fits)
            && self.detail.values().chain(self.history.values()).all(is_chunk)
    }

    /// Returns the process run that was recorded.
    pub fn run(&self) -> &Run {
        &self.run
    }

    /// Returns why the recording was taken.
    pub fn why(&self) -> &str {
        &self.why
    }

    /// Returns when the recording was taken, in microseconds: by the clock of its notes, and
    /// since 1970.
    pub fn taken(&self) -> (u64, u64) {
        (self.at, self.since_1970)
    }

    /// Returns the nodes that its messages name by number.
    pub fn peers(&self) -> &[NodeId] {
        &self.peers
    }

    /// Returns the ids of the nodes whose host names are known, each with that name.
    pub fn hosts(&self) -> impl Iterator<Item = (&str, &str)> {
        self.waiting.iter().filter_map(|note| {
            if let Note::Event(text) = note { text.split_once(RUNS_ON) } else { None }
        })
    }

    /// Adds another recording of the same process run. A recording names at most 256 other nodes,
    /// so the earlier one loses its notes around the messages of nodes that the later one no longer
    /// names.
    ///
    /// # Errors
    /// Returns `other` if it belongs to another process run.
    #[expect(clippy::result_large_err, reason = "the caller keeps it")]
    pub fn merge(&mut self, mut other: FlightRecording) -> Result<(), FlightRecording> {
        if self.run != other.run {
            return Err(other);
        }
        if (other.at, other.peers.len()) > (self.at, self.peers.len()) {
            core::mem::swap(self, &mut other);
        }
        self.peers.extend(other.peers.iter().skip(self.peers.len()).cloned());
        let names_former_peer = |(_, note): &(u64, Note)| match note {
            Note::Received(message) | Note::Sent(message) => {
                self.peers.get(usize::from(message.peer))
                    != other.peers.get(usize::from(message.peer))
            }
            _ => false,
        };
        if !self.peers.starts_with(&other.peers) {
            for chunks in [&mut other.detail, &mut other.history] {
                chunks.retain(|_, chunk| {
                    !ring::read(chunk).unwrap_or_default().iter().any(names_former_peer)
                });
            }
        }
        for (later, earlier) in
            [(&mut self.detail, other.detail), (&mut self.history, other.history)]
        {
            for (number, chunk) in earlier {
                // The last chunk of each recording has grown since.
                let known = later.entry(number).or_default();
                if known.len() < chunk.len() {
                    *known = chunk;
                }
            }
        }
        Ok(())
    }

    /// Returns all notes with their times, in order. Within a turn, received messages come first.
    pub fn notes(&self) -> Vec<(u64, Note)> {
        let chunks = self.history.values().chain(self.detail.values());
        let mut notes: Vec<(u64, Note)> =
            chunks.filter_map(|chunk| ring::read(chunk)).flatten().collect();
        notes.extend(
            self.waiting
                .iter()
                .filter(|note| !matches!(note, Note::Event(_)))
                .map(|note| (self.at, note.clone())),
        );
        let rank = |note: &Note| match note {
            Note::Stalled(_) => 0,
            Note::Received(_) => 1,
            Note::Ended(_) => 3,
            _ => 2,
        };
        notes.small_sort_by_key(|(at, note)| (*at, rank(note)));
        notes
    }

    /// Returns the periods for which the recording has all messages, requests and disk operations.
    /// For other times it has only rare events.
    pub fn detailed(&self) -> Vec<(u64, u64)> {
        let mut periods: Vec<(u64, u64)> = Vec::new();
        let mut before = None;
        for (number, chunk) in &self.detail {
            let notes = ring::read(chunk).unwrap_or_default();
            let (Some((first, _)), Some((last, _))) = (notes.first(), notes.last()) else {
                continue;
            };
            match periods.last_mut() {
                Some((_, to)) if before == number.checked_sub(1) => *to = *last,
                _ => periods.push((if *number == 0 { self.run.started } else { *first }, *last)),
            }
            before = Some(*number);
        }
        periods.last_mut().into_iter().for_each(|(_, to)| *to = self.at);
        periods
    }
}

impl fmt::Debug for FlightRecording {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FlightRecording")
            .field("run", &self.run)
            .field("why", &self.why)
            .finish_non_exhaustive()
    }
}

/// Formats a time since 1970 to the second: `2026-01-31T23:59:59Z`.
pub fn utc(since_1970: Duration) -> String {
    DateTime::from_unix_duration(since_1970)
        .map_or_else(|_| "an unknown time".into(), |date| date.to_string())
}
