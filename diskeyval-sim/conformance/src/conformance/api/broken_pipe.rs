//! Tests that a broken connection does not end the process with SIGPIPE.

use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use diskeyval_core::host::wait;
use diskeyval_core::tls::{Policy, server_name};
use rustix::net::sockopt::set_socket_linger;
use rustls::ClientConnection;
use signal_hook::consts::SIGPIPE;

use super::Product;
use super::fixture::Fixture;

/// The number of connections that break.
const BROKEN: u64 = 8;

/// Begins a handshake, then closes and resets the connection before anything is read. A node that
/// answers writes to a broken pipe.
fn knock_and_be_gone(address: SocketAddr, policy: &Policy) {
    let mut session =
        ClientConnection::new(policy.client_config(), server_name()).expect("a session");
    let mut stream = TcpStream::connect(address).expect("connected");
    session.write_tls(&mut stream).expect("a hello");
    stream.shutdown(Shutdown::Write).expect("still connected");
    set_socket_linger(&stream, Some(Duration::ZERO)).expect("it resets when it closes");
}

/// Starts a node whose listener already has broken connections. If the process ends, the node has
/// raised SIGPIPE. Call this in a separate process, since a signal affects the whole process.
pub fn break_connections(product: &impl Product) {
    // Rust ignores SIGPIPE before `main`. From here on it ends this process, as in programs written
    // in C or Python.
    signal_hook::flag::register_conditional_default(SIGPIPE, Arc::new(AtomicBool::new(true)))
        .expect("a handler");

    let fixture = Fixture::new(product);
    let config = fixture.config("n1");
    let policy = Policy::from_pem(config.tls.as_ref().expect("certificates"), &config.node_id);
    let policy = policy.expect("good ones");

    // These connections wait to be accepted, and are broken before the node starts.
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("bound");
    for _ in 0..BROKEN {
        knock_and_be_gone(address, &policy);
    }
    let node = fixture.start_on(listener, config);
    wait(async {
        while node.metrics().handshakes_refused < BROKEN {
            node.set("k", "v").await.expect("it lives");
        }
        node.end().await;
    });
}
