//! A node or client of this process as the target of commands.

use std::io::Read;

use diskeyval_host::command::{Command, 
    Call, CallerCommand, Operate, Piece, Stream, answer_init, locate_copy, not_for_clients,
};

use super::{Answer, Target};
use crate::exit::Failure;
use crate::log;

pub(crate) struct InProcess<'n> {
    node: &'n dyn Operate,
    /// The answer that comes in pieces now.
    stream: Option<Stream<'n>>,
}

impl<'n> InProcess<'n> {
    pub(crate) fn new(node: &'n dyn Operate) -> InProcess<'n> {
        InProcess { node, stream: None }
    }
}

impl Target for InProcess<'_> {
    fn request_into(&mut self, call: &Call, answer: &mut Answer) -> Result<(), Failure> {
        match &call.for_node {
            // The owner of the node or client ends it.
            Some(Command::Shutdown) => Ok(()),
            _ => call.answer(self.node).write_to(answer).map_err(Failure::failed),
        }
    }

    fn locate_copy(&mut self, prefix: &[u8]) -> Result<String, Failure> {
        Ok(locate_copy(self.node, prefix))
    }

    fn init_from(&mut self, backup: &mut dyn Read, _: &str) -> Result<String, Failure> {
        Ok(match self.node.is_client() {
            true => not_for_clients().to_string(),
            false => answer_init(self.node, Some(backup), None, &|| true),
        })
    }

    fn note_backup(&mut self) {
        self.node.note_backup();
    }

    fn is_client(&self) -> bool {
        self.node.is_client()
    }

    fn begin(&mut self, command: &CallerCommand) -> Result<Piece, Failure> {
        if self.node.is_client() && matches!(command, CallerCommand::Export { .. }) {
            log::warning(
                "a client cannot read TTLs, so no exported key expires: `diskeyval ctl export` keeps them",
            );
        }
        self.stream = Some(match self.node.is_client() {
            true => Stream::of_client(self.node, command),
            false => Stream::of_node(self.node, command),
        });
        self.next_piece()
    }

    fn next_piece(&mut self) -> Result<Piece, Failure> {
        let piece = self.stream.as_mut().map(Stream::next_piece);
        if let Some(Piece::Answer(_)) = piece {
            // Its view keeps old values in memory.
            self.stream = None;
        }
        piece.ok_or_else(|| Failure::failed("the answer has ended"))
    }
}
