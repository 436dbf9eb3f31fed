//! A stateless service with a remote [`Client`]: a scheduler with fenced assignments, registered
//! workers, a semaphore and a barrier. `service.rs` has the service, and `tests.rs` runs it in the
//! simulator.
//!
//! ```text
//! diskeyval node … --allow-client jobs=app/ --allow-client jobs=lock/7/app-
//! export DISKEYVAL_CONNECT=127.0.0.1:8050 DISKEYVAL_NAME=jobs DISKEYVAL_SECRET_FILE=secret
//! diskeyval client set app/jobs/first 0
//! diskeyval client set app/rounds 10
//! cargo run --package diskeyval-smol --example scheduler 10.0.0.7:80
//! ```

#![allow(clippy::print_stdout, reason = "it is an example")]

mod service;
#[cfg(test)]
mod tests;

use std::error::Error;
use std::time::Duration;

use diskeyval_smol::{Client, ClientConfig};

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let usage = format!(
        "give the address of this replica, and let the nodes allow it {:?}",
        service::PREFIXES
    );
    let address = std::env::args().nth(1).ok_or(usage)?;
    let client = Client::connect(ClientConfig::from_env()?).await?;
    let signals = client.end_on_signals()?;
    client.wait_serving(Duration::from_secs(60)).await?;
    let work = async |job: &str, round: u64| {
        println!("begins {job} {round}");
        client.sleep(service::LONGEST_ROUND / 5).await;
        println!("ends {job} {round}");
    };
    let done = service::serve(&client, &address, signals.wait(), work).await;
    client.end().await;
    Ok(done?)
}
