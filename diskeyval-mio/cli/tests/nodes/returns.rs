//! Data that returns from the past: old copies of a directory, restores, and `init` after a loss.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use rustix::process::Signal;

use crate::common::redis::{ask, connect};
use crate::common::replicas::settle;
use crate::common::*;
use crate::three_nodes::{Cluster, token};

/// A restarted voter then waits 10 s for a missing one, which is enough on a busy machine.
fn start_patient(cluster: &Cluster, which: usize) -> Node {
    cluster.start_with(which, &["--data", &cluster.data(which), "--election-timeout-ms", "1000"])
}

fn copy_directory(from: &str, to: &str) {
    assert!(Command::new("cp").args(["-R", from, to]).status().expect("it runs").success());
}

/// Stops all nodes so that only `n1` has the acknowledged key `order`: `n3` was down during the
/// write, and `n2` has an old copy of its directory.
fn with_an_old_copy() -> Cluster {
    let cluster = Cluster::new(false);
    let [mut good, mut old, mut absent] = cluster.founded();
    old.quits();
    copy_directory(&cluster.data(1), &cluster.dir.file("snapshot"));
    let mut old = cluster.start(1);
    old.is_seated();
    absent.ends_on(Signal::KILL);
    good.set("order", "paid");
    old.ends_on(Signal::KILL);
    good.quits();
    cluster.lose(1);
    fs::rename(cluster.dir.file("snapshot"), cluster.data(1)).expect("the copy is there");
    cluster
}

#[test]
fn an_old_copy_of_one_voter_loses_no_write_whichever_node_starts_first() {
    for order in [[0, 1, 2], [1, 2, 0]] {
        let cluster = with_an_old_copy();
        let mut nodes = order.map(|which| start_patient(&cluster, which));
        settle(&mut nodes);
        for node in &mut nodes {
            assert_eq!(node.ask("get order"), "value paid", "{order:?}");
        }
    }
}

#[test]
fn a_voter_that_returns_too_late_halts_and_its_write_can_be_saved() {
    let cluster = with_an_old_copy();
    let [mut old, absent] = [1, 2].map(|which| cluster.start(which));
    old.set("later", "written");
    // A restart does not let it drop the write either.
    for _ in 0..2 {
        let mut good = cluster.start(0);
        good.error_with("the cluster lacks entry");
        assert!(!good.ended().success());
    }

    // The steps of the message and of the runbook.
    let copy = cluster.dir.file("copy");
    copy_directory(&cluster.data(0), &copy);
    assert!(run(&["recover", "--data", &copy, "--accept-data-loss"]).status.success());
    let options = ["node", "--id", "n1", "--listen", "127.0.0.1:0", "--data", &copy];
    let secret = ["--secret-file", &cluster.dir.file("secret")];
    let mut saved = Node::of(with_defaults().args(options).args(secret));
    until("the copy serves", || saved.ask("get order") == "value paid");
    let keys = cluster.dir.file("keys.jsonl");
    let exported = run(&["ctl", "--data", &copy, "export", "", &keys]);
    assert!(exported.status.success(), "{exported:?}");
    assert_eq!(cluster.ctl(1, &["import", &keys]).0, 0);

    cluster.lose(0);
    let mut nodes = [cluster.start(0), old, absent];
    settle(&mut nodes);
    assert_eq!(nodes[0].ask("get order"), "value paid");
    assert_eq!(nodes[0].ask("get later"), "value written");
}

fn restore(cluster: &Cluster, which: usize, more: &[&str]) {
    let (backup, data) = (cluster.dir.file("backup.dkv"), cluster.data(which));
    let options = ["restore", "--from", &backup, "--data", &data, "--id", NAMES[which]];
    let done = run(options.iter().chain(more));
    assert!(done.status.success(), "{done:?}");
}

fn back_up(cluster: &Cluster) {
    assert_eq!(cluster.ctl(0, &["backup", &cluster.dir.file("backup.dkv")]).0, 0);
}

