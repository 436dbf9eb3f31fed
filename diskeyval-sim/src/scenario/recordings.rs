//! Recordings of simulated nodes, as real nodes write them. They test the recorders, and what reads
//! recordings.

use diskeyval_core::record::FlightRecording;

use crate::cluster::Watchers;
use crate::scenario::run::{Ran, invariants, run_observed};
use crate::schedule::plan::Plan;
use crate::trace::recorders::Recorders;

/// The recordings of one process run, up to its last turn.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Recorded {
    /// Its flight recording. The run begins in 1970.
    pub flight: FlightRecording,
    /// The file of its full recording. That of an exact plan cannot be replayed: its nodes draw no
    /// times.
    pub full: Vec<u8>,
}

/// Runs a plan, checks all rules, and records each process run. A recorded node takes some more
/// turns, so the run is not that of [`run`](crate::run::run).
pub fn record(plan: &Plan) -> (Ran, Vec<Recorded>) {
    let (mut recorders, mut invariants) = (Recorders::default(), invariants(plan));
    let mut watchers = Watchers::new(Vec::new(), None);
    watchers.checkers.extend(super::run::has_models(plan).then_some(&mut invariants as _));
    watchers.recorders = Some(&mut recorders);
    let ran = run_observed(plan, watchers, false);
    (ran, recorders.finish().map(|(flight, full)| Recorded { flight, full }).collect())
}
