//! Rule 4: any replica that knows of data forbids the bootstrap, the creation of a new cluster.
//!
//! A replica is *blank* if it knows of no cluster. One that knows of data probes the addresses that
//! the DNS name lists for as long as it runs, and reports its own (`names.rs`). A blank replica
//! that meets data stops being blank: for good if it has a directory, and otherwise until that data
//! is gone.
//!
//! A blank node bootstraps when all this has held throughout the grace period:
//!
//! 1. It has known the same addresses, its own among them: those that the name has listed lately,
//!    and those that peers report.
//! 2. Each address has answered every probe as the same blank process. Refusal and silence are no
//!    answers.
//! 3. These are at least as many ids as the cluster shall have voters.
//! 4. Its id is the lowest of them, and of all that have probed it.
//!
//! It also needs the option `bootstrap`, or a pending `init` at any of these replicas (`init.rs`).
//!
//! Of two nodes that would found, one has probed the other. Either the probed node was no longer
//! blank, or the higher id has yielded.
//!
//! A replica with a backup bootstraps whatever its id. In place of the fourth condition, it has not
//! been blank itself throughout the grace period, which has stopped all others.

#[cfg(test)]
mod tests;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::init::{Intent, NEEDS_INIT};
use super::replicas::{Probe, Replica, ReplicaState, Replicas};
use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallMap;
use crate::types::{Address, Instant, NodeId, Seat};

/// The time without a trace of a cluster at any address after which an empty memory-only replica
/// forgets that cluster. DNS answers are cached for the same time.
const FORGET_AFTER: Duration = Duration::from_secs(30);

impl Replicas {
    /// Forgets the cluster that an empty memory-only replica has met, once its data is gone.
    /// Returns `true` at that moment.
    pub(crate) fn forget_vanished_cluster(&mut self, now: Instant) -> bool {
        let is_gone = self.trouble.is_none()
            && self.without_fresh_answer(now).next().is_none()
            && self.answered().all(|(_, replica)| !replica.has_data());
        let since = self.without_cluster_since.unwrap_or(now);
        self.without_cluster_since = is_gone.then_some(since);
        if !is_gone || now.since(since) < FORGET_AFTER {
            return false;
        }
        if self.met.is_some() && is(Mutant::WaitsForVanishedCluster) {
            return false;
        }
        self.met.take().is_some()
    }
}

/// What a node needs to decide about the bootstrap.
pub(crate) struct Founding<'f> {
    pub(crate) id: &'f NodeId,
    /// What this node says about itself in probes.
    pub(crate) own: Probe,
    pub(crate) replicas: &'f Replicas,
    /// The wanted number of voters.
    pub(crate) voters: usize,
    /// How long the replicas must have stayed the same.
    pub(crate) grace: Duration,
    /// The name is one literal address, so no other replica can appear.
    pub(crate) is_one_address: bool,
    pub(crate) now: Instant,
}

