//! A lock that the node holds for this process. This process counts the time itself, since the node may hang.
//!
//! Each answer of the node counts from when its question was sent, so a late answer promises nothing that is no longer true.

use std::io::{BufRead, Write};
use std::mem;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;

use diskeyval_core::Instant;
use diskeyval_host::Clock;
use diskeyval_host::command::{COMMAND_GRACE, lock_lost_reply};
use rustix::io::{FdFlags, fcntl_dupfd_cloexec, fcntl_setfd};

use super::Connection;
use super::attached::IS_OLDER;
use super::liveness::{ask_once, is_timeout};
use crate::exit::Failure;
use crate::locked::{Job, Tenure, Validity};

/// What a node answers that holds locks for commands, but does not say for how long.
const IS_UNTIMED: &[u8] = br#"error: "timed" is no command"#;

/// How long a node that runs takes to answer, at most.
const ANSWERS_WITHIN: Duration = Duration::from_secs(1);

/// How long to wait for the first answer about the lock, and for its release.
const PATIENCE: Duration = Duration::from_secs(5);

/// The time that a command has to end if a node is silent that does not say for how long it holds the lock.
const SHORT_GRACE: Duration = Duration::from_secs(2);

/// How often such a node has to show that it runs.
const PROBE_EVERY: Duration = Duration::from_millis(250);

/// POSIX lets scripts name the descriptors up to 9.
const FIRST_UNNAMED_DESCRIPTOR: i32 = 10;

impl Connection<'_> {
    /// Runs a command while the node holds a lock for it.
    pub(super) fn with_lock(mut self, job: &Job<'_>) -> Result<(), Failure> {
        let mut ask = |how: &[u8]| {
            self.exchange(&[how, &job.line].concat())
                .map_err(|error| Failure::failed(self.lose(&error)).without_lock())
        };
        let mut answer = ask(b"attached timed ")?;
        let is_untimed = answer.starts_with(IS_UNTIMED);
        if is_untimed {
            answer = ask(b"attached ")?;
        }
        let text = String::from_utf8_lossy(&answer);
        let text = text.trim_end();
        match text.strip_prefix("ok ").map(str::parse) {
            Some(Ok(token)) => {
                let signs_of_life = is_untimed.then(|| probe(self.socket.clone())).transpose()?;
                self.answers.get_mut().leave_timeouts_to_caller();
                // This process keeps a copy until the command has ended. A node of 0.1.7 sends none.
                let _inherited = self.answers.get_mut().descriptor.take().map(out_of_the_way);
                let lock = OfNode {
                    node: self,
                    lock_lost_reply: lock_lost_reply(&job.name),
                    clock: Clock::new(),
                    validity: None,
                    asked: None,
                    line: Vec::new(),
                    signs_of_life,
                };
                job.run(token, Box::new(lock))
            }
            _ if answer.starts_with(IS_OLDER) => {
                let why =
                    "the node is of an older version, which cannot hold a lock for a command: update it";
                Err(Failure::failed(why).without_lock())
            }
            _ if text == job.not_free() => Err(Failure::not_free(text)),
            _ => Err(Failure::failed(text).without_lock()),
        }
    }
}

struct OfNode<'a> {
    node: Connection<'a>,
    /// What the node says if the lock is lost.
    lock_lost_reply: String,
    clock: Clock,
    /// What the last answer has promised.
    validity: Option<Validity>,
    /// When the question was sent that has no answer yet.
    asked: Option<Instant>,
    /// The beginning of the next line.
    line: Vec<u8>,
    /// Of a node that does not say for how long it holds the lock: the times after which it still ran.
    signs_of_life: Option<Receiver<Instant>>,
}

/// What the node has sent.
enum Received {
    Line(String),
    Nothing,
    End,
}

impl OfNode<'_> {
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

    /// Returns until when to wait for the answer to a question. Mostly there is no need to. But if this process was stopped, the
    /// last promise has run out, and the node may have renewed the lock.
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
        self.validity = Some(match line.strip_prefix("ok")?.trim_start() {
            "" => not_ending(asked),
            millis => Validity::of(asked, Duration::from_millis(millis.parse().ok()?))?,
        });
        // The answer to an earlier question may be old.
        if is_open { self.ask() } else { self.validity }
    }

    /// Takes the silence of a node that runs as a promise. Such a node says in time that the lock is ending, and nothing else.
    fn listen(&mut self) -> Option<Validity> {
        let begun = self.clock.now();
        while let Ok(asked) =
            self.signs_of_life.as_ref()?.recv_timeout(self.clock.until(self.patience(begun)))
        {
            self.validity = Some(not_ending(asked));
        }
        matches!(self.receive(Instant::ZERO), Received::Nothing).then_some(self.validity)?
    }
}

impl Tenure for OfNode<'_> {
    fn validity(&mut self) -> Option<Validity> {
        if self.signs_of_life.is_some() { self.listen() } else { self.ask() }
    }

    fn release(mut self: Box<Self>) -> bool {
        self.send(b"unlock\n");
        let until = self.clock.now() + PATIENCE;
        if self.asked.is_some() {
            self.receive(until);
        }
        match self.receive(until) {
            Received::Line(line) => line != self.lock_lost_reply,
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

/// Returns the validity of a lock that was not ending at this time.
fn not_ending(at: Instant) -> Validity {
    Validity { terminate_at: at + (COMMAND_GRACE - SHORT_GRACE), kill_at: at + COMMAND_GRACE }
}

/// Sends commands to a node, and returns when those were sent that it answers. Connecting can block, so a thread does that.
fn probe(socket: PathBuf) -> Result<Receiver<Instant>, Failure> {
    let (sender, receiver) = mpsc::channel();
    let clock = Clock::new();
    let probe = move || {
        loop {
            let asked = clock.now();
            if ask_once(&socket, "leader").is_ok_and(|answer| !answer.is_empty())
                && sender.send(asked).is_err()
            {
                return;
            }
            thread::sleep(PROBE_EVERY);
        }
    };
    let started = thread::Builder::new().name("probe".to_owned()).spawn(probe);
    started.map(|_| receiver).map_err(|error| Failure::failed(error).without_lock())
}
