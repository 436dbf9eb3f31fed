//! The commands of one caller, one after the other: at the control socket, from another machine,
//! or in this process.

use super::answer::answer;
use super::{Awaited, Cause, Command, Failed, Operator, Piece, Reply, Stream, remote};

/// What a node remembers of a caller.
#[derive(Debug)]
pub struct Conversation {
    node: Operator,
    /// The answer that comes in pieces now.
    stream: Option<Stream>,
    /// The keys that the last export has left out.
    spared: u64,
    cause: Cause,
}

impl Conversation {
    /// Begins a conversation. A client sends its node the commands that its own calls cannot carry
    /// out.
    pub fn with(node: Operator) -> Conversation {
        Conversation { node, stream: None, spared: 0, cause: Cause::Other }
    }

    /// Returns the node or client.
    pub fn node(&self) -> &Operator {
        &self.node
    }

    /// Carries out a command, and returns the first piece of its answer. If the caller leaves, a
    /// command that has to wait is abandoned.
    pub fn begin(&mut self, command: Command, is_caller_waiting: Awaited<'_>) -> Piece {
        self.stream = None;
        let begun = match command {
            _ if self.node.is_client() && !command.is_for_clients() => {
                remote::send(&self.node, command)
            }
            Command::Spared => Ok(Reply::Sent(self.spared).into()),
            Command::Cause => Ok(Reply::Cause(self.cause).into()),
            command => answer(&self.node, command, is_caller_waiting),
        };
        self.stream = Some(begun.unwrap_or_else(|failed| Stream::of(Err(failed))));
        self.next_piece()
    }

    /// Returns the piece after a chunk.
    pub fn next_piece(&mut self) -> Piece {
        let Some(stream) = &mut self.stream else {
            return Piece::End(Err(Failed::refused(
                "the answer is incomplete, since the connection to its node was lost: repeat the \
                 command",
            )));
        };
        let piece = stream.next_piece();
        if let Piece::End(answer) = &piece {
            // Its view keeps old values in memory.
            self.spared = self.stream.take().map_or(0, |stream| stream.spared());
            answer.as_ref().err().into_iter().for_each(|failed| self.note(failed));
        }
        piece
    }

    /// Notes a failure, for the question about its cause.
    pub(crate) fn note(&mut self, failed: &Failed) {
        self.cause = failed.cause;
    }
}
