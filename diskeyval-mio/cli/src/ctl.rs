//! The way to a node that runs in another process of this machine: its control socket.

mod backoff;
mod finding;
#[cfg(unix)]
mod held;
mod init;
mod liveness;

use std::env;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use diskeyval_host::command::{Answer, CUT_OFF, Cause, Command, Failed, Piece, Reply};
use diskeyval_host::{ControlStream, TRY_AGAIN};

use crate::commands::{Place, Target};
use crate::exit::Failure;
use backoff::Backoff;
pub(crate) use init::check_input_of_init;
use liveness::Answers;

/// How long `ctl` waits for a sign of life, unless --timeout is given.
const PATIENCE: Duration = Duration::from_secs(5);

/// The control socket of a node.
#[derive(Clone)]
pub(crate) struct Socket {
    path: PathBuf,
    /// The directory or the path, as the user has named it.
    named: PathBuf,
    timeout: Option<Duration>,
}

pub(crate) struct Connection {
    place: Place,
    socket: Socket,
    answers: BufReader<Answers>,
    state: State,
    /// The node was told who calls, so each later connection has to do that, too.
    is_introduced: bool,
    /// The command whose answer has further pieces.
    open: Option<(Command, Rest)>,
}

/// What follows a chunk.
enum Rest {
    /// The length of the next chunk, or the last line.
    Frames,
    /// More of a line of JSON, after these bytes.
    Line(Vec<u8>),
    /// Nothing: that line has ended.
    End,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Open,
    /// The node has closed this connection, since it has too many. The next command needs another
    /// one.
    TurnedAway,
    Lost,
}

impl Socket {
    fn patience(&self) -> Duration {
        self.timeout.unwrap_or(PATIENCE)
    }

    fn answers(&self) -> io::Result<BufReader<Answers>> {
        let stream = liveness::connect_within(&self.path, self.patience())?;
        Ok(BufReader::new(Answers::new(stream, self.path.clone(), self.patience())))
    }

    pub(crate) fn connect(&self, place: Place) -> Result<Connection, Failure> {
        let answers =
            self.answers().map_err(|error| unreachable(&self.named, &self.path, &error))?;
        let socket = self.clone();
        Ok(Connection {
            place,
            socket,
            answers,
            state: State::Open,
            is_introduced: false,
            open: None,
        })
    }
}

impl Connection {
    fn stream(&self) -> &ControlStream {
        &self.answers.get_ref().stream
    }

    /// Sends a line, and returns the beginning of the answer. While the node has too many callers,
    /// it repeats that until the timeout.
    fn exchange(&mut self, line: &str) -> io::Result<Vec<u8>> {
        let mut backoff = Backoff::within(self.socket.patience());
        loop {
            let mut piece = Vec::new();
            if self.state == State::TurnedAway {
                match self.socket.answers() {
                    Ok(answers) => (self.answers, self.state) = (answers, State::Open),
                    Err(error) => {
                        self.state = State::Lost;
                        let why = format!(
                            "the node has closed the connection, and cannot be reached again: \
                             {error}"
                        );
                        return Ok(format!("{}\n", Failed::refused(why)).into());
                    }
                }
                if self.is_introduced {
                    piece = self.first_piece(&introduction().line())?;
                }
            }
            if self.state != State::TurnedAway {
                piece = self.first_piece(line)?;
            }
            if self.state != State::TurnedAway || !backoff.pause() {
                return Ok(piece);
            }
        }
    }

    /// Sends a line, and returns the beginning of the answer.
    fn first_piece(&mut self, line: &str) -> io::Result<Vec<u8>> {
        self.send(line)?;
        let piece = self.read_piece()?;
        if piece.starts_with(b"refused: ") && piece.ends_with(TRY_AGAIN.as_bytes()) {
            self.state = State::TurnedAway;
        }
        Ok(piece)
    }

    fn send(&mut self, line: &str) -> io::Result<()> {
        match self.stream().write_all(&[line.as_bytes(), b"\n"].concat()) {
            Err(error) if liveness::is_timeout(&error) => Err(ErrorKind::TimedOut.into()),
            // A node that refuses the connection has already sent the reason, and reads nothing.
            Ok(()) | Err(_) => Ok(()),
        }
    }

    /// Reads the rest of the line that begins with these bytes, and returns it without its end.
    fn finish_line(&mut self, mut line: Vec<u8>) -> io::Result<String> {
        while line.pop_if(|last| *last == b'\n').is_none() {
            line.extend(self.read_piece()?);
        }
        Ok(String::from_utf8_lossy_owned(line))
    }

    /// Reads the line that ends the answer to a command.
    fn answer(&mut self, command: &Command, line: &str) -> Answer {
        Reply::parse(command, line, || self.cause())
    }

    /// Asks for the cause of the last failure.
    fn cause(&mut self) -> Option<Cause> {
        if self.state != State::Open {
            return Some(Cause::Other);
        }
        let asked = self.first_piece(&Command::Cause.line()).and_then(|it| self.finish_line(it));
        let line = asked.map_err(|error| self.give_up(&error)).ok()?;
        match Reply::parse(&Command::Cause, &line, || None) {
            Ok(Reply::Cause(cause)) => Some(cause),
            _ => None,
        }
    }

