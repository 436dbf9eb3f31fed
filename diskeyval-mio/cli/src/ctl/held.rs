//! A lock that the node holds for this process. This process counts the time itself, since the node
//! may hang.
//!
//! Each answer of the node counts from when its question was sent, so a late answer promises
//! nothing that is no longer true.

use std::io::{BufRead, Write};
use std::mem;
use std::os::fd::OwnedFd;
use std::time::Duration;

use diskeyval_core::Instant;
use diskeyval_host::Clock;
use diskeyval_host::command::{Cause, Command, Failed, Reply};
use rustix::io::{FdFlags, fcntl_dupfd_cloexec, fcntl_setfd};

use super::liveness::is_timeout;
use super::{Connection, Socket};
use crate::commands::{Place, Target};
use crate::exit::Failure;
use crate::locked::{Tenure, Validity};
use crate::verbs::Job;

/// How long a node that runs takes to answer, at most.
const ANSWERS_WITHIN: Duration = Duration::from_secs(1);

/// How long to wait for the first answer about the lock, and for its release.
const PATIENCE: Duration = Duration::from_secs(5);

/// POSIX lets scripts name the descriptors up to 9.
const FIRST_UNNAMED_DESCRIPTOR: i32 = 10;

impl Socket {
    /// Runs a command while the node holds a lock for it.
    pub(crate) fn run_with_lock(&self, job: &Job) -> Result<(), Failure> {
        let place = Place::Socket(self.clone(), Default::default());
        let mut node = self.connect(place).map_err(Failure::without_lock)?;
        let command = Command::Lock { name: job.name.clone(), wait: job.wait };
        let answer = (&mut node as &mut dyn Target).ask(&command).map_err(Failure::without_lock)?;
        let Reply::Token(token) = answer.map_err(Failure::of_lock)? else {
            return Err(Failure::of_lock(Failed::refused("the node has sent no token")));
        };
        node.answers.get_mut().leave_timeouts_to_caller();
        // This process keeps a copy until the command has ended. A sandbox may have kept the node
        // from sending it.
        let _inherited = node.answers.get_mut().descriptor.take().map(out_of_the_way);
        let clock = Clock::new();
        let lock = OfNode { node, command, clock, validity: None, asked: None, line: Vec::new() };
        job.run(token, Box::new(lock))
    }
}

struct OfNode {
    node: Connection,
    /// The command that has taken the lock.
    command: Command,
    clock: Clock,
    /// What the last answer has promised.
    validity: Option<Validity>,
    /// When the question was sent that has no answer yet.
    asked: Option<Instant>,
    /// The beginning of the next line.
    line: Vec<u8>,
}

/// What the node has sent.
enum Received {
    Line(String),
    Nothing,
    End,
}

impl OfNode {
    fn receive(&mut self, until: Instant) -> Received {
        // A socket takes no timeout of zero.
        let span = self.clock.until(until).max(Duration::from_millis(1));
        let timed = self.node.stream().set_read_timeout(Some(span));
        match timed.and_then(|()| self.node.answers.read_until(b'\n', &mut self.line)) {
            Ok(_) if self.line.ends_with(b"\n") => Received::Line(
                String::from_utf8_lossy(mem::take(&mut self.line).trim_ascii_end()).into_owned(),
            ),
            Err(error) if is_timeout(&error) => Received::Nothing,
            Ok(_) | Err(_) => Received::End,
        }
    }

    fn send(&mut self, line: &[u8]) {
        // The next read reports that the node has ended.
        let _ = self.node.stream().write_all(line);
    }

    /// Returns until when to wait for the answer to a question. Mostly there is no need to. But if
    /// this process was stopped, the last promise has run out, and the node may have renewed the
    /// lock.
    fn patience(&self, asked: Instant) -> Instant {
        match self.validity {
            None => asked + PATIENCE,
            Some(validity) if validity.terminate_at <= self.clock.now() => asked + ANSWERS_WITHIN,
            Some(_) => Instant::ZERO,
        }
    }

    /// Asks for how long the lock is held, unless a question is open.
    fn ask(&mut self) -> Option<Validity> {
        let is_open = self.asked.is_some();
        let asked = *self.asked.get_or_insert(self.clock.now());
        if !is_open {
            self.send(b"remaining\n");
        }
        let line = match self.receive(self.patience(asked)) {
            Received::Line(line) => line,
            Received::Nothing => return self.validity,
            Received::End => return None,
        };
        self.asked = None;
        let remaining = Duration::from_millis(line.strip_prefix("ok ")?.parse().ok()?);
        self.validity = Some(Validity::of(asked, remaining)?);
        // The answer to an earlier question may be old.
        if is_open { self.ask() } else { self.validity }
    }
}

impl Tenure for OfNode {
    fn validity(&mut self) -> Option<Validity> {
        self.ask()
    }

    fn release(mut self: Box<Self>) -> bool {
        self.send(b"unlock\n");
        let until = self.clock.now() + PATIENCE;
        if self.asked.is_some() {
            self.receive(until);
        }
        match self.receive(until) {
            Received::Line(line) => {
                let answer = self.node.answer(&self.command, &line);
                !answer.is_err_and(|failed| failed.cause == Cause::LockLost)
            }
            Received::Nothing => true,
            Received::End => false,
        }
    }

    fn give_up(mut self: Box<Self>) {
        self.send(b"unlock\n");
    }
}

/// Moves a descriptor above those that shell scripts redirect, and lets child processes inherit it.
fn out_of_the_way(descriptor: OwnedFd) -> OwnedFd {
    let moved = fcntl_dupfd_cloexec(&descriptor, FIRST_UNNAMED_DESCRIPTOR).ok();
    // The descriptor as it was received is inherited, too.
    moved.filter(|moved| fcntl_setfd(moved, FdFlags::empty()).is_ok()).unwrap_or(descriptor)
}
