//! Examines storage without writing. Apart from that, it works like the opening of a node, and reports the
//! same damage.

use alloc::string::String;
use alloc::vec::Vec;

use super::{Fold, Opening, Origin, Recalled};
use crate::store::superblock::Mark;
use crate::types::{EntryId, FileName, Incarnation, NodeId, StorageFault};

impl Opening {
    /// Begins to examine the storage of any node.
    pub(crate) fn examining() -> Opening {
        let nobody = Origin {
            node: NodeId::nobody(),
            cluster_name: String::new(),
            incarnation: Incarnation(0),
            salt: 0,
            segment_bytes: 0,
        };
        Opening { descriptions: Some(Vec::new()), ..Opening::new(nobody) }
    }

    /// Returns the descriptions of all files.
    pub(crate) fn take_descriptions(&mut self) -> Vec<(FileName, String)> {
        self.descriptions.take().unwrap_or_default()
    }

    /// Adds a description of the snapshot.
    pub(crate) fn describe_snapshot(&mut self, what: String) {
        self.tell(self.directory.snapshot_file(), || alloc::vec![what]);
    }

    pub(super) fn tell(&mut self, file: FileName, what: impl FnOnce() -> Vec<String>) {
        if let Some(descriptions) = &mut self.descriptions {
            descriptions.extend(what().into_iter().map(|line| (file, line)));
        }
    }

    /// Prepares the recovered state, without writing, once everything was read.
    pub(super) fn recall_without_writing(&mut self) -> Result<(), StorageFault> {
        let (Some(names), Some(chain)) = (&self.directory.names, &self.chain) else { return Ok(()) };
        let base = names.snapshot.map_or(EntryId::default(), |snapshot| snapshot.last);
        let mut fold = Fold::new(base, names.segments.first().copied());
        for flush in &chain.flushes {
            fold.take(flush).map_err(StorageFault::Damaged)?;
        }
        self.recalled = Some(Recalled {
            incarnation: names.incarnation,
            term: fold.term.max(base.term),
            vote: fold.vote.clone(),
            base,
            entries: fold.take_entries_after_base().unwrap_or_default(),
            is_new: names.segments.is_empty(),
            is_reset: names.mark == Mark::Anew,
        });
        Ok(())
    }

    /// Returns the state that a node would recover, if everything was read.
    pub(crate) fn take_recalled(&mut self) -> Option<Recalled> {
        self.recalled.take()
    }
}
