//! How far away the other members are.
//!
//! Each member times an echo of each other one every few seconds, in turns that happen anyway. The
//! status shows the last round trip, which includes queues and busy processors. Load only ever adds
//! to a round trip, so the *distance* of a peer is the least one on the present link. A link that
//! was busy from its start has no quick round trip at all. But queues vary, and a route does not:
//! so a problem is reported only after several round trips in a row have come close to the
//! distance.
//!
//! A route can also become longer while its link lasts. A full queue can be as steady as that, so
//! the distance rises only while there is too little traffic to fill one.

use alloc::format;
use alloc::string::String;
use core::time::Duration;

use crate::engine::parts::Facts;
use crate::small::SmallMap;
use crate::types::{Instant, NodeId, millis};

/// The least time between two measurements.
const INTERVAL: Duration = Duration::from_secs(2);

/// So many round trips in a row confirm a distance.
const STEADY_ROUND_TRIPS: u32 = 6;

/// So many round trips in a row, all longer than the distance and close to each other, replace it.
const ROUND_TRIPS_OF_A_NEW_ROUTE: u32 = 12;

/// More bytes than these between two measurements may have waited in a queue: about a megabit a
/// second.
const MAX_QUIET_TRAFFIC: u64 = 256 << 10;

/// A peer at less than this distance is in the same place.
const MIN_FAR: Duration = Duration::from_millis(5);

/// A nearer leader is no problem, however near the other voters are.
const MIN_FAR_LEADER: Duration = Duration::from_millis(20);

/// A leader is far if it is over so many times as far as the voters of a majority. Since each
/// majority of the leader has one of those voters, it then commits more slowly than this node
/// would.
const FAR_LEADER_FACTOR: u32 = 2;

/// An election takes a pre-vote, a vote and a first heartbeat.
const ROUND_TRIPS_OF_AN_ELECTION: u32 = 3;

/// The election timeout that the manual advises, in round trips.
const ADVISED_ROUND_TRIPS: u32 = 10;

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct Distances {
    /// The linked peers that have answered an echo request.
    peers: SmallMap<NodeId, Route>,
    next_measurement_at: Instant,
    /// The node's traffic up to the last measurement, and whether there was much just before it.
    traffic: u64,
    is_busy: bool,
    /// Whether [`Distances::of_far_peer`] has a result for any peer. It is asked for each applied
    /// batch.
    has_far_peer: bool,
}

/// The round trips on one link.
#[derive(Clone, Copy, Debug, Hash)]
struct Route {
    last: Duration,
    least: Duration,
    /// The round trips in a row that were close to `least`. It stays once it has reached
    /// [`STEADY_ROUND_TRIPS`].
    steady: u32,
    /// The least of the last round trips, and their number, while they suggest a longer route.
    longer: Option<(Duration, u32)>,
}

fn is_close(round_trip: Duration, distance: Duration) -> bool {
    round_trip.abs_diff(distance) <= distance / 8
}

impl Route {
    fn record(&mut self, round_trip: Duration, is_busy: bool) {
        if is_close(round_trip, self.least) {
            self.steady = STEADY_ROUND_TRIPS.min(self.steady + 1);
        } else if round_trip < self.least || self.steady < STEADY_ROUND_TRIPS {
            self.steady = 0;
        }
        self.least = self.least.min(round_trip);
        self.last = round_trip;

        self.longer = match self.longer {
            _ if is_busy || is_close(round_trip, self.least) => None,
            Some((least, count)) if is_close(round_trip, least) => {
                Some((least.min(round_trip), count + 1))
            }
            _ => Some((round_trip, 1)),
        };
        if let Some((least, _)) =
            self.longer.take_if(|(_, count)| *count == ROUND_TRIPS_OF_A_NEW_ROUTE)
        {
            self.least = least;
            self.steady = STEADY_ROUND_TRIPS;
        }
    }

    fn confirmed_distance(&self) -> Option<Duration> {
        (self.steady == STEADY_ROUND_TRIPS).then_some(self.least)
    }
}

impl Distances {
    /// Returns `true` if it is time to measure, and then schedules the next measurement. `traffic`
    /// counts all bytes so far.
    pub(in crate::engine) fn take_due_measurement(&mut self, now: Instant, traffic: u64) -> bool {
        let is_due = now >= self.next_measurement_at;
        if is_due {
            self.next_measurement_at = now + INTERVAL;
            self.is_busy = traffic.abs_diff(self.traffic) > MAX_QUIET_TRAFFIC;
            self.traffic = traffic;
        }
        is_due
    }

    pub(in crate::engine) fn record(&mut self, peer: &NodeId, round_trip: Duration) {
        let first = Route { last: round_trip, least: round_trip, steady: 0, longer: None };
        self.peers.entry(peer.clone()).or_insert(first).record(round_trip, self.is_busy);
        self.has_far_peer = self.peers.values().any(|route| route.least >= MIN_FAR);
    }

    /// Forgets a peer whose link has closed or was replaced. It may have moved.
    pub(in crate::engine) fn link_down(&mut self, peer: &NodeId) {
        self.peers.remove(peer);
    }

    /// Returns the last round trip to a peer.
    pub(in crate::engine) fn round_trip_to(&self, peer: &NodeId) -> Option<Duration> {
        self.peers.get(peer).map(|route| route.last)
    }