impl Founding<'_> {
    /// Returns the first voters, or what keeps this node from bootstrapping.
    pub(crate) fn check(&self) -> Result<Vec<Seat>, String> {
        let found = self.enough_blank_replicas()?;
        if let Some(lowest) = found.keys().next().filter(|lowest| **lowest != self.id) {
            return Err(format!(
                "{lowest} has the lowest id, and is going to bootstrap the cluster"
            ));
        }
        if self.own.state != ReplicaState::Blank {
            return Err("another replica is bootstrapping the cluster".into());
        }
        if !self.is_permitted() {
            return Err(
                "this node bootstraps the cluster once every replica has answered again".into()
            );
        }
        self.check_grace()?;
        let seat = |(id, (address, replica)): (&NodeId, (&Address, &Replica))| Seat {
            id: id.clone(),
            bound: Some(replica.probe.incarnation),
            address: Some(address.clone()),
        };
        Ok(found.into_iter().take(self.voters).map(seat).collect())
    }

    /// Returns what keeps this node from bootstrapping a cluster from its backup.
    pub(crate) fn check_restore(&self) -> Result<(), String> {
        self.enough_blank_replicas()?;
        if is(Mutant::RestoresAtOnce) {
            return Ok(());
        }
        self.check_grace()
    }

    /// Returns `true` if there are enough replicas, and each has answered as blank since this time.
    pub(crate) fn are_all_blank_since(&self, since: Instant) -> bool {
        self.enough_blank_replicas().is_ok()
            && self.replicas.answered().all(|(_, replica)| replica.probed_at >= since)
    }

    /// Returns the lowest id of the other replicas that have said since this time that they found
    /// from a backup.
    pub(crate) fn restorer_since(&self, since: Instant) -> Option<&NodeId> {
        let restorers =
            self.others_with(Intent::Restore).filter(|replica| replica.probed_at >= since);
        restorers.map(|replica| &replica.id).min()
    }

    /// Says what this node waits for.
    pub(crate) fn obstacle(&self) -> String {
        let init = self.replicas.init;
        if !init.is_pending && !self.is_permitted() && self.replicas.has_searched() {
            return self
                .enough_blank_replicas()
                .map_or_else(|why| format!("{why}; {NEEDS_INIT}"), |_| NEEDS_INIT.into());
        }
        let why = if init.intent == Intent::Restore {
            self.check_restore().err()
        } else {
            self.check().err()
        };
        why.unwrap_or_else(|| "it bootstraps the cluster now".into())
    }

    fn is_permitted(&self) -> bool {
        let init = self.replicas.init;
        let is_permitted = !init.is_needed
            || init.intent == Intent::Bootstrap
            || self.others_with(Intent::Bootstrap).next().is_some();
        mutate!(is_permitted, FoundsWithoutInit => true);
        is_permitted
    }

    /// Returns the other replicas whose fresh answers have this intent.
    fn others_with(&self, intent: Intent) -> impl Iterator<Item = &Replica> {
        self.replicas.answered().map(|(_, replica)| replica).filter(move |replica| {
            replica.introduction.intent == intent
                && replica.probe.boot != self.own.boot
                && replica.probe.cluster_name == self.own.cluster_name
                && self.replicas.is_fresh(replica, self.now)
        })
    }

    /// Checks the first three conditions as they are now, and returns the replicas.
    fn enough_blank_replicas(&self) -> Result<SmallMap<&NodeId, (&Address, &Replica)>, String> {
        let found = self.blank_replicas()?;
        if !self.has_reached_itself() {
            return Err("the name does not list this replica: it must list every replica, also \
                        those that are not ready, with the port on which they listen"
                .into());
        }
        let has_enough_replicas = found.len() >= self.voters;
        mutate!(has_enough_replicas, FoundsWithTooFew => true);
        if !has_enough_replicas {
            return Err(format!(
                "a new cluster takes {} replicas (`voters`), and the name leads to {}: start \
                 more, and use a name that lists each of them, not the address of a load balancer",
                self.voters,
                found.len()
            ));
        }
        Ok(found)
    }

    /// Checks that nothing has changed throughout the grace period.
    fn check_grace(&self) -> Result<(), String> {
        let replicas = self.replicas.answered().map(|(_, replica)| replica);
        let since = replicas
            .clone()
            .map(|replica| replica.since)
            .fold(self.replicas.disturbed_at, Instant::max);
        let has_outlasted_grace = |replica: &Replica| {
            replica.probed_at >= since + self.grace && self.replicas.is_fresh(replica, self.now)
        };
        let is_alone = self.is_one_address && self.replicas.targets.len() == 1;
        let is_grace_over = is_alone || replicas.into_iter().all(has_outlasted_grace);
        mutate!(is_grace_over, FoundsWithoutGrace => true);
        if !is_grace_over {
            let grace = self.grace.as_secs();
            return Err(format!(
                "this node bootstraps the cluster once the replicas have stayed the same for \
                 {grace} s"
            ));
        }
        Ok(())
    }

    /// Returns `true` if an address has answered as this process.
    fn has_reached_itself(&self) -> bool {
        self.replicas.answered().any(|(_, replica)| replica.probe.boot == self.own.boot)
    }

    /// Says how to do without the family of a silent address, if enough replicas answer at all
    /// addresses of the other one. Only the operator knows whether a filter causes the silence, or
    /// a member that is down.
    fn other_family_than(&self, silent: &Address) -> Option<String> {
        let is_v6 = |address: &Address| address.host().contains(':');
        let others =
            self.replicas.targets.iter().filter(|(address, _)| is_v6(address) != is_v6(silent));
        if others.clone().count() < self.voters
            || others.into_iter().any(|(_, other)| other.answer.is_err())
        {
            return None;
        }
        let (works, fails, host) = if is_v6(silent) {
            ("IPv4", "IPv6", "0.0.0.0")
        } else {
            ("IPv6", "IPv4", "[ITS-IPV6-ADDRESS]")
        };
        Some(format!(
            "all {works} addresses answer. If {fails} is off or filtered, give each replica \
             `--listen {host}:{}`, which ignores the {fails} addresses of a name that has both. \
             Otherwise start the replica there",
            silent.port()
        ))
    }

    /// Returns the replicas by their ids, if all are blank.
    fn blank_replicas(&self) -> Result<SmallMap<&NodeId, (&Address, &Replica)>, String> {
        if let Some(trouble) = &self.replicas.trouble {
            return Err(trouble.clone());
        }
        let mut found = SmallMap::new();
        for (address, target) in &self.replicas.targets {
            if target.answer.is_err() && is(Mutant::FoundsBesideSilence) {
                continue;
            }
            let replica = match &target.answer {
                Ok(replica) => replica,
                Err(why) => {
                    // A NAT may not turn packets back to their sender.
                    let own = if self.has_reached_itself() {
                        ""
                    } else {
                        "; if that is this replica's own address, the network must let it reach \
                         itself"
                    };
                    if let Some(remedy) = self.other_family_than(address) {
                        return Err(format!(
                            "{address} may belong to a cluster, and gives no answer ({why}), but \
                             {remedy}"
                        ));
                    }
                    return Err(format!(
                        "{address} may belong to a cluster, and gives no answer ({why}): every \
                         listed replica must run, with the same secret{own}"
                    ));
                }
            };
            if let Some(why) = mismatch(address, replica, &self.own) {
                return Err(why);
            }
            let is_own_restore =
                replica.probe.boot == self.own.boot && self.replicas.init.intent == Intent::Restore;
            if replica.probe.state != ReplicaState::Blank && !is_own_restore {
                return Err(format!(
                    "{} at {address} is not blank: it takes part in a bootstrap, waits for a \
                     cluster that it has met, or is set to `join` (--no-founding)",
                    replica.id
                ));
            }
            let (first, first_replica) = *found.entry(&replica.id).or_insert((address, replica));
            if first_replica.probe.boot != replica.probe.boot {
                return Err(duplicate(&replica.id, first, address));
            }
        }
        Ok(found)
    }
}

