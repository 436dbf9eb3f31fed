//! What a node knows about the addresses of replicas: which process has answered the last probe at
//! each, and since when. A *probe* is a short connection on which both ends describe themselves.
//!
//! A DNS name may give only a part of its addresses in each answer. So an address counts while the
//! name lists it, while the same process answers there, while a peer reports it, and for the grace
//! period after that.

mod pace;
#[cfg(test)]
pub(super) mod tests;

use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use serde::{Deserialize, Serialize};

use super::init::{InitState, Intent};
use super::names::Names;
use crate::bounded::bounded;
use crate::mutants::{Mutant, is};
use crate::small::{SmallMap, SmallSet};
use crate::types::{Address, ClusterId, DialId, Incarnation, Instant, NodeId, StorageKind, millis};
pub(crate) use pace::Pace;
pub(crate) use pace::order;

/// The largest number of addresses that a node tracks. Further addresses forbid the bootstrap, and
/// are ignored unless they belong to members.
pub(crate) const MAX_ADDRESSES: usize = 256;

/// The largest total size of the addresses in one probe. The frames of a handshake are small.
const MAX_REPORTED_BYTES: usize = 3500;

/// What both ends of a probe say about themselves. The certificate has the id.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Probe {
    pub(crate) cluster_name: String,
    pub(crate) incarnation: Incarnation,
    /// A random number that identifies the process run.
    pub(crate) boot: u128,
    pub(crate) storage: StorageKind,
    pub(crate) state: ReplicaState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum ReplicaState {
    /// It knows of no cluster, and may found one.
    Blank,
    /// It has no cluster, but takes part in a bootstrap, or waits to be admitted.
    Waiting,
    /// It has data of this cluster. `is_full`: there is no room for another learner.
    InCluster { id: ClusterId, is_full: bool },
}

impl Probe {
    pub(crate) fn cluster(&self) -> Option<ClusterId> {
        if let ReplicaState::InCluster { id, .. } = self.state { Some(id) } else { None }
    }

    pub(crate) fn is_of_another_cluster_than(&self, other: &Probe) -> bool {
        self.cluster().zip(other.cluster()).is_some_and(|(own, other)| own != other)
    }
}

/// The zone of a replica, and for how many milliseconds its process has run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Introduction {
    pub(crate) zone: Option<String>,
    pub(crate) uptime: u64,
    /// It follows in a frame of its own.
    #[serde(skip)]
    pub(crate) placement: Option<Placement>,
    /// In the answer to a probe, it follows the placement unless it is `Nothing`, since protocol
    /// version 7.
    #[serde(skip)]
    pub(crate) intent: Intent,
}

/// Where the data of a replica is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Placement {
    pub(crate) machine: Option<String>,
    /// It is memory-only, or its directory goes with it.
    pub(crate) is_temporary: bool,
    /// It is an observer, and its disk holds it up.
    pub(crate) waits_for_disk: bool,
    /// Nobody should admit it.
    pub(crate) is_ending: bool,
    /// The cluster of which it has data, also as an observer.
    pub(crate) cluster: Option<ClusterId>,
}

/// What follows a [`Probe`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct ProbeDetails {
    pub(crate) introduction: Introduction,
    /// The addresses that the sender knows, each with the milliseconds since there was a sign of
    /// it.
    #[serde(deserialize_with = "bounded::<MAX_ADDRESSES, _, _>")]
    pub(crate) addresses: Vec<(Address, u64)>,
}

/// The process that has answered the last probe of an address.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Replica {
    pub(crate) id: NodeId,
    /// What it said about itself in that answer.
    pub(crate) probe: Probe,
    pub(crate) introduction: Introduction,
    /// Since then, this process has answered every probe, and in the same way.
    pub(crate) since: Instant,
    /// When the last probe that it has answered began.
    pub(crate) probed_at: Instant,
}

impl Replica {
    pub(crate) fn has_data(&self) -> bool {
        self.probe.cluster().or_else(|| self.introduction.placement.as_ref()?.cluster).is_some()
    }

