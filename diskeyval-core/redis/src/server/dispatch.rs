//! Takes the next request of a client, and decides its path.

use alloc::format;
use alloc::vec;

use bytes::Bytes;
use diskeyval_proto::Read;

use super::blind_writes::Gathered;
use super::clients::steps_of;
use super::connection::{Activity, Request, SHARE};
use super::session::Session;
use super::subscriptions::MAX_CHANGES;
use super::views::Queue;
use super::{BUFFERS_FULL, Server};
use crate::ClientId;
use crate::commands::{
    Command, Run, ServerCommand, Shared, Topic, effort, queued_size, sentinel_info, table,
};
use crate::protocol::{Failure, Outcome, PART, Reply, Words};

/// What writing a reply with short items takes.
const STEPS_PER_BYTE: usize = 4;

/// What becomes of a request.
enum Next {
    Reply(Reply),
    /// The request is in the next batch of blind writes.
    Written,
    /// The request waits until the client's requests before it are answered.
    Later(Request),
    /// The request waits for a view.
    View(Queue, Request),
    /// The request waits for the replies of the other nodes.
    Survey(Topic, Request),
    /// The connection ends, perhaps after a last reply.
    Close(Option<Reply>),
}

/// Returns `true` for a line of an HTTP request. Any web page can have a browser send one, with
/// commands after it.
fn is_http(word: &[u8]) -> bool {
    word.eq_ignore_ascii_case(b"post") || word.eq_ignore_ascii_case(b"host:")
}

fn refusal(session: &mut Session, command: Option<&Command>, why: Failure) -> Next {
    session.note_refusal(command, &why);
    Next::Reply(Reply::Error(why))
}

impl Server {
    /// Serves a client until it has to wait. Returns `false` if its turn is over before that.
    pub(super) fn take_turn(&mut self, id: ClientId) -> bool {
        let mut steps = 0_usize;
        while steps <= effort::TURN {
            self.shared.effort.begin();
            if !self.serve(id) {
                return true;
            }
            steps =
                steps.saturating_add(self.shared.effort.steps()).saturating_add(effort::COMMAND);
        }
        false
    }

    /// Goes on with the last request of a client, or begins with the next. Returns whether there
    /// may be more to do.
    fn serve(&mut self, id: ClientId) -> bool {
        let Some(connection) =
            self.connections.get_mut(&id).filter(|connection| !connection.is_closing)
        else {
            return false;
        };
        if !connection.unwritten.is_empty() {
            connection.unwritten.write(connection.session.version, &mut connection.unread);
            self.shared.effort.note(STEPS_PER_BYTE * PART);
            self.answered.push(id);
            return true;
        }
        if let Some(changes) = connection.changes.take() {
            self.continue_changes(id, *changes);
            return true;
        }
        if connection.activity == Activity::Waiting {
            return false;
        }
        let is_idle = connection.is_idle();
        if connection.must_read_first() && !connection.has_to_leave {
            return false;
        }
        let request = if connection.has_to_leave {
            None
        } else {
            connection.take(self.shared.settings.limits().max_batch())
        };
        let next = match request {
            None if is_idle && (connection.has_to_leave || connection.has_input_ended) => {
                Next::Close(None)
            }
            None => return false,
            Some(Request::Command(words)) if !is_http(&words[0]) => self.dispatch(id, words),
            Some(request) if !is_idle => Next::Later(request),
            Some(request @ Request::Multi(_)) => Next::View(Queue::Update, request),
            Some(request @ Request::Blind(_)) => Next::View(Queue::Retry, request),
            Some(Request::Refused(why)) => refusal(&mut connection.session, None, why),
            Some(Request::Invalid(error)) => {
                Next::Close(Some(Reply::Error(format!("ERR Protocol error: {error}").into())))
            }
            Some(Request::Command(_)) => Next::Close(None),
        };
        let Some(connection) = self.connections.get_mut(&id) else { return false };
        match next {
            Next::Written => return true,
            Next::Reply(reply) => {
                connection.reply_in_parts(reply);
                self.shared.requests += 1;
                self.answered.push(id);
                return true;
            }
            Next::Later(request) => connection.waiting.push_front(request),
            Next::View(queue, request) => {
                connection.waiting.push_front(request);
                connection.activity = Activity::Waiting;
                self.queues.push(queue, id, self.now);
            }
            Next::Survey(topic, request) => {
                connection.waiting.push_front(request);
                connection.activity = Activity::Waiting;
                self.begin_survey(id, topic);
            }
            Next::Close(reply) => {
                reply.iter().for_each(|reply| connection.reply(reply));
                connection.is_closing = true;
                self.answered.push(id);
            }
        }
        false
    }

