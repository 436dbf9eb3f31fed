//! Runs an engine on a full recording.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::digest::{Digest, PARTS};
use super::file::{Format, Unpacker};
use super::inputs::{Record, Start};
use super::{BadRecording, FullRecorder, Recorder};
use crate::config::Settings;
use crate::engine::Engine;
use crate::io::Input;
use crate::prng::Seed;
use crate::types::{Instant, ProgramVersion};

/// The result of one replayed turn.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Step {
    /// The turn had the recorded effects.
    Matches,
    /// The turn had other effects than the recorded ones: other messages, for example.
    Differs(Vec<&'static str>),
    /// There is no further turn. Without `is_complete`, the recording ends before its node did, as
    /// when that is killed.
    Over {
        /// Whether the end of the node is recorded.
        is_complete: bool,
    },
}

/// A recorded process run, turn by turn.
pub struct Replay<'f> {
    records: Records<'f>,
    program: String,
    settings: Settings,
    engine: Engine,
    inputs: Vec<Input>,
    turns: u64,
    first: Instant,
    now: Instant,
    is_complete: bool,
}

/// The records of a file.
struct Records<'f> {
    chunks: Box<dyn Iterator<Item = Vec<u8>> + 'f>,
    unpacker: Unpacker,
    plain: Vec<u8>,
    used: usize,
}

impl Records<'_> {
    /// Returns the next record; `None` at the end, which may lie within one.
    fn next(&mut self) -> Result<Option<Record<'static>>, BadRecording> {
        loop {
            match postcard::take_from_bytes(&self.plain[self.used..]) {
                Ok((record, rest)) => {
                    self.used = self.plain.len() - rest.len();
                    return Ok(Some(record));
                }
                Err(postcard::DeserializerError::Decode(postcard::DecodeError::Pop(_))) => {}
                Err(_) => return Err(BadRecording::content()),
            }
            if let Some(block) = self.unpacker.next()? {
                self.plain.drain(..core::mem::take(&mut self.used));
                self.plain.extend(block);
            } else if let Some(chunk) = self.chunks.next() {
                self.unpacker.push(&chunk);
            } else {
                return Ok(None);
            }
        }
    }
}

impl<'f> Replay<'f> {
    /// Opens the engine of a recording. `chunks` are the bytes of its file, split anywhere.
    ///
    /// # Errors
    /// The file is not a full recording of this version, or it is damaged.
    pub fn open(chunks: impl Iterator<Item = Vec<u8>> + 'f) -> Result<Replay<'f>, BadRecording> {
        let mut records = Records {
            chunks: Box::new(chunks),
            unpacker: Unpacker::new(Format::Full),
            plain: Vec::new(),
            used: 0,
        };
        let Start { program, seed, settings } = match records.next()? {
            Some(Record::Start(start)) => {
                serde_json::from_str(&start).map_err(|_| BadRecording::content())?
            }
            Some(_) => return Err(BadRecording::content()),
            None => return Err(records.unpacker.too_short()),
        };
        // The recorded messages name the version that has written them.
        let version = ProgramVersion::parse(&program).unwrap_or_default();
        Ok(Replay {
            records,
            program,
            engine: Engine::open(Settings { version, ..settings.clone() }, Seed(seed)),
            settings,
            inputs: Vec::new(),
            turns: 0,
            first: Instant::ZERO,
            now: Instant::ZERO,
            is_complete: false,
        })
    }

    /// Runs the next turn.
    ///
    /// # Errors
    /// The file is damaged here.
    ///
    /// # Panics
    /// If the engine panics. The recorded node has then panicked as well, unless the file was made
    /// by hand.
    pub fn step(&mut self) -> Result<Step, BadRecording> {
        self.step_with(&mut None::<FullRecorder>)
    }

    /// Runs the next turn, and shows it to a recorder.
    pub(super) fn step_with(&mut self, recorder: &mut impl Recorder) -> Result<Step, BadRecording> {
        let passed = match self.records.next()? {
            Some(Record::Turn(passed)) => passed,
            end @ (Some(Record::End) | None) => {
                self.is_complete |= end.is_some();
                return Ok(Step::Over { is_complete: self.is_complete });
            }
            Some(_) => return Err(BadRecording::content()),
        };
        self.inputs.clear();
        let recorded = loop {
            match self.records.next()? {
                Some(Record::Effects(digest)) => break Some(digest),
                // The engine has panicked in this turn.
                Some(Record::End) => break None,
                Some(record) => {
                    self.inputs.push(record.into_input().ok_or_else(BadRecording::content)?)
                }
                None => return Ok(Step::Over { is_complete: false }),
            }
        };
        self.now = self.now + Duration::from_nanos(passed);
        self.turns += 1;
        if self.turns == 1 {
            self.first = self.now;
        }
        let digest = self.run_turn(recorder);
        let differs =
            |part: &usize| recorded.is_none_or(|recorded| recorded.0[*part] != digest.0[*part]);
        let parts: Vec<&str> = (0..PARTS.len()).filter(differs).map(|part| PARTS[part]).collect();
        Ok(if parts.is_empty() { Step::Matches } else { Step::Differs(parts) })
    }

    fn run_turn(&mut self, recorder: &mut impl Recorder) -> Digest {
        recorder.begin(self.now);
        let mut turn = self.engine.turn(self.now);
        for input in self.inputs.drain(..) {
            recorder.input(&input);
            turn.input(input);
        }
        let mut digest = Digest::default();
        for effect in turn.end() {
            digest.add(&effect);
            recorder.effect(&effect);
        }
        recorder.end(&self.engine);
        digest
    }

    /// Returns the number of turns that have begun.
    pub fn turns(&self) -> u64 {
        self.turns
    }

    /// Returns the recorded time from the first turn to the latest.
    pub fn recorded_time(&self) -> Duration {
        self.now.since(self.first)
    }

    /// Returns the version of the program that has written the recording.
    pub fn program(&self) -> &str {
        &self.program
    }

    /// Returns the settings of the node.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the engine, after the latest turn.
    pub fn engine(&self) -> &Engine {
        &self.engine
    }
}
