//! Nodes that run as services, operated by `diskeyval ctl`.

#[cfg(target_os = "linux")]
mod kept_locks;
#[cfg(target_os = "linux")]
mod lost_locks;
#[cfg(target_os = "linux")]
mod transparency;

use std::assert_matches;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::process::{Command, Output, Stdio};
use std::thread;

use diskeyval_processes::Process;
use rustix::process::Signal;
use serde_json::Value;

use crate::common::job::Job;
use crate::common::*;

/// A node without a terminal, as a service manager starts it.
struct Service {
    child: Process,
    data: String,
    args: Vec<String>,
}

impl Service {
    /// Its options are those after its name.
    fn start(dir: &Scratch, id: &str, port: u16, more: &[&str]) -> Service {
        let data = format!("{}/data-{id}", dir.path());
        let listen = format!("127.0.0.1:{port}");
        let own = ["node", "--id", id, "--listen", &listen, "--certs", dir.path(), "--data", &data];
        let args = own.iter().chain(more).map(|arg| (*arg).to_owned()).collect();
        Service { child: Service::spawn(&args), data, args }
    }

    /// A cluster of one node, in a directory of its own.
    fn alone() -> (Scratch, Service) {
        let dir = Scratch::with_certs(&["n1"]);
        let [port] = ports();
        let node = Service::start(&dir, "n1", port, &[]);
        (dir, node)
    }

    fn spawn(args: &Vec<String>) -> Process {
        spawn(
            diskeyval().args(args).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()),
        )
    }

    fn again(&mut self) {
        self.child = Service::spawn(&self.args);
    }

    fn ctl(&self, command: &[&str]) -> Output {
        run(["ctl", "--data", &self.data].iter().chain(command))
    }

    /// Starts a command that does not end by itself. Its input stays open.
    fn begin(&self, command: &[&str]) -> Process {
        Process::start_piped(diskeyval().args(["ctl", "--data", &self.data]).args(command))
            .expect("it runs")
    }

    /// Starts a shell script with the lock `job`, and waits for its first line.
    #[cfg(target_os = "linux")]
    fn job(&self, script: &str) -> Node {
        let mut ctl = diskeyval();
        let job = Node::of(
            ctl.args(["ctl", "--data", &self.data, "lock", "job", "60", "sh", "-c", script]),
        );
        job.error("started");
        job
    }

    /// Waits until so many processes hold the only lock, or wait for it.
    fn is_wanted_by(&self, count: usize) {
        until("that many want the lock", || {
            text(&self.ctl(&["count", "lock/"]).stdout) == format!("count {count}\n")
        });
    }

    /// Asks until the answer begins so: a node that has just been started answers as soon as it
    /// can.
    fn does(&self, command: &[&str], start: &str) -> String {
        let mut said = String::new();
        until(&format!("{command:?} answers {start}"), || {
            let done = self.ctl(command);
            said = text(&done.stdout);
            let is_done = said.starts_with(start);
            assert_eq!(is_done, done.status.success(), "{said} {}", text(&done.stderr));
            is_done
        });
        said
    }

    fn status(&self) -> Value {
        self.json("status")
    }

    fn json(&self, command: &str) -> Value {
        serde_json::from_str(&self.does(&[command], "{")).expect("JSON")
    }

    fn quits(&mut self) {
        assert_eq!(text(&self.ctl(&["shutdown"]).stdout), "bye\n");
        assert_eq!(self.child.wait().expect("a child").code(), Some(0));
    }
}