#[test]
fn a_restore_on_every_member_gives_one_cluster() {
    for has_discovery in [false, true] {
        let cluster = Cluster::new(has_discovery);
        let nodes = cluster.founded();
        back_up(&cluster);
        drop(nodes);
        for which in 0..3 {
            cluster.lose(which);
            restore(&cluster, which, &[]);
        }

        // Whichever is ready first may end its short search before the others answer.
        let mut nodes = Vec::from_iter(cluster.start_all().into_iter().enumerate());
        let stays_out = |node: &mut Node| {
            let health = node.ask("health");
            health.starts_with("unhealthy: ") && health.contains("empty")
        };
        let mut out = Vec::new();
        until("two nodes stay out", || {
            out = nodes.iter_mut().map(|(_, node)| stays_out(node)).collect();
            out.iter().filter(|is_out| **is_out).count() >= 2
        });
        let (_, mut first) = nodes.remove(out.iter().position(|is_out| !is_out).unwrap_or(0));
        for (_, node) in &mut nodes {
            node.error_with("belongs to another cluster");
            node.refuses("set k w", "restored or recovered");
        }

        let others = Vec::from_iter(nodes.into_iter().map(|(which, _)| which));
        others.iter().for_each(|which| cluster.lose(*which));
        let _blank = Vec::from_iter(others.into_iter().map(|which| cluster.start(which)));
        until("the first serves", || first.ask("get k") == "value v");
    }
}

#[test]
fn copies_of_a_restored_directory_do_not_serve_beside_each_other() {
    let cluster = Cluster::new(true);
    let nodes = cluster.founded();
    back_up(&cluster);
    drop(nodes);
    (0..3).for_each(|which| cluster.lose(which));
    restore(&cluster, 0, &[]);
    (1..3).for_each(|which| copy_directory(&cluster.data(0), &cluster.data(which)));

    let [mut first, mut second, mut third] = cluster.start_all();
    for node in [&mut second, &mut third] {
        node.error_with("runs with a copy of this directory");
        node.refuses("set k w", "Keep one copy");
    }
    drop((second, third));
    (1..3).for_each(|which| cluster.lose(which));
    let _blank = [1, 2].map(|which| cluster.start(which));
    until("the first serves", || first.ask("get k") == "value v");
}

#[test]
fn a_copy_from_the_time_of_a_sole_voter_rejoins_the_later_members() {
    for has_served in [false, true] {
        let (cluster, copy) = (Cluster::new(true), Scratch::new());
        let nodes = cluster.founded();
        back_up(&cluster);
        drop(nodes);
        (0..3).for_each(|which| cluster.lose(which));
        restore(&cluster, 0, &[]);
        if has_served {
            cluster.start(0).set("k", "old");
        }
        copy_directory(&cluster.data(0), &copy.file("n1"));
        let mut nodes = cluster.start_all();
        settle(&mut nodes);
        nodes[0].set("k", "new");

        nodes[0].ends_on(Signal::KILL);
        cluster.lose(0);
        copy_directory(&copy.file("n1"), &cluster.data(0));
        nodes[0] = cluster.start(0);
        until("it serves", || {
            let answer = nodes[0].ask("get k");
            assert!(answer == "value new" || answer.starts_with("refused: "), "{answer}");
            answer == "value new"
        });
        settle(&mut nodes);
    }
}

#[test]
fn a_restored_member_takes_no_client_from_its_living_cluster() {
    let cluster = Cluster::new(true);
    let [first, mut second, _third] = cluster.founded();
    back_up(&cluster);
    drop(first);
    second.set("k", "after the backup");
    cluster.lose(0);
    restore(&cluster, 0, &[]);

    let restored = cluster.start(0);
    restored.error_with("belongs to another cluster");
    // Each client begins at a node of its own choice.
    for client in [(); 6].map(|()| cluster.client()) {
        let mut value = None;
        until("the client reads", || client.get("k").map(|read| value = read).is_ok());
        assert_eq!(value.as_deref(), Some(&b"after the backup"[..]));
    }
}

#[test]
fn a_restore_gives_no_promised_lock_to_another_holder() {
    const TTL: Duration = Duration::from_secs(8);
    let (former, restored) = (Cluster::new(false), Cluster::new(false));
    let nodes = former.founded();
    back_up(&former);
    let holder = former.client();
    let held = holder.lock("invoices", TTL).expect("it is free");
    drop(nodes);

    // At other addresses, so that the holder does not learn of it.
    fs::copy(former.dir.file("backup.dkv"), restored.dir.file("backup.dkv")).expect("a backup");
    restore(&restored, 0, &["--lock-wait", "8"]);
    let mut node = restored.start(0);
    until("keys serve", || node.ask("get k") == "value v");
    let taken = restored.client().lock_timeout("invoices", TTL, PATIENCE).expect("it serves");
    assert!(held.lease().remaining().is_zero(), "two holders");
    assert!(taken.expect("it is free after the pause").token() > held.token());
}

