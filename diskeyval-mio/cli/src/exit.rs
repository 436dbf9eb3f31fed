//! Errors of the command: one line on stderr, and an exit code.

#![cfg_attr(not(unix), expect(dead_code, reason = "only Unix runs commands with locks"))]

use std::fmt::Display;
use std::io;
use std::process::ExitCode;

use diskeyval_host::command::{Cause, Failed, FailureKind, Reply};
use diskeyval_mio::{BackupError, Fault};

use crate::log;

/// The operation has failed.
const FAILED: u8 = 1;
/// The input is invalid.
const BAD_INPUT: u8 = 2;
/// The node was removed from its cluster.
const REMOVED: u8 = 3;
/// Data would be lost, and that was not accepted.
const NOT_ACCEPTED: u8 = 4;

/// The store is not as the command expects it.
const NOT_SO: u8 = 5;
/// It is unknown whether the command took effect.
const UNKNOWN: u8 = 6;
/// The node has halted, and would do so again after a restart.
const HALTED: u8 = 7;
/// The cluster serves, and something is wrong.
const DEGRADED: u8 = 8;

// The exit codes of `lock` stay out of the way of the command's own, as those of
// `timeout` and `env` do.

/// The lock was lost while the command ran.
const LOCK_LOST: u8 = 123;
/// The lock was not free in time.
const NOT_FREE: u8 = 124;
/// The lock could not be requested.
const NO_LOCK: u8 = 125;
/// The command cannot be run.
const NOT_RUN: u8 = 126;
/// There is no such command.
const NOT_FOUND: u8 = 127;
/// What a shell reports of a command that SIGINT has ended.
#[cfg(unix)]
const INTERRUPTED: u8 = 130;

/// Replies of a node that are no success.
#[derive(Clone, Copy, Debug)]
#[repr(u8)]
pub(crate) enum Answered {
    Refused = FAILED,
    NotSo = NOT_SO,
    Degraded = DEGRADED,
}

/// The reason why the command ends, with its exit code.
#[derive(Debug)]
pub struct Failure {
    code: u8,
    why: String,
    /// `why` is an answer that was printed already.
    is_printed: bool,
    /// This process has to die of SIGINT.
    is_interrupted: bool,
}

impl Failure {
    fn new(code: u8, why: impl Display) -> Failure {
        Failure { code, why: why.to_string(), is_printed: false, is_interrupted: false }
    }

    /// The operation has failed. It may succeed at another time or place.
    pub fn failed(why: impl Display) -> Failure {
        Failure::new(FAILED, why)
    }

    /// The input is invalid: options, names, configuration or certificates.
    pub fn input(why: impl Display) -> Failure {
        Failure::new(BAD_INPUT, why)
    }

    /// The node was removed from its cluster.
    pub(crate) fn removed(why: impl Display) -> Failure {
        Failure::new(REMOVED, why)
    }

    /// The node has halted.
    pub(crate) fn halted(fault: &Fault) -> Failure {
        // A restart reads the state anew, and tries the disk again.
        let code =
            if matches!(fault, Fault::Storage(_) | Fault::Corrupted { .. } | Fault::Crashed { .. })
            {
                FAILED
            } else {
                HALTED
            };
        Failure::new(code, format!("the node has halted: {fault}"))
    }

    /// Nothing was done, because data would be lost.
    pub(crate) fn not_accepted(why: impl Display) -> Failure {
        Failure::new(NOT_ACCEPTED, why)
    }

    /// It is unknown whether a command took effect.
    pub(crate) fn unknown(why: impl Display) -> Failure {
        Failure::new(UNKNOWN, why)
    }

    /// A reply that was printed already is no success.
    pub(crate) fn answered(code: Answered, reply: &Reply) -> Failure {
        Failure::new(code as u8, reply).printed()
    }

    /// A node has not carried out a command, or may not have.
    pub(crate) fn of(failed: &Failed) -> Failure {
        match failed.kind {
            FailureKind::Refused => Failure::new(FAILED, failed),
            FailureKind::Unknown => Failure::new(UNKNOWN, failed),
            FailureKind::Invalid => Failure::new(BAD_INPUT, &failed.why),
        }
    }

    /// The same failure, whose reason was printed already.
    pub(crate) fn printed(self) -> Failure {
        Failure { is_printed: true, ..self }
    }

    /// Returns the failure as an answer, unless it was printed as one.
    pub(crate) fn unprinted(self) -> Option<Failed> {
        (!self.is_printed && !self.is_success()).then(|| self.into_failed())
    }

