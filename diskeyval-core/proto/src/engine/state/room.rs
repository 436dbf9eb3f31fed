//! Checks whether the log and the disks have room for an entry.

use crate::config::Limits;
use crate::mutants::mutate;
use crate::raft::Raft;
use crate::transport::WriteRejection;
use crate::types::entry::OVERHEAD;

/// Returns an error if the log has no room for an entry that renews leases or lets keys expire.
/// These entries may use the end of the log that other entries leave, and do not wait for a load to
/// pass.
pub(in crate::engine) fn check_reserve(
    raft: &Raft,
    limits: &Limits,
    payload_bytes: usize,
) -> Result<(), WriteRejection> {
    let is_log_full = raft.log().stored_bytes() + payload_bytes + OVERHEAD > limits.log_bytes;
    mutate!(is_log_full, LogUnbounded => false);
    if is_log_full { Err(WriteRejection::LogFull) } else { check_disks(raft) }
}

/// Returns an error if the log has no room for another entry.
pub(in crate::engine) fn check_room(
    raft: &Raft,
    limits: &Limits,
    payload_bytes: usize,
) -> Result<(), WriteRejection> {
    let log = raft.log();
    let size = payload_bytes + OVERHEAD;
    let is_log_full = log.stored_bytes() + size > limits.log_bytes - limits.log_bytes / 64;
    mutate!(is_log_full, LogUnbounded => false);
    // Followers can commit entries faster than the disk of the leader takes them.
    let unfinished = log.untaken_bytes().max(raft.store().queued_bytes());
    mutate!(unfinished, DiskQueueUnbounded => log.untaken_bytes());
    let is_behind = unfinished + size > limits.max_uncommitted;
    mutate!(is_behind, UncommittedUnbounded => false);
    // The disks come first: a write waits for room in the log, but not for room on a disk.
    check_disks(raft)?;
    if is_log_full {
        Err(WriteRejection::LogFull)
    } else if is_behind {
        Err(WriteRejection::Overloaded)
    } else {
        Ok(())
    }
}

/// Returns an error if the disks have no room for a write. A leader whose own disk is full is about
/// to transfer leadership, so the write goes to the next leader.
fn check_disks(raft: &Raft) -> Result<(), WriteRejection> {
    let result = if !raft.majority_has_room() {
        Err(WriteRejection::DiskFull)
    } else if raft.store().is_full() {
        Err(WriteRejection::NotLeader)
    } else {
        Ok(())
    };
    mutate!(result, FullUnnoticed => Ok(()));
    result
}
