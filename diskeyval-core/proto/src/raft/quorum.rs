//! Computes what a majority has reached. A *half* is a set of voters that needs a majority of its
//! own: there are two during joint consensus, and otherwise one.

use crate::types::{Incarnation, MAX_MEMBERS, NodeId, VoterSet};

/// Returns the highest value that a majority of each half has reached. In each half, only the
/// values of its voters count.
pub(crate) fn reached<'h, 'v, T: Ord + Copy>(
    halves: impl Iterator<Item = VoterSet<'h>>,
    values: impl Iterator<Item = (&'v NodeId, Incarnation, T)> + Clone,
) -> Option<T> {
    reached_by_each(halves, values, VoterSet::quorum)
}

/// Returns what would be reached if one voter fewer were enough. Only mutants use it.
pub(crate) fn nearly_reached<'h, 'v, T: Ord + Copy>(
    halves: impl Iterator<Item = VoterSet<'h>>,
    values: impl Iterator<Item = (&'v NodeId, Incarnation, T)> + Clone,
) -> Option<T> {
    reached_by_each(halves, values, |half| half.quorum() - usize::from(half.len() > 1))
}

fn reached_by_each<'h, 'v, T: Ord + Copy>(
    halves: impl Iterator<Item = VoterSet<'h>>,
    values: impl Iterator<Item = (&'v NodeId, Incarnation, T)> + Clone,
    quorum: fn(VoterSet<'h>) -> usize,
) -> Option<T> {
    let per_half = halves.map(|half| {
        let of_half = values.clone().filter(|(id, incarnation, _)| half.counts(id, *incarnation));
        reached_by(of_half.map(|(_, _, value)| value), quorum(half))
    });
    per_half.min().flatten()
}

/// Returns the highest value that at least `quorum` members have reached. Members without a known
/// value are missing in `values`. There are at most [`MAX_MEMBERS`].
fn reached_by<T: Ord + Copy>(values: impl Iterator<Item = T>, quorum: usize) -> Option<T> {
    let mut highest_first: [Option<T>; MAX_MEMBERS] = [None; MAX_MEMBERS];
    let kept = highest_first.get_mut(..quorum)?;
    for mut value in values.map(Some) {
        for slot in &mut *kept {
            if value > *slot {
                core::mem::swap(slot, &mut value);
            }
        }
    }
    *kept.last()?
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec::Vec;

    /// Compares every case of up to seven members and values from 0 to 3 with a simple count.
    #[test]
    fn the_result_equals_a_simple_count_in_all_small_cases() {
        for members in 1..=7usize {
            let quorum = members / 2 + 1;
            for known in 0..=u32::try_from(members).expect("small") {
                for code in 0..4usize.pow(known) {
                    let values: Vec<usize> = (0..known).map(|n| code / 4usize.pow(n) % 4).collect();
                    let counted =
                        (0..4).rev().find(|v| values.iter().filter(|x| *x >= v).count() >= quorum);
                    assert_eq!(
                        reached_by(values.iter().copied(), quorum),
                        counted,
                        "{values:?} of {members}"
                    );
                }
            }
        }
    }
}
