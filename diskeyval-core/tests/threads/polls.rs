//! A model of two polls: that of the node, and that of the Redis port. The first can watch the
//! second, edge-triggered as in epoll.

use std::task::Wake;
use std::time::Duration;
use std::{io, mem, task};

use crate::sync::{Arc, Condvar, Mutex, lock};

#[derive(Default)]
pub(crate) struct Polls {
    ready: Mutex<Ready>,
    node_changed: Condvar,
    port_changed: Condvar,
}

#[derive(Default)]
struct Ready {
    node: bool,
    port: bool,
    is_watched: bool,
    /// The port has had an event since the poll of the node last reported it.
    edge: bool,
}

impl Polls {
    /// Waits in the poll of the node. Returns `true` if nothing but the poll of the port has ended
    /// the wait.
    pub(crate) fn wait(&self, span: Option<Duration>) -> bool {
        let has_events = |ready: &Ready| ready.node || ready.edge;
        let mut ready = self.node_changed.wait_until(lock(&self.ready), span, has_events);
        let (node, edge) = (mem::take(&mut ready.node), mem::take(&mut ready.edge));
        edge && !node
    }

    /// Lets the events of the port end the wait of the node, or no longer.
    pub(crate) fn watch_port(&self, is_watched: bool) {
        let mut ready = lock(&self.ready);
        if ready.is_watched != is_watched {
            (ready.is_watched, ready.edge) = (is_watched, is_watched && ready.port);
        }
    }

    pub(crate) fn is_port_watched(&self) -> bool {
        lock(&self.ready).is_watched
    }

    pub(crate) fn wake_node(&self) {
        lock(&self.ready).node = true;
        self.node_changed.notify_one();
    }

    pub(crate) fn wake_port(&self) {
        let mut ready = lock(&self.ready);
        (ready.port, ready.edge) = (true, ready.is_watched);
        drop(ready);
        self.port_changed.notify_one();
        self.node_changed.notify_one();
    }

    /// Waits in the poll of the port. Returns `true` if it had events.
    fn wait_of_port(&self, span: Option<Duration>) -> bool {
        let mut ready = self.port_changed.wait_until(lock(&self.ready), span, |ready| ready.port);
        ready.edge = false;
        mem::take(&mut ready.port)
    }
}

impl Wake for Polls {
    fn wake(self: Arc<Polls>) {
        self.wake_port();
    }
}

/// Replaces `mio::Waker`.
pub(crate) struct Waker(pub(crate) Arc<Polls>);

impl Waker {
    pub(crate) fn wake(&self) -> io::Result<()> {
        self.0.wake_node();
        Ok(())
    }
}

/// Replaces `diskeyval_host::PortWait`.
pub(crate) struct PortWait {
    pub(crate) polls: Arc<Polls>,
    pub(crate) timeout: Option<Duration>,
    pub(crate) connections: usize,
    pub(crate) clients: usize,
    pub(crate) requests: usize,
}

impl PortWait {
    pub(crate) fn block(&mut self) -> io::Result<()> {
        self.polls.wait_of_port(self.timeout);
        Ok(())
    }

    pub(crate) fn take_events(&mut self) -> io::Result<bool> {
        Ok(self.polls.wait_of_port(Some(Duration::ZERO)))
    }

    pub(crate) fn has_more(&self) -> bool {
        false
    }

    pub(crate) fn registry(&self) -> &Polls {
        &self.polls
    }

    pub(crate) fn waker(&self) -> task::Waker {
        self.polls.clone().into()
    }
}