    /// Returns `true` if it says that its cluster takes no more learners.
    pub(crate) fn is_full(&self) -> bool {
        matches!(self.probe.state, ReplicaState::InCluster { is_full: true, .. })
    }
}

/// An address that is probed.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Target {
    /// The answer to the last probe, or why there was none.
    pub(crate) answer: Result<Replica, String>,
    source: Source,
    /// When there was the last sign that the address belongs to the replicas.
    seen_at: Instant,
    /// The process that has answered while the name listed the address, or that has answered first.
    /// A different process at an unlisted address may belong to anything.
    pub(super) boot: Option<u128>,
    /// When the last completed probe began.
    pub(super) checked_at: Option<Instant>,
    /// A probe has to begin at this time or later, at any pace. Set by `check_process`.
    pub(super) wanted_since: Option<Instant>,
    /// The probe in progress.
    pending: Option<DialId>,
    /// When the last probe began.
    probed_at: Option<Instant>,
    /// When the last probe has ended.
    ended_at: Option<Instant>,
    /// The process there is this node or a linked member, and so needs no probes. Set by
    /// `refresh_targets`.
    is_known: bool,
}

/// Why an address counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Source {
    /// The last answer of the name had the address.
    Listed,
    /// An earlier answer of the name had the address.
    WasListed,
    /// Only peers have reported it.
    Reported,
}

impl Target {
    fn new(source: Source, seen_at: Instant) -> Target {
        let answer = Err("not reached yet".into());
        Target {
            answer,
            source,
            seen_at,
            boot: None,
            checked_at: None,
            wanted_since: None,
            pending: None,
            probed_at: None,
            ended_at: None,
            is_known: false,
        }
    }

    /// Records that the name lists the address, and with it the process that has answered there
    /// last.
    fn mark_listed(&mut self) {
        self.source = Source::Listed;
        let Ok(replica) = &self.answer else { return };
        if is(Mutant::ListsFormerProcess) {
            return;
        }
        self.boot = Some(replica.probe.boot);
    }

    /// Returns `true` if the name lists the address, or has listed it for the process there.
    pub(super) fn is_listed(&self) -> bool {
        self.source != Source::Reported
    }

    pub(super) fn has_answered_as(&self, id: &NodeId) -> bool {
        self.answer.as_ref().is_ok_and(|replica| replica.id == *id)
    }

    /// Returns the time since the last sign of the address.
    fn age(&self, now: Instant) -> Duration {
        if self.source == Source::Listed { Duration::ZERO } else { now.since(self.seen_at) }
    }
}

/// The addresses that this node probes, and what it has found there.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Replicas {
    pub(crate) targets: SmallMap<Address, Target>,
    /// Why the list of addresses may be incomplete.
    pub(crate) trouble: Option<String>,
    /// The resolver has answered at least once, perhaps with a failure.
    pub(super) is_resolved: bool,
    /// When the addresses have last changed, or a node has probed this one that may found a cluster
    /// or has begun to.
    pub(crate) disturbed_at: Instant,
    /// When a blank node with a lower id, which would found the cluster instead, has last probed
    /// this one.
    pub(crate) yielded_at: Option<Instant>,
    /// A cluster that a probe has shown, and the node that had it.
    pub(crate) met: Option<(NodeId, ClusterId)>,
    /// Since when every address has answered, and no probe has shown a cluster.
    pub(crate) without_cluster_since: Option<Instant>,
    /// This node has no genesis, and is neither reset nor set to join.
    pub(crate) may_found: bool,
    pub(crate) init: InitState,
    pub(crate) names: Names,
    /// What this node says about its data.
    pub(crate) placement: Placement,
    /// The addresses of the members in the log.
    pub(crate) members: Vec<Address>,
    /// Some id has answered as several processes.
    has_duplicate_ids: bool,
    /// The zone of this node.
    zone: Option<String>,
    /// When the resolver first answered. The uptime counts from then.
    started_at: Option<Instant>,
    pub(super) schedule: pace::Schedule,
    /// The time between two probes of an address, at the fastest pace.
    interval: Duration,
    /// How long an address counts after the last sign of it.
    grace: Duration,
    pub(super) rpc_timeout: Duration,
}

