//! A cluster of the last release, upgraded node by node under load, and rolled back.
//! `DISKEYVAL_RELEASED` names the program of that release, as `.ci/release upgrade` does.

#![cfg(unix)]

mod common;
#[path = "upgrade/reasons.rs"]
mod reasons;

use std::path::Path;
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Instant;

use common::job::Job;
use common::*;
use diskeyval_checker::history::History;
use diskeyval_checker::history::{Action, Operation, Outcome, Record};
use diskeyval_checker::report::check;
use diskeyval_mio::{Client, ClientConfig, Error, KeyRange, Op, Read, Scan};
use serde_json::json;

const KEYS: u64 = 4;
/// Operations of each client before its node is upgraded, and again afterwards.
const OPERATIONS: u64 = 500;

const NEW: &str = env!("CARGO_BIN_EXE_diskeyval");
const ADD: &str = r#"batch [{"add":"batches","by":1}]"#;

/// What all clients share.
struct Cluster {
    dir: Scratch,
    ports: [u16; 3],
    old: String,
    /// Further options of the nodes.
    more: &'static [&'static str],
    began: Instant,
    /// Nodes that were upgraded. A client locks it while it upgrades one.
    upgraded: Mutex<Vec<usize>>,
}

impl Cluster {
    fn new() -> Cluster {
        let dir =
            Scratch::with_certs(&[&NAMES[..], &["--client", "web", "--client", "app"]].concat());
        let old = std::env::var("DISKEYVAL_RELEASED")
            .expect("DISKEYVAL_RELEASED names the released program");
        let (ports, began) = (ports(), Instant::now());
        Cluster { dir, ports, old, more: &[], began, upgraded: Mutex::default() }
    }

    /// Runs clients at all nodes and upgrades these meanwhile. The answers must be those of one
    /// store.
    fn upgrade_under_load(&self) -> Vec<Node> {
        let (nodes, seen): (Vec<Node>, Vec<Vec<Record>>) = thread::scope(|scope| {
            let clients = [0, 1, 2].map(|which| scope.spawn(move || self.client(which)));
            clients.map(|client| client.join().expect("no panic")).into_iter().unzip()
        });
        let history: History = seen.into_iter().flatten().collect();
        let report = check(&history);
        assert!(report.is_clean() && report.undecided.is_empty(), "{report}");
        assert!(report.ok as u64 > 5 * OPERATIONS, "most requests are answered: {report}");
        nodes
    }

    /// Runs a command of a client from outside, until a node has answered.
    fn ask_from_outside(&self, program: &str, words: &[&str]) -> String {
        let file = |name: &str| format!("{}/{name}", self.dir.path());
        let nodes = self.ports.map(|port| format!("127.0.0.1:{port}")).join(",");
        let mut command = Command::new(program);
        command.args(["client", "--connect", &nodes, "--ca", &file("ca.pem")]);
        command
            .args(["--cert", &file("client-web.pem"), "--key", &file("client-web-key.pem")])
            .args(words);
        let mut answer = String::new();
        until("a client is answered", || {
            let done = command.output().expect("it runs");
            answer = text(&done.stdout).trim_end().to_owned();
            done.status.success()
        });
        answer
    }

    fn ctl(&self, program: &str, which: usize) -> Command {
        let mut command = Command::new(program);
        command.args(["ctl", "--data", &self.data(which)]);
        command
    }

    fn start(&self, program: &Path, which: usize) -> Node {
        let mut command = Command::new(program);
        command.env("DISKEYVAL_BOOTSTRAP", "true");
        let data = self.data(which);
        let own = ["--data", &data, "--allow-client", "web", "--allow-client", "app=app/"];
        start_of(command, &self.dir, self.ports, which, &[&own, self.more].concat())
    }

    fn data(&self, which: usize) -> String {
        format!("{}/data-{}", self.dir.path(), NAMES[which])
    }

