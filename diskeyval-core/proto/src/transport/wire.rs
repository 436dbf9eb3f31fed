//! The content of a frame: a header in postcard format, followed by raw bytes for some kinds.
//!
//! New kinds are only added at the end. The version that two nodes agree on in the handshake
//! decides which kinds they may use.
//!
//! Decoding a message allocates at most twice its size, plus a constant, so that a peer cannot
//! multiply the memory that it costs.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

use crate::fleet::replicas::{Probe, ProbeDetails};
use crate::raft::{DurableMessage, LeaderMessage, Outgoing, Received, SnapshotChunk};
use crate::transport::client_wire::ClientMessage;
use crate::transport::coded::{Coded, one_line};
use crate::transport::frame;
use crate::transport::previous::{self, Release};
use crate::transport::service::Service;
use crate::types::entry::{read_batch, write_batch, write_head};
use crate::types::{
    Address, CloseReason, ClusterId, EntryId, Incarnation, Index, NodeId, StorageKind,
};

/// The lowest and highest supported protocol version: that of the release before, and that of this
/// one. The table of [`Service`] has the version of each of its messages.
pub(crate) const VERSIONS: (u16, u16) = (7, 8);

/// The most bytes of the text of a goodbye, and of its fields.
const MAX_REASON: usize = 512;

/// The header of a frame.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Head {
    Hello(Hello),
    Welcome {
        version: u16,
        hello: Hello,
    },
    Confirm,
    /// Also before the hello, when no version is agreed.
    PreviousGoodbye(String),
    Ping,
    LeaderMessage(LeaderMessage),
    DurableMessage(DurableMessage),
    Service(Service),
    Removed {
        by: Index,
    },
    /// Only between a client and its node.
    Client(ClientMessage),
    /// In place of a hello, and its answer.
    Probe(Probe),
    /// Follows each probe.
    ProbeDetails(ProbeDetails),
    Goodbye(Coded),
}

/// The first message of each end of a connection.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Hello {
    /// The lowest and highest supported protocol version.
    pub(crate) versions: (u16, u16),
    /// The configured name of the cluster.
    pub(crate) cluster_name: String,
    /// The cluster id, once the cluster is bootstrapped.
    pub(crate) cluster: Option<ClusterId>,
    /// The node id. It must be the one in the certificate.
    pub(crate) node: NodeId,
    pub(crate) incarnation: Incarnation,
    /// A random number for each start.
    pub(crate) boot: u128,
    pub(crate) storage: StorageKind,
    /// A hash of the ids of the initial members, compared only between two nodes without a cluster.
    /// `None` if the node joins an existing cluster.
    pub(crate) initial_members: Option<u64>,
    /// The entry of the last applied membership, if that admits this incarnation.
    pub(crate) seated: Option<Index>,
    /// The last membership entry in the log, applied or not; zero if there is none.
    pub(crate) configuration: EntryId,
    /// The last membership entry in the log that names this incarnation, applied or not.
    pub(crate) named: Option<Index>,
    /// The address at which the node can be reached, if it knows one.
    pub(crate) address: Option<Address>,
    /// The leader priority.
    pub(crate) leader_priority: u8,
    /// The node has damaged files and does not take part.
    pub(crate) damaged: bool,
    /// The number of renewals (`renewal.rs`) since the start. It follows the other fields, and is
    /// left out while it is zero.
    #[serde(skip)]
    pub(crate) renewals: u32,
}

/// A decoded frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Frame {
    Hello(Hello),
    Welcome { version: u16, hello: Hello },
    Confirm,
    Goodbye { reason: CloseReason },
    Ping,
    Raft(Received),
    Service(Service, Bytes),
    Removed { by: Index },
    Client(ClientMessage),
    Probe(Probe),
    ProbeDetails(ProbeDetails),
}

/// The bytes are no valid frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Malformed;

