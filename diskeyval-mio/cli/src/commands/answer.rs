//! Takes an answer piece by piece. The caller often shares a container with its node, so a long
//! answer is not kept.

use std::io::{self, Write};

use super::print_data;
use crate::exit::Failure;

/// A longer answer is printed as it arrives, without a table.
const LONGEST_KEPT: usize = 4 << 20;

pub(crate) struct Answer {
    /// All of the answer, or its beginning if it is printed.
    pub(crate) kept: Vec<u8>,
    /// The result of printing, once that has begun. The rest is taken even after an error, since
    /// the next answer follows it.
    pub(super) printed: Option<Result<(), Failure>>,
    longest: usize,
}

impl Answer {
    pub(super) fn whole() -> Answer {
        Answer { kept: Vec::new(), printed: None, longest: usize::MAX }
    }

    pub(super) fn printed_if_long() -> Answer {
        Answer { longest: LONGEST_KEPT, ..Answer::whole() }
    }
}

impl Write for Answer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.printed = match self.printed.take() {
            Some(so_far) => Some(so_far.and_then(|()| print_data(bytes))),
            None => {
                self.kept.extend_from_slice(bytes);
                (self.kept.len() > self.longest).then(|| print_data(&self.kept))
            }
        };
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
