//! Reads the past from the history of watches, for `history` and `undo`.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Age, PositionExt, StatusExt, ViewExt};
use diskeyval_proto::{Cause, Error, KeyRange, Position, Read, Status, Update, View, Watched};
use serde::Serialize;

use super::stream::{list, pieces_of_json};
use super::text::{self, json};
use super::{Operator, Stream};
use crate::api::handle::wait;

/// How many values `history` shows by default.
const SHOWN: usize = 100;

/// Passes on each update of a range after a revision, up to a view. Returns `false` if the history
/// lacks some of them.
pub(super) fn replay(
    node: &Operator,
    range: &KeyRange,
    mut after: u64,
    until: &View,
    mut each: impl FnMut(Update),
) -> Result<bool, Error> {
    while after < until.revision() {
        let position = Position::new(until.position().cluster(), after);
        match wait(node.handle.with_timeout(Duration::ZERO).watched(range.clone(), position))? {
            Watched::Updates { updates, position } if position.revision() > after => {
                updates
                    .into_iter()
                    .filter(|update| update.revision <= until.revision())
                    .for_each(&mut each);
                after = position.revision();
            }
            _ => return Ok(false),
        }
    }
    Ok(true)
}

/// Collects all updates of a range that the history has. Also returns the revision before them.
pub(super) fn replay_all<T: Default>(
    node: &Operator,
    range: &KeyRange,
    status: &Status,
    until: &View,
    each: impl Fn(&mut T, Update),
) -> Result<(u64, T), Error> {
    let mut after = status.history_after();
    loop {
        let mut collected = T::default();
        if replay(node, range, after, until, |update| each(&mut collected, update))? {
            return Ok((after, collected));
        }
        // Writes have pushed the oldest updates out meanwhile.
        after += (until.revision() - after).div_ceil(16);
    }
}

pub(super) fn of_key(node: &Operator, key: Bytes, limit: Option<usize>) -> Result<Stream, Error> {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Line<'v> {
        revision: u64,
        /// `None` for the value with which the history begins.
        event: Option<&'static str>,
        value: Option<&'v str>,
        age_seconds: Option<u64>,
    }

    let limit = limit.unwrap_or(SHOWN);
    let (view, status) = (node.view_with(Read::Linearizable)?, node.status()?);
    let (after, latest) = replay_all(
        node,
        &KeyRange::one(key.clone()),
        &status,
        &view,
        |latest: &mut VecDeque<Update>, update| {
            latest.push_front(update);
            latest.truncate(limit);
        },
    )?;
    let oldest = match latest.back() {
        Some(first) => first.previous.clone(),
        None => view.find(&key).map(|found| found.to_versioned()),
    };
    // A new TTL shares the value of the update before it.
    let own_values = latest
        .iter()
        .filter(|update| update.cause != Cause::Expiry)
        .flat_map(|update| &update.value);
    let bytes = own_values.map(|value| value.len()).sum();
    let updates =
        latest.into_iter().map(|update| (update.revision, Some(event(update.cause)), update.value));
    let values = updates.chain(oldest.map(|found| (found.revision, None, Some(found.value))));
    let lines = values.take(limit).map(move |(revision, event, value)| {
        let age_seconds =
            if let Age::About(age) = status.age_of(revision) { Some(age.as_secs()) } else { None };
        let value = value.as_ref().map(|value| text::name(value));
        json(&Line { revision, event, value: value.as_deref(), age_seconds })
    });
    let parts = list(format!(r#"{{"reachesBackTo":{after},"values":["#), lines, "]}");
    Ok(Stream::of_pinned(node.pins().history(pieces_of_json(parts), bytes)))
}

fn event(cause: Cause) -> &'static str {
    match cause {
        Cause::Added => "added",
        Cause::Expiry => "new TTL",
        Cause::Deleted => "deleted",
        Cause::Expired => "expired",
        _ => "set",
    }
}