    fn dispatch(&mut self, id: ClientId, words: Words) -> Next {
        let (limits, are_buffers_full) = (self.shared.settings.limits(), self.are_buffers_full());
        let Some(connection) = self.connections.get_mut(&id) else { return Next::Written };
        let (is_idle, session) = (connection.is_idle(), &mut connection.session);
        let command = table::of(&words);
        let known = command.as_ref().ok().copied();
        session.last = (known.map_or("NULL", |command| command.name), self.shared.unix_ms);
        let command = match command
            .and_then(|command| session.check(command, &words, limits).map(|()| command))
        {
            Ok(command) => command,
            Err(_) if !is_idle => return Next::Later(Request::Command(words)),
            Err(why) => return refusal(session, known, why),
        };
        let queue = match command.run {
            Run::Write(write) if session.queued.is_none() => {
                let resolved = session.caller.resolve(command, &words);
                match self.gather_write(id, &resolved, write) {
                    Gathered::Yes => return Next::Written,
                    Gathered::Refused(why) if is_idle => return Next::Reply(Reply::Error(why)),
                    Gathered::NeedsView if is_idle => Queue::Update,
                    _ => return Next::Later(Request::Command(words)),
                }
            }
            _ if !is_idle => return Next::Later(Request::Command(words)),
            Run::Server(ServerCommand::Quit) => return Next::Close(Some(Reply::OK)),
            Run::Server(ServerCommand::Exec) => {
                return session.exec().map_or_else(Next::Reply, |multi| {
                    Next::View(Queue::Update, Request::Multi(multi))
                });
            }
            Run::Server(
                own @ (ServerCommand::Multi | ServerCommand::Discard | ServerCommand::Reset),
            ) => {
                return Next::Reply(self.server_command(id, own, &words));
            }
            _ if session.queued.is_some() => {
                return enqueue(session, command, &words, &mut self.shared, are_buffers_full);
            }
            Run::Local(_)
                if command.name == "ping" && session.only_listens() && words.len() <= 2 =>
            {
                let text = words.get(1).cloned().unwrap_or_default();
                return Next::Reply(Reply::Array(vec![Reply::bulk("pong"), Reply::Bulk(text)]));
            }
            Run::Local(run) => match run(&mut self.shared, &mut session.caller, &words) {
                Err(_) if let Some(topic) = self.shared.effort.lacked_survey.take() => {
                    return Next::Survey(topic, Request::Command(words));
                }
                Err(_) if self.shared.effort.is_interrupted() => Queue::Long,
                outcome => return Next::Reply(outcome.unwrap_or_else(Reply::Error)),
            },
            Run::Info(_) if session.endpoints.is_sentinel => {
                return Next::Reply(sentinel_info(&self.shared, &words));
            }
            Run::Server(ServerCommand::Subscribe) if !session.endpoints.is_sentinel => {
                self.prepare_subscription(id, &words);
                Queue::Linearizable
            }
            Run::Server(ServerCommand::Sentinel) if self.majority.is_lost => {
                return Next::Reply(super::sentinel::without_majority(
                    &words,
                    "TRYAGAIN this node reaches no majority".into(),
                ));
            }
            Run::Info(_) | Run::Server(ServerCommand::Watch | ServerCommand::Sentinel) => {
                Queue::Linearizable
            }
            Run::Server(ServerCommand::Unsubscribe) => {
                return Next::Reply(self.unsubscribe(id, &words, MAX_CHANGES));
            }
            Run::Server(own) => {
                self.shared.effort.note(steps_of(&words, self.shared.clients));
                return Next::Reply(self.server_command(id, own, &words));
            }
            Run::Read(_) => Queue::of_reads(session.read),
            Run::Write(_) | Run::Update(_) | Run::Script | Run::Flush => Queue::Update,
        };
        Next::View(queue, Request::Command(words))
    }

