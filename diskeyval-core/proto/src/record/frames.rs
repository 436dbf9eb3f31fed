//! Finds the messages in the bytes that a node sends and receives. Only the headers are read.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::io::{Effect, Input};
use crate::transport::FRAME_LENGTH;
use crate::types::ConnId;

/// How many bytes of a body are read. Headers of consensus and of the handshake are shorter.
const HEAD_BYTES: usize = 640;

/// How many bytes of a body count for its id. No key or value begins so early.
const ID_BYTES: usize = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Direction {
    In,
    Out,
}

/// The beginning of a message.
pub(super) struct FrameHead<'b> {
    pub(super) head: &'b [u8],
    /// The size of the whole body.
    pub(super) size: usize,
    /// An id that is equal at both ends of a connection. It depends on the first message, and on
    /// the position in the stream.
    pub(super) id: u64,
}

/// The open connections, each with the state that a recorder keeps for it.
#[derive(Clone, Debug)]
pub(super) struct Streams<T>(BTreeMap<ConnId, (T, [Stream; 2])>);

impl<T> Streams<T> {
    pub(super) fn new() -> Streams<T> {
        Streams(BTreeMap::new())
    }

    pub(super) fn open(&mut self, conn: ConnId, about: T) {
        self.0.insert(conn, (about, Default::default()));
    }

    /// Returns the state of each open connection.
    pub(super) fn all(&self) -> impl Iterator<Item = &T> {
        self.0.values().map(|(about, _)| about)
    }

    /// Calls `each` for the messages that an input brings.
    #[inline]
    pub(super) fn input(&mut self, input: &Input, each: impl FnMut(&mut T, FrameHead<'_>)) {
        match input {
            Input::Received { conn, bytes } => self.pass(*conn, Direction::In, bytes, each),
            Input::Closed { conn, .. } => _ = self.0.remove(conn),
            _ => {}
        }
    }

    /// Calls `each` for the messages that an effect sends.
    #[inline]
    pub(super) fn effect(&mut self, effect: &Effect, each: impl FnMut(&mut T, FrameHead<'_>)) {
        match effect {
            Effect::Send { conn, bytes } => self.pass(*conn, Direction::Out, bytes, each),
            Effect::Close { conn, .. } => _ = self.0.remove(conn),
            _ => {}
        }
    }

    fn pass(
        &mut self,
        conn: ConnId,
        direction: Direction,
        bytes: &[u8],
        mut each: impl FnMut(&mut T, FrameHead<'_>),
    ) {
        if let Some((about, streams)) = self.0.get_mut(&conn) {
            streams[direction as usize].push(bytes, |frame_head| each(about, frame_head));
        }
    }
}

#[derive(Clone, Debug, Default)]
struct Stream {
    /// The beginning of a frame, as long as its header is not complete.
    partial: Vec<u8>,
    /// The bytes up to the next frame.
    skip: usize,
    /// The id of the last message; 0 before the first.
    id: u64,
}

impl Stream {
    fn push(&mut self, mut bytes: &[u8], mut each: impl FnMut(FrameHead<'_>)) {
        loop {
            let skipped = self.skip.min(bytes.len());
            (self.skip, bytes) = (self.skip - skipped, &bytes[skipped..]);
            if bytes.is_empty() {
                return;
            }
            let earlier = self.partial.len();
            let start = if earlier == 0 {
                bytes
            } else {
                self.partial.extend_from_slice(
                    &bytes[..bytes.len().min(FRAME_LENGTH + HEAD_BYTES - earlier)],
                );
                &self.partial
            };
            let Some((head, size)) = head_of(start) else {
                if earlier == 0 {
                    self.partial.extend_from_slice(bytes);
                }
                return;
            };
            let identifying = if self.id == 0 { head } else { &head[..head.len().min(ID_BYTES)] };
            self.id = xxh3_64_with_seed(identifying, self.id ^ size as u64) | 1 << 63;
            each(FrameHead { head, size, id: self.id });
            self.skip = size.saturating_add(FRAME_LENGTH) - earlier;
            self.partial.clear();
        }
    }
}

/// Returns the beginning of the body of a frame, and the size of the body.
fn head_of(start: &[u8]) -> Option<(&[u8], usize)> {
    let (size, body) = start.split_first_chunk()?;
    let size = u32::from_le_bytes(*size) as usize;
    Some((body.get(..size.min(HEAD_BYTES))?, size))
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn messages_and_their_ids_do_not_depend_on_how_the_stream_is_split(
            sizes in proptest::collection::vec(
                prop_oneof![0..8_u32, 630..650_u32, 0..2000_u32],
                1..10,
            ),
            piece in 1..700_usize,
        ) {
            let frame = |size: &u32| {
                [&size.to_le_bytes()[..], &vec![size.to_le_bytes()[0]; *size as usize]].concat()
            };
            let bytes: Vec<u8> = sizes.iter().flat_map(frame).collect();
            let frame_head = |piece: usize| {
                let (mut stream, mut all) = (Stream::default(), Vec::new());
                for piece in bytes.chunks(piece) {
                    stream.push(piece, |frame_head| {
                        all.push((frame_head.size, frame_head.head.to_vec(), frame_head.id))
                    });
                }
                all
            };
            let whole = frame_head(bytes.len());
            let expected = sizes.iter().map(|size| *size as usize);
            prop_assert!(whole.iter().map(|(size, ..)| *size).eq(expected));
            prop_assert_eq!(frame_head(piece), whole);
        }
    }
}
