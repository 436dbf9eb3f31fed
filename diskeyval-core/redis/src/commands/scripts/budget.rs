//! What a script may use: steps, memory and time. Functions outside of Lua charge for their work,
//! too.

use core::fmt;
use core::time::Duration;

use diskeyval_proto::Instant;
use mlua::Lua;

use crate::commands::Clock;

#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    steps: usize,
    /// In Lua, and once more for all that is copied out of it.
    bytes: usize,
    /// For all scripts of a request.
    pub(super) time: Duration,
}

impl Limits {
    /// While other clients wait.
    pub(super) const SHORT: Limits =
        Limits { steps: 50_000, bytes: 1 << 20, time: Duration::from_millis(2) };
    pub(super) const LONG: Limits =
        Limits { steps: 20_000_000, bytes: 64 << 20, time: Duration::from_secs(1) };
}

/// A limit that a script has exceeded.
#[derive(Clone, Copy, Debug)]
pub(super) enum Exceeded {
    Steps(usize),
    Memory(usize),
    Time,
}

impl fmt::Display for Exceeded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exceeded::Steps(steps) => write!(f, "{steps} steps"),
            Exceeded::Memory(bytes) => write!(f, "{} MiB of memory", bytes >> 20),
            Exceeded::Time => f.write_str("its time"),
        }
    }
}

/// What the running script has used. Lua keeps it, so that each function finds it.
pub(super) struct Budget {
    limits: Limits,
    steps: usize,
    bytes: usize,
    deadline: Option<(Instant, Clock)>,
    /// The first limit that was exceeded. It stays so.
    pub(super) exceeded: Option<Exceeded>,
}

impl Budget {
    pub(super) fn new(limits: Limits, deadline: Option<(Instant, Clock)>) -> Budget {
        Budget { limits, steps: 0, bytes: 0, deadline, exceeded: None }
    }

    pub(super) fn max_bytes(&self) -> usize {
        self.limits.bytes
    }
}

/// Counts steps and bytes. The error ends the script, even if it is caught.
pub(super) fn charge(lua: &Lua, steps: usize, bytes: usize) -> mlua::Result<()> {
    let Some(mut budget) = lua.app_data_mut::<Budget>() else { return Ok(()) };
    let Budget { limits, steps: used, bytes: copied, deadline, exceeded } = &mut *budget;
    (*used, *copied) = (used.saturating_add(steps), copied.saturating_add(bytes));
    let limit = if *copied > limits.bytes {
        Exceeded::Memory(limits.bytes)
    } else if *used > limits.steps {
        Exceeded::Steps(limits.steps)
    } else if deadline.as_ref().is_some_and(|(deadline, clock)| clock.now() > *deadline) {
        Exceeded::Time
    } else {
        return Ok(());
    };
    Err(mlua::Error::runtime(exceeded.get_or_insert(limit)))
}
