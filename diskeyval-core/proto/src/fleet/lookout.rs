//! A restored or recovered directory looks around before it serves.
//!
//! Its node is the only voter of a new cluster, so nothing else keeps it from serving beside the
//! cluster that it was meant to replace, or beside other directories from the same backup.
//!
//! 1. The node asks every address that it knows, for at least the grace period of a bootstrap.
//!    Meanwhile it starts no election, and serves nobody.
//! 2. A *rival* is a member of another cluster, with or without a leader. Another restored
//!    directory is one, too. Addresses that are blank, refuse or are silent are no obstacle.
//! 3. A rival counts until its address answers as something else, or is no longer listed. So an
//!    outage of the real cluster releases nothing. A rival that calls from an unknown address
//!    counts for as long as it keeps calling.
//!
//! Each node listens before it asks, so of those that reach each other at most one serves.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use crate::mutants::{Mutant, is};
use crate::types::{Address, ClusterId, Instant, MAX_KNOWN, NodeId};

/// How long a rival counts after its last call. Members dial each other at least once a second.
const CALLER_COUNTS_FOR: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Hash)]
pub(crate) struct Lookout {
    /// The end of the grace period.
    until: Instant,
    rivals: Vec<Rival>,
    /// The rival that the program was last notified of.
    reported: Option<NodeId>,
}

#[derive(Clone, Debug, Hash)]
struct Rival {
    id: NodeId,
    cluster: ClusterId,
    /// `None` if it has only called.
    address: Option<Address>,
    seen_at: Instant,
}

impl Lookout {
    pub(crate) fn new(until: Instant) -> Lookout {
        Lookout { until, rivals: Vec::new(), reported: None }
    }

    /// Notes what a node has said: that it is a member of another cluster, or else `None`.
    pub(crate) fn note(
        &mut self,
        id: &NodeId,
        address: Option<&Address>,
        cluster: Option<ClusterId>,
        now: Instant,
    ) {
        let is_it = |rival: &Rival| match &rival.address {
            Some(its) => Some(its) == address,
            None => rival.id == *id,
        };
        self.rivals.retain(|rival| !is_it(rival));
        let is_known = address.is_none() && self.rivals.iter().any(|rival| rival.id == *id);
        // Listed addresses are limited already.
        let has_room = address.is_some() || self.rivals.len() < MAX_KNOWN;
        if let Some(cluster) = cluster.filter(|_| !is_known && has_room) {
            let (id, address) = (id.clone(), address.cloned());
            self.rivals.push(Rival { id, cluster, address, seen_at: now });
        }
    }

    /// Forgets the rivals that no longer count (rule 3). Returns `true` if the node may serve, once
    /// it has asked every address.
    pub(crate) fn is_clear(&mut self, now: Instant, is_listed: impl Fn(&Address) -> bool) -> bool {
        self.rivals.retain(|rival| {
            let is_calling = now.since(rival.seen_at) < CALLER_COUNTS_FOR;
            if !is_calling && is(Mutant::RivalIsForgotten) {
                return false;
            }
            rival.address.as_ref().map_or(is_calling, &is_listed)
        });
        self.rivals.is_empty() && now >= self.until
    }

    /// Returns the rival that the status names. It does not depend on the order of the answers.
    fn first_rival(&self) -> Option<&Rival> {
        self.rivals.iter().min_by_key(|rival| &rival.id)
    }

    /// Says what the node waits for.
    pub(crate) fn obstacle(&self) -> String {
        let Some(Rival { id, cluster, address, .. }) = self.first_rival() else {
            return "this directory was restored or recovered, so the node looks for other \
                    clusters before it serves"
                .into();
        };
        let at = address.as_ref().map_or_default(|address| format!(" at {address}"));
        format!(
            "this directory was restored or recovered, and {id}{at} belongs to another cluster \
             ({cluster}), so this node does not serve. Only one node may keep such a directory. \
             If this is the one, start {id} with an empty directory, or stop it for good and \
             restart this node. Otherwise start this node with an empty directory"
        )
    }

    /// Returns the obstacle if it names another rival than at the last call.
    pub(crate) fn take_news(&mut self) -> Option<String> {
        let first = self.first_rival().map(|rival| rival.id.clone());
        let is_news = first.is_some() && first != self.reported;
        self.reported = first;
        is_news.then(|| self.obstacle())
    }
}
