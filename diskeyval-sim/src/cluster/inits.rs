//! The operator who starts a cluster, and the loss of all volumes.

use core::time::Duration;

use diskeyval_core::{Request, Ticket};

use super::World;
use super::process_runs::Death;
use crate::trace::notes::name;

impl World<'_> {
    /// Sends `Init` or `InitFrom` to a node, if it runs.
    pub(crate) fn init(
        &mut self,
        node: usize,
        request: Request,
        budget: Duration,
    ) -> Option<Ticket> {
        if !self.is_up(node) {
            return None;
        }
        let kind = if matches!(request, Request::Init) { "init" } else { "init from a backup" };
        self.say(&[node], || format!("an operator calls {kind} at {}", name(node)));
        self.conduct.inits.is_permitted = true;
        Some(self.ask(node, request, budget))
    }

    /// Kills the process of a node for some time, unless that takes a copy of the data that the
    /// others need.
    pub(crate) fn interrupt(&mut self, node: usize, lasting: Duration) {
        if !self.setting.memory || self.can_lose_state(node) {
            self.coverage.count("init: a founder is killed");
            self.end(node, Death::Crash, lasting);
        }
    }

    /// Ends all processes, which must run, and deletes their volumes. Nobody has asked for the next
    /// cluster yet.
    pub(crate) fn lose_all_volumes(&mut self, nodes: &[usize]) {
        self.say(nodes, || "all volumes are lost".into());
        self.coverage.count("init: all volumes are lost");
        nodes.iter().for_each(|node| self.take_down(*node, true));
        self.conduct.inits.is_permitted = false;
    }
}
