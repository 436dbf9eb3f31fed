//! Tells how long ago a node applied a revision. Log entries have no time of day, so each node
//! takes samples by its own clock.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Index, Instant};

/// The least time between two samples.
const INTERVAL: Duration = Duration::from_millis(500);

/// An age is too low by this part of it at most, or by [`INTERVAL`].
const PRECISION: u32 = 20;

/// Samples are thinned out when there are so many. Fewer than 800 remain after a hundred years.
const MAX_SAMPLES: usize = 1024;

/// Samples of the applied index. They are denser the younger they are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RevisionAges {
    /// Each index, with the nanosecond at which the node had applied it. Both grow.
    #[serde(with = "shared")]
    samples: Arc<[(Index, u64)]>,
    /// The nanosecond from which ages count back.
    now: u64,
}

/// The time since a node applied a revision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Age {
    /// The node has seen the revision arrive.
    About(Duration),
    /// The revision is older than the first sample of this process.
    Over(Duration),
}

/// Ages decide nothing, so engines that differ only in them have the same hash.
impl Hash for RevisionAges {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl RevisionAges {
    /// Returns `true` if it is time for a sample.
    #[inline]
    pub(crate) fn is_due(&self, applied: Index, now: Instant) -> bool {
        self.samples.last().is_none_or(|(index, at)| {
            Instant::from_nanos(*at) + INTERVAL <= now && *index < applied
        })
    }

    /// Notes how far the log is applied.
    #[cold]
    pub(crate) fn add(&mut self, applied: Index, now: Instant) {
        let now = now.as_nanos();
        let mut samples = Vec::from(&self.samples[..]);
        if samples.len() >= MAX_SAMPLES {
            samples = thinned(&samples, now);
        }
        samples.push((applied, now));
        self.samples = samples.into();
    }

    /// Returns the samples, for ages as of `now`.
    pub(crate) fn as_of(&self, now: Instant) -> RevisionAges {
        RevisionAges { samples: self.samples.clone(), now: now.as_nanos() }
    }

    /// Returns the age of a revision.
    pub(crate) fn of(&self, revision: u64) -> Age {
        let place = self.samples.partition_point(|(index, _)| index.0 < revision);
        let age = Duration::from_nanos(
            self.samples.get(place).map_or(0, |(_, at)| self.now.saturating_sub(*at)),
        );
        if place == 0 { Age::Over(age) } else { Age::About(age) }
    }
}

/// Drops each sample whose revisions can count as those of a slightly later one. The first sample
/// stays.
fn thinned(samples: &[(Index, u64)], now: u64) -> Vec<(Index, u64)> {
    let mut kept: Vec<(Index, u64)> = Vec::new();
    for (place, &sample) in samples.iter().enumerate() {
        let is_needless =
            kept.last().zip(samples.get(place + 1)).is_some_and(|((_, before), (_, next))| {
                next - before <= now.saturating_sub(*next) / u64::from(PRECISION)
            });
        if !is_needless {
            kept.push(sample);
        }
    }
    kept
}

/// Serializes the samples as a list.
mod shared {
    use serde::{Deserializer, Serializer};

    use super::{Arc, Index, MAX_SAMPLES};
    use crate::bounded::bounded;

    pub(super) fn serialize<S: Serializer>(
        samples: &[(Index, u64)],
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(samples)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Arc<[(Index, u64)]>, D::Error> {
        bounded::<MAX_SAMPLES, _, _>(from).map(Arc::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ages_are_close_and_take_bounded_memory() {
        let (mut ages, second) =
            (RevisionAges::default(), |second| Instant::ZERO + Duration::from_secs(second));
        // One revision a second, from 100 on.
        (100..=50_000).for_each(|at| ages.add(Index(at), second(at)));
        assert!(ages.samples.len() <= MAX_SAMPLES);
        let ages = ages.as_of(second(50_000));
        for revision in (101..=50_000).step_by(7) {
            let exact = Duration::from_secs(50_000 - revision);
            let Age::About(age) = ages.of(revision) else {
                panic!("{revision} is after the first sample")
            };
            assert!(
                age <= exact && exact - age <= exact / PRECISION,
                "{revision}: {age:?} for {exact:?}"
            );
        }
        assert_eq!(ages.of(3), Age::Over(Duration::from_secs(49_900)));
        assert_eq!(ages.of(50_001), Age::About(Duration::ZERO));
    }

    #[test]
    fn an_idle_time_does_not_make_a_revision_older() {
        let (mut ages, second) =
            (RevisionAges::default(), |second| Instant::ZERO + Duration::from_secs(second));
        for (index, at) in [(5, 0), (5, 100), (6, 200), (6, 300)] {
            if ages.is_due(Index(index), second(at)) {
                ages.add(Index(index), second(at));
            }
        }
        assert_eq!(ages.as_of(second(300)).of(6), Age::About(Duration::from_secs(100)));
    }
}
