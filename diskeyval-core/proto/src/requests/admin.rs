//! Requests to the leader that are no writes: leadership transfers and membership changes. They
//! wait at the node that got them, which forwards each one to the leader once per term. There is at
//! most one of each kind. The leader may receive a request twice without harm.

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;

use super::PendingRequests;
use crate::io::Answer;
use crate::raft::{ReconfigureError, TransferError};
use crate::transport::Service;
use crate::types::{
    Asker, Doubt, Error, Hindrance, Index, Instant, MAX_MEMBERS, Member, MemberChange, NodeId,
    Obstacle, Refusal, Term,
};

/// A requested action.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum AdminAction {
    /// Transfer leadership to this node, or to any node but the present leader.
    TransferLeadership(Option<NodeId>),
    ChangeMembers(MemberChange),
}

/// Why the leader has not performed the action.
pub(crate) enum AdminError {
    Transfer(TransferError),
    /// With the problem of the node that prevents the change.
    Reconfigure(ReconfigureError, String),
}

#[derive(Clone, Debug, Hash)]
struct AdminRequest {
    ticket: Asker,
    action: AdminAction,
    deadline: Instant,
    /// The number with which it was forwarded last.
    question: u64,
    /// The leader when it was first forwarded. Without a named successor, any other leader
    /// completes the transfer.
    not_by: Option<NodeId>,
    /// The leader that has the request, and its term.
    with: Option<(NodeId, Term)>,
    /// A former leader had the request and has not answered.
    in_doubt: bool,
    /// The request is not forwarded before this time, because the leader could not handle it yet.
    pause_until: Option<Instant>,
    /// The entry that completed the change.
    done_at: Option<Index>,
}

/// The admin requests of a node. Each time one is forwarded, it gets a new number.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct AdminRequests {
    open: Vec<AdminRequest>,
    last_number: u64,
}

impl AdminAction {
    fn is_about_members(&self) -> bool {
        matches!(self, AdminAction::ChangeMembers(_))
    }

    /// Returns the message for a leader that is another node.
    pub(crate) fn into_service(self, question: u64, within: Duration) -> Service {
        match self {
            AdminAction::TransferLeadership(to) => Service::Transfer { question, to },
            AdminAction::ChangeMembers(change) => {
                let within = u64::try_from(within.as_millis()).unwrap_or(u64::MAX);
                Service::ChangeMembers { question, change, within }
            }
        }
    }

    /// Returns the answer for the program. `done_at` is the entry that completed the membership
    /// change.
    fn answer(&self, result: Result<(), Error>, done_at: Option<Index>) -> Answer {
        match self {
            AdminAction::TransferLeadership(_) => Answer::Transferred(result),
            AdminAction::ChangeMembers(_) => {
                Answer::MembersChanged(result.map(|()| done_at.map_or(0, |index| index.0)))
            }
        }
    }
}

impl AdminRequest {
    fn end(&self, result: Result<(), Error>, requests: &mut PendingRequests) {
        requests.answer(self.ticket, self.action.answer(result, self.done_at));
    }

    /// Returns `true` if a leader that got the request may still perform it.
    fn may_take_effect(&self) -> bool {
        self.in_doubt || self.with.is_some()
    }
}

impl AdminRequests {
    /// Adds a request.
    pub(crate) fn ask(
        &mut self,
        ticket: Asker,
        action: AdminAction,
        deadline: Instant,
        requests: &mut PendingRequests,
    ) {
        if let Err(refusal) = self.check(&action) {
            return requests.answer(ticket, action.answer(Err(refusal.into()), None));
        }
        self.open.push(AdminRequest {
            ticket,
            action,
            deadline,
            question: 0,
            not_by: None,
            with: None,
            in_doubt: false,
            pause_until: None,
            done_at: None,
        });
    }