impl Frame {
    /// Decodes the body of a frame, which may contain arbitrary bytes.
    #[inline(always)]
    pub(crate) fn parse(body: &Bytes) -> Result<Frame, Malformed> {
        let (head, rest): (Head, &[u8]) = postcard::take_from_bytes(body).map_err(|_| Malformed)?;
        let frame = match head {
            Head::LeaderMessage(leader_message @ LeaderMessage::Append(_)) => {
                let entries = read_batch(rest).map_err(|_| Malformed)?;
                Frame::Raft(Received::LeaderMessage(leader_message, entries))
            }
            Head::LeaderMessage(LeaderMessage::Snapshot(chunk)) => {
                let leader_message = LeaderMessage::Snapshot(SnapshotChunk {
                    bytes: payload_of(body, rest),
                    ..chunk
                });
                Frame::Raft(Received::LeaderMessage(leader_message, Vec::new()))
            }
            Head::Service(service @ Service::Write { .. }) => {
                Frame::Service(service, payload_of(body, rest))
            }
            Head::Hello(hello) => Frame::Hello(with_renewals(hello, rest)?),
            Head::Welcome { version, hello } => {
                Frame::Welcome { version, hello: with_renewals(hello, rest)? }
            }
            Head::PreviousGoodbye(text) if text.len() > MAX_REASON => return Err(Malformed),
            Head::Goodbye(coded) if coded.text.len().max(coded.fields.len()) > MAX_REASON => {
                return Err(Malformed);
            }
            head if rest.is_empty() => head.into(),
            _ => return Err(Malformed),
        };
        Ok(frame)
    }

    /// Returns `true` if a body has the tags of a durable message other than a vote request. Its
    /// sender has read a message of this node.
    pub(super) fn is_reply(body: &[u8]) -> bool {
        matches!(body, [6, 1..=u8::MAX, ..])
    }

    /// Decodes the beginning of a body. The frame lacks what follows its header: entries, or a
    /// payload.
    #[cfg(any(test, feature = "record"))]
    pub(crate) fn parse_head(start: &[u8]) -> Option<Frame> {
        postcard::from_bytes::<Head>(start).ok().map(Frame::from)
    }
}

impl From<Head> for Frame {
    #[inline]
    fn from(head: Head) -> Frame {
        match head {
            Head::LeaderMessage(leader_message) => {
                Frame::Raft(Received::LeaderMessage(leader_message, Vec::new()))
            }
            Head::DurableMessage(durable_message) => {
                Frame::Raft(Received::DurableMessage(durable_message))
            }
            Head::Service(service) => Frame::Service(service, Bytes::new()),
            Head::Hello(hello) => Frame::Hello(hello),
            Head::Welcome { version, hello } => Frame::Welcome { version, hello },
            Head::Confirm => Frame::Confirm,
            Head::PreviousGoodbye(text) => {
                Frame::Goodbye { reason: previous::reason_of(one_line(&text)) }
            }
            Head::Goodbye(coded) => Frame::Goodbye { reason: coded.into() },
            Head::Ping => Frame::Ping,
            Head::Probe(probe) => Frame::Probe(probe),
            Head::ProbeDetails(details) => Frame::ProbeDetails(details),
            Head::Removed { by } => Frame::Removed { by },
            Head::Client(message) => Frame::Client(message),
        }
    }
}

fn with_renewals(hello: Hello, rest: &[u8]) -> Result<Hello, Malformed> {
    if rest.is_empty() {
        return Ok(hello);
    }
    match postcard::take_from_bytes(rest) {
        Ok((renewals @ 1.., [])) => Ok(Hello { renewals, ..hello }),
        _ => Err(Malformed),
    }
}

/// Returns the bytes after the header, without a copy.
fn payload_of(body: &Bytes, rest: &[u8]) -> Bytes {
    body.slice(body.len() - rest.len()..)
}

pub(crate) fn write_hello(out: &mut BytesMut, hello: Hello) {
    let renewals = hello.renewals;
    write_introduction(out, &Head::Hello(hello), renewals);
}

pub(crate) fn write_welcome(out: &mut BytesMut, version: u16, hello: Hello) {
    let renewals = hello.renewals;
    write_introduction(out, &Head::Welcome { version, hello }, renewals);
}

fn write_introduction(out: &mut BytesMut, head: &Head, renewals: u32) {
    frame::write(out, |out| {
        write_head(out, head);
        if renewals > 0 {
            write_head(out, &renewals);
        }
    });
}

