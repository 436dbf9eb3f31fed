//! Long checks run a sample of their cases for every change, and all of them before a release.

/// Returns how often to repeat a check: `quick`, or `thorough` with `DISKEYVAL_THOROUGH=1`, as in
/// `.ci/release`. `cargo test-all` sets it to 0.
pub(crate) fn repeats<T>(quick: T, thorough: T) -> T {
    if std::env::var_os("DISKEYVAL_THOROUGH").is_some_and(|level| level != "0") {
        thorough
    } else {
        quick
    }
}
