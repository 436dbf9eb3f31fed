//! Plain `cargo test` runs a small sample of the long searches. A test program that begins to use
//! this has to be added to those that `.ci/run` runs again.

/// Returns `true` unless `DISKEYVAL_THOROUGH` is set, as by `cargo test-all`.
pub(crate) fn is_sample() -> bool {
    std::env::var_os("DISKEYVAL_THOROUGH").is_none()
}