    /// Returns the piece that begins with these bytes.
    fn piece(&mut self, command: Command, begun: Vec<u8>, rest: Option<Rest>) -> io::Result<Piece> {
        let is_json =
            matches!(begun[..], [b'{' | b'[', ..]) && !matches!(command, Command::Batch(_));
        if !command.is_framed() && (is_json || rest.is_some()) {
            let mut chunk = begun;
            let rest = match chunk.pop_if(|last| *last == b'\n') {
                Some(_) => Rest::End,
                None => {
                    let before =
                        if let Some(Rest::Line(before)) = rest { before } else { Vec::new() };
                    let latest = [&before[..], &chunk].concat();
                    Rest::Line(latest[latest.len().saturating_sub(CUT_OFF.len())..].into())
                }
            };
            self.open = Some((command, rest));
            return Ok(Piece::Chunk(chunk.into()));
        }
        let line = self.finish_line(begun)?;
        let Some(length) = line.parse().ok().filter(|_| command.is_framed()) else {
            return Ok(Piece::End(self.answer(&command, &line)));
        };
        let mut chunk = vec![0; length];
        self.answers.read_exact(&mut chunk)?;
        self.open = Some((command, Rest::Frames));
        Ok(Piece::Chunk(chunk.into()))
    }

    /// Returns the failure of a command whose answer has not come, or has broken off.
    fn without_answer(&mut self, command: &Command, error: &io::Error) -> Failure {
        match self.give_up(error) {
            why if command.is_framed() => {
                Failure::failed(format!("{why}: the output is incomplete, so no file is left"))
            }
            why @ (FROZEN | CUT_OFF) if !command.has_effect() => Failure::failed(why),
            why => {
                Failure::unknown(format!("{why}: whether the command had its effect is not known"))
            }
        }
    }

    /// Reads up to the end of a line, but no more than 64 KiB.
    fn read_piece(&mut self) -> io::Result<Vec<u8>> {
        let mut piece = Vec::new();
        match self.answers.by_ref().take(64 << 10).read_until(b'\n', &mut piece)? {
            0 => Err(ErrorKind::UnexpectedEof.into()),
            _ => Ok(piece),
        }
    }

    /// Marks the connection as lost, and returns the reason for the user.
    fn give_up(&mut self, error: &io::Error) -> &'static str {
        self.state = State::Lost;
        match error.kind() {
            ErrorKind::TimedOut => FROZEN,
            ErrorKind::OutOfMemory => CUT_OFF,
            _ => "the node ended before it answered",
        }
    }
}

/// Returns the command that tells the node who calls, for its log.
fn introduction() -> Command {
    let user = ["SUDO_USER", "USER", "USERNAME"].into_iter().find_map(|name| env::var(name).ok());
    let user = user.as_deref().unwrap_or("an unknown user");
    Command::Introduce { name: format!("process {} of {user}", std::process::id()).into() }
}

const FROZEN: &str =
    "the node does not answer: its process is stopped or hangs (--timeout waits longer)";

impl Target for Connection {
    fn begin(&mut self, command: &Command) -> Result<Piece, Failure> {
        let mut command = command.clone();
        match &mut command {
            Command::Changes { within, .. } => {
                self.answers.get_mut().expected_silence = PATIENCE.min(*within);
            }
            Command::ForceUnlock { .. } if !self.is_introduced => {
                let told = self.exchange(&introduction().line());
                told.map_err(|error| Failure::failed(self.give_up(&error)))?;
                self.is_introduced = true;
            }
            Command::Init { timeout } => *timeout = self.socket.timeout,
            _ => {}
        }
        let piece = self
            .exchange(&command.line())
            .and_then(|begun| self.piece(command.clone(), begun, None));
        piece.map_err(|error| self.without_answer(&command, &error))
    }

    fn next_piece(&mut self) -> Result<Piece, Failure> {
        let Some((command, rest @ (Rest::Frames | Rest::Line(_)))) = self.open.take() else {
            return Ok(Piece::End(Ok(Reply::Json)));
        };
        let piece = match (self.read_piece(), &rest) {
            (Err(_), Rest::Line(last)) if last == CUT_OFF.as_bytes() => {
                Err(ErrorKind::OutOfMemory.into())
            }
            (begun, _) => begun.and_then(|begun| self.piece(command.clone(), begun, Some(rest))),
        };
        piece.map_err(|error| self.without_answer(&command, &error))
    }

    fn init_from(
        &mut self,
        backup: &mut dyn Read,
        file: &str,
        lock_wait: Option<Duration>,
    ) -> Result<Answer, Failure> {
        self.send_backup(backup, file, lock_wait)
    }

    fn place(&self) -> &Place {
        &self.place
    }

    fn is_lost(&self) -> bool {
        self.state == State::Lost
    }
}

fn unreachable(at: &Path, socket: &Path, error: &io::Error) -> Failure {
    let why = match error.kind() {
        // A node writes its files again once the directory is back, but not after a restart.
        ErrorKind::NotFound if !socket.with_file_name(".").exists() => {
            "there is no such directory: check the path. If it was removed under a running node, \
             create it again before you stop that node"
        }
        ErrorKind::NotFound => {
            "no node is running there, or it has no control socket (an application without \
             discovery opens one by `Config::control`)"
        }
        ErrorKind::ConnectionRefused => "the node that was running there has ended: start it again",
        ErrorKind::PermissionDenied => "only the user that runs the node can do this",
        ErrorKind::TimedOut => FROZEN,
        _ => "is this the directory of a node?",
    };
    Failure::failed(format!("cannot reach a node at {}: {error}; {why}", at.display()))
}
