//! The moves: all ways in which the next step of a run can be changed.

use core::time::Duration;

use crate::cluster::{Upcoming, World};
use crate::schedule::plan::{Action, Group, Sectors, Step, Target, Victim};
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
pub(super) fn before(world: &World<'_>, at: Time, next: Time, kinds: &[Move]) -> Vec<Step> {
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
    let (mut steps, places) = (Vec::new(), world.places());
    let place = |node: usize| {
        places.iter().position(|other| *other == node).filter(|at| *at < world.setting.nodes)
    };
    let victim = |node: usize| place(node).map(|place| Victim::from(Target::Node(place)));
    let mut add = |kind: Move, action: Action, lasting: Duration| {
        let step = action.at(at.since(Time(0)), lasting);
        if kinds.contains(&kind) && !steps.contains(&step) {
            steps.push(step);
        }
    };
    let upcoming = world.upcoming(next);
    for event in &upcoming {
        let hit = match *event {
            Upcoming::Message { from, to: receiver } => {
                if let (Some(node), Some(to)) = (victim(from), victim(receiver)) {
                    add(Move::Delay, Action::Hold { node, to }, hop);
                    add(Move::Hold, Action::Hold { node, to }, long);
                    let (node, to) = if from < receiver { (node, to) } else { (to, node) };
                    add(Move::Cut, Action::CutLink { node, to }, Duration::ZERO);
                }
                if let Some(node) = victim(from) {
                    add(Move::Isolate, Action::Isolate { node }, long);
                }
                receiver
            }
            Upcoming::ClientMessage { client, node: server } => {
                if let Some(node) = victim(server) {
                    add(Move::Client, Action::LostClients { node }, Duration::ZERO);
                }
                let client = client as u64;
                add(Move::Client, Action::PausedClient { client }, long);
                add(Move::Client, Action::RestartedClient { client }, soon);
                server
            }
            Upcoming::Disk(owner) => {
                if let Some(node) = victim(owner) {
                    add(Move::Delay, Action::StalledDisk { node }, hop);
                    add(Move::Stall, Action::StalledDisk { node }, long);
                }
                owner
            }
            Upcoming::Timer(owner) => {
                if let Some(node) = victim(owner) {
                    add(Move::Delay, Action::Freeze { node }, hop);
                }
                owner
            }
        };
        // Between two of its events a node does nothing, so the moment before each stands for all
        // since the last.
        let (Some(node), Some(place)) = (victim(hit), place(hit)) else { continue };
        add(Move::Freeze, Action::Freeze { node }, long);
        add(Move::Wipe, Action::Wipe { node }, soon);
        add(Move::Crash, Action::Crash { node }, soon);
        if world.has_unsynced_data(hit) {
            let (group, later) = (Group(1 << place), Duration::ZERO);
            for keeps in [Sectors::None, Sectors::All, Sectors::First, Sectors::Rest] {
                add(Move::Crash, Action::PowerCut { group, later, keeps }, soon);
            }
        }
    }
    let may_time_out = |node: &usize| !upcoming.is_empty() && world.may_time_out(*node, at);
    for node in places.iter().copied().filter(may_time_out).filter_map(victim) {
        add(Move::TimeOut, Action::TimeOut { node }, Duration::ZERO);
    }
    steps
}
