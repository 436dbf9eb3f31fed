//! Examines storage without writing. Apart from that, it works like the opening of a node, and
//! reports the same damage.
//!
//! A node keeps its log in memory. An examination keeps only the headers of the flushes, and reads
//! their records again whenever it needs them. A complete flush never changes, so that also works
//! beside a running node.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::iter;

use bytes::Bytes;

use super::{Fold, Opening, Origin, Recalled, damage};
use crate::io::DiskError;
use crate::store::describe;
use crate::store::fold::Runs;
use crate::store::format::Salt;
use crate::store::ops::tell;
use crate::store::superblock::{Mark, Named, Names};
use crate::store::verdict::{Flush, Scanned, read_flush, scan_headers};
use crate::types::{FileName, Incarnation, NodeId, StorageFault};

/// The files of a directory that is examined.
pub trait ReadFiles {
    /// Returns all files with their sizes.
    fn list(&self) -> Vec<(FileName, u64)>;

    /// Returns `len` bytes from an offset, or fewer if the file ends.
    ///
    /// # Errors
    /// The file cannot be read.
    fn read(&self, file: FileName, at: u64, len: usize) -> Result<Bytes, DiskError>;
}

/// A part of the description of a file.
#[derive(Clone, Debug, Hash)]
pub struct Remark(Subject);

#[derive(Clone, Debug, Hash)]
enum Subject {
    Line(String),
    Flushes(Intact),
}

impl Remark {
    /// Returns its lines. Those of records are read from the files that were examined.
    pub fn lines(
        &self,
        files: &dyn ReadFiles,
    ) -> Box<dyn Iterator<Item = Result<String, StorageFault>>> {
        match &self.0 {
            Subject::Line(line) => Box::new(iter::once(Ok(line.clone()))),
            Subject::Flushes(intact) => match intact.read(files) {
                Err(fault) => Box::new(iter::once(Err(fault))),
                Ok(flushes) => Box::new(flushes.flat_map(|flush| {
                    let fault = flush.as_ref().err().cloned();
                    flush.into_iter().flat_map(describe::flush).map(Ok).chain(fault.map(Err))
                })),
            },
        }
    }
}

/// The beginning of a segment, in which a scan has found only complete flushes.
#[derive(Clone, Copy, Debug, Hash)]
struct Intact {
    segment: u64,
    len: u64,
    salt: Salt,
    incarnation: Incarnation,
}

impl Intact {
    /// Returns the part of a segment that ends with the last of these flushes.
    fn up_to(flushes: &[Flush], names: &Names) -> Option<Intact> {
        let (last, salt) = (flushes.last()?.header, Salt(names.salt));
        Some(Intact {
            segment: last.number.segment(),
            len: last.end(),
            salt,
            incarnation: names.incarnation,
        })
    }

    /// Reads the flushes again. They end with an error if the file has changed.
    fn read(
        self,
        files: &dyn ReadFiles,
    ) -> Result<impl Iterator<Item = Result<Flush, StorageFault>> + use<>, StorageFault> {
        let Intact { segment, len, salt, incarnation } = self;
        let (file, size) =
            (FileName::Segment(segment), |len| usize::try_from(len).unwrap_or(usize::MAX));
        let bytes = files.read(file, 0, size(len)).map_err(|error| StorageFault::Failed {
            what: alloc::format!("the reading of {file}"),
            why: tell(&error),
        })?;
        let mut next = Some(0);
        Ok(iter::from_fn(move || {
            let at = next.filter(|at| *at < len)?;
            let flush = read_flush(
                segment,
                bytes.get(size(at)..).unwrap_or_default(),
                at,
                salt,
                incarnation,
            );
            next = flush.as_ref().ok().map(|flush| flush.header.end());
            Some(flush.map_err(|found| damage(file, at, found.what)))
        }))
    }
}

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
    pub(crate) fn take_descriptions(&mut self) -> Vec<(FileName, Remark)> {
        self.descriptions.take().unwrap_or_default()
    }

    /// Adds a description of the snapshot.
    pub(crate) fn describe_snapshot(&mut self, what: String) {
        self.tell(self.directory.snapshot_file(), || alloc::vec![what]);
    }

    pub(super) fn tell(&mut self, file: FileName, what: impl FnOnce() -> Vec<String>) {
        if let Some(descriptions) = &mut self.descriptions {
            descriptions.extend(what().into_iter().map(|line| (file, Remark(Subject::Line(line)))));
        }
    }

    /// Scans and describes a segment, and keeps none of its records.
    pub(super) fn examine_segment(&mut self, named: Named, bytes: &[u8]) -> Option<Scanned> {
        let (names, file) = (self.directory.names.as_ref()?, FileName::Segment(named.number));
        let scanned = scan_headers(named, bytes, Salt(names.salt), names.incarnation);
        let flushes = Intact::up_to(&scanned.flushes, names).map(Subject::Flushes);
        let subjects = flushes.into_iter().chain([Subject::Line(describe::stop(&scanned.stop))]);
        self.descriptions.as_mut()?.extend(subjects.map(|subject| (file, Remark(subject))));
        Some(scanned)
    }

    /// Returns the state that a node would recover, once the snapshot was read. Its entries are the
    /// stand-ins of [`Runs`].
    pub(crate) fn recall(&self, files: &dyn ReadFiles) -> Result<Option<Recalled>, StorageFault> {
        let (Some(names), Some(chain)) = (&self.directory.names, &self.chain) else {
            return Ok(None);
        };
        let base = names.snapshot.map_or_default(|snapshot| snapshot.last);
        let mut fold = Fold::keeping(Runs::default(), base, names.segments.first().copied());
        let segment = |flush: &Flush| flush.header.number.segment();
        let segments = chain.flushes.chunk_by(|one, next| segment(one) == segment(next));
        for intact in segments.filter_map(|flushes| Intact::up_to(flushes, names)) {
            for flush in intact.read(files)? {
                fold.take(&flush?).map_err(StorageFault::Damaged)?;
            }
        }
        Ok(Some(Recalled {
            committed: self.committed,
            incarnation: names.incarnation,
            term: fold.term.max(base.term),
            vote: fold.vote.clone(),
            base,
            entries: fold.take_entries_after_base().unwrap_or_default(),
            is_new: names.segments.is_empty(),
            is_reset: names.mark == Mark::Anew,
        }))
    }
}
