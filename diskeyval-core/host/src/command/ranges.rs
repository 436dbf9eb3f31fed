//! The answers to commands about ranges of keys.

use std::time::Duration;

use diskeyval_proto::internal::KeyRangeExt;
use diskeyval_proto::{Error, KeyRange, Op, OpResult, Position, Scan, Update, Watched};
use serde::Serialize;
use tracing::info;

use super::answer::{Awaited, Operate, json};
use super::response::{Response, write_list};
use super::retries::Steps;
use super::text;
use crate::{log, save_backup};

#[derive(Serialize)]
struct Pair {
    key: String,
    value: Option<String>,
    revision: u64,
}

pub(super) fn scan(node: &impl Operate, range: KeyRange, limit: Option<usize>) -> Result<String, Error> {
    #[derive(Serialize)]
    struct Page {
        revision: u64,
        pairs: Vec<Pair>,
        more: bool,
    }

    let scan = Scan::from(range);
    let scan = if let Some(limit) = limit { scan.limit(limit) } else { scan };
    let page = node.scan(scan)?;
    let pairs = page.pairs.iter().map(|(key, found)| Pair {
        key: text::name(key).into_owned(),
        value: Some(text::name(&found.value).into_owned()),
        revision: found.revision,
    });
    Ok(json(&Page { revision: page.revision, pairs: pairs.collect(), more: page.next.is_some() }))
}

pub(super) fn count(node: &impl Operate, range: &KeyRange) -> Result<String, Error> {
    Ok(format!("count {}", node.scan(Scan::from(range.clone()).count_only())?.count))
}

/// Deletes the keys with a prefix, page by page. A key that is written meanwhile may stay.
pub(super) fn delete_prefix(
    node: &impl Operate,
    prefix: &[u8],
    is_caller_waiting: Awaited<'_>,
) -> Result<String, Error> {
    let (mut range, mut steps) = (KeyRange::prefix(prefix), Steps::new(node, is_caller_waiting));
    let (mut deleted, mut before) = (0, None);
    let mut delete_all = || loop {
        let scan = Scan::from(range.clone()).keys_only().limit(steps.limit);
        let page = steps.repeat(|| node.scan(scan.clone()))?;
        before.get_or_insert(page.revision);
        let ops: Vec<Op> = page.pairs.iter().map(|(key, _)| Op::delete(key.clone())).collect();
        if ops.is_empty() {
            return Ok(page.revision);
        }
        let done = steps.write(&ops)?;
        deleted += done.results.iter().filter(|result| **result == OpResult::Deleted { found: true }).count();
        if page.next.is_none() && done.results.len() == ops.len() {
            return Ok(done.revision);
        }
        page.pairs
            .iter()
            .take(done.results.len())
            .next_back()
            .into_iter()
            .for_each(|(last, _)| range = range.rest(last, false));
    };
    let done = delete_all();
    if let Some(before) = before.filter(|_| steps.may_have_written) {
        let (prefix, until) =
            (text::quoted(prefix), done.as_ref().map(|last| format!(" {last}")).unwrap_or_default());
        info!(target: log::HANDLE, node = %node.id(), "`delete --prefix` has deleted {deleted} keys: `undo {prefix} {before}{until}` brings them back");
    }
    match done {
        Ok(revision) => Ok(format!("ok {revision} {deleted}")),
        Err(error) if !steps.may_have_written => Err(error),
        Err(error) => Ok(text::one_line(&format!(
            "unknown: {deleted} keys are deleted, and others may be left: repeat the command ({error})"
        ))),
    }
}

/// The interval at which `changes` checks whether its caller is still connected.
const CALLER_POLL_INTERVAL: Duration = Duration::from_secs(5);

pub(super) fn changes(
    node: &impl Operate,
    range: KeyRange,
    after: Option<Position>,
    mut within: Duration,
    is_caller_waiting: Awaited<'_>,
) -> Result<Response, Error> {
    let mut after = match after {
        Some(after) => after,
        None => node.position(&range)?,
    };
    let watched = loop {
        let watched = node.watched(range.clone(), after, within.min(CALLER_POLL_INTERVAL))?;
        within = within.saturating_sub(CALLER_POLL_INTERVAL);
        match &watched {
            Watched::Updates { updates, position }
                if updates.is_empty() && !within.is_zero() && is_caller_waiting() =>
            {
                after = *position;
            }
            _ => break watched,
        }
    };
    Ok(match watched {
        Watched::Updates { updates, position } => Response::lazy(move |f| {
            write!(f, r#"{{"position":"{position}","updates":"#)?;
            write_list(f, ["[", "]}"], updates.iter().map(update_line))
        }),
        Watched::Gap { view } => format!(r#"{{"position":"{}","gap":true}}"#, view.position()).into(),
    })
}

/// Returns an update as a line of JSON.
pub fn update_line(update: &Update) -> String {
    json(&pair(update))
}

fn pair(update: &Update) -> Pair {
    let value = update.value.as_ref().map(|value| text::name(value).into_owned());
    Pair { key: text::name(&update.key).into_owned(), value, revision: update.revision }
}

/// Writes a backup to a file of the node's machine.
pub(super) fn backup(node: &impl Operate, file: &str) -> Result<String, Error> {
    if file == "-" || file == "~" {
        return Ok(
            "refused: a node does not know what - or ~ mean: give a whole path, or use `diskeyval ctl`"
                .into(),
        );
    }
    let saved = save_backup(node.backup()?, file);
    Ok(match saved {
        Ok(revision) => format!("ok {revision}"),
        Err(error) => format!("refused: {}", text::one_line(&format!("{error}"))),
    })
}
