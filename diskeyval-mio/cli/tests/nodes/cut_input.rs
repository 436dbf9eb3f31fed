//! Input that ends in the middle of a request has no effect, at whichever byte it ends.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::os::unix::net::UnixStream;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use serde_json::{Map, Value, json};

use crate::common::redis::connect;
use crate::common::replicas::{replica, scratch};
use crate::common::{Node, Scratch, diskeyval, ports, run, text, until};

/// Each request would do something else if its end were missing. `#` stands for a number of three
/// digits.
const LINES: [&str; 3] = ["set #/a whole\n", "add #/n 100\n", "delete #/ab\n"];
const RESP: [&str; 3] = [
    "*3\r\n$3\r\nSET\r\n$5\r\n#/a\r\n$5\r\nwhole\r\n",
    "INCRBY #/n 100\r\n",
    "*2\r\n$3\r\nDEL\r\n$6\r\n#/ab\r\n",
];

fn start(dir: &Scratch, more: &[&str]) -> Node {
    let options = ["node", "--alone", "--proposal-timeout-ms", "60s", "--data", dir.path()];
    let mut node = Node::of(diskeyval().args(options).args(more));
    node.set("serves", "yes");
    node
}

/// Sends whole requests and reads their answers, and then sends the beginning of the next one.
fn talk(input: &mut dyn Write, output: &mut dyn Read, whole: &[String], rest: &str) {
    let mut answers = BufReader::new(output).lines();
    for request in whole {
        input.write_all(request.as_bytes()).expect("sent");
        answers.next().expect("an answer").expect("a line");
    }
    input.write_all(rest.as_bytes()).expect("sent");
}

/// Has a conversation for each byte, which ends there. Checks that only the whole requests have had
/// an effect.
fn cut_everywhere(
    dir: &Scratch,
    mut node: Node,
    requests: [&str; 3],
    converse: impl Fn(&[String], &str),
) {
    let mut expected = Map::from_iter([("serves".to_owned(), json!("yes"))]);
    let cuts =
        (0..3).flat_map(|whole| (0..requests[whole].len() + 2).map(move |bytes| (whole, bytes)));
    for (number, (whole, bytes)) in (100..).zip(cuts) {
        let requests = requests.map(|request| request.replace('#', &number.to_string()));
        converse(&requests[..whole], &requests[whole][..bytes]);
        let effects =
            [(format!("{number}/a"), json!("whole")), (format!("{number}/n"), json!("100"))];
        expected.extend(effects.into_iter().take(whole));
        node.set("serves", "yes");
    }
    // A stop waits for the commands in progress.
    node.quits();
    assert_eq!(start(dir, &[]).json("state"), Value::Object(expected));
}

#[test]
fn at_the_control_socket() {
    let dir = Scratch::new();
    cut_everywhere(&dir, start(&dir, &[]), LINES, |whole, rest| {
        let stream = UnixStream::connect(dir.file("control.sock")).expect("the socket");
        talk(&mut &stream, &mut &stream, whole, rest);
        stream.shutdown(Shutdown::Both).expect("closed");
    });
}

#[test]
fn at_the_redis_port() {
    let (dir, [port]) = (Scratch::new(), ports());
    cut_everywhere(
        &dir,
        start(&dir, &["--redis", &format!("127.0.0.1:{port}")]),
        RESP,
        |whole, rest| {
            let stream = connect(port).expect("the port");
            talk(&mut &stream, &mut &stream, whole, rest);
            stream.shutdown(Shutdown::Both).expect("closed");
        },
    );
}

#[test]
fn on_the_standard_input() {
    let dir = Scratch::new();
    cut_everywhere(&dir, start(&dir, &[]), LINES, |whole, rest| {
        let mut ctl = diskeyval();
        ctl.args(["ctl", "--data", dir.path()]).stdin(Stdio::piped()).stderr(Stdio::null());
        // A shutdown also holds for the copies that other tests have while they start a process.
        // The end of a pipe would stay open.
        let (output, theirs) = UnixStream::pair().expect("a pair");
        let mut ctl = crate::common::spawn(ctl.stdout(std::os::fd::OwnedFd::from(theirs)));
        talk(ctl.stdin.as_mut().expect("piped"), &mut &output, whole, rest);
        output.shutdown(Shutdown::Both).expect("closed");
        ctl.wait().expect("it ends with its input");
    });
}

/// Passes bytes on, until more arrive than are allowed.
fn pass_on(mut from: &TcpStream, mut to: &TcpStream, allowed: &AtomicUsize) {
    let mut buffer = [0; 4096];
    while let Ok(read @ 1..) = from.read(&mut buffer) {
        let left = allowed.fetch_sub(read, Ordering::Relaxed);
        if to.write_all(&buffer[..read.min(left)]).is_err() || left < read {
            return;
        }
    }
}

