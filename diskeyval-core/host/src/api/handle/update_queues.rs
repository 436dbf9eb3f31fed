//! The order of the updates and transactions of one process, so that they cause no conflicts among themselves.
//!
//! 1. Those that update the same key take turns, in the order of their arrival. A transaction keeps its turn until it has ended.
//! 2. An update passes its turn on as soon as it is sent. The next one starts from its value, and applies only if it did. So a *chain*
//!    of updates travels together, and each has its own revision.
//! 3. A chain takes no more updates once one of them has ended. The next chain begins when all have ended, perhaps after a pause
//!    (`pauses.rs`). An update that has failed keeps its place.
//! 4. An older leader applies only the first update of a chain. So after a chain that has ended this way, the next has only two.

mod pauses;

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::ops::Bound;
use std::sync::{Mutex, MutexGuard};
use std::task::{Poll, Waker};

use bytes::Bytes;
use diskeyval_proto::internal::{BatchExt, ChainLink};
use diskeyval_proto::{Batch, Instant};
use xxhash_rust::xxh3::xxh3_64;

use super::{Handle, lock};
use crate::wake_task;
use pauses::Run;

/// So many keys without a caller are remembered at least.
const IDLE_KEYS: usize = 256;

/// A chain takes no more updates once it has so many bytes. After a conflict, all of them are sent again.
const CHAIN_BYTES: usize = 256 << 10;

/// A key that is updated, and the revision that was read.
type Updated = (Bytes, Option<u64>);

/// The queues of a node or client, by the hashes of their keys.
#[derive(Default)]
pub(super) struct UpdateQueues(Mutex<State>);

#[derive(Default)]
struct State {
    queues: BTreeMap<u64, Queue>,
    /// The last number of a caller or a chain.
    last_number: u64,
    /// With more queues than this, those without a caller are removed.
    sweep_above: usize,
}

#[derive(Default)]
struct Queue {
    /// By their numbers.
    callers: BTreeMap<u64, Option<Waker>>,
    /// The number of the chain that takes more updates.
    open_chain: Option<u64>,
    /// The caller of its last update, and what the next one starts from. The next caller takes this away, so a chain never forks.
    end: Option<(u64, Link)>,
    run: Run,
}

/// The place of an update in a chain.
struct Link {
    place: ChainLink,
    last_position: u8,
    /// The bytes of the updates before it.
    bytes: usize,
    /// The key, and the value that the update before it sets.
    expected: Option<(Bytes, Bytes)>,
}

/// The turn of a caller.
enum Turn {
    /// No other caller is before it.
    First,
    Chained(Link),
}

impl Queue {
    fn first(&self) -> Option<u64> {
        self.callers.keys().next().copied()
    }

    /// Returns the caller after the end of the open chain.
    fn next_in_chain(&self) -> Option<u64> {
        let (last, _) = self.end.as_ref()?;
        self.callers.range((Bound::Excluded(last), Bound::Unbounded)).next().map(|(caller, _)| *caller)
    }

    /// Takes the turn of a caller, if it has come. `key` is that of an update.
    fn take_turn(&mut self, caller: u64, key: Option<&Bytes>) -> Option<Turn> {
        if self.first() == Some(caller) {
            return Some(Turn::First);
        }
        let is_next = self.next_in_chain() == Some(caller);
        let end =
            self.end.take_if(|(_, link)| is_next && link.expected.as_ref().map(|(key, _)| key) == key)?;
        Some(Turn::Chained(end.1))
    }

    /// Notes that an update of a chain has ended.
    fn close(&mut self, chain: u64) {
        if self.open_chain == Some(chain) {
            (self.open_chain, self.end) = (None, None);
        }
    }

    fn take_waker(&mut self, caller: Option<u64>) -> Option<Waker> {
        self.callers.get_mut(&caller?)?.take()
    }
}