    fn check(&self, action: &AdminAction) -> Result<(), Refusal> {
        let is_same_kind =
            |open: &&AdminRequest| open.action.is_about_members() == action.is_about_members();
        match (self.open.iter().find(is_same_kind).map(|open| &open.action), action) {
            (Some(AdminAction::TransferLeadership(to)), _) => {
                Err(not_transferred(Hindrance::UnderWay { to: to.clone() }))
            }
            (Some(AdminAction::ChangeMembers(change)), _) => {
                Err(Refusal::MembershipBusy { under_way: change.to_string() })
            }
            (None, AdminAction::ChangeMembers(MemberChange::Reconfigure { members })) => {
                check_voters(members)
            }
            (None, _) => Ok(()),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Forwards the requests that this leader does not have yet. `send` returns `false` if there is
    /// no link, and an error if the leader is this node and refuses.
    pub(crate) fn forward(
        &mut self,
        leader: &NodeId,
        term: Term,
        now: Instant,
        mut send: impl FnMut(u64, AdminAction, Duration) -> Result<bool, AdminError>,
    ) -> Option<(u64, AdminError)> {
        for request in &mut self.open {
            let is_there =
                request.with.as_ref().is_some_and(|with| *with == (leader.clone(), term));
            if request.pause_until.is_some() || request.done_at.is_some() || is_there {
                continue;
            }
            let question = self.last_number + 1;
            // The leader has to give up early enough to report that.
            let within = request.deadline.since(now) * 3 / 4;
            let sent = send(question, request.action.clone(), within);
            if let Ok(false) = sent {
                continue;
            }
            self.last_number = question;
            request.in_doubt |= request.with.take().is_some();
            request.question = question;
            request.not_by.get_or_insert_with(|| leader.clone());
            request.with = Some((leader.clone(), term));
            if let Err(why) = sent {
                // The remaining requests are forwarded in the next pass.
                return Some((question, why));
            }
        }
        None
    }

    /// Answers the requests that are complete, as far as this node sees.
    pub(crate) fn note_done(
        &mut self,
        leader: Option<&NodeId>,
        applied: Index,
        is_removed: bool,
        requests: &mut PendingRequests,
    ) {
        let is_done = |request: &mut AdminRequest| match (&request.action, leader) {
            (AdminAction::TransferLeadership(Some(to)), Some(leader)) => leader == to,
            (AdminAction::TransferLeadership(None), Some(leader)) => {
                request.not_by.as_ref().is_some_and(|not_by| leader != not_by)
            }
            (AdminAction::TransferLeadership(_), None) => false,
            // A node that the change has removed may never apply it.
            (AdminAction::ChangeMembers(_), _) => {
                request.done_at.is_some_and(|done_at| applied >= done_at || is_removed)
            }
        };
        for request in self.open.extract_if(.., is_done) {
            request.end(Ok(()), requests);
        }
    }

    /// The leader reports that the members have changed.
    pub(crate) fn members_changed(&mut self, question: u64, at: Index) {
        if let Some(request) = self.open.iter_mut().find(|request| request.question == question) {
            request.done_at = Some(at);
        }
    }

    /// The leader reports that a request has failed. If it does not lead any more, the request is
    /// forwarded again after `again_at`.
    pub(crate) fn failed(
        &mut self,
        question: u64,
        why: AdminError,
        again_at: Instant,
        requests: &mut PendingRequests,
    ) {
        // The answer belongs to an earlier number: the request was forwarded again since.
        let Some(at) = self.open.iter().position(|request| request.question == question) else {
            return;
        };
        let Some(request) = self.open.get_mut(at) else { return };
        let Some((leader, _)) = request.with.clone() else { return };
        let refusal = match why {
            AdminError::Transfer(TransferError::NotLeader)
            | AdminError::Reconfigure(ReconfigureError::NotLeader, _) => {
                // It may have appended entries of the change before its term ended.
                request.in_doubt |=
                    request.with.take().is_some() && request.action.is_about_members();
                request.pause_until = Some(again_at);
                return;
            }
            AdminError::Transfer(TransferError::Told(node)) => {
                let error = Error::Unknown(Doubt::MayStillLead { node });
                return self.open.remove(at).end(Err(error), requests);
            }
            AdminError::Transfer(why) => not_transferred(hindrance(leader, why)),
            AdminError::Reconfigure(ReconfigureError::Busy(change), _) => {
                Refusal::MembershipBusy { under_way: change.to_string() }
            }
            AdminError::Reconfigure(why, detail) => {
                Refusal::NotChanged { why: obstacle(leader, why, detail) }
            }
        };
        let error = match request.in_doubt {
            false => refusal.into(),
            true => in_doubt(alloc::format!("{refusal}; an earlier leader was asked, too")),
        };
        self.open.remove(at).end(Err(error), requests);
    }

    /// Returns `true` if this leader has the request with this number.
    pub(crate) fn is_with(&self, question: u64, leader: &NodeId) -> bool {
        let request = self.open.iter().find(|request| request.question == question);
        let with = request.and_then(|request| request.with.as_ref());
        with.is_some_and(|(with, _)| with == leader)
    }

    /// The link to a peer is down. The fate of requests that it had is unknown.
    pub(crate) fn link_down(&mut self, peer: &NodeId) {
        for request in &mut self.open {
            request.in_doubt |= request.with.take_if(|(leader, _)| leader == peer).is_some();
        }
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        for request in &mut self.open {
            request.pause_until.take_if(|until| now >= *until);
        }
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let wanted = |request: &AdminRequest| {
            request.pause_until.map_or(request.deadline, |until| until.min(request.deadline))
        };
        self.open.iter().map(wanted).min()
    }

    pub(crate) fn has_expired(&self, now: Instant) -> bool {
        self.open.iter().any(|request| now >= request.deadline)
    }

    /// Ends expired requests. If no leader has such a request, `refusal` gives the reason.
    pub(crate) fn expire(
        &mut self,
        now: Instant,
        refusal: &Refusal,
        requests: &mut PendingRequests,
    ) {
        for request in self.open.extract_if(.., |request| now >= request.deadline) {
            let what = match &request.action {
                AdminAction::TransferLeadership(_) => "to hand over, and leadership may still move",
                AdminAction::ChangeMembers(_) => "to change the members, and they may still change",
            };
            let result = match &request.with {
                _ if request.done_at.is_some() => Ok(()),
                None if !request.in_doubt => Err(refusal.clone().into()),
                Some((leader, _)) => Err(in_doubt(alloc::format!("{leader} was asked {what}"))),
                None => Err(in_doubt(alloc::format!("a former leader was asked {what}"))),
            };
            request.end(result, requests);
        }
    }

    /// Ends all requests because the node stops.
    pub(crate) fn close(&mut self, refusal: &Refusal, requests: &mut PendingRequests) {
        for request in self.open.drain(..) {
            let result = match refusal {
                _ if request.done_at.is_some() => Ok(()),
                refusal if !request.may_take_effect() => Err(Error::Refused(refusal.clone())),
                Refusal::Halted(fault) => Err(Error::Unknown(Doubt::Halted(fault.clone()))),
                Refusal::NoQuorum { .. } => Err(Error::Unknown(Doubt::GoesOnAlone)),
                _ => Err(Error::Unknown(Doubt::Stopped)),
            };
            request.end(result, requests);
        }
    }
}

/// Checks the requested voters as far as that does not depend on the current members.
pub(crate) fn check_voters(members: &[Member]) -> Result<(), Refusal> {
    let why = |why| Err(Refusal::NotChanged { why });
    if members.is_empty() {
        return why(Obstacle::NobodyLeft);
    }
    // First, since the search for a repeated name is quadratic.
    if members.len() > MAX_MEMBERS {
        return why(Obstacle::TooMany { limit: MAX_MEMBERS });
    }
    for (at, member) in members.iter().enumerate() {
        if members.iter().take(at).any(|other| other.node == member.node) {
            return why(Obstacle::NamedTwice { node: member.node.clone() });
        }
    }
    Ok(())
}

fn hindrance(leader: NodeId, why: TransferError) -> Hindrance {
    match why {
        TransferError::Stranger(node) => Hindrance::NotAMember { node },
        TransferError::Seatless(node) => Hindrance::NotInItsSeat { node },
        TransferError::Unlinked(node) => Hindrance::NotLinked { leader, node },
        TransferError::Lagging(node) => Hindrance::NotCaughtUp { leader, node },
        TransferError::UnderWay(to) => Hindrance::UnderWay { to: Some(to) },
        TransferError::Alone | TransferError::NotLeader | TransferError::Told(_) => {
            Hindrance::NobodyElse { leader }
        }
    }
}

fn obstacle(leader: NodeId, why: ReconfigureError, detail: String) -> Obstacle {
    match why {
        ReconfigureError::Stranger(node) => Obstacle::NotAMember { node },
        ReconfigureError::NobodyLeft => Obstacle::NobodyLeft,
        ReconfigureError::TooMany(limit) => Obstacle::TooMany { limit },
        ReconfigureError::Unlinked(node) => Obstacle::NotReached { leader, node, why: detail },
        ReconfigureError::Lagging(node) => Obstacle::NotCaughtUp { leader, node },
        ReconfigureError::Undone => Obstacle::Undone { leader },
        ReconfigureError::NoMajority | ReconfigureError::NotLeader | ReconfigureError::Busy(_) => {
            Obstacle::NoMajority { leader }
        }
    }
}

fn not_transferred(why: Hindrance) -> Refusal {
    Refusal::NotTransferred { why }
}

fn in_doubt(why: String) -> Error {
    Error::Unknown(Doubt::Deadline { why })
}