#[test]
fn at_the_port_of_peers_and_clients() {
    let (dir, [port]) = (scratch(), ports());
    let mut node = replica(
        &dir,
        &[port],
        port,
        &["--voters", "1", "--allow-client", "web", "--proposal-timeout-ms", "60s"],
    );
    node.set("serves", "yes");
    let is_enough = |cut: &usize| {
        let proxy = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = proxy.local_addr().expect("an address").to_string();
        let options = [
            "client",
            "--name",
            "web",
            "--connect",
            &address,
            "--timeout-ms",
            "60s",
            "--secret-file",
        ];
        let mut client = Node::of(diskeyval().args(options).arg(dir.file("secret")));
        let (near, far) = (
            Arc::new(proxy.accept().expect("a client").0),
            Arc::new(connect(port).expect("the port")),
        );
        let allowed = Arc::new(AtomicUsize::new(usize::MAX));
        let [forth, _back] =
            [(&near, &far, allowed.clone()), (&far, &near, Arc::new(usize::MAX.into()))].map(
                |(from, to, allowed)| {
                    let (from, to) = (from.clone(), to.clone());
                    thread::spawn(move || pass_on(&from, &to, &allowed))
                },
            );
        client.set("serves", "yes");
        allowed.store(*cut, Ordering::Relaxed);
        client.input.as_mut().expect("open").write_all(b"set key whole\n").expect("sent");
        until("the request is cut or answered", || {
            forth.is_finished() || client.try_answer().is_some()
        });
        drop(client);
        far.shutdown(Shutdown::Both).expect("closed");
        let found = node.ask("get key");
        assert!(found == "absent" || found == "value whole", "{cut}: {found}");
        found != "absent"
    };
    let enough = (0..1000).find(is_enough).expect("the request has an end");
    assert!(enough > "keywhole".len(), "{enough}");
}

#[test]
fn at_the_monitoring_port() {
    let (dir, [port]) = (Scratch::new(), ports());
    let _node = start(&dir, &["--monitor", &format!("127.0.0.1:{port}")]);
    let request = b"GET /live HTTP/1.1\r\nHost: n1\r\n\r\n";
    for cut in 0..=request.len() {
        let mut stream = connect(port).expect("the port");
        stream
            .write_all(&request[..cut])
            .and_then(|()| stream.shutdown(Shutdown::Write))
            .expect("sent");
        let answer = io::read_to_string(stream).expect("an answer");
        assert_eq!(answer.starts_with("HTTP/1.1 200"), cut == request.len(), "{cut}: {answer}");
    }
}

#[test]
fn in_an_import() {
    let dir = Scratch::new();
    let mut node = start(&dir, &[]);
    let records =
        r#"{"key":"a","value":"1"}"#.to_owned() + "\n" + r#"{"key":"b","value":"2","seconds":600}"#;
    let first = records.find('\n').expect("two lines");
    for cut in 0..=records.len() {
        std::fs::write(dir.file("export"), &records[..cut]).expect("a file");
        let done = run(&["ctl", "--data", dir.path(), "import", &dir.file("export")]);
        let count =
            usize::from(cut == first || cut == first + 1) + 2 * usize::from(cut == records.len());
        assert_eq!(done.status.success(), count > 0, "{cut}: {}", text(&done.stderr));
        assert_eq!(node.ask("count \"\""), format!("count {}", count + 1), "{cut}");
        node.ask("delete a");
    }
}

#[test]
fn a_last_line_counts_if_its_caller_waits_and_the_node_has_not_ended_the_input() {
    let dir = Scratch::new();
    let mut node = start(&dir, &[]);
    let send = |line: &str| {
        let mut stream = UnixStream::connect(dir.file("control.sock")).expect("the socket");
        talk(&mut &stream, &mut &stream, &["get serves\n".to_owned()], "");
        stream.write_all(line.as_bytes()).map(|()| stream).expect("sent")
    };
    let waiting = send("set socket whole");
    waiting.shutdown(Shutdown::Write).expect("half closed");
    assert!(io::read_to_string(waiting).expect("an answer").starts_with("ok "));

    let displaced = send("set displaced hal");
    let mut crowd = Vec::new();
    displaced.set_nonblocking(true).expect("a socket");
    let mut refusal = Vec::new();
    until("the oldest idle caller is turned away", || {
        crowd.push(UnixStream::connect(dir.file("control.sock")).expect("the socket"));
        let _ = (&displaced).read_to_end(&mut refusal);
        !refusal.is_empty()
    });
    assert!(text(&refusal).starts_with("refused: ") && text(&refusal).contains("try again"));

    node.input.take().expect("open").write_all(b"set stdin whole").expect("sent");
    assert!(node.answer().starts_with("ok "));
    let _interrupted = send("set interrupted hal");
    node.ends_on(rustix::process::Signal::TERM);
    assert_eq!(
        start(&dir, &[]).json("state"),
        json!({"serves": "yes", "socket": "whole", "stdin": "whole"})
    );
}
