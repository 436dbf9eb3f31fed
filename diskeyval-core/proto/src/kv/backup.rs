//! Backups: all keys at one revision, as a stream of bytes.
//!
//! A backup is a header with its date (`backup/date.rs`), followed by a snapshot (`snapshot.rs`).
//! Backups of the first releases have no header. The core has no wall clock, so a driver supplies
//! the time of day, and the state itself never depends on it.

mod date;
#[cfg(test)]
mod tests;

use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;
use core::{fmt, mem};

use bytes::Bytes;

use super::snapshot::{NotASnapshot, SkimmedPair, Skimmer, Verifier};
use super::{Decoder, Encoder, Snapshot, View};
use crate::types::{ClusterId, Fault, KeyRange, Level, Payload, Position, millis};
use date::{Date, HEADER};

/// The largest size of a chunk of a backup in bytes.
const MAX_CHUNK_BYTES: usize = 256 << 10;

/// The [reason](BadBackup::why) for a file whose only fault is that it goes on after the backup. It
/// has another remedy than damage.
pub const BYTES_FOLLOW_BACKUP: &str = "other bytes follow a whole backup";

/// A backup in the making: an iterator of its bytes. The state is frozen at one revision, while
/// writes continue.
#[doc(alias = "snapshot")]
#[must_use = "a backup is made while its chunks are taken"]
#[derive(Clone, Debug, Hash)]
pub struct BackupStream {
    /// In a box, because every answer of a node is as large as the largest.
    making: Box<Making>,
}

#[derive(Clone, Debug, Hash)]
struct Making {
    encoder: Encoder,
    /// The time by which keys expire, when the state was frozen.
    time: u64,
    step: Step,
}

/// What a stream returns next.
#[derive(Clone, Copy, Debug, Hash)]
enum Step {
    /// The header, if there is a date.
    Header(Option<Date>),
    Snapshot,
    Failed,
}

impl BackupStream {
    pub(crate) fn new(snapshot: Snapshot) -> BackupStream {
        let time = snapshot.machine.expiries().time();
        let making = Making { encoder: Encoder::new(snapshot), time, step: Step::Header(None) };
        BackupStream { making: Box::new(making) }
    }

    /// Sets the replicated time of the backup to the node's estimate. The time in the state is that
    /// of its last entry, and may be a minute older.
    pub(crate) fn frozen_at(mut self, time: u64) -> BackupStream {
        self.making.time = self.making.time.max(time);
        self
    }

    /// Sets the date of the backup: the time of day at which the engine has answered, as the time
    /// since 1970 (UTC). Has no effect once a chunk was taken.
    ///
    /// Only a driver of your own has to call this. A backup from a node of an adapter has its date.
    pub fn set_date(&mut self, since_1970: Duration) {
        if let Step::Header(date) = &mut self.making.step {
            *date = Some(Date { since_1970: millis(since_1970), time: self.making.time });
        }
    }

    /// Returns the revision of the backup.
    pub fn revision(&self) -> u64 {
        self.making.encoder.last().index.0
    }
}

impl Iterator for BackupStream {
    /// A chunk, or the fault that makes the backup useless: the memory of this node is corrupted.
    type Item = Result<Bytes, Fault>;

    fn next(&mut self) -> Option<Result<Bytes, Fault>> {
        let Making { encoder, step, .. } = &mut *self.making;
        if matches!(step, Step::Failed) || encoder.is_done() {
            return None;
        }
        let current = mem::replace(step, Step::Snapshot);
        if let Step::Header(Some(date)) = current {
            return Some(Ok(date.encode()));
        }
        let at = encoder.last().index;
        Some(encoder.next(MAX_CHUNK_BYTES).map_err(|_| {
            *step = Step::Failed;
            Fault::Corrupted { at }
        }))
    }
}