#[test]
fn a_cluster_of_services_is_operated_by_ctl_alone() {
    let dir = Scratch::with_certs(&["n1", "n2", "n3", "n4"]);
    let ports: [u16; 4] = ports();
    let address = |which: usize| format!("n{}=127.0.0.1:{}", which + 1, ports[which]);
    let mut nodes: Vec<Service> = (0..3)
        .map(|own| {
            let peers: Vec<String> = (0..3).filter(|other| *other != own).map(address).collect();
            Service::start(&dir, NAMES[own], ports[own], &["--peer", &peers.join(",")])
        })
        .collect();
    nodes[0].does(&["set", "greeting", "hello, world"], "ok ");

    nodes.push(Service::start(&dir, "n4", ports[3], &["--join", &address(0)]));
    nodes[1].does(&["add", &address(3)], "ok ");
    nodes[1].does(&["promote", "n4"], "ok ");
    assert_eq!(nodes[3].does(&["get", "greeting"], "value "), "value hello, world\n");
    let members: Value = serde_json::from_str(&nodes[2].does(&["members"], "[")).expect("JSON");
    assert_eq!(members.as_array().map(Vec::len), Some(4), "{members}");

    // One after the other, as for another version of the program: each serves again before the next
    // one ends.
    for which in 0..4 {
        nodes[which].quits();
        nodes[(which + 1) % 4].does(&["set", "upgraded", NAMES.get(which).unwrap_or(&"n4")], "ok ");
        nodes[which].again();
        until("it is a member again", || nodes[which].status()["standing"]["is"] == "member");
    }
    assert_eq!(nodes[0].does(&["get", "upgraded"], "value "), "value n4\n");
    nodes.iter_mut().for_each(Service::quits);
}

#[test]
fn answers_have_exit_codes() {
    let (_dir, node) = Service::alone();
    node.does(&["set", "a key", "a value"], "ok ");
    for (command, code, answer) in [
        (&["get", "a key"][..], 0, "value a value\n"),
        (&["get", "a"], 5, "absent\n"),
        (&["get a"], 2, "error: the command is one word with spaces"),
        (&["cas", "a key", "-", "b"], 5, "mismatch "),
        (&["sett", "k", "v"], 2, "error: "),
        (&["recover"], 2, "error: "),
        (&["transfer", "n2"], 1, "refused: "),
    ] {
        let said = node.ctl(command);
        assert!(text(&said.stdout).starts_with(answer), "{command:?}: {}", text(&said.stdout));
        assert_eq!(
            (said.status.code(), text(&said.stderr).as_str()),
            (Some(code), ""),
            "{command:?}"
        );
    }

    // Several at once.
    thread::scope(|scope| {
        for n in 0..10 {
            let node = &node;
            scope.spawn(move || node.does(&["set", &format!("k{n}"), "v"], "ok "));
        }
    });
}

/// A command that takes long holds up no other.
#[test]
fn a_node_without_a_quorum_can_be_asked_while_a_command_waits() {
    let dir = Scratch::with_certs(&["n1"]);
    let [port, nobody] = ports();
    let peer = format!("n2=127.0.0.1:{nobody}");
    let node =
        Service::start(&dir, "n1", port, &["--peer", &peer, "--proposal-timeout-ms", "3600000"]);
    node.status();
    let waiting = node.begin(&["set", "k", "v"]);
    until("the write waits", || node.json("metrics")["proposalsReceived"] == 1);
    assert_eq!(text(&node.ctl(&["shutdown"]).stdout), "bye\n");
    let said = output_of(waiting);
    assert!(text(&said.stdout).starts_with("refused: "), "{}", text(&said.stdout));
}

#[test]
fn a_node_that_was_killed_or_is_damaged_can_be_asked_again() {
    let (dir, mut node) = Service::alone();
    for value in ["1", "2", "3"] {
        node.does(&["set", "k", value], "ok ");
    }
    node.child.kill();
    fails(&["ctl", "--data", &node.data, "status"], 1, ["has ended", "start it again"]);
    fails(
        &["ctl", "--data", dir.path(), "status"],
        1,
        ["no node is running there", "no control socket"],
    );
    fails(
        &["ctl", "--data", &dir.file("removed"), "status"],
        1,
        ["no such directory", "create it again"],
    );

    let segment = format!("{}/wal-0000000000000001", node.data);
    let mut bytes = fs::read(&segment).expect("a segment");
    // In the header of a flush that others follow: no crash leaves that.
    bytes[2 * 4096 + 20] ^= 1;
    fs::write(&segment, bytes).expect("a segment");
    node.again();
    until("it says that it is damaged", || node.status()["standing"]["is"] == "damaged");
    node.quits();
}

