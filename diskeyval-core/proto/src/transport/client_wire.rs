//! Messages between a client and its node.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::marker::PhantomData;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::SurveyMessage;
use super::coded::CodedRefusal;
use super::{previous, sent_status};
use crate::bounded::bounded;
use crate::io::Read;
use crate::types::{
    BatchResult, Cause, ClientKey, ClusterId, Description, Index, KeyRange, LeaseId, Lookup,
    Lookups, MAX_KNOWN, MAX_OPERATIONS, Member, NodeId, Position, RangeLookup, RangeQuery, Refusal,
    Status, Term, Update, Versioned,
};

/// The lowest and highest supported version of these messages: that of the release before, and that
/// of this one.
pub(crate) const CLIENT_VERSIONS: (u16, u16) = (8, 9);

/// The most keys of one question, and their bytes with three more for each. Every node takes a
/// message of this size.
pub(crate) const MOST_LOOKED_UP: usize = 1 << 14;
pub(crate) const MOST_LOOKED_UP_BYTES: usize = 1 << 20;

/// The most first pages, and the most next pages, that one client can wait for. All may be found in
/// one turn, and a next page cannot be refused once it is found.
pub(crate) const MAX_PAGES_BY_STAGE: [usize; 2] = [256, 16];

/// A message. Those of the client come first, then those of the node.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum ClientMessage {
    /// The first message. `Welcome` or a goodbye is the answer.
    Hello { versions: (u16, u16), key: ClientKey },
    /// Grant a session that lives for so many milliseconds, or renew this one. `Session` is the
    /// answer.
    OpenSession { session: Option<LeaseId>, ttl: u64 },
    /// The session is not needed any more.
    EndSession { session: LeaseId },
    /// Carry out the batch in this log entry within so many milliseconds. `Written` is the answer.
    Write { attempt: u32, within: u64, entry: Bytes },
    /// Answer this question within so many milliseconds, from a state that is not older than this
    /// revision.
    Ask { question: u64, within: u64, seen: u64, what: ClientQuestion },

    /// The first message of the node, with the members that it knows.
    Welcome {
        version: u16,
        cluster: ClusterId,
        #[serde(deserialize_with = "bounded::<MAX_KNOWN, _, _>")]
        members: Vec<Member>,
    },
    /// The session that was granted or renewed. `None`: it has ended.
    Session(Result<Option<LeaseId>, Failure>),
    /// The result of a write. Without a result of any operation, the session has ended.
    Written { seq: u64, attempt: u32, result: Result<BatchResult, Failure> },
    /// The answer to a question, and up to which revision the node has applied the log.
    Answer { question: u64, applied: u64, answer: Result<ClientReply, Failure> },
    /// The members have changed. These are all.
    Members(#[serde(deserialize_with = "bounded::<MAX_KNOWN, _, _>")] Vec<Member>),
    /// As `Written`, with the value that the batch has read back.
    ReadBack { seq: u64, attempt: u32, result: BatchResult, value: Bytes },
    /// The release before sends this in place of some `Written`.
    PreviousOutOfMemory(previous::OutOfMemory),

    /// The first message of an observer, which has the certificate of a node. It wants the entries
    /// of this cluster after `after`. `Welcome` or a goodbye is the answer.
    Observe { versions: (u16, u16), cluster: ClusterId, after: Index },
    /// For an observer: the next committed entries, as in an append. Each comes before any answer
    /// that depends on it.
    Entries { first: Index, entries: Bytes },
    /// For an observer: the next bytes of a snapshot, in place of entries.
    State { bytes: Bytes, done: bool },
    /// For an observer: the leader that the node knows, after the entries that the node has
    /// applied. A new term also comes before them.
    LedBy { id: Option<NodeId>, term: Term },
    /// The release before sends this in place of some `Written`.
    PreviousRejected(previous::Rejected),
    /// From an observer: what people shall see of it, after the welcome and after each change.
    Describe(Box<Description>),
    /// Between an observer and its member, in both directions. Version 9.
    Survey(SurveyMessage),
    /// The node has lost contact with its cluster, or has it again. As the answer to a hello, the
    /// welcome follows with the contact. Version 9.
    Contact { is_lost: bool },
}

