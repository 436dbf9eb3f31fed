//! Asks the other nodes for their subscribers, and answers their questions.
//!
//! The engine carries questions and replies as bytes. Both are *pages* of bounded size, so that a
//! million channels do not hold up the links between nodes. Names are in ascending order, and the
//! next question begins after the last name up to which all replies were complete.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Bound;

use bytes::Bytes;
use diskeyval_proto::Error;
use serde::{Deserialize, Serialize};

use super::errors::reply_text;
use super::{Ask, InFlight, Server};
use crate::ClientId;
use crate::commands::{Subscribers, Survey, Topic};
use crate::protocol::{Failure, Reply};

/// A page ends with the name that takes it above so many bytes.
const PAGE_BYTES: usize = 16 << 10;

/// What a name takes of a page besides its own bytes.
const NAME_BYTES: usize = 8;

/// The most questions of one node that are on their way.
const MAX_IN_FLIGHT: usize = 16;

/// A new variant needs a new version of the messages between nodes.
#[derive(Debug, Serialize, Deserialize)]
enum Question {
    Channels { prefix: Bytes, after: Option<Bytes> },
    Named(Vec<Bytes>),
    Patterns { after: Option<Bytes> },
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Page {
    /// Channels with their numbers of subscribers, or patterns.
    found: Vec<(Bytes, u32)>,
    /// Whether there are names after the last one.
    has_more: bool,
}

impl Page {
    fn of<'n>(names: impl Iterator<Item = (&'n Bytes, usize)>) -> Page {
        let (mut page, mut bytes) = (Page::default(), 0);
        for (name, count) in names {
            if bytes > PAGE_BYTES {
                page.has_more = true;
                break;
            }
            bytes += name.len() + NAME_BYTES;
            page.found.push((name.clone(), u32::try_from(count).unwrap_or(u32::MAX)));
        }
        page
    }

    /// Returns the last name, if more follow.
    fn cut_at(&self) -> Option<&Bytes> {
        self.found.last().filter(|_| self.has_more).map(|(name, _)| name)
    }
}

fn above(after: Option<&Bytes>) -> (Bound<&Bytes>, Bound<&Bytes>) {
    (after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded)
}

impl Question {
    fn answer(&self, subscribers: &Subscribers) -> Page {
        let channels = &subscribers.channels;
        match self {
            Question::Channels { prefix, after } => {
                let start = after.as_ref().map_or(Bound::Included(prefix), Bound::Excluded);
                let names = channels.range::<Bytes, _>((start, Bound::Unbounded));
                let names = names.take_while(|(name, _)| name.starts_with(prefix));
                Page::of(names.map(|(name, clients)| (name, clients.len())))
            }
            Question::Named(names) => {
                Page::of(names.iter().filter_map(|name| Some((name, channels.get(name)?.len()))))
            }
            Question::Patterns { after } => {
                let names = subscribers.pattern_names.range::<Bytes, _>(above(after.as_ref()));
                Page::of(names.map(|name| (name, 1)))
            }
        }
    }
}

/// A survey that is not complete yet.
#[derive(Debug)]
pub(super) struct OpenSurvey {
    client: ClientId,
    survey: Survey,
    /// The name up to which the survey is complete.
    after: Option<Bytes>,
    /// The last name of the question, if the topic has later ones.
    asked_up_to: Option<Bytes>,
    /// The memory of the names so far.
    bytes: usize,
}

impl OpenSurvey {
    fn next_question(&mut self) -> Question {
        let after = self.after.clone();
        match &self.survey.topic {
            Topic::Channels(prefix) => Question::Channels { prefix: prefix.clone(), after },
            Topic::Patterns => Question::Patterns { after },
            Topic::Named(names) => {
                let names = names.range::<Bytes, _>(above(after.as_ref()));
                let page = Page::of(names.map(|name| (name, 0)));
                self.asked_up_to = page.cut_at().cloned();
                Question::Named(page.found.into_iter().map(|(name, _)| name).collect())
            }
        }
    }

