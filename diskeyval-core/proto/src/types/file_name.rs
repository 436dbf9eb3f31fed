//! Names of the files in a node's directory.

use core::fmt;

use serde::{Deserialize, Serialize};

/// Name of a file in a node's directory. Its text form is the name on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum FileName {
    /// `superblock`: names the node, its incarnation, and the files that count.
    Superblock,
    /// `wal-…`: a segment of the write-ahead log. Segments and snapshots are numbered together from
    /// 1, and no number is used twice.
    #[doc(alias = "wal")]
    Segment(u64),
    /// `snapshot-…`: the whole state at one log index. The number is that of the file, not the
    /// index.
    Snapshot(u64),
}

impl fmt::Display for FileName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FileName::Superblock => f.write_str("superblock"),
            FileName::Segment(number) => write!(f, "wal-{number:016x}"),
            FileName::Snapshot(index) => write!(f, "snapshot-{index:016x}"),
        }
    }
}

/// Upper bound of file numbers. No store needs as many, and the number fits into a flush.
const MAX_NUMBER: u64 = 1 << 31;

impl FileName {
    /// Parses a file name. Returns `None` for any other file.
    pub fn parse(name: &str) -> Option<FileName> {
        let number =
            |hex: &str| u64::from_str_radix(hex, 16).ok().filter(|number| *number < MAX_NUMBER);
        let file = match name.split_once('-') {
            None => FileName::Superblock,
            Some(("wal", hex)) => FileName::Segment(number(hex)?),
            Some(("snapshot", hex)) => FileName::Snapshot(number(hex)?),
            Some(_) => return None,
        };
        // Each file has exactly one valid name: lower case, no sign, all leading zeros.
        (alloc::format!("{file}") == name).then_some(file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;

    #[test]
    fn names_are_read_as_they_are_written_and_in_no_other_form() {
        for file in [FileName::Superblock, FileName::Segment(1), FileName::Snapshot(MAX_NUMBER - 1)]
        {
            assert_eq!(FileName::parse(&file.to_string()), Some(file));
        }
        for foreign in [
            "",
            "super",
            "wal-1",
            "wal-000000000000000A",
            "wal-+00000000000000a",
            "wal-ffffffffffffffff",
            // A flush has no room for its number.
            "wal-0000000100000000",
            "lost+found",
            "-",
        ] {
            assert_eq!(FileName::parse(foreign), None, "{foreign:?}");
        }
    }
}
