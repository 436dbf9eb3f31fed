//! A server without sockets, which uses a node. It is for simulations.

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use diskeyval_proto::Instant;
use diskeyval_redis::{ClientId, Clock, Endpoints, RequestId, Server, Settings};

use super::node::{Pending, send};
use crate::api::handle::{Handle, Sleep};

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
        SimulatedRedis::of(node, now, None)
    }

    /// Creates a server whose scripts are measured by a clock.
    #[doc(hidden)]
    pub fn with_script_clock(
        node: Handle,
        now: Duration,
        clock: impl Fn() -> Instant + Send + Sync + 'static,
    ) -> SimulatedRedis {
        SimulatedRedis::of(node, now, Some(Clock(Arc::new(clock))))
    }

    fn of(node: Handle, now: Duration, clock: Option<Clock>) -> SimulatedRedis {
        let settings = Settings {
            node: node.id().to_string(),
            max_key: 64,
            max_value: 2048,
            clock,
            ..Settings::default()
        };
        SimulatedRedis {
            server: Server::new(settings, REQUEST_TIMEOUT, now, 1),
            node,
            pending: Vec::new(),
            pause: None,
        }
    }

    /// Adds a client. Each client needs a unique number.
    pub fn connect(&mut self, client: u64) {
        let endpoints = Endpoints {
            client: "simulated".into(),
            local: "simulated:1".into(),
            is_sentinel: false,
        };
        self.server.connect(ClientId(client), endpoints);
    }

    /// Returns `true` if the server has ended the connection of a client. The client is removed
    /// then.
    #[doc(hidden)]
    pub fn take_closed(&mut self, client: u64) -> bool {
        let has_ended = self.server.has_ended(ClientId(client));
        if has_ended {
            self.server.disconnect(ClientId(client));
        }
        has_ended
    }

    /// Removes a client that has closed its connection.
    #[doc(hidden)]
    pub fn disconnect(&mut self, client: u64) {
        self.server.disconnect(ClientId(client));
    }

    /// Takes bytes that a client has sent.
    pub fn receive(&mut self, client: u64, bytes: &[u8]) {
        self.server.receive(ClientId(client), bytes);
    }

    /// Carries out all requests that are not blocked. `clock` is monotonic, and `now` is the time
    /// since 1970.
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
            if asks.is_empty() && self.pending.len() == before && !self.server.has_work() {
                let left = self.server.wakes_at().map(|at| at.since(Instant::ZERO + clock));
                self.pause = left.map(|left| self.node.sleep(left));
                self.pause.take_if(|pause| pause.as_mut().poll(context).is_ready());
                return;
            }
            self.pending.extend(
                asks.into_iter().map(|(number, ask)| (number, send(&self.node, number, ask))),
            );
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
