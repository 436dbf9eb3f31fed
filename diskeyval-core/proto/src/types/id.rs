//! Ids of nodes, clusters, log entries and requests.

use alloc::string::String;
use alloc::sync::Arc;
use core::cmp::Ordering;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::mutants::mutate;
use crate::types::ConfigError;

/// The id of a node that runs alone.
pub(crate) const ID_OF_ALONE: &str = "alone";

/// The name of its cluster. The directory stores it, so no replica of a real cluster starts from
/// that directory.
pub(crate) const CLUSTER_OF_ALONE: &str = "a node that runs alone";

/// Id of a node: 1 to 63 of `A-Z a-z 0-9 _ . -`, compared byte for byte. `client` is reserved.
#[derive(Clone)]
pub struct NodeId {
    /// The first eight bytes, big endian. They make most comparisons fast.
    head: u64,
    name: Arc<str>,
}

impl NodeId {
    /// Longest node id, in bytes.
    pub const MAX_LEN: usize = 63;

    /// Creates a node id.
    ///
    /// # Errors
    /// [`ConfigError::BadNodeId`] if it is not 1 to 63 of `A-Z a-z 0-9 _ . -`, or is `client`.
    pub fn new(name: &str) -> Result<NodeId, ConfigError> {
        let allowed = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'.' | b'-');
        if name.is_empty()
            || name.len() > Self::MAX_LEN
            || !name.bytes().all(allowed)
            || name == "client"
        {
            // The id can come from an unauthenticated peer, so the error quotes a part of it only.
            return Err(ConfigError::BadNodeId { given: name.chars().take(80).collect() });
        }
        Ok(NodeId::of(name))
    }

    fn of(name: &str) -> NodeId {
        let mut head = [0; 8];
        head.iter_mut().zip(name.bytes()).for_each(|(to, byte)| *to = byte);
        NodeId { head: u64::from_be_bytes(head), name: name.into() }
    }

    /// Returns an id that no node can have.
    pub(crate) fn nobody() -> NodeId {
        NodeId::of("")
    }

    /// Returns the id as text.
    pub fn as_str(&self) -> &str {
        &self.name
    }
}

impl Ord for NodeId {
    fn cmp(&self, other: &NodeId) -> Ordering {
        // No name has a zero, so a head that ends with one is the whole name.
        let rest =
            || if self.head & 0xff == 0 { Ordering::Equal } else { self.name.cmp(&other.name) };
        self.head.cmp(&other.head).then_with(rest)
    }
}

impl PartialOrd for NodeId {
    fn partial_cmp(&self, other: &NodeId) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for NodeId {
    #[inline]
    fn eq(&self, other: &NodeId) -> bool {
        self.head == other.head && (self.head & 0xff == 0 || self.name == other.name)
    }
}

impl Eq for NodeId {}

impl Hash for NodeId {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

impl FromStr for NodeId {
    type Err = ConfigError;

    fn from_str(name: &str) -> Result<NodeId, ConfigError> {
        NodeId::new(name)
    }
}

impl TryFrom<&str> for NodeId {
    type Error = ConfigError;

    fn try_from(name: &str) -> Result<NodeId, ConfigError> {
        NodeId::new(name)
    }
}

impl Serialize for NodeId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.name)
    }
}

impl<'de> Deserialize<'de> for NodeId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<NodeId, D::Error> {
        let name = String::deserialize(deserializer)?;
        NodeId::new(&name).map_err(serde::de::Error::custom)
    }
}

macro_rules! number {
    ($(#[$doc:meta])* $name:ident, $inner:ty, $format:literal) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
        #[derive(Serialize, Deserialize)]
        pub struct $name(pub $inner);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, $format, self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }
        }
    };
}

number! {
    /// Number of an election. Each term has at most one leader. 0 precedes the first term.
    #[doc(alias = "epoch")]
    Term, u64, "{}"
}
number! {
    /// Position of an entry in the log, from 1. 0 precedes the first entry.
    #[doc(alias = "revision")]
    Index, u64, "{}"
}
number! {
    /// Random id of a node's stored state. A node that loses its data gets a new one; a memory-only
    /// node gets one at every start. A vote counts only with the admitted incarnation of its node.
    Incarnation, u128, "{:032x}"
}
number! {
    /// Random id of a cluster, created at its bootstrap. Nodes with another one are refused.
    ClusterId, u128, "{:032x}"
}
number! {
    /// Id of a connection, assigned by the driver and never reused while the engine runs.
    ConnId, u64, "c{}"
}
number! {
    /// Id of a dial, assigned by the engine.
    DialId, u64, "d{}"
}
number! {
    /// Id of a request, assigned by the driver.
    Ticket, u64, "q{}"
}
number! {
    /// Id of a lease: the revision at which it was granted.
    LeaseId, u64, "{}"
}
number! {
    /// Id of an operation on the node's directory, assigned by the engine.
    OpId, u64, "o{}"
}

