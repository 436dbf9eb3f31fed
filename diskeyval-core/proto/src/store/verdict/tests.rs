//! Tests the table of rules row by row, with segments that are made by hand.

use alloc::vec;

use super::super::format::{BLOCK_LEN, Head, encode};
use super::*;
use crate::types::{Index, NodeId, Term};

const SALT: Salt = Salt(3);
const OWN: Incarnation = Incarnation(1);
const SIZE: usize = 16 * BLOCK_LEN;

fn number(segment: u64, nth: u64) -> FlushNumber {
    FlushNumber(segment << 32 | nth)
}

/// A segment under construction.
struct Made {
    named: Named,
    bytes: Vec<u8>,
    /// The offset of each flush, and that of the next one.
    places: Vec<usize>,
    last: FlushNumber,
}

impl Made {
    /// Creates a segment with this number of flushes, the first of which follows `previous`.
    fn new(segment: u64, previous: FlushNumber, flushes: u64) -> Made {
        let named = Named { number: segment, size: SIZE as u64, after: previous };
        let mut made = Made { named, bytes: vec![0; SIZE], places: vec![0], last: previous };
        (1..=flushes).for_each(|nth| made.push(number(segment, nth)));
        made
    }

    fn push(&mut self, flush: FlushNumber) {
        let at = self.places[self.places.len() - 1];
        let head = Head {
            node: NodeId::new("n").expect("a name"),
            incarnation: OWN,
            generation: 1,
            log_end: Index(0),
        };
        let records = match at {
            0 => vec![Written::Head(head), Written::Ballot { term: Term(1), vote: None }],
            _ => vec![Written::Seal],
        };
        let (header, parts) = encode(SALT, OWN, (flush, self.last), at as u64, &records);
        let flush_bytes = parts.concat();
        self.bytes[at..at + flush_bytes.len()].copy_from_slice(&flush_bytes);
        self.places.push(usize::try_from(header.end()).expect("small"));
        self.last = flush;
    }

    /// Changes a byte in the body of the nth flush.
    fn spoil(mut self, nth: usize) -> Made {
        self.bytes[self.places[nth] + 82] ^= 1;
        self
    }

    /// Fills the nth flush with zeros.
    fn blank(mut self, nth: usize) -> Made {
        let (from, to) = (self.places[nth], self.places[nth + 1]);
        self.bytes[from..to].fill(0);
        self
    }
}

fn verdict(made: Vec<Made>) -> Result<Vec<FlushNumber>, (FileName, u64)> {
    let scanned = made.iter().map(|made| scan(made.named, &made.bytes, SALT, OWN)).collect();
    match find_chain(scanned) {
        Ok(chain) => Ok(chain.flushes.iter().map(|flush| flush.header.number).collect()),
        Err(damage) => Err((damage.file, damage.at)),
    }
}

fn flushes(segment: u64, upto: u64) -> Vec<FlushNumber> {
    (1..=upto).map(|nth| number(segment, nth)).collect()
}

const NONE: FlushNumber = FlushNumber(0);

#[test]
fn complete_flushes_followed_by_zeros_are_a_valid_log() {
    assert_eq!(verdict(vec![Made::new(1, NONE, 3)]), Ok(flushes(1, 3)));
    assert_eq!(verdict(vec![Made::new(1, NONE, 0)]), Ok(vec![]), "nothing was written yet");
    let both = vec![Made::new(1, NONE, 2), Made::new(2, number(1, 2), 1)];
    assert_eq!(verdict(both), Ok([flushes(1, 2), flushes(2, 1)].concat()));
}

#[test]
fn an_incomplete_last_flush_is_cut_off_and_an_earlier_one_is_damage() {
    // Changes or zeroes each of four flushes: only the last one may be incomplete.
    for nth in 0..4 {
        for spoil in [Made::spoil, Made::blank] {
            let found = verdict(vec![spoil(Made::new(1, NONE, 4), nth)]);
            match nth {
                3 => assert_eq!(found, Ok(flushes(1, 3))),
                _ => assert_eq!(
                    found,
                    Err((FileName::Segment(1), nth as u64 * BLOCK)),
                    "flush {nth}"
                ),
            }
        }
    }
}

/// The first sectors of the last two flushes are swapped. Nothing else would show this.
#[test]
fn swapped_sectors_are_damage() {
    let block = usize::try_from(BLOCK).expect("small");
    for nth in 0..3 {
        let mut made = Made::new(2, number(1, 2), 4);
        let (first, second) = made.bytes.split_at_mut((nth + 1) * block);
        first[nth * block..nth * block + 512].swap_with_slice(&mut second[..512]);
        let found = verdict(vec![Made::new(1, NONE, 2), made]);
        assert_eq!(found, Err((FileName::Segment(2), nth as u64 * BLOCK)), "flush {nth}");
    }
}

