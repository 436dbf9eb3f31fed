//! Keeps the copy of a directory from the links of its original. The rule is in `fleet/names.rs`.

use alloc::vec::Vec;

use super::{Hello, Transport};
use crate::fleet::names::{Authenticity, Process};
use crate::types::{Address, CloseReason, ConnId, Incarnation, NodeId};

impl Transport {
    pub(super) fn check_process(
        &mut self,
        id: &NodeId,
        incarnation: Incarnation,
        boot: u128,
    ) -> Authenticity {
        let Some(replicas) = &mut self.replicas else { return Authenticity::Original };
        let address =
            self.members.latest.as_ref().and_then(|(_, members)| members.member(id)?.address.as_ref());
        let result = replicas.check_process(Process { id, incarnation, boot, address }, self.now);
        self.idle.take_if(|_| result != Authenticity::Original);
        result
    }

    /// Returns why this node does not link to the sender of a hello now. The peer tries again, and reports only a copy.
    pub(super) fn doubt_about(&mut self, hello: &Hello) -> Option<CloseReason> {
        if hello.cluster.is_none() || hello.cluster != self.hello.cluster {
            return None;
        }
        match self.check_process(&hello.node, hello.incarnation, hello.boot) {
            _ if self.original().is_some() => Some(CloseReason::NotServing),
            Authenticity::Original => None,
            Authenticity::Unknown => Some(CloseReason::Replaced),
            Authenticity::Copy(_) => Some(CloseReason::NameInUse { holder: hello.incarnation }),
        }
    }

    /// Returns the address of the original, if this process is a copy.
    pub(crate) fn original(&self) -> Option<&Address> {
        self.replicas()?.original_of(self.hello.boot)
    }

    /// Closes all links if this process turns out to be a copy.
    pub(super) fn check_own_process(&mut self) {
        let Hello { incarnation, boot, cluster: Some(_), .. } = self.hello else { return };
        if let Authenticity::Copy(_) = self.check_process(&self.hello.node.clone(), incarnation, boot) {
            let links: Vec<ConnId> = self.peers.values().filter_map(|peer| peer.link).collect();
            links.into_iter().for_each(|conn| self.shut(conn, CloseReason::NotServing, true));
        }
    }
}
