//! What an observer sends to its member, and the answers: the node's own writes and reads, and
//! questions for the member's status.
//!
//! An observer reads from its own state. It asks the member only for a read of no keys, as a
//! barrier: the answer follows all entries up to the read index.

use alloc::vec::Vec;

use super::{NodeParts, Subscription};
use crate::io::Read;
use crate::mutants::{Mutant, is};
use crate::transport::{ClientMessage, ClientQuestion, ClientReply, Failure};
use crate::types::{Index, Status};

/// The time for a member to answer a question, in milliseconds.
const ANSWER_TIMEOUT_MS: u64 = 2000;

/// The id of the question for the status. No read of the node has this id.
const STATUS_QUESTION: u64 = 0;
/// The id of the read in [`Subscription::ask_for_up_to_date_status`]. No read of the node has this
/// id.
const READ_BEFORE_STATUS_QUESTION: u64 = u64::MAX;

impl Subscription {
    /// Sends the pending requests to the member.
    pub(in crate::engine::observer) fn send_requests(&mut self, node: &mut NodeParts<'_>) {
        self.uplink.send_writes(node.requests);
        node.requests.refuse_late_writes();
        let Some((question_id, by_lease)) = node.requests.take_read_index_request() else { return };
        if is(Mutant::ObserverReadsLocally) {
            node.requests.question_answered(question_id, Some(node.applied));
            return;
        }
        self.ask_for_read(question_id, if by_lease { Read::Lease } else { Read::Linearizable });
    }

    pub(super) fn ask_for_status(&mut self) {
        self.ask(STATUS_QUESTION, ClientQuestion::Status);
    }

    /// Asks for a linearizable read, whose success proves that the member is up to date.
    /// `on_answer` then asks for the status.
    pub(super) fn ask_for_up_to_date_status(&mut self) {
        self.ask_for_read(READ_BEFORE_STATUS_QUESTION, Read::Linearizable);
    }

    /// Handles an answer, which the member gave with its log applied up to `applied`. Returns the
    /// member's status if the answer has it.
    pub(super) fn on_answer(
        &mut self,
        question_id: u64,
        applied: u64,
        answer: Result<ClientReply, Failure>,
        node: &mut NodeParts<'_>,
    ) -> Option<Status> {
        match (question_id, answer) {
            (STATUS_QUESTION, Ok(reply)) => {
                self.status = Some(reply);
                return self.status_of_member();
            }
            (READ_BEFORE_STATUS_QUESTION, Ok(_)) => self.ask_for_status(),
            // The answer to a read. Failed answers with the two reserved ids land here too, but no
            // pending read has those ids.
            (_, answer) => {
                self.uplink.record_answer(applied, &answer);
                // The member has applied at least its read index, so its `applied` serves as the
                // read index here.
                let read_index = answer.is_ok().then_some(Index(applied));
                node.requests.question_answered(question_id, read_index);
            }
        }
        None
    }

    fn ask_for_read(&mut self, question_id: u64, read: Read) {
        self.ask(question_id, ClientQuestion::Keys { keys: Vec::new(), read: read.into() });
    }

    fn ask(&mut self, question_id: u64, what: ClientQuestion) {
        // `seen` lets a client demand a recent state for a local read. An observer asks for no
        // local reads.
        self.uplink.send(ClientMessage::Ask {
            question: question_id,
            within: ANSWER_TIMEOUT_MS,
            seen: 0,
            what,
        });
    }
}
