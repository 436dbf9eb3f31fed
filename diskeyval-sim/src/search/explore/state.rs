//! One state of a search: the world, its clients and its checkers.

use core::hash::{Hash, Hasher};

use xxhash_rust::xxh3::xxh3_128;

use crate::cluster::{self, Guests, World};
use crate::rules::invariants::Invariants;
use crate::scenario::run::invariants;
use crate::schedule::plan::Plan;
use crate::schedule::variants::Variants;
use crate::trace::observe::Checker;
use crate::workload::clients::Clients;
use crate::workload::program::Program;

/// The checkers are part of it: they remember what was promised, which a wrong node may have
/// forgotten.
#[derive(Clone)]
pub(super) struct State(cluster::State<(Clients, Invariants)>);

impl Guests for (Clients, Invariants) {
    fn program(&self) -> &dyn Program {
        &self.0
    }

    fn program_mut(&mut self) -> &mut dyn Program {
        &mut self.0
    }

    fn for_each_checker(&mut self, call: &mut dyn FnMut(&mut dyn Checker)) {
        call(&mut self.1);
    }
}

impl State {
    /// Returns the state in which the nodes have just been started.
    pub(super) fn first(plan: &Plan) -> State {
        let mut state =
            State(cluster::State::new(plan, (Clients::new(&Variants::of(plan)), invariants(plan))));
        state.with(World::begin);
        state
    }

    /// Looks at the world, or lets it run.
    pub(super) fn with<T>(&mut self, call: impl FnOnce(&mut World<'static>) -> T) -> T {
        call(&mut self.0)
    }

    /// Returns a hash of the state and of the moves that are left. `buffer` is reused from call to
    /// call.
    pub(super) fn digest(&self, left: u32, buffer: &mut Buffer) -> u128 {
        buffer.0.clear();
        (&self.0, left).hash(buffer);
        xxh3_128(&buffer.0)
    }
}

/// Collects thousands of small fields, which are then hashed at once.
#[derive(Default)]
pub(super) struct Buffer(Vec<u8>);

impl Hasher for Buffer {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn finish(&self) -> u64 {
        xxhash_rust::xxh3::xxh3_64(&self.0)
    }
}
