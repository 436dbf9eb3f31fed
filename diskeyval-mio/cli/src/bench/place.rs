//! The directory for durable nodes in one run. It is deleted with its content.

use std::fs;
use std::path::Path;

use diskeyval_mio::Config;
use tempfile::TempDir;

use crate::exit::Failure;

/// Creates a temporary directory below `parent`, which is created if necessary.
pub fn below(parent: &Path) -> Result<TempDir, Failure> {
    let made = fs::create_dir_all(parent)
        .and_then(|()| TempDir::with_prefix_in("diskeyval-bench-", parent));
    made.map_err(|error| {
        Failure::failed(format!("cannot create the directory {}: {error}", parent.display()))
    })
}

/// Returns the configuration of a durable node with a directory below `dir`.
pub fn durable(config: Config, dir: &Path) -> Config {
    let own = dir.join(config.node_id.as_str());
    config.persist(&own.to_string_lossy())
}
