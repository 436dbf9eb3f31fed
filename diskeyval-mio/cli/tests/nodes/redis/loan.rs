//! The thread of the Redis port runs the node while frequent requests come one at a time.

use std::io::Write;
use std::net::TcpStream;
use std::sync::mpsc;
use std::thread;
use std::time::Instant;

use diskeyval_mio::certs::Authority;
use diskeyval_mio::{Command, Config, Error, Node, Redis, Refusal};

use super::{AGES, ask, connect, node_with_client};
use crate::common::until;

/// Writes, and returns the name of the thread that gets the answer.
fn answering_thread(node: &Node) -> String {
    let (sender, names) = mpsc::channel();
    node.submit(Command::set("witness", "v")).on_complete_inline(move |_| {
        sender
            .send(thread::current().name().unwrap_or_default().to_owned())
            .expect("the test still listens");
    });
    names.recv_timeout(AGES).expect("an answer")
}

/// Sends single writes until the thread of the port runs the node.
fn begin_loan(node: &Node, client: &mut TcpStream) {
    let began = Instant::now();
    while !answering_thread(node).ends_with("-redis") {
        assert!(began.elapsed() < AGES, "the thread of the port never runs the node");
        for _ in 0..16 {
            assert_eq!(ask(client, "SET k v").expect("a reply"), "+OK");
        }
    }
}

#[test]
fn the_own_thread_runs_the_node_again_when_the_client_is_silent() {
    let (_cluster, node, mut client) = node_with_client();
    for _ in 0..3 {
        begin_loan(&node, &mut client);
        until("the loan is over", || answering_thread(&node).ends_with("-io"));
    }
}

#[test]
fn other_clients_and_the_program_are_served_during_a_loan() {
    let (_cluster, node, mut client) = node_with_client();
    let port = node.redis_addr().expect("configured").port();
    for round in 1..=10 {
        begin_loan(&node, &mut client);
        let mut other = connect(port).expect("it listens");
        assert_eq!(ask(&mut other, "INCR rounds").expect("a reply"), format!(":{round}"));
        begin_loan(&node, &mut client);
        other.write_all("SET k v\r\n".repeat(100).as_bytes()).expect("it is open");
        assert_eq!(node.get("rounds"), Ok(Some(round.to_string().into())));
    }
}

#[test]
fn a_node_ends_during_a_loan() {
    let (_cluster, node, mut client) = node_with_client();
    begin_loan(&node, &mut client);
    node.end();
    assert_eq!(node.set("k", "v"), Err(Error::Refused(Refusal::Stopped)));
    assert!(ask(&mut client, "PING").is_err());
}

#[test]
fn a_driver_that_runs_by_itself_lends_and_returns_when_the_last_handle_is_dropped() {
    let (authority, config) =
        (Authority::new("test").expect("a CA"), Config::new("n1").expect("an id").temporary());
    let issued = authority.issue_node(&config.node_id).expect("a certificate");
    let mut config =
        config.listen("127.0.0.1", 0).tls(&issued.cert_pem, &issued.key_pem, authority.cert_pem());
    config.redis = Redis::listen("127.0.0.1", 0).ok();
    let (node, driver) = Node::with_driver(config).expect("it starts");
    let running = thread::spawn(move || driver.run());
    node.wait_ready(AGES).expect("it leads");
    let mut client = connect(node.redis_addr().expect("configured").port()).expect("it listens");
    begin_loan(&node, &mut client);
    drop(node);
    running.join().expect("no panic");
}