#[test]
fn by_default_a_restored_cluster_serves_keys_and_pauses_locks_through_a_restart() {
    let cluster = Cluster::new(false);
    let nodes = cluster.founded();
    back_up(&cluster);
    drop(nodes);
    cluster.lose(0);
    restore(&cluster, 0, &[]);
    for _ in 0..2 {
        let mut node = cluster.start(0);
        node.set("k", "w");
        let tried = cluster.client().with_timeout(PATIENCE).try_lock("job", PATIENCE);
        assert!(tried.expect("it serves").is_none());
        let semaphore = cluster.client().with_timeout(PATIENCE).semaphore("exports/", 3, PATIENCE);
        assert!(semaphore.try_acquire().expect("it serves").is_none());
    }
}

#[test]
fn restore_creates_no_directory_from_an_unexpanded_variable() {
    let dir = Scratch::new();
    let (backup, data) = (dir.file("backup.dkv"), dir.file("${VOLUME}/n1"));
    let mut source = Node::of(with_defaults().args(["node", "--alone"]));
    assert!(source.ask(format!("backup {backup}")).starts_with("ok "));
    let done = run(&["restore", "--from", &backup, "--data", &data, "--id", "n1"]);
    assert!(!done.status.success() && text(&done.stderr).contains("is not created"), "{done:?}");
    assert!(!fs::exists(dir.file("${VOLUME}")).expect("it can be seen"));
}

#[test]
fn tokens_rise_through_init_after_a_loss_and_no_running_client_follows() {
    for has_discovery in [false, true] {
        let cluster = Cluster::new(has_discovery);
        let (mut nodes, running) = (cluster.founded(), cluster.client());
        (0..50).for_each(|number| nodes[0].set(&format!("k{number}"), "v"));
        let before = token(&running);

        let mut nodes = cluster.lose_all(nodes);
        assert_eq!(cluster.ctl(0, &["init"]), (0, "ok".into()));
        settle(&mut nodes);
        until("the client names the cause", || {
            let read = running.get("k");
            read.expect_err("it does not follow").to_string().contains("is no successor")
        });
        assert!(token(&cluster.client()) > before);
    }
}

#[test]
fn long_revisions_stay_exact_in_json_lua_and_the_metrics() {
    let (cluster, [redis, monitor]) = (Cluster::new(false), ports());
    let _others = [1, 2].map(|which| cluster.start(which));
    let [at_redis, at_monitor] = [redis, monitor].map(|port| format!("127.0.0.1:{port}"));
    let options = ["--data", &cluster.data(0), "--redis", &at_redis, "--monitor", &at_monitor];
    let mut node = cluster.start_with(0, &options);
    assert_eq!(cluster.ctl(0, &["init"]), (0, "ok".into()));
    node.set("k", "v");
    let mut stream = connect(redis).expect("it listens");
    let reply = ask(&mut stream, "REVISION k").expect("a reply");
    let revision: u64 = reply.trim_start_matches(':').trim_end().parse().expect("a number");
    // A reader of JSON or Lua has 53 bits.
    assert!((10_u64.pow(15)..1 << 53).contains(&revision), "{revision}");
    let in_lua = ask(&mut stream, "EVAL \"return tonumber(redis.call('revision', 'k'))\" 0");
    assert_eq!(in_lua.expect("a reply"), reply);

    until("the status and the metrics show one revision", || {
        let last = node.json("status")["lastIndex"].as_u64().expect("a whole number");
        assert!((revision..revision + 100).contains(&last), "{last} after {revision}");
        let mut stream = TcpStream::connect(("127.0.0.1", monitor)).expect("it listens");
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").expect("it is connected");
        let mut page = String::new();
        stream.read_to_string(&mut page).expect("a page");
        page.lines().any(|line| line.ends_with(&format!(" {last}")))
    });
}
