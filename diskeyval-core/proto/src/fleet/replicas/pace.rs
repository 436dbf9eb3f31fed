//! When each address is probed. Only a few replicas need to know all others at once, so the probes
//! of a fleet grow linearly.
//!
//! A search that goes on slows down: handshakes are expensive, and overload may be the reason why
//! nobody answers.

use alloc::vec::Vec;
use core::time::Duration;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{Replica, Replicas, Target};
use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallSort;
use crate::types::{Address, ClusterId, DialId, Instant, NodeId};

/// The number of addresses at which a starting node looks for a cluster at once. A silent address
/// counts for half an interval.
const FIRST_PROBES: usize = 4;

/// How much a node needs to know about the replicas to which it has no link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Pace {
    /// Each address in each interval: it may found a cluster, or admits replicas.
    #[default]
    All,
    /// As [`Calm`](Pace::Calm), and each address without an answer in each interval: it leads a
    /// full cluster.
    Leading,
    /// As [`Searching`](Pace::Searching), and each address without an answer in each interval: it
    /// is a member that reaches no majority.
    Isolated,
    /// Four addresses in each interval: it looks for a member or a leader.
    Searching,
    /// One address in two intervals, to notice another cluster.
    Calm,
}

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::fleet) struct Schedule {
    pace: Pace,
    /// When the pace was set, or the search began again. The slowdown counts from then.
    since: Instant,
    /// These addresses are probed in each interval, at any pace.
    focus: Vec<Address>,
    /// When an address was last probed in round-robin order, without being urgent.
    last_turn_at: Option<Instant>,
    /// Nothing is due before this time.
    next_at: Instant,
    /// The number of probes so far.
    pub(super) begun: u64,
}

impl Schedule {
    /// Makes the next call of `begin_probes` look at all addresses.
    pub(in crate::fleet) fn wake(&mut self) {
        self.next_at = Instant::ZERO;
    }
}

/// Returns the sort key of an address for a process. The replicas of a fleet take the addresses in
/// different orders.
pub(crate) fn order(address: &Address, boot: u128) -> u64 {
    let seed = u64::try_from(boot >> 64).unwrap_or(0);
    xxh3_64_with_seed(address.host().as_bytes(), seed ^ u64::from(address.port()))
}

impl Replicas {
    /// Returns by which factor probes are repeated later than at first. It doubles every two
    /// intervals, until all addresses together get four probes in an interval.
    fn slowdown(&self, now: Instant) -> u32 {
        let max_factor = u32::try_from(self.targets.len() / FIRST_PROBES).unwrap_or(1).max(1);
        if matches!(self.schedule.pace, Pace::All | Pace::Calm) || max_factor == 1 {
            return 1;
        }
        if is(Mutant::SearchNeverSlows) {
            return 1;
        }
        let doublings =
            now.since(self.schedule.since).as_millis() / (self.interval * 2).as_millis().max(1);
        max_factor.min(1 << doublings.min(8))
    }

    /// Restarts the search after a member has probed this node, unless an address has already
    /// answered as part of that cluster. Addresses at which that member has answered otherwise are
    /// probed again.
    pub(crate) fn on_probe_from_member(&mut self, id: &NodeId, cluster: ClusterId, now: Instant) {
        if self.answered().any(|(_, replica)| replica.probe.cluster() == Some(cluster)) {
            return;
        }
        let is_sender = |target: &&mut Target| {
            target.pending.is_none()
                && target.answer.as_ref().is_ok_and(|replica| replica.id == *id)
        };
        for target in self.targets.values_mut().filter(is_sender) {
            target.probed_at = None;
        }
        self.schedule.since = now;
        self.schedule.wake();
    }

    /// Sets the pace. Returns `true` if the pace or the focus has changed.
    pub(crate) fn set_pace(&mut self, pace: Pace, focus: Vec<Address>, now: Instant) -> bool {
        mutate!(pace, EverybodyProbesAll => Pace::All);
        let has_changed = pace != self.schedule.pace || focus != self.schedule.focus;
        if pace != self.schedule.pace {
            self.schedule.since = now;
        }
        if has_changed {
            self.schedule.pace = pace;
            self.schedule.focus = focus;
            self.schedule.wake();
        }
        has_changed
    }

    pub(crate) fn next_probe(&self) -> Option<Instant> {
        (!self.targets.is_empty()).then_some(self.schedule.next_at)
    }

