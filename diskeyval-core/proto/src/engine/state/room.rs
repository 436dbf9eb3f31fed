//! Checks whether the log and the disks have room for an entry.

use crate::mutants::{Mutant, is, mutate};
use crate::raft::Raft;
use crate::transport::WriteRejection;
use crate::types::Limits;
use crate::types::entry::OVERHEAD;

/// Returns an error if the log has no room for an entry that renews leases or lets keys expire. These entries may use the end of
/// the log that other entries leave, and do not wait for a load to pass.
pub(in crate::engine) fn check_reserve(
    raft: &Raft,
    limits: &Limits,
    payload: usize,
) -> Result<(), WriteRejection> {
    let is_log_full = raft.log().bytes() + payload + OVERHEAD > limits.log_bytes;
    mutate!(is_log_full, LogUnbounded => false);
    if is_log_full { Err(WriteRejection::LogFull) } else { check_disks(raft) }
}

/// Returns an error if the log has no room for another entry.
pub(in crate::engine) fn check_room(
    raft: &Raft,
    limits: &Limits,
    payload: usize,
) -> Result<(), WriteRejection> {
    let (log, size) = (raft.log(), payload + OVERHEAD);
    let is_log_full = log.bytes() + size > limits.log_bytes - limits.log_bytes / 64;
    // Followers can commit entries faster than the disk of the leader takes them.
    let unfinished = log.untaken_bytes().max(raft.store().queued_bytes());
    mutate!(unfinished, DiskQueueUnbounded => log.untaken_bytes());
    let is_behind = unfinished + size > limits.max_uncommitted;
    let exceeded = (is_log_full, is_behind);
    mutate!(exceeded, LogUnbounded => (false, is_behind), UncommittedUnbounded => (is_log_full, false));
    match exceeded {
        // A write waits for room in the log, and not for room on a disk.
        (true, _) => check_disks(raft).and(Err(WriteRejection::LogFull)),
        (false, true) => check_disks(raft).and(Err(WriteRejection::Overloaded)),
        (false, false) => check_disks(raft),
    }
}

/// Returns an error if the disks have no room for a write. A leader whose own disk is full is about to
/// transfer leadership, so the write goes to the next leader.
fn check_disks(raft: &Raft) -> Result<(), WriteRejection> {
    let refused = match (raft.majority_has_room(), raft.store().is_full()) {
        (false, _) => Some(WriteRejection::DiskFull),
        (true, true) => Some(WriteRejection::NotLeader),
        (true, false) => None,
    };
    match refused {
        Some(why) if !is(Mutant::FullUnnoticed) => Err(why),
        Some(_) | None => Ok(()),
    }
}
