//! Frames: four bytes of length (little endian), then the body.
//!
//! A stream may be split anywhere. A frame within one piece is returned without a copy.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::{Buf, BufMut, Bytes, BytesMut};

use crate::mutants::{Mutant, is};

/// The size of the length field.
pub(crate) const LENGTH: usize = 4;

/// A shorter frame fits into a packet, and delays nothing.
const LONG: usize = 1024;

/// Joins the pieces of a stream and splits it into frames.
#[derive(Clone, Debug, Hash)]
pub(crate) struct FrameDecoder {
    max_frame: usize,
    /// The remaining pieces.
    pieces: VecDeque<Bytes>,
    /// The beginning of a frame that continues in the next piece.
    partial: BytesMut,
}

/// The length field exceeds the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TooLarge {
    pub(crate) size: usize,
    pub(crate) limit: usize,
}

impl FrameDecoder {
    pub(crate) fn new(max_frame: usize) -> FrameDecoder {
        FrameDecoder { max_frame, pieces: VecDeque::new(), partial: BytesMut::new() }
    }

    pub(crate) fn set_max_frame(&mut self, max_frame: usize) {
        self.max_frame = max_frame;
    }

    /// Adds the next piece of the stream.
    pub(crate) fn push(&mut self, piece: Bytes) {
        if !piece.is_empty() {
            self.pieces.push_back(piece);
        }
    }

    /// Returns the number of bytes that are no complete frame yet.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn unread(&self) -> usize {
        self.partial.len() + self.pieces.iter().map(Bytes::len).sum::<usize>()
    }

    /// Returns `true` if a long frame has begun to arrive. Call this after all complete frames were
    /// taken.
    pub(crate) fn is_in_long_frame(&self) -> bool {
        self.partial.len() >= LONG
    }

    /// Returns the first `len` bytes of the next body, if they have arrived. It may be beyond the
    /// limit.
    pub(crate) fn start_of_body(&self, len: usize) -> Option<Vec<u8>> {
        let unread = self.partial.iter().chain(self.pieces.iter().flatten());
        Some(unread.skip(LENGTH).take(len).copied().collect())
            .filter(|start: &Vec<u8>| start.len() == len)
    }

    /// Drops up to `count` bytes of the stream. Returns how many of them have not arrived yet.
    pub(crate) fn discard(&mut self, mut count: usize) -> usize {
        let dropped = count.min(self.partial.len());
        self.partial.advance(dropped);
        count -= dropped;
        while count > 0
            && let Some(mut piece) = self.pieces.pop_front()
        {
            count -= piece.split_to(count.min(piece.len())).len();
            if !piece.is_empty() {
                self.pieces.push_front(piece);
            }
        }
        count
    }

    /// Returns the body of the next frame, if it is complete. Nothing is allocated for a frame
    /// beyond the limit; for others, memory grows with the received bytes.
    pub(crate) fn next(&mut self) -> Result<Option<Bytes>, TooLarge> {
        if self.partial.is_empty() {
            let Some(piece) = self.pieces.front_mut() else { return Ok(None) };
            if let Some(size) = within(self.max_frame, body_size(piece))?
                && piece.len() >= LENGTH + size
            {
                let mut frame = piece.split_to(LENGTH + size);
                if piece.is_empty() {
                    self.pieces.pop_front();
                }
                return Ok(Some(frame.split_off(LENGTH)));
            }
        }
        loop {
            let wanted = match within(self.max_frame, body_size(&self.partial))? {
                Some(size) if self.partial.len() == LENGTH + size => {
                    let mut frame = core::mem::take(&mut self.partial).freeze();
                    return Ok(Some(frame.split_off(LENGTH)));
                }
                Some(size) => LENGTH + size - self.partial.len(),
                None => LENGTH - self.partial.len(),
            };
            let Some(piece) = self.pieces.front_mut() else { return Ok(None) };
            let taken = piece.split_to(wanted.min(piece.len()));
            if piece.is_empty() {
                self.pieces.pop_front();
            }
            self.partial.put_slice(&taken);
        }
    }
}

fn within(limit: usize, size: Option<usize>) -> Result<Option<usize>, TooLarge> {
    if size.is_some_and(|size| size > limit) && is(Mutant::FrameUnbounded) {
        return Ok(size);
    }
    match size {
        Some(size) if size > limit => Err(TooLarge { size, limit }),
        size => Ok(size),
    }
}

fn body_size(bytes: &[u8]) -> Option<usize> {
    bytes.first_chunk::<LENGTH>().map(|size| u32::from_le_bytes(*size) as usize)
}

pub(crate) fn write(out: &mut BytesMut, body: impl FnOnce(&mut BytesMut)) {
    let start = out.len();
    out.put_u32_le(0);
    body(out);
    // `Limits` keeps frames far below the largest length.
    let size = u32::try_from(out.len() - start - LENGTH).unwrap_or(u32::MAX);
    out[start..start + LENGTH].copy_from_slice(&size.to_le_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec::Vec;

    fn stream(bodies: &[&[u8]]) -> Bytes {
        let mut out = BytesMut::new();
        for body in bodies {
            write(&mut out, |out| out.put_slice(body));
        }
        out.freeze()
    }

    /// A frame does not depend on how the stream is split.
    #[test]
    fn frames_do_not_depend_on_how_the_stream_is_split() {
        let bodies: [&[u8]; 5] = [b"", b"a", "\u{1f980} crab".as_bytes(), &[7; 300], b"end"];
        let stream = stream(&bodies);
        for step in 1..=stream.len() {
            let mut cutter = FrameDecoder::new(300);
            let mut found: Vec<Bytes> = Vec::new();
            for piece in stream.chunks(step) {
                cutter.push(Bytes::copy_from_slice(piece));
                while let Some(frame) = cutter.next().expect("all are within the limit") {
                    found.push(frame);
                }
            }
            assert_eq!(found, bodies, "cut into pieces of {step}");
        }
    }

    #[test]
    fn frames_may_be_split_at_every_byte() {
        let stream = stream(&[b"one", b"", b"three"]);
        for cut in 0..=stream.len() {
            let mut cutter = FrameDecoder::new(5);
            cutter.push(stream.slice(..cut));
            cutter.push(stream.slice(cut..));
            for body in [&b"one"[..], b"", b"three"] {
                assert_eq!(cutter.next(), Ok(Some(Bytes::copy_from_slice(body))), "cut at {cut}");
            }
            assert_eq!(cutter.next(), Ok(None));
        }
    }

    #[test]
    fn a_frame_beyond_the_limit_is_refused_by_its_length_alone() {
        let mut cutter = FrameDecoder::new(300);
        cutter.push(Bytes::from_static(&[0xff, 0xff]));
        assert_eq!(cutter.next(), Ok(None));
        cutter.push(Bytes::from_static(&[0xff, 0xff]));
        assert_eq!(cutter.next(), Err(TooLarge { size: u32::MAX as usize, limit: 300 }));
    }
}
