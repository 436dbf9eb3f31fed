//! The connections of observers, at a member. An observer is a client that also gets every
//! committed entry.
//!
//! Entries and answers share one queue, so an observer has applied an entry before it reads an
//! answer that depends on the entry.

use alloc::string::ToString;
use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};

use super::{ClientLink, ClientLinks, MOST_UNSENT};
use crate::fleet::replicas::MAX_ADDRESSES;
use crate::identity::Identity;
use crate::transport::Release;
use crate::transport::client_wire::{CLIENT_VERSIONS, ClientMessage};
use crate::transport::wire::write_client;
use crate::transport::{Transport, previous};
use crate::types::entry::write_batch;
use crate::types::{
    ClientKey, CloseReason, ClusterId, ConnId, Description, Index, Level, NodeId, Term,
};

#[derive(Clone, Debug, Hash)]
pub(super) struct Observers {
    /// Why this node serves no observers now.
    refusal: Option<CloseReason>,
    /// One may be connected.
    are_any: bool,
}

impl Default for Observers {
    fn default() -> Observers {
        Observers { refusal: Some(CloseReason::Starting), are_any: false }
    }
}

/// What was queued for an observer so far.
#[derive(Clone, Debug, Hash)]
pub(super) struct Feed {
    /// The version of its messages.
    version: u16,
    after: Index,
    leader: Option<(Option<NodeId>, Term)>,
    pub(super) description: Description,
}

/// What waits to be sent to a client. Entries share their memory with the log until then.
#[derive(Clone, Debug, Hash)]
pub(crate) enum Queued {
    Message(ClientMessage),
    /// Entries from this index on.
    Entries(Index, Vec<Bytes>),
    /// The place of a snapshot that ends with this entry. Its bytes are made when they can be sent.
    State(Index),
}

impl Queued {
    pub(super) fn bytes(&self) -> usize {
        match self {
            Queued::Message(message) => message.bytes(),
            Queued::Entries(_, entries) => {
                size_of::<Queued>()
                    + entries.iter().map(|entry| entry.len() + size_of::<Bytes>()).sum::<usize>()
            }
            Queued::State(_) => 0,
        }
    }

    /// Returns the last entry that an observer has with this.
    fn last(&self) -> Option<Index> {
        match self {
            Queued::Message(_) => None,
            Queued::Entries(first, entries) => Some(Index(first.0 + entries.len() as u64 - 1)),
            Queued::State(last) => Some(*last),
        }
    }

    /// Returns the message, unless this stands for a snapshot.
    pub(super) fn into_message(self) -> Option<ClientMessage> {
        match self {
            Queued::Message(message) => Some(message),
            Queued::Entries(first, entries) => {
                let mut bytes = BytesMut::new();
                write_batch(&mut bytes, entries.iter());
                Some(ClientMessage::Entries { first, entries: bytes.freeze() })
            }
            Queued::State(_) => None,
        }
    }
}

impl ClientLinks {
    pub(crate) fn is_observer(&self, conn: ConnId) -> bool {
        self.links.get(&conn).is_some_and(|link| link.feed.is_some())
    }

    #[inline]
    pub(crate) fn has_observers(&self) -> bool {
        self.observers.are_any
    }

    /// Returns the observers that this node serves, without those that only inquire.
    pub(crate) fn described_observers(&self) -> impl Iterator<Item = (NodeId, Description)> {
        self.links.values().filter_map(|link| {
            let feed = link.feed.as_ref().filter(|feed| feed.after != Index::MAX_VALID)?;
            Some((NodeId::new(&link.name).ok()?, feed.description.clone()))
        })
    }

    /// Returns the connections of the same observers, with their ids and releases.
    pub(crate) fn fed_observers(&self) -> impl Iterator<Item = (ConnId, NodeId, Release)> {
        self.links.iter().filter_map(|(conn, link)| {
            link.feed.as_ref().filter(|feed| feed.after != Index::MAX_VALID)?;
            Some((*conn, NodeId::new(&link.name).ok()?, link.release))
        })
    }

    /// Returns the number of remote clients, and that of observers.
    pub(crate) fn counts(&self) -> (usize, usize) {
        let observers = self.observers().count();
        (self.links.len() - observers, observers)
    }

    fn observers(&self) -> impl Iterator<Item = ConnId> {
        self.links.iter().filter(|(_, link)| link.feed.is_some()).map(|(conn, _)| *conn)
    }
}

