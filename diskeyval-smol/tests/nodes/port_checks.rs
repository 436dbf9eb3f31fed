//! Connections that end before their TLS hello.

use std::net::Shutdown;

use diskeyval_smol::Node;
use smol::block_on;
use smol::io::{AsyncReadExt, AsyncWriteExt};
use smol::net::TcpStream;

use crate::common::{AGES, members, until};

#[test]
fn a_check_of_the_port_is_no_refusal_but_a_caller_without_tls_is() {
    block_on(async {
        let (listener, config) = members(1, |config| config).remove(0);
        let (node, driver) = Node::with_driver_on(listener, config).await.expect("it starts");
        let driver = smol::spawn(driver);
        node.wait_serving(AGES).await.expect("it serves");
        for bytes in [&b""[..], b"", b"", b"GET / HTTP/1.1\r\n\r\n"] {
            let mut stream = TcpStream::connect(node.local_addr()).await.expect("it listens");
            stream.write_all(bytes).await.expect("it is connected");
            stream.shutdown(Shutdown::Write).expect("it is connected");
            // A reset ends the connection as well.
            let _ = stream.read_to_end(&mut Vec::new()).await;
        }
        until("the refusal is counted", || node.metrics().handshakes_refused > 0).await;
        assert_eq!(node.metrics().handshakes_refused, 1);
        node.end().await;
        driver.await;
    });
}
