//! The timers of the transport: dials, pings and timeouts.

use alloc::vec::Vec;

use super::link::Link;
use super::{Dial, Idle, MAX_BACK_OFF, Transport, wire};
use crate::io::Effect;
use crate::mutants::{Mutant, is, mutate};
use crate::types::{CloseReason, ConnId, Deadline, DialId, Instant, NodeId, Timer};

impl Transport {
    /// Dials peers, sends pings, and closes links that have timed out.
    #[inline(always)]
    pub(crate) fn tick(&mut self) {
        if self.not_ready.is_some() {
            return;
        }
        self.tick_clients();
        if let Some(idle) = self.idle.filter(|idle| self.now < idle.next.at) {
            debug_assert!(
                self.next_deadline().is_none_or(|next| next.at > self.now),
                "something is due"
            );
            if idle.has_member_link {
                self.last_member_link = self.now;
            }
            return;
        }
        self.tick_peers();
    }

    // Most turns are idle, and need not set up its large frame.
    #[inline(never)]
    fn tick_peers(&mut self) {
        self.check_own_process();
        let is_copy = self.original().is_some();
        for (id, peer) in self.peers.iter_mut().filter(|_| !self.is_outside) {
            if let (Dial::At(at), true, Some(address)) =
                (peer.dial, peer.wants_link(&self.links), peer.dials.next())
                && at <= self.now
            {
                if is_copy
                    || self
                        .replicas
                        .as_ref()
                        .is_some_and(|replicas| !replicas.may_dial(address, self.now))
                {
                    peer.trouble.get_or_insert(super::Trouble::NotListed);
                    peer.dials.failed();
                    (peer.dial, peer.back_off) =
                        (Dial::At(self.now + peer.back_off), (peer.back_off * 2).min(MAX_BACK_OFF));
                    continue;
                }
                let dial = DialId(self.next_dial);
                self.next_dial += 1;
                peer.dial = Dial::Asked(dial);
                let within = peer.dials_beside_within(&self.links).unwrap_or(self.timeouts.rpc);
                mutate!(within, OneDialBeside => self.timeouts.rpc);
                let (peer, address) = (id.clone(), address.clone());
                self.effects.push_back(Effect::Dial { dial, peer, address, within });
            }
        }
        self.begin_probes();
        let has_member_link =
            self.peers.values().any(|peer| peer.link.is_some() && !peer.is_provisional);
        if has_member_link {
            self.last_member_link = self.now;
        }
        self.close_outdated();
        let (now, patience) = (self.now, self.timeouts.rpc);
        let given_up = |link: &Link| {
            if link.is_stuck(now, patience) {
                Some(CloseReason::NotReading)
            } else if link.is_silent(now, patience) {
                Some(CloseReason::Silent)
            } else {
                None
            }
        };
        let given_up: Vec<(ConnId, CloseReason)> =
            self.links.iter().filter_map(|(conn, link)| Some((*conn, given_up(link)?))).collect();
        for (conn, why) in given_up {
            if let Some(link) = self.links.get_mut(&conn)
                && is(Mutant::SilentLinkIsKept)
            {
                link.last_received = self.now;
                continue;
            }
            match why {
                CloseReason::NotReading => self.metrics.links_not_reading += 1,
                _ => self.metrics.links_silent += 1,
            }
            self.close(conn, why);
        }
        for link in self.links.values_mut() {
            if link.partner().is_some() && self.now.since(link.spoke) >= self.timeouts.rpc / 3 {
                link.spoke = self.now;
                wire::write_ping(&mut link.out);
            }
        }
        // The first ping of a later link is due after a third of the timeout.
        let next = Deadline { at: self.now + self.timeouts.rpc / 3, why: Timer::Link };
        self.idle = Some(Idle { next: self.next_deadline().unwrap_or(next), has_member_link });
    }

    /// Closes the link to a member, to get rid of the bytes that are queued on it.
    pub(crate) fn reconnect(&mut self, peer: &NodeId) {
        if let Some(conn) = self.peers.get(peer).and_then(|peer| peer.link) {
            self.close(conn, CloseReason::Replaced);
        }
    }

    /// Returns when the next timer is due.
    pub(crate) fn deadline(&self) -> Option<Deadline> {
        if self.not_ready.is_some() {
            return None;
        }
        let clients = self.clients.deadline().map(|at| Deadline { at, why: Timer::Link });
        let others = self.idle.map_or_else(|| self.next_deadline(), |idle| Some(idle.next));
        clients.into_iter().chain(others).min()
    }

    /// Returns when the next dial is due, or a link has to be checked.
    fn next_deadline(&self) -> Option<Deadline> {
        let dial = self.next_dial().map(|at| Deadline { at, why: Timer::Dial });
        let links = self.links.values().map(|link| link.deadline(self.timeouts.rpc)).min();
        dial.into_iter().chain(links.map(|at| Deadline { at, why: Timer::Link })).min()
    }

    fn next_dial(&self) -> Option<Instant> {
        let wanted =
            self.peers.values().filter(|peer| !self.is_outside && peer.wants_link(&self.links));
        let dials = wanted.filter_map(|peer| match (peer.dial, peer.dials.next()) {
            (Dial::At(at), Some(_)) => Some(at),
            _ => None,
        });
        dials.chain(self.discovery().and_then(super::Replicas::next_probe)).min()
    }
}
