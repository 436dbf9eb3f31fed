//! The recorders of a running node, and the threads that write their files. The node never waits
//! for these threads.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use diskeyval_proto::internal::SmallSort;
use diskeyval_proto::record::{
    Alarm, FlightRecorder, FlightRecording, FullRecorder, Recorder, pack, utc,
};
use diskeyval_proto::{Config, Effect, Engine, Input, Instant, NodeId, Seed, Settings};

use crate::clock::{Clock, since_1970};
use crate::disk::data_directory::DataDirectory;
use crate::disk::directory::Directory;
use crate::disk::open_directory::{Access, OpenDirectory};
use crate::disk::permissions;
use crate::driver::flight::Flight;
use crate::driver::node_state::StopReason;
use crate::error::{StartError, io_error_text};
use crate::log::{self, info, warn};
use crate::sync::lock;
use crate::threads::spawn_thread;

/// The minimum time between two flight recordings that a node saves by itself, and the number of
/// files that it keeps.
const MIN_SAVE_INTERVAL: Duration = Duration::from_secs(3600);
const MAX_FLIGHT_FILES: usize = 5;
const FLIGHT_EXTENSION: &str = "flight";

/// A full recording is passed to its thread in chunks of this size, or after this time.
const CHUNK_BYTES: usize = 128 << 10;
const CHUNK_INTERVAL: Duration = Duration::from_millis(100);

/// A full recording ends if so many bytes wait for its disk.
const MAX_QUEUED_BYTES: usize = 256 << 20;

/// How long a node that stops waits until its recordings are written.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// The flight recorder of a node, as its handles see it.
#[derive(Clone, Debug)]
pub struct FlightHandle {
    recorder: Arc<Mutex<Option<Flight>>>,
    clock: Clock,
}

impl FlightHandle {
    pub(crate) fn clock(&self) -> Clock {
        self.clock.clone()
    }

    /// Returns the flight recording; `None` if the node has no recorder. Blocks until the current
    /// turn has ended.
    pub(crate) fn recording(&self, why: &str) -> Option<FlightRecording> {
        lock(&self.recorder)
            .as_mut()
            .map(|flight| flight.up_to_date().recording(why, self.clock.now(), since_1970()))
    }
}

/// The recorders of a node.
#[derive(Debug)]
pub struct Recorders {
    node: NodeId,
    flight: FlightHandle,
    /// The time at which the flight recorder needs the next turn.
    deadline: Option<Instant>,
    /// When the last turn began, and how long it took.
    turn_began: Instant,
    worked: Duration,
    /// The data directory, and the time of the last attempt to save a flight recording there.
    directory: Option<Arc<DataDirectory>>,
    saved_at: Option<Instant>,
    full: Option<FullRecorder>,
    writer: Option<Writer>,
    threads: WriterThreads,
}

/// Tracks the writer threads: each holds a sender of this channel until it ends. The mutex only
/// keeps a driver `Sync`.
#[derive(Debug)]
struct WriterThreads(Sender<()>, Mutex<Receiver<()>>);

impl WriterThreads {
    fn new() -> WriterThreads {
        let (running, ended) = channel();
        WriterThreads(running, Mutex::new(ended))
    }

    /// Returns a handle to wait for the threads that run now.
    fn take(&mut self) -> PendingRecordings {
        let WriterThreads(_, ended) = std::mem::replace(self, WriterThreads::new());
        PendingRecordings(ended.into_inner().unwrap_or_else(PoisonError::into_inner))
    }
}

/// The channel to the thread that writes a full recording.
#[derive(Debug)]
struct Writer {
    chunks: Sender<Vec<u8>>,
    queued_bytes: Arc<AtomicUsize>,
    sent_at: Instant,
}

/// The recorders during a turn.
pub(crate) struct TurnRecorder<'r> {
    flight: MutexGuard<'r, Option<Flight>>,
    full: &'r mut Option<FullRecorder>,
}

/// The recordings that are still being written after a node has ended.
#[derive(Debug)]
#[must_use = "the process may end before the files are written"]
pub struct PendingRecordings(Receiver<()>);

