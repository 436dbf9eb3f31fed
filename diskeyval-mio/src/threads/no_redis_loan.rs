//! Stands in for `redis.rs` where no Redis port borrows the driver: without the feature `redis`,
//! and on other systems than Linux.

use std::io;

use super::Running;
use crate::driver::Shared;
use crate::sync::{Arc, PortWait};

/// A loan for which nobody asks.
#[derive(Default)]
pub(super) struct PortLoan;

impl PortLoan {
    pub(super) fn lend_on_request(&self, running: Box<Running>) -> Box<Running> {
        running
    }
}

/// Returns the function with which the thread of the port waits.
pub(crate) fn wait_of_port(_: Arc<Shared>) -> impl FnMut(&mut PortWait) -> io::Result<()> {
    PortWait::block
}
