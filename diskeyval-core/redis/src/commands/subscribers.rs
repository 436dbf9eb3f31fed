//! The subscribers of a node, by their channels and patterns.

use alloc::collections::BTreeMap;

use bytes::Bytes;

use crate::ClientId;
use crate::protocol::glob;

/// The channels of keyspace events begin with one of these.
const EVENT_CHANNELS: [&[u8]; 2] = [b"__keyspace@", b"__keyevent@"];

/// The clients of one channel or pattern, each with the revision after which it gets messages.
pub(crate) type Clients = BTreeMap<ClientId, u64>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Subscription {
    pub(crate) is_pattern: bool,
    pub(crate) name: Bytes,
}

impl Subscription {
    pub(crate) fn matches(&self, channel: &[u8]) -> bool {
        if self.is_pattern { glob::matches(&self.name, channel) } else { self.name == channel }
    }

    /// Returns `true` if a keyspace event can match.
    pub(crate) fn can_match_events(&self) -> bool {
        let prefix = if self.is_pattern { glob::prefix(&self.name) } else { self.name.clone() };
        let is_open = prefix.len() < self.name.len();
        EVENT_CHANNELS.iter().any(|start| prefix.starts_with(start) || is_open && start.starts_with(&prefix))
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Subscribers {
    pub(super) channels: BTreeMap<Bytes, Clients>,
    /// The patterns by the length of their literal prefix, and by that prefix. A message is compared only with those that can match.
    patterns: BTreeMap<usize, BTreeMap<Bytes, BTreeMap<Bytes, Clients>>>,
    /// The number of subscriptions that a keyspace event can match.
    of_events: usize,
}

impl Subscribers {
    /// Adds a subscription that the client does not have yet.
    pub(crate) fn add(&mut self, subscription: &Subscription, id: ClientId, since: u64) {
        self.of_events += usize::from(subscription.can_match_events());
        self.by_name(subscription).entry(subscription.name.clone()).or_default().insert(id, since);
    }

    /// Removes a subscription that the client has.
    pub(crate) fn remove(&mut self, subscription: &Subscription, id: ClientId) {
        self.of_events -= usize::from(subscription.can_match_events());
        let by_name = self.by_name(subscription);
        if by_name.get_mut(&subscription.name).is_some_and(|ids| ids.remove(&id).is_some() && ids.is_empty())
        {
            by_name.remove(&subscription.name);
        }
        if subscription.is_pattern && by_name.is_empty() {
            let prefix = glob::prefix(&subscription.name);
            let of_length = self.patterns.entry(prefix.len()).or_default();
            of_length.remove(&prefix);
            if of_length.is_empty() {
                self.patterns.remove(&prefix.len());
            }
        }
    }

    /// Returns the map that has a subscription.
    fn by_name(&mut self, subscription: &Subscription) -> &mut BTreeMap<Bytes, Clients> {
        if !subscription.is_pattern {
            return &mut self.channels;
        }
        let prefix = glob::prefix(&subscription.name);
        self.patterns.entry(prefix.len()).or_default().entry(prefix).or_default()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.channels.is_empty() && self.patterns.is_empty()
    }

    pub(crate) fn want_events(&self) -> bool {
        self.of_events > 0
    }

    pub(super) fn patterns(&self) -> impl Iterator<Item = (&Bytes, &Clients)> {
        self.patterns.values().flat_map(BTreeMap::values).flatten()
    }

    /// Returns all subscriptions with their clients.
    pub(crate) fn all(&self) -> impl Iterator<Item = (Subscription, &Clients)> {
        let of = |is_pattern| {
            move |(name, clients): (&Bytes, _)| (Subscription { is_pattern, name: name.clone() }, clients)
        };
        self.channels.iter().map(of(false)).chain(self.patterns().map(of(true)))
    }

    /// Returns the clients that get the messages of a channel, with the pattern by which they do.
    pub(crate) fn of<'s>(
        &'s self,
        channel: &'s [u8],
    ) -> impl Iterator<Item = (Option<&'s Bytes>, &'s Clients)> {
        let lengths = self.patterns.range(..=channel.len());
        let candidates = lengths.filter_map(|(len, by_prefix)| by_prefix.get(&channel[..*len])).flatten();
        let patterns = candidates.filter(|(pattern, _)| glob::matches(pattern, channel));
        let direct = self.channels.get(channel).map(|clients| (None, clients));
        direct.into_iter().chain(patterns.map(|(pattern, clients)| (Some(pattern), clients)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_wanted_only_while_a_subscription_can_match_them() {
        let mut subscribers = Subscribers::default();
        for (is_pattern, name, can_match) in [
            (false, "news", false),
            (false, "__key", false),
            (false, "__keyevent@0__:del", true),
            (true, "news.*", false),
            (true, "__key*", true),
            (true, "*", true),
        ] {
            let subscription = Subscription { is_pattern, name: name.into() };
            subscribers.add(&subscription, ClientId(1), 0);
            assert_eq!(subscribers.want_events(), can_match, "{name}");
            assert_eq!(subscribers.of(b"__keyevent@0__:del").count(), usize::from(can_match), "{name}");
            subscribers.remove(&subscription, ClientId(1));
            assert!(subscribers.is_empty() && !subscribers.want_events());
        }
    }
}
