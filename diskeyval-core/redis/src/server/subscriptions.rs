//! Subscriptions, and the delivery of messages from the journal of the node.
//!
//! The journal has what the subscribers can match: only published messages, or also the events of
//! keys. It begins before the view that confirms a `SUBSCRIBE`, so a subscriber gets all messages
//! after that view, or is disconnected.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque, btree_set};
use alloc::format;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::Error;
use diskeyval_proto::internal::{JournalPage, JournalScope, Mutant, Step, compact, is};

use super::connection::{Connection, MAX_KEPT, Request, SHARE};
use super::sentinel::SWITCH_MASTER;
use super::session::Session;
use super::{Ask, InFlight, Server};
use crate::commands::{
    MESSAGES, Message, NO_CHANNEL, Run, ServerCommand, Subscription, effort, is_hash, table,
};
use crate::protocol::{Outcome, Reply, glob};
use crate::transaction::events_of;
use crate::{ClientId, RequestId};

/// The memory of a subscription besides its name.
const SUBSCRIPTION_BYTES: usize = 512;

/// One round of deliveries ends after about so many bytes are sent or compared. Then the sockets
/// are written, and other clients get their turn.
const ROUND_BYTES: usize = 1 << 20;

/// The steps of adding or removing a subscription, and how many are changed at once.
const CHANGE_STEPS: usize = 4000;
pub(super) const MAX_CHANGES: usize = effort::TURN / CHANGE_STEPS;

/// Subscriptions that a request adds or removes.
#[derive(Debug)]
pub(super) struct Changes {
    /// The name of the command, in lower case.
    command: Bytes,
    subscriptions: vec::IntoIter<Subscription>,
    /// The revision after which new subscriptions get messages. `None`: they are removed.
    since: Option<u64>,
}

impl Changes {
    fn new(words: &[Bytes], subscriptions: Vec<Subscription>, since: Option<u64>) -> Changes {
        Changes {
            command: words[0].to_ascii_lowercase().into(),
            subscriptions: subscriptions.into_iter(),
            since,
        }
    }

    /// Returns the memory that is set aside for them.
    pub(super) fn bytes(&self) -> usize {
        self.subscriptions.len()
            * self.since.map_or(size_of::<Subscription>(), |_| SUBSCRIPTION_BYTES)
    }
}

/// What the journal contains.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    #[default]
    Nothing,
    Messages,
    MessagesAndEvents,
}

#[derive(Debug, Default)]
pub(super) struct Deliveries {
    /// What the node was last asked for.
    scope: Scope,
    /// The clients whose `SUBSCRIBE` waits for its view, with what it needs.
    preparing: BTreeMap<ClientId, Scope>,
    /// The requests for pages, each with its answer once that is here.
    pages: BTreeMap<RequestId, Option<Result<Box<JournalPage>, Error>>>,
    steps: VecDeque<Step>,
    /// The messages of one log entry that are not delivered yet, and its revision.
    messages: VecDeque<Message>,
    revision: u64,
    /// The message in which the last round has ended, and the subscriptions that may still get it.
    unfinished: Option<(Message, VecDeque<(ClientId, Subscription)>)>,
    /// The subscriptions of closed connections that are not removed yet.
    departed: Vec<(ClientId, btree_set::IntoIter<Subscription>)>,
    /// The number of the present round.
    round: u64,
}

impl Deliveries {
    pub(super) fn add_page(&mut self, request: RequestId, page: Result<Box<JournalPage>, Error>) {
        self.pages.insert(request, Some(page));
    }

    pub(super) fn has_work(&self) -> bool {
        self.has_backlog() || !self.departed.is_empty()
    }

    fn has_backlog(&self) -> bool {
        !self.messages.is_empty() || !self.steps.is_empty() || self.unfinished.is_some()
    }

    pub(super) fn end_preparation(&mut self, id: ClientId) {
        self.preparing.remove(&id);
    }

