//! The command without `ctl`: everyday tasks as people type them, and output for its reader.

use std::process::{Command, Output};

use serde_json::{Value, json};

use crate::common::dev::Dev;
use crate::common::*;

/// Runs a line of a shell, in which `d` is the command and finds the node by its variable.
fn shell(dev: &Dev, line: &str) -> Output {
    let mut shell = Command::new("sh");
    dev.prepare(&mut shell).env_remove("DISKEYVAL_CONNECT");
    let line = format!("d() {{ '{}' \"$@\"; }}; {line}", env!("CARGO_BIN_EXE_diskeyval"));
    run_with_input(shell.args(["-c", &line]), b"")
}

#[track_caller]
fn prints(dev: &Dev, line: &str, expected: &str) {
    let done = shell(dev, line);
    assert_eq!(
        (text(&done.stdout).as_str(), done.status.code()),
        (expected, Some(0)),
        "{line}: {done:?}"
    );
}

#[track_caller]
fn json_of(dev: &Dev, line: &str) -> Value {
    let done = shell(dev, line);
    serde_json::from_slice(&done.stdout).unwrap_or_else(|_| panic!("{line}: {done:?}"))
}

#[test]
fn a_pipe_gets_only_data() {
    let dev = Dev::start(&[]);
    for (line, expected) in [
        ("d set k 1 && d put app/a 'x y' && d set app/b \"$(printf 'x\\ty')\"", ""),
        (
            "echo \"[$(d get k)] [$(d count app/)] [$(d incr hits)] [$(d ttl k)]\"",
            "[1] [2] [1] [none]\n",
        ),
        ("d get absent; echo $?", "5\n"),
        ("d set k 2 --if-absent; echo $?; d get k", "5\n1"),
        ("d keys app/; d ls | wc -l | tr -d ' '", "app/a\napp/b\n4\n"),
        ("d get app/ --prefix", "app/a\tx y\napp/b\tx\\ty\n"),
        ("d --limit 1 scan app/", "app/a\tx y\n"),
        ("d set k -h && d get k", "-h"),
        ("d set k -- --help && d get k", "--help"),
        ("d set k --help 2>/dev/null; echo $?", "2\n"),
        ("d leader", "n1\n"),
        ("d del k hits absent && d count", "2\n"),
        ("d lock job -- sh -c 'exit 7'; echo $?", "7\n"),
        ("d delete app/ --prefix 2>/dev/null && d count", "0\n"),
        ("d health --wait 1m | cut -d: -f1", "healthy\n"),
    ] {
        prints(&dev, line, expected);
    }
}

