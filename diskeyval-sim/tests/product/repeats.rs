//! Long checks run a sample of their cases for every change, and all of them before a release.

/// Returns how often to repeat a check: `quick`, or `thorough` if `DISKEYVAL_THOROUGH` is set, as
/// in `.ci/release`.
pub(crate) fn repeats<T>(quick: T, thorough: T) -> T {
    if std::env::var_os("DISKEYVAL_THOROUGH").is_some() { thorough } else { quick }
}
