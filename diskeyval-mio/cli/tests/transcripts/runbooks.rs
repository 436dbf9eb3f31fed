//! Incidents of three replicas with discovery. The commands that solve them are read from the
//! manual's runbooks.

mod moves;
mod with_observers;

use std::fs;
use std::process::Command;

use rustix::process::Signal;

use crate::common::redis::{ask, connect};
use crate::common::replicas::{replica, replica_of, scratch, settle};
use crate::common::{Node, Scratch, diskeyval, ports, run, text, until, with_defaults};
use crate::reader::Reader;

/// Opens a section of the runbooks, with a shell at the first replica.
fn runbook(heading: &str, dir: &Scratch) -> Reader {
    runbook_at(0, heading, dir)
}

fn runbook_at(replica: usize, heading: &str, dir: &Scratch) -> Reader {
    let (_, rest) = include_str!("../../../../docs/src/runbooks.md")
        .split_once(&format!("\n## {heading}\n"))
        .expect(heading);
    let mut shell = Command::new("sh");
    shell.current_dir(dir.path()).env("DISKEYVAL_DATA", dir.file(&format!("data-{replica}")));
    Reader::new(heading, rest.split("\n## ").next().expect("a section"), &mut shell)
}

struct Fleet {
    nodes: Vec<Node>,
    dir: Scratch,
    ports: [u16; 3],
    redis: [u16; 3],
    more: &'static [&'static str],
}

impl Fleet {
    fn start() -> Fleet {
        Fleet::with(&[])
    }

    fn with(more: &'static [&'static str]) -> Fleet {
        let mut fleet =
            Fleet { nodes: Vec::new(), dir: scratch(), ports: ports(), redis: ports(), more };
        fleet.nodes = (0..3).map(|which| fleet.replica(which)).collect();
        assert_eq!(fleet.ctl(0, &["init"]), "ok\n");
        settle(&mut fleet.nodes);
        fleet
    }

    fn data(&self, which: usize) -> String {
        self.dir.file(&format!("data-{which}"))
    }

    fn replica(&self, which: usize) -> Node {
        let redis = format!("127.0.0.1:{}", self.redis[which]);
        let options = [
            "--data",
            &self.data(which),
            "--redis",
            &redis,
            "--host-name",
            &format!("web-{}", which + 1),
            "--state-bytes",
            "2Mi",
            "--proposal-timeout-ms",
            "5s",
        ];
        replica_of(
            with_defaults(),
            &self.dir,
            &self.ports,
            self.ports[which],
            &[&options, self.more].concat(),
        )
    }

    fn lose(&mut self, which: usize) {
        self.nodes[which].ends_on(Signal::KILL);
        fs::remove_dir_all(self.data(which)).expect("a directory");
    }

    /// Starts all replicas again, with empty directories.
    fn lose_all(&mut self) {
        (0..3).for_each(|which| self.lose(which));
        (0..3).for_each(|which| self.nodes[which] = self.replica(which));
    }

    fn runbook(&self, heading: &str) -> Reader {
        runbook(heading, &self.dir)
    }

    fn ctl(&self, which: usize, args: &[&str]) -> String {
        let done = run(["ctl", "--data", &self.data(which)].iter().chain(args));
        assert!(done.status.success(), "{args:?}: {}{}", text(&done.stdout), text(&done.stderr));
        text(&done.stdout)
    }

    /// Gives the first `count` settings a value. Returns all settings.
    fn configure(&self, count: usize, value: &str) -> String {
        let line = |number| {
            format!("{{\"key\":\"config/app/{number:03}\",\"value\":\"{value} {number}\"}}\n")
        };
        fs::write(self.dir.file("settings"), (0..count).map(line).collect::<String>())
            .expect("a file");
        self.ctl(0, &["import", &self.dir.file("settings")]);
        self.ctl(0, &["export", "config/"])
    }

    fn has_everywhere(&self, settings: &str) {
        assert_eq!(settings.lines().count(), 320);
        (0..3).for_each(|which| assert_eq!(self.ctl(which, &["export", "config/"]), settings));
    }
}

