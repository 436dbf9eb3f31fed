//! Checks reads of one key at a node.

use bytes::Bytes;
use diskeyval_core::{Read, Versioned};

use super::{Clients, Invocation, ProcessRun, rules};
use crate::rules::invariants::findings::Findings;
use crate::trace::notes::name;

impl Clients {
    /// Checks a read that took no time: it has the state at the end of the node's last turn.
    pub(crate) fn read_between_turns(
        &mut self,
        node: usize,
        key: &Bytes,
        read: Read,
        found: Option<&Versioned>,
        findings: &mut Findings,
    ) {
        self.process_runs[node].before = self.process_runs[node].applied;
        self.read(
            node,
            Invocation { seen: self.seen, committed: self.store.applied() },
            key,
            read,
            found,
            findings,
        );
    }

    pub(super) fn read(
        &mut self,
        node: usize,
        invocation: Invocation,
        key: &Bytes,
        read: Read,
        found: Option<&Versioned>,
        findings: &mut Findings,
    ) {
        let ProcessRun { before, applied, .. } = self.process_runs[node];
        // A node answers reads from its own state, which never goes back and includes the writes
        // that it has answered.
        if self.store.found_at(key, found, before, applied).is_none() {
            findings.broken(rules::OWN_STATE, || {
                let node = name(node);
                format!(
                    "{node} reads {}, which differs from its state at {before} to {applied}",
                    Found(found)
                )
            });
        }
        if let Read::AtLeast(_) = read {
            let from = invocation.oldest_state(read);
            if self.store.found_at(key, found, from, self.store.applied()).is_none() {
                findings.broken(rules::SEES_COMMITTED, || {
                    format!(
                        "{} reads {}, which is older than the revision {from} that was asked for",
                        name(node),
                        Found(found)
                    )
                });
            }
        } else if read != Read::Local {
            let (Invocation { seen, committed: before }, committed) =
                (invocation, self.store.applied());
            match self.store.found_at(key, found, seen, committed) {
                Some(at) => self.seen = self.seen.max(at),
                None => findings.broken(rules::LINEARIZABLE, || {
                    format!(
                        "{} reads {}, but {seen} was visible before the read started, and no \
                         state from there to {committed} has this value",
                        name(node),
                        Found(found)
                    )
                }),
            }
            if self.store.found_at(key, found, before, committed).is_none() {
                // A leader that a majority has confirmed knows everything that is committed,
                // whether any client has seen it or not.
                findings.broken(rules::SEES_COMMITTED, || {
                    let node = name(node);
                    format!(
                        "{node} reads {}, but {before} was committed before the request",
                        Found(found)
                    )
                });
            }
        }
    }
}

/// Formats the result of a read.
pub(super) struct Found<'f>(pub(super) Option<&'f Versioned>);

impl core::fmt::Display for Found<'_> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self.0 {
            Some(found) => write!(f, "a value of revision {}", found.revision),
            None => f.write_str("that there is none"),
        }
    }
}
