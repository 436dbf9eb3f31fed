//! Plans an `undo` from the history of watches. The whole plan is made before the first write,
//! which may push that history out.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::SmallSort;
use diskeyval_proto::internal::{Age, Lifetime, StatusExt, ViewExt, is_in_queue};
use diskeyval_proto::{Cause, Error, Expect, KeyRange, Update, View};

use super::named_deletion::Taken;
use super::{Fate, Step, Undo};
use crate::command::history::{replay, replay_all};
use crate::command::safety_copy::{self, NewPage, Pair, Writer};

/// Writes that each delete so many keys, with no longer pause, count as the batches of one
/// deletion.
const BATCH_KEYS: usize = 64;
const BATCH_PAUSE: Duration = Duration::from_secs(3);

/// A plan whose updates take so many bytes of the history is saved, so that it can be repeated.
const SAVED_FROM: usize = 1 << 20;

/// The updates of one key after the revision.
struct Updates {
    first: Update,
    last: Update,
    /// One of the updates has deleted a value that the operator may miss.
    has_loss: bool,
}

impl Undo<'_> {
    /// Returns `None` if the history is too short.
    pub(super) fn plan_from_history(&mut self, view: View) -> Result<Option<Vec<Step>>, Error> {
        let mut updates: BTreeMap<Bytes, Updates> = BTreeMap::new();
        let note = |update: Update| {
            let of_key = updates.entry(update.key.clone()).or_insert_with(|| Updates {
                first: update.clone(),
                last: update.clone(),
                has_loss: false,
            });
            of_key.has_loss |= update.cause == Cause::Deleted;
            of_key.last = update;
        };
        if !replay(self.node, &KeyRange::prefix(&self.prefix[..]), self.after, &view, note)? {
            return Ok(None);
        }
        let taken = self.taken().filter(|_| !self.overwrites);
        let mut plan: Vec<Step> = updates
            .into_values()
            .filter_map(|updates| self.decide(&view, &updates, taken.as_ref()))
            .collect();
        plan.small_sort_by_key(|step| step.revision);
        if let Some(first) = plan.first() {
            self.list_earlier_batches(&view, first.revision)?;
        }
        if !self.summary.dry_run && !self.overwrites {
            // The repair goes on without a copy.
            let _ = self.save(&plan);
        }
        Ok(Some(plan))
    }

    /// Returns the step that brings a key back, or else notes whether the key is to be listed.
    fn decide(
        &mut self,
        view: &View,
        Updates { first, last, has_loss }: &Updates,
        taken: Option<&Taken>,
    ) -> Option<Step> {
        let key = last.key.clone();
        // A deletion of many pages takes a while, and a key that was written until its turn gets
        // that value back.
        let is_deletion = last.value.is_none() && !taken.is_some_and(|taken| taken.excludes(last));
        let is_undone = last.revision <= self.until && (self.overwrites || is_deletion);
        let undone = if is_undone && !self.overwrites { last } else { first };
        let value = undone.previous.as_ref().map(|found| found.value.clone());
        let lifetime = if is_in_queue(&key) || view.has_lease(&key) {
            Lifetime::Leased
        } else {
            view.lifetime_before(undone)
        };
        // With `--overwrite`, the same value may need its former TTL.
        let fate = if value == last.value && (value.is_none() || !is_undone) {
            let is_lost =
                first.revision <= self.until && !is_undone && last.value.is_none() && *has_loss;
            is_lost.then_some(Fate::WrittenSince)?
        } else if is_undone || lifetime == Lifetime::Leased {
            let unchanged =
                if last.value.is_some() { Expect::Revision(last.revision) } else { Expect::Absent };
            return Some(Step { key, value, lifetime, unchanged, revision: last.revision });
        } else {
            Fate::WrittenSince
        };
        self.fates.insert(key, fate);
        None
    }

    /// The history of one key shows only the batch of that key, so an operator easily names a
    /// revision within a deletion.
    fn list_earlier_batches(&mut self, view: &View, mut next: u64) -> Result<(), Error> {
        let note = |batches: &mut BTreeMap<u64, Vec<Bytes>>, update: Update| {
            if update.revision <= self.after
                && update.cause == Cause::Deleted
                && view.find(&update.key).is_none()
            {
                batches.entry(update.revision).or_default().push(update.key);
            }
        };
        let (_, batches) =
            replay_all(self.node, &KeyRange::prefix(&self.prefix[..]), &self.status, view, note)?;
        let age = |revision| {
            let (Age::About(age) | Age::Over(age)) = self.status.age_of(revision);
            age
        };
        for (revision, keys) in
            batches.into_iter().rev().filter(|(_, keys)| keys.len() >= BATCH_KEYS)
        {
            // Old ages are less exact.
            if age(revision) > age(next) + age(next) / 16 + BATCH_PAUSE {
                break;
            }
            self.fates.extend(keys.into_iter().map(|key| (key, Fate::DeletedBefore)));
            (next, self.summary.earlier_revision) = (revision, Some(revision - 1));
        }
        Ok(())
    }

    fn save(&self, plan: &[Step]) -> Result<(), String> {
        if pairs(plan)
            .map(|(key, value, _)| key.len() + value.len() + size_of::<Update>())
            .sum::<usize>()
            < SAVED_FROM
        {
            return Ok(());
        }
        let copy = Writer::create(
            &safety_copy::find_room(
                self.node,
                &self.status,
                pairs(plan).map(|(key, value, _)| (Bytes::copy_from_slice(key), value)),
            )?,
            &self.status,
            &self.prefix,
            self.after,
        )?;
        let pages = plan.chunk_by(|one, other| one.revision == other.revision);
        let pages = Vec::from_iter(
            pages.map(|page| NewPage::deleted(page[0].revision, pairs(page).collect())),
        );
        // A part of the plan would later pass for all of it.
        copy.save(&pages).inspect_err(|_| _ = copy.0.remove())
    }
}

/// Returns the keys that a plan brings back.
fn pairs(plan: &[Step]) -> impl Iterator<Item = Pair<'_>> {
    let restored =
        plan.iter().filter(|step| matches!(step.lifetime, Lifetime::Unlimited | Lifetime::Left(_)));
    restored.filter_map(|step| Some((&step.key[..], step.value.as_deref()?, step.lifetime)))
}
