//! Waits for a command that runs with a lock: passes signals on, follows its stops, and ends it
//! before the lock ends.

use std::io;
use std::os::unix::net::UnixStream;

use diskeyval_core::Instant;
use diskeyval_host::Clock;
use diskeyval_host::command::COMMAND_GRACE;
use nix::sys::signal::SigSet;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{
    Pid, Signal, WaitOptions, WaitStatus, getpgid, getpgrp, getpid, getsid, kill_process,
    test_kill_process, wait,
};
use signal_hook::iterator::backend::SignalDelivery;
use signal_hook::iterator::exfiltrator::WithRawSiginfo;

use super::Tenure;
use super::launch::Launcher;
use super::processes::{Descendants, ENDING};

/// How often to look whether the lock can be kept.
const LOOK: Timespec = Timespec { tv_sec: 0, tv_nsec: 100_000_000 };

/// The other signals that this process handles.
const OTHERS: [Signal; 7] = [
    Signal::USR1,
    Signal::USR2,
    Signal::ALARM,
    Signal::WINCH,
    Signal::TSTP,
    Signal::CONT,
    Signal::CHILD,
];

/// How a command has ended.
pub(super) enum Ended {
    WithLock(WaitStatus),
    /// The lock could not be kept for as long as the command ran.
    WithoutLock,
    /// The lock is lost, and only processes are left that this one may not signal, for example
    /// `process`.
    Not {
        process: i32,
    },
}

/// A running command.
pub(super) struct Supervisor {
    command: Pid,
    descendants: Descendants,
    signals: SignalDelivery<UnixStream, WithRawSiginfo>,
    clock: Clock,
    /// How the command's own process has ended.
    status: Option<WaitStatus>,
    /// The signal that has stopped the command's own process.
    stopped_by: Option<i32>,
    is_asked_to_stop: bool,
    /// The work was cut short, so the lock is needed until all processes have ended.
    is_interrupted: bool,
    /// No process may run after this time.
    kill_at: Instant,
    is_lost: bool,
}

impl Supervisor {
    /// Handles signals from now on, and lets the command begin.
    pub(super) fn new(
        launcher: Launcher,
        descendants: Descendants,
        kill_at: Instant,
    ) -> io::Result<Supervisor> {
        let handled = || ENDING.into_iter().chain(OTHERS).map(Signal::as_raw);
        let (read, write) = UnixStream::pair()?;
        let signals = SignalDelivery::with_pipe(read, write, WithRawSiginfo, handled())?;
        // The command has inherited the mask, and may change it.
        handled()
            .filter_map(|signal| signal.try_into().ok())
            .collect::<SigSet>()
            .thread_unblock()?;
        Ok(Supervisor {
            command: launcher.release()?,
            descendants,
            signals,
            clock: Clock::new(),
            status: None,
            stopped_by: None,
            is_asked_to_stop: false,
            is_interrupted: false,
            kill_at,
            is_lost: false,
        })
    }

    /// Waits until the lock is not needed any more.
    pub(super) fn wait(mut self, lock: &mut dyn Tenure) -> Ended {
        loop {
            // Before the signals: one that has ended the command has arrived here by then.
            self.reap();
            for info in self.signals.pending() {
                if let Some(signal) = Signal::from_named_raw(info.si_signo) {
                    self.pass_on(signal, is_from_terminal(signal, info.si_code));
                }
            }
            self.keep_to(lock);
            if let Some(status) = self.status
                && !self.has_work_left()
            {
                return if self.is_lost { Ended::WithoutLock } else { Ended::WithLock(status) };
            }
            if let Some(process) = self.unstoppable() {
                return Ended::Not { process };
            }
            self.follow_stop();
            // A signal interrupts this.
            let _ = poll(&mut [PollFd::new(self.signals.get_read(), PollFlags::IN)], Some(&LOOK));
        }
    }

    /// Takes note of the children that have ended or stopped, adopted ones included.
    fn reap(&mut self) {
        let changes = WaitOptions::NOHANG | WaitOptions::UNTRACED | WaitOptions::CONTINUED;
        while let Ok(Some((child, status))) = wait(changes) {
            if child == self.command && self.status.is_none() {
                self.stopped_by = status.stopping_signal();
                self.is_interrupted |= status.signaled();
                self.status = (status.exited() || status.signaled()).then_some(status);
            }
        }
    }

