//! Subscriptions to the events of a node, and the queue of each.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use diskeyval_proto::{Event, Limits, Metrics};

use super::{Handle, NodeShared};
use crate::api::notice::{Backlog, Notice, TooManyWatchers, fit_backlog};
use crate::disk::worker::wake_task;
use crate::fork::PerProcess;

/// All subscribers of a node.
#[derive(Debug)]
pub struct Subscribers {
    limits: Limits,
    state: PerProcess<State>,
}

#[derive(Debug, Default)]
struct State {
    queues: BTreeMap<u64, (Option<Backlog>, Option<Waker>)>,
    last: u64,
    refused: u64,
    is_closed: bool,
}

impl Subscribers {
    pub(super) fn new(limits: &Limits) -> Subscribers {
        Subscribers {
            limits: limits.clone(),
            state: PerProcess::new(State::default(), State { is_closed: true, ..State::default() }),
        }
    }

    /// Adds the refused subscriptions to the counters.
    pub fn add_to(&self, metrics: &mut Metrics) {
        metrics.watchers_refused += self.state.lock().refused;
    }

    /// Queues the events of a turn.
    pub fn publish(&self, events: &[Event]) {
        if !events.is_empty() {
            self.wake_if(|backlog| backlog.extend(events));
        }
    }

    pub(super) fn close(&self) {
        self.state.lock().is_closed = true;
        self.wake_if(|_| true);
    }

    fn wake_if(&self, has_events: impl Fn(&mut Backlog) -> bool) {
        let mut readers: Vec<Waker> = Vec::new();
        for (backlog, reader) in self.state.lock().queues.values_mut() {
            if backlog.as_mut().is_some_and(&has_events) {
                readers.extend(reader.take());
            }
        }
        // No lock is held: an executor may drop the task at this moment, and with it the
        // subscription.
        readers.into_iter().for_each(wake_task);
    }
}

/// A subscription to events. Dropping it ends it.
#[derive(Debug)]
pub struct Subscription {
    shared: Arc<NodeShared>,
    number: u64,
    has_changes: bool,
}

impl Handle {
    /// Subscribes to events. Without a backlog, the adapter delivers them by itself.
    ///
    /// # Errors
    /// The node has the maximum number of subscribers.
    pub fn subscribe(&self, backlog: Option<Backlog>) -> Result<Subscription, TooManyWatchers> {
        let has_changes = backlog.as_ref().is_none_or(Backlog::has_changes);
        let limits = &self.shared.subscribers.limits;
        let backlog = backlog.map(|backlog| fit_backlog(backlog, limits));
        let (limit, mut state) = (limits.max_watchers, self.shared.subscribers.state.lock());
        if state.queues.len() >= limit && !state.is_closed {
            state.refused += 1;
            return Err(TooManyWatchers { limit });
        }
        state.last += 1;
        let number = state.last;
        state.queues.insert(number, (backlog, None));
        drop(state);
        if has_changes {
            self.shared.inbox.listen(true);
        }
        Ok(Subscription { shared: self.shared.clone(), number, has_changes })
    }
}

impl Subscription {
    /// Polls for the next event. Returns `None` when the node has stopped.
    pub fn poll(&self, context: &Context<'_>) -> Poll<Option<Notice>> {
        let State { queues, is_closed, .. } = &mut *self.shared.subscribers.state.lock();
        let Some((Some(backlog), reader)) = queues.get_mut(&self.number) else {
            return Poll::Ready(None);
        };
        if backlog.is_empty() && !*is_closed {
            *reader = Some(context.waker().clone());
            return Poll::Pending;
        }
        Poll::Ready(self.pop(backlog))
    }

    /// Returns the next event if one is waiting.
    pub fn try_next(&self) -> Option<Notice> {
        self.pop(self.shared.subscribers.state.lock().queues.get_mut(&self.number)?.0.as_mut()?)
    }

    fn pop(&self, backlog: &mut Backlog) -> Option<Notice> {
        let notice = backlog.pop()?;
        #[cfg(feature = "inspect")]
        let notice = self.shared.with_lost_events(notice);
        Some(notice)
    }

    /// Returns `true` if the node has stopped and all its events were read.
    pub fn is_over(&self) -> bool {
        let state = self.shared.subscribers.state.lock();
        state.is_closed
            && state
                .queues
                .get(&self.number)
                .and_then(|queue| queue.0.as_ref())
                .is_none_or(Backlog::is_empty)
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        // Drop the queue after the unlock: its waker may own another subscription.
        let _queue = self.shared.subscribers.state.lock().queues.remove(&self.number);
        if self.has_changes {
            self.shared.inbox.listen(false);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;
    use crate::api::handle::{Blocking, NodeInfo};
    use crate::driver::node_state::StopReason;
    use crate::sync::lock;
    use diskeyval_proto::Limits;

    /// An executor that has ended drops the task instead of running it, together with what the task
    /// waits for.
    #[test]
    fn a_reader_that_is_dropped_as_it_is_woken_harms_no_other() {
        struct Gone(Mutex<Option<Subscription>>);
        impl std::task::Wake for Gone {
            fn wake(self: Arc<Self>) {
                drop(lock(&self.0).take());
                panic!("there is no executor any more");
            }
        }
        let about = NodeInfo::client(diskeyval_proto::testkit::id("c"));
        let shared = Arc::new(NodeShared::new(about, &Limits::default(), None, Blocking, || ()));
        let handle = Handle::new(shared.clone(), std::time::Duration::ZERO);
        let [first, other] =
            [(); 2].map(|()| handle.subscribe(Some(Backlog::default())).expect("room"));
        let gone = Arc::new(Gone(Mutex::default()));
        assert!(first.poll(&Context::from_waker(&gone.clone().into())).is_pending());
        *lock(&gone.0) = Some(first);
        shared.subscribers.publish(&[Event::Admitted]);
        assert_eq!(shared.subscribers.state.lock().queues.len(), 1);
        shared.end(&StopReason::Stopped);
        assert!(!other.is_over());
        assert_eq!((other.try_next(), other.is_over()), (Some(Event::Admitted.into()), true));
    }
}
