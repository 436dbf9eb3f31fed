//! Follows who holds each lock and lease, and who waits.
//!
//! A cycle of waits is only a line of the story, and no violation: two correct replicas can each
//! hold one shard, and stand by for the other.

use core::time::Duration;

use bytes::Bytes;
use diskeyval_core::Ticket;
use diskeyval_proto::internal::SmallSet;

use super::{lock_name, seconds};
use crate::trace::observe::Time;
use crate::workload::tasks::Place;

/// Processes that have waited for each other for so long are called stuck.
const STUCK: Duration = Duration::from_secs(2);

/// The leases that the program has not ended.
#[derive(Default)]
pub(super) struct Locks(Vec<Lease>);

struct Lease {
    place: Place,
    /// Its number in its process; `None` if that has died.
    number: Option<u64>,
    ticket: Ticket,
    /// `None` for a plain lease.
    queue: Option<Bytes>,
    ttl: Duration,
    /// The order in the queue.
    revision: Option<u64>,
    valid_until: Option<Time>,
    holds: bool,
    /// Since when the process holds or waits.
    since: Time,
}

impl Lease {
    fn is_valid(&self, now: Time) -> bool {
        self.valid_until.is_some_and(|end| now < end)
    }

    fn name(&self) -> String {
        self.queue.as_ref().map_or_else(|| "a lease".into(), |queue| lock_name(queue))
    }

    fn loss(&self) -> Option<String> {
        (self.holds && self.valid_until.is_some())
            .then(|| format!("lost {}, whose TTL is {:?}", self.name(), self.ttl))
    }
}

impl Locks {
    pub(super) fn asked(
        &mut self,
        since: Time,
        place: Place,
        ticket: Ticket,
        number: u64,
        queue: Option<Bytes>,
        ttl: Duration,
    ) {
        let (holds, number) = (queue.is_none(), Some(number));
        self.0.push(Lease {
            place,
            number,
            ticket,
            queue,
            ttl,
            revision: None,
            valid_until: None,
            holds,
            since,
        });
    }

    pub(super) fn entered(&mut self, at: Time, ticket: Ticket, revision: u64) {
        let Some(lease) = self.0.iter_mut().find(|lease| lease.ticket == ticket) else { return };
        lease.revision = Some(revision);
        let queue = lease.queue.clone();
        self.pass_on(at, queue);
    }

    fn find(&self, place: Place, number: u64) -> Option<usize> {
        self.0.iter().position(|lease| (lease.place, lease.number) == (place, Some(number)))
    }

    pub(super) fn renewed(&mut self, at: Time, place: Place, number: u64, until: Time) {
        if let Some(found) = self.find(place, number) {
            self.0[found].valid_until = Some(until);
            self.pass_on(at, self.0[found].queue.clone());
        }
    }

    /// Forgets a lease. Returns what the process has lost, and when, unless it has released a valid
    /// lease.
    pub(super) fn ended(
        &mut self,
        at: Time,
        place: Place,
        number: u64,
        is_released: bool,
    ) -> Option<(Time, String)> {
        let lease = self.0.remove(self.find(place, number)?);
        self.pass_on(at, lease.queue.clone());
        (!is_released || !lease.is_valid(at))
            .then(|| Some((at.min(lease.valid_until?), lease.loss()?)))?
    }

    pub(super) fn stopped(&mut self, place: Place) {
        self.0.retain(|lease| lease.place != place || lease.number.is_none());
    }

    /// Returns a lock that a process has held at its death. Its leases stay until they expire.
    pub(super) fn died(&mut self, at: Time, place: Place) -> Option<String> {
        let mut held = None;
        for lease in self.0.iter_mut().filter(|lease| lease.place == place) {
            if lease.number.take().is_some() && lease.holds && lease.queue.is_some() {
                held = Some(lease.name());
            }
        }
        self.0.retain(|lease| lease.number.is_some() || lease.is_valid(at));
        held
    }

    /// Gives a lock to the first valid lease in its queue.
    fn pass_on(&mut self, at: Time, queue: Option<Bytes>) {
        let waiting = self
            .0
            .iter_mut()
            .filter(|lease| lease.revision.is_some() && lease.queue == queue && lease.is_valid(at));
        if let Some(first) = waiting.min_by_key(|lease| lease.revision).filter(|first| !first.holds)
        {
            (first.holds, first.since) = (true, at);
        }
    }

    /// Forgets the leases that have expired, and returns those whose living holders have not
    /// noticed that.
    pub(super) fn expire(&mut self, now: Time) -> Vec<(Time, Place, String)> {
        let expired: Vec<Lease> = self.0.extract_if(.., |lease| !lease.is_valid(now)).collect();
        (0..self.0.len()).for_each(|nth| self.pass_on(now, self.0[nth].queue.clone()));
        let loss =
            |lease: Lease| lease.number.and(Some((lease.valid_until?, lease.place, lease.loss()?)));
        expired.into_iter().filter_map(loss).collect()
    }

    fn holders(&self) -> impl Iterator<Item = &Lease> {
        self.0.iter().filter(|lease| lease.holds && lease.queue.is_some())
    }

    fn waiters<'l>(&'l self, holder: &'l Lease) -> impl Iterator<Item = &'l Lease> {
        self.0
            .iter()
            .filter(|lease| !lease.holds && lease.number.is_some() && lease.queue == holder.queue)
    }

    /// Returns a line for each lock, after one for a cycle of waits.
    pub(super) fn describe(&self, now: Time) -> Vec<String> {
        let of_lock = |holder: &Lease| {
            let waiters: SmallSet<String> =
                self.waiters(holder).map(|waiter| waiter.place.to_string()).collect();
            let waiting = if waiters.is_empty() {
                String::new()
            } else {
                format!("; waiting: {}", Vec::from_iter(waiters).join(", "))
            };
            let dead = if holder.number.is_none() { "a dead process of " } else { "" };
            format!(
                "{dead}{} holds {} since {}{waiting}",
                holder.place,
                holder.name(),
                seconds(holder.since)
            )
        };
        self.cycle(now).into_iter().chain(self.holders().map(of_lock)).collect()
    }

    /// Tasks are not told apart. So a holder counts as waiting for the first lock that its process
    /// has asked for since.
    fn cycle(&self, now: Time) -> Option<String> {
        let next = |held: &Lease| {
            let is_under_it = |lease: &&Lease| {
                !lease.holds
                    && lease.number.is_some()
                    && lease.place == held.place
                    && lease.since >= held.since
                    && lease.ticket > held.ticket
                    && now.since(lease.since) >= STUCK
            };
            let waiter = self.0.iter().filter(is_under_it).min_by_key(|lease| lease.since)?;
            self.holders().find(|holder| holder.queue == waiter.queue && holder.number.is_some())
        };
        let mut steps = Vec::new();
        self.holders().find(|first| {
            steps.clear();
            let mut held = *first;
            while let Some(wanted) = next(held).filter(|_| steps.len() < self.0.len()) {
                steps.push(format!(
                    "{} holds {} and waits for {}",
                    held.place,
                    held.name(),
                    wanted.name()
                ));
                if wanted.ticket == first.ticket {
                    return true;
                }
                held = wanted;
            }
            false
        })?;
        Some(format!("possible deadlock: {}", steps.join("; ")))
    }
}
