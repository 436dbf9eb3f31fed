//! Collects the facts for the lookout of a sole voter (`fleet/lookout.rs`): from probes with
//! discovery, and from the hellos of the configured peers and of its own cluster.

use alloc::boxed::Box;
use alloc::string::String;

use super::dials::Dials;
use super::wire::Hello;
use super::{Peer, Transport};
use crate::fleet::lookout::{Lookout, Rivalry};
use crate::types::{Address, ClusterId, EntryId, MAX_KNOWN, Membership, NodeId};

impl Transport {
    /// Begins to look around. Until the end, the configured peers are dialled, although the log may
    /// name none of them.
    pub(crate) fn begin_lookout(&mut self, lookout: Lookout) {
        self.lookout = Some(Box::new(lookout));
    }

    pub(crate) fn lookout(&self) -> Option<&Lookout> {
        self.lookout.as_deref()
    }

    /// Notes the cluster of which a process says in a probe that it is a member. `address` is where
    /// this node has found it.
    pub(super) fn look_at_probe(
        &mut self,
        (id, boot): (&NodeId, u128),
        address: Option<&Address>,
        cluster: Option<ClusterId>,
    ) {
        let Some(lookout) = self.lookout.as_mut().filter(|_| boot != self.hello.boot) else {
            return;
        };
        if cluster != self.hello.cluster {
            lookout.note(id, address, cluster.map(Rivalry::OtherCluster), self.now);
        } else if *id == self.hello.node {
            lookout.note(id, address, Some(Rivalry::SameDirectory), self.now);
        } else if address.is_some() && self.peers.len() < MAX_KNOWN {
            // Only a hello shows whether it is a later member or a former one.
            let peer = || Peer::new(Dials::to(address, None), self.now);
            self.peers.entry(id.clone()).or_insert_with(peer);
        }
    }

    /// Notes what a hello says about the cluster and its members.
    pub(super) fn look_at_hello(&mut self, hello: &Hello) {
        let Some(lookout) = &mut self.lookout else { return };
        let (listed, own) = (self.members.listed.get(&hello.node), self.hello.configuration);
        if hello.cluster != self.hello.cluster {
            // With discovery, only nodes of this cluster are listed.
            let address = listed.filter(|_| self.replicas.is_none());
            lookout.note(&hello.node, address, hello.cluster.map(Rivalry::OtherCluster), self.now);
        } else if hello.seated.is_some_and(|applied| applied > own.index) {
            lookout.note(&hello.node, listed, Some(Rivalry::LaterMembers), self.now);
        } else {
            let place = |entry: EntryId| (entry.term, entry.index);
            match place(hello.configuration) > place(own) {
                true => lookout.note_later_entry(self.now),
                false => lookout.note(&hello.node, listed, None, self.now),
            }
        }
    }

    /// Returns `true` if the lookout has found nothing that keeps the node from serving alone.
    pub(crate) fn is_lookout_clear(&mut self) -> bool {
        let Transport { lookout: Some(lookout), replicas, peers, now, .. } = self else {
            return false;
        };
        let is_listed =
            |address: &Address| replicas.as_ref().is_none_or(|it| it.targets.contains_key(address));
        let has_asked_all = replicas.as_ref().is_none_or(|replicas| replicas.has_searched())
            && peers.values().all(|peer| peer.link.is_some() || peer.trouble.is_some());
        let is_linked = |id: &NodeId| peers.get(id).is_some_and(|peer| peer.link.is_some());
        lookout.is_clear(*now, has_asked_all, is_listed, is_linked)
    }

    /// Ends the lookout, and drops the peers that are not among the latest members.
    pub(crate) fn end_lookout(&mut self, by: EntryId, members: &Membership) {
        (self.lookout, self.members.latest) = (None, None);
        self.set_latest_members(by, members);
    }

    /// Returns the obstacle of the lookout, if it is a new one.
    pub(crate) fn take_news_of_lookout(&mut self) -> Option<String> {
        self.lookout.as_mut()?.take_news()
    }
}
