//! The pairs of a scan, one after the other.

use bytes::Bytes;
use diskeyval_core::host::{self, wait};
use diskeyval_core::{Error, Versioned};

/// The keys of a range with their values, all of one revision. This iterator blocks for each page.
/// [Details](host::ScanStream)
#[derive(Debug)]
#[must_use = "nothing is read unless the iterator is asked for the next pair"]
pub struct ScanStream(pub(crate) host::ScanStream);

impl Iterator for ScanStream {
    type Item = Result<(Bytes, Versioned), Error>;

    fn next(&mut self) -> Option<Self::Item> {
        wait(self.0.next())
    }
}
