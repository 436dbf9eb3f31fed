//! The directories that this process has locked, for the parts of a node that write files beside its log.
//!
//! Recorders and commands know only the configured path, also under an adapter of another project. They look the path up here, and
//! not in the file system, where it may lead to another directory by now.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use diskeyval_proto::Status;
use tracing::warn;

use super::open_directory::OpenDirectory;
use crate::log;
use crate::sync::lock;

/// The latest is the last.
static LOCKED: Mutex<Vec<Arc<DataDirectory>>> = Mutex::new(Vec::new());

/// The directory of a node. This value does not keep its lock.
#[derive(Debug)]
pub(crate) struct DataDirectory {
    pub(crate) files: OpenDirectory,
    /// At the last check, its path led elsewhere.
    is_displaced: AtomicBool,
}

/// Lists a directory as locked, until this is dropped.
#[derive(Debug)]
pub(super) struct Listing(pub(super) Arc<DataDirectory>);

impl Listing {
    pub(super) fn new(files: OpenDirectory) -> Listing {
        let directory = Arc::new(DataDirectory { files, is_displaced: AtomicBool::new(false) });
        lock(&LOCKED).push(directory.clone());
        Listing(directory)
    }
}

impl Drop for Listing {
    fn drop(&mut self) {
        lock(&LOCKED).retain(|other| !Arc::ptr_eq(other, &self.0));
    }
}

impl DataDirectory {
    /// Returns the directory that this process has locked at an absolute path.
    pub(crate) fn locked_at(path: &Path) -> Option<Arc<DataDirectory>> {
        lock(&LOCKED).iter().rfind(|directory| directory.files.path() == path).cloned()
    }

    /// Checks whether the path still leads to this directory, and warns when that ends. May block.
    pub(super) fn check_path(&self) {
        let is_displaced = !self.files.is_at_its_path();
        // A mount hides the control socket, too, so the log may be all that an operator has.
        if !self.is_displaced.swap(is_displaced, Ordering::Relaxed) && is_displaced {
            warn!(target: log::FILES, "{}", self.displacement());
        }
    }

    /// Adds the result of the last check to the troubles of a node.
    pub(crate) fn add_to(&self, status: &mut Status) {
        if self.is_displaced.load(Ordering::Relaxed) {
            let other = status.trouble.take().map(|other| format!("; {other}")).unwrap_or_default();
            status.trouble = Some(self.displacement() + &other);
        }
    }

    fn displacement(&self) -> String {
        format!(
            "the path {} no longer leads to the directory that this node has locked, as after a late mount. The node goes on in its \
             directory, but a restart would use the path: see the runbook \"A volume was mounted late\" before you restart a node",
            self.files.path().display()
        )
    }
}
