//! Restores keys from safety copies, if the history is too short.
//!
//! A copy has a *page* for each write of a `delete --prefix`. The copies are read from the newest
//! to the oldest, so of several saved values of a key, the latest counts. The *range* is the
//! revisions that the operator wants undone.
//!
//! For each key of a page, the first row that fits applies. Older pages skip a *settled* key.
//!
//! | The page is | The key is | Its fate | Settled |
//! |---|---|---|---|
//! | anywhere | outside the prefix, on the next page too, or settled | none | |
//! | outside the range | present | none | |
//! | before the range | absent | `DeletedBefore`, if its copy reaches further | |
//! | after the range | absent | `WrittenSince` | yes |
//! | in the range | absent, and was deleted again later | `WrittenSince` | |
//! | in the range | saved without a value, for its lease; or in the queue of a lock | `Leased` | yes |
//! | in the range | present with the saved value | none | yes |
//! | in the range | present with another value, or its saved value is doubtful | `WrittenSince` | yes |
//! | in the range | absent | restored | yes |

use std::collections::BTreeSet;
use std::io;

use bytes::Bytes;
use diskeyval_proto::internal::{SmallSort, StatusExt, ViewExt, is_in_queue};
use diskeyval_proto::{Error, Expect, View};

use super::{Fate, LISTED, Step, Undo, refused};
use crate::clock::since_1970;
use crate::command::safety_copy::{Page, Reader};
use crate::command::text;
use crate::error::io_error_text;

/// Values are written once so many bytes of them are in memory.
const MAX_BYTES: usize = 4 << 20;

/// A deletion that reaches into the range, and has a copy.
struct Deletion {
    prefix: Vec<u8>,
    /// The revision before the deletion.
    after: u64,
    /// Its last revision within the range.
    end: u64,
    /// The file of the copy.
    path: String,
}

/// What the pages that were read so far mean for the remaining ones.
struct Progress<'d> {
    /// The deletion that has ended first.
    oldest: &'d Deletion,
    /// The keys about which a later deletion has decided.
    settled: BTreeSet<Bytes>,
}

