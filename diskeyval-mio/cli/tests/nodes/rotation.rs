//! Certificates that are replaced while nodes run and are written to.

use std::fs;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread::{self, JoinHandle};

use rustix::process::Signal;

use crate::common;
use crate::common::{NAMES, Node, PATIENCE, Scratch, diskeyval, ports, text, until};

/// What is to be done with a node between two writes.
type Job = Box<dyn FnOnce(&mut Node) + Send>;

/// Writes to a node, one after the other, each of which must be acknowledged.
struct Writer {
    jobs: Sender<Job>,
    done: JoinHandle<Node>,
}

impl Writer {
    fn start(mut node: Node) -> Writer {
        let (jobs, todo): (Sender<Job>, Receiver<Job>) = mpsc::channel();
        let done = thread::spawn(move || {
            for count in 0.. {
                let answer = node.ask(format!("set count {count}"));
                assert!(answer.starts_with("ok "), "write {count}: {answer}");
                match todo.try_recv() {
                    Ok(job) => job(&mut node),
                    Err(mpsc::TryRecvError::Empty) => {}
                    Err(mpsc::TryRecvError::Disconnected) => break,
                }
            }
            node
        });
        Writer { jobs, done }
    }

    fn with_node(&self, job: impl FnOnce(&mut Node) + Send + 'static) {
        let (sender, done) = mpsc::channel();
        let job: Job = Box::new(move |node| {
            job(node);
            let _ = sender.send(());
        });
        self.jobs.send(job).expect("it writes");
        done.recv_timeout(PATIENCE).expect("it was done");
    }

    fn end(self) -> Node {
        drop(self.jobs);
        self.done.join().expect("every write was acknowledged")
    }
}

fn links_up(node: &mut Node) -> u64 {
    node.json("metrics")["linksUp"].as_u64().expect("a number")
}

/// Has a node look at its files, and waits until both its links were made anew.
fn reload(node: &mut Node) {
    let before = links_up(node);
    assert_eq!(node.ask("reload"), "ok");
    until("both links are made anew", || links_up(node) >= before + 2 && is_linked(node));
}

fn is_linked(node: &mut Node) -> bool {
    let members = node.json("members");
    members.as_array().expect("a list").iter().all(|member| member["linked"] == true)
}

fn trusted(node: &mut Node) -> usize {
    node.json("status")["certificates"]["ca"].as_array().expect("CAs").len()
}

/// Puts a file in place as a whole, as one does.
fn put(dir: &Scratch, name: &str, text: &[u8]) {
    let (half, whole) = (dir.0.join(format!("{name}.new")), dir.0.join(name));
    fs::write(&half, text).and_then(|()| fs::rename(&half, whole)).expect(name);
}

fn get(dir: &Scratch, name: &str) -> Vec<u8> {
    fs::read(dir.0.join(name)).expect(name)
}

