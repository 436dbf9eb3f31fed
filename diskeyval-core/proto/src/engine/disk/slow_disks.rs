//! Notices disks that are too slow for the election timeout. This is for the status: no decision of
//! a node depends on it.
//!
//! An election has to end within the timeout, and takes two fsyncs, one after the other: the
//! candidate stores its term, then a voter stores its vote. A leader steps down if one fsync
//! outlasts its adaptive election timeout.
//!
//! A node measures its own fsyncs. No message reports the fsyncs of its peers, but the time until a
//! vote or an acknowledgement arrives includes one.

#[cfg(test)]
mod tests;

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;

use crate::io::DiskOp;
use crate::raft::{DurableMessage, LeaderMessage, Outgoing};
use crate::types::{EntryId, Index, Instant, NodeId, OpId, SlowDisks, Term};

/// How many election timeouts a measurement stays valid. An idle node takes no new measurement.
const VALIDITY_IN_TIMEOUTS: u32 = 10;
/// The shortest time that a measurement stays valid.
const MIN_VALIDITY: Duration = Duration::from_secs(5);

/// How many unanswered vote requests to one peer are remembered.
const MAX_VOTE_REQUESTS: usize = 16;

/// How long the fsyncs of this node take, and the answers of its peers that need one.
#[derive(Clone, Debug, Default)]
pub(in crate::engine) struct DiskTimes {
    /// The fsyncs that have not ended, each with the time of its request. They end in this order.
    syncs: VecDeque<(OpId, Instant)>,
    /// The last fsync, and the one before.
    last_fsyncs: [Measurement; 2],
    /// The linked peers, ordered by id.
    peers: Vec<(NodeId, Peer)>,
}

#[derive(Clone, Debug, Default)]
struct Peer {
    /// The term and the time of each vote request without an answer.
    vote_requests: VecDeque<(Term, Instant)>,
    /// One append without an acknowledgement: its term and last index, and when it was sent.
    appended: Option<(EntryId, Instant)>,
    /// How long the last vote or acknowledgement took.
    answer: Measurement,
}

#[derive(Clone, Copy, Debug, Default)]
struct Measurement {
    took: Duration,
    ended: Instant,
}

impl Measurement {
    fn new(began: Instant, ended: Instant) -> Measurement {
        Measurement { took: ended.since(began), ended }
    }

    /// Returns the measured time, or zero if the measurement is no longer valid.
    fn recent(self, now: Instant, timeout: Duration) -> Duration {
        let is_recent = now.since(self.ended) < MIN_VALIDITY.max(timeout * VALIDITY_IN_TIMEOUTS);
        if is_recent { self.took } else { Duration::ZERO }
    }
}

impl DiskTimes {
    /// Records when the fsyncs among these operations were requested.
    pub(in crate::engine) fn requested(&mut self, ops: &[(OpId, DiskOp)], now: Instant) {
        let syncs = ops.iter().filter(|(_, op)| matches!(op, DiskOp::Sync { .. }));
        self.syncs.extend(syncs.map(|(op, _)| (*op, now)));
    }

    /// Measures an fsync that has completed.
    pub(in crate::engine) fn done(&mut self, op: OpId, now: Instant) {
        while let Some((sync, requested)) = self.syncs.pop_front_if(|(sync, _)| sync.0 <= op.0) {
            // The wait for the previous fsync does not count. Nor does an fsync whose result
            // arrives together with the previous result.
            let began = requested.max(self.last_fsyncs[0].ended);
            if sync == op && (began < now || requested == now) {
                self.last_fsyncs = [Measurement::new(began, now), self.last_fsyncs[0]];
            }
        }
    }

    pub(in crate::engine) fn link_up(&mut self, peer: &NodeId) {
        self.link_down(peer);
        let position = self.peers.partition_point(|(id, _)| id < peer);
        self.peers.insert(position, (peer.clone(), Peer::default()));
    }

    pub(in crate::engine) fn link_down(&mut self, peer: &NodeId) {
        self.peers.retain(|(id, _)| id != peer);
    }

