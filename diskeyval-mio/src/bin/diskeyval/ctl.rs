//! `ctl`: commands for a node that runs in another process, through its control socket.

mod attached;
mod catching_up;
mod held;
mod liveness;
mod watch;

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use diskeyval_host::CONTROL_SOCKET;
use diskeyval_host::command::request::Request;
use diskeyval_host::command::{CallerCommand, Command, Piece};
use diskeyval_mio::{Member, MemberChange};

use crate::args::CtlArgs;
use crate::commands::{self, Answer, Source, Target, line_of};
use crate::exit::Failure;
use crate::locked::Job;
use crate::log;
use liveness::Answers;

pub(crate) fn run(args: &CtlArgs) -> Result<(), Failure> {
    let patience = Duration::from_millis(args.timeout_ms);
    if let Some(job) = Job::of(&args.command)? {
        let (stream, socket) = reach(args, patience).map_err(Failure::without_lock)?;
        return Connection::new(&stream, &socket, patience).with_lock(&job);
    }
    let command = line_of(&args.command)?;
    let (stream, socket) = reach(args, patience)?;
    let mut node = Connection::new(&stream, &socket, patience);
    match Request::parse(&command) {
        Ok(Some(Request::Watch { .. })) => node.watch(&command),
        Ok(None) => commands::run_stdin(&mut node),
        _ => commands::run(&mut node, &command, Source::Arguments),
    }
}

/// Connects to the node. Returns the path of its control socket, too.
fn reach(args: &CtlArgs, patience: Duration) -> Result<(UnixStream, PathBuf), Failure> {
    let (at, path) = match (&args.control, &args.data) {
        (Some(path), _) => (path, path.clone()),
        (None, Some(dir)) => (dir, dir.join(CONTROL_SOCKET)),
        (None, None) => return Err(Failure::input("there is no node: give its directory as --data")),
    };
    Ok((liveness::connect_within(&path, patience).map_err(|error| unreachable(at, &error))?, path))
}

struct Connection<'a> {
    stream: &'a UnixStream,
    socket: &'a Path,
    answers: BufReader<Answers<'a>>,
    is_lost: bool,
}

impl<'a> Connection<'a> {
    fn new(stream: &'a UnixStream, socket: &'a Path, patience: Duration) -> Connection<'a> {
        let answers = BufReader::new(Answers::new(stream, socket, patience));
        Connection { stream, socket, answers, is_lost: false }
    }

    /// Sends a line, and returns the next line of the node.
    fn exchange(&mut self, line: &[u8]) -> io::Result<Vec<u8>> {
        self.send(line)?;
        self.read_line()
    }

    fn send(&mut self, line: &[u8]) -> io::Result<()> {
        match self.stream.write_all(&[line, b"\n"].concat()) {
            Err(error) if liveness::is_timeout(&error) => Err(ErrorKind::TimedOut.into()),
            // A node that refuses the connection has already sent the reason, and reads nothing.
            Ok(()) | Err(_) => Ok(()),
        }
    }

    fn read_line(&mut self) -> io::Result<Vec<u8>> {
        let mut line = Vec::new();
        self.copy_line(&mut line).map(|()| line)
    }

    fn copy_line(&mut self, to: &mut impl Write) -> io::Result<()> {
        let mut piece = Vec::new();
        while !piece.ends_with(b"\n") {
            piece.clear();
            if self.answers.by_ref().take(64 << 10).read_until(b'\n', &mut piece)? == 0 {
                return Err(ErrorKind::UnexpectedEof.into());
            }
            to.write_all(&piece)?;
        }
        Ok(())
    }

    /// Gives the connection up, and says why.
    fn lose(&mut self, error: &io::Error) -> &'static str {
        self.is_lost = true;
        if error.kind() == ErrorKind::TimedOut { FROZEN } else { "the node ended before it answered" }
    }
}

const FROZEN: &str = "the node does not answer: its process is stopped or hangs (--timeout-ms waits longer)";

impl Target for Connection<'_> {
    fn request_into(&mut self, command: &[u8], answer: &mut Answer) -> Result<(), Failure> {
        let parsed = Command::parse(command).ok().flatten();
        let change =
            if let Some(Command::Request(Request::Change(change))) = &parsed { Some(change) } else { None };
        let progress = change.map(|_| catching_up::show(self.socket));
        let done = self.send(command).and_then(|()| self.copy_line(answer));
        drop(progress);
        done.map_err(|error| match self.lose(&error) {
            FROZEN if parsed.as_ref().is_none_or(only_reads) => Failure::failed(FROZEN),
            why => Failure::unknown(format!("{why}: whether the command had its effect is not known")),
        })?;
        if let Some(MemberChange::AddLearner { member: Member { node, address: None } }) = change
            && answer.kept.starts_with(b"ok ")
        {
            log::warning(&format!(
                "{node} is a member now, without an address, so it has to connect by itself; if you meant to count, `remove {node}` and `add {node} 1`"
            ));
        }
        if answer.kept.starts_with(b"error: ")
            && parsed.is_some_and(|command| !matches!(command, Command::Request(_)))
        {
            log::warning(
                "the node is of an older version, which lacks this command: update it, or ask another node",
            );
        }
        Ok(())
    }

    fn begin(&mut self, command: &CallerCommand) -> Result<Piece, Failure> {
        self.attach(command)
    }

    fn next_piece(&mut self) -> Result<Piece, Failure> {
        let line = self.read_line();
        self.piece(line)
    }

    fn is_lost(&self) -> bool {
        self.is_lost
    }
}

/// Returns `true` if a command changes nothing, even if a frozen node carries it out later.
fn only_reads(command: &Command) -> bool {
    use Request::{
        Changes, Count, Get, GetLocal, Help, Leader, Members, Metrics, Peers, Scan, State, Status, Ttl,
    };
    match command {
        Command::Request(request) => matches!(
            request,
            Get { .. }
                | GetLocal { .. }
                | Scan { .. }
                | Count { .. }
                | Changes { .. }
                | Ttl { .. }
                | State
                | Peers
                | Members
                | Leader
                | Status
                | Metrics
                | Help
        ),
        other => matches!(other, Command::Health | Command::Locks | Command::Slow | Command::Largest),
    }
}

fn unreachable(at: &Path, error: &io::Error) -> Failure {
    let why = match error.kind() {
        ErrorKind::NotFound => {
            "no node is running there, or it has no control socket (an application without discovery opens one by `Config::control`)"
        }
        ErrorKind::ConnectionRefused => "the node that was running there has ended: start it again",
        ErrorKind::PermissionDenied => "only the user that runs the node can do this",
        ErrorKind::TimedOut => FROZEN,
        _ => "is this the directory of a node?",
    };
    Failure::failed(format!("cannot reach a node at {}: {error}; {why}", at.display()))
}