    /// Returns the next message of the journal.
    fn next_message(&mut self) -> Option<Message> {
        while self.messages.is_empty() {
            self.revision = self.steps.front()?.revision;
            let count = self.steps.iter().take_while(|step| step.revision == self.revision).count();
            let steps: Vec<Step> = self.steps.drain(..count).collect();
            let mut events = events_of(&steps, is_hash);
            if is(Mutant::RedisEventsMerged) {
                events.dedup_by(|(later, _), (earlier, _)| later.key == earlier.key);
            }
            self.messages.extend(
                events.into_iter().flat_map(|(step, event)| Message::of(step, event)).flatten(),
            );
        }
        self.messages.pop_front()
    }
}

fn is_for_patterns(words: &[Bytes]) -> bool {
    matches!(words[0][0], b'p' | b'P')
}

/// Returns the subscriptions that a request names.
fn named(words: &[Bytes]) -> impl Iterator<Item = Subscription> {
    words[1..]
        .iter()
        .map(|name| Subscription { is_pattern: is_for_patterns(words), name: name.clone() })
}

fn scope_of(words: &[Bytes]) -> Scope {
    if named(words).any(|subscription| subscription.can_match_events()) {
        Scope::MessagesAndEvents
    } else {
        Scope::Messages
    }
}

fn bytes_of(subscription: &Subscription) -> usize {
    SUBSCRIPTION_BYTES + 2 * subscription.name.len()
}

/// Returns the reply about one channel or pattern.
fn confirmation(session: &Session, command: Bytes, name: Reply) -> Reply {
    Reply::Push(vec![Reply::Bulk(command), name, Reply::count(session.subscriptions.len())])
}

/// Returns whether a subscription gets the messages of a channel, and adds the bytes that were
/// compared.
fn is_match(pattern: Option<&Bytes>, channel: &[u8], bytes: &mut usize) -> bool {
    pattern.is_none_or(|pattern| {
        let Ok(fits) = glob::try_match(pattern, channel, |compared| {
            *bytes = bytes.saturating_add(compared);
            Ok::<(), !>(())
        });
        fits
    })
}

impl Server {
    /// Lets the journal have what a `SUBSCRIBE` needs, before its view is asked for.
    pub(super) fn prepare_subscription(&mut self, id: ClientId, words: &[Bytes]) {
        self.deliveries.preparing.insert(id, scope_of(words));
        self.ask_journal();
    }

    /// Carries out a `SUBSCRIBE` on a view of this revision, and those after it in the pipeline.
    pub(super) fn subscribe_confirmed(&mut self, id: ClientId, words: &[Bytes], revision: u64) {
        let (prepared, limits) = (
            self.deliveries.preparing.remove(&id).unwrap_or_default(),
            self.shared.settings.limits(),
        );
        let fits = |_: &Session, request: &Request| {
            let Request::Command(words) = request else { return false };
            let run = table::of(words).map(|command| command.run);
            matches!(run, Ok(Run::Server(ServerCommand::Subscribe))) && scope_of(words) <= prepared
        };
        let mut next = Some(Request::Command(words.to_vec()));
        while let Some(Request::Command(words)) = next {
            let reply = self.subscribe(id, &words, revision).unwrap_or_else(Reply::Error);
            self.finish(id, &reply);
            if self.connections.get(&id).is_some_and(|connection| connection.changes.is_some()) {
                // The journal must keep what the later subscriptions need.
                self.deliveries.preparing.insert(id, prepared);
                break;
            }
            let connection =
                self.connections.get_mut(&id).filter(|connection| !connection.must_read_first());
            next = connection
                .and_then(|connection| connection.take_confirmed(limits.max_batch(), fits));
        }
    }

