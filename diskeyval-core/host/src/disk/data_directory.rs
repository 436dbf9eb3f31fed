//! The directory of a node, for the parts that write files beside its log.
//!
//! They use this open directory, and not its path, which may lead to another directory by now.
//!
//! A node goes on in the directory that it has locked. If it halted instead, empty disks that are
//! mounted over all replicas would make their restart find no data.

use std::sync::Mutex;

use super::open_directory::OpenDirectory;
use super::volume::VolumeGauge;
use crate::log::{self, warn};
use crate::sync::lock;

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

impl DataDirectory {
    pub(super) fn new(files: OpenDirectory) -> DataDirectory {
        DataDirectory {
            files,
            volume: VolumeGauge::default(),
            location: Mutex::new(Location::AtItsPath),
        }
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
                "the path {path} no longer leads to the directory that this node has locked, as \
                 after a late mount. The node goes on in its directory, but a restart would use \
                 the path: see the runbook \"A volume was mounted late\" before you restart a node"
            )),
            Location::Removed => Some(format!(
                "the directory {path} was removed: create it again, writable for this node, which \
                 then writes its files back. If a directory with other data has that path now, \
                 move it away first. Until then, a stop loses the data of this node, and the disk \
                 counts as full once the node needs a new file"
            )),
        }
    }
}