#[test]
fn a_node_without_a_directory_has_its_control_socket_elsewhere() {
    let dir = Scratch::with_certs(&["n1"]);
    let [port] = ports();
    let at = format!("{}/n1.sock", dir.path());
    let listen = format!("127.0.0.1:{port}");
    let args = [
        "node",
        "--id",
        "n1",
        "--listen",
        &listen,
        "--certs",
        dir.path(),
        "--control",
        &at,
        "--temporary",
    ];
    let held = UnixListener::bind(&at).expect("it is free");
    fails(&args, 1, ["another process listens there", "a path of its own"]);
    drop(held);
    let mut node = spawn(diskeyval().args(args).stdin(Stdio::null()).stdout(Stdio::null()));
    let commands = format!("{}/commands", dir.path());
    fs::write(&commands, "\u{feff}set k v\r\n\r\nget k\nget nothing\nshutdown\n").expect("a file");
    until("it listens", || run(&["ctl", "--control", &at, "status"]).status.success());
    let file = File::open(&commands).expect("a file");
    let said = diskeyval().args(["ctl", "--control", &at]).stdin(file).output().expect("it runs");
    let answers = text(&said.stdout);
    let answers: Vec<_> = answers.lines().collect();
    assert_matches!(answers[..], [set, "value v", "absent", "bye"] if set.starts_with("ok "));
    assert_eq!(said.status.code(), Some(5), "of the first that failed");
    assert_eq!(node.wait().expect("a child").code(), Some(0));
    assert!(!fs::exists(&at).expect("a directory"));
}

#[test]
fn a_lock_is_not_taken_for_a_caller_who_has_left() {
    let (_dir, node) = Service::alone();
    node.does(&["set", "k", "v"], "ok ");
    let holder = Job::at(&node.data, "jobs").running();
    let mut waiting = node.begin(&["lock", "jobs", "3600", "true"]);
    node.is_wanted_by(2);
    waiting.signal(Signal::TERM).expect("it waits");
    waiting.wait().expect("a child");
    node.is_wanted_by(1);
    // Many can wait, and keep nobody else out.
    let mut waiting: Vec<_> =
        (0..20).map(|_| node.begin(&["lock", "jobs", "3600", "true"])).collect();
    node.is_wanted_by(21);
    assert_eq!(holder.finish(), Some(0));
    waiting.iter_mut().for_each(|job| assert!(job.wait().expect("a child").success()));
    node.is_wanted_by(0);
}

#[test]
fn a_command_runs_while_a_lock_is_held_for_it() {
    let (dir, mut node) = Service::alone();
    node.does(&["set", "k", "v"], "ok ");
    let lock =
        |seconds, command: &[&str]| node.ctl(&[&["lock", "a job", seconds], command].concat());

    // Its input, output and exit code are those of the command.
    let echo =
        node.begin(&["lock", "a job", "60", "sh", "-c", "cat; echo $DISKEYVAL_LOCK_TOKEN; exit 7"]);
    let done = echo.finish(b"input\n", PATIENCE).expect("it ends");
    let said = text(&done.stdout);
    let token = said.strip_prefix("input\n").and_then(|token| token.trim_end().parse::<u64>().ok());
    assert!(token.is_some() && done.stderr.is_empty(), "{said} {}", text(&done.stderr));
    assert_eq!(done.status.code(), Some(7));

    // Another one waits in vain. A signal ends the command, and its end releases the lock.
    let mut holder = node.begin(&["lock", "a job", "60", "--", "sh", "-c", "echo; exec cat"]);
    BufReader::new(holder.stdout.as_mut().expect("piped"))
        .read_line(&mut String::new())
        .expect("it runs");
    let refused = lock("0", &["echo", "never"]);
    assert_eq!((refused.status.code(), text(&refused.stdout).as_str()), (Some(124), ""));
    assert!(text(&refused.stderr).contains("another process holds the lock \"a job\""));
    let input = holder.stdin.take();
    holder.signal(Signal::TERM).expect("it runs");
    assert_eq!(holder.wait().expect("a child").code(), Some(128 + 15));
    drop(input);
    assert!(lock("0", &["true"]).status.success());
    assert_eq!(lock("0", &["/no/such/program"]).status.code(), Some(127));
    assert_eq!(lock("0", &[dir.path()]).status.code(), Some(126));

    // The lock is lost with the node, and the command is ended.
    let mut holder = node.begin(&["lock", "a job", "60", "sh", "-c", "echo; exec cat"]);
    BufReader::new(holder.stdout.as_mut().expect("piped"))
        .read_line(&mut String::new())
        .expect("it runs");
    node.child.kill();
    let input = holder.stdin.take();
    let done = output_of(holder);
    assert_eq!(done.status.code(), Some(123), "{}", text(&done.stderr));
    assert!(text(&done.stderr).contains("the lock \"a job\" was lost"), "{}", text(&done.stderr));
    drop(input);
    assert_eq!(node.ctl(&["lock", "a job", "0", "true"]).status.code(), Some(125));
}

