//! The recorders of a running node, and the threads that write their files. The node never waits for these.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use diskeyval_proto::record::{Alarm, FlightRecorder, FlightRecording, FullRecorder, Recorder, pack, utc};
use diskeyval_proto::{Config, Effect, Engine, Input, Instant, NodeId, Seed, Settings};
use tracing::{info, warn};

use crate::api::handle::lock;
use crate::disk::permissions;
use crate::driver::clock::since_1970;
use crate::{Clock, End, StartError, in_words, log};

/// The least time between two flight recordings that a node writes by itself, and how many of them it keeps.
const ONE_EVERY: Duration = Duration::from_secs(3600);
const KEPT: usize = 5;
const FLIGHT: &str = "flight";

/// A full recording goes to its thread in pieces of this size, or after this time.
const PIECE: usize = 128 << 10;
const PIECE_EVERY: Duration = Duration::from_millis(100);

/// A full recording ends if so many bytes wait for its disk.
const MOST_WAITING: usize = 256 << 20;

/// How long the end of a node waits for its files.
const PATIENCE: Duration = Duration::from_secs(5);

/// The flight recorder of a node, as its handles see it.
#[derive(Clone, Debug)]
pub struct Flight {
    recorder: Arc<Mutex<Option<FlightRecorder>>>,
    clock: Clock,
}

impl Flight {
    pub(crate) fn clock(&self) -> Clock {
        self.clock.clone()
    }

    /// Returns what the recorder has; `None` if there is none. This waits for the end of a turn.
    pub(crate) fn recording(&self, why: &str) -> Option<FlightRecording> {
        lock(&self.recorder).as_ref().map(|recorder| recorder.recording(why, self.clock.now(), since_1970()))
    }
}

/// The recorders of a node.
#[derive(Debug)]
pub struct Recorders {
    node: NodeId,
    flight: Flight,
    /// When the flight recorder wants a turn.
    deadline: Option<Instant>,
    /// When the last turn began, and how long it took.
    began: Instant,
    worked: Duration,
    /// The data directory, and when a flight recording was last meant for it.
    directory: Option<PathBuf>,
    saved_at: Option<Instant>,
    alarm: Option<Alarm>,
    full: Option<FullRecorder>,
    writer: Option<Writer>,
    threads: Threads,
}

/// A channel of which each thread has a sender, until it ends. The mutex only keeps a driver `Sync`.
#[derive(Debug)]
struct Threads(Sender<()>, Mutex<Receiver<()>>);

impl Threads {
    fn new() -> Threads {
        let (runs, ended) = channel();
        Threads(runs, Mutex::new(ended))
    }

    /// Returns what waits for the present threads.
    fn take(&mut self) -> Unwritten {
        let Threads(_, ended) = std::mem::replace(self, Threads::new());
        Unwritten(ended.into_inner().unwrap_or_else(PoisonError::into_inner))
    }
}

/// The way to the thread that writes a full recording.
#[derive(Debug)]
struct Writer {
    pieces: Sender<Vec<u8>>,
    waiting: Arc<AtomicUsize>,
    sent_at: Instant,
}

/// The recorders during a turn.
pub(crate) struct Recording<'r> {
    flight: MutexGuard<'r, Option<FlightRecorder>>,
    full: &'r mut Option<FullRecorder>,
    deadline: &'r mut Option<Instant>,
    alarm: &'r mut Option<Alarm>,
}

/// The files that a node that has ended is still writing.
#[derive(Debug)]
#[must_use = "the process may end before the files are written"]
pub struct Unwritten(Receiver<()>);

impl Unwritten {
    /// Returns `true` if there is nothing to wait for.
    pub fn is_written(&self) -> bool {
        self.0.try_recv() == Err(TryRecvError::Disconnected)
    }

    /// Waits for them, for five seconds at most.
    pub fn wait(self) {
        // Nothing is ever sent.
        let _ = self.0.recv_timeout(PATIENCE);
    }
}

impl Recorders {
    /// Creates the recorders that a configuration asks for, and the file of a full recording. May block.
    ///
    /// # Errors
    /// That file cannot be created.
    pub fn open(config: &Config, settings: &Settings, seed: &Seed) -> Result<Recorders, StartError> {
        let mut recorders = Recorders::none(config.node_id.clone());
        let now = recorders.flight.clock.now();
        *lock(&recorders.flight.recorder) = FlightRecorder::new(settings, seed, now);
        recorders.directory =
            config.persistence.as_ref().and_then(|kept| std::path::absolute(&kept.dir).ok());
        if let Some(dir) = &config.record {
            let (recorder, start) = FullRecorder::new(settings, seed);
            let (file, path) = create(Path::new(dir), &config.node_id, &start).map_err(|source| {
                let why =
                    format!("{dir}: {}; name a directory that this user can write to", in_words(&source));
                StartError::io("begin the full recording", io::Error::new(source.kind(), why))
            })?;
            info!(target: log::RECORDERS, node = %config.node_id, path = %path.display(), "a full recording is written: it has keys and values");
            recorders.record_to(recorder, file).map_err(|source| StartError::io("start a thread", source))?;
        }
        Ok(recorders)
    }

