//! Takes an answer piece by piece. The caller often shares a container with its node, so a long answer is not kept.

use std::io::{self, Write};

/// A longer answer is printed as it arrives, without a table.
const LONGEST_KEPT: usize = 4 << 20;

pub(crate) struct Answer {
    /// All of the answer, or its beginning if it is printed.
    pub(crate) kept: Vec<u8>,
    pub(super) is_printed: bool,
    longest: usize,
}

impl Answer {
    pub(super) fn whole() -> Answer {
        Answer { kept: Vec::new(), is_printed: false, longest: usize::MAX }
    }

    pub(super) fn printed_if_long() -> Answer {
        Answer { longest: LONGEST_KEPT, ..Answer::whole() }
    }
}

impl Write for Answer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.is_printed {
            super::print(bytes);
        } else {
            self.kept.extend_from_slice(bytes);
            self.is_printed = self.kept.len() > self.longest;
            if self.is_printed {
                super::print(&self.kept);
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
