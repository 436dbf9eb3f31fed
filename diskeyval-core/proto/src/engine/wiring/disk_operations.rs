//! How a node exchanges disk operations with its driver. The driver performs them, and passes their
//! results back as inputs.

use crate::engine::Engine;
use crate::engine::own::Phase;
use crate::io::{DiskDone, DiskError, Effect, Event};
use crate::types::{OpId, StorageKind};

impl Engine {
    /// Turns the pending disk operations into effects, if this node has a disk. They include those
    /// that repair corruption.
    #[inline]
    pub(in crate::engine) fn take_disk_ops(&mut self) {
        if self.settings.storage == StorageKind::Disk {
            self.take_ops_of_phase();
        }
    }

    /// Takes the operations of the part that uses the disk in this phase. An open store first
    /// begins to repair any corruption that it has found.
    #[inline(never)]
    fn take_ops_of_phase(&mut self) {
        let ops = match &mut self.phase {
            Phase::Opening(opener) => opener.opening.take_ops(),
            Phase::Damaged(..) => {
                let Some(recoverer) = &mut self.recovery.recoverer else { return };
                recoverer.take_ops()
            }
            Phase::Serving
            | Phase::HandingOver(_)
            | Phase::Stopping { .. }
            | Phase::Stopped
            | Phase::Halted(_) => {
                self.repair_corruption();
                self.raft.store_commit_if_due();
                self.raft.store_mut().take_ops()
            }
        };
        if let Some((last_op, _)) = ops.last() {
            self.disk.next_op = last_op.0 + 1;
        }
        self.disk.times.requested(&ops, self.now);
        self.effects.extend(ops.into_iter().map(|(op, what)| Effect::Disk { op, what }));
    }

    /// Passes the result of a disk operation to the store, or to the opener while the node starts.
    /// In the phase `Damaged`, the caller uses `disk_done_while_damaged` instead.
    pub(in crate::engine) fn disk_done(&mut self, op: OpId, result: Result<DiskDone, DiskError>) {
        self.disk.times.done(op, self.now);
        let Phase::Opening(opener) = &mut self.phase else {
            if let Some(waited) = self.raft.store_mut().done(op, result) {
                // A slow disk lengthens the adaptive election timeout.
                self.raft.record_disk_delay(waited);
            }
            return;
        };
        match opener.done(op, result) {
            Ok(()) => {
                self.report_reset_if_any();
                self.continue_opening();
            }
            Err(fault) => self.on_opening_fault(fault),
        }
    }

    /// Reports corruption that the store has found in its files, and rewrites the log from memory
    /// if that is needed.
    fn repair_corruption(&mut self) {
        if let Some(corruption) = self.raft.store_mut().take_corruption() {
            // "Rotten" as in bit rot: the file was intact when it was written.
            self.effects.push_back(Effect::Event(Event::Rotten(corruption)));
        }
        if self.snapshots.is_installing() {
            // Until the installation ends, the durable snapshot and the base of the log in memory
            // may differ.
            return;
        }
        // Entries that only the corrupted log has must be in a snapshot first.
        // `snapshot/compaction.rs` writes one.
        if !self.raft.store().is_repairing() || !self.raft.can_rewrite_log() {
            return;
        }
        let log_bytes = self.raft.log().bytes();
        if self.raft.store_mut().needs_rewriting(log_bytes) {
            self.raft.rewrite_log();
        }
    }
}
