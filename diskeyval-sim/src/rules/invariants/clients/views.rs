//! Checks views and backups, and that the pages of a scan are parts of one state.

use std::collections::BTreeMap;

use bytes::Bytes;
use diskeyval_core::{Backup, BackupReader, BackupStream, KeyRange, Page, Read, View};

use super::{Clients, Life, Then};
use crate::rules::invariants::findings::Findings;
use crate::trace::notes::name;

/// Reads the bytes of a backup, if they are right.
pub(super) fn read_again(backup: &BackupStream) -> Option<Backup> {
    let mut reader = BackupReader::default();
    for piece in backup.clone() {
        reader.push(&piece.ok()?).ok()?;
    }
    reader.finish().ok()
}

/// The scans that go on: the revision and the last key of the page before. They are found by the end of their range, so each
/// needs one of its own.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Scans(BTreeMap<Bytes, (u64, Bytes)>);

impl Clients {
    /// Checks that a view has the state at its revision, and that this is recent enough.
    pub(super) fn check_view(
        &mut self,
        node: usize,
        then: Then,
        read: Read,
        view: &View,
        findings: &mut Findings,
    ) {
        let (Life { before, applied, .. }, revision) = (self.lives[node], view.revision());
        let is_right = view
            .iter()
            .all(|(key, found)| self.store.found_at(key, Some(found), revision, revision).is_some());
        if !(before..=applied).contains(&revision) || !is_right || view.len() != self.store.keys_at(revision)
        {
            findings.broken("E7", || {
                let node = name(node);
                format!("{node} returns keys that differ from the state at revision {revision}; it has applied {before} to {applied}")
            });
        }
        if read != Read::Local && revision < then.committed {
            findings.broken("E8", || {
                let (node, before) = (name(node), then.committed);
                format!(
                    "{node} returns its keys at revision {revision}, but {before} was committed before the request"
                )
            });
        }
    }

    /// Checks the next page of a scan. The first one may be no older than the revision `from`. Returns its revision.
    pub(super) fn check_page(
        &mut self,
        who: &str,
        range: &KeyRange,
        from: u64,
        page: &Page,
        findings: &mut Findings,
    ) -> Option<u64> {
        let end = range.end()?;
        let before = self.scans.0.remove(end);
        let is_same_state = before.as_ref().map_or(page.revision >= from, |(at, _)| *at == page.revision);
        let after = before.as_ref().map(|(_, last)| last);
        let is_next = |key: &Bytes| range.contains(key) && after.is_none_or(|after| key > after);
        let mut expected = self.store.found_all(page.revision, is_next);
        let are_next = page
            .pairs
            .iter()
            .all(|(key, found)| expected.next().is_some_and(|next| next == (key, found.clone())));
        // A scan that only counts has no pairs.
        let is_whole = page.next.is_some() || (page.pairs.len() + expected.count()) as u64 == page.count;
        if !(is_same_state && are_next && is_whole) {
            findings.broken("C5", || {
                let (revision, pairs) = (page.revision, page.pairs.len());
                format!("{who} gets a page of {pairs} keys at revision {revision}, which does not follow {before:?}")
            });
        }
        if let (Some(_), Some((last, _))) = (&page.next, page.pairs.last()) {
            self.scans.0.insert(end.clone(), (page.revision, last.clone()));
        }
        Some(page.revision)
    }

    /// A scan has failed. Its program has to begin it again.
    pub(super) fn scan_has_failed(&mut self, range: &KeyRange) {
        if let Some(end) = range.end() {
            self.scans.0.remove(end);
        }
    }
}
