//! `undo`: writes earlier values again, from the history, or else from safety copies. It finishes
//! even if its caller leaves.
//!
//! Each write expects its key as the plan has seen it, so a key that a program writes meanwhile
//! stays.

mod from_copies;
mod from_history;
mod named_deletion;

use std::collections::BTreeMap;

use bytes::Bytes;
use diskeyval_proto::internal::{Lifetime, OpExt};
use diskeyval_proto::{Error, Expect, Op, Read, Refusal, Status};
use serde::Serialize;

use super::retries::Steps;
use super::stream::list;
use super::text::{self, json};
use super::{Failed, Operator, Stream, Undoing};
use crate::log::{self, info};

/// How many deletions a refusal lists.
const LISTED: usize = 3;

/// What becomes of a key.
#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
enum Fate {
    Restored,
    /// The key expires when it would have expired anyway.
    RestoredWithTtl,
    Deleted,
    WrittenSince,
    Expired,
    Leased,
    /// An earlier batch of the same deletion has taken the key.
    DeletedBefore,
}

/// All fates, in the order of their declaration.
const FATES: [Fate; 7] = [
    Fate::Restored,
    Fate::RestoredWithTtl,
    Fate::Deleted,
    Fate::WrittenSince,
    Fate::Expired,
    Fate::Leased,
    Fate::DeletedBefore,
];

/// The write of one key.
struct Step {
    key: Bytes,
    value: Option<Bytes>,
    lifetime: Lifetime,
    unchanged: Expect,
    /// The revision that is undone.
    revision: u64,
}

impl Step {
    fn plan(&self) -> (Fate, Option<Op>) {
        let key = self.key.clone();
        let (fate, op) = match (self.value.clone(), self.lifetime) {
            (_, Lifetime::Leased) => return (Fate::Leased, None),
            (None, _) => (Fate::Deleted, Op::delete(key)),
            (Some(_), Lifetime::Over) => return (Fate::Expired, None),
            (Some(value), Lifetime::Unlimited) => (Fate::Restored, Op::set(key, value)),
            (Some(value), Lifetime::Left(ttl)) => {
                (Fate::RestoredWithTtl, Op::set_with_any_ttl(key, value, ttl))
            }
        };
        (fate, Some(op.only_if(self.unchanged.clone())))
    }
}

/// What the operator has asked for, and what has been done.
struct Undo<'u> {
    node: &'u Operator,
    status: Status,
    steps: Steps<'u>,
    prefix: Bytes,
    after: u64,
    /// Later updates are no part of the mistake.
    until: u64,
    overwrites: bool,
    /// Keys come back although they may have been deleted again.
    is_forced: bool,
    fates: BTreeMap<Bytes, Fate>,
    summary: Summary,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Summary {
    dry_run: bool,
    revision: u64,
    /// Only the keys in safety copies are known.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    from_copy: bool,
    /// The revision that would undo `deletedBefore`, too.
    #[serde(skip_serializing_if = "Option::is_none")]
    earlier_revision: Option<u64>,
}

fn refused(why: String) -> Error {
    Refusal::ByNode { why, is_temporary: false }.into()
}

impl Undo<'_> {
    fn write(&mut self, plan: &[Step]) -> Result<(), Error> {
        let (mut ops, mut written, mut failed) = (Vec::new(), Vec::new(), Vec::new());
        for step in plan {
            let (fate, op) = step.plan();
            self.fates.insert(step.key.clone(), fate);
            if let Some(op) = op.filter(|_| !self.summary.dry_run) {
                ops.push(op);
                written.push(step);
            }
        }
        let last = self.steps.write_all(&ops, |place, result| {
            failed.extend((!result.is_applied()).then_some(written[place]))
        })?;
        self.summary.revision = last.unwrap_or(self.summary.revision);
        for step in failed {
            // A repeated write finds what its first attempt has written.
            if self.node.get_with(step.key.clone(), Read::Local)?.map(|found| found.value)
                != step.value
            {
                self.fates.insert(step.key.clone(), Fate::WrittenSince);
            }
        }
        Ok(())
    }
}

pub(super) fn undo(node: &Operator, undoing: Undoing) -> Result<Stream, Failed> {
    let Undoing { prefix, after, until, is_dry_run, overwrites, is_forced } = undoing;
    let mut steps = Steps::new(node, &|| true);
    let view = steps.repeat(|| node.view_with(Read::Linearizable))?;
    let revision = view.revision();
    if !(after..=revision).contains(&until.unwrap_or(revision)) {
        return Err(Failed::refused(format!(
            "REVISION comes before UNTIL, and this cluster is at revision {revision}: check the \
             numbers"
        )));
    }
    let summary =
        Summary { dry_run: is_dry_run, revision, from_copy: false, earlier_revision: None };
    let mut undo = Undo {
        node,
        status: node.status()?,
        steps,
        prefix,
        after,
        until: after,
        overwrites,
        is_forced,
        fates: BTreeMap::new(),
        summary,
    };
    undo.until = until.map_or_else(|| undo.find_until(&view), Ok)?;
    let done = match undo.plan_from_history(view)? {
        Some(plan) => undo.write(&plan),
        None => undo.restore_copies(),
    };
    match done {
        Ok(()) if undo.summary.dry_run => {}
        Ok(()) => {
            info!(
                target: log::HANDLE, node = %node.id(),
                "`undo` has brought {} back to revision {after}",
                text::quoted(&undo.prefix)
            )
        }
        Err(error) if !undo.steps.may_have_written => return Err(error.into()),
        Err(error) => {
            let why = format!("only some keys are back: repeat the command ({error})");
            return Err(Failed::unknown(why));
        }
    }
    let Undo { fates, summary, .. } = undo;
    let mut keys = FATES.map(|fate| (fate, Vec::new()));
    for (key, fate) in fates {
        keys[fate as usize].1.push(key);
    }
    let lists = keys.into_iter().flat_map(|(fate, keys)| {
        list(format!(",{}:[", json(&fate)), keys.into_iter().map(|key| text::quoted(&key)), "]")
    });
    let head = json(&summary).trim_suffix('}').to_owned();
    Ok(Stream::of_json([head].into_iter().chain(lists).chain(["}".into()])))
}