/// Returns why a replica cannot be in one cluster with this node.
pub(crate) fn mismatch(address: &Address, replica: &Replica, own: &Probe) -> Option<String> {
    let Replica { id, probe, .. } = replica;
    match (probe.state, own.state) {
        _ if probe.cluster_name != own.cluster_name => Some(format!(
            "{id} at {address} has another cluster name: give all replicas the same one, and each \
             cluster a DNS name of its own"
        )),
        (ReplicaState::InCluster { id: theirs, .. }, ReplicaState::InCluster { id: ours, .. })
            if theirs != ours =>
        {
            Some(format!(
                "there are two clusters: {id} at {address} belongs to {theirs}, and this node to \
                 {ours}. Give each environment its own secret. Otherwise stop the replicas of the \
                 wrong cluster, and keep their directories for what only they have"
            ))
        }
        _ if probe.storage != own.storage => Some(format!(
            "{id} at {address} and this node differ in their storage: give all replicas a \
             directory, or none"
        )),
        _ => None,
    }
}

/// Describes two processes with one id.
pub(crate) fn duplicate(id: &NodeId, one: &Address, other: &Address) -> String {
    format!(
        "two processes have the id {id}, at {one} and {other}: a directory was copied. Stop the \
         copy, and start it with a directory of its own"
    )
}