impl Replicas {
    pub(crate) fn new(
        zone: Option<String>,
        interval: Duration,
        grace: Duration,
        rpc_timeout: Duration,
    ) -> Replicas {
        Replicas {
            targets: SmallMap::new(),
            trouble: Some("the name was not resolved yet".into()),
            is_resolved: false,
            disturbed_at: Instant::ZERO,
            yielded_at: None,
            met: None,
            without_cluster_since: None,
            may_found: false,
            init: InitState::default(),
            names: Names::default(),
            placement: Placement::default(),
            members: Vec::new(),
            zone,
            has_duplicate_ids: false,
            started_at: None,
            schedule: pace::Schedule::default(),
            interval: interval.min(Duration::from_secs(1)),
            grace,
            rpc_timeout,
        }
    }

    /// Records the addresses that the names resolve to. With `trouble`, some names have failed. If
    /// all have, the previous addresses stay.
    pub(crate) fn list(
        &mut self,
        addresses: Vec<Address>,
        mut trouble: Option<String>,
        now: Instant,
    ) {
        self.started_at.get_or_insert(now);
        self.is_resolved = true;
        let listed: SmallSet<&Address> = addresses.iter().collect();
        let has_failed = trouble.is_some() && listed.is_empty();
        self.names.stored.retain(|address| !listed.contains(address));
        let is_omitted = |address: &Address, target: &Target| {
            target.source == Source::Listed && !has_failed && !listed.contains(address)
        };
        for (_, target) in
            self.targets.iter_mut().filter(|(address, target)| is_omitted(address, target))
        {
            target.source = Source::WasListed;
            target.seen_at = now;
            if self.met.is_some() && is(Mutant::ForgetsMetCluster) {
                self.met = None;
            }
        }
        if self.targets.values().any(|target| target.source == Source::WasListed)
            && is(Mutant::ForgetsOmittedAddress)
        {
            self.targets.retain(|_, target| target.source != Source::WasListed);
        }
        for address in addresses {
            if !self.targets.contains_key(&address) && !self.make_room(&address, now) {
                trouble =
                    Some(alloc::format!("the name lists more than {MAX_ADDRESSES} addresses"));
                continue;
            }
            self.targets
                .entry(address)
                .or_insert_with(|| Target::new(Source::Listed, now))
                .mark_listed();
        }
        if trouble != self.trouble {
            self.disturbed_at = now;
        }
        self.trouble = trouble;
        self.schedule.wake();
    }

    /// Makes room for another address, and returns `false` if that is impossible. No address
    /// displaces a member's, and only a member's displaces a listed one.
    fn make_room(&mut self, new: &Address, now: Instant) -> bool {
        self.disturbed_at = now;
        if self.targets.len() < MAX_ADDRESSES {
            return true;
        }
        let is_evictable = |(address, target): &(&Address, &Target)| {
            !self.is_member(address, target)
                && (target.source != Source::Listed || self.members.contains(new))
        };
        let oldest = self
            .targets
            .iter()
            .filter(is_evictable)
            .min_by_key(|(_, target)| (target.source == Source::Listed, target.seen_at));
        let Some(address) = oldest.map(|(address, _)| address.clone()) else { return false };
        self.targets.remove(&address);
        true
    }

    /// Returns `true` if the log or the last answer says that an address is that of a member.
    fn is_member(&self, address: &Address, target: &Target) -> bool {
        self.members.contains(address)
            || target.answer.as_ref().is_ok_and(|replica| replica.probe.cluster().is_some())
    }

    /// Returns the addresses that count, and at which the log has a member.
    pub(crate) fn member_addresses(&self) -> impl Iterator<Item = &Address> {
        self.members.iter().filter(|address| self.targets.contains_key(address))
    }

