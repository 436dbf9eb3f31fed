//! `restore` creates the directory of a node from a backup, and `backup` checks or exports one.

mod export;
mod spool;

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;
use std::time::Duration;

use diskeyval_core::record::utc;
use diskeyval_host::{read_backup_from, verify_backup};
use diskeyval_mio::{BackupError, restore_named};
use diskeyval_proto::internal::BackupSummary;

use crate::args::{BackupCommand, RestoreArgs};
use crate::exit::Failure;
use crate::progress::{Counter, Progress};
use crate::table::count;
use crate::terminal::for_shell;
use crate::{commands, redirect};

/// A backup that is being read.
struct Input {
    /// `None` stands for stdin.
    file: Option<File>,
    /// The bytes that were read.
    bytes: Counter,
}

impl Input {
    /// Opens a file, or stdin if its name is `-`.
    fn open(path: &Path) -> Result<Input, BackupError> {
        let file = (path != Path::new("-")).then(|| File::open(path)).transpose();
        let file = file.map_err(|source| BackupError::File { path: path.into(), source })?;
        Ok(Input { file, bytes: Counter::default() })
    }

    /// Returns the size, if this is a regular file.
    fn size(&self) -> Option<u64> {
        self.file.as_ref()?.metadata().ok().filter(|found| found.is_file()).map(|found| found.len())
    }

    fn progress(&self) -> Progress {
        Progress::of_bytes("read", &self.bytes, self.size())
    }
}

impl Read for Input {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let read = match &mut self.file {
            Some(file) => file.read(into),
            None => io::stdin().read(into),
        };
        read.inspect(|read| self.bytes.add(*read))
    }
}

/// Passes a backup to a reader.
fn read<T>(
    path: &Path,
    reader: fn(Input, &Path) -> Result<T, BackupError>,
) -> Result<T, BackupError> {
    let input = Input::open(path)?;
    let _progress = input.progress();
    reader(input, path)
}

pub(crate) fn run(command: &BackupCommand) -> Result<(), Failure> {
    match command {
        BackupCommand::Export { file, prefix, to } => {
            if commands::is_stdout(to) {
                redirect::before_data();
            }
            export::run(file, prefix.as_encoded_bytes(), to)
        }
        BackupCommand::Verify { file } => {
            let BackupSummary { cluster, revision, keys, date } =
                read(file, verify_backup).map_err(failed_check)?;
            let date = date.map_or_default(|date| format!(", made at {}", utc(date)));
            let keys = count(keys, "key", "keys");
            // Stdout may be closed.
            let _ = writeln!(
                io::stdout(),
                "ok: {keys} of revision {revision} of cluster {cluster}{date}"
            );
            Ok(())
        }
    }
}

pub(crate) fn restore(args: RestoreArgs) -> Result<(), Failure> {
    let RestoreArgs { from, data, id, above, lock_wait, cluster } = args;
    let backup = read(&from, read_backup_from).map_err(failure)?;
    let (now, date, before) = (since_1970(), backup.date(), backup.view().len());
    let backup = backup.as_of(now).with_lock_wait(Duration::from_secs(lock_wait));
    let expired = before - backup.view().len();
    let keys = count(backup.view().len() as u64, "key", "keys");
    let writing = format!("writing {keys}");
    let progress = Progress::start(move || writing.clone());
    let restored = restore_named(backup, &data, id, above, &cluster).map_err(failure)?;
    drop(progress);
    let text = format!(
        "{keys} of revision {} restored: {} is the only member of cluster {}, from revision {}; \
         start it with --data {}",
        restored.kept,
        restored.node,
        restored.cluster,
        restored.revision,
        for_shell(&data.to_string_lossy())
    );
    // Stdout may be closed.
    let _ = writeln!(io::stdout(), "{text}\n{}", age(date, now, expired));
    Ok(())
}

/// Says when the backup was made, and what the time since has done to its keys.
fn age(date: Option<Duration>, now: Duration, expired: usize) -> String {
    let Some(date) = date else {
        return "the backup has no date, so keys live as long as they had left when it was made"
            .into();
    };
    let keys = if expired == 1 { "key has" } else { "keys have" };
    let text = format!("the backup was made at {}; {expired} {keys} expired since", utc(date));
    match date > now {
        true => format!(
            "{text}. That date is in the future, so no time was counted: check the clocks of both \
             machines"
        ),
        false => text,
    }
}

#[expect(clippy::disallowed_methods, reason = "the date of a backup is a time of day")]
pub(crate) fn since_1970() -> Duration {
    std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default()
}

/// Works like [`failure`] for `backup`, where damage is a result and no wrong input.
fn failed_check(error: BackupError) -> Failure {
    match error {
        BackupError::Damaged { .. } => Failure::failed(error),
        _ => failure(error),
    }
}

fn failure(error: BackupError) -> Failure {
    match error {
        BackupError::File { .. } | BackupError::Damaged { .. } | BackupError::Directory(_) => {
            Failure::input(error)
        }
        error => Failure::failed(error),
    }
}
