//! Tells a program that has entered the queue of a lock whether it holds the lock, so that it need
//! not search the queue.

use crate::engine::Engine;
use crate::io::Answer;
use crate::mutants::mutate;
use crate::types::{KeyRange, LeaseId, Ticket, key_in_queue};

impl Engine {
    /// Completes an answer, if it is that of a request to enter a queue.
    pub(in crate::engine) fn report_free_lock(&mut self, ticket: Ticket, answer: &mut Answer) {
        let Some(queue) = self.lock_queues.remove(&ticket) else { return };
        let Answer::Batched(Ok(result)) = answer else { return };
        // The state may be newer than the write, or older at an observer. If it has the key, it has
        // all keys before it.
        let key = key_in_queue(&queue, LeaseId(result.revision));
        let has_place =
            self.state.kv.get(&key).is_some_and(|found| found.revision == result.revision);
        let is_alone = self.state.kv.view().count(&KeyRange::prefix(queue)) == 1;
        mutate!(is_alone, AloneWithoutCount => true);
        result.holds_lock = has_place && is_alone && !self.is_loading();
    }
}
