//! Shows that a test is still at work.

use std::io::{self, Write};

/// Writes a line now. The harness of tests would keep what `eprintln!` prints until the test has
/// ended.
pub(super) fn show(line: &str) {
    _ = writeln!(io::stderr(), "{line}");
}