    /// Begins the probes that are due, and returns them. `is_known` is `true` for a process that
    /// needs no probe: this node, or a linked member.
    pub(crate) fn begin_probes(
        &mut self,
        now: Instant,
        (boot, next_dial): (u128, &mut u64),
        is_known: impl Fn(&Replica) -> bool,
    ) -> Vec<(DialId, Address)> {
        if now < self.schedule.next_at {
            return Vec::new();
        }
        let duplicates = self.refresh_targets(now, is_known);
        self.expire(now);
        let Schedule { pace, focus, last_turn_at, .. } = &self.schedule;
        let is_urgent = |address: &Address, target: &Target| {
            *pace == Pace::All
                || (matches!(pace, Pace::Leading | Pace::Isolated) && target.answer.is_err())
                || focus.contains(address)
                || duplicates.contains(address)
        };
        let is_looking = *pace != Pace::Calm
            && self.answered().all(|(_, replica)| replica.probe.cluster().is_none());
        let mut first_probes_left = if is_looking { FIRST_PROBES } else { 0 };
        let first_probe_timeout = self.interval / 2;
        let is_first_probe_open = |target: &&Target| {
            target.ended_at.is_none()
                && target.probed_at.is_some_and(|at| now < at + first_probe_timeout)
        };
        first_probes_left = first_probes_left
            .saturating_sub(self.targets.values().filter(is_first_probe_open).count());
        let repeat_after = self.interval * self.slowdown(now);
        let calm_gap = self.interval * 2;
        let gap = if matches!(pace, Pace::Searching | Pace::Isolated) {
            calm_gap.min(repeat_after / 4)
        } else {
            calm_gap
        };
        let mut next_turn_at = last_turn_at.map_or(now, |at| at + gap);

        let is_wanted = |target: &Target| target.probed_at < target.wanted_since;
        let mut idle: Vec<(&Address, &Target)> = self
            .targets
            .iter()
            .filter(|(_, target)| {
                (!target.is_known || is_wanted(target)) && target.pending.is_none()
            })
            .collect();
        idle.small_sort_by_cached_key(|(address, target)| (target.probed_at, order(address, boot)));

        let mut due = Vec::new();
        let mut has_used_turn = false;
        // Links end, and probes time out, without waking this schedule.
        let mut next_at = now + self.interval;
        for (address, target) in idle {
            // A leader needs fresh answers of the replicas that it could admit.
            let is_candidate = *pace == Pace::Leading && target.answer.is_ok();
            let pause = if is_candidate || duplicates.contains(address) {
                self.interval
            } else {
                repeat_after
            };
            let earliest = target.probed_at.map_or(now, |at| at + pause);
            let at = match target.probed_at {
                _ if is_wanted(target) => now,
                None if is_looking && first_probes_left == 0 => {
                    now + (first_probe_timeout / 2).max(Duration::from_millis(1))
                }
                None if is_looking => {
                    first_probes_left -= 1;
                    now
                }
                _ if is_urgent(address, target) => earliest,
                _ if earliest.max(next_turn_at) <= now => {
                    next_turn_at = now + gap;
                    has_used_turn = true;
                    now
                }
                _ => earliest.max(next_turn_at),
            };
            if at <= now {
                due.push(address.clone());
            } else {
                next_at = next_at.min(at);
            }
        }
        self.schedule.next_at = next_at;
        if has_used_turn {
            self.schedule.last_turn_at = Some(now);
        }
        self.schedule.begun += due.len() as u64;
        let mut probes = Vec::new();
        for address in due {
            let Some(target) = self.targets.get_mut(&address) else { continue };
            let dial = DialId(*next_dial);
            *next_dial += 1;
            target.pending = Some(dial);
            target.probed_at = Some(now);
            probes.push((dial, address));
        }
        probes
    }

    /// Ends the probes that have timed out, and records which addresses need none. Returns the
    /// addresses whose id answers as several processes.
    fn refresh_targets(
        &mut self,
        now: Instant,
        is_known: impl Fn(&Replica) -> bool,
    ) -> Vec<Address> {
        let has_duplicate_id = |replica: &Replica| {
            self.answered()
                .any(|(_, other)| other.id == replica.id && other.probe.boot != replica.probe.boot)
        };
        let duplicates: Vec<Address> = self
            .answered()
            .filter(|(_, replica)| has_duplicate_id(replica))
            .map(|(address, _)| address.clone())
            .collect();
        self.has_duplicate_ids = !duplicates.is_empty();
        // Both the dial and the answer have their own time limit.
        let timeout = self.rpc_timeout * 2 + self.interval;
        for (address, target) in &mut self.targets {
            let is_late = target.probed_at.is_some_and(|at| now.since(at) >= timeout);
            if is_late && target.pending.is_some() {
                target.pending = None;
                target.answer = Err("it does not answer".into());
                target.ended_at = Some(now);
                target.checked_at = target.probed_at;
            }
            target.is_known =
                target.answer.as_ref().is_ok_and(&is_known) && !duplicates.contains(address);
            if target.is_known {
                target.seen_at = now;
            }
        }
        duplicates
    }
}
