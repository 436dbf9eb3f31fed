//! How a cluster starts with the default options, at first and after a loss of volumes.

use std::assert_matches;
use std::fs;
use std::io::{self, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Command, Stdio};
use std::time::Duration;

use diskeyval_mio::{Config, ConfigError, StartError};
use rustix::process::Signal;

use crate::common::replicas::{replica_of, scratch, settle};
use crate::common::*;
use crate::three_nodes::{Cluster, answer, token};

/// Checks that a node names `init` in its log, its errors and `health`. Each of the two answers
/// takes longer than the grace period.
fn waits_for_init(node: &mut Node) {
    node.error_with("diskeyval init");
    node.refuses("set k v", "diskeyval init");
    let health = node.ask("health");
    assert!(
        health.starts_with("unhealthy: ")
            && health.contains("diskeyval init")
            && health.contains("backup"),
        "{health}"
    );
}

#[test]
fn a_cluster_needs_init_once_and_never_while_it_has_data() {
    for has_discovery in [false, true] {
        let cluster = Cluster::new(has_discovery);
        let nodes = cluster.founded();
        assert_eq!(
            [0, 1, 2].map(|which| cluster.ctl(which, &["init"])),
            [(); 3].map(|()| (0, "exists".into()))
        );

        drop(nodes);
        let mut nodes = cluster.start_all();
        settle(&mut nodes);
        nodes[2].ends_on(Signal::TERM);
        cluster.lose(2);
        nodes[2] = cluster.start(2);
        assert_eq!(cluster.ctl(2, &["init"]), (0, "exists".into()));
        until("the new volume has the key", || nodes[2].ask("get k") == "value v");

        let mut nodes = cluster.lose_all(nodes);
        waits_for_init(&mut nodes[0]);
        let client = cluster.client();
        until("a client learns why", || {
            client.get("k").is_err_and(|error| error.to_string().contains("ctl init"))
        });
    }
}

#[test]
fn after_a_total_loss_a_backup_returns_the_keys_and_a_running_client_gets_higher_tokens() {
    let cluster = Cluster::new(true);
    let (nodes, client, backup) =
        (cluster.founded(), cluster.client(), cluster.dir.file("backup.dkv"));
    // The backup takes several chunks.
    client
        .set(
            "large",
            (0..200_000_u32)
                .flat_map(|n| n.wrapping_mul(2_654_435_761).to_le_bytes())
                .collect::<Vec<u8>>(),
        )
        .expect("committed");
    assert_eq!(cluster.ctl(0, &["backup", &backup]).0, 0);
    cluster.refuses(0, &["init", "--from", &backup], "there is a cluster already");
    let first = token(&client);

    let mut nodes = cluster.lose_all(nodes);
    let damaged = cluster.dir.file("damaged.dkv");
    fs::write(&damaged, b"shutdown\n".repeat(100_000)).expect("a file");
    assert_eq!(cluster.ctl(2, &["init", "--from", &damaged]).0, 2);
    let (code, answer) = cluster.ctl_from(
        fs::File::open(&backup).expect("a file"),
        2,
        &["init", "--lock-wait", "0", "-"],
    );
    assert!(code == 0 && answer.starts_with("ok "), "{answer}");
    let members = nodes[2].json("members");
    let voters =
        members.as_array().expect("a list").iter().filter(|member| member["part"] == "voter");
    assert_eq!(voters.count(), 3, "{members}");
    settle(&mut nodes);
    assert_eq!(nodes[0].ask("get k"), "value v");
    let second = token(&client);
    assert!(second > first && client.exists("large") == Ok(true), "{first}, then {second}");
}

