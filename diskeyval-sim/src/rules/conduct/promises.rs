//! S2 and S4, as the network and the disk show them: who reads a vote, and what was synced.

use diskeyval_core::{Incarnation, Term};

use super::Checked;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// For each node: which of its incarnations last asked for votes, and in which term.
#[derive(Clone, Default, Hash)]
pub(crate) struct Votes(Vec<Option<(Incarnation, Term)>>);

impl Votes {
    pub(super) fn add_node(&mut self) {
        self.0.push(None);
    }

    pub(crate) fn asks(&mut self, node: usize, incarnation: Option<Incarnation>, term: Term) {
        self.0[node] = incarnation.map(|incarnation| (incarnation, term));
    }

    /// Checks that the incarnation which will read a vote has asked for votes.
    pub(crate) fn grants(
        &self,
        voter: usize,
        term: Term,
        to: usize,
        reader: Option<Incarnation>,
    ) -> Checked {
        if self.0[to].is_some_and(|(asker, latest)| Some(asker) == reader && latest >= term) {
            return Ok(());
        }
        let (voter, to) = (name(voter), name(to));
        Err(Violation::new(
            Rule::S2,
            format!("{voter} votes in term {term} for an incarnation of {to} that has not asked"),
        ))
    }
}

/// Checks that the records which a node reports as durable were synced.
pub(crate) fn check_synced(node: usize, durable: u64, synced: u64) -> Checked {
    if durable <= synced {
        return Ok(());
    }
    let node = name(node);
    let what = format!(
        "{node} treats records up to r{durable} as durable, but has synced only up to r{synced}"
    );
    Err(Violation::new(Rule::S4, what))
}
