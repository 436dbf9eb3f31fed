//! The initial members in a configuration. Their list may name the node itself.

use alloc::format;
use alloc::vec::Vec;

use super::{Address, Config, MAX_MEMBERS, Peer};
use crate::small::SmallSort;
use crate::types::{ConfigError, NodeId};

/// Other members with their addresses, sorted by id.
type Others = Vec<(NodeId, Address)>;

impl Config {
    /// Sets all initial members, each with its id and `HOST:PORT`. Give every node the same list:
    /// each finds itself in it, and listens at that address. To listen elsewhere on the same port,
    /// for example on `0.0.0.0`, call [`listen`](Config::listen).
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// use diskeyval_core::Config;
    ///
    /// let members = [("a", "10.0.0.1:8050"), ("b", "10.0.0.2:8050"), ("c", "10.0.0.3:8050")];
    /// let config = Config::new("b")?.members(members)?;
    /// assert_eq!((config.host.as_str(), config.port), ("10.0.0.2", 8050));
    /// # Ok::<(), diskeyval_core::ConfigError>(())
    /// ```
    ///
    /// # Errors
    /// An id or an address is invalid, or the list does not name this node
    /// ([`ConfigError::NotListed`]).
    pub fn members(
        mut self,
        members: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>,
    ) -> Result<Config, ConfigError> {
        self.peers.clear();
        for (id, address) in members {
            let address: Address = address.as_ref().parse()?;
            self = self.peer(id.as_ref(), address.host(), address.port())?;
        }
        let Some(Peer { host, port, .. }) =
            self.peers.iter().find(|peer| peer.node_id == self.node_id)
        else {
            return Err(ConfigError::NotListed { id: self.node_id });
        };
        if self.port == 0 {
            (self.host, self.port) = (host.clone(), *port);
        }
        Ok(self)
    }

    /// Checks the peer list. Returns the address that it has for this node, if any, and the other
    /// members.
    pub(super) fn check_peers(
        &self,
        listens_at: &Address,
    ) -> Result<(Option<Address>, Others), ConfigError> {
        let mut listed: Others = Vec::with_capacity(self.peers.len());
        for peer in &self.peers {
            if listed.iter().any(|(id, _)| *id == peer.node_id) {
                return Err(ConfigError::DuplicatePeer { id: peer.node_id.clone() });
            }
            if peer.port == 0 {
                let given = format!("{}:0", peer.host);
                return Err(ConfigError::BadAddress {
                    given,
                    why: "a peer cannot be dialled at port 0",
                });
            }
            let address = Address::new(&peer.host, peer.port)?;
            address.check()?;
            let is_own = peer.node_id == self.node_id;
            // More likely than not, such an entry was meant for another member.
            if is_own
                && self.advertise.as_ref().map_or(peer.port != self.port, |own| *own != address)
            {
                return Err(ConfigError::PeerIsSelf { id: self.node_id.clone() });
            }
            if (address == *listens_at && !is_own)
                || listed.iter().any(|(_, other)| *other == address)
            {
                let why = "two members cannot listen at the same address";
                return Err(ConfigError::BadAddress { given: format!("{address}"), why });
            }
            listed.push((peer.node_id.clone(), address));
        }
        let own = listed
            .iter()
            .position(|(id, _)| *id == self.node_id)
            .map(|place| listed.remove(place).1);
        if listed.len() + 1 > MAX_MEMBERS {
            return Err(ConfigError::TooManyMembers {
                given: listed.len() + 1,
                limit: MAX_MEMBERS,
            });
        }
        listed.small_sort();
        Ok((own, listed))
    }
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;

    const MEMBERS: [(&str, &str); 3] = [("c", "host-c:3"), ("a", "host-a:1"), ("b", "[::1]:2")];

    fn member(id: &str) -> Result<Config, ConfigError> {
        Config::new(id)?.members(MEMBERS)
    }

    #[test]
    fn each_node_finds_itself_in_one_list() {
        for (id, address) in MEMBERS {
            let config = member(id).expect("it is listed");
            let port = config.port;
            for config in [config.clone(), config.listen("0.0.0.0", port)] {
                let settings = config.validate().expect("a good configuration");
                assert_eq!(settings.announced, address.parse().ok());
                assert!(
                    settings.peers.len() == 2
                        && settings.peers.iter().all(|(peer, _)| peer.as_str() != id)
                );
            }
        }
    }

    #[test]
    fn a_list_that_does_not_fit_this_node_is_refused() {
        assert_matches!(member("d"), Err(ConfigError::NotListed { .. }));
        let mut behind_nat = member("a").expect("it is listed").listen("0.0.0.0", 9);
        assert_matches!(behind_nat.validate(), Err(ConfigError::PeerIsSelf { .. }));
        behind_nat.advertise = "host-a:1".parse().ok();
        assert!(behind_nat.validate().is_ok());
        let twice = behind_nat.peer("a", "host-a", 1).expect("a good name");
        assert_matches!(twice.validate(), Err(ConfigError::DuplicatePeer { .. }));
    }
}
