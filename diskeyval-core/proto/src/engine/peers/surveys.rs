//! Surveys: the Redis server of one node asks those of all others, as for `PUBSUB NUMSUB`. The
//! engine does not read questions or replies, and nothing enters the log.
//!
//! ```text
//! observer ──▶ its member ──▶ each other member ──▶ each of its observers
//!                  └────────▶ each other observer
//! ```
//!
//! 1. Each node passes replies back at once, and says `Done` when it awaits no more.
//! 2. A neighbour is awaited while it is connected, and until the deadline. So a node that is down,
//!    cut off or frozen is left out.
//! 3. A node counts once, even if it is reached in two ways while it changes its member or role.
//! 4. A survey fails if a connected node is too old for it. Its subscribers would be missed.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::transport::SurveyMessage;
use crate::types::{Asker, ConnId, Instant, NodeId};

/// The most open surveys. A Redis server has 16, so only a faulty node can reach this.
const MAX_OPEN: usize = 1 << 14;

/// With whom a node exchanges the messages of surveys.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(in crate::engine) enum Neighbour {
    /// The Redis server of this node.
    Server,
    /// Another member, with the boot id of its process. The next process uses the same numbers.
    Peer(NodeId, u128),
    Observer(ConnId),
    /// The member that this node observes.
    Member(ConnId),
}

/// Who gets the replies.
#[derive(Clone, Debug, Hash)]
pub(in crate::engine) enum Origin {
    /// The Redis server of this node, with the replies so far.
    Own(Asker, BTreeMap<NodeId, Bytes>),
    /// A neighbour, with its number of the survey.
    Neighbour(Neighbour, u64),
}

#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Survey {
    pub(in crate::engine) origin: Origin,
    pub(in crate::engine) too_old: Option<NodeId>,
    awaited: Vec<Neighbour>,
    deadline: Instant,
}

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct Surveys {
    last_number: u64,
    open: BTreeMap<u64, Survey>,
}

impl Surveys {
    #[inline]
    pub(in crate::engine) fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    pub(in crate::engine) fn has_room(&self) -> bool {
        self.open.len() < MAX_OPEN
    }

    #[inline]
    pub(in crate::engine) fn deadline(&self) -> Option<Instant> {
        // All surveys have the same time, so the oldest is due first.
        self.open.first_key_value().map(|(_, survey)| survey.deadline)
    }

    /// Opens a survey, and returns its number.
    pub(in crate::engine) fn open(
        &mut self,
        origin: Origin,
        awaited: Vec<Neighbour>,
        too_old: Option<NodeId>,
        deadline: Instant,
    ) -> u64 {
        self.last_number += 1;
        self.open.insert(self.last_number, Survey { origin, too_old, awaited, deadline });
        self.last_number
    }

    fn awaiting(&mut self, number: u64, from: &Neighbour) -> Option<&mut Survey> {
        self.open.get_mut(&number).filter(|survey| survey.awaited.contains(from))
    }

    /// Takes a reply. Returns the message that passes it on, unless this node has asked.
    pub(in crate::engine) fn on_reply(
        &mut self,
        from: &Neighbour,
        number: u64,
        (node, reply): (NodeId, Bytes),
    ) -> Option<(Neighbour, SurveyMessage)> {
        match &mut self.awaiting(number, from)?.origin {
            Origin::Own(_, replies) => {
                // No cluster has so many nodes.
                if replies.len() < MAX_OPEN {
                    replies.insert(node, reply);
                }
                None
            }
            Origin::Neighbour(to, number) => {
                Some((to.clone(), SurveyMessage::Reply { number: *number, node, reply }))
            }
        }
    }

    pub(in crate::engine) fn on_done(
        &mut self,
        from: &Neighbour,
        number: u64,
        too_old: Option<NodeId>,
    ) {
        if let Some(survey) = self.awaiting(number, from) {
            survey.awaited.retain(|awaited| awaited != from);
            survey.too_old = survey.too_old.take().or(too_old);
        }
    }

    /// Removes and returns the surveys that await nothing more.
    pub(in crate::engine) fn take_ended(
        &mut self,
        now: Instant,
        is_connected: impl Fn(&Neighbour) -> bool,
    ) -> Vec<Survey> {
        let has_ended = |_: &u64, survey: &mut Survey| {
            survey.awaited.retain(&is_connected);
            survey.awaited.is_empty() || survey.too_old.is_some() || survey.deadline <= now
        };
        self.open.extract_if(.., has_ended).map(|(_, survey)| survey).collect()
    }
}