    pub(crate) fn into_failed(self) -> Failed {
        let why = without_pem(&self.why);
        match self.code {
            BAD_INPUT => Failed::invalid(why),
            UNKNOWN => Failed::unknown(why.trim_prefix("unknown: ")),
            _ => Failed::refused(why.trim_prefix("refused: ")),
        }
    }

    /// Returns `true` if the store is only not as the command expects it.
    pub(crate) fn is_not_so(&self) -> bool {
        self.code == NOT_SO
    }

    /// A command was run, and ended with this code.
    pub(crate) fn of_command(code: u8) -> Failure {
        Failure::new(code, "")
    }

    /// SIGINT has ended a command that was run.
    #[cfg(unix)]
    pub(crate) fn interrupted() -> Failure {
        Failure { is_interrupted: true, ..Failure::of_command(INTERRUPTED) }
    }

    /// The lock was lost while a command ran.
    pub(crate) fn lock_lost(why: impl Display) -> Failure {
        Failure::new(LOCK_LOST, why)
    }

    /// The lock was not taken, so the command was not run.
    pub(crate) fn of_lock(failed: Failed) -> Failure {
        match failed.cause {
            Cause::LockBusy => Failure::new(NOT_FREE, failed.why),
            _ => Failure::new(NO_LOCK, failed),
        }
    }

    /// The command for which there is a lock cannot be run.
    pub(crate) fn not_run(program: &str, error: &io::Error) -> Failure {
        let code = if error.kind() == io::ErrorKind::NotFound { NOT_FOUND } else { NOT_RUN };
        Failure::new(code, format!("cannot run {program}: {error}"))
    }

    /// The same failure, before a command could be run with a lock.
    pub(crate) fn without_lock(self) -> Failure {
        Failure { code: NO_LOCK, ..self }
    }

    /// The same failure, after the command has had its effect.
    pub(crate) fn after_an_effect(self) -> Failure {
        Failure::unknown(format!("{}; the command was carried out", self.why))
    }

    /// The same failure, with more to say.
    pub(crate) fn and(self, more: &str) -> Failure {
        Failure { why: format!("{}; {more}", self.why), ..self }
    }

    /// Returns `true` if the command only ends early, since its reader has had enough.
    pub(crate) fn is_success(&self) -> bool {
        self.code == 0
    }

    /// Prints the error to stderr.
    pub(crate) fn report(&self) -> ExitCode {
        #[cfg(unix)]
        if self.is_interrupted {
            // A shell takes an exit code for a sign that the program has dealt with Ctrl-C, and
            // goes on with its script.
            let _ = signal_hook::low_level::emulate_default_handler(signal_hook::consts::SIGINT);
        }
        if !self.why.is_empty() && !self.is_printed {
            log::error(&without_pem(&self.why));
        }
        ExitCode::from(self.code)
    }

    /// Prints the error of one among several commands to stderr, with the number of its line.
    /// Returns only its exit code.
    pub(crate) fn report_line(self, number: Option<u64>) -> Failure {
        match number {
            Some(number) if self.code != NOT_SO => {
                log::error(&format!("line {number}: {}", without_pem(&self.why)))
            }
            _ => _ = self.report(),
        }
        Failure::of_command(self.code)
    }
}

impl From<BackupError> for Failure {
    fn from(error: BackupError) -> Failure {
        Failure::failed(error)
    }
}

/// Removes PEM data: an error may quote its input, and that may be a private key.
fn without_pem(why: &str) -> String {
    let Some((before, pem)) = why.split_once("-----BEGIN ") else { return why.to_owned() };
    let after = pem.rsplit_once("-----END ").and_then(|(_, end)| end.split_once("-----"));
    format!("{before}(PEM text, not shown){}", after.map_or("", |(_, after)| after))
}

#[cfg(test)]
mod tests {
    use diskeyval_core::Index;

    use super::*;

    #[test]
    fn only_a_halt_that_no_restart_mends_has_a_code_of_its_own() {
        let code = |fault: Fault| Failure::halted(&fault).code;
        assert_eq!([Fault::Diverged { at: Index(1) }, Fault::Superseded].map(code), [7, 7]);
        assert_eq!(code(Fault::Corrupted { at: Index(1) }), 1);
        assert_eq!(code(Fault::Crashed { why: "a panic".into() }), 1);
    }
}
