//! `init`, which may follow the start of its node at once, and sends a backup through the
//! connection.

use std::io::{self, Read, Write};
use std::time::Duration;

use super::backoff::Backoff;
use super::{Connection, PATIENCE, State};
use crate::args::CtlArgs;
use crate::commands::unreadable;
use crate::exit::Failure;
use crate::peek;

/// The largest chunk of a backup, in bytes.
const CHUNK: u64 = 256 << 10;

/// The first bytes of a backup of any release.
const BACKUP_MAGIC: &[u8] = b"dkv-snap";

/// How long a plain `init` waits for its input. Under `ssh` or `kubectl exec -i`, that stays open
/// and silent.
const INPUT_WAIT: Duration = Duration::from_secs(1);

/// Refuses a plain `init` that is given a backup. The empty cluster would serve at once, and stand
/// in the way of the corrected command.
pub(super) fn check_input() -> Result<(), Failure> {
    if peek::stdin_begins_with(BACKUP_MAGIC, INPUT_WAIT) {
        return Err(Failure::input(
            "stdin has a backup, which a plain `init` would ignore, so no cluster was started: \
             `init --from -` starts one from that backup",
        ));
    }
    Ok(())
}

impl Connection<'_> {
    /// Connects to a node that may not have opened its socket yet.
    pub(super) fn open_once_started(args: &CtlArgs) -> Result<Connection<'_>, Failure> {
        let mut backoff = Backoff::within(args.timeout_ms.unwrap_or(PATIENCE));
        let names_a_node = args.data.is_some() || args.control.is_some();
        loop {
            match Connection::open(args) {
                Err(_) if names_a_node && backoff.pause() => {}
                opened => return opened,
            }
        }
    }

    pub(super) fn init_line(&self, name: &str) -> Vec<u8> {
        let limit = self.init_timeout.map(|limit| format!(" {}", limit.as_millis()));
        format!("attached {name}{}", limit.unwrap_or_default()).into()
    }

    /// Sends a backup for `init --from FILE`, and returns the answer.
    pub(super) fn send_backup(
        &mut self,
        backup: &mut dyn Read,
        file: &str,
        lock_wait: Option<Duration>,
    ) -> Result<String, Failure> {
        let text = |line: Vec<u8>| String::from_utf8_lossy(line.trim_ascii_end()).into_owned();
        let mut line = self.init_line("init-from");
        if let Some(wait) = lock_wait {
            line.extend(format!(" locks={}", wait.as_secs()).bytes());
        }
        let first = self.exchange(&line).map_err(|error| Failure::failed(self.give_up(&error)))?;
        if first != b"ok\n" {
            return Ok(text(first));
        }
        loop {
            let mut chunk = Vec::new();
            if let Err(error) = backup.take(CHUNK).read_to_end(&mut chunk) {
                // The node waits for the rest, and would take the next command for it.
                self.state = State::Lost;
                return Err(unreadable(file, &error));
            }
            self.send_chunk(&chunk).map_err(|error| Failure::failed(self.give_up(&error)))?;
            if chunk.is_empty() {
                break;
            }
        }
        self.read_line().map(text).map_err(|error| {
            Failure::unknown(format!(
                "{}: whether the command had its effect is not known",
                self.give_up(&error)
            ))
        })
    }

    fn send_chunk(&mut self, chunk: &[u8]) -> io::Result<()> {
        writeln!(self.stream(), "{}", chunk.len())?;
        self.stream().write_all(chunk)
    }
}
