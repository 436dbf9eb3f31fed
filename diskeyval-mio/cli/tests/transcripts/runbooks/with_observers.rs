//! Incidents of eleven replicas, of which the last is an observer.

use std::process::Command;
use std::time::Duration;
use std::{env, fs, thread};

use rustix::process::Signal;
use serde_json::Value;

use super::{runbook, runbook_at};
use crate::common::job::Job;
use crate::common::redis::{ask, connect};
use crate::common::replicas::{replica_of, scratch};
use crate::common::{Node, Scratch, diskeyval, ports, run, text, until};

const OBSERVER: usize = 10;

struct Fleet {
    nodes: Vec<Node>,
    dir: Scratch,
    ports: [u16; 11],
    redis: u16,
}

impl Fleet {
    fn start() -> Fleet {
        Fleet::started_by(diskeyval)
    }

    fn started_by(program: impl Fn() -> Command) -> Fleet {
        let mut fleet =
            Fleet { nodes: Vec::new(), dir: scratch(), ports: ports(), redis: ports::<1>()[0] };
        for wave in [0..3, 3..OBSERVER, OBSERVER..OBSERVER + 1] {
            wave.clone().for_each(|which| fleet.nodes.push(fleet.replica(program(), which, &[])));
            fleet.nodes[0].set("kept", "yes");
            wave.for_each(|which| fleet.serves(which));
        }
        until("the observer is listed", || {
            fleet.nodes[0].json("status")["observers"][0]["hostName"] == "web-11"
        });
        fleet
    }

    fn replica(&self, program: Command, which: usize, more: &[&str]) -> Node {
        let data = self.dir.file(&format!("data-{which}"));
        let redis = if which == 0 { self.redis } else { 0 };
        let options = format!(
            "--host-name web-{} --redis 127.0.0.1:{redis} --allow-client reports --heartbeat-ms \
             200 --proposal-timeout-ms 20s",
            which + 1
        );
        let options: Vec<&str> = options
            .split(' ')
            .chain(["--data", &data, "--compact-every", "8Mi"])
            .chain(more.iter().copied())
            .collect();
        let listed = if self.nodes.len() < 3 { &self.ports[..3] } else { &self.ports[..] };
        replica_of(program, &self.dir, listed, self.ports[which], &options)
    }

    fn serves(&mut self, which: usize) {
        until("the replica serves", || self.nodes[which].ask("get kept") == "value yes");
    }

    fn roll_out(&mut self, program: impl Fn() -> Command, more: &[&str]) {
        for which in (0..self.nodes.len()).rev() {
            self.nodes[which].ends_on(Signal::TERM);
            self.nodes[which] = self.replica(program(), which, more);
            self.serves(which);
        }
    }

    fn scale_to(&mut self, count: usize) {
        self.nodes
            .drain(count..)
            .rev()
            .for_each(|mut node| assert_eq!(node.ends_on(Signal::TERM), Some(0)));
    }

    fn client(&self, credentials: &[&str]) -> Command {
        let mut command = diskeyval();
        command
            .current_dir(self.dir.path())
            .args([
                "client",
                "--name",
                "reports",
                "--connect",
                &format!("127.0.0.1:{}", self.ports[0]),
            ])
            .args(credentials);
        command
    }
}

#[test]
fn requests_are_slow() {
    let mut fleet = Fleet::start();
    // The pattern is compared with each byte of each key.
    let lines: String = (0..500)
        .map(|number| format!("{{\"key\":\"{number::>4000}\",\"value\":\"\"}}\n"))
        .collect();
    fs::write(fleet.dir.file("keys"), lines).expect("a file");
    assert!(
        run(&["ctl", "--data", &fleet.dir.file("data-0"), "import", &fleet.dir.file("keys")])
            .status
            .success()
    );
    // Not earlier: on a busy machine, the import can delay the quorum until the node disconnects
    // its clients.
    let mut report = connect(fleet.redis).expect("the port");
    assert_eq!(ask(&mut report, "CLIENT SETNAME report").expect("a reply"), "+OK");
    let mut pipelined = 1;
    until("the reader is among the slowest", || {
        // The last request of a pipeline waits for the others.
        pipelined *= 2;
        std::io::Write::write_all(&mut report, &b"KEYS *:cart:*\r\n".repeat(pipelined))
            .expect("sent");
        std::io::Read::read_exact(&mut report, &mut b"*0\r\n".repeat(pipelined))
            .expect("the replies");
        (0..8).any(|place| fleet.nodes[0].json("slow")[place]["command"] == "keys")
    });
    runbook("Requests are slow", &fleet.dir).follow_all();
}

