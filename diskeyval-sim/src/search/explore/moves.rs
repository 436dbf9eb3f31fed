//! The moves: all ways in which the next step of a run can be changed.

use core::time::Duration;

use crate::cluster::{Upcoming, World};
use crate::schedule::faults::Fault;
use crate::schedule::plan::{
    Deed, Disturbance, ENDS_PROCESS, HOLDS, TIMES_OUT, Target, Targets, What,
};
use crate::trace::observe::Time;

/// A kind of move. *Long* is two to three election timeouts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Move {
    /// A message, a disk operation or a timer is late by one network delay, so the next events
    /// overtake it.
    Delay,
    /// A message, and all after it in its direction, are held back for long.
    Hold,
    /// A message is lost with its connection. The sender repeats what it is not sure of, so others
    /// arrive twice.
    Cut,
    /// The sender of a message is cut off from all others for long.
    Isolate,
    /// A disk completes nothing for long.
    Stall,
    /// A process is paused for long.
    Freeze,
    /// An election timer fires as early as its range allows.
    TimeOut,
    /// A node crashes, and restarts soon. With unsynced data it also loses its power, and keeps
    /// none of its sectors, all, the first, or all but the first.
    Crash,
    /// A node loses its disk, and restarts soon.
    Wipe,
    /// A client outside the cluster loses its connection, is paused for long, or is replaced by its
    /// next process.
    Client,
}

impl Move {
    /// All kinds.
    pub const ALL: &'static [Move] = &[
        Move::Delay,
        Move::Hold,
        Move::Cut,
        Move::Isolate,
        Move::Stall,
        Move::Freeze,
        Move::TimeOut,
        Move::Crash,
        Move::Wipe,
        Move::Client,
    ];
}

/// Processes restart at multiples of this. Faults that begin at different steps and end together
/// often lead to the same state.
const SOON: Duration = Duration::from_millis(10);

/// Returns the faults of these kinds that change the step at `next`. They begin at `at`, just
/// before it.
pub(super) fn before(world: &World<'_>, at: Time, next: Time, kinds: &[Move]) -> Vec<Deed> {
    let timeout = world.setting.election_timeout;
    let until = |grid: Duration, least: Duration| {
        let grid = u64::try_from(grid.as_nanos()).unwrap_or(u64::MAX);
        Time((next + least).0.next_multiple_of(grid)).since(at)
    };
    let (hop, soon, long) = (
        next.since(at) + world.setting.delay.0,
        until(SOON, SOON / 10),
        until(timeout, timeout * 2),
    );
    let (mut deeds, places) = (Vec::new(), world.places());
    let place = |node: usize| {
        places.iter().position(|other| *other == node).filter(|at| *at < world.setting.nodes)
    };
    let mut add = |kind: Move,
                   fault: Fault,
                   (one, other): (usize, usize),
                   lasting: Duration,
                   strength: u64| {
        let (Some(one), Some(other)) = (place(one), place(other)) else { return };
        let nodes = Targets { one: Target::Node(one), other: Target::Node(other), group: 1 << one };
        let what = What::Disturb(Disturbance { fault, nodes, lasting, strength });
        let deed = Deed { at: at.since(Time(0)), what };
        if kinds.contains(&kind) && !deeds.contains(&deed) {
            deeds.push(deed);
        }
    };
    let upcoming = world.upcoming(next);
    for event in &upcoming {
        let node = match *event {
            Upcoming::Message { from, to } => {
                add(Move::Delay, Fault::SlowLink, (from, to), hop, HOLDS);
                add(Move::Hold, Fault::SlowLink, (from, to), long, HOLDS);
                add(Move::Cut, Fault::CutLink, (from.min(to), from.max(to)), Duration::ZERO, 0);
                add(Move::Isolate, Fault::Isolate, (from, from), long, 0);
                to
            }
            Upcoming::ClientMessage { client, node } => {
                add(Move::Client, Fault::LostClients, (node, node), Duration::ZERO, 0);
                add(Move::Client, Fault::PausedClient, (0, 0), long, client as u64);
                add(Move::Client, Fault::PausedClient, (0, 0), soon, client as u64 | ENDS_PROCESS);
                node
            }
            Upcoming::Disk(node) => {
                add(Move::Delay, Fault::StalledDisk, (node, node), hop, 0);
                add(Move::Stall, Fault::StalledDisk, (node, node), long, 0);
                node
            }
            Upcoming::Timer(node) => {
                add(Move::Delay, Fault::Freeze, (node, node), hop, 0);
                node
            }
        };
        // Between two of its events a node does nothing, so the moment before each stands for all
        // since the last.
        add(Move::Freeze, Fault::Freeze, (node, node), long, 0);
        add(Move::Wipe, Fault::Wipe, (node, node), soon, 0);
        add(Move::Crash, Fault::Crash, (node, node), soon, 0);
        for keeps in (0..4).filter(|_| world.has_unsynced_data(node)) {
            add(Move::Crash, Fault::PowerCut, (node, node), soon, keeps);
        }
    }
    for node in
        places.iter().copied().filter(|node| !upcoming.is_empty() && world.may_time_out(*node, at))
    {
        add(Move::TimeOut, Fault::Transfer, (node, node), Duration::ZERO, TIMES_OUT);
    }
    deeds
}
