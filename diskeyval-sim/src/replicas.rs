//! Replicas that find each other by discovery, on a platform that starts, stops and moves them.
//!
//! The other runs of the simulator have a fixed set of nodes. Here ids and addresses come and go, so these runs have a world of their
//! own: the same engines and disks, with a DNS name and a simpler network. Seeds from [`FIRST`] on are such runs.

mod explore;
mod platform;
mod rules;
mod scenarios;
mod world;

use core::ops::Range;

use crate::scenario::run::Ran;
use crate::scenario::run::caught::catch;
use crate::schedule::choice::Choices;
use crate::trace::coverage::Coverage;
use crate::trace::observe::Violation;

pub use explore::{SCOPES, explore};
use world::{Options, World};

/// The first seed of these runs.
pub const FIRST: u64 = 1 << 63;

/// Their seeds. The higher ones are ordinary runs.
pub const SEEDS: Range<u64> = FIRST..FIRST + (1 << 61);

/// Receives a line for every event.
pub type Trace<'t> = Option<&'t mut dyn FnMut(String)>;

/// Draws a scenario from a seed, runs it, and checks its rules.
pub fn run(seed: u64, trace: Trace<'_>) -> Ran {
    let mut choices = Choices::from_seed(seed);
    let (name, scenario) = *choices.pick(&scenarios::ALL);
    let mut world = World::new(Options::draw(&mut choices), choices, trace);
    world.note(|world| format!("scenario: {name}, {:?}", world.options));
    let violation = run_in(&mut world, scenario)
        .map(|violation| Violation { what: format!("{name}: {}", violation.what), ..violation });
    Ran {
        violation,
        coverage: Coverage::default(),
        digest: world.digest.digest128(),
        simulated: world.now,
        asked: world.book.writes,
        unknown: world.book.unknown,
        most_in_flight: 1,
        history: None,
    }
}

/// What the platform does to the replicas. It ends at the first violation.
type Scenario = fn(&mut World<'_>) -> Result<(), Violation>;

fn run_in(world: &mut World<'_>, scenario: Scenario) -> Option<Violation> {
    catch(|| scenario(world)).unwrap_or_else(|what| Err(Violation { rule: "assert", what })).err()
}
