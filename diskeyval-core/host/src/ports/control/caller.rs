//! One connection of the control socket: its commands, and the lock or backup that depends on it.
//!
//! `diskeyval ctl` sends these commands with the word `attached` before them, which need the
//! connection:
//!
//! - `attached timed lock K SECONDS` answers `ok TOKEN`, and a [descriptor](JobDescriptor) comes
//!   with that. The caller holds the lock until it sends `unlock`. It counts the time itself, and
//!   so notices a node that hangs: the node answers each line `remaining` with `ok MILLISECONDS`,
//!   for which the lock is held at least. If the caller leaves without `unlock`, its command may
//!   still run: the lock lasts until that descriptor is closed, and then for its time to live.
//! - `attached backup FILE` sends the backup, and the caller writes the file: lines with the length
//!   of a chunk, each followed by that many bytes, then the answer to `backup`. `attached saved`
//!   lets the node count the backup.
//! - `attached by NAME` names the caller for the log, in its own words.
//! - `attached copy HEX` says where `delete --prefix` would save the keys with this prefix:
//!   `ok DIRECTORY`, or a refusal.
//! - `attached began EARLIEST UNTIL HEX` answers `ok REVISION`, after which the deletion of this
//!   prefix has begun, or `absent`.
//! - `attached record -` sends the flight recording in the same way, then `ok BYTES`.
//! - `attached keys PREFIX` and `attached export PREFIX` send their lines in the same way, then
//!   `ok COUNT`. `attached spared` answers `ok COUNT` for the locks and leased keys that the last
//!   export has left out.
//! - `attached init [MILLISECONDS]` is `init` with a time limit. After
//!   `attached init-from [MILLISECONDS] [locks=SECONDS]`, the node answers `ok`, and the caller
//!   sends a backup in such chunks, the last of which is empty. The answer to `init --from FILE`
//!   follows.
//!
//! A caller that reads slowly can be [cut off](crate::command::CUT_OFF). That refusal takes the
//! place of the next chunk. In the answer to `state`, it follows the last value, and the connection
//! closes without a line feed.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::thread;
use std::time::{Duration, Instant};

use diskeyval_proto::{Error, Refusal};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::job_descriptor::JobDescriptor;
use super::{ControlStream, wait};
use crate::api::handle::{self, Lock};
use crate::command::line::Line;
use crate::command::{
    Awaited, COMMAND_LOCK_TTL, Call, CallerCommand, Command, Operate, Piece, Stream, answer_init,
    answer_line, error_reply, lock_busy_reply, lock_lost_reply, read_command, text, wait_for_start,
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
    /// The keys that the last export has left out.
    spared: usize,
}