    /// Nanoseconds since the start, as in a history.
    fn now(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_nanos()).expect("a short test")
    }

    /// A client at one node, which it upgrades halfway.
    fn client(&self, which: usize) -> (Node, Vec<Record>) {
        let mut node = self.start(Path::new(&self.old), which);
        until("it is a member", || node.is_member());
        let mut seen = Vec::new();
        (0..OPERATIONS).for_each(|count| seen.push(self.operation(&mut node, which, count)));
        node = self.upgrade(node, which);
        // The others go on, and wait for nobody, until the last one is done.
        let mut count = OPERATIONS;
        while count < 2 * OPERATIONS || self.upgraded().len() < NAMES.len() {
            seen.push(self.operation(&mut node, which, count));
            count += 1;
        }
        (node, seen)
    }

    fn upgraded(&self) -> Vec<usize> {
        // A node that is being upgraded is not upgraded yet.
        self.upgraded.try_lock().map_or_default(|upgraded| upgraded.clone())
    }

    /// One at a time, as the manual says.
    fn upgrade(&self, mut node: Node, which: usize) -> Node {
        let mut upgraded = self.upgraded.lock().unwrap_or_else(PoisonError::into_inner);
        node.quits();
        let mut node = self.start(Path::new(NEW), which);
        until("it is a member again", || node.is_member());
        node.set("upgraded", NAMES[which]);
        upgraded.push(which);
        let mut answer = String::new();
        until("a batch is applied", || {
            answer = node.ask(ADD);
            !answer.starts_with("refused: ")
        });
        assert!(answer.contains(r#""applied":true"#), "{answer}");
        node
    }

    fn operation(&self, node: &mut Node, which: usize, count: u64) -> Record {
        let key = format!("k{}", count / 2 % KEYS);
        let call = self.now();
        let (action, revision) = if count.is_multiple_of(2) {
            let value = format!("{}-{count}", NAMES[which]);
            let answer = node.ask(format!("set {key} {value}"));
            let revision =
                answer.strip_prefix("ok ").map(|number| number.parse().expect("a revision"));
            let outcome = match revision {
                Some(_) => Outcome::Ok(()),
                None if answer.starts_with("refused: ") => Outcome::Refused,
                None => Outcome::Unknown,
            };
            assert!(outcome != Outcome::Unknown || answer.starts_with("unknown: "), "{answer}");
            (Action::Set { value, outcome }, revision)
        } else {
            let answer = node.ask(format!("get {key}"));
            let outcome = match answer.strip_prefix("value ") {
                Some(value) => Outcome::Ok(Some(value.to_owned())),
                None if answer == "absent" => Outcome::Ok(None),
                None => Outcome::Refused,
            };
            assert!(outcome != Outcome::Refused || answer.starts_with("refused: "), "{answer}");
            (Action::Get { outcome }, None)
        };
        let client = u64::try_from(which).expect("small");
        Record::Operation(Operation {
            client,
            key,
            action,
            call,
            returned: Some(self.now()),
            revision,
        })
    }
}

/// Starts the replica with this number, which finds the others by the addresses in `listed`.
fn start_replica(
    mut command: Command,
    dir: &Scratch,
    listed: &[String],
    which: usize,
    more: &[&str],
) -> Node {
    command.env("DISKEYVAL_BOOTSTRAP", "true");
    command.args(["node", "--discover", &listed.join(","), "--listen", &listed[which]]);
    command.args(["--founding-grace-ms", "300", "--secret-file", &dir.file("secret")]);
    Node::of(command.args(["--data", &dir.file(&which.to_string())]).args(more))
}

/// Three of them are observers.
#[test]
fn thirteen_replicas_are_upgraded_under_load_and_go_back() {
    let dir = replicas::scratch();
    let old = Cluster::new().old;
    let names = ports::<13>().map(|port| format!("127.0.0.1:{port}"));
    let start =
        |program: &str, which| start_replica(Command::new(program), &dir, &names, which, &[]);
    let serves = |node: &mut Node| until("it serves", || node.ask("get k") == "value v");
    let nodes: Vec<Mutex<Node>> = (0..13).map(|which| Mutex::new(start(&old, which))).collect();
    let node = |which: usize| nodes[which].lock().expect("no panic");
    node(0).set("k", "v");
    (0..13).for_each(|which| serves(&mut node(which)));

    let (mut applied, mut unknown) = (0_u64, 0);
    thread::scope(|scope| {
        let rollouts = scope.spawn(|| {
            for (program, which) in [NEW, &old]
                .into_iter()
                .flat_map(|program| (0..13).map(move |which| (program, which)))
            {
                let mut node = node(which);
                node.quits();
                *node = start(program, which);
                serves(&mut node);
            }
        });
        let running = nodes.iter().cycle().take_while(|_| !rollouts.is_finished());
        for answer in running.filter_map(|node| Some(node.try_lock().ok()?.ask(ADD))) {
            applied += u64::from(answer.contains(r#""applied":true"#));
            unknown += u64::from(answer.starts_with("unknown: "));
        }
    });
    assert!(
        applied > 100 + 20 * unknown,
        "{applied} writes were applied, and {unknown} are unknown"
    );
    for which in 0..13 {
        let answer = node(which).ask("get batches");
        let count =
            answer.strip_prefix("value ").and_then(|count| count.parse().ok()).expect(&answer);
        assert!((applied..=applied + unknown).contains(&count), "{count} after {applied} writes");
    }
}

/// One voter takes seven learners, so the ninth replica is an observer.
#[test]
fn an_observer_of_each_release_works_with_members_of_the_other() {
    let old = Cluster::new().old;
    for (of_members, of_observer) in [(&old[..], NEW), (NEW, &old)] {
        let dir = replicas::scratch();
        let names = ports::<9>().map(|port| format!("127.0.0.1:{port}"));
        let start = |program: &str, which: usize| {
            let listed = &names[..8.max(which + 1)];
            start_replica(Command::new(program), &dir, listed, which, &["--voters", "1"])
        };
        // A cluster that this release has started takes no node of the one before.
        let mut members: Vec<Node> = (0..8).map(|which| start(&old, which)).collect();
        members[0].set("k", "v");
        for (which, member) in members.iter_mut().enumerate().filter(|_| of_members == NEW) {
            until("it serves", || member.ask("get k") == "value v");
            member.quits();
            *member = start(NEW, which);
        }
        until("all are members", || {
            members[0].json("status")["members"].as_array().is_some_and(|all| all.len() == 8)
        });
        members
            .iter_mut()
            .for_each(|member| until("it serves", || member.ask("get k") == "value v"));

        let mut observer = start(of_observer, 8);
        until("it has the data", || observer.ask("getlocal k") == "value v");
        assert_eq!(observer.json("status")["standing"]["is"], "observer");
        observer.set("by-observer", "1");
        assert_eq!(members[7].ask("get by-observer"), "value 1");
    }
}

#[test]
fn the_ctl_of_each_release_works_with_a_node_of_the_other() {
    let old = Cluster::new().old;
    for (of_nodes, of_ctl) in [(&old[..], NEW), (NEW, &old)] {
        let cluster = Cluster::new();
        let mut nodes = [0, 1, 2].map(|which| cluster.start(Path::new(of_nodes), which));
        let ask = |args: &[&str]| {
            let done = cluster.ctl(of_ctl, 0).args(args).output().expect("it runs");
            assert!(done.status.success(), "{of_ctl} {args:?}: {done:?}");
            text(&done.stdout)
        };
        nodes[0].set("k1", "bad");
        let file = cluster.dir.file("export");
        std::fs::write(&file, "{\"key\":\"k1\",\"valueHex\":\"ff00\"}\n").expect("a file");
        for written in [" 1\n", " 0\n"] {
            assert!(ask(&["import", "--between", "0", "1000", &file]).ends_with(written));
        }
        ask(&["batch", r#"[{"setHex":"ff","value":"1"}]"#]);
        assert_eq!(nodes[0].json("state"), json!({"k1": r"\xff\x00", r"\xff": "1"}));
        ask(&["record", &cluster.dir.file("n1.flight")]);

        // A node that does not know the form answers with a mistake.
        let added = cluster.ctl(of_ctl, 0).args(["add", "--no-address", "n2"]).output();
        assert_ne!(added.expect("it runs").status.code(), Some(2));
        assert_eq!(ask(&["shutdown"]), "bye\n");
    }
}

#[test]
fn old_nodes_serve_a_new_client_with_a_prefix() {
    let cluster = Cluster::new();
    let _old = [0, 1, 2].map(|which| cluster.start(Path::new(&cluster.old), which));
    let [cert, key, ca] =
        ["client-app.pem", "client-app-key.pem", "ca.pem"].map(|name| cluster.dir.file(name));
    let config = ClientConfig::new("app")
        .and_then(|config| config.node("127.0.0.1", cluster.ports[0]))
        .expect("a name");
    let client =
        Client::connect(config.tls_files(&cert, &key, &ca).timeout(PATIENCE)).expect("it starts");
    assert_eq!((client.wait_serving(PATIENCE), client.readiness()), (Ok(()), Ok(())));
    let keys = || (0..300).map(|number| format!("app/{number:03}"));
    until("the keys are set", || {
        client.batch(Vec::from_iter(keys().map(|key| Op::set(key, "1")))).is_ok()
    });

    let page = |scan| client.scan(scan, Read::Linearizable).expect("a page");
    let list = || {
        std::iter::successors(Some(page(Scan::from(KeyRange::prefix("app/")).limit(100))), |last| {
            last.next.clone().map(page)
        })
    };
    thread::scope(|scope| (0..300).for_each(|_| _ = scope.spawn(|| assert_eq!(list().count(), 3))));

    let counted = client.transaction(|tx| {
        let found = keys().map(|key| tx.get(key)).collect::<Result<Vec<_>, Error>>()?;
        tx.set("app/count", "300");
        Ok::<_, Error>(found.iter().flatten().count())
    });
    assert_eq!(counted, Ok(300));
}

#[test]
fn counts_and_appends_work_beside_an_old_member_and_leave_the_way_back_open() {
    const COUNT: &str =
        r#"batch [{"check_count":"seats/","max":9},{"set":"seats/ann","value":""}]"#;
    const APPEND: &str = r#"batch [{"append":"feed/","value":"v"}]"#;
    let cluster = Cluster::new();
    let programs = [NEW, NEW, &cluster.old].map(Path::new);
    let mut nodes = [0, 1, 2].map(|which| cluster.start(programs[which], which));
    until("a batch is applied", || nodes[0].ask(ADD).contains(r#""applied":true"#));
    for leader in ["n1", "n3"] {
        until("it leads", || {
            nodes[0].ask(format!("transfer {leader}"));
            leader_of(&mut nodes) == leader
        });
        for (node, line) in [(0, COUNT), (0, APPEND), (2, COUNT), (2, APPEND)] {
            until("it is applied", || nodes[node].ask(line).contains(r#""applied":true"#));
        }
    }
    assert_eq!(cluster.ask_from_outside(&cluster.old, &["count", "seats/"]), "count 1");
    let appended = nodes[2].ask("count feed/");
    nodes[1].quits();
    nodes[1] = cluster.start(Path::new(&cluster.old), 1);
    until("it serves", || nodes[1].ask("count feed/") == appended);
}

/// Both releases count the same bytes for the quota, so a full store fits after a rollback, too.
#[test]
fn a_full_store_has_the_same_state_before_and_after_a_rollback() {
    let cluster = Cluster { more: &["--state-bytes", "2Mi"], ..Cluster::new() };
    let programs = [NEW, &cluster.old, NEW].map(Path::new);
    let mut nodes = [0, 1, 2].map(|which| cluster.start(programs[which], which));
    until("a batch is applied", || nodes[0].ask(ADD).contains(r#""applied":true"#));
    // Values on both sides of the limit of packing; each fifth key expires meanwhile.
    let write = |node: &mut Node, number: usize| {
        let (seconds, value) =
            ([1, 3600, 3600, 3600, 3600][number % 5], "v".repeat(200 + number % 100));
        node.ask(format!("setex {seconds} key/{number} {value}"))
    };
    let count = (0..)
        .take_while(|number| !write(&mut nodes[number % 3], *number).contains("quota"))
        .count();
    assert!(count > 2000, "{count} keys");
    for (which, program) in [(1, NEW), (0, &cluster.old), (1, &cluster.old), (2, &cluster.old)] {
        assert!(nodes[which].ask("snapshot").starts_with("ok "));
        nodes[which].quits();
        nodes[which] = cluster.start(Path::new(program), which);
        until("it takes a write", || write(&mut nodes[which], 1).starts_with("ok "));
        until("all have one state", || {
            let states = nodes.each_mut().map(|node| node.json("status"));
            let same = |field| {
                states
                    .iter()
                    .all(|state| !state[field].is_null() && state[field] == states[0][field])
            };
            ["lastApplied", "stateHash", "stateBytes"].into_iter().all(same)
        });
    }
}

#[test]
fn fixed_members_are_upgraded_under_load_and_go_back() {
    let cluster = Cluster::new();
    // What the old nodes store is there afterwards, and clients of both versions are served by
    // nodes of both.
    let mut old = [0, 1, 2].map(|which| cluster.start(Path::new(&cluster.old), which));
    assert!(cluster.ask_from_outside(NEW, &["set", "by-new-client", "1"]).starts_with("ok "));
    until("an expiring key is set", || old[0].ask("setex 3600 session alice").starts_with("ok "));
    assert_eq!(Job::of(&mut cluster.ctl(NEW, 0), "job").running().finish(), Some(0));
    assert_eq!(old[0].ask("locks"), "[]");
    old.iter_mut().for_each(|node| assert_eq!(node.ask("quit"), "bye"));
    old.iter_mut().for_each(|node| assert_eq!(node.ended().code(), Some(0)));

    let mut nodes = cluster.upgrade_under_load();
    assert_eq!(nodes[1].ask("get batches"), "value 3");
    assert_eq!(nodes[2].ask("get session"), "value alice");
    // The `ctl` of each version holds a lock at a new node.
    let jobs =
        [NEW, &cluster.old].map(|program| Job::of(&mut cluster.ctl(program, 2), program).running());
    assert_eq!(cluster.ask_from_outside(&cluster.old, &["get", "by-new-client"]), "value 1");
    assert!(
        cluster.ask_from_outside(&cluster.old, &["set", "by-old-client", "1"]).starts_with("ok ")
    );

    // The formats are the same, so the old program can take over each directory again.
    assert_eq!(jobs.map(Job::finish), [Some(0); 2]);
    assert_eq!(nodes[2].ask("locks"), "[]");
    let before = nodes[0].json(r#"scan """#)["pairs"].take();
    assert!(before.as_array().is_some_and(|pairs| pairs.len() as u64 > KEYS), "{before}");
    for (which, node) in nodes.iter_mut().enumerate() {
        node.quits();
        *node = cluster.start(Path::new(&cluster.old), which);
        until("it serves again", || node.is_member() && node.ask("get by-old-client") == "value 1");
        for program in [NEW, &cluster.old] {
            assert_eq!(cluster.ask_from_outside(program, &["get", "by-new-client"]), "value 1");
        }
    }
    for node in &mut nodes {
        until("it serves", || node.ask("get by-old-client") == "value 1");
        assert_eq!(node.json(r#"scan """#)["pairs"], before);
    }
}
