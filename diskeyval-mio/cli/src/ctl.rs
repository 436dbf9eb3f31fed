//! `ctl`: commands for a node that runs in another process, through its control socket.

mod backoff;
mod catching_up;
#[cfg(unix)]
mod held;
mod init;
mod liveness;
mod streamed;

use std::env;
use std::io::{self, BufRead, BufReader, ErrorKind, IsTerminal, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use diskeyval_host::command::{CUT_OFF, Call, CallerCommand, Command, Piece};
use diskeyval_host::options::variables;
use diskeyval_host::{CONTROL_SOCKET, ControlStream, TRY_AGAIN};
use serde_json::Value;

use crate::args::CtlArgs;
use crate::commands::{self, Answer, Source, Target, Watch};
use crate::exit::Failure;
use crate::prompt::{self, Owner};
use crate::terminal::for_shell;
use backoff::Backoff;
use liveness::Answers;

/// How long one request of a watch waits. Its answer shows that the node runs, so watchers need no
/// further connections to find out.
const WATCH_WAIT: Duration = Duration::from_secs(5);

/// How long `ctl` waits for a sign of life, unless --timeout-ms is given.
const PATIENCE: Duration = Duration::from_secs(5);

pub(crate) fn run(args: &CtlArgs) -> Result<(), Failure> {
    #[cfg(unix)]
    if let Some(job) = crate::locked::Job::of(&args.command)? {
        return Connection::open(args).map_err(Failure::without_lock)?.with_lock(&job);
    }
    let call = commands::read_arguments(&args.command).map_err(commands::reject)?;
    if let Some(done) = call.as_ref().and_then(|call| commands::help(call, false)) {
        return done;
    }
    if call.as_ref().is_some_and(|call| call.given.row.form == "init") {
        init::check_input()?;
    }
    let mut node = match &call {
        Some(call) if call.given.row.name() == "init" => Connection::open_once_started(args)?,
        _ => Connection::open(args)?,
    };
    match call {
        Some(call) if let Some(Command::Watch { .. }) = &call.for_node => {
            let mut watch = Watch::of(&call);
            loop {
                commands::print_part(
                    watch.next_lines(&mut node, WATCH_WAIT.as_secs())?.as_bytes(),
                )?;
            }
        }
        Some(call) => commands::run(&mut node, &call, Source::Arguments),
        None if io::stdin().is_terminal() => {
            let status: Value = serde_json::from_slice(&node.request(&Call::of("status", &[])?)?)
                .unwrap_or_default();
            drop(node);
            prompt::talk(Owner::Ctl, status["nodeId"].as_str().unwrap_or("ctl"), || {
                Connection::open(args)
            })
        }
        None => commands::run_stdin(&mut node),
    }
}

struct Connection<'a> {
    /// The option that has named the node, and its value.
    named_by: (&'static str, &'a Path),
    socket: PathBuf,
    timeout: Duration,
    /// The time limit of `init`, if one was given.
    init_timeout: Option<Duration>,
    answers: BufReader<Answers>,
    state: State,
    /// The node was told who calls, so each later connection has to do that, too.
    is_introduced: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Open,
    /// The node has closed this connection, since it has too many. The next command needs another
    /// one.
    TurnedAway,
    Lost,
}