#[test]
fn a_holder_hangs() {
    let mut fleet = Fleet::start();
    let _holder = Job::at(&fleet.dir.file(&format!("data-{OBSERVER}")), "invoices").running();
    let waiter = Job::at(&fleet.dir.file("data-1"), "invoices");
    until("the waiter has waited", || {
        fleet.nodes[0].json("locks")[0]["waiters"][0]["ageSeconds"].as_u64() >= Some(2)
    });
    runbook("A holder of a lock hangs", &fleet.dir).follow_all();
    waiter.token();
    let logged = fleet.nodes[0].error_with("has taken the lock");
    assert!(logged.contains("ctl{by=\"process ") && logged.contains("on web-11"), "{logged}");

    let mut client =
        Node::of(&mut fleet.client(&["--secret-file", "secret", "--timeout-ms", "60s"]));
    let holder = client.json("locks")[0]["holder"].clone();
    assert!(
        holder["host"] == "web-2"
            && holder["heldSeconds"].as_u64().expect("a time")
                < holder["ageSeconds"].as_u64().expect("a time"),
        "{holder}"
    );
    assert!(client.ask("unlock --force invoices").starts_with("ok "));
    until("its node logs that", || {
        fleet
            .nodes
            .iter()
            .flat_map(Node::errors_so_far)
            .any(|line| line.contains("client reports has taken a lock"))
    });
    until("a host stands for its replica", || {
        fleet.nodes[0].ask("transfer web-3") == "ok"
            && fleet.nodes[OBSERVER].ask("health").contains(" on web-3")
    });
}

#[test]
fn the_secret_has_leaked() {
    let mut fleet = Fleet::start();
    let issued = run(&[
        "certs",
        "--dir",
        &fleet.dir.file("certs"),
        "--secret-file",
        &fleet.dir.file("secret"),
        "--client",
        "reports",
    ]);
    assert!(issued.status.success());
    fleet.dir.copy("secret", "leaked");
    let certified = ["--certs", "certs", "--timeout-ms", "60s"];
    let (mut client, mut count) = (Node::of(&mut fleet.client(&certified)), 0);
    let mut is_served = |client: &mut Node| {
        count += 1;
        let answer = client.ask("add calls 1");
        assert!(answer.starts_with("ok ") && answer.ends_with(&format!(" {count}")), "{answer}");
    };
    let secrets =
        |node: &mut Node| -> Value { node.json("status")["members"][0]["secrets"].clone() };
    let mut runbook = runbook("The secret has leaked", &fleet.dir);
    for _ in 0..3 {
        let before = secrets(&mut fleet.nodes[0]);
        runbook.follow();
        until("the fingerprints change", || {
            is_served(&mut client);
            ![&before, &Value::Null].contains(&&secrets(&mut fleet.nodes[0]))
        });
        runbook.follow();
        // A new connection with the files of the step before.
        is_served(&mut Node::of(&mut fleet.client(&certified)));
        runbook.follow();
        // The runbook gives a running client this long to read its new files.
        thread::sleep(Duration::from_secs(10));
        is_served(&mut client);
    }
    until("the leaked secret is refused", || {
        let thief = fleet
            .client(&["--secret-file", "leaked", "set", "kept", "no"])
            .output()
            .expect("it runs");
        assert!(!thief.status.success());
        text(&thief.stdout).starts_with("refused: access denied; ")
    });
    fleet.serves(OBSERVER);
}

#[test]
fn the_wait_of_a_rolling_restart_ends_in_every_role() {
    let mut fleet = Fleet::start();
    for which in [OBSERVER, 5, 0] {
        fleet.nodes[which].ends_on(Signal::TERM);
        fleet.nodes[which] = fleet.replica(diskeyval(), which, &[]);
        runbook_at(which, "Rolling restart", &fleet.dir).follow_all();
        assert_eq!(fleet.nodes[which].ask("getlocal kept"), "value yes");
    }
}

#[test]
fn a_fleet_is_scaled_down_to_one() {
    let mut fleet = Fleet::start();
    let mut runbook = runbook("Scale down to one replica", &fleet.dir);
    fleet.scale_to(3);
    runbook.follow();
    fleet.roll_out(diskeyval, &["--voters", "1"]);
    fleet.scale_to(1);
    runbook.follow_all();
    fleet.nodes[0].set("alone", "yes");
    fleet.serves(0);
}

/// `.ci/release upgrade` names the last release. Otherwise the same program stands in for it.
#[test]
fn a_release_is_rolled_back() {
    let released = || {
        let mut program = env::var_os("DISKEYVAL_RELEASED").map_or_else(diskeyval, Command::new);
        program.env("DISKEYVAL_BOOTSTRAP", "true");
        program
    };
    // Only a cluster that was upgraded can go back.
    let mut fleet = Fleet::started_by(released);
    fleet.roll_out(diskeyval, &[]);
    let mut runbook = runbook("Roll back a release", &fleet.dir);
    runbook.follow();
    fleet.roll_out(released, &[]);
    runbook.follow_all();
    until("three vote", || {
        fleet.nodes.iter_mut().any(|node| node.ask("health").contains("tolerates 1 failure"))
    });
    fleet.nodes.iter_mut().for_each(|node| node.set("afterwards", "yes"));
}
