//! Machines that run short: a turn costs time, a program stops its node, connections share an
//! uplink, and a disk has a bandwidth.

use core::time::Duration;

use diskeyval_core::{DiskOp, Engine, Input};
use diskeyval_proto::internal::EngineExt;

use super::{Due, Time, World};
use crate::env::network::Uplink;
use crate::rules::conduct::TIMEOUTS_OF_A_FALSE_ALARM;
use crate::schedule::pressure::{SLICE, Shortages};

/// A byte that is sent or received costs so much less than a byte of a copy, and a byte that is
/// applied half of that. The limits of simulated nodes are far below the defaults, but a tick has
/// as many keys.
const CHEAPER: usize = 8;

#[derive(Clone, Default, Hash)]
pub(super) struct Machine {
    shortages: Shortages,
    /// Until when its process takes no turn, and whether one is scheduled for then.
    busy_until: Time,
    is_awaited: bool,
    stalls_at: Time,
    unsynced: u64,
}

/// What a turn has done, in bytes.
#[derive(Clone, Copy, Default)]
pub(super) struct Work {
    pub(super) copied: usize,
    pub(super) moved: usize,
    touched_before: u64,
}

impl Work {
    pub(super) fn begin(engine: Option<&Engine>, inputs: &[Input]) -> Work {
        let size =
            |input: &Input| if let Input::Received { bytes, .. } = input { bytes.len() } else { 0 };
        Work {
            copied: 0,
            moved: inputs.iter().map(size).sum(),
            touched_before: engine.map_or_default(EngineExt::touched),
        }
    }
}

impl World<'_> {
    /// Lets the shortages of the plan begin or end, also for replicas that come later.
    pub(crate) fn set_pressure(&mut self, is_on: bool) {
        self.say(&[], || format!("the shortages {}", if is_on { "begin" } else { "end" }));
        self.fleet.is_under_pressure = is_on;
        *self.fleet.queues_end_at = self.network.last_arrival();
        (0..self.nodes.len()).for_each(|node| self.press(node));
    }

    /// Shows the rules how long a leader has waited for its quorum. Patience grows only if the
    /// driver keeps deadlines, and not beyond the RPC timeout.
    pub(super) fn check_patience(&mut self, node: usize, waited: Duration) {
        let timeout = self.setting.election_timeout;
        let has_room =
            timeout * TIMEOUTS_OF_A_FALSE_ALARM <= self.nodes[node].settings.rpc_timeout();
        if self.variants.applies_later && has_room {
            // The node's time, which stands still while its clock makes up for a jump back.
            let now = self.nodes[node].clock.reckon(self.now);
            let has_learned = self.conduct.pressure.check_patience(node, now, waited, timeout);
            self.judge(has_learned);
        }
    }

    /// Gives a node the shortages of its replica.
    pub(super) fn press(&mut self, node: usize) {
        let replica = self.nodes[node].replica.filter(|_| self.fleet.is_under_pressure);
        let of = |replica: usize| {
            Shortages::of(&self.variants.extras, |number| number as usize == replica + 1)
        };
        let shortages = replica.map(of).unwrap_or_default();
        self.nodes[node].machine.shortages = shortages;
        let uplink = Uplink { rate: shortages.uplink, queue: shortages.queue };
        self.set_uplink(node, (uplink.rate > 0).then_some(uplink));
    }

    pub(crate) fn set_uplink(&mut self, node: usize, uplink: Option<Uplink>) {
        self.network.set_uplink(node, uplink);
    }

    /// Returns `true` if a process is busy. It then gets a turn as soon as it is free.
    pub(super) fn postpone_turn(&mut self, node: usize) -> bool {
        let machine = &mut self.nodes[node].machine;
        let (until, is_busy) = (machine.busy_until, self.now < machine.busy_until);
        if !core::mem::replace(&mut machine.is_awaited, is_busy) && is_busy {
            self.schedule(until, Due::Free(node));
        }
        is_busy
    }

    /// Keeps a process busy for the time that its turn costs. The effects of the turn are not
    /// delayed.
    pub(super) fn charge(&mut self, node: usize, work: Work) {
        let this = &mut self.nodes[node];
        let Shortages { nanos, stall, .. } = this.machine.shortages;
        if nanos == 0 && stall.is_zero() {
            return;
        }
        let touched =
            this.engine().map_or_default(EngineExt::touched).saturating_sub(work.touched_before);
        let bytes = work.copied as u64 + (work.moved as u64 + touched / 2) / CHEAPER as u64;
        let machine = &mut this.machine;
        (machine.busy_until, machine.is_awaited) =
            (self.now + Duration::from_nanos(bytes * u64::from(nanos)), false);
        if !stall.is_zero() && machine.busy_until >= machine.stalls_at {
            machine.busy_until = machine.busy_until + self.noise.span((stall / 2, stall));
            machine.stalls_at = machine.busy_until + self.noise.span((SLICE, SLICE * 2));
        }
    }

    /// Returns how long the bytes of an operation take. A write only reaches the cache, so the next
    /// sync pays for it.
    pub(super) fn time_for_bytes(&mut self, node: usize, what: &DiskOp) -> Duration {
        let machine = &mut self.nodes[node].machine;
        let bytes = match what {
            _ if machine.shortages.disk == 0 => return Duration::ZERO,
            DiskOp::Write { parts, .. } => {
                machine.unsynced += parts.iter().map(|part| part.len() as u64).sum::<u64>();
                0
            }
            DiskOp::Sync { .. } => core::mem::take(&mut machine.unsynced),
            DiskOp::Create { size, .. } => *size,
            _ => 0,
        };
        Duration::from_secs(bytes) / machine.shortages.disk
    }

    /// Returns whether the machine or the disk of a node is slow now.
    pub(super) fn is_slow(&self, node: usize) -> bool {
        let Shortages { nanos, stall, disk, .. } = self.nodes[node].machine.shortages;
        nanos > 0 || !stall.is_zero() || disk > 0 || self.nodes[node].disk.is_slow(self.now)
    }

    /// Returns whether no running node has a reason for patience.
    pub(crate) fn is_calm(&self) -> bool {
        let mut running = (0..self.nodes.len()).filter(|node| self.is_up(*node));
        running.all(|node| self.conduct.calm.is_calm(node, self.nodes[node].clock.reckon(self.now)))
    }
}
