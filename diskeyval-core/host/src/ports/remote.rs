//! Carries out the commands of remote clients, as far as their rights go (`command/remote.rs`).
//!
//! A client gets a thread with its first command, and keeps it until it leaves. The thread calls
//! the node as a program does.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use diskeyval_proto::internal::RemoteCommand;
use diskeyval_proto::{ConnId, Request};

use crate::api::handle::{Handle, answered, wait};
use crate::command::remote::{PART_BYTES, only_local, part};
use crate::command::{Answer, Cause, Command, Conversation, Failed, Piece, Reply, Right};
use crate::log::{self, info};
use crate::threads::spawn_thread;

/// The most threads for administrators, and the most for other clients.
const MAX_THREADS: usize = 16;

/// The clients that have sent a command.
pub(crate) struct RemoteCallers {
    node: Handle,
    callers: BTreeMap<ConnId, Arc<Sender<Box<RemoteCommand>>>>,
    /// Each thread has a clone: those of other clients (index 0), and of administrators (index 1).
    /// A thread can outlive its connection.
    threads: [Arc<()>; 2],
}

impl RemoteCallers {
    pub(crate) fn of(node: Handle) -> RemoteCallers {
        RemoteCallers { node, callers: BTreeMap::new(), threads: Default::default() }
    }

    /// Passes a command to the thread of its client, or ends that thread. Does not block.
    pub(crate) fn take(&mut self, conn: ConnId, command: Option<Box<RemoteCommand>>) {
        let Some(command) = command else { return drop(self.callers.remove(&conn)) };
        let started = match self.callers.contains_key(&conn) {
            true => Ok(()),
            false => self.start(conn, command.is_of_admin()),
        };
        let sent = started.and_then(|()| {
            self.callers[&conn].send(command).map_err(|_| Failed::refused("the node stops"))
        });
        if let Err(failed) = sent {
            let refusal = Request::ReplyToCommand(conn, part(&[], Some(&Err(failed))));
            drop(self.node.ask(refusal, answered!(Command)));
        }
    }

    fn start(&mut self, conn: ConnId, is_admin: bool) -> Result<(), Failed> {
        let place = self.threads[usize::from(is_admin)].clone();
        if Arc::strong_count(&place) > MAX_THREADS + 1 {
            let why = format!("{MAX_THREADS} other clients send commands: try again later");
            return Err(Failed::refused(why).by(Cause::Load));
        }
        let (sender, commands) = mpsc::channel();
        let conversation = Conversation::with(self.node.clone().into());
        let sender = Arc::new(sender);
        let caller =
            Caller { conn, conversation, commands, link: Arc::downgrade(&sender), rest: None };
        spawn_thread(&format!("dkv-{}-remote", self.node.id()), move || {
            caller.serve();
            drop(place);
        })
        .map_err(|error| Failed::refused(format!("the node cannot start a thread: {error}")))?;
        self.callers.insert(conn, sender);
        Ok(())
    }
}

struct Caller {
    conn: ConnId,
    conversation: Conversation,
    commands: Receiver<Box<RemoteCommand>>,
    /// It is dropped when the client leaves.
    link: Weak<Sender<Box<RemoteCommand>>>,
    /// What has not fitted into the last part.
    rest: Option<Bytes>,
}

impl Caller {
    fn serve(mut self) {
        while let Ok(sent) = self.commands.recv() {
            if sent.request.is_empty() {
                let next = self.rest.take().map(Piece::Chunk);
                let next = next.unwrap_or_else(|| self.conversation.next_piece());
                self.reply_from(next);
                continue;
            }
            self.rest = None;
            let _span = tracing::warn_span!(target: log::HANDLE, "ctl", by = sent.client).entered();
            let command = match self.admit(&sent) {
                Ok(command) => command,
                Err(failed) => {
                    self.reply(&[], Some(&Err(failed)));
                    continue;
                }
            };
            if command == Command::Shutdown {
                // The node closes this connection before it has stopped.
                self.reply(&[], Some(&Ok(Reply::Bye)));
            }
            let first = self.conversation.begin(command, &|| self.link.strong_count() > 0);
            self.reply_from(first);
        }
    }

    /// Returns the command if the client may send it, and logs that of an administrator.
    fn admit(&self, sent: &RemoteCommand) -> Result<Command, Failed> {
        let (command, client) = (Command::of_line(&sent.request)?, &sent.client);
        let why = match command.right() {
            Right::None => return Ok(command),
            Right::Read(range) if sent.may_read(&range) => return Ok(command),
            Right::Read(_) => format!("the client {client} may not read these keys here"),
            Right::Admin if sent.is_of_admin() => {
                // No such command has a value.
                info!(
                    target: log::HANDLE, node = %self.conversation.node().id(),
                    "the administrator {client} has sent {:.300}",
                    command.line()
                );
                return Ok(command);
            }
            Right::Admin => format!(
                "the client {client} may not administer this node: start the node with \
                 `--allow-admin {client}`, or run the command on its machine"
            ),
            Right::OfItsCalls => "a client carries this command out by its own calls".into(),
            Right::Local => return Err(only_local()),
        };
        Err(Failed::refused(why).by(Cause::Denied))
    }

    /// Sends as much of an answer as fits into one part.
    fn reply_from(&mut self, mut piece: Piece) {
        let mut data = Vec::new();
        loop {
            let mut chunk = match piece {
                Piece::Chunk(chunk) => chunk,
                Piece::End(end) => return self.reply(&data, Some(&end)),
            };
            data.extend_from_slice(&chunk.split_to(chunk.len().min(PART_BYTES - data.len())));
            if data.len() == PART_BYTES {
                self.rest = Some(chunk);
                return self.reply(&data, None);
            }
            piece = self.conversation.next_piece();
        }
    }

    fn reply(&self, data: &[u8], end: Option<&Answer>) {
        let reply = Request::ReplyToCommand(self.conn, part(data, end));
        // A node that has ended has closed the connection.
        let _ = wait(self.conversation.node().handle.ask(reply, answered!(Command)));
    }
}