    #[inline]
    fn peer(&mut self, wanted: &NodeId) -> Option<&mut Peer> {
        self.peers.iter_mut().find_map(|(id, peer)| (id == wanted).then_some(peer))
    }

    /// Records when a vote request or an append was sent.
    pub(in crate::engine) fn sent(&mut self, to: &NodeId, message: &Outgoing, now: Instant) {
        if matches!(message, Outgoing::DurableMessage(DurableMessage::Appended { .. })) {
            // Most messages of a follower: the peer need not be looked up.
            return;
        }
        let Some(peer) = self.peer(to) else { return };
        match message {
            Outgoing::DurableMessage(DurableMessage::VoteRequest(request)) if !request.pre => {
                if peer.vote_requests.len() == MAX_VOTE_REQUESTS {
                    peer.vote_requests.pop_front();
                }
                peer.vote_requests.push_back((request.term, now));
            }
            Outgoing::LeaderMessage(LeaderMessage::Append(append), count @ 1..)
                if peer.appended.is_none_or(|(last, _)| last.term != append.term) =>
            {
                let index = Index(append.prev.index.0.saturating_add(*count as u64));
                peer.appended = Some((EntryId { index, term: append.term }, now));
            }
            Outgoing::DurableMessage(_) | Outgoing::LeaderMessage(..) => {}
        }
    }

    /// Measures the time until a vote or an acknowledgement.
    #[inline(always)]
    pub(in crate::engine) fn received(
        &mut self,
        from: &NodeId,
        message: &DurableMessage,
        now: Instant,
    ) {
        let Some(peer) = self.peer(from) else { return };
        let began = match message {
            // A pre-vote or a refusal may need no fsync.
            DurableMessage::VoteReply { term, pre: false, granted: true } => {
                peer.vote_requests.retain(|(asked, _)| asked >= term);
                peer.vote_requests.pop_front_if(|(asked, _)| asked == term).map(|(_, at)| at)
            }
            DurableMessage::Appended { term, matched } => peer
                .appended
                .take_if(|(last, _)| last.term == *term && last.index <= *matched)
                .map(|(_, at)| at),
            // The time that a follower needs to catch up says nothing about its disk.
            DurableMessage::Conflict { .. } | DurableMessage::Received { .. } => {
                peer.appended = None;
                return;
            }
            DurableMessage::VoteRequest(_)
            | DurableMessage::VoteReply { .. }
            | DurableMessage::Confirmed { .. } => None,
        };
        if let Some(began) = began {
            peer.answer = Measurement::new(began, now);
        }
    }

    /// Returns what is too slow for this election timeout. `leader_term` is the term in which this
    /// node leads, if it does.
    pub(in crate::engine) fn too_slow(
        &self,
        now: Instant,
        timeout: Duration,
        leader_term: Option<Term>,
    ) -> SlowDisks {
        let [last, before] = self.last_fsyncs;
        let waiting =
            self.syncs.front().map(|(_, requested)| now.since((*requested).max(last.ended)));
        // A single fsync that lets a leader stay is no reason to act.
        let threshold = if before.took >= timeout / 2 { timeout / 2 } else { timeout };
        let took = Some(last.recent(now, timeout)).filter(|took| *took >= threshold);
        let fsync = took.max(waiting.filter(|waiting| *waiting >= timeout));
        let slow = |(id, peer): &(NodeId, Peer)| {
            let waiting = peer
                .appended
                .filter(|(last, _)| Some(last.term) == leader_term)
                .map(|(_, at)| now.since(at));
            let took = peer.answer.recent(now, timeout).max(waiting.unwrap_or_default());
            (took >= timeout).then(|| (id.clone(), took))
        };
        SlowDisks {
            election_timeout: timeout,
            fsync,
            peers: self.peers.iter().filter_map(slow).collect(),
        }
    }
}

/// These times decide nothing, so engines that differ only in them have the same hash.
impl core::hash::Hash for DiskTimes {
    fn hash<H: core::hash::Hasher>(&self, _: &mut H) {}
}
