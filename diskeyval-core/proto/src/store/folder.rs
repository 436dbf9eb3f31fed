//! A directory in memory, for tests of the store.

use core::time::Duration;

use super::{Opening, Origin, Record, Storage};
use crate::config::Settings;
pub(crate) use crate::testkit::Directory as Folder;
use crate::testkit::id;
use crate::types::{Incarnation, StorageKind};

impl Origin {
    /// Returns the identity of a node with small segments.
    pub(crate) fn of(node: &str, incarnation: Incarnation) -> Origin {
        Origin {
            node: id(node),
            cluster_name: "diskeyval".into(),
            incarnation,
            salt: 5,
            segment_bytes: 16 << 10,
        }
    }
}

impl Settings {
    /// Chooses small segments, each with room for the largest write. Those of the default size take
    /// long to fill and copy.
    pub(crate) fn with_small_segments(mut self) -> Settings {
        self.compact_every = 64 << 10;
        (self.limits.max_key, self.limits.max_value) = (64, 14_000);
        self
    }
}

impl Folder {
    /// Returns the directory of a node that has written these records and then stopped.
    pub(crate) fn of(
        node: &str,
        incarnation: Incarnation,
        kept: impl IntoIterator<Item = Record>,
    ) -> Folder {
        let mut folder = Folder::default();
        let mut store = folder.open(Origin::of(node, incarnation), Duration::MAX);
        for record in kept {
            let _ = store.record(|| record);
        }
        store.seal();
        folder.settle(&mut store);
        assert!(store.is_sealed());
        folder
    }

    /// Opens the existing storage, or creates it. `idle` is the time without writes after which the
    /// log is sealed.
    pub(crate) fn open(&mut self, origin: Origin, idle: Duration) -> Storage {
        let mut opening = Opening::new(origin);
        let mut store = Storage::new(StorageKind::Disk, idle);
        while store.open(&mut opening).is_none() {
            for (op, what) in opening.take_ops() {
                opening.done(op, self.perform(&what)).expect("a good directory");
            }
        }
        store
    }

    /// Carries out all operations of a store.
    pub(crate) fn settle(&mut self, store: &mut Storage) {
        loop {
            let ops = store.take_ops();
            if ops.is_empty() {
                return;
            }
            for (op, what) in ops {
                store.done(op, self.perform(&what));
            }
        }
    }
}
