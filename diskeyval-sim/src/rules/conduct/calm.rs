//! Which nodes are *calm*: nothing has happened to them lately that the manual accepts as a reason
//! for patience. The rules V1, V6 and T1 have a short bound for a calm node, and a long one for any
//! other.
//!
//! The reasons are those of `protocol.md`: a pause or a wrong clock, a slow disk or machine, a
//! copy, and a second election of the same leader. No node is asked how patient it is.

use core::hash::{Hash, Hasher};
use core::time::Duration;

use diskeyval_core::{Event, Instant, RaftRole, Term};
use diskeyval_proto::inspect::Members;

use crate::trace::observe::Turn;

/// The most patience, in election timeouts.
pub(crate) const MAX_PATIENCE: u32 = 8;

/// Patience is gone after 90 s. The last second is for the turns in which a node halves its
/// patience.
const CALM_AFTER: Duration = Duration::from_secs(91);

/// A node expects delays for so many election timeouts after the last sign of a copy.
const COPY_TIMEOUTS: u32 = 30;

#[derive(Clone)]
pub(crate) struct Calm {
    election_timeout: Duration,
    nodes: Vec<Node>,
}

/// The times are those of the node's own clock.
#[derive(Clone, Default)]
struct Node {
    /// A reason for patience that its next turn meets, and for how long that reason lasts.
    next_delay: Option<Duration>,
    calm_from: Instant,
    last_turn: Instant,
    /// Its last turn as a leader, with its term.
    led: Option<(Instant, Term)>,
}

/// Runs that differ only in their bounds are the same to the explorer.
impl Hash for Calm {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// Returns the longest wait for a silent leader: the patience, and its jitter.
pub(crate) fn longest_wait(election_timeout: Duration, is_calm: bool) -> Duration {
    election_timeout * if is_calm { 2 } else { MAX_PATIENCE * 3 / 2 }
}

impl Calm {
    pub(super) fn new(election_timeout: Duration) -> Calm {
        Calm { election_timeout, nodes: Vec::new() }
    }

    pub(super) fn add_node(&mut self) {
        self.nodes.push(Node::default());
    }

    pub(super) fn crashed(&mut self, node: usize) {
        self.nodes[node] = Node::default();
    }

    /// A node is paused, or its clock, its disk or its machine is slow.
    pub(crate) fn is_delayed(&mut self, node: usize) {
        self.nodes[node].next_delay.get_or_insert_default();
    }

    /// A copy is under way, which may delay the messages of all nodes.
    pub(crate) fn sees_copy(&mut self) {
        let lasting = self.election_timeout * COPY_TIMEOUTS;
        self.nodes.iter_mut().for_each(|node| node.next_delay = Some(lasting));
    }

    /// Returns whether a node is calm, by its past turns alone.
    pub(crate) fn was_calm(&self, node: usize, clock: Instant) -> bool {
        let this = &self.nodes[node];
        // A pause or a jump of the clock does not count as calm time, however long it is.
        let undisturbed_until = if this.next_delay.is_some() { this.last_turn } else { clock };
        undisturbed_until >= this.calm_from
    }

    /// Returns whether a node is calm, also after its next turn.
    pub(crate) fn is_calm(&self, node: usize, clock: Instant) -> bool {
        self.was_calm(node, clock) && self.nodes[node].next_delay.is_none()
    }

    pub(super) fn turn(&mut self, turn: &Turn<'_>, members: Option<&Members>) {
        let this = &mut self.nodes[turn.node];
        this.last_turn = turn.clock;
        let has_new_link = turn.events.iter().any(|event| matches!(event, Event::LinkUp { .. }));
        if has_new_link && members.is_some_and(|members| !members.learners.is_empty()) {
            // A copy for a learner may begin.
            this.next_delay = Some(self.election_timeout * COPY_TIMEOUTS);
        }
        if turn.vitals.role == RaftRole::Leader
            && let Some((at, term)) = this.led.replace((turn.clock, turn.vitals.term))
            && term < turn.vitals.term
            && turn.clock.since(at) <= self.election_timeout * (MAX_PATIENCE + 1)
        {
            this.next_delay.get_or_insert_default();
        }
        if let Some(lasting) = this.next_delay.take() {
            this.calm_from = this.calm_from.max(turn.clock + lasting + CALM_AFTER);
        }
    }
}
