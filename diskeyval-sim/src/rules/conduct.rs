//! Rules about how processes behave, which need more than the [`Checker`](crate::observe::Checker)
//! trait shows: their dials, timers and connections, and which program they run. Every run has
//! them.

mod calls;
mod calm;
mod connections;
mod endings;
mod inits;
mod intruders;
mod leaders;
mod pace;
mod pressure;
mod promises;
mod replicas;
mod stops;
mod upgrades;

use core::time::Duration;

use diskeyval_core::NodeId;
use diskeyval_proto::inspect::Members;

use crate::trace::observe::{Time, Turn, Violation};
pub(crate) use calls::{check_call, check_lost_lease};
use calm::Calm;
pub(crate) use calm::{MAX_PATIENCE, longest_wait};
pub(crate) use connections::{Peer, check_close, check_replacement};
pub(crate) use endings::{Ending, Rest, Surroundings};
use inits::Inits;
pub(crate) use intruders::{Intruder, Intruders};
use leaders::Leaders;
use pace::Pace;
use pressure::Pressure;
pub(crate) use pressure::{TIMEOUTS_OF_A_FALSE_ALARM, check_copied, has_state};
use promises::Votes;
pub(crate) use promises::check_synced;
use replicas::Replicas;
use stops::Stops;
use upgrades::Upgrades;
pub(crate) use upgrades::{OLD_LEVEL, OLD_PROTOCOL};

/// The result of a check.
pub(crate) type Checked = Result<(), Violation>;

/// The checkers.
#[derive(Clone, Hash)]
pub(crate) struct Conduct {
    pub(crate) calm: Calm,
    pub(crate) pace: Pace,
    pub(crate) pressure: Pressure,
    pub(crate) votes: Votes,
    pub(crate) upgrades: Upgrades,
    pub(crate) leaders: Leaders,
    pub(crate) stops: Stops,
    pub(crate) intruders: Intruders,
    pub(crate) replicas: Replicas,
    pub(crate) inits: Inits,
}

impl Conduct {
    /// A node that is asked to stop may take `handover` to find a successor first. That is zero
    /// without discovery.
    pub(crate) fn new(election_timeout: Duration, handover: Duration) -> Conduct {
        Conduct {
            calm: Calm::new(election_timeout),
            pace: Pace::default(),
            pressure: Pressure::default(),
            votes: Votes::default(),
            upgrades: Upgrades::new(election_timeout, !handover.is_zero()),
            leaders: Leaders::new(election_timeout),
            stops: Stops::new(handover + election_timeout * 3 / 2),
            intruders: Intruders::default(),
            replicas: Replicas::default(),
            inits: Inits::default(),
        }
    }

    /// Adds a node, which gets the next number.
    pub(crate) fn add_node(&mut self) {
        self.calm.add_node();
        self.pace.add_node();
        self.pressure.add_node();
        self.votes.add_node();
        self.upgrades.add_node();
        self.leaders.add_node();
        self.stops.add_node();
    }

    /// A node starts, with the program of the release before if it `is_old`.
    pub(crate) fn started(&mut self, at: Time, node: usize, is_old: bool) {
        self.pace.started(at, node);
        self.pressure.started(node);
        self.upgrades.started(at, node, is_old);
    }

    pub(crate) fn crashed(&mut self, node: usize) {
        self.pace.crashed(node);
        self.calm.crashed(node);
        self.leaders.crashed(node);
    }

    /// Checks a turn. `members` are those in the log of the node, in runs in which they change.
    pub(crate) fn turn(
        &mut self,
        turn: &Turn<'_>,
        has_led: bool,
        names: &[NodeId],
        members: Option<&Members>,
    ) -> Checked {
        self.calm.turn(turn, members);
        self.pressure.turn(turn);
        let leads =
            self.leaders.turn(turn, names, members, self.calm.is_calm(turn.node, turn.clock));
        leads.and(self.upgrades.turn(turn, has_led, names))
    }
}
