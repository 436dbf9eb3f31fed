//! Writes snapshots, and installs the snapshots that replace the state: from a leader, from an
//! observer's member, or from a recovery.

use crate::engine::Engine;
use crate::engine::parts::parts;
use crate::io::Input;
use crate::kv::Snapshot;
use crate::mutants::{Mutant, is};
use crate::types::{CloseReason, Owner};

impl Engine {
    /// Handles messages about snapshots. An error means that the sender of the last message
    /// violated the protocol.
    #[cold]
    pub(in crate::engine) fn handle_snapshot_messages(&mut self) -> Result<(), CloseReason> {
        for message in self.raft.take_snapshot_messages() {
            let is_replaced = self.snapshots.receive_message(
                message,
                self.feeds.has_transfers(),
                &mut self.raft,
                &mut self.state.kv,
                &mut self.requests,
            )?;
            if is_replaced {
                self.on_state_replaced();
            }
        }
        Ok(())
    }

    /// Passes an input to the observer, and installs the snapshots that it completes.
    #[cold]
    pub(in crate::engine) fn pass_to_observer(&mut self, input: Input) {
        let Some(conn) = self.observer.take_input(parts!(self), input) else { return };
        while let Some(snapshot) = self.observer.receive(parts!(self), conn) {
            self.transport.set_cluster(snapshot.genesis.cluster);
            let is_replaced = self.snapshots.install_for_observer(
                snapshot,
                &mut self.raft,
                &mut self.state.kv,
                &mut self.requests,
            );
            if is_replaced {
                self.on_state_replaced();
            }
        }
    }

    /// Installs a snapshot that this node has made itself, once it is durable.
    pub(super) fn install(&mut self, snapshot: Snapshot) {
        let is_replaced = self.snapshots.install(
            snapshot,
            &mut self.raft,
            &mut self.state.kv,
            &mut self.requests,
        );
        if is_replaced {
            self.on_state_replaced();
        }
    }

    /// Continues to write snapshots to the disk, installs one that has become durable, and compacts
    /// the log.
    pub(in crate::engine) fn write_snapshots(&mut self) {
        if let Some(volume) = self.disk.volume {
            self.raft.store_mut().set_volume(volume, self.state.kv.snapshot_bytes());
        }
        if self.snapshots.abandon_if_no_room(&self.raft) {
            self.cancel_recovery_without_room();
        }
        let is_replaced =
            self.snapshots.write(&mut self.raft, &mut self.state.kv, &mut self.requests);
        if is_replaced {
            self.on_state_replaced();
        }
        self.snapshots.finish(
            self.feeds.has_transfers(),
            &mut self.raft,
            &self.state.kv,
            &mut self.requests,
        );
    }

    /// Updates the other parts after a snapshot has replaced the state.
    pub(in crate::engine) fn on_state_replaced(&mut self) {
        self.set_cluster_and_version();
        self.state.clock.follow(&self.raft, &self.state.kv);
        if self.observer.uplink().is_none() {
            self.answer_writes_in_snapshot();
        }
        // If the session has ended but the node is a member again, it requests a new one.
        self.on_members_applied();
        self.reported.is_resync_due = true;
        self.report_resync();
    }

    /// Answers the pending writes of this process whose results are in the installed snapshot.
    /// Their entries are never applied here.
    fn answer_writes_in_snapshot(&mut self) {
        if is(Mutant::AbsorbedWritesForgotten) {
            return;
        }
        let owner = Owner {
            node: self.own.id.clone(),
            incarnation: self.own.incarnation,
            boot: self.own.boot,
        };
        self.requests.absorbed(&self.state.kv, &owner);
    }
}
