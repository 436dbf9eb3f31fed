//! The command as a process among processes, as its tests use it.

// Each of them uses a part.
#![allow(dead_code)]

pub(crate) mod dev;
pub(crate) mod job;
pub(crate) mod redis;
pub(crate) mod replicas;
#[cfg(target_os = "linux")]
pub(crate) mod terminal;

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, Command, ExitStatus, Output, Stdio};
use std::sync::mpsc::Receiver;
use std::thread;
use std::time::{Duration, Instant};

use diskeyval_host::command::{Conversation, Operator, Piece, Reply};
use diskeyval_processes::{Process, free_address, lines};
use rustix::process::{Pid, Signal};
use serde_json::Value;

/// Nothing here takes nearly as long; a machine may be busy.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);

/// A directory that is gone at the end.
pub(crate) struct Scratch(pub(crate) PathBuf, tempfile::TempDir);

impl Scratch {
    pub(crate) fn new() -> Scratch {
        let dir = tempfile::tempdir().expect("a directory");
        Scratch(dir.path().to_owned(), dir)
    }

    /// The path of something in it, as text.
    pub(crate) fn file(&self, name: &str) -> String {
        format!("{}/{name}", self.path())
    }

    /// With certificates of these nodes.
    pub(crate) fn with_certs(nodes: &[&str]) -> Scratch {
        let dir = Scratch::new();
        let done = run(["certs", "--dir", dir.path()].iter().chain(nodes));
        assert!(done.status.success(), "{}", text(&done.stderr));
        dir
    }

    pub(crate) fn path(&self) -> &str {
        self.0.to_str().expect("a name that is text")
    }

    pub(crate) fn copy(&self, from: &str, to: &str) {
        fs::copy(self.0.join(from), self.0.join(to)).expect(from);
    }
}

/// Returns the command, whose nodes start their clusters without `init`.
pub(crate) fn diskeyval() -> Command {
    let mut command = with_defaults();
    command.env("DISKEYVAL_BOOTSTRAP", "true");
    command
}

/// Returns the command as an operator has it.
pub(crate) fn with_defaults() -> Command {
    Command::new(env!("CARGO_BIN_EXE_diskeyval"))
}

/// Returns the command with a cap on its heap and stacks, beyond which it aborts. Only Linux
/// enforces the cap.
pub(crate) fn with_memory_cap(mebibytes: u64) -> Command {
    let cap = if cfg!(target_os = "linux") {
        format!("ulimit -d {} && ", mebibytes << 10)
    } else {
        String::new()
    };
    let mut command = Command::new("sh");
    command.args([
        "-c",
        &format!(r#"ulimit -c 0 && {cap}exec "$0" "$@""#),
        env!("CARGO_BIN_EXE_diskeyval"),
    ]);
    command
}

/// Lets a node without `--data` keep its data in memory.
pub(crate) fn in_memory_by_default(command: &mut Command) -> &mut Command {
    let is_decided = command.get_args().any(|arg| arg == "--data" || arg == "--temporary");
    if is_decided { command } else { command.arg("--temporary") }
}

/// Runs a command that ends by itself.
pub(crate) fn run<'a>(args: impl IntoIterator<Item = &'a &'a str>) -> Output {
    diskeyval().args(args).stdin(Stdio::null()).output().expect("it runs")
}

/// Runs a command that ends with its input.
pub(crate) fn run_with_input(command: &mut Command, input: &[u8]) -> Output {
    Process::start_piped(command).expect("it runs").finish(input, PATIENCE).expect("it ends")
}

/// Starts a program with the streams that the command names.
pub(crate) fn spawn(command: &mut Command) -> Process {
    Process::start(command).expect("it runs")
}

/// Waits for the end of a process, and returns what it has written to its pipes.
pub(crate) fn output_of(process: Process) -> Output {
    process.finish(b"", 5 * PATIENCE).expect("it ends")
}

/// Returns the command that runs the present test again, in a process of its own.
pub(crate) fn this_test() -> Command {
    let mut command = Command::new(std::env::current_exe().expect("this program"));
    command.args(["--exact", thread::current().name().expect("the test"), "--nocapture"]);
    command
}

/// Returns what a node or client of this process answers to a line of the control socket.
pub(crate) fn answer_of(node: Operator, line: &str, is_waiting: bool) -> String {
    let command = diskeyval_host::command::Command::of_line(line.as_bytes()).expect("a command");
    let (mut conversation, mut answer) = (Conversation::with(node), String::new());
    let mut piece = conversation.begin(command, &|| is_waiting);
    loop {
        match piece {
            Piece::Chunk(chunk) => answer += &text(&chunk),
            Piece::End(end) => return answer + &Reply::line_of(&end),
        }
        piece = conversation.next_piece();
    }
}

pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

