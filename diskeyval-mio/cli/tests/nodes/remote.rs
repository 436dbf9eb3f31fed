//! Administration from another machine, and the rights that it needs.

use std::fs;
use std::io::{self, Read};
use std::process::{Command, Output, Stdio};

use rustix::process::Signal;

use crate::common::*;

const CLIENTS: [&str; 3] = ["reader", "writer", "ops"];

/// A node, whose clients may read `app/`, write it, and administer.
struct Served {
    node: Node,
    dir: Scratch,
    port: u16,
}

impl Served {
    fn start() -> Served {
        let names = CLIENTS.iter().flat_map(|name| ["--client", name]);
        let dir = Scratch::with_certs(&Vec::from_iter(["n1"].into_iter().chain(names)));
        let ([port], data) = (ports(), dir.file("data"));
        let rules = [
            "--allow-reader",
            "reader=app/",
            "--allow-client",
            "writer=app/",
            "--allow-admin",
            "ops",
        ];
        let mut node =
            Node::start(&dir, "n1", port, &[], &[&rules[..], &["--data", &data]].concat());
        node.set("private/key", "hidden-value");
        node.set("app/k", "1");
        Served { node, dir, port }
    }

    fn command(&self, client: &str, line: &str) -> Command {
        let mut command = diskeyval();
        command
            .current_dir(self.dir.path())
            .args(["--connect", &format!("127.0.0.1:{}", self.port)]);
        command.args(["--certs", self.dir.path(), "--name", client]).args(line.split(' '));
        command
    }

    fn run(&self, client: &str, line: &str) -> Output {
        run_with_input(&mut self.command(client, line), b"")
    }
}

