//! A node that runs in an event loop of the program, without a thread of its own.

use std::fmt;
use std::ops::ControlFlow;
use std::time::Duration;

use diskeyval_host::StopReason;

use crate::driver::Driving;
use crate::threads::run_node;

/// Runs a node in an event loop of yours instead of a thread
/// ([`Node::with_driver`](crate::Node::with_driver)): the loop calls [`turn`](Driver::turn)
/// whenever there is something to do.
///
/// On Unix, a driver is an event source ([`mio::event::Source`]). Register it with your
/// [`mio::Poll`] as readable, under any token, and wait no longer than [`timeout`](Driver::timeout)
/// returns. On other systems, or without a `Poll`, call [`turn_within`](Driver::turn_within) in a
/// loop: it waits by itself.
///
/// ```no_run
/// use mio::{Events, Interest, Poll, Token};
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let config = diskeyval_mio::Config::new("node-1")?.alone();
/// # #[cfg(unix)]
/// # {
/// let (node, mut driver) = diskeyval_mio::Node::with_driver(config)?;
/// let mut poll = Poll::new()?;
/// poll.registry().register(&mut driver, Token(7), Interest::READABLE)?;
/// let mut events = Events::with_capacity(64);
/// loop {
///     poll.poll(&mut events, driver.timeout())?;
///     // Handle the events of your program here.
///     if driver.turn().is_break() {
///         break; // the node has stopped
///     }
/// }
/// # drop(node);
/// # }
/// # Ok(())
/// # }
/// ```
///
/// **The node makes no progress between two turns**, so the thread of the loop must not call
/// blocking methods of the node: they would end as [`Refusal::Blocked`](crate::Refusal::Blocked),
/// or never. There, send requests with [`submit`](crate::Node::submit), and get the answers with
/// [`Pending::try_take`](crate::Pending::try_take) or
/// [`Pending::on_complete`](crate::Pending::on_complete). Stop the node with
/// [`stop`](crate::Node::stop). If the loop is busy for an election timeout, the node loses
/// leadership.
///
/// Dropping a driver stops its node without a transfer of leadership. Pending calls end as
/// [`Refusal::Stopped`](crate::Refusal::Stopped) or [`Doubt::Stopped`](crate::Doubt::Stopped), and
/// connections are closed.
#[must_use = "the node does not live unless turns are taken"]
pub struct Driver {
    /// `None` once the node has stopped.
    driving: Option<Driving>,
    /// A `Poll` of the program may wait for this driver.
    is_registered: bool,
}

impl Driver {
    pub(crate) fn new(driving: Driving) -> Driver {
        Driver { driving: Some(driving), is_registered: false }
    }

    /// Returns how long the loop may wait if no event arrives; `None` means without limit. Call
    /// this before each wait: the value changes with every turn and with time.
    pub fn timeout(&self) -> Option<Duration> {
        self.driving.as_ref()?.max_wait()
    }

    /// Handles everything that has arrived, and does not wait. You can call it at any time. Returns
    /// `Break` when the node has stopped.
    ///
    /// The last turn closes the connections. It blocks for up to a second until the peers have
    /// closed them, too, and for up to 5 s more if the disk does not respond.
    pub fn turn(&mut self) -> ControlFlow<()> {
        self.step(Some(Duration::ZERO))
    }

    /// Waits until there is something to do, for `span` at most, and then works as
    /// [`turn`](Driver::turn).
    pub fn turn_within(&mut self, span: Duration) -> ControlFlow<()> {
        let own = self.timeout();
        self.step(Some(own.map_or(span, |own| own.min(span))))
    }

    /// Runs the node until it has stopped. The calling thread takes the place of `dkv-<id>-io`, so
    /// other [threads](crate::Node#threads) of the node may take turns, too.
    pub fn run(mut self) {
        self.driving.take().into_iter().for_each(run_node);
    }

    fn step(&mut self, span: Option<Duration>) -> ControlFlow<()> {
        let Some(driving) = &mut self.driving else { return ControlFlow::Break(()) };
        match driving.step(span) {
            None => {
                // Later requests must end the next wait of the program, even if it does not call
                // `timeout` before. `turn_within` looks for them itself.
                if self.is_registered {
                    driving.max_wait();
                }
                ControlFlow::Continue(())
            }
            Some(end) => {
                self.finish(end);
                ControlFlow::Break(())
            }
        }
    }

    fn finish(&mut self, end: StopReason) {
        if let Some(driving) = self.driving.take() {
            driving.finish(end);
        }
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        self.finish(StopReason::Stopped);
    }
}

impl fmt::Debug for Driver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Driver").field("has_ended", &self.driving.is_none()).finish_non_exhaustive()
    }
}

/// The driver has a `Poll` of its own, which is readable in another one when it has events. A node
/// that has stopped has none.
#[cfg(unix)]
mod source {
    use std::io;
    use std::os::fd::RawFd;

    use mio::event::Source;
    use mio::unix::SourceFd;
    use mio::{Interest, Registry, Token};

    use super::{Driver, Driving};

    impl Driver {
        fn fd(&self) -> Option<RawFd> {
            self.driving.as_ref().map(Driving::as_raw_fd)
        }
    }

    impl Source for Driver {
        fn register(
            &mut self,
            registry: &Registry,
            token: Token,
            interests: Interest,
        ) -> io::Result<()> {
            self.is_registered = true;
            self.fd().map_or(Ok(()), |fd| SourceFd(&fd).register(registry, token, interests))
        }

        fn reregister(
            &mut self,
            registry: &Registry,
            token: Token,
            interests: Interest,
        ) -> io::Result<()> {
            self.fd().map_or(Ok(()), |fd| SourceFd(&fd).reregister(registry, token, interests))
        }

        fn deregister(&mut self, registry: &Registry) -> io::Result<()> {
            self.fd().map_or(Ok(()), |fd| SourceFd(&fd).deregister(registry))
        }
    }
}
