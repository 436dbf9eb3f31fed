//! Sockets and TLS sessions without an engine.

use std::io::Write;

use diskeyval_sim::conformance::sockets::Connections;
use futures_lite::future::{block_on, or};

use super::*;

struct Smol {
    net: Net,
    executor: Executor<'static>,
    waker: Arc<DriverWaker>,
    inputs: Vec<Input>,
}

impl Connections for Smol {
    fn new(
        listener: std::net::TcpListener,
        node: NodeId,
        policy: &Policy,
        handshake: Duration,
        limits: &Limits,
    ) -> Smol {
        let (executor, waker) = (Executor::new(), Arc::new(DriverWaker::default()));
        let listener = listener.try_into().expect("it can be watched");
        let net = Net::new(Some(listener), node, policy, handshake, limits, waker.clone(), &executor);
        Smol { net, executor, waker, inputs: Vec::new() }
    }

    fn turn(&mut self) -> Vec<Input> {
        let pause = async {
            Timer::after(Duration::from_millis(1)).await;
        };
        block_on(self.executor.run(or(self.waker.woken(), pause)));
        self.net.collect(&mut self.inputs, &self.executor);
        self.net.flush();
        std::mem::take(&mut self.inputs)
    }

    fn dial(&mut self, dial: DialId, peer: NodeId, address: Address, within: Duration) {
        self.net.dial(dial, &peer, address, within, &self.executor);
    }

    fn send(&mut self, to: ConnId, bytes: Bytes) {
        self.net.send(to, bytes);
    }

    fn close(&mut self, which: ConnId, why: &CloseReason) {
        self.net.close(which, why);
    }

    fn renew(&mut self, policy: &Policy) {
        self.net.renew(policy, &mut self.inputs);
    }

    fn shut_down(&mut self) {
        block_on(self.executor.run(self.net.shut_down(&self.waker)));
    }

    fn metrics(&self) -> Metrics {
        let mut metrics = Metrics::default();
        self.net.add_to(&mut metrics);
        metrics
    }

    fn count(&self) -> usize {
        self.net.connections.len()
    }

    fn strangers(&self) -> usize {
        self.net.strangers.count()
    }
}

diskeyval_sim::socket_tests!(Smol);

#[test]
fn handshakes_that_have_begun_come_first() {
    diskeyval_sim::conformance::sockets::handshakes::handshakes_that_have_begun_come_first::<Smol>();
}

/// A refused peer that keeps sending must not occupy the thread that all connections share.
#[test]
fn who_was_refused_and_speaks_without_end_is_hung_up_on() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a listener");
    let address = listener.local_addr().expect("its address");
    let mut stranger = std::net::TcpStream::connect(address).expect("connected");
    let (stream, _) = listener.accept().expect("accepted");
    let speaks = std::thread::spawn(move || while stranger.write_all(&[7; 64 << 10]).is_ok() {});
    let stream = socket::Socket::new(smol::Async::new(stream).expect("a stream").into());
    block_on(handshake::linger(Some(stream)));
    speaks.join().expect("it is hung up on");
}
