//! Encoding of log entries. The same bytes are stored in the log, sent to each peer, and kept by
//! the map.
//!
//! ```text
//! entry   = head payload
//! head    = postcard(term, kind and its small fields, lengths)
//! payload = key value?            for a set
//!         | key                   for a delete
//!         | key value expected?   for a compare-and-set
//!         | operations            for a batch, of a client or not, see `batch/encoding.rs`
//! ```

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::fmt;

use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

use crate::types::{
    Action, ClientWrite, ClusterId, Command, Date, Expect, Incarnation, LeaseAction, Level,
    Membership, NodeId, Operations, Term, compact, state_bytes,
};

/// Content of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Payload {
    /// Bootstrap of the cluster. Until it is committed, a later leader repeats it as its first
    /// entry.
    Genesis(Genesis),
    /// Nothing: the first entry of a leader in its term.
    Noop,
    /// Membership from this entry on.
    Members(Membership),
    /// Opens a session for a node.
    OpenSession(Owner),
    /// Write to the store.
    Write(Write),
    /// The time in milliseconds. What is due by then expires.
    Tick(u64),
    /// Ties the time to the date.
    Date(Date),
}

/// Id of a session: the index of the log entry that opened it.
pub(crate) type SessionId = u64;

/// The node and process that opened a session.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Owner {
    pub(crate) node: NodeId,
    pub(crate) incarnation: Incarnation,
    /// Random number of the process: a restarted process has the same stored state, but another
    /// session.
    pub(crate) boot: u128,
}

/// Storage of the log. All members of a cluster have the same kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum StorageKind {
    /// Memory-only: the log is lost when the process ends.
    Memory,
    /// The log is on disk.
    Disk,
}

/// First entry of every log: cluster id and initial members.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Genesis {
    pub(crate) cluster: ClusterId,
    pub(crate) storage: StorageKind,
    pub(crate) members: Membership,
}

/// Write to the store, numbered so that it is applied once.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Write {
    pub(crate) session: SessionId,
    pub(crate) seq: u64,
    /// Low-water mark: all writes of the session with lower numbers have ended.
    pub(crate) floor: u64,
    pub(crate) content: Content,
}

/// What a write does.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Content {
    Command(Command),
    Batch(Operations),
}

impl From<Command> for Content {
    fn from(command: Command) -> Content {
        Content::Command(command)
    }
}

impl Content {
    /// Returns the write as a batch, which can name a client.
    pub(crate) fn into_operations(self) -> Option<Operations> {
        match self {
            Content::Batch(operations) => Some(operations),
            Content::Command(command) => {
                super::Batch::from(command.operation()).into_operations().ok()
            }
        }
    }

    /// Returns the size of all keys and values in bytes, as it counts for
    /// [`Limits`](crate::Limits).
    pub(crate) fn payload(&self) -> usize {
        match self {
            Content::Command(command) => command.payload(),
            Content::Batch(operations) => operations.bytes.len(),
        }
    }

    /// Returns the number of operations.
    pub(crate) fn operations(&self) -> usize {
        match self {
            Content::Command(_) => 1,
            Content::Batch(operations) => operations.len(),
        }
    }

    /// Returns the most by which the write can grow any state, in the bytes that count for the
    /// quota.
    pub(crate) fn max_growth(&self) -> usize {
        match self {
            Content::Command(
                Command::Set { key, value } | Command::CompareAndSet { key, value, .. },
            ) => state_bytes::of_pair(key.len(), value.len()),
            Content::Command(Command::Delete { .. }) => 0,
            Content::Batch(operations) => {
                state_bytes::most_of_batch(operations.len(), operations.bytes.len())
            }
        }
    }

    /// Returns `true` for the batches that renew the leases of a node.
    #[inline(always)]
    pub(crate) fn renews_leases(&self) -> bool {
        matches!(self, Content::Batch(operations) if operations.are_renewals())
    }

    /// Returns the level of an entry with this content.
    pub(crate) fn level(&self) -> Level {
        match self {
            Content::Command(_) => Level::One,
            Content::Batch(operations) => operations.level,
        }
    }
}

impl Operations {
    fn are_renewals(&self) -> bool {
        self.first_key().is_empty()
            && self.iter().all(|op| matches!(op.action, Action::Lease(LeaseAction::Renew(_))))
    }
}

