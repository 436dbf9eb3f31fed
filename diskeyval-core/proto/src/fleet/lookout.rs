//! A node that its log names as the only voter looks around before it serves.
//!
//! It needs no vote, so nothing else keeps it from serving beside others. A directory that was just
//! restored or recovered might serve beside the cluster that it was meant to replace. Any other may
//! be an old copy, from before its cluster has grown.
//!
//! 1. The node asks every address that it knows. Meanwhile it starts no election, and serves
//!    nobody.
//! 2. A *rival* is a process with a copy of the node's directory, or a member that has applied a
//!    later membership. For a restored directory, so is a member of another cluster, with or
//!    without a leader. Addresses that are blank, refuse or are silent are no obstacle.
//! 3. A rival counts until its address answers as something else, or is no longer listed. So an
//!    outage of the real cluster releases nothing. A rival that calls from an unknown address
//!    counts for as long as it keeps calling.
//! 4. A member that has only stored a later membership may have got it from this node, which has
//!    crashed before its own sync. So such members only get the time to elect a leader.
//!
//! Each node listens before it asks, so of those that reach each other at most one serves.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use crate::mutants::{Mutant, is};
use crate::types::{Address, ClusterId, Instant, MAX_KNOWN, NodeId};

/// How long a rival counts after its last call. Members dial each other at least once a second.
const CALLER_COUNTS_FOR: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Hash)]
pub(crate) struct Lookout {
    purpose: Purpose,
    /// The earliest end.
    until: Instant,
    rivals: Vec<Rival>,
    /// The rival that the program was last notified of.
    reported: Option<NodeId>,
    /// How long the members of rule 4 need for an election. `None` once they have got that time.
    time_to_elect: Option<Duration>,
}

/// Why a node looks around.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Purpose {
    /// Its directory was restored or recovered, and has never served.
    NewCluster,
    /// It has restarted. It must not depend on a name server, so it stops asking at this time.
    Restart { asks_until: Instant },
}

/// What speaks against serving beside another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Rivalry {
    OtherCluster(ClusterId),
    SameDirectory,
    LaterMembers,
}

#[derive(Clone, Debug, Hash)]
struct Rival {
    id: NodeId,
    rivalry: Rivalry,
    /// `None` if it has only called.
    address: Option<Address>,
    seen_at: Instant,
}

impl Lookout {
    pub(crate) fn new(purpose: Purpose, until: Instant, time_to_elect: Duration) -> Lookout {
        let time_to_elect = Some(time_to_elect);
        Lookout { purpose, until, rivals: Vec::new(), reported: None, time_to_elect }
    }

    /// Notes what a node has said: that it is a rival, or else `None`.
    pub(crate) fn note(
        &mut self,
        id: &NodeId,
        address: Option<&Address>,
        rivalry: Option<Rivalry>,
        now: Instant,
    ) {
        let is_it = |rival: &Rival| match &rival.address {
            Some(its) => Some(its) == address,
            None => rival.id == *id,
        };
        self.rivals.retain(|rival| !is_it(rival));
        let is_known = address.is_none() && self.rivals.iter().any(|rival| rival.id == *id);
        // Listed addresses are limited already.
        let has_room = address.is_some() || self.rivals.len() < MAX_KNOWN;
        // The former voters of a recovered cluster may return, and must stop nothing.
        let counts = |rivalry: &Rivalry| {
            self.purpose == Purpose::NewCluster || !matches!(rivalry, Rivalry::OtherCluster(_))
        };
        if let Some(rivalry) = rivalry.filter(|it| counts(it) && !is_known && has_room) {
            let (id, address) = (id.clone(), address.cloned());
            self.rivals.push(Rival { id, rivalry, address, seen_at: now });
        }
    }

    /// Notes that a member has stored a later membership (rule 4).
    pub(crate) fn note_later_entry(&mut self, now: Instant) {
        if let Some(time) = self.time_to_elect.take() {
            self.until = self.until.max(now + time);
        }
    }

