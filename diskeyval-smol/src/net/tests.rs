//! The sockets and the table of connections, without an engine.

#[path = "../../../diskeyval-sim/tests/product/sockets.rs"]
mod with_table;

use std::io::Write;
use std::time::Duration;

use diskeyval_sim::conformance::sockets::handshakes;
use futures_lite::future::block_on;

use super::*;

impl with_table::Sockets for Net {
    fn listen(listener: TcpListener) -> Net {
        Net::new(Some(listener), Arc::default()).expect("it can be watched")
    }

    fn wait(&mut self, span: Duration) {
        block_on(self.executor.run(smol::Timer::after(span)));
    }

    fn count(&self) -> usize {
        self.connections.len()
    }
}

type Tested = with_table::WithTable<Net>;

diskeyval_sim::socket_tests!(Tested);

#[test]
fn handshakes_that_have_begun_come_first() {
    handshakes::handshakes_that_have_begun_come_first::<Tested>();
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
