//! `undo`: writes earlier values again.
//!
//! The whole plan is made before the first write, so a history that is too short changes nothing. Each write expects its key as the
//! plan has seen it, so a key that a program writes meanwhile stays.

use std::collections::BTreeMap;

use bytes::Bytes;
use diskeyval_proto::internal::{Lifetime, OpExt, StatusExt, ViewExt, is_lock_key};
use diskeyval_proto::{Error, Expect, Op, Read, Update, View};
use serde::Serialize;
use tracing::info;

use super::answer::json;
use super::history::replay;
use super::retries::Steps;
use super::{Arguments, Awaited, Operate, Response, text};
use crate::log;

/// What becomes of a key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
enum Fate {
    Restored,
    /// The key expires when it would have expired anyway.
    RestoredWithTtl,
    Deleted,
    WrittenSince,
    Expired,
    Leased,
}

const FATES: [Fate; 6] =
    [Fate::Restored, Fate::RestoredWithTtl, Fate::Deleted, Fate::WrittenSince, Fate::Expired, Fate::Leased];

/// What the operator has asked for.
struct Scope {
    /// Later updates are no part of the mistake.
    until: Option<u64>,
    overwrites: bool,
}

/// The plan for one key.
struct Step {
    key: Bytes,
    fate: Fate,
    value: Option<Bytes>,
    op: Option<Op>,
}

/// Decides about a key, given its first and its last update after the revision. Returns `None` if it is as it should be.
fn plan(scope: &Scope, view: &View, [first, last]: &[Update; 2]) -> Option<Step> {
    let key = last.key.clone();
    let is_in_time = scope.until.is_none_or(|until| last.revision <= until);
    // A deletion of many pages takes a while, and a key that was written until its turn gets that value back.
    let is_deletion = last.value.is_none() && (scope.until.is_some() || first.revision == last.revision);
    let is_undone = is_in_time && (scope.overwrites || is_deletion);
    let undone = if is_undone && !scope.overwrites { last } else { first };
    let value = undone.previous.as_ref().map(|found| found.value.clone());
    // With `--overwrite`, the same value may need its former TTL.
    if value == last.value && (value.is_none() || !is_undone) {
        return None;
    }
    let (fate, op) = match (value.clone(), view.lifetime_before(undone)) {
        (_, Lifetime::Leased) => (Fate::Leased, None),
        _ if is_lock_key(&key) || view.has_lease(&key) => (Fate::Leased, None),
        _ if !is_undone => (Fate::WrittenSince, None),
        (None, _) => (Fate::Deleted, Some(Op::delete(key.clone()))),
        (Some(_), Lifetime::Over) => (Fate::Expired, None),
        (Some(value), Lifetime::Unlimited) => (Fate::Restored, Some(Op::set(key.clone(), value))),
        (Some(value), Lifetime::Left(ttl)) => {
            (Fate::RestoredWithTtl, Some(Op::set_with_any_ttl(key.clone(), value, ttl)))
        }
    };
    let unchanged = if last.value.is_some() { Expect::Revision(last.revision) } else { Expect::Absent };
    Some(Step { key, fate, value, op: op.map(|op| op.only_if(unchanged)) })
}

/// Carries out the operations of a plan. Returns the revision of the last write.
fn write(node: &dyn Operate, steps: &mut Steps<'_>, plan: &mut [Step]) -> Result<Option<u64>, Error> {
    let (ops, mut written): (Vec<Op>, Vec<&mut Step>) =
        plan.iter_mut().filter_map(|step| Some((step.op.take()?, step))).unzip();
    let (mut count, mut revision) = (0, None);
    while count < ops.len() {
        let done = steps.write(&ops[count..])?;
        for (step, _) in
            written[count..].iter_mut().zip(&done.results).filter(|(_, result)| !result.is_applied())
        {
            // A repeated write finds what its first attempt has written.
            if node.get_with(step.key.clone(), Read::Local)?.map(|found| found.value) != step.value {
                step.fate = Fate::WrittenSince;
            }
        }
        (count, revision) = (count + done.results.len(), Some(done.revision));
    }
    Ok(revision)
}

pub(super) fn undo(
    node: &dyn Operate,
    given: &Arguments,
    is_caller_waiting: Awaited<'_>,
) -> Result<Response, Error> {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Answer<K> {
        dry_run: bool,
        revision: u64,
        #[serde(flatten)]
        keys: BTreeMap<Fate, Vec<K>>,
    }

    let (after, dry_run) = (given.number(1).unwrap_or_default(), given.has("--dry-run"));
    let scope = Scope { until: given.number(2), overwrites: given.has("--overwrite") };
    let mut steps = Steps::new(node, is_caller_waiting);
    let view = steps.repeat(|| node.view_with(Read::Linearizable))?;
    let mut revision = view.revision();
    if !(after..=revision).contains(&scope.until.unwrap_or(revision)) {
        return Ok(format!("refused: REVISION comes before UNTIL, and this cluster is at revision {revision}: check the numbers").into());
    }
    let mut updates: BTreeMap<Bytes, [Update; 2]> = BTreeMap::new();
    let note = |update: Update| {
        updates.entry(update.key.clone()).or_insert_with(|| [update.clone(), update.clone()])[1] =
            update.clone()
    };
    if !replay(node, &given.prefix(), after, &view, note)? {
        return Ok(format!(
            "refused: the history of this node reaches back only to revision {}, so nothing was changed: try a node that has run for \
             longer, or take the keys from a backup (`diskeyval backup export`)",
            node.status()?.history_after()
        ).into());
    }
    let mut plan: Vec<Step> =
        updates.into_values().filter_map(|updates| plan(&scope, &view, &updates)).collect();
    // A view keeps old values in memory.
    drop(view);
    if !dry_run {
        match write(node, &mut steps, &mut plan) {
            Ok(last) => revision = last.unwrap_or(revision),
            Err(error) if !steps.may_have_written => return Err(error),
            Err(error) => {
                return Ok(text::one_line(&format!(
                    "unknown: only some keys are back: repeat the command ({error})"
                ))
                .into());
            }
        }
        info!(target: log::HANDLE, node = %node.id(), "`undo` has brought {} back to revision {after}", text::quoted(&given.bytes(0)));
    }
    let keys = FATES.map(|fate| {
        (fate, plan.iter().filter(|step| step.fate == fate).map(|step| text::name(&step.key)).collect())
    });
    Ok(json(&Answer { dry_run, revision, keys: keys.into() }).into())
}