    pub(crate) fn none(node: NodeId) -> Recorders {
        Recorders {
            node,
            flight: Flight { recorder: Arc::default(), clock: Clock::new() },
            deadline: None,
            began: Instant::ZERO,
            worked: Duration::ZERO,
            directory: None,
            saved_at: None,
            alarm: None,
            full: None,
            writer: None,
            threads: Threads::new(),
        }
    }

    pub(crate) fn flight(&self) -> Option<Flight> {
        lock(&self.flight.recorder).is_some().then(|| self.flight.clone())
    }

    pub(crate) fn clock(&self) -> Clock {
        self.flight.clock()
    }

    /// Returns when the next turn is due at the latest.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.deadline
    }

    fn spawn(&self, job: impl FnOnce() + Send + 'static) -> io::Result<()> {
        let runs = self.threads.0.clone();
        let thread = thread::Builder::new().name(format!("dkv-{}-record", self.node));
        thread.spawn(move || (job(), drop(runs))).map(drop)
    }

    fn record_to(
        &mut self,
        recorder: FullRecorder,
        mut file: impl io::Write + Send + 'static,
    ) -> io::Result<()> {
        let ((pieces, arriving), waiting) = (channel::<Vec<u8>>(), Arc::<AtomicUsize>::default());
        let (node, left) = (self.node.clone(), waiting.clone());
        self.spawn(move || {
            let mut packed = Vec::new();
            let written = arriving.iter().try_for_each(|piece| {
                packed.clear();
                pack(&piece, &mut packed);
                file.write_all(&packed)?;
                left.fetch_sub(piece.len(), Ordering::Relaxed);
                Ok(())
            });
            if let Err(error) = written {
                warn!(target: log::RECORDERS, %node, "the full recording ends here, and the node goes on: {}", in_words(&error));
            }
        })?;
        (self.full, self.writer) = (Some(recorder), Some(Writer { pieces, waiting, sent_at: Instant::ZERO }));
        Ok(())
    }

    /// Begins a turn. Its first request has waited since `asked`.
    pub(crate) fn begin(&mut self, now: Instant, asked: Option<Instant>) -> Recording<'_> {
        let mut flight = lock(&self.flight.recorder);
        if let Some(flight) = &mut *flight {
            flight.worked(self.worked);
            flight.begin(now);
            asked.into_iter().for_each(|asked| flight.queued(now.since(asked)));
        }
        self.full.begin(now);
        self.began = now;
        Recording { flight, full: &mut self.full, deadline: &mut self.deadline, alarm: &mut self.alarm }
    }

    /// Passes on what there is to write, after the effects of a turn. A node that is not open writes nothing to its directory.
    pub(crate) fn after_turn(&mut self, is_open: bool) {
        if self.deadline.is_some() {
            self.worked = self.flight.clock.now().since(self.began);
        }
        if let Some(alarm) = self.alarm.take().filter(|_| is_open) {
            self.save(alarm);
        }
        let (Some(full), Some(writer)) = (&mut self.full, &mut self.writer) else { return };
        if full.size() >= PIECE || self.began.since(writer.sent_at) >= PIECE_EVERY {
            writer.sent_at = self.began;
            if !writer.send(&self.node, full.take()) {
                (self.full, self.writer) = (None, None);
            }
        }
    }

    /// Writes the flight recording to the data directory, unless one was written lately.
    #[cold]
    fn save(&mut self, alarm: Alarm) {
        let is_early = self.saved_at.is_some_and(|at| self.began.since(at) < ONE_EVERY);
        let Some(directory) = self.directory.clone().filter(|_| !is_early) else { return };
        let Some(recording) = self.flight.recording(&alarm.to_string()) else { return };
        self.saved_at = Some(self.began);
        let node = self.node.clone();
        let spawned = self.spawn(move || match keep(&directory, &recording) {
            Ok(Some(path)) => warn!(target: log::RECORDERS, %node, path = %path.display(), "{alarm}: `diskeyval timeline` shows the flight recording"),
            Ok(None) => {}
            Err(error) => warn!(target: log::RECORDERS, %node, "{alarm}, and the flight recording cannot be written: {}", in_words(&error)),
        });
        if let Err(error) = spawned {
            warn!(target: log::RECORDERS, node = %self.node, "{alarm}, and the flight recording cannot be written: {}", in_words(&error));
        }
    }

    /// Ends the recordings.
    pub(crate) fn finish(&mut self, end: &End, is_open: bool) -> Unwritten {
        let alarm = lock(&self.flight.recorder).as_mut().and_then(|flight| {
            flight.ended(match end {
                End::Stopped => None,
                End::Halted(fault) => Some(fault.to_string()),
                End::Crashed => Some("its driver has crashed".into()),
            });
            flight.take_alarm()
        });
        alarm.filter(|_| is_open).into_iter().for_each(|alarm| self.save(alarm));
        if let (Some(full), Some(writer)) = (self.full.take(), self.writer.take()) {
            writer.send(&self.node, full.finish());
        }
        self.threads.take()
    }
}

