//! Reasons on the wire: why a connection is closed, and why a request is refused.
//!
//! A reason travels as a fixed code, its fields, and its text. The text is only for a receiver that
//! does not know the code, so it can be reworded. A code is never used again, and a new field goes
//! to the end of its row, where older receivers ignore it.

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::{Bytes, BytesMut};
use serde::{Deserialize, Serialize};

use crate::bounded::bounded;
use crate::types::entry::write_head;
use crate::types::{
    Address, CloseReason, ClusterId, Incarnation, Index, MAX_KNOWN, NodeId, Refusal,
};

/// The code of a reason that travels only as text.
const TEXT: u16 = 0;

/// The names in [`Refusal::TooLarge`] and [`Refusal::Overloaded`], which are static texts.
const NAMES: &[&str] = &[
    "key",
    "value",
    "batch",
    "write",
    "range",
    "bound of a range",
    "list of keys in the ranges of a transaction",
    "bufferBytes",
    "maxOperations",
    "maxReads",
    "maxUncommitted",
    "maxWriteBytes",
    "maxWrites",
    "proposalTimeoutMs",
];

/// Takes the place of a name that is not among [`NAMES`], so that the refusal keeps its variant.
const OTHER_NAME: &str = "request";

/// A reason as it travels.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Coded {
    code: u16,
    pub(super) fields: Bytes,
    pub(super) text: String,
}

/// A refusal as it travels.
#[derive(Serialize, Deserialize)]
pub(super) struct CodedRefusal {
    coded: Coded,
    is_temporary: bool,
}

/// Defines the two directions of a table of codes.
macro_rules! codes {
    (
        $type:ident, $encode:ident, $decode:ident;
        $($code:literal $variant:ident $({ $($field:ident),* })?,)*
        as text: $($other:ident),*
    ) => {
        fn $encode(reason: &$type) -> Coded {
            let mut fields = BytesMut::new();
            let code = match reason {
                $($type::$variant $({ $($field),* })? => {
                    $($($field.write(&mut fields);)*)?
                    $code
                })*
                $($type::$other { .. })|* => TEXT,
            };
            Coded { code, fields: fields.freeze(), text: reason.to_string() }
        }

        fn $decode(coded: &Coded) -> Option<$type> {
            let rest = &mut &coded.fields[..];
            match coded.code {
                $($code => Some($type::$variant $({ $($field: Field::read(rest)?),* })?),)*
                _ => None,
            }
        }
    };
}

codes! {
    CloseReason, encode_close_reason, decode_close_reason;
    1 WrongPeer { wanted, found },
    2 HelloMismatch { claimed },
    3 NotANode,
    4 NotServing,
    5 ManyClients { limit },
    6 OwnName,
    7 NotAMember,
    8 ClusterName { theirs },
    9 OtherCluster { theirs, ours },
    10 MembersDisagree,
    11 Unfounded,
    12 OtherStorage { on_disk },
    13 NameInUse { holder },
    14 Version { theirs },
    15 Superseded,
    16 Removed,
    17 Replaced,
    18 Renewed,
    19 FrameTooLarge { size, limit },
    20 Malformed,
    21 OutOfPlace,
    22 Crowded { limit },
    23 CrowdedByOne { limit },
    24 WentBack { acknowledged },
    25 Silent,
    26 NotReading,
    27 Starting,
    28 Stopping,
    29 NoSuccessor { theirs, ours },
    30 NoCluster,
    31 Cloned { original },
    // These describe the end of a connection at the node that sees it.
    as text: Goodbye, Broken, Tls, Other
}

codes! {
    Refusal, encode_refusal, decode_refusal;
    1 Overloaded { limit },
    2 TooLarge { what, size, limit },
    3 NoQuorum { why },
    4 LogFull { limit },
    5 NotAdmitted { why },
    6 DiskFull,
    7 NoRoom { full },
    8 SessionEnded,
    9 NotYet { why },
    10 NotApplied { why },
    11 BadBatch { why },
    12 BadTtl { given },
    13 LeaseEnded,
    14 LeaseFull,
    15 ReversedRange,
    16 Stopped,
    17 OutOfMemory { used, quota, member },
    18 AccessDenied { why },
    // No call of a client ends with one of these from its node. After `Damaged` and `Halted`, it
    // goes on with another node.
    as text: Damaged, Halted, NotTransferred, MembershipBusy, NotChanged, NothingToRecover,
        NotInitialized, ByNode, Codec, Contended, NotFetched, Blocked
}

impl From<&CloseReason> for Coded {
    fn from(reason: &CloseReason) -> Coded {
        encode_close_reason(reason)
    }
}

impl From<Coded> for CloseReason {
    fn from(coded: Coded) -> CloseReason {
        decode_close_reason(&coded).unwrap_or_else(|| CloseReason::Other(one_line(&coded.text)))
    }
}

impl From<&Refusal> for CodedRefusal {
    fn from(refusal: &Refusal) -> CodedRefusal {
        CodedRefusal { coded: encode_refusal(refusal), is_temporary: refusal.is_temporary() }
    }
}

impl From<CodedRefusal> for Refusal {
    fn from(CodedRefusal { coded, is_temporary }: CodedRefusal) -> Refusal {
        decode_refusal(&coded).unwrap_or(Refusal::ByNode { why: coded.text, is_temporary })
    }
}

/// Replaces control characters. The text of a peer appears in logs, which have one event per line.
pub(super) fn one_line(text: &str) -> String {
    // Unlike `replace`, this allocates once.
    let mut line = String::with_capacity(text.len());
    line.extend(text.chars().map(|char| if char.is_control() { ' ' } else { char }));
    line
}

