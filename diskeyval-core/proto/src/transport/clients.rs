//! Connections of clients: programs that use the store and are no members.
//!
//! A client speaks only for itself: none of its messages reaches consensus. It says hello first,
//! and asks then; each request gets one answer.

mod contact;
mod observers;

use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::{Bytes, BytesMut};

use super::client_wire::{CLIENT_VERSIONS, ClientMessage, Failure, MOST_LOOKED_UP_BYTES};
use super::frame::{FrameDecoder, LENGTH, TooLarge};
use super::link::take_bytes;
use super::wire::{self, Frame};
use super::{Delivery, Release, Transport, previous};
use crate::config::{ClientAccess, MAX_FRAME};
use crate::identity::Identity;
use crate::io::Effect;
use crate::mutants::mutate;
use crate::small::SmallMap;
use crate::types::{
    ClientKey, CloseReason, ConnId, Description, Index, Instant, Member, Membership, Refusal,
};
pub(crate) use observers::Queued;
use observers::{Feed, Observers};

/// A client that sends nothing for this long is gone.
const SILENCE: Duration = Duration::from_secs(60);

/// A client that reads nothing for this long is disconnected.
const PATIENCE: Duration = Duration::from_secs(10);

/// A client whose long message is still arriving gets a sign of life so often.
const PING_EVERY: Duration = Duration::from_secs(1);

/// As many bytes of answers are on their way to a client at once, and one more answer.
const MOST_UNSENT: usize = 1 << 20;

/// The largest message during the handshake.
const MAX_HELLO: usize = 4096;

/// The clients that are connected, and what clients may do.
#[derive(Clone, Debug, Hash)]
pub(crate) struct ClientLinks {
    links: BTreeMap<ConnId, ClientLink>,
    access: Vec<ClientAccess>,
    /// Why this node serves no clients now.
    refusal: Option<CloseReason>,
    /// This node has no contact with its cluster, so hellos wait (`clients/contact.rs`).
    holds_hellos: bool,
    /// There is a refusal, or has been no contact. Each turn reads this.
    is_restricted: bool,
    /// The members that this node names to clients, while it is an observer.
    redirect: Option<Vec<Member>>,
    observers: Observers,
    /// No client has to be disconnected before this time.
    until: Option<Instant>,
}

#[derive(Clone, Debug, Hash)]
struct ClientLink {
    name: String,
    /// `None` before its hello.
    key: Option<ClientKey>,
    /// The version and key of a hello that waits for its welcome.
    held_hello: Option<(u16, ClientKey)>,
    /// It was told that this node has lost contact with its cluster.
    knows_of_lost_contact: bool,
    /// What it understands, as far as its hello has shown.
    release: Release,
    /// It would take this cluster for a successor of any other (`previous.rs`).
    may_be_misled: bool,
    /// What operators know its process by, in its own words.
    process: Option<String>,
    /// The entry of the members that it knows.
    members: Index,
    decoder: FrameDecoder,
    /// The bytes of a write that was refused for its size, and that are still to come.
    refused_bytes: usize,
    /// Answers that wait until it has read earlier ones.
    answers: VecDeque<Queued>,
    /// The last turn has left answers in that queue.
    is_behind: bool,
    /// What an observer has got.
    feed: Option<Feed>,
    /// The bytes of the keys and values in these answers.
    waiting: usize,
    out: BytesMut,
    unsent: usize,
    last_received: Instant,
    /// When it last read something, or had read everything.
    last_read: Instant,
}

impl ClientLink {
    fn new(name: &str, now: Instant) -> ClientLink {
        ClientLink {
            name: name.to_string(),
            key: None,
            held_hello: None,
            knows_of_lost_contact: false,
            release: Release::Previous,
            may_be_misled: false,
            process: None,
            members: Index(0),
            refused_bytes: 0,
            decoder: FrameDecoder::new(MAX_HELLO),
            answers: VecDeque::new(),
            is_behind: false,
            feed: None,
            waiting: 0,
            out: BytesMut::new(),
            unsent: 0,
            last_received: now,
            last_read: now,
        }
    }

    fn ends_at(&self) -> Instant {
        let silent = self.last_received + SILENCE;
        if self.unsent > 0 { silent.min(self.last_read + PATIENCE) } else { silent }
    }

    /// Queues the members if they have changed since the last message about them. A client that has
    /// much to read gets them later.
    fn tell_members(&mut self, at: Index, members: &Membership) {
        let has_changed = self.key.is_some() && self.members != at;
        let is_due = has_changed && self.answers.is_empty();
        mutate!(is_due, MembersAreSentOnce => false);
        if is_due {
            self.members = at;
            self.answers.push_back(Queued::Message(ClientMessage::Members(with_address(members))));
        }
    }

