//! Tells the deletion that an operator has named from others, which may have revoked a key on
//! purpose.

use std::collections::BTreeMap;

use bytes::Bytes;
use diskeyval_proto::internal::{Lifetime, ViewExt};
use diskeyval_proto::{Cause, Error, KeyRange, Update, View};

use super::{LISTED, Undo, refused};
use crate::clock::since_1970;
use crate::command::history::replay;
use crate::command::safety_copy::Reader;
use crate::command::text;

/// What one `delete --prefix` has taken.
pub(super) struct Taken {
    /// The revision before the deletion.
    after: u64,
    /// For each key, the latest revision at which that can have happened.
    keys: BTreeMap<Bytes, u64>,
}

impl Taken {
    /// Returns `true` if another program has deleted a key while the deletion ran.
    pub(super) fn excludes(&self, deletion: &Update) -> bool {
        deletion.revision > self.after
            && self.keys.get(&deletion.key).is_none_or(|last| deletion.revision > *last)
    }
}

impl Undo<'_> {
    /// Opens the copies that have all keys of the prefix, and begin at the revision or later; the
    /// newest first.
    fn later_copies(&self) -> impl Iterator<Item = Reader> {
        Reader::all(self.node, &self.status)
            .filter(|copy| copy.after >= self.after && self.prefix.starts_with(&copy.prefix))
    }

    /// Returns what a `delete --prefix` has taken, if the range ends with one.
    pub(super) fn taken(&self) -> Option<Taken> {
        let mut copy = self.later_copies().find(|copy| copy.after < self.until)?;
        let (mut keys, mut end) = (BTreeMap::new(), None);
        while let Some(page) = copy.next_page(since_1970()).ok()? {
            end = (!page.is_open).then_some(page.revision);
            for (key, ..) in page.pairs {
                // Unless a later page has a doubtful key, a program has deleted it.
                if page.is_doubtful {
                    keys.remove(&key)
                } else {
                    keys.insert(key, page.revision)
                };
            }
        }
        (end == Some(self.until)).then_some(Taken { after: copy.after, keys })
    }

    /// Returns `true` if the revision itself has deleted a key. The operator may then mean that
    /// deletion, and not the next one.
    fn deletes_at_revision(&self, view: &View) -> Result<bool, Error> {
        let mut deletes = false;
        let note = |update: Update| {
            deletes |= update.revision == self.after && update.cause == Cause::Deleted
        };
        replay(
            self.node,
            &KeyRange::prefix(&self.prefix[..]),
            self.after.saturating_sub(1),
            view,
            note,
        )?;
        Ok(deletes)
    }

    /// Returns the end of the `delete --prefix` that has begun at the revision, or else of the only
    /// deletion after it.
    pub(super) fn find_until(&self, view: &View) -> Result<u64, Error> {
        let copies = self.later_copies().filter(|_| !self.overwrites);
        let saved = Vec::from_iter(
            copies.filter_map(|mut copy| Some((copy.after, copy.last_revision(u64::MAX)?))),
        );
        if let Some((_, (until, false))) = saved.iter().find(|(after, _)| *after == self.after) {
            return Ok(*until);
        }
        // For each range, one of its keys.
        let mut ranges =
            BTreeMap::from_iter(saved.iter().map(|(after, (until, _))| ((*after, *until), None)));
        let note = |update: Update| {
            let counts =
                update.cause == Cause::Deleted || self.overwrites && update.cause != Cause::Expired;
            if counts && view.lifetime_before(&update) != Lifetime::Leased {
                let mut saved = saved.iter().map(|(after, (until, _))| (*after, *until));
                let range =
                    saved.find(|(after, until)| (after + 1..=*until).contains(&update.revision));
                let key = ranges
                    .entry(range.unwrap_or((update.revision - 1, update.revision)))
                    .or_default();
                key.get_or_insert(update.key);
            }
        };
        let is_known =
            replay(self.node, &KeyRange::prefix(&self.prefix[..]), self.after, view, note)?;
        match (ranges.keys().next(), ranges.len()) {
            (None, _) if is_known => return Ok(self.after),
            (Some(&(_, until)), 1) if is_known && !self.deletes_at_revision(view)? => {
                return Ok(until);
            }
            _ => {}
        }
        let (prefix, overwrite) =
            (text::quoted(&self.prefix), if self.overwrites { " --overwrite" } else { "" });
        let ways = ranges.iter().take(LISTED).map(|((after, until), key)| {
            let example =
                key.as_ref().map(|key| format!(" for keys such as {:.200}", text::quoted(key)));
            format!("; `undo {prefix} {after} {until}{overwrite}`{}", example.unwrap_or_default())
        });
        let more =
            (ranges.len() > LISTED).then(|| format!("; there are {} more", ranges.len() - LISTED));
        Err(refused(format!(
            "later writes may be meant to stay, so nothing was changed: give UNTIL, the last \
             revision of the mistake{}",
            ways.chain(more).collect::<String>()
        )))
    }
}
