//! `lock NAME [WAIT] PROGRAM…`: runs a command while a lock is held.

mod launch;
mod processes;
mod supervisor;

use std::time::Duration;

use diskeyval_core::Instant;
use diskeyval_host::command::{COMMAND_GRACE, text};
use diskeyval_host::{Clock, Lock, wait};
use diskeyval_mio::{Error, Refusal};
use signal_hook::consts::SIGINT;

use crate::exit::Failure;
use crate::verbs::Job;
use launch::Launcher;
pub(crate) use launch::launch_if_asked;
use processes::Descendants;
use supervisor::{Ended, Supervisor};

/// The environment variable with the fencing token.
const TOKEN: &str = "DISKEYVAL_LOCK_TOKEN";

/// A lock that is held for a command.
pub(crate) trait Tenure {
    /// Returns until when the command may run if the lock is not renewed any more; `None` if the
    /// lock is lost.
    fn validity(&mut self) -> Option<Validity>;

    /// Releases the lock. Returns `false` if it was lost before.
    fn release(self: Box<Self>) -> bool;

    /// Releases the lock, and does not wait for a node that may hang.
    fn give_up(self: Box<Self>);
}

/// When a command has to get SIGTERM and SIGKILL, so that it has ended before another process can
/// have the lock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Validity {
    pub(crate) terminate_at: Instant,
    pub(crate) kill_at: Instant,
}

impl Validity {
    /// Returns the validity of a lock that had this much time left; `None` if it had none.
    pub(crate) fn of(at: Instant, remaining: Duration) -> Option<Validity> {
        let terminate_at = at + remaining.saturating_sub(COMMAND_GRACE);
        (!remaining.is_zero()).then_some(Validity { terminate_at, kill_at: at + remaining })
    }
}

/// A lock of this process.
impl Tenure for Lock {
    fn validity(&mut self) -> Option<Validity> {
        Validity::of(Clock::new().now(), self.lease().remaining())
    }

    fn release(self: Box<Self>) -> bool {
        // Without an answer the lock ends with its time to live, and the command had it all the
        // time.
        wait(self.unlock()) != Err(Error::Refused(Refusal::LeaseEnded))
    }

    fn give_up(self: Box<Self>) {
        drop(self);
    }
}

impl Job {
    /// Runs the command, and releases the lock. If that cannot be kept, the command is ended
    /// before.
    pub(crate) fn run(&self, token: u64, mut lock: Box<dyn Tenure + '_>) -> Result<(), Failure> {
        let (name, program) = (text::escape(&self.name), self.program.to_string_lossy());
        let Some(validity) =
            lock.validity().filter(|validity| Clock::new().now() < validity.terminate_at)
        else {
            lock.give_up();
            let why = format!("the lock \"{name}\" was lost before {program} was started");
            return Err(Failure::failed(why).without_lock());
        };
        let descendants = Descendants::adopt();
        let supervisor = Launcher::start(&self.program, &self.args, (TOKEN, token.to_string()))
            .and_then(|launcher| Supervisor::new(launcher, descendants, validity.kill_at));
        let ended = match supervisor {
            Ok(supervisor) => supervisor.wait(&mut *lock),
            Err(error) => {
                lock.give_up();
                return Err(Failure::not_run(&program, &error));
            }
        };
        let lost =
            || Failure::lock_lost(format!("the lock \"{name}\" was lost before {program} ended"));
        let status = match ended {
            Ended::WithLock(status) => lock.release().then_some(status).ok_or_else(lost)?,
            Ended::WithoutLock => {
                lock.give_up();
                return Err(lost());
            }
            Ended::Not { process } => {
                // What is left of the lock still keeps others out.
                std::mem::forget(lock);
                return Err(Failure::lock_lost(format!(
                    "the lock \"{name}\" was lost, but {program} runs on, since this user is not \
                     permitted to signal its process {process}: end that process, and run `lock` \
                     as a user who can"
                )));
            }
        };
        match (status.exit_status(), status.terminating_signal()) {
            (Some(0), _) => Ok(()),
            (_, Some(SIGINT)) => Err(Failure::interrupted()),
            (code, signal) => {
                let code = code.or(signal.map(|signal| 128 + signal));
                Err(Failure::of_command(
                    code.and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX),
                ))
            }
        }
    }
}
