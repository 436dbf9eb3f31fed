//! The events in the queue of a world.

use core::time::Duration;

use diskeyval_core::DialId;

use super::World;
use super::clients::ClientDue;
use super::load::Load;
use crate::env::network;
use crate::workload::tasks::Place;

#[derive(Clone, Hash)]
pub(super) enum Due {
    /// The engine's deadline has passed.
    Wake(usize),
    /// A busy process can take its next turn.
    Free(usize),
    Network(network::Due),
    /// A dial has ended: at this node, or in silence.
    Dialled {
        node: usize,
        life: u32,
        dial: DialId,
        to: Option<usize>,
    },
    /// TCP repeats the first packet of a dial, which has so much time `left`.
    DialRepeated {
        node: usize,
        life: u32,
        dial: DialId,
        to: usize,
        left: Duration,
    },
    Disk {
        node: usize,
        life: u32,
    },
    /// Only causes a step.
    Nothing,
    /// A replica looks up the name.
    Resolve {
        node: usize,
        life: u32,
    },
    Step(usize),
    EndOfFaults,
    Load(Load),
    Undo(u32, Undo),
    ByzantineStep(usize),
    Client(usize, ClientDue),
    Program(u64),
    /// A timer of the program fires, if the process that set it still runs.
    ProgramOf {
        node: usize,
        life: u32,
        tag: u64,
    },
}

/// What happens when a fault ends.
#[derive(Clone, Hash)]
pub(super) enum Undo {
    Restart(usize),
    /// The name lists this replica again.
    List(usize),
    Thaw(usize),
    Unblock(Vec<(usize, usize)>),
    Rejoin(usize),
    LinkSpeed(usize, usize),
    FarLink(usize),
    DiskSpeed(usize),
    DiskRoom(usize),
    ClockRate(usize),
    Cut(usize, usize),
    /// The first node loses a connection, unless it leads by now: all writes pass through the
    /// leader.
    Flap(usize, usize),
    /// A node that runs the release before is restarted with the present one.
    Upgrade(usize),
    /// A node crashes while it is resetting.
    Interrupt {
        node: usize,
        life: u32,
        lasting: Duration,
    },
    /// The faults that are aimed at writers hit those whose moment has come.
    Hit,
    /// The `main` of a supervised program has returned.
    MainReturned {
        place: Place,
        waits_for_node: bool,
    },
    /// A program has had its time after SIGTERM.
    EndOfGrace {
        node: usize,
        life: u32,
    },
    /// A node that was asked to stop must have stopped by now.
    MustHaveStopped(usize),
    /// The process of a node that was asked to stop ends now, whether the node has stopped or not.
    Exit {
        node: usize,
        life: u32,
        lasting: Duration,
    },
}

impl World<'_> {
    pub(super) fn happen(&mut self, due: Due) {
        match due {
            Due::Wake(node) => self.wake(node),
            Due::Free(node) => self.mark_ready(node),
            Due::Network(due) => self.with_network(|network, now, _| network.happen(now, due)),
            Due::Dialled { node, life, dial, to } => self.dialled(node, life, dial, to),
            Due::DialRepeated { node, life, dial, to, left } => {
                self.send_dial(node, life, dial, Some(to), left)
            }
            Due::Disk { node, life } => self.disk_completes(node, life),
            Due::Resolve { node, life } => self.resolve_name(node, life),
            Due::EndOfFaults => self.end_faults(),
            Due::Step(step) => self.take_step(step),
            Due::Load(load) => self.go_on_with(load),
            Due::Undo(phase, undo) if phase == self.phase => self.undo(undo),
            Due::Undo(..) | Due::Nothing => {}
            Due::ByzantineStep(peer) => self.step_byzantine_peer(peer),
            Due::Client(client, due) => self.client_is_due(client, due),
            Due::Program(..) | Due::ProgramOf { .. } if self.program_has_ended => {}
            Due::Program(tag) => self.with_program(|program, hands| program.wake(hands, tag)),
            Due::ProgramOf { node, life, tag } => self.wake_program(node, life, tag),
        }
    }
}