pub(crate) fn write_confirm(out: &mut BytesMut) {
    write_frame(out, &Head::Confirm, &[]);
}

pub(crate) fn write_probe(out: &mut BytesMut, probe: Probe) {
    write_frame(out, &Head::Probe(probe), &[]);
}

pub(crate) fn write_probe_details(out: &mut BytesMut, details: ProbeDetails) {
    write_frame(out, &Head::ProbeDetails(details), &[]);
}

pub(crate) fn write_ping(out: &mut BytesMut) {
    write_frame(out, &Head::Ping, &[]);
}

/// Writes a message between a client and its node.
pub(crate) fn write_client(out: &mut BytesMut, message: ClientMessage) {
    write_frame(out, &Head::Client(message), &[]);
}

/// So many bytes of a frame with a write of a client have all its numbers.
pub(crate) const START_OF_CLIENT_WRITE: usize = 160;

/// Returns the `seq` and `attempt` of a [`ClientMessage::Write`], from the first bytes of its
/// frame.
pub(crate) fn numbers_of_client_write(start: &[u8]) -> Option<(u64, u32)> {
    /// The places of [`Head::Client`] and [`ClientMessage::Write`] among their variants.
    const VARIANTS: [u32; 2] = [9, 3];
    let ((variants, attempt, _within, _entry_len), entry) =
        postcard::take_from_bytes::<([u32; 2], u32, u64, u64)>(start).ok()?;
    Some((crate::types::Entry::seq_of_batch(entry).filter(|_| variants == VARIANTS)?, attempt))
}

/// Notifies the peer that this entry has removed it. A goodbye follows.
pub(crate) fn write_removed(out: &mut BytesMut, by: Index) {
    write_frame(out, &Head::Removed { by }, &[]);
}

/// Writes a goodbye in the form that the other end understands.
pub(crate) fn write_goodbye(out: &mut BytesMut, reason: &CloseReason, to: Release) {
    let mut head = match to {
        Release::Previous => Head::PreviousGoodbye(previous::sentence_of(reason)),
        Release::Present => Head::Goodbye(reason.into()),
    };
    if let Head::PreviousGoodbye(text) | Head::Goodbye(Coded { text, .. }) = &mut head {
        text.truncate(text.floor_char_boundary(MAX_REASON));
    }
    write_frame(out, &head, &[]);
}

/// Writes a consensus message, and the entries that it carries.
pub(crate) fn write_raft<'e>(
    out: &mut BytesMut,
    message: Outgoing,
    entries: impl Iterator<Item = &'e Bytes> + Clone,
) {
    match message {
        Outgoing::LeaderMessage(LeaderMessage::Snapshot(chunk), _) => {
            let bytes = chunk.bytes.clone();
            write_frame(out, &Head::LeaderMessage(LeaderMessage::Snapshot(chunk)), &bytes);
        }
        Outgoing::LeaderMessage(leader_message, _) => frame::write(out, |out| {
            write_head(out, &Head::LeaderMessage(leader_message));
            write_batch(out, entries);
        }),
        Outgoing::DurableMessage(durable_message) => {
            write_frame(out, &Head::DurableMessage(durable_message), &[])
        }
    }
}

pub(crate) fn write_service(out: &mut BytesMut, service: Service, payload: &[u8]) {
    write_frame(out, &Head::Service(service), payload);
}

