//! `undo` and `history`, beyond the plain case of the runbook.

mod model;

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::common::job::Job;
use crate::common::redis::{ask, connect};
use crate::common::{Mounted, Node, Scratch, diskeyval, ports, run, text, until};

fn alone() -> Node {
    let mut node = Node::of(diskeyval().args(["node", "--alone", "--proposal-timeout-ms", "60s"]));
    node.set("other", "stays");
    node
}

/// Starts a node, and returns it with a function that starts a command with its lock `job`.
fn with_jobs() -> (Node, impl Fn() -> Job) {
    let dir = Scratch::new();
    let mut node = diskeyval();
    let mut node = Node::of(node.args([
        "node",
        "--alone",
        "--proposal-timeout-ms",
        "60s",
        "--data",
        dir.path(),
    ]));
    node.set("other", "stays");
    (node, move || Job::at(dir.path(), "job").running())
}

/// Returns the revision of the last write.
fn write(node: &mut Node, lines: &[&str]) -> String {
    let revision = |line| {
        let answer = node.ask(line);
        assert!(answer.starts_with("ok "), "{answer}");
        answer.split(' ').nth(1).expect("a revision").to_owned()
    };
    lines.iter().map(revision).collect::<Vec<_>>().pop().expect("a line")
}

/// Returns the lists of an answer that have keys.
fn undo(node: &mut Node, arguments: &str) -> Value {
    let Value::Object(fields) = node.json(&format!("undo {arguments}")) else {
        panic!("no object")
    };
    fields
        .into_iter()
        .filter(|(_, keys)| keys.as_array().is_some_and(|keys| !keys.is_empty()))
        .collect()
}

#[test]
fn small_edits_of_a_large_value_leave_the_history_of_other_keys() {
    let ([port], mut node) = (ports(), diskeyval());
    node.args(["node", "--alone", "--proposal-timeout-ms", "60s", "--history-bytes", "1Mi"]);
    let mut node = Node::of(node.args(["--redis", &format!("127.0.0.1:{port}")]));
    let before = write(&mut node, &["set p/a 1"]);
    let mut stream = connect(port).expect("it listens");
    assert_eq!(ask(&mut stream, "SETRANGE large 199999 v").ok().as_deref(), Some(":200000"));
    let deleted = write(&mut node, &["delete p/a"]);
    (0..20).for_each(|_| _ = write(&mut node, &["expire large 3600"]));
    let refreshes = node.json(&format!("changes large {deleted}"));
    assert!(refreshes["updates"].is_array(), "refreshes share one value");

    (0..20).for_each(|_| {
        assert!(ask(&mut stream, "APPEND large v").is_ok_and(|reply| reply.starts_with(':')))
    });
    assert_eq!(
        node.json(&format!("changes large {deleted}"))["gap"],
        true,
        "twenty versions do not fit"
    );
    assert_eq!(undo(&mut node, &format!("p/ {before}")), json!({"restored": ["p/a"]}));
}

#[test]
fn later_writes_stay_unless_they_are_to_be_overwritten() {
    let mut node = alone();
    let before = write(&mut node, &["set p/a 1", "set p/b 2"]);
    let until = write(&mut node, &["delete --prefix p/"]);
    write(&mut node, &["set p/b new", "set p/c new"]);

    let planned = json!({"restored": ["p/a"], "writtenSince": ["p/b", "p/c"]});
    assert_eq!(undo(&mut node, &format!("p/ {before} --dry-run")), planned);
    assert_eq!(node.ask("get p/a"), "absent");
    assert_eq!(undo(&mut node, &format!("p/ {before} {until}")), planned);
    assert_eq!(
        node.json("state"),
        json!({"other": "stays", "p/a": "1", "p/b": "new", "p/c": "new"})
    );
    // A repetition does no harm.
    assert_eq!(undo(&mut node, &format!("p/ {before}")), json!({"writtenSince": ["p/b", "p/c"]}));

    node.refuses(&format!("undo p/ {before} --overwrite"), "give UNTIL");
    let now = write(&mut node, &["set other stays"]);
    undo(&mut node, &format!("p/ {before} {now} --overwrite"));
    assert_eq!(node.json("state"), json!({"other": "stays", "p/a": "1", "p/b": "2"}));
    let history = node.json("history p/b");
    let values: Value = history["values"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|one| one["value"].clone())
        .collect();
    assert_eq!(values, json!(["2", "new", null, "2"]));
}

