//! The subscribers of a node, by their channels and patterns.

use alloc::collections::{BTreeMap, BTreeSet};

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
        EVENT_CHANNELS
            .iter()
            .any(|start| prefix.starts_with(start) || is_open && start.starts_with(&prefix))
    }
}

/// A map by the length of a text, and then by the text.
type ByText<T> = BTreeMap<usize, BTreeMap<Bytes, T>>;

/// Changes an inner map, which exists only while it is not empty.
fn within<K: Ord, I, V>(
    outer: &mut BTreeMap<K, BTreeMap<I, V>>,
    key: K,
    change: impl FnOnce(&mut BTreeMap<I, V>),
) {
    let (key, mut inner) = outer.remove_entry(&key).unwrap_or((key, BTreeMap::new()));
    change(&mut inner);
    if !inner.is_empty() {
        outer.insert(key, inner);
    }
}

fn within_text<I, V>(
    outer: &mut ByText<BTreeMap<I, V>>,
    text: Bytes,
    change: impl FnOnce(&mut BTreeMap<I, V>),
) {
    within(outer, text.len(), |of_length| within(of_length, text, change));
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Subscribers {
    pub(crate) channels: BTreeMap<Bytes, Clients>,
    /// The patterns by their literal prefix, and then by a later literal. A message is compared
    /// only with those that can match.
    patterns: ByText<ByText<BTreeMap<Bytes, Clients>>>,
    /// The same patterns, in ascending order.
    pub(crate) pattern_names: BTreeSet<Bytes>,
    /// The number of subscriptions that a keyspace event can match.
    of_events: usize,
}

impl Subscribers {
    /// Adds a subscription that the client does not have yet.
    pub(crate) fn add(&mut self, subscription: &Subscription, id: ClientId, since: u64) {
        self.of_events += usize::from(subscription.can_match_events());
        self.change(subscription, |clients| _ = clients.insert(id, since));
    }

    /// Removes a subscription that the client has.
    pub(crate) fn remove(&mut self, subscription: &Subscription, id: ClientId) {
        self.of_events -= usize::from(subscription.can_match_events());
        self.change(subscription, |clients| _ = clients.remove(&id));
    }

    fn change(
        &mut self,
        Subscription { is_pattern, name }: &Subscription,
        change: impl FnOnce(&mut Clients),
    ) {
        if !is_pattern {
            return within(&mut self.channels, name.clone(), change);
        }
        within_text(&mut self.patterns, glob::prefix(name), |alike| {
            within_text(alike, glob::later_literal(name), |patterns| {
                within(patterns, name.clone(), change);
                if patterns.contains_key(name) {
                    self.pattern_names.insert(name.clone());
                } else {
                    self.pattern_names.remove(name);
                }
            });
        });
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.channels.is_empty() && self.patterns.is_empty()
    }

    pub(crate) fn want_events(&self) -> bool {
        self.of_events > 0
    }

    fn patterns(&self) -> impl Iterator<Item = (&Bytes, &Clients)> {
        self.patterns
            .values()
            .flat_map(BTreeMap::values)
            .flat_map(BTreeMap::values)
            .flat_map(BTreeMap::values)
            .flatten()
    }

    /// Returns all subscriptions with their clients.
    pub(crate) fn all(&self) -> impl Iterator<Item = (Subscription, &Clients)> {
        let of = |is_pattern| {
            move |(name, clients): (&Bytes, _)| {
                (Subscription { is_pattern, name: name.clone() }, clients)
            }
        };
        self.channels.iter().map(of(false)).chain(self.patterns().map(of(true)))
    }

    /// Returns the patterns that may match a channel, with their clients.
    pub(crate) fn candidates<'s>(
        &'s self,
        channel: &'s [u8],
    ) -> impl Iterator<Item = (&'s Bytes, &'s Clients)> {
        let lengths = self.patterns.range(..=channel.len());
        let alike = lengths.filter_map(|(len, by_prefix)| by_prefix.get(&channel[..*len]));
        alike.flat_map(|alike| alike.range(..=channel.len())).flat_map(|(len, by_literal)| {
            let starts = 0..=if *len == 0 { 0 } else { channel.len() - len };
            let mut found = BTreeMap::new();
            found.extend(
                starts.filter_map(|start| by_literal.get_key_value(&channel[start..start + len])),
            );
            found.into_values().flatten()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how many subscriptions get the messages of a channel.
    fn matching(subscribers: &Subscribers, channel: &[u8]) -> usize {
        let patterns =
            subscribers.candidates(channel).filter(|(pattern, _)| glob::matches(pattern, channel));
        patterns.count() + usize::from(subscribers.channels.contains_key(channel))
    }

    #[test]
    fn a_message_is_compared_with_few_of_many_patterns_and_gets_to_each_once() {
        let mut subscribers = Subscribers::default();
        let forms = [
            "__keyspace@0__:N/*",
            "__keyspace@*__:N/*",
            "__key*__:N/?*",
            "*:N/*",
            "*N/*N/",
            r"*:N/[0-9]*\/",
        ];
        for (number, form) in (1000..2000).flat_map(|number| forms.map(|form| (number, form))) {
            let name = form.replace('N', &alloc::format!("{number}")).into();
            subscribers.add(&Subscription { is_pattern: true, name }, ClientId(1), 0);
        }
        let channel = b"__keyspace@0__:1500/1500/";
        assert_eq!(
            [subscribers.candidates(channel).count(), matching(&subscribers, channel)],
            [forms.len(); 2]
        );
        assert_eq!(subscribers.candidates(b"__keyspace@0__:other").count(), 0);
    }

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
            assert_eq!(
                matching(&subscribers, b"__keyevent@0__:del"),
                usize::from(can_match),
                "{name}"
            );
            subscribers.remove(&subscription, ClientId(1));
            assert!(subscribers.is_empty() && !subscribers.want_events());
        }
    }
}
