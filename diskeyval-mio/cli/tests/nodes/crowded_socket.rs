//! More callers than the control socket has places for.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::process::Stdio;
use std::thread;

use diskeyval_host::command::Operator;
use diskeyval_mio::Config;

use crate::common::{Node, PATIENCE, Scratch, diskeyval, output_of, run, spawn, text, until};

fn start(dir: &Scratch) -> Node {
    let mut node = Node::of(diskeyval().args([
        "node",
        "--alone",
        "--proposal-timeout-ms",
        "60s",
        "--data",
        dir.path(),
    ]));
    node.set("serves", "yes");
    node
}

#[test]
fn each_large_value_of_a_crowd_is_stored_whole() {
    let dir = Scratch::new();
    let mut node = start(&dir);
    // More than the buffer of a socket takes.
    let value = "v".repeat(250_000);
    let callers = Vec::from_iter((0..48).map(|number| {
        let path = dir.file(&format!("line-{number}"));
        fs::write(&path, format!("set k{number} {value}\n")).expect("a file");
        let mut ctl = diskeyval();
        ctl.args(["ctl", "--data", dir.path(), "--timeout-ms", "120s"]);
        spawn(ctl.stdin(File::open(path).expect("a file")).stdout(Stdio::piped()))
    }));
    for (number, caller) in callers.into_iter().enumerate() {
        let done = output_of(caller);
        assert!(done.status.success(), "{}", text(&done.stdout));
        assert!(node.ask(format!("get k{number}")) == format!("value {value}"), "k{number}");
    }
}

#[test]
fn a_caller_that_was_displaced_while_it_paused_goes_on_and_counts_once() {
    let dir = Scratch::new();
    let _node = start(&dir);
    let mut ctl = Node::of(diskeyval().args(["ctl", "--data", dir.path(), "--timeout-ms", "60s"]));
    for count in 1..=3 {
        assert!(ctl.ask("add n 1").ends_with(&format!(" {count}")));
        let crowd = Vec::from_iter(
            (0..40).map(|_| UnixStream::connect(dir.file("control.sock")).expect("the socket")),
        );
        // This caller is younger.
        let refusal = BufReader::new(&crowd[0]).lines().next().expect("a line").expect("text");
        assert!(refusal.ends_with("try again later"), "{refusal}");
    }
}

#[test]
fn a_socket_that_stays_full_is_a_refusal_and_a_node_that_ends_an_unknown_outcome() {
    for (answer, code) in
        [("refused: 16 requests are being answered already: try again later\n", 1), ("", 6)]
    {
        let dir = Scratch::new();
        let listener = UnixListener::bind(dir.file("socket")).expect("a socket");
        thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let _ = stream.write_all(answer.as_bytes());
            }
        });
        let done =
            run(&["ctl", "--control", &dir.file("socket"), "--timeout-ms", "2s", "add", "n", "1"]);
        assert_eq!((done.status.code(), text(&done.stdout)), (Some(code), answer.to_owned()));
    }
}

#[test]
fn a_wait_ends_with_its_caller() {
    let secret = text(&run(&["secret"]).stdout);
    let config = Config::new("n1").expect("a name").listen("127.0.0.1", 0).secret(secret.trim());
    let node = diskeyval_mio::Node::start(config.temporary()).expect("it starts");
    node.wait_ready(PATIENCE).expect("it serves");
    // Nobody listens there, so the change would take a minute to fail.
    let line = format!("reconfigure n1 n2=127.0.0.1:{}", crate::common::ports::<1>()[0]);
    until("the change has begun, and is left", || {
        let answer = crate::common::answer_of(Operator::of(&node), &line, false);
        answer.contains("the caller has left")
    });
}
