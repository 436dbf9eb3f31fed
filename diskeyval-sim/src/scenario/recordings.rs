//! Recordings of simulated nodes, as real nodes write them. They test the recorders, and what reads recordings.

use core::time::Duration;

use diskeyval_core::record::{FlightRecorder, FlightRecording, FullRecorder, Recorder, pack};
use diskeyval_core::{Effect, Engine, Input, Instant, Seed, Settings};

use crate::cluster::Watchers;
use crate::scenario::run::{Ran, invariants, run_observed};
use crate::schedule::plan::Plan;
use crate::trace::observe::Time;

/// The recordings of one process run, up to its last turn.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Recorded {
    /// Its flight recording. The run begins in 1970.
    pub flight: FlightRecording,
    /// The file of its full recording. That of an exact plan cannot be replayed: its nodes draw no times.
    pub full: Vec<u8>,
}

/// Runs a plan, checks all rules, and records each process run. A recorded node takes some more turns, so the run is not that of
/// [`run`](crate::run::run).
pub fn record(plan: &Plan) -> (Ran, Vec<Recorded>) {
    let (mut recorders, mut invariants) = (Recorders::default(), invariants(plan));
    let mut watchers = Watchers::new(Vec::new(), None);
    watchers.checkers.extend((!plan.forgets()).then_some(&mut invariants as _));
    watchers.recorders = Some(&mut recorders);
    let ran = run_observed(plan, watchers, false);
    let recorded = |OfRun { flight, full, mut file, last: (at, now), .. }| {
        pack(&full.finish(), &mut file);
        Recorded { flight: flight.recording("the run is over", now, Duration::from_nanos(at.0)), full: file }
    };
    (ran, recorders.0.into_iter().map(recorded).collect())
}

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
    pub(crate) fn start(&mut self, node: usize, settings: &Settings, seed: &Seed, last: (Time, Instant)) {
        let flight = FlightRecorder::new(settings, seed, last.1).expect("simulated nodes have the default");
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
}
