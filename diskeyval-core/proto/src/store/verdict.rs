//! Scans the segments of a log: which flushes are valid, which were never acknowledged, and what is
//! damage.
//!
//! The rules. The tests cover each of them:
//!
//! | What is found | What it means |
//! |---|---|
//! | complete flushes, each naming the one before it, then only zeros | the end of the log |
//! | an incomplete flush, and no later flush after it in the last segment | a torn write that was never acknowledged: cut off |
//! | an incomplete flush, and a later flush after it | damage: the later one was begun only when the earlier one was durable |
//! | an incomplete flush, and there or after it a flush that belongs to another place | damage: a crash moves no data |
//! | no complete flush in the last segment | its first flush is torn, so the segment before is the last one; but everything that was durable when the segment was named must exist |
//! | flushes after the one that a later segment names as its predecessor | ignored |
//! | a later segment names a predecessor that does not exist | damage |
//! | the oldest segment begins after the end of the snapshot | damage |

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::format::{BLOCK, FlushNumber, Header, NoHeader, Salt, Written, ZEROS, decode_body};
use super::superblock::Named;
use crate::mutants::mutate;
use crate::types::FileName;
use crate::types::{Damage, Incarnation};

/// A complete flush.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Flush {
    pub(super) header: Header,
    pub(super) records: Vec<Written>,
}

/// A segment with its complete flushes, up to the first place where there is none.
#[derive(Clone, Debug, Hash)]
pub(super) struct Scanned {
    pub(super) named: Named,
    pub(super) flushes: Vec<Flush>,
    pub(super) stop: Stop,
}

/// Why the scan of a segment stopped.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Stop {
    /// Only zeros follow.
    Blank { at: u64 },
    /// There is no complete flush here. `later` is the offset of a flush that was begun afterwards.
    Torn { at: u64, what: String, later: Option<u64> },
}

/// Scans a segment.
pub(super) fn scan(named: Named, bytes: &[u8], salt: Salt, incarnation: Incarnation) -> Scanned {
    scan_with(named, bytes, salt, incarnation, |flush| flush)
}

/// Scans a segment, and keeps only the headers of its flushes. [`find_chain`] needs no more.
pub(super) fn scan_headers(
    named: Named,
    bytes: &[u8],
    salt: Salt,
    incarnation: Incarnation,
) -> Scanned {
    scan_with(named, bytes, salt, incarnation, |flush| Flush { records: Vec::new(), ..flush })
}

fn scan_with(
    named: Named,
    bytes: &[u8],
    salt: Salt,
    incarnation: Incarnation,
    kept: fn(Flush) -> Flush,
) -> Scanned {
    let mut flushes: Vec<Flush> = Vec::new();
    let mut at = 0;
    let stop = loop {
        let from = usize::try_from(at).unwrap_or(usize::MAX).min(bytes.len());
        match read_flush(named.number, &bytes[from..], at, salt, incarnation) {
            Ok(flush) if follows(&flushes, &flush.header) => {
                at = flush.header.end();
                flushes.push(kept(flush));
            }
            Ok(flush) => {
                break torn(
                    named.number,
                    bytes,
                    at,
                    salt,
                    incarnation,
                    flush.header.number,
                    "a flush that does not follow the one before it".into(),
                );
            }
            Err(NoFlush { what, begun }) => {
                if is_blank(&bytes[from..]) {
                    break Stop::Blank { at };
                }
                let last = flushes.last().map(|flush| flush.header.number);
                let last = last.max(begun).unwrap_or_default();
                break torn(named.number, bytes, at, salt, incarnation, last, what);
            }
        }
    };
    Scanned { named, flushes, stop }
}

/// Compares block by block, which is fast: a whole segment may be blank.
fn is_blank(bytes: &[u8]) -> bool {
    bytes.chunks(ZEROS.len()).all(|block| *block == ZEROS[..block.len()])
}

fn follows(flushes: &[Flush], header: &Header) -> bool {
    flushes.last().is_none_or(|last| header.previous == last.header.number)
}

/// What was found instead of a complete flush.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NoFlush {
    pub(super) what: String,
    /// The number of the flush that was begun here, if it is readable.
    pub(super) begun: Option<FlushNumber>,
}

/// Decodes the flush at an offset of a segment. `rest` is the data from there on.
pub(super) fn read_flush(
    segment: u64,
    rest: &[u8],
    at: u64,
    salt: Salt,
    incarnation: Incarnation,
) -> Result<Flush, NoFlush> {
    let nothing = |what: String| NoFlush { what, begun: None };
    let header = Header::decode(rest, salt, incarnation, segment, at).map_err(|why| {
        nothing(match why {
            NoHeader::Blank => "nothing but zeros".into(),
            NoHeader::Garbage => "no header of a flush".into(),
            NoHeader::Newer(format) => format!("a flush of format {format}"),
            NoHeader::Foreign { incarnation: its, segment, at } if its == incarnation => {
                format!("a flush that belongs to byte {at} of {}", FileName::Segment(segment))
            }
            NoHeader::Foreign { incarnation, .. } => {
                format!("a flush of another storage, of incarnation {incarnation}")
            }
        })
    })?;
    let begun = |what: String| NoFlush { what, begun: Some(header.number) };
    let number = header.number;
    let body = header
        .body(rest, salt)
        .ok_or_else(|| begun(format!("the flush {number} with a wrong checksum")))?;
    let records = decode_body(body).ok_or_else(|| {
        begun(format!("the flush {number} with records that cannot be understood"))
    })?;
    Ok(Flush { header, records })
}

