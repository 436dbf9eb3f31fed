use diskeyval_smol::{Config, Node, Op};
use std::time::Duration;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    // A full or blocked log must not stop the node.
    let (log, _flush) = tracing_appender::non_blocking(std::io::stderr());
    tracing_subscriber::fmt().with_writer(log).init(); // shows the warnings of the node
    let node = Node::start(Config::from_env()?.persist_by_default("data")).await?;
    let _signals = node.end_on_signals()?; // at SIGTERM, ends both loops and hands its role over
    node.wait_serving(Duration::MAX).await?; // a new cluster waits for `init`
    let mut campaign = node.campaign("invoices", Duration::from_secs(10));
    while let Some(lock) = campaign.next().await {
        let lock = lock?; // one replica holds it, and the others wait
        while !lock.wait_lost(Duration::from_secs(1)).await {
            let sent = node.batch([lock.check(), Op::add("sent", 1)]).await; // only as the holder
            println!("token {}: {:?}", lock.token(), sent.map(|sent| sent.applied));
        }
    }
    Ok(node.ended().await?) // after a disk error, the program fails, and its platform restarts it
}
