//! The full recorder: every input of every turn, and a hash of its effects.

use alloc::string::ToString;
use alloc::vec::Vec;

use super::digest::Digest;
use super::file::Format;
use super::inputs::{Record, Start};
use super::{Recorder, pack, put};
use crate::config::Settings;
use crate::engine::Engine;
use crate::io::{Effect, Input};
use crate::prng::Seed;
use crate::types::Instant;

/// Encodes the turns of an engine. Its driver [takes](FullRecorder::take) the bytes from time to
/// time.
#[derive(Clone, Debug)]
pub struct FullRecorder {
    plain: Vec<u8>,
    last: Instant,
    digest: Digest,
}

impl FullRecorder {
    /// Creates the recorder for an engine with these settings and this seed. Also returns the first
    /// bytes of its file.
    pub fn new(settings: &Settings, seed: &Seed) -> (FullRecorder, Vec<u8>) {
        let start = Start {
            program: settings.version.to_string(),
            seed: seed.0,
            settings: settings.clone(),
        };
        let (mut plain, mut file) = (Vec::new(), Format::Full.start());
        put(
            &mut plain,
            &Record::Start(serde_json::to_string(&start).expect("settings have a JSON form")),
        );
        pack(&plain, &mut file);
        (FullRecorder { plain: Vec::new(), last: Instant::ZERO, digest: Digest::default() }, file)
    }

    /// Returns how many bytes [`take`](FullRecorder::take) would return.
    pub fn size(&self) -> usize {
        self.plain.len()
    }

    /// Takes the bytes since the last call. [`pack`] makes them the next part of the file.
    pub fn take(&mut self) -> Vec<u8> {
        let next = Vec::with_capacity(self.plain.len().min(1 << 20) * 5 / 4);
        core::mem::replace(&mut self.plain, next)
    }

    /// Notes that the node has ended, and takes the last bytes.
    pub fn finish(mut self) -> Vec<u8> {
        put(&mut self.plain, &Record::End);
        self.plain
    }
}

impl Recorder for FullRecorder {
    fn begin(&mut self, now: Instant) {
        // The time of an engine never goes back.
        let now = now.max(self.last);
        put(&mut self.plain, &Record::Turn(now.as_nanos() - self.last.as_nanos()));
        self.last = now;
    }

    fn input(&mut self, input: &Input) {
        put(&mut self.plain, &Record::of(input));
    }

    fn effect(&mut self, effect: &Effect) {
        self.digest.add(effect);
    }

    fn end(&mut self, _: &Engine) {
        put(&mut self.plain, &Record::Effects(core::mem::take(&mut self.digest)));
    }
}