/// Who gets the answer to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Asker {
    /// The program. Its driver has chosen the number, which can be any.
    Program(Ticket),
    /// A client that this node serves. The node counts their requests.
    Client(u64),
    /// The node itself, which checks the positions of watches.
    Watches,
}

impl From<Ticket> for Asker {
    fn from(ticket: Ticket) -> Asker {
        Asker::Program(ticket)
    }
}

impl Term {
    /// Upper bound of a valid term. It leaves room for later ones.
    pub(crate) const MAX_VALID: Term = Term(u64::MAX / 2);

    pub(crate) fn next(self) -> Term {
        Term(self.0.saturating_add(1))
    }
}

impl Index {
    /// Upper bound of a valid index. It leaves room for later ones.
    pub(crate) const MAX_VALID: Index = Index(u64::MAX / 2);

    pub(crate) fn next(self) -> Index {
        Index(self.0.saturating_add(1))
    }
}

/// Id of a log entry. Two different entries of a cluster never have the same index and term.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub struct EntryId {
    /// Position in the log.
    pub index: Index,
    /// Term in which a leader created the entry.
    pub term: Term,
}

impl EntryId {
    #[cfg(test)]
    pub(crate) const fn new(index: u64, term: u64) -> EntryId {
        EntryId { index: Index(index), term: Term(term) }
    }

    /// Returns `true` if a log that ends with this entry is at least as up-to-date as one that ends
    /// with `other`: the later last term wins, then the longer log (Raft, 5.4.1).
    pub(crate) fn at_least_as_complete_as(self, other: EntryId) -> bool {
        let is_later = (self.term, self.index) >= (other.term, other.index);
        let is_longer = || (self.index, self.term) >= (other.index, other.term);
        mutate!(is_later, IndexBeforeTerm => is_longer(), ComponentWise => is_later && is_longer());
        is_later
    }
}

impl fmt::Display for EntryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.index, self.term)
    }
}

impl fmt::Debug for EntryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::format;

    #[test]
    fn invalid_names_are_refused() {
        for bad in ["", "client", "a b", "a/b", "é", "node\0", "*.x", &"x".repeat(64)] {
            assert!(NodeId::new(bad).is_err(), "{bad:?} was taken");
        }
        for good in ["1", "node-1", "Node_1", "n.1", "clients", &"x".repeat(63)] {
            assert!(NodeId::new(good).is_ok(), "{good:?} was refused");
        }
    }

    #[test]
    fn names_are_compared_byte_for_byte() {
        assert_ne!(NodeId::new("Node-1"), NodeId::new("node-1"));
        assert_ne!(NodeId::new("node-1."), NodeId::new("node-1"));
    }

    #[test]
    fn names_are_ordered_as_their_bytes_are() {
        let names = [
            "",
            "A",
            "a",
            "a.",
            "a1",
            "node-10",
            "node-100",
            "node-1000",
            "node-1001",
            "node-101",
            "node-9",
        ];
        let names =
            names.map(|name| if name.is_empty() { NodeId::nobody() } else { NodeId::of(name) });
        for one in &names {
            for other in &names {
                assert_eq!(one.cmp(other), one.as_str().cmp(other.as_str()), "{one} and {other}");
                assert_eq!(one == other, one.as_str() == other.as_str(), "{one} and {other}");
            }
        }
    }

    /// The term is compared before the index: the longer log of an older term must not win.
    #[test]
    fn the_later_last_term_is_more_complete_than_the_longer_log() {
        assert!(EntryId::new(1, 3).at_least_as_complete_as(EntryId::new(9, 2)));
        assert!(!EntryId::new(9, 2).at_least_as_complete_as(EntryId::new(1, 3)));
        assert!(EntryId::new(2, 2).at_least_as_complete_as(EntryId::new(2, 2)));
        assert_eq!(format!("{}", EntryId::new(7, 2)), "7@2");
    }
}
