//! Catches panics of the simulated nodes, which are reported as violations.

use core::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind, set_hook, take_hook};
use std::sync::Once;

thread_local! {
    static CATCHING: Cell<bool> = const { Cell::new(false) };
    static SAID: RefCell<String> = const { RefCell::new(String::new()) };
}

/// Calls a function. If it panics, returns the message and the location, and prints nothing.
pub(crate) fn catch<T>(call: impl FnOnce() -> T) -> Result<T, String> {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let others = take_hook();
        set_hook(Box::new(move |info| {
            if CATCHING.get() {
                // The first line feed follows the location.
                SAID.set(info.to_string().replacen('\n', " ", 1));
            } else {
                others(info);
            }
        }));
    });
    let (said, was_catching) = (SAID.take(), CATCHING.replace(true));
    let result = catch_unwind(AssertUnwindSafe(call));
    CATCHING.set(was_catching);
    let message = SAID.replace(said);
    result.map_err(|_| message)
}

/// Returns the message of a panic that something else has caught during the call, as tokio does for
/// its tasks.
pub(crate) fn swallowed() -> Option<String> {
    SAID.with_borrow(|said| (!said.is_empty()).then(|| said.clone()))
}

/// From now on, the panics of this thread go to [`swallowed`].
pub(crate) fn adopt_thread() {
    CATCHING.set(true);
}

/// Takes over the message of a panic on another thread.
pub(crate) fn report(message: String) {
    SAID.set(message);
}
