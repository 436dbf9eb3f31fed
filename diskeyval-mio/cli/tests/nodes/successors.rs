//! A client follows only a cluster that was recovered or restored from its own.

use crate::common::{Node, Scratch, diskeyval, ports, run, text, until};

struct Setup {
    dir: Scratch,
    port: u16,
}

impl Setup {
    /// Returns a node with the directory `own`, and a client that has written `k` there.
    fn start() -> (Setup, Node, Node) {
        let (dir, [port]) = (Scratch::with_certs(&["n1", "n2", "--client", "web"]), ports());
        let setup = Setup { dir, port };
        let node = setup.node("own");
        let mut command = diskeyval();
        command.args([
            "client",
            "--keep-going",
            "--connect",
            &format!("127.0.0.1:{port}"),
            "--certs",
            setup.dir.path(),
        ]);
        let mut client = Node::of(&mut command);
        client.set("k", "v");
        (setup, node, client)
    }

    fn node(&self, data: &str) -> Node {
        let options = [
            "--allow-client",
            "web=k",
            "--data",
            &self.dir.file(data),
            "--control",
            &self.dir.file("control"),
        ];
        let mut node = Node::start(&self.dir, "n1", self.port, &[], &options);
        node.set("up", "1");
        node
    }
}

fn succeeds(words: &[&str]) {
    let done = run(words);
    assert!(done.status.success(), "{words:?}: {}", text(&done.stderr));
}

/// Waits until the client says why it refuses the cluster. No call succeeds meanwhile.
fn is_refused(client: &mut Node) {
    until("the client names its reason", || {
        let answer = client.ask("get k");
        assert!(answer.starts_with("refused: "), "{answer}");
        answer.contains("no successor") && answer.contains("restart the client")
    });
    client.refuses("set k other", "");
}

fn is_served(client: &mut Node) {
    until("the client reads its key", || client.ask("get k") == "value v");
    client.set("k", "v");
}

#[test]
fn a_client_refuses_an_empty_cluster_and_returns_to_its_own() {
    let (setup, mut node, mut client) = Setup::start();
    node.quits();
    let mut node = setup.node("empty");
    is_refused(&mut client);
    assert!(client.error_with("no successor").contains(" WARN "));
    let is_warning = |line: &String| line.contains(" WARN ") && line.contains("no successor");
    assert!(!client.errors_so_far().iter().any(is_warning), "one warning is enough");
    assert_eq!(node.ask("get k"), "absent");
    node.quits();
    let _node = setup.node("own");
    is_served(&mut client);
}

#[test]
fn a_client_follows_each_restore_and_refuses_the_cluster_before() {
    let (setup, mut node, mut client) = Setup::start();
    let backup = setup.dir.file("backup");
    succeeds(&["ctl", "--control", &setup.dir.file("control"), "backup", &backup]);
    for data in ["first", "second"] {
        node.quits();
        succeeds(&["restore", "--from", &backup, "--data", &setup.dir.file(data), "--id", "n1"]);
        node = setup.node(data);
        is_served(&mut client);
    }
    node.quits();
    let _node = setup.node("first");
    is_refused(&mut client);
}

#[test]
fn a_client_follows_a_recovery() {
    let (setup, mut node, mut client) = Setup::start();
    // A second voter that is lost takes the majority with it.
    let [port] = ports();
    let join = format!("n1=127.0.0.1:{}", setup.port);
    let mut lost = Node::start(
        &setup.dir,
        "n2",
        port,
        &[],
        &["--join", &join, "--data", &setup.dir.file("lost")],
    );
    until("both vote", || {
        node.ask(format!("reconfigure n1 n2=127.0.0.1:{port}")).starts_with("ok ")
    });
    lost.quits();
    node.quits();
    succeeds(&["recover", "--data", &setup.dir.file("own"), "--accept-data-loss"]);
    let _node = setup.node("own");
    is_served(&mut client);
}
