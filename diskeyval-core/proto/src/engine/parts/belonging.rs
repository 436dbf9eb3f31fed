//! What the cluster expects of a node. The value is computed: a stored one would need transitions
//! for truncations, snapshots and reported removals.

use crate::engine::own::Admission;
use crate::types::Index;

/// How closely a node is tied to its cluster. Each value is a closer tie than the one before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::engine) enum Belonging {
    /// Nobody can need this node.
    Outside,
    /// Its removal may not be committed.
    Needed,
    /// The stored log has its id, and no removal is reported.
    Expected,
    /// The stored log names this incarnation, and no removal is reported.
    Seated,
    /// The applied log names this incarnation, and every reported removal is applied.
    Member,
}

/// How the latest membership in the stored log lists a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::engine) enum InLog {
    /// Not at all.
    Nothing,
    /// By its id, but not with this incarnation.
    Id,
    /// By its id and this incarnation.
    Incarnation,
}

impl Belonging {
    pub(super) fn of(
        admission: &Admission,
        applied: Index,
        in_log: InLog,
        may_be_needed: bool,
    ) -> Belonging {
        if admission.is_member(applied) {
            return Belonging::Member;
        }
        // A reported removal overrides the stored log.
        let in_log = if admission.removed_by.is_some() { InLog::Nothing } else { in_log };
        match in_log {
            InLog::Incarnation => Belonging::Seated,
            InLog::Id => Belonging::Expected,
            InLog::Nothing if may_be_needed => Belonging::Needed,
            InLog::Nothing => Belonging::Outside,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_bound_of_the_order_is_one_fact() {
        let applied = Index(5);
        for removed_by in [None, Some(Index(4)), Some(applied), Some(Index(6))] {
            for in_log in [InLog::Nothing, InLog::Id, InLog::Incarnation] {
                for (admitted, may_be_needed) in
                    [(false, false), (false, true), (true, false), (true, true)]
                {
                    let admission = Admission { admitted, removed_by, is_reset: false };
                    let is_member = admitted && removed_by.is_none_or(|by| by <= applied);
                    let is_seated =
                        is_member || (in_log == InLog::Incarnation && removed_by.is_none());
                    let is_named = is_member || (in_log != InLog::Nothing && removed_by.is_none());
                    let is_outside = !is_named && !may_be_needed;

                    let found = Belonging::of(&admission, applied, in_log, may_be_needed);
                    let bounds = [
                        Belonging::Member,
                        Belonging::Seated,
                        Belonging::Expected,
                        Belonging::Needed,
                    ];
                    assert_eq!(
                        bounds.map(|bound| found >= bound),
                        [is_member, is_seated, is_named, !is_outside],
                        "{admission:?}, {in_log:?}, {may_be_needed}"
                    );
                }
            }
        }
    }
}