/// A backup that was read and verified.
#[derive(Clone, Debug, Hash)]
pub struct Backup {
    snapshot: Snapshot,
    date: Option<Date>,
    lock_wait: Duration,
}

impl Backup {
    /// Returns all keys of the backup, with the times to live that they had at its date.
    pub fn view(&self) -> View {
        self.snapshot.machine.view_at(
            self.date.map_or(0, |date| date.time).max(self.snapshot.machine.expiries().time()),
        )
    }

    /// Returns when the backup was made, as the time since 1970 (UTC). Backups of the first
    /// releases have no date.
    pub fn date(&self) -> Option<Duration> {
        self.date.map(|date| Duration::from_millis(date.since_1970))
    }

    /// Returns the backup as it is at a time of day, given as the time since 1970 (UTC). Keys and
    /// leases that have expired by then are gone, and the others have that much less to live. Locks
    /// stay, since their holders may have renewed them. Revision and date stay the same.
    ///
    /// A time before the date counts as the date. A backup without a date is returned unchanged.
    ///
    /// `restore` and `init_from` of the adapters count the time themselves. A driver of your own
    /// calls this before [`Request::Restore`](crate::Request::Restore).
    #[must_use]
    pub fn as_of(mut self, since_1970: Duration) -> Backup {
        // A state of level 1 has no time, and nothing in it expires.
        if let Some(date) = self.date
            && self.snapshot.machine.level() >= Level::Two
        {
            self.snapshot = expired(self.snapshot, date.time_at(millis(since_1970)));
        }
        self
    }

    /// Sets for how long a cluster that starts from this backup grants no lock. The default is a
    /// minute.
    ///
    /// The backup lacks the locks that were taken after it, and their holders may still work. So
    /// the wait has to be as long as the longest time to live of a lock. Zero suits a copy for
    /// tests, which no holder uses.
    #[must_use]
    pub fn with_lock_wait(self, lock_wait: Duration) -> Backup {
        Backup { lock_wait, ..self }
    }

    pub(crate) fn lock_wait(&self) -> Duration {
        self.lock_wait
    }

    /// Returns the revision of the backup.
    pub fn revision(&self) -> u64 {
        self.snapshot.last.index.0
    }

    /// Returns the cluster that was backed up.
    pub fn cluster(&self) -> ClusterId {
        self.snapshot.genesis.cluster
    }

    /// Returns the position of the backup in the updates of its cluster.
    pub fn position(&self) -> Position {
        Position::new(Some(self.cluster()), self.revision())
    }

    pub(crate) fn into_snapshot(self) -> Snapshot {
        self.snapshot
    }
}

/// Advances a state to a time, and removes everything that is due, by the entries that a leader
/// would have appended.
fn expired(snapshot: Snapshot, time: u64) -> Snapshot {
    let Snapshot { last, genesis, configuration, mut machine } = snapshot;
    machine.renew_locks(time);
    loop {
        machine.apply(machine.applied().next(), Payload::Tick(time));
        if machine.expiries().earliest_time().is_none_or(|due| due > time) {
            break;
        }
    }
    // These entries are in no log, so the index stays that of the backup.
    let members = machine.members().unwrap_or(&genesis.members).clone();
    let machine = machine.recovered(last.index, genesis.cluster, members);
    Snapshot { last, genesis, configuration, machine }
}

/// Reads a backup from its bytes, in chunks of any size.
#[derive(Clone, Debug)]
pub struct BackupReader(Dated<Decoder>);

impl Default for BackupReader {
    fn default() -> BackupReader {
        BackupReader(Dated { decoder: Decoder::of_loose_pairs(), ..Dated::default() })
    }
}

/// Verifies a backup, in chunks of any size, without keeping its keys.
#[derive(Default)]
pub struct BackupVerifier(Dated<Verifier>);

/// Reads the pairs of a range from a backup, in chunks of any size, without keeping them.
#[derive(Debug)]
pub struct BackupPairs {
    reader: Dated<Skimmer>,
    /// The time of day in milliseconds since 1970.
    now: u64,
    expired: usize,
}

