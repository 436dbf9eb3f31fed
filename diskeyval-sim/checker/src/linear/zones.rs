//! Finds contradictions without a search.
//!
//! A value that is written once is present during one interval. Of the operations that write or
//! require it, let `first` be the earliest return and `last` the latest call. If `first < last`,
//! the value is present from the one to the other (the *zone* of the value, after Gibbons and
//! Korach), and an operation that ran entirely within the zone cannot have changed it.
//!
//! This finds a read that is stale by a long time at once. The search would try every order of the
//! operations that are concurrent with the write.

use super::step::{ABSENT, Step, Value};

/// Returns whether an operation contradicts a zone in which it ran. `musts` is sorted by call;
/// `offered` says how many steps write each value.
pub(super) fn contradict(musts: &[Step], mays: &[Step], offered: &[u32]) -> bool {
    let mut zones: Vec<Zone> = vec![Zone::EMPTY; offered.len()];
    for step in musts.iter().chain(mays) {
        let wants = step.kind.wants().filter(|_| step.must);
        for value in [wants, step.kind.target()].into_iter().flatten() {
            zones[value as usize].extend(step);
        }
    }
    let is_brought_once = |&(value, _): &(usize, &Zone)| match value {
        // A key is absent at first. A deletion makes it absent once more.
        value if value == ABSENT as usize => offered[value] == 0,
        value => offered[value] == 1,
    };
    zones.iter().enumerate().filter(is_brought_once).any(|(value, zone)| {
        let value = Value::try_from(value).expect("values are numbered by it");
        let start =
            if value == ABSENT { 0 } else { musts.partition_point(|step| step.call <= zone.first) };
        let within = musts[start..].iter().take_while(|step| step.call < zone.last);
        within
            .into_iter()
            .any(|step| step.returned < zone.last && step.kind.apply(value) != Some(value))
    })
}

#[derive(Clone, Copy)]
struct Zone {
    first: u64,
    last: u64,
}

impl Zone {
    const EMPTY: Zone = Zone { first: u64::MAX, last: 0 };

    fn extend(&mut self, step: &Step) {
        self.first = self.first.min(step.returned);
        self.last = self.last.max(step.call);
    }
}
