//! Reads schedules and other small files of text.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// Over a million lines of a schedule.
const MAX_BYTES: usize = 64 << 20;

/// Returns the text of a file, unless it is too long.
pub(crate) fn read_text(file: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    File::open(file)?.take(MAX_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > MAX_BYTES {
        return Err(io::Error::other(format!(
            "it is longer than the limit of {} MiB",
            MAX_BYTES >> 20
        )));
    }
    String::from_utf8(bytes).map_err(|_| io::Error::other("it is no text in UTF-8"))
}
