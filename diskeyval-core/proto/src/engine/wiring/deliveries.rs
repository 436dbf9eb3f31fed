//! Passes what the transport delivers on to the parts of the engine: links that come and go, and
//! messages.

use crate::engine::Engine;
use crate::engine::parts::parts;
use crate::engine::peers::surveys::Neighbour;
use crate::io::{Effect, Event};
use crate::raft::Received;
use crate::transport::{ClientMessage, Delivery};
use crate::types::{Fault, Incarnation, NodeId};

impl Engine {
    /// Handles one event of the transport.
    // Not inlined: most inputs deliver nothing, and need not set up the large stack frame of this
    // function.
    #[inline(never)]
    pub(in crate::engine) fn deliver(&mut self, delivery: Delivery) {
        match delivery {
            // Before the storage is open, there is no term and no log to answer with.
            Delivery::Raft(..) | Delivery::Service(..) if self.phase.is_opening() => {}
            Delivery::Up(peer, incarnation) => self.on_link_up(&peer, incarnation),
            Delivery::Restarted(peer) => {
                self.raft.on_peer_restarted(&peer);
                self.raft.ignore_priority_until(&peer, self.now);
            }
            Delivery::UpDamaged(peer) => {
                self.check_bootstrap();
                self.raft.link_up_damaged(&peer);
                self.introduce_to_damaged(&peer);
            }
            Delivery::Down { peer, is_broken } => self.on_link_down(&peer, is_broken),
            // Any node certificate is enough to become a provisional peer, so its claim does not
            // count while there is a leader: the leader would know.
            Delivery::Superseded { by_provisional: true }
            | Delivery::Removed { by_provisional: true, .. }
                if self.raft.has_living_leader() => {}
            // A node that was never admitted cannot have lost its seat.
            Delivery::Superseded { .. } if self.admission.admitted => {
                self.raft.fail(Fault::Superseded)
            }
            Delivery::Superseded { .. } => {}
            Delivery::Removed { .. } if self.admission.removed_by.is_some() => {}
            Delivery::Removed { by, .. } => {
                self.admission.removed_by = Some(by);
                // With discovery, the leader admits the node again.
                if self.autopilot.discovery.is_none() && !self.is_handing_over() {
                    self.effects.push_back(Effect::Event(Event::Removed));
                }
            }
            Delivery::Starting(peer) => self.raft.on_peer_starting(&peer),
            Delivery::Receiving(from) => self.raft.record_traffic(&from),
            Delivery::Raft(from, message) => {
                if let Received::DurableMessage(message) = &message {
                    // With a reference to the durable message, the compiler would copy each whole
                    // message.
                    self.disk.times.received(&from, &message.clone(), self.now);
                }
                if let Err(why) = self.raft.receive(&from, message).and_then(|()| {
                    if self.raft.has_snapshot_messages() {
                        self.handle_snapshot_messages()
                    } else {
                        Ok(())
                    }
                }) {
                    self.transport.close_after_bad_message(&from, why);
                }
            }
            Delivery::Service(from, service, payload) => self.serve(&from, service, payload),
            Delivery::Client(conn, ClientMessage::Survey(message))
                if self.transport.clients.is_observer(conn) =>
            {
                self.on_survey_message(Neighbour::Observer(conn), message);
            }
            Delivery::Client(conn, message) => {
                let (clients, mut server) = self.clients();
                if let Some((asker, request, budget)) = clients.receive(conn, message, &mut server)
                {
                    self.ask(asker, request, budget);
                }
            }
            Delivery::ClientGone(conn) => {
                self.feeds.forget(conn);
                if let Some(effect) = self.clients.commands.forget(conn) {
                    self.transport.push_effect(effect);
                }
                self.clients.on_disconnect(conn, &mut self.state.watches);
            }
        }
    }

    /// Passes a new link on to all parts, and sends the peer what it has to know about this node.
    fn on_link_up(&mut self, peer: &NodeId, incarnation: Incarnation) {
        self.check_bootstrap();
        self.raft.set_peer_priority(peer, self.transport.priority_of(peer).unwrap_or_default());
        self.raft.set_peer_address(peer, self.transport.address_of(peer));
        self.raft.set_peer_version(peer, self.transport.version_of(peer));
        self.raft.link_up(peer, incarnation);
        self.disk.times.link_up(peer);
        self.slow_leaders.link_down(peer);
        self.distances.link_down(peer);
        if self.state.kv.members().is_some_and(|members| !members.admits(peer, incarnation)) {
            self.introduce_to(peer);
        }
        self.announced.link_up(peer, self.own.version, &self.raft, &mut self.transport);
        self.rosters.link_up(peer, &mut self.transport);
        self.inits.link_up(peer, &mut self.transport);
        self.peer_facts.link_up(peer, &self.raft, &mut self.transport);
        self.state.quota.link_up(
            peer,
            self.now,
            self.settings.election_timeout,
            &mut self.transport,
        );
        self.state.clock.on_link_up();
        self.ask_for_date(peer);
        self.autopilot.introduce_self(parts!(self), peer);
        self.autopilot.send_handover_notice(parts!(self), peer);
    }

    /// Passes the end of a link on to all parts.
    fn on_link_down(&mut self, peer: &NodeId, is_broken: bool) {
        self.raft.link_down(peer);
        if is_broken {
            self.raft.link_broke(peer);
        }
        self.rosters.link_down(peer);
        self.inits.link_down(peer);
        self.peer_facts.link_down(peer);
        self.admin.link_down(peer);
        self.broken_links.link_down(peer);
        self.slow_leaders.link_down(peer);
        self.distances.link_down(peer);
        self.state.quota.link_down(peer);
        self.autopilot.link_down(parts!(self), peer);
        self.disk.times.link_down(peer);
        if self.sends_requests_to(peer) {
            // The leader may or may not have received what was sent over this link, even if the
            // link comes up again.
            self.requests.set_route(None);
        }
    }
}
