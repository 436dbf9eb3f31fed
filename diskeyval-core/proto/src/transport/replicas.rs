//! What a node knows about the addresses that discovery lists: who has answered the last probe at each, and since when.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use serde::{Deserialize, Serialize};

use crate::mutants::{Mutant, is};
use crate::types::{Address, ClusterId, DialId, Incarnation, Instant, NodeId, StorageKind};

/// Further addresses are ignored, and forbid founding.
pub(crate) const MAX_ADDRESSES: usize = 256;

/// What both ends of a probe say about themselves. The certificate has the id.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Probe {
    pub(crate) cluster_name: String,
    pub(crate) incarnation: Incarnation,
    pub(crate) boot: u128,
    pub(crate) storage: StorageKind,
    pub(crate) state: ReplicaState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum ReplicaState {
    /// It knows of no cluster, and may found one.
    Blank,
    /// It has no cluster, but takes part in a founding, or waits to be admitted.
    Waiting,
    /// It has data of this cluster. `is_full`: there is no room for another learner.
    InCluster { id: ClusterId, is_full: bool },
}

/// The process that has answered the last probe of an address.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Replica {
    pub(crate) id: NodeId,
    pub(crate) said: Probe,
    /// Since then, this process has answered every probe, and in the same way.
    pub(crate) since: Instant,
    /// When the last probe that it has answered began.
    pub(crate) probed_at: Instant,
}

#[derive(Clone, Debug, Hash)]
pub(crate) struct Target {
    /// The answer to the last probe, or why there was none.
    pub(crate) answer: Result<Replica, String>,
    /// The probe in progress, and when it began.
    pending: Option<(DialId, Instant)>,
    next_at: Instant,
}

#[derive(Clone, Debug, Hash)]
pub(crate) struct Replicas {
    pub(crate) targets: BTreeMap<Address, Target>,
    /// Why the list of addresses may be incomplete.
    pub(crate) trouble: Option<String>,
    /// When the list has last changed, or a node has probed this one that may found a cluster or has begun to.
    pub(crate) disturbed_at: Instant,
    /// A cluster that a probe has shown since the start, and the node that had it.
    pub(crate) met: Option<(NodeId, ClusterId)>,
    /// This node has no genesis, and is neither reset nor set to join.
    pub(crate) may_found: bool,
    /// This node is ending, so nobody should admit it.
    pub(crate) is_hidden: bool,
    interval: Duration,
    rpc_timeout: Duration,
}

impl Replicas {
    pub(super) fn new(interval: Duration, rpc_timeout: Duration) -> Replicas {
        Replicas {
            targets: BTreeMap::new(),
            trouble: Some("the name was not resolved yet".into()),
            disturbed_at: Instant::ZERO,
            met: None,
            may_found: false,
            is_hidden: false,
            interval: interval.min(Duration::from_secs(1)),
            rpc_timeout,
        }
    }

    /// Takes the addresses that the names have. With `trouble`, some names have failed, so the former addresses stay.
    pub(super) fn list(&mut self, addresses: Vec<Address>, mut trouble: Option<String>, now: Instant) {
        let mut listed: BTreeSet<Address> = addresses.into_iter().collect();
        if trouble.is_some() {
            listed.extend(self.targets.keys().cloned());
        }
        while listed.len() > MAX_ADDRESSES {
            listed.pop_last();
            trouble = Some(alloc::format!("the name lists more than {MAX_ADDRESSES} addresses"));
        }
        if trouble != self.trouble || !listed.iter().eq(self.targets.keys()) {
            self.disturbed_at = now;
            self.met.take_if(|_| is(Mutant::ForgetsMetCluster));
        }
        self.trouble = trouble;
        self.targets.retain(|address, _| listed.contains(address));
        for address in listed {
            let new = || Target { answer: Err("not reached yet".into()), pending: None, next_at: now };
            self.targets.entry(address).or_insert_with(new);
        }
    }

    /// Returns the replicas that have answered their last probes.
    pub(crate) fn answered(&self) -> impl Iterator<Item = (&Address, &Replica)> + Clone {
        self.targets.iter().filter_map(|(address, target)| Some((address, target.answer.as_ref().ok()?)))
    }

