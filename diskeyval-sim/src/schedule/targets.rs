//! Turns what a seed has drawn for a fault into its parameters.
//!
//! Users keep seeds and the bytes of fuzzers as tests. So every kind of fault takes the same
//! choices: two nodes, a group and one number. What they stand for must not change.

use core::time::Duration;

use super::faults::Fault;
use super::plan::{Action, Change, Group, Sectors, Target};

/// The nodes that are drawn for a fault. Each kind uses those that it needs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Targets {
    pub(crate) one: Target,
    pub(crate) other: Target,
    /// The places of nodes, as bits.
    pub(crate) group: u64,
}

impl Targets {
    /// Returns targets for faults that hit one node.
    pub(crate) fn node(one: Target) -> Targets {
        Targets::pair(one, one)
    }

    pub(crate) fn pair(one: Target, other: Target) -> Targets {
        Targets { one, other, group: 0 }
    }

    /// Returns the action of a fault that has no parameters but these nodes.
    pub(crate) fn hit_by(self, fault: Fault) -> Action {
        self.with_random(fault, 0)
    }

    /// Works like [`Targets::drawn`], for a fault that is drawn in this way.
    pub(crate) fn with_random(self, fault: Fault, number: u64) -> Action {
        self.drawn(fault, number).expect("each fault of nodes has an action")
    }

    /// Returns the action of a fault, whose other parameters follow from a random number. Returns
    /// `None` for a fault that is drawn in another way.
    pub(crate) fn drawn(self, fault: Fault, number: u64) -> Option<Action> {
        let place = |number: u64| usize::try_from(number).unwrap_or(0);
        let (node, other) = (self.one.or(place(number)), self.other.or(place(number >> 8)));
        // A plan has at most seven nodes.
        let group = Group((self.group & 0x7f) as u32);
        let below = |most: u32| u32::try_from(number % u64::from(most)).expect("it is less");
        let millis = |most: u32| Duration::from_millis(below(most).into());
        let is_odd = number & 1 == 1;
        Some(match fault {
            Fault::Crash => Action::Crash { node },
            Fault::PowerCut => Action::PowerCut { group, later: millis(300), keeps: Sectors::Any },
            Fault::Vanish => Action::Vanish { node },
            Fault::Wipe => Action::Wipe { node },
            Fault::Stop => Action::Stop { node },
            Fault::Freeze => Action::Freeze { node },
            Fault::OldProgram => Action::OldProgram { node },
            Fault::Partition => Action::Partition { group },
            Fault::OneWay => Action::OneWay { group },
            Fault::Mute => Action::Mute { node },
            Fault::Bridge => Action::Bridge { node, group },
            Fault::Isolate => Action::Isolate { node },
            Fault::CutLink => Action::CutLink { node, to: other },
            Fault::FlappingLink => Action::FlappingLink { node, to: other },
            Fault::SlowLink => Action::SlowLink { node, to: other, by: millis(400) },
            Fault::Liar => Action::Liar { node, member: other, kind: below(16) },
            Fault::SlowDisk => Action::SlowDisk { node, by: millis(500) },
            Fault::StalledDisk => Action::StalledDisk { node },
            Fault::FullDisk => Action::FullDisk { node },
            Fault::FailedSync => Action::FailedSync { node },
            Fault::FailedWrite => Action::FailedWrite { node },
            Fault::FailedRead => Action::FailedRead { node, short: is_odd },
            Fault::BitFlip => Action::BitFlip { node, crashes: is_odd },
            Fault::ZeroedSector => Action::ZeroedSector { node, crashes: is_odd },
            Fault::MisdirectedWrite => Action::MisdirectedWrite { node, crashes: is_odd },
            Fault::LostFile => Action::LostFile { node, crashes: is_odd },
            Fault::SwappedFile => Action::SwappedFile { node, with: other, crashes: is_odd },
            Fault::PutBack => Action::PutBack { node },
            Fault::ClockRate => Action::ClockRate { node, speed: 500 + below(1501) },
            Fault::ClockStop => Action::ClockStop { node },
            Fault::ClockStep => {
                let millis = [1, 50, 1_000, 60_000, 3_600_000][place(number >> 1) % 5];
                Action::ClockStep { node, by: Duration::from_millis(millis), ahead: !is_odd }
            }
            Fault::LostClients => Action::LostClients { node },
            Fault::PausedClient => Action::PausedClient { client: number },
            Fault::Snapshot => Action::Snapshot { group },
            Fault::Renew => Action::Renew { group },
            Fault::Recover => Action::Recover { node, offline: is_odd },
            Fault::Reshape => {
                let addresses = number & 8 > 0;
                let of_one = |change| Action::Reshape { node, change, member: other, addresses };
                match number % 6 {
                    0 | 1 => Action::Reconfigure { node, group, fill: other, addresses },
                    2 => of_one(Change::AddLearner),
                    3 => of_one(Change::Promote),
                    4 => of_one(Change::Remove),
                    _ => of_one(Change::AddVoter),
                }
            }
            Fault::Transfer => Action::Transfer { node, to: other, any: number & 7 == 0 },
            Fault::WrongDate | Fault::StaysAway => return None,
        })
    }
}

/// Returns a link that is slower by up to 399 ms.
pub(crate) fn slow_link(from: Target, to: Target, millis: u64) -> Action {
    Targets::pair(from, to).with_random(Fault::SlowLink, millis)
}

/// Returns a disk that is slower by up to 499 ms.
pub(crate) fn slow_disk(node: Target, millis: u64) -> Action {
    Targets::node(node).with_random(Fault::SlowDisk, millis)
}

/// Returns a request to the leader to make another node lead.
pub(crate) fn transfer(to: Target) -> Action {
    Action::Transfer { node: Target::Leader.or(1), to: to.into(), any: false }
}

/// Returns a request to make a group the voters.
pub(crate) fn reconfigure(asked: Target, group: u64) -> Action {
    Targets { group, ..Targets::node(asked) }.hit_by(Fault::Reshape)
}
