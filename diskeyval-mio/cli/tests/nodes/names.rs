//! Names with many addresses. Each test runs again in a namespace, with a hosts file of its own.

use std::net::TcpListener;
use std::process::Command;
use std::time::Duration;
use std::{env, fs, thread};

use diskeyval_mio::{Client, ClientConfig, Config, Node};
use smol::block_on;

use crate::common::{PATIENCE, Scratch, ports, skipped, text, until};
use crate::discovery::secret;

const INSIDE: &str = "HAS_OWN_HOSTS_FILE";

/// Runs the body of a test in a process that sees these lines in `/etc/hosts`.
fn with_hosts(lines: &str, body: impl FnOnce()) {
    with_network(lines, &[], body);
}

/// The same. With `addresses`, the process has a network of its own, which has only these and
/// loopback.
fn with_network(lines: &str, addresses: &[&str], body: impl FnOnce()) {
    if env::var_os(INSIDE).is_some() {
        return body();
    }
    let dir = Scratch::new();
    fs::write(dir.file("hosts"), lines).expect("a file");
    let inside = || {
        let mut unshare = Command::new("unshare");
        let add =
            |address: &&str| format!("ip link set lo up && ip address add {address} dev lo && ");
        let script = String::from_iter(addresses.iter().map(add))
            + r#"mount --bind "$0" /etc/hosts && exec "$@""#;
        unshare.args([
            if addresses.is_empty() { "-rm" } else { "-rmn" },
            "sh",
            "-c",
            &script,
            &dir.file("hosts"),
        ]);
        unshare
    };
    if !inside().arg("true").output().is_ok_and(|done| done.status.success()) {
        return skipped("this process cannot have a hosts file of its own");
    }
    let mut again = inside();
    again
        .arg(env::current_exe().expect("this program"))
        .args(["--exact", thread::current().name().expect("the test")]);
    let done = again.env(INSIDE, "1").env("RESOLV_MULTI", "on").output().expect("it runs");
    assert!(
        text(&done.stdout).contains("1 passed"),
        "{}{}",
        text(&done.stdout),
        text(&done.stderr)
    );
}

#[test]
fn clients_of_both_adapters_find_the_one_address_of_fifty_that_serves() {
    let lines: String = (1..=50).map(|host| format!("127.0.7.{host} replicas.test\n")).collect();
    with_hosts(&lines, || {
        let ([port], secret) = (ports(), secret());
        // These accept connections and say nothing, as frozen processes do. The others refuse.
        let _frozen: Vec<_> = (1..=10)
            .map(|host| TcpListener::bind(format!("127.0.7.{host}:{port}")).expect("a free port"))
            .collect();
        let config = Config::new("n1")
            .expect("a name")
            .listen("127.0.7.50", port)
            .secret(&secret)
            .temporary();
        let _node = Node::start(config.allow("app".parse().expect("a name"))).expect("it starts");
        let config = ClientConfig::new("app")
            .and_then(|config| config.node("replicas.test", port))
            .expect("valid");
        let config = config.secret(&secret).timeout(PATIENCE);
        let other = block_on(diskeyval_smol::Client::connect(config.clone())).expect("it starts");
        Client::connect(config).expect("it starts").set("k", "v").expect("a node serves");
        assert!(block_on(other.get("k")).expect("a node serves").is_some());
    });
}

#[test]
fn replicas_found_a_cluster_at_a_name_with_both_families() {
    with_hosts("127.0.0.1 both.test\n::1 both.test\n", || {
        let nodes = replicas_on("both.test");
        nodes.iter().for_each(|node| node.wait_serving(PATIENCE).expect("it serves"));
    });
}

/// Starts three replicas that listen on `host`, under the name `both.test`.
fn replicas_on(host: &str) -> [Node; 3] {
    let (ports, secret) = (ports::<3>(), secret());
    let names = ports.map(|port| format!("both.test:{port}")).join(",");
    ports.map(|port| {
        let mut config = Config::discover(&names)
            .expect("names")
            .listen(host, port)
            .secret(&secret)
            .bootstrap()
            .temporary();
        config.founding_grace = Duration::from_millis(100);
        Node::start(config).expect("it starts")
    })
}

#[test]
fn replicas_without_ipv6_bootstrap_over_ipv4() {
    with_network("10.9.0.1 both.test\nfd00:9::1 both.test\n", &["10.9.0.1"], || {
        replicas_on("::").iter().for_each(|node| node.wait_serving(PATIENCE).expect("it serves"));
    });
}

#[test]
fn a_silent_address_of_a_family_with_a_route_blocks_and_the_named_remedy_works() {
    let lines = "10.9.0.1 both.test\nfd00:9::1 both.test\nfd00:9::2 both.test\n";
    with_network(lines, &["10.9.0.1", "fd00:9::1"], || {
        let blocked = replicas_on("::");
        until("the remedy is named", || {
            format!("{:?}", blocked[0].status()).contains("`--listen 0.0.0.0:")
        });
        drop(blocked);
        replicas_on("0.0.0.0")
            .iter()
            .for_each(|node| node.wait_serving(PATIENCE).expect("it serves"));
    });
}
