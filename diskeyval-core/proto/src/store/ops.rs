//! Numbers disk operations, which are carried out in order, and remembers the purpose of each.

use alloc::collections::VecDeque;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::format::BLOCK;
use super::superblock::Names;
use crate::io::{DiskError, DiskOp};
use crate::types::FileName;
use crate::types::OpId;

#[derive(Clone, Debug, Hash)]
pub(super) struct Ops<T> {
    next: u64,
    fresh: Vec<(OpId, DiskOp)>,
    waiting: VecDeque<(OpId, T)>,
}

impl<T> Ops<T> {
    /// Continues the numbers of another list.
    pub(super) fn continuing<U>(other: &Ops<U>) -> Ops<T> {
        Ops { next: other.next, fresh: Vec::new(), waiting: VecDeque::new() }
    }

    /// Starts with this number.
    pub(super) fn from(next: u64) -> Ops<T> {
        Ops { next, fresh: Vec::new(), waiting: VecDeque::new() }
    }

    /// Returns the number of the next operation.
    pub(super) fn next(&self) -> u64 {
        self.next
    }

    /// Requests an operation.
    pub(super) fn ask(&mut self, what: DiskOp, purpose: T) {
        let op = OpId(self.next);
        self.next += 1;
        self.fresh.push((op, what));
        self.waiting.push_back((op, purpose));
    }

    /// Returns the purpose of a completed operation; `None` if it is not the next one in order.
    pub(super) fn done(&mut self, op: OpId) -> Option<T> {
        self.waiting.pop_front_if(|(waiting, _)| *waiting == op).map(|(_, purpose)| purpose)
    }

    /// Returns the operations that were not returned yet.
    pub(super) fn take(&mut self) -> Vec<(OpId, DiskOp)> {
        core::mem::take(&mut self.fresh)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty()
    }
}

impl<T> Default for Ops<T> {
    fn default() -> Ops<T> {
        Ops { next: 0, fresh: Vec::new(), waiting: VecDeque::new() }
    }
}

/// Returns the operations that write a slot of the superblock: the first one (`place` 0) or the
/// second (`place` 1). The second must not begin before the first is done. If a write fails, the
/// other slot is still valid.
///
/// The slot that is written first alternates with the generation. So if both slots have the same
/// content, the first one is known to be on the disk, even if reads come from a cache. The next
/// generation begins with the other slot ([`renamed`]).
pub(super) fn naming(names: &Names, place: u64) -> [DiskOp; 2] {
    let (file, slot) = (FileName::Superblock, first_slot(names.generation) ^ place);
    [
        DiskOp::Write { file, at: slot * BLOCK, parts: alloc::vec![names.encode(slot)] },
        DiskOp::Sync { file },
    ]
}

/// Returns the slot that is written first.
pub(super) fn first_slot(generation: u64) -> u64 {
    generation & 1
}

/// Returns the generation with which to write both slots again, given the generations that were
/// read; `None` stands for an invalid slot. The slot that may be only in a cache has to be written
/// first.
pub(super) fn renamed(slots: [Option<u64>; 2]) -> u64 {
    let [zero, one] = slots;
    let last = zero.max(one).unwrap_or(0);
    let (least, doubtful) = match (zero, one) {
        (None, _) => (last + 1, 0),
        (_, None) => (last + 1, 1),
        (Some(zero), Some(one)) if zero == one => (last + 1, first_slot(last + 1)),
        // The second slot was not written yet.
        (Some(zero), Some(one)) => (last, u64::from(one > zero)),
    };
    if first_slot(least) == doubtful { least } else { least + 1 }
}

/// Describes an error of the disk.
pub(super) fn tell(error: &DiskError) -> String {
    match error {
        DiskError::Full => "there is no room left".into(),
        DiskError::TooManyOpen => {
            "too many files are open: raise the limit of this process (`ulimit -n`)".into()
        }
        DiskError::Missing => "there is no such file".into(),
        DiskError::Failed(why) => why.to_string(),
    }
}
