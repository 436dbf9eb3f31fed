//! The events of a run, in the order of their times.

use core::cmp::Ordering;
use core::hash::{Hash, Hasher};
use std::collections::BinaryHeap;

use crate::trace::time::Time;

/// Events of equal times come in the order in which they were added.
#[derive(Clone)]
pub(crate) struct Queue<E> {
    entries: BinaryHeap<Entry<E>>,
    added: u64,
}

#[derive(Clone)]
struct Entry<E> {
    at: Time,
    order: u64,
    event: E,
}

impl<E> Queue<E> {
    pub(crate) fn new() -> Queue<E> {
        Queue { entries: BinaryHeap::new(), added: 0 }
    }

    pub(crate) fn push(&mut self, at: Time, event: E) {
        self.added += 1;
        self.entries.push(Entry { at, order: self.added, event });
    }

    /// Returns the time of the next event.
    pub(crate) fn next_time(&self) -> Option<Time> {
        self.entries.peek().map(|entry| entry.at)
    }

    /// Removes the next event, if it has this time.
    pub(crate) fn pop_at(&mut self, at: Time) -> Option<E> {
        self.next_time().filter(|next| *next == at)?;
        self.entries.pop().map(|entry| entry.event)
    }

    /// Returns the events of a time, in no order.
    pub(crate) fn events_at(&self, at: Time) -> impl Iterator<Item = &E> {
        self.entries.iter().filter(move |entry| entry.at == at).map(|entry| &entry.event)
    }
}

/// Queues with the same events in the same order have the same hash, whatever they have held
/// before.
impl<E: Hash> Hash for Queue<E> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let mut entries: Vec<&Entry<E>> = self.entries.iter().collect();
        entries.sort_unstable();
        entries.iter().for_each(|entry| (entry.at, &entry.event).hash(state));
    }
}

impl<E> PartialEq for Entry<E> {
    fn eq(&self, other: &Entry<E>) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl<E> Eq for Entry<E> {}

impl<E> PartialOrd for Entry<E> {
    fn partial_cmp(&self, other: &Entry<E>) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The earliest event is the greatest.
impl<E> Ord for Entry<E> {
    fn cmp(&self, other: &Entry<E>) -> Ordering {
        (other.at, other.order).cmp(&(self.at, self.order))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_come_by_time_and_then_in_the_order_of_their_addition() {
        let mut queue = Queue::new();
        [(2, 'a'), (1, 'b'), (2, 'c'), (1, 'd')]
            .into_iter()
            .for_each(|(at, event)| queue.push(Time(at), event));
        assert_eq!(queue.pop_at(Time(2)), None, "earlier events come first");
        let events = core::iter::from_fn(|| queue.pop_at(queue.next_time()?));
        assert_eq!(events.collect::<String>(), "bdac");
    }
}
