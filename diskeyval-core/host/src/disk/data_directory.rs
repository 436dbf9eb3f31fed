//! The directories that this process has locked, for the parts of a node that write files beside its log.
//!
//! Recorders and commands know only the configured path, also under an adapter of another project. They look the path up here, and
//! not in the file system, where it may lead to another directory by now.

use std::path::Path;
use std::sync::{Arc, Mutex};

use super::open_directory::OpenDirectory;
use super::volume::VolumeGauge;
use crate::log::{self, warn};
use crate::sync::lock;

/// The latest is the last.
static LOCKED: Mutex<Vec<Arc<DataDirectory>>> = Mutex::new(Vec::new());

/// The directory of a node. This value does not keep its lock.
#[derive(Debug)]
pub(crate) struct DataDirectory {
    pub(crate) files: OpenDirectory,
    pub(crate) volume: VolumeGauge,
    /// The result of the last check.
    location: Mutex<Location>,
}

/// Where the directory of a node is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Location {
    AtItsPath,
    /// It was renamed, or a mount hides it. It still exists, so the node never leaves it.
    Displaced,
    /// It no longer exists, and its path leads to no directory that could replace it.
    Removed,
}

/// Lists a directory as locked, until this is dropped.
#[derive(Debug)]
pub(super) struct Listing(pub(super) Arc<DataDirectory>);

impl Listing {
    pub(super) fn new(files: OpenDirectory) -> Listing {
        let directory = Arc::new(DataDirectory {
            files,
            volume: VolumeGauge::default(),
            location: Mutex::new(Location::AtItsPath),
        });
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

    /// Notes the result of a check, and warns of a new problem.
    pub(super) fn set_location(&self, location: Location) {
        let previous = std::mem::replace(&mut *lock(&self.location), location);
        // A mount hides the control socket, too, so the log may be all that an operator has.
        if location != previous
            && let Some(problem) = self.problem()
        {
            warn!(target: log::FILES, "{problem}");
        }
    }

    /// Describes what the last check has found wrong.
    pub(crate) fn problem(&self) -> Option<String> {
        let path = self.files.path().display();
        match *lock(&self.location) {
            Location::AtItsPath => None,
            Location::Displaced => Some(format!(
                "the path {path} no longer leads to the directory that this node has locked, as after a late mount. The node goes on in \
                 its directory, but a restart would use the path: see the runbook \"A volume was mounted late\" before you restart a node"
            )),
            Location::Removed => Some(format!(
                "the directory {path} was removed: create it again, writable for this node, which then writes its files back. If a \
                 directory with other data has that path now, move it away first. Until then, a stop loses the data of this node, and \
                 the disk counts as full once the node needs a new file"
            )),
        }
    }
}
