//! Forces a new cluster from a single node, as if the quorum were lost for good: by a request while
//! the node runs, or by its directory while it is down.
//!
//! The node is then a cluster of its own, and only has to serve the state that it holds. The others
//! continue without it. So there is one such node in a run, and only one that the others can spare.

use core::time::Duration;

use diskeyval_core::storage::Recoverer;
use diskeyval_core::{Answer, EntryId, Error, Request, Seed};

use super::World;
use super::disks::Log;
use super::process_runs::Death;
use crate::rules::invariants::LEAP;
use crate::trace::notes::name;

/// How long it may take to write the state.
const GO_ON_WITHIN: Duration = Duration::from_secs(2);

/// A recovery that is interrupted is so after fewer disk operations than this.
const MOST_OPS: u64 = 40;

impl World<'_> {
    /// With `by_directory`, the node is crashed and its directory is recovered.
    pub(super) fn force_new_cluster(&mut self, node: usize, lasting: Duration, by_directory: bool) {
        let is_twin = |other: usize| other != node && self.names[other] == self.names[node];
        let another = (0..self.nodes.len())
            .any(|other| is_twin(other) || self.nodes[other].forces_new_cluster);
        if another || !self.nodes[node].was_member || !self.can_lose_state(node) {
            return;
        }
        // The pause of locks is a lease.
        self.conduct.upgrades.needs_new_entries();
        if !by_directory && self.is_up(node) {
            self.nodes[node].forces_new_cluster = true;
            self.say(&[node], || format!("{} is asked to force a new cluster", name(node)));
            self.ask(node, Request::Recover, GO_ON_WITHIN);
        } else if by_directory {
            self.nodes[node].forces_new_cluster = true;
            self.end(node, Death::Crash, lasting);
            self.recover_directory(node);
        }
    }

    fn recover_directory(&mut self, node: usize) {
        let seed = Seed::from_u64(self.noise.below(u64::MAX));
        let most = if self.noise.chance(1, 3) { self.noise.below(MOST_OPS) } else { u64::MAX };
        let mut recoverer = Recoverer::new(seed);
        let (now, mut done) = (self.now, 0);
        self.check(|checker| checker.recovered(now, node));
        loop {
            let ops = recoverer.take_ops();
            for (op, what) in &ops {
                self.nodes[node].disk.ask(now, Duration::ZERO, *op, what.clone());
            }
            let completed = self.nodes[node].disk.complete(now, &mut self.noise);
            done += completed.len() as u64;
            let is_cut_short = done > most || completed.is_empty() && !ops.is_empty();
            let mut results = completed.into_iter();
            let has_failed = results.any(|it| recoverer.done(it.op, it.result).is_err());
            if is_cut_short || has_failed {
                self.coverage.count("recovery: of a directory, interrupted");
                self.nodes[node].disk.crash(now, true, &mut self.noise);
                break;
            }
            if let Some(found) = recoverer.found() {
                let last = EntryId { index: found.kept, term: found.kept_term };
                self.check(|checker| checker.recovers_from(now, node, last));
                recoverer.accept_data_loss();
            }
            if recoverer.set_aside().is_some() {
                self.coverage.count("recovery: of a directory");
                self.say(&[node], || {
                    format!("a new cluster is forced from the directory of {}", name(node))
                });
                break;
            }
            if ops.is_empty() {
                break;
            }
        }
        let this = &mut self.nodes[node];
        this.log = Log::default();
        if recoverer.set_aside().is_some() {
            this.has_damaged_disk = false;
            this.disk.forget_damage();
        }
    }

    /// Handles the answer to the request to force a new cluster.
    pub(super) fn recovery_answered(&mut self, node: usize, answer: &Answer) {
        let Answer::Recovered(result) = answer else { return };
        match result {
            Ok(_) => self.coverage.count("recovery: of a running node"),
            Err(Error::Refused(_)) => {
                self.coverage.count("recovery: refused");
                self.nodes[node].forces_new_cluster = false;
            }
            Err(Error::Unknown(_)) => {}
        }
    }

    /// Returns whether a running node belongs to a cluster of its own.
    pub(crate) fn has_own_cluster(&self, node: usize) -> bool {
        // All nodes join the cluster that an operator starts.
        self.has_leapt(node) && self.variants.init().is_none()
    }

    /// Returns whether a running node belongs to a cluster whose log begins at a high revision.
    pub(crate) fn has_leapt(&self, node: usize) -> bool {
        self.vitals(node).is_some_and(|vitals| vitals.last.index.0 >= LEAP)
    }

    /// Returns the running nodes that belong to a cluster of their own.
    pub(crate) fn own_clusters(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|node| self.has_own_cluster(*node)).collect()
    }
}
