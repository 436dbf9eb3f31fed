//! The order of the transactions of one process, so that they cause no conflicts among themselves.
//!
//! 1. Each key has a queue. A transaction enters the queues of all keys that it reads and changes
//!    at once, and stays until it has ended. It has its turn when it is the first in all of them. A
//!    range that it reads and changes has a queue, too.
//! 2. It also has its turn when one transaction is directly before it, and has sent its commit. It
//!    then starts from the state after that commit. So a *chain* of transactions travels together,
//!    and each has its own revision.
//! 3. A transaction joins only a chain that began from a state at least as new as its own
//!    linearizable read.
//! 4. A chain takes no more transactions once one of them has ended. The next chain begins when all
//!    have ended, perhaps after a pause (`pauses.rs`). A transaction that has failed keeps its
//!    place.
//! 5. A link can fail without a conflict: it is refused, or the leader does not know the link
//!    before it. The next chain then has only two links.
//! 6. A caller whose queues stand still for a quarter of its time limit removes all callers before
//!    it: the program may have stopped polling them. Those commit without a turn, which is safe,
//!    and hold up nobody again.

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::mem;
use std::sync::{Mutex, MutexGuard};
use std::task::{Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{BatchExt, ChainLink, mutate};
use diskeyval_proto::{Batch, Instant};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::footprint::Footprint;
use super::pauses::Run;
use super::state::State;
use crate::api::handle::Handle;
use crate::disk::worker::wake_task;
use crate::sync::lock;

/// So many keys without a caller are remembered at least.
const IDLE_KEYS: usize = 256;

/// A chain takes no more transactions once it has so many bytes. After a conflict, all of them are
/// sent again.
const CHAIN_BYTES: usize = 256 << 10;

/// The hash of a key or range that is read and changed, and what was read.
pub(super) type Updated = (u64, Seen);

#[derive(Clone, Copy)]
pub(super) enum Seen {
    /// With its revision, if it exists.
    Key(Option<u64>),
    Range,
}

/// Returns the keys and ranges that a transaction reads and changes.
pub(super) fn updated(footprint: &Footprint) -> Vec<Updated> {
    let changed = footprint.accesses.iter().filter(|(_, access)| access.change.is_some());
    let mut updated: Vec<Updated> =
        changed.filter_map(|(key, access)| Some((xxh3_64(key), Seen::Key(access.read?)))).collect();
    for range in footprint.counts.iter().map(|count| &count.asked) {
        let hash =
            xxh3_64_with_seed(range.start(), xxh3_64(range.end().map_or(&[], |end| &end[..])));
        let is_changed =
            footprint.changed_in(range).next().is_some() || footprint.appends_to(range);
        if is_changed && updated.iter().all(|(other, _)| *other != hash) {
            updated.push((hash, Seen::Range));
        }
    }
    updated
}

/// The queues of a node or client.
#[derive(Default)]
pub(crate) struct TransactionQueues(Mutex<Queues>);

#[derive(Default)]
struct Queues {
    /// By the hashes of their keys.
    of_keys: BTreeMap<u64, Queue>,
    /// By their numbers, which are the order of their arrival.
    callers: BTreeMap<u64, Caller>,
    /// The chains that take more transactions.
    open_chains: BTreeSet<u64>,
    /// The last number of a caller or a chain.
    last_number: u64,
    /// The queues that the last sweep has left. A sweep removes the queues without a caller.
    kept: usize,
}

#[derive(Default)]
struct Queue {
    callers: BTreeSet<u64>,
    run: Run,
}

#[derive(Default)]
struct Caller {
    waker: Option<Waker>,
    /// The queues that it is in: none once it was overtaken.
    hashes: Vec<u64>,
    /// The keys that a remote client has to fetch for this caller.
    fetched: Vec<Bytes>,
    /// The link after this caller's commit, and its state. The next caller takes both away, so a
    /// chain never forks.
    next: Option<Box<(InChain, State)>>,
}

/// The place of a transaction in a chain.
#[derive(Clone, Copy)]
struct InChain {
    place: ChainLink,
    last_position: u8,
    /// The bytes of the commits before it.
    bytes: usize,
}

/// The turn of a caller.
#[expect(clippy::large_enum_variant, reason = "it is returned once, and never stored")]
pub(super) enum Turn {
    /// No other caller is before it.
    First,
    /// It continues a chain, from this state.
    Chained(State),
}

impl Queues {
    fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    fn of<'q>(&'q self, hashes: &'q [u64]) -> impl Iterator<Item = &'q Queue> {
        hashes.iter().filter_map(|hash| self.of_keys.get(hash))
    }

    /// Returns the queues that a caller is in.
    fn of_caller(&self, caller: u64) -> impl Iterator<Item = &Queue> {
        self.callers.get(&caller).into_iter().flat_map(|caller| self.of(&caller.hashes))
    }

    /// Takes the wakers of the callers directly after this one.
    fn take_wakers_after(&mut self, caller: u64) -> Vec<Waker> {
        let successors: Vec<u64> = self
            .of_caller(caller)
            .filter_map(|queue| queue.callers.range(caller + 1..).next().copied())
            .collect();
        successors.iter().filter_map(|next| self.callers.get_mut(next)?.waker.take()).collect()
    }

    /// Removes a caller from its queues. Returns the wakers of its successors.
    fn dequeue(&mut self, caller: u64) -> Vec<Waker> {
        let wakers = self.take_wakers_after(caller);
        let hashes = self.callers.get_mut(&caller).map(|caller| mem::take(&mut caller.hashes));
        for hash in hashes.into_iter().flatten() {
            self.of_keys.entry(hash).and_modify(|queue| _ = queue.callers.remove(&caller));
        }
        wakers
    }
}

/// The places of one caller in the queues of its keys. Dropping this leaves them.
pub(super) struct Places<'h> {
    handle: &'h Handle,
    caller: u64,
    hashes: Vec<u64>,
    /// The revision of the state that the caller has read before it queued.
    first_read: u64,
    /// The place of its present attempt in a chain.
    link: Option<InChain>,
    /// How its last attempt has failed, if that had a predecessor.
    failure: Option<Failure>,
}

