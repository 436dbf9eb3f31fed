//! V2: a node that is asked to stop does so in time, even if no other node takes over.

use core::time::Duration;

use diskeyval_core::Instant;

use super::Checked;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

#[derive(Clone, Hash)]
pub(crate) struct Stops {
    limit: Duration,
    /// When each node got the request, by its own clock.
    asked_at: Vec<Instant>,
}

impl Stops {
    pub(super) fn new(limit: Duration) -> Stops {
        Stops { limit, asked_at: Vec::new() }
    }

    pub(super) fn add_node(&mut self) {
        self.asked_at.push(Instant::ZERO);
    }

    /// A node takes its requests at this time of its clock.
    pub(crate) fn is_asked(&mut self, node: usize, clock: Instant) {
        self.asked_at[node] = clock;
    }

    /// Checks a node that was asked to stop, and still runs.
    pub(crate) fn still_runs(&self, node: usize, clock: Instant) -> Checked {
        let waited = clock.since(self.asked_at[node]);
        if waited <= self.limit {
            return Ok(());
        }
        Err(Violation::new(
            Rule::V2,
            format!("{} was asked to stop {waited:?} ago, but still runs", name(node)),
        ))
    }
}