    /// Encodes the next answers, as many as may be on their way.
    fn encode(&mut self) {
        while self.unsent + self.out.len() < MOST_UNSENT
            && let Some(queued) =
                self.answers.pop_front_if(|next| !matches!(next, Queued::State(_)))
        {
            self.waiting -= queued.bytes();
            let Some(mut message) = queued.into_message() else { continue };
            match self.release {
                Release::Present => wire::write_client(&mut self.out, message),
                Release::Previous => {
                    if self.may_be_misled {
                        previous::hide_revision(&mut message);
                    }
                    previous::write_client(&mut self.out, message, self.feed.is_some());
                }
            }
        }
    }
}

impl ClientLinks {
    pub(super) fn new(access: &[ClientAccess]) -> ClientLinks {
        let (access, refusal) = (access.to_vec(), Some(CloseReason::Starting));
        ClientLinks {
            links: BTreeMap::new(),
            access,
            refusal,
            holds_hellos: false,
            is_restricted: true,
            redirect: None,
            observers: Observers::default(),
            until: None,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.links.is_empty()
    }

    /// Returns the name and the key of a client.
    pub(crate) fn client(&self, conn: ConnId) -> Option<(&str, ClientKey)> {
        let link = self.links.get(&conn)?;
        Some((&link.name, link.key?))
    }

    /// Returns the processes that have described themselves, by their keys.
    pub(crate) fn processes(&self) -> SmallMap<u128, &str> {
        self.links
            .values()
            .filter_map(|link| Some((link.key?.0, link.process.as_deref()?)))
            .collect()
    }

    /// Adds a rule.
    pub(crate) fn allow(&mut self, access: ClientAccess) {
        self.access.push(access);
    }

    /// Returns what clients with this name may do.
    pub(crate) fn access_of(&self, client: &str) -> impl Iterator<Item = &ClientAccess> {
        self.access.iter().filter(move |access| access.is_for(client))
    }

    /// Returns `true` if the client has so much to read that it should ask for nothing more.
    pub(crate) fn is_behind(&self, conn: ConnId) -> bool {
        self.links.get(&conn).is_some_and(|link| link.is_behind && link.feed.is_none())
    }

    /// Returns `true` if the client has room for a value that is read back.
    pub(crate) fn takes_values(&self, conn: ConnId) -> bool {
        self.links.get(&conn).is_some_and(|link| link.unsent + link.waiting < MOST_UNSENT)
    }

    /// Returns the bytes of the answers that clients have not read. The time grows with the number
    /// of clients.
    pub(crate) fn unread_bytes(&self) -> usize {
        self.links
            .values()
            .filter(|link| link.feed.is_none())
            .map(|link| link.waiting + link.unsent)
            .sum()
    }

    /// Returns the bytes of entries that wait for observers.
    pub(crate) fn queued_for_observers(&self) -> usize {
        self.links.values().filter(|link| link.feed.is_some()).map(|link| link.waiting).sum()
    }

    /// Returns `true` if another answer may wait for a client: it has little to read, or all
    /// clients have less than `limit`.
    pub(crate) fn has_room(&self, conn: ConnId, limit: usize) -> bool {
        self.links.get(&conn).is_none_or(|link| link.waiting < MOST_UNSENT || link.feed.is_some())
            || self.unread_bytes() < limit
    }

    /// Queues an answer for a client.
    pub(crate) fn answer(&mut self, conn: ConnId, message: ClientMessage) {
        if let Some(link) = self.links.get_mut(&conn) {
            link.waiting += message.bytes();
            link.answers.push_back(Queued::Message(message));
        }
    }

    /// Returns why a new connection of a client is refused.
    fn refuses(&self, name: &str, limit: usize) -> Option<CloseReason> {
        if self.access_of(name).next().is_none() {
            return Some(CloseReason::NotANode);
        }
        self.refusal
            .clone()
            .filter(|_| self.redirect.is_none())
            .or_else(|| (self.links.len() >= limit).then_some(CloseReason::ManyClients { limit }))
    }

    pub(super) fn drained(&mut self, conn: ConnId, bytes: usize, now: Instant) {
        if let Some(link) = self.links.get_mut(&conn) {
            link.unsent = link.unsent.saturating_sub(bytes);
            link.last_read = now;
        }
    }

    /// Returns the clients that are gone, or read nothing.
    fn take_overdue(&mut self, now: Instant) -> Vec<(ConnId, CloseReason)> {
        if self.until.is_some_and(|until| until > now) {
            return Vec::new();
        }
        // Others may end earlier than the first one, but no connection is kept for long.
        let later = self.links.values().map(ClientLink::ends_at).filter(|at| *at > now).min();
        self.until = later.map(|at| at.min(now + PATIENCE));
        let why = |link: &ClientLink| {
            if link.unsent > 0 { CloseReason::NotReading } else { CloseReason::Silent }
        };
        let overdue = self.links.iter().filter(|(_, link)| link.ends_at() <= now);
        overdue.map(|(conn, link)| (*conn, why(link))).collect()
    }

    /// Returns when clients have to be looked at.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.until.filter(|_| !self.links.is_empty())
    }

