//! Disk operations of the nodes, their results, and disk faults.

use core::time::Duration;

use diskeyval_core::{DiskDone, DiskError, DiskOp, Engine, Event, FileName, Input, OpId};

use super::process_runs::Death;
use super::reserve::Reserve;
use super::{Due, Undo, World};
use crate::env::disk::Harm;
use crate::env::disk::{Completed, describe};
use crate::trace::notes::{What, name};
use crate::trace::observe::Wrong;

/// Follows the log of a node through the disk operations that it requests. It is an independent
/// check of what the node reports as durable.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Log {
    /// The number of the last record at the time of the last write.
    written: u64,
    /// The syncs in progress, and up to which record each can make the log durable.
    syncs: Vec<(OpId, u64)>,
    /// Up to which record the completed syncs can have made the log durable.
    reached: u64,
    /// The segment that was written last.
    segment: u64,
    /// The last durable flush contained nothing new.
    pub(super) is_sealed: bool,
    /// The last write contained nothing new.
    was_empty: bool,
    reserve: Reserve,
}

impl Log {
    /// Starts a process run that has opened with this many durable records.
    pub(super) fn open(&mut self, durable: u64) {
        (self.written, self.reached) = (durable, durable);
        self.syncs.clear();
    }

    /// Returns up to which record the log can be durable.
    pub(super) fn reached(&self) -> u64 {
        self.reached
    }
}

