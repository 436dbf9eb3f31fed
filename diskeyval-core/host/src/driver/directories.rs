//! Refuses to put the data of a new node into another directory than the one that was meant, where
//! it would go with its container.
//!
//! A node that has its data already starts: to refuse it would save nothing.

use std::path::{Path, PathBuf};

use diskeyval_proto::internal::ConfigExt;
use diskeyval_proto::{Config, ConfigError, FileName};

use crate::disk::new_names::{check_new_names, is_missing};

/// Checks the directory of a configuration. Touches no file.
pub(super) fn check(config: &Config) -> Result<(), ConfigError> {
    let Some(dir) = config.persistence.as_ref().map(|kept| &kept.dir) else { return Ok(()) };
    if config.needs_existing_directory() && is_missing(dir.as_ref()) {
        let why = format!(
            "DISKEYVAL_DATA is not set, and the default directory {dir:?} does not exist, so this \
             node of a cluster could keep its data beside its volume: set DISKEYVAL_DATA, or \
             create that directory. If the data need not outlive the node, set \
             DISKEYVAL_TEMPORARY=true"
        );
        return Err(ConfigError::BadDirectory { why });
    }
    check_new_names(dir)?;
    let Some(unused) = config.variables().get("data") else { return Ok(()) };
    let remedy = "Call `persist_by_default` in place of `persist`, or remove the variable";
    check_replaced_directory("DISKEYVAL_DATA", unused.as_ref(), dir.as_ref(), remedy)
}

/// Checks that no volume waits for the data at `unused`, which `source` names, while a new node
/// would keep them in `used`.
///
/// # Errors
/// [`ConfigError::BadDirectory`], which ends with `remedy`.
pub fn check_replaced_directory(
    source: &str,
    unused: &Path,
    used: &Path,
    remedy: &str,
) -> Result<(), ConfigError> {
    let (nearest, exists) = nearest_directory(unused);
    // A node creates its directory, so a volume may also be mounted above it.
    let is_prepared = exists || is_on_a_volume(&nearest);
    let has_data = used.join(FileName::Superblock.to_string()).exists();
    if !is_prepared || has_data || nearest_directory(used).0.starts_with(&nearest) {
        return Ok(());
    }
    let (unused, used) = (unused.display(), used.display());
    let why = format!(
        "{source} names {unused}, but is overridden, so this new node would keep its data in \
         {used}. {remedy}"
    );
    Err(ConfigError::BadDirectory { why })
}

/// Returns the longest part of a path that exists, without links, and whether that is the whole
/// path.
fn nearest_directory(path: &Path) -> (PathBuf, bool) {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let found = path.ancestors().find_map(|part| Some((part.canonicalize().ok()?, part == path)));
    found.unwrap_or((path, false))
}

/// Returns `true` if a directory is on another file system than the root.
#[cfg(unix)]
fn is_on_a_volume(directory: &Path) -> bool {
    let device =
        |path: &Path| path.metadata().ok().map(|found| std::os::unix::fs::MetadataExt::dev(&found));
    device(directory).zip(device(Path::new("/"))).is_some_and(|(own, root)| own != root)
}

#[cfg(not(unix))]
fn is_on_a_volume(_: &Path) -> bool {
    false
}
