//! Lets one thread wait for the sockets of the node and for those of another poll.

use std::io;
use std::os::fd::AsRawFd;

use mio::event::Event;
use mio::unix::SourceFd;
use mio::{Interest, Registry};

use super::{Net, OTHER_POLL};

impl Net {
    /// Lets the events of another poll end a wait, too. Does nothing while a poll is watched.
    pub(crate) fn watch_poll(&mut self, other: &Registry) -> io::Result<()> {
        if self.other_poll.is_none() {
            // The other poll may be closed first, and its number given to a socket.
            let other = other.try_clone()?;
            self.poll.registry().register(
                &mut SourceFd(&other.as_raw_fd()),
                OTHER_POLL,
                Interest::READABLE,
            )?;
            self.other_poll = Some(other);
        }
        Ok(())
    }

    /// Returns `true` if nothing but the other poll has ended the last wait.
    pub(crate) fn woke_for_other_poll(&self) -> bool {
        self.events.iter().map(Event::token).eq([OTHER_POLL])
    }

    /// Undoes [`watch_poll`](Net::watch_poll).
    pub(crate) fn unwatch_poll(&mut self) {
        if let Some(other) = self.other_poll.take() {
            // A failure costs needless turns, and nothing else.
            let _ = self.poll.registry().deregister(&mut SourceFd(&other.as_raw_fd()));
        }
    }
}