    /// Forgets the rivals that no longer count (rule 3). Returns `true` if the node may serve.
    pub(crate) fn is_clear(
        &mut self,
        now: Instant,
        has_asked_all: bool,
        is_listed: impl Fn(&Address) -> bool,
        is_linked: impl Fn(&NodeId) -> bool,
    ) -> bool {
        self.rivals.retain(|rival| {
            // A member of this cluster keeps its link, and does not call again.
            let is_calling = now.since(rival.seen_at) < CALLER_COUNTS_FOR || is_linked(&rival.id);
            if !is_calling && is(Mutant::RivalIsForgotten) {
                return false;
            }
            rival.address.as_ref().map_or(is_calling, &is_listed)
        });
        let gives_up = matches!(self.purpose, Purpose::Restart { asks_until } if now >= asks_until);
        self.rivals.is_empty() && now >= self.until && (has_asked_all || gives_up)
    }

    /// Returns the rival that the status names. It does not depend on the order of the answers.
    fn first_rival(&self) -> Option<&Rival> {
        self.rivals.iter().min_by_key(|rival| &rival.id)
    }

    /// Says what the node waits for.
    pub(crate) fn obstacle(&self) -> String {
        let Some(Rival { id, rivalry, address, .. }) = self.first_rival() else {
            return match self.purpose {
                Purpose::NewCluster => {
                    "this directory was restored or recovered, so the node \
                                        looks for other clusters before it serves"
                }
                Purpose::Restart { .. } => {
                    "this node is the only voter that its directory names, \
                                            so it looks for later members before it serves"
                }
            }
            .into();
        };
        let at = address.as_ref().map_or_default(|address| format!(" at {address}"));
        match rivalry {
            Rivalry::OtherCluster(cluster) => format!(
                "this directory was restored or recovered, and {id}{at} belongs to another cluster \
                 ({cluster}), so this node does not serve. Decide which cluster to keep. For that \
                 of {id}, start this node with an empty directory. For this one, start {id} with \
                 an empty directory, or stop it and restart this node; an observer of 0.2.0 has to \
                 be stopped, too"
            ),
            Rivalry::SameDirectory => format!(
                "another process{at} runs with a copy of this directory, so this node does not \
                 serve. Keep one copy, and start the other nodes with empty directories"
            ),
            Rivalry::LaterMembers => format!(
                "this directory is an old copy: {id}{at} knows later members, so this node does \
                 not serve until they have a leader. Start them. If their majority is lost, \
                 `recover` at {id}, and start this node with an empty directory"
            ),
        }
    }

    /// Returns the obstacle if it names another rival than at the last call.
    pub(crate) fn take_news(&mut self) -> Option<String> {
        let first = self.first_rival().map(|rival| rival.id.clone());
        let is_news = first.is_some() && first != self.reported;
        self.reported = first;
        is_news.then(|| self.obstacle())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testkit::id;

    const SECOND: Duration = Duration::from_secs(1);

    fn at(seconds: u32) -> Instant {
        Instant::ZERO + SECOND * seconds
    }

    fn after_a_restart() -> Lookout {
        Lookout::new(Purpose::Restart { asks_until: at(3) }, at(0), SECOND * 9)
    }

    #[test]
    fn a_restarted_node_serves_once_it_has_asked_all_or_has_given_up() {
        let is_clear =
            |(now, has_asked)| after_a_restart().is_clear(at(now), has_asked, |_| true, |_| false);
        assert_eq!([(0, true), (2, false), (3, false)].map(is_clear), [true, false, true]);
    }

    #[test]
    fn only_a_new_cluster_yields_to_another_one() {
        let other = Rivalry::OtherCluster(ClusterId(7));
        for rivalry in [other, Rivalry::SameDirectory, Rivalry::LaterMembers] {
            let new = Lookout::new(Purpose::NewCluster, at(0), SECOND);
            let are_clear = [new, after_a_restart()].map(|mut lookout| {
                lookout.note(&id("n2"), None, Some(rivalry), at(0));
                lookout.is_clear(at(5), true, |_| true, |_| false)
            });
            assert_eq!(are_clear, [false, rivalry == other]);
        }
    }

    #[test]
    fn an_entry_that_this_node_may_have_lost_delays_it_once() {
        let mut lookout = after_a_restart();
        lookout.note_later_entry(at(1));
        lookout.note_later_entry(at(8));
        assert_eq!(
            [9, 10].map(|now| lookout.is_clear(at(now), true, |_| true, |_| false)),
            [false, true]
        );
    }
}
