//! Starts a command with the surroundings that this process was started with.
//!
//! This program runs once more, as a launcher, which stops itself and then becomes the command.
//! While the launcher is stopped, its parent installs signal handlers. So the command inherits the
//! original dispositions, and no signal for it is lost.

use std::ffi::{CString, OsString};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, io};

use rustix::io::retry_on_intr;
use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, getegid, getgid, getpid, getppid, kill_process, waitid,
};

use super::processes::parent_passes_on_ignored_sigpipe;
use crate::allocator;
use crate::exit::Failure;

/// The first argument of a launcher. The id of its parent, the disposition of SIGPIPE and the
/// command follow.
const LAUNCH: &str = "launch-with-lock";

/// The disposition of SIGPIPE if the command has to ignore it.
const IGNORED: &str = "ignored";

/// A launcher that has not become the command yet.
pub(super) struct Launcher(Pid);

impl Launcher {
    /// Starts a launcher, with one more environment variable.
    pub(super) fn start(
        program: &OsString,
        args: &[OsString],
        variable: (&str, String),
    ) -> io::Result<Launcher> {
        let sigpipe = if parent_passes_on_ignored_sigpipe() { IGNORED } else { "default" };
        let mut command = Command::new(this_program()?);
        command
            .args([LAUNCH, &getpid().as_raw_nonzero().to_string(), sigpipe])
            .arg(program)
            .args(args);
        if getgid() == getegid() {
            // Changes nothing, but makes the standard library fork. The `posix_spawn` of glibc
            // leaves two signals ignored.
            command.gid(getgid().as_raw());
        }
        allocator::restore_huge_pages()?;
        command.envs([variable]).spawn().map(|child| Launcher(Pid::from_child(&child)))
    }

    /// Lets the launcher become the command, and returns the id of its process, which may have
    /// ended.
    pub(super) fn release(self) -> io::Result<Pid> {
        let changes = WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        loop {
            let status = retry_on_intr(|| waitid(WaitId::Pid(self.0), changes))?;
            let Some(stopped_by) = status.and_then(|status| status.stopping_signal()) else {
                return Ok(self.0);
            };
            kill_process(self.0, Signal::CONT)?;
            // The keyboard may have stopped the launcher before.
            if stopped_by == Signal::STOP.as_raw() {
                return Ok(self.0);
            }
        }
    }
}

/// Becomes a command if this process is a launcher. Returns only if it is none, or with the reason
/// why the command cannot be run.
pub(crate) fn launch_if_asked() -> Result<(), Failure> {
    let words: Vec<OsString> = env::args_os().skip(1).collect();
    let [first, parent, sigpipe, program, args @ ..] = &words[..] else { return Ok(()) };
    if first != LAUNCH {
        return Ok(());
    }
    let prepared = allocator::restore_huge_pages().and_then(|()| wait_for_parent(parent));
    let Err(error) = prepared.and_then(|()| match sigpipe == IGNORED {
        true => execute_ignoring_sigpipe(program, args),
        false => Err(Command::new(program).args(args).exec()),
    });
    Err(Failure::not_run(&program.to_string_lossy(), &error))
}

fn wait_for_parent(parent: &OsString) -> io::Result<()> {
    // SIGKILL cannot be passed on, and nobody would be left to end the command when its lock is
    // lost.
    #[cfg(target_os = "linux")]
    rustix::process::set_parent_process_death_signal(Some(Signal::KILL))?;
    if *parent != *Pid::as_raw(getppid()).to_string() {
        return Err(io::Error::other("the process that holds the lock has ended"));
    }
    Ok(kill_process(getpid(), Signal::STOP)?)
}

/// A Rust program ignores SIGPIPE, and the standard library would restore the default for the
/// command.
fn execute_ignoring_sigpipe(program: &OsString, args: &[OsString]) -> io::Result<!> {
    let words = [program].into_iter().chain(args).map(|word| CString::new(word.as_bytes()));
    let words = words.collect::<Result<Vec<_>, _>>()?;
    nix::unistd::execvp(&words[0], &words).map_err(io::Error::from)
}

fn this_program() -> io::Result<PathBuf> {
    // This link still works if an upgrade has replaced the file during the wait for the lock.
    let running = Path::new("/proc/self/exe");
    match running.exists() {
        true => Ok(running.to_owned()),
        false => env::current_exe()
            .or_else(|error| env::args_os().next().map(PathBuf::from).ok_or(error)),
    }
}