    /// Adds channels or patterns, for the messages after a revision. Returns a reply for each.
    pub(super) fn subscribe(&mut self, id: ClientId, words: &[Bytes], since: u64) -> Outcome {
        // Subscriptions stay, so they leave half of the buffers for requests and replies.
        let room = self.room().saturating_sub(self.shared.settings.buffer_bytes() / 2);
        let Some(connection) = self.connections.get_mut(&id) else { return Ok(Reply::Null) };
        let session = &mut connection.session;
        // What arrives by a pattern, or about keys, is filtered. Libraries ask sentinels for
        // channels that begin with a sign.
        let is_open = |channel: &Bytes| {
            is_for_patterns(words)
                || [&b"__key"[..], b"+", b"-"].iter().any(|start| channel.starts_with(start))
        };
        if !words[1..]
            .iter()
            .all(|channel| is_open(channel) || session.caller.keyspace.may_read(channel))
        {
            return Err(NO_CHANNEL.into());
        }
        if is_for_patterns(words) {
            words[1..].iter().try_for_each(|pattern| glob::check(pattern))?;
        }
        let added: usize = named(words)
            .filter(|new| !session.subscriptions.contains(new))
            .map(|new| bytes_of(&new))
            .sum();
        if session.subscription_bytes + added > SHARE && added > room {
            let count = session.subscriptions.len();
            return Err(format!(
                "ERR there is no memory for more than {count} subscriptions of this client (limit \
                 `bufferBytes`)"
            )
            .into());
        }
        Ok(self.change(id, Changes::new(words, named(words).collect(), Some(since)), MAX_CHANGES))
    }

    /// Removes channels or patterns. Returns a reply for each of the first `at_once`; the others
    /// follow.
    pub(super) fn unsubscribe(&mut self, id: ClientId, words: &[Bytes], at_once: usize) -> Reply {
        let Some(Connection { session, .. }) = self.connections.get(&id) else {
            return Reply::Null;
        };
        let first_pattern = Subscription { is_pattern: true, name: Bytes::new() };
        let given: Vec<Subscription> = match words {
            [_] if is_for_patterns(words) => {
                session.subscriptions.range(first_pattern..).cloned().collect()
            }
            [_] => session.subscriptions.range(..first_pattern).cloned().collect(),
            _ => named(words).collect(),
        };
        if given.is_empty() {
            return confirmation(session, words[0].to_ascii_lowercase().into(), Reply::Null);
        }
        self.change(id, Changes::new(words, given, None), at_once)
    }

    /// Makes and confirms the next changes of a request that has many.
    pub(super) fn continue_changes(&mut self, id: ClientId, changes: Changes) {
        let reply = self.change(id, changes, MAX_CHANGES);
        let Some(connection) = self.connections.get_mut(&id) else { return };
        connection.push(&reply);
        self.answered.push(id);
        if connection.changes.is_none() {
            self.deliveries.end_preparation(id);
        }
    }

    /// Makes so many changes, and returns a reply for each. The connection keeps the rest for its
    /// next turn.
    fn change(&mut self, id: ClientId, mut changes: Changes, at_once: usize) -> Reply {
        let Some(connection) = self.connections.get_mut(&id) else { return Reply::Null };
        let (session, mut replies) = (&mut connection.session, Vec::new());
        let mut subscribers =
            (!session.endpoints.is_sentinel).then_some(&mut self.shared.subscribers);
        for mut subscription in changes.subscriptions.by_ref().take(at_once) {
            let (bytes, patterns) = (bytes_of(&subscription), usize::from(subscription.is_pattern));
            if let Some(since) = changes.since {
                subscription.name = compact(&[&subscription.name]);
                if subscription.matches(SWITCH_MASTER.as_bytes()) {
                    self.sentinel.listeners.insert(id);
                }
                if session.subscriptions.insert(subscription.clone()) {
                    session.subscription_bytes += bytes;
                    session.patterns += patterns;
                    subscribers
                        .iter_mut()
                        .for_each(|all| Arc::make_mut(all).add(&subscription, id, since));
                }
            } else if session.subscriptions.remove(&subscription) {
                session.subscription_bytes -= bytes;
                session.patterns -= patterns;
                subscribers.iter_mut().for_each(|all| Arc::make_mut(all).remove(&subscription, id));
            }
            replies.push(confirmation(
                session,
                changes.command.clone(),
                Reply::Bulk(subscription.name),
            ));
        }
        self.shared.effort.note(replies.len() * CHANGE_STEPS);
        connection.changes = (changes.subscriptions.len() > 0).then(|| Box::new(changes));
        self.measure(id);
        Reply::Several(replies)
    }

