//! Where the revisions of a new cluster begin: above all that any former cluster has used.
//!
//! No revision exceeds a ceiling that rises with the date, faster than a cluster can write. Neither
//! `init` nor a restore nor a recovery knows how far a former cluster has got, so all begin at the
//! ceiling. Only clusters that start by themselves, as for tests, count from 1.
//!
//! So high revisions do not show that a cluster has the data of a former one. A cluster that `init`
//! has started empty has a *tag* in its id, and nobody turns to it from another cluster.

use core::time::Duration;

use super::ClusterId;
use crate::mutants::mutate;

/// No cluster commits this many entries while one of its nodes is disconnected, or after the
/// readable part of that node's log.
const LEAP: u64 = 1 << 40;

/// No cluster writes a million entries a second for long.
const PER_SECOND: u128 = 1 << 20;

/// The ceiling in 1970. In the first releases, each recovery and restore added a leap to the date,
/// and this clears 63 of them. The ceiling stays below 2^53 until the year 2240.
const BASE: u64 = 1 << 46;

/// Returns the revision that no cluster has reached at this time since 1970.
pub fn revision_ceiling(date: Duration) -> u64 {
    u64::try_from(date.as_micros() * PER_SECOND / 1_000_000)
        .unwrap_or(u64::MAX)
        .saturating_add(BASE)
}

/// Returns the first revision of a new cluster, given the last one that is known, and the date. If
/// a clock is or was wrong, only a leap is left.
pub(crate) fn first_revision(last: u64, date: Option<Duration>) -> Option<u64> {
    date.map(revision_ceiling).filter(|ceiling| *ceiling > last).or(last.checked_add(LEAP))
}

/// Returns `true` if a difference of revisions is that between two clusters, or between a cluster
/// and an empty node. It counts no entries then.
pub(crate) fn is_leap(difference: u64) -> bool {
    difference >= LEAP
}

/// The lowest 32 bits of the id of a cluster that `init` has started empty: `init` in ASCII.
const TAG: u128 = 0x696e_6974;
const TAG_BITS: u128 = u32::MAX as u128;

impl ClusterId {
    /// Returns this id with the tag.
    pub(crate) fn tagged(self) -> ClusterId {
        let tagged = ClusterId(self.0 & !TAG_BITS | TAG);
        mutate!(tagged, InitHasNoTag => self);
        tagged
    }

    pub(crate) fn is_tagged(self) -> bool {
        self.0 & TAG_BITS == TAG
    }
}

/// Returns `true` if another cluster, which is at the revision `other`, was recovered or restored
/// later than the cluster at `own` began.
pub(crate) fn is_successor(cluster: ClusterId, other: u64, own: u64) -> bool {
    !cluster.is_tagged() && (other / LEAP > own / LEAP || own >= BASE && other > own)
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::Index;

    use super::*;

    const TODAY: Duration = Duration::from_secs(1_800_000_000);

    proptest! {
        /// Each cluster runs for some milliseconds. Then it is recovered from a survivor that lags,
        /// or any backup is restored. The first steps are those of the first releases.
        #[test]
        fn revisions_rise_through_any_sequence(
            released in 0..30_usize,
            steps in vec(
                (prop_oneof![1..50_u64, 1..1_000_000_000_u64], any::<(bool, Index, Index)>()),
                60,
            ),
        ) {
            let (mut date, mut first, mut highest, mut backups) = (TODAY, 0, 0, alloc::vec![]);
            for (nth, (millis, (restores, lag, backup))) in steps.into_iter().enumerate() {
                date += Duration::from_millis(millis);
                let last = first + millis * 1000;
                let held = last - lag.index(1000) as u64 * millis;
                backups.push(held);
                let backup = *backup.get(&backups);
                highest = highest.max(last);
                first = match (nth < released, restores) {
                    (true, true) => backup.max(date.as_secs() << 20) + LEAP,
                    (true, false) => held + LEAP,
                    (false, true) => first_revision(backup, Some(date)).expect("a revision"),
                    (false, false) => first_revision(held, Some(date)).expect("a revision"),
                };
                if nth >= released {
                    prop_assert!(first > highest);
                    let (plain, tagged) = (ClusterId(7), ClusterId(7).tagged());
                    prop_assert!(is_successor(plain, first, held));
                    prop_assert!(!is_successor(plain, held, first));
                    prop_assert!(!is_successor(tagged, first, held));
                    prop_assert!(first < 1 << 53);
                }
            }
        }
    }

    #[test]
    fn a_wrong_clock_leaves_the_leap() {
        let restored = revision_ceiling(TODAY);
        assert_eq!(first_revision(7, Some(TODAY)), Some(restored));
        for date in [Some(Duration::ZERO), None] {
            assert_eq!(first_revision(restored, date), Some(restored + LEAP));
        }
    }
}