#[test]
fn two_empty_members_never_bootstrap_beside_a_third_that_has_the_data() {
    for absence in ["paused", "cut off", "down"] {
        let cluster = Cluster::new(false);
        let [first, second, mut third] = cluster.founded();
        match absence {
            "paused" => third.signal(Signal::STOP),
            _ => drop(third.ends_on(Signal::KILL)),
        }
        drop((first, second));
        if absence == "cut off" {
            // It runs where the others do not dial, and dials where they are not.
            third = Cluster { dir: scratch(), ports: ports(), has_discovery: false }
                .start_with(2, &["--data", &cluster.data(2)]);
        }
        (0..2).for_each(|which| cluster.lose(which));
        let mut empty = [0, 1].map(|which| cluster.start(which));
        cluster.refuses(0, &["--timeout-ms", "3s", "init"], "waiting for n3");
        assert!(empty.iter_mut().all(|node| node.json("status")["lastIndex"] == 0), "{absence}");

        // The data is still there, and `recover` needs no `init`.
        drop(third);
        let mut third = cluster.start(2);
        assert_eq!(cluster.ctl(0, &["init"]), (0, "exists".into()));
        assert!(third.ask("recover --accept-data-loss").starts_with("ok "));
        until("it serves", || third.ask("get k") == "value v");
    }
}

#[test]
fn members_in_memory_start_without_a_stopped_one_but_not_beside_a_paused_one() {
    let cluster = Cluster::new(false);
    let start = |which| cluster.start_with(which, &["--temporary"]);
    let mut two = [0, 1].map(start);
    two[0].set("k", "v");
    let mut third = start(2);
    third.is_seated();
    third.signal(Signal::STOP);
    drop(two);
    let mut two = [0, 1].map(start);
    two.iter_mut().for_each(|node| node.refuses("set k w", "A silent member may have the data"));
    drop(third);
    two[0].set("k", "w");
}

#[test]
fn init_is_refused_with_the_cause_and_the_remedy() {
    let cluster = Cluster::new(true);
    let _joining =
        cluster.start_with(0, &["--data", &cluster.data(0), "--no-founding", "--bootstrap"]);
    cluster.refuses(0, &["init"], "remove that option");
    let _waiting = cluster.start(1);
    cluster.refuses(1, &["--timeout-ms", "3s", "init"], "127.0.0.1:");

    let (fixed, backup) = (Cluster::new(false), cluster.dir.file("empty.dkv"));
    assert!(
        Node::of(with_defaults().args(["node", "--alone"]))
            .ask(format!("backup {backup}"))
            .starts_with("ok ")
    );
    let _member = fixed.start(0);
    fixed.refuses(0, &["init", "--from", &backup], "`diskeyval restore`");
}

/// Starts a sole voter that waits for `init`, with the directory `data` in `dir`.
fn waiting_voter(dir: &Scratch) -> Node {
    let [port] = ports();
    replica_of(with_defaults(), dir, &[port], port, &["--voters", "1", "--data", &dir.file("data")])
}

/// Returns a shell in `dir`, in which `$DKV` is the command for that voter.
fn shell(dir: &Scratch) -> Command {
    let mut shell = Command::new("sh");
    shell.current_dir(dir.path()).env("DKV", env!("CARGO_BIN_EXE_diskeyval"));
    shell.env("DISKEYVAL_DATA", "data").stdin(Stdio::null());
    shell
}

