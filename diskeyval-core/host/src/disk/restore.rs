//! Creates the directory of a node from a backup: a node runs without connections until it has
//! written the keys.

use std::fs;
use std::io;
use std::path::Path;
use std::thread;
use std::time::Duration;

use diskeyval_proto::internal::SettingsExt;
use diskeyval_proto::{
    Answer, Backup, Config, Effect, Engine, Error, Input, NodeId, Recovery, Refusal, Request,
    Standing, Ticket,
};

use crate::clock::{Clock, since_1970};
use crate::crypto;
use crate::disk::backup::BackupError;
use crate::disk::directory::{Directory, end_restore, is_half_restored};
use crate::disk::files::{DiskBackend, Files};
use crate::disk::new_names::check_new_names;
use crate::disk::open_directory::OpenDirectory;
use crate::disk::recover::warn_if_ahead;
use crate::error::StartError;

/// How long a directory may take to get the keys of a backup.
const RESTORE_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// Creates the directory of a node with the keys of a backup. Started there, the node is the only
/// member of a new cluster, and others can join it.
///
/// The time since the date of the backup counts ([`Backup::as_of`]): keys and leases that have
/// expired are left out, and the others have that much less to live. The time until the node is
/// started is an outage, which hardly counts, so start it soon.
///
/// Revisions of the new cluster are greater than those of the former one, even if that went on
/// after the backup, so they stay valid as fencing tokens: the first one follows from the time of
/// day. `above` raises them further, which is needed only if the clock of this machine is earlier
/// than that of an earlier restore.
///
/// The node does not serve beside a member of another cluster, and grants no lock for 60 s
/// ([`Backup::with_lock_wait`]).
///
/// After a crash at any time, the directory is complete, or no node starts there
/// ([`StartError::HalfRestored`]).
///
/// # Errors
/// The directory is not empty, or cannot be used.
pub fn restore(
    backup: Backup,
    dir: impl AsRef<Path>,
    node_id: NodeId,
    above: u64,
) -> Result<Recovery, BackupError> {
    let config = Config::new(node_id.as_str()).map_err(StartError::from)?;
    restore_with(backup, dir.as_ref(), config, above, |files| files)
}

/// Works like [`restore`], for a cluster whose nodes have the name `cluster` in
/// [`Config::cluster`]. A backup does not have the name, and a node refuses a directory with
/// another one.
///
/// # Errors
/// As [`restore`], or the name is invalid.
pub fn restore_named(
    backup: Backup,
    dir: impl AsRef<Path>,
    node_id: NodeId,
    above: u64,
    cluster: &str,
) -> Result<Recovery, BackupError> {
    let mut config = Config::new(node_id.as_str()).map_err(StartError::from)?;
    config.cluster = cluster.to_owned();
    restore_with(backup, dir.as_ref(), config, above, |files| files)
}