#[test]
fn a_failed_node_is_replaced() {
    let mut fleet = Fleet::start();
    let settings = fleet.configure(320, "blue");
    fleet.lose(2);

    let mut runbook = fleet.runbook("Replace a failed node");
    runbook.follow();
    fleet.nodes[2] = fleet.replica(2);
    runbook.follow_all();
    fleet.has_everywhere(&settings);
}

#[test]
fn two_of_three_are_lost() {
    let mut fleet = Fleet::start();
    let settings = fleet.configure(320, "blue");
    (1..3).for_each(|which| fleet.lose(which));
    until("no leader is known", || fleet.nodes[0].leader().is_none());
    // The platform starts the replicas again, with empty directories.
    (1..3).for_each(|which| fleet.nodes[which] = fleet.replica(which));

    fleet.runbook("A majority is lost").follow_all();
    assert_eq!(fs::read_to_string(fleet.dir.file("survivor.jsonl")).expect("the export"), settings);
    settle(&mut fleet.nodes);
    fleet.has_everywhere(&settings);
}

#[test]
fn small_keys_of_one_writer_fill_the_quota() {
    let mut fleet = Fleet::start();
    let named = |name: &str| {
        let mut stream = connect(fleet.redis[0]).expect("the port");
        assert_eq!(ask(&mut stream, &format!("CLIENT SETNAME {name}")).expect("a reply"), "+OK");
        stream
    };
    let (mut web, mut mailer) = (named("web"), named("mailer"));
    // The largest keys are innocent.
    for number in 0..16 {
        until("a page is set", || {
            ask(&mut web, &format!("SET pages/{number} {}", "x".repeat(4000))).expect("a reply")
                == "+OK"
        });
    }
    let is_refused = |round: &usize| {
        let pairs: String = (0..100)
            .map(|number| format!(" sent:{} {}", round * 100 + number, "y".repeat(60)))
            .collect();
        ask(&mut mailer, &format!("MSET{pairs}")).expect("a reply").starts_with("-OOM")
    };
    assert!((0..1000).find(is_refused).is_some());

    fleet.runbook("The quota is full").follow_all();
    fleet.nodes[1].set("new", &"x".repeat(100_000));
    assert_eq!(fleet.ctl(2, &["count", "pages/"]), "count 16\n");
}

#[test]
fn a_wrong_deletion_is_undone_with_the_values_that_the_backup_lacks() {
    let fleet = Fleet::start();
    let saved = fleet.configure(320, "blue");
    fleet.runbook("Take a backup").follow_all();
    let settings = fleet.configure(70, "green");

    let mut runbook = fleet.runbook("Keys were deleted by mistake");
    runbook.follow();
    assert_eq!(fleet.ctl(1, &["count", "config/"]), "count 0\n");
    runbook.follow();
    fleet.has_everywhere(&settings);
    runbook.follow_all();

    let mut runbook = fleet.runbook("Restore some keys");
    (0..2).for_each(|_| runbook.follow());
    fleet.has_everywhere(&saved);

    fleet.ctl(0, &["delete", "config/app/007"]);
    fleet.ctl(0, &["set", "config/app/008", "newer"]);
    runbook.follow_all();
    fleet.has_everywhere(&saved.replace("\"blue 8\"", "\"newer\""));
}

#[test]
fn all_replicas_are_lost() {
    let mut fleet = Fleet::start();
    let settings = fleet.configure(320, "blue");
    fleet.runbook("Take a backup").follow_all();
    fleet.lose_all();
    fleet.runbook("Restore a backup").follow_all();
    settle(&mut fleet.nodes);
    fleet.has_everywhere(&settings);

    (0..3).for_each(|which| fleet.lose(which));
    let mut runbook = fleet.runbook("Restore into a directory");
    runbook.follow();
    (0..3).for_each(|which| fleet.nodes[which] = fleet.replica(which));
    runbook.follow_all();
    settle(&mut fleet.nodes);
    fleet.has_everywhere(&settings);
}

