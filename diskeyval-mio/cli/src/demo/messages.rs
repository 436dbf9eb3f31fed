//! The messages between parent and child.

use std::net::SocketAddr;

use diskeyval_mio::{Config, MemberChange};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The setup of a child. It contains the keys and certificates, so they are never written to a
/// disk.
#[derive(Clone, Serialize, Deserialize)]
pub struct Setup {
    /// The address on which it listens.
    pub address: SocketAddr,
    /// The configuration of the node.
    pub config: Config,
    /// The number of this process among those of the node, from 1.
    pub run: u64,
    /// Whether it is an error if the node is not admitted.
    pub(super) is_expected: bool,
    /// Its [`Equipment`](super::scenario::Equipment). Null stands for the default.
    pub equipment: Value,
    /// The work of its clients.
    pub work: Work,
}

/// The work of the clients of one node.
#[derive(Clone, Serialize, Deserialize)]
pub struct Work {
    /// The numbers of the clients. Each one has a thread.
    pub clients: Vec<u64>,
    /// The seed of the random numbers.
    pub seed: u64,
    /// The number of keys.
    pub keys: u64,
    /// Whether the clients only write.
    pub only_writes: bool,
    /// The pause of a client between two operations in microseconds: minimum and maximum.
    pub pause: (u64, u64),
}

/// An order for a child. Each one has its type of answer.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Order {
    /// Start the clients. Answer: `()`.
    Go,
    /// Stop the clients. Answer: `()` after they have stopped.
    Stop,
    /// Write this value to the key [`MARK`]. Answer: `bool`, `true` on success.
    Mark(String),
    /// Return the last applied entry and the hash of the state there. Answer: `(u64, String)`.
    Applied,
    /// Change the members. Answer: `Result<u64, String>`, the entry of the change or the reason why
    /// it failed.
    Change(MemberChange),
    /// Return the number of elections that the node has started. Answer: `u64`.
    Elections,
    /// Write the flight recording beside the full one. Answer: `Result<(), String>`.
    Record,
    /// Stop the node, then the process. There is no answer.
    End,
}

/// The key of marks. Every node reports these writes, so a mark shows that all earlier ones were
/// reported.
pub(super) const MARK: &str = "mark";

/// A report of a child.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Message {
    /// A record of the history.
    Wrote(String),
    /// The node is admitted.
    Ready,
    /// There is a new leader or term.
    Leader { term: u64, leader: Option<String> },
    /// This number of events was dropped, because they were not read in time.
    Lagged(u64),
    /// The state contains the mark with this value.
    HasMark(String),
    /// The node was removed.
    Removed,
    /// Another node has refused the connection.
    TurnedAway,
    /// Something has failed.
    Trouble(String),
}