#[test]
fn a_last_segment_of_another_storage_is_damage() {
    let mut foreign = Made::new(2, number(1, 2), 3);
    let (whole, foreign_bytes) = (foreign.bytes.clone(), &mut foreign.bytes);
    // The salt differs, too.
    for at in (0..whole.len()).step_by(usize::try_from(BLOCK).expect("small")) {
        if whole[at] != 0 {
            foreign_bytes[at + 48..at + 80].fill(0x11);
        }
    }
    assert_eq!(verdict(vec![Made::new(1, NONE, 2), foreign]), Err((FileName::Segment(2), 0)));
}

#[test]
fn garbage_after_the_end_is_cut_off() {
    let mut made = Made::new(1, NONE, 2);
    let end = made.places[2];
    made.bytes[end + 5000..end + 5100].fill(7);
    assert_eq!(verdict(vec![made]), Ok(flushes(1, 2)));
}

#[test]
fn a_segment_with_a_torn_first_flush_is_ignored_but_needs_its_durable_predecessor() {
    for spoil in [Made::spoil, Made::blank] {
        // It was named when flush 3 of the segment before was durable.
        let void = || spoil(Made::new(2, number(1, 3), 1), 0);
        assert_eq!(verdict(vec![Made::new(1, NONE, 3), void()]), Ok(flushes(1, 3)));
        let found = verdict(vec![Made::new(1, NONE, 3).spoil(2), void()]);
        assert_eq!(found, Err((FileName::Segment(1), 2 * BLOCK)), "that one was promised");
        // An opening names a segment when the last flush of the one before may be incomplete.
        let void = || spoil(Made::new(2, number(1, 2), 1), 0);
        assert_eq!(verdict(vec![Made::new(1, NONE, 3).spoil(2), void()]), Ok(flushes(1, 2)));
        let found = verdict(vec![Made::new(1, NONE, 3).spoil(1), void()]);
        assert_eq!(found, Err((FileName::Segment(1), BLOCK)));
        assert!(verdict(vec![void()]).is_err(), "the segment before is gone");
    }
}

#[test]
fn flushes_after_the_recorded_predecessor_are_ignored() {
    // The opening that created segment 2 regarded flush 2 as the last one that was certainly
    // durable.
    let next = || Made::new(2, number(1, 2), 2);
    let expected = Ok([flushes(1, 2), flushes(2, 2)].concat());
    assert_eq!(verdict(vec![Made::new(1, NONE, 4), next()]), expected);
    for nth in 0..4 {
        let found = verdict(vec![Made::new(1, NONE, 4).spoil(nth), next()]);
        match nth {
            0 | 1 => assert_eq!(found, Err((FileName::Segment(1), nth as u64 * BLOCK))),
            _ => assert_eq!(found, expected, "flush {nth} is not asked for"),
        }
    }
}

#[test]
fn a_segment_that_a_later_one_skips_is_ignored() {
    let three = |middle: Made| vec![Made::new(1, NONE, 2), middle, Made::new(3, number(1, 1), 2)];
    let expected = Ok([flushes(1, 1), flushes(3, 2)].concat());
    assert_eq!(verdict(three(Made::new(2, number(1, 1), 1))), expected);
    assert_eq!(verdict(three(Made::new(2, number(1, 1), 1).spoil(0))), expected);
}

#[test]
fn a_missing_predecessor_of_a_segment_is_damage() {
    let found = verdict(vec![Made::new(1, NONE, 2), Made::new(3, number(2, 1), 1)]);
    assert_eq!(found, Err((FileName::Segment(2), 0)));
    // The oldest named segment may follow one that was removed.
    assert_eq!(verdict(vec![Made::new(3, number(2, 1), 1)]), Ok(flushes(3, 1)));
}

/// A lower number after a higher one is no later flush, since numbers increase.
#[test]
fn a_lower_flush_number_after_a_higher_one_is_ignored() {
    let old = Made::new(1, NONE, 4);
    let mut made = Made::new(1, NONE, 1);
    // A second flush with a high number is incomplete, and followed by the remains of an older
    // flush.
    made.push(number(1, 9));
    let torn = made.places[1];
    let mut made = made.spoil(1);
    let block = usize::try_from(BLOCK).expect("small");
    made.bytes[torn + 2 * block..torn + 3 * block]
        .copy_from_slice(&old.bytes[3 * block..4 * block]);
    assert_eq!(verdict(vec![made]), Ok(flushes(1, 1)));
}