impl Transport {
    /// Turns the connection of a replica into that of an observer. With discovery, the certificate
    /// of a node is enough to become a member, so it is enough for this.
    pub(in crate::transport) fn observer_opened(
        &mut self,
        conn: ConnId,
        versions: (u16, u16),
        cluster: ClusterId,
        after: Index,
    ) -> Result<(), CloseReason> {
        if self.replicas.is_none() {
            return Err(CloseReason::NotAMember);
        }
        let Some(who) = self.links.get(&conn).map(|link| link.who.clone()) else { return Ok(()) };
        let version =
            self.common_version(Identity::Node(who), versions, self.lowest_observer_version())?;
        let release = Release::of_client(version);
        if let Some(link) = self.links.get_mut(&conn) {
            link.release = release;
        }
        self.clients.observers.refusal.clone().map_or(Ok(()), Err)?;
        if let Some(ours) = self.hello.cluster.filter(|ours| *ours != cluster) {
            return Err(CloseReason::OtherCluster { theirs: cluster, ours });
        }
        // Such an observer asks only for the status, and would then discard its copy of the data.
        if after == Index::MAX_VALID && previous::is_false_successor(self.hello.cluster, release) {
            return Err(CloseReason::Version { theirs: versions });
        }
        if self.clients.observers().count() >= MAX_ADDRESSES {
            return Err(CloseReason::ManyClients { limit: MAX_ADDRESSES });
        }
        let Some(link) = self.links.remove(&conn) else { return Ok(()) };
        let feed = Some(Feed { version, after, leader: None, description: Description::default() });
        let link = ClientLink {
            decoder: link.cutter,
            release,
            feed,
            ..ClientLink::new(&link.who.to_string(), self.now)
        };
        self.clients.links.insert(conn, link);
        self.clients.observers.are_any = true;
        if let Err(why) = self.welcome(conn, version, ClientKey::OBSERVERS) {
            self.close_client(conn, why);
        }
        Ok(())
    }

    /// Returns the version that an observer needs. Unlike a client, it has to understand every
    /// entry.
    fn lowest_observer_version(&self) -> u16 {
        Level::of_protocol(self.hello.versions.0).client_version()
    }

    /// Disconnects the observers that do not understand the applied entries. They would report
    /// those as malformed.
    pub(in crate::transport) fn close_old_observers(&mut self) {
        let lowest = self.lowest_observer_version();
        let versions = self
            .clients
            .links
            .iter()
            .filter_map(|(conn, link)| Some((*conn, link.feed.as_ref()?.version)));
        let old: Vec<(ConnId, u16)> = versions.filter(|(_, version)| *version < lowest).collect();
        for (conn, version) in old {
            self.close_client(conn, CloseReason::Version { theirs: (CLIENT_VERSIONS.0, version) });
        }
    }

    /// Disconnects all observers, and serves none until this is called without a reason.
    #[inline(always)]
    pub(crate) fn serve_observers(&mut self, refusal: Option<CloseReason>) {
        if refusal.is_some() || self.clients.observers.refusal.is_some() {
            self.refuse_observers(refusal);
        }
    }

    /// Disconnects these observers, and serves only the others that are connected already.
    pub(crate) fn serve_fewer_observers(&mut self, leaving: &[ConnId], why: CloseReason) {
        leaving.iter().for_each(|conn| self.close_client(*conn, why.clone()));
        self.clients.observers.refusal = Some(why);
    }

    #[cold]
    fn refuse_observers(&mut self, refusal: Option<CloseReason>) {
        if let Some(why) = &refusal {
            let conns: Vec<ConnId> = self.clients.observers().collect();
            conns.into_iter().for_each(|conn| self.close_client(conn, why.clone()));
        }
        self.clients.observers.refusal = refusal;
    }

    /// Sends the snapshots that are next, as far as their connections have room, beginning after
    /// the one that was `served` last. `next` returns some bytes, and whether these are the last.
    pub(crate) fn send_states(
        &mut self,
        served: Option<ConnId>,
        mut next: impl FnMut(ConnId) -> Option<(Bytes, bool)>,
    ) {
        for is_first in [true, false] {
            for (conn, link) in self
                .clients
                .links
                .iter_mut()
                .filter(|(conn, _)| (Some(**conn) > served) == is_first)
            {
                link.encode();
                while matches!(link.answers.front(), Some(Queued::State(_)))
                    && link.unsent + link.out.len() < MOST_UNSENT
                    && let Some((bytes, done)) = next(*conn)
                {
                    write_client(&mut link.out, ClientMessage::State { bytes, done });
                    link.answers.pop_front_if(|_| done);
                }
            }
        }
    }

    /// Queues for each observer what `next` returns after its last entry, and then the leader. An
    /// observer for which more than `limit` bytes wait is disconnected.
    pub(crate) fn feed_observers(
        &mut self,
        mut next: impl FnMut(ConnId, Index) -> Option<Queued>,
        (leader, term): (Option<&NodeId>, Term),
        limit: usize,
    ) {
        let mut slow = Vec::new();
        self.clients.observers.are_any = false;
        for (conn, link) in &mut self.clients.links {
            let Some(feed) = &mut link.feed else { continue };
            self.clients.observers.are_any = true;
            // The term comes before the entries that were committed in it. The first leader that is
            // named ends the catching up.
            if feed.leader.as_ref().is_none_or(|(_, told)| *told != term) {
                let id = feed.leader.as_ref().and(leader).cloned();
                feed.leader = Some((id.clone(), term));
                link.answers.push_back(Queued::Message(ClientMessage::LedBy { id, term }));
            }
            while let Some((queued, last)) =
                next(*conn, feed.after).and_then(|queued| queued.last().map(|last| (queued, last)))
            {
                feed.after = last;
                link.waiting += queued.bytes();
                link.answers.push_back(queued);
            }
            if feed.leader.as_ref().is_none_or(|(told, of)| (told.as_ref(), *of) != (leader, term))
            {
                feed.leader = Some((leader.cloned(), term));
                link.answers
                    .push_back(Queued::Message(ClientMessage::LedBy { id: leader.cloned(), term }));
            }
            slow.extend((link.waiting > limit).then_some(*conn));
        }
        slow.into_iter().for_each(|conn| self.close_client(conn, CloseReason::NotReading));
    }
}