pub(crate) fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let end = Instant::now() + PATIENCE;
    while !holds() {
        assert!(Instant::now() < end, "in vain: {what}");
        thread::sleep(Duration::from_millis(10));
    }
}

/// Returns free ports that no other test gets.
pub(crate) fn ports<const N: usize>() -> [u16; N] {
    [(); N].map(|()| free_address().port())
}

/// A node in a process of its own.
pub(crate) struct Node {
    pub(crate) child: Process,
    pub(crate) input: Option<ChildStdin>,
    answers: Receiver<String>,
    errors: Receiver<String>,
}

impl Node {
    pub(crate) fn start(
        dir: &Scratch,
        id: &str,
        listen: u16,
        peers: &[(&str, u16)],
        more: &[&str],
    ) -> Node {
        Node::start_of(diskeyval(), dir, id, listen, peers, more)
    }

    fn start_of(
        mut command: Command,
        dir: &Scratch,
        id: &str,
        listen: u16,
        peers: &[(&str, u16)],
        more: &[&str],
    ) -> Node {
        command.args(["node", "--id", id, "--certs", dir.path()]);
        command.args(["--listen", &format!("127.0.0.1:{listen}")]);
        for (peer, port) in peers {
            command.args(["--peer", &format!("{peer}=127.0.0.1:{port}")]);
        }
        let node = Node::of(in_memory_by_default(command.args(more)));
        node.error("ready 127.0.0.1:");
        node
    }

    /// One that may take long to start.
    pub(crate) fn of(command: &mut Command) -> Node {
        // Each node takes three pipes, and macOS gives a process 256 descriptors.
        diskeyval_mio::raise_file_limit();
        let mut child = Process::start_piped(command).expect("it runs");
        let input = child.stdin.take();
        let answers = lines(child.stdout.take().expect("piped"));
        let errors = lines(child.stderr.take().expect("piped"));
        Node { child, input, answers, errors }
    }

    /// Waits for a line on stderr that begins so.
    pub(crate) fn error(&self, start: &str) -> String {
        self.error_that(start, |line| line.starts_with(start))
    }

    /// Waits for a line on stderr that holds this.
    pub(crate) fn error_with(&self, part: &str) -> String {
        self.error_that(part, |line| line.contains(part))
    }

    fn error_that(&self, what: &str, is_it: impl Fn(&str) -> bool) -> String {
        let end = Instant::now() + PATIENCE;
        let mut seen = Vec::new();
        loop {
            match self.errors.recv_timeout(end.saturating_duration_since(Instant::now())) {
                Ok(line) if is_it(&line) => return line,
                Ok(line) => seen.push(line),
                Err(error) => panic!("no line {what:?} on stderr ({error}): {seen:#?}"),
            }
        }
    }

    /// What it has said on stderr, and nobody has waited for.
    pub(crate) fn errors_so_far(&self) -> Vec<String> {
        self.errors.try_iter().collect()
    }

    /// The same for a node that has ended, up to its last line.
    pub(crate) fn all_errors(&self) -> Vec<String> {
        self.errors.iter().collect()
    }

    pub(crate) fn ask(&mut self, line: impl AsRef<[u8]>) -> String {
        let input = self.input.as_mut().expect("not closed");
        input.write_all(line.as_ref()).and_then(|()| input.write_all(b"\n")).expect("it reads");
        self.answer()
    }

    pub(crate) fn answer(&self) -> String {
        self.answers.recv_timeout(PATIENCE).expect("an answer")
    }

    /// The next line on stdout, if there is one already.
    pub(crate) fn try_answer(&self) -> Option<String> {
        self.answers.try_recv().ok()
    }

    pub(crate) fn json(&mut self, line: &str) -> Value {
        let answer = self.ask(line);
        serde_json::from_str(&answer).unwrap_or_else(|error| panic!("{line}: {error}: {answer}"))
    }

    /// Writes until it is committed; what came before the quorum was there is refused without
    /// effect. On a slow machine an answer may come too late, and the same is written again.
    pub(crate) fn set(&mut self, key: &str, value: &str) {
        until("a write is committed", || {
            let answer = self.ask(match value.contains(' ') {
                true => serde_json::json!(["set", key, value]).to_string(),
                false => format!("set {key} {value}"),
            });
            let is_known =
                ["ok ", "refused: ", "unknown: "].iter().any(|word| answer.starts_with(word));
            assert!(is_known, "{answer}");
            answer.starts_with("ok ")
        });
    }

    pub(crate) fn is_member(&mut self) -> bool {
        self.json("status")["standing"]["is"] == "member"
    }

    pub(crate) fn leader(&mut self) -> Option<String> {
        self.json("leader")["leader"].as_str().map(str::to_owned)
    }

    pub(crate) fn signal(&self, signal: Signal) {
        self.child.signal(signal).expect("a process that runs");
    }