    /// Returns the addresses at which a member may be, and whose last probe has ended before this
    /// time.
    pub(crate) fn unchecked_since(&self, since: Instant) -> impl Iterator<Item = &Address> {
        let is_unchecked = move |(address, target): &(&Address, &Target)| {
            !target.is_known
                && target.ended_at.is_none_or(|at| at < since && self.is_member(address, target))
        };
        self.targets.iter().filter(is_unchecked).map(|(address, _)| address)
    }

    /// Records the addresses that a peer reports, each with the milliseconds since there was a sign
    /// of it.
    pub(crate) fn learn(&mut self, addresses: Vec<(Address, u64)>, now: Instant) {
        for (address, age) in addresses {
            let age = Duration::from_millis(age);
            if age >= self.grace / 2 || address.check().is_err() {
                continue;
            }
            if is(Mutant::IgnoresReportedAddresses) {
                continue;
            }
            let seen_at = Instant::ZERO + now.since(Instant::ZERO + age);
            if let Some(target) = self.targets.get_mut(&address) {
                target.seen_at = target.seen_at.max(seen_at);
                continue;
            }
            if !address.can_be_dialled() {
                continue;
            }
            let has_room = self.targets.len() < MAX_ADDRESSES
                || (self.members.contains(&address) && self.make_room(&address, now));
            if has_room {
                self.targets.insert(address, Target::new(Source::Reported, seen_at));
                self.disturbed_at = now;
                self.schedule.wake();
            }
        }
    }

    /// Forgets the addresses of which there was no sign for the grace period.
    fn expire(&mut self, now: Instant) {
        // A probe of a replica that runs can take this long.
        let kept_for = self.grace.max(self.interval + self.rpc_timeout);
        for target in self.targets.remove_if(|_, target| target.age(now) > kept_for) {
            self.disturbed_at = self.disturbed_at.max(target.seen_at);
        }
    }

    pub(crate) fn introduction(&self, now: Instant) -> Introduction {
        let uptime = millis(now.since(self.started_at.unwrap_or(now)));
        Introduction {
            zone: self.zone.clone(),
            uptime,
            placement: Some(self.placement.clone()),
            intent: self.init.intent,
        }
    }

    /// Returns what this node adds to a probe. If not all addresses fit, each probe has others.
    pub(crate) fn details(&self, own: &Probe, now: Instant) -> ProbeDetails {
        let first = usize::try_from(self.schedule.begun).unwrap_or(0) % self.targets.len().max(1);
        let own = if own.state == ReplicaState::Blank {
            None
        } else {
            self.unlisted_own_address(own.boot)
        };
        let others = self.targets.iter().cycle().skip(first).take(self.targets.len());
        let others = others.map(|(address, target)| (address, millis(target.age(now))));
        let all = own.map(|address| (address, 0)).into_iter().chain(others);
        let mut addresses = Vec::new();
        let mut bytes = 0;
        for (address, age) in all {
            // The length, the port and the age take at most 16 bytes.
            bytes += address.host().len() + 16;
            if bytes > MAX_REPORTED_BYTES {
                break;
            }
            addresses.push((address.clone(), age));
        }
        ProbeDetails { introduction: self.introduction(now), addresses }
    }

    /// Returns the replicas that have answered their last probes.
    pub(crate) fn answered(&self) -> impl Iterator<Item = (&Address, &Replica)> + Clone {
        self.targets
            .iter()
            .filter_map(|(address, target)| Some((address, target.answer.as_ref().ok()?)))
    }

    /// Returns `true` if the answer of a replica is recent enough to act on it.
    pub(crate) fn is_fresh(&self, replica: &Replica, now: Instant) -> bool {
        now.since(replica.probed_at) <= self.interval + self.rpc_timeout
    }

    /// Returns the addresses that have not answered their last probes, or not lately.
    pub(crate) fn without_fresh_answer(&self, now: Instant) -> impl Iterator<Item = &Address> {
        let is_fresh = move |target: &Target| {
            target.answer.as_ref().is_ok_and(|replica| self.is_fresh(replica, now))
        };
        self.targets.iter().filter(move |(_, target)| !is_fresh(target)).map(|(address, _)| address)
    }

