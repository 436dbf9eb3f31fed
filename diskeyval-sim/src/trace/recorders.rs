//! The recorders of all process runs.

use core::time::Duration;

use diskeyval_core::record::{FlightRecorder, FlightRecording, FullRecorder, Recorder, pack};
use diskeyval_core::{Effect, Engine, Input, Instant, Seed, Settings};

use super::time::Time;

#[derive(Default)]
pub(crate) struct Recorders(Vec<OfRun>);

struct OfRun {
    node: usize,
    flight: FlightRecorder,
    full: FullRecorder,
    file: Vec<u8>,
    /// Its last turn, by the time of the run and by its own.
    last: (Time, Instant),
}

impl Recorders {
    pub(crate) fn start(
        &mut self,
        node: usize,
        settings: &Settings,
        seed: &Seed,
        last: (Time, Instant),
    ) {
        let flight =
            FlightRecorder::new(settings, seed, last.1).expect("simulated nodes have the default");
        let (full, file) = FullRecorder::new(settings, seed);
        self.0.push(OfRun { node, flight, full, file, last });
    }

    pub(crate) fn turn(
        &mut self,
        node: usize,
        at: (Time, Instant),
        inputs: &[Input],
        effects: &[Effect],
        engine: &Engine,
    ) {
        let Some(run) = self.0.iter_mut().rfind(|run| run.node == node) else { return };
        run.flight.turn(at.1, inputs, effects, engine);
        run.full.turn(at.1, inputs, effects, engine);
        run.last = at;
    }

    /// Returns when the flight recorder of a node wants a turn.
    pub(crate) fn deadline(&self, node: usize) -> Option<Instant> {
        self.0.iter().rfind(|run| run.node == node).map(|run| run.flight.deadline())
    }

    /// Returns the flight recording of each process run, and the file of its full recording.
    pub(crate) fn finish(self) -> impl Iterator<Item = (FlightRecording, Vec<u8>)> {
        self.0.into_iter().map(|OfRun { flight, full, mut file, last: (at, now), .. }| {
            pack(&full.finish(), &mut file);
            (flight.recording("the run is over", now, Duration::from_nanos(at.0)), file)
        })
    }
}