/// Each verb, with the least of [`CLIENTS`] that may run it.
const VERBS: &[(&str, &str)] = &[
    ("reader", "get KEY"),
    ("reader", "get KEY --json"),
    ("reader", "getlocal KEY"),
    ("reader", "ttl KEY"),
    ("reader", "keys PREFIX"),
    ("reader", "scan PREFIX --json"),
    ("reader", "range KEY KEYz"),
    ("reader", "count PREFIX"),
    ("reader", "changes PREFIX now"),
    ("reader", "export PREFIX"),
    ("reader", "queue PREFIX"),
    ("writer", "set KEY 1"),
    ("writer", "setex 600 KEY 1"),
    ("writer", "setfile KEY2 ca.pem"),
    ("writer", "cas KEY 1 2"),
    ("writer", "incr KEY"),
    ("writer", "add KEY 1"),
    ("writer", "expire KEY never"),
    ("writer", r#"batch [{"delete":"KEY3"}]"#),
    ("writer", "import PREFIXexport"),
    ("writer", "delete KEY2"),
    ("writer", "delete --prefix KEY"),
    ("writer", "set KEY 1"),
    ("reader", "health"),
    ("reader", "status"),
    ("reader", "members"),
    ("ops", "locks"),
    ("ops", "lock job 0 true"),
    ("ops", "history app/k"),
    ("ops", "state"),
    ("ops", "usage app/"),
    ("ops", "largest"),
    ("ops", "clients"),
    ("ops", "slow"),
    ("ops", "metrics"),
    ("ops", "peers"),
    ("ops", "leader"),
    ("ops", "record -"),
    ("ops", "backup -"),
    ("ops", "snapshot"),
    ("ops", "time"),
    ("ops", "finish-upgrade"),
    ("ops", "transfer n1"),
    ("ops", "promote n1"),
    ("ops", "reconfigure n1"),
    ("ops", "reload"),
    ("none", "init"),
    ("none", "ctl recover --accept-data-loss"),
];

/// These need an administrator, too, and another test or scene to succeed.
const DENIED: &[&str] =
    &["undo app/ 0", "unlock --force job", "remove n1", "address n1=h:1", "shutdown --node n1"];

#[test]
fn each_verb_needs_its_right_and_none_reaches_beyond_the_rules() {
    let mut served = Served::start();
    let help = text(&run(&["ctl", "--help"]).stdout);
    let listed =
        help.lines().skip_while(|line| *line != "Commands:").take_while(|line| !line.is_empty());
    for verb in listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next()) {
        let mut lines = VERBS.iter().map(|(_, line)| line).chain(DENIED);
        let is_tried = lines.any(|line| line.trim_prefix("ctl ").split(' ').next() == Some(verb));
        // A watch is a loop of `changes`.
        assert!(is_tried || ["", "help", "watch"].contains(&verb), "{verb} is not tried");
    }
    for prefix in ["app/", "private/"] {
        let line = format!(r#"{{"key":"{prefix}imported","value":"1"}}"#);
        fs::create_dir(served.dir.file(prefix))
            .and_then(|()| fs::write(served.dir.file(&format!("{prefix}export")), line))
            .expect("a file");
    }
    let private = |served: &mut Served| served.node.json("scan private/")["pairs"].clone();
    let before = private(&mut served);
    for (rank, client) in CLIENTS.into_iter().enumerate() {
        for (least, line) in VERBS {
            let is_allowed =
                CLIENTS.iter().position(|one| one == least).is_some_and(|least| least <= rank);
            let done = served.run(client, &line.replace("KEY", "app/k").replace("PREFIX", "app/"));
            // The value for `cas` has changed by then.
            let succeeds = matches!(done.status.code(), Some(0 | 5 | 8));
            assert_eq!(succeeds, is_allowed, "{client}: {line}: {}", text(&done.stderr));
            if client != "ops" {
                let beyond = served
                    .run(client, &line.replace("KEY", "private/key").replace("PREFIX", "private/"));
                let has_key = line.contains("KEY") || line.contains("PREFIX");
                assert!(
                    !has_key || beyond.status.code() == Some(1),
                    "{client}: {line}: {beyond:?}"
                );
                for output in [&done.stdout, &done.stderr, &beyond.stdout, &beyond.stderr] {
                    assert!(!text(output).contains("hidden-value"), "{client}: {line}");
                }
                assert!(!text(&done.stdout).contains("private/"), "{client}: {line}");
            }
        }
        for line in DENIED.iter().filter(|_| client != "ops") {
            let done = served.run(client, line);
            assert!(
                done.status.code() == Some(1) && text(&done.stderr).contains(" may not "),
                "{client}: {line}: {done:?}"
            );
        }
    }
    assert_eq!(private(&mut served), before);
    let logged = served.node.errors_so_far().join("\n");
    assert!(
        logged.contains("the administrator ops has sent")
            && !logged.contains("administrator writer"),
        "{logged}"
    );

    assert_eq!(served.run("ops", "shutdown").status.code(), Some(2));
    assert!(served.run("ops", "shutdown --node n1").status.success());
    assert_eq!(served.node.ended().code(), Some(0));
}

#[test]
fn only_an_administrator_gets_a_safety_copy_and_a_line_that_undoes() {
    let mut served = Served::start();
    let said = text(&served.run("writer", "delete --prefix app/").stderr);
    assert!(
        said.contains("no safety copy") && said.contains("to undo this, at a node: "),
        "{said}"
    );
    served.node.set("app/k", "2");
    let said = text(&served.run("ops", "delete --prefix app/").stderr);
    let (_, undo) = said.split_once("to undo this: diskeyval ").expect(&said);
    assert!(said.contains("a copy of the keys") && undo.contains("--node n1 undo app/ "), "{said}");
    assert!(run_with_input(diskeyval().args(undo.split_whitespace()), b"").status.success());
    assert_eq!(served.node.ask("get app/k"), "value 2");
}

#[test]
fn a_backup_is_written_where_its_caller_runs_and_a_cut_one_is_not_whole() {
    let mut served = Served::start();
    let value = "v".repeat(1 << 19);
    (0..24).for_each(|key| served.node.set(&format!("large/{key}"), &value));
    assert!(served.run("ops", "backup whole.dkv").status.success());
    assert!(run(&["backup", "verify", &served.dir.file("whole.dkv")]).status.success());

    let mut cut =
        spawn(served.command("ops", "backup -").stdout(Stdio::piped()).stderr(Stdio::piped()));
    let mut output = cut.stdout.take().expect("piped");
    output.read_exact(&mut [0; 8]).expect("it has begun");
    served.node.ends_on(Signal::KILL);
    assert!(io::copy(&mut output, &mut io::sink()).expect("a pipe") < 8 << 20);
    assert_eq!(output_of(cut).status.code(), Some(1));
}

#[test]
fn a_change_whose_link_is_lost_is_unknown_and_is_not_sent_again() {
    let mut served = Served::start();
    // Nobody listens there, so the change waits.
    let line = format!("reconfigure n1 n2=127.0.0.1:{}", ports::<1>()[0]);
    let change = spawn(served.command("ops", &line).stdout(Stdio::piped()).stderr(Stdio::piped()));
    served.node.error_with("the administrator ops has sent");
    served.node.ends_on(Signal::KILL);
    let done = output_of(change);
    assert_eq!(done.status.code(), Some(6), "{done:?}");
}

#[test]
fn all_asks_every_member_and_node_one_of_them() {
    let dir = Scratch::with_certs(&[&NAMES[..], &["--client", "ops"]].concat());
    let ports = ports();
    let mut nodes = [0, 1, 2].map(|which| start(&dir, ports, which, &["--allow-admin", "ops"]));
    nodes.iter_mut().for_each(Node::is_seated);
    let ask = |line: &str| {
        let address = format!("127.0.0.1:{}", ports[0]);
        run_with_input(
            diskeyval().args(["--connect", &address, "--certs", dir.path()]).args(line.split(' ')),
            b"",
        )
    };
    assert!(ask("health --all --wait 1m").status.success());
    assert!(text(&ask("status --node n3").stdout).contains(r#""nodeId":"n3","#));
    assert_eq!(text(&ask("slow --all").stdout).lines().count(), 3);
    assert!(ask("shutdown --node n3").status.success());
    assert_eq!(nodes[2].ended().code(), Some(0));
    until("the others serve", || ask("get k").status.code() == Some(5));
    let done = ask("health --all");
    assert!(
        done.status.code() == Some(1) && text(&done.stdout).contains("\nn3: unhealthy: "),
        "{done:?}"
    );
}