    /// Carries out a command that concerns connections and no keys.
    pub(super) fn server_command(
        &mut self,
        id: ClientId,
        command: ServerCommand,
        words: &[Bytes],
    ) -> Reply {
        self.try_server_command(id, command, words).unwrap_or_else(Reply::Error)
    }

    fn try_server_command(
        &mut self,
        id: ClientId,
        command: ServerCommand,
        words: &[Bytes],
    ) -> Outcome {
        let Some(connection) = self.connections.get_mut(&id) else { return Ok(Reply::Null) };
        let (session, settings) = (&mut connection.session, &self.shared.settings);
        match command {
            ServerCommand::Auth => session.auth(&settings.users, words),
            ServerCommand::Hello => session.hello(&settings.users, words),
            ServerCommand::Multi => session.multi(),
            ServerCommand::Discard => session.discard(),
            ServerCommand::Unwatch => Ok(session.unwatch()),
            ServerCommand::ReadOnly | ServerCommand::ReadWrite => {
                session.read =
                    if command == ServerCommand::ReadOnly { Read::Local } else { settings.read };
                Ok(Reply::OK)
            }
            ServerCommand::Reset => Ok(self.reset(id)),
            ServerCommand::Client => self.client_command(id, words),
            ServerCommand::Role => Ok(self.sentinel.role(session, settings)),
            ServerCommand::Sentinel => self.sentinel.command(session, settings, words),
            ServerCommand::Subscribe => self.subscribe(id, words, 0),
            // In a `MULTI` block, all confirmations are one reply.
            ServerCommand::Unsubscribe => Ok(self.unsubscribe(id, words, usize::MAX)),
            ServerCommand::Exec | ServerCommand::Quit | ServerCommand::Watch => {
                unreachable!("these are never queued")
            }
        }
    }

    fn reset(&mut self, id: ClientId) -> Reply {
        self.unsubscribe_all(id);
        if let Some(connection) = self.connections.get_mut(&id) {
            let Session { endpoints, server_name, since, .. } =
                core::mem::take(&mut connection.session);
            connection.session = Session::new(id, endpoints, &self.shared);
            (connection.session.server_name, connection.session.since) = (server_name, since);
        }
        Reply::Simple("RESET")
    }
}

/// Adds a command to the open `MULTI` block.
fn enqueue(
    session: &mut Session,
    command: &Command,
    words: &[Bytes],
    shared: &mut Shared,
    are_buffers_full: bool,
) -> Next {
    let lacks_room = are_buffers_full && session.transaction_bytes() + queued_size(words) > SHARE;
    shared.has_lacked_room |= lacks_room;
    let queued = match command.run {
        Run::Server(ServerCommand::Watch) => {
            return Next::Reply(Reply::Error("ERR WATCH inside MULTI is not allowed".into()));
        }
        Run::Server(ServerCommand::Subscribe) => {
            Err("ERR Command not allowed inside a transaction".into())
        }
        _ if lacks_room => Err(BUFFERS_FULL.into()),
        Run::Server(_) => session.enqueue(words, steps_of(words, shared.clients), &shared.settings),
        _ => session.enqueue(words, 0, &shared.settings),
    };
    queued.map_or_else(|why| refusal(session, None, why), Next::Reply)
}