impl<'s> Caller<'s> {
    pub(super) fn new(connection: &'s Connection<ControlStream>, longest: usize) -> Caller<'s> {
        let span =
            tracing::warn_span!(target: crate::log::HANDLE, "ctl", by = tracing::field::Empty);
        Caller {
            stream: connection.stream(),
            input: BufReader::new(connection),
            longest,
            connection,
            span,
            is_named: false,
            spared: 0,
        }
    }

    /// Answers commands until `shutdown`, the end of the input, or the end of the node, when
    /// `node` returns `None`.
    pub(super) fn serve<N: Operate>(mut self, node: &impl Fn() -> Option<N>) -> io::Result<()> {
        let mut stream = self.stream;
        let _in_span = self.span.clone().entered();
        let is_connected = || !has_left(stream);
        loop {
            let line = self.read_line()?;
            let Some(node) = node() else { return Ok(()) };
            if let Line::Whole(line) = &line
                && let Some(command) = line.strip_prefix(b"attached ")
            {
                self.attached(node, command, &is_connected)?;
            } else if is_watch(&line) && !self.set_waiting() {
                self.send_line(
                    "refused: too many callers watch this node: end some, or raise its limit of \
                     open files",
                )?;
            } else if answer_line(&node, &line, self.longest, &mut stream, &is_connected)?
                .is_break()
            {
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

    /// Carries out a command that needs this connection. The node may end meanwhile.
    fn attached(
        &mut self,
        node: impl Operate,
        command: &[u8],
        is_connected: Awaited<'_>,
    ) -> io::Result<()> {
        if command == b"saved" {
            node.note_backup();
            return self.send_line("ok");
        }
        if command == b"spared" {
            return self.send_line(&format!("ok {}", self.spared));
        }
        if let Some(name) = command.strip_prefix(b"by ") {
            if !std::mem::replace(&mut self.is_named, true) {
                self.span.record("by", text::escape(&name[..name.len().min(128)]));
            }
            return self.send_line("ok");
        }
        if let Some(prefix) =
            command.strip_prefix(b"copy ").and_then(|digits| hex::decode(digits).ok())
        {
            return self.send_line(&crate::command::locate_copy(&node, &prefix));
        }
        if let ["began", earliest, until, prefix] =
            str::from_utf8(command).unwrap_or_default().splitn(4, ' ').collect::<Vec<_>>()[..]
            && let (Ok(earliest), Ok(until), Ok(prefix)) =
                (earliest.parse(), until.parse(), hex::decode(prefix))
        {
            return self
                .send_line(&crate::command::locate_beginning(&node, &prefix, earliest, until));
        }
        let mut words = str::from_utf8(command).unwrap_or_default().split_ascii_whitespace();
        if let Some(name @ ("init" | "init-from")) = words.next() {
            let number = |before: &str| {
                words.clone().find_map(|word| word.strip_prefix(before)?.parse().ok())
            };
            let timeout = number("").map(Duration::from_millis);
            if name == "init" {
                return self.send_line(&answer_init(&node, None, timeout, is_connected));
            }
            let lock_wait = number("locks=").map(Duration::from_secs);
            return self.init_from(&node, timeout, lock_wait, is_connected);
        }
        if let Some(Ok(Some(call))) = command.strip_prefix(b"timed ").map(Call::parse_sent)
            && let Some(Command::Lock { name, ttl: wait }) = call.for_node
        {
            return match wait_for_start(&node, is_connected) {
                true => self.lock(node, &name, wait, is_connected),
                false => Ok(()),
            };
        }
        let command = match Call::parse_sent(command).map(|call| call?.for_caller) {
            Ok(Some(command)) => command,
            Ok(None) => return self.send_line(&error_reply("this command cannot be attached")),
            Err(mistake) => return self.send_line(&error_reply(&mistake.why)),
        };
        // The recording shows why a start takes long.
        if !matches!(command, CallerCommand::Record { .. }) && !wait_for_start(&node, is_connected)
        {
            return Ok(());
        }
        let mut stream = Stream::of_node(&node, &command);
        drop(node);
        loop {
            match stream.next_piece() {
                Piece::Chunk(bytes) => self.send_chunk(&bytes)?,
                Piece::Answer(line) => {
                    self.spared = stream.spared();
                    return self.send_line(&line);
                }
            }
        }
    }

    fn init_from(
        &mut self,
        node: &dyn Operate,
        timeout: Option<Duration>,
        lock_wait: Option<Duration>,
        is_connected: Awaited<'_>,
    ) -> io::Result<()> {
        self.send_line("ok")?;
        let mut backup = Chunks { input: &mut self.input, left: Some(0) };
        let answer = answer_init(node, Some((&mut backup, lock_wait)), timeout, is_connected);
        // The rest of a damaged backup must not be taken for commands.
        io::copy(&mut backup, &mut io::sink())?;
        self.send_line(&answer)
    }

    /// Waits for a lock, and holds it for the caller.
    fn lock(
        &mut self,
        node: impl Operate,
        name: &[u8],
        wait: Duration,
        is_connected: Awaited<'_>,
    ) -> io::Result<()> {
        self.set_waiting();
        match node.hold(name, COMMAND_LOCK_TTL, wait, is_connected) {
            Ok(Some(lock)) => {
                drop(node);
                self.hold(name, lock)
            }
            Ok(None) => self.send_line(&lock_busy_reply(name)),
            Err(error) => self.send_line(&text::one_line(&error.to_string())),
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
        match handle::wait(lock.unlock()) {
            Ok(()) => self.send_line(&format!("ok {token}")),
            Err(Error::Refused(Refusal::LeaseEnded)) => self.send_line(&lock_lost_reply(name)),
            Err(error) => self.send_line(&text::one_line(&format!("{error}"))),
        }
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

    fn send_line(&mut self, line: &str) -> io::Result<()> {
        writeln!(self.stream, "{line}")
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

/// Returns `true` for a command that waits for updates.
fn is_watch(line: &Line) -> bool {
    let Line::Whole(line) = line else { return false };
    // Other lines can be long, and are parsed only once.
    let has_name = line.windows(7).take(32).any(|word| word == b"changes");
    let waits = |call: Call| match call.for_node {
        Some(Command::Changes { within, .. }) => !within.is_zero(),
        _ => false,
    };
    has_name && Call::parse_sent(line).ok().flatten().is_some_and(waits)
}

/// Whether the caller has closed the connection. One that has only ended its input still reads the
/// answers.
fn has_left(stream: &ControlStream) -> bool {
    // macOS reports nothing unless it is asked for an event.
    let mut polled = [PollFd::new(stream, PollFlags::OUT)];
    let now = Timespec { tv_sec: 0, tv_nsec: 0 };
    poll(&mut polled, Some(&now)).is_ok() && polled[0].revents().contains(PollFlags::HUP)
}
