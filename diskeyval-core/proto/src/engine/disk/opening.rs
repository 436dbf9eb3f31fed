//! The start of a node that has a directory: its files are read, and the state of its snapshot is
//! decoded.

use alloc::boxed::Box;

use crate::config::{Limits, Settings};
use crate::engine::disk::damaged::NextIncarnation;
use crate::io::{DiskDone, DiskError};
use crate::kv::{Decoder, Snapshot};
use crate::prng::Prng;
use crate::raft::Base;
use crate::store::{Opening, Origin};
use crate::types::{Incarnation, OpId, StorageFault};

/// Storage that is being opened, with the state from its snapshot.
#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Opener {
    /// Reads and verifies the files.
    pub(in crate::engine) opening: Opening,
    /// What a reset needs, in case the files turn out to be damaged.
    pub(in crate::engine) next_incarnation: Box<NextIncarnation>,
    /// Decodes the snapshot while its chunks are read.
    decoder: Option<Decoder>,
    /// The snapshot, once it is decoded. `None` also if the directory has none.
    pub(in crate::engine) snapshot: Option<Snapshot>,
}

impl Opener {
    pub(in crate::engine) fn new(
        opening: Opening,
        next_incarnation: impl Into<Box<NextIncarnation>>,
    ) -> Opener {
        Opener { opening, next_incarnation: next_incarnation.into(), decoder: None, snapshot: None }
    }

    /// Takes the result of a disk operation, and decodes the chunks of the snapshot that it has
    /// read.
    pub(in crate::engine) fn done(
        &mut self,
        op: OpId,
        result: Result<DiskDone, DiskError>,
    ) -> Result<(), StorageFault> {
        self.opening.done(op, result)?;
        for chunk in self.opening.take_pieces() {
            let decoder = self.decoder.get_or_insert_default();
            decoder
                .push(&chunk)
                .map_err(|why| self.opening.snapshot_is_wrong(&alloc::format!("{why}")))?;
        }
        if self.opening.has_read_snapshot()
            && let Some(decoder) = self.decoder.take()
        {
            let decoded = decoder.finish();
            let snapshot =
                decoded.map_err(|why| self.opening.snapshot_is_wrong(&alloc::format!("{why}")))?;
            self.snapshot = Some(snapshot);
        }
        Ok(())
    }

    /// Returns the beginning of the log after the snapshot.
    pub(in crate::engine) fn base(&self) -> Option<Base> {
        let Snapshot { last, genesis, configuration, machine } = self.snapshot.as_ref()?;
        let level = machine.level();
        let members = machine.members()?.clone();
        Some(Base {
            last: *last,
            level,
            genesis: genesis.clone(),
            configuration: *configuration,
            members,
        })
    }
}

/// Returns the identity for new storage.
pub(in crate::engine) fn new_storage_identity(
    settings: &Settings,
    incarnation: Incarnation,
    prng: &mut Prng,
) -> Origin {
    Origin {
        node: settings.node_id.clone(),
        cluster_name: settings.cluster.clone(),
        incarnation,
        salt: prng.next_u64(),
        segment_bytes: segment_bytes(settings.compact_every, &settings.limits),
    }
}

/// Returns the size of a segment. About four segments are compacted at once, within bounds. Each
/// one has room for the largest write, because on a full disk the preallocated segment has to be
/// enough.
fn segment_bytes(compact_every: u64, limits: &Limits) -> u64 {
    const BLOCK: u64 = 4096;
    let largest = (limits.max_key + 2 * limits.max_value) as u64 + 2 * BLOCK;
    let wanted = (compact_every / 4).clamp(16 << 10, 16 << 20).max(largest);
    wanted.next_multiple_of(BLOCK)
}
