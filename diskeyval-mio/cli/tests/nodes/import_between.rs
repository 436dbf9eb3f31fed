//! `import --between`, beyond the case of the runbook.

use std::fs;

use serde_json::{Value, json};

use crate::common::{Node, Scratch, diskeyval, run, text};

#[test]
fn only_existing_keys_that_were_last_written_in_the_range_are_set() {
    let dir = Scratch::new();
    let mut node = Node::of(diskeyval().args([
        "node",
        "--alone",
        "--proposal-timeout-ms",
        "60s",
        "--data",
        dir.path(),
    ]));
    node.set("serves", "yes");
    let mut set = |value: &str, keys: &mut dyn Iterator<Item = String>| {
        let ops: Value = keys
            .map(|key| match key.contains(r"\x") {
                true => json!({"setHex": key.replace(r"\x", ""), "value": value}),
                false => json!({"set": key, "value": value}),
            })
            .collect();
        node.json(&format!("batch {ops}"))["revision"].to_string()
    };
    let numbered = |numbers: std::ops::Range<u32>| numbers.map(|number| format!("k {number:04}"));
    let after = set("before", &mut numbered(0..100));
    // The file has every other one of these, and lacks the last.
    let bad = set(
        "bad",
        &mut numbered(100..1000).chain([String::new(), r"\xff".into(), r"\xff\xff".into()]),
    );
    let until = set("good", &mut numbered(1000..1100));
    set("later", &mut numbered(100..200));

    let lines = numbered(0..1400).step_by(2).rev().map(|key| json!({"key": key, "value": "good"}));
    let more = [
        json!({"keyHex": "ff", "value": "stale"}),
        json!({"keyHex": "ff", "value": "good", "seconds": 600}),
        json!({"key": "", "value": "good"}),
    ];
    fs::write(
        dir.file("export"),
        lines.chain(more).map(|line| format!("{line}\n")).collect::<String>(),
    )
    .expect("a file");
    let import = |more: &[&str]| {
        let done = run(["ctl", "--data", dir.path(), "import", "--between"].iter().chain(more));
        (done.status.code(), text(&done.stdout))
    };
    let errors = |more: &[&str]| {
        text(&run(["ctl", "--data", dir.path(), "import", "--between"].iter().chain(more)).stderr)
    };
    let file = &dir.file("export")[..];
    let before = node.json("state");
    assert_eq!(import(&[&until, &after, file]), (Some(2), String::new()));
    assert_eq!(import(&["5000", "6000", file]).0, Some(1));
    let (_, listed) = import(&[&after, &until, file, "--dry-run"]);
    assert_eq!(listed.lines().filter(|line| line.starts_with(&format!("{bad} "))).count(), 402);
    assert!(
        listed.contains(" k 0998\n")
            && listed.ends_with("count 402\n")
            && node.json("state") == before
    );
    let passed_over = errors(&[&after, &until, file, "--dry-run"]);
    for (label, first, count) in [
        ("absent", 1100, 150),
        ("written before the range", 0, 50),
        ("written after the range", 100, 50),
    ] {
        assert_eq!(
            passed_over.lines().filter(|line| line.starts_with(&format!("{label}: k "))).count(),
            count
        );
        assert!(passed_over.contains(&format!("{label}: k {first:04}\n")), "{passed_over}");
    }

    for count in [402, 0] {
        let (code, answer) = import(&[&after, &until, file]);
        assert!(
            code == Some(0)
                && answer.starts_with("ok ")
                && answer.ends_with(&format!(" {count}\n")),
            "{answer}"
        );
    }
    // Keys that have the value of the file are not named, whenever they were written.
    let said = errors(&[&after, &until, file]);
    let [absent, earlier, later] = said.lines().collect::<Vec<_>>()[..] else { panic!("{said}") };
    assert!(absent.starts_with("warning: 150 keys of the file stay absent"), "{absent}");
    assert_eq!(earlier, "warning: 50 keys keep another value, written before the range");
    assert_eq!(later, "warning: 50 keys keep another value, written after the range");
    let mut expected = before;
    numbered(200..1000)
        .step_by(2)
        .chain([String::new(), r"\xff".into()])
        .for_each(|key| expected[key] = json!("good"));
    assert_eq!(node.json("state"), expected);
    assert_ne!(node.ask(r#"quoted ttl "\\xff""#), "ttl none");
}

#[test]
fn a_batch_that_is_halved_counts_its_absent_keys_once() {
    let dir = Scratch::new();
    let options = [
        "node",
        "--alone",
        "--proposal-timeout-ms",
        "60s",
        "--max-value",
        "2Ki",
        "--data",
        dir.path(),
    ];
    let mut node = Node::of(diskeyval().args(options));
    (0..20).step_by(2).for_each(|number| node.set(&format!("k{number:02}"), "bad"));
    let line = |number| {
        format!("{}\n", json!({"key": format!("k{number:02}"), "value": "v".repeat(2000)}))
    };
    fs::write(dir.file("export"), (0..20).map(line).collect::<String>()).expect("a file");
    let done = run(&[
        "ctl",
        "--data",
        dir.path(),
        "import",
        "--between",
        "0",
        "1000",
        &dir.file("export"),
    ]);
    assert!(text(&done.stdout).ends_with(" 10\n"), "{done:?}");
    assert!(text(&done.stderr).starts_with("warning: 10 keys of the file stay absent"), "{done:?}");
}
