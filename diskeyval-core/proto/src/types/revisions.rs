//! Where the revisions of a recovered or restored cluster begin: above all that any former cluster
//! has used.
//!
//! No revision exceeds a ceiling that rises with the date, faster than a cluster can write. A
//! restore knows nothing of the time after its backup, so it begins at the ceiling. So does each
//! recovery after that. Until then a recovery only leaps, which keeps the numbers short.

use core::time::Duration;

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

/// How a new cluster comes about, and the date if it is known.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Succession {
    Recovery(Option<Duration>),
    Restore(Option<Duration>),
}

impl Succession {
    /// Returns the first revision, given the last one that is known. If a clock is or was wrong,
    /// only the leap is left.
    pub(crate) fn first_revision(self, last: u64) -> Option<u64> {
        let (Succession::Recovery(date) | Succession::Restore(date)) = self;
        let leap = last.checked_add(LEAP)?;
        Some(match (self, date.map(revision_ceiling).filter(|ceiling| *ceiling > last)) {
            (Succession::Recovery(_), _) if leap < BASE => leap,
            (_, Some(ceiling)) => ceiling,
            (_, None) => leap,
        })
    }
}

/// Returns `true` if another cluster at the revision `other` was recovered or restored later than
/// the cluster at `own` began.
pub(crate) fn is_successor(other: u64, own: u64) -> bool {
    other / LEAP > own / LEAP || own >= BASE && other > own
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
                    (false, true) => {
                        Succession::Restore(Some(date)).first_revision(backup).expect("a revision")
                    }
                    (false, false) => {
                        Succession::Recovery(Some(date)).first_revision(held).expect("a revision")
                    }
                };
                if nth >= released {
                    prop_assert!(first > highest);
                    prop_assert!(is_successor(first, held) && !is_successor(held, first));
                    prop_assert!(first < 1 << 53);
                }
            }
        }
    }

    #[test]
    fn a_plain_recovery_keeps_revisions_short_and_a_wrong_clock_leaves_the_leap() {
        assert_eq!(Succession::Recovery(Some(TODAY)).first_revision(7), Some(LEAP + 7));
        let (restored, early) = (revision_ceiling(TODAY), Some(Duration::ZERO));
        for next in
            [Succession::Recovery(early), Succession::Restore(early), Succession::Restore(None)]
        {
            assert_eq!(next.first_revision(restored), Some(restored + LEAP));
        }
    }
}
