//! The kinds of messages, by name and number. Flight recordings contain the numbers, so new kinds are added at the end.

use super::{Frame, Service};
use crate::raft::{Directive, Pledge, Received};

impl Frame {
    pub(crate) const KINDS: &'static [&'static str] = &[
        "hello",
        "welcome",
        "confirm",
        "goodbye",
        "ping",
        "append",
        "commit",
        "heartbeat",
        "timeout-now",
        "pre-vote-request",
        "vote-request",
        "pre-vote",
        "vote",
        "appended",
        "conflict",
        "confirmed",
        "open-session",
        "write",
        "refused",
        "read-index",
        "read-at",
        "read-refused",
        "snapshot",
        "received",
        "transfer",
        "not-transferred",
        "offer",
        "change-members",
        "members-changed",
        "members-not-changed",
        "members",
        "removed",
        "room",
        "too-new",
        "client",
        "watching",
    ];

    /// Returns the position of its kind in [`Frame::KINDS`].
    pub(crate) fn kind(&self) -> usize {
        match self {
            Frame::Hello(_) => 0,
            Frame::Welcome { .. } => 1,
            Frame::Confirm => 2,
            Frame::Goodbye { .. } => 3,
            Frame::Ping => 4,
            Frame::Removed { .. } => 31,
            Frame::Client(_) => 34,
            Frame::Raft(Received::Directive(directive, _)) => match directive {
                Directive::Append(_) => 5,
                Directive::Commit { .. } => 6,
                Directive::Heartbeat(_) => 7,
                Directive::TimeoutNow { .. } => 8,
                Directive::Snapshot(_) => 22,
                Directive::Offer { .. } => 26,
            },
            Frame::Raft(Received::Pledge(pledge)) => match pledge {
                Pledge::VoteRequest(request) if request.pre => 9,
                Pledge::VoteRequest(_) => 10,
                Pledge::VoteReply { pre: true, .. } => 11,
                Pledge::VoteReply { .. } => 12,
                Pledge::Appended { .. } => 13,
                Pledge::Conflict { .. } => 14,
                Pledge::Confirmed { .. } => 15,
                Pledge::Received { .. } => 23,
            },
            Frame::Service(service, _) => match service {
                Service::OpenSession => 16,
                Service::Write { .. } => 17,
                Service::Refused { .. } => 18,
                Service::Read { .. } => 19,
                Service::ReadAt { .. } => 20,
                Service::ReadRefused { .. } => 21,
                Service::Transfer { .. } => 24,
                Service::NotTransferred { .. } => 25,
                Service::ChangeMembers { .. } => 27,
                Service::Changed { .. } => 28,
                Service::NotReconfigured { .. } => 29,
                Service::Members { .. } => 30,
                Service::Room { .. } => 32,
                Service::TooNew { .. } => 33,
                Service::Watching { .. } => 35,
            },
        }
    }
}