/// The places of one caller in the queues of its keys. Dropping this leaves them.
pub(super) struct Places<'h> {
    handle: &'h Handle,
    /// The hash of each queue, and the number of this caller in it.
    queues: Vec<(u64, u64)>,
    /// The key, if the caller is an update.
    key: Option<Bytes>,
    /// The place of its present attempt in a chain.
    link: Option<Link>,
    /// The revision that the key had when the last attempt failed, if that had a predecessor.
    failed_at: Option<u64>,
    has_waited: bool,
    /// It has stopped waiting for the caller before it.
    has_overtaken: bool,
}

impl Handle {
    /// Waits until it is the turn of this caller for all keys. `key` is that of an update. Returns `None` if that is not before `end`.
    pub(super) async fn queue_up(
        &self,
        updated: &[Updated],
        key: Option<Bytes>,
        end: Instant,
    ) -> Option<Places<'_>> {
        // All callers take their turns in this order, so none waits for another that waits for it.
        let hashes: BTreeSet<u64> = updated.iter().map(|(key, _)| xxh3_64(key)).collect();
        let mut places = Places {
            handle: self,
            queues: Vec::new(),
            key,
            link: None,
            failed_at: None,
            has_waited: false,
            has_overtaken: false,
        };
        for hash in hashes {
            places.enter(hash);
            places.wait_for_turn(end).await?;
        }
        places.pause().await;
        Some(places)
    }
}

