//! One state of a search: the world, its clients and its checkers.

use core::hash::{Hash, Hasher};

use xxhash_rust::xxh3::xxh3_128;

use crate::cluster::{Saved, Watchers, World};
use crate::rules::invariants::Invariants;
use crate::scenario::run::invariants;
use crate::schedule::plan::Plan;
use crate::workload::clients::Clients;

/// The checkers are part of it: they remember what was promised, which a wrong node may have forgotten.
#[derive(Clone, Hash)]
pub(super) struct State {
    /// `None` only while it runs.
    world: Option<Saved>,
    clients: Clients,
    invariants: Invariants,
}

impl State {
    /// Returns the state in which the nodes have just been started.
    pub(super) fn first(plan: &Plan) -> State {
        let (mut clients, mut invariants) = (Clients::new(&plan.setting), invariants(plan));
        let mut watchers = Watchers::new(vec![&mut invariants], None);
        let (setting, deeds) = (plan.setting.clone(), plan.deeds.clone());
        let mut world = World::new(setting, deeds, plan.setting.choices(), &mut clients, &mut watchers);
        world.begin();
        let world = Some(world.save());
        drop(watchers);
        State { world, clients, invariants }
    }

    /// Looks at the world, or lets it run.
    pub(super) fn with<T>(&mut self, call: impl FnOnce(&mut World<'_, '_, 'static>) -> T) -> T {
        let mut watchers = Watchers::new(vec![&mut self.invariants], None);
        let saved = self.world.take().expect("a state is dropped after a panic");
        let mut world = saved.resume(&mut self.clients, &mut watchers);
        let result = call(&mut world);
        self.world = Some(world.save());
        result
    }

    /// Returns a hash of the state and of the moves that are left. `buffer` is reused from call to call.
    pub(super) fn digest(&self, left: u32, buffer: &mut Buffer) -> u128 {
        buffer.0.clear();
        (self, left).hash(buffer);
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
