//! Where commands go: to a control socket, to a cluster on other machines, or to the node of this
//! process.

use std::io::Read;
use std::time::Duration;

use diskeyval_host::command::{
    Answer, Cause, Command, Conversation, Failed, Operator, Piece, init_from,
};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::args::Program;
use crate::client::Remote;
use crate::ctl::Socket;
use crate::exit::Failure;

#[derive(Clone)]
pub(crate) enum Place {
    Socket(Socket, Program),
    Cluster(Box<Remote>),
    Own(Operator),
}

/// A connection to a node.
pub(crate) trait Target {
    /// Sends a command, and returns the first piece of its answer.
    fn begin(&mut self, command: &Command) -> Result<Piece, Failure>;

    /// Returns the piece after a chunk.
    fn next_piece(&mut self) -> Result<Piece, Failure>;

    /// Starts a cluster from the bytes of a backup.
    fn init_from(
        &mut self,
        backup: &mut dyn Read,
        file: &str,
        lock_wait: Option<Duration>,
    ) -> Result<Answer, Failure>;

    fn place(&self) -> &Place;

    /// Returns `true` if no further command can be answered.
    fn is_lost(&self) -> bool {
        false
    }
}

impl Place {
    pub(crate) fn open(&self) -> Result<Box<dyn Target>, Failure> {
        let node = match self {
            Place::Socket(socket, _) => return Ok(Box::new(socket.connect(self.clone())?)),
            Place::Cluster(client) => &client.operator,
            Place::Own(node) => node,
        };
        Ok(Box::new(InProcess(Conversation::with(node.clone()), self.clone())))
    }

    /// Returns what a prompt shows.
    pub(crate) fn name(&self) -> Result<String, Failure> {
        Ok(match self {
            Place::Socket(..) => {
                let status: Value = self.open()?.json(&Command::Status)?.unwrap_or_default();
                status["nodeId"].as_str().unwrap_or("ctl").into()
            }
            Place::Cluster(client) => client.operator.id().to_string(),
            Place::Own(node) => node.id().to_string(),
        })
    }

    /// Returns `true` if the next command may reach another node than the last.
    pub(super) fn may_move(&self) -> bool {
        matches!(self, Place::Cluster(client) if !client.is_at_one_node())
    }
}

impl dyn Target + '_ {
    /// Passes on each chunk of an answer, and returns its end. After an error of `each`, the other
    /// chunks are dropped, since the next answer follows them.
    pub(crate) fn stream(
        &mut self,
        command: &Command,
        mut each: impl FnMut(&[u8]) -> Result<(), Failure>,
    ) -> Result<Answer, Failure> {
        let (mut piece, mut taken) = (self.begin(command)?, Ok(()));
        loop {
            match piece {
                Piece::Chunk(chunk) => taken = taken.and_then(|()| each(&chunk)),
                Piece::End(answer) => return taken.map(|()| answer.map_err(with_remedy)),
            }
            piece = self.next_piece()?;
        }
    }

    /// Returns the answer to a command that has no chunks.
    pub(crate) fn ask(&mut self, command: &Command) -> Result<Answer, Failure> {
        self.stream(command, |_| Ok(()))
    }

    /// Returns the JSON that a command answers.
    pub(crate) fn json<T: DeserializeOwned>(
        &mut self,
        command: &Command,
    ) -> Result<Result<T, Failed>, Failure> {
        let mut json = Vec::new();
        let answer = self.stream(command, |chunk| {
            json.extend_from_slice(chunk);
            Ok(())
        })?;
        Ok(answer.and_then(|_| serde_json::from_slice(&json).map_err(|_| unreadable())))
    }
}

pub(super) fn unreadable() -> Failed {
    Failed::refused("the answer of the node cannot be read")
}

/// This process has accepted the command, so a node that does not is older.
pub(super) fn with_remedy(failed: Failed) -> Failed {
    match failed.cause {
        Cause::Lacking => {
            let why = "the node runs an older version, which lacks this form of the command: \
                       upgrade it, or ask another node";
            Failed::refused(why).by(Cause::Lacking)
        }
        _ => failed,
    }
}

struct InProcess(Conversation, Place);

impl Target for InProcess {
    fn begin(&mut self, command: &Command) -> Result<Piece, Failure> {
        Ok(self.0.begin(command.clone(), &|| true))
    }

    fn next_piece(&mut self) -> Result<Piece, Failure> {
        Ok(self.0.next_piece())
    }

    fn init_from(
        &mut self,
        backup: &mut dyn Read,
        _: &str,
        lock_wait: Option<Duration>,
    ) -> Result<Answer, Failure> {
        Ok(init_from(self.0.node(), backup, (None, lock_wait), &|| true))
    }

    fn place(&self) -> &Place {
        &self.1
    }
}
