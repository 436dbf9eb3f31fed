//! Joins the sockets of an adapter and the table of connections, for `socket_tests!`.

use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::host::adapter::Io;
use diskeyval_core::tls::Policy;
use diskeyval_core::{Address, CloseReason, ConnId, DialId, Input, Limits, Metrics, NodeId};
use diskeyval_host::Clock;
use diskeyval_sim::conformance::sockets::Connections;

pub(super) trait Sockets: Io + Send + 'static {
    fn listen(listener: TcpListener) -> Self;

    /// Waits for an event, for `span` at most.
    fn wait(&mut self, span: Duration);

    fn count(&self) -> usize;
}

pub(super) struct WithTable<S> {
    sockets: S,
    table: diskeyval_host::Connections,
    clock: Clock,
}

impl<S: Sockets> Connections for WithTable<S> {
    fn new(
        listener: TcpListener,
        node: NodeId,
        policy: &Policy,
        handshake: Duration,
        limits: &Limits,
    ) -> WithTable<S> {
        let table = diskeyval_host::Connections::new(
            node,
            false,
            policy.clone(),
            handshake,
            limits,
            Arc::new(|| ()),
        );
        let mut joined = WithTable { sockets: S::listen(listener), table, clock: Clock::new() };
        joined.turn();
        joined
    }

    fn turn(&mut self) -> Vec<Input> {
        self.sockets.flush();
        self.sockets.wait(Duration::from_millis(1));
        self.table.collect(&mut self.sockets);
        self.table.advance(&mut self.sockets, self.clock.now());
        assert!(self.sockets.count() <= self.table.count(), "a socket has outlived its connection");
        std::mem::take(&mut self.table.inputs)
    }

    fn dial(&mut self, dial: DialId, peer: NodeId, address: Address, within: Duration) {
        self.table.dial(&mut self.sockets, dial, &peer, address, within);
    }

    fn send(&mut self, to: ConnId, bytes: Bytes) {
        self.sockets.send(to, bytes);
    }

    fn close(&mut self, which: ConnId, why: &CloseReason) {
        self.table.close(&mut self.sockets, which, why);
    }

    fn renew(&mut self, policy: &Policy) {
        self.table.renew(&mut self.sockets, policy);
    }

    fn shut_down(&mut self) {
        self.table.close_all(&mut self.sockets, self.clock.now());
        while self.table.count() > 0 {
            self.turn();
        }
    }

    fn metrics(&self) -> Metrics {
        let mut metrics = Metrics::default();
        self.table.add_to(&mut metrics);
        metrics
    }

    fn count(&self) -> usize {
        self.table.count()
    }

    fn strangers(&self) -> usize {
        self.table.strangers()
    }

    fn timers(&self) -> usize {
        self.table.timers()
    }
}