impl PendingRecordings {
    /// Returns `true` if there is nothing to wait for.
    pub fn is_written(&self) -> bool {
        self.0.try_recv() == Err(TryRecvError::Disconnected)
    }

    /// Waits until the recordings are written, for five seconds at most.
    pub fn wait(self) {
        // Nothing is ever sent.
        let _ = self.0.recv_timeout(SHUTDOWN_TIMEOUT);
    }
}

impl Recorders {
    /// Creates the recorders that a configuration asks for, and the file of a full recording.
    /// Flight recordings are saved in `directory`. May block.
    ///
    /// # Errors
    /// The file of the full recording cannot be created.
    pub fn open(
        config: &Config,
        settings: &Settings,
        seed: &Seed,
        directory: Option<&Directory>,
    ) -> Result<Recorders, StartError> {
        let mut recorders = Recorders::none(config.node_id.clone());
        let now = recorders.flight.clock.now();
        *lock(&recorders.flight.recorder) =
            FlightRecorder::new(settings, seed, now).map(Flight::new);
        recorders.directory = directory.map(|directory| directory.shared().clone());
        if let Some(dir) = &config.record {
            let (recorder, start) = FullRecorder::new(settings, seed);
            let (file, path) =
                create(Path::new(dir), &config.node_id, &start).map_err(|source| {
                    let why = format!(
                        "{dir}: {}; name a directory that this user can write to",
                        io_error_text(&source)
                    );
                    StartError::io("begin the full recording", io::Error::new(source.kind(), why))
                })?;
            info!(
                target: log::RECORDERS, node = %config.node_id, path = %path.display(),
                "a full recording is written: it has keys and values"
            );
            recorders
                .record_to(recorder, file)
                .map_err(|source| StartError::io("start a thread", source))?;
        }
        Ok(recorders)
    }

    pub(crate) fn none(node: NodeId) -> Recorders {
        Recorders {
            node,
            flight: FlightHandle { recorder: Arc::default(), clock: Clock::new() },
            deadline: None,
            turn_began: Instant::ZERO,
            worked: Duration::ZERO,
            directory: None,
            saved_at: None,
            full: None,
            writer: None,
            threads: WriterThreads::new(),
        }
    }

    pub(crate) fn flight(&self) -> Option<FlightHandle> {
        lock(&self.flight.recorder).is_some().then(|| self.flight.clone())
    }

    pub(crate) fn clock(&self) -> &Clock {
        &self.flight.clock
    }

    pub(crate) fn directory(&self) -> Option<Arc<DataDirectory>> {
        self.directory.clone()
    }

