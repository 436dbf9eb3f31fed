//! `ctl`: commands for a node that runs in another process, through its control socket.

mod attached;
mod held;

use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};

use diskeyval_host::command::line::{Line, read_line};
use diskeyval_host::command::request::Request;
use diskeyval_host::command::text;
use diskeyval_host::connect;
use serde::{Deserialize, Serialize};

use crate::args::CtlArgs;
use crate::commands::{line_of, print};
use crate::exit::Failure;
use crate::lines;
use crate::locked::Job;
use crate::node::CONTROL_SOCKET;

/// The longest accepted line. No node accepts a longer one, whatever its limits are.
const LONGEST: usize = 64 << 20;

/// How long one request of `watch` waits for an update.
const WATCH_SECONDS: u64 = 60;

pub(crate) fn run(args: &CtlArgs) -> Result<(), Failure> {
    if let Some(job) = Job::of(&args.command)? {
        let (stream, socket) = reach(args).map_err(Failure::without_lock)?;
        return Connection::new(&stream).with_lock(&job, &socket);
    }
    let command = line_of(&args.command)?;
    let (stream, _) = reach(args)?;
    let mut node = Connection::new(&stream);
    if let Ok(Some(Request::Watch { .. })) = Request::parse(&command) {
        return node.watch(&command);
    }
    if !command.is_empty() {
        return node.ask(&command);
    }
    // All commands are run. The first one that fails determines the exit code.
    let mut outcome = Ok(());
    let mut input = lines::decoded(BufReader::new(io::stdin())).map_err(Failure::failed)?;
    loop {
        let done = match read_line(&mut input, LONGEST).map_err(Failure::failed)? {
            Line::End => return outcome,
            Line::TooLong => Err(Failure::input(format!("a line is longer than {LONGEST} bytes"))),
            Line::Whole(line) if Request::parse(&line) == Ok(None) => Ok(()),
            Line::Whole(line) => node.ask(&line),
        };
        outcome = outcome.and(done);
    }
}

/// Connects to the node. Returns the path of its control socket, too.
fn reach(args: &CtlArgs) -> Result<(UnixStream, PathBuf), Failure> {
    let (at, path) = match (&args.control, &args.data) {
        (Some(path), _) => (path, path.clone()),
        (None, Some(dir)) => (dir, dir.join(CONTROL_SOCKET)),
        (None, None) => return Err(Failure::input("there is no node: give its directory as --data")),
    };
    Ok((connect(&path).map_err(|error| unreachable(at, &error))?, path))
}

/// The answer to `changes`.
#[derive(Deserialize)]
struct Changes {
    position: String,
    #[serde(default)]
    updates: Vec<Update>,
    /// Some updates are no longer known: the keys have to be read again.
    #[serde(default)]
    gap: bool,
}

#[derive(Deserialize, Serialize)]
struct Update {
    key: String,
    value: Option<String>,
    revision: u64,
}

struct Connection<'a> {
    stream: &'a UnixStream,
    answers: BufReader<&'a UnixStream>,
}

impl<'a> Connection<'a> {
    fn new(stream: &'a UnixStream) -> Connection<'a> {
        Connection { stream, answers: BufReader::new(stream) }
    }

    /// Prints each update until the node or this process ends. The command is `watch`; the node is asked for `changes`.
    fn watch(&mut self, command: &[u8]) -> Result<(), Failure> {
        let command = String::from_utf8_lossy(command).replacen("watch", "changes", 1);
        let mut position = "now".to_owned();
        let mut out = io::stdout();
        loop {
            let answer = self.request(format!("{command} {position} {WATCH_SECONDS}").as_bytes())?;
            let Ok(changes) = serde_json::from_slice::<Changes>(&answer) else { return print(&answer) };
            let gap = changes.gap.then(|| r#"{"gap":true}"#.to_owned());
            let updates = changes.updates.iter().filter_map(|update| serde_json::to_string(update).ok());
            for line in gap.into_iter().chain(updates) {
                // Stdout is closed.
                if writeln!(out, "{}", text::json_line(line)).is_err() {
                    return Ok(());
                }
            }
            position = changes.position;
        }
    }

    /// Sends a command, and prints the answer.
    fn ask(&mut self, command: &[u8]) -> Result<(), Failure> {
        if let Some(file @ ([] | [b' ' | b'\t', ..])) = command.trim_ascii().strip_prefix(b"record") {
            return self.record(file.trim_ascii());
        }
        match Request::parse(command) {
            Ok(Some(Request::Backup { file })) => self.backup(&file),
            _ => print(&self.request(command)?),
        }
    }

    fn request(&mut self, command: &[u8]) -> Result<Vec<u8>, Failure> {
        // A node that refuses the connection has already sent the reason, and reads nothing.
        let _ = self.stream.write_all(&[command, b"\n"].concat());
        self.answer()
    }

    /// Reads a line of the node.
    fn answer(&mut self) -> Result<Vec<u8>, Failure> {
        let mut answer = Vec::new();
        if self.answers.read_until(b'\n', &mut answer).is_err() || !answer.ends_with(b"\n") {
            return Err(Failure::unknown(
                "the node ended before it answered: whether the command had its effect is not known",
            ));
        }
        Ok(answer)
    }
}

fn unreachable(at: &Path, error: &io::Error) -> Failure {
    let why = match error.kind() {
        ErrorKind::NotFound => {
            "no node is running there, or it has no control socket (an application opens one by `Config::control`)"
        }
        ErrorKind::ConnectionRefused => "the node that was running there has ended: start it again",
        ErrorKind::PermissionDenied => "only the user that runs the node can do this",
        _ => "is this the directory of a node?",
    };
    Failure::failed(format!("cannot reach a node at {}: {error}; {why}", at.display()))
}
