//! One connection of the control socket: its commands, and the lock or backup that depends on it.
//!
//! Each line is a command (`command/wire.rs`), and each answer is a line. These differ:
//!
//! - A [framed](Command::is_framed) answer has lines with the length of a chunk, each followed by
//!   that many bytes, and then its line.
//! - [`Command::Lock`] answers `ok TOKEN`, and a [descriptor](JobDescriptor) comes with that. The
//!   caller holds the lock until it sends `unlock`. It counts the time itself, and so notices a
//!   node that hangs: the node answers each line `remaining` with `ok MILLISECONDS`, for which the
//!   lock is held at least. If the caller leaves without `unlock`, its command may still run: the
//!   lock lasts until that descriptor is closed, and then for its time to live.
//! - After [`Command::InitFrom`], the node answers `ok`, and the caller sends a backup in such
//!   chunks, the last of which is empty. The answer follows.
//!
//! A caller that reads slowly can be [cut off](crate::command::CUT_OFF). That refusal takes the
//! place of the next chunk. In JSON, it follows the last value, and the connection closes without
//! a line feed.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::thread;
use std::time::{Duration, Instant};

use diskeyval_proto::{Error, Refusal};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::job_descriptor::JobDescriptor;
use super::{ControlStream, wait};
use crate::api::handle::{self, Handle, Lock};
use crate::command::line::Line;
use crate::command::{
    Answer, Awaited, COMMAND_LOCK_TTL, Cause, Command, Conversation, Failed, Piece, Reply, hold,
    init_from, read_command, text, wait_for_start,
};
use crate::net::file_limit::{ConnectionKind, check_file_limit};
use crate::ports::connections::Connection;

/// The interval at which to check whether a lock has ended.
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The other end of a connection.
pub(super) struct Caller<'s> {
    stream: &'s ControlStream,
    input: BufReader<&'s Connection<ControlStream>>,
    /// The longest command, in bytes.
    longest: usize,
    connection: &'s Connection<ControlStream>,
    /// Marks the lines of the log that its commands cause.
    span: tracing::Span,
    is_named: bool,
    conversation: Conversation,
}

