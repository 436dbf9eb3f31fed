//! Recordings of a node. Recorders watch the inputs and effects of an engine, which knows nothing
//! of them.
//!
//! ```text
//! turns ─┬─▶ FlightRecorder ──▶ what happened lately, no keys or values ──▶ diskeyval timeline
//!        └─▶ FullRecorder ────▶ every input since the start ──▶ Replay ───▶ diskeyval replay
//! ```
//!
//! Nothing here uses a file, a thread or a clock: `host` does that for the adapters.
//! `docs/internals/formats.md` in the repository describes both formats.

mod digest;
mod file;
mod flight;
mod frames;
mod full;
mod inputs;
mod notes;
mod recording;
mod replay;
mod ring;
mod status;
#[cfg(test)]
mod tests;
mod timing;

pub use file::{BadRecording, FLIGHT_VERSION, FULL_VERSION, pack};
pub use flight::{Alarm, FlightRecorder};
pub use full::FullRecorder;
pub use notes::{DiskNote, DiskWork, Message, Note, RequestKind, Requests, Verdict};
pub use recording::{FlightRecording, Run, utc};
pub use replay::{Replay, Step};
pub use status::StatusNote;

use crate::engine::Engine;
use crate::io::{Effect, Input};
use crate::types::Instant;

/// Watches the turns of an engine. A driver calls the methods in this order.
pub trait Recorder {
    /// A turn begins.
    fn begin(&mut self, now: Instant);

    /// The engine is about to get an input.
    fn input(&mut self, input: &Input);

    /// The engine has returned an effect.
    fn effect(&mut self, effect: &Effect);

    /// The turn has ended.
    fn end(&mut self, engine: &Engine);

    /// A whole turn has happened.
    fn turn(&mut self, now: Instant, inputs: &[Input], effects: &[Effect], engine: &Engine) {
        self.begin(now);
        inputs.iter().for_each(|input| self.input(input));
        effects.iter().for_each(|effect| self.effect(effect));
        self.end(engine);
    }
}

impl<R: Recorder> Recorder for Option<R> {
    fn begin(&mut self, now: Instant) {
        self.iter_mut().for_each(|recorder| recorder.begin(now));
    }

    fn input(&mut self, input: &Input) {
        self.iter_mut().for_each(|recorder| recorder.input(input));
    }

    fn effect(&mut self, effect: &Effect) {
        self.iter_mut().for_each(|recorder| recorder.effect(effect));
    }

    fn end(&mut self, engine: &Engine) {
        self.iter_mut().for_each(|recorder| recorder.end(engine));
    }
}

/// A time or a duration in microseconds, as recordings store it.
type Micros = u64;

/// Appends a value in postcard format.
fn put(out: &mut alloc::vec::Vec<u8>, value: &impl serde::Serialize) {
    /// Copies slices at once, which postcard's flavour for `Extend` does not.
    struct Append<'o>(&'o mut alloc::vec::Vec<u8>);

    impl postcard::ser_flavors::Flavor for Append<'_> {
        type Output = ();
        type PushError = !;
        type FinalizeError = !;

        #[inline]
        fn try_push(&mut self, byte: u8) -> Result<(), !> {
            self.0.push(byte);
            Ok(())
        }

        #[inline]
        fn try_extend(&mut self, bytes: &[u8]) -> Result<(), !> {
            match bytes {
                [byte] => self.0.push(*byte),
                _ => self.0.extend_from_slice(bytes),
            }
            Ok(())
        }

        fn finalize(self) -> Result<(), !> {
            Ok(())
        }
    }

    postcard::serialize_with_flavor(value, Append(out)).expect("memory is the only limit");
}

fn micros(span: core::time::Duration) -> Micros {
    span.as_secs().saturating_mul(1_000_000).saturating_add(span.subsec_micros().into())
}
