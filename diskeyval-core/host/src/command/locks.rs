//! The commands `lock`, `locks` and `unlock --force`.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::SmallSort;
use diskeyval_proto::internal::{Age, Hosts, OpExt, StatusExt, parse_queue_key};
use diskeyval_proto::{Error, Expect, KeyRange, LeaseId, Op, Scan, Status, Versioned};
use serde::Serialize;

use super::retries::Steps;
use super::stream::list as json_list;
use super::text::{self, json};
use super::{Answer, Awaited, Failed, Operator, Reply, Stream};
use crate::api::handle::{Lock, wait};
use crate::api::lock_queue::{QUEUES, queue_prefix};

/// The time to live of a lock that belongs to a running command. It is renewed every third of that.
pub const COMMAND_LOCK_TTL: Duration = Duration::from_secs(20);

/// The time that such a command has to end when its lock is not renewed.
pub const COMMAND_GRACE: Duration = Duration::from_secs(5);

/// Takes a lock for another process.
///
/// # Errors
/// It was not free in time, or could not be requested.
pub fn hold(
    node: &Operator,
    name: &[u8],
    within: Duration,
    is_caller_waiting: Awaited<'_>,
) -> Result<Lock, Failed> {
    let end = Some(node.handle.now() + within);
    let held = wait(node.handle.wait_for_lock(name, COMMAND_LOCK_TTL, end, is_caller_waiting))?;
    held.inspect(Lock::lend).ok_or_else(|| Failed::lock_busy(name))
}

/// A process in the queue of a lock, or a stray key that blocks it like one.
struct Place {
    name: Bytes,
    key: Bytes,
    /// `None` for a stray key.
    lease: Option<LeaseId>,
    /// The value is the name of the process. A stray key is named by itself.
    found: Versioned,
}

/// Returns the places with a prefix, lock by lock, each holder first.
fn places(node: &Operator, prefix: &[u8]) -> Result<Vec<Place>, Error> {
    let (mut places, mut next) = (Vec::new(), Some(Scan::from(KeyRange::prefix(prefix))));
    while let Some(scan) = next {
        let page = node.scan(scan)?;
        places.extend(page.pairs.into_iter().filter_map(|(key, mut found)| {
            let (name, lease) = parse_queue_key(&key)?;
            if lease.is_none() {
                found.value = key.clone();
            }
            Some(Place { name: key.slice_ref(name), lease, key, found })
        }));
        next = page.next;
    }
    places.small_sort_by(|one, other| {
        (&one.name, one.found.revision).cmp(&(&other.name, other.found.revision))
    });
    Ok(places)
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Process {
    name: String,
    token: u64,
    /// The time since it asked for the lock.
    #[serde(skip_serializing_if = "Option::is_none")]
    age_seconds: Option<u64>,
    /// It asked before the node started, so its age is greater.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_older: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    host: Option<String>,
    /// The time since its turn came. Only for a holder.
    #[serde(skip_serializing_if = "Option::is_none")]
    held_seconds: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_held_longer: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_stray_key: bool,
}

impl Process {
    fn of(place: &Place, status: Option<&Status>, hosts: &Hosts, holds: bool) -> Process {
        let held = status.filter(|_| holds).map(|status| status.held_for(place.found.revision));
        let seconds = |(Age::About(age) | Age::Over(age))| age.as_secs();
        let age = status.map(|status| status.age_of(place.found.revision));
        Process {
            name: text::name(&place.found.value).into_owned(),
            token: place.found.revision,
            age_seconds: age.map(seconds),
            host: host_of(place, status, hosts),
            held_seconds: held.map(seconds),
            is_held_longer: matches!(held, Some(Age::Over(_))),
            is_older: matches!(age, Some(Age::Over(_))),
            is_stray_key: place.lease.is_none(),
        }
    }
}

/// Returns the process of a remote client of this node, or the host of a replica.
fn host_of(place: &Place, status: Option<&Status>, hosts: &Hosts) -> Option<String> {
    let process = status.and_then(|status| status.activity().processes.get(&place.lease?.0));
    process
        .map(String::as_str)
        .or_else(|| hosts.get(&text::name(&place.found.value)))
        .map(String::from)
}

pub(super) fn list(node: &Operator) -> Result<Stream, Error> {
    let places = places(node, QUEUES.as_bytes())?;
    // A client may not be allowed to read the status, which has the ages.
    let status = node.status().ok();
    let hosts = status.as_ref().map_or_default(Hosts::of);
    let mut first = 0;
    let queues = std::iter::from_fn(move || {
        let queue = places[first..].chunk_by(|one, other| one.name == other.name).next()?;
        first += queue.len();
        let process = |place, holds| json(&Process::of(place, status.as_ref(), &hosts, holds));
        let (lock, holder) = (text::quoted(&queue[0].name), process(&queue[0], true));
        let head = format!(r#"{{"lock":{lock},"holder":{holder},"waiters":["#);
        Some(json_list(head, queue[1..].iter().map(|place| process(place, false)), "]}").collect())
    });
    Ok(Stream::of_json(json_list("[".into(), queues, "]")))
}

/// Takes a lock from its holder, and deletes the stray keys in its queue. With a token, it acts
/// only on that holder.
pub(super) fn force_unlock(node: &Operator, name: &[u8], token: Option<u64>) -> Answer {
    let shown = text::escape(name);
    let mut queue = places(node, &queue_prefix(name))?.into_iter();
    let Some(Place { key, lease, found, .. }) = queue.next() else {
        return Err(Failed::refused(format!(
            "nobody holds the lock \"{shown}\": `locks` lists those that are held"
        )));
    };
    let held = token.unwrap_or(found.revision);
    // These go first: after an error, the command is repeated, and must find the same holder.
    let strays = queue.filter(|place| place.lease.is_none() && held == found.revision);
    let deletions = Vec::from_iter(strays.map(|place| Op::delete(place.key)));
    Steps::new(node, &|| true).write_all(&deletions, |_, _| {})?;
    let mut ops = vec![Op::check(key.clone(), Expect::Revision(held))];
    ops.extend(lease.map(Op::revoke));
    // A client cannot end the lease of another process. The holder watches its key, too.
    ops.push(Op::delete(key));
    match node.batch(ops.into())?.applied {
        true => {
            let holder = text::escape(&found.value);
            // The node of a client logs the release.
            if !node.is_client() {
                let holder = node.status().as_ref().map_or_default(Hosts::of).add_to(&holder);
                crate::log::warn!(
                    target: crate::log::HANDLE, node = %node.id(), token = held,
                    "`unlock --force` has taken the lock \"{shown}\" from {holder}"
                );
            }
            Ok(Reply::Unlocked(held, holder))
        }
        false => Err(Failed::refused(format!(
            "the token {held} does not hold the lock \"{shown}\": see `locks`"
        ))),
    }
}