impl ClientMessage {
    /// Returns about how much memory the keys, values and results of an answer take.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            ClientMessage::Answer { answer: Ok(reply), .. } => match reply {
                ClientReply::Value(found) => found.as_ref().map_or(0, |found| found.value.len()),
                ClientReply::Page { pairs, .. } => pairs.bytes.len(),
                ClientReply::Updates { updates, .. } => updates.bytes.len(),
                ClientReply::Status(bytes) | ClientReply::Chunk(bytes) => bytes.len(),
                ClientReply::PreviousStatus(status) => status.bytes(),
                ClientReply::Keys { keys, .. } => keys.bytes.len(),
                ClientReply::Reads { keys, ranges, .. } => keys.bytes.len() + ranges.bytes.len(),
                ClientReply::Gap(_) | ClientReply::Unused4 | ClientReply::Unused6 => 0,
            },
            ClientMessage::ReadBack { value, .. }
            | ClientMessage::Survey(
                SurveyMessage::Ask { question: value, .. }
                | SurveyMessage::Reply { reply: value, .. },
            ) => value.len(),
            ClientMessage::Written { result: Ok(result), .. } => size_of_val(&result.results[..]),
            _ => 0,
        }
    }
}

/// What a client wants to know.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum ClientQuestion {
    Get {
        key: Bytes,
        read: Consistency,
    },
    Scan {
        scan: PartOfScan,
        read: Consistency,
    },
    /// The next page of a scan. The node has numbered it.
    NextPage(u64),
    Watch {
        range: Bounds,
        after: Place,
    },
    Status,
    /// Several keys of one state.
    Keys {
        #[serde(deserialize_with = "bounded::<MOST_LOOKED_UP, _, _>")]
        keys: Vec<Bytes>,
        read: Consistency,
    },
    /// Several keys and ranges of one state.
    Reads {
        #[serde(deserialize_with = "bounded::<MOST_LOOKED_UP, _, _>")]
        keys: Vec<Bytes>,
        #[serde(deserialize_with = "bounded::<MAX_OPERATIONS, _, _>")]
        ranges: Vec<PartOfRange>,
        read: Consistency,
    },
    /// As `Scan`, for the entries of a feed whose prefix has this length. Version 9.
    ScanOfFeed {
        scan: PartOfScan,
        read: Consistency,
        prefix_len: u32,
    },
    /// As `Reads`. Each range says whether its values are left empty. Version 9.
    Listings {
        #[serde(deserialize_with = "bounded::<MOST_LOOKED_UP, _, _>")]
        keys: Vec<Bytes>,
        #[serde(deserialize_with = "bounded::<MAX_OPERATIONS, _, _>")]
        ranges: Vec<(PartOfRange, bool)>,
        read: Consistency,
    },
    /// A line of the control socket, or nothing for the next part of its answer. Version 9.
    Line(Bytes),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct PartOfScan {
    pub(crate) range: Bounds,
    pub(crate) limit: u32,
    pub(crate) reversed: bool,
    pub(crate) keys_only: bool,
    pub(crate) count_only: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct PartOfRange {
    range: Bounds,
    limit: u32,
    reversed: bool,
}

impl From<&RangeQuery> for PartOfRange {
    fn from(query: &RangeQuery) -> PartOfRange {
        PartOfRange { range: (&query.range).into(), limit: query.limit, reversed: query.reversed }
    }
}

impl From<PartOfRange> for RangeQuery {
    fn from(PartOfRange { range, limit, reversed }: PartOfRange) -> RangeQuery {
        RangeQuery { range: range.into(), reversed, limit, keys_only: false }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum ClientReply {
    Value(Option<FoundValue>),
    /// With the number of the next page.
    Page {
        revision: u64,
        pairs: Packed<(Bytes, FoundValue)>,
        count: u64,
        next: Option<u64>,
    },
    Updates {
        updates: Packed<Change>,
        place: Place,
    },
    /// Updates before this position are no longer known.
    Gap(Place),
    /// No node sends this. It keeps the numbers of the later replies.
    Unused4,
    /// In the order of the question.
    Keys {
        revision: u64,
        keys: Packed<FoundKey>,
    },
    /// Likewise.
    Unused6,
    /// The release before sends this in place of `Status`.
    PreviousStatus(previous::PackedStatus),
    /// In the order of the question.
    Reads {
        revision: u64,
        keys: Packed<FoundKey>,
        ranges: Packed<FoundRange>,
    },
    /// Still encoded, as a [`Packed`] list is (`sent_status.rs`).
    Status(Bytes),
    /// A part of the answer to a command. Version 9.
    Chunk(Bytes),
}

impl ClientReply {
    /// Returns the reply to a question for keys and ranges.
    pub(crate) fn of_lookups(Lookups { revision, keys, ranges }: Lookups) -> ClientReply {
        let keys = Packed::of(&keys.into_iter().map(Into::into).collect::<Vec<_>>());
        if ranges.is_empty() {
            return ClientReply::Keys { revision, keys };
        }
        let ranges = Packed::of(&ranges.into_iter().map(Into::into).collect::<Vec<_>>());
        ClientReply::Reads { revision, keys, ranges }
    }

    /// Returns the keys and ranges in this reply, if it has them.
    pub(crate) fn lookups(&self) -> Option<Lookups> {
        let (revision, keys, ranges) = match self {
            ClientReply::Keys { revision, keys } => (*revision, keys, Vec::new()),
            ClientReply::Reads { revision, keys, ranges } => (*revision, keys, ranges.unpack()?),
            _ => return None,
        };
        let keys = keys.unpack()?.into_iter().map(Into::into).collect();
        Some(Lookups { revision, keys, ranges: ranges.into_iter().map(Into::into).collect() })
    }

    /// Returns the reply to the question for the status.
    pub(crate) fn of_status(mut status: Status) -> ClientReply {
        status.trouble = status.trouble.take().or(status.sick_members.pop().map(|(_, text)| text));
        ClientReply::Status(sent_status::encode(&status))
    }

    /// Returns the status in this reply, if it has one.
    pub(crate) fn status(&self) -> Option<Status> {
        match self {
            ClientReply::Status(status) => sent_status::decode(status),
            ClientReply::PreviousStatus(status) => status.unpack(),
            _ => None,
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) enum FoundKey {
    Absent,
    Found(FoundValue),
    LeftOut,
}

impl From<Lookup> for FoundKey {
    fn from(key: Lookup) -> FoundKey {
        match key {
            Lookup::Absent => FoundKey::Absent,
            Lookup::Found(found) => FoundKey::Found(found.into()),
            Lookup::LeftOut => FoundKey::LeftOut,
        }
    }
}

impl From<FoundKey> for Lookup {
    fn from(key: FoundKey) -> Lookup {
        match key {
            FoundKey::Absent => Lookup::Absent,
            FoundKey::Found(found) => Lookup::Found(found.into()),
            FoundKey::LeftOut => Lookup::LeftOut,
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct FoundRange {
    count: u64,
    pairs: Vec<(Bytes, FoundKey)>,
}

impl From<RangeLookup> for FoundRange {
    fn from(RangeLookup { count, pairs }: RangeLookup) -> FoundRange {
        FoundRange {
            count,
            pairs: pairs.into_iter().map(|(key, found)| (key, found.into())).collect(),
        }
    }
}

impl From<FoundRange> for RangeLookup {
    fn from(FoundRange { count, pairs }: FoundRange) -> RangeLookup {
        RangeLookup {
            count,
            pairs: pairs.into_iter().map(|(key, found)| (key, found.into())).collect(),
        }
    }
}

/// A list in an answer, still encoded. Only the client that has asked decodes it: its items can
/// take many times the memory of their bytes, and a client could send a node such an answer, too.
#[derive(Serialize, Deserialize)]
pub(crate) struct Packed<T> {
    pub(super) bytes: Bytes,
    of: PhantomData<T>,
}

impl<T: Serialize + DeserializeOwned> Packed<T> {
    pub(crate) fn of(list: &[T]) -> Packed<T> {
        let bytes = postcard::to_vec(list).expect("memory is the only limit");
        Packed { bytes: bytes.into(), of: PhantomData }
    }

    /// Returns `None` if it is no such list.
    pub(crate) fn unpack(&self) -> Option<Vec<T>> {
        postcard::take_from_bytes(&self.bytes)
            .ok()
            .filter(|(_, rest)| rest.is_empty())
            .map(|(list, _)| list)
    }
}

impl<T> Clone for Packed<T> {
    fn clone(&self) -> Packed<T> {
        Packed { bytes: self.bytes.clone(), of: PhantomData }
    }
}

impl<T> PartialEq for Packed<T> {
    fn eq(&self, other: &Packed<T>) -> bool {
        self.bytes == other.bytes
    }
}

impl<T> Eq for Packed<T> {}

impl<T> core::hash::Hash for Packed<T> {
    fn hash<H: core::hash::Hasher>(&self, state: &mut H) {
        self.bytes.hash(state);
    }
}

impl<T> fmt::Debug for Packed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.bytes.len())
    }
}

/// Why a node has not done what a client wants. Unless its effect is unknown, it has none.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "SentFailure", into = "SentFailure")]
pub(crate) enum Failure {
    /// The outcome is unknown.
    Unknown,
    /// This node cannot do it now, but perhaps another one.
    Unable(Refusal),
    /// No other node would do it now.
    Refused(Refusal),
}

/// A failure as it travels.
#[derive(Serialize, Deserialize)]
enum SentFailure {
    Unknown,
    PreviousUnable(String),
    PreviousRefused(String, bool),
    Unable(CodedRefusal),
    Refused(CodedRefusal),
}

impl From<Failure> for SentFailure {
    fn from(failure: Failure) -> SentFailure {
        match &failure {
            Failure::Unknown => SentFailure::Unknown,
            Failure::Unable(why) => SentFailure::Unable(why.into()),
            Failure::Refused(why) => SentFailure::Refused(why.into()),
        }
    }
}

impl From<SentFailure> for Failure {
    fn from(failure: SentFailure) -> Failure {
        match failure {
            SentFailure::Unknown => Failure::Unknown,
            SentFailure::PreviousUnable(why) => previous::unable(why),
            SentFailure::PreviousRefused(why, is_temporary) => previous::refused(why, is_temporary),
            SentFailure::Unable(why) => Failure::Unable(why.into()),
            SentFailure::Refused(why) => Failure::Refused(why.into()),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Consistency {
    Linearizable,
    Lease,
    Local,
}

impl From<Read> for Consistency {
    fn from(read: Read) -> Consistency {
        match read {
            Read::Linearizable => Consistency::Linearizable,
            Read::Lease => Consistency::Lease,
            // The revision travels as the one that the client has seen.
            Read::Local | Read::AtLeast(_) => Consistency::Local,
        }
    }
}

impl From<Consistency> for Read {
    fn from(read: Consistency) -> Read {
        match read {
            Consistency::Linearizable => Read::Linearizable,
            Consistency::Lease => Read::Lease,
            Consistency::Local => Read::Local,
        }
    }
}

/// A range of keys.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Bounds {
    start: Bytes,
    end: Option<Bytes>,
}

impl From<&KeyRange> for Bounds {
    fn from(range: &KeyRange) -> Bounds {
        Bounds { start: range.start().clone(), end: range.end().cloned() }
    }
}

impl From<Bounds> for KeyRange {
    fn from(Bounds { start, end }: Bounds) -> KeyRange {
        KeyRange::new(start, end)
    }
}

/// A position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Place {
    cluster: Option<ClusterId>,
    revision: u64,
}

impl From<Position> for Place {
    fn from(position: Position) -> Place {
        Place { cluster: position.cluster(), revision: position.revision() }
    }
}

impl From<Place> for Position {
    fn from(Place { cluster, revision }: Place) -> Position {
        Position::new(cluster, revision)
    }
}

/// A value with its revision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct FoundValue {
    value: Bytes,
    revision: u64,
}

impl From<Versioned> for FoundValue {
    fn from(Versioned { value, revision }: Versioned) -> FoundValue {
        FoundValue { value, revision }
    }
}

impl From<FoundValue> for Versioned {
    fn from(FoundValue { value, revision }: FoundValue) -> Versioned {
        Versioned { value, revision }
    }
}

/// An update.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Change {
    key: Bytes,
    value: Option<Bytes>,
    revision: u64,
    previous: Option<FoundValue>,
    cause: Reason,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Reason {
    Set,
    Added,
    Expiry,
    Deleted,
    Expired,
}

impl From<Update> for Change {
    fn from(Update { key, value, revision, previous, cause, .. }: Update) -> Change {
        let cause = match cause {
            Cause::Set => Reason::Set,
            Cause::Added => Reason::Added,
            Cause::Expiry => Reason::Expiry,
            Cause::Deleted => Reason::Deleted,
            Cause::Expired => Reason::Expired,
        };
        Change { key, value, revision, previous: previous.map(FoundValue::from), cause }
    }
}

impl From<Change> for Update {
    fn from(Change { key, value, revision, previous, cause }: Change) -> Update {
        let cause = match cause {
            Reason::Set => Cause::Set,
            Reason::Added => Cause::Added,
            Reason::Expiry => Cause::Expiry,
            Reason::Deleted => Cause::Deleted,
            Reason::Expired => Cause::Expired,
        };
        Update::new(key, value, revision, previous.map(Versioned::from), cause)
    }
}
