//! Mistakes at the command line that must not succeed, and the help that prevents them.

mod guesses;

use std::fs;
use std::os::unix::fs::PermissionsExt;

use crate::common::dev::Dev;
use crate::common::{Node, Scratch, diskeyval, fails, run, text, until};

#[test]
fn arguments_reach_the_store_as_they_were_given() {
    let dev = Dev::start(&[]);
    for caller in ["ctl", "client"] {
        for word in ["user 7", " a ", "\"quoted\"", "it's", "--help", "", "two\nlines"] {
            dev.ask(caller, &["setex", "--", "600", word, word]);
            assert_eq!(dev.ask(caller, &["get", "--raw", "--", word]), word);
            assert!(dev.ask(caller, &["delete", "--", word]).ends_with(" found\n"));
        }
        assert!(dev.ask(caller, &["add", "--help"]).contains("Usage: diskeyval add"));
        assert!(dev.ask(caller, &["--timeout", "30s", "cas", "--help"]).contains("TTL"));
        assert_eq!(dev.ask(caller, &["count", ""]), "count 0\n");
    }
    for command in [
        &["undo", "p/", "1"][..],
        &["history", "k"],
        &["usage"],
        &["clients"],
        &["shutdown", "--node", "n1"],
    ] {
        let done = dev.command("client", command).output().expect("it runs");
        assert!(
            !done.status.success()
                && (text(&done.stdout) + &text(&done.stderr)).contains("--allow-admin"),
            "{done:?}"
        );
    }
}

#[test]
fn every_help_fits_100_columns_and_needs_no_node() {
    let all = text(&run(&["--help"]).stdout);
    let listed = all
        .lines()
        .skip_while(|line| *line != "Commands:")
        .skip(1)
        .take_while(|line| !line.is_empty());
    let names = listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let names = Vec::from_iter(names.filter(|name| !name.is_empty() && *name != "help"));
    assert!(names.contains(&"set") && names.contains(&"node"), "{all}");
    for words in names.iter().map(|name| vec![*name]).chain([vec![], vec!["ctl", "set"]]) {
        let done = run(words.iter().chain(&["--help"]));
        let help = text(&done.stdout);
        assert!(
            done.status.success() && words.last().is_none_or(|name| help.contains(name)),
            "{words:?}: {done:?}"
        );
        assert_eq!(help.lines().find(|line| line.chars().count() > 100), None, "{words:?}");
    }
}

#[test]
fn a_node_says_that_it_keeps_no_data() {
    let node = Node::of(diskeyval().args(["node", "--alone"]));
    node.error_with("memory only");
}

#[test]
fn a_secret_file_is_private_and_never_overwritten() {
    let dir = Scratch::new();
    let file = dir.file("secret");
    assert_eq!(text(&run(&["secret", &file]).stderr), "");
    assert_eq!(fs::metadata(&file).expect("a file").permissions().mode() & 0o777, 0o600);
    let first = fs::read_to_string(&file).expect("a file");
    fails(&["secret", &file], 1, ["--append"]);

    fs::write(&file, first.trim_end()).expect("a file");
    fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).expect("a file");
    assert!(text(&run(&["secret", &file, "--append"]).stderr).contains("chmod"));
    let both = fs::read_to_string(&file).expect("a file");
    assert!(both.starts_with(&first) && both.len() == 2 * first.len());
}

#[test]
fn a_redirected_secret_is_private_unless_it_joins_others() {
    for (script, mode, lines) in [
        ("$0 secret > file", 0o600, 1),
        ("$0 secret >> file", 0o600, 1),
        ("echo old > file; $0 secret > file", 0o600, 1),
        ("{ echo old; $0 secret; } > file", 0o600, 2),
        // A node reads this file through its group.
        ("$0 secret file; chmod 640 file; $0 secret >> file", 0o640, 2),
        ("$0 secret | cat > file", 0o644, 1),
    ] {
        let dir = Scratch::new();
        let mut shell = std::process::Command::new("sh");
        shell.args(["-ec", &format!("umask 022; {script}"), env!("CARGO_BIN_EXE_diskeyval")]);
        let done = shell.current_dir(dir.path()).output().expect("it runs");
        assert!(done.status.success() && done.stderr.is_empty(), "{script}: {done:?}");
        let file = dir.file("file");
        assert_eq!(
            fs::metadata(&file).expect("a file").permissions().mode() & 0o777,
            mode,
            "{script}"
        );
        assert_eq!(fs::read_to_string(&file).expect("a file").lines().count(), lines, "{script}");
    }
}

