//! `init`, which may follow the start of its node at once, and sends a backup through the
//! connection.

use std::io::{self, Read, Write};
use std::time::Duration;

use super::backoff::Backoff;
use diskeyval_host::command::{Answer, Command};

use super::{Connection, Socket, State};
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
pub(crate) fn check_input_of_init() -> Result<(), Failure> {
    if peek::stdin_begins_with(BACKUP_MAGIC, INPUT_WAIT) {
        return Err(Failure::input(
            "stdin has a backup, which a plain `init` would ignore, so no cluster was started: \
             `init --from -` starts one from that backup",
        ));
    }
    Ok(())
}

impl Socket {
    /// Waits for a node that may not have opened its socket yet.
    pub(crate) fn await_start(&self) {
        let mut backoff = Backoff::within(self.patience());
        while self.answers().is_err() && backoff.pause() {}
    }
}

impl Connection {
    /// Sends a backup for `init --from FILE`, and returns the answer.
    pub(super) fn send_backup(
        &mut self,
        backup: &mut dyn Read,
        file: &str,
        lock_wait: Option<Duration>,
    ) -> Result<Answer, Failure> {
        let command = Command::InitFrom { timeout: self.socket.timeout, lock_wait };
        let first = self.exchange(&command.line()).and_then(|begun| self.finish_line(begun));
        let first = first.map_err(|error| Failure::failed(self.give_up(&error)))?;
        if let Err(failed) = self.answer(&command, &first) {
            return Ok(Err(failed));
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
        let line =
            self.finish_line(Vec::new()).map_err(|error| self.without_answer(&command, &error))?;
        Ok(self.answer(&command, &line))
    }

    fn send_chunk(&mut self, chunk: &[u8]) -> io::Result<()> {
        writeln!(self.stream(), "{}", chunk.len())?;
        self.stream().write_all(chunk)
    }
}
