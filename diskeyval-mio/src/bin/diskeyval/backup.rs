//! `restore` creates the directory of a node from a backup, and `backup` checks or exports one.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::Path;
use std::time::Duration;

use diskeyval_core::record::utc;
use diskeyval_host::command::Stream;
use diskeyval_host::{read_backup_from, verify_backup};
use diskeyval_mio::{Backup, BackupError, KeyRange, restore_named};
use diskeyval_proto::internal::{BackupSummary, ViewExt};

use crate::args::{BackupCommand, RestoreArgs};
use crate::commands::save_stream;
use crate::exit::Failure;
use crate::log;
use crate::progress::{Counter, Progress};
use crate::table::count;
use crate::terminal::for_shell;

/// Counts the bytes of a backup that were read.
struct Counted(Box<dyn Read>, Counter);

impl Read for Counted {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.0.read(into).inspect(|read| self.1.add(*read))
    }
}

/// Passes a backup to a reader, from stdin if its name is `-`.
fn read<T>(path: &Path, reader: fn(Counted, &Path) -> Result<T, BackupError>) -> Result<T, BackupError> {
    let input: Box<dyn Read> = match path == Path::new("-") {
        true => Box::new(io::stdin()),
        false => {
            Box::new(File::open(path).map_err(|source| BackupError::File { path: path.into(), source })?)
        }
    };
    let (bytes, total) =
        (Counter::default(), fs::metadata(path).map(|found| found.len()).ok().filter(|total| *total > 0));
    let _progress = Progress::of_bytes("read", &bytes, total);
    reader(Counted(input, bytes), path)
}

pub(crate) fn run(command: &BackupCommand) -> Result<(), Failure> {
    let failed = |error| match error {
        BackupError::Damaged { .. } => Failure::failed(error),
        _ => failure(error),
    };
    match command {
        BackupCommand::Export { file, prefix, to } => {
            export(read(file, read_backup_from).map_err(failed)?, prefix.as_encoded_bytes(), to)
        }
        BackupCommand::Verify { file } => {
            let BackupSummary { cluster, revision, keys, date } =
                read(file, verify_backup).map_err(failed)?;
            let date = date.map(|date| format!(", made at {}", utc(date))).unwrap_or_default();
            let keys = count(keys, "key", "keys");
            // Stdout may be closed.
            let _ = writeln!(io::stdout(), "ok: {keys} of revision {revision} of cluster {cluster}{date}");
            Ok(())
        }
    }
}

/// Exports the keys with a prefix, and says how many of them an export cannot have.
fn export(backup: Backup, prefix: &[u8], to: &str) -> Result<(), Failure> {
    let range = KeyRange::prefix(prefix);
    let saved = backup.view().pairs(&range).count();
    let view = backup.as_of(since_1970()).view();
    let (mut alive, mut leased, mut buffer) = (0, 0, Vec::new());
    for (key, _) in view.pairs(&range) {
        alive += 1;
        leased += usize::from(view.has_lease(key.join(&mut buffer)));
    }
    save_stream(Stream::export(view, prefix), to)?;
    for (keys, why) in [(saved - alive, "expired since the backup"), (leased, "held by a lease or lock")] {
        if keys > 0 {
            log::notice(&format!("{} left out: {why}", count(keys as u64, "key is", "keys are")));
        }
    }
    Ok(())
}

pub(crate) fn restore(args: RestoreArgs) -> Result<(), Failure> {
    let RestoreArgs { from, data, id, above, cluster } = args;
    let backup = read(&from, read_backup_from).map_err(failure)?;
    let (now, date, before) = (since_1970(), backup.date(), backup.view().len());
    let backup = backup.as_of(now);
    let expired = before - backup.view().len();
    let keys = count(backup.view().len() as u64, "key", "keys");
    let writing = format!("writing {keys}");
    let progress = Progress::start(move || writing.clone());
    let restored = restore_named(backup, &data, id, above, &cluster).map_err(failure)?;
    drop(progress);
    let text = format!(
        "{keys} of revision {} restored: {} is the only member of cluster {}, from revision {}; start it with --data {}",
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
        return "the backup has no date, so keys live as long as they had left when it was made".into();
    };
    let keys = if expired == 1 { "key has" } else { "keys have" };
    let text = format!("the backup was made at {}; {expired} {keys} expired since", utc(date));
    match date > now {
        true => format!(
            "{text}. That date is in the future, so no time was counted: check the clocks of both machines"
        ),
        false => text,
    }
}

#[expect(clippy::disallowed_methods, reason = "the date of a backup is a time of day")]
fn since_1970() -> Duration {
    std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default()
}

fn failure(error: BackupError) -> Failure {
    match error {
        BackupError::File { .. } | BackupError::Damaged { .. } | BackupError::Directory(_) => {
            Failure::input(error)
        }
        error => Failure::failed(error),
    }
}