impl Undo<'_> {
    pub(super) fn restore_copies(&mut self) -> Result<(), Error> {
        let (node, status, prefix) = (self.node, self.status.clone(), self.prefix.clone());
        let has_all_keys = |of_copy: &[u8]| prefix.starts_with(of_copy);
        let copies = || {
            Reader::all(node, &status)
                .filter(|copy| has_all_keys(&copy.prefix) || copy.prefix.starts_with(&prefix))
        };
        let deletions = Vec::from_iter(copies().filter_map(|copy| self.deletion_in_range(copy)));
        // A copy of a longer prefix cannot stand for all that was deleted.
        self.summary.from_copy = deletions.iter().any(|deletion| has_all_keys(&deletion.prefix));
        let oldest = deletions.iter().min_by_key(|deletion| deletion.end);
        // Copies have no overwritten values.
        let Some(oldest) = oldest.filter(|_| self.summary.from_copy && !self.overwrites) else {
            return Err(self.history_too_short(&deletions));
        };
        self.require_whole_range(copies().filter(|copy| has_all_keys(&copy.prefix)))?;
        let mut progress = Progress { oldest, settled: BTreeSet::new() };
        copies().try_for_each(|copy| self.restore_copy(copy, &mut progress))
    }

    fn restore_copy(&mut self, mut copy: Reader, progress: &mut Progress<'_>) -> Result<(), Error> {
        let mut deleted_before = Vec::new();
        let mut reaches_further = false;
        let mut next = next_page(&mut copy)?;
        while let Some(mut page) = next {
            next = next_page(&mut copy)?;
            // The next page has the keys that have changed before they could be deleted.
            let saved_again =
                BTreeSet::from_iter(next.iter().flat_map(|next| &next.pairs).map(|(key, ..)| key));
            page.pairs.retain(|(key, ..)| {
                key.starts_with(&self.prefix)
                    && !saved_again.contains(key)
                    && !progress.settled.contains(key)
            });
            let view = self.node.view()?;
            self.require_later_deletions(&view, progress.oldest)?;
            reaches_further |= page.revision > self.after;
            if page.revision <= self.after {
                deleted_before.extend(absent_keys(page, &view));
            } else if page.revision > self.until {
                // This deletion is no part of the mistake. It only shows that its keys must not
                // come back.
                for key in absent_keys(page, &view) {
                    progress.settled.insert(key.clone());
                    self.fates.insert(key, Fate::WrittenSince);
                }
            } else {
                self.restore_page(&mut copy, page, view, &mut progress.settled)?;
            }
        }
        if reaches_further && !deleted_before.is_empty() {
            self.fates.extend(deleted_before.into_iter().map(|key| (key, Fate::DeletedBefore)));
            self.summary.earlier_revision = Some(copy.after);
        }
        Ok(())
    }

    /// Restores the keys of a page in the range.
    fn restore_page(
        &mut self,
        copy: &mut Reader,
        page: Page,
        view: View,
        settled: &mut BTreeSet<Bytes>,
    ) -> Result<(), Error> {
        let deleted_again = deleted_again(&page, &view);
        let Page { revision, is_doubtful, pairs, .. } = page;
        let mut plan = Vec::new();
        let mut bytes = 0;
        for ((key, offset, lifetime), was_deleted_again) in pairs.into_iter().zip(deleted_again) {
            let present = view.find(&key);
            if present.is_none() && was_deleted_again {
                // The key is not settled, since another copy may have the later value.
                self.fates.insert(key, Fate::WrittenSince);
                continue;
            }
            settled.insert(key.clone());
            // A stray key in the queue of a lock can be deleted, but not written.
            let Some(offset) = offset.filter(|_| !is_in_queue(&key)) else {
                self.fates.insert(key, Fate::Leased);
                continue;
            };
            if bytes >= MAX_BYTES {
                self.write(&std::mem::take(&mut plan))?;
                bytes = 0;
            }
            let value = copy.value_at(offset).map_err(|error| unreadable(copy, &error))?;
            bytes += value.len();
            match present {
                Some(present) if present.value == value => {}
                None if !is_doubtful => {
                    let unchanged = Expect::Absent;
                    plan.push(Step { key, value: Some(value), lifetime, unchanged, revision });
                }
                _ => _ = self.fates.insert(key, Fate::WrittenSince),
            }
        }
        // While it lives, a view keeps the memory of all that is overwritten.
        drop(view);
        self.write(&plan)
    }

    fn deletion_in_range(&self, mut copy: Reader) -> Option<Deletion> {
        if copy.after >= self.until {
            return None;
        }
        let (end, _) = copy.last_revision(self.until)?;
        let Reader { prefix, after, path, .. } = copy;
        (end > self.after).then_some(Deletion { prefix, after, end, path })
    }

    /// Returns the refusal if these deletions cannot take the place of the history.
    fn history_too_short(&self, deletions: &[Deletion]) -> Error {
        let first: String = if self.summary.from_copy {
            "the same without --overwrite, ".into()
        } else {
            let way = |one: &Deletion| way_to_undo(&one.prefix, one.after, one.end);
            deletions.iter().take(LISTED).map(way).collect()
        };
        let restart = match self.status.activity().directory {
            Some(_) => "; a restart with a larger `historyBytes` reaches back to the last snapshot",
            None => "",
        };
        let lack = match self.status.history_after() {
            oldest if oldest > self.after => format!("reaches back only to revision {oldest}"),
            _ => "no longer has all versions of large values among these keys".into(),
        };
        refused(format!(
            "the history of this node {lack}, so nothing was changed: try {first}the node at which \
             `delete --prefix` ran, or one that has run for longer, or take the keys from a backup \
             (`diskeyval backup export`, and for overwritten keys `import --between`){restart}"
        ))
    }

    /// Refuses to go on if the range may have other deletions than those of these copies, since
    /// their keys would stay absent.
    fn require_whole_range(&self, copies: impl Iterator<Item = Reader>) -> Result<(), Error> {
        if self.is_forced {
            return Ok(());
        }
        let mut saved: Vec<(u64, u64)> = copies
            .filter(|copy| copy.after < self.until)
            .filter_map(|mut copy| {
                let (end, is_open) = copy.last_revision(u64::MAX)?;
                // The revision of an open page is not known.
                let end = if is_open { end.max(self.until) } else { end };
                (is_open || end > self.after).then_some((copy.after, end))
            })
            .collect();
        saved.small_sort();
        let view = self.node.view()?;
        let mut covered = self.after;
        // The empty range at the end checks the gap after the last copy.
        for (after, end) in saved.iter().copied().chain([(self.until, self.until)]) {
            if covered < after && !view.has_no_deletions(covered, after) {
                let way = |(after, end): &(u64, u64)| way_to_undo(&self.prefix, *after, *end);
                let ways: String = saved.iter().take(LISTED).map(way).collect();
                return Err(refused(format!(
                    "the history of this node is too short, and no safety copy has what was \
                     deleted after revision {covered}, so nothing was changed: try {ways}or \
                     --force for all that the copies have, and take the other keys from a backup \
                     (`diskeyval backup export`)"
                )));
            }
            covered = covered.max(end);
        }
        Ok(())
    }

    /// Refuses to go on if a key may have been set and deleted again, and the node would not know.
    fn require_later_deletions(&self, view: &View, oldest: &Deletion) -> Result<(), Error> {
        let Deletion { end, path, .. } = oldest;
        if self.is_forced || view.knows_deletions_since(*end) {
            return Ok(());
        }
        Err(refused(format!(
            "this node has forgotten which keys were deleted after revision {end}, so a revoked \
             key could come back: `import` the lines that you need of {path}, or add --force to \
             restore all of its keys that are absent"
        )))
    }
}

fn absent_keys(page: Page, view: &View) -> impl Iterator<Item = Bytes> {
    page.pairs.into_iter().map(|(key, ..)| key).filter(|key| view.find(key).is_none())
}

/// Returns for each key of a page whether a later write has deleted it, too. The history would not
/// tell, since the writes of this command push it out.
fn deleted_again(page: &Page, view: &View) -> Vec<bool> {
    let (since, own_deletions) = match page.is_open {
        false => (page.revision, 0),
        // Only the earliest revision of this page is known, so the count includes its own deletion.
        true => (page.revision.saturating_sub(1), 1),
    };
    let keys = Vec::from_iter(page.pairs.iter().map(|(key, ..)| &key[..]));
    view.count_deletions(&keys, since).into_iter().map(|count| count > own_deletions).collect()
}

fn next_page(copy: &mut Reader) -> Result<Option<Page>, Error> {
    copy.next_page(since_1970()).map_err(|error| unreadable(copy, &error))
}

fn unreadable(copy: &Reader, error: &io::Error) -> Error {
    let (path, why) = (&copy.path, io_error_text(error));
    refused(format!("cannot read {path}: {why}; mend or remove that file"))
}

/// Returns a command as an item of the list in a refusal.
fn way_to_undo(prefix: &[u8], after: u64, end: u64) -> String {
    format!("`undo {} {after} {end}`, ", text::quoted(prefix))
}