/// Looks for a flush that was begun after the incomplete one at `at`, or that is in the wrong
/// place.
fn torn(
    segment: u64,
    bytes: &[u8],
    at: u64,
    salt: Salt,
    incarnation: Incarnation,
    last: FlushNumber,
    what: String,
) -> Stop {
    // A crash moves no data, so a header that belongs elsewhere was lost there. A header of another
    // node may be a value that looks like one, except at the beginning of a segment, where there
    // are no values.
    let misplaced = |why: &NoHeader, place: u64| match why {
        NoHeader::Foreign { incarnation: its, .. } => *its == incarnation || place == 0,
        NoHeader::Blank | NoHeader::Garbage | NoHeader::Newer(_) => false,
    };
    let later = (at / BLOCK..)
        .map(|block| block * BLOCK)
        .take_while(|place| *place < bytes.len() as u64)
        .find(|place| {
            let from = usize::try_from(*place).unwrap_or(usize::MAX);
            let header = Header::decode(&bytes[from..], salt, incarnation, segment, *place);
            header.as_ref().map_or_else(|why| misplaced(why, *place), |header| header.number > last)
        });
    Stop::Torn { at, what, later }
}

/// The valid flushes of a log, in order, and what was cut off at its end.
#[derive(Clone, Debug, Hash)]
pub(super) struct Chain {
    pub(super) flushes: Vec<Flush>,
    /// An incomplete flush at the end, which was never acknowledged: the segment, the offset, and
    /// what was found.
    pub(super) cut: Option<(u64, u64, String)>,
}

/// Finds the valid flushes of all named segments, the oldest first.
pub(super) fn find_chain(segments: Vec<Scanned>) -> Result<Chain, Damage> {
    let mut cut = None;
    // The last flush that has to exist according to the superblock.
    let mut floor = FlushNumber::default();
    let mut rest = segments;
    // Start at the end: the last segment with a complete flush is the current one. Those after it
    // were never used.
    let mut chain: Vec<Vec<Flush>> = Vec::new();
    let mut wanted = loop {
        let Some(segment) = rest.pop() else {
            return if floor == FlushNumber::default() {
                Ok(Chain { flushes: Vec::new(), cut })
            } else {
                Err(missing(floor))
            };
        };
        if let Stop::Torn { at, what, later } = &segment.stop {
            mutate!(later, HoleIsCut => &None);
            if let Some(later) = later {
                let what = format!("{what}, and a later flush at byte {later}");
                return Err(Damage {
                    file: FileName::Segment(segment.named.number),
                    at: *at,
                    what,
                });
            }
            cut = Some((segment.named.number, *at, what.clone()));
        }
        floor = floor.max(segment.named.after);
        if let Some(first) = segment.flushes.first() {
            let previous = first.header.previous;
            let last = segment.flushes.last().map_or(previous, |last| last.header.number);
            let is_too_short = last < floor;
            mutate!(is_too_short, FloorIgnored => false);
            if is_too_short {
                return Err(ends_early(&segment, floor));
            }
            chain.push(segment.flushes);
            break previous;
        }
    };
    while let Some(mut segment) = rest.pop() {
        if segment.named.number != wanted.segment() {
            // Either a segment was skipped by a later one, or the required segment is missing.
            if wanted.segment() > segment.named.number {
                return Err(missing(wanted));
            }
            continue;
        }
        let Some(place) = segment.flushes.iter().position(|flush| flush.header.number == wanted)
        else {
            return Err(ends_early(&segment, wanted));
        };
        // Flushes after the one that a later segment follows are ignored.
        segment.flushes.truncate(place + 1);
        wanted = segment.flushes[0].header.previous;
        chain.push(segment.flushes);
    }
    Ok(Chain { flushes: chain.into_iter().rev().flatten().collect(), cut })
}

fn ends_early(segment: &Scanned, wanted: FlushNumber) -> Damage {
    let (at, what) = match &segment.stop {
        Stop::Blank { at } => (*at, "nothing but zeros"),
        Stop::Torn { at, what, .. } => (*at, what.as_str()),
    };
    let what = format!("{what}, where the flush {wanted} was durable");
    Damage { file: FileName::Segment(segment.named.number), at, what }
}

fn missing(wanted: FlushNumber) -> Damage {
    let what = format!("the flush {wanted} was durable, and no file that is named holds it");
    Damage { file: FileName::Segment(wanted.segment()), at: 0, what }
}

#[cfg(test)]
mod tests;
