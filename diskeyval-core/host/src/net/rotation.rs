//! The order in which the addresses of a name are tried.

use std::collections::{HashMap, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use diskeyval_proto::Address;

/// How many dials a client may have under way to one name, each to another of its addresses.
const DIALS_PER_NAME: usize = 6;

/// The least time that a client gives an address to accept a connection, however many the name has.
const MIN_SHARE: Duration = Duration::from_millis(250);

/// With more remembered addresses than this, the older half is forgotten.
const MAX_REMEMBERED: usize = 1024;

/// Lists each name several times, which lets the engine of a client dial it again while a dial
/// hangs.
pub(crate) fn with_repeated_names(nodes: &[Address]) -> Vec<Address> {
    let times =
        |node: &Address| if node.host().parse::<IpAddr>().is_ok() { 1 } else { DIALS_PER_NAME };
    nodes.iter().flat_map(|node| vec![node.clone(); times(node)]).collect()
}

/// Chooses the next address of a dial.
///
/// A peer is one process, so a node keeps the order of the resolver. The name that a client dials
/// may list many replicas, and one that accepts a connection may not serve. So a client takes the
/// address that it has not tried for the longest time, and a random one of those that it has never
/// tried.
#[derive(Debug)]
pub(super) struct Rotation {
    is_client: bool,
    /// The number of the last attempt at each address.
    tried: HashMap<SocketAddr, usize>,
    attempts: usize,
    random: RandomState,
}

impl Rotation {
    /// Creates the order of a client or of a node.
    pub(super) fn new(is_client: bool) -> Rotation {
        Rotation { is_client, tried: HashMap::new(), attempts: 0, random: RandomState::new() }
    }

    /// Takes the next address, and returns it with its share of the time that is `left`, so that an
    /// address without an answer leaves time for the others. Returns `None` if the dial has failed.
    pub(super) fn next(
        &mut self,
        untried: &mut VecDeque<SocketAddr>,
        left: Duration,
    ) -> Option<(SocketAddr, Duration)> {
        let share = left.checked_div(u32::try_from(untried.len()).unwrap_or(u32::MAX))?;
        if !self.is_client {
            return Some((untried.pop_front()?, share));
        }
        if left.is_zero() {
            return None;
        }
        let rank = |place: &usize| {
            (self.tried.get(&untried[*place]), self.random.hash_one(untried[*place]))
        };
        let address = untried.remove((0..untried.len()).min_by_key(rank)?)?;
        self.attempts += 1;
        self.tried.insert(address, self.attempts);
        if self.tried.len() > MAX_REMEMBERED {
            self.tried.retain(|_, attempt| self.attempts - *attempt < MAX_REMEMBERED / 2);
        }
        Some((address, share.max(MIN_SHARE).min(left)))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const LEFT: Duration = Duration::from_secs(2);

    fn addresses(count: u16) -> VecDeque<SocketAddr> {
        (0..count).map(|port| SocketAddr::from(([127, 0, 0, 1], port))).collect()
    }

    #[test]
    fn the_dials_of_a_client_reach_all_addresses_before_any_is_repeated() {
        let mut rotation = Rotation::new(true);
        for _ in 0..2 {
            let firsts: BTreeSet<_> =
                (0..50).filter_map(|_| rotation.next(&mut addresses(50), LEFT)).collect();
            assert!(
                firsts
                    .into_iter()
                    .eq(addresses(50).into_iter().map(|address| (address, MIN_SHARE)))
            );
        }
        assert_eq!(rotation.next(&mut addresses(50), Duration::ZERO), None);
        assert_eq!(rotation.next(&mut addresses(0), LEFT), None);
    }

    #[test]
    fn a_node_keeps_the_order_of_the_resolver() {
        let mut rotation = Rotation::new(false);
        for _ in 0..2 {
            assert_eq!(rotation.next(&mut addresses(4), LEFT), Some((addresses(1)[0], LEFT / 4)));
        }
    }

    #[test]
    fn addresses_that_come_and_go_take_bounded_memory() {
        let (mut rotation, all) = (Rotation::new(true), addresses(5000));
        all.into_iter()
            .for_each(|address| assert!(rotation.next(&mut [address].into(), LEFT).is_some()));
        assert!(rotation.tried.len() <= MAX_REMEMBERED);
    }

    #[test]
    fn only_names_are_repeated() {
        let nodes = ["app:1", "10.0.0.1:1", "[::1]:1"].map(|node| node.parse().expect(node));
        assert_eq!(with_repeated_names(&nodes).len(), DIALS_PER_NAME + 2);
    }
}
