//! Measures what a node accepts before the node can know that its disk is full.
//!
//! A node asks for a new segment when it moves on to the preallocated one. Until the disk refuses,
//! the node accepts all writes. These writes may reach into the second half of the last segment,
//! which is the reserve for votes and membership changes.

use diskeyval_core::Engine;
use diskeyval_proto::Record;

/// The use of the last segment on a full disk, up to the refusal of the next segment.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Reserve {
    /// The record number and the size of each entry for the last segment.
    entries: Vec<(u64, u64)>,
    /// The size of the segment that the node has asked for.
    segment_bytes: Option<u64>,
}

impl Reserve {
    /// Adds the entries of the last turn of a node.
    pub(super) fn add_entries(&mut self, engine: &Engine) {
        let (records, last) = engine.journal();
        for (record, number) in records.iter().rev().zip((0..=last).rev()) {
            if let Record::Entry { bytes, .. } = record {
                self.entries.push((number, bytes.len() as u64));
            }
        }
    }

    /// Notes the request for a new segment. The records up to `durable` are in former segments.
    pub(super) fn begin_last_segment(&mut self, segment_bytes: u64, durable: u64) {
        self.entries.retain(|(number, _)| *number > durable);
        self.segment_bytes = Some(segment_bytes);
    }

    /// Returns whether the entries reach into the reserve.
    pub(super) fn is_reached(&self) -> bool {
        let accepted: u64 = self.entries.iter().map(|(_, size)| size).sum();
        self.segment_bytes.is_some_and(|size| accepted > size / 2)
    }
}
