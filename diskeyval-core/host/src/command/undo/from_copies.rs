//! Restores keys from safety copies. Of several saved values of a key, the latest counts.

use std::collections::BTreeSet;

use bytes::Bytes;
use diskeyval_proto::internal::{SmallSort, StatusExt, ViewExt};
use diskeyval_proto::{Error, Expect, View};

use super::{Fate, LISTED, Step, Undo, refused};
use crate::clock::since_1970;
use crate::command::safety_copy::{Page, Reader};
use crate::command::text;
use crate::error::io_error_text;

/// Values are written once so many bytes of them are in memory.
const MAX_BYTES: usize = 4 << 20;

/// The copy in the range whose deletion has ended first.
struct Oldest {
    end: u64,
    path: String,
}

impl Undo<'_> {
    pub(super) fn restore_copies(&mut self) -> Result<(), Error> {
        let (status, mut seen, mut narrower) = (self.status.clone(), BTreeSet::new(), Vec::new());
        let (prefix, after, until) = (self.prefix.clone(), self.after, self.until);
        let node = self.node;
        let copies = || {
            Reader::all(node, &status)
                .filter(|copy| prefix.starts_with(&copy.prefix) || copy.prefix.starts_with(&prefix))
        };
        let mut oldest = Oldest { end: u64::MAX, path: String::new() };
        for mut copy in copies().filter(|copy| copy.after < until) {
            let Some((end, _)) = copy.last_revision(until).filter(|(end, _)| *end > after) else {
                continue;
            };
            // A copy of a longer prefix cannot stand for all that was deleted.
            if prefix.starts_with(&copy.prefix) {
                self.summary.from_copy = true;
            } else if narrower.len() < 3 {
                narrower.push(format!(
                    "`undo {} {} {end}`, ",
                    text::quoted(&copy.prefix),
                    copy.after
                ));
            }
            if end < oldest.end {
                oldest = Oldest { end, path: copy.path };
            }
        }
        if !self.summary.from_copy || self.overwrites {
            let first = if self.summary.from_copy {
                "the same without --overwrite, ".into()
            } else {
                narrower.concat()
            };
            let restart = match status.activity().directory {
                Some(_) => {
                    "; a restart with a larger `historyBytes` reaches back to the last snapshot"
                }
                None => "",
            };
            let lack = match status.history_after() {
                oldest if oldest > self.after => format!("reaches back only to revision {oldest}"),
                _ => "no longer has all versions of large values among these keys".into(),
            };
            return Err(refused(format!(
                "the history of this node {lack}, so nothing was changed: try {first}the node at \
                 which `delete --prefix` ran, or one that has run for longer, or take the keys \
                 from a backup (`diskeyval backup export`, and for overwritten keys `import \
                 --between`){restart}"
            )));
        }
        self.require_whole_range(copies().filter(|copy| prefix.starts_with(&copy.prefix)))?;
        copies().try_for_each(|copy| self.restore_copy(copy, &mut seen, &oldest))
    }

    /// Refuses to go on if the range may have other deletions than those of these copies, since
    /// their keys would stay absent.
    fn require_whole_range(&self, copies: impl Iterator<Item = Reader>) -> Result<(), Error> {
        if self.is_forced {
            return Ok(());
        }
        let mut saved: Vec<(u64, u64)> = copies
            .filter(|copy| copy.after < self.until)
            .filter_map(|mut copy| match copy.last_revision(u64::MAX)? {
                // The revision of an open page is not known.
                (end, true) => Some((copy.after, end.max(self.until))),
                (end, false) => (end > self.after).then_some((copy.after, end)),
            })
            .collect();
        saved.small_sort();
        let (view, mut covered) = (self.node.view()?, self.after);
        for (after, end) in saved.iter().copied().chain([(self.until, self.until)]) {
            if covered < after && !view.has_no_deletions(covered, after) {
                let prefix = text::quoted(&self.prefix);
                let ways = saved
                    .iter()
                    .take(LISTED)
                    .map(|(after, end)| format!("`undo {prefix} {after} {end}`, "));
                return Err(refused(format!(
                    "the history of this node is too short, and no safety copy has what was \
                     deleted after revision {covered}, so nothing was changed: try {}or --force \
                     for all that the copies have, and take the other keys from a backup \
                     (`diskeyval backup export`)",
                    ways.collect::<String>()
                )));
            }
            covered = covered.max(end);
        }
        Ok(())
    }

    /// Refuses to go on if a key may have been set and deleted again, and the node would not know.
    fn require_later_deletions(
        &self,
        view: &View,
        Oldest { end, path }: &Oldest,
    ) -> Result<(), Error> {
        if self.is_forced || view.knows_deletions_since(*end) {
            return Ok(());
        }
        Err(refused(format!(
            "this node has forgotten which keys were deleted after revision {end}, so a revoked \
             key could come back: `import` the lines that you need of {path}, or add --force to \
             restore all of its keys that are absent"
        )))
    }

    /// `seen` has the keys that later deletions have decided.
    fn restore_copy(
        &mut self,
        mut copy: Reader,
        seen: &mut BTreeSet<Bytes>,
        oldest: &Oldest,
    ) -> Result<(), Error> {
        let (began, mut earlier, mut is_used) = (copy.after, Vec::new(), false);
        let path = copy.path.clone();
        let unreadable = |error| {
            refused(format!(
                "cannot read {path}: {}; mend or remove that file",
                io_error_text(&error)
            ))
        };
        let mut next = copy.next_page(since_1970()).map_err(unreadable)?;
        while let Some(Page { revision, is_open, is_doubtful, pairs, .. }) = next {
            next = copy.next_page(since_1970()).map_err(unreadable)?;
            // The next page has the keys that have changed before they could be deleted.
            let saved_again: BTreeSet<&Bytes> =
                next.iter().flat_map(|page| &page.pairs).map(|(key, ..)| key).collect();
            let (view, mut plan, mut bytes) = (self.node.view()?, Vec::new(), 0);
            self.require_later_deletions(&view, oldest)?;
            is_used |= revision > self.after;
            // The history would not do, since the writes of this command push it out. One deletion
            // of an open page is its own.
            let keys = Vec::from_iter(pairs.iter().map(|(key, ..)| &key[..]));
            let deletions = view.count_deletions(&keys, revision.saturating_sub(is_open.into()));
            for ((key, offset, lifetime), deletions) in pairs.into_iter().zip(deletions) {
                let found = view.find(&key);
                if !key.starts_with(&self.prefix)
                    || saved_again.contains(&key)
                    || seen.contains(&key)
                {
                    continue;
                } else if revision <= self.after {
                    earlier.extend(found.is_none().then_some(key));
                    continue;
                } else if revision > self.until {
                    // This deletion is no part of the mistake. It only shows that the key must not
                    // come back.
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
