//! Rule 3: a replica's own DNS name decides which addresses it dials. So a replica that the name
//! hides can join, and a clone, a process that runs on a copy of another's directory, harms only
//! itself.
//!
//! 1. A replica that may not found a cluster reports its own address in its probes. That never
//!    counts as listed.
//! 2. It dials an address from its directory only if the name leads there, or if no listed address
//!    answers.
//! 3. Of two processes with one directory, the one at a listed address wins. Another one links only
//!    after new probes have found no such rival. Once it was seen beside its rival, it is a clone
//!    until the name lists it.
//!
//! An address is *listed* if the name resolves to it. `boot` is a random number that identifies one
//! process run.
//!
//! A blank replica does not report its address. Peers would pass it back, and the replica could not
//! tell whether a name lists it.

#[cfg(test)]
mod tests;

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::replicas::{MAX_ADDRESSES, Replica, Replicas, Target};
use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallSort;
use crate::types::{Address, Incarnation, Instant, NodeId};

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Names {
    /// Where other replicas reach this one.
    pub(crate) own_address: Option<Address>,
    /// The addresses in the directory at the start that the name has not led to since.
    pub(super) stored: Vec<Address>,
    /// When `stored` was read from the directory.
    opened_at: Instant,
    /// The processes that were checked, the latest last.
    claims: VecDeque<Claim>,
}

/// The check of an unlisted process that claims to be a node.
#[derive(Clone, Debug, Hash)]
struct Claim {
    boot: u128,
    /// When the check began. Only probes that begin from then on count.
    since: Instant,
    /// The address of the original, once the process is known to be a clone.
    original: Option<Address>,
}

/// A process that says it is a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Process<'p> {
    pub(crate) id: &'p NodeId,
    pub(crate) incarnation: Incarnation,
    pub(crate) boot: u128,
    /// Where the log has that node.
    pub(crate) address: Option<&'p Address>,
}

/// Whether a process is the node that it claims to be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Authenticity {
    Original,
    /// Probes are on their way.
    Unknown,
    /// It is a clone: the original has run at this address at the same time.
    Cloned(Address),
}

impl Replicas {
    /// Returns the address that a process has to report for itself: none if the name has one, or if
    /// the process is a clone.
    pub(crate) fn unlisted_own_address(&self, boot: u128) -> Option<&Address> {
        if self.is_process_listed(boot) || self.original_of(boot).is_some() {
            return None;
        }
        let address = self.names.own_address.as_ref();
        mutate!(address, OwnAddressUnreported => None);
        address
    }

    fn is_process_listed(&self, boot: u128) -> bool {
        self.targets.values().any(|target| target.is_listed() && target.boot == Some(boot))
    }

    /// Returns the replicas that have answered. For a replica that answers at a listed address, its
    /// unlisted addresses are left out.
    pub(crate) fn preferred(&self) -> impl Iterator<Item = (&Address, &Replica)> + Clone {
        let is_listed = |id: &NodeId| {
            self.targets.values().any(|target| target.is_listed() && target.has_answered_as(id))
        };
        self.targets.iter().filter_map(move |(address, target)| {
            let replica = target.answer.as_ref().ok()?;
            let is_preferred = target.is_listed() || !is_listed(&replica.id);
            is_preferred.then_some((address, replica))
        })
    }

    /// Records the addresses that the directory has.
    pub(crate) fn set_addresses_from_log(&mut self, mut addresses: Vec<Address>, now: Instant) {
        addresses.retain(|address| !self.targets.contains_key(address));
        addresses.small_sort();
        addresses.dedup();
        self.names.stored = addresses;
        self.names.opened_at = now;
    }

    /// Returns `false` for an address that only the directory has, until the name was tried and no
    /// listed address answers.
    pub(crate) fn may_dial(&self, address: &Address, now: Instant) -> bool {
        let listed = || self.targets.values().filter(|target| target.is_listed());
        // A resolver that is down can take long to say so.
        let has_tried_name = || {
            (self.is_resolved && listed().all(|target| target.checked_at.is_some()))
                || now.since(self.names.opened_at) >= self.rpc_timeout
        };
        let may_dial = !self.names.stored.contains(address)
            || self.targets.contains_key(address)
            || (listed().all(|target| target.answer.is_err()) && has_tried_name());
        mutate!(may_dial, DialsStoredAddresses => true);
        may_dial
    }

    /// Returns the address of the original, if a process is known to be a clone.
    pub(crate) fn original_of(&self, boot: u128) -> Option<&Address> {
        self.names.claims.iter().find(|claim| claim.boot == boot)?.original.as_ref()
    }

    /// Records that a process is a clone, unless the name lists it.
    pub(crate) fn record_clone(&mut self, boot: u128, original: Address) {
        if let Some(claim) = self.names.claims.iter_mut().find(|claim| claim.boot == boot) {
            claim.original = Some(original);
        }
    }

    /// Decides whether a process is the original, and asks for the probes that this takes.
    pub(crate) fn check_process(&mut self, process: Process<'_>, now: Instant) -> Authenticity {
        let boot = process.boot;
        let claims = &mut self.names.claims;
        let known = claims
            .iter()
            .position(|claim| claim.boot == boot)
            .and_then(|index| claims.remove(index));
        if self.is_process_listed(boot) {
            return Authenticity::Original;
        }
        if is(Mutant::LinksToClones) {
            return Authenticity::Original;
        }
        let mut claim = known.unwrap_or(Claim { boot, since: now, original: None });
        let mut awaits_probes = !self.is_resolved && now.since(claim.since) < self.rpc_timeout;
        let may_be_there = |address: &Address, target: &Target| {
            target.is_listed()
                && (process.address == Some(address) || target.has_answered_as(process.id))
        };
        let is_rival = |replica: &Replica| {
            replica.id == *process.id && replica.probe.incarnation == process.incarnation
        };
        let mut rival = None;
        for (address, target) in
            self.targets.iter_mut().filter(|(address, target)| may_be_there(address, target))
        {
            if target.checked_at.is_none_or(|at| at < claim.since) {
                target.wanted_since = target.wanted_since.max(Some(claim.since));
                awaits_probes = true;
                self.schedule.wake();
            } else if target.answer.as_ref().is_ok_and(is_rival) {
                rival = Some(address.clone());
            }
        }
        if claim.original.is_none() && !awaits_probes {
            claim.original = rival;
        }
        let result = match &claim.original {
            Some(original) => Authenticity::Cloned(original.clone()),
            None if awaits_probes => Authenticity::Unknown,
            None => Authenticity::Original,
        };
        if self.names.claims.len() == MAX_ADDRESSES {
            self.names.claims.pop_front();
        }
        self.names.claims.push_back(claim);
        result
    }
}
