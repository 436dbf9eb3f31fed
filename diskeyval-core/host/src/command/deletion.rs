//! `delete --prefix`: saves and deletes keys page by page, for as long as its caller waits. A key that is created meanwhile may stay.

use bytes::Bytes;
use diskeyval_proto::internal::{KeyRangeExt, ViewExt, is_lock_key};
use diskeyval_proto::{Error, KeyRange, Op, OpResult, Refusal, Scan, Status, View};
use tracing::{info, warn};

use super::history::replay;
use super::retries::Steps;
use super::safety_copy::{self, Writer, pair};
use super::{Awaited, Operate, text};
use crate::disk::deleted::Deleted;
use crate::log;

/// Returns where a copy of the keys with a prefix would lie, or why there would be none.
fn find_room(node: &dyn Operate, prefix: &[u8]) -> Result<(Deleted, Status), String> {
    if node.is_client() {
        return Err("only `diskeyval ctl` and the prompt of a node save one".into());
    }
    let (status, view) =
        node.status().and_then(|status| Ok((status, node.view()?))).map_err(|error| error.to_string())?;
    let pairs = view.range(&KeyRange::prefix(prefix)).map(|(key, found)| (key, &found.value, None));
    safety_copy::find_room(&status, pairs).map(|deleted| (deleted, status))
}

/// Answers with `ok DIRECTORY` if a deletion would save a copy, and otherwise with a refusal.
pub fn locate_copy(node: &dyn Operate, prefix: &[u8]) -> String {
    text::one_line(&match find_room(node, prefix) {
        Ok((deleted, _)) => format!("ok {}", deleted.0.display()),
        Err(why) => format!("refused: {why}"),
    })
}

fn without_copy(why: String) -> Error {
    Refusal::ByNode { why: format!("{why}; --no-copy deletes without a safety copy"), is_temporary: false }
        .into()
}

struct Deletion<'d> {
    node: &'d dyn Operate,
    steps: Steps<'d>,
    copy: Option<Writer>,
    count: usize,
    /// The revision before the first write, and that of the last.
    before: u64,
    until: u64,
}

impl Deletion<'_> {
    fn run(
        &mut self,
        prefix: &[u8],
        mut wants_copy: bool,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<(), Error> {
        let mut range = KeyRange::prefix(prefix);
        loop {
            let scan = Scan::from(range.clone()).keys_only().limit(self.steps.limit);
            let page = self.steps.repeat(|| self.node.scan(scan.clone()))?;
            if !self.steps.may_have_written {
                (self.before, self.until) = (page.revision, page.revision);
            }
            let keys: Vec<Bytes> = page.pairs.iter().map(|(key, _)| key.clone()).collect();
            if keys.is_empty() {
                return Ok(());
            }
            if page.next.is_some() && !self.steps.may_have_written {
                info!(target: log::HANDLE, node = %self.node.id(), "`delete --prefix {}` begins after revision {}", text::quoted(prefix), self.before);
            }
            if std::mem::take(&mut wants_copy) {
                match find_room(self.node, prefix) {
                    Ok((deleted, status)) => {
                        self.copy = Some(
                            Writer::create(&deleted, &status, prefix, self.before).map_err(without_copy)?,
                        )
                    }
                    Err(why) => {
                        info!(target: log::HANDLE, node = %self.node.id(), "`delete --prefix` saves no copy: {why}")
                    }
                }
            }
            if !is_caller_waiting() {
                return Err(Refusal::ByNode { why: "the caller has left".into(), is_temporary: true }.into());
            }
            self.delete(&keys, &range)?;
            match keys.last().filter(|_| page.next.is_some()) {
                Some(last) => range = range.rest(last, false),
                None => return Ok(()),
            }
        }
    }

    fn delete(&mut self, keys: &[Bytes], range: &KeyRange) -> Result<(), Error> {
        let saved_at = self.copy.as_ref().map(|copy| save(copy, keys, &self.node.view()?)).transpose()?;
        let ops: Vec<Op> = keys.iter().cloned().map(Op::delete).collect();
        let last = self.steps.write_all(&ops, |_, result| {
            self.count += usize::from(*result == OpResult::Deleted { found: true })
        })?;
        self.until = last.unwrap_or(self.until);
        let Some((copy, saved_at)) = self.copy.as_ref().zip(saved_at) else { return Ok(()) };
        copy.note_deletion(self.until).map_err(without_copy)?;
        // The history has the values that programs have written between the copy and the deletion.
        let (view, mut changed) = (self.node.view()?, Vec::new());
        replay(self.node, range, saved_at, &view, |update| {
            let is_newer = update.previous.as_ref().is_some_and(|found| found.revision > saved_at);
            changed.extend((is_newer && update.revision == self.until).then_some(update));
        })?;
        let pairs = changed.iter().filter_map(|update| {
            pair(&update.key, &update.previous.as_ref()?.value, view.lifetime_before(update))
        });
        if changed.is_empty() { Ok(()) } else { copy.save([(self.until - 1, pairs)]).map_err(without_copy) }
    }
}

/// Saves keys as a view has them, and returns its revision.
fn save(copy: &Writer, keys: &[Bytes], view: &View) -> Result<u64, Error> {
    let kept = keys.iter().filter(|key| !view.has_lease(key) && !is_lock_key(key));
    let pairs = kept.filter_map(|key| Some((key, &view.get(key)?.value, view.expires_in(key))));
    copy.save([(view.revision(), pairs)]).map_err(without_copy).map(|()| view.revision())
}

pub(super) fn delete_prefix(
    node: &dyn Operate,
    prefix: &[u8],
    wants_copy: bool,
    is_caller_waiting: Awaited<'_>,
) -> Result<String, Error> {
    let mut deletion = Deletion {
        node,
        steps: Steps::new(node, is_caller_waiting),
        copy: None,
        count: 0,
        before: 0,
        until: 0,
    };
    let done = deletion.run(prefix, wants_copy, is_caller_waiting);
    let Deletion { steps, copy, count, before, until, .. } = deletion;
    if !steps.may_have_written {
        return done.map(|()| format!("ok {until} 0"));
    }
    let (id, prefix) = (node.id(), text::quoted(prefix));
    let source = copy.map_or("while the history has them".into(), |copy| {
        format!("for up to a day, from {}", copy.0.display())
    });
    Ok(match done {
        Ok(()) => {
            info!(target: log::HANDLE, node = %id, "`delete --prefix` has deleted {count} keys: `undo {prefix} {before} {until}` brings them back {source}");
            format!("ok {until} {count}")
        }
        Err(error) => {
            warn!(target: log::HANDLE, node = %id, "`delete --prefix` has stopped after {count} keys: `undo {prefix} {before}` brings them back {source}");
            text::one_line(&format!(
                "unknown: {count} keys are deleted, and others may be left: repeat the command ({error})"
            ))
        }
    })
}