#[test]
fn json_has_the_revision_and_the_ttl_which_the_flags_of_set_use() {
    let dev = Dev::start(&[]);
    let revision = json_of(&dev, "d set k a --ttl 10m --json")["revision"].clone();
    let left = |dev| json_of(dev, "d get k --json")["seconds"].as_f64();
    let found = json_of(&dev, "d get k --json");
    assert_eq!(
        [&found["key"], &found["value"], &found["revision"]],
        [&json!("k"), &json!("a"), &revision]
    );
    prints(&dev, &format!("d set k b --keep-ttl --if-revision {revision}; echo $?"), "0\n");
    assert!(left(&dev).is_some_and(|left| (400.0..=600.0).contains(&left)));
    prints(&dev, &format!("d rm k --if-revision {revision}; echo $?; d get k"), "5\nb");
    prints(&dev, "d expire k 2999-01-01T00:00:00Z", "");
    assert!(left(&dev) > Some(1e9));
    prints(&dev, "d set k c --expires-at 2999-01-01T00:00:00Z", "");
    assert!(left(&dev) > Some(1e9));
    let from = revision.to_string();
    let watch = Node::of(
        dev.prepare(&mut diskeyval())
            .env_remove("DISKEYVAL_CONNECT")
            .args(["watch", "k", "--rev", &from]),
    );
    assert_eq!(watch.answer(), format!(r#"{{"key":"k","value":"a","revision":{revision}}}"#));
}

#[test]
fn the_habits_of_other_stores_work_or_name_the_right_form() {
    let dev = Dev::start(&[]);
    prints(&dev, "d incrby hits 5", "5\n");
    prints(&dev, "d dbsize", "1\n");
    prints(&dev, "d get hits --print-value-only", "5");
    for (line, hint) in [
        ("set hits 1 EX 60", "--ttl"),
        ("SETNX hits 1", "--if-absent"),
        ("rename hits other", "`batch`"),
        ("decr hits", "`incr KEY -1`"),
        ("snapshot save file", "`backup FILE`"),
        ("set hits 1 --expires-at 2020-01-01T00:00:00Z", "has passed"),
    ] {
        let done = shell(&dev, &format!("d {line}"));
        assert!(done.status.code() == Some(2) && text(&done.stderr).contains(hint), "{done:?}");
    }
    prints(&dev, "d get hits", "5");
}

#[test]
fn a_listing_has_all_keys_for_each_reader() {
    let dev = Dev::start(&[]);
    prints(&dev, r#"seq -f '{"key":"u/%04.0f","value":"v"}' 2500 | d import -"#, "");
    prints(
        &dev,
        "d scan u/ | wc -l | tr -d ' '; d scan u/ --json | wc -l | tr -d ' '",
        "2500\n2500\n",
    );
    for caller in ["ctl", "client"] {
        for (limit, count, more) in [("", 2500, false), ("2000", 2000, true), ("2500", 2500, false)]
        {
            let words =
                Vec::from_iter(["scan", "u/", limit].into_iter().filter(|word| !word.is_empty()));
            let page: Value = serde_json::from_str(&dev.ask(caller, &words)).expect("JSON");
            assert_eq!(
                (page["pairs"].as_array().map(Vec::len), &page["more"]),
                (Some(count), &json!(more))
            );
        }
    }
    assert!(text(&shell(&dev, "d keys 'u/*'").stderr).contains("no pattern"));
}

#[test]
fn a_file_stops_at_its_first_failure_unless_it_keeps_going() {
    let dev = Dev::start(&[]);
    let lines = "printf 'get absent\\nset a 1\\nexport a /no/such/dir/file\\ndelete a\\n'";
    let stopped = shell(&dev, &format!("{lines} | d ctl"));
    assert!(
        text(&stopped.stderr).contains("line 3: ")
            && text(&stopped.stderr).contains("--keep-going")
    );
    assert_eq!(stopped.status.code(), Some(1));
    prints(&dev, "d get a", "1");
    prints(&dev, &format!("{lines} | d ctl --keep-going > /dev/null 2>&1; d count"), "0\n");
}

#[test]
fn variables_that_leave_the_cluster_in_doubt_are_refused() {
    let dev = Dev::start(&[]);
    let both = format!("export DISKEYVAL_CONNECT={};", dev.address);
    for line in [
        format!("{both} d set k v"),
        "DISKEYVAL_DATA= d set k v".into(),
        "d set k v --data ''".into(),
    ] {
        assert_eq!(shell(&dev, &line).status.code(), Some(2), "{line}");
    }
    prints(
        &dev,
        &format!("{both} d count --data \"$DISKEYVAL_DATA\"; d count --connect {}", dev.address),
        "0\n0\n",
    );
}

#[test]
fn a_queue_shows_its_waiting_claimed_and_dead_jobs() {
    use diskeyval_host::command::Operator;

    let cluster = diskeyval_mio::Cluster::dev(1).expect("it starts");
    let node = cluster.leader(PATIENCE).expect("it leads");
    let queue = node.queue("mails/").attempts(1);
    for body in ["dead", "claimed", "first", "second"] {
        queue.push(body).expect("it serves");
    }
    assert_eq!(queue.next().and_then(|job| job.retry(PATIENCE)), Ok(true));
    let _claimed = queue.next().expect("a job");
    let look: Value =
        serde_json::from_str(&answer_of(Operator::of(node), "queue mails/ 1", true)).expect("JSON");
    assert_eq!([&look["waiting"], &look["claimed"], &look["dead"]], [2, 1, 1]);
    let jobs = look["jobs"].as_array().expect("a list").iter();
    let jobs = Vec::from_iter(jobs.map(|job| json!([job["state"], job["body"], job["attempts"]])));
    assert_eq!(
        jobs,
        [
            json!(["dead", "dead", 0]),
            json!(["claimed", "claimed", 1]),
            json!(["waiting", "first", 0])
        ]
    );
}

#[cfg(target_os = "linux")]
#[test]
fn a_terminal_gets_tables_that_fit_and_completes_at_the_prompt() {
    use crate::common::terminal::Shell;

    let dev = Dev::start(&[]);
    let Some(mut shell) = Shell::open() else { return skipped("there is no `setsid`") };
    dev.ask("ctl", &["set", "\u{9375}\u{1b}[2J", &"\u{5024}".repeat(200)]);
    let command = format!("'{}' --data '{}/n1'", env!("CARGO_BIN_EXE_diskeyval"), dev.dir);
    shell.types(&format!("stty cols 80 rows 24; {command} scan"));
    shell.shows("REVISION");
    let row = shell.shows("\u{9375}");
    let columns: usize = row.chars().map(|char| 1 + usize::from(char > '\u{3000}')).sum();
    assert!(
        row.starts_with(r"\x1b[2J") && row.ends_with('…') && (60..=78).contains(&columns),
        "{row}"
    );

    shell.types(&format!("{command} ctl"));
    shell.answers("n1> ", "setf\t k /dev/null --if-a\t");
    shell.shows("ok ");
    shell.answers("n1> ", "setf\t k /dev/null --if-a\t");
    shell.shows("mismatch ");
    shell.answers("n1> ", "quit");
}