#[test]
fn a_backup_is_where_its_caller_wants_it() {
    let (_dir, node) = Service::alone();
    // More than one chunk.
    for key in ["a", "b", "c"] {
        node.does(&["set", key, &"v".repeat(100_000)], "ok ");
    }
    let here = Scratch::new();
    let ctl = |command: &[&str]| {
        let mut ctl: Command = diskeyval();
        ctl.args(["ctl", "--data", &node.data]).args(command).current_dir(here.path());
        ctl.output().expect("it runs")
    };
    let done = ctl(&["backup", "two words.dkv"]);
    assert!(
        done.status.success() && text(&done.stdout).starts_with("ok "),
        "{}",
        text(&done.stderr)
    );
    let file = here.0.join("two words.dkv");
    assert_eq!(fs::metadata(&file).expect("a backup").permissions().mode() & 0o777, 0o600);
    let data = format!("{}/restored", here.path());
    let restored =
        run(&["restore", "--from", file.to_str().expect("text"), "--data", &data, "--id", "n1"]);
    assert!(text(&restored.stdout).starts_with("3 keys"), "{}", text(&restored.stderr));

    let again = ctl(&["backup", "two words.dkv"]);
    assert_eq!(again.status.code(), Some(1));
    assert!(text(&again.stderr).contains("two words.dkv exists already: choose another name"));
    assert_eq!(ctl(&["backup", "no/such/folder"]).status.code(), Some(1));
    assert_eq!(fs::read_dir(&here.0).expect("a directory").count(), 2, "nothing else is left");

    // No caller can make the node write a file.
    let mut older = UnixStream::connect(format!("{}/control.sock", node.data)).expect("it listens");
    older.write_all(format!("backup {}/older.dkv\n", here.path()).as_bytes()).expect("it reads");
    let mut answer = String::new();
    BufReader::new(&older).read_line(&mut answer).expect("an answer");
    assert!(answer.starts_with("error: ") && !here.0.join("older.dkv").exists(), "{answer}");
}

#[test]
fn a_node_is_recorded_in_both_ways_and_the_commands_read_the_recordings() {
    let dir = Scratch::with_certs(&["n1"]);
    let ([port], full) = (ports(), format!("{}/full", dir.path()));
    let [flight, page, script] =
        ["n1 now.flight", "page.html", "script.txt"].map(|name| format!("{}/{name}", dir.path()));
    let mut node = Service::start(&dir, "n1", port, &["--record", &full]);
    node.does(&["set", "k", "v"], "ok ");
    node.does(&["record", &flight], "ok ");
    fails(&["ctl", "--data", &node.data, "record", &flight], 1, ["exists already"]);
    fails(&["ctl", "--data", &node.data, "record"], 2, ["`record FILE`"]);
    node.quits();

    let shown = text(&run(&["timeline", dir.path(), "--html", &page, "--at", "0"]).stdout);
    assert!(
        ["Elections\n", "write (2 bytes)", "At second 0.000\n"]
            .iter()
            .all(|part| shown.contains(part)),
        "{shown}"
    );
    assert!(fs::read_to_string(&page).expect("the page").contains("<title>timeline of n1</title>"));
    let replayed = run(&["replay", &full]);
    assert!(
        replayed.status.success() && text(&replayed.stdout).contains("match (replayed in"),
        "{replayed:?}"
    );
    assert!(!text(&replayed.stdout).contains("ends before"));

    fails(&["timeline", &flight, "--at", "99999"], 2, ["outside the recordings"]);
    fails(&["timeline", &full], 2, ["no file that ends in .flight"]);
    fails(&["timeline", &page], 2, ["is no recording"]);
    fails(&["timeline", &script], 2, ["cannot read"]);
    fails(&["replay", &flight], 2, ["use `diskeyval timeline`"]);
}
