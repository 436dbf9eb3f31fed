//! `PUBSUB`: the channels and patterns of the whole cluster.
//!
//! The command adds the subscribers of its own node to what a *survey* has found at the others. A
//! request that lacks its survey is interrupted, and runs again with it. So `PUBSUB` also works
//! inside `MULTI` and scripts.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;

use super::admission::Caller;
use super::effort::{ITEM, WORD};
use super::shared::Shared;
use crate::protocol::{Failure, Outcome, Reply, glob, unknown_subcommand};

/// What a request wants to know of the other nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    /// The channels that begin with this prefix. Only the node that asks compares them with the
    /// pattern, since that can take long.
    Channels(Bytes),
    /// These channels.
    Named(BTreeSet<Bytes>),
    Patterns,
}

impl Topic {
    /// Returns `true` if a survey of this topic finds all that one of another would.
    fn covers(&self, other: &Topic) -> bool {
        let is_all_channels = matches!(self, Topic::Channels(prefix) if prefix.is_empty());
        self == other || is_all_channels && *other != Topic::Patterns
    }
}

/// What the other nodes have.
#[derive(Debug)]
pub(crate) struct Survey {
    pub(crate) topic: Topic,
    /// The number of subscribers of each channel or pattern.
    pub(crate) found: BTreeMap<Bytes, usize>,
}

/// Returns a survey that covers a topic, or interrupts the request.
fn survey(shared: &mut Shared, caller: &Caller, topic: Topic) -> Result<Arc<Survey>, Failure> {
    if let Some(survey) = caller.surveys.iter().find(|survey| survey.topic.covers(&topic)) {
        return Ok(survey.clone());
    }
    // A script can name a thousand channels one by one, or others each time that it runs. So its
    // second question is for all of them, and no request needs more than three surveys.
    let is_second = topic != Topic::Patterns
        && caller.surveys.iter().any(|survey| survey.topic != Topic::Patterns);
    let topic = if is_second { Topic::Channels(Bytes::new()) } else { topic };
    Err(shared.effort.wait_for_survey(topic))
}

pub(super) fn pubsub(shared: &mut Shared, caller: &mut Caller, words: &[Bytes]) -> Outcome {
    match (&words[1].to_ascii_uppercase()[..], &words[2..]) {
        (b"CHANNELS", []) => channels(shared, caller, &Bytes::from_static(b"*")),
        (b"CHANNELS", [pattern]) => channels(shared, caller, pattern),
        (b"NUMSUB", []) => Ok(Reply::Array(Vec::new())),
        (b"NUMSUB", named) => count_subscribers(shared, caller, named),
        (b"NUMPAT", []) => {
            let (others, own) = (survey(shared, caller, Topic::Patterns)?, &shared.subscribers);
            shared.effort.charge(others.found.len().saturating_mul(ITEM))?;
            let only_others = others.found.keys().filter(|name| !own.pattern_names.contains(*name));
            Ok(Reply::count(own.pattern_names.len() + only_others.count()))
        }
        _ => Err(unknown_subcommand(words, "PUBSUB")),
    }
}

fn channels(shared: &mut Shared, caller: &Caller, pattern: &Bytes) -> Outcome {
    glob::check(pattern)?;
    let others = survey(shared, caller, Topic::Channels(glob::prefix(pattern)))?;
    let own = &shared.subscribers.channels;
    shared.effort.foresee((own.len() + others.found.len()).saturating_mul(ITEM))?;
    let only_others = others.found.keys().filter(|channel| !own.contains_key(*channel));
    let mut found = Vec::new();
    for channel in own.keys().chain(only_others) {
        shared.effort.charge(ITEM)?;
        if caller.keyspace.may_read(channel) && shared.effort.matches(pattern, channel)? {
            found.push(Reply::Bulk(channel.clone()));
        }
    }
    Ok(Reply::Array(found))
}

fn count_subscribers(shared: &mut Shared, caller: &Caller, named: &[Bytes]) -> Outcome {
    shared.effort.charge(named.len() * WORD)?;
    let may_read = |channel: &&Bytes| caller.keyspace.may_read(channel);
    let topic = Topic::Named(named.iter().filter(may_read).cloned().collect());
    let others = survey(shared, caller, topic)?;
    let count = |channel: &Bytes| {
        let own = shared.subscribers.channels.get(channel).map_or(0, BTreeMap::len);
        let all = own + others.found.get(channel).copied().unwrap_or(0);
        if may_read(&channel) { all } else { 0 }
    };
    let pair = |channel: &Bytes| [Reply::Bulk(channel.clone()), Reply::count(count(channel))];
    Ok(Reply::Array(named.iter().flat_map(pair).collect()))
}
