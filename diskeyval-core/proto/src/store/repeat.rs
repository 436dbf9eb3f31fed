//! Decides which records of the old log are repeated in a new segment, and what the old segments
//! are still needed for.

use super::format::{FlushNumber, Written};
use super::superblock::{MANY_SEGMENTS, Named};
use super::verdict::Flush;
use super::wal::{Segment, Worth};
use crate::types::Index;

/// The largest size of a last segment that is repeated as a whole.
const REPEATED: u64 = 64 << 10;

/// Returns the first flush to repeat. That is the last one, or the first of its segment if the
/// segment is small or many segments are named. This keeps segments from accumulating with each
/// start. (Otherwise only a snapshot removes them, for which there may be no space or time.)
pub(super) fn first_to_repeat(flushes: &[Flush], named: usize) -> usize {
    let Some(last) = flushes.last() else { return 0 };
    let segment = last.header.number.segment();
    let first = flushes
        .iter()
        .rposition(|flush| flush.header.number.segment() != segment)
        .map_or(0, |at| at + 1);
    let size: u64 = flushes[first..].iter().map(|flush| flush.header.body_len).sum();
    if size <= REPEATED || named > MANY_SEGMENTS { first } else { flushes.len() - 1 }
}

/// Returns what a segment is still needed for if everything after `after` is repeated.
pub(super) fn worth_of(named: Named, chain: &[Flush], after: FlushNumber) -> Segment {
    let mut segment = Segment { named, highest: Index(0), end: 0, worth: Worth::Nothing };
    for flush in chain.iter().filter(|flush| flush.header.number.segment() == named.number) {
        if flush.header.number > after {
            if segment.worth == Worth::Nothing {
                segment.worth = Worth::Repeated;
            }
            break;
        }
        segment.worth = Worth::Counts;
        segment.end = flush.header.end();
        for record in &flush.records {
            if let Written::Entry { index, .. } = record {
                segment.highest = segment.highest.max(*index);
            }
        }
    }
    segment
}