/// The steps of the manual ("Replacing the CA"), one node after the other, under load.
#[test]
fn a_ca_is_replaced_in_three_steps_and_every_write_is_acknowledged() {
    let (old, new) = (Scratch::with_certs(&NAMES), Scratch::with_certs(&NAMES));
    let own = NAMES.map(|name| {
        let dir = Scratch::new();
        for file in ["ca.pem".to_owned(), format!("{name}.pem"), format!("{name}-key.pem")] {
            put(&dir, &file, &get(&old, &file));
        }
        dir
    });
    let ports: [u16; 3] = ports();
    // However slow the machine is: no write is refused unless the others are gone.
    let mut calm = vec![
        "--election-timeout-ms",
        "3000",
        "--rpc-timeout-ms",
        "20000",
        "--proposal-timeout-ms",
        "50000",
    ];
    // And files are looked at when that is asked for.
    let seldom = r#"{"nodeId": "n1",
        "tlsFiles": {"cert": "", "key": "", "ca": "", "lookEveryMs": 3600000}}"#;
    put(&old, "node.json", seldom.as_bytes());
    let config = old.0.join("node.json");
    calm.extend(["--config", config.to_str().expect("text")]);
    let mut nodes = [0, 1, 2].map(|which| {
        let peers: Vec<_> =
            NAMES.into_iter().zip(ports).filter(|(name, _)| *name != NAMES[which]).collect();
        Node::start(&own[which], NAMES[which], ports[which], &peers, &calm)
    });
    nodes.iter_mut().for_each(Node::is_seated);
    let [n1, mut n2, mut n3] = nodes;
    let writer = Writer::start(n1);

    // 1. Both CAs are trusted everywhere. One is told by a signal.
    let both = [get(&old, "ca.pem"), get(&new, "ca.pem")].concat();
    own.iter().for_each(|dir| put(dir, "ca.pem", &both));
    n2.signal(Signal::HUP);
    until("it trusts both", || trusted(&mut n2) == 2);
    reload(&mut n3);
    writer.with_node(reload);

    // 2. Every node gets a certificate of the new one. A pair that is half replaced changes
    //    nothing.
    for (dir, name) in own.iter().zip(NAMES) {
        put(dir, &format!("{name}.pem"), &get(&new, &format!("{name}.pem")));
    }
    n2.refuses("reload", "does not belong");
    for (dir, name) in own.iter().zip(NAMES) {
        put(dir, &format!("{name}-key.pem"), &get(&new, &format!("{name}-key.pem")));
    }
    writer.with_node(reload);
    reload(&mut n2);
    reload(&mut n3);

    // 3. The old one is trusted no more.
    own.iter().for_each(|dir| put(dir, "ca.pem", &get(&new, "ca.pem")));
    reload(&mut n3);
    reload(&mut n2);
    writer.with_node(reload);
    writer.with_node(|n1| assert!(trusted(n1) == 1 && is_linked(n1)));
    let mut n1 = writer.end();
    assert_eq!(trusted(&mut n2), 1);
    for node in [&mut n1, &mut n2, &mut n3] {
        assert_eq!(node.json("metrics")["quorumLost"], 0, "no leader was without a majority");
    }

    // A node that has only its old certificate is refused, and the others go on.
    n3.quits();
    put(&old, "ca.pem", &both);
    let peers = [(NAMES[0], ports[0]), (NAMES[1], ports[1])];
    let mut n3 = Node::start(&old, NAMES[2], ports[2], &peers, &calm);
    until("it is told why", || {
        let status = n3.json("status").to_string();
        status.contains("does not know the CA")
    });
    assert!(n1.ask("set after all").starts_with("ok "));
    assert_eq!(n2.ask("get after"), "value all");
}

#[test]
fn a_node_tells_how_many_days_are_left() {
    let dir = Scratch::with_certs(&["solo"]);
    let mut node = Node::start(&dir, "solo", 0, &[], &[]);
    let certificates = node.json("status")["certificates"].clone();
    let days = |which: &serde_json::Value| which["daysLeft"].as_i64().expect("a number");
    assert_eq!(certificates["own"]["name"], "solo");
    // All of them only within the second in which they were issued.
    assert!((729..=730).contains(&days(&certificates["own"])), "{certificates}");
    assert!((3649..=3650).contains(&days(&certificates["ca"][0])), "{certificates}");
    assert_eq!(node.ask("reload"), "ok", "there is nothing new");
}

/// The signal is sent by a terminal that is closed, too, and does not end a node any more: that
/// nobody types does.
#[cfg(target_os = "linux")]
#[test]
fn a_node_whose_terminal_is_closed_ends() {
    use std::io::Read;

    let dir = Scratch::with_certs(&["solo"]);
    let (mut ours, theirs) = common::terminal::terminal();
    let end = || theirs.try_clone().expect("a terminal");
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
    let mut child =
        common::spawn(command.env("TERM", "xterm").stdin(end()).stdout(end()).stderr(end()));
    // Only the node holds the other end of the terminal from now on.
    drop((command, theirs));
    let mut screen = String::new();
    while !screen.contains("solo> ") {
        let mut chunk = [0; 4096];
        let count = ours.read(&mut chunk).expect("a terminal");
        screen += &text(&chunk[..count]);
    }
    child.signal(Signal::HUP).expect("a process that runs");
    drop(ours);
    assert_eq!(child.wait().expect("a child").code(), Some(0));
}
