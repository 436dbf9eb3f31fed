//! The kinds of messages, by name and number. Flight recordings contain the numbers, so new kinds
//! are added at the end.

use super::Frame;
use super::service::TABLE;
use crate::raft::{DurableMessage, LeaderMessage, Received};

/// The kinds that no service message has. The others are in the table of those messages.
const OTHER_KINDS: &[(usize, &str)] = &[
    (0, "hello"),
    (1, "welcome"),
    (2, "confirm"),
    (3, "goodbye"),
    (5, "append"),
    (6, "commit"),
    (7, "heartbeat"),
    (8, "timeout-now"),
    (9, "pre-vote-request"),
    (10, "vote-request"),
    (11, "pre-vote"),
    (12, "vote"),
    (13, "appended"),
    (14, "conflict"),
    (15, "confirmed"),
    (22, "snapshot"),
    (23, "received"),
    (26, "offer"),
    (31, "removed"),
    (34, "client"),
    (38, "probe"),
    (47, "stored"),
];

/// The number of kinds.
const COUNT: usize = 49;

impl Frame {
    /// The names of all kinds, by their numbers.
    pub(crate) const KINDS: &'static [&'static str] = &{
        let mut names = [""; COUNT];
        let mut at = 0;
        while at < TABLE.len() + OTHER_KINDS.len() {
            let (number, name) =
                if at < TABLE.len() { TABLE[at].kind } else { OTHER_KINDS[at - TABLE.len()] };
            names[number] = name;
            at += 1;
        }
        names
    };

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
            Frame::Probe(_) => 38,
            Frame::ProbeDetails(_) => 44,
            Frame::Raft(Received::LeaderMessage(leader_message, _)) => match leader_message {
                LeaderMessage::Append(_) => 5,
                LeaderMessage::Commit { .. } => 6,
                LeaderMessage::Heartbeat(_) => 7,
                LeaderMessage::TimeoutNow { .. } => 8,
                LeaderMessage::Snapshot(_) => 22,
                LeaderMessage::Offer { .. } => 26,
                LeaderMessage::Stored { .. } => 47,
            },
            Frame::Raft(Received::DurableMessage(durable_message)) => match durable_message {
                DurableMessage::VoteRequest(request) if request.pre => 9,
                DurableMessage::VoteRequest(_) => 10,
                DurableMessage::VoteReply { pre: true, .. } => 11,
                DurableMessage::VoteReply { .. } => 12,
                DurableMessage::Appended { .. } => 13,
                DurableMessage::Conflict { .. } => 14,
                DurableMessage::Confirmed { .. } => 15,
                DurableMessage::Received { .. } => 23,
            },
            Frame::Service(service, _) => service.row().kind.0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_kinds_keep_their_numbers() {
        let released = "hello welcome confirm goodbye ping append commit heartbeat timeout-now \
                        pre-vote-request vote-request pre-vote vote appended conflict confirmed \
                        open-session write refused read-index read-at read-refused snapshot \
                        received transfer not-transferred offer change-members members-changed \
                        members-not-changed members removed room too-new client watching limits \
                        out-of-memory probe ending no-successor program replicated lags \
                        probe-details introduction";
        assert!(Frame::KINDS.join(" ").starts_with(released), "{:?}", Frame::KINDS);
    }

    #[test]
    fn each_number_has_one_name() {
        for (number, name) in TABLE.iter().map(|row| &row.kind).chain(OTHER_KINDS) {
            assert_eq!(Frame::KINDS[*number], *name);
        }
        assert!(!Frame::KINDS.contains(&""));
    }
}
