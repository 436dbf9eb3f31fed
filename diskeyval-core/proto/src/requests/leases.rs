//! Leases that this node keeps alive for its program.
//!
//! 1. A lease is valid for nine tenths of its time to live, since clocks differ, counted from when
//!    it was requested, or the last renewal that was answered. Within a third of its time to live,
//!    it is renewed, in one entry with the others that are nearly due.
//! 2. A lease that is no longer valid is lost, and stays lost: the node ends it, in case the
//!    cluster still has it.
//! 3. The end of a lease is repeated until the cluster has answered it. An outage hardly ages a
//!    lease, so its time to live is no limit.
//! 4. A node that stops ends the leases of its program, as far as it can in its last moments. It
//!    renews those that it was asked to spare until it has stopped.
//! 5. While the end of a lease waits for unsettled writes, the lease is renewed. Otherwise it could
//!    expire before them.
//! 6. The release of a lock checks its key by the same write. If the key has changed, another write
//!    ends the lease.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::mem;
use core::time::Duration;

use bytes::Bytes;

use super::kept_results::{FOR_LEASES, window};
use super::locks::Entering;
use super::{PendingRequests, PendingWrite, Purpose};
use crate::io::{Answer, Request};
use crate::mutants::{Mutant, is, mutate};
use crate::types::{
    Asker, Batch, BatchResult, Content, Doubt, Error, Expect, Instant, LeaseAction, LeaseId,
    MAX_OPERATIONS, Op, OpResult, Refusal, WriteResult, earlier, whole,
};

/// The leases of this node, by the numbers that the program has given them.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Leases {
    kept: BTreeMap<u64, Kept>,
    /// The held leases by the time of their next renewal, and by the end of their validity. So the
    /// number of leases does not matter for the cost of one.
    renewals: BTreeSet<(Instant, u64)>,
    ends: BTreeSet<(Instant, u64)>,
    /// When a lease has to be renewed, or is lost. Nothing has to be done before.
    next: Option<Instant>,
    is_renewing: bool,
    /// The leases that the program has ended, and that are still renewed.
    releasing: BTreeSet<u64>,
    /// Leases that have to be ended as soon as there is a number for that write.
    ended: Vec<Ended>,
    /// The leases that a stop does not end.
    spared: BTreeSet<u64>,
    /// The program ends by this time, so nothing is repeated any more.
    stops_at: Option<Instant>,
    /// Until when leases are valid, as far as the program does not know it yet.
    reports: Vec<(u64, Option<Instant>)>,
}

#[derive(Clone, Debug, Hash)]
enum Kept {
    Requested,
    Held { id: LeaseId, ttl: Duration, valid_until: Instant, renew_at: Instant },
}

/// A lease that has to be ended. The program may wait for that.
#[derive(Clone, Debug, Hash)]
pub(super) struct Ended {
    id: LeaseId,
    handle: u64,
    asker: Option<Asker>,
    /// The key in the queue of a lock, and the revision that it must still have.
    key: Option<(Bytes, u64)>,
    deadline: Instant,
}

impl Ended {
    /// Returns a lease for whose end the program does not wait.
    fn unasked(id: LeaseId, handle: u64, deadline: Instant) -> Ended {
        Ended { id, handle, asker: None, key: None, deadline }
    }
}

/// A write that concerns leases.
#[derive(Clone, Debug, Hash)]
pub(super) enum LeaseWrite {
    Grant { ticket: Asker, handle: u64, ttl: Duration, asked: Instant },
    Enter(Entering),
    Renew { handles: Vec<u64>, asked: Instant },
    Revoke { ended: Vec<Ended> },
}

impl Kept {
    /// Returns a lease that was granted or renewed by a request at this time.
    fn held(id: LeaseId, ttl: Duration, asked: Instant) -> (Kept, Instant) {
        let valid_until = asked + (ttl - ttl / 10);
        (
            Kept::Held { id, ttl, valid_until, renew_at: (asked + ttl / 3).coalesced(ttl / 6) },
            valid_until,
        )
    }
}

