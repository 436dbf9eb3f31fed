//! The parts of a node that the autopilot and the observer borrow.

mod belonging;

use alloc::collections::VecDeque;
use alloc::string::{String, ToString};

use crate::engine::own::{Admission, EngineSettings, Own, Phase};
use crate::engine::state::State;
use crate::io::Effect;
use crate::raft::Raft;
use crate::requests::PendingRequests;
use crate::snapshot::Snapshots;
use crate::transport::Transport;
use crate::types::{Configuration, Decision, Instant, Membership};
pub(super) use belonging::{Belonging, InLog};

/// How many of the latest decisions the status shows.
const MAX_DECISIONS: usize = 8;

/// Shared references to the parts of a node. `Engine` describes the fields.
#[derive(Clone, Copy)]
pub(super) struct Facts<'e> {
    pub(super) now: Instant,
    pub(super) phase: &'e Phase,
    pub(super) own: &'e Own,
    pub(super) settings: &'e EngineSettings,
    pub(super) admission: &'e Admission,
    pub(super) snapshots: &'e Snapshots,
    pub(super) raft: &'e Raft,
    pub(super) transport: &'e Transport,
    pub(super) requests: &'e PendingRequests,
    pub(super) state: &'e State,
}

impl<'e> Facts<'e> {
    /// Returns the latest members in the log.
    pub(super) fn members(self) -> Option<&'e Membership> {
        match self.raft.configuration() {
            Configuration::Seats(_, members) => Some(members),
            Configuration::ByName(_) => None,
        }
    }

    /// Returns how the stored log lists this node, whatever other nodes have reported.
    pub(super) fn in_log(self) -> InLog {
        let id = &self.own.id;
        if self.members().is_some_and(|members| members.admits(id, self.own.incarnation)) {
            InLog::Incarnation
        } else if self.raft.configuration().has_member(id) && self.raft.log().genesis().is_some() {
            InLog::Id
        } else {
            InLog::Nothing
        }
    }

    /// Returns what the cluster expects of this node.
    pub(super) fn belonging(self) -> Belonging {
        Belonging::of(
            self.admission,
            self.state.kv.applied(),
            self.in_log(),
            self.raft.may_still_be_needed(),
        )
    }
}

/// References to the parts of a node, mutable for the parts that the borrower may change.
pub(super) struct Parts<'e> {
    pub(super) now: Instant,
    pub(super) phase: &'e mut Phase,
    pub(super) own: &'e Own,
    pub(super) settings: &'e EngineSettings,
    pub(super) admission: &'e Admission,
    pub(super) snapshots: &'e Snapshots,
    pub(super) raft: &'e mut Raft,
    pub(super) transport: &'e mut Transport,
    pub(super) requests: &'e mut PendingRequests,
    pub(super) state: &'e mut State,
    pub(super) decisions: &'e mut VecDeque<String>,
    pub(super) effects: &'e mut VecDeque<Effect>,
}

impl Parts<'_> {
    pub(super) fn facts(&self) -> Facts<'_> {
        let Parts {
            now,
            phase,
            own,
            settings,
            admission,
            snapshots,
            raft,
            transport,
            requests,
            state,
            ..
        } = self;
        Facts {
            now: *now,
            phase,
            own,
            settings,
            admission,
            snapshots,
            raft,
            transport,
            requests,
            state,
        }
    }

    /// Reports a decision to the program, and keeps it for the status.
    pub(super) fn report_decision(&mut self, decision: Decision) {
        if self.decisions.len() == MAX_DECISIONS {
            self.decisions.pop_front();
        }
        self.decisions.push_back(decision.to_string());
        self.effects.push_back(Effect::Event(decision.into()));
    }
}

/// Borrows the [`Parts`] of an engine. A method would borrow its autopilot and its observer, too.
macro_rules! parts {
    ($engine:ident) => {
        &mut $crate::engine::parts::Parts {
            now: $engine.now,
            phase: &mut $engine.phase,
            own: &$engine.own,
            settings: &$engine.settings,
            admission: &$engine.admission,
            snapshots: &$engine.snapshots,
            raft: &mut $engine.raft,
            transport: &mut $engine.transport,
            requests: &mut $engine.requests,
            state: &mut $engine.state,
            decisions: &mut $engine.decisions,
            effects: &mut $engine.effects,
        }
    };
}

pub(super) use parts;
