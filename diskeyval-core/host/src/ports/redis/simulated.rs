//! A server without sockets, which uses a node. It is for simulations.

use std::task::{Context, Poll};
use std::time::Duration;

use diskeyval_proto::Instant;
use diskeyval_redis::{ClientId, RequestId, Server, Settings};

use super::listener::{Pending, send};
use crate::{Handle, Sleep};

/// The time limit of a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Serves Redis clients of one node.
pub struct SimulatedRedis {
    server: Server,
    node: Handle,
    pending: Vec<(RequestId, Pending)>,
    /// Wakes the task when the server has to go on.
    pause: Option<Sleep>,
}

impl SimulatedRedis {
    /// Creates a server without clients. `now` is the time since 1970.
    pub fn new(node: Handle, now: Duration) -> SimulatedRedis {
        let settings =
            Settings { node: node.id().to_string(), max_key: 64, max_value: 1024, ..Settings::default() };
        SimulatedRedis {
            server: Server::new(settings, REQUEST_TIMEOUT, now, 1),
            node,
            pending: Vec::new(),
            pause: None,
        }
    }

    /// Adds a client. Each client needs a unique number.
    pub fn connect(&mut self, client: u64) {
        self.server.connect(ClientId(client), "simulated".to_string(), "simulated:1".to_string());
    }

    /// Takes bytes that a client has sent.
    pub fn receive(&mut self, client: u64, bytes: &[u8]) {
        self.server.receive(ClientId(client), bytes);
    }

    /// Carries out all requests that are not blocked. `clock` is monotonic, and `now` is the time since 1970.
    pub fn poll(&mut self, clock: Duration, now: Duration, context: &mut Context<'_>) {
        self.server.set_time(Instant::ZERO + clock, now);
        loop {
            let before = self.pending.len();
            let server = &mut self.server;
            self.pending.retain_mut(|(number, pending)| match pending.as_mut().poll(context) {
                Poll::Ready(answer) => {
                    server.answered(*number, answer);
                    false
                }
                Poll::Pending => true,
            });
            let asks = self.server.work();
            if asks.is_empty() && self.pending.len() == before {
                let left = self.server.wakes_at().map(|at| at.since(Instant::ZERO + clock));
                self.pause = left.map(|left| self.node.sleep(left));
                self.pause.take_if(|pause| pause.as_mut().poll(context).is_ready());
                return;
            }
            self.pending.extend(asks.into_iter().map(|(number, ask)| (number, send(&self.node, ask))));
        }
    }

    /// Removes and returns the replies of a client.
    pub fn take(&mut self, client: u64) -> Vec<u8> {
        let unread = self.server.unread(ClientId(client)).to_vec();
        self.server.sent(ClientId(client), unread.len());
        unread
    }
}

impl std::fmt::Debug for SimulatedRedis {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SimulatedRedis").finish_non_exhaustive()
    }
}
