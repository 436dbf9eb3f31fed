//! The sockets and the table of connections, without an engine.

#[path = "../../../diskeyval-sim/tests/product/sockets.rs"]
mod with_table;

use super::*;

impl with_table::Sockets for Net {
    fn listen(listener: std::net::TcpListener) -> Net {
        let mut net = Net::new().expect("a poll");
        Net::listen(&mut net, listener).expect("it can be watched");
        net
    }

    fn wait(&mut self, span: Duration) {
        Net::wait(self, Some(if self.is_busy() { Duration::ZERO } else { span })).expect("poll");
    }

    fn count(&self) -> usize {
        self.sockets.len() + self.connecting.len()
    }
}

type Tested = with_table::WithTable<Net>;

diskeyval_sim::socket_tests!(Tested);

#[test]
fn handshakes_that_have_begun_come_first() {
    use diskeyval_sim::conformance::sockets::handshakes;
    handshakes::handshakes_that_have_begun_come_first::<Tested>();
}