    /// Returns `true` once the name was resolved, and each address probed.
    pub(crate) fn has_searched(&self) -> bool {
        self.is_resolved && self.targets.values().all(|target| target.ended_at.is_some())
    }

    /// Returns the time between two probes of an address.
    pub(crate) fn interval(&self) -> Duration {
        self.interval
    }

    /// Returns `true` unless the name means another cluster: some listed address answers as another
    /// one, and none as this one. A clone that was restored elsewhere has the same secret, and must
    /// not take the replicas of production.
    pub(crate) fn name_means_cluster(
        &self,
        cluster_name: &str,
        belongs: impl Fn(&Replica) -> bool,
    ) -> bool {
        let listed = self.targets.values().filter(|target| target.is_listed());
        let answers = listed.clone().filter_map(|target| target.answer.as_ref().ok());
        let mut answers = answers.filter(|replica| replica.probe.cluster_name == cluster_name);
        if answers.clone().any(belongs) {
            return true;
        }
        let are_all_probed =
            self.is_resolved && listed.into_iter().all(|target| target.ended_at.is_some());
        are_all_probed && answers.all(|replica| replica.probe.cluster().is_none())
    }

    /// Returns the addresses of two processes with this id that have been running at the same time.
    pub(crate) fn duplicate_of(&self, id: &NodeId) -> Option<(&Address, &Address)> {
        if !self.has_duplicate_ids {
            return None;
        }
        let same_id = self.preferred().filter(|(_, replica)| replica.id == *id);
        same_id.clone().find_map(|(address, replica)| {
            let overlaps = |other: &Replica| {
                replica.probed_at > other.since && other.probed_at > replica.since
            };
            let other = same_id
                .clone()
                .find(|(_, other)| other.probe.boot != replica.probe.boot && overlaps(other));
            Some((address, other?.0))
        })
    }

    /// Forgets what a replica has answered, because it is ending.
    pub(crate) fn forget(&mut self, id: &NodeId) {
        for target in self.targets.values_mut() {
            if target.has_answered_as(id) {
                target.answer = Err("it is ending".into());
                target.is_known = false;
            }
        }
    }

    pub(crate) fn is_probe(&self, dial: DialId) -> bool {
        self.targets.values().any(|target| target.pending == Some(dial))
    }

    pub(crate) fn is_probe_of_unlisted(&self, dial: DialId) -> bool {
        self.targets.values().any(|target| target.pending == Some(dial) && !target.is_listed())
    }

    /// Ends a probe, and returns its address.
    pub(crate) fn end_probe(
        &mut self,
        dial: DialId,
        answer: Result<(NodeId, Probe, Introduction), String>,
        now: Instant,
    ) -> Option<Address> {
        let max_gap = self.interval * 2 + self.rpc_timeout;
        let (address, target) =
            self.targets.iter_mut().find(|(_, target)| target.pending == Some(dial))?;
        let probed_at = target.probed_at?;
        target.pending = None;
        target.ended_at = Some(now);
        target.checked_at = Some(probed_at);
        self.schedule.wake();
        target.answer = answer.map(|(id, probe, introduction)| {
            if target.source == Source::Listed || target.boot.is_none_or(|boot| boot == probe.boot)
            {
                target.boot = Some(probe.boot);
                target.seen_at = now;
            } else {
                target.source = Source::Reported;
            }
            // After a pause of this process, nobody knows what has happened meanwhile.
            let is_unchanged = |previous: &&Replica| {
                previous.id == id
                    && previous.probe == probe
                    && now.since(previous.probed_at) <= max_gap
            };
            let since = target
                .answer
                .as_ref()
                .ok()
                .filter(is_unchanged)
                .map_or(now, |previous| previous.since);
            Replica { id, probe, introduction, since, probed_at }
        });
        Some(address.clone())
    }
}