    /// Returns `false` if all peers are in the same place as this node.
    #[inline]
    pub(in crate::engine) fn may_have_far_peer(&self) -> bool {
        self.has_far_peer
    }

    /// Returns the distance of a peer in another place, even if it is not confirmed yet.
    pub(in crate::engine) fn of_far_peer(&self, peer: &NodeId) -> Option<Duration> {
        self.peers.get(peer).map(|route| route.least).filter(|distance| *distance >= MIN_FAR)
    }

    /// Returns the leader and a description for the status, if this voter would be a much nearer
    /// one.
    pub(in crate::engine) fn describe_far_leader(
        &self,
        node: Facts<'_>,
    ) -> Option<(NodeId, String)> {
        let own_id = &node.own.id;
        let leader = node.raft.leader()?;
        let distance = self.peers.get(leader)?.confirmed_distance()?;
        // An operator who prefers this leader has a reason, such as the place of the callers.
        let is_preferred = node.raft.priority_of(leader) > node.raft.priority_of(own_id);
        if !is_voter(node) || is_preferred || distance < MIN_FAR_LEADER {
            return None;
        }
        let is_much_nearer = |id: &NodeId| {
            id == own_id
                || self
                    .peers
                    .get(id)
                    .is_some_and(|route| route.least * FAR_LEADER_FACTOR < distance)
        };
        if !node.raft.configuration().is_majority(is_much_nearer) {
            return None;
        }
        let description = format!(
            "the leader {leader} is far away: a round trip from {own_id} takes {} ms, over twice \
             as long as to a majority of the voters, so requests are slow; give {own_id} a higher \
             `leaderPriority`",
            millis(distance)
        );
        Some((leader.clone(), description))
    }

    /// Returns this node and a description for the status, if it is a voter whose elections have
    /// too little time.
    pub(in crate::engine) fn describe_short_timeout(
        &self,
        node: Facts<'_>,
    ) -> Option<(NodeId, String)> {
        let voters = node.raft.configuration().names();
        let distances =
            voters.filter_map(|id| Some((self.peers.get(id)?.confirmed_distance()?, id)));
        let (distance, farthest) = distances.max()?;
        let timeout = node.settings.election_timeout;
        if !is_voter(node) || distance < MIN_FAR || timeout >= distance * ROUND_TRIPS_OF_AN_ELECTION
        {
            return None;
        }
        let description = format!(
            "the election timeout of {} ms is less than three round trips to {farthest}, which \
             take {} ms each, so elections can fail; set `electionTimeoutMs` to at least {} on \
             all nodes, and `proposalTimeoutMs` and `rpcTimeoutMs` to five times that",
            millis(timeout),
            millis(distance),
            millis(distance * ADVISED_ROUND_TRIPS).next_multiple_of(100)
        );
        Some((node.own.id.clone(), description))
    }
}

fn is_voter(node: Facts<'_>) -> bool {
    node.raft.configuration().is_admitted_voter(&node.own.id, node.own.incarnation)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the confirmed distance after these round trips, all in milliseconds.
    fn distance_after(round_trips: impl IntoIterator<Item = u64>) -> Option<u64> {
        distance_with_traffic(MAX_QUIET_TRAFFIC + 1, round_trips)
    }

    fn distance_with_traffic(
        bytes: u64,
        round_trips: impl IntoIterator<Item = u64>,
    ) -> Option<u64> {
        let peer = NodeId::new("n2").expect("a name");
        let mut distances = Distances::default();
        for (number, round_trip) in (1..).zip(round_trips) {
            assert!(distances.take_due_measurement(
                Instant::ZERO + INTERVAL * number,
                bytes * u64::from(number)
            ));
            distances.record(&peer, Duration::from_millis(round_trip));
        }
        distances.peers.get(&peer)?.confirmed_distance().map(millis)
    }

    #[test]
    fn a_distance_is_confirmed_by_steady_round_trips_and_outlasts_load() {
        assert_eq!(distance_after([72, 70, 75, 71, 70]), None);
        assert_eq!(distance_after([72, 70, 75, 71, 70, 73]), Some(70));
        assert_eq!(distance_after([70; 6].into_iter().chain([400; 100])), Some(70));
    }

    #[test]
    fn a_longer_route_counts_once_it_is_steady_on_a_quiet_link() {
        let after = |later: &[u64], count| {
            let later = later.iter().copied().cycle().take(count);
            distance_with_traffic(MAX_QUIET_TRAFFIC, [1; 6].into_iter().chain(later))
        };
        assert_eq!(after(&[205, 200], 11), Some(1));
        assert_eq!(after(&[205, 200], 12), Some(200));
        assert_eq!(after(&[200, 205, 300], 100), Some(1), "a busy processor varies");
    }

    #[test]
    fn load_is_no_distance() {
        assert_eq!(
            distance_after([1].into_iter().chain([400; 100])),
            None,
            "one round trip was quick"
        );
        assert_eq!(distance_after([400; 100].into_iter().chain([1])), None, "the last one is");
        assert_eq!(
            distance_after([200, 210, 205, 320].into_iter().cycle().take(100)),
            None,
            "they vary"
        );
    }
}
