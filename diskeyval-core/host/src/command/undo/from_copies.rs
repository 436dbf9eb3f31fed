//! Restores keys from safety copies. Of several saved values of a key, the latest counts.

use std::collections::BTreeSet;

use bytes::Bytes;
use diskeyval_proto::internal::{StatusExt, ViewExt};
use diskeyval_proto::{Error, Expect, Refusal};

use super::{Fate, Step, Undo};
use crate::clock::since_1970;
use crate::command::safety_copy::{Page, Reader};
use crate::command::text;
use crate::error::io_error_text;

/// Values are written once so many bytes of them are in memory.
const MAX_BYTES: usize = 4 << 20;

fn refused(why: String) -> Error {
    Refusal::ByNode { why, is_temporary: false }.into()
}

impl Undo<'_> {
    pub(super) fn restore_copies(&mut self) -> Result<(), Error> {
        let (status, mut seen, mut narrower) = (self.status.clone(), BTreeSet::new(), Vec::new());
        let (prefix, after, until) = (self.prefix.clone(), self.after, self.until.unwrap_or(u64::MAX));
        let copies = || Reader::all(&status);
        // A copy of a longer prefix cannot stand for all that was deleted.
        for mut copy in copies().filter(|copy| copy.after < until) {
            if prefix.starts_with(&copy.prefix) {
                while !self.summary.from_copy
                    && let Ok(Some(page)) = copy.next_page(since_1970())
                {
                    self.summary.from_copy = page.revision > after && page.revision <= until;
                }
            } else if copy.prefix.starts_with(&prefix) && copy.after >= after && narrower.len() < 3 {
                narrower.push(format!("`undo {} {}`, ", text::quoted(&copy.prefix), copy.after));
            }
        }
        if !self.summary.from_copy || self.overwrites {
            let first = if self.summary.from_copy {
                "the same without --overwrite, ".into()
            } else {
                narrower.concat()
            };
            let restart = match status.activity().directory {
                Some(_) => "; a restart with a larger `historyBytes` reaches back to the last snapshot",
                None => "",
            };
            return Err(refused(format!(
                "the history of this node reaches back only to revision {}, so nothing was changed: try {first}the node at which \
                 `delete --prefix` ran, or one that has run for longer, or take the keys from a backup (`diskeyval backup export`, and \
                 for overwritten keys `import --between`){restart}",
                status.history_after()
            )));
        }
        let mut overlapping =
            copies().filter(|copy| prefix.starts_with(&copy.prefix) || copy.prefix.starts_with(&prefix));
        overlapping.try_for_each(|copy| self.restore_copy(copy, &mut seen))
    }

    /// `seen` has the keys that later deletions have decided.
    fn restore_copy(&mut self, mut copy: Reader, seen: &mut BTreeSet<Bytes>) -> Result<(), Error> {
        let (began, mut earlier, mut is_used) = (copy.after, Vec::new(), false);
        let path = copy.path.clone();
        let unreadable = |error| {
            refused(format!("cannot read {path}: {}; mend or remove that file", io_error_text(&error)))
        };
        let mut next = copy.next_page(since_1970()).map_err(unreadable)?;
        while let Some(Page { revision, is_open, is_doubtful, pairs, .. }) = next {
            next = copy.next_page(since_1970()).map_err(unreadable)?;
            // The next page has the keys that have changed before they could be deleted.
            let saved_again: BTreeSet<&Bytes> =
                next.iter().flat_map(|page| &page.pairs).map(|(key, ..)| key).collect();
            let (view, mut plan, mut bytes) = (self.node.view()?, Vec::new(), 0);
            is_used |= revision > self.after;
            // The history would not do, since the writes of this command push it out. One deletion of an open page is its own.
            let keys = Vec::from_iter(pairs.iter().map(|(key, ..)| &key[..]));
            let deletions = view.count_deletions(&keys, revision.saturating_sub(is_open.into()));
            for ((key, offset, lifetime), deletions) in pairs.into_iter().zip(deletions) {
                let found = view.find(&key);
                if !key.starts_with(&self.prefix) || saved_again.contains(&key) || seen.contains(&key) {
                    continue;
                } else if revision <= self.after {
                    earlier.extend(found.is_none().then_some(key));
                    continue;
                } else if self.until.is_some_and(|until| revision > until) {
                    // This deletion is no part of the mistake. It only shows that the key must not come back.
                    if found.is_none() {
                        seen.insert(key.clone());
                        self.fates.insert(key, Fate::WrittenSince);
                    }
                    continue;
                } else if found.is_none() && deletions > is_open.into() {
                    // Another copy may have the later value.
                    self.fates.insert(key, Fate::WrittenSince);
                    continue;
                }
                seen.insert(key.clone());
                let Some(offset) = offset else {
                    self.fates.insert(key, Fate::Leased);
                    continue;
                };
                if bytes >= MAX_BYTES {
                    self.write(&std::mem::take(&mut plan))?;
                    bytes = 0;
                }
                let value = copy.value_at(offset).map_err(unreadable)?;
                bytes += value.len();
                if found.is_none() && !is_doubtful {
                    plan.push(Step {
                        key,
                        value: Some(value),
                        lifetime,
                        unchanged: Expect::Absent,
                        revision,
                    });
                } else if found.is_none_or(|found| found.value != value) {
                    self.fates.insert(key, Fate::WrittenSince);
                }
            }
            drop(view);
            self.write(&plan)?;
        }
        if is_used && !earlier.is_empty() {
            self.fates.extend(earlier.into_iter().map(|key| (key, Fate::DeletedBefore)));
            self.summary.earlier_revision = Some(began);
        }
        Ok(())
    }
}
