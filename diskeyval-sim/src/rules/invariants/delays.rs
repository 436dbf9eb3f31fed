//! V11: a leader may delay commit messages and entries for its followers, but not for long.

use core::time::Duration;

use diskeyval_core::{Index, Instant, NodeId};

use super::findings::Findings;
use crate::trace::notes::name;
use crate::trace::observe::Rule;

/// What each leader has not told its followers yet.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Delays {
    /// What is delayed, and the longest delay by the clock of the leader.
    what: &'static str,
    pause: Duration,
    postponed: Vec<Vec<Postponed>>,
}

#[derive(Clone, Debug, Hash)]
struct Postponed {
    peer: NodeId,
    commit: Index,
    since: Instant,
}

impl Delays {
    pub(crate) fn new(nodes: usize, what: &'static str, pause: Duration) -> Delays {
        Delays { what, pause, postponed: vec![Vec::new(); nodes] }
    }

    pub(super) fn add_node(&mut self) {
        self.postponed.push(Vec::new());
    }

    /// Checks a node at the end of a turn. For each follower, `told` has what it was sent, and what
    /// it could be sent.
    pub(crate) fn check<'t>(
        &mut self,
        node: usize,
        clock: Instant,
        told: impl Iterator<Item = (&'t NodeId, Index, Index)>,
        findings: &mut Findings,
    ) {
        let postponed = &mut self.postponed[node];
        let former = core::mem::take(postponed);
        for (peer, commit, known) in told.filter(|(_, sent, known)| sent < known) {
            let same = former.iter().find(|former| former.peer == *peer && former.commit > commit);
            let since = same.map_or(clock, |former| former.since);
            if clock.since(since) >= self.pause {
                findings.broken(Rule::V11, || {
                    let node = name(node);
                    format!("{node} has not sent {peer} {} {known} for {:?}", self.what, self.pause)
                });
            }
            let commit = same.map_or(known, |former| former.commit);
            postponed.push(Postponed { peer: peer.clone(), commit, since });
        }
    }

    /// Forgets what a process run that has ended has postponed.
    pub(crate) fn forget(&mut self, node: usize) {
        self.postponed[node].clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAUSE: Duration = Duration::from_millis(1);

    /// The commit index that was sent, and the one that the follower may know, at each millisecond.
    fn is_broken(told: &[(u64, u64)]) -> bool {
        let peer = NodeId::new("n2").expect("a good name");
        let (mut messages, mut findings) = (Delays::new(1, "entry", PAUSE), Findings::default());
        for (at, (commit, known)) in told.iter().enumerate() {
            let told = (&peer, Index(*commit), Index(*known));
            let clock = Instant::ZERO + PAUSE * u32::try_from(at).expect("few");
            messages.check(0, clock, core::iter::once(told), &mut findings);
        }
        findings.take().is_err_and(|violation| violation.rule == "V11")
    }

    #[test]
    fn a_follower_is_told_within_the_pause() {
        assert!(!is_broken(&[(3, 3), (3, 4), (4, 4)]));
        assert!(!is_broken(&[(3, 4), (4, 5), (5, 6)]), "each time of something else");
        assert!(is_broken(&[(3, 4), (3, 4)]));
        assert!(is_broken(&[(3, 5), (4, 6)]), "not of all of it");
    }
}