    /// Returns when the next turn is due at the latest.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.deadline
    }

    fn spawn(&self, job: impl FnOnce() + Send + 'static) -> io::Result<()> {
        let running = self.threads.0.clone();
        let name = format!("dkv-{}-record", self.node);
        spawn_thread(&name, move || {
            job();
            drop(running);
        })
        .map(drop)
    }

    fn record_to(
        &mut self,
        recorder: FullRecorder,
        mut file: impl io::Write + Send + 'static,
    ) -> io::Result<()> {
        let ((chunks, received), queued_bytes) =
            (channel::<Vec<u8>>(), Arc::<AtomicUsize>::default());
        let (node, queued) = (self.node.clone(), queued_bytes.clone());
        self.spawn(move || {
            let mut packed = Vec::new();
            let written = received.iter().try_for_each(|chunk| {
                packed.clear();
                pack(&chunk, &mut packed);
                file.write_all(&packed)?;
                queued.fetch_sub(chunk.len(), Ordering::Relaxed);
                Ok(())
            });
            if let Err(error) = written {
                warn!(
                    target: log::RECORDERS, %node,
                    "the full recording ends here, and the node goes on: {}",
                    io_error_text(&error)
                );
            }
        })?;
        (self.full, self.writer) =
            (Some(recorder), Some(Writer { chunks, queued_bytes, sent_at: Instant::ZERO }));
        Ok(())
    }

    /// Begins a turn. `first_request_at` is the arrival time of its oldest request.
    pub(crate) fn begin(
        &mut self,
        now: Instant,
        first_request_at: Option<Instant>,
    ) -> TurnRecorder<'_> {
        let mut flight = lock(&self.flight.recorder);
        if let Some(flight) = flight.as_mut().map(Flight::recorder) {
            flight.worked(self.worked);
            flight.begin(now);
            first_request_at
                .into_iter()
                .for_each(|first_request_at| flight.queued(now.since(first_request_at)));
        }
        self.full.begin(now);
        self.turn_began = now;
        TurnRecorder { flight, full: &mut self.full }
    }

    /// Ends a turn after its effects, and passes recorded data to the writer threads. A node that
    /// is not open writes nothing to its directory.
    pub(crate) fn after_turn(&mut self, engine: &Engine, is_open: bool) {
        self.full.end(engine);
        let alarm = lock(&self.flight.recorder).as_mut().map(Flight::recorder).and_then(|flight| {
            flight.end(engine);
            (self.deadline, self.worked) =
                (Some(flight.deadline()), self.flight.clock.now().since(self.turn_began));
            flight.take_alarm()
        });
        if let Some(alarm) = alarm.filter(|_| is_open) {
            self.save(alarm);
        }
        let (Some(full), Some(writer)) = (&mut self.full, &mut self.writer) else { return };
        if full.size() >= CHUNK_BYTES || self.turn_began.since(writer.sent_at) >= CHUNK_INTERVAL {
            writer.sent_at = self.turn_began;
            if !writer.send(&self.node, full.take()) {
                (self.full, self.writer) = (None, None);
            }
        }
    }

    /// Writes the flight recording to the data directory, unless one was written lately.
    #[cold]
    fn save(&mut self, alarm: Alarm) {
        let is_early =
            self.saved_at.is_some_and(|at| self.turn_began.since(at) < MIN_SAVE_INTERVAL);
        let Some(directory) = self.directory.clone().filter(|_| !is_early) else { return };
        let Some(recording) = self.flight.recording(&alarm.to_string()) else { return };
        self.saved_at = Some(self.turn_began);
        let node = self.node.clone();
        let spawned = self.spawn(move || match save_flight_file(&directory.files, &recording) {
            Ok(Some(path)) => warn!(
                target: log::RECORDERS, %node, path = %path.display(),
                "{alarm}: `diskeyval timeline` shows the flight recording"
            ),
            Ok(None) => {}
            Err(error) => warn!(
                target: log::RECORDERS, %node,
                "{alarm}, and the flight recording cannot be written: {}",
                io_error_text(&error)
            ),
        });
        if let Err(error) = spawned {
            warn!(
                target: log::RECORDERS, node = %self.node,
                "{alarm}, and the flight recording cannot be written: {}",
                io_error_text(&error)
            );
        }
    }

    /// Writes the flight recording to the data directory, so that a restart does not lose what led
    /// to it.
    fn save_at_stop(&self) {
        let Some(directory) = self.directory.clone() else { return };
        let Some(recording) = self.flight.recording("the node has stopped") else { return };
        let node = self.node.clone();
        let failed = move |error: io::Error| {
            info!(
                target: log::RECORDERS, %node,
                "the flight recording of this run is not written: {}",
                io_error_text(&error)
            );
        };
        let report = failed.clone();
        self.spawn(move || save_stop_file(&directory.files, &recording).unwrap_or_else(report))
            .unwrap_or_else(failed);
    }

    /// Ends the recordings.
    pub(crate) fn finish(&mut self, end: &StopReason, is_open: bool) -> PendingRecordings {
        let alarm = lock(&self.flight.recorder).as_mut().map(Flight::recorder).and_then(|flight| {
            flight.ended(match end {
                StopReason::Stopped => None,
                StopReason::Halted(fault) => Some(fault.to_string()),
                StopReason::Crashed => Some("its driver has crashed".into()),
            });
            flight.take_alarm()
        });
        alarm.filter(|_| is_open).into_iter().for_each(|alarm| self.save(alarm));
        if is_open && matches!(end, StopReason::Stopped) {
            self.save_at_stop();
        }
        if let (Some(full), Some(writer)) = (self.full.take(), self.writer.take()) {
            writer.send(&self.node, full.finish());
        }
        self.threads.take()
    }
}