impl<'s> Caller<'s> {
    pub(super) fn new(
        connection: &'s Connection<ControlStream>,
        node: Handle,
        longest: usize,
    ) -> Caller<'s> {
        let span =
            tracing::warn_span!(target: crate::log::HANDLE, "ctl", by = tracing::field::Empty);
        Caller {
            stream: connection.stream(),
            input: BufReader::new(connection),
            longest,
            connection,
            span,
            is_named: false,
            conversation: Conversation::with(node.into()),
        }
    }

    /// Answers commands until `shutdown`, or the end of the input.
    pub(super) fn serve(mut self) -> io::Result<()> {
        let stream = self.stream;
        let _in_span = self.span.clone().entered();
        loop {
            let command = match self.read_line()? {
                Line::End => return Ok(()),
                Line::Whole(line) => Command::of_line(&line),
                Line::TooLong => {
                    let why = format!("the line is longer than {} bytes", self.longest);
                    Err(Failed::invalid(why).by(Cause::TooLarge))
                }
            };
            let is_last = command == Ok(Command::Shutdown);
            match command {
                Ok(command) => self.carry_out(command, &|| !has_left(stream))?,
                Err(failed) => self.send_answer(&Err(failed))?,
            }
            if is_last {
                return Ok(());
            }
        }
    }

    fn read_line(&mut self) -> io::Result<Line> {
        read_command(&mut self.input, self.longest, &|| {
            !has_left(self.stream) && !self.connection.is_closed()
        })
    }

    /// Frees the place of this connection for short commands. Returns `false` if there is no other
    /// place for it.
    fn set_waiting(&self) -> bool {
        check_file_limit(self.stream, ConnectionKind::Program).is_ok()
            && self.connection.set_waiting()
    }

    fn carry_out(&mut self, command: Command, is_connected: Awaited<'_>) -> io::Result<()> {
        match &command {
            Command::Introduce { name } if !std::mem::replace(&mut self.is_named, true) => {
                let name = String::from_utf8_lossy(&name[..name.len().min(128)]);
                self.span.record("by", text::one_line(&name));
            }
            Command::Changes { within, .. } if !within.is_zero() && !self.set_waiting() => {
                return self.send_answer(&Err(Failed::refused(
                    "too many callers watch this node: end some, or raise its limit of open files",
                )));
            }
            Command::InitFrom { timeout, lock_wait } => {
                self.send_answer(&Ok(Reply::Done))?;
                let mut backup = Chunks { input: &mut self.input, left: Some(0) };
                let node = self.conversation.node();
                let answer = init_from(node, &mut backup, (*timeout, *lock_wait), is_connected);
                // The rest of a damaged backup must not be taken for commands.
                io::copy(&mut backup, &mut io::sink())?;
                return self.send_answer(&answer);
            }
            Command::Lock { .. } if !wait_for_start(self.conversation.node(), is_connected) => {
                return Ok(());
            }
            Command::Lock { name, wait } => {
                self.set_waiting();
                return match hold(self.conversation.node(), name, *wait, is_connected) {
                    Ok(lock) => self.hold(name, lock),
                    Err(failed) => self.send_answer(&Err(failed)),
                };
            }
            _ => {}
        }
        let (is_framed, mut is_in_line) = (command.is_framed(), false);
        let mut piece = self.conversation.begin(command, is_connected);
        loop {
            match piece {
                Piece::Chunk(bytes) if is_framed => self.send_chunk(&bytes)?,
                Piece::Chunk(bytes) => {
                    is_in_line = true;
                    self.stream.write_all(&bytes)?;
                }
                // Without a line feed, no caller takes the line for whole.
                Piece::End(Err(failed)) if is_in_line => {
                    self.stream.write_all(format!(" {failed}").as_bytes())?;
                    return Err(ErrorKind::OutOfMemory.into());
                }
                Piece::End(answer) => return self.send_answer(&answer),
            }
            piece = self.conversation.next_piece();
        }
    }

    /// Holds a lock until the caller releases it, or has left and the work can be taken for ended.
    fn hold(&mut self, name: &[u8], lock: Lock) -> io::Result<()> {
        let token = lock.token();
        let descriptor = JobDescriptor::send(self.stream, format!("ok {token}\n").as_bytes())?;
        let line = self.report_remaining(&lock);
        if !matches!(line, Ok(Line::Whole(line)) if line == b"unlock") {
            outlast_job(&lock, &descriptor);
            return Err(io::ErrorKind::ConnectionAborted.into());
        }
        self.send_answer(&match handle::wait(lock.unlock()) {
            Ok(()) => Ok(Reply::Token(token)),
            Err(Error::Refused(Refusal::LeaseEnded)) => Err(Failed::lock_lost(name)),
            Err(error) => Err(error.into()),
        })
    }

    /// Answers each `remaining`, and returns the first other line.
    fn report_remaining(&mut self, lock: &Lock) -> io::Result<Line> {
        loop {
            // While it reads, a connection counts as idle, and may be closed for another one.
            if self.input.buffer().is_empty() {
                wait(&[self.stream], None);
            }
            match self.read_line()? {
                Line::Whole(line) if line == b"remaining" => {
                    // The caller may have sent `unlock`, and left without this answer.
                    let _ = self.send_line(&format!("ok {}", lock.lease().remaining().as_millis()));
                }
                line => return Ok(line),
            }
        }
    }

    fn send_chunk(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.send_line(&format!("{}", bytes.len()))?;
        self.stream.write_all(bytes)
    }

    fn send_answer(&mut self, answer: &Answer) -> io::Result<()> {
        answer.as_ref().err().into_iter().for_each(|failed| self.conversation.note(failed));
        self.send_line(&Reply::line_of(answer))
    }

    fn send_line(&mut self, line: &str) -> io::Result<()> {
        self.stream.write_all(format!("{line}\n").as_bytes())
    }
}

/// The bytes that a caller sends in chunks.
struct Chunks<'i, R> {
    input: &'i mut R,
    /// The unread bytes of the present chunk; `None` after the last one.
    left: Option<u64>,
}

impl<R: BufRead> Read for Chunks<'_, R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.left == Some(0) {
            let mut line = String::new();
            self.input.take(24).read_line(&mut line)?;
            let length = line.trim_end().parse().map_err(|_| ErrorKind::InvalidData)?;
            self.left = (length > 0).then_some(length);
        }
        let Some(left) = &mut self.left else { return Ok(0) };
        match self.input.take(*left).read(into)? {
            0 => Err(ErrorKind::UnexpectedEof.into()),
            read => {
                *left -= read as u64;
                Ok(read)
            }
        }
    }
}

/// Waits while processes of a command have its descriptor, and then for the time to live, since
/// others may have closed it and work on.
fn outlast_job(lock: &Lock, descriptor: &JobDescriptor) {
    while !lock.lease().is_void() && !descriptor.wait_closed(LOCK_POLL_INTERVAL) {}
    let closed_at = Instant::now();
    while !lock.lease().is_void() && closed_at.elapsed() < COMMAND_LOCK_TTL {
        thread::sleep(LOCK_POLL_INTERVAL);
    }
}

/// Whether the caller has closed the connection. One that has only ended its input still reads the
/// answers.
fn has_left(stream: &ControlStream) -> bool {
    // macOS reports nothing unless it is asked for an event.
    let mut polled = [PollFd::new(stream, PollFlags::OUT)];
    let now = Timespec { tv_sec: 0, tv_nsec: 0 };
    poll(&mut polled, Some(&now)).is_ok() && polled[0].revents().contains(PollFlags::HUP)
}
