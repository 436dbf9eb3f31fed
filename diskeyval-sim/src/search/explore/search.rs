//! Visits all runs of a scope, depth first, and leaves those that reach a known state.

use core::time::Duration;
use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use diskeyval_proto::internal::SmallSort;

use super::state::{Buffer, State};
use super::{Bounds, Counts, End, Explored, Scope, moves};
use crate::scenario::run::finish;
use crate::schedule::plan::Step;
use crate::trace::observe::{Rule, Time, Violation};
use crate::workload::caught;

/// A state is hashed if nothing happens for this long. Runs hardly ever meet while messages are in
/// transit.
const QUIET: Duration = Duration::from_millis(1);

/// The memory for one hash in a set.
const BYTES_OF_A_HASH: u64 = 32;

/// Explores a scope. Calls `go_on` after each run with the counts so far; `false` ends the search.
pub fn explore(
    scope: &Scope,
    bounds: &Bounds,
    go_on: &(dyn Fn(&Counts) -> bool + Sync),
) -> Explored {
    let search = Search { scope, bounds, go_on, shared: Mutex::default() };
    for moves in 0..=bounds.moves {
        let mut shared = search.shared();
        if shared.end.is_some() {
            break;
        }
        (shared.counts.moves, shared.taken) = (moves, 0);
        drop(shared);
        // One run needs one thread.
        let jobs = if moves == 0 { 1 } else { bounds.jobs.max(1) };
        std::thread::scope(|threads| {
            for _ in 0..jobs {
                threads.spawn(|| search.work(moves));
            }
        });
    }
    let Shared { end, counts, .. } =
        search.shared.into_inner().unwrap_or_else(PoisonError::into_inner);
    Explored { end: end.unwrap_or(End::Finished), counts }
}

struct Search<'s> {
    scope: &'s Scope,
    bounds: &'s Bounds,
    go_on: &'s (dyn Fn(&Counts) -> bool + Sync),
    shared: Mutex<Shared>,
}

#[derive(Default)]
struct Shared {
    seen: BTreeSet<u128>,
    /// How many of the first moves are taken by a thread.
    taken: u64,
    counts: Counts,
    end: Option<End>,
}

/// Why a thread does not go on.
enum Stop {
    Violated(Violation),
    /// The reason is in [`Shared::end`].
    Ended,
}

impl Search<'_> {
    fn shared(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Visits the runs with exactly this many moves, together with other threads.
    fn work(&self, moves: u32) {
        let mut walker = Walker {
            search: self,
            moves,
            path: Vec::new(),
            first_moves: 0,
            states: 0,
            buffer: Buffer::default(),
        };
        let walked = caught::catch(|| {
            let first = State::first(&self.scope.plan);
            if moves == 0 { walker.run(first, 0) } else { walker.walk(first, moves).map(drop) }
        });
        let violation = match walked {
            Ok(Ok(()) | Err(Stop::Ended)) => return,
            Ok(Err(Stop::Violated(violation))) => violation,
            Err(what) => Violation::new(Rule::Assert, what),
        };
        let mut plan = self.scope.plan.clone();
        plan.steps.append(&mut walker.path);
        plan.steps.small_sort_by_key(|step| step.at);
        let end = &mut self.shared().end;
        if !matches!(end, Some(End::Violated(..))) {
            *end = Some(End::Violated(Box::new(plan), violation));
        }
    }
}

/// One thread of a search.
struct Walker<'s> {
    search: &'s Search<'s>,
    /// The number of moves in each of its runs.
    moves: u32,
    /// The moves of the present run so far.
    path: Vec<Step>,
    /// How many first moves it has passed.
    first_moves: u64,
    /// The states that it has not added to the counts yet.
    states: u64,
    buffer: Buffer,
}

impl Walker<'_> {
    /// Visits a run and all that branch from it, and counts it.
    fn run(&mut self, state: State, left: u32) -> Result<(), Stop> {
        let is_merged = !self.is_new(&state, left) || self.walk(state, left)?;
        let Search { bounds, go_on, .. } = self.search;
        let Shared { seen, counts, end, .. } = &mut *self.search.shared();
        counts.runs += 1;
        counts.merged += u64::from(is_merged);
        counts.states += core::mem::take(&mut self.states);
        let reached = match () {
            () if counts.states > bounds.states => Some(End::OutOfStates),
            () if seen.len() as u64 * BYTES_OF_A_HASH > bounds.memory => Some(End::OutOfMemory),
            () => (!go_on(counts)).then_some(End::Cancelled),
        };
        *end = end.take().or(reached);
        if end.is_some() { Err(Stop::Ended) } else { Ok(()) }
    }

    /// Takes the steps of a run in which `left` moves are still to be made. Returns whether it has
    /// reached a known state.
    fn walk(&mut self, mut state: State, left: u32) -> Result<bool, Stop> {
        let Search { scope, bounds, .. } = self.search;
        let end = Time(0) + if left > 0 { scope.window.end } else { scope.plan.setting.hostile };
        // Each thread walks the run without moves, which was counted before.
        let is_own = left < self.moves || self.moves == 0;
        let mut next = state.with(|world| world.next_step());
        let mut has_changed = false;
        while let Some(at) = next.filter(|at| *at <= end) {
            if left > 0 && at >= Time(0) + scope.window.start {
                self.branch(&mut state, at, left)?;
            }
            let stepped = state.with(|world| {
                let turns = world.coverage.turns_taken();
                world
                    .run(at, |_| false)
                    .map(|_| (world.coverage.turns_taken() > turns, world.next_step()))
            });
            let is_state;
            (is_state, next) = stepped.map_err(Stop::Violated)?;
            has_changed |= is_state && is_own;
            self.states += u64::from(is_state && is_own);
            let is_quiet = next.is_none_or(|next| next.since(at) > QUIET);
            if is_quiet && core::mem::take(&mut has_changed) && !self.is_new(&state, left) {
                return Ok(true);
            }
        }
        // A run that has moves left was visited before, with a lower bound.
        if left == 0 && self.moves <= bounds.recovering {
            state.with(finish).map_err(Stop::Violated)?;
        }
        Ok(false)
    }

    /// Visits the runs that have a move just before the step at `next`.
    fn branch(&mut self, state: &mut State, next: Time, left: u32) -> Result<(), Stop> {
        // Each move before one step has a nanosecond of its own.
        let at = Time(next.0.saturating_sub(u64::from(left)));
        let kinds = &self.search.scope.kinds;
        let steps =
            state.with(|world| (world.now < at).then(|| moves::before(world, at, next, kinds)));
        for step in steps.into_iter().flatten() {
            if self.path.is_empty() && !self.takes_first_move() {
                continue;
            }
            let mut moved = state.clone();
            self.path.push(step.clone());
            let made = moved.with(|world| {
                world.add(&step);
                world.run(at, |_| false)
            });
            made.map_err(Stop::Violated)?;
            self.run(moved, left - 1)?;
            self.path.pop();
        }
        Ok(())
    }

    /// Returns whether this thread is the first to come to the next first move.
    fn takes_first_move(&mut self) -> bool {
        self.first_moves += 1;
        let taken = &mut self.search.shared().taken;
        let is_free = *taken < self.first_moves;
        *taken = self.first_moves.max(*taken);
        is_free
    }

    fn is_new(&mut self, state: &State, left: u32) -> bool {
        let digest = state.digest(left, &mut self.buffer);
        self.search.shared().seen.insert(digest)
    }
}
