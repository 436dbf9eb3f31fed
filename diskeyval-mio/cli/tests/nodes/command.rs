//! The command `diskeyval`, as a process among processes.

use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

use diskeyval_mio::certs::Authority;
use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair, SanType, date_time_ymd};
use rustix::process::Signal;

use crate::common;
use crate::common::job::Job;
use crate::common::*;

// ---- Certificates -------------------------------------------------------------------------------

#[test]
fn certificates_are_written_and_never_overwritten() {
    let dir = Scratch::new();
    let path = |name: &str| dir.0.join(name);
    let done = run(&["certs", "--dir", dir.path(), "n1", "n2", "--client", "ops"]);
    assert!(done.status.success(), "{}", text(&done.stderr));
    let told = text(&done.stdout);
    for name in ["ca", "n1", "n2", "client-ops"] {
        let key = path(&format!("{name}-key.pem"));
        assert!(
            told.contains(key.to_str().expect("text")) && path(&format!("{name}.pem")).exists(),
            "{told}"
        );
        let mode = fs::metadata(&key).expect("a key").permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{name}");
    }

    let ca = fs::read(path("ca.pem")).expect("a CA");
    fails(&["certs", "--dir", dir.path(), "n2", "n3"], 1, ["n2.pem is there", "move it away"]);
    assert!(!path("n3.pem").exists());
    let done = run(&["certs", "--dir", dir.path(), "n3"]);
    assert!(
        done.status.success() && text(&done.stdout).contains("was there"),
        "{}",
        text(&done.stdout)
    );
    assert_eq!(fs::read(path("ca.pem")).expect("a CA"), ca);

    fs::remove_file(path("ca-key.pem")).expect("a key");
    fails(&["certs", "--dir", dir.path(), "n4"], 1, ["ca-key.pem is not"]);
}

#[test]
fn names_that_are_none_get_no_certificate() {
    let dir = Scratch::new();
    fails(&["certs", "--dir", dir.path(), "a b"], 2, ["\"a b\" is no node id", "A-Z"]);
    fails(&["certs", "--dir", dir.path(), "client"], 2, ["reserved"]);
    fails(
        &["certs", "--dir", dir.path(), "--client", "a/b"],
        2,
        ["\"a/b\" is no name for a client"],
    );
    fails(&["certs", "--dir", dir.path(), "ca"], 2, ["the CA and ca", "ca.pem"]);
    fails(&["certs", "--dir", dir.path()], 2, ["NODE"]);
    assert_eq!(fs::read_dir(&dir.0).expect("a directory").count(), 0);
}

// ---- Clusters -----------------------------------------------------------------------------------

