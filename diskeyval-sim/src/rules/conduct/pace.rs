//! V7: no process dials, wakes or asks a full disk again and again without a pause.

use core::time::Duration;
use std::collections::VecDeque;

use diskeyval_core::{Instant, NodeId, Timer};
use diskeyval_proto::internal::SmallMap;

use super::Checked;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Time, Violation};

/// More dials than this to one peer are too many. An exponential back-off needs about a dozen, and
/// a link that works for a while resets the back-off.
const DIALS: usize = 40;
const DIALS_WITHIN: Duration = Duration::from_secs(2);

/// No node and no client has a reason to be woken more often than this. Nothing else would run on
/// its machine.
const WAKES: u32 = 1_000;
const WAKES_WITHIN: Duration = Duration::from_millis(1);

/// No node has a reason to ask a full disk for space more often than this.
const REFUSALS: u32 = 100;
const REFUSALS_WITHIN: Duration = Duration::from_secs(1);

#[derive(Clone, Default, Hash)]
pub(crate) struct Pace {
    nodes: Vec<Node>,
    /// The wake-ups of the clients outside the cluster.
    clients: SmallMap<u64, Recent>,
}

#[derive(Clone, Default, Hash)]
struct Node {
    /// Its recent dials, by its own clock.
    dials: VecDeque<(Instant, usize, NodeId)>,
    woken: Recent,
    refused: Recent,
}

/// How many times something has happened recently.
#[derive(Clone, Copy, Default, Hash)]
struct Recent {
    since: Time,
    count: u32,
}

impl Recent {
    /// Counts one more, and returns the count.
    fn count(&mut self, now: Time, within: Duration) -> u32 {
        if now.since(self.since) >= within {
            *self = Recent { since: now, count: 0 };
        }
        self.count += 1;
        self.count
    }

    fn count_wake(
        &mut self,
        now: Time,
        timer: impl FnOnce() -> (String, Option<Timer>),
    ) -> Checked {
        if self.count(now, WAKES_WITHIN) <= WAKES {
            return Ok(());
        }
        let (who, why) = timer();
        Err(Violation::new(
            Rule::V7,
            format!("{who} sets {WAKES} timers within {WAKES_WITHIN:?}, for {why:?}"),
        ))
    }
}

impl Pace {
    pub(super) fn add_node(&mut self) {
        self.nodes.push(Node::default());
    }

    pub(super) fn started(&mut self, at: Time, node: usize) {
        self.nodes[node].refused = Recent { since: at, count: 0 };
    }

    pub(super) fn crashed(&mut self, node: usize) {
        self.nodes[node].dials.clear();
    }

    /// Checks that a node backs off from a peer that it cannot reach. Several ids may have had the
    /// address of `to`.
    pub(crate) fn dials(
        &mut self,
        node: usize,
        clock: Instant,
        to: usize,
        wanted: &NodeId,
    ) -> Checked {
        let dials = &mut self.nodes[node].dials;
        dials.push_back((clock, to, wanted.clone()));
        while dials.pop_front_if(|(at, ..)| clock.since(*at) > DIALS_WITHIN).is_some() {}
        let dials = dials.iter().filter(|(_, peer, id)| *peer == to && id == wanted).count();
        if dials <= DIALS {
            return Ok(());
        }
        let what = format!(
            "{} connects to {} {dials} times within {DIALS_WITHIN:?}",
            name(node),
            name(to)
        );
        Err(Violation::new(Rule::V7, what))
    }

    /// Checks that a node does not set timers for times that have passed, again and again.
    pub(crate) fn wakes(
        &mut self,
        now: Time,
        node: usize,
        why: impl FnOnce() -> Option<Timer>,
    ) -> Checked {
        self.nodes[node].woken.count_wake(now, || (name(node), why()))
    }

    /// The same for a client outside the cluster.
    pub(crate) fn client_wakes(
        &mut self,
        now: Time,
        client: u64,
        why: impl FnOnce() -> Option<Timer>,
    ) -> Checked {
        self.clients.entry(client).or_default().count_wake(now, || (format!("c{client}"), why()))
    }

    /// Checks that a node does not retry at once, again and again, when its disk is full.
    pub(crate) fn finds_disk_full(&mut self, now: Time, node: usize) -> Checked {
        if self.nodes[node].refused.count(now, REFUSALS_WITHIN) <= REFUSALS {
            return Ok(());
        }
        let node = name(node);
        Err(Violation::new(
            Rule::V7,
            format!("{node} retries on its full disk {REFUSALS} times within {REFUSALS_WITHIN:?}"),
        ))
    }
}