/// A pair of a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupPair {
    /// The key.
    pub key: Bytes,
    /// Its value.
    pub value: Bytes,
    /// How long it still lives, if it expires.
    pub ttl: Option<Duration>,
    /// Whether it ends with a lease.
    pub has_lease: bool,
}

/// What a verified backup has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BackupSummary {
    /// The cluster that was backed up.
    pub cluster: ClusterId,
    /// The revision of the backup.
    pub revision: u64,
    /// The number of its keys.
    pub keys: u64,
    /// As [`Backup::date`].
    pub date: Option<Duration>,
}

/// Reads the header of a backup, and passes the rest on.
#[derive(Clone, Debug, Default)]
struct Dated<D> {
    start: Start,
    decoder: D,
}

/// Takes the bytes of a snapshot.
trait Decode {
    fn push(&mut self, bytes: &[u8]) -> Result<(), NotASnapshot>;
    fn read_bytes(&self) -> u64;
    /// Returns `true` once a whole snapshot was read, and its checksum has matched.
    fn is_done(&self) -> bool;
}

impl Decode for Decoder {
    fn push(&mut self, bytes: &[u8]) -> Result<(), NotASnapshot> {
        self.push(bytes)
    }

    fn read_bytes(&self) -> u64 {
        self.read_bytes()
    }

    fn is_done(&self) -> bool {
        self.is_done()
    }
}

impl Decode for Skimmer {
    fn push(&mut self, bytes: &[u8]) -> Result<(), NotASnapshot> {
        self.push(bytes)
    }

    fn read_bytes(&self) -> u64 {
        self.read_bytes()
    }

    fn is_done(&self) -> bool {
        self.is_done()
    }
}

impl Decode for Verifier {
    fn push(&mut self, bytes: &[u8]) -> Result<(), NotASnapshot> {
        self.push(bytes)
    }

    fn read_bytes(&self) -> u64 {
        self.read_bytes()
    }

    fn is_done(&self) -> bool {
        self.finish().is_some()
    }
}

/// What is known of the beginning of a backup.
#[derive(Clone, Debug)]
enum Start {
    /// All bytes so far, which may be a part of a header.
    Open(Vec<u8>),
    Dated(Date),
    Undated,
}

impl Default for Start {
    fn default() -> Start {
        Start::Open(Vec::new())
    }
}

/// Bytes are not a backup, or not a whole one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadBackup {
    /// Offset of the first byte that cannot be used.
    pub at: u64,
    /// What is wrong there.
    pub why: String,
}

impl fmt::Display for BadBackup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the backup cannot be used from byte {} on: {}", self.at, self.why)
    }
}

impl core::error::Error for BadBackup {}

impl BackupReader {
    /// Takes the next bytes.
    ///
    /// # Errors
    /// They cannot belong to a backup.
    pub fn push(&mut self, bytes: &[u8]) -> Result<(), BadBackup> {
        self.0.push(bytes)
    }

    /// Returns the backup.
    ///
    /// # Errors
    /// Bytes are missing at the end.
    pub fn finish(self) -> Result<Backup, BadBackup> {
        let missing = self.0.missing_rest();
        let date = self.0.date();
        Ok(Backup {
            snapshot: self.0.decoder.finish().map_err(|_| missing)?,
            date,
            lock_wait: crate::types::LOCK_WAIT,
        })
    }
}

impl BackupVerifier {
    /// Works like [`BackupReader::push`].
    pub fn push(&mut self, bytes: &[u8]) -> Result<(), BadBackup> {
        self.0.push(bytes)
    }

    /// Works like [`BackupReader::finish`].
    pub fn finish(self) -> Result<BackupSummary, BadBackup> {
        let (cluster, revision, keys) =
            self.0.decoder.finish().ok_or_else(|| self.0.missing_rest())?;
        let date = self.0.date().map(|date| Duration::from_millis(date.since_1970));
        Ok(BackupSummary { cluster, revision, keys, date })
    }
}