#[test]
fn a_node_that_ran_alone_grows_into_three_replicas() {
    let mut fleet =
        Fleet { nodes: Vec::new(), dir: scratch(), ports: ports(), redis: ports(), more: &[] };
    let alone = fleet.dir.file("alone");
    let start_alone = || {
        let mut node = Node::of(diskeyval().args([
            "node",
            "--alone",
            "--proposal-timeout-ms",
            "60s",
            "--data",
            &alone,
        ]));
        node.set("greeting", "hello");
        node
    };
    start_alone().quits();
    for options in [&["--data", &alone][..], &["--data", &alone, "--id", "n1"]] {
        let mut refused = replica(&fleet.dir, &fleet.ports, fleet.ports[0], options);
        assert!(refused.error("error: ").contains("`diskeyval backup FILE`"));
        assert_eq!(refused.ended().code(), Some(2));
    }

    let mut node = start_alone();
    let mut runbook = fleet.runbook("Grow from `--alone` to three replicas");
    (0..3).for_each(|_| runbook.follow());
    assert_eq!(node.ended().code(), Some(0));
    fleet.nodes = (0..3).map(|which| fleet.replica(which)).collect();
    runbook.follow_all();
    settle(&mut fleet.nodes);
    (0..3).for_each(|which| assert_eq!(fleet.ctl(which, &["get", "greeting"]), "value hello\n"));
}

#[test]
fn a_bad_deploy_is_taken_back_without_the_good_writes() {
    let mut fleet = Fleet::with(&["--history-bytes", "64Ki"]);
    fleet.configure(320, "blue");
    fleet.runbook("Take a backup").follow_all();
    let set = |number: usize, value: &str| {
        let answer = fleet.ctl(1, &["set", &format!("config/app/{number:03}"), value]);
        answer.trim_start_matches("ok ").trim_end().parse::<u64>().expect("a revision")
    };
    set(300, "before");
    let [first, _, _, last] = [(1, "broken"), (2, "broken"), (17, "during"), (3, "broken")]
        .map(|(key, value)| set(key, value));
    set(2, "repaired");
    set(301, "after");
    let expected = fleet
        .ctl(0, &["export", "config/"])
        .replacen("broken", "blue 1", 1)
        .replacen("broken", "blue 3", 1);
    (0..3).for_each(|_| fleet.nodes[0].set("traffic", &"x".repeat(100_000)));

    let mut runbook = fleet.runbook("Undo a bad deploy");
    runbook.replace("410 414", &format!("{} {last}", first - 1));
    runbook.follow_all();
    fleet.has_everywhere(&expected);
}

#[test]
fn volumes_are_mounted_after_the_start() {
    let mut fleet = Fleet::start();
    let settings = fleet.configure(320, "blue");
    // A rename hides a directory as a mount does, and needs no root.
    let rename = |fleet: &Fleet, from: &str, to: &str| {
        let path = |name: &str, which: usize| fleet.dir.file(&format!("{name}-{which}"));
        (0..3)
            .for_each(|which| fs::rename(path(from, which), path(to, which)).expect("a directory"));
    };
    let files = |fleet: &Fleet| {
        text(&Command::new("ls").args(["-lR", &fleet.data(0)]).output().expect("it runs").stdout)
    };
    fleet.nodes.clear();
    rename(&fleet, "data", "volume");
    fleet.nodes = (0..3).map(|which| fleet.replica(which)).collect();
    fleet.nodes[0].error_with("bring its volumes back");
    // The operator does what the runbook warns of.
    assert_eq!(fleet.ctl(0, &["init"]), "ok\n");
    settle(&mut fleet.nodes);
    rename(&fleet, "data", "below");
    rename(&fleet, "volume", "data");
    let untouched = files(&fleet);

    for node in &mut fleet.nodes {
        node.error_with("no longer leads to the directory");
        until("health names the path", || {
            node.ask("health").contains("no longer leads to the directory")
        });
        node.set("new/key", "below-the-mount");
        for line in ["delete --prefix new/", "snapshot"] {
            until(line, || node.ask(line).starts_with("ok "));
        }
    }
    assert!(fs::exists(fleet.dir.file("below-0/deleted")).expect("a directory"));
    let mut runbook = fleet.runbook("A volume was mounted late");
    runbook.follow();
    fleet.nodes.iter().for_each(|node| node.signal(Signal::TERM));
    fleet.nodes.drain(..).for_each(|mut node| assert!(node.ended().success()));
    assert_eq!(files(&fleet), untouched);
    fleet.nodes = (0..3).map(|which| fleet.replica(which)).collect();
    runbook.follow_all();
    settle(&mut fleet.nodes);
    fleet.has_everywhere(&settings);
}
