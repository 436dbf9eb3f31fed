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
        let address = self
            .members
            .latest
            .as_ref()
            .and_then(|(_, members)| members.member(id)?.address.as_ref());
        let result = replicas.check_process(Process { id, incarnation, boot, address }, self.now);
        self.idle.take_if(|_| result != Authenticity::Original);
        result
    }

    /// Closes a connection unless both ends are known to be originals, and returns `true` then. A
    /// peer that is no copy tries again.
    pub(super) fn refuse_copy(&mut self, conn: ConnId, hello: &Hello) -> bool {
        if hello.cluster.is_none() || hello.cluster != self.hello.cluster {
            return false;
        }
        match self.check_process(&hello.node, hello.incarnation, hello.boot) {
            _ if self.original().is_some() => self.close(conn, CloseReason::NotServing),
            Authenticity::Original => return false,
            Authenticity::Unknown => self.close(conn, CloseReason::Replaced),
            Authenticity::Cloned(original) => self.close(conn, CloseReason::Cloned { original }),
        }
        true
    }

    /// Takes the goodbye of a member that has found the original of this process. That member
    /// forgets this when it restarts.
    pub(super) fn note_original(&mut self, original: Address) {
        if let Some(replicas) = &mut self.replicas {
            replicas.record_clone(self.hello.boot, original);
        }
    }

    /// Returns the address of the original, if this process is a copy.
    pub(crate) fn original(&self) -> Option<&Address> {
        self.discovery()?.original_of(self.hello.boot)
    }

    /// Closes all links if this process turns out to be a copy.
    pub(super) fn check_own_process(&mut self) {
        let Hello { incarnation, boot, cluster: Some(_), .. } = self.hello else { return };
        if let Authenticity::Cloned(_) =
            self.check_process(&self.hello.node.clone(), incarnation, boot)
        {
            let links: Vec<ConnId> = self.peers.values().filter_map(|peer| peer.link).collect();
            links.into_iter().for_each(|conn| self.close(conn, CloseReason::NotServing));
        }
    }
}