#[test]
fn init_never_ignores_a_backup() {
    let dir = scratch();
    let mut source = Node::of(with_defaults().args(["node", "--alone"]));
    source.set("k", "v");
    assert!(source.ask(format!("backup {}", dir.file("b.dkv"))).starts_with("ok "));
    let mut node = waiting_voter(&dir);

    let (mut socket, of_init) = UnixStream::pair().expect("two sockets");
    socket.write_all(&fs::read(dir.file("b.dkv")).expect("a backup")).expect("it is small");
    let (pipe, mut writer) = io::pipe().expect("a pipe");
    writer.write_all(&fs::read(dir.file("b.dkv")).expect("a backup")).expect("it is small");
    drop(writer);
    let run = |script: &str, stdin: Stdio| {
        shell(&dir).args(["-c", script]).stdin(stdin).output().expect("it runs")
    };
    let is_refused = |script: &str, stdin: Stdio, said: &str| {
        let done = run(script, stdin);
        assert!(done.status.code() == Some(2) && text(&done.stderr).contains(said), "{done:?}");
    };
    is_refused(r#""$DKV" ctl init < b.dkv"#, Stdio::null(), "`init --from -`");
    is_refused(r#""$DKV" ctl init"#, OwnedFd::from(of_init).into(), "`init --from -`");
    if cfg!(target_os = "linux") {
        let same = pipe.try_clone().expect("a descriptor");
        is_refused(r#""$DKV" ctl init"#, same.into(), "`init --from -`");
    }
    is_refused(r#""$DKV" ctl init --from $UNSET"#, Stdio::null(), "--from FILE has no value");
    is_refused(r#""$DKV" ctl init --from "$UNSET""#, Stdio::null(), "is a variable not set?");
    assert!(!run(r#""$DKV" ctl init --from absent.dkv"#, Stdio::null()).status.success());

    // No cluster has started, and the pipe still has the whole backup.
    let done = run(r#""$DKV" ctl init --from -"#, pipe.into());
    assert!(done.status.success(), "{done:?}");
    assert_eq!(node.ask("get k"), "value v");
}

#[test]
fn a_plain_init_leaves_any_other_input_to_its_caller() {
    let dir = scratch();
    let _node = waiting_voter(&dir);
    // As under `kubectl exec -i`, the input stays open and silent.
    let (silent, _writer) = io::pipe().expect("a pipe");
    let done = shell(&dir).args(["-c", r#""$DKV" ctl init"#]).stdin(silent).output();
    assert_eq!(answer(&done.expect("it runs")), (0, "ok".into()));

    // As under `ssh HOST bash -s`, the input is the rest of a script.
    for rest in ["echo the rest", "dkv-"] {
        fs::write(dir.file("rest"), rest).expect("a file");
        let (mut socket, of_init) = UnixStream::pair().expect("two sockets");
        let (pipe, mut writer) = io::pipe().expect("a pipe");
        socket.write_all(rest.as_bytes()).and(writer.write_all(rest.as_bytes())).expect("room");
        drop((socket, writer));
        let file = fs::File::open(dir.file("rest")).expect("a file");
        for stdin in [Stdio::from(file), pipe.into(), OwnedFd::from(of_init).into()] {
            let done = shell(&dir).args(["-c", r#""$DKV" ctl init && cat"#]).stdin(stdin).output();
            assert_eq!(answer(&done.expect("it runs")), (0, format!("exists\n{rest}")));
        }
    }
}

#[test]
fn a_node_of_a_cluster_needs_a_directory_or_temporary() {
    let dir = scratch();
    let secret = dir.file("secret");
    let said = ["no directory", "--data", "--temporary"];
    fails(
        &[
            "node",
            "--discover",
            &format!("127.0.0.1:{}", ports::<1>()[0]),
            "--secret-file",
            &secret,
        ],
        2,
        said,
    );
    fails(&["node", "--id", "n1", "--listen", "127.0.0.1:0", "--secret-file", &secret], 2, said);

    let from = |more: (&str, &str)| {
        let variables = [("DISKEYVAL_ID", "n1"), ("DISKEYVAL_SECRET_FILE", &secret), more];
        Config::from_variables(variables).expect("valid")
    };
    let unset = from(("DISKEYVAL_DATA", ""));
    let in_code = Config::new("n1").expect("a name").secret_file(&secret);
    let of_file = |json| serde_json::from_str::<Config>(json).expect("valid").secret_file(&secret);
    for config in [unset.clone(), in_code.clone(), of_file(r#"{"nodeId": "n1"}"#)] {
        let refused = diskeyval_mio::Node::start(config);
        assert_matches!(refused, Err(StartError::Config(ConfigError::NoDirectory)));
    }
    for config in [
        from(("DISKEYVAL_TEMPORARY", "true")),
        unset.persist_by_default(&dir.file("data")),
        in_code.clone().temporary(),
        in_code.clone().persist(&dir.file("in-code")),
        in_code.alone(),
        of_file(r#"{"nodeId": "n1", "temporary": true}"#),
    ] {
        let node = diskeyval_mio::Node::start(config).expect("it starts");
        node.init().expect("it has a cluster");
        node.wait_serving(Duration::MAX).expect("it serves");
        node.end();
    }
}
