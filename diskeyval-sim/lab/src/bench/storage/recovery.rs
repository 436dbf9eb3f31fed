//! Measures the restart of a node from a snapshot of all keys and the log after it.

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use diskeyval::bench::drive::{self, PAYLOAD};
use diskeyval::bench::load::PATIENCE;
use diskeyval::bench::memory::peak;
use diskeyval::bench::place::durable;
use diskeyval::bench::row::Row;
use diskeyval::exit::Failure;
use diskeyval_mio::certs::Authority;
use diskeyval_mio::{Config, Error, Node};

use super::Part;

/// There is one write after the snapshot for this many keys.
const KEYS_A_WRITE: u64 = 4;

fn failed(error: &Error) -> Failure {
    Failure::failed(format!("a single durable node failed: {error}"))
}

/// Returns the configuration of a single node with files below `data`.
fn config(data: &Path, keys: u64) -> Result<Config, Failure> {
    let authority = Authority::new("diskeyval bench").map_err(Failure::failed)?;
    let config = Config::new("node-1").map_err(Failure::failed)?.listen("127.0.0.1", 0).bootstrap();
    let issued = authority.issue_node(&config.node_id).map_err(Failure::failed)?;
    let config = config.tls(&issued.cert_pem, &issued.key_pem, authority.cert_pem());
    let mut config = durable(config, data);
    if let Some(kept) = &mut config.persistence {
        // The limit is low enough that few keys lead to a snapshot as well.
        kept.compact_every = kept.compact_every.min(keys * PAYLOAD).max(64 << 10);
    }
    Ok(config)
}

/// Writes all keys until there is a snapshot of them, then some more.
pub(super) fn fill(data: &Path, keys: u64) -> Result<Vec<Row>, Failure> {
    let node = Node::start(config(data, keys)?).map_err(Failure::failed)?;
    node.wait_ready(PATIENCE).map_err(|error| failed(&error))?;
    let write = |count| drive::fill(&node, count).map_err(|error| failed(&error));
    let status = || node.status().map_err(|error| failed(&error));
    write(keys)?;
    let all = status()?.last_index;
    // The log is compacted only up to a snapshot.
    while status()?.released_index < all {
        write(keys / KEYS_A_WRITE)?;
    }
    write(keys / KEYS_A_WRITE)?;
    let metrics = node.metrics();
    node.end();
    let payload = metrics.proposals_committed * PAYLOAD;
    let ratio = metrics.persistence_bytes_written as f64 / payload as f64;
    Ok(vec![
        Row::ours(Part::Fill.case(), "writes", "1", 0, Some(metrics.proposals_committed as f64)),
        Row::ours(Part::Fill.case(), "bytes-per-payload-byte", "1", 0, Some(ratio)),
    ])
}

/// Reads all files of a node, as the last start has dropped them from the page cache.
fn load(directory: &Path) -> Result<(), Failure> {
    let failed = |error| Failure::failed(format!("cannot read {}: {error}", directory.display()));
    for entry in fs::read_dir(directory).map_err(failed)? {
        let mut file = entry.and_then(|entry| File::open(entry.path())).map_err(failed)?;
        io::copy(&mut file, &mut io::sink()).map_err(failed)?;
    }
    Ok(())
}

/// Restarts the node.
pub(super) fn recover(data: &Path, keys: u64) -> Result<Vec<Row>, Failure> {
    let config = config(data, keys)?;
    load(&data.join(config.node_id.as_str()))?;
    let begin = Instant::now();
    let node = Node::start(config).map_err(Failure::failed)?;
    let open = begin.elapsed();
    // A single node becomes leader after one election timeout.
    node.with_timeout(PATIENCE).set("key-000000000000", "v").map_err(|error| failed(&error))?;
    let serving = begin.elapsed();
    let status = node.status().map_err(|error| failed(&error))?;
    let found = status.keys as u64;
    if found != keys {
        return Err(Failure::failed(format!(
            "the node has {found} keys after the restart, but {keys} were written"
        )));
    }
    let entries = status.last_index.0 - status.released_index.0;
    let (memory, reads) = (peak(), node.metrics().persistence_loads);
    node.end();
    let row =
        |metric: &str, unit: &str, value| Row::ours(Part::Recover.case(), metric, unit, 0, value);
    let millis = |span: Duration| Some(span.as_secs_f64() * 1e3);
    Ok(vec![
        row("open", "ms", millis(open)),
        row("serving", "ms", millis(serving)),
        row("log-entries", "1", Some(entries as f64)),
        row("reads", "1", Some(reads as f64)),
        row("peak-memory", "MiB", memory),
    ])
}