impl Payload {
    /// Returns the level of an entry with this payload.
    pub(crate) fn level(&self) -> Level {
        match self {
            Payload::Write(write) => write.content.level(),
            Payload::Tick(_) => Level::Two,
            Payload::Date(_) => Level::Five,
            Payload::Genesis(_) | Payload::Noop | Payload::Members(_) | Payload::OpenSession(_) => {
                Level::One
            }
        }
    }

    /// Returns the time at which a leader has appended the entry, if it says so.
    pub(crate) fn time(&self) -> Option<u64> {
        match self {
            Payload::Write(Write { content: Content::Batch(operations), .. }) => {
                Some(operations.time)
            }
            Payload::Tick(time) | Payload::Date(Date { time, .. }) => Some(*time),
            _ => None,
        }
    }

    /// Returns the most by which the entry can grow the state.
    pub(crate) fn max_growth(&self) -> usize {
        if let Payload::Write(write) = self { write.content.max_growth() } else { 0 }
    }

    /// Returns `true` if the entry changes the store. The others are those of the protocol itself.
    pub(crate) fn is_write(&self) -> bool {
        matches!(self, Payload::Write(_) | Payload::Tick(_))
    }
}

/// Log entry: its term, its encoded bytes (with the term), and its decoded content.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Entry {
    pub(crate) term: Term,
    pub(crate) bytes: Bytes,
    pub(crate) payload: Payload,
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "@{} {:?}", self.term, self.payload)
    }
}

/// Largest number of entries in a frame, by their [weight]. It bounds the memory that many small
/// entries take.
pub(crate) const MAX_BATCH_ENTRIES: usize = 4096;

/// Error: the bytes are not a valid entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NotAnEntry;

/// Positions of two variants in [`Head`].
const GENESIS: u32 = 0;
const MEMBERS: u32 = 2;

/// Everything before the payload. New variants may only be added at the end.
#[derive(Serialize, Deserialize)]
enum Head {
    Genesis(Genesis),
    Noop,
    Members(Membership),
    OpenSession {
        node: NodeId,
        incarnation: Incarnation,
        boot: u128,
    },
    Set(WriteHead),
    Delete(WriteHead),
    CompareAndSet(WriteHead, ExpectHead),
    /// Level 2, like the next two.
    Batch(BatchHead),
    Tick(u64),
    ClientBatch(ClientWrite, BatchHead),
    /// Level 5.
    Date(Date),
}

#[derive(Serialize, Deserialize)]
struct WriteHead {
    session: SessionId,
    seq: u64,
    floor: u64,
    key_len: u32,
    value_len: u32,
}

#[derive(Serialize, Deserialize)]
struct BatchHead {
    session: SessionId,
    seq: u64,
    floor: u64,
    independent: bool,
    count: u32,
    time: u64,
}

#[derive(Serialize, Deserialize)]
enum ExpectHead {
    Absent,
    Value,
    Revision(u64),
}

impl Entry {
    /// Encodes an entry. Keys and values of the result are slices of its bytes.
    #[inline(always)]
    pub(crate) fn new(term: Term, payload: Payload) -> Entry {
        let head = match payload {
            Payload::Write(write) => return Entry::of_write(term, write),
            Payload::Genesis(ref genesis) => Head::Genesis(genesis.clone()),
            Payload::Noop => Head::Noop,
            Payload::Members(ref members) => Head::Members(members.clone()),
            Payload::OpenSession(ref owner) => Head::OpenSession {
                node: owner.node.clone(),
                incarnation: owner.incarnation,
                boot: owner.boot,
            },
            Payload::Tick(time) => Head::Tick(time),
            Payload::Date(date) => Head::Date(date),
        };
        let mut bytes = BytesMut::new();
        write_head(&mut bytes, &(term, head));
        Entry { term, bytes: bytes.freeze(), payload }
    }

