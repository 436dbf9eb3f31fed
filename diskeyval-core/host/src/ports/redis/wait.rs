//! The wait of the port's thread between two turns. An adapter may run its node meanwhile.

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;

use mio::{Events, Poll, Registry};

use super::wakeup::Wakeup;

/// The largest number of events per poll.
const EVENTS: usize = 1024;

/// What the thread of a Redis port waits for.
pub struct PortWait {
    poll: Poll,
    pub(super) events: Events,
    wakeup: Arc<Wakeup>,
    /// How long the thread may wait. `None` means without limit.
    pub timeout: Option<Duration>,
    /// How many clients are connected.
    pub connections: usize,
    /// From how many clients the last turn has read.
    pub clients: usize,
    /// How many writes and other requests the last turn has left to the node's driver.
    pub requests: usize,
}

impl PortWait {
    pub(super) fn new(poll: Poll, wakeup: Arc<Wakeup>) -> PortWait {
        let events = Events::with_capacity(EVENTS);
        PortWait {
            poll,
            events,
            wakeup,
            timeout: Some(Duration::ZERO),
            connections: 0,
            clients: 0,
            requests: 0,
        }
    }

    /// Waits for events, for [`timeout`](PortWait::timeout) at most.
    ///
    /// # Errors
    /// The operating system no longer reports events.
    pub fn block(&mut self) -> io::Result<()> {
        self.poll(self.timeout)
    }

    /// Takes the events that have arrived, and returns `true` if there are any. Then the wait must
    /// end: no poll reports them again.
    ///
    /// # Errors
    /// The operating system no longer reports events.
    pub fn take_events(&mut self) -> io::Result<bool> {
        self.poll(Some(Duration::ZERO)).map(|()| !self.events.is_empty())
    }

    /// Returns `true` if there may be more events than the last poll has reported.
    pub fn has_more(&self) -> bool {
        self.events.iter().count() == EVENTS
    }

    /// Returns the registry of the poll. Its descriptor becomes readable on events.
    pub fn registry(&self) -> &Registry {
        self.poll.registry()
    }

    /// Returns a waker after whose use the thread takes a turn.
    pub fn waker(&self) -> Waker {
        Waker::from(self.wakeup.clone())
    }

    fn poll(&mut self, timeout: Option<Duration>) -> io::Result<()> {
        match self.poll.poll(&mut self.events, timeout) {
            Err(error) if error.kind() == ErrorKind::Interrupted => Ok(()),
            polled => polled,
        }
    }
}
