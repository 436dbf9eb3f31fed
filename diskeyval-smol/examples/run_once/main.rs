//! Runs a job once across replicas. `docs/src/tutorial.md` explains each line.

#![allow(clippy::print_stdout, reason = "it is an example")]

#[cfg(test)]
mod manual;
#[cfg(test)]
mod tests;

mod job;

use std::time::Duration;

use diskeyval_smol::{Config, Node};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let (log, _flush) = tracing_appender::non_blocking(std::io::stderr());
    tracing_subscriber::fmt().with_ansi(false).with_writer(log).init();
    let node = Node::start(Config::from_env()?.persist_by_default("data")).await?;
    let _signals = node.end_on_signals()?;
    node.wait_serving(Duration::MAX).await?; // a new cluster waits for `init`
    println!("serving, with {} invoices so far", node.counter("last").await?);
    job::run(&node, |number| println!("issued invoice {number}")).await?;
    Ok(node.ended().await?)
}
