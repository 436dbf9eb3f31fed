//! All decoders of bytes from the network and from files. They accept arbitrary bytes.

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};

use crate::kv::{Decoder, Encoder, Snapshot};
use crate::raft::{Outgoing, Received};
use crate::store::decode::{Records, Slot};
use crate::transport::{Frame, FrameDecoder, wire};
use crate::types::Entry;
use crate::types::entry::{read_batch, write_batch};

/// The format of the bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// The body of a frame: any message, including the handshake.
    Frame,
    /// A log entry.
    Entry,
    /// The entries of an append message.
    Batch,
    /// A slot of the superblock.
    Slot,
    /// The records of a flush with a correct header and checksum.
    Records,
    /// The state in a snapshot.
    State,
}

impl Format {
    /// All formats.
    pub const ALL: [Format; 6] =
        [Format::Frame, Format::Entry, Format::Batch, Format::Slot, Format::Records, Format::State];

    /// Decodes the bytes completely; `None` if they are invalid.
    pub fn decode(self, bytes: &Bytes) -> Option<Decoded> {
        let what = match self {
            Format::Frame => What::Frame(Frame::parse(bytes).ok()?),
            Format::Entry => What::Entry(Entry::parse(bytes.clone()).ok()?),
            Format::Batch => What::Batch(read_batch(bytes).ok()?),
            Format::Slot => What::Slot(Slot::decode(bytes)?),
            Format::Records => What::Records(Records::decode(bytes)?),
            Format::State => return StateReader::default().push(bytes)?.finish(),
        };
        Some(Decoded { what })
    }
}

/// Decoded data.
#[derive(Clone, Debug)]
pub struct Decoded {
    what: What,
}

#[derive(Clone, Debug)]
enum What {
    Frame(Frame),
    Entry(Entry),
    Batch(Vec<Entry>),
    Slot(Slot),
    Records(Records),
    State(Box<Snapshot>),
}

impl Decoded {
    /// Encodes the data again. The result may differ from the original bytes, since numbers can
    /// have longer encodings, but it decodes to the same data.
    pub fn encode(&self) -> Bytes {
        let mut out = BytesMut::new();
        match &self.what {
            What::Frame(frame) => return encode_frame(frame),
            What::Entry(entry) => return Entry::new(entry.term, entry.payload.clone()).bytes,
            What::Batch(entries) => write_batch(&mut out, entries.iter().map(|entry| &entry.bytes)),
            What::Slot(slot) => return slot.encode(),
            What::Records(records) => return records.encode(),
            What::State(snapshot) => {
                let mut encoder = Encoder::new(Snapshot::clone(snapshot));
                // The hash of a decoded state was verified, so encoding cannot fail.
                while let (false, Ok(piece)) = (encoder.is_done(), encoder.next(1 << 16)) {
                    out.extend_from_slice(&piece);
                }
            }
        }
        out.freeze()
    }
}

fn encode_frame(frame: &Frame) -> Bytes {
    let mut out = BytesMut::new();
    match frame.clone() {
        Frame::Hello(hello) => wire::write_hello(&mut out, hello),
        Frame::Welcome { version, hello } => wire::write_welcome(&mut out, version, hello),
        Frame::Confirm => wire::write_confirm(&mut out),
        Frame::Goodbye { reason } => {
            wire::write_goodbye(&mut out, &reason, crate::transport::Release::Present)
        }
        Frame::Probe(probe) => wire::write_probe(&mut out, probe),
        Frame::ProbeDetails(details) => wire::write_probe_details(&mut out, details),
        Frame::Ping => wire::write_ping(&mut out),
        Frame::Client(message) => wire::write_client(&mut out, message),
        Frame::Removed { by } => wire::write_removed(&mut out, by),
        Frame::Raft(Received::LeaderMessage(leader_message, entries)) => {
            let message = Outgoing::LeaderMessage(leader_message, entries.len());
            wire::write_raft(&mut out, message, entries.iter().map(|entry| &entry.bytes));
        }
        Frame::Raft(Received::DurableMessage(durable_message)) => {
            wire::write_raft(
                &mut out,
                Outgoing::DurableMessage(durable_message),
                core::iter::empty(),
            );
        }
        Frame::Service(service, payload) => wire::write_service(&mut out, service, &payload),
    }
    out.freeze().slice(crate::transport::FRAME_LENGTH..)
}

/// Splits a stream into frames, with a chosen size limit.
#[derive(Clone, Debug)]
pub struct Frames {
    cutter: FrameDecoder,
}

impl Frames {
    /// Creates a decoder for frames of at most `max_frame` bytes.
    pub fn up_to(max_frame: usize) -> Frames {
        Frames { cutter: FrameDecoder::new(max_frame) }
    }

    /// Adds the next piece of the stream.
    pub fn push(&mut self, piece: Bytes) {
        self.cutter.push(piece);
    }

    /// Returns the body of the next frame, if it is complete.
    ///
    /// # Errors
    /// Returns the size of the next frame if it exceeds the limit.
    pub fn next_frame(&mut self) -> Result<Option<Bytes>, usize> {
        self.cutter.next().map_err(|too_large| too_large.size)
    }

    /// Returns the number of bytes that are no complete frame yet.
    pub fn unread(&self) -> usize {
        self.cutter.unread()
    }
}

/// Decodes a state from several pieces.
#[derive(Clone, Debug, Default)]
pub struct StateReader {
    decoder: Decoder,
}

impl StateReader {
    /// Adds the next piece; `None` if the bytes are invalid.
    pub fn push(mut self, piece: &[u8]) -> Option<StateReader> {
        self.decoder.push(piece).ok()?;
        Some(self)
    }

    /// Returns the state, if it is complete.
    pub fn finish(self) -> Option<Decoded> {
        self.decoder.finish().ok().map(|snapshot| Decoded { what: What::State(snapshot.into()) })
    }
}
