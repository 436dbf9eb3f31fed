//! I1 and I2: no cluster arises without `init`, and there is at most one, however many calls there
//! are.

use diskeyval_core::ClusterId;
use diskeyval_proto::internal::SmallMap;

use super::Checked;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Turn, Violation};

#[derive(Clone, Default, Hash)]
pub(crate) struct Inits {
    /// An operator has asked for a cluster since the last one was lost, and that call may have had
    /// its effect.
    pub(crate) is_permitted: bool,
    /// The cluster of each node that has data.
    clusters: SmallMap<usize, ClusterId>,
}

impl Inits {
    pub(crate) fn loses_data(&mut self, node: usize) {
        self.clusters.remove(&node);
    }

    /// Checks a turn in which the log of a node has changed. Fixed members in memory do not
    /// `need_permission`.
    pub(crate) fn turn(&mut self, turn: &Turn<'_>, needs_permission: bool) -> Checked {
        let node = name(turn.node);
        if turn.vitals.last.index.0 > 0 && needs_permission && !self.is_permitted {
            return Err(Violation::new(
                Rule::I1,
                format!("{node} has a log, although no operator asks for a cluster"),
            ));
        }
        if turn.vitals.commit.0 == 0 {
            return Ok(());
        }
        let Some(own) = turn.engine.status().cluster_id else { return Ok(()) };
        self.clusters.insert(turn.node, own);
        match self.clusters.iter().find(|(_, cluster)| **cluster != own) {
            Some((other, _)) => Err(Violation::new(
                Rule::I2,
                format!("{node} and {} are in two clusters", name(*other)),
            )),
            None => Ok(()),
        }
    }
}
