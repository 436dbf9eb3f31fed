//! One node of a cluster, with certificates from files (`diskeyval certs` creates them) and a data
//! directory.
//!
//! `cargo run -p diskeyval-mio --example tls_from_files -- certs node-1 8051 node-2=8052
//! node-3=8053`
//!
//! Once all nodes run, start their cluster: `diskeyval ctl --data data/node-1 init`
#![expect(clippy::print_stdout, reason = "it shows what it does")]

use std::time::Duration;

use diskeyval_mio::{Config, Node};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [dir, id, port, peers @ ..] = args.as_slice() else {
        return Err("usage: DIR ID PORT PEER=PORT…".into());
    };
    let (cert, key, ca) =
        (format!("{dir}/{id}.pem"), format!("{dir}/{id}-key.pem"), format!("{dir}/ca.pem"));

    // The files are checked regularly: renewed certificates are used without a restart.
    let mut config =
        Config::new(id)?.listen("127.0.0.1", port.parse()?).tls_files(&cert, &key, &ca);
    config = config.persist(&format!("data/{id}")).control(&format!("data/{id}/control.sock"));
    for peer in peers {
        let (name, port) = peer.split_once('=').ok_or("a peer is written PEER=PORT")?;
        config = config.peer(name, "127.0.0.1", port.parse()?)?;
    }

    // Returns an error if a certificate is invalid, before any connection.
    let node = Node::start(config)?;
    println!("{} listens on {}", node.id(), node.local_addr());

    // Until it is admitted, calls wait. After a timeout, the error says what they waited for.
    while let Err(error) = node.wait_ready(Duration::from_secs(5)) {
        println!("{error}");
    }
    println!("{} leads; Enter ends this node", node.wait_leader(Duration::from_secs(5))?);
    std::io::stdin().read_line(&mut String::new())?;

    // Transfers leadership, answers pending calls, and closes the connections.
    node.end();
    Ok(())
}