/// Why a commit has had no effect.
#[derive(Clone, Copy)]
pub(super) enum Failure {
    /// With the revision that the first key without a match had.
    Conflict(Option<u64>),
    Refused,
}

impl<'h> Places<'h> {
    /// Enters the queues of the keys that a transaction has updated in this state.
    pub(super) fn enter(
        handle: &'h Handle,
        updated: &[Updated],
        state: &State,
        footprint: &Footprint,
    ) -> Places<'h> {
        let hashes: Vec<u64> = updated.iter().map(|(hash, _)| *hash).collect();
        let mut queues = lock(&handle.shared.transaction_queues.0);
        if queues.of_keys.len() > 2 * queues.kept + IDLE_KEYS {
            queues.of_keys.retain(|_, queue| !queue.callers.is_empty());
            queues.kept = queues.of_keys.len();
        }
        let caller = queues.next_number();
        let fetched = state.keys_for_chain(footprint);
        queues
            .callers
            .insert(caller, Caller { hashes: hashes.clone(), fetched, ..Caller::default() });
        hashes
            .iter()
            .for_each(|hash| _ = queues.of_keys.entry(*hash).or_default().callers.insert(caller));
        Places { handle, caller, hashes, first_read: state.revision(), link: None, failure: None }
    }

    fn queues(&self) -> MutexGuard<'h, Queues> {
        lock(&self.handle.shared.transaction_queues.0)
    }

    /// Takes the turn of this caller, if it has come. Otherwise `waker` is woken when it may have.
    fn take_turn(&mut self, waker: &Waker) -> Option<Turn> {
        let queues = &mut *self.queues();
        let before = queues
            .of_caller(self.caller)
            .filter_map(|queue| queue.callers.range(..self.caller).next_back());
        let before: BTreeSet<u64> = before.copied().collect();
        let Some(predecessor) = before.first() else {
            return Some(Turn::First);
        };
        queues.callers.get_mut(&self.caller)?.waker = Some(waker.clone());
        let (link, state) = *queues.callers.get_mut(predecessor)?.next.take_if(|next| {
            let (link, state) = &**next;
            let is_recent = state.revision() >= self.first_read;
            mutate!(is_recent, LinkJoinsOlderChain => true);
            before.len() == 1 && queues.open_chains.contains(&link.place.chain) && is_recent
        })?;
        self.link = Some(link);
        Some(Turn::Chained(state))
    }

    /// Returns `true` if this caller can commit what it has made of its first read: it has its
    /// turn, and nothing has overtaken that read.
    pub(super) fn may_commit_at_once(&self) -> bool {
        let now = self.handle.now();
        let mut queues = self.queues();
        self.hashes.iter().all(|hash| {
            queues.of_keys.get_mut(hash).is_none_or(|queue| {
                queue.callers.first() == Some(&self.caller)
                    && queue.run.next_at().is_none_or(|at| at <= now)
                    && queue.run.gives_way_until <= now
                    && queue.run.revision <= self.first_read
            })
        })
    }

    /// Waits for the turn of the next attempt. Returns `None` if that is not before `end`.
    pub(super) async fn wait_for_turn(&mut self, end: Instant) -> Option<Turn> {
        let handle = self.handle;
        self.link = None;
        let turn = loop {
            let (left, patience, firsts) =
                (end.since(handle.now()), handle.budget / 4, self.firsts());
            let turn = poll_fn(|context| {
                self.take_turn(context.waker()).map_or(Poll::Pending, Poll::Ready)
            });
            match handle.within(left.min(patience), turn).await {
                Some(turn) => break turn,
                None if left <= patience => return None,
                None => self.overtake_unless_ended(&firsts),
            }
        };
        if matches!(turn, Turn::First) {
            self.pause().await;
        }
        Some(turn)
    }

    /// Returns the callers at the heads of the queues.
    fn firsts(&self) -> Vec<u64> {
        self.queues().of(&self.hashes).filter_map(|queue| queue.callers.first().copied()).collect()
    }

    /// Removes all callers before this one from their queues, unless one of `firsts` has ended. One
    /// that was only overtaken does not count: more callers after it may have stalled.
    fn overtake_unless_ended(&self, firsts: &[u64]) {
        let mut queues = self.queues();
        if !firsts.iter().all(|first| queues.callers.contains_key(first)) {
            return;
        }
        let before =
            queues.of_caller(self.caller).flat_map(|queue| queue.callers.range(..self.caller));
        let mut wakers = Vec::new();
        for caller in before.copied().collect::<BTreeSet<u64>>() {
            wakers.extend(queues.dequeue(caller));
            wakers.extend(queues.callers.get_mut(&caller).and_then(|caller| caller.waker.take()));
        }
        drop(queues);
        wakers.into_iter().for_each(wake_task);
    }

    /// Lets other processes have their turn.
    async fn pause(&self) {
        let rested_at = {
            let mut queues = self.queues();
            self.hashes.iter().filter_map(|hash| queues.of_keys.get_mut(hash)?.run.next_at()).max()
        };
        let gives_way_until =
            self.queues().of(&self.hashes).map(|queue| queue.run.gives_way_until).max();
        let now = self.handle.now();
        // The attempts of this caller need most of its time.
        let rest = rested_at.unwrap_or_default().since(now).min(self.handle.budget / 8);
        let advised = gives_way_until.unwrap_or_default().since(now).min(self.handle.budget / 4);
        let pause = rest.max(advised);
        if !pause.is_zero() {
            self.handle.sleep(pause).await;
        }
    }

    /// Notes that the node advises to leave the keys of this caller alone for a while.
    pub(super) fn give_way(&self, pause: Duration) {
        if pause.is_zero() {
            return;
        }
        let until = self.handle.now() + pause;
        let mut queues = self.queues();
        for hash in &self.hashes {
            queues.of_keys.entry(*hash).and_modify(|queue| queue.run.gives_way_until = until);
        }
    }

    /// Returns the keys that a remote client has to fetch so that the next callers can follow this
    /// one.
    pub(super) fn keys_of_successors(&self) -> BTreeSet<Bytes> {
        let queues = self.queues();
        // They also need to know the keys that this caller changes in its ranges.
        let successors =
            queues.of(&self.hashes).flat_map(|queue| queue.callers.range(self.caller..));
        let successors = successors
            .take(usize::from(u8::MAX) + 1)
            .filter_map(|caller| queues.callers.get(caller));
        successors.flat_map(|caller| &caller.fetched).cloned().collect()
    }

    /// Returns `true` if the present attempt starts from the commit of another transaction.
    pub(super) fn has_predecessor(&self) -> bool {
        self.link.is_some_and(|link| link.place.position > 0)
    }

    /// Sends the commit by `send`, and offers the state after it to the next callers.
    pub(super) fn send<T>(
        &mut self,
        batch: Batch,
        after: State,
        send: impl FnOnce(Batch) -> T,
    ) -> T {
        if self.hashes.is_empty() {
            return send(batch);
        }
        let link = self.link.unwrap_or_else(|| self.begin_chain());
        self.link = Some(link);
        let bytes = link.bytes + batch.size();
        let sent = send(batch.linked(link.place));
        if link.place.position < link.last_position && bytes < CHAIN_BYTES {
            let place = ChainLink { position: link.place.position + 1, ..link.place };
            let mut queues = self.queues();
            queues.callers.entry(self.caller).or_default().next =
                Some(Box::new((InChain { place, bytes, ..link }, after)));
            let wakers = queues.take_wakers_after(self.caller);
            drop(queues);
            wakers.into_iter().for_each(wake_task);
        }
        sent
    }

    fn begin_chain(&self) -> InChain {
        let mut queues = self.queues();
        let chain = queues.next_number();
        queues.open_chains.insert(chain);
        let is_short = self.failure.is_some_and(|failure| match failure {
            Failure::Conflict(actual) => {
                queues.of(&self.hashes).any(|queue| actual == Some(queue.run.revision))
            }
            Failure::Refused => true,
        });
        InChain {
            place: ChainLink { chain, position: 0 },
            last_position: if is_short { 1 } else { u8::MAX },
            bytes: 0,
        }
    }

    /// Notes a commit that began at this time.
    pub(super) fn committed(
        &self,
        updated: &[Updated],
        revision: u64,
        began: Instant,
        had_conflicts: bool,
    ) {
        let now = self.handle.now();
        let mut queues = self.queues();
        for (hash, seen) in updated {
            let Some(Queue { run, .. }) = queues.of_keys.get_mut(hash) else { continue };
            if self.has_predecessor() {
                run.last_link = run.last_link.max(revision);
            } else {
                let read = match seen {
                    Seen::Key(revision) => *revision,
                    // A range has no revision. Only a conflict shows that others change it, too.
                    Seen::Range => (!had_conflicts).then_some(run.revision),
                };
                run.adapt(had_conflicts);
                run.add(read, revision, began, now);
            }
        }
    }

    /// Notes that a commit has had no effect.
    pub(super) fn failed(&mut self, failure: Failure) {
        self.failure = self.has_predecessor().then_some(failure);
        self.close_chain(&mut self.queues());
    }

    fn close_chain(&self, queues: &mut Queues) {
        self.link.iter().for_each(|link| _ = queues.open_chains.remove(&link.place.chain));
        queues.callers.entry(self.caller).or_default().next = None;
    }
}

impl Drop for Places<'_> {
    fn drop(&mut self) {
        let mut queues = self.queues();
        self.close_chain(&mut queues);
        let wakers = queues.dequeue(self.caller);
        queues.callers.remove(&self.caller);
        drop(queues);
        wakers.into_iter().for_each(wake_task);
    }
}