/// Restores a backup through a disk backend that wraps the real files.
fn restore_with<P: DiskBackend>(
    backup: Backup,
    dir: &Path,
    config: Config,
    above: u64,
    perform: impl FnOnce(Files) -> P,
) -> Result<Recovery, BackupError> {
    let unreadable = |source| StartError::Directory { path: dir.to_path_buf(), source };
    // The root of a new volume has `lost+found`.
    let is_foreign = |entry: io::Result<fs::DirEntry>| {
        !entry.is_ok_and(|entry| entry.file_name() == "lost+found")
    };
    match fs::read_dir(dir).map(|mut entries| entries.any(is_foreign)) {
        Ok(false) => {}
        Ok(true)
            if OpenDirectory::open(dir)
                .and_then(|files| is_half_restored(&files))
                .map_err(unreadable)? =>
        {
            return Err(StartError::HalfRestored { path: dir.to_path_buf() }.into());
        }
        Ok(true) => return Err(BackupError::NotEmpty { path: dir.to_path_buf() }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(unreadable(error).into()),
    }
    let text = dir.to_str().ok_or_else(|| unreadable(io::Error::other("its name is no text")))?;
    check_new_names(text).map_err(StartError::from)?;
    let mut settings = config.persist(text).validate().map_err(StartError::from)?;
    // The node must not bootstrap an empty cluster before it gets the keys.
    settings.set_joins();
    let seed = crypto::seed()?;
    let directory = Directory::begin_restore(text)?;
    let restored = directory.shared().clone();
    let files = perform(Files::new(directory));
    let now = since_1970();
    let request = Request::Restore { backup: Box::new(backup.as_of(now)), above };
    let recovery = run(Engine::open(settings, seed), files, request, now)?;
    warn_if_ahead(&recovery, now);
    end_restore(&restored.files).map_err(unreadable)?;
    Ok(recovery)
}

/// Runs a node without connections until it has carried out the request and stopped.
fn run(
    mut engine: Engine,
    mut files: impl DiskBackend,
    request: Request,
    date: Duration,
) -> Result<Recovery, BackupError> {
    let clock = Clock::new();
    let mut inputs = vec![Input::Date(date)];
    let mut request = Some(request);
    let mut recovery = None;
    loop {
        let mut turn = engine.turn(clock.now());
        inputs.drain(..).for_each(|input| turn.input(input));
        for effect in turn.end() {
            match effect {
                Effect::Disk { op, what } => {
                    inputs.push(Input::Disk { op, result: files.perform(what) })
                }
                Effect::Answer { answer: Answer::Recovered(result), .. } => {
                    recovery = Some(result?);
                    let request = Request::Stop;
                    inputs.push(Input::Ask { ticket: Ticket(2), request, budget: RESTORE_TIMEOUT });
                }
                Effect::Answer { answer: Answer::Stopped, .. } => {
                    return recovery.ok_or_else(|| Error::from(Refusal::Stopped).into());
                }
                Effect::Halt { fault } => {
                    return Err(Error::from(Refusal::Halted(fault)).into());
                }
                _ => {}
            }
        }
        if engine.status().standing != Standing::Opening
            && let Some(request) = request.take()
        {
            inputs.push(Input::Ask { ticket: Ticket(1), request, budget: RESTORE_TIMEOUT });
        }
        if inputs.is_empty()
            && let Some(deadline) = engine.deadline()
        {
            thread::sleep(clock.until(deadline.at));
        }
    }
}

// Without a provider of cryptography there are no random numbers.
#[cfg(all(test, any(feature = "ring", feature = "aws-lc-rs")))]
mod tests {
    use std::assert_matches;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use diskeyval_proto::internal::fixtures::empty_backup;
    use diskeyval_proto::testkit::id;
    use diskeyval_proto::{DiskDone, DiskError, DiskOp, Term};

    use super::*;

    /// Carries out so many operations and no more, like a process that is killed.
    struct Killed {
        files: Files,
        left: Arc<AtomicUsize>,
    }

    impl DiskBackend for Killed {
        fn perform(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
            let left = self.left.load(Ordering::Relaxed).checked_sub(1);
            self.left.store(left.unwrap_or_default(), Ordering::Relaxed);
            left.map_or(Err(DiskError::Failed("killed".to_string())), |_| self.files.perform(what))
        }
    }

    fn backup() -> Backup {
        // Of a cluster that has had other leaders.
        empty_backup(Term(3))
    }

    #[test]
    fn no_node_starts_from_a_part_of_a_backup() {
        let (scratch, id) = (tempfile::tempdir().expect("a directory"), id("n1"));
        let is_refused = |error: &StartError| {
            error.to_string().contains("delete that directory and restore again")
        };
        let mut interrupted = 0;
        for count in 0.. {
            let dir = scratch.path().join(count.to_string());
            let path = dir.to_str().expect("text");
            let left = Arc::new(AtomicUsize::new(count));
            let config = Config::new("n1").expect("an id");
            let restored = restore_with(backup(), &dir, config, 0, |files| Killed {
                files,
                left: left.clone(),
            });
            if restored.is_ok() {
                Directory::open(path).expect("it is complete");
                let again = restore(backup(), &dir, id.clone(), 0).expect_err("it has files");
                assert_matches!(again, BackupError::NotEmpty { .. }, "{again}");
            } else {
                interrupted += 1;
                assert!(
                    Directory::open(path).is_err_and(|error| is_refused(&error)),
                    "after {count} operations"
                );
                let again = restore(backup(), &dir, id.clone(), 0).expect_err("it has files");
                assert_matches!(
                    &again,
                    BackupError::Directory(error) if is_refused(error),
                    "{again}"
                );
            }
            if left.load(Ordering::Relaxed) > 0 {
                break;
            }
        }
        assert!(interrupted > 5, "{interrupted}");
    }
}
