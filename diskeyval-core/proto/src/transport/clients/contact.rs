//! The connections of clients while this node has no contact with its cluster.
//!
//! The node closes none of them, since it cannot know that another node is better. It says that the
//! contact is lost, and welcomes nobody: a hello waits for the contact, or until its client gives
//! up. So clients move only to a node that serves, and a slow election makes none back off.

use alloc::vec::Vec;

use super::Queued;
use crate::transport::{ClientMessage, Release, Transport, previous, wire};
use crate::types::{ClientKey, CloseReason, ConnId};

impl Transport {
    /// Serves the clients that are connected, among which some are `waiting`. If it `tells` them
    /// of the lost contact, those that watch look for another node.
    #[cold]
    pub(crate) fn serve_without_contact(&mut self, waiting: &[ConnId], tells: bool) {
        previous::evict(self, waiting);
        let clients = &mut self.clients;
        (clients.refusal, clients.holds_hellos, clients.is_restricted) = (None, true, true);
        for link in clients.links.values_mut().filter(|_| tells) {
            if link.key.is_some() && link.release == Release::Present && !link.knows_of_lost_contact
            {
                link.knows_of_lost_contact = true;
                link.answers.push_back(Queued::Message(ClientMessage::Contact { is_lost: true }));
            }
        }
    }

    pub(in crate::transport) fn release_of_client(&self, conn: ConnId) -> Option<Release> {
        Some(self.clients.links.get(&conn)?.release)
    }

    pub(super) fn hold_hello(
        &mut self,
        conn: ConnId,
        version: u16,
        key: ClientKey,
    ) -> Result<(), CloseReason> {
        let link = self.clients.links.get_mut(&conn);
        let link = link.filter(|link| link.release == Release::Present);
        let link = link.ok_or(CloseReason::NotServing)?;
        link.held_hello = Some((version, key));
        wire::write_client(&mut link.out, ClientMessage::Contact { is_lost: true });
        Ok(())
    }

    /// Takes back what clients were told, and welcomes those that wait.
    pub(super) fn regain_contact(&mut self) {
        self.clients.holds_hellos = false;
        let mut held = Vec::new();
        for (conn, link) in &mut self.clients.links {
            if core::mem::take(&mut link.knows_of_lost_contact) {
                link.answers.push_back(Queued::Message(ClientMessage::Contact { is_lost: false }));
            }
            held.extend(link.held_hello.take().map(|hello| (*conn, hello)));
        }
        for (conn, (version, key)) in held {
            if let Err(why) = self.welcome(conn, version, key) {
                self.close_client(conn, why);
            }
        }
    }
}
