//! One node by itself, for development.

use std::fs;
use std::net::TcpListener;
use std::path::Path;

use diskeyval_mio::{Config, Node};
use rustix::process::Signal;
use smol::block_on;

use crate::common::{self, PATIENCE, Scratch, diskeyval};
use crate::discovery::secret;

/// Returns the lines of a service in production, with a secret file that does not exist.
fn of_production(dir: &Scratch) -> Config {
    let [port] = common::ports();
    Config::discover(&format!("127.0.0.1:{port}"))
        .expect("an address")
        .secret_file(&dir.file("secret"))
        .persist(&dir.file("data"))
}

/// Returns the same lines, without the name of the cluster.
fn of_a_laptop(dir: &Scratch) -> Config {
    let mut config = of_production(dir).alone();
    config.discovery = None;
    config
}

fn files(dir: &str) -> Vec<(std::ffi::OsString, Vec<u8>)> {
    let entries = fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry"));
    let mut files: Vec<_> =
        entries.map(|entry| (entry.file_name(), fs::read(entry.path()).expect("a file"))).collect();
    files.sort();
    files
}

#[test]
fn one_variable_starts_a_node_whose_ports_are_on_loopback() {
    let variables = [
        ("DISKEYVAL_ALONE", "true"),
        ("DISKEYVAL_MONITOR", "0.0.0.0:0"),
        ("DISKEYVAL_REDIS", "[::]:0"),
    ];
    for count in [1, 3] {
        let node = Node::start(Config::from_variables(variables[..count].to_vec()).expect("valid"))
            .expect("it starts");
        node.with_timeout(PATIENCE).set("k", "v").expect("it serves");
        let addresses = [Some(node.local_addr()), node.monitor_addr(), node.redis_addr()];
        assert_eq!(
            addresses.iter().flatten().filter(|address| address.ip().is_loopback()).count(),
            count
        );
    }
}

#[test]
fn a_node_that_runs_alone_needs_no_secret_and_keeps_its_data() {
    let dir = Scratch::new();
    assert!(Node::start(of_production(&dir)).is_err(), "there is no secret");
    let node = Node::start(of_a_laptop(&dir)).expect("it starts");
    node.with_timeout(PATIENCE).set("k", "v").expect("it serves");
    node.end();

    let node = block_on(diskeyval_smol::Node::start(of_a_laptop(&dir))).expect("it starts");
    assert_eq!(
        block_on(node.with_timeout(PATIENCE).get("k")).expect("it serves").as_deref(),
        Some(&b"v"[..])
    );
    block_on(node.end());

    let error =
        Node::start(of_production(&dir).secret(&secret())).map(drop).expect_err("another cluster");
    assert!(error.to_string().contains("runs alone"), "{error}");
}

#[test]
fn the_directory_of_a_cluster_is_refused_and_stays_as_it_is() {
    for id in ["n1", "alone"] {
        let dir = Scratch::new();
        let node = Node::start(
            Config::new(id)
                .expect("a name")
                .secret(&secret())
                .bootstrap()
                .persist(&dir.file("data")),
        );
        let node = node.expect("it starts");
        node.with_timeout(PATIENCE).set("k", "v").expect("it serves");
        node.end();
        let before = files(&dir.file("data"));
        let error = Node::start(of_a_laptop(&dir)).map(drop).expect_err("it has data of a cluster");
        assert!(error.to_string().contains("runs alone"), "{error}");
        assert!(files(&dir.file("data")) == before, "{id}");
    }
}

#[test]
fn a_listener_that_other_machines_reach_is_refused() {
    let listener = TcpListener::bind("0.0.0.0:0").expect("a free port");
    let error = Node::start_on(listener, Config::new("n1").expect("a name").alone())
        .map(drop)
        .expect_err("it is open");
    assert!(error.to_string().contains("only on loopback"), "{error}");
}

#[test]
fn the_command_runs_alone_by_its_option_or_by_a_variable() {
    let dir = Scratch::new();
    let data = dir.file("data");
    let mut node = common::Node::of(diskeyval().args(["node", "--alone", "--data", &data]));
    node.error("ready 127.0.0.1:");
    node.set("k", "v");
    assert_eq!(node.ends_on(Signal::TERM), Some(0));

    let mut command = diskeyval();
    command.args(["node", "--voters", "3", "--secret-file", &dir.file("secret"), "--data", &data]);
    let mut node =
        common::Node::of(command.args(["--redis", "0.0.0.0:0"]).env("DISKEYVAL_ALONE", "true"));
    node.error("redis 127.0.0.1:");
    common::until("it has its data", || node.ask("get k") == "value v");
    assert!(!Path::new(&dir.file("secret")).exists());
}