    /// Moves what clients are to read into effects.
    pub(super) fn flush(
        &mut self,
        members: Option<&(Index, Membership)>,
        now: Instant,
        effects: &mut VecDeque<Effect>,
    ) {
        if self.links.is_empty() {
            return;
        }
        for (conn, link) in &mut self.links {
            if let Some((at, members)) = members {
                link.tell_members(*at, members);
            }
            link.encode();
            link.is_behind = !link.answers.is_empty();
            if link.out.is_empty() {
                continue;
            }
            if link.unsent == 0 {
                link.last_read = now;
            }
            link.unsent += link.out.len();
            effects.push_back(Effect::Send { conn: *conn, bytes: take_bytes(&mut link.out) });
        }
    }
}

impl Transport {
    /// Handles a new connection with the certificate of a client.
    pub(super) fn client_opened(&mut self, conn: ConnId, name: &str) {
        if let Some(why) = self.clients.refuses(name, self.limits.clients()) {
            self.metrics.links_refused += 1;
            // Alerts read these two. They leave out the refusals of a node that starts or stops.
            self.metrics.connections_turned_away +=
                u64::from(matches!(why, CloseReason::ManyClients { .. }));
            self.metrics.handshakes_refused += u64::from(why == CloseReason::NotANode);
            return self.refuse(conn, Identity::Client(name.to_string()), why);
        }
        self.clients.links.insert(conn, ClientLink::new(name, self.now));
    }

    pub(super) fn client_received(&mut self, conn: ConnId, bytes: Bytes) {
        let Some(link) = self.clients.links.get_mut(&conn) else { return };
        link.decoder.push(bytes);
        while let Some(link) = self.clients.links.get_mut(&conn) {
            if link.refused_bytes > 0 {
                (link.refused_bytes, link.last_received) =
                    (link.decoder.discard(link.refused_bytes), self.now);
            }
            let frame = match link.decoder.next() {
                Ok(None) => {
                    // The pings of the client wait for its long message.
                    if (link.decoder.is_in_long_frame() || link.refused_bytes > 0)
                        && link.key.is_some()
                        && self.now.since(link.last_read) >= PING_EVERY
                        && link.unsent + link.out.len() == 0
                    {
                        wire::write_ping(&mut link.out);
                    }
                    return;
                }
                Ok(Some(body)) => Frame::parse(&body).map_err(|_| CloseReason::Malformed),
                // A client does not know the limits of its node. After a close, it would send the
                // write again until its timeout.
                Err(TooLarge { size, limit }) if link.key.is_some() && size <= MAX_FRAME => {
                    let Some(start) = link.decoder.start_of_body(wire::START_OF_CLIENT_WRITE)
                    else {
                        return;
                    };
                    if let Some((seq, attempt)) = wire::numbers_of_client_write(&start) {
                        link.refused_bytes = LENGTH + size;
                        let limit = self.limits.largest_write();
                        let why = Refusal::TooLarge { what: "write", size, limit };
                        let result = Err(Failure::Refused(why));
                        self.clients.answer(conn, ClientMessage::Written { seq, attempt, result });
                        continue;
                    }
                    Err(CloseReason::FrameTooLarge { size, limit })
                }
                Err(TooLarge { size, limit }) => Err(CloseReason::FrameTooLarge { size, limit }),
            };
            link.last_received = self.now;
            if let Err(why) = frame.and_then(|frame| self.receive_from_client(conn, frame)) {
                self.metrics.links_refused += 1;
                self.close_client(conn, why);
            }
        }
    }

    fn receive_from_client(&mut self, conn: ConnId, frame: Frame) -> Result<(), CloseReason> {
        let Some(link) = self.clients.links.get_mut(&conn) else { return Ok(()) };
        match frame {
            Frame::Ping => wire::write_ping(&mut link.out),
            Frame::Goodbye { .. } => self.client_closed(conn),
            Frame::Client(ClientMessage::Hello { versions, key })
                if link.key.is_none() && link.held_hello.is_none() && !key.is_reserved() =>
            {
                let who = Identity::Client(link.name.clone());
                let version = self.common_version(who, versions, CLIENT_VERSIONS.0)?;
                if let Some(link) = self.clients.links.get_mut(&conn) {
                    link.release = Release::of_client(version);
                }
                if let Some(why) = self.clients.refusal.clone() {
                    if let (Some(link), Some(members)) =
                        (self.clients.links.get_mut(&conn), &self.clients.redirect)
                    {
                        wire::write_client(&mut link.out, ClientMessage::Members(members.clone()));
                    }
                    return Err(why);
                }
                match self.clients.holds_hellos {
                    true => self.hold_hello(conn, version, key)?,
                    false => self.welcome(conn, version, key)?,
                }
            }
            Frame::Client(ClientMessage::Describe(description))
                if let Some(feed) = &mut link.feed =>
            {
                feed.description =
                    Some(*description).filter(Description::is_valid).unwrap_or_default();
            }
            Frame::Client(ClientMessage::Describe(description)) if link.key.is_some() => {
                link.process = Some(*description)
                    .filter(Description::is_valid)
                    .and_then(|valid| valid.host_name);
            }
            Frame::Client(message) if link.key.is_some() => {
                self.delivered.push_back(Delivery::Client(conn, message));
            }
            _ => return Err(CloseReason::OutOfPlace),
        }
        Ok(())
    }

