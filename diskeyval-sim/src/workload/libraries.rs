//! The time and the randomness that the libraries of a program see.
//!
//! With the feature `libraries`, they are those of the run. Without it, they are the real ones, and
//! nothing here has an effect.

#[cfg(feature = "libraries")]
pub(crate) use diskeyval_interpose::{Clocks, Sources, adopt, fork, on_fresh_thread, set_clocks};
#[cfg(not(feature = "libraries"))]
pub(crate) use real::*;

/// Says why the keys or values of a run may differ from those of the next, and what to do.
pub(crate) const OTHER_VALUES: &str = cfg_select! {
    all(feature = "libraries", target_os = "linux", target_env = "gnu") => {
        "Other keys or values come from state that outlives a run, such as a `static` of yours or \
         of a library, from values that were made before the run, or from other threads. The \
         feature `libraries` of diskeyval-sim has seeded the rest."
    }
    _ => {
        "Other keys or values come from the system's random numbers or time, or from the order of \
         a `HashMap`. On Linux, turn on the feature `libraries` of diskeyval-sim, which takes \
         these from the seed. Elsewhere, use `node.random_id()`, `node.time_of_day()` and \
         `BTreeMap`."
    }
};

#[cfg(not(feature = "libraries"))]
mod real {
    use core::time::Duration;

    #[derive(Clone, Copy, Default)]
    pub(crate) struct Clocks {
        pub(crate) monotonic: Duration,
        pub(crate) date: Duration,
    }

    pub(crate) enum Sources {}

    pub(crate) fn on_fresh_thread<T>(_seed: u64, call: impl FnOnce() -> T) -> T {
        call()
    }

    pub(crate) fn set_clocks(clocks: Clocks) -> Clocks {
        clocks
    }

    pub(crate) fn fork() -> Option<Sources> {
        None
    }

    pub(crate) fn adopt(_: Option<Sources>) -> Option<Sources> {
        None
    }
}