#[test]
fn a_deletion_after_the_mistake_stays() {
    let mut node = alone();
    let before = write(&mut node, &["set p/a 1", "set p/b 2"]);
    let mistake = write(&mut node, &["delete p/a"]);
    write(&mut node, &["delete p/b"]);
    assert_eq!(
        undo(&mut node, &format!("p/ {before} {mistake}")),
        json!({"restored": ["p/a"], "writtenSince": ["p/b"]})
    );
    node.refuses(&format!("undo p/ {mistake} {before}"), "check the numbers");
}

#[test]
fn without_until_no_later_deletion_is_undone() {
    let mut node = alone();
    let before = write(&mut node, &["set p/a 1", "set p/b 2"]);
    let mistake = write(&mut node, &["delete p/a"]);
    write(&mut node, &["set other 2", "delete p/b"]);
    node.refuses(
        &format!("undo p/ {before}"),
        &format!(r#"`undo "p/" {before} {mistake}` for keys such as "p/a""#),
    );
    // The revision of the mistake is easily taken for the one before it.
    node.refuses(&format!("undo p/ {mistake}"), "give UNTIL");
    assert_eq!(node.ask("count p/"), "count 0");

    // A safety copy shows where its deletion has ended.
    let dir = Scratch::new();
    let mut node = durable(&dir, &[]);
    let before = write(&mut node, &["set p/a 1", "set p/b 2"]);
    write(&mut node, &["delete --prefix p/", "set p/b 3", "delete p/b"]);
    assert_eq!(
        undo(&mut node, &format!("p/ {before}")),
        json!({"restored": ["p/a"], "writtenSince": ["p/b"]})
    );
}

#[test]
fn a_key_that_was_revoked_later_stays_absent_after_a_snapshot_and_a_restart() {
    let dir = Scratch::new();
    let mut node = durable(&dir, &[]);
    let before = write(&mut node, &["set p/ada 1", "set p/eve 1"]);
    let until = write(&mut node, &["delete --prefix p/"]);
    write(&mut node, &["set p/eve 2", "delete p/eve", "snapshot"]);
    node.quits();
    let undone = undo(&mut durable(&dir, &[]), &format!("p/ {before} {until}"));
    assert_eq!(undone, json!({"restored": ["p/ada"], "writtenSince": ["p/eve"]}));
}

#[test]
fn a_range_with_deletions_that_no_copy_has_is_refused() {
    let dir = Scratch::new();
    let mut node = durable(&dir, &[]);
    let early = write(&mut node, &["set p/ada 1", "set p/eve 1"]);
    let before = write(&mut node, &["delete p/ada"]);
    let until = write(&mut node, &["delete --prefix p/"]);
    let quiet = write(&mut node, &["set p/bob 1"]);
    let late = write(&mut node, &["delete p/bob"]);
    write(&mut node, &["snapshot"]);
    node.quits();
    let mut node = durable(&dir, &[]);
    for range in [format!("{early} {until}"), format!("{before} {late}")] {
        let refusal = node.ask(format!("undo p/ {range}"));
        assert!(
            refusal.starts_with("refused: ") && refusal.contains(&format!("{before} {until}`")),
            "{refusal}"
        );
    }
    assert_eq!(node.ask("count p/"), "count 0");
    let restored = json!({"restored": ["p/eve"]});
    assert_eq!(undo(&mut node, &format!("p/ {early} {late} --force --dry-run")), restored);
    assert_eq!(undo(&mut node, &format!("p/ {before} {quiet}")), restored);
}

#[test]
fn the_printed_line_works_from_the_copy_although_programs_delete_all_the_time() {
    let dir = Scratch::new();
    let mut node = durable(&dir, &["--history-bytes", "1Ki"]);
    let ctl =
        |words: &[&str]| crate::common::run(["ctl", "--data", dir.path()].iter().chain(words));
    std::thread::scope(|scope| {
        let operator = scope.spawn(|| {
            for _ in 0..5 {
                assert!(ctl(&["set", "p/ada", &"a".repeat(2000)]).status.success());
                let said = crate::common::text(&ctl(&["delete", "--prefix", "p/"]).stderr);
                let (_, range) = said.trim_end().rsplit_once(" undo p/ ").expect(&said);
                let undone =
                    ctl(&Vec::from_iter(["undo", "p/"].into_iter().chain(range.split(' '))));
                let answer = crate::common::text(&undone.stdout);
                assert!(answer.contains(r#""fromCopy":true,"restored":["p/ada"]"#), "{undone:?}");
            }
        });
        while !operator.is_finished() {
            write(&mut node, &["set busy 1", "delete busy"]);
        }
    });
}

/// A node remembers 65,536 deletions.
#[test]
fn only_later_deletions_that_are_forgotten_need_force() {
    let dir = Scratch::new();
    let mut node = durable(&dir, &["--history-bytes", "1Ki"]);
    let start = write(&mut node, &["set q/ada 1", "set q/eve 1"]);
    let end = write(&mut node, &["delete --prefix q/"]);
    write(&mut node, &["set q/eve 2", "delete q/eve"]);
    let before = fill(&mut node, 66);
    let until = write(&mut node, &["delete --prefix p/"]);
    assert_eq!(count(&node.json(&format!("undo p/ {before} {until}")), "restored"), 66_000);

    let refusal = node.ask(format!("undo q/ {start} {end}"));
    assert!(
        refusal.starts_with("refused: ") && refusal.contains(".jsonl, or add --force"),
        "{refusal}"
    );
    assert_eq!(node.ask("count q/"), "count 0");
    assert_eq!(
        undo(&mut node, &format!("q/ {start} {end} --force")),
        json!({"restored": ["q/ada", "q/eve"]})
    );
}

#[test]
fn a_deletion_without_room_for_its_copy_is_refused() {
    let dir = Scratch::new();
    let Some(_small) = Mounted::new(dir.path().into(), "64m") else { return };
    let mut node = durable(&dir, &[]);
    // A copy has six bytes for each of these. So it never fits, however much room the log has taken
    // by then.
    (0..7).for_each(|key| node.set(&format!("other{key}"), &"\u{1}".repeat(1 << 20)));
    node.refuses("delete --prefix other", "--no-copy");
    assert_eq!(node.ask("get other"), "value stays");
    write(&mut node, &["delete --prefix other --no-copy"]);
    assert_eq!(node.ask("get other"), "absent");
}

#[test]
fn a_deleted_key_is_listed_however_its_later_values_have_ended() {
    let (mut node, job) = with_jobs();
    let before = write(&mut node, &["set other 2"]);
    let mistake = write(&mut node, &["set p/a 1", "delete p/a"]);
    write(&mut node, &["setex 0.05 p/a 2", "setex 0.05 p/never-deleted 3"]);
    assert_eq!(job().finish(), Some(0));
    until("the keys expire", || node.json("state") == json!({"other": "2"}));

    // Nobody misses a key that has only expired, or a lock that has come and gone.
    assert_eq!(
        undo(&mut node, &format!("\"\" {before} {mistake}")),
        json!({"writtenSince": ["p/a"]})
    );
}

#[test]
fn no_key_outlives_its_ttl_and_no_lock_returns() {
    let (mut node, job) = with_jobs();
    let holder = job();
    let before = write(&mut node, &["setex 600 long 1", "setex 0.05 short 2"]);
    write(&mut node, &["delete long"]);
    assert_eq!(holder.finish(), Some(0));
    until("the key expires", || node.ask("get short") == "absent");

    let now = write(&mut node, &["delete none"]);
    let undone = undo(&mut node, &format!("\"\" {before} {now} --overwrite"));
    assert_eq!(
        (&undone["restoredWithTtl"], &undone["expired"]),
        (&json!(["long"]), &json!(["short"]))
    );
    assert!(undone["leased"][0].as_str().is_some_and(|key| key.contains("job")), "{undone}");
    assert_eq!(
        (node.json("state"), node.json("locks")),
        (json!({"long": "1", "other": "stays"}), json!([]))
    );
    let ttl: f64 = node.ask("ttl long").trim_start_matches("ttl ").parse().expect("a TTL");
    assert!((1.0..=600.1).contains(&ttl), "{ttl}");
}

#[test]
fn a_history_that_is_too_short_changes_nothing() {
    let mut node = alone();
    let before = write(&mut node, &["set p/a 1", "set p/b 2"]);
    write(&mut node, &["delete p/a"]);
    (0..20).for_each(|key| {
        drop(write(&mut node, &[&format!("set large{key} {}", "x".repeat(1 << 20))]))
    });
    let until = write(&mut node, &["delete p/b"]);
    node.refuses(&format!("undo p/ {before}"), "so nothing was changed");
    node.refuses(&format!("undo p/ {before} {until}"), "so nothing was changed");
    assert_eq!(node.ask("count p/"), "count 0");
}

fn durable(dir: &Scratch, more: &[&str]) -> Node {
    let mut node = Node::of(
        diskeyval()
            .args(["node", "--alone", "--proposal-timeout-ms", "60s", "--data", dir.path()])
            .args(more),
    );
    node.set("other", "stays");
    node
}

/// The node releases its log from memory after 2 MiB.
#[test]
fn changes_and_undo_reach_behind_the_log_in_memory_also_after_a_restart() {
    let dir = Scratch::new();
    let mut node = durable(&dir, &[]);
    let before = write(&mut node, &["set p/a 1"]);
    let position =
        node.json("changes p/ now 0")["position"].as_str().expect("a position").to_owned();
    write(&mut node, &["delete p/a"]);
    write(&mut node, &[&format!("set large {}", "x".repeat(1 << 19))[..]; 14]);

    let check = |node: &mut Node| {
        let changes = node.json(&format!("changes p/ {position} 0"));
        assert!(changes["gap"] != true && count(&changes, "updates") == 1, "{changes}");
        assert_eq!(undo(node, &format!("p/ {before} --dry-run")), json!({"restored": ["p/a"]}));
    };
    check(&mut node);
    node.ends_on(Signal::KILL);
    check(&mut durable(&dir, &[]));
}

/// Sets so many thousands of keys, and returns the revision.
fn fill(node: &mut Node, thousands: usize) -> u64 {
    for thousand in 0..thousands {
        let ops: Value = (0..1000)
            .map(|number| json!({"set": format!("p/{thousand}{number:03}"), "value": "v"}))
            .collect();
        node.json(&format!("batch {ops}"));
    }
    write(node, &["set other stays"]).parse().expect("a number")
}

fn count(answer: &Value, list: &str) -> usize {
    answer[list].as_array().expect(list).len()
}

#[test]
fn a_safety_copy_outlasts_the_history_and_a_restart_unless_it_is_declined() {
    let (dir, short) = (Scratch::new(), ["--history-bytes", "1Ki", "--max-value", "2Mi"]);
    let mut node = durable(&dir, &short);
    write(&mut node, &["setex 600 p/ttl 1"]);
    let before = fill(&mut node, 3);
    let until = write(&mut node, &["delete --prefix p/"]);
    write(&mut node, &["set p/2000 new"]);
    node.quits();
    let mut node = durable(&dir, &short);

    node.refuses(&format!("undo \"\" {before} {until}"), "try `undo \"p/\" ");
    let part = node.json(&format!("undo p/ {} {until} --dry-run", before + 2));
    assert!(
        count(&part, "deletedBefore") > 0
            && count(&part, "deletedBefore") + count(&part, "restored") == 2999
    );
    let undone = node.json(&format!("undo p/ {before}"));
    assert_eq!(
        ["restored", "restoredWithTtl", "writtenSince"].map(|list| count(&undone, list)),
        [2999, 1, 1]
    );
    assert_eq!(undo(&mut node, &format!("p/ {before}")), json!({"writtenSince": ["p/2000"]}));
    assert_eq!(
        (node.ask("count p/"), node.ask("get p/2000")),
        ("count 3001".into(), "value new".into())
    );

    write(&mut node, &["delete --prefix p/000"]);
    let again = node.json(&format!("undo p/ {before} {}", undone["revision"]));
    assert_eq!(
        (count(&again, "restored"), count(&again, "writtenSince")),
        (0, 11),
        "a later deletion stays"
    );

    let before = fill(&mut node, 0);
    write(&mut node, &["delete --prefix p/ --no-copy"]);
    node.refuses(&format!("undo p/ {before}"), "so nothing was changed");
}

#[test]
fn the_next_deletion_spares_a_copy_that_is_larger_than_the_quota() {
    let dir = Scratch::new();
    let mut node =
        durable(&dir, &["--history-bytes", "1Ki", "--max-value", "2Mi", "--state-bytes", "8Mi"]);
    // Each of these bytes takes six in a copy.
    let set = |key: &str| format!("set {key} {}", "\x01".repeat(800_000));
    let before = write(&mut node, &[&set("p/a"), &set("p/b"), "set q/a 1"]);
    write(&mut node, &["delete --prefix p/", "delete --prefix q/"]);
    assert_eq!(
        std::fs::read_dir(dir.file("deleted")).expect("the copies").count(),
        2,
        "after {before}"
    );
}

#[test]
fn help_and_manual_make_the_same_promise() {
    let words = |text: &str| {
        text.split_whitespace().filter(|word| *word != ">").collect::<Vec<_>>().join(" ")
    };
    let help = words(&text(&run(&["ctl", "undo", "--help"]).stdout));
    let promise = &help[help.find("`undo PREFIX").expect("a promise")
        ..help.find(" Without UNTIL").expect("an end")];
    assert_eq!(promise.matches('.').count(), 2);
    assert!(words(include_str!("../../../../docs/src/runbooks.md")).contains(promise), "{promise}");
}

#[test]
fn a_deletion_without_a_copy_warns_beforehand() {
    let dir = Scratch::new();
    let mut node =
        Node::of(diskeyval().args(["node", "--alone", "--control", &dir.file("socket")]));
    node.set("p/a", "1");
    let done =
        run(&["ctl", "--control", &dir.file("socket"), "delete", "--prefix", "p/", "--dry-run"]);
    assert!(
        text(&done.stdout) == "count 1\n" && text(&done.stderr).contains("no safety copy"),
        "{done:?}"
    );
}

#[test]
fn a_deletion_stops_when_its_caller_leaves_but_not_at_the_end_of_the_input() {
    use std::io::Write;

    let dir = Scratch::new();
    let mut node = durable(&dir, &[]);
    fill(&mut node, 2);
    let send = || {
        let mut stream =
            std::os::unix::net::UnixStream::connect(dir.file("control.sock")).expect("the socket");
        stream.write_all(b"delete --prefix p/\n").map(|()| stream).expect("sent")
    };
    node.signal(Signal::STOP);
    send().shutdown(std::net::Shutdown::Both).expect("closed");
    node.signal(Signal::CONT);
    until("the deletion has begun", || dir.0.join("deleted").exists());

    let stream = send();
    stream.shutdown(std::net::Shutdown::Write).expect("half closed");
    let answer = std::io::read_to_string(stream).expect("an answer");
    assert!(answer.starts_with("ok ") && answer.ends_with(" 2000\n"), "{answer}");
}

#[test]
fn a_flush_logs_its_caller_and_a_partial_undo_lists_the_rest() {
    let (dir, [port]) = (Scratch::new(), ports());
    let mut node = durable(&dir, &["--redis", &format!("127.0.0.1:{port}")]);
    let before = fill(&mut node, 3);
    assert_eq!(ask(&mut connect(port).expect("the port"), "FLUSHALL").expect("a reply"), "+OK");
    let logged = node.error_with("has flushed");
    assert!(logged.contains("default@127.0.0.1:"), "{logged}");

    node.refuses(&format!("undo \"\" {before}"), "give UNTIL");
    let part = node.json(&format!("undo \"\" {} {}", before + 1, before + 3));
    assert_eq!((count(&part, "deletedBefore"), &part["earlierRevision"]), (1024, &json!(before)));
    let rest = node.json(logged.split('`').nth(1).expect("a command"));
    assert_eq!((count(&rest, "deletedBefore"), node.ask("count \"\"")), (0, "count 3001".into()));
}
