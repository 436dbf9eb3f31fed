//! The status of a node in a flight recording.

use serde::{Deserialize, Serialize};

use crate::types::{Status, StoredStatus};

/// The status of a node, and its load.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StatusNote {
    /// The status, without certificates. Its `state_hash` is 0.
    #[serde(with = "StoredStatus")]
    pub status: Status,
    /// The time since the status before, in microseconds.
    pub period: u64,
    /// How much of it the node has spent in turns.
    pub busy: u64,
}
