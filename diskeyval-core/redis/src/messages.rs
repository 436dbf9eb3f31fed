//! Messages: those that clients publish, and those about changed keys.
//!
//! A published message is a key that lives for a moment. So it reaches all nodes in the order of the log, and is committed with the
//! script or transaction that has sent it.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Cause, Op, Update};

use super::command::{Way, unknown_subcommand};
use super::common::Common;
use super::glob;
use super::hashes::is_hash;
use super::reply::Reply;
use super::round::Shape;
use super::session::Session;
use super::space::locate;
use super::transaction::Failure;
use crate::ClientId;

/// Followed by a number that orders the messages of a batch. The value is `postcard((channel, text))`.
const MESSAGE: &str = "__redis__/message/";
const LIFE: Duration = Duration::from_millis(10);

/// The clients of this node by their channels, and by their patterns.
#[derive(Clone, Debug, Default)]
pub(super) struct Subscribers([BTreeMap<Bytes, BTreeSet<ClientId>>; 2]);

impl Subscribers {
    pub(super) fn add(&mut self, is_pattern: bool, channel: Bytes, id: ClientId) {
        self.0[usize::from(is_pattern)].entry(channel).or_default().insert(id);
    }

    pub(super) fn remove(&mut self, is_pattern: bool, channel: &Bytes, id: ClientId) {
        let all = &mut self.0[usize::from(is_pattern)];
        if all.get_mut(channel).is_some_and(|ids| ids.remove(&id) && ids.is_empty()) {
            all.remove(channel);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.iter().all(BTreeMap::is_empty)
    }

    /// Returns the clients that get the messages of a channel, with the pattern by which they do.
    pub(super) fn of<'s>(
        &'s self,
        channel: &'s [u8],
    ) -> impl Iterator<Item = (Option<&'s Bytes>, &'s BTreeSet<ClientId>)> {
        let [channels, patterns] = &self.0;
        let fitting = patterns.iter().filter(|(pattern, _)| glob::matches(pattern, channel));
        channels
            .get(channel)
            .map(|ids| (None, ids))
            .into_iter()
            .chain(fitting.map(|(pattern, ids)| (Some(pattern), ids)))
    }
}

pub(super) struct Message {
    pub(super) channel: Bytes,
    text: Bytes,
    /// The key or channel that a user has to be allowed to read.
    pub(super) subject: Bytes,
}

impl Message {
    /// Returns the messages that an update causes.
    pub(super) fn of(update: &Update) -> Vec<Message> {
        if update.key.starts_with(MESSAGE.as_bytes()) {
            let published =
                update.value.as_ref().and_then(|value| postcard::from_bytes::<(Bytes, Bytes)>(value).ok());
            return Vec::from_iter(published.map(|(channel, text)| Message {
                subject: channel.clone(),
                channel,
                text,
            }));
        }
        let Some((database, key)) = locate(&update.key) else { return Vec::new() };
        let (key, event) = (update.key.slice_ref(key), event(update));
        let of_key = [format!("__keyspace@{database}__:").as_bytes(), &key].concat().into();
        let of_event = format!("__keyevent@{database}__:{event}").into();
        vec![
            Message { channel: of_key, text: event.into(), subject: key.clone() },
            Message { channel: of_event, text: key.clone(), subject: key },
        ]
    }

    /// Returns it as a subscriber of its channel gets it, or one of a pattern.
    pub(super) fn reply(&self, pattern: Option<&Bytes>) -> Reply {
        let kind = Bytes::from(if pattern.is_some() { "pmessage" } else { "message" });
        let parts = [Some(&kind), pattern, Some(&self.channel), Some(&self.text)];
        Reply::Push(parts.into_iter().flatten().cloned().map(Reply::Bulk).collect())
    }
}

/// Returns the name of an event in Redis.
#[deny(clippy::wildcard_enum_match_arm, reason = "each variant needs a decision")]
fn event(update: &Update) -> &'static str {
    match update.cause {
        Cause::Set if update.value.as_deref().is_some_and(is_hash) => "hset",
        Cause::Set => "set",
        Cause::Added => "incrby",
        Cause::Expiry => "expire",
        Cause::Deleted => "del",
        Cause::Expired => "expired",
        _ => "set",
    }
}

pub(super) fn publish(words: &[Bytes], common: &mut Common, ops: &mut Vec<Op>) -> Result<Way, Failure> {
    common.settings.check(words[1].len(), 0)?;
    common.published += 1;
    let value = postcard::to_allocvec(&(&words[1], &words[2])).expect("memory is the only limit");
    ops.push(Op::set(format!("{MESSAGE}{:016x}", common.published), value).expires(LIFE));
    Ok(Way::Directly(Shape::Count(common.subscribers.of(&words[1]).map(|(_, ids)| ids.len()).sum())))
}

pub(super) fn pubsub(session: &mut Session, common: &mut Common, words: &[Bytes]) -> Result<Reply, Failure> {
    let [channels, patterns] = &common.subscribers.0;
    match (&words[1].to_ascii_uppercase()[..], &words[2..]) {
        (b"CHANNELS", pattern @ ([] | [_])) => {
            let fits = |channel: &&Bytes| {
                session.space.may_read(channel)
                    && pattern.iter().all(|pattern| glob::matches(pattern, channel))
            };
            Ok(Reply::Array(channels.keys().filter(fits).cloned().map(Reply::Bulk).collect()))
        }
        (b"NUMSUB", named) => {
            let count = |channel: &Bytes| Reply::count(channels.get(channel).map_or(0, BTreeSet::len));
            Ok(Reply::Array(
                named.iter().flat_map(|channel| [Reply::Bulk(channel.clone()), count(channel)]).collect(),
            ))
        }
        (b"NUMPAT", []) => Ok(Reply::count(patterns.len())),
        _ => Err(unknown_subcommand(words, "PUBSUB")),
    }
}
