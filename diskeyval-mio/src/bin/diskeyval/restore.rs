//! `restore`: creates the directory of a node from a backup.

use std::io::{self, Write};
use std::time::Duration;

use diskeyval_core::record::utc;
use diskeyval_mio::{BackupError, read_backup, restore};

use crate::args::RestoreArgs;
use crate::exit::Failure;

pub(crate) fn run(args: RestoreArgs) -> Result<(), Failure> {
    let RestoreArgs { from, data, id, above } = args;
    let backup = read_backup(from).map_err(failure)?;
    let (now, date, before) = (since_1970(), backup.date(), backup.view().len());
    let backup = backup.as_of(now);
    let keys = backup.view().len();
    let restored = restore(backup, &data, id, above).map_err(failure)?;
    let text = format!(
        "{keys} keys of revision {} restored: {} is the only member of cluster {}, from revision {}; start it with --data {}",
        restored.kept,
        restored.node,
        restored.cluster,
        restored.revision,
        data.display()
    );
    // Stdout may be closed.
    let _ = writeln!(io::stdout(), "{text}\n{}", age(date, now, before - keys));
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
