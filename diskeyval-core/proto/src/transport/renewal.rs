//! Replacement of links without an interruption: after a certificate renewal, and of a silent one.
//!
//! The node dials the peer while the former link stays up. Which of two links is kept normally
//! depends on who has dialled ([`Transport::establish`]). So each hello contains the number of
//! *renewals* of its node, and the link with the larger sum of both ends is kept. Both ends compute
//! the same sum.
//!
//! TCP doubles its pauses while packets are lost, so a link stays silent long after a short cut.
//! It repeats the first packet of a dial only after a second, so dials beside such a link are short
//! and follow each other.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use super::link::Link;
use super::{Dial, Peer, Transport};
use crate::io::Event;
use crate::mutants::mutate;
use crate::types::{CloseReason, ConnId, NodeId};

impl Transport {
    /// The certificates of this node, or those that it trusts, have changed.
    pub(crate) fn renew(&mut self) {
        self.idle = None;
        self.hello.renewals = self.hello.renewals.saturating_add(1);
        self.event(Event::CertsRenewed);
        // An unfinished handshake may use the former certificates, and nobody depends on it.
        let unmet: Vec<ConnId> = self
            .links
            .iter()
            .filter(|(_, link)| link.partner().is_none())
            .map(|(conn, _)| *conn)
            .collect();
        for conn in unmet {
            self.close(conn, CloseReason::Renewed);
        }
        let until = self.now + self.timeouts.rpc;
        for peer in self.peers.values_mut() {
            let Some(link) = peer.link.and_then(|conn| self.links.get_mut(&conn)) else { continue };
            // If this node cannot dial the peer, the link is closed at once and the peer dials.
            link.outdated = Some(if peer.dials.next().is_some() { until } else { self.now });
            if let Dial::At(at) = &mut peer.dial {
                *at = self.now;
            }
        }
    }

    /// Returns for how long the link to a peer has brought no byte, if there is one.
    pub(crate) fn silence_of(&self, peer: &NodeId) -> Option<Duration> {
        Some(self.now.since(self.links.get(&self.peers.get(peer)?.link?)?.last_byte))
    }

    /// Dials a peer until its link brings a byte, or is replaced. Each dial gets `within`.
    pub(crate) fn dial_beside(&mut self, id: &NodeId, within: Duration) {
        let Some(peer) = self.peers.get_mut(id) else { return };
        let Some(link) = peer.link.and_then(|conn| self.links.get_mut(&conn)) else { return };
        self.idle = None;
        link.dials_beside_within = Some(within.min(self.timeouts.rpc));
        let renewals = self.hello.renewals.saturating_add(1);
        mutate!(renewals, SilentLinkWins => self.hello.renewals);
        self.hello.renewals = renewals;
        if let Dial::At(at) = &mut peer.dial {
            *at = self.now;
        }
    }

    /// Returns `true` if a peer has a link, and that is not being dialled beside.
    pub(crate) fn reaches(&self, id: &NodeId) -> bool {
        let is_silent = |peer: &Peer| peer.dials_beside_within(&self.links).is_some();
        self.is_linked(id) && !self.peers.get(id).is_some_and(is_silent)
    }

    /// Closes the links that were not replaced in time.
    pub(super) fn close_outdated(&mut self) {
        let over: Vec<ConnId> = self
            .links
            .iter()
            .filter(|(_, link)| link.is_over(self.now))
            .map(|(conn, _)| *conn)
            .collect();
        mutate!(over, RenewedLinkIsKept => Vec::new());
        for conn in over {
            self.close(conn, CloseReason::Renewed);
        }
    }
}

impl Peer {
    /// Returns the time for a dial, if the link is silent.
    pub(super) fn dials_beside_within(&self, links: &BTreeMap<ConnId, Link>) -> Option<Duration> {
        links.get(&self.link?)?.dials_beside_within
    }

    /// Returns `true` if the peer has to be dialled: there is no link, or one that has to be
    /// replaced.
    pub(super) fn wants_link(&self, links: &BTreeMap<ConnId, Link>) -> bool {
        self.link.is_none_or(|conn| links.get(&conn).is_some_and(Link::is_outdated))
    }
}

#[cfg(test)]
mod tests {
    use core::assert_matches;
    use core::time::Duration;

    use super::super::dials::Dials;
    use super::super::tests::{Endpoint, carry, connect, end, id};
    use super::*;
    use crate::io::Effect;

    const FORMER: ConnId = ConnId(1);