    fn of_write(term: Term, write: Write) -> Entry {
        let Write { session, seq, floor, content } = write;
        let command = match content {
            Content::Command(command) => command,
            Content::Batch(operations) => {
                let Operations { independent, count, time, .. } = operations;
                let head = BatchHead { session, seq, floor, independent, count, time };
                let head = match operations.client.as_deref() {
                    None => Head::Batch(head),
                    Some(client) => Head::ClientBatch(*client, head),
                };
                let (entry, [bytes, ..]) = join(term, head, [&operations.bytes, &[], &[]]);
                let content = Content::Batch(Operations { bytes, ..operations });
                let payload = Payload::Write(Write { session, seq, floor, content });
                return Entry { term, bytes: entry, payload };
            }
        };
        let head = |key: &Bytes, value_len: usize| WriteHead {
            session,
            seq,
            floor,
            key_len: length(key.len()),
            value_len: length(value_len),
        };
        let (bytes, command) = match command {
            Command::Set { key, value } => {
                let (bytes, [key, value, _]) =
                    join(term, Head::Set(head(&key, value.len())), [&key, &value, &[]]);
                (bytes, Command::Set { key, value })
            }
            Command::Delete { key } => {
                let (bytes, [key, ..]) = join(term, Head::Delete(head(&key, 0)), [&key, &[], &[]]);
                (bytes, Command::Delete { key })
            }
            Command::CompareAndSet { key, expect, value } => {
                let (expect_head, expected): (_, &[u8]) = match &expect {
                    Expect::Absent => (ExpectHead::Absent, &[]),
                    Expect::Value(expected) => (ExpectHead::Value, expected),
                    Expect::Revision(revision) => (ExpectHead::Revision(*revision), &[]),
                };
                let head = Head::CompareAndSet(head(&key, value.len()), expect_head);
                let (bytes, [key, value, expected]) = join(term, head, [&key, &value, expected]);
                let expect =
                    if let Expect::Value(_) = expect { Expect::Value(expected) } else { expect };
                (bytes, Command::CompareAndSet { key, expect, value })
            }
        };
        Entry {
            term,
            bytes,
            payload: Payload::Write(Write { session, seq, floor, content: command.into() }),
        }
    }

    /// Decodes an entry. The bytes can be arbitrary.
    #[inline]
    pub(crate) fn parse(bytes: Bytes) -> Result<Entry, NotAnEntry> {
        let (term, payload) = decode(&bytes)?;
        Ok(Entry { term, bytes, payload })
    }

    /// Returns the number of a batch, from the first bytes of its entry.
    pub(crate) fn seq_of_batch(start: &[u8]) -> Option<u64> {
        match postcard::from_bytes::<(Term, Head)>(start) {
            Ok((_, Head::Batch(head))) => Some(head.seq),
            _ => None,
        }
    }

    /// Returns the size of the entry in a log.
    pub(crate) fn size(&self) -> usize {
        self.bytes.len() + OVERHEAD
    }
}

/// Upper bound of write numbers, so that sums with them do not overflow.
const MAX_SEQ: u64 = 1 << 62;

/// Approximate memory of an entry besides its bytes.
pub(crate) const OVERHEAD: usize = 64;

/// The longest head of a write.
const MAX_WRITE_HEAD: usize = 112;

/// Encodes a write. Returns its bytes, and the slices of them that hold the parts.
#[inline(always)]
fn join(term: Term, head: Head, parts: [&[u8]; 3]) -> (Bytes, [Bytes; 3]) {
    let mut room = [0; MAX_WRITE_HEAD];
    let head = match postcard::to_slice(&(term, head), &mut room) {
        Ok(head) => &*head,
        Err(_) => unreachable!("the head of a write has a limited length"),
    };
    let bytes = compact(&[head, parts[0], parts[1], parts[2]]);
    let mut start = head.len();
    let mut slice = |part: &[u8]| {
        let from = start;
        start += part.len();
        bytes.slice(from..start)
    };
    // The `map` of an array is not always inlined.
    let slices = [slice(parts[0]), slice(parts[1]), slice(parts[2])];
    (bytes, slices)
}

/// Appends a value encoded with postcard.
pub(crate) fn write_head<T: Serialize>(bytes: &mut BytesMut, value: &T) {
    struct Tail<'b>(&'b mut BytesMut);
    impl postcard::ser_flavors::Flavor for Tail<'_> {
        type Output = ();
        type PushError = !;
        type FinalizeError = !;
        fn try_extend(&mut self, data: &[u8]) -> Result<(), !> {
            self.0.extend_from_slice(data);
            Ok(())
        }
        fn try_push(&mut self, data: u8) -> Result<(), !> {
            self.0.extend_from_slice(&[data]);
            Ok(())
        }
        fn finalize(self) -> Result<(), !> {
            Ok(())
        }
    }
    // The buffer grows, and all these types can be encoded.
    let written = postcard::serialize_with_flavor(value, Tail(bytes));
    debug_assert!(written.is_ok(), "a head could not be written");
}