impl Leases {
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.next
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.stops_at.is_some()
    }

    pub(super) fn request(&mut self, handle: u64) {
        self.set(handle, Some(Kept::Requested));
    }

    fn put(&mut self, handle: u64, id: LeaseId, ttl: Duration, asked: Instant) {
        let (kept, valid_until) = Kept::held(id, ttl, asked);
        self.set(handle, Some(kept));
        if !self.releasing.contains(&handle) {
            self.reports.push((handle, Some(valid_until)));
        }
    }

    /// Replaces or removes a lease, and returns what it was before.
    fn set(&mut self, handle: u64, kept: Option<Kept>) -> Option<Kept> {
        let former = self.kept.remove(&handle);
        if let Some(Kept::Held { valid_until, renew_at, .. }) = former {
            self.renewals.remove(&(renew_at, handle));
            self.ends.remove(&(valid_until, handle));
        }
        if let Some(Kept::Held { valid_until, renew_at, .. }) = kept {
            self.renewals.insert((renew_at, handle));
            self.ends.insert((valid_until, handle));
        }
        self.kept.extend(kept.map(|kept| (handle, kept)));
        former
    }

    /// Removes a lease, and returns its id if it was held.
    pub(super) fn remove(&mut self, handle: u64) -> Option<LeaseId> {
        match self.set(handle, None)? {
            Kept::Requested => None,
            Kept::Held { .. } if self.releasing.remove(&handle) => None,
            Kept::Held { id, .. } => {
                self.reports.push((handle, None));
                Some(id)
            }
        }
    }

    /// All leases are lost at once. Those that were only requested may still be granted.
    pub(super) fn lose_all(&mut self) {
        let is_held = |kept: &Kept| matches!(kept, Kept::Held { .. });
        let held = self.kept.iter().filter(|(_, kept)| is_held(kept)).map(|(handle, _)| *handle);
        for handle in held.collect::<Vec<u64>>() {
            if is(Mutant::LeasesChangeCluster) {
                continue;
            }
            self.remove(handle);
        }
    }

    /// Plans the next action. `again_at` is when to try again what is not possible now.
    fn plan(&mut self, again_at: Instant) {
        let renewal = self.renewals.first().filter(|_| !self.is_renewing);
        let next = renewal.into_iter().chain(self.ends.first()).map(|(at, _)| *at);
        let ended = (!self.ended.is_empty()).then_some(again_at);
        self.next = next.chain(ended).min();
    }
}

impl PendingRequests {
    /// Requests a lease.
    pub(crate) fn lease(
        &mut self,
        ticket: impl Into<Asker>,
        handle: u64,
        ttl: Duration,
        deadline: Instant,
    ) {
        let ticket = ticket.into();
        let Some(ttl) = whole(ttl) else {
            return self.answer(ticket, Answer::Leased(Err(Refusal::BadTtl { given: ttl }.into())));
        };
        self.leases.request(handle);
        let write = LeaseWrite::Grant { ticket, handle, ttl, asked: self.now };
        self.write_leases(write, [Op::lease(LeaseAction::Grant(ttl))].into(), deadline);
    }

    /// Ends a lease for the program. That of a lock has a key, with the revision that the key must
    /// still have.
    pub(crate) fn end_lease(
        &mut self,
        ticket: impl Into<Asker>,
        handle: u64,
        key: Option<(Bytes, u64)>,
        deadline: Instant,
    ) {
        let kept = self
            .leases
            .kept
            .get(&handle)
            .filter(|_| !self.leases.releasing.contains(&handle))
            .cloned();
        if kept.is_none() {
            return self.answer(ticket, Answer::LeaseEnded(Err(Refusal::LeaseEnded.into())));
        }
        match self.leases.remove(handle) {
            Some(id) => {
                if !self.unsettled.is_empty() {
                    self.leases.set(handle, kept);
                    self.leases.releasing.insert(handle);
                }
                self.revoke([Ended { id, handle, asker: Some(ticket.into()), key, deadline }]);
            }
            None => self.answer(ticket, Answer::LeaseEnded(Ok(()))),
        }
    }

