//! Passes the questions and replies of surveys on (`engine/peers/surveys.rs`).

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::engine::Engine;
use crate::engine::peers::surveys::{Neighbour, Origin, Survey};
use crate::io::Answer;
use crate::transport::{ClientMessage, Release, Service, SurveyMessage};
use crate::types::{Asker, NodeId, Refusal};

/// A survey waits for so many election timeouts. Its way has up to three hops.
const PATIENCE: u32 = 2;

impl Engine {
    /// Begins a survey of this node's Redis server.
    #[cold]
    pub(in crate::engine) fn survey(&mut self, asker: Asker, question: Bytes) {
        if self.surveys.has_room() {
            self.spread_survey(Origin::Own(asker, BTreeMap::new()), question);
        } else {
            let refusal = Refusal::Overloaded { limit: "maxReads" };
            self.requests.answer(asker, Answer::Surveyed(Err(refusal.into())));
        }
    }

    /// Takes the reply of this node's Redis server.
    #[cold]
    pub(in crate::engine) fn reply_to_survey(&mut self, asker: Asker, number: u64, reply: Bytes) {
        let reply = SurveyMessage::Reply { number, node: self.own.id.clone(), reply };
        self.on_survey_message(Neighbour::Server, reply);
        self.surveys.on_done(&Neighbour::Server, number, None);
        self.requests.answer(asker, Answer::Surveyed(Ok(Vec::new())));
    }

    #[cold]
    pub(in crate::engine) fn on_survey_message(&mut self, from: Neighbour, message: SurveyMessage) {
        match message {
            SurveyMessage::Ask { number, question } if self.surveys.has_room() => {
                self.spread_survey(Origin::Neighbour(from, number), question);
            }
            SurveyMessage::Ask { .. } => {}
            SurveyMessage::Reply { number, node, reply } => {
                if let Some((to, reply)) = self.surveys.on_reply(&from, number, (node, reply)) {
                    self.send_survey_message(&to, reply);
                }
            }
            SurveyMessage::Done { number, too_old } => self.surveys.on_done(&from, number, too_old),
        }
    }

    /// Asks those neighbours that the origin of a survey does not reach by itself.
    fn spread_survey(&mut self, origin: Origin, question: Bytes) {
        let from = match &origin {
            Origin::Own(..) => &Neighbour::Server,
            Origin::Neighbour(from, _) => from,
        };
        let is_reached_from_here = |next: &Neighbour| match (from, next) {
            (Neighbour::Server, _) | (_, Neighbour::Server) => from != next,
            (Neighbour::Observer(_), Neighbour::Peer(..) | Neighbour::Observer(_)) => from != next,
            (Neighbour::Peer(..), Neighbour::Observer(_)) => true,
            _ => false,
        };
        let (mut awaited, mut too_old) = (Vec::new(), None);
        for (neighbour, node, has_surveys) in self.neighbours() {
            match is_reached_from_here(&neighbour) {
                true if has_surveys => awaited.push(neighbour),
                true => too_old = Some(node),
                false => {}
            }
        }
        if too_old.is_some() {
            awaited.clear();
        }
        let deadline = self.now + self.settings.election_timeout * PATIENCE;
        let number = self.surveys.open(origin, awaited.clone(), too_old, deadline);
        for to in &awaited {
            self.send_survey_message(to, SurveyMessage::Ask { number, question: question.clone() });
        }
    }

    /// Returns the connected neighbours, each with its id and whether its version has surveys.
    fn neighbours(&self) -> Vec<(Neighbour, NodeId, bool)> {
        // A Redis server reads the journal for as long as it has subscribers.
        let server =
            self.state.has_journal().then(|| (Neighbour::Server, self.own.id.clone(), true));
        let is_member = |id: &NodeId| self.transport.is_peer(id) && self.transport.is_linked(id);
        let peers = self.transport.peers().filter(|peer| is_member(peer.id)).filter_map(|peer| {
            let neighbour = Neighbour::Peer(peer.id.clone(), self.transport.boot_of(peer.id)?);
            let has_surveys = self.transport.version_of(peer.id) >= SurveyMessage::SINCE;
            Some((neighbour, peer.id.clone(), has_surveys))
        });
        let observers = self.transport.clients.fed_observers().map(|(conn, id, release)| {
            (Neighbour::Observer(conn), id, release == Release::Present)
        });
        let member = self.observer.uplink().and_then(|uplink| {
            let has_surveys = uplink.release()? == Release::Present;
            Some((Neighbour::Member(uplink.conn()?), uplink.node()?.clone(), has_surveys))
        });
        server.into_iter().chain(peers).chain(observers).chain(member).collect()
    }

    fn send_survey_message(&mut self, to: &Neighbour, message: SurveyMessage) {
        match to {
            Neighbour::Server => {
                if let SurveyMessage::Ask { number, question } = message {
                    self.state.ask_reader_of_journal(number, question);
                }
            }
            Neighbour::Peer(id, boot) => {
                if self.transport.boot_of(id) == Some(*boot) {
                    self.transport.send_service(id, Service::Survey(message), &[]);
                }
            }
            Neighbour::Observer(conn) => {
                self.transport.clients.answer(*conn, ClientMessage::Survey(message));
            }
            Neighbour::Member(conn) => self.observer.send_survey_message(*conn, message),
        }
    }

    /// Handles what an observer has got from its member, and ends the surveys that await nothing
    /// more.
    #[inline]
    pub(in crate::engine) fn advance_surveys(&mut self) {
        while let Some((conn, message)) = self.observer.next_survey_message() {
            self.on_survey_message(Neighbour::Member(conn), message);
        }
        if !self.surveys.is_empty() {
            self.end_surveys();
        }
    }

    #[cold]
    fn end_surveys(&mut self) {
        let connected = self.neighbours();
        let is_connected = |awaited: &Neighbour| connected.iter().any(|(one, ..)| one == awaited);
        for Survey { origin, too_old, .. } in self.surveys.take_ended(self.now, is_connected) {
            match (origin, too_old) {
                (Origin::Neighbour(to, number), too_old) => {
                    self.send_survey_message(&to, SurveyMessage::Done { number, too_old });
                }
                (Origin::Own(asker, _), Some(node)) => {
                    let why = format!("{node} runs an older version");
                    self.requests
                        .answer(asker, Answer::Surveyed(Err(Refusal::NotYet { why }.into())));
                }
                (Origin::Own(asker, mut replies), None) => {
                    // An observer that has just moved can be asked by its former member.
                    replies.remove(&self.own.id);
                    self.requests
                        .answer(asker, Answer::Surveyed(Ok(replies.into_values().collect())));
                }
            }
        }
    }

    /// Refuses the surveys of the Redis server, because the node ends.
    pub(in crate::engine) fn close_surveys(&mut self, refusal: &Refusal) {
        for survey in self.surveys.take_ended(self.now, |_| false) {
            if let Origin::Own(asker, _) = survey.origin {
                self.requests.answer(asker, Answer::Surveyed(Err(refusal.clone().into())));
            }
        }
    }
}