impl BackupPairs {
    /// Begins to read the pairs that [`Backup::as_of`] would leave at a time of day.
    pub fn new(range: KeyRange, since_1970: Duration) -> BackupPairs {
        let reader = Dated { start: Start::default(), decoder: Skimmer::new(Some(range)) };
        BackupPairs { reader, now: millis(since_1970), expired: 0 }
    }

    /// Takes the next bytes, and returns the pairs that end in them. These may be damaged unless
    /// [`finish`](Self::finish) succeeds.
    ///
    /// # Errors
    /// The bytes cannot belong to a backup.
    pub fn push(&mut self, bytes: &[u8]) -> Result<Vec<BackupPair>, BadBackup> {
        self.reader.push(bytes)?;
        let now = self.reader.date().map(|date| date.time_at(self.now));
        let alive = |SkimmedPair { key, value, expires_at, has_lease, time }| {
            let left = expires_at.map(|end: u64| end.saturating_sub(time.max(now.unwrap_or(0))));
            // Without a date, nothing has expired.
            let has_expired = now.is_some() && left == Some(0);
            self.expired += usize::from(has_expired);
            (!has_expired).then(|| BackupPair {
                key,
                value,
                ttl: left.map(Duration::from_millis),
                has_lease,
            })
        };
        Ok(self.reader.decoder.take_pairs().into_iter().filter_map(alive).collect())
    }

    /// Returns how many keys of the range have expired.
    ///
    /// # Errors
    /// Bytes are missing at the end.
    pub fn finish(&self) -> Result<usize, BadBackup> {
        if self.reader.decoder.is_done() {
            Ok(self.expired)
        } else {
            Err(self.reader.missing_rest())
        }
    }
}

impl<D: Decode> Dated<D> {
    fn push(&mut self, bytes: &[u8]) -> Result<(), BadBackup> {
        let Start::Open(held) = &mut self.start else { return self.decode(bytes) };
        let (first, rest) = bytes.split_at(bytes.len().min(HEADER - held.len()));
        held.extend_from_slice(first);
        if !Date::may_begin(held) {
            let held = mem::take(held);
            self.start = Start::Undated;
            self.decode(&held)?;
        } else if let Some(header) = held.first_chunk() {
            let why = "the checksum of its header does not match, so its date was changed";
            self.start = Start::Dated(
                Date::decode(header).ok_or_else(|| BadBackup { at: 0, why: why.into() })?,
            );
        }
        self.decode(rest)
    }

    fn missing_rest(&self) -> BadBackup {
        BadBackup { at: self.read_bytes(), why: "the rest is missing".into() }
    }

    fn decode(&mut self, bytes: &[u8]) -> Result<(), BadBackup> {
        self.decoder.push(bytes).map_err(|why| {
            let why = match why {
                _ if self.decoder.is_done() => BYTES_FOLLOW_BACKUP.into(),
                NotASnapshot::Newer(_) => {
                    format!("{why}, which only a later version of diskeyval reads")
                }
                NotASnapshot::Malformed if self.read_bytes() == 0 => {
                    "its beginning cannot be understood (unpack a compressed backup first; an \
                     export needs `import`)"
                        .into()
                }
                NotASnapshot::Malformed | NotASnapshot::Changed => why.to_string(),
            };
            BadBackup { at: self.read_bytes(), why }
        })
    }

    fn date(&self) -> Option<Date> {
        if let Start::Dated(date) = self.start { Some(date) } else { None }
    }

    /// Returns the offset of the first byte that is not understood yet, or cannot be.
    fn read_bytes(&self) -> u64 {
        self.date().map_or(0, |_| HEADER as u64) + self.decoder.read_bytes()
    }
}
