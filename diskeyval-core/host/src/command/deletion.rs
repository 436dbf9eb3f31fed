//! `delete --prefix`: saves and deletes keys page by page, for as long as its caller waits. A key
//! that is created meanwhile may stay. The keys of locks stay, since their holders still work.
//!
//! The copy must never pass an older value for the last one. So a key is deleted only at its saved
//! revision. The keys that programs have written meanwhile are saved once more, as doubtful, and
//! deleted without a condition: a busy key would never match.

use bytes::Bytes;
use diskeyval_proto::internal::{
    Action, Condition, KeyRangeExt, Lifetime, OpExt, ViewExt, is_lock_key,
};
use diskeyval_proto::{Error, Expect, KeyRange, Op, OpResult, Read, Refusal, Scan, Status, View};

use super::history::replay;
use super::retries::Steps;
use super::safety_copy::{self, NewPage, Pair, Reader, Writer};
use super::{Answer, Awaited, Failed, Operator, Reply, caller_has_left, text};
use crate::api::lock_queue::QUEUES;
use crate::disk::deleted::SafetyCopies;
use crate::log::{self, info, warn};

/// A step ends once its values have this size. Each node hashes and frees them in one turn.
const STEP_BYTES: usize = 64 << 20;

/// Returns where a copy of the keys with a prefix would lie, or why there would be none.
fn find_room(node: &Operator, prefix: &[u8]) -> Result<(SafetyCopies, Status), String> {
    let (status, view) = node
        .status()
        .and_then(|status| Ok((status, node.view()?)))
        .map_err(|error| error.to_string())?;
    let pairs =
        view.pairs(&KeyRange::prefix(prefix)).map(|(key, found)| (key.to_bytes(), found.value));
    safety_copy::find_room(node, &status, pairs).map(|deleted| (deleted, status))
}

/// Answers where a deletion would save a copy, or why it would not.
pub(super) fn locate_copy(node: &Operator, prefix: &[u8]) -> Answer {
    let (deleted, _) = find_room(node, prefix).map_err(Failed::refused)?;
    Ok(Reply::Directory(deleted.path().display().to_string()))
}

/// Answers where the latest deletion of a prefix with a copy has begun, if that
/// is within these revisions.
pub(super) fn locate_beginning(node: &Operator, prefix: &[u8], earliest: u64, until: u64) -> Reply {
    let copy = node.status().ok().and_then(|status| {
        Reader::all(node, &status)
            .find(|copy| copy.prefix == prefix && (earliest..until).contains(&copy.after))
    });
    copy.map_or(Reply::Absent, |copy| Reply::Revision(copy.after))
}

fn without_copy(why: String) -> Error {
    Refusal::ByNode {
        why: format!("{why}; --no-copy deletes without a safety copy"),
        is_temporary: false,
    }
    .into()
}

struct Deletion<'d> {
    node: &'d Operator,
    steps: Steps<'d>,
    count: u64,
    /// The revision before the first write, and that of the last.
    before: u64,
    until: u64,
}

