//! The notices that subscribers receive, and the queue of each subscriber.

use std::collections::VecDeque;
use std::fmt;

use diskeyval_proto::{Change, Damage, Event, Limits};

/// The largest number of events in the queue of a subscriber.
const MAX_WAITING: usize = 16_384;

/// The largest size of the keys and values in that queue, in bytes.
const MAX_WAITING_BYTES: usize = 64 << 20;

/// What a subscriber of a node receives: an event, or the information that single events were left
/// out.
#[doc(alias = "notification")]
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Notice {
    /// An event, such as a committed change or a new leader.
    Event(Event),
    /// The subscriber was too slow, and events were dropped at this place. If you keep a copy of
    /// the store, read it again with `Node::view`.
    Lagged {
        /// How many events were dropped.
        missed: u64,
    },
    /// The state of this node has jumped to a revision, without an event for each change: the node
    /// started or was recovered, or it received a snapshot because it lagged too far. If you keep a
    /// copy of the store, read it again with `Node::view`.
    Resync {
        /// The revision of the present state.
        revision: u64,
    },
    /// A file of this node is corrupted. The node keeps its files and does not vote, replicate or
    /// serve, until the cluster readmits it ([`Event::BegunAnew`] and then [`Event::Admitted`]).
    #[doc(alias = "corrupted")]
    Damaged(Damage),
}

impl From<Event> for Notice {
    fn from(event: Event) -> Notice {
        match event {
            Event::Resync { revision } => Notice::Resync { revision },
            Event::Damaged(damage) => Notice::Damaged(damage),
            other => Notice::Event(other),
        }
    }
}

impl Notice {
    /// Returns the event, or `None` if this is another notice.
    pub fn event(&self) -> Option<&Event> {
        match self {
            Notice::Event(event) => Some(event),
            Notice::Lagged { .. } | Notice::Resync { .. } | Notice::Damaged(_) => None,
        }
    }

    /// Returns the committed change, or `None` if this is another event or notice.
    pub fn change(&self) -> Option<&Change> {
        match self {
            Notice::Event(Event::Change(change)) => Some(change),
            _ => None,
        }
    }
}

/// The node has the maximum number of event subscribers already. Callbacks count, too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooManyWatchers {
    /// The maximum: `maxWatchers`.
    pub limit: usize,
}

impl fmt::Display for TooManyWatchers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let limit = self.limit;
        write!(
            f,
            "{limit} readers of events are there already: end some, or raise the limit maxWatchers"
        )
    }
}

impl std::error::Error for TooManyWatchers {}

/// The events that wait for one subscriber: 16,384 or 64 MiB of keys and values at most. Further
/// ones are dropped, and one [`Notice::Lagged`] with their number takes their place.
#[derive(Debug, Default)]
pub struct Backlog {
    waiting: VecDeque<Notice>,
    bytes: usize,
    leaves_out_changes: bool,
    /// The limit of a node with little memory.
    most_bytes: Option<usize>,
}

/// Lowers the bytes that a backlog holds to the `bufferBytes` of a node. The events of two turns
/// always fit.
pub fn fit_backlog(backlog: Backlog, limits: &Limits) -> Backlog {
    let most = limits.buffer_bytes.max(limits.append_window.saturating_mul(4));
    Backlog { most_bytes: Some(most.min(MAX_WAITING_BYTES)), ..backlog }
}

impl Backlog {
    /// Creates a queue that leaves out changes of keys.
    pub fn without_changes() -> Backlog {
        Backlog { leaves_out_changes: true, ..Backlog::default() }
    }

    pub(crate) fn has_changes(&self) -> bool {
        !self.leaves_out_changes
    }

    /// Appends the events that the subscriber wants. Returns whether there are any.
    pub fn extend(&mut self, events: &[Event]) -> bool {
        let all = !self.leaves_out_changes;
        let is_wanted =
            |event: &&Event| all || !matches!(event, Event::Change(_) | Event::Resync { .. });
        events.iter().filter(is_wanted).map(|event| self.push(event)).count() > 0
    }