    /// Returns `true` if the answer of a replica is recent enough to act on it.
    pub(crate) fn is_fresh(&self, replica: &Replica, now: Instant) -> bool {
        now.since(replica.probed_at) <= self.interval + self.rpc_timeout
    }

    /// Returns the addresses that have not answered their last probes.
    pub(crate) fn unanswered(&self) -> impl Iterator<Item = &Address> {
        self.targets.iter().filter(|(_, target)| target.answer.is_err()).map(|(address, _)| address)
    }

    /// Returns the time between two probes of an address.
    pub(crate) fn interval(&self) -> Duration {
        self.interval
    }

    /// Returns the addresses of two processes with this id that have been running at the same time.
    pub(crate) fn duplicate_of(&self, id: &NodeId) -> Option<(&Address, &Address)> {
        let same_id = self.answered().filter(|(_, replica)| replica.id == *id);
        same_id.clone().find_map(|(address, one)| {
            let overlaps = |other: &Replica| one.probed_at > other.since && other.probed_at > one.since;
            let other =
                same_id.clone().find(|(_, other)| other.said.boot != one.said.boot && overlaps(other));
            Some((address, other?.0))
        })
    }

    /// Forgets what a replica has answered, because it is ending.
    pub(crate) fn forget(&mut self, id: &NodeId) {
        for target in self.targets.values_mut() {
            if target.answer.as_ref().is_ok_and(|replica| replica.id == *id) {
                target.answer = Err("it is ending".into());
            }
        }
    }

    /// Begins the probes that are due, and returns them. `is_known` is `true` for a process that a link or this node stands for.
    pub(super) fn begin_probes(
        &mut self,
        now: Instant,
        next_dial: &mut u64,
        is_known: impl Fn(&Replica) -> bool,
    ) -> Vec<(DialId, Address)> {
        let has_namesake = |one: &Replica| {
            self.answered().any(|(_, other)| other.id == one.id && other.said.boot != one.said.boot)
        };
        let due = self.targets.iter().filter(|(_, target)| target.next_at <= now);
        let due: Vec<(Address, bool)> = due
            .map(|(address, target)| {
                let is_known = target.answer.as_ref().is_ok_and(|one| is_known(one) && !has_namesake(one));
                (address.clone(), is_known)
            })
            .collect();
        let mut dials = Vec::new();
        for (address, is_known) in due {
            let Some(target) = self.targets.get_mut(&address) else { continue };
            if target.pending.take().is_some() {
                target.answer = Err("it does not answer".into());
            }
            if is_known {
                target.next_at = now + self.interval;
                continue;
            }
            let dial = DialId(*next_dial);
            *next_dial += 1;
            // Both the dial and the answer have their own time limit.
            (target.pending, target.next_at) =
                (Some((dial, now)), now + self.rpc_timeout * 2 + self.interval);
            dials.push((dial, address));
        }
        dials
    }

    pub(super) fn next_probe(&self) -> Option<Instant> {
        self.targets.values().map(|target| target.next_at).min()
    }

    pub(super) fn is_probe(&self, dial: DialId) -> bool {
        self.targets.values().any(|target| target.pending.is_some_and(|(pending, _)| pending == dial))
    }

    /// Ends a probe, and returns its address.
    pub(super) fn end_probe(
        &mut self,
        dial: DialId,
        answer: Result<(NodeId, Probe), String>,
        now: Instant,
    ) -> Option<Address> {
        let longest_gap = self.interval * 2 + self.rpc_timeout;
        let is_its = |target: &Target| target.pending.is_some_and(|(pending, _)| pending == dial);
        let (address, target) = self.targets.iter_mut().find(|(_, target)| is_its(target))?;
        let (_, probed_at) = target.pending.take()?;
        target.next_at = now.max(probed_at + self.interval);
        target.answer = answer.map(|(id, said)| {
            // After a pause of this process, nobody knows what has happened meanwhile.
            let goes_on = |former: &&Replica| {
                former.id == id && former.said == said && now.since(former.probed_at) <= longest_gap
            };
            let since = target.answer.as_ref().ok().filter(goes_on).map_or(now, |former| former.since);
            Replica { id, said, since, probed_at }
        });
        Some(address.clone())
    }
}