impl Deletion<'_> {
    fn run(
        &mut self,
        prefix: &[u8],
        mut wants_copy: bool,
        copy: &mut Option<Writer>,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<(), Error> {
        let mut range = KeyRange::prefix(prefix);
        loop {
            let scan = Scan::from(range.clone()).keys_only().limit(self.steps.limit);
            let page = self.steps.repeat(|| self.node.scan(scan.clone()))?;
            if !self.steps.may_have_written {
                (self.before, self.until) = (page.revision, page.revision);
            }
            let mut keys = Vec::from_iter(page.pairs.into_iter().map(|(key, _)| key));
            let is_cut = self.cut_to_one_step(&mut keys)?;
            let rest = keys
                .last()
                .filter(|_| is_cut || page.next.is_some())
                .map(|last| range.rest(last, false));
            keys.retain(|key| !is_lock_key(key));
            if keys.is_empty() {
                let Some(rest) = rest else { return Ok(()) };
                range = rest;
                continue;
            }
            if rest.is_some() && !self.steps.may_have_written {
                info!(
                    target: log::HANDLE, node = %self.node.id(),
                    "`delete --prefix {}` begins after revision {}",
                    text::quoted(prefix),
                    self.before
                );
            }
            if std::mem::take(&mut wants_copy) {
                *copy = self.begin_copy(prefix)?;
            }
            if !is_caller_waiting() {
                return Err(caller_has_left());
            }
            match copy {
                Some(copy) => self.save_and_delete(copy, &keys, &range)?,
                None => drop(self.write(&Vec::from_iter(keys.iter().cloned().map(Op::delete)))?),
            }
            let Some(rest) = rest else { return Ok(()) };
            range = rest;
        }
    }

    /// Drops the keys beyond [`STEP_BYTES`], and returns whether there were any. A client would
    /// have to fetch the values for that.
    fn cut_to_one_step(&self, keys: &mut Vec<Bytes>) -> Result<bool, Error> {
        if self.node.is_client() {
            return Ok(false);
        }
        let (view, before, mut bytes) = (self.node.view_with(Read::Local)?, keys.len(), 0);
        keys.retain(|key| {
            let fits = bytes < STEP_BYTES;
            bytes += view.find(key).map_or(0, |found| found.value.len());
            fits
        });
        Ok(keys.len() < before)
    }

    /// Creates the safety copy; none at a client, and at a node without a directory.
    fn begin_copy(&self, prefix: &[u8]) -> Result<Option<Writer>, Error> {
        if self.node.safety_copies().is_none() {
            return Ok(None);
        }
        let (deleted, status) = find_room(self.node, prefix).map_err(without_copy)?;
        if status.level < 3 {
            // `undo` has to know the later deletions, also after a restart. Snapshots have them
            // from the first entry of level 3 on. If this one fails, `undo` is refused then.
            let _ = self.node.batch(
                Op::new(prefix.to_vec(), Action::Check)
                    .with_condition(Condition::AbsentSince(0))
                    .into(),
            );
        }
        Writer::create(&deleted, &status, prefix, self.before).map(Some).map_err(without_copy)
    }

    /// Carries out deletions, and returns the places of those whose condition has failed.
    fn write(&mut self, ops: &[Op]) -> Result<Vec<usize>, Error> {
        let mut failed = Vec::new();
        let last = self.steps.write_all(ops, |place, result| {
            self.count += u64::from(*result == OpResult::Deleted { found: true });
            failed.extend((!result.is_applied()).then_some(place));
        })?;
        self.until = last.unwrap_or(self.until);
        Ok(failed)
    }

    fn save_and_delete(
        &mut self,
        copy: &Writer,
        keys: &[Bytes],
        range: &KeyRange,
    ) -> Result<(), Error> {
        let (view, unknown) = (self.node.view()?, self.steps.unknown);
        save(copy, &view, false, keys.iter().filter_map(|key| pair(&view, key)).collect())?;
        let as_saved = |key: &Bytes| match view.find(key) {
            Some(found) => Op::delete(key.clone()).only_if(Expect::Revision(found.revision)),
            None => Op::check(key.clone(), Expect::Absent),
        };
        let failed = self.write(&Vec::from_iter(keys.iter().map(as_saved)))?;
        copy.note_deletion(self.until).map_err(without_copy)?;
        if failed.is_empty() {
            return Ok(());
        }

        let is_repeated = self.steps.unknown > unknown;
        let latest = self.steps.repeat(|| self.node.view_with(Read::Linearizable))?;
        let changed = failed.iter().map(|place| &keys[*place]);
        // A repeated write misses the keys that its first attempt has deleted. Otherwise a program
        // has deleted such a key, and may have written it before.
        let last_seen =
            |key| pair(&latest, key).or_else(|| pair(&view, key).filter(|_| !is_repeated));
        save(copy, &latest, true, changed.clone().filter_map(last_seen).collect())?;
        let left = changed.filter(|key| latest.find(key).is_some());
        let ops = Vec::from_iter(left.cloned().map(Op::delete));
        drop((view, latest));
        self.write(&ops)?;
        copy.note_deletion(self.until).map_err(without_copy)?;
        if ops.is_empty() { Ok(()) } else { self.save_last_values(copy, range) }
    }

    /// Saves the values that the last write has deleted, if the history has them. Otherwise its
    /// keys stay doubtful.
    fn save_last_values(&mut self, copy: &Writer, range: &KeyRange) -> Result<(), Error> {
        let (view, mut updates) =
            (self.steps.repeat(|| self.node.view_with(Read::Linearizable))?, Vec::new());
        replay(self.node, range, self.until - 1, &view, |update| {
            updates.extend((update.revision == self.until).then_some(update));
        })?;
        let pairs = updates.iter().filter_map(|update| {
            Some((
                &update.key[..],
                &update.previous.as_ref()?.value[..],
                view.lifetime_before(update),
            ))
        });
        copy.save(&[NewPage::deleted(self.until, pairs.collect())]).map_err(without_copy)
    }
}