impl World<'_> {
    /// Queues the operations that a node requests in one turn.
    pub(super) fn ask_disk(&mut self, node: usize, ops: &mut Vec<(OpId, DiskOp)>) {
        let last = self.nodes[node].engine().map_or_default(|engine| engine.journal().1);
        self.measure_reserve(node, ops);
        let mut ops = ops.drain(..).peekable();
        while let Some((op, what)) = ops.next() {
            self.look_at_op(node, op, &what, last);
            // A write only reaches the cache, which takes no time.
            let takes = match &what {
                DiskOp::Write { .. } => Duration::ZERO,
                DiskOp::List | DiskOp::Read { .. } => self.noise.span(self.setting.disk) / 4,
                _ => self.noise.span(self.setting.disk),
            } + self.time_for_bytes(node, &what);
            let is_awaited = !matches!((&what, ops.peek()), (DiskOp::Write { .. }, Some(_)));
            let now = self.now;
            let this = &mut self.nodes[node];
            let at = this.disk.ask(now, takes, op, what);
            if is_awaited {
                let life = this.life;
                self.schedule(at, Due::Disk { node, life });
            }
        }
    }

    fn measure_reserve(&mut self, node: usize, ops: &[(OpId, DiskOp)]) {
        let this = &mut self.nodes[node];
        let mut reserve = core::mem::take(&mut this.log.reserve);
        let Some(engine) = this.engine().filter(|_| this.disk.is_full()) else { return };
        if !engine.burden().disk_full {
            reserve.add_entries(engine);
            for (_, op) in ops {
                if let DiskOp::Create { file: FileName::Segment(_), size } = op {
                    reserve.begin_last_segment(*size, engine.journal_durable());
                }
            }
        }
        this.log.reserve = reserve;
    }

    /// Returns whether a node cannot store its records, and writes took its reserve before the node
    /// could know of its full disk.
    pub(crate) fn has_lost_reserve(&self, node: usize) -> bool {
        let Log { reserve, syncs, .. } = &self.nodes[node].log;
        let waits = |engine: &Engine| engine.journal().1 > engine.journal_durable();
        reserve.is_reached() && syncs.is_empty() && self.nodes[node].engine().is_some_and(waits)
    }

    fn look_at_op(&mut self, node: usize, op: OpId, what: &DiskOp, last: u64) {
        if self.is_traced {
            self.note(What::Disk {
                node,
                text: format!("asks its disk to {} ({op})", describe(what)),
            });
        }
        let this = &mut self.nodes[node];
        match what {
            DiskOp::Write { file: FileName::Segment(number), .. } => {
                let log = &mut this.log;
                if this.opened && core::mem::replace(&mut log.segment, *number) < *number {
                    self.coverage.count("disk: next segment started");
                }
                log.was_empty = this.opened && last == log.written;
                log.is_sealed = false;
                log.written = last;
                log.segment = *number;
            }
            DiskOp::Sync { file: FileName::Segment(_) } => {
                let up_to = this.log.written;
                this.log.syncs.push((op, up_to));
            }
            DiskOp::List if this.damage_found_in == this.life => self.may_interrupt(node),
            DiskOp::Create { file: FileName::Snapshot(_), .. } => {
                self.coverage.count("disk: snapshot written");
            }
            DiskOp::Remove { file: FileName::Snapshot(_) } => {
                self.coverage.count("disk: snapshot removed");
            }
            DiskOp::Remove { file: FileName::Segment(_) } => {
                self.coverage.count("disk: segment removed");
            }
            _ => {}
        }
    }

    pub(super) fn disk_completes(&mut self, node: usize, life: u32) {
        let now = self.now;
        let this = &mut self.nodes[node];
        if this.life != life || this.driver.is_none() {
            return;
        }
        for completed in this.disk.complete(now, &mut self.noise) {
            self.report(node, completed);
        }
    }

    fn report(&mut self, node: usize, completed: Completed) {
        let Completed { op, result, is_wrong, .. } = completed;
        let log = &mut self.nodes[node].log;
        if let Some(place) = log.syncs.iter().position(|(sync, _)| *sync == op) {
            let (_, up_to) = log.syncs.remove(place);
            if result == Ok(DiskDone::Done) {
                log.reached = log.reached.max(up_to);
                log.is_sealed = log.was_empty;
                if log.is_sealed {
                    self.coverage.count("disk: seal written");
                }
            }
        }
        if let Err(error) = &result {
            self.coverage.count(match error {
                DiskError::Full => "disk: full",
                _ => "disk: operation failed",
            });
            if self.is_traced {
                let text = format!("gets an error for {op}: {error:?}");
                self.note(What::Disk { node, text });
            }
        } else if is_wrong {
            self.coverage.count("disk: short read");
            if self.is_traced {
                self.note(What::Disk { node, text: format!("gets too few bytes for {op}") });
            }
        }
        let wrong = match &result {
            Err(DiskError::Full) => Some(Wrong::Full),
            _ => is_wrong.then_some(Wrong::Failed),
        };
        if wrong == Some(Wrong::Full) {
            let checked = self.conduct.pace.finds_disk_full(self.now, node);
            self.judge(checked);
        }
        if let Some(wrong) = wrong {
            let now = self.now;
            self.check(|checker| checker.harmed(now, node, wrong));
        }
        self.give(node, Input::Disk { op, result });
    }

    // Disk faults.

    pub(crate) fn stall_disk(&mut self, node: usize, lasting: Duration) {
        self.say(&[node], || format!("the disk of {} stalls", name(node)));
        let until = self.now + lasting;
        self.nodes[node].disk.stall(until);
        let life = self.nodes[node].life;
        self.schedule(until, Due::Disk { node, life });
    }

    /// Makes the disk of a node full, or gives it space again.
    pub(crate) fn set_disk_full(&mut self, node: usize, is_full: bool) {
        let state = if is_full { "is full" } else { "has space again" };
        self.say(&[node], || format!("the disk of {} {state}", name(node)));
        self.nodes[node].disk.set_full(is_full);
        self.nodes[node].was_full |= is_full;
    }

    /// Gives the disk of a node a size, and reports that to its process.
    pub(crate) fn set_volume(&mut self, node: usize, bytes: u64) {
        self.say(&[node], || format!("the volume of {} has {bytes} bytes", name(node)));
        self.nodes[node].disk.set_size(bytes);
        self.report_volume(node, bytes);
    }

    pub(crate) fn report_volume(&mut self, node: usize, bytes: u64) {
        self.give(node, Input::Volume(bytes));
    }

    pub(super) fn fill_disk(&mut self, node: usize, lasting: Duration) {
        self.set_disk_full(node, true);
        self.undo_in(lasting, Undo::DiskRoom(node));
    }

    /// Returns whether the disk of a node may be damaged. A node that finds damage is admitted
    /// again by a majority of the others. So the core is never damaged, and no node is before the
    /// whole core is admitted. A node that is about to reset is not damaged either, since the new
    /// damage could not be told from the old. Neither is a node that forced a new cluster, since
    /// nobody would admit it again.
    fn may_be_damaged(&self, node: usize) -> bool {
        let this = &self.nodes[node];
        if self.is_up(node) && !this.opened && this.has_damaged_disk || this.forces_new_cluster {
            return false;
        }
        if this.replica.is_some() {
            // A damaged replica may belong to a cluster, so no other would found one.
            return self.fleet.is_founded
                && self.is_present(node)
                && self.is_ours(node)
                && self.can_lose_state(node);
        }
        let seated = self.setting.core.iter().all(|node| self.nodes[*node].was_member);
        // If the members change, or a node forced a new cluster, the planned core may not be the
        // one that remains. The same holds after one of the core was damaged meanwhile.
        let is_damaged = |node: &usize| self.nodes[*node].has_damaged_disk;
        let is_core_left = self.setting.reshape.is_none()
            && !self.setting.core.iter().any(is_damaged)
            && self.nodes.iter().all(|this| !this.forces_new_cluster);
        let can_be_spared = match is_core_left {
            true => !self.setting.core.contains(&node) && seated,
            false => self.can_lose_state(node),
        };
        self.setting.ruin || can_be_spared
    }

    /// Damages the disk of a node, or of the next one that can be spared. A node that also
    /// `crashes` now detects the damage soon.
    pub(crate) fn damage(&mut self, node: usize, harm: Harm, lasting: Duration, crashes: bool) {
        let Some(node) = self.spare(node) else { return };
        let sealed = self.nodes[node].log.is_sealed;
        let Some(what) = self.nodes[node].disk.strike(harm, sealed, &mut self.noise) else {
            return;
        };
        self.coverage.count(match harm {
            Harm::Flip => "corruption: flipped bit",
            Harm::Zero => "corruption: zeroed sector",
            Harm::Misdirect => "corruption: misdirected write",
            Harm::Lose => "corruption: lost file",
        });
        self.is_damaged(node, &what);
        if crashes {
            self.die(node, Death::Crash, lasting);
        }
    }

    /// Replaces a file of one node by that of another node.
    pub(super) fn swap_files(
        &mut self,
        node: usize,
        other: usize,
        lasting: Duration,
        crashes: bool,
    ) {
        let Some(node) = self.spare(node) else { return };
        let other = if other == node { (node + 1) % self.nodes.len() } else { other };
        if other == node {
            return;
        }
        // If both are damaged at once, the cluster has to be able to spare both.
        let was_out = core::mem::replace(&mut self.nodes[node].has_damaged_disk, true);
        let both = self.may_be_damaged(other);
        self.nodes[node].has_damaged_disk = was_out;
        let mut theirs = core::mem::take(&mut self.nodes[other].disk);
        let swapped = self.nodes[node].disk.swap(&mut theirs, both, &mut self.noise);
        self.nodes[other].disk = theirs;
        let Some(what) = swapped else { return };
        self.coverage.count("corruption: file of another node");
        self.is_damaged(node, &what);
        if both {
            self.is_damaged(other, &what);
        }
        if crashes {
            self.die(node, Death::Crash, lasting);
        }
    }

    fn spare(&self, node: usize) -> Option<usize> {
        let nodes = self.nodes.len();
        (node..node + nodes).map(|node| node % nodes).find(|node| self.may_be_damaged(*node))
    }

    pub(super) fn is_damaged(&mut self, node: usize, what: &str) {
        self.say(&[node], || format!("on the disk of {}, {what}", name(node)));
        self.nodes[node].has_damaged_disk = true;
        let now = self.now;
        self.check(|checker| checker.harmed(now, node, Wrong::Damaged));
    }

    // What a node reports about its disk.

    /// Handles reports of damage, and of a reset after damage. Returns whether the node has
    /// reported damage that does not exist while the cluster cannot do without it.
    pub(super) fn see_damage(&mut self, node: usize, events: &[Event]) -> bool {
        for event in events {
            if matches!(event, Event::Damaged(_)) {
                self.nodes[node].damage_found_in = self.nodes[node].life;
            }
            match event {
                Event::Damaged(_) if self.nodes[node].has_damaged_disk => {
                    self.coverage.count("disk: corruption found")
                }
                Event::Damaged(_) => {
                    // A read of a snapshot returned too few bytes. The node may reset for that, and
                    // then counts as wiped.
                    if !self.can_lose_state(node) {
                        return true;
                    }
                    self.nodes[node].was_member = false;
                }
                Event::BegunAnew { .. } => self.has_reset(node),
                _ => {}
            }
        }
        false
    }

    /// May crash a node that has begun to reset. A reset is short, so that crashes at random times
    /// would hardly ever hit it.
    fn may_interrupt(&mut self, node: usize) {
        if self.phase == 0 && self.noise.chance(1, 3) {
            let steps = u32::try_from(self.noise.between(1, 16)).unwrap_or(1);
            let after = self.noise.span(self.setting.disk) * steps;
            let lasting = Duration::from_millis(self.noise.between(50, 1_500));
            let life = self.nodes[node].life;
            self.undo_in(after, Undo::Interrupt { node, life, lasting });
        }
    }

    fn has_reset(&mut self, node: usize) {
        let this = &mut self.nodes[node];
        self.coverage.count(match this.damage_found_in == this.life {
            true => "disk: damaged node reset",
            false => "disk: interrupted reset of a damaged node continued",
        });
        (this.has_damaged_disk, this.was_member) = (false, false);
        (this.was_reset, this.was_damaged) = (true, true);
        this.forces_new_cluster = false;
        this.log = Log::default();
        this.disk.forget_damage();
    }

    /// Copies the directory of a node, as a snapshot of its volume does.
    pub(crate) fn copy_directory(&mut self, node: usize) {
        self.say(&[node], || format!("the volume of {} gets a snapshot", name(node)));
        self.nodes[node].disk.keep_copy();
    }

    /// Replaces the directory of a node that is down by that copy.
    pub(crate) fn return_to_copy(&mut self, node: usize) {
        if self.nodes[node].disk.put_back() {
            self.has_forgotten = true;
            self.coverage.count("corruption: directory restored from an old copy");
            self.is_damaged(node, "all files are restored from an old copy");
        }
    }

    /// Restores the directory of a node as it was when an earlier process run began. The node loses
    /// what it has promised since, and cannot detect that. So this happens only in plans that
    /// expect nothing.
    pub(super) fn put_back(&mut self, node: usize, lasting: Duration) {
        if !self.setting.ruin || !self.is_up(node) {
            return self.die(node, Death::Crash, lasting);
        }
        self.die(node, Death::PowerCut, lasting);
        self.return_to_copy(node);
    }
}
