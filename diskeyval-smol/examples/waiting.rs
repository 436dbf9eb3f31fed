//! Three nodes in memory that hold many watches, mirrors or locks, for
//! `diskeyval-sim/lab/scripts/waiting.py`.
//!
//! Reads lines `watches N`, `mirrors N`, `locks N` and `batches N`, and answers each with the
//! commit index.

#![expect(clippy::print_stdout, reason = "a script reads the answers")]

use std::error::Error;
use std::time::Duration;

use diskeyval_smol::{Cluster, Op};

fn main() -> Result<(), Box<dyn Error>> {
    futures_lite::future::block_on(async {
        let cluster = Cluster::dev(3).await?;
        let node = cluster.leader(Duration::from_secs(10)).await?;
        let (mut watches, mut mirrors, mut locks) = (Vec::new(), Vec::new(), Vec::new());
        for line in std::io::stdin().lines() {
            let line = line?;
            let (kind, count) = line.split_once(' ').ok_or("a line is KIND N")?;
            for name in (0..count.parse()?).map(|number: u32| format!("held/{number:06}/")) {
                match kind {
                    "watches" => {
                        let mut watcher = node.watch_prefix(name).await?;
                        watches.push(smol::spawn(async move {
                            while watcher.next().await.is_some() {}
                        }));
                    }
                    "mirrors" => mirrors.push(node.mirror(name).await?),
                    "locks" => locks.push(node.lock(name, Duration::from_secs(10)).await?),
                    _ => {
                        let ops = (0..100).map(|key| Op::set(format!("other/{key}"), vec![0; 100]));
                        // Without conditions, it always applies.
                        _ = node.batch(ops.collect::<Vec<_>>()).await?;
                    }
                }
            }
            println!("{}", node.status().await?.commit_index);
        }
        Ok(())
    })
}
