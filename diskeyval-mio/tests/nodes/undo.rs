//! `undo` and `history`, beyond the plain case of the runbook.

use serde_json::{Value, json};

use crate::common::{Node, diskeyval, until};

fn alone() -> Node {
    let mut node = Node::of(diskeyval().args(["node", "--alone", "--proposal-timeout-ms", "60s"]));
    node.set("other", "stays");
    node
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
    let Value::Object(fields) = node.json(&format!("undo {arguments}")) else { panic!("no object") };
    fields.into_iter().filter(|(_, keys)| keys.as_array().is_some_and(|keys| !keys.is_empty())).collect()
}

#[test]
fn later_writes_stay_unless_they_are_to_be_overwritten() {
    let mut node = alone();
    let before = write(&mut node, &["set p/a 1", "set p/b 2"]);
    write(&mut node, &["delete --prefix p/", "set p/b new", "set p/c new"]);

    let planned = json!({"restored": ["p/a"], "writtenSince": ["p/b", "p/c"]});
    assert_eq!(undo(&mut node, &format!("p/ {before} --dry-run")), planned);
    assert_eq!(node.ask("get p/a"), "absent");
    assert_eq!(undo(&mut node, &format!("p/ {before}")), planned);
    assert_eq!(node.json("state"), json!({"other": "stays", "p/a": "1", "p/b": "new", "p/c": "new"}));
    // A repetition does no harm.
    assert_eq!(undo(&mut node, &format!("p/ {before}")), json!({"writtenSince": ["p/b", "p/c"]}));

    undo(&mut node, &format!("p/ {before} --overwrite"));
    assert_eq!(node.json("state"), json!({"other": "stays", "p/a": "1", "p/b": "2"}));
    let history = node.json("history p/b");
    let values: Value =
        history["values"].as_array().expect("a list").iter().map(|one| one["value"].clone()).collect();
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
fn no_key_outlives_its_ttl_and_no_lock_returns() {
    let mut node = alone();
    let before = write(&mut node, &["lock job 600", "setex 600 long 1", "setex 0.05 short 2"]);
    write(&mut node, &["delete long", "unlock job"]);
    until("the key expires", || node.ask("get short") == "absent");

    let undone = undo(&mut node, &format!("\"\" {before} --overwrite"));
    assert_eq!((&undone["restoredWithTtl"], &undone["expired"]), (&json!(["long"]), &json!(["short"])));
    assert!(undone["leased"][0].as_str().is_some_and(|key| key.contains("job")), "{undone}");
    assert_eq!((node.json("state"), node.json("locks")), (json!({"long": "1", "other": "stays"}), json!([])));
    let ttl: f64 = node.ask("ttl long").trim_start_matches("ttl ").parse().expect("a TTL");
    assert!((1.0..=600.1).contains(&ttl), "{ttl}");
}

#[test]
fn a_history_that_is_too_short_changes_nothing() {
    let mut node = alone();
    let before = write(&mut node, &["set p/a 1", "set p/b 2"]);
    write(&mut node, &["delete p/a"]);
    write(&mut node, &[&format!("set large {}", "x".repeat(1 << 20))[..]; 20]);
    write(&mut node, &["delete p/b"]);
    node.refuses(&format!("undo p/ {before}"), "so nothing was changed");
    assert_eq!(node.ask("count p/"), "count 0");
}
