//! Makes the file to which a shell has redirected stdout private, before stored data or a secret is
//! in it. The shell has created that file by the umask, which mostly lets all users read it.
//!
//! | Stdout | Stored data | A secret |
//! |---|---|---|
//! | `> FILE` | private | private |
//! | `>> FILE` | stays: other programs may read or write such a log | private if it is empty |
//! | a pipe, a terminal, a device | stays | stays |
//! | a file whose mode cannot be changed | a warning | refused |

use std::io;
use std::sync::Once;

use diskeyval_host::io_error_text;

use crate::exit::Failure;
use crate::log;

/// Prepares stdout for keys or values.
pub(crate) fn before_data() {
    static PREPARED: Once = Once::new();
    PREPARED.call_once(|| {
        // After `sudo -u`, the file belongs to the caller. A refusal would end their backups.
        if exposed().is_some_and(|file| !file.is_appended)
            && let Err(error) = make_private()
        {
            log::warning(&cannot_change(&error, "run `umask 077` before you redirect"));
        }
    });
}

/// Prepares stdout for a secret.
pub(crate) fn before_secret() -> Result<(), Failure> {
    // A running node may read a file of secrets through its group, so a rotation keeps the mode.
    if exposed().is_none_or(|file| file.is_appended && !file.is_empty) {
        return Ok(());
    }
    make_private()
        .map_err(|error| Failure::failed(cannot_change(&error, "run `diskeyval secret FILE`")))
}

fn cannot_change(error: &io::Error, remedy: &str) -> String {
    format!(
        "stdout is a file that other users can open, and its mode cannot be changed: {}; {remedy}",
        io_error_text(error)
    )
}

/// A regular file that other users can open.
struct Exposed {
    is_appended: bool,
    is_empty: bool,
}

fn exposed() -> Option<Exposed> {
    cfg_select! {
        unix => {
            use rustix::fs::{FileType, Mode, OFlags, fcntl_getfl, fstat};

            let file = fstat(io::stdout()).ok()?;
            let is_shared = Mode::from_raw_mode(file.st_mode).intersects(Mode::RWXG | Mode::RWXO);
            (FileType::from_raw_mode(file.st_mode).is_file() && is_shared).then(|| Exposed {
                is_appended: fcntl_getfl(io::stdout())
                    .is_ok_and(|flags| flags.contains(OFlags::APPEND)),
                is_empty: file.st_size == 0,
            })
        }
        _ => None,
    }
}

fn make_private() -> io::Result<()> {
    cfg_select! {
        unix => {
            use rustix::fs::{Mode, fchmod};
            Ok(fchmod(io::stdout(), Mode::RUSR | Mode::WUSR)?)
        }
        _ => Ok(()),
    }
}