/// A field of a reason.
trait Field: Sized {
    fn write(&self, out: &mut BytesMut);
    fn read(rest: &mut &[u8]) -> Option<Self>;
}

fn take<'b, T: Deserialize<'b>>(rest: &mut &'b [u8]) -> Option<T> {
    let (value, after) = postcard::take_from_bytes(rest).ok()?;
    *rest = after;
    Some(value)
}

/// Implements [`Field`] for types that travel in the format of postcard.
macro_rules! fields {
    ($($type:ty => $read:expr,)*) => {$(
        impl Field for $type {
            fn write(&self, out: &mut BytesMut) {
                write_head(out, self);
            }

            fn read(rest: &mut &[u8]) -> Option<Self> {
                $read(rest)
            }
        }
    )*};
}

fields! {
    bool => take,
    u64 => take,
    usize => take,
    (u16, u16) => take,
    Duration => take,
    Address => take,
    ClusterId => take,
    Incarnation => take,
    Index => take,
    NodeId => take,
    String => read_text,
    &'static str => read_name,
    Vec<NodeId> => read_nodes,
}

fn read_text(rest: &mut &[u8]) -> Option<String> {
    take(rest).map(one_line)
}

fn read_name(rest: &mut &[u8]) -> Option<&'static str> {
    take(rest).map(static_name)
}

/// Returns the static text that equals the name in a refusal.
pub(super) fn static_name(name: &str) -> &'static str {
    NAMES.iter().copied().find(|known| *known == name).unwrap_or(OTHER_NAME)
}

fn read_nodes(rest: &mut &[u8]) -> Option<Vec<NodeId>> {
    #[derive(Deserialize)]
    struct Nodes(#[serde(deserialize_with = "bounded::<MAX_KNOWN, _, _>")] Vec<NodeId>);
    take(rest).map(|Nodes(nodes)| nodes)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::testkit::id;

    /// Returns each reason that has a code, in the order of the codes.
    pub(in crate::transport) fn close_reasons() -> [CloseReason; 31] {
        use CloseReason::*;
        let (theirs, ours) = (ClusterId(1), ClusterId(2));
        [
            WrongPeer { wanted: id("a"), found: "b".into() },
            HelloMismatch { claimed: id("a") },
            NotANode,
            NotServing,
            ManyClients { limit: 3 },
            OwnName,
            NotAMember,
            ClusterName { theirs: "c".into() },
            OtherCluster { theirs, ours },
            MembersDisagree,
            Unfounded,
            OtherStorage { on_disk: true },
            NameInUse { holder: Incarnation(0xab) },
            Version { theirs: (1, 2) },
            Superseded,
            Removed,
            Replaced,
            Renewed,
            FrameTooLarge { size: 5, limit: 4 },
            Malformed,
            OutOfPlace,
            Crowded { limit: 3 },
            CrowdedByOne { limit: 3 },
            WentBack { acknowledged: Index(7) },
            Silent,
            NotReading,
            Starting,
            Stopping,
            NoSuccessor { theirs, ours },
            NoCluster,
            Cloned { original: Address::new("h", 1).expect("an address") },
        ]
    }

    #[test]
    fn a_close_reason_keeps_its_code_and_arrives_whatever_its_text_is() {
        for (code, reason) in (1..).zip(close_reasons()) {
            let coded = Coded::from(&reason);
            assert_eq!(coded.code, code, "{reason:?}");
            assert_eq!(CloseReason::from(Coded { text: "reworded".into(), ..coded }), reason);
        }
    }

    #[test]
    fn a_refusal_keeps_its_code_and_arrives_whatever_its_text_is() {
        use Refusal::*;
        let why = || String::from("why");
        let refusals = [
            Overloaded { limit: "maxWrites" },
            TooLarge { what: "key", size: 2, limit: 1 },
            NoQuorum { why: why() },
            LogFull { limit: 1 },
            NotAdmitted { why: why() },
            DiskFull,
            NoRoom { full: [id("a"), id("b")].into() },
            SessionEnded,
            NotYet { why: why() },
            NotApplied { why: why() },
            BadBatch { why: why() },
            BadTtl { given: Duration::from_micros(5) },
            LeaseEnded,
            LeaseFull,
            ReversedRange,
            Stopped,
            OutOfMemory { used: 2, quota: 1, member: id("a") },
            AccessDenied { why: why() },
        ];
        for (code, refusal) in (1..).zip(refusals) {
            let mut sent = CodedRefusal::from(&refusal);
            assert_eq!(sent.coded.code, code, "{refusal:?}");
            sent.coded.text = "reworded".into();
            assert_eq!(Refusal::from(sent), refusal);
        }
    }

    #[test]
    fn an_unknown_code_becomes_text_and_an_unknown_field_is_ignored() {
        let coded = |code| Coded { code, fields: [3, 9].to_vec().into(), text: "a\nb".into() };
        assert_eq!(CloseReason::from(coded(999)), CloseReason::Other("a b".into()));
        assert_eq!(CloseReason::from(coded(5)), CloseReason::ManyClients { limit: 3 });
        for is_temporary in [false, true] {
            let refusal = Refusal::from(CodedRefusal { coded: coded(999), is_temporary });
            assert_eq!(refusal, Refusal::ByNode { why: "a\nb".into(), is_temporary });
        }
    }

    #[test]
    fn a_refusal_with_an_unknown_name_keeps_its_variant() {
        let sent = CodedRefusal::from(&Refusal::TooLarge { what: "tag", size: 2, limit: 1 });
        assert_eq!(Refusal::from(sent), Refusal::TooLarge { what: "request", size: 2, limit: 1 });
    }
}
