//! The messages of the engine that need an answer, and answers that are correct or slightly wrong.

use arbitrary::{Result, Unstructured};
use diskeyval_core::{ConnId, EntryId, Index, Input, NodeId, Term};
use diskeyval_proto::inspect::forge;

use super::driver::Driver;
use super::name;
use crate::write::{framed, read_varint, varint};

/// These choices give a correct answer.
const HONEST: [u8; 64] = [0xff; 64];

#[derive(Clone, Debug)]
pub(super) enum Said {
    /// From a leader: entries after this one.
    Append { prev: u64 },
    /// A chunk of a snapshot.
    Piece { row: u64, last: EntryId, offset: u64, bytes: u64 },
    /// From a leader: a heartbeat, with the index at which states are compared.
    Heartbeat { round: u64, compare_at: u64 },
    /// To a leader: a request of this kind, with its number.
    Question { kind: u8, number: u64, attempt: u64 },
}

impl Said {
    /// Finds such a message in a frame.
    pub(super) fn parse(frame: &[u8]) -> Option<Said> {
        let (kind, mut rest) = (frame.get(..2)?, frame.get(2..)?);
        let mut number = || read_varint(&mut rest);
        Some(match *kind {
            [5, 2] => {
                let (_term, _configuration, _commit) =
                    (number()?, (number()?, number()?), number()?);
                let mut small = || u64::try_from(number()?).ok();
                Said::Heartbeat { round: small()?, compare_at: small()? }
            }
            [5, kind @ (0 | 4)] => {
                let (_term, _log, _configuration) = (number()?, number()?, (number()?, number()?));
                let mut small = || u64::try_from(number()?).ok();
                let (index, term) = (small()?, small()?);
                if kind == 0 {
                    return Some(Said::Append { prev: index });
                }
                let (row, offset, _done) = (small()?, small()?, small()?);
                let last = EntryId { index: Index(index), term: Term(term) };
                Said::Piece { row, last, offset, bytes: rest.len() as u64 }
            }
            [7, kind @ (1 | 3 | 6 | 8)] => {
                let mut small = || u64::try_from(number()?).ok();
                Said::Question { kind, number: small()?, attempt: small().unwrap_or_default() }
            }
            _ => return None,
        })
    }
}

/// Answers a message of the engine. A follower with an empty log needs a snapshot, and acknowledges
/// its chunks, mostly all of them.
pub(super) fn answer(
    driver: &mut Driver,
    conn: ConnId,
    chance: &mut Unstructured<'_>,
) -> Result<()> {
    let which = chance.arbitrary::<u8>()?.into();
    match driver.take_said(conn, which) {
        Some(said) => answer_this(driver, conn, said, chance),
        None => Ok(()),
    }
}

/// All peers answer all messages of the engine correctly.
pub(super) fn answer_all(driver: &mut Driver) {
    let (term, last) = (driver.engine().vitals().term, driver.engine().vitals().last);
    for conn in driver.conns() {
        while let Some(said) = driver.take_said(conn, 0) {
            if let Said::Append { .. } = said {
                driver.give(Input::Received { conn, bytes: forge::appended(term, last.index) });
            } else {
                answer_this(driver, conn, said, &mut Unstructured::new(&HONEST))
                    .expect("enough choices");
            }
        }
    }
}

fn answer_this(
    driver: &mut Driver,
    conn: ConnId,
    said: Said,
    chance: &mut Unstructured<'_>,
) -> Result<()> {
    let (vitals, hash) = (driver.engine().vitals(), driver.engine().status().state_hash);
    let term = vitals.term;
    let bytes = match said {
        Said::Append { prev } => forge::conflict(term, Index(prev), EntryId::default()),
        Said::Piece { row, last, offset, bytes } => {
            let has = match chance.int_in_range(0..=7u8)? {
                0 => 0,
                1 => offset,
                2 => chance.arbitrary()?,
                _ => offset + bytes,
            };
            let row = if chance.ratio(1u8, 8u8)? { row.wrapping_sub(1) } else { row };
            forge::received(term, row, last, has)
        }
        Said::Heartbeat { round, compare_at } => {
            let hash = if chance.arbitrary()? { hash } else { 1 };
            let confirmed =
                word(&[6, 4, term.0.into(), round.into(), 1, compare_at.into(), hash], None);
            framed(&confirmed).into()
        }
        Said::Question { kind, number, attempt } => {
            let (why, name) = (chance.int_in_range(0..=8u8)?, name(chance)?);
            let is_granted: bool = chance.arbitrary()?;
            framed(&reply(
                kind,
                number.into(),
                attempt,
                is_granted.then_some(vitals.commit),
                why,
                &name,
            ))
            .into()
        }
    };
    driver.give(Input::Received { conn, bytes });
    Ok(())
}

/// Returns the answer of a leader to a request: the entry with the result, or the reason for a
/// refusal.
fn reply(
    kind: u8,
    number: u128,
    attempt: u64,
    done: Option<Index>,
    why: u8,
    name: &NodeId,
) -> Vec<u8> {
    let reason = u128::from(why);
    match (kind, done) {
        // The result of a write comes with the log, and that of a transfer with the next election.
        (1, _) => word(&[7, 2, number, attempt.into(), reason % 5], None),
        (6, _) => word(&[7, 7, number, reason], (!matches!(why, 0 | 6)).then_some(name)),
        (3, Some(at)) => word(&[7, 4, number, at.0.into()], None),
        (3, None) => word(&[7, 5, number], None),
        (_, Some(at)) => word(&[7, 9, number, at.0.into()], None),
        (_, None) => {
            let mut unchanged = match why {
                // Another change is in progress: a node is being removed.
                1 => word(&[7, 10, number, 1, 3], Some(name)),
                2 | 5 | 6 => word(&[7, 10, number, reason], Some(name)),
                4 => word(&[7, 10, number, 4, 7], None),
                _ => word(&[7, 10, number, reason], None),
            };
            // There are no further fields.
            unchanged.push(0);
            unchanged
        }
    }
}

/// Encodes a message with these numbers, about this node.
fn word(numbers: &[u128], about: Option<&NodeId>) -> Vec<u8> {
    let mut word = Vec::new();
    numbers.iter().for_each(|number| varint(&mut word, *number));
    if let Some(name) = about {
        varint(&mut word, name.as_str().len() as u128);
        word.extend_from_slice(name.as_str().as_bytes());
    }
    word
}

#[cfg(test)]
mod tests {
    use super::super::{NAMES, elect, meet, state};
    use super::*;
    use diskeyval_core::Origin;

    #[test]
    fn correct_answers_let_the_engine_lead_and_send_a_snapshot() {
        for is_on_disk in [false, true] {
            let mut driver = Driver::new(&NAMES[..3], is_on_disk, false);
            let peer = NodeId::new("n2").expect("a good name");
            let conn = meet(&mut driver, peer, Origin::Accepted, |_| {});
            driver.settle();
            state::hand_over(&mut driver, conn, &mut Unstructured::new(&HONEST))
                .expect("enough choices");
            driver.settle();
            elect(&mut driver);
            let mut all = Vec::new();
            while let Some(said) = driver.take_said(conn, 0) {
                all.push(said.clone());
                answer_this(&mut driver, conn, said, &mut Unstructured::new(&HONEST))
                    .expect("enough choices");
                driver.settle();
            }
            assert!(all.iter().any(|said| matches!(said, Said::Piece { .. })), "{all:?}");
        }
    }
}
