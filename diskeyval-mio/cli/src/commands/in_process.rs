//! A node or client of this process as the target of commands.

use std::io::Read;
use std::time::Duration;

use diskeyval_host::command::{
    Call, CallerCommand, Operate, Piece, Stream, answer_init, locate_beginning, locate_copy,
    not_for_clients,
};

use super::{Answer, Target};
use crate::exit::Failure;

pub(crate) struct InProcess<'n> {
    node: &'n dyn Operate,
    /// The answer that comes in pieces now.
    stream: Option<Stream<'n>>,
    /// The keys that the last export has left out.
    spared: usize,
}

impl<'n> InProcess<'n> {
    pub(crate) fn new(node: &'n dyn Operate) -> InProcess<'n> {
        InProcess { node, stream: None, spared: 0 }
    }
}

impl Target for InProcess<'_> {
    fn request_into(&mut self, call: &Call, answer: &mut Answer) -> Result<(), Failure> {
        call.answer(self.node).write_to(answer).map_err(Failure::failed)
    }

    fn locate_copy(&mut self, prefix: &[u8]) -> Result<String, Failure> {
        Ok(locate_copy(self.node, prefix))
    }

    fn locate_beginning(&mut self, prefix: &[u8], earliest: u64, until: u64) -> Option<String> {
        Some(locate_beginning(self.node, prefix, earliest, until))
    }

    fn init_from(
        &mut self,
        backup: &mut dyn Read,
        _: &str,
        lock_wait: Option<Duration>,
    ) -> Result<String, Failure> {
        Ok(match self.node.is_client() {
            true => not_for_clients().to_string(),
            false => answer_init(self.node, Some((backup, lock_wait)), None, &|| true),
        })
    }

    fn note_backup(&mut self) {
        self.node.note_backup();
    }

    fn count_spared(&mut self) -> Option<u64> {
        Some(self.spared as u64)
    }

    fn is_client(&self) -> bool {
        self.node.is_client()
    }

    fn begin(&mut self, command: &CallerCommand) -> Result<Piece, Failure> {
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
            self.spared = self.stream.take().map_or(0, |stream| stream.spared());
        }
        piece.ok_or_else(|| Failure::failed("the answer has ended"))
    }
}
