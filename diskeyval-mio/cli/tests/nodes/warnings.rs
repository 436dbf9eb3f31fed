//! Commands say what they did in place of what was meant, and keep such messages out of data.

use std::fs;
use std::process::{Command, Output};

use crate::common::job::Job;
use crate::common::replicas::{replica, scratch};
use crate::common::{Node, Scratch, diskeyval, ports, text, until};

fn serving(dir: &Scratch) -> Node {
    let mut node = Node::of(diskeyval().args([
        "node",
        "--alone",
        "--proposal-timeout-ms",
        "60s",
        "--data",
        &dir.file("data"),
    ]));
    node.set("k", "v");
    node
}

/// Runs a script in a directory. `$0` is the command, and `ctl` finds the node of that directory.
fn shell(dir: &Scratch, script: &str) -> Output {
    let mut shell = Command::new("sh");
    shell.args(["-c", script, env!("CARGO_BIN_EXE_diskeyval")]).current_dir(dir.path());
    shell.env("DISKEYVAL_DATA", dir.file("data")).output().expect("it runs")
}

#[test]
fn no_message_gets_into_a_file_that_shares_its_stream_with_stderr() {
    let dir = scratch();
    let _node = serving(&dir);
    // The misspelt variable causes a warning.
    let start = "set -e; umask 022; export DISKEYVAL_DAT=x";
    for to_file in ["> file 2>&1", "2>&1 | cat > file"] {
        for (command, check) in [
            ("ctl backup -", "$0 backup verify file"),
            ("ctl backup /dev/stdout", "$0 backup verify file"),
            ("ctl record -", "$0 timeline file"),
            ("ctl export k", "$0 ctl import file"),
            ("ctl get --raw k", r#"test "$(cat file)" = v"#),
            ("secret", "test $(wc -l < file) = 1"),
        ] {
            let done =
                shell(&dir, &format!("{start}; rm -f file; $0 {command} {to_file}; {check}"));
            assert!(done.status.success(), "{command} {to_file}: {done:?}");
        }
    }
    let apart = text(&shell(&dir, &format!("{start}; $0 ctl backup - > file")).stderr);
    assert!(apart.starts_with("warning: DISKEYVAL_DAT ") && apart.contains("\nok "), "{apart}");
    let failed = shell(&dir, "$0 ctl --data none backup - 2>&1");
    assert!(!failed.status.success() && text(&failed.stdout).starts_with("error: "), "{failed:?}");
}

#[test]
fn bytes_after_a_backup_are_refused_with_the_length_that_mends_it() {
    let dir = scratch();
    let _node = serving(&dir);
    assert!(
        shell(&dir, "$0 ctl backup whole && { cat whole; echo ok 7; } > longer").status.success()
    );
    let length = fs::metadata(dir.file("whole")).expect("a backup").len();
    for command in [
        "backup verify longer",
        "backup export longer k",
        "restore --from longer --id n1 --data new",
    ] {
        let done = shell(&dir, &format!("$0 {command}"));
        assert!(
            !done.status.success() && text(&done.stderr).contains(&format!("`head -c {length}`")),
            "{done:?}"
        );
    }
}

#[test]
fn the_export_of_a_backup_counts_the_keys_that_it_leaves_out() {
    let dir = scratch();
    let _node = serving(&dir);
    let _job = Job::at(&dir.file("data"), "job").running();
    let all = shell(&dir, "$0 ctl backup saved > /dev/null && $0 backup export saved ''");
    assert_eq!(
        (text(&all.stdout).lines().count(), &text(&all.stderr)[..]),
        (1, "1 key is left out: held by a lease or lock\n")
    );
    assert_eq!(text(&shell(&dir, "$0 backup export saved k").stderr), "");
}

#[test]
fn quit_ends_only_the_caller_and_shutdown_the_node() {
    let (dir, [port]) = (scratch(), ports());
    let mut node = replica(
        &dir,
        &[port],
        port,
        &["--voters", "1", "--allow-client", "admin", "--control", &dir.file("socket")],
    );
    node.set("k", "v");
    for caller in [
        "ctl --control socket".to_owned(),
        format!("client --connect 127.0.0.1:{port} --secret-file secret"),
    ] {
        let done = shell(&dir, &format!("printf 'get k\\nquit\\nset k w\\n' | $0 {caller}"));
        assert!(
            done.status.success() && done.stderr.is_empty() && done.stdout == b"value v\n",
            "{done:?}"
        );
        let done = shell(&dir, &format!("$0 {caller} quit"));
        assert!(
            done.status.code() == Some(2) && text(&done.stdout).contains("`shutdown` stops"),
            "{done:?}"
        );
        assert_eq!(node.ask("get k"), "value v");
    }
    assert_eq!(text(&shell(&dir, "echo shutdown | $0 ctl --control socket").stdout), "bye\n");
    assert_eq!(node.ended().code(), Some(0));
}

#[test]
fn a_node_starts_and_says_which_options_do_not_do_what_was_meant() {
    let (dir, [port]) = (scratch(), ports());
    let wildcard = format!("0.0.0.0:{port}");
    let mut node = replica(&dir, &[port], port, &["--voters", "1", "--advertise", &wildcard]);
    assert!(node.error_with(" WARN ").contains(&format!("(--advertise) names {wildcard}")));
    node.set("k", "v");

    fs::write(
        dir.file("node.json"),
        r#"{"alone": true, "persistence": {"dir": "volume"}, "limits": {"maxValue": 8388608}}"#,
    )
    .expect("a file");
    serving(&dir).quits();
    let options = ["node", "--config", "node.json", "--data", "data", "--listen", &wildcard];
    let mut node = Node::of(diskeyval().args(options).current_dir(dir.path()));
    node.error_with("it ignores `listen`");
    node.error_with("the data is in data, not in volume");
    until("it has its data", || node.ask("get k") == "value v");
    node.set("large", &"v".repeat(3 << 20));
}

#[test]
fn no_listing_or_message_has_a_character_that_reorders_text() {
    let dir = scratch();
    let mut node = serving(&dir);
    let key = "a\u{202e}b";
    node.set(key, key);
    let _job = Job::at(&dir.file("data"), key).running();
    let commands = [
        "keys a",
        "scan a",
        "export a",
        "largest",
        "usage",
        "locks",
        "history K",
        "get K",
        "K",
        "unlock --force K2",
    ];
    for (command, pretty) in
        commands.into_iter().flat_map(|command| [(command, "always"), (command, "never")])
    {
        let said = text(
            &shell(&dir, &format!("$0 ctl --pretty {pretty} {} 2>&1", command.replace('K', key)))
                .stdout,
        );
        let is_escaped =
            [r"\xe2\x80\xae", r"\u202e", r"\u{202e}"].iter().any(|form| said.contains(form));
        assert!(is_escaped && !said.contains('\u{202e}'), "{command}: {said}");
    }
    assert_eq!(text(&shell(&dir, &format!("$0 ctl get --raw {key}")).stdout), key);
    assert!(node.ask(format!("unlock --force {key}")).starts_with("ok "));
    node.error_with(r"a\xe2\x80\xaeb");
}
