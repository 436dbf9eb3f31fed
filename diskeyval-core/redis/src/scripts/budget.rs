//! What a script may use: steps, memory and time. Functions outside of Lua charge for their work, too.

use alloc::format;
use alloc::string::String;
use core::time::Duration;

use diskeyval_proto::Instant;
use mlua::Lua;

use crate::Clock;

#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    steps: usize,
    /// In Lua, and once more for all that is copied out of it.
    pub(super) bytes: usize,
    time: Duration,
}

impl Limits {
    /// While other clients wait.
    pub(super) const SHORT: Limits = Limits { steps: 50_000, bytes: 1 << 20, time: Duration::from_millis(2) };
    pub(super) const LONG: Limits =
        Limits { steps: 20_000_000, bytes: 64 << 20, time: Duration::from_secs(1) };
}

/// What the running script has used. Lua keeps it, so that each function finds it.
pub(super) struct Budget {
    limits: Limits,
    steps: usize,
    bytes: usize,
    until: Option<(Clock, Instant)>,
    /// The first limit that was exceeded. It stays so.
    exceeded: Option<String>,
}

pub(super) fn begin(lua: &Lua, limits: Limits, clock: Option<Clock>) {
    let until = clock.map(|clock| (clock, clock() + limits.time));
    lua.set_app_data(Budget { limits, steps: 0, bytes: 0, until, exceeded: None });
}

/// Returns the limit that the script has exceeded.
pub(super) fn end(lua: &Lua) -> Option<String> {
    lua.remove_app_data::<Budget>()?.exceeded
}

/// Counts steps and bytes. The error ends the script, even if it is caught.
pub(super) fn charge(lua: &Lua, steps: usize, bytes: usize) -> mlua::Result<()> {
    let Some(mut budget) = lua.app_data_mut::<Budget>() else { return Ok(()) };
    let Budget { limits, steps: used, bytes: copied, until, exceeded } = &mut *budget;
    (*used, *copied) = (used.saturating_add(steps), copied.saturating_add(bytes));
    let limit = if *copied > limits.bytes {
        format!("{} MiB of memory", limits.bytes >> 20)
    } else if *used > limits.steps {
        format!("{} steps", limits.steps)
    } else if until.as_ref().is_some_and(|(clock, until)| clock() > *until) {
        format!("{:?}", limits.time)
    } else {
        return Ok(());
    };
    Err(mlua::Error::runtime(exceeded.get_or_insert(limit)))
}