    /// Returns the highest version that a client and this node both speak. If there is none, the
    /// operator of the node learns it, too.
    fn common_version(
        &mut self,
        who: Identity,
        theirs: (u16, u16),
        lowest: u16,
    ) -> Result<u16, CloseReason> {
        let version = self.highest_client_version().min(theirs.1);
        if version < lowest.max(theirs.0) {
            self.report_refusal(who, CloseReason::Version { theirs });
            return Err(CloseReason::Version { theirs });
        }
        Ok(version)
    }

    fn welcome(&mut self, conn: ConnId, version: u16, key: ClientKey) -> Result<(), CloseReason> {
        let Some(link) = self.clients.links.get_mut(&conn) else { return Ok(()) };
        let Some(cluster) = self.hello.cluster else { return Err(CloseReason::Starting) };
        link.key = Some(key);
        link.may_be_misled = previous::is_false_successor(Some(cluster), link.release);
        link.decoder
            .set_max_frame(self.limits.largest_write().max(MOST_LOOKED_UP_BYTES + MAX_HELLO));
        let mut members = Vec::new();
        if let Some((at, present)) = &self.members.applied {
            (link.members, members) = (*at, with_address(present));
        }
        wire::write_client(&mut link.out, ClientMessage::Welcome { version, cluster, members });
        Ok(())
    }

    /// Sets the members that clients are sent to, while this node serves none.
    pub(crate) fn redirect_clients(&mut self, members: Option<&Membership>) {
        self.clients.redirect = members.map(with_address);
    }

    /// Passes something that a client has sent to the driver.
    pub(crate) fn push_effect(&mut self, effect: Effect) {
        self.effects.push_back(effect);
    }

    /// A client has left.
    pub(super) fn client_closed(&mut self, conn: ConnId) {
        if self.clients.links.remove(&conn).is_some() {
            self.delivered.push_back(Delivery::ClientGone(conn));
        }
    }

    /// Disconnects a client, and tells it why.
    pub(crate) fn close_client(&mut self, conn: ConnId, why: CloseReason) {
        let Some(mut link) = self.clients.links.remove(&conn) else { return };
        wire::write_goodbye(&mut link.out, &why, link.release);
        self.effects.push_back(Effect::Send { conn, bytes: link.out.freeze() });
        self.effects.push_back(Effect::Close { conn, why });
        self.delivered.push_back(Delivery::ClientGone(conn));
    }

    /// Disconnects all clients, and serves none until this is called without a reason.
    #[inline(always)]
    pub(crate) fn serve_clients(&mut self, refusal: Option<CloseReason>) {
        if refusal.is_some() || self.clients.is_restricted {
            self.set_refusal(refusal);
        }
    }

    #[cold]
    fn set_refusal(&mut self, refusal: Option<CloseReason>) {
        if let Some(why) = &refusal {
            // A client that is going to be sent to the members has to say hello first.
            let is_kept = |link: &ClientLink| {
                link.feed.is_some() || link.key.is_none() && self.clients.redirect.is_some()
            };
            let conns: Vec<ConnId> = self
                .clients
                .links
                .iter()
                .filter(|(_, link)| !is_kept(link))
                .map(|(conn, _)| *conn)
                .collect();
            conns.into_iter().for_each(|conn| self.close_client(conn, why.clone()));
        } else {
            self.regain_contact();
        }
        self.clients.is_restricted = refusal.is_some();
        self.clients.refusal = refusal;
    }

    /// Disconnects the clients that are gone, or read nothing.
    #[inline]
    pub(super) fn tick_clients(&mut self) {
        if self.clients.links.is_empty() {
            self.clients.until = None;
            return;
        }
        for (conn, why) in self.clients.take_overdue(self.now) {
            self.close_client(conn, why);
        }
    }
}

/// Returns the members that can be dialled.
fn with_address(members: &Membership) -> Vec<Member> {
    let known = members.members().filter(|seat| seat.address.is_some());
    known.map(|seat| Member { node: seat.id.clone(), address: seat.address.clone() }).collect()
}