/// Returns a key as a view has it.
fn pair<'v>(view: &'v View, key: &'v Bytes) -> Option<Pair<'v>> {
    let lifetime = match view.has_lease(key) {
        true => Lifetime::Leased,
        false => view.expires_in(key).map_or(Lifetime::Unlimited, Lifetime::Left),
    };
    Some((key, view.find(key)?.value, lifetime))
}

/// Saves keys that are about to be deleted.
fn save(copy: &Writer, view: &View, is_doubtful: bool, pairs: Vec<Pair<'_>>) -> Result<(), Error> {
    copy.save(&[NewPage { revision: view.revision(), deleted_at: None, is_doubtful, pairs }])
        .map_err(without_copy)
}

/// Returns the prefix of those keys with a prefix that can belong to locks, if any can.
pub fn prefix_of_locks(prefix: &[u8]) -> Option<&[u8]> {
    let queues = QUEUES.as_bytes();
    if queues.starts_with(prefix) {
        Some(queues)
    } else {
        prefix.starts_with(queues).then_some(prefix)
    }
}

/// Answers with the number of keys that a deletion would take.
pub(super) fn count(node: &Operator, prefix: &[u8]) -> Result<Reply, Error> {
    let mut count = node.scan(Scan::from(KeyRange::prefix(prefix)).count_only())?.count;
    let mut next =
        prefix_of_locks(prefix).map(|prefix| Scan::from(KeyRange::prefix(prefix)).keys_only());
    while let Some(scan) = next {
        let page = node.scan(scan)?;
        count = page
            .pairs
            .iter()
            .filter(|(key, _)| is_lock_key(key))
            .fold(count, |count, _| count.saturating_sub(1));
        next = page.next;
    }
    Ok(Reply::Count(count))
}

pub(super) fn delete_prefix(
    node: &Operator,
    prefix: &[u8],
    wants_copy: bool,
    is_caller_waiting: Awaited<'_>,
) -> Answer {
    let mut deletion = Deletion {
        node,
        steps: Steps::new(node, is_caller_waiting),
        count: 0,
        before: 0,
        until: 0,
    };
    let mut copy = None;
    let done = deletion.run(prefix, wants_copy, &mut copy, is_caller_waiting);
    let Deletion { steps, count, before, until, .. } = deletion;
    if !steps.may_have_written {
        return Ok(done.map(|()| Reply::Changed(until, 0))?);
    }
    let (id, prefix) = (node.id(), text::quoted(prefix));
    let source = copy.map_or("while the history has them".into(), |copy| {
        format!("for up to a day, from {}", copy.0.path().display())
    });
    match done {
        Ok(()) => {
            info!(
                target: log::HANDLE, node = %id,
                "`delete --prefix` has deleted {count} keys: `undo {prefix} {before} {until}` \
                 brings them back {source}"
            );
            Ok(Reply::Changed(until, count))
        }
        Err(error) => {
            // A write without an answer may have had its effect.
            let latest = node.status().map_or(until, |status| status.last_applied.0);
            let until = until.max(latest);
            warn!(
                target: log::HANDLE, node = %id,
                "`delete --prefix` has stopped after {count} keys: `undo {prefix} {before} \
                 {until}` brings them back {source}"
            );
            Err(Failed::unknown(format!(
                "{count} keys are deleted, and others may be left: repeat the command ({error})"
            )))
        }
    }
}