    pub(crate) fn pid(&self) -> Pid {
        self.child.pid()
    }

    /// Sends a signal, and waits for the end. Returns the exit code.
    pub(crate) fn ends_on(&mut self, signal: Signal) -> Option<i32> {
        self.signal(signal);
        self.ended().code()
    }

    pub(crate) fn quits(&mut self) {
        assert_eq!(self.ask("quit"), "bye");
        assert_eq!(self.ended().code(), Some(0));
    }

    /// Checks that a command is refused, with a reason that contains this.
    pub(crate) fn refuses(&mut self, line: &str, why: &str) {
        let answer = self.ask(line);
        assert!(answer.starts_with("refused: ") && answer.contains(why), "{line:.80}: {answer}");
    }

    /// Waits until it is an admitted member.
    pub(crate) fn is_seated(&mut self) {
        until("the node is admitted", || self.is_member());
    }

    pub(crate) fn ended(&mut self) -> ExitStatus {
        self.child.wait_for(PATIENCE).expect("the process ends")
    }
}

pub(crate) const NAMES: [&str; 3] = ["n1", "n2", "n3"];

/// One of three nodes that know each other.
pub(crate) fn start(dir: &Scratch, ports: [u16; 3], which: usize, more: &[&str]) -> Node {
    start_of(diskeyval(), dir, ports, which, more)
}

/// The same with any program.
pub(crate) fn start_of(
    command: Command,
    dir: &Scratch,
    ports: [u16; 3],
    which: usize,
    more: &[&str],
) -> Node {
    let members = NAMES.iter().copied().zip(ports);
    let peers: Vec<_> = members.filter(|(name, _)| *name != NAMES[which]).collect();
    Node::start_of(command, dir, NAMES[which], ports[which], &peers, more)
}

pub(crate) fn three(dir: &Scratch, more: &[&str]) -> [Node; 3] {
    let ports = ports();
    let mut nodes = [0, 1, 2].map(|which| start(dir, ports, which, more));
    nodes.iter_mut().for_each(Node::is_seated);
    nodes
}

pub(crate) fn leader_of(nodes: &mut [Node]) -> String {
    let mut leader = None;
    until("all know the same leader", || {
        let known: Vec<_> = nodes.iter_mut().map(Node::leader).collect();
        leader = known[0].clone().filter(|_| known.iter().all(|other| *other == known[0]));
        leader.is_some()
    });
    leader.expect("just found")
}

pub(crate) fn split_leader(nodes: [Node; 3]) -> (Node, Vec<Node>) {
    let mut nodes = Vec::from(nodes);
    let leader = leader_of(&mut nodes);
    let place = NAMES.iter().position(|name| *name == leader).expect("a member");
    (nodes.remove(place), nodes)
}

/// One line on stderr, which says all of this, and an exit code. A node may have said before where
/// it keeps its data.
pub(crate) fn fails<'a>(args: &[&str], code: i32, said: impl IntoIterator<Item = &'a str>) {
    let done = run(args);
    let errors = text(&done.stderr);
    assert_eq!(done.status.code(), Some(code), "{args:?}: {errors}");
    let [line] =
        errors.lines().filter(|line| !line.contains(" INFO this node ")).collect::<Vec<_>>()[..]
    else {
        panic!("{args:?}: {errors}")
    };
    assert!(line.starts_with("error: "), "{args:?}: {line}");
    for part in said {
        assert!(line.contains(part), "{args:?}: no {part:?} in: {line}");
    }
    assert!(done.stdout.is_empty(), "{args:?}: {}", text(&done.stdout));
}

/// Bypasses the capture of the test harness, so that the line is in the log.
pub(crate) fn skipped(why: &str) {
    let _ = io::stderr().write_all(format!("SKIPPED: {why}\n").as_bytes());
}

/// A file system in memory, with bounds, below a directory that is there.
pub(crate) struct Mounted(String);

impl Mounted {
    /// `None`, and a word on it, where this process must not mount.
    pub(crate) fn new(path: String, size: &str) -> Option<Mounted> {
        fs::create_dir_all(&path).expect("a directory");
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", &format!("size={size}"), "diskeyval-test", &path]);
        let done = mount.stderr(Stdio::null()).status();
        if done.is_ok_and(|done| done.success()) {
            return Some(Mounted(path));
        }
        skipped("only root can mount a small file system");
        None
    }

    /// Leaves no room.
    pub(crate) fn fill(&self) -> PathBuf {
        let path = Path::new(&self.0).join("filler");
        let mut file = File::create(&path).expect("a file");
        while file.write(&[1; 4096]).is_ok_and(|written| written > 0) {}
        path
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        let _ = Command::new("umount").args(["-l", &self.0]).status();
    }
}