#[test]
fn watchers_leave_room_for_the_operator() {
    let dev = Dev::start(&[]);
    // Each has 60 s for a line, so the writes go on until all have begun to watch.
    let watchers: Vec<Node> =
        (0..40).map(|_| Node::of(&mut dev.command("ctl", &["watch", "k"]))).collect();
    let seen = std::thread::spawn(move || {
        (watchers.iter().all(|watcher| watcher.answer().contains("\"k\"")), watchers)
    });
    until("all watch", || dev.ctl(&["set", "k", "v"]).status.success() && seen.is_finished());
    let (all_have_seen, _watchers) = seen.join().expect("an update for each");
    assert!(all_have_seen && dev.ask("ctl", &["get", "k"]) == "value v\n");
}

#[test]
#[cfg(target_os = "linux")]
fn output_that_cannot_be_written_is_a_failure() {
    let dev = Dev::start(&[]);
    dev.ask("ctl", &["set", "k", "v"]);
    for args in
        [&["export", ""][..], &["keys", ""], &["get", "--raw", "k"], &["state"], &["backup", "-"]]
    {
        let full = fs::File::options().write(true).open("/dev/full").expect("a device");
        let done = dev.command("ctl", args).stdout(full).output().expect("it runs");
        assert!(
            !done.status.success() && text(&done.stderr).contains("space"),
            "{args:?}: {done:?}"
        );
    }
}

#[test]
#[cfg(target_os = "linux")]
fn the_prompt_of_ctl_asks_before_a_deletion_and_leaves_the_node_running() {
    let Some(mut shell) = crate::common::terminal::Shell::open() else {
        return crate::common::skipped("there is no `setsid`");
    };
    let dev = Dev::start(&[]);
    dev.ask("ctl", &["set", "p/a", "1"]);
    shell.types(&format!(
        "'{}' ctl --data '{}/n1'; echo \"ended $?.\"",
        env!("CARGO_BIN_EXE_diskeyval"),
        dev.dir
    ));
    for (answer, shown, left) in
        [("n", "nothing was changed", "count 1\n"), ("y", "to undo this: undo p/ ", "count 0\n")]
    {
        shell.answers("> ", "delete --prefix p/");
        shell.answers("[y/N]", answer);
        shell.shows(shown);
        assert_eq!(dev.ask("ctl", &["count", "p/"]), left);
    }
    shell.answers("> ", "quit");
    shell.shows("ended 0.");
    dev.ask("ctl", &["set", "p/a", "2"]);
}

#[test]
fn a_batch_succeeds_only_if_it_is_applied() {
    use crate::common::{Node, Scratch, diskeyval, run};

    let dir = Scratch::new();
    let mut node = Node::of(diskeyval().args([
        "node",
        "--alone",
        "--proposal-timeout-ms",
        "60s",
        "--data",
        dir.path(),
    ]));
    node.set("text", "x");
    node.set("largest", &i64::MAX.to_string());
    for (batch, code) in [
        (r#"[{"set":"a","value":"1"},{"add":"text","by":1}]"#, 1),
        (r#"[{"add":"largest","by":1}]"#, 1),
        (r#"[{"check":"text","absent":true},{"add":"n","by":1}]"#, 5),
        (r#"[{"check_count":"text","max":0},{"add":"n","by":1}]"#, 5),
        (r#"[{"check_count":"text","max":1},{"add":"largest","by":1}]"#, 1),
        (r#"[{"append":"u/1","value":""}]"#, 0),
        (r#"[{"check":"text","value":"x"},{"add":"n","by":1}]"#, 0),
        (r#"[{"set":"a","value":"not a number"},{"add":"n","by":1}]"#, 0),
    ] {
        let done = run(&["ctl", "--data", dir.path(), "batch", batch]);
        assert!(done.status.code() == Some(code) && done.stdout.starts_with(b"{"), "{done:?}");
    }
    let beside = run(&["ctl", "--data", dir.path(), "batch", r#"[{"append":"u/10","value":""}]"#]);
    assert!(beside.status.success(), "{beside:?}");
}