    /// Returns the handles of the leases that the program still wants.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn leases(&self) -> Vec<u64> {
        self.leases
            .kept
            .keys()
            .filter(|handle| !self.leases.releasing.contains(handle))
            .copied()
            .collect()
    }

    pub(crate) fn has_lease_reports(&self) -> bool {
        !self.leases.reports.is_empty()
    }

    /// Returns until when each lease is valid whose validity has changed; `None` means that it has
    /// ended.
    pub(crate) fn take_lease_reports(&mut self) -> Vec<(u64, Option<Instant>)> {
        mem::take(&mut self.leases.reports)
    }

    /// Renews the leases for which it is time, and gives up those that are no longer valid.
    pub(super) fn keep_leases(&mut self) {
        if self.leases.next.is_none_or(|next| next > self.now) {
            return;
        }
        let now = self.now;
        self.revoke([]);
        for handle in handles_until(&self.leases.ends, now, usize::MAX) {
            self.lose(handle);
        }
        let (mut due, mut first_end) = (Vec::new(), None);
        for handle in handles_until(&self.leases.renewals, now, MAX_OPERATIONS) {
            if let Some(&Kept::Held { id, valid_until, .. }) = self.leases.kept.get(&handle) {
                due.push((handle, Op::lease(LeaseAction::Renew(id))));
                first_end = earlier(first_end, Some(valid_until));
            }
        }
        if let Some(deadline) =
            first_end.filter(|_| !self.leases.is_renewing && self.has_number_for_leases())
        {
            self.leases.is_renewing = true;
            let (handles, ops) = due.into_iter().unzip();
            self.write_leases(LeaseWrite::Renew { handles, asked: now }, ops, deadline);
        }
        let again_at = now + self.to_send.pause;
        self.leases.plan(again_at);
        // Leases that are due have got no number.
        self.leases.next = self.leases.next.map(|next| if next <= now { again_at } else { next });
    }

    fn lose(&mut self, handle: u64) {
        if let Some(id) = self.leases.remove(handle) {
            self.revoke([Ended::unasked(
                id,
                handle,
                self.leases.stops_at.unwrap_or(self.now + ONE_ATTEMPT),
            )]);
        }
    }

    /// Ends leases, and those that had to wait before. Each write takes a number, and the cluster
    /// keeps few results for a client.
    fn revoke(&mut self, ended: impl IntoIterator<Item = Ended>) {
        self.leases.ended.extend(ended);
        while !self.leases.ended.is_empty() && self.has_number_for_leases() {
            // A check that fails ends its batch, so it has one of its own.
            let unchecked =
                self.leases.ended.iter().take(MAX_OPERATIONS).take_while(|it| it.key.is_none());
            let len = unchecked.count().max(1);
            let ended: Vec<Ended> = self.leases.ended.drain(..len).collect();
            let deadline = ended.iter().map(|ended| ended.deadline).max().unwrap_or(self.now);
            let check = ended[0]
                .key
                .clone()
                .map(|(key, revision)| Op::check(key, Expect::Revision(revision)));
            let revoke = ended.iter().map(|ended| Op::lease(LeaseAction::Revoke(ended.id)));
            let ops = check.into_iter().chain(revoke).collect();
            self.write_leases(LeaseWrite::Revoke { ended }, ops, deadline);
        }
        if !self.leases.ended.is_empty() {
            self.leases.plan(self.now + self.to_send.pause);
        }
    }

    /// Gives more time to the ends of leases that are still in a moving queue. At the back of the
    /// queue, they would be late again.
    pub(super) fn extend_waiting_releases(&mut self) {
        let is_moving = |write: &PendingWrite| self.window.last_success > Some(write.since);
        for write in self
            .writes
            .iter_mut()
            .flatten()
            .filter(|write| write.deadline <= self.now && write.attempt == 0)
        {
            if is_moving(write)
                && !self.leases.is_stopping()
                && let Purpose::Lease(lease_write) = &mut write.purpose
                && let LeaseWrite::Revoke { ended } = &mut **lease_write
            {
                (write.since, write.deadline) = (self.now, self.now + ONE_ATTEMPT);
                for asker in ended.iter_mut().filter_map(|ended| ended.asker.take()) {
                    let why = "the release follows earlier writes of this program".into();
                    self.answers.push_back((
                        asker,
                        Answer::LeaseEnded(Err(Error::Unknown(Doubt::Deadline { why }))),
                    ));
                }
            }
        }
    }

    fn has_number_for_leases(&self) -> bool {
        self.writes.len() < window(&self.limits) + FOR_LEASES
    }

    /// Ends all leases but these, which [`end_leases`](Self::end_leases) leaves alone from now on.
    pub(crate) fn spare_leases(&mut self, handles: Vec<u64>) {
        // The end of a lease that waits for dropped writes still needs its renewals.
        self.leases.spared =
            handles.into_iter().chain(self.leases.releasing.iter().copied()).collect();
        self.end_unspared(self.now + ONE_ATTEMPT);
    }

    /// Returns `true` if a request ends a lease that was spared. A node that hands its role over
    /// still takes such a request.
    pub(crate) fn ends_spared_lease(&self, request: &Request) -> bool {
        matches!(
            request,
            Request::EndLease { handle } | Request::Unlock(handle, ..)
                if self.leases.spared.contains(handle)
        )
    }

    fn end_unspared(&mut self, until: Instant) {
        let is_spared = |handle: &u64| {
            let is_spared = self.leases.spared.contains(handle);
            mutate!(is_spared, StopReleasesHeldLocks => is_spared && !self.leases.is_stopping());
            is_spared
        };
        let handles: Vec<u64> =
            self.leases.kept.keys().copied().filter(|handle| !is_spared(handle)).collect();
        for handle in handles {
            // One that is still being granted is ended when it is granted.
            if let Some(id) = self.leases.remove(handle) {
                if is(Mutant::LeasesOutliveAStop) {
                    continue;
                }
                self.leases.ended.push(Ended::unasked(id, handle, until));
            }
        }
        self.revoke([]);
    }

    /// Ends all leases that are not spared, since the program ends, and those that it has ended
    /// itself, until this time. Returns `false` if there are none.
    pub(crate) fn end_leases(&mut self, until: Instant) -> bool {
        self.leases.stops_at = Some(until);
        self.end_unspared(until);
        let mut are_ending = false;
        for write in self.writes.iter_mut().flatten().filter(|write| write.delays_stop()) {
            write.deadline = write.deadline.min(until);
            are_ending = true;
        }
        if are_ending {
            self.note_deadline(until);
        }
        are_ending
    }

    /// Returns `true` as long as leases are being ended.
    pub(crate) fn are_leases_ending(&self) -> bool {
        self.writes.iter().flatten().any(PendingWrite::delays_stop)
    }

    /// Gives up the leases that wait for a number to be ended.
    pub(super) fn leave_ended_leases(&mut self, error: &Error) {
        for asker in mem::take(&mut self.leases.ended).into_iter().filter_map(|ended| ended.asker) {
            self.answer(asker, Answer::LeaseEnded(Err(error.clone())));
        }
    }

    fn write_leases(&mut self, write: LeaseWrite, ops: Vec<Op>, deadline: Instant) {
        // One lease that has ended is no reason not to renew the others.
        match Batch::from(ops).independent().into_operations() {
            Ok(operations) => {
                let operations = if matches!(write, LeaseWrite::Grant { .. }) {
                    self.granting(operations)
                } else {
                    operations
                };
                self.add_write(
                    Purpose::Lease(Box::new(write)),
                    Content::Batch(operations),
                    deadline,
                );
            }
            Err(mistake) => unreachable!("{mistake}"),
        }
    }

    /// Notes the lease that a request has got, if any. It is ended at once if the program no longer
    /// wants it.
    pub(super) fn lease_was_granted(
        &mut self,
        handle: u64,
        id: Option<LeaseId>,
        ttl: Duration,
        asked: Instant,
    ) {
        let is_wanted = self.leases.kept.contains_key(&handle);
        match id {
            Some(id) => self.leases.put(handle, id, ttl, asked),
            None => _ = self.leases.set(handle, None),
        }
        if !is_wanted {
            self.lose(handle);
        }
    }

    /// Handles the end of a write that concerns leases.
    pub(super) fn lease_write_ended(
        &mut self,
        write: LeaseWrite,
        result: Result<WriteResult, Error>,
    ) {
        let result = result.map(|result| {
            result
                .into_batch()
                .unwrap_or_else(|outcome| BatchResult::new(outcome.revision(), false, Vec::new()))
        });
        match write {
            LeaseWrite::Grant { ticket, handle, ttl, asked } => {
                let granted = result.and_then(|result| match result.results[..] {
                    [OpResult::Matched] => Ok(LeaseId(result.revision)),
                    _ => Err(Refusal::LeaseFull.into()),
                });
                self.lease_was_granted(handle, granted.as_ref().ok().copied(), ttl, asked);
                self.answer(ticket, Answer::Leased(granted));
            }
            LeaseWrite::Enter(entering) => self.entered(entering, result),
            LeaseWrite::Renew { handles, asked } => {
                self.leases.is_renewing = false;
                let results = result.map(|result| result.results);
                for (place, handle) in handles.into_iter().enumerate() {
                    let Some(&Kept::Held { id, ttl, valid_until, .. }) =
                        self.leases.kept.get(&handle)
                    else {
                        continue;
                    };
                    match results.as_ref().map(|results| results.get(place)) {
                        Ok(Some(OpResult::Matched)) => self.leases.put(handle, id, ttl, asked),
                        Ok(_) => _ = self.leases.remove(handle),
                        Err(_) => {
                            let renew_at = self.now + self.to_send.pause;
                            self.leases
                                .set(handle, Some(Kept::Held { id, ttl, valid_until, renew_at }));
                        }
                    }
                }
            }
            LeaseWrite::Revoke { ended } => {
                let results = result.map(|result| result.results);
                let is_repeated =
                    results.as_ref().is_err_and(is_temporary) && !self.leases.is_stopping();
                mutate!(is_repeated, ReleaseIsGivenUp => false);
                for (place, Ended { id, handle, asker, key, deadline }) in
                    ended.into_iter().enumerate()
                {
                    self.leases.remove(handle);
                    let place = place + usize::from(key.is_some());
                    let result = results.as_ref().map(|results| results.get(place));
                    if is_repeated {
                        let deadline = self.now + self.to_send.pause + ONE_ATTEMPT;
                        self.leases.ended.push(Ended::unasked(id, handle, deadline));
                    } else if result == Ok(Some(&OpResult::Skipped)) {
                        self.revoke([Ended::unasked(id, handle, deadline)]);
                    }
                    let ended = match result {
                        Ok(Some(OpResult::Deleted { found: false } | OpResult::Skipped)) => {
                            Err(Refusal::LeaseEnded.into())
                        }
                        Ok(_) => Ok(()),
                        Err(error) => Err(error.clone()),
                    };
                    asker
                        .into_iter()
                        .for_each(|asker| self.answer(asker, Answer::LeaseEnded(ended.clone())));
                }
            }
        }
        self.leases.plan(self.now + self.to_send.pause);
    }
}