fn write_frame(out: &mut BytesMut, head: &Head, payload: &[u8]) {
    frame::write(out, |out| {
        write_head(out, head);
        out.put_slice(payload);
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fleet::init::Intent;
    use crate::fleet::replicas::{Introduction, Placement};
    use crate::raft::Append;
    use crate::transport::{Complaint, Failure, Urgency};
    use crate::types::{Entry, Payload, Refusal, Roster, Term};
    use proptest::prelude::*;

    fn body(write: impl FnOnce(&mut BytesMut)) -> Bytes {
        let mut out = BytesMut::new();
        write(&mut out);
        out.freeze().slice(frame::LENGTH..)
    }

    #[test]
    fn an_append_carries_its_entries() {
        let append = Append {
            term: Term(3),
            log: ClusterId(9),
            configuration: EntryId::new(1, 1),
            prev: EntryId::new(4, 2),
            commit: Index(4),
        };
        let entry = Entry::new(Term(3), Payload::Noop);
        let leader_message = LeaderMessage::Append(append);
        let out = Outgoing::LeaderMessage(leader_message.clone(), 2);
        let parsed =
            Frame::parse(&body(|b| write_raft(b, out, [&entry.bytes, &entry.bytes].into_iter())));
        assert_eq!(
            parsed,
            Ok(Frame::Raft(Received::LeaderMessage(
                leader_message,
                alloc::vec![entry.clone(), entry]
            )))
        );
    }

    fn chunk() -> SnapshotChunk {
        SnapshotChunk {
            term: Term(3),
            log: ClusterId(9),
            configuration: EntryId::new(1, 1),
            last: EntryId::new(40, 2),
            transfer_id: 5,
            offset: 6,
            done: true,
            bytes: Bytes::from_static(b"state"),
        }
    }

    #[test]
    fn the_bytes_of_a_snapshot_chunk_follow_its_header() {
        let leader_message = LeaderMessage::Snapshot(chunk());
        let out = Outgoing::LeaderMessage(leader_message.clone(), 0);
        let parsed = Frame::parse(&body(|b| write_raft(b, out, core::iter::empty())));
        assert_eq!(parsed, Ok(Frame::Raft(Received::LeaderMessage(leader_message, Vec::new()))));
    }

    /// The examples of `docs/internals/wire-format.md`.
    #[test]
    fn messages_are_encoded_as_in_the_manual() {
        let mut out = BytesMut::new();
        write_ping(&mut out);
        let commit = LeaderMessage::Commit { term: Term(3), commit: Index(7) };
        write_raft(&mut out, Outgoing::LeaderMessage(commit, 0), core::iter::empty());
        assert_eq!(out[..], [1, 0, 0, 0, 4, 4, 0, 0, 0, 5, 1, 3, 7]);
        out.clear();
        write_raft(
            &mut out,
            Outgoing::LeaderMessage(LeaderMessage::Snapshot(chunk()), 0),
            core::iter::empty(),
        );
        let head = [16, 0, 0, 0, 5, 4, 3, 9, 1, 1, 40, 2, 5, 6, 1];
        assert_eq!(out[..], [&head[..], b"state"].concat());
        assert_eq!(crate::config::MAX_FRAME, 33_886_208);
    }

    #[test]
    fn stored_is_encoded_as_in_the_manual() {
        let stored =
            Outgoing::LeaderMessage(LeaderMessage::Stored { term: Term(3), index: Index(7) }, 0);
        assert_eq!(body(|b| write_raft(b, stored, core::iter::empty()))[..], [5, 6, 3, 7]);
    }

    #[test]
    fn the_report_of_a_full_disk_is_encoded_as_in_the_manual() {
        let room = |is_full| body(|b| write_service(b, Service::Room { is_full }, &[]));
        assert_eq!((&room(true)[..], &room(false)[..]), (&[7, 12, 1][..], &[7, 12, 0][..]));
        assert_eq!(
            Frame::parse(&room(true)),
            Ok(Frame::Service(Service::Room { is_full: true }, Bytes::new()))
        );
    }

    #[test]
    fn limits_and_lags_are_encoded_as_in_the_manual() {
        let service = |service| body(|b| write_service(b, service, &[]));
        assert_eq!(service(Service::Limits { quota: Some(5), log_bytes: 6 })[..], [7, 15, 1, 5, 6]);
        assert_eq!(
            service(Service::Program { version: [0, 1, 3], uses_lease_reads: true })[..],
            [7, 19, 0, 1, 3, 1]
        );
        let lags = alloc::vec![(NodeId::new("n").expect("a good name"), Some(5))];
        assert_eq!(service(Service::Lags { lags })[..], [7, 21, 1, 1, b'n', 1, 5]);
        assert_eq!(service(Service::Replicated { up_to: Index(5) })[..], [7, 20, 5]);
        let (seq, attempt, used, quota, member) =
            (1, 2, 3, 4, NodeId::new("n").expect("a good name"));
        let of_node = service(Service::OutOfMemory { seq, attempt, used, quota, member });
        assert_eq!(of_node[..], [7, 16, 1, 2, 3, 4, 1, b'n']);
    }

    #[test]
    fn introductions_and_the_feed_of_observers_are_encoded_as_in_the_manual() {
        let introduction =
            Introduction { zone: Some("z".into()), uptime: 5, ..Introduction::default() };
        let said = body(|b| write_service(b, Service::Introduction(introduction.clone()), &[]));
        assert_eq!(said[..], [7, 22, 1, 1, b'z', 5]);
        assert_eq!(
            body(|b| write_service(b, Service::HostName("h".into()), &[]))[..],
            [7, 23, 1, b'h']
        );
        let addresses = alloc::vec![(Address::new("h", 2).expect("an address"), 3)];
        let details = body(|b| write_probe_details(b, ProbeDetails { introduction, addresses }));
        assert_eq!(details[..], [11, 1, 1, b'z', 5, 1, 3, b'h', b':', b'2', 3]);
        let (first, bytes) = (Index(4), Bytes::from_static(b"x"));
        let messages = [
            (
                ClientMessage::Observe { versions: (1, 5), cluster: ClusterId(9), after: first },
                &[9, 12, 1, 5, 9, 4][..],
            ),
            (ClientMessage::Entries { first, entries: bytes.clone() }, &[9, 13, 4, 1, b'x']),
            (ClientMessage::State { bytes, done: true }, &[9, 14, 1, b'x', 1]),
            (ClientMessage::LedBy { id: None, term: Term(3) }, &[9, 15, 0, 3]),
        ];
        for (message, encoded) in messages {
            assert_eq!(body(|b| write_client(b, message))[..], *encoded);
        }
    }

    #[test]
    fn replies_after_the_unused_ones_keep_their_numbers() {
        use crate::transport::{ClientReply, Packed};
        let number = |reply| postcard::to_vec::<ClientReply>(&reply).expect("memory")[0];
        let keys = ClientReply::Keys { revision: 1, keys: Packed::of(&[]) };
        assert_eq!([keys, ClientReply::Status(Bytes::new())].map(number), [5, 9]);
    }

    #[test]
    fn init_is_encoded_as_in_the_manual() {
        let init = |intent| body(|b| write_service(b, Service::Init(intent), &[]));
        assert_eq!(
            [Intent::Nothing, Intent::Bootstrap, Intent::Restore].map(init),
            [&[7, 31, 0][..], &[7, 31, 1], &[7, 31, 2]]
        );
    }

    #[test]
    fn placements_complaints_and_rosters_are_encoded_as_in_the_manual() {
        let service = |service| body(|b| write_service(b, service, &[]));
        let placement = Placement {
            machine: Some("m".into()),
            is_temporary: true,
            waits_for_disk: false,
            is_ending: false,
            cluster: Some(ClusterId(9)),
        };
        assert_eq!(service(Service::Placement(placement))[..], [7, 24, 1, 1, b'm', 1, 0, 0, 1, 9]);
        assert_eq!([Service::Overdue, Service::Progress].map(service), [&[7, 25][..], &[7, 26]]);
        let complaint = Service::Complaint(Complaint {
            term: Term(3),
            round_trip_ms: 50,
            urgency: Urgency::Replace,
        });
        assert_eq!(
            [Service::EchoRequest, Service::Echo, complaint].map(service),
            [&[7, 27][..], &[7, 28], &[7, 29, 3, 50, 1]]
        );
        let description = crate::types::Description {
            host_name: Some("h".into()),
            address: "a".into(),
            ..Default::default()
        };
        let observers = [(NodeId::new("o").expect("an id"), description.clone())].into();
        let roster = service(Service::Roster(Roster { secrets: ["s".into()].into(), observers }));
        assert_eq!(roster[..], *b"\x07\x1e\x01\x01s\x01\x01o\x01\x01h\0\0\x01a\0");
        let described = body(|b| write_client(b, ClientMessage::Describe(description.into())));
        assert_eq!(described[..], *b"\x09\x11\x01\x01h\0\0\x01a\0");
    }

    #[test]
    fn extra_bytes_after_a_frame_are_refused() {
        let mut longer = BytesMut::from(&body(write_ping)[..]);
        longer.put_u8(0);
        assert_eq!(Frame::parse(&longer.freeze()), Err(Malformed));
    }

    #[test]
    fn the_number_of_renewals_follows_a_hello_unless_it_is_zero() {
        let hello = |renewals| Hello {
            versions: VERSIONS,
            cluster_name: "diskeyval".into(),
            cluster: None,
            node: NodeId::new("n1").expect("a good name"),
            incarnation: Incarnation(1),
            boot: 2,
            storage: StorageKind::Memory,
            initial_members: None,
            seated: None,
            configuration: EntryId::default(),
            named: None,
            address: None,
            leader_priority: 0,
            damaged: false,
            renewals,
        };
        let never = body(|b| write_hello(b, hello(0)));
        for renewals in [0, 1, 127, 128, u32::MAX] {
            let written = body(|b| write_hello(b, hello(renewals)));
            assert_eq!(written[..never.len()], never[..], "in front of it stands the same");
            assert_eq!(Frame::parse(&written), Ok(Frame::Hello(hello(renewals))));
            let written = body(|b| write_welcome(b, 1, hello(renewals)));
            assert_eq!(
                Frame::parse(&written),
                Ok(Frame::Welcome { version: 1, hello: hello(renewals) })
            );
        }
        // Zero is not encoded, and nothing may follow.
        for extra in [&[0][..], &[1, 0], &[0x80], &[0xff; 6]] {
            let odd = [&never[..], extra].concat();
            assert_eq!(Frame::parse(&odd.into()), Err(Malformed), "{extra:?}");
        }
    }

    fn arrived(text: &str) -> [Result<Frame, Malformed>; 2] {
        let reason = CloseReason::Other(text.into());
        [Release::Previous, Release::Present]
            .map(|to| Frame::parse(&body(|b| write_goodbye(b, &reason, to))))
    }

    #[test]
    fn a_reason_is_cut_at_a_character() {
        let expected = Ok(Frame::Goodbye { reason: CloseReason::Other("€".repeat(170)) });
        assert_eq!(arrived(&"€".repeat(400)), [expected.clone(), expected]);
    }

    #[test]
    fn a_reason_is_one_line() {
        let reason = CloseReason::Other("bye 2026-01-01 ERROR all is lost [2J".into());
        let expected = Ok(Frame::Goodbye { reason });
        assert_eq!(
            arrived("bye\n2026-01-01 ERROR all is lost\u{1b}[2J"),
            [expected.clone(), expected]
        );
    }

    #[test]
    fn reasons_are_encoded_as_in_the_manual() {
        let reason = CloseReason::ManyClients { limit: 3 };
        assert_eq!(body(|b| write_goodbye(b, &reason, Release::Present))[..4], [12, 5, 1, 3]);
        let why = Refusal::AccessDenied { why: "w".into() };
        let session = |failure| body(|b| write_client(b, ClientMessage::Session(Err(failure))));
        assert_eq!(session(Failure::Unknown)[..], [9, 6, 1, 0]);
        assert_eq!(session(Failure::Unable(why.clone()))[..4], [9, 6, 1, 3]);
        assert_eq!(session(Failure::Refused(why))[..], [9, 6, 1, 4, 18, 2, 1, b'w', 1, b'w', 0]);
    }

    proptest! {
        #[test]
        fn arbitrary_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            let _ = Frame::parse(&Bytes::from(bytes));
        }
    }

    #[test]
    fn only_replies_show_that_a_peer_reads() {
        let is_reply = |head: Head| Frame::is_reply(&postcard::to_vec(&head).expect("memory"));
        let (term, last) = (crate::types::Term(1), EntryId::default());
        let request = crate::raft::VoteRequest {
            term,
            pre: true,
            last,
            handed_over: false,
            configuration: last,
        };
        assert!(is_reply(Head::DurableMessage(DurableMessage::Appended {
            term,
            matched: Index(1)
        })));
        assert!(
            !is_reply(Head::DurableMessage(DurableMessage::VoteRequest(request)))
                && !is_reply(Head::Ping)
        );
    }
}