    fn pass_on(&mut self, signal: Signal, is_from_terminal: bool) {
        match signal {
            Signal::CHILD => return,
            Signal::TSTP => self.is_asked_to_stop = true,
            Signal::CONT => {
                self.is_asked_to_stop = false;
                // A shell continues the whole process group.
                if self.stopped_by.take().is_none() {
                    return;
                }
            }
            _ if ENDING.contains(&signal) && !self.is_interrupted => {
                // Under `nohup`, SIGHUP changes nothing.
                let processes = self.descendants.of(self.command);
                self.is_interrupted = self.status.is_some()
                    || !processes.iter().all(|process| process.ignores(signal));
            }
            _ => {}
        }
        if [Signal::USR1, Signal::USR2, Signal::ALARM].contains(&signal) {
            // The signal would kill the shell between `su` and its job. `su` would then exit, and
            // the job run on without the lock.
            let switched = self.descendants.switched_sessions(self.command);
            let running = self.running();
            return self.descendants.signal(self.command, running, signal, |process| {
                !switched.contains(&process.session)
            });
        }
        if !is_from_terminal {
            return self.signal(signal);
        }
        if ENDING.contains(&signal) {
            // No signal of the terminal reaches these sessions.
            let switched = self.descendants.switched_sessions(self.command);
            self.descendants
                .signal(self.command, None, signal, |process| switched.contains(&process.session));
        }
        // The terminal has signalled this process group. A command such as `timeout` has left it.
        if let Some(group) = self.running().and_then(|command| getpgid(Some(command)).ok())
            && group != getpgrp()
        {
            let group = group.as_raw_nonzero().get();
            self.descendants
                .signal(self.command, self.running(), signal, |process| process.group == group);
        }
    }

    /// Ends the command if the lock cannot be kept.
    fn keep_to(&mut self, lock: &mut dyn Tenure) {
        if !self.is_lost {
            let validity = lock.validity();
            let now = self.clock.now();
            self.kill_at = validity.map_or(self.kill_at, |validity| validity.kill_at);
            if validity.is_some_and(|validity| now < validity.terminate_at) {
                return;
            }
            (self.is_lost, self.is_interrupted) = (true, true);
            self.kill_at = self.kill_at.min(now + COMMAND_GRACE);
            self.signal(Signal::TERM);
            if self.stopped_by.is_some() && now < self.kill_at {
                self.signal(Signal::CONT);
            }
        }
        if self.kill_at <= self.clock.now() {
            self.signal(Signal::KILL);
        }
    }

    /// Returns a process that has outlived the lock, once SIGKILL has ended all that it can.
    fn unstoppable(&mut self) -> Option<i32> {
        if !self.is_lost || self.clock.now() < self.kill_at {
            return None;
        }
        let found = self
            .descendants
            .of(self.command)
            .into_iter()
            .filter_map(|process| Pid::from_raw(process.id));
        let left: Vec<Pid> = found.chain(self.running()).collect();
        let is_forbidden = |process: &Pid| test_kill_process(*process) == Err(Errno::PERM);
        left.first()
            .filter(|_| left.iter().all(is_forbidden))
            .map(|process| process.as_raw_nonzero().get())
    }

    fn has_work_left(&mut self) -> bool {
        // One look can miss a process whose parent ends meanwhile.
        self.is_interrupted && (0..2).any(|_| !self.descendants.of(self.command).is_empty())
    }

    /// Stops this process with the command, so that the shell gets its terminal back. Until then,
    /// the lock needs this process.
    fn follow_stop(&mut self) {
        let has_stopped = match self.stopped_by {
            // A program in raw mode reads Ctrl-Z itself, and may stop only its own process.
            Some(signal) => {
                self.is_asked_to_stop || (signal == Signal::TSTP.as_raw() && is_in_foreground())
            }
            None => self.is_asked_to_stop && self.status.is_some(),
        };
        if has_stopped && !self.is_lost {
            self.is_asked_to_stop = false;
            // A process can always signal itself.
            let _ = kill_process(getpid(), Signal::STOP);
        }
    }

    fn signal(&mut self, signal: Signal) {
        self.descendants.signal(self.command, self.running(), signal, |_| true);
    }

    /// Returns the command's own process, as long as its id cannot belong to another one.
    fn running(&self) -> Option<Pid> {
        self.status.is_none().then_some(self.command)
    }
}

/// Returns `true` if the terminal has sent this signal, and so to the whole process group.
fn is_from_terminal(signal: Signal, code: i32) -> bool {
    /// The code of a signal that no process has sent, on Linux.
    const SI_KERNEL: i32 = 0x80;

    let is_linux = cfg!(target_os = "linux");
    match signal {
        Signal::INT | Signal::QUIT | Signal::TSTP | Signal::WINCH if is_linux => code == SI_KERNEL,
        Signal::INT | Signal::QUIT | Signal::TSTP | Signal::WINCH => is_in_foreground(),
        // The leader of a session gets a hangup alone.
        Signal::HUP => is_linux && code == SI_KERNEL && getsid(None) != Ok(getpid()),
        _ => false,
    }
}

/// Returns `true` if the keys of a terminal send signals to this process.
fn is_in_foreground() -> bool {
    let terminal = std::fs::File::open("/dev/tty");
    terminal.is_ok_and(|terminal| {
        rustix::termios::tcgetpgrp(terminal).is_ok_and(|front| front == getpgrp())
    })
}