/// Returns `true` if another attempt to end a lease can succeed. A second one does no harm.
fn is_temporary(error: &Error) -> bool {
    match error {
        Error::Refused(_) => error.is_retryable(),
        Error::Unknown(doubt) => !matches!(doubt, Doubt::Stopped | Doubt::Halted(_)),
    }
}

/// Returns the first leases whose time has come, in the order of their numbers.
fn handles_until(times: &BTreeSet<(Instant, u64)>, now: Instant, most: usize) -> Vec<u64> {
    let mut handles: Vec<u64> =
        times.range(..=(now, u64::MAX)).take(most).map(|(_, handle)| *handle).collect();
    handles.sort_unstable();
    handles
}

impl PendingWrite {
    pub(super) fn ends_leases(&self) -> bool {
        matches!(
            &self.purpose,
            Purpose::Lease(write) if matches!(**write, LeaseWrite::Revoke { .. })
        )
    }

    /// Returns `true` if keys would outlive a stop that does not wait for this write.
    fn delays_stop(&self) -> bool {
        self.ends_leases() || self.entering().is_some()
    }
}

/// The time limit of an attempt to end a lease for which the program does not wait.
pub(super) const ONE_ATTEMPT: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;
    use crate::kv::Decision;
    use crate::requests::tests::{at, requests};
    use crate::types::Ticket;

    const TTL: Duration = Duration::from_secs(9);

    /// Sends the next write, and returns its number and what it does to leases.
    fn sent(requests: &mut PendingRequests) -> (u64, Vec<LeaseAction>) {
        let (write, _) = requests.next_to_send().expect("something is sent");
        requests.was_sent();
        let Content::Batch(operations) = write.content else { panic!("{write:?}") };
        let action = |op: Op| match op.action {
            crate::types::Action::Lease(action) => action,
            other => panic!("{other:?}"),
        };
        (write.seq, operations.iter().map(action).collect())
    }

    fn end(requests: &mut PendingRequests, seq: u64, revision: u64, result: OpResult) {
        let result = BatchResult::new(revision, result.is_applied(), alloc::vec![result]);
        requests.decided(1, seq, Decision::First(WriteResult::Batch(Box::new(result))));
    }

    fn granted() -> PendingRequests {
        let mut requests = requests();
        requests.lease(Ticket(1), 7, TTL, at(2));
        let (seq, actions) = sent(&mut requests);
        assert_eq!(actions, [LeaseAction::Grant(TTL)]);
        requests.wake(at(1));
        end(&mut requests, seq, 5, OpResult::Matched);
        assert_matches!(
            requests.next_answer(),
            Some((Asker::Program(Ticket(1)), Answer::Leased(Ok(LeaseId(5)))))
        );
        // Nine tenths of its time to live after it was requested, not after it was granted.
        let valid_until = Instant::ZERO + Duration::from_millis(8100);
        assert_eq!(requests.take_lease_reports(), [(7, Some(valid_until))]);
        requests
    }

    #[test]
    fn a_lease_is_renewed_in_time_and_counts_from_the_request() {
        let mut requests = granted();
        assert_eq!(requests.leases.deadline(), Some(at(0) + Duration::from_millis(2048)));
        requests.wake(at(3));
        let (seq, actions) = sent(&mut requests);
        assert_eq!(actions, [LeaseAction::Renew(LeaseId(5))]);
        requests.wake(at(6));
        end(&mut requests, seq, 9, OpResult::Matched);
        assert_eq!(requests.take_lease_reports(), [(7, Some(at(3) + Duration::from_millis(8100)))]);
        assert_eq!(requests.leases.deadline(), Some(at(0) + Duration::from_millis(5120)));
    }

    proptest::proptest! {
        #[test]
        fn a_renewal_is_due_between_a_sixth_and_a_third_of_the_time_to_live(
            asked in 0..1_u64 << 60,
            bits in 0..38,
            ms in 0..u64::MAX,
        ) {
            let asked = Instant::from_nanos(asked);
            let ttl = Duration::from_millis(1_u64 + ms % (1_u64 << bits));
            let (Kept::Held { renew_at, .. }, _) = Kept::held(LeaseId(1), ttl, asked) else {
                unreachable!()
            };
            assert!((ttl / 6..=ttl / 3).contains(&renew_at.since(asked)));
        }
    }

    #[test]
    fn a_lease_that_was_not_renewed_is_lost_for_good() {
        let mut requests = granted();
        requests.wake(at(3));
        let (renewal, _) = sent(&mut requests);
        requests.wake(at(9));
        assert_eq!(requests.take_lease_reports(), [(7, None)]);
        assert_eq!(sent(&mut requests).1, [LeaseAction::Revoke(LeaseId(5))]);
        end(&mut requests, renewal, 9, OpResult::Matched);
        assert_eq!((requests.take_lease_reports(), requests.leases.kept.len()), (Vec::new(), 0));
        requests.end_lease(Ticket(2), 7, None, at(11));
        assert!(is_told_of_the_loss(requests.next_answer()));
    }

    /// Its keys were gone before, so others may have had them.
    fn is_told_of_the_loss(answer: Option<(Asker, Answer)>) -> bool {
        let lost = Error::from(Refusal::LeaseEnded);
        matches!(
            answer,
            Some((Asker::Program(Ticket(2)), Answer::LeaseEnded(Err(error)))) if error == lost
        )
    }

    #[test]
    fn the_end_of_a_lease_that_the_cluster_had_ended_before_is_refused() {
        for (found, is_lost) in [(true, false), (false, true)] {
            let mut requests = granted();
            requests.end_lease(Ticket(2), 7, None, at(3));
            let (seq, actions) = sent(&mut requests);
            assert_eq!(actions, [LeaseAction::Revoke(LeaseId(5))]);
            end(&mut requests, seq, 9, OpResult::Deleted { found });
            assert_eq!(is_told_of_the_loss(requests.next_answer()), is_lost);
        }
    }

    #[test]
    fn a_lease_that_nobody_wants_any_more_is_ended_once_it_is_granted() {
        let mut requests = requests();
        requests.lease(Ticket(1), 7, TTL, at(2));
        let (seq, _) = sent(&mut requests);
        requests.end_lease(Ticket(2), 7, None, at(2));
        assert_matches!(
            requests.next_answer(),
            Some((Asker::Program(Ticket(2)), Answer::LeaseEnded(Ok(()))))
        );
        end(&mut requests, seq, 5, OpResult::Matched);
        assert_eq!(sent(&mut requests).1, [LeaseAction::Revoke(LeaseId(5))]);
    }

    #[test]
    fn the_end_of_a_lease_is_repeated_until_it_is_answered() {
        let mut requests = granted();
        requests.end_lease(Ticket(2), 7, None, at(3));
        for second in [3, 6, 60] {
            assert_eq!(sent(&mut requests).1, [LeaseAction::Revoke(LeaseId(5))]);
            requests.wake(at(second));
            requests.expire(&Refusal::NoQuorum { why: "cut off".into() });
            assert_eq!(
                requests.next_answer().is_some(),
                second == 3,
                "the program waits for one attempt"
            );
            requests.wake(at(second + 1));
        }
        let (seq, _) = sent(&mut requests);
        end(&mut requests, seq, 9, OpResult::Deleted { found: true });
        assert_eq!((requests.leases.deadline(), requests.has_writes()), (None, false));
    }

    #[test]
    fn a_lease_is_renewed_while_its_end_waits_for_a_dropped_write() {
        let mut requests = requests();
        requests.leases.put(1, LeaseId(7), TTL, at(0));
        requests.leases.plan(at(0));
        requests.write(Ticket(1), crate::types::Command::set("k", "v"), at(99));
        requests.was_sent();
        requests.dropped(Ticket(1));
        requests.end_lease(Ticket(2), 1, None, at(99));
        requests.wake(at(0) + TTL / 2);
        assert_eq!(sent(&mut requests), (3, [LeaseAction::Renew(LeaseId(7))].into()));
        end(&mut requests, 3, 8, OpResult::Matched);
        assert_eq!(requests.take_lease_reports().pop(), Some((1, None)));
        end(&mut requests, 1, 9, OpResult::Set);
        assert_eq!(sent(&mut requests), (2, [LeaseAction::Revoke(LeaseId(7))].into()));
        end(&mut requests, 2, 10, OpResult::Deleted { found: true });
        assert_eq!(requests.leases.deadline(), None);
    }

    #[test]
    fn a_release_waits_for_dropped_writes_and_keeps_its_place_beyond_its_time() {
        let mut requests = requests();
        requests.leases.put(1, LeaseId(7), TTL, at(0));
        for ticket in [Ticket(1), Ticket(2)] {
            requests.write(ticket, crate::types::Command::set("k", "v"), at(9));
            requests.was_sent();
            requests.dropped(ticket);
        }
        requests.end_lease(Ticket(3), 1, None, at(1));
        requests.wake(at(1));
        end(&mut requests, 1, 8, OpResult::Set);
        requests.expire(&Refusal::Stopped);
        assert!(requests.next_to_send().is_none());
        assert_matches!(
            requests.answers.back(),
            Some((_, Answer::LeaseEnded(Err(Error::Unknown(_)))))
        );
        end(&mut requests, 2, 9, OpResult::Set);
        assert_eq!(sent(&mut requests), (3, [LeaseAction::Revoke(LeaseId(7))].into()));
    }

    /// Each write takes a number, and the cluster keeps few results for a client.
    #[test]
    fn many_leases_that_end_take_few_numbers() {
        let mut requests = requests();
        let ended = 2 * FOR_LEASES as u64;
        (0..ended).for_each(|handle| requests.leases.put(handle, LeaseId(handle), TTL, at(0)));
        // As many as there can be beside an old write that is still pending.
        requests.writes.resize(window(&requests.limits), None);
        requests.to_send.clear();
        (0..ended).for_each(|handle| requests.end_lease(Ticket(handle), handle, None, at(2)));
        assert_eq!(requests.writes.len(), window(&requests.limits) + FOR_LEASES);
        requests.writes.clear();
        requests.wake(at(1));
        let (_, revoked) = sent_last(&mut requests);
        assert_eq!(revoked.len(), FOR_LEASES);
    }

    fn sent_last(requests: &mut PendingRequests) -> (u64, Vec<LeaseAction>) {
        requests.to_send.clear();
        requests.to_send.insert(requests.floor, requests.writes[0].as_ref().expect("a write"));
        sent(requests)
    }
}