impl<'h> Places<'h> {
    fn state(&self) -> MutexGuard<'h, State> {
        lock(&self.handle.link.update_queues.0)
    }

    /// Calls a function with the queue that this caller has entered last, and with its number there.
    fn with_queue<T>(&self, visit: impl FnOnce(&mut Queue, u64) -> T) -> Option<T> {
        let (hash, caller) = self.queues.last()?;
        Some(visit(self.state().queues.get_mut(hash)?, *caller))
    }

    fn enter(&mut self, hash: u64) {
        let mut state = self.state();
        if state.queues.len() > state.sweep_above {
            state.queues.retain(|_, queue| !queue.callers.is_empty());
            state.sweep_above = 2 * state.queues.len() + IDLE_KEYS;
        }
        // A new number for each queue: an older one would put this caller before one whose turn it is.
        state.last_number += 1;
        let caller = state.last_number;
        state.queues.entry(hash).or_default().callers.insert(caller, None);
        self.queues.push((hash, caller));
    }

    async fn wait_for_turn(&mut self, end: Instant) -> Option<()> {
        let turn = loop {
            let (turn, first) =
                self.with_queue(|queue, caller| (queue.take_turn(caller, self.key.as_ref()), queue.first()))?;
            if let Some(turn) = turn {
                break turn;
            }
            self.has_waited = true;
            let (left, patience) = (end.since(self.handle.now()), self.handle.budget / 4);
            let turn = poll_fn(|context| {
                let turn = self.with_queue(|queue, caller| {
                    queue.callers.insert(caller, Some(context.waker().clone()));
                    queue.take_turn(caller, self.key.as_ref())
                });
                turn.flatten().map_or(Poll::Pending, Poll::Ready)
            });
            if let Some(turn) = self.handle.within(left.min(patience), turn).await {
                break turn;
            }
            if left <= patience {
                return None;
            }
            if self.with_queue(|queue, _| queue.first())? == first {
                // The program may have stopped polling that caller. The commit is safe without a turn.
                self.has_overtaken = true;
                break Turn::First;
            }
        };
        if let Turn::Chained(link) = turn {
            (self.link, self.has_waited) = (Some(link), true);
        }
        Some(())
    }

    /// Lets other processes have their turn, unless this caller continues a chain.
    async fn pause(&mut self) {
        if self.has_predecessor() {
            return;
        }
        let rested_at = {
            let mut state = self.state();
            self.queues.iter().filter_map(|(hash, _)| state.queues.get_mut(hash)?.run.next_at()).max()
        };
        let pause = rested_at.unwrap_or_default().since(self.handle.now());
        if !pause.is_zero() {
            self.has_waited = true;
            self.handle.sleep(pause.min(self.handle.budget / 8)).await;
        }
    }

    /// Waits for the turn of the next attempt. Returns `None` if that is not before `end`.
    pub(super) async fn wait_again(&mut self, end: Instant) -> Option<()> {
        if self.key.is_some() && !self.has_overtaken {
            self.wait_for_turn(end).await?;
            self.pause().await;
        }
        Some(())
    }

    /// Returns `true` if the present attempt starts from the value of another update.
    pub(super) fn has_predecessor(&self) -> bool {
        self.link.as_ref().is_some_and(|link| link.expected.is_some())
    }

    /// Returns the key and that value.
    pub(super) fn expected(&self) -> Option<(Bytes, Bytes)> {
        self.link.as_ref()?.expected.clone()
    }

    /// Sends the commit by `send`. If it is an update that sets `value`, the next one gets its turn.
    pub(super) fn send<T>(
        &mut self,
        batch: Batch,
        value: Option<&Bytes>,
        send: impl FnOnce(Batch) -> T,
    ) -> T {
        let Some((key, value)) = self.key.clone().zip(value.cloned()) else { return send(batch) };
        let link = self.link.take().unwrap_or_else(|| self.begin_chain());
        let bytes = link.bytes + batch.size();
        let sent = send(batch.linked(link.place));
        let Link { place, last_position, .. } = link;
        self.link = Some(link);
        let next = self.with_queue(|queue, caller| {
            if queue.open_chain == Some(place.chain) && place.position < last_position && bytes < CHAIN_BYTES
            {
                let place = ChainLink { position: place.position + 1, ..place };
                queue.end =
                    Some((caller, Link { place, last_position, bytes, expected: Some((key, value)) }));
            }
            queue.take_waker(queue.next_in_chain())
        });
        next.flatten().into_iter().for_each(wake_task);
        sent
    }

    fn begin_chain(&self) -> Link {
        let chain = {
            let mut state = self.state();
            state.last_number += 1;
            state.last_number
        };
        let has_failed_after_predecessor = self.with_queue(|queue, _| {
            (queue.open_chain, queue.end) = (Some(chain), None);
            self.failed_at == Some(queue.run.revision)
        });
        let last_position = if has_failed_after_predecessor == Some(true) { 1 } else { u8::MAX };
        Link { place: ChainLink { chain, position: 0 }, last_position, bytes: 0, expected: None }
    }

    fn with_runs<T>(&self, updated: &[Updated], mut visit: impl FnMut(&mut Run, Option<u64>) -> T) -> Vec<T> {
        let mut state = self.state();
        let visit_key =
            |(key, read): &Updated| Some(visit(&mut state.queues.get_mut(&xxh3_64(key))?.run, *read));
        updated.iter().filter_map(visit_key).collect()
    }

    /// Returns `true` if the keys may have changed since they were read, so that a commit would probably fail.
    pub(super) fn is_stale(&self, updated: &[Updated]) -> bool {
        let is_overtaken = |run: &mut Run, read: Option<u64>| read.is_some_and(|read| read < run.revision);
        self.has_waited || self.with_runs(updated, is_overtaken).contains(&true)
    }

    /// Notes a commit that began at this time.
    pub(super) fn committed(&self, updated: &[Updated], revision: u64, began: Instant, had_conflicts: bool) {
        let now = self.handle.now();
        self.with_runs(updated, |run, read| {
            if self.has_predecessor() {
                run.last_link = run.last_link.max(revision);
            } else {
                run.adapt(had_conflicts);
                run.add(read, revision, began, now);
            }
        });
    }

    /// Notes that a commit has had no effect, and the revision that its key had.
    pub(super) fn failed(&mut self, actual: Option<u64>) {
        self.failed_at = actual.filter(|_| self.has_predecessor());
        if let Some(link) = self.link.take() {
            self.with_queue(|queue, _| queue.close(link.place.chain));
        }
    }
}

impl Drop for Places<'_> {
    fn drop(&mut self) {
        let mut next = Vec::new();
        let mut state = self.state();
        for (hash, caller) in &self.queues {
            let Some(queue) = state.queues.get_mut(hash) else { continue };
            queue.callers.remove(caller);
            self.link.iter().for_each(|link| queue.close(link.place.chain));
            for caller in [queue.first(), queue.next_in_chain()] {
                next.extend(queue.take_waker(caller));
            }
        }
        drop(state);
        next.into_iter().for_each(wake_task);
    }
}