impl Writer {
    /// Queues a chunk. Returns `false` if the recording has ended.
    fn send(&self, node: &NodeId, chunk: Vec<u8>) -> bool {
        if self.queued_bytes.fetch_add(chunk.len(), Ordering::Relaxed) > MAX_QUEUED_BYTES {
            warn!(
                target: log::RECORDERS, %node,
                "the full recording ends here, and the node goes on: its disk is too slow"
            );
            return false;
        }
        self.chunks.send(chunk).is_ok()
    }
}

impl TurnRecorder<'_> {
    #[inline]
    pub(crate) fn input(&mut self, input: &Input) {
        self.flight.iter_mut().for_each(|flight| flight.input(input));
        self.full.input(input);
    }

    #[inline]
    pub(crate) fn effect(&mut self, effect: &Effect) {
        self.flight.iter_mut().for_each(|flight| flight.effect(effect));
        self.full.effect(effect);
    }

    /// Notes the role of the node now, before the program learns of a change and asks for the
    /// recording.
    pub(crate) fn note_state(&mut self, engine: &Engine) {
        self.flight.iter_mut().for_each(|flight| flight.recorder().end(engine));
    }
}

/// Returns a time for the name of a file: `20260131T235959Z`.
fn timestamp(since_1970: Duration) -> String {
    utc(since_1970).replace(['-', ':'], "")
}

/// Creates the file of a full recording, with a unique name.
fn create(dir: &Path, node: &NodeId, start: &[u8]) -> io::Result<(File, PathBuf)> {
    dir.parent().map(fs::create_dir_all).transpose()?;
    permissions::create_dir(dir).or_else(|error| if dir.is_dir() { Ok(()) } else { Err(error) })?;
    loop {
        let now = since_1970();
        let path = dir.join(format!("{node}-{}-{:06}.full", timestamp(now), now.subsec_micros()));
        match permissions::file().create_new(true).open(&path) {
            Ok(mut file) => return file.write_all(start).map(|()| (file, path)),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error),
        }
    }
}

/// Writes a flight recording to a directory and deletes the oldest there. Returns `None` if one is
/// from the last hour: a node that halts again and again keeps the first.
fn save_flight_file(
    directory: &OpenDirectory,
    recording: &FlightRecording,
) -> io::Result<Option<PathBuf>> {
    let (run, now) = (recording.run(), Duration::from_micros(recording.taken().1));
    let name_at = |time| format!("{}-{}.{FLIGHT_EXTENSION}", run.node, timestamp(time));
    let name = name_at(now);
    let is_own = |other: &String| {
        other.len() == name.len()
            && other.starts_with(&format!("{}-", run.node))
            && other.ends_with(&format!("Z.{FLIGHT_EXTENSION}"))
    };
    let mut existing = directory.names()?;
    existing.retain(is_own);
    let hour_ago = name_at(now.saturating_sub(MIN_SAVE_INTERVAL));
    if existing.iter().any(|other| hour_ago < *other && *other <= name) {
        return Ok(None);
    }
    let mut file = directory.file(&name, Access::CreateNew)?;
    // A partial file is useless, and takes disk space from the log.
    file.write_all(&recording.to_bytes())
        .and_then(|()| file.sync_all())
        .inspect_err(|_| _ = directory.remove(&name))?;
    existing.small_sort();
    existing
        .iter()
        .rev()
        .skip(MAX_FLIGHT_FILES - 1)
        .try_for_each(|oldest| directory.remove(oldest))?;
    Ok(Some(directory.path().join(name)))
}

/// Writes the recording of a stop to a directory, and keeps that of the stop before. A stop does
/// not wait for an fsync.
fn save_stop_file(directory: &OpenDirectory, recording: &FlightRecording) -> io::Result<()> {
    let name = |end: &str| format!("{}-{end}", recording.run().node);
    let (unfinished, last) = (name("stop.unfinished"), name("stop.flight"));
    let written = directory.file(&unfinished, Access::Replace)?.write_all(&recording.to_bytes());
    written.inspect_err(|_| _ = directory.remove(&unfinished))?;
    match directory.rename(&last, &name("stop-before.flight")) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => directory.rename(&unfinished, &last),
    }
}

#[cfg(test)]
mod tests;
