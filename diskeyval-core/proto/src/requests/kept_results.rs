//! How much the cluster has to remember of the batches of this node.
//!
//! The result of a write stays in the session of its node, on every member, until all writes before
//! it have ended. A batch has a result for each operation, so their number is limited as well
//! (`maxOperations`).

use alloc::collections::VecDeque;

use crate::config::Limits;
use crate::kv::WINDOW;
use crate::types::Content;

/// Beyond the window of the program, so many numbers are left for writes that renew and end leases.
pub(crate) const FOR_LEASES: usize = 128;

/// Returns the largest allowed distance between the sequence numbers of the first and the last
/// pending write of the program.
pub(super) fn window(limits: &Limits) -> usize {
    let most = usize::try_from(WINDOW).unwrap_or(usize::MAX) - FOR_LEASES;
    most.min(limits.max_writes.saturating_mul(4))
}

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct KeptResults {
    /// The number of each batch, and of its operations, in order.
    batches: VecDeque<(u64, usize)>,
    operations: usize,
}

impl KeptResults {
    pub(super) fn have_room_for(&self, content: &Content, limits: &Limits) -> bool {
        match content {
            Content::Command(_) => true,
            Content::Batch(operations) => {
                self.operations + operations.len() <= limits.max_operations
            }
        }
    }

    pub(super) fn add(&mut self, seq: u64, content: &Content) {
        if let Content::Batch(operations) = content {
            self.batches.push_back((seq, operations.len()));
            self.operations += operations.len();
        }
    }

    /// All writes with lower numbers have ended.
    pub(super) fn end_below(&mut self, floor: u64) {
        while let Some((_, operations)) = self.batches.pop_front_if(|(seq, _)| *seq < floor) {
            self.operations -= operations;
        }
    }
}