    /// Appends an event, or counts it as dropped if the queue is full.
    pub fn push(&mut self, event: &Event) {
        let size = size_of_event(event);
        if self.waiting.len() < MAX_WAITING
            && self.bytes.saturating_add(size) <= self.most_bytes.unwrap_or(MAX_WAITING_BYTES)
        {
            self.bytes += size;
            self.waiting.push_back(event.clone().into());
        } else if let Some(Notice::Lagged { missed }) = self.waiting.back_mut() {
            *missed += 1;
        } else {
            self.waiting.push_back(Notice::Lagged { missed: 1 });
        }
    }

    /// Removes and returns the oldest notice.
    pub fn pop(&mut self) -> Option<Notice> {
        let notice = self.waiting.pop_front()?;
        self.bytes -= notice.event().map_or_default(size_of_event);
        Some(notice)
    }

    /// Returns `true` if no notice is waiting.
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }
}

fn size_of_event(event: &Event) -> usize {
    match event {
        Event::Change(change) => {
            change.key.len() + change.value.as_ref().map_or_default(|value| value.len())
        }
        _ => 0,
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use diskeyval_proto::{FileName, Term};

    fn new_leader(term: u64) -> Event {
        Event::Leader { leader: None, term: Term(term) }
    }

    fn update(size: usize) -> Event {
        Event::Change(Change { key: "k".into(), value: Some(vec![0; size].into()), revision: 1 })
    }

    #[test]
    fn a_slow_reader_gets_one_notice_with_the_number_of_dropped_events() {
        let mut backlog = Backlog::default();
        let total = MAX_WAITING as u64 + 10;
        for term in 0..total {
            backlog.push(&new_leader(term));
        }
        for term in 0..MAX_WAITING as u64 {
            assert_eq!(backlog.pop(), Some(Notice::Event(new_leader(term))));
        }
        backlog.push(&new_leader(total));
        assert_eq!(backlog.pop(), Some(Notice::Lagged { missed: 10 }));
        assert_eq!(backlog.pop(), Some(Notice::Event(new_leader(total))));
        assert_eq!(backlog.pop(), None);
    }

    #[test]
    fn gaps_and_damage_have_their_own_notices() {
        let mut backlog = Backlog::default();
        let damage = Damage { file: FileName::Segment(1), at: 8192, what: "zeros".into() };
        backlog.push(&Event::Resync { revision: 7 });
        backlog.push(&Event::Damaged(damage.clone()));
        assert_eq!(backlog.pop(), Some(Notice::Resync { revision: 7 }));
        assert_eq!(backlog.pop(), Some(Notice::Damaged(damage)));
    }

    #[test]
    fn a_subscriber_without_changes_gets_no_events_about_keys() {
        let mut backlog = Backlog::without_changes();
        assert!(!backlog.extend(&[update(1), Event::Resync { revision: 7 }]));
        assert!(backlog.extend(&[update(1), new_leader(1)]));
        assert_eq!((backlog.pop(), backlog.pop()), (Some(Notice::Event(new_leader(1))), None));
    }

    #[test]
    fn waiting_events_are_limited_in_bytes() {
        let mut backlog = Backlog::default();
        let size = MAX_WAITING_BYTES / 4;
        for _ in 0..5 {
            backlog.push(&update(size));
        }
        for _ in 0..3 {
            assert!(backlog.pop().is_some_and(|notice| notice.change().is_some()));
        }
        assert_eq!(backlog.pop(), Some(Notice::Lagged { missed: 2 }));
        backlog.push(&update(size));
        assert!(backlog.pop().is_some_and(|notice| notice.change().is_some()));
    }

    #[test]
    fn a_node_with_little_memory_keeps_fewer_events() {
        let mut limits = Limits::default();
        limits.buffer_bytes = 20 << 20;
        let mut backlog = fit_backlog(Backlog::default(), &limits);
        (0..25).for_each(|_| backlog.push(&update((1 << 20) - 1)));
        assert_eq!(backlog.waiting.back(), Some(&Notice::Lagged { missed: 5 }));
    }
}
