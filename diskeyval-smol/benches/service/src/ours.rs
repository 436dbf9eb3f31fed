//! diskeyval, with default options. Only lease reads need one more.

use std::time::Duration;

use diskeyval_mio::{Config, Error, Metrics, Read, Transaction};

use crate::{HOT, Op, Result, Setup, Status, Store, VALUE, incremented, pair};

const TTL: Duration = Duration::from_secs(10);
const START: Duration = Duration::from_secs(60);

fn config(setup: &Setup) -> Result<Config> {
    let mut config = Config::new(&format!("n{}", setup.replica))?
        .listen("127.0.0.1", setup.port + setup.replica)
        .members((0..3).map(|nth| (format!("n{nth}"), setup.address(nth))))?
        .secret(&setup.secret);
    config.advertise = Some(setup.address(setup.replica).parse()?);
    config.max_clock_drift = setup.lease_reads.then_some(50);
    Ok(if setup.durable { config.persist(&setup.dir).bootstrap() } else { config.temporary() })
}

pub async fn on_smol(setup: &Setup) -> Result<diskeyval_smol::Node> {
    let node = diskeyval_smol::Node::start(config(setup)?).await?;
    node.wait_serving(START).await?;
    Ok(node)
}

pub async fn on_tokio(setup: &Setup) -> Result<diskeyval_smol::Node> {
    let (node, driver) = diskeyval_smol::Node::with_driver(config(setup)?).await?;
    tokio::spawn(driver);
    node.wait_serving(START).await?;
    Ok(node)
}

pub fn on_mio(setup: &Setup) -> Result<diskeyval_mio::Node> {
    let node = diskeyval_mio::Node::start(config(setup)?)?;
    node.wait_serving(START)?;
    Ok(node)
}

fn increment_pair(transaction: &mut Transaction, key: &str) -> std::result::Result<(), Error> {
    for key in pair(key) {
        let next = incremented(transaction.get(key.clone())?.as_deref());
        transaction.set(key, next);
    }
    Ok(())
}

/// The calls of both adapters differ only by `.await`.
macro_rules! store {
    ($node:ty, blocks: $blocks:literal $(, $wait:tt)?) => {
        impl Store for $node {
            const BLOCKS: bool = $blocks;

            async fn call(&self, op: Op, _: usize, key: String) -> Result {
                match op {
                    Op::Set => _ = self.set(key, VALUE)$(.$wait)??,
                    Op::Get => _ = self.get(key)$(.$wait)??,
                    Op::LeaseGet => _ = self.get_with(key, Read::Lease)$(.$wait)??,
                    Op::Lock => self.lock(key, TTL)$(.$wait)??.unlock()$(.$wait)??,
                    Op::LockDrop => drop(self.lock(key, TTL)$(.$wait)??),
                    Op::HotLock => self.lock(HOT, TTL)$(.$wait)??.unlock()$(.$wait)??,
                    Op::HotUpdate => _ = self.update(HOT, incremented)$(.$wait)??,
                    Op::HotAdd => _ = self.add(HOT, 1)$(.$wait)??,
                    Op::Transaction => {
                        self.transaction(|keys| increment_pair(keys, &key))$(.$wait)??
                    }
                }
                Ok(())
            }

            async fn status(&self) -> Result<Status> {
                let Metrics { commits_applied, persistence_saves, .. } = self.metrics();
                Ok(Status {
                    leads: self.is_leader(),
                    entries: Some(commits_applied),
                    fsyncs: Some(persistence_saves),
                })
            }
        }
    };
}

store!(diskeyval_smol::Node, blocks: false, await);
store!(diskeyval_mio::Node, blocks: true);
