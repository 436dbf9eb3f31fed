//! The messages of a survey: a question of one Redis server to those of all other nodes
//! (`engine/peers/surveys.rs`). They travel between members, and between a member and its
//! observers.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::types::NodeId;

/// A message of the survey with the `number` that the node which has sent `Ask` has given it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum SurveyMessage {
    /// Pass this question to your Redis server, and to the nodes that I do not reach myself.
    Ask { number: u64, question: Bytes },
    /// The reply of one node. A node without subscribers sends none.
    Reply { number: u64, node: NodeId, reply: Bytes },
    /// No more replies follow. A node that is `too_old` could not be asked.
    Done { number: u64, too_old: Option<NodeId> },
}

impl SurveyMessage {
    /// The first version of the messages between nodes that has surveys.
    pub(crate) const SINCE: u16 = 8;
}