impl Writer {
    /// Returns whether the recording goes on.
    fn send(&self, node: &NodeId, piece: Vec<u8>) -> bool {
        if self.waiting.fetch_add(piece.len(), Ordering::Relaxed) > MOST_WAITING {
            warn!(target: log::RECORDERS, %node, "the full recording ends here, and the node goes on: its disk is too slow");
            return false;
        }
        self.pieces.send(piece).is_ok()
    }
}

impl Recording<'_> {
    #[inline]
    pub(crate) fn input(&mut self, input: &Input) {
        self.flight.input(input);
        self.full.input(input);
    }

    #[inline]
    pub(crate) fn effect(&mut self, effect: &Effect) {
        self.flight.effect(effect);
        self.full.effect(effect);
    }

    /// Ends the turn. A client has no such engine, and no recorders.
    pub(crate) fn end(mut self, engine: Option<&Engine>) {
        let Some(engine) = engine else { return };
        self.full.end(engine);
        if let Some(flight) = &mut *self.flight {
            flight.end(engine);
            (*self.deadline, *self.alarm) = (Some(flight.deadline()), flight.take_alarm());
        }
    }
}

/// Returns a time for the name of a file: `20260131T235959Z`.
fn stamp(since_1970: Duration) -> String {
    utc(since_1970).replace(['-', ':'], "")
}

/// Creates the file of a full recording, with a name that no other has.
fn create(dir: &Path, node: &NodeId, start: &[u8]) -> io::Result<(File, PathBuf)> {
    dir.parent().map(fs::create_dir_all).transpose()?;
    permissions::create_dir(dir).or_else(|error| if dir.is_dir() { Ok(()) } else { Err(error) })?;
    loop {
        let now = since_1970();
        let path = dir.join(format!("{node}-{}-{:06}.full", stamp(now), now.subsec_micros()));
        match permissions::file().create_new(true).open(&path) {
            Ok(mut file) => return file.write_all(start).map(|()| (file, path)),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error),
        }
    }
}

/// Writes a flight recording to a directory and deletes the oldest there. Returns `None` if one is from the last hour: a node that
/// halts again and again keeps the first.
fn keep(directory: &Path, recording: &FlightRecording) -> io::Result<Option<PathBuf>> {
    let (run, now) = (recording.run(), Duration::from_micros(recording.taken().1));
    let name_at = |time| format!("{}-{}.{FLIGHT}", run.node, stamp(time));
    let name = name_at(now);
    let is_own = |other: &String| {
        other.len() == name.len()
            && other.starts_with(&format!("{}-", run.node))
            && other.ends_with(&format!("Z.{FLIGHT}"))
    };
    let names = fs::read_dir(directory)?.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let mut former: Vec<String> = names.filter(is_own).collect();
    let hour_ago = name_at(now.saturating_sub(ONE_EVERY));
    if former.iter().any(|other| hour_ago < *other && *other <= name) {
        return Ok(None);
    }
    let path = directory.join(&name);
    let mut file = permissions::file().create_new(true).open(&path)?;
    // A part of it is of no use, and takes room from the log.
    file.write_all(&recording.to_bytes())
        .and_then(|()| file.sync_all())
        .inspect_err(|_| _ = fs::remove_file(&path))?;
    former.sort();
    former.iter().rev().skip(KEPT - 1).try_for_each(|oldest| fs::remove_file(directory.join(oldest)))?;
    Ok(Some(path))
}

#[cfg(test)]
mod tests;
