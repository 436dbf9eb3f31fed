//! Sockets and TLS sessions without an engine.

use diskeyval_core::tls::Policy;
use diskeyval_core::{Address, DialId, Metrics};
use diskeyval_sim::conformance::sockets::Connections;

use super::*;

struct Mio {
    net: Net,
    clock: Clock,
}

impl Connections for Mio {
    fn new(
        listener: std::net::TcpListener,
        node: NodeId,
        policy: &Policy,
        handshake: Duration,
        limits: &Limits,
    ) -> Mio {
        let net = Net::new(Some(listener), node, Context::new(policy), handshake, limits).expect("a net");
        Mio { net, clock: Clock::new() }
    }

    fn turn(&mut self) -> Vec<Input> {
        let span = if self.net.is_busy() { Duration::ZERO } else { Duration::from_millis(1) };
        self.net.wait(Some(span)).expect("poll");
        self.net.collect();
        self.net.expire(self.clock.now());
        let told = std::mem::take(&mut self.net.inputs);
        self.net.flush();
        told
    }

    fn dial(&mut self, dial: DialId, peer: NodeId, address: Address, within: Duration) {
        self.net.dial(dial, peer, address, within, self.clock.now());
    }

    fn send(&mut self, to: ConnId, bytes: Bytes) {
        self.net.send(to, bytes);
    }

    fn close(&mut self, which: ConnId, why: &CloseReason) {
        self.net.close(which, why);
    }

    fn renew(&mut self, policy: &Policy) {
        self.net.renew(Context::new(policy));
    }

    fn shut_down(&mut self) {
        self.net.shut_down(&self.clock);
    }

    fn metrics(&self) -> Metrics {
        let mut metrics = Metrics::default();
        self.net.visitors.add_to(&mut metrics);
        metrics
    }

    fn count(&self) -> usize {
        self.net.sockets.len()
    }

    fn strangers(&self) -> usize {
        self.net.strangers.count()
    }

    fn timers(&self) -> usize {
        self.net.deadlines.len() + self.net.dials.len()
    }
}

diskeyval_sim::socket_tests!(Mio);

#[test]
fn handshakes_that_have_begun_come_first() {
    diskeyval_sim::conformance::sockets::handshakes::handshakes_that_have_begun_come_first::<Mio>();
}