    /// Adds the replies of all nodes to one question. Returns `true` if the survey is complete.
    fn add(&mut self, pages: Vec<Page>) -> bool {
        let cuts = pages.iter().filter_map(Page::cut_at).chain(&self.asked_up_to);
        // A reply that does not advance would be asked for again and again.
        let end = cuts.filter(|cut| Some(*cut) > self.after.as_ref()).min().cloned();
        for (name, count) in pages.into_iter().flat_map(|page| page.found) {
            if end.as_ref().is_none_or(|end| name <= *end) {
                self.bytes += name.len() + size_of::<(Bytes, usize)>();
                *self.survey.found.entry(name).or_default() += count as usize;
            }
        }
        self.after = end;
        self.after.is_none()
    }
}

#[derive(Debug, Default)]
pub(super) struct Surveys {
    /// Those whose next question waits for its turn.
    waiting: VecDeque<OpenSurvey>,
    in_flight: usize,
}

fn encode(message: &impl Serialize) -> Bytes {
    postcard::to_vec(message).expect("memory is the only limit").into()
}

impl Server {
    /// Begins the survey that the next request of a client needs. The request runs again then.
    pub(super) fn begin_survey(&mut self, client: ClientId, topic: Topic) {
        let survey = Survey { topic, found: BTreeMap::new() };
        let open = OpenSurvey { client, survey, after: None, asked_up_to: None, bytes: 0 };
        self.surveys.waiting.push_back(open);
    }

    pub(super) fn ask_surveys(&mut self) {
        while self.surveys.in_flight < MAX_IN_FLIGHT
            && let Some(mut open) = self.surveys.waiting.pop_front()
        {
            if self.connections.contains_key(&open.client) {
                self.surveys.in_flight += 1;
                self.ask(Ask::Survey(encode(&open.next_question())), InFlight::Survey(open));
            }
        }
    }

    pub(super) fn on_survey(&mut self, mut open: OpenSurvey, replies: Result<Vec<Bytes>, Error>) {
        self.surveys.in_flight -= 1;
        let replies = match replies {
            Ok(replies) => replies,
            Err(error) => return self.refuse_survey(open.client, &reply_text(&error)),
        };
        let pages = replies.iter().filter_map(|reply| postcard::from_bytes(reply).ok());
        let (is_complete, limit) = (open.add(pages.collect()), self.shared.settings.buffer_bytes());
        if open.bytes > limit {
            let why = format!(
                "ERR the channels take more than {limit} bytes (`bufferBytes`): ask for a pattern \
                 with a longer prefix"
            );
            self.refuse_survey(open.client, &why.into());
        } else if !is_complete {
            self.surveys.waiting.push_back(open);
        } else if let Some(connection) = self.connections.get_mut(&open.client) {
            connection.session.caller.surveys.push(Arc::new(open.survey));
            self.queue_retry(open.client);
        }
    }

    /// Refuses the request that waits for a survey. It has had no effect.
    fn refuse_survey(&mut self, id: ClientId, why: &Failure) {
        self.end_retries(id);
        let Some(connection) = self.connections.get_mut(&id) else { return };
        connection.waiting.pop_front();
        self.finish(id, &Reply::Error(why.clone()));
    }

    /// Replies to the questions of other nodes.
    pub(super) fn reply_to_surveys(&mut self, questions: &[(u64, Bytes)]) {
        for (number, question) in questions {
            let page = postcard::from_bytes::<Question>(question)
                .map_or_default(|question| question.answer(&self.shared.subscribers));
            self.ask(Ask::ReplyToSurvey(*number, encode(&page)), InFlight::ReplyToSurvey);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes of later releases read these bytes.
    #[test]
    fn questions_and_pages_keep_their_encoding() {
        let (prefix, after) = (Bytes::from("a"), Some(Bytes::from("ab")));
        assert_eq!(encode(&Question::Channels { prefix, after })[..], *b"\0\x01a\x01\x02ab");
        assert_eq!(encode(&Question::Named(alloc::vec!["a".into()]))[..], *b"\x01\x01\x01a");
        assert_eq!(encode(&Question::Patterns { after: None })[..], *b"\x02\0");
        let page = Page { found: alloc::vec![("a".into(), 7)], has_more: true };
        assert_eq!(encode(&page)[..], *b"\x01\x01a\x07\x01");
    }
}
