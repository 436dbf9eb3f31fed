//! Names with many addresses. Each test runs again in a namespace, with a hosts file of its own.

use std::net::TcpListener;
use std::process::Command;
use std::time::Duration;
use std::{env, fs, thread};

use diskeyval_mio::{Client, ClientConfig, Config, Node};
use smol::block_on;

use crate::common::{PATIENCE, Scratch, ports, skipped, text};
use crate::discovery::secret;

const INSIDE: &str = "HAS_OWN_HOSTS_FILE";

/// Runs the body of a test in a process that sees these lines in `/etc/hosts`.
fn with_hosts(lines: &str, body: impl FnOnce()) {
    if env::var_os(INSIDE).is_some() {
        return body();
    }
    let dir = Scratch::new();
    fs::write(dir.file("hosts"), lines).expect("a file");
    let inside = || {
        let mut unshare = Command::new("unshare");
        unshare.args(["-rm", "sh", "-c", r#"mount --bind "$0" /etc/hosts && exec "$@""#, &dir.file("hosts")]);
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
    assert!(text(&done.stdout).contains("1 passed"), "{}{}", text(&done.stdout), text(&done.stderr));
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
        let config = Config::new("n1").expect("a name").listen("127.0.7.50", port).secret(&secret);
        let _node = Node::start(config.allow("app".parse().expect("a name"))).expect("it starts");
        let config =
            ClientConfig::new("app").and_then(|config| config.node("replicas.test", port)).expect("valid");
        let config = config.secret(&secret).timeout(PATIENCE);
        let other = block_on(diskeyval_smol::Client::connect(config.clone())).expect("it starts");
        Client::connect(config).expect("it starts").set("k", "v").expect("a node serves");
        assert!(block_on(other.get("k")).expect("a node serves").is_some());
    });
}

#[test]
fn replicas_found_a_cluster_at_a_name_with_both_families() {
    with_hosts("127.0.0.1 both.test\n::1 both.test\n", || {
        let (ports, secret) = (ports::<3>(), secret());
        let names = ports.map(|port| format!("both.test:{port}")).join(",");
        let nodes = ports.map(|port| {
            let mut config = Config::discover(&names)
                .expect("names")
                .listen("both.test", port)
                .secret(&secret)
                .bootstrap();
            config.founding_grace = Duration::from_millis(100);
            Node::start(config).expect("it starts")
        });
        nodes.iter().for_each(|node| node.wait_serving(PATIENCE).expect("it serves"));
    });
}
