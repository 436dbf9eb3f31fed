//! Reduces a history that cannot be explained to the few operations that show why.
//!
//! The first step finds the time at which the history became inexplicable. At any time, operations
//! that are not yet answered have an unknown outcome. Each answer can only make the history harder
//! to explain, so a binary search finds that time. The second step leaves out operations while the
//! rest still has no explanation. An operation is left out, or reduced in detail, only if that
//! cannot make an explicable history inexplicable:
//!
//! - one that only observes;
//! - one that changes the register to a value that none of the rest names, while none requires "any
//!   value but this" (it can be removed from any order that explains everything).

use super::Window;
use super::search::{Found, search};
use super::step::{Kind, Step};

type Indexed = (usize, Step);

/// Returns a small set of steps that have no explanation. `effort` limits each of the two parts.
pub(super) fn narrow(steps: &[Indexed], effort: u64) -> Window {
    let mut ends: Vec<u64> =
        steps.iter().filter(|(_, step)| step.must).map(|(_, step)| step.returned).collect();
    ends.sort_unstable();
    let (mut first, mut last) = (0, ends.len().saturating_sub(1));
    while first < last {
        let middle = first.midpoint(last);
        if is_inexplicable(&known_at(ends[middle], steps), &mut effort.clone()) {
            last = middle;
        } else {
            first = middle + 1;
        }
    }
    let end = ends.get(last).copied().unwrap_or(u64::MAX);
    let answered_at = |(_, step): &&Indexed| step.must && step.returned == end;
    let culprit = steps.iter().find(answered_at).map_or(0, |&(at, _)| at);
    let explained = ends.partition_point(|&returned| returned < end);

    let mut rest = Shrinking { steps: known_at(end, steps), effort };
    rest.forget_what_deletes_found(culprit);
    for _ in 0..3 {
        let before = rest.steps.len();
        rest.leave_out(culprit, |step, _| step.kind.is_pure());
        rest.leave_out(culprit, |step, rest| {
            !step.kind.is_pure() && makes_no_difference(step, rest)
        });
        if rest.steps.len() == before {
            break;
        }
    }
    let mut operations: Vec<usize> = rest.steps.into_iter().map(|(at, _)| at).collect();
    operations.sort_unstable();
    Window { operations, culprit, explained }
}

/// Returns what was known at a time, right after the answers of that time.
fn known_at(time: u64, steps: &[Indexed]) -> Vec<Indexed> {
    let known = |&(at, step): &Indexed| match step {
        Step { call, .. } if call > time => None,
        Step { must: true, returned, .. } if returned > time => Some((at, step.pending()?)),
        _ => Some((at, step)),
    };
    steps.iter().filter_map(known).collect()
}

fn is_inexplicable(steps: &[Indexed], effort: &mut u64) -> bool {
    let bare: Vec<Step> = steps.iter().map(|&(_, step)| step).collect();
    search(&bare, effort) == Found::None
}

/// Returns whether a step that changes the register can be removed from among these others.
fn makes_no_difference(step: &Step, others: &[Indexed]) -> bool {
    others.iter().all(|(_, other)| {
        !(other.must && other.kind.is_averse())
            && (other.kind.names().is_none() || other.kind.names() != step.kind.target())
    })
}

/// Steps without an explanation, which are reduced further.
struct Shrinking {
    steps: Vec<Indexed>,
    effort: u64,
}

impl Shrinking {
    /// Drops the information that a delete found a value, which is mostly irrelevant.
    fn forget_what_deletes_found(&mut self, culprit: usize) {
        let forget = |&(at, step): &Indexed| match step.kind {
            Kind::Delete { found: Some(true) } if at != culprit => {
                (at, Step { kind: Kind::Delete { found: None }, ..step })
            }
            _ => (at, step),
        };
        let plainer: Vec<Indexed> = self.steps.iter().map(forget).collect();
        self.take_if_inexplicable(plainer);
    }

    /// Leaves out as many of the removable steps as possible: first many at a time, then fewer.
    fn leave_out(&mut self, culprit: usize, may_go: impl Fn(&Step, &[Indexed]) -> bool) {
        let mut size = self.steps.len();
        while size > 0 {
            // Begins at the end, so that the indexes before it stay valid.
            let mut end = self.steps.len();
            while end > 0 {
                let start = end.saturating_sub(size);
                self.leave_out_between(start, end, culprit, &may_go);
                end = start;
            }
            size /= 2;
        }
    }

    fn leave_out_between(
        &mut self,
        start: usize,
        end: usize,
        culprit: usize,
        may_go: &impl Fn(&Step, &[Indexed]) -> bool,
    ) {
        let (going, staying): (Vec<_>, Vec<_>) = (start..end)
            .map(|at| self.steps[at])
            .partition(|(at, step)| *at != culprit && may_go(step, &[]));
        let rest = [&self.steps[..start], &staying, &self.steps[end..]].concat();
        // The steps must be removable with regard to the rest.
        if !going.is_empty() && going.iter().all(|(_, step)| may_go(step, &rest)) {
            self.take_if_inexplicable(rest);
        }
    }

    fn take_if_inexplicable(&mut self, fewer: Vec<Indexed>) {
        // One hard case must not use up the whole budget.
        let mut portion = self.effort / 8;
        let whole = portion;
        let cost_of_reading = fewer.len() as u64 / 4;
        if is_inexplicable(&fewer, &mut portion) {
            self.steps = fewer;
        }
        self.effort = self.effort.saturating_sub(whole - portion + cost_of_reading);
    }
}
