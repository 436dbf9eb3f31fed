//! The faults that only the program of a user notices: signals, exits, a new version, slow or hung
//! tasks, a wrong time of day.

use core::time::Duration;

use diskeyval_host::simulation::Signalled;

use super::cue::Cue;
use super::faults::STOP_WITHIN;
use super::process_runs::Death;
use super::{Time, Undo, World};
use crate::trace::notes::name;
use crate::workload::tasks::{Place, RESTART_DELAY};

/// How long a program may take after SIGTERM before its node is stopped.
pub(super) const GRACE: Duration = Duration::from_secs(10);

/// A node that its program has stopped starts again after this time.
pub(super) const RESTART: Duration = Duration::from_millis(200);

/// How long the `main` of a program may go on after it has ended its node.
pub(super) const AFTER_END: Duration = Duration::from_secs(1);

impl World<'_> {
    pub(super) fn end_of_fault(&self, lasting: Duration) -> Time {
        (self.now + lasting).min(Time(0) + self.setting.hostile)
    }

    pub(super) fn slow_down_tasks(&mut self, delay: Duration, lasting: Duration) {
        self.say(&[], || {
            format!("for {lasting:.1?}, tasks run in another order, and up to {delay:?} late")
        });
        self.conditions.slow_tasks = Some((self.end_of_fault(lasting), delay));
    }

    pub(super) fn hang(&mut self, place: Place, lasting: Duration) {
        let (end, nodes) = (self.end_of_fault(lasting), Vec::from_iter(place.node()));
        let lasting = end.since(self.now);
        self.say(&nodes, || {
            format!("the program of {place} hangs for {lasting:.1?}, while its locks are renewed")
        });
        self.conditions.hangs.insert(place, end);
    }

    /// Returns `true` during the fault phase.
    pub(super) fn has_faults(&self) -> bool {
        self.phase == 0
            && matches!(self.cue, Cue::Given { .. })
            && self.now < Time(0) + self.setting.hostile
    }

    /// Ends a process whose `main` has returned. A node runs on if the cluster has to keep it, and
    /// only its program starts again.
    pub(super) fn exit(&mut self, place: Place, waits_for_node: bool) {
        let has_faults = self.has_faults();
        match place {
            Place::Node(node)
                if self.nodes[node].driver.as_ref().is_some_and(|it| it.has_ended()) =>
            {
                self.end(node, Death::Process, RESTART)
            }
            _ if waits_for_node => {}
            Place::Client(number) if self.conditions.signalled.contains(&place) => {
                self.kill_client(number, RESTART)
            }
            Place::Node(node)
                if has_faults && (!self.stops_for_good() || self.can_lose_state(node)) =>
            {
                self.see_fault();
                self.end(node, Death::Process, RESTART_DELAY);
            }
            Place::Client(number) if has_faults => self.kill_client(number, RESTART_DELAY),
            _ => {}
        }
    }

    /// Stops a node because a task of its process says so.
    pub(super) fn stop_by_task(&mut self, node: usize, by_main: bool) {
        self.conditions.ended_by_main.extend(by_main.then_some(Place::Node(node)));
        if !self.nodes[node].stopping && !self.conditions.signalled.contains(&Place::Node(node)) {
            self.conditions.ended_unasked = Some(self.now);
        }
        self.send_delayed_stop(node);
        self.stop_for_program(node);
    }

    pub(crate) fn program_ended_node_within(&self, span: Duration) -> bool {
        self.conditions.ended_unasked.is_some_and(|at| self.now.since(at) <= span)
    }

    /// Returns how long a process lives after its node has stopped.
    pub(super) fn time_to_exit(&self, node: usize) -> Duration {
        if self.conditions.ended_by_main.contains(&Place::Node(node)) {
            AFTER_END
        } else {
            Duration::from_millis(1)
        }
    }

    pub(super) fn drop_requests(&mut self, lasting: Duration) {
        self.say(&[], || {
            format!("for {lasting:.1?}, clients leave, and their requests are dropped")
        });
        self.conditions.drops_requests = Some(self.end_of_fault(lasting));
    }

    pub(super) fn set_time_of_day(&mut self, node: usize, seconds: i64, lasting: Duration) {
        self.say(&[node], || {
            format!("the time of day of {} is off by {seconds:+} s, for {lasting:.1?}", name(node))
        });
        let end = self.end_of_fault(lasting);
        self.conditions.wrong_times.insert(Place::Node(node), (end, seconds));
    }

    pub(super) fn deploy(&mut self, node: usize, lasting: Duration) {
        if self.give_next_version(node) {
            self.terminate(node, lasting);
        }
    }

    /// Lets the next process of a node run the second version. Returns `false` if that changes
    /// nothing.
    pub(super) fn give_next_version(&mut self, node: usize) -> bool {
        let is_new = self.conditions.has_versions && self.conditions.deployed.insert(node);
        if is_new {
            self.say(&[node], || format!("{} gets the next version of the program", name(node)));
        }
        is_new
    }

    pub(super) fn terminate(&mut self, node: usize, lasting: Duration) {
        // Without disks, the cluster may no longer be able to spare the node by the time that the
        // program stops it.
        match if self.setting.memory { Signalled::Nobody } else { self.signal(node) } {
            Signalled::Nobody => self.die(node, Death::Process, lasting),
            Signalled::Library => self.stop_for_program(node),
            Signalled::Program => _ = self.prolong_faults(GRACE, STOP_WITHIN),
        }
    }

    /// Sends SIGTERM to the process of a node.
    pub(super) fn signal(&mut self, node: usize) -> Signalled {
        let signalled =
            self.nodes[node].driver.as_ref().map_or(Signalled::Nobody, |it| it.context().signal());
        if signalled == Signalled::Program {
            self.conditions.signalled.insert(Place::Node(node));
            self.see_request_to_end(node);
            self.say(&[node], || format!("{} gets SIGTERM", name(node)));
            let life = self.nodes[node].life;
            self.undo_in(GRACE, Undo::EndOfGrace { node, life });
            self.wake_program(node, life, 0);
        }
        signalled
    }

    pub(super) fn stop_for_program(&mut self, node: usize) {
        if !self.nodes[node].stopping {
            self.conduct.replicas.expect_writes_from(None);
            self.stop(node, RESTART);
        }
    }
}
