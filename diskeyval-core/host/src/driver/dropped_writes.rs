//! Writes that the engine has, and for which the program no longer waits.

use std::mem;
use std::sync::{Arc, Mutex};

use diskeyval_proto::Ticket;

use crate::sync::lock;

/// The tickets of such writes since the last turn. A drop wakes nobody: it matters only to the next
/// write, which wakes the driver.
#[derive(Clone, Debug, Default)]
pub struct DroppedWrites(Arc<Mutex<Vec<Ticket>>>);

impl DroppedWrites {
    pub(crate) fn push(&self, ticket: Ticket) {
        lock(&self.0).push(ticket);
    }

    /// Takes the tickets. Call this after taking the requests of a turn: it then has every drop
    /// that came before one of them.
    pub fn take(&self) -> Vec<Ticket> {
        mem::take(&mut lock(&self.0))
    }
}
