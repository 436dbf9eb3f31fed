//! `queue`: the jobs of a queue that wait, are claimed, or are dead. It
//! reads one state, by the calls of a client.

use std::collections::BTreeSet;

use bytes::Bytes;
use diskeyval_proto::{Error, KeyRange, Scan, Timestamp};
use serde::Serialize;

use super::{Operator, Stream, text};
use crate::api::part_keys::QueueKey;

#[derive(Default, Serialize)]
struct Look {
    waiting: usize,
    claimed: usize,
    dead: usize,
    /// The first ones of each state.
    jobs: Vec<Job>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Job {
    id: String,
    state: &'static str,
    attempts: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    due_at: Option<Timestamp>,
    body: String,
}

/// Counts the jobs of each state, and lists so many of each.
pub(super) fn look(node: &Operator, prefix: &Bytes, limit: usize) -> Result<Stream, Error> {
    let (mut look, mut claims) = (Look::default(), BTreeSet::new());
    let mut next = Some(Scan::from(KeyRange::prefix(prefix.clone())));
    // The claims sort before the jobs, and the tries after them.
    let mut places = std::collections::BTreeMap::new();
    while let Some(scan) = next {
        let page = node.scan(scan)?;
        for (key, found) in &page.pairs {
            let (id, state, count, due_at) = match QueueKey::of(&key[prefix.len()..]) {
                Some(QueueKey::Claim(id)) => {
                    claims.insert(id.to_vec());
                    continue;
                }
                Some(QueueKey::Dead(id)) => (id, "dead", &mut look.dead, None),
                Some(QueueKey::Job(id, due)) if claims.contains(id) => {
                    (id, "claimed", &mut look.claimed, due)
                }
                Some(QueueKey::Job(id, due)) => (id, "waiting", &mut look.waiting, due),
                Some(QueueKey::Tries(id)) if let Some(&place) = places.get(id) => {
                    let tries = str::from_utf8(&found.value).ok().and_then(|n| n.parse().ok());
                    let job: &mut Job = &mut look.jobs[place];
                    job.attempts = tries.unwrap_or_default();
                    continue;
                }
                Some(QueueKey::Tries(_)) | None => continue,
            };
            *count += 1;
            if *count <= limit {
                places.insert(id.to_vec(), look.jobs.len());
                let [id, body] = [id, &found.value].map(|bytes| text::name(bytes).into_owned());
                look.jobs.push(Job { id, state, attempts: 0, due_at, body });
            }
        }
        next = page.next;
    }
    Ok(Stream::json(&look))
}
