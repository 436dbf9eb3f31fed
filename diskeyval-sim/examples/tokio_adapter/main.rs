//! An adapter on plain tokio, which "Writing an adapter" in the book "Internals" explains. This
//! program starts three nodes, writes with a remote client, and reads at a node.
//!
//! ```text
//! cargo run -p diskeyval-sim --example tokio_adapter
//! ```

#![allow(clippy::print_stdout)]

mod adapter;

use std::error::Error;
use std::time::Duration;

use adapter::{Client, Node};
use diskeyval_core::{ClientAccess, ClientConfig, Config};

/// For a real cluster, `diskeyval secret` draws one.
const SECRET: &str = "9f2c41d07be6a8135c9e70f4d2b86a31e5074cfb98d1236a4b0e7c5f81d93a62";

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let replicas = "127.0.0.1:8071,127.0.0.1:8072,127.0.0.1:8073";
    let mut nodes = Vec::new();
    for port in 8071..=8073 {
        let config = Config::discover(replicas)?
            .listen("127.0.0.1", port)
            .secret(SECRET)
            .bootstrap()
            .temporary();
        nodes.push(Node::start(config.allow(ClientAccess::to_write("web")?)).await?);
    }
    nodes[1].wait_serving(Duration::from_secs(60)).await?;

    let client =
        Client::connect(ClientConfig::new("web")?.node("127.0.0.1", 8071)?.secret(SECRET)).await?;
    client.with_timeout(Duration::from_secs(60)).set("greeting", "hello").await?;
    println!("a node has read {:?}", nodes[1].get("greeting").await?);

    client.end().await;
    // Replicas that end together have nobody to hand over to.
    tokio::join!(nodes[0].end(), nodes[1].end(), nodes[2].end());
    Ok(())
}