    fn linked(dialled_by_a: bool) -> (Endpoint, Endpoint) {
        let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
        if dialled_by_a {
            connect(&mut a, &mut b, FORMER);
        } else {
            connect(&mut b, &mut a, FORMER);
        }
        carry(&mut a, &mut b, FORMER);
        forget_dials(&mut a);
        forget_dials(&mut b);
        (a, b)
    }

    fn forget_dials(end: &mut Endpoint) {
        end.effects.retain(|effect| !matches!(effect, Effect::Dial { .. }));
    }

    fn link(end: &Endpoint, peer: &str) -> Option<ConnId> {
        end.transport.peers[&id(peer)].link
    }

    #[test]
    fn a_renewal_replaces_the_link_whichever_end_had_dialled_it() {
        for (dialled_by_a, renewed_by_a) in
            [(true, true), (true, false), (false, true), (false, false)]
        {
            let (mut a, mut b) = linked(dialled_by_a);
            // Several times, since earlier renewals must not matter.
            for new in 2..5 {
                let (one, other) = if renewed_by_a { (&mut a, &mut b) } else { (&mut b, &mut a) };
                one.transport.renew();
                connect(one, other, ConnId(new));
                forget_dials(one);
                assert!(one.closed(ConnId(new - 1)).is_none(), "the former goes on");
                carry(&mut a, &mut b, ConnId(new));
                for (end, peer) in [(&mut a, "b"), (&mut b, "a")] {
                    assert_eq!(
                        link(end, peer),
                        Some(ConnId(new)),
                        "{dialled_by_a} {renewed_by_a} {new}"
                    );
                    assert_eq!(end.closed(ConnId(new - 1)), Some(CloseReason::Replaced));
                }
            }
        }
    }

    #[test]
    fn after_a_renewal_at_both_ends_the_link_dialled_by_the_smaller_id_is_kept() {
        let (mut a, mut b) = linked(true);
        a.transport.renew();
        b.transport.renew();
        connect(&mut a, &mut b, ConnId(2));
        connect(&mut b, &mut a, ConnId(3));
        carry(&mut a, &mut b, ConnId(3));
        carry(&mut a, &mut b, ConnId(2));
        for (end, peer) in [(&mut a, "b"), (&mut b, "a")] {
            assert_eq!(link(end, peer), Some(ConnId(2)));
            assert_eq!(end.closed(ConnId(3)), Some(CloseReason::Replaced));
        }
    }

    #[test]
    fn an_unfinished_handshake_ends_with_a_renewal() {
        let (mut a, mut b) = linked(false);
        // The hello of `b` is still in transit when `a` renews its certificates.
        b.transport.peers.get_mut(&id("a")).expect("a peer").link = None;
        connect(&mut b, &mut a, ConnId(2));
        b.transport.peers.get_mut(&id("a")).expect("a peer").link = Some(FORMER);
        a.transport.renew();
        assert_eq!(
            a.closed(ConnId(2)),
            Some(CloseReason::Renewed),
            "its handshake was by the former certificates"
        );
        connect(&mut a, &mut b, ConnId(3));
        carry(&mut a, &mut b, ConnId(3));
        carry(&mut a, &mut b, ConnId(2));
        assert_eq!((link(&a, "b"), link(&b, "a")), (Some(ConnId(3)), Some(ConnId(3))));
    }

    #[test]
    fn a_link_that_is_not_replaced_after_a_renewal_is_closed_in_time() {
        let (mut a, mut b) = linked(true);
        a.transport.renew();
        let end = a.transport.now + a.transport.timeouts.rpc;
        while a.transport.now < end {
            assert!(a.closed(FORMER).is_none());
            let now = a.transport.now + Duration::from_millis(500);
            for end in [&mut a, &mut b] {
                end.transport.wake(now);
                end.transport.tick();
            }
            assert!(
                now == end || a.transport.deadline().is_some_and(|deadline| deadline.at <= end)
            );
            // The former link is in use all the time.
            carry(&mut a, &mut b, FORMER);
        }
        assert_eq!(a.closed(FORMER), Some(CloseReason::Renewed));
        assert_matches!(
            b.closed(FORMER),
            Some(CloseReason::Goodbye(why)) if *why == CloseReason::Renewed
        );
    }

    #[test]
    fn a_renewal_closes_links_to_peers_that_cannot_be_dialled() {
        let (mut a, mut b) = linked(false);
        a.transport.peers.get_mut(&id("b")).expect("a peer").dials = Dials::default();
        a.transport.renew();
        a.transport.tick();
        assert_eq!(a.closed(FORMER), Some(CloseReason::Renewed));
        carry(&mut a, &mut b, FORMER);
        assert_eq!(link(&b, "a"), None, "it dials");
    }
}