fn length(len: usize) -> u32 {
    // `Limits` keeps keys and values far below this.
    u32::try_from(len).unwrap_or(u32::MAX)
}

fn decode(bytes: &Bytes) -> Result<(Term, Payload), NotAnEntry> {
    let ((term, head), rest): ((Term, Head), &[u8]) =
        postcard::take_from_bytes(bytes).map_err(|_| NotAnEntry)?;
    let mut at = bytes.len() - rest.len();
    let mut take = |len: u32| -> Result<Bytes, NotAnEntry> {
        let end =
            at.checked_add(len as usize).filter(|end| *end <= bytes.len()).ok_or(NotAnEntry)?;
        let part = bytes.slice(at..end);
        at = end;
        Ok(part)
    };
    let write = |head: &WriteHead, command: Command| {
        let content = command.into();
        Payload::Write(Write { session: head.session, seq: head.seq, floor: head.floor, content })
    };
    let payload = match head {
        Head::Genesis(genesis) => Payload::Genesis(genesis),
        Head::Noop => Payload::Noop,
        Head::Members(members) => Payload::Members(members),
        Head::OpenSession { node, incarnation, boot } => {
            Payload::OpenSession(Owner { node, incarnation, boot })
        }
        Head::Set(head) => {
            let (key, value) = (take(head.key_len)?, take(head.value_len)?);
            write(&head, Command::Set { key, value })
        }
        Head::Delete(head) => {
            let key = take(head.key_len)?;
            write(&head, Command::Delete { key })
        }
        Head::CompareAndSet(head, expect) => {
            let (key, value) = (take(head.key_len)?, take(head.value_len)?);
            let expect = match expect {
                ExpectHead::Absent => Expect::Absent,
                ExpectHead::Value => {
                    let expected = bytes.slice(at..);
                    at = bytes.len();
                    Expect::Value(expected)
                }
                ExpectHead::Revision(revision) => Expect::Revision(revision),
            };
            write(&head, Command::CompareAndSet { key, expect, value })
        }
        Head::Tick(time) => Payload::Tick(time),
        Head::Date(date) => Payload::Date(date),
        Head::Batch(head) => {
            let rest = bytes.slice(at..);
            at = bytes.len();
            batch(&head, None, rest)?
        }
        Head::ClientBatch(client, head) => {
            let rest = bytes.slice(at..);
            at = bytes.len();
            batch(&head, Some(client), rest)?
        }
    };
    let valid = match &payload {
        Payload::Genesis(genesis) => genesis.members.is_valid(),
        Payload::Members(members) => members.is_valid(),
        Payload::Write(write) => (1..MAX_SEQ).contains(&write.seq) && write.floor <= write.seq,
        Payload::Noop | Payload::OpenSession(_) | Payload::Tick(_) | Payload::Date(_) => true,
    };
    if valid && at == bytes.len() { Ok((term, payload)) } else { Err(NotAnEntry) }
}

fn batch(
    head: &BatchHead,
    client: Option<ClientWrite>,
    operations: Bytes,
) -> Result<Payload, NotAnEntry> {
    let BatchHead { session, seq, floor, independent, count, time } = *head;
    let number = client.and_then(|client| client.number);
    let is_numbered = number
        .is_none_or(|number| (1..MAX_SEQ).contains(&number.seq) && number.floor <= number.seq);
    let operations =
        Operations::parse(independent, count, time, operations).filter(|_| is_numbered);
    let operations = Operations { client: client.map(Box::new), ..operations.ok_or(NotAnEntry)? };
    Ok(Payload::Write(Write { session, seq, floor, content: Content::Batch(operations) }))
}

/// Encodes a batch of entries, each as its length (four bytes, little endian) and its bytes.
pub(crate) fn write_batch<'e>(
    bytes: &mut BytesMut,
    entries: impl Iterator<Item = &'e Bytes> + Clone,
) {
    bytes.reserve(entries.clone().map(|entry| entry.len() + 4).sum());
    for entry in entries {
        bytes.put_u32_le(length(entry.len()));
        bytes.put_slice(entry);
    }
}

