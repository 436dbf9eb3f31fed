//! Recovery of a cluster that has lost its quorum, from the directory of one node.

use std::fmt;
use std::fs;
use std::io;
use std::path::Path;
use std::time::Duration;

use diskeyval_proto::Recovery;
use diskeyval_proto::internal::{RecovererExt, revision_ceiling};
use diskeyval_proto::storage::{NoRecovery, Recoverer};

use crate::clock::since_1970;
use crate::crypto;
use crate::disk::directory::Directory;
use crate::disk::files::{DiskBackend, Files};
use crate::error::StartError;

/// The directory of a stopped node, from which a cluster can be restarted after it lost its quorum
/// for good (etcd: *force new cluster*). While this value exists, no node can start in the
/// directory.
///
/// **Use this only if a majority of the voters cannot come back, and for one node only.** Writes
/// that only the other nodes have are lost. Everything in this directory is kept, including writes
/// that were never acknowledged. The node becomes the only member of a new cluster; nodes of the
/// former cluster and this one refuse each other.
///
/// ```no_run
/// use diskeyval_core::host::Recoverable;
///
/// let found = Recoverable::open("/var/lib/diskeyval/n3")?;
/// println!("{:?}", found.report());
/// found.accept_data_loss()?;
/// // Start the node as usual. It leads a cluster of its own.
/// # Ok::<(), diskeyval_core::host::RecoverError>(())
/// ```
#[doc(alias = "force_new_cluster")]
pub struct Recoverable {
    recoverer: Recoverer,
    files: Files,
    report: Recovery,
}

/// The result of [`Recoverable::accept_data_loss`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Recovered {
    /// What the node keeps.
    pub report: Recovery,
    /// How many former files were quarantined, which means renamed. None was deleted.
    #[doc(alias = "quarantine")]
    pub set_aside: usize,
    /// What the new names of these files begin with.
    pub prefix: String,
}

/// Why a directory was not recovered.
#[derive(Debug)]
#[non_exhaustive]
pub enum RecoverError {
    /// The directory cannot be opened, or a running node uses it.
    Directory(StartError),
    /// There is nothing to recover, the node needs no recovery, or the disk has failed or is full.
    Recovery(NoRecovery),
}

impl Recoverable {
    /// Reads and verifies the directory, and changes nothing. If a file is corrupted, the part that
    /// can be verified counts; [`report`](Recoverable::report) lists what is left out.
    ///
    /// # Errors
    /// The directory cannot be read or is in use, it holds no data to recover, or its node is the
    /// only voter already.
    pub fn open(dir: impl AsRef<Path>) -> Result<Recoverable, RecoverError> {
        let dir = dir.as_ref();
        let unusable = |source| StartError::Directory { path: dir.to_path_buf(), source };
        // `Directory::open` would create a missing directory.
        fs::metadata(dir).map_err(unusable)?;
        let text = dir.to_str().ok_or_else(|| unusable(io::Error::other("its name is no text")))?;
        let date = since_1970();
        let mut recoverer = Recoverer::new(crypto::seed()?).at(Some(date));
        let mut files = Files::new(Directory::open(text)?);
        run_disk_ops(&mut recoverer, &mut files)?;
        match recoverer.found().cloned() {
            Some(report) => {
                warn_if_ahead(&report, date);
                Ok(Recoverable { recoverer, files, report })
            }
            None => Err(unfinished("the reading").into()),
        }
    }

    /// Returns what the node would keep, and what is left out or may never have been acknowledged.
    pub fn report(&self) -> &Recovery {
        &self.report
    }

    /// Turns the directory into that of a new cluster with this node as its only member. Start the
    /// node afterwards as usual. The former files stay there under other names.
    ///
    /// After a crash at any time, the directory is either as before or completely converted.
    ///
    /// # Errors
    /// The disk has failed or is full.
    pub fn accept_data_loss(mut self) -> Result<Recovered, RecoverError> {
        self.recoverer.accept_data_loss();
        run_disk_ops(&mut self.recoverer, &mut self.files)?;
        match self.recoverer.set_aside() {
            Some((set_aside, under)) => Ok(Recovered {
                report: self.report,
                set_aside,
                prefix: format!("aside-{under:016x}-"),
            }),
            None => Err(unfinished("the writing").into()),
        }
    }
}

/// Warns if the revisions of a new cluster are above those that a restore would choose at this
/// date.
pub(crate) fn warn_if_ahead(report: &Recovery, date: Duration) {
    if report.revision > revision_ceiling(date) {
        crate::log::warn!(
            target: crate::log::START, node = %report.node,
            "the revisions are ahead of the date: check the clock of this machine, and give a \
             later `restore` the last revision with `--above`"
        );
    }
}

/// Carries out disk operations until there are no more.
fn run_disk_ops(recoverer: &mut Recoverer, files: &mut Files) -> Result<(), NoRecovery> {
    loop {
        let ops = recoverer.take_ops();
        if ops.is_empty() {
            return Ok(());
        }
        for (op, what) in ops {
            recoverer.done(op, files.perform(what))?;
        }
    }
}

/// Reports a bug: there are no more operations, but the recovery is not finished.
fn unfinished(what: &'static str) -> StartError {
    StartError::Io { what, source: io::Error::other("it came to no end, which is a bug") }
}

impl fmt::Debug for Recoverable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Recoverable").field("report", &self.report).finish_non_exhaustive()
    }
}

impl fmt::Display for RecoverError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RecoverError::Directory(error) => error.fmt(f),
            RecoverError::Recovery(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for RecoverError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            RecoverError::Directory(error) => error.source(),
            RecoverError::Recovery(_) => None,
        }
    }
}

impl From<StartError> for RecoverError {
    fn from(error: StartError) -> RecoverError {
        RecoverError::Directory(error)
    }
}

impl From<NoRecovery> for RecoverError {
    fn from(error: NoRecovery) -> RecoverError {
        RecoverError::Recovery(error)
    }
}