#[test]
fn three_processes_are_one_store() {
    let dir = Scratch::with_certs(&NAMES);
    let [mut n1, mut n2, mut n3] = three(&dir, &[]);
    n1.set("greeting", "good  day ");
    assert_eq!(n2.ask("get greeting"), "value good  day ");
    assert_eq!(n3.ask("get nothing"), "absent");
    let revision = n1.ask("set k one");
    assert!(
        revision.strip_prefix("ok ").is_some_and(|number| number.parse::<u64>().is_ok()),
        "{revision}"
    );
    assert_eq!(n1.ask("getlocal k"), "value one");
    assert!(n2.ask("cas k - two").starts_with("mismatch "));
    assert!(n2.ask(r#"["cas","k","one","two words"]"#).starts_with("ok "));
    assert!(n3.ask("cas new - x").starts_with("ok "));
    assert_eq!(n1.ask("get k"), "value two words");
    assert!(n1.ask("delete k").ends_with(" found"));
    assert!(n1.ask("delete k").ends_with(" absent"));

    for wanted in ["n3", "n1", "n2"] {
        assert_eq!(n3.ask(format!("transfer {wanted}")), "ok");
    }
    n1.refuses("transfer n4", "n4 is not a member");
    let mut nodes = [n1, n2, n3];
    let leader = leader_of(&mut nodes);
    let [mut n1, ..] = nodes;
    assert_eq!(n1.json("leader")["isLeader"], leader == "n1");
    assert_eq!(n1.json("state"), serde_json::json!({"greeting": "good  day ", "new": "x"}));
    let peers = n1.json("peers");
    assert_eq!((&peers[0]["nodeId"], &peers[1]["nodeId"]), (&"n2".into(), &"n3".into()), "{peers}");
    let status = n1.json("status");
    assert_eq!(status["nodeId"], "n1");
    let explanation = status["explanation"].as_str().unwrap_or_default();
    assert!(
        explanation.starts_with(&format!("there is a leader, {leader}, in term ")),
        "{explanation}"
    );
    assert!(n1.json("metrics")["commitsApplied"].as_u64().is_some_and(|count| count > 0));
    n1.quits();
}

/// In a network of its own, which has no way out.
#[cfg(target_os = "linux")]
#[test]
fn a_node_on_loopback_says_that_its_peers_elsewhere_cannot_reach_it() {
    let alone = || {
        let mut command = Command::new("unshare");
        command.args([
            "--map-root-user",
            "--net",
            "sh",
            "-c",
            "ip link set lo up && exec \"$0\" \"$@\"",
        ]);
        command
    };
    if !alone().arg("true").output().is_ok_and(|done| done.status.success()) {
        return skipped("no network namespace can be made here");
    }
    let dir = Scratch::with_certs(&["n1"]);
    let mut command = alone();
    command.args([env!("CARGO_BIN_EXE_diskeyval"), "node", "--id", "n1", "--certs", dir.path()]);
    command.args(["--listen", "127.0.1.1:8051", "--peer", "n2=10.77.0.2:8051", "--temporary"]);
    let mut node = Node::of(&mut command);
    let said = "listens on 127.0.1.1:8051, a loopback address";
    node.error_with(said);
    let status = node.json("status");
    assert!(status["explanation"].as_str().is_some_and(|why| why.contains(said)), "{status}");
    node.refuses("set k v", said);
}

/// As `--join` takes them, and spaces too.
#[test]
fn peers_are_separated_by_commas_or_spaces() {
    let dir = Scratch::with_certs(&["n1"]);
    let peers = ["--peer", "n2=127.0.0.1:1,n3=127.0.0.1:2", "n4=127.0.0.1:3"];
    let mut node = Node::start(&dir, "n1", 0, &[], &peers);
    let peers = node.json("peers");
    let ids: Vec<_> =
        peers.as_array().expect("a list").iter().map(|peer| &peer["nodeId"]).collect();
    assert_eq!(ids, ["n2", "n3", "n4"], "{peers}");
}

#[test]
fn whatever_comes_in_one_line_is_answered() {
    let dir = Scratch::with_certs(&["solo"]);
    let mut node = Node::start(&dir, "solo", 0, &[], &[]);
    until("one alone leads", || node.leader().is_some());
    assert_eq!(node.ask("frobnicate"), "error: \"frobnicate\" is no command: `help` lists them");
    assert!(node.ask("set k").starts_with("error: ") && node.ask("get a b").starts_with("error: "));
    assert!(node.ask(b"\xff\x00\x1b[2J").starts_with("error: "));

    node.ask(b"set \xff bytes");
    node.ask(r"set \xff text");
    assert_eq!(
        node.json("state"),
        serde_json::json!({r"\xff": "bytes", r"\\xff": "text"}),
        "two keys, two names"
    );
    assert_eq!(node.ask(r#"get "\\xff""#), "value bytes");
    assert!(node.ask(r#"delete "\\xff""#).ends_with(" found"));
    assert_eq!(node.ask(r"get \xff"), "value text");

    assert!(node.ask(b"set k a\\b\x1b\xff\r").starts_with("ok "));
    assert_eq!(node.ask("get k"), r"value a\\b\x1b\xff");
    assert!(node.ask("set k ").starts_with("ok "));
    // No answer to a blank line: the next answer is that of the next command.
    assert_eq!(node.ask("\n\nget k"), "value ");

    let large = "x".repeat((1 << 20) + 1);
    node.refuses(&format!("set large {large}"), "1048577");
    assert!(
        node.ask(format!("set large {large}{large}{large}"))
            .starts_with("error: the line is longer")
    );
    assert_eq!(node.ask("get k"), "value ");
    let help = node.ask("help");
    assert!(help.contains("cas") && help.contains("shutdown"), "{help}");
}

#[test]
fn an_option_file_is_read_and_options_go_before_it() {
    let dir = Scratch::with_certs(&["a", "b"]);
    let file = dir.0.join("node.json");
    fs::write(&file, r#"{"nodeId": "a", "port": 1, "cluster": "test", "electionTimeoutMs": 200}"#)
        .expect("a file");
    let config = file.to_str().expect("text");
    let mut node = Node::start(&dir, "b", 0, &[], &["--config", config]);
    assert_eq!(node.json("status")["nodeId"], "b");

    fs::write(&file, r#"{"nodeId": "a", "prot": 1}"#).expect("a file");
    fails(&["node", "--config", config], 2, ["node.json", "`prot`", "`port`"]);
    fs::write(&file, "{").expect("a file");
    fails(&["node", "--config", config], 2, ["node.json", "line 1"]);
    fs::write(&file, r#"{"nodeId": "a"}"#).expect("a file");
    fails(&["node", "--config", config], 2, ["no certificates", "--certs"]);
    fs::remove_file(&file).expect("a file");
    fails(&["node", "--config", config], 2, ["cannot read --config", "node.json"]);
}

#[test]
fn a_node_is_given_a_directory_which_is_its_own() {
    let dir = Scratch::with_certs(&["a", "b"]);
    let data = &*dir.file("data/a");
    let file = dir.0.join("node.json");
    let text =
        format!(r#"{{"nodeId": "a", "persistence": {{"dir": "{data}", "compactEvery": 65536}}}}"#);
    fs::write(&file, text).expect("a file");
    let config = file.to_str().expect("text");
    let mut node = Node::start(&dir, "a", 0, &[], &["--config", config]);
    assert_eq!(node.json("status")["nodeId"], "a");
    let second =
        ["node", "--id", "a", "--listen", "127.0.0.1:0", "--certs", dir.path(), "--data", data];
    let holder = format!("process {}", node.child.id());
    fails(&second, 1, [data, "in use", holder.as_str()]);
    node.ends_on(Signal::KILL);
    // Nothing that a killed process leaves keeps the next one away; and options go before the file.
    let elsewhere = dir.0.join("data/a/below");
    let other = elsewhere.to_str().expect("text");
    let more = ["--config", config, "--data", other, "--compact-every", "131072"];
    drop(Node::start(&dir, "a", 0, &[], &more));
    assert!(elsewhere.is_dir());
    drop(Node::start(&dir, "a", 0, &[], &["--data", data]));

    let node = |more: &[&'static str], code, said: &[&'static str]| {
        let mut args = vec!["node", "--id", "a", "--listen", "127.0.0.1:0", "--certs", dir.path()];
        args.extend(more);
        fails(&args, code, said.iter().copied());
    };
    node(&["--compact-every", "65536"], 2, &["--compact-every", "--data"]);
    node(&["--data", "/dev/null"], 1, &["/dev/null", "something else", "another directory"]);
    node(&["--data", "x", "--compact-every", "1"], 2, &["compactEvery", "64 KiB"]);
    node(&["--data", "x", "--compact-every", "1X"], 2, &["512Mi", "--compact-every"]);
    fs::write(&file, r#"{"nodeId": "a", "persistence": {"path": "x"}}"#).expect("a file");
    fails(&["node", "--config", config], 2, ["node.json", "`path`", "`dir`"]);
}

#[test]
fn what_is_no_directory_of_a_node_cannot_be_looked_into() {
    let dir = Scratch::new();
    let nowhere = dir.0.join("nowhere");
    for command in ["dump", "verify"] {
        fails(&["wal", command, nowhere.to_str().expect("text")], 2, ["nowhere", "--data"]);
        fails(&["wal", command, dir.path()], 2, [dir.path(), "no files of a node"]);
        fails(&["wal", command], 2, ["<DIR>"]);
    }
    fails(&["wal", "mend", dir.path()], 2, ["'mend'"]);
}

#[test]
fn a_third_node_that_comes_late_is_given_its_seat() {
    let dir = Scratch::with_certs(&NAMES);
    let ports = ports();
    let hasty = ["--founding-grace-ms", "200"];
    let mut n1 = start(&dir, ports, 0, &hasty);
    let n2 = start(&dir, ports, 1, &hasty);
    n1.set("early", "1");
    let mut n3 = start(&dir, ports, 2, &hasty);
    until("the late node is admitted", || n3.is_member());
    assert_eq!(n3.ask("get early"), "value 1");
    // Now any one can be lost.
    drop(n2);
    n3.set("late", "2");
    assert_eq!(n1.ask("get late"), "value 2");
}

#[test]
fn writes_go_on_when_the_leader_is_killed() {
    let dir = Scratch::with_certs(&NAMES);
    let (mut leader, mut others) = split_leader(three(&dir, &[]));
    leader.set("before", "1");
    assert_eq!(leader.ends_on(Signal::KILL), None);
    others[0].set("after", "2");
    assert_eq!(others[1].ask("get before"), "value 1");
    assert_eq!(others[1].ask("get after"), "value 2");
}

/// Without file descriptors, a node could not create the next file of its log.
#[test]
fn a_crowd_of_clients_keeps_neither_the_node_nor_a_health_check_from_working() {
    let dir = Scratch::with_certs(&["n1"]);
    let mut command = Command::new("sh");
    command.args(["-c", "ulimit -n 200 && exec \"$0\" \"$@\"", env!("CARGO_BIN_EXE_diskeyval")]);
    command.args([
        "node",
        "--id",
        "n1",
        "--certs",
        dir.path(),
        "--data",
        &format!("{}/data", dir.path()),
    ]);
    command.args(["--listen", "127.0.0.1:0", "--redis", "127.0.0.1:0", "--monitor", "127.0.0.1:0"]);
    let mut node = Node::of(command.args(["--compact-every", "262144", "--bootstrap"]));
    let monitor = node.error("monitor http://").replace("monitor http://", "");
    let redis = node.error("redis ").replace("redis ", "");
    // On macOS, a process begins with a limit of 256 files.
    let _ = diskeyval_mio::raise_file_limit();
    let mut crowd: Vec<_> =
        (0..250).map(|_| TcpStream::connect(&redis).expect("it listens")).collect();
    let mut answer = String::new();
    crowd.pop().expect("250").read_to_string(&mut answer).expect("text");
    assert_eq!(answer, "-ERR max number of clients reached\r\n");
    let value = "v".repeat(100_000);
    for _ in 0..20 {
        let answer = node.ask(format!("set k {value}"));
        assert!(answer.starts_with("ok "), "{answer}");
    }
    let mut check = TcpStream::connect(monitor.trim_end_matches('/')).expect("it listens");
    check.write_all(b"GET /ready HTTP/1.1\r\n\r\n").expect("it reads");
    answer.clear();
    check.read_to_string(&mut answer).expect("text");
    assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
}

// ---- Members ------------------------------------------------------------------------------------

#[test]
fn one_joins_by_what_it_says_is_promoted_and_is_removed() {
    let dir = Scratch::with_certs(&["n1", "n2", "n3", "n4"]);
    let ports = ports::<4>();
    let three = [ports[0], ports[1], ports[2]];
    let mut nodes = [0, 1, 2].map(|which| start(&dir, three, which, &[]));
    nodes.iter_mut().for_each(Node::is_seated);
    nodes[0].set("k", "v");
    let join = format!("n1=127.0.0.1:{},n2=127.0.0.1:{}", ports[0], ports[1]);
    let mut n4 = Node::start(&dir, "n4", ports[3], &[], &["--join", &join]);
    let told = n4.error("waiting to be added");
    let (_, rest) = told.split_once('`').expect("a command");
    let (command, _) = rest.split_once('`').expect("its end");
    assert_eq!(command, format!("add n4=127.0.0.1:{}", ports[3]));
    assert_eq!(n4.json("members"), serde_json::json!([]));

    // Typed as it is told, at any member.
    assert!(nodes[2].ask(command).starts_with("ok "));
    let told = n4.error("added: ");
    assert!(told.contains("`promote n4`"), "{told}");
    assert_eq!(n4.json("status")["standing"]["is"], "learner");
    assert_eq!(n4.ask("get k"), "value v");
    let members = nodes[1].json("members");
    let parts: Vec<_> =
        members.as_array().expect("a list").iter().map(|one| &one["part"]).collect();
    assert_eq!(parts, ["voter", "voter", "voter", "learner"], "{members}");
    assert_eq!(members[3]["address"], format!("127.0.0.1:{}", ports[3]));
    assert!(nodes[0].ask("promote n4").starts_with("ok "));
    until("it votes", || n4.is_member());

    for (line, said) in [
        ("promote n9", "`add n9=HOST:PORT`"),
        ("reconfigure n1 n2 n1", "n1 is named twice"),
        ("address n9=127.0.0.1:1", "n9 is no member"),
    ] {
        let answer = nodes[0].ask(line);
        assert!(answer.starts_with("refused: ") && answer.contains(said), "{line}: {answer}");
    }
    assert!(nodes[0].ask("reconfigure").starts_with("error: "));

    assert!(nodes[0].ask("remove n4").starts_with("ok "));
    assert_eq!(n4.ended().code(), Some(3), "removed");
    let last = n4.error("error: ");
    assert!(last.contains("was removed from its cluster"), "{last}");
    // All of it in one line, the one that is asked included.
    assert!(nodes[0].ask("reconfigure n2 n3").starts_with("ok "));
    assert_eq!(nodes[0].ended().code(), Some(3));
    nodes[1].set("k", "w");
    assert_eq!(nodes[2].ask("get k"), "value w");
}

/// Its unit file may go on saying that it joins.
#[test]
fn who_has_joined_comes_back_as_what_it_was() {
    let dir = Scratch::with_certs(&["n1", "n2"]);
    let ports: [u16; 2] = ports();
    let mut n1 = Node::start(&dir, "n1", ports[0], &[], &["--data", &dir.file("d1")]);
    let (join, data) = (format!("n1=127.0.0.1:{}", ports[0]), dir.file("d2"));
    let advertised = format!("localhost:{}", ports[1]);
    let more = ["--join", &join, "--data", &data, "--advertise", &advertised];
    let n2 = Node::start(&dir, "n2", ports[1], &[], &more);
    assert!(n2.error("waiting to be added").contains(&format!("`add n2={advertised}`")));
    n1.set("k", "v");
    assert!(n1.ask(format!("add n2={advertised}")).starts_with("ok "));
    n2.error("added: ");
    until("its admission is on its disk", || {
        let status = n1.json("status");
        status["members"][1]["matched"] == status["commitIndex"]
    });
    n2.signal(Signal::KILL);
    drop(n2);
    let mut n2 = Node::start(&dir, "n2", ports[1], &[], &more);
    until("it is a learner", || n2.json("status")["standing"]["is"] == "learner");
    assert_eq!(n2.ask("get k"), "value v");
    assert!(n2.ask("promote n2").starts_with("ok "));
    assert!(n2.errors_so_far().iter().all(|line| !line.contains("to be added")), "it was before");

    // It ends when it is removed. Started again, it does not, but waits.
    assert!(n1.ask("remove n2").starts_with("ok "));
    assert_eq!(n2.ended().code(), Some(3));
    let mut n2 = Node::start(&dir, "n2", ports[1], &[], &more);
    until("it says what is to be done", || {
        n2.errors_so_far().iter().any(|line| line.contains("type `add n2"))
    });
    assert!(n1.ask("add --no-address n2").starts_with("ok "));
    until("it is a learner", || n2.json("status")["standing"]["is"] == "learner");
    assert_eq!(n2.ends_on(Signal::TERM), Some(0));
}

// ---- The end ------------------------------------------------------------------------------------

#[test]
fn a_signal_ends_a_node_in_order() {
    let dir = Scratch::with_certs(&NAMES);
    let (mut leader, mut others) = split_leader(three(&dir, &["--election-timeout-ms", "1500"]));
    leader.set("k", "v");
    let asked = pre_votes(&mut others);
    assert_eq!(leader.ends_on(Signal::TERM), Some(0));
    assert_eq!(others[0].ask("get k"), "value v");
    // Leadership was handed over: nobody had to wait for an election timeout.
    assert_eq!(pre_votes(&mut others), asked);
    assert_eq!(others[1].ends_on(Signal::INT), Some(0));
}

fn pre_votes(nodes: &mut [Node]) -> u64 {
    nodes
        .iter_mut()
        .map(|node| node.json("metrics")["preVotesStarted"].as_u64().expect("a count"))
        .sum()
}

/// As `docker stop` and systemd do it, and a program that holds the other end of stdin.
#[test]
fn a_node_that_waits_for_room_ends_on_a_signal_and_on_quit() {
    let dir = Scratch::with_certs(&["n1"]);
    let data = dir.0.join("full");
    let Some(_volume) = Mounted::new(data.to_str().expect("text").to_owned(), "8m") else { return };
    let start = || {
        let mut command = diskeyval();
        command.args([
            "node",
            "--id",
            "n1",
            "--listen",
            "127.0.0.1:0",
            "--certs",
            dir.path(),
            "--data",
        ]);
        Node::of(command.arg(&data))
    };
    for signal in [Signal::TERM, Signal::INT] {
        let mut node = start();
        node.error_with("waits for room");
        node.signal(signal);
        assert_eq!(node.ended().code(), Some(0));
    }
    let mut node = start();
    node.error_with("waits for room");
    let status = node.json("status");
    assert_eq!(status["standing"]["is"], "opening");
    assert!(
        status["explanation"].as_str().is_some_and(|why| why.contains("no room on the disk")),
        "{status}"
    );
    node.refuses("set k v", "no room on the disk");
    node.quits();
}

/// Nobody has to be there for that.
#[test]
fn a_node_that_waits_for_its_peers_ends_on_a_signal_and_on_quit() {
    let dir = Scratch::with_certs(&NAMES);
    let mut node = start(&dir, ports(), 0, &[]);
    assert_eq!(node.ends_on(Signal::TERM), Some(0));
    let mut node = start(&dir, ports(), 0, &[]);
    node.quits();
}

#[test]
fn a_second_ctrl_c_ends_a_node_at_once() {
    assert_eq!(exit_code_after_repeated(Signal::INT), Some(130));
}

#[test]
fn a_second_sigterm_lets_a_node_end_in_order() {
    assert_eq!(exit_code_after_repeated(Signal::TERM), Some(0));
}

fn exit_code_after_repeated(signal: Signal) -> Option<i32> {
    let dir = Scratch::with_certs(&NAMES);
    let (mut leader, others) = split_leader(three(&dir, &["--election-timeout-ms", "1500"]));
    // Nobody is there to hand leadership to, so that the end in order takes its time.
    for other in &others {
        other.signal(Signal::STOP);
    }
    let mut status = None;
    until("the process ends", || {
        status = leader.child.try_wait().expect("a child");
        if status.is_none() {
            leader.signal(signal);
        }
        status.is_some()
    });
    status?.code()
}

#[test]
fn a_node_goes_on_when_stdin_ends() {
    let dir = Scratch::with_certs(&NAMES);
    let ports: [u16; 2] = ports();
    let two = [("n1", ports[0]), ("n2", ports[1])];
    let mut n1 = Node::start(&dir, "n1", ports[0], &two[1..], &[]);
    n1.input = None;
    let mut n2 = Node::start(&dir, "n2", ports[1], &two[..1], &[]);
    // Both are needed for this.
    n2.set("k", "v");
    assert_eq!(n1.ends_on(Signal::TERM), Some(0));
}

// ---- The prompt ---------------------------------------------------------------------------------

#[cfg(target_os = "linux")]
#[test]
fn at_a_terminal_there_is_a_prompt_and_the_terminal_is_given_back() {
    use common::terminal::{Screen, terminal};
    use rustix::termios::tcgetattr;

    let dir = Scratch::with_certs(&["solo"]);
    // The other end is held open here: what is read from a terminal that nobody has open is an
    // error.
    let (mut ours, theirs) = terminal();
    let end = || theirs.try_clone().expect("a terminal");
    let found = tcgetattr(&theirs).expect("a terminal").local_modes;
    let mut command = diskeyval();
    command.args([
        "node",
        "--id",
        "solo",
        "--listen",
        "127.0.0.1:0",
        "--certs",
        dir.path(),
        "--temporary",
    ]);
    let mut child = spawn(command.env("TERM", "xterm").stdin(end()).stdout(end()).stderr(end()));

    let mut screen = Screen::of(&ours);
    screen.wait_for("solo> ");
    screen.wait_for("there is a leader");
    ours.write_all(b"set a b\rget a\rhelp\r").expect("a terminal");
    screen.wait_for("value b");
    screen.wait_for("Stop a node in order");
    ours.write_all(b"unfinished").expect("a terminal");
    screen.wait_for("unfinished");
    // What was typed may have been shown by the terminal itself, before the prompt took over.
    until("the prompt is there", || tcgetattr(&theirs).expect("a terminal").local_modes != found);
    child.signal(Signal::TERM).expect("a process that runs");
    assert_eq!(child.wait().expect("a child").code(), Some(0));
    assert_eq!(tcgetattr(&theirs).expect("a terminal").local_modes, found);
}

// ---- Bad input ----------------------------------------------------------------------------------

#[test]
fn wrong_options_are_named_in_one_line() {
    let dir = Scratch::with_certs(&["n1"]);
    let node = |more: &[&'static str], code, said: &[&'static str]| {
        let mut args = vec!["node", "--id", "n1", "--listen", "127.0.0.1:0", "--certs", dir.path()];
        args.extend(more);
        fails(&args, code, said.iter().copied());
    };
    node(&["--peer", "n1=127.0.0.1:1"], 2, &["names n1", "only the others"]);
    node(&["--peer", "n2=127.0.0.1:1", "n2=127.0.0.1:2"], 2, &["n2 twice"]);
    node(&["--peer", "n 2=127.0.0.1:1"], 2, &["\"n 2\" is no node id"]);
    node(&["--peer", "n2=127.0.0.1"], 2, &["there is no port"]);
    node(&["--peer", "127.0.0.1:1"], 2, &["ID=HOST:PORT"]);
    node(&["--peer", "n2=https://127.0.0.1:1"], 2, &["it is a URL", "--peer"]);
    node(&["--peer", "n2=127.0.0.1:1,n3=127.0.0.1"], 2, &["\"127.0.0.1\"", "there is no port"]);
    node(&["--peer", "n2=127.0.0.1:1,", "n3=127.0.0.1:2"], 2, &["a comma stands between"]);
    node(&["--peer", "n2=[fe80::1]:1"], 2, &["link-local", "[fe80::1%eth0]:"]);
    node(&["--advertise", "[fe80::1]:1"], 2, &["link-local", "[fe80::1%eth0]:"]);
    node(&["--peer", "n2=127.0.0.1:0"], 2, &["port 0"]);
    node(&["--join", "n1=127.0.0.1:1"], 2, &["names n1", "only the others"]);
    node(&["--join", "n2=127.0.0.1"], 2, &["there is no port"]);
    node(&["--join", "127.0.0.1:1"], 2, &["ID=HOST:PORT"]);
    node(&["--join", "n2=127.0.0.1:1", "--peer", "n3=127.0.0.1:2"], 2, &["--join", "--peer"]);
    node(&["--advertise", "127.0.0.1:0"], 2, &["port 0"]);
    node(&["--advertise", "127.0.0.1"], 2, &["there is no port"]);
    node(&["--frobnicate"], 2, &["'--frobnicate'", "--help"]);
    node(&["--heartbeat-ms", "150"], 2, &["heartbeatMs", "a third"]);
    node(&["--heartbeat-ms", "soon"], 2, &["250ms", "--heartbeat-ms"]);
    node(&["--log", "loud"], 2, &["'loud'", "warn"]);
    node(&["--cluster", ""], 2, &["name of a cluster"]);
    let peers: Vec<_> = (2..9).map(|n| format!("n{n}=127.0.0.1:{n}")).collect();
    let mut many =
        vec!["node", "--id", "n1", "--listen", "127.0.0.1:0", "--certs", dir.path(), "--peer"];
    many.extend(peers.iter().map(String::as_str));
    fails(&many, 2, ["8 members", "at most 7"]);
    fails(&["node", "--id", "client", "--listen", "a:1", "--certs", "x"], 2, ["reserved"]);
    fails(&["node", "--id", "n1", "--listen", "::1:0", "--certs", "x"], 2, ["IPv6", "brackets"]);
    fails(
        &["node", "--id", "n1", "--listen", "[fe80::1]:0", "--certs", dir.path()],
        2,
        ["link-local", "%eth0"],
    );
    fails(&["node", "--listen", "a:1", "--certs", "x"], 2, ["--id"]);
    fails(&["frobnicate"], 2, ["'frobnicate'"]);
}

#[test]
fn an_address_in_use_is_named() {
    let dir = Scratch::with_certs(&["n1"]);
    let taken = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = taken.local_addr().expect("bound").to_string();
    let args = ["node", "--id", "n1", "--listen", &address, "--certs", dir.path()];
    fails(&args, 1, [address.as_str(), "another port"]);
}

#[test]
fn wrong_certificates_are_named_with_a_remedy() {
    let dir = Scratch::with_certs(&["n1", "n2"]);
    let other = Scratch::with_certs(&["n1"]);
    let node = |id: &str, dir: &Path, said: &[&str]| {
        let dir = dir.to_str().expect("text");
        fails(
            &["node", "--id", id, "--listen", "127.0.0.1:0", "--certs", dir, "--temporary"],
            2,
            said.iter().copied(),
        );
    };
    node("n1", &dir.0.join("nowhere"), &["nowhere/ca.pem", "diskeyval certs --dir"]);
    node("n3", &dir.0, &["n3.pem", "diskeyval certs --dir", "n3"]);
    // Another node's, under this node's name.
    dir.copy("n2.pem", "n4.pem");
    dir.copy("n2-key.pem", "n4-key.pem");
    node("n4", &dir.0, &["n4.pem", "certificate of n2"]);
    // Another key's.
    dir.copy("n1.pem", "n5.pem");
    dir.copy("n2-key.pem", "n5-key.pem");
    node("n5", &dir.0, &["n5-key.pem", "does not belong"]);
    // Another CA's.
    fs::copy(other.0.join("ca.pem"), dir.0.join("ca.pem")).expect("a CA");
    node("n1", &dir.0, &["n1.pem", "of one CA"]);
    // No certificate at all.
    fs::write(dir.0.join("n1.pem"), "n1").expect("a file");
    node("n1", &dir.0, &["n1.pem", "no PEM text"]);
    fs::write(dir.0.join("n1.pem"), [0xff; 10]).expect("a file");
    node("n1", &dir.0, &["n1.pem", "PEM text"]);
    fs::remove_file(dir.0.join("n1.pem"))
        .and_then(|()| fs::create_dir(dir.0.join("n1.pem")))
        .expect("a directory");
    node("n1", &dir.0, &["cannot read", "n1.pem"]);
}

#[test]
fn files_and_commands_that_were_saved_on_windows_are_read() {
    let dir = Scratch::with_certs(&["n1"]);
    let file = dir.0.join("node.json");
    fs::write(&file, r#"{"nodeId": "n1", "cluster": "windows"}"#).expect("a file");
    for name in ["ca.pem", "n1.pem", "n1-key.pem", "node.json"] {
        let path = dir.0.join(name);
        let text = fs::read_to_string(&path).expect("it is there");
        let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        // As a shell of Windows redirects it, and as an editor saves it.
        let bytes = if name == "ca.pem" {
            text.encode_utf16().flat_map(u16::to_le_bytes).collect()
        } else {
            text.into_bytes()
        };
        fs::write(path, bytes).expect("a file");
    }
    let mut node = Node::start(&dir, "n1", 0, &[], &["--config", file.to_str().expect("text")]);
    assert!(node.ask("\u{feff}set a b\r").starts_with("ok "));
    assert_eq!(node.ask("get a\r"), "value b");
}

#[test]
fn a_key_is_never_shown_wherever_it_was_given_by_mistake() {
    let dir = Scratch::with_certs(&["n1"]);
    let pem = fs::read_to_string(dir.0.join("n1-key.pem")).expect("it is there");
    let secret = pem.lines().nth(1).expect("base64");
    let on_one_line = pem.replace('\n', "\\n");
    let refused = |args: &[&str]| {
        let done = run(args);
        let errors = text(&done.stderr);
        assert_eq!(done.status.code(), Some(2), "{errors}");
        assert!(!errors.contains(&secret[..20]), "{errors}");
        errors
    };
    let node = ["node", "--temporary", "--id", "n1", "--listen", "127.0.0.1:0"];
    refused(&[&node[..], &["--certs", &pem]].concat());
    refused(&["node", "--config", &pem]);
    let file = dir.0.join("node.json");
    for config in [
        format!(r#"{{"nodeId": "n1", "tls": "{on_one_line}"}}"#),
        format!(r#"{{"nodeId": "n1", "tlsFiles": "{on_one_line}"}}"#),
        format!(
            r#"{{"nodeId": "n1", "tlsFiles": {{"cert": "{on_one_line}", "key": "a", "ca": "a"}}}}"#
        ),
        format!(r#"{{"nodeId": "n1", "tls": {{"cert": "{pem}", "key": "a", "ca": "a"}}}}"#),
    ] {
        fs::write(&file, config).expect("a file");
        refused(&["node", "--temporary", "--config", file.to_str().expect("text")]);
    }
    fs::write(dir.0.join("n1-key.pem"), on_one_line).expect("a file");
    let errors = refused(&[&node[..], &["--certs", dir.path()]].concat());
    assert!(errors.contains("n1-key.pem: line 1: the whole text is on one line"), "{errors}");
}

#[test]
fn an_expired_certificate_is_named_with_a_remedy() {
    let dir = Scratch::new();
    let mut ca = CertificateParams::default();
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let ca_key = KeyPair::generate().expect("a key");
    let ca_pem = ca.self_signed(&ca_key).expect("a CA").pem();
    let mut leaf = CertificateParams::default();
    leaf.subject_alt_names = vec![SanType::URI("spiffe://diskeyval/n1".try_into().expect("ASCII"))];
    leaf.not_after = date_time_ymd(2020, 1, 1);
    let key = KeyPair::generate().expect("a key");
    let pem = leaf.signed_by(&key, &Issuer::new(ca, ca_key)).expect("a certificate").pem();
    for (name, pem) in [("ca.pem", ca_pem), ("n1.pem", pem), ("n1-key.pem", key.serialize_pem())] {
        fs::write(dir.0.join(name), pem).expect("a file");
    }
    let args =
        ["node", "--id", "n1", "--listen", "127.0.0.1:0", "--certs", dir.path(), "--temporary"];
    fails(&args, 2, ["n1.pem", "expired", "issue a new one"]);

    // And an expired CA issues nothing.
    let mut old = CertificateParams::default();
    old.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    old.not_after = date_time_ymd(2020, 1, 1);
    let key = KeyPair::generate().expect("a key");
    let old = old.self_signed(&key).expect("a CA").pem();
    assert!(Authority::from_pem(&old, &key.serialize_pem()).is_err());
    fs::write(dir.0.join("ca.pem"), old).expect("a file");
    fs::write(dir.0.join("ca-key.pem"), key.serialize_pem()).expect("a file");
    fails(&["certs", "--dir", dir.path(), "n2"], 2, ["CA", "expired"]);
}

#[test]
fn help_and_version_are_no_errors() {
    for (args, said) in [
        (&["--help"][..], &["Examples:", "Exit codes:", "certs", "node"][..]),
        (&["certs", "--help"], &["Examples:", "--client"]),
        (
            &["node", "--help"],
            &[
                "Examples:",
                "ready HOST:PORT",
                "--data <DIR>",
                "--compact-every",
                "--leader-priority",
                "--join <ID=HOST:PORT>",
                "--advertise",
            ],
        ),
        (&["ctl", "--help"], &["  cas  ", "  promote  "]),
        (&["wal", "--help"], &["dump", "verify", "Exit codes:", "changes nothing"]),
        (&["wal", "dump", "--help"], &["<DIR>", "--data"]),
        (&["--version"], &[env!("CARGO_PKG_VERSION")]),
    ] {
        let done = run(args);
        let told = text(&done.stdout);
        assert!(done.status.success() && done.stderr.is_empty(), "{args:?}");
        assert!(said.iter().all(|part| told.contains(part)), "{args:?}: {told}");
    }
}

/// In memory there is no directory: the remaining node says so at its prompt.
#[test]
fn a_survivor_that_keeps_nothing_on_a_disk_goes_on_alone_when_it_is_told_to() {
    let dir = Scratch::with_certs(&NAMES);
    let [mut one, two, mut third] = three(&dir, &[]);
    one.set("k", "v");
    until("it has heard of it", || third.ask("getlocal k") == "value v");
    third.refuses("recover --accept-data-loss", "there is a quorum");
    drop((one, two));
    let mistake = third.ask("recover");
    assert!(mistake.starts_with("error: ") && mistake.contains("--accept-data-loss"), "{mistake}");
    until("it gives its leader up, and goes on", || {
        let answer = third.ask("recover --accept-data-loss");
        assert!(answer.starts_with("ok ") || answer.starts_with("refused: "), "{answer}");
        answer.starts_with("ok ")
    });
    assert_eq!(third.ask("get k"), "value v");
    third.set("k", "w");
    assert_eq!(third.leader().as_deref(), Some("n3"));
}

/// Runs a command of a client from outside, with the certificate of this name.
fn client(dir: &Scratch, name: &str, connect: &str, timeout_ms: &str, command: &[&str]) -> Output {
    let (cert, key) = (format!("client-{name}.pem"), format!("client-{name}-key.pem"));
    let (cert, key, ca) = (dir.file(&cert), dir.file(&key), dir.file("ca.pem"));
    let options = ["client", "--connect", connect, "--timeout-ms", timeout_ms];
    run(options.iter().chain(&["--cert", &cert, "--key", &key, "--ca", &ca]).chain(command))
}

#[test]
fn a_client_uses_a_cluster_from_outside() {
    let dir = Scratch::with_certs(&["n1", "n2", "n3", "--client", "web", "--client", "guest"]);
    let ports = ports();
    let mut nodes = Vec::from(
        [0, 1, 2].map(|which| start(&dir, ports, which, &["--allow-client", "web=app/"])),
    );
    nodes.iter_mut().for_each(|node| until("it is a member", || node.is_member()));
    let connect = ports.map(|port| format!("127.0.0.1:{port}")).join(",");
    let answer = |name: &str, command: &[&str]| {
        let done = client(&dir, name, &connect, "20000", command);
        (text(&done.stdout), done.status.code())
    };
    let (written, code) = answer("web", &["set", "app/k", "two words"]);
    assert!(written.starts_with("ok ") && code == Some(0), "{written}");
    assert_eq!(answer("web", &["get", "app/k"]), ("value two words\n".into(), Some(0)));
    assert_eq!(answer("web", &["get", "app/none"]), ("absent\n".into(), Some(5)));
    let (refused, code) = answer("web", &["set", "k", "1"]);
    assert!(
        refused.starts_with("refused: ") && refused.contains("app/") && code == Some(1),
        "{refused}"
    );
    assert!(answer("web", &["metrics"]).0.contains("--allow-admin"));
    // It tries all nodes, and says why none has let it in.
    let done = client(&dir, "guest", &connect, "500", &["get", "app/k"]);
    assert!(text(&done.stdout).contains("--allow-client"), "{}", text(&done.stdout));
    // Whichever node it tries first, one that is gone is no obstacle.
    drop(nodes.remove(0));
    for _ in 0..5 {
        assert_eq!(answer("web", &["get", "app/k"]), ("value two words\n".into(), Some(0)));
    }
}

#[test]
fn a_client_holds_a_lock_while_a_command_runs() {
    let dir = Scratch::with_certs(&["n1", "--client", "web"]);
    let [port] = ports();
    let mut node = Node::start(&dir, "n1", port, &[], &["--allow-client", "web"]);
    node.set("k", "v");
    let connect = format!("127.0.0.1:{port}");
    let client = |command: &[&str]| client(&dir, "web", &connect, "20000", command);
    let done = client(&["lock", "jobs", "20", "sh", "-c", "echo $DISKEYVAL_LOCK_TOKEN; exit 3"]);
    assert!(text(&done.stdout).trim_end().parse::<u64>().is_ok(), "{}", text(&done.stderr));
    assert_eq!(done.status.code(), Some(3));
    assert_eq!(node.ask("locks"), "[]");
    let mut holder = diskeyval();
    let _job =
        Job::of(holder.args(["client", "--connect", &connect, "--certs", dir.path()]), "jobs")
            .running();
    assert_eq!(client(&["lock", "jobs", "0", "true"]).status.code(), Some(124));
}

#[test]
fn who_has_lost_a_lock_is_told_so() {
    let dir = Scratch::with_certs(&["n1"]);
    let socket = dir.file("control.sock");
    let mut node = Node::start(&dir, "n1", 0, &[], &["--control", &socket]);
    node.set("k", "v");
    let job = Job::of(diskeyval().args(["ctl", "--control", &socket]), "jobs").running();
    // The command ends before its `ctl` has noticed anything.
    job.0.signal(Signal::STOP);
    assert!(node.ask("unlock --force jobs").starts_with("ok "));
    let Job(mut ctl) = job;
    ctl.input = None;
    ctl.signal(Signal::CONT);
    ctl.error("error: the lock \"jobs\" was lost");
    assert_eq!(ctl.ended().code(), Some(123));
}

#[test]
fn a_node_names_its_slowest_requests_and_largest_keys() {
    let dir = Scratch::with_certs(&["n1"]);
    let mut node = Node::start(&dir, "n1", 0, &[], &["--data", &dir.file("data")]);
    node.set("large", &"v".repeat(95));
    let slow = node.json("slow").to_string();
    assert!(slow.contains(r#""key":"large""#) && slow.contains("fsync"), "{slow}");
    (0..20).for_each(|key| node.set(&key.to_string(), "v"));
    let largest = node.json("largest");
    assert_eq!(largest[0], serde_json::json!({"key": "large", "bytes": 100}));
    assert_eq!(largest.as_array().map(Vec::len), Some(16));
    assert!(node.ask("largest 3").starts_with("error: `largest` has too many arguments"));
}
