//! Collects the facts for the lookout of a restored or recovered directory (`fleet/lookout.rs`):
//! from probes with discovery, and otherwise from the hellos of the configured peers.

use alloc::boxed::Box;
use alloc::string::String;
use core::time::Duration;

use super::Transport;
use crate::fleet::lookout::Lookout;
use crate::types::{Address, ClusterId, NodeId};

impl Transport {
    /// Begins to look for other clusters. Until the end, the configured peers are dialled, although
    /// the log names none of them.
    pub(crate) fn begin_lookout(&mut self, grace: Duration) {
        self.lookout = Some(Box::new(Lookout::new(self.now + grace)));
    }

    pub(crate) fn lookout(&self) -> Option<&Lookout> {
        self.lookout.as_deref()
    }

    /// Notes the cluster of which a node says that it is a member. `address` is where a probe has
    /// found the node.
    pub(super) fn note_cluster(
        &mut self,
        id: &NodeId,
        address: Option<&Address>,
        cluster: Option<ClusterId>,
    ) {
        let Some(lookout) = &mut self.lookout else { return };
        let configured = self.members.listed.get(id).filter(|_| self.replicas.is_none());
        let other = cluster.filter(|cluster| Some(*cluster) != self.hello.cluster);
        lookout.note(id, address.or(configured), other, self.now);
    }

    /// Ends the lookout if the node may serve, and returns `true` then.
    pub(crate) fn end_lookout_if_clear(&mut self) -> bool {
        let Transport { lookout: Some(lookout), replicas, peers, now, .. } = self else {
            return false;
        };
        let is_listed =
            |address: &Address| replicas.as_ref().is_none_or(|it| it.targets.contains_key(address));
        let has_asked_all = match replicas.as_deref() {
            Some(replicas) => replicas.has_searched(),
            None => peers.values().all(|peer| peer.link.is_some() || peer.trouble.is_some()),
        };
        if !lookout.is_clear(*now, is_listed) || !has_asked_all {
            return false;
        }
        self.lookout = None;
        // The peers that the log does not name are dropped now.
        if let Some((by, members)) = self.members.latest.take() {
            self.set_latest_members(by, &members);
        }
        true
    }

    /// Returns the obstacle of the lookout, if it is a new one.
    pub(crate) fn take_news_of_lookout(&mut self) -> Option<String> {
        self.lookout.as_mut()?.take_news()
    }
}