    /// Takes all subscriptions from a client. Returns those that the index of the node still has.
    fn take_subscriptions(&mut self, id: ClientId) -> BTreeSet<Subscription> {
        self.deliveries.end_preparation(id);
        self.sentinel.listeners.remove(&id);
        let Some(Connection { session, changes, .. }) = self.connections.get_mut(&id) else {
            return BTreeSet::new();
        };
        (session.subscription_bytes, session.patterns, *changes) = (0, 0, None);
        let subscriptions = core::mem::take(&mut session.subscriptions);
        if session.endpoints.is_sentinel { BTreeSet::new() } else { subscriptions }
    }

    pub(super) fn unsubscribe_all(&mut self, id: ClientId) {
        for subscription in self.take_subscriptions(id) {
            Arc::make_mut(&mut self.shared.subscribers).remove(&subscription, id);
        }
    }

    /// Removes the subscriptions of a client that is leaving. Many of them take several turns.
    pub(super) fn unsubscribe_departed(&mut self, id: ClientId) {
        let subscriptions = self.take_subscriptions(id);
        if !subscriptions.is_empty() {
            self.deliveries.departed.push((id, subscriptions.into_iter()));
            self.remove_departed();
        }
    }

    fn remove_departed(&mut self) {
        let Some((id, subscriptions)) = self.deliveries.departed.last_mut() else { return };
        for subscription in subscriptions.take(MAX_CHANGES) {
            Arc::make_mut(&mut self.shared.subscribers).remove(&subscription, *id);
        }
        self.deliveries.departed.pop_if(|(_, subscriptions)| subscriptions.len() == 0);
    }

    /// Asks for the next page of the journal, or for another scope.
    pub(super) fn ask_journal(&mut self) {
        let (subscribers, deliveries) = (&self.shared.subscribers, &mut self.deliveries);
        let subscribed = match subscribers.want_events() {
            true => Scope::MessagesAndEvents,
            false if subscribers.is_empty() => Scope::Nothing,
            false => Scope::Messages,
        };
        let scope = deliveries.preparing.values().copied().fold(subscribed, Scope::max);
        let needs_page =
            scope != Scope::Nothing && deliveries.pages.is_empty() && !deliveries.has_backlog();
        if core::mem::replace(&mut deliveries.scope, scope) != scope || needs_page {
            let journal = JournalScope {
                message_prefix: MESSAGES.into(),
                other_keys: scope == Scope::MessagesAndEvents,
            };
            let request = self
                .ask(Ask::Journal((scope != Scope::Nothing).then_some(journal)), InFlight::Journal);
            self.deliveries.pages.insert(request, None);
        }
    }

