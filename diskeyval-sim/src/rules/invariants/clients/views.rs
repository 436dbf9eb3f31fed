//! Checks views and backups, and that the pages of a scan are parts of one state.

use core::hash::BuildHasher;

use bytes::Bytes;
use diskeyval_core::{Backup, BackupReader, BackupStream, Page, Read, Scan, View};
use diskeyval_proto::internal::SmallMap;
use xxhash_rust::xxh3::Xxh3DefaultBuilder;

use super::{Clients, Invocation, ProcessRun, rules};
use crate::rules::invariants::findings::Findings;
use crate::trace::notes::name;

/// Reads the bytes of a backup, if they are right.
fn read_again(backup: &BackupStream) -> Option<Backup> {
    let mut reader = BackupReader::default();
    for piece in backup.clone() {
        reader.push(&piece.ok()?).ok()?;
    }
    reader.finish().ok()
}

/// For the scan of each next page: the revision and the last key of the page before.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Scans(SmallMap<u64, (u64, Bytes)>);

/// Tells scans apart, whatever the length of their pages.
fn id_of(scan: Scan) -> u64 {
    Xxh3DefaultBuilder::new().hash_one(scan.limit(0))
}

impl Clients {
    /// Checks that a view has the state at its revision, and that this is recent enough.
    pub(super) fn check_view(
        &mut self,
        node: usize,
        invocation: Invocation,
        read: Read,
        view: &View,
        findings: &mut Findings,
    ) {
        let (ProcessRun { before, applied, .. }, revision) =
            (self.process_runs[node], view.revision());
        let is_right = view.iter().all(|(key, found)| {
            self.store.found_at(key, Some(found), revision, revision).is_some()
        });
        if !(before..=applied).contains(&revision)
            || !is_right
            || view.len() != self.store.keys_at(revision)
        {
            findings.broken(rules::OWN_STATE, || {
                let node = name(node);
                format!(
                    "{node} returns keys that differ from the state at revision {revision}; it \
                     has applied {before} to {applied}"
                )
            });
        }
        if revision < invocation.oldest_state(read) {
            findings.broken(rules::SEES_COMMITTED, || {
                let (node, before) = (name(node), invocation.committed);
                format!(
                    "{node} returns its keys at revision {revision}, but {before} was committed \
                     before the request"
                )
            });
        }
    }

    /// Checks that a view has a revision that the node has applied in this turn.
    pub(super) fn check_local_revision(&self, node: usize, view: &View, findings: &mut Findings) {
        let (ProcessRun { before, applied, .. }, revision) =
            (self.process_runs[node], view.revision());
        if !(before..=applied).contains(&revision) {
            findings.broken(rules::OWN_STATE, || {
                let node = name(node);
                format!(
                    "{node} returns its keys at revision {revision}, but has applied \
                             {before} to {applied}"
                )
            });
        }
    }

    /// Checks that a backup can be read, and has the keys that a view would have.
    pub(super) fn check_backup(
        &mut self,
        node: usize,
        invocation: Invocation,
        read: Read,
        backup: &BackupStream,
        findings: &mut Findings,
    ) {
        match read_again(backup) {
            Some(backup) => self.check_view(node, invocation, read, &backup.view(), findings),
            None => findings.broken(rules::OWN_STATE, || {
                format!("{} creates a backup that cannot be read", name(node))
            }),
        }
    }

    /// Checks the next page of a scan. The first one may be no older than the revision `from`.
    /// Returns its revision.
    pub(super) fn check_page(
        &mut self,
        who: &str,
        scan: &Scan,
        from: u64,
        page: &Page,
        findings: &mut Findings,
    ) -> u64 {
        let id = id_of(scan.clone());
        // An option is set if setting it changes nothing.
        let [is_reversed, has_keys_only] =
            [Scan::reversed, Scan::keys_only].map(|set| id_of(set(scan.clone())) == id);
        let before = self.scans.0.get(&id).cloned();
        let is_same_state =
            before.as_ref().map_or(page.revision >= from, |(at, _)| *at == page.revision);
        let is_after = |key: &Bytes| {
            before
                .as_ref()
                .is_none_or(|(_, last)| if is_reversed { key < last } else { key > last })
        };
        let mut rest: Vec<_> = self
            .store
            .found_all(page.revision, |key| scan.range().contains(key) && is_after(key))
            .collect();
        if is_reversed {
            rest.reverse();
        }
        rest.iter_mut().filter(|_| has_keys_only).for_each(|(_, found)| found.value.clear());
        let mut expected = rest.into_iter();
        let are_next =
            page.pairs.iter().all(|(key, found)| expected.next() == Some((key, found.clone())));
        // A scan that only counts has no pairs.
        let is_whole =
            page.next.is_some() || (page.pairs.len() + expected.count()) as u64 == page.count;
        if !(is_same_state && are_next && is_whole) {
            findings.broken(rules::PAGES_OF_ONE_STATE, || {
                let (revision, pairs) = (page.revision, page.pairs.len());
                format!(
                    "{who} gets a page of {pairs} keys at revision {revision}, which does not \
                     follow {before:?}"
                )
            });
        }
        if let (Some(next), Some((last, _))) = (&page.next, page.pairs.last()) {
            self.scans.0.insert(id_of(next.clone()), (page.revision, last.clone()));
        }
        page.revision
    }
}
