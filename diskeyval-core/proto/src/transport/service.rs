//! The messages between nodes besides consensus, in one table.
//!
//! A new message is a variant at the end of [`Service`], with its row. It also needs a line in
//! `inspect/print.rs`, in `fuzz/src/write.rs` and in `docs/internals/wire-format.md`.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::SurveyMessage;
use crate::bounded::bounded;
use crate::fleet::init::Intent;
use crate::fleet::replicas::{Introduction, Placement};
use crate::raft::{ReconfigureError, TransferError};
use crate::types::{Index, MAX_KNOWN, Member, MemberChange, NodeId, Roster, Term};

/// What is known of a message besides its fields.
pub(super) struct Row {
    /// The number on the wire, which is the position of the variant.
    number: usize,
    /// The first supported protocol version that has the message.
    since: u16,
    class: Class,
    /// The number and the name in flight recordings and traces. Several messages can share them.
    #[cfg(any(test, feature = "record", feature = "inspect"))]
    pub(super) kind: (usize, &'static str),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    /// A request that only a leader can carry out.
    ToLeader,
    /// A notification that is repeated without new content, so that traces leave it out.
    Routine,
    /// An answer, or another notification.
    Other,
}

/// Defines the enum, [`TABLE`] with the row of each variant, and the way from a message to its row.
macro_rules! with_table {
    (
        $(#[$meta:meta])*
        $visibility:vis enum $name:ident {$(
            $(#[doc = $doc:literal])+
            #[row(
                $number:literal, since $since:literal, $class:ident,
                kind $kind:literal $kind_name:literal
            )]
            $variant:ident $({ $($named:tt)* })? $(( $($unnamed:tt)* ))?,
        )*}
    ) => {
        $(#[$meta])*
        $visibility enum $name {$(
            $(#[doc = $doc])+
            $variant $({ $($named)* })? $(( $($unnamed)* ))?,
        )*}

        pub(super) const TABLE: &[Row] = &[$(Row {
            number: $number,
            since: $since,
            class: Class::$class,
            #[cfg(any(test, feature = "record", feature = "inspect"))]
            kind: ($kind, $kind_name),
        },)*];

        impl $name {
            pub(super) fn row(&self) -> &'static Row {
                match self {
                    $($name::$variant { .. } => &TABLE[$number],)*
                }
            }
        }
    };
}

with_table! {
    /// Messages between nodes besides consensus: requests to the leader, answers, and
    /// notifications.
    #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    pub(crate) enum Service {
        /// Open a session for me. The log entry is the answer.
        #[row(0, since 7, ToLeader, kind 16 "open-session")]
        OpenSession,
        /// Append the write in the payload to the log. The log entry or `Refused` is the answer.
        #[row(1, since 7, ToLeader, kind 17 "write")]
        Write { seq: u64, attempt: u32 },
        /// This attempt was not appended to the log.
        #[row(2, since 7, Other, kind 18 "refused")]
        Refused { seq: u64, attempt: u32, why: WriteRejection },
        /// Send me a read index: one that reflects every write acknowledged before now. With
        /// `by_lease`, a valid lease is enough.
        #[row(3, since 7, ToLeader, kind 19 "read-index")]
        Read { question: u64, by_lease: bool },
        /// You can read once you have applied this index.
        #[row(4, since 7, Other, kind 20 "read-at")]
        ReadAt { question: u64, index: Index },
        /// I am not the leader.
        #[row(5, since 7, Other, kind 21 "read-refused")]
        ReadRefused { question: u64 },
        /// Transfer leadership to this member, or to the most up-to-date one. The next election or
        /// `NotTransferred` is the answer.
        #[row(6, since 7, ToLeader, kind 24 "transfer")]
        Transfer { question: u64, to: Option<NodeId> },
        /// The transfer was refused or has failed.
        #[row(7, since 7, Other, kind 25 "not-transferred")]
        NotTransferred { question: u64, why: TransferError },
        /// Change the members within this number of milliseconds. `Changed` or `NotReconfigured` is
        /// the answer.
        #[row(8, since 7, ToLeader, kind 27 "change-members")]
        ChangeMembers { question: u64, change: MemberChange, within: u64 },
        /// The members are as requested, by this entry at the latest.
        #[row(9, since 7, Other, kind 28 "members-changed")]
        Changed { question: u64, at: Index },
        /// The change was refused or has failed.
        #[row(10, since 7, Other, kind 29 "members-not-changed")]
        NotReconfigured { question: u64, why: ReconfigureError, detail: String },
        /// These are the members that you may want to contact, because you are not admitted.
        #[row(11, since 7, Other, kind 30 "members")]
        Members {
            #[serde(deserialize_with = "bounded::<MAX_KNOWN, _, _>")]
            known: Vec<Member>,
        },
        /// My disk is full, or has room again.
        #[row(12, since 7, Other, kind 32 "room")]
        Room { is_full: bool },
        /// This attempt was not appended to the log, because not all members understand such a
        /// write yet.
        #[row(13, since 7, Other, kind 33 "too-new")]
        TooNew { seq: u64, attempt: u32, why: String },
        /// Programs of mine watch for changes, or no longer: tell me at once what is committed.
        #[row(14, since 7, Other, kind 35 "watching")]
        Watching { is_watching: bool },
        /// My quota and my `logBytes`. No quota: I am starting, and the quota that you know still
        /// holds.
        #[row(15, since 7, Other, kind 36 "limits")]
        Limits { quota: Option<u64>, log_bytes: u64 },
        /// This attempt was not appended to the log, because of the quota of this member.
        #[row(16, since 7, Other, kind 37 "out-of-memory")]
        OutOfMemory { seq: u64, attempt: u32, used: u64, quota: u64, member: NodeId },
        /// I am about to stop: replace me. With `leaves`, remove me even without a successor.
        #[row(17, since 7, Other, kind 39 "ending")]
        Ending { leaves: bool },
        /// No node sends this. It keeps the numbers of the later messages, and its name in flight
        /// recordings.
        #[row(18, since 7, Other, kind 40 "no-successor")]
        Unused,
        /// The version of my program, and whether I answer reads by a lease. If not, replace me at
        /// once when this link breaks.
        #[row(19, since 7, Routine, kind 41 "program")]
        Program { version: [u16; 3], uses_lease_reads: bool },
        /// Every member holds the entries up to this one, so no node need keep them in memory.
        #[row(20, since 7, Other, kind 42 "replicated")]
        Replicated { up_to: Index },
        /// These members have not caught up, and lack so many committed entries, if I know that.
        #[row(21, since 7, Routine, kind 43 "lags")]
        Lags {
            #[serde(deserialize_with = "bounded::<MAX_KNOWN, _, _>")]
            lags: Vec<(NodeId, Option<u64>)>,
        },
        /// My zone and my uptime. Only with discovery.
        #[row(22, since 7, Routine, kind 45 "introduction")]
        Introduction(Introduction),
        /// The name of my host, for people. It follows the introduction.
        #[row(23, since 7, Routine, kind 45 "introduction")]
        HostName(String),
        /// Where my data is. It follows the introduction, and the details of a probe.
        #[row(24, since 7, Routine, kind 44 "probe-details")]
        Placement(Placement),
        /// I am ending, and have waited for half of my time without progress, or will soon be
        /// killed.
        #[row(25, since 7, Other, kind 39 "ending")]
        Overdue,
        /// From a leader: a member that catches up has made progress. To a leader: I have written
        /// more of a snapshot.
        #[row(26, since 7, Other, kind 39 "ending")]
        Progress,
        /// Answer at once with `Echo`.
        #[row(27, since 7, Routine, kind 4 "ping")]
        EchoRequest,
        /// The answer to `EchoRequest`.
        #[row(28, since 7, Routine, kind 4 "ping")]
        Echo,
        /// My leader is much slower than a majority without it.
        #[row(29, since 7, Other, kind 43 "lags")]
        Complaint(Complaint),
        /// My secrets and my observers, after each change.
        #[row(30, since 7, Routine, kind 45 "introduction")]
        Roster(Roster),
        /// What an operator asks of me now. Fixed members send each change. With discovery, it ends
        /// the answer to a probe.
        #[row(31, since 7, Other, kind 46 "init")]
        Init(Intent),
        /// A question between Redis servers, or a reply to it.
        #[row(32, since 8, Other, kind 48 "survey")]
        Survey(SurveyMessage),
        /// Answer at once with `Date`. The dates of these voters were ahead by so many milliseconds
        /// when I asked last.
        #[row(33, since 8, Routine, kind 4 "ping")]
        DateRequest {
            question: u64,
            #[serde(deserialize_with = "bounded::<MAX_KNOWN, _, _>")]
            wrong: Vec<(NodeId, i64)>,
        },
        /// My date, in milliseconds since 1970, if I know it.
        #[row(34, since 8, Routine, kind 4 "ping")]
        Date { question: u64, date: Option<u64> },
        /// My disk hangs, and I have your log up to this entry in memory. That promises nothing.
        #[row(35, since 8, Routine, kind 43 "lags")]
        Holds { term: Term, index: Index },
        /// I reach you, but not these voters, so neither they nor I should lead.
        #[row(36, since 8, Other, kind 43 "lags")]
        Unreachable {
            #[serde(deserialize_with = "bounded::<MAX_KNOWN, _, _>")]
            voters: Vec<NodeId>,
        },
    }
}

/// The number of different messages.
pub const SERVICE_MESSAGES: usize = TABLE.len();

const _: () = {
    let mut position = 0;
    while position < SERVICE_MESSAGES {
        assert!(
            TABLE[position].number == position,
            "a new message goes to the end, with the next number"
        );
        position += 1;
    }
};

impl Service {
    /// Returns the first supported protocol version that has this message.
    pub(crate) fn version(&self) -> u16 {
        self.row().since
    }

    /// Returns `true` for requests to a leader, and `false` for answers and notifications.
    pub(crate) fn is_asked_of_a_leader(&self) -> bool {
        self.row().class == Class::ToLeader
    }

    /// Returns `true` for messages that are repeated all the time without new content.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn is_routine(&self) -> bool {
        self.row().class == Class::Routine
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Complaint {
    pub(crate) term: Term,
    pub(crate) round_trip_ms: u64,
    pub(crate) urgency: Urgency,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) enum Urgency {
    /// The leader has changed lately, so the voter still waits.
    BackingOff,
    /// The leader should yield.
    Replace,
    /// Also a preferred leader should yield.
    CallsFail,
}

/// Why a leader rejected a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum WriteRejection {
    /// The node does not lead, or is transferring leadership.
    NotLeader,
    /// There are too many uncommitted entries.
    Overloaded,
    /// The log is full.
    LogFull,
    /// No honest node sends such a write.
    Invalid,
    /// The leader's disk is full.
    DiskFull,
}
