//! Visits all runs of a founding, and of the replacement of a voter, in which a few turns are changed by a fault.
//!
//! Each run begins anew, and counts the turns of all processes from a point on. A move happens to the process whose turn it is.

use core::time::Duration;
use std::sync::Mutex;
use std::thread;

use diskeyval_core::Part;

use super::rules::VOTERS;
use super::world::{MS, Options, SECOND, World};
use super::{Scenario, run_in};
use crate::schedule::choice::Choices;
use crate::trace::observe::Violation;

/// The names of the scopes.
pub const SCOPES: [&str; 2] = ["discovery-founding", "discovery-replacing"];

#[derive(Clone, Copy, Debug)]
pub(super) enum Move {
    /// The process is killed, and starts again. Without a disk, it is a new replica.
    Restart,
    /// It stands still for longer than an election takes, and so does its network.
    Freeze,
    Cut,
    BreakConnections,
}

const MOVES: [Move; 4] = [Move::Restart, Move::Freeze, Move::Cut, Move::BreakConnections];

impl World<'_> {
    pub(super) fn make_moves(&mut self, process: usize) {
        let (Some(turns), true) = (&mut self.turns, self.processes[process].engine.is_some()) else { return };
        *turns += 1;
        let (turn, replica) = (*turns, self.processes[process].replica);
        match self.moves.iter().find(|(at, _)| *at == turn).map(|(_, kind)| *kind) {
            Some(Move::Restart) => {
                self.kill(replica);
                self.start(replica);
            }
            Some(Move::Freeze) => self.freeze(replica, SECOND),
            Some(Move::Cut) => self.cut(replica, SECOND),
            Some(Move::BreakConnections) => self.close_all(process),
            None => {}
        }
    }

    /// Counts turns from shortly before a decision until all replicas are ready, and then checks the cluster.
    fn count_turns(&mut self, decision: &str) -> Result<(), Violation> {
        self.run_for(self.options.patience() - MS * 50)?;
        self.turns = Some(0);
        let is_decided =
            |world: &World<'_>| world.book.decisions.iter().any(|(_, what)| what.starts_with(decision));
        self.run_until(SECOND * 10, is_decided)?;
        self.run_for(MS * 30)?;
        self.run_until(SECOND * 10, |world| {
            world.running(0).into_iter().all(|replica| world.is_ready(replica))
        })?;
        self.counted = self.turns.take().unwrap_or_default();
        self.finish(Duration::ZERO)
    }
}

fn founding(world: &mut World<'_>) -> Result<(), Violation> {
    world.add(VOTERS);
    world.count_turns("founds")
}

/// It has disks: otherwise a restart would lose a second voter.
fn replacing(world: &mut World<'_>) -> Result<(), Violation> {
    world.found(VOTERS + 1)?;
    let follower = world.in_role(Part::Voter).into_iter().find(|voter| Some(*voter) != world.leader(0));
    follower.into_iter().for_each(|voter| world.delete(voter));
    world.count_turns("replaces")
}

/// Visits all runs of one of the [`SCOPES`] with at most so many moves, and returns their number.
///
/// # Errors
/// The first violation, with its moves.
pub fn explore(scope: &str, moves: u32, jobs: usize) -> Result<u64, Violation> {
    let (scenario, kinds): (Scenario, &[bool]) =
        if scope == SCOPES[0] { (founding, &[false, true]) } else { (replacing, &[true]) };
    let mut layer: Vec<(bool, Vec<(u64, Move)>)> =
        kinds.iter().map(|is_durable| (*is_durable, Vec::new())).collect();
    let mut runs = 0;
    for depth in 0..=moves {
        runs += layer.len() as u64;
        let shared = Mutex::new((layer.into_iter(), Vec::new()));
        let work = || loop {
            let Some((is_durable, made)) = shared.lock().expect("no thread panics").0.next() else {
                return Ok(());
            };
            let mut world =
                World::new(Options { is_durable, delay: MS, haste: 10 }, Choices::from_seed(1), None);
            world.moves.clone_from(&made);
            if let Some(Violation { rule, what }) = run_in(&mut world, scenario) {
                return Err(Violation {
                    rule,
                    what: format!("after {made:?}, with disks: {is_durable}: {what}"),
                });
            }
            // Without disks, two restarts lose a majority.
            let has_restarted = made.iter().any(|(_, kind)| matches!(kind, Move::Restart));
            let kinds = &MOVES[usize::from(has_restarted && !is_durable)..];
            let later =
                (made.last().map_or(1, |(turn, _)| turn + 1)..=world.counted).filter(|_| depth < moves);
            let next = later.flat_map(|turn| kinds.iter().map(move |kind| (turn, *kind)));
            shared
                .lock()
                .expect("no thread panics")
                .1
                .extend(next.map(|next| (is_durable, [&made[..], &[next]].concat())));
        };
        thread::scope(|scope| {
            let threads: Vec<_> = (0..jobs.max(1)).map(|_| scope.spawn(work)).collect();
            threads.into_iter().try_for_each(|thread| thread.join().expect("panics of nodes are caught"))
        })?;
        layer = shared.into_inner().expect("no thread panics").1;
    }
    Ok(runs)
}