    /// Passes the next messages on to their subscribers.
    pub(super) fn deliver(&mut self) {
        self.remove_departed();
        while let Some(page) = self
            .deliveries
            .pages
            .first_entry()
            .filter(|page| page.get().is_some())
            .and_then(|page| page.remove())
        {
            let page = page.map_or(
                JournalPage { messages_lost_up_to: u64::MAX, ..JournalPage::default() },
                |page| *page,
            );
            self.disconnect_after_loss(&page);
            self.reply_to_surveys(&page.questions);
            self.deliveries.steps.extend(page.steps);
        }
        if !self.deliveries.has_backlog() {
            return;
        }
        self.deliveries.round += 1;
        let (subscribers, mut bytes) = (self.shared.subscribers.clone(), self.finish_message());
        while bytes < ROUND_BYTES
            && let Some(message) = self.deliveries.next_message()
        {
            let (channel, revision, mut left) =
                (&message.channel, self.deliveries.revision, VecDeque::new());
            bytes += channel.len();
            let direct = subscribers.channels.get(channel).map(|clients| (None, clients));
            let patterns =
                subscribers.candidates(channel).map(|(pattern, clients)| (Some(pattern), clients));
            for (pattern, clients) in direct.into_iter().chain(patterns) {
                if bytes < ROUND_BYTES && !is_match(pattern, channel, &mut bytes) {
                    continue;
                }
                let reply = (bytes < ROUND_BYTES).then(|| message.reply(pattern));
                for (id, _) in clients.iter().filter(|(_, since)| **since < revision) {
                    if let Some(reply) = reply.as_ref().filter(|_| bytes < ROUND_BYTES) {
                        bytes += reply.size();
                        self.push(*id, &message, reply);
                    } else {
                        let name = pattern.unwrap_or(channel).clone();
                        left.push_back((*id, Subscription { is_pattern: pattern.is_some(), name }));
                    }
                }
            }
            self.deliveries.unfinished = (!left.is_empty()).then_some((message, left));
        }
    }

    /// Goes on with the message in which the last round has ended. Returns the bytes that this
    /// takes of the round.
    fn finish_message(&mut self) -> usize {
        let Some((message, mut left)) = self.deliveries.unfinished.take() else { return 0 };
        let mut bytes = 0;
        while bytes < ROUND_BYTES
            && let Some((id, subscription)) = left.pop_front()
        {
            bytes += size_of::<Subscription>();
            let pattern = subscription.is_pattern.then_some(&subscription.name);
            if self
                .connections
                .get(&id)
                .is_some_and(|one| one.session.subscriptions.contains(&subscription))
                && is_match(pattern, &message.channel, &mut bytes)
            {
                let reply = message.reply(pattern);
                bytes = bytes.saturating_add(reply.size());
                self.push(id, &message, &reply);
            }
        }
        self.deliveries.unfinished = (!left.is_empty()).then_some((message, left));
        bytes
    }

    /// Ends the connections of the subscribers that may have missed something. So they find out.
    fn disconnect_after_loss(&mut self, page: &JournalPage) {
        if page.messages_lost_up_to == 0 && page.others_lost_up_to == 0 {
            return;
        }
        let mut lost = BTreeSet::new();
        for (subscription, clients) in self.shared.subscribers.all() {
            let up_to = page.messages_lost_up_to.max(if subscription.can_match_events() {
                page.others_lost_up_to
            } else {
                0
            });
            lost.extend(clients.iter().filter(|(_, since)| **since < up_to).map(|(id, _)| *id));
        }
        if page.messages_lost_up_to == u64::MAX {
            lost.extend(self.deliveries.preparing.keys());
        }
        self.send_away(|session| lost.contains(&session.caller.id));
        lost.into_iter().for_each(|id| self.unsubscribe_all(id));
    }

    fn push(&mut self, id: ClientId, message: &Message, reply: &Reply) {
        let max_unread = if self.are_buffers_full() { SHARE } else { MAX_KEPT };
        let Some(connection) = self.connections.get_mut(&id) else { return };
        if connection.is_closing || !connection.session.caller.keyspace.may_read(&message.subject) {
            return;
        }
        // Only what earlier rounds have left shows that the client does not read.
        if core::mem::replace(&mut connection.last_delivery, self.deliveries.round)
            != self.deliveries.round
        {
            if connection.unread.len() > max_unread {
                return self.give_up(id, "does not read its messages");
            }
            self.answered.push(id);
        }
        connection.push(reply);
        self.measure(id);
    }
}
