//! Damage to a log that a node has to notice.

const BLOCK: usize = 4096;
const FLUSH_HEADER: usize = 80;

/// Changes the first byte of the records of a flush in the middle of a segment, so that other
/// flushes follow. A later byte could be padding, which no checksum covers: after a pause, the
/// flush is a seal of five bytes.
pub(super) fn damage_a_flush(segment: &mut [u8]) {
    let end = segment.iter().rposition(|byte| *byte != 0).expect("the segment was written to");
    let block = segment[..end / 2].chunks(BLOCK).rposition(|block| block.starts_with(b"dkvflush"));
    segment[block.expect("a flush") * BLOCK + FLUSH_HEADER] ^= 255;
}
