//! A1, A2, A4 and A5: what holds at any time among replicas with discovery.

use core::time::Duration;

use diskeyval_core::{Incarnation, NodeId};
use diskeyval_proto::inspect::Members;

use super::Checked;
use crate::trace::observe::{Rule, Time, Violation};

/// The longest time between two acknowledged writes while replicas end in order.
const MAX_PAUSE: Duration = Duration::from_secs(2);

#[derive(Clone, Default, Hash)]
pub(crate) struct Replicas {
    /// While replicas only end in order: the time of the last acknowledged write.
    last_write: Option<Time>,
    /// The number of voters that must have the data.
    voters: usize,
    /// The id of a directory that runs twice.
    copied: Option<NodeId>,
    /// A leader cannot know that a blank replica is of another environment. So it may offer it a
    /// place, but the replica refuses.
    may_invite_strangers: bool,
}

impl Replicas {
    /// From this time on, writes must not pause. With `None`, they may.
    pub(crate) fn expect_writes_from(&mut self, at: Option<Time>) {
        self.last_write = at;
    }

    pub(crate) fn was_acknowledged(&mut self, at: Time) {
        self.last_write = self.last_write.and(Some(at));
    }

    pub(crate) fn expect_voters(&mut self, voters: usize) {
        self.voters = voters;
    }

    /// Checks the voluntary exit of a replica whose data goes with it, and that has no excuse.
    pub(crate) fn check_exit(
        &self,
        members: &Members,
        seat: &(NodeId, Option<Incarnation>),
    ) -> Checked {
        // Nobody can succeed the only replica of a name.
        if members.seats.contains(seat) && (2..=self.voters).contains(&members.seats.len()) {
            return Err(Violation::new(
                Rule::A5,
                format!("the voter {} takes its copy away before its time", seat.0),
            ));
        }
        Ok(())
    }

    /// Checks the members in a log before the cluster has committed anything.
    pub(crate) fn check_founders(&self, members: &Members) -> Checked {
        match members.seats.len() {
            count if count < self.voters => Err(Violation::new(
                Rule::A1,
                format!("a cluster is bootstrapped with {count} voters"),
            )),
            _ => Ok(()),
        }
    }

    /// Checks a change of the voters that a leader has begun. `has_excuse` says whether a voter
    /// leaves, or may be overdue.
    pub(crate) fn check_change(
        &self,
        members: &Members,
        has_excuse: impl Fn(&NodeId) -> bool,
    ) -> Checked {
        let loses_copy = members.seats.len() < members.outgoing.len().min(self.voters);
        if loses_copy && !members.outgoing.iter().any(|(id, _)| has_excuse(id)) {
            let voters: Vec<&NodeId> = members.seats.iter().map(|(id, _)| id).collect();
            let what = format!(
                "the next voters are {voters:?}, although no voter leaves, or has waited for long"
            );
            return Err(Violation::new(Rule::A5, what));
        }
        Ok(())
    }

    pub(crate) fn set_copied(&mut self, id: Option<NodeId>) {
        self.copied = id;
    }

    pub(crate) fn allow_invitations_of_strangers(&mut self) {
        self.may_invite_strangers = true;
    }

    pub(crate) fn check_pause(&self, now: Time) -> Checked {
        if self.last_write.is_some_and(|at| now.since(at) > MAX_PAUSE) {
            return Err(Violation::new(
                Rule::A2,
                "no write is acknowledged for 2 s, although replicas only end in order",
            ));
        }
        Ok(())
    }

    /// Checks the members in the log of a replica. `is_foreign` says whether an id belongs to
    /// another environment.
    pub(crate) fn check_members(
        &self,
        members: &Members,
        is_foreign: impl Fn(&NodeId) -> bool,
    ) -> Checked {
        if members.seats.iter().any(|(id, _)| Some(id) == self.copied.as_ref()) {
            return Err(Violation::new(Rule::A4, "an id that two processes have is promoted"));
        }
        let learners = members
            .learners
            .iter()
            .filter(|(_, bound)| bound.is_some() || !self.may_invite_strangers);
        match members.seats.iter().chain(learners).find(|(id, _)| is_foreign(id)) {
            Some((id, _)) => {
                Err(Violation::new(Rule::A4, format!("{id} of another environment is a member")))
            }
            None => Ok(()),
        }
    }
}
