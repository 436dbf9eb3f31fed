//! What a node reports to the other members besides consensus: whether its disk is full, whether
//! programs watch for changes, whether it uses lease reads, and which entries all members hold.

use core::time::Duration;

use crate::config::Settings;
use crate::raft::Raft;
use crate::transport::{Service, Transport};
use crate::types::{Index, Instant, NodeId, ProgramVersion, StorageKind};

/// The bytes of log that a memory-only leader applies between two reports of what all members hold.
/// A log of this size stays in the caches of a processor.
const REPLICATED_EVERY_BYTES: u64 = 256 << 10;

/// The same with a disk, unless snapshots are frequent. So a quiet store keeps its whole log, from
/// which a new member gets the history for watches.
const REPLICATED_EVERY_BYTES_ON_DISK: u64 = 2 << 20;

/// What this node has last reported to the other members.
#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Announced {
    /// The disk of this node is full.
    disk_full: bool,
    /// Programs of this node watch for changes.
    watching: bool,
    /// When this node last had a watch.
    watched_at: Instant,
    /// The last entry that this leader has reported as held by all members.
    replicated_up_to: Index,
    /// The total bytes of applied log at which this node next checks what all members hold.
    next_check_at_bytes: u64,
    /// The bytes of applied log between two checks.
    check_every_bytes: u64,
}

impl Announced {
    pub(in crate::engine) fn new(settings: &Settings) -> Announced {
        let check_every_bytes = match settings.storage {
            StorageKind::Memory => REPLICATED_EVERY_BYTES,
            StorageKind::Disk => REPLICATED_EVERY_BYTES_ON_DISK.min(settings.compact_every / 4),
        };
        Announced {
            disk_full: false,
            watching: false,
            watched_at: Instant::ZERO,
            replicated_up_to: Index(0),
            next_check_at_bytes: check_every_bytes,
            check_every_bytes,
        }
    }

    /// Notifies the members when the disk of this node becomes full, and when it has room again.
    /// Returns `true` if it has notified them.
    pub(in crate::engine) fn report_room(
        &mut self,
        is_full: bool,
        transport: &mut Transport,
    ) -> bool {
        let has_changed = is_full != self.disk_full;
        if has_changed {
            self.disk_full = is_full;
            transport.send_to_all(|| Service::Room { is_full });
        }
        has_changed
    }

    /// Notifies the members when programs of this node begin to watch for changes. Then the leader
    /// does not postpone its commit messages. The end is only reported after `idle_timeout` without
    /// watches, since a program that has got an update usually waits for the next.
    pub(in crate::engine) fn report_watching(
        &mut self,
        has_watches: bool,
        now: Instant,
        idle_timeout: Duration,
        transport: &mut Transport,
    ) {
        if has_watches {
            self.watched_at = now;
        }
        let is_idle = || now.since(self.watched_at) >= idle_timeout;
        let is_watching = has_watches || (self.watching && !is_idle());
        if is_watching != self.watching {
            self.watching = is_watching;
            transport.send_to_all(|| Service::Watching { is_watching });
        }
    }

    /// Returns `true` from time to time, when a leader should call
    /// [`Announced::report_replicated`].
    #[inline]
    pub(in crate::engine) fn take_due_check(&mut self, raft: &Raft) -> bool {
        let applied_bytes = raft.log().total_taken_bytes();
        let is_due = applied_bytes >= self.next_check_at_bytes;
        if is_due {
            self.next_check_at_bytes = applied_bytes + self.check_every_bytes;
        }
        is_due
    }

    /// Reports up to which entry all members hold the log, if this node leads, and returns that
    /// index. No member ever needs these entries again: after a restart it has them on its disk, or
    /// has lost everything and gets a snapshot.
    pub(in crate::engine) fn report_replicated(
        &mut self,
        raft: &Raft,
        transport: &mut Transport,
    ) -> Option<Index> {
        let up_to = raft.held_by_all().filter(|up_to| *up_to > self.replicated_up_to)?;
        self.replicated_up_to = up_to;
        transport.send_to_all(|| Service::Replicated { up_to });
        Some(up_to)
    }

    /// Sends the version and the current reports to a newly linked peer. Without these messages,
    /// the peer assumes that this node has room, has no watches, and uses lease reads.
    pub(in crate::engine) fn link_up(
        &self,
        peer: &NodeId,
        version: ProgramVersion,
        raft: &Raft,
        transport: &mut Transport,
    ) {
        let program =
            Service::Program { version: version.0, uses_lease_reads: raft.uses_lease_reads() };
        transport.send_service(peer, program, &[]);
        if self.disk_full {
            transport.send_service(peer, Service::Room { is_full: true }, &[]);
        }
        if self.watching {
            transport.send_service(peer, Service::Watching { is_watching: true }, &[]);
        }
    }
}
