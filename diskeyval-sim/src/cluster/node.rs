//! A node: its process, which may be down, its disk and its clock.

use core::time::Duration;
use diskeyval_host::NodeInfo;

use diskeyval_core::{Engine, EntryId, Incarnation, Input, Request, Settings};
use diskeyval_host::Driven;
use diskeyval_host::simulation::Driver;
use diskeyval_proto::inspect::{Members, Vitals};

use super::Unhashed;
use super::disks::Log;
use super::handovers::Handover;
use super::options::Options;
use super::pressure::Machine;
use crate::env::clock::Clock;
use crate::env::disk::Disk;
use crate::trace::observe::Time;

#[derive(Clone, Hash)]
pub(super) struct Node {
    pub(super) settings: Settings,
    pub(super) about: Unhashed<NodeInfo>,
    /// Where it listens.
    pub(super) host: String,
    /// The replica that it is, or was.
    pub(super) replica: Option<usize>,
    pub(super) clock: Clock,
    pub(super) disk: Disk,
    pub(super) log: Log,
    pub(super) machine: Machine,

    // Its process.
    pub(super) driver: Option<Driver>,
    /// How many processes it has had.
    pub(super) life: u32,
    pub(super) inbox: Vec<Input>,
    /// The time of its next scheduled wake-up.
    pub(super) wakes_at: Option<Time>,
    /// It has recovered its state from the disk, and takes part.
    pub(super) opened: bool,
    /// It was asked to stop.
    pub(super) stopping: bool,
    /// It or its program was asked to end, and whether it could have had a copy then.
    pub(super) is_ending: bool,
    pub(super) could_hand_over: bool,
    pub(super) handover: Handover,
    /// The request to stop and the time until the next start, while the program may release its
    /// locks.
    pub(super) delayed_stop: Option<(Request, Duration)>,
    /// It has stopped, but its process still runs.
    pub(super) stopped: bool,
    pub(super) last: Option<Vitals>,
    /// The number of the last record of this process run that it has reported as durable.
    pub(super) durable: u64,

    // Its faults.
    pub(super) frozen: bool,
    /// After an orderly stop, it stays down until then.
    pub(super) away_until: Time,
    /// When it was last paused or resumed.
    pub(super) thawed_at: Time,
    /// The whole machine is down, not only the process: a dial times out instead of being refused.
    pub(super) silent: bool,
    /// Its disk was full at some time, so its peers may believe that it still is.
    pub(super) was_full: bool,
    /// The end of its last write was lost.
    pub(super) was_torn: bool,
    /// Its disk was damaged, so nothing is expected of its state. A node that detects the damage
    /// resets.
    pub(super) has_damaged_disk: bool,
    /// It was asked to force a new cluster. It may or may not have done so.
    pub(super) forces_new_cluster: bool,
    /// It has lost its disk or quarantined damaged files, and must be admitted under a new
    /// incarnation.
    pub(super) was_reset: bool,
    /// It has quarantined damaged files and is not admitted yet.
    pub(super) was_damaged: bool,
    /// The process run in which it last found damage.
    pub(super) damage_found_in: u32,
    /// Until then, it is started with the program of the release before.
    pub(super) old_until: Time,
    /// It runs that program.
    pub(super) is_old: bool,

    // Its part in the cluster.
    /// It was admitted by a committed entry, and that is durable in this incarnation.
    pub(super) was_member: bool,
    /// The members according to its log, the entry that says so, and the incarnation that reported
    /// it.
    pub(super) members: Option<Members>,
    pub(super) members_at: EntryId,
    pub(super) incarnation: Option<Incarnation>,
}

impl Node {
    /// Returns a node that has never run.
    pub(super) fn new((settings, about): Options, host: String, clock: Clock) -> Node {
        Node {
            settings,
            about: Unhashed(about),
            host,
            replica: None,
            clock,
            disk: Disk::default(),
            log: Log::default(),
            machine: Machine::default(),
            driver: None,
            life: 0,
            inbox: Vec::new(),
            wakes_at: None,
            opened: false,
            stopping: false,
            is_ending: false,
            could_hand_over: false,
            handover: Handover::default(),
            delayed_stop: None,
            stopped: false,
            last: None,
            durable: 0,
            frozen: false,
            away_until: Time(0),
            thawed_at: Time(0),
            silent: false,
            was_full: false,
            was_torn: false,
            has_damaged_disk: false,
            forces_new_cluster: false,
            was_reset: false,
            was_damaged: false,
            damage_found_in: 0,
            old_until: Time(0),
            is_old: false,
            was_member: false,
            members: None,
            members_at: EntryId::default(),
            incarnation: None,
        }
    }

    /// Returns its engine, while its process runs.
    pub(super) fn engine(&self) -> Option<&Engine> {
        match self.driver.as_ref()?.engine() {
            Driven::Node(engine) => Some(engine),
            Driven::Client(_) => None,
        }
    }

    /// Returns whether an input or a request waits for its next turn.
    pub(super) fn has_work(&self) -> bool {
        !self.inbox.is_empty() || self.driver.as_ref().is_some_and(Driver::has_messages)
    }

    /// Returns whether it is an admitted member and has lost no state.
    pub(super) fn is_whole(&self) -> bool {
        self.was_member && !self.has_damaged_disk && !self.forces_new_cluster
    }

    /// Returns whether a dial to it gets no answer at all.
    pub(super) fn is_mute(&self) -> bool {
        self.frozen || self.silent && self.engine().is_none()
    }
}