impl Connection<'_> {
    fn open(args: &CtlArgs) -> Result<Connection<'_>, Failure> {
        let (option, at, socket) = match (&args.control, &args.data) {
            (Some(path), _) => ("control", path, path.clone()),
            (None, Some(dir)) => ("data", dir, dir.join(CONTROL_SOCKET)),
            (None, None) => {
                return Err(Failure::input("there is no node: give its directory as --data"));
            }
        };
        let timeout = args.timeout_ms.unwrap_or(PATIENCE);
        let stream = liveness::connect_within(&socket, timeout)
            .map_err(|error| unreachable(at, &socket, &error))?;
        let answers = BufReader::new(Answers::new(stream, socket.clone(), timeout));
        Ok(Connection {
            named_by: (option, at),
            socket,
            timeout,
            init_timeout: args.timeout_ms,
            answers,
            state: State::Open,
            is_introduced: false,
        })
    }

    fn stream(&self) -> &ControlStream {
        &self.answers.get_ref().stream
    }

    /// Sends a line, and returns the next line of the node.
    fn exchange(&mut self, line: &[u8]) -> io::Result<Vec<u8>> {
        let mut answer = Vec::new();
        self.exchange_into(line, &mut answer).map(|()| answer)
    }

    /// Sends a line, and copies the next line of the node. While the node has too many callers, it
    /// repeats that until the timeout.
    fn exchange_into(&mut self, line: &[u8], to: &mut impl Write) -> io::Result<()> {
        let mut backoff = Backoff::within(self.timeout);
        loop {
            let mut piece = Vec::new();
            if self.state == State::TurnedAway {
                if let Err(error) = self.reconnect() {
                    self.state = State::Lost;
                    return writeln!(
                        to,
                        "refused: the node has closed the connection, and cannot be reached \
                         again: {error}"
                    );
                }
                if self.is_introduced {
                    piece = self.first_piece(introduction().as_bytes())?;
                }
            }
            if self.state != State::TurnedAway {
                piece = self.first_piece(line)?;
            }
            if self.state != State::TurnedAway || !backoff.pause() {
                return self.copy_line(piece, to);
            }
        }
    }

    fn reconnect(&mut self) -> io::Result<()> {
        let stream = liveness::connect_within(&self.socket, self.timeout)?;
        self.answers = BufReader::new(Answers::new(stream, self.socket.clone(), self.timeout));
        self.state = State::Open;
        Ok(())
    }

    /// Sends a line, and returns the beginning of the answer.
    fn first_piece(&mut self, line: &[u8]) -> io::Result<Vec<u8>> {
        self.send(line)?;
        let piece = self.read_piece()?;
        if piece.starts_with(b"refused: ") && piece.ends_with(TRY_AGAIN.as_bytes()) {
            self.state = State::TurnedAway;
        }
        Ok(piece)
    }

    fn send(&mut self, line: &[u8]) -> io::Result<()> {
        match self.stream().write_all(&[line, b"\n"].concat()) {
            Err(error) if liveness::is_timeout(&error) => Err(ErrorKind::TimedOut.into()),
            // A node that refuses the connection has already sent the reason, and reads nothing.
            Ok(()) | Err(_) => Ok(()),
        }
    }

    fn read_line(&mut self) -> io::Result<Vec<u8>> {
        let mut line = Vec::new();
        self.copy_line(Vec::new(), &mut line).map(|()| line)
    }

    /// Copies the line that begins with a piece.
    fn copy_line(&mut self, mut piece: Vec<u8>, to: &mut impl Write) -> io::Result<()> {
        let mut previous = Vec::new();
        loop {
            to.write_all(&piece)?;
            if piece.ends_with(b"\n") {
                return Ok(());
            }
            let next = self.read_piece().map_err(|error| {
                let is_cut_off = [&previous[..], &piece].concat().ends_with(CUT_OFF.as_bytes());
                if is_cut_off { ErrorKind::OutOfMemory.into() } else { error }
            })?;
            previous = std::mem::replace(&mut piece, next);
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

    fn introduce(&mut self) -> Result<(), Failure> {
        self.exchange(introduction().as_bytes())
            .map_err(|error| Failure::failed(self.give_up(&error)))?;
        self.is_introduced = true;
        Ok(())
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

/// Returns the line that tells the node who calls, for its log.
fn introduction() -> String {
    let user = ["SUDO_USER", "USER", "USERNAME"].into_iter().find_map(|name| env::var(name).ok());
    let user = user.as_deref().unwrap_or("an unknown user").escape_debug();
    format!("attached by process {} of {user}", std::process::id())
}

const FROZEN: &str =
    "the node does not answer: its process is stopped or hangs (--timeout-ms waits longer)";

impl Target for Connection<'_> {
    fn request_into(&mut self, call: &Call, answer: &mut Answer) -> Result<(), Failure> {
        if let Some(Command::Changes { within, .. }) = &call.for_node {
            self.answers.get_mut().expected_silence = WATCH_WAIT.min(*within);
        }
        if call.given.row.form.starts_with("unlock --force") {
            self.introduce()?;
        }
        let progress = matches!(call.for_node, Some(Command::Change(_)))
            .then(|| catching_up::show(&self.socket));
        let line =
            if call.given.row.name() == "init" { self.init_line("init") } else { call.line() };
        let done = self.exchange_into(&line, answer);
        drop(progress);
        done.map_err(|error| match self.give_up(&error) {
            why @ (FROZEN | CUT_OFF) if call.given.row.only_reads() => Failure::failed(why),
            why => {
                Failure::unknown(format!("{why}: whether the command had its effect is not known"))
            }
        })
    }

    fn begin(&mut self, command: &CallerCommand) -> Result<Piece, Failure> {
        self.open_stream(command)
    }

    fn next_piece(&mut self) -> Result<Piece, Failure> {
        self.continue_stream()
    }

    fn locate_copy(&mut self, prefix: &[u8]) -> Result<String, Failure> {
        let answer = self
            .exchange(format!("attached copy {}", hex::encode(prefix)).as_bytes())
            .map_err(|error| Failure::failed(self.give_up(&error)))?;
        Ok(String::from_utf8_lossy(answer.trim_ascii_end()).into_owned())
    }

    fn locate_beginning(&mut self, prefix: &[u8], earliest: u64, until: u64) -> Option<String> {
        let line = format!("attached began {earliest} {until} {}", hex::encode(prefix));
        String::from_utf8(self.exchange(line.as_bytes()).ok()?).ok()
    }

    fn init_from(
        &mut self,
        backup: &mut dyn Read,
        file: &str,
        lock_wait: Option<Duration>,
    ) -> Result<String, Failure> {
        self.send_backup(backup, file, lock_wait)
    }

    fn note_backup(&mut self) {
        // The backup is saved in any case.
        if let Err(error) = self.exchange(b"attached saved") {
            self.give_up(&error);
        }
    }

    fn count_spared(&mut self) -> Option<u64> {
        let answer =
            self.exchange(b"attached spared").map_err(|error| self.give_up(&error)).ok()?;
        str::from_utf8(answer.trim_ascii_end()).ok()?.strip_prefix("ok ")?.parse().ok()
    }

    fn options(&self) -> String {
        let (option, path) = self.named_by;
        match env::var_os(variables::name_of(option)).is_some_and(|variable| variable == path) {
            true => String::new(),
            false => format!("--{option} {} ", for_shell(&path.to_string_lossy())),
        }
    }

    fn is_lost(&self) -> bool {
        self.state == State::Lost
    }
}

fn unreachable(at: &Path, socket: &Path, error: &io::Error) -> Failure {
    let why = match error.kind() {
        // A node writes its files again once the directory is back, but not after a restart.
        ErrorKind::NotFound if !socket.with_file_name(".").exists() => {
            "no node is running there, or its directory was removed: then create that again before \
             you stop the node"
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
