//! Lets each member list all replicas, and notice a rotation of the secret that stands still.
//!
//! For both, members exchange *rosters*: a roster lists the secrets that a member uses, and the
//! observers that it serves.

use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use crate::engine::own::Own;
use crate::small::SmallMap;
use crate::transport::{Service, Transport};
use crate::types::{Description, Instant, MemberStatus, NodeId, Roster};

/// The minimum time between two reports of this node's roster.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// The time without progress after which a rotation stands still.
const STANDSTILL_TIMEOUT: Duration = Duration::from_secs(60);

/// How long after the last observer the log stays in memory, in case one returns.
const OBSERVER_RETURNS_WITHIN: Duration = Duration::from_secs(3600);

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct Rosters {
    /// The roster that this node has last sent.
    own: Roster,
    /// The last roster of each linked member.
    peers: SmallMap<NodeId, Roster>,
    /// When this node next checks whether its roster has changed.
    next_report_at: Instant,
    /// When a roster last listed an observer.
    observed_at: Option<Instant>,
    rotation: Rotation,
}

impl Rosters {
    /// Stores the roster of a peer. An invalid one counts as empty.
    pub(in crate::engine) fn record_roster(&mut self, peer: &NodeId, roster: Roster) {
        let roster = if roster.is_valid() { roster } else { Roster::default() };
        self.peers.insert(peer.clone(), roster);
    }

    /// Sends this node's roster to a newly linked peer, unless it is empty.
    pub(in crate::engine) fn link_up(&self, peer: &NodeId, transport: &mut Transport) {
        if self.own != Roster::default() {
            transport.send_service(peer, Service::Roster(self.own.clone()), &[]);
        }
    }

    pub(in crate::engine) fn link_down(&mut self, peer: &NodeId) {
        self.peers.remove(peer);
    }

    /// Sends this node's roster to all members if it has changed, at most once in
    /// [`REPORT_INTERVAL`].
    #[inline]
    pub(in crate::engine) fn report(&mut self, now: Instant, own: &Own, transport: &mut Transport) {
        if self.next_report_at <= now {
            self.report_now(now, own, transport);
        }
    }

    #[cold]
    fn report_now(&mut self, now: Instant, own: &Own, transport: &mut Transport) {
        self.next_report_at = now + REPORT_INTERVAL;
        let roster = Roster {
            secrets: own.description.secrets.clone(),
            observers: transport.clients.described_observers().collect(),
        };
        if roster != self.own {
            transport.send_to_all(|| Service::Roster(roster.clone()));
            self.own = roster;
        }
        if self.peers.values().chain([&self.own]).any(|roster| !roster.observers.is_empty()) {
            self.observed_at = Some(now);
        }
        let rosters = self.peers.values().chain([&self.own]);
        let lists = rosters.flat_map(|roster| {
            roster
                .observers
                .iter()
                .map(|(_, description)| &description.secrets)
                .chain([&roster.secrets])
        });
        self.rotation.update(lists, now);
    }

    /// Returns `true` if any member has had an observer within [`OBSERVER_RETURNS_WITHIN`].
    pub(in crate::engine) fn had_observers_lately(&self, now: Instant) -> bool {
        self.observed_at.is_some_and(|at| now.since(at) < OBSERVER_RETURNS_WITHIN)
    }

    pub(in crate::engine) fn secrets_of(&self, peer: &NodeId) -> Vec<String> {
        self.peers.get(peer).map_or_default(|roster| roster.secrets.clone())
    }

    /// Returns the observers of this node and of all linked members. An observer that moves to
    /// another member may be in two rosters, and is listed once.
    pub(in crate::engine) fn observers(&self) -> Vec<MemberStatus> {
        let all = self
            .peers
            .values()
            .chain([&self.own])
            .flat_map(|roster| roster.observers.iter().cloned());
        all.collect::<SmallMap<NodeId, Description>>()
            .into_iter()
            .map(|(id, description)| description.into_observer(id))
            .collect()
    }

    /// Returns `true` if no rotation is making progress: there is none, or it stands still.
    /// `own_secrets` are those in use now.
    pub(in crate::engine) fn are_secrets_settled(
        &self,
        now: Instant,
        own_secrets: &[String],
    ) -> bool {
        // A list that has come since the last report is progress, too.
        let is_known = |list: &[String]| {
            list.is_empty() || self.rotation.fewest_users.keys().any(|known| known[..] == *list)
        };
        let has_known_lists = |roster: &Roster| {
            is_known(&roster.secrets)
                && roster.observers.iter().all(|(_, observer)| is_known(&observer.secrets))
        };
        now.since(self.rotation.progressed_at) >= STANDSTILL_TIMEOUT
            && is_known(own_secrets)
            && self.peers.values().all(has_known_lists)
    }
}

/// A rotation makes progress when a list of secrets appears or vanishes, or when one of several has
/// fewer users than ever. So replicas that come and go cannot hide a standstill.
#[derive(Clone, Debug, Default, Hash)]
struct Rotation {
    /// For each list of secrets in use, the smallest number of replicas that have used it since the
    /// set of lists last changed.
    fewest_users: SmallMap<Vec<String>, usize>,
    /// When the rotation last made progress.
    progressed_at: Instant,
}

impl Rotation {
    /// Checks for progress. `lists` has the list of secrets of each replica.
    fn update<'l>(&mut self, lists: impl Iterator<Item = &'l Vec<String>>, now: Instant) {
        let mut users: SmallMap<&Vec<String>, usize> = SmallMap::new();
        for list in lists.filter(|list| !list.is_empty()) {
            *users.entry(list).or_default() += 1;
        }
        if !users.keys().copied().eq(self.fewest_users.keys()) {
            self.fewest_users =
                users.into_iter().map(|(list, count)| (list.clone(), count)).collect();
            self.progressed_at = now;
        } else if users.len() > 1 {
            for (fewest, count) in self.fewest_users.values_mut().zip(users.into_values()) {
                if count < *fewest {
                    *fewest = count;
                    self.progressed_at = now;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_step_of_a_rotation_is_progress_at_once() {
        let (old, both) =
            (alloc::vec![String::from("a")], alloc::vec![String::from("a"), String::from("b")]);
        let (mut rosters, later) = (Rosters::default(), Instant::ZERO + STANDSTILL_TIMEOUT);
        rosters.rotation.update([&old].into_iter(), Instant::ZERO);
        assert!(rosters.are_secrets_settled(later, &old));
        assert!(!rosters.are_secrets_settled(later, &both));
        let peer = NodeId::new("n2").expect("a name");
        rosters.peers.insert(peer, Roster { secrets: both, ..Roster::default() });
        assert!(!rosters.are_secrets_settled(later, &old));
    }

    #[test]
    fn a_slow_rollout_is_progress_and_scaling_is_not() {
        let (mut rosters, mut now) = (Rosters::default(), Instant::ZERO);
        let mut is_settled_with = |replicas: &str| {
            let lists: Vec<Vec<String>> =
                replicas.split(' ').map(|list| list.chars().map(String::from).collect()).collect();
            rosters.rotation.update(lists.iter(), now);
            now = now + STANDSTILL_TIMEOUT * 2 / 3;
            rosters.are_secrets_settled(now, &[])
        };
        assert_eq!(
            ["ba ba ba ba", "b ba ba ba", "b b ba ba", "b b b ba"].map(&mut is_settled_with),
            [false; 4]
        );
        assert_eq!(["b b b b ba", "b b ba", "b b ba ba", "b b ba"].map(is_settled_with), [true; 4]);
    }
}