/// Returns how many entries one counts as in a batch. A decoded membership with short ids takes
/// about twenty times the memory of its bytes.
fn weight(entry: &[u8]) -> usize {
    // After the term comes the number of the variant.
    match postcard::take_from_bytes::<(Term, u32)>(entry) {
        Ok(((_, GENESIS | MEMBERS), _)) => 32,
        Ok(_) | Err(_) => 1,
    }
}

/// Returns how many of these entries fit into one frame.
pub(crate) fn count_fitting_batch<'e>(entries: impl Iterator<Item = &'e Bytes>) -> usize {
    let mut room = MAX_BATCH_ENTRIES;
    let fits = |entry: &Bytes| {
        room = room.checked_sub(weight(entry))?;
        Some(())
    };
    entries.map_while(fits).count()
}

/// Decodes a batch. Each entry gets its own copy, so that a small value that is kept does not keep
/// the whole receive buffer.
pub(crate) fn read_batch(mut bytes: &[u8]) -> Result<Vec<Entry>, NotAnEntry> {
    let (mut entries, mut room) = (Vec::new(), MAX_BATCH_ENTRIES);
    while !bytes.is_empty() {
        let (len, rest) = bytes.split_first_chunk::<4>().ok_or(NotAnEntry)?;
        let len = u32::from_le_bytes(*len) as usize;
        let entry = rest.get(..len).ok_or(NotAnEntry)?;
        let entry = Entry::parse(compact(&[entry]))?;
        let weight =
            if matches!(entry.payload, Payload::Write(_)) { 1 } else { weight(&entry.bytes) };
        room = room.checked_sub(weight).ok_or(NotAnEntry)?;
        if entries.is_empty() {
            // As many as there are if all are as long as the first.
            entries.reserve_exact(MAX_BATCH_ENTRIES.min(bytes.len() / (4 + len)));
        }
        entries.push(entry);
        bytes = &rest[len..];
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;
    use crate::types::{Batch, Calendar, ClientKey, ClientNumber, LeaseId, Op, Seat};
    use proptest::prelude::*;

    fn members() -> Membership {
        let seat = |id: &str, bound: Option<u128>| Seat {
            id: NodeId::new(id).expect("a good name"),
            bound: bound.map(Incarnation),
            address: None,
        };
        Membership::of(alloc::vec![seat("a", Some(1)), seat("b", Some(u128::MAX)), seat("c", None)])
    }

    fn write(content: impl Into<Content>) -> Payload {
        Payload::Write(Write { session: 3, seq: 9, floor: 4, content: content.into() })
    }

    fn every_payload() -> Vec<Payload> {
        let bytes = |text: &'static str| Bytes::from_static(text.as_bytes());
        let swap =
            |expect| write(Command::CompareAndSet { key: bytes("k"), expect, value: bytes("new") });
        alloc::vec![
            Payload::Genesis(Genesis {
                cluster: ClusterId(7),
                storage: StorageKind::Memory,
                members: members()
            }),
            Payload::Noop,
            Payload::Members(members()),
            Payload::OpenSession(Owner {
                node: NodeId::new("a").expect("a good name"),
                incarnation: Incarnation(1),
                boot: 2
            }),
            write(Command::Set { key: bytes("key"), value: bytes("value") }),
            write(Command::Set { key: bytes(""), value: bytes("") }),
            write(Command::Delete { key: bytes("key") }),
            swap(Expect::Absent),
            swap(Expect::Value(bytes("old"))),
            swap(Expect::Revision(12)),
            write(Content::Batch(
                Batch::from([Op::add("n", 5), Op::set("k", "v")])
                    .into_operations()
                    .expect("no mistake")
            )),
            write(Content::Batch(of_client(Op::set("k", "v")))),
            Payload::Tick(u64::MAX),
            Payload::Date(Date { time: 9, aged: 8, calendar: Calendar { epoch: -7, doubt: 6 } }),
        ]
    }

    fn of_client(op: Op) -> Operations {
        let number = ClientNumber { session: LeaseId(8), seq: 2, floor: 1 };
        let client = ClientWrite { client: ClientKey(6), number: Some(number) };
        let operations = Batch::from(op).into_operations().expect("no mistake");
        Operations { time: 7, client: Some(Box::new(client)), ..operations }
    }

    #[test]
    fn encoding_and_decoding_preserve_everything() {
        for payload in every_payload() {
            let entry = Entry::new(Term(5), payload.clone());
            assert_eq!(entry.payload, payload);
            assert_eq!(Entry::parse(entry.bytes.clone()), Ok(entry));
        }
    }

    /// The examples of `docs/internals/wire-format.md`.
    #[test]
    fn the_encoding_matches_the_manual() {
        assert_eq!(Entry::new(Term(5), Payload::Noop).bytes[..], [5, 1]);
        let (key, value) = (Bytes::from_static(b"k"), Bytes::from_static(b"v"));
        let set = Entry::new(Term(5), write(Command::Set { key, value }));
        assert_eq!(set.bytes[..], [5, 4, 3, 9, 4, 1, 1, b'k', b'v']);
        let add = Batch::from(Op::add("n", 5)).into_operations().expect("no mistake");
        let batch = Entry::new(Term(5), write(Content::Batch(Operations { time: 7, ..add })));
        assert_eq!(batch.bytes[..], [5, 7, 3, 9, 4, 0, 1, 7, 3, 10, 0, 0, 1, b'n']);
        let batch = Entry::new(Term(5), write(Content::Batch(of_client(Op::add("n", 5)))));
        let expected = [5, 9, 6, 1, 8, 2, 1, 3, 9, 4, 0, 1, 7, 3, 10, 0, 0, 1, b'n'];
        assert_eq!(batch.bytes[..], expected);
    }

    #[test]
    fn every_prefix_and_every_longer_form_is_refused() {
        for payload in every_payload() {
            let bytes = Entry::new(Term(5), payload).bytes;
            for cut in 0..bytes.len() {
                // A compare-and-set that expects a value ends with that value, so it can be valid
                // when it is cut.
                if let Ok(entry) = Entry::parse(bytes.slice(..cut)) {
                    let Payload::Write(Write {
                        content: Content::Command(Command::CompareAndSet { expect, .. }),
                        ..
                    }) = entry.payload
                    else {
                        panic!("{cut} of {} bytes were taken for an entry", bytes.len());
                    };
                    assert_matches!(expect, Expect::Value(_));
                }
            }
            // Likewise, it takes following bytes as a part of that value.
            let longer: Bytes = [&bytes[..], &[0]].concat().into();
            if let Ok(entry) = Entry::parse(longer) {
                assert_matches!(&entry.payload,
                        Payload::Write(Write {
                            content: Content::Command(Command::CompareAndSet {
                                expect: Expect::Value(value),
                                ..
                            }),
                            ..
                        }) if value.last() == Some(&0),
                    "a byte after its end belongs to no entry: {entry:?}");
            }
        }
    }

    #[test]
    fn a_batch_is_read_as_it_was_written() {
        let entries: Vec<Entry> =
            every_payload().into_iter().map(|payload| Entry::new(Term(2), payload)).collect();
        let mut bytes = BytesMut::new();
        write_batch(&mut bytes, entries.iter().map(|entry| &entry.bytes));
        assert_eq!(read_batch(&bytes), Ok(entries));
    }

    #[test]
    fn no_batch_has_more_entries_than_it_may() {
        let batch = |payload: &Payload, count| {
            let mut bytes = BytesMut::new();
            let entry = Entry::new(Term(2), payload.clone()).bytes;
            write_batch(&mut bytes, core::iter::repeat_n(&entry, count));
            read_batch(&bytes).map(|entries| entries.len())
        };
        let genesis = Genesis {
            cluster: ClusterId(u128::MAX),
            storage: StorageKind::Memory,
            members: members(),
        };
        for (payload, most) in [
            (Payload::Noop, MAX_BATCH_ENTRIES),
            (Payload::Members(members()), MAX_BATCH_ENTRIES / 32),
            (Payload::Genesis(genesis), MAX_BATCH_ENTRIES / 32),
        ] {
            assert_eq!(batch(&payload, most), Ok(most));
            assert_eq!(batch(&payload, most + 1), Err(NotAnEntry));
            let entry = Entry::new(Term(u64::MAX), payload).bytes;
            assert_eq!(count_fitting_batch(core::iter::repeat_n(&entry, most + 1)), most);
        }
    }

    proptest! {
        #[test]
        fn arbitrary_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = Entry::parse(Bytes::from(bytes.clone()));
            let _ = read_batch(&bytes);
        }
    }
}
