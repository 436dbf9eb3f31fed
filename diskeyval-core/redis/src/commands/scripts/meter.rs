//! Charges for functions that work in many small steps, such as searches and `cjson`.
//!
//! While Lua has a limit of memory, `mlua` makes each string and each field in a protected call,
//! which takes several times as long as the work itself. So the limit is lifted meanwhile, and
//! checked here.

use mlua::{Lua, LuaString, Result};

use super::budget::charge;

/// Steps are charged, and the memory is checked, in portions of this size.
pub(super) const PORTION: usize = 1000;

/// So many bytes are copied in one step.
const BYTES_PER_STEP: usize = 64;

pub(super) struct Meter<'l> {
    pub(super) lua: &'l Lua,
    /// The limit of Lua's memory; 0 if there is none.
    max_memory: usize,
    steps: usize,
    charged_steps: usize,
    /// The bytes that were copied out of Lua, and are not charged yet.
    bytes: usize,
}

/// Runs a function that calls no code of the script.
pub(super) fn metered<T>(lua: &Lua, work: impl FnOnce(&mut Meter<'_>) -> Result<T>) -> Result<T> {
    let mut meter =
        Meter { lua, max_memory: lua.set_memory_limit(0)?, steps: 0, charged_steps: 0, bytes: 0 };
    let result = work(&mut meter);
    lua.set_memory_limit(meter.max_memory)?;
    meter.check_room(0).and(result)
}

impl Meter<'_> {
    /// Returns the steps so far.
    pub(super) fn steps(&self) -> usize {
        self.steps
    }

    #[inline]
    pub(super) fn spend(&mut self, steps: usize) -> Result<()> {
        self.steps += steps;
        if self.steps - self.charged_steps < PORTION { Ok(()) } else { self.check_room(0) }
    }

    /// Counts steps, and bytes that are about to be copied out of Lua.
    #[inline]
    pub(super) fn spend_copying(&mut self, steps: usize, bytes: usize) -> Result<()> {
        self.bytes = self.bytes.saturating_add(bytes);
        self.spend(steps)
    }

    /// Counts the steps of copying `added` bytes to a string that then has `len`, and that Lua will
    /// get.
    #[inline]
    pub(super) fn grow_string(&mut self, added: usize, len: usize) -> Result<()> {
        self.steps += 1 + added / BYTES_PER_STEP;
        if self.steps - self.charged_steps < PORTION { Ok(()) } else { self.check_room(len) }
    }

    pub(super) fn string(&mut self, bytes: &[u8]) -> Result<LuaString> {
        self.grow_string(bytes.len(), bytes.len())?;
        self.lua.create_string(bytes)
    }

    /// Charges what was spent, and checks that Lua has room for so many more bytes.
    #[cold]
    pub(super) fn check_room(&mut self, bytes: usize) -> Result<()> {
        let is_full =
            self.max_memory > 0 && self.lua.used_memory().saturating_add(bytes) > self.max_memory;
        let steps = self.steps - core::mem::replace(&mut self.charged_steps, self.steps);
        charge(self.lua, steps, if is_full { usize::MAX } else { core::mem::take(&mut self.bytes) })
    }
}

#[cfg(test)]
mod tests {
    use super::super::budget::{Budget, Exceeded, Limits};
    use super::super::{json, searches};
    use super::*;

    #[test]
    fn memory_stays_limited_while_the_limit_of_lua_is_lifted() {
        const ROOM: usize = 400_000;
        for (call, fitting) in [
            ("decode('[' .. ('{},'):rep(n) .. '1]')", 2000),
            ("decode('[' .. ('1,'):rep(n) .. '1]')", 5000),
            ("replace(('a'):rep(n), '.', ('b'):rep(1000), n)", 200),
        ] {
            for count in [fitting, 5 * fitting] {
                let lua = Lua::new();
                lua.globals().set("decode", lua.create_function(json::decode).unwrap()).unwrap();
                lua.globals()
                    .set("replace", lua.create_function(searches::replace).unwrap())
                    .unwrap();
                let script =
                    lua.load(alloc::format!("local n = {count} {call}")).into_function().unwrap();
                let limit = lua.used_memory() + ROOM;
                lua.set_app_data(Budget::new(Limits::LONG, None));
                lua.set_memory_limit(limit).unwrap();
                assert_eq!(script.call::<()>(()).is_ok(), count == fitting, "{call}, {count}");
                let exceeded = lua.remove_app_data::<Budget>().unwrap().exceeded;
                assert_eq!(
                    matches!(exceeded, Some(Exceeded::Memory(_))),
                    count > fitting,
                    "{call}, {count}"
                );
                assert!(lua.used_memory() < limit + ROOM / 10, "{call}, {count}");
                assert_eq!(lua.set_memory_limit(0).unwrap(), limit);
            }
        }
    }
}
