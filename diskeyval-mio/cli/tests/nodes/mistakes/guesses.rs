//! A command stores what was typed, or nothing, and its exit code says which.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::process::{Command, Output, Stdio};

use serde_json::json;

use crate::common::dev::Dev;
use crate::common::{Node, Scratch, diskeyval, run, run_with_input, spawn, text};

const CALLERS: [&str; 2] = ["ctl", "client"];

fn piped(dev: &Dev, caller: &str, line: &str) -> Output {
    run_with_input(&mut dev.command(caller, &[]), format!("{line}\n").as_bytes())
}

#[test]
fn an_unknown_option_is_stored_only_after_two_dashes() {
    let dev = Dev::start(&[]);
    for caller in CALLERS {
        for value in ["ada --tll 60", "ada EX 60", "--verbose"] {
            let words = Vec::from_iter(value.split(' '));
            dev.fails(caller, &[&["set", "k"][..], &words].concat(), 2, "the form is `set KEY");
            assert_eq!(piped(&dev, caller, &format!("set k {value}")).status.code(), Some(2));
            assert_eq!(dev.ask(caller, &["count", ""]), "count 0\n");

            dev.ask(caller, &["set", "--", "k", value]);
            let line = json!(["set", "--", "l", value]).to_string();
            assert!(piped(&dev, caller, &line).status.success());
            for key in ["k", "l"] {
                assert_eq!(dev.ask(caller, &["get", "--raw", key]), value);
                dev.ask(caller, &["delete", key]);
            }
        }
    }
}

#[test]
fn json_with_an_escape_is_refused_and_other_backslashes_are_text() {
    let dev = Dev::start(&[]);
    for caller in CALLERS {
        for (value, code) in [(r"C:\x64\release", 2), (r"\xff", 2), (r"C:\arm64\release", 0)] {
            let batch = json!([{"set": "k", "value": value}]);
            for line in [format!("batch {batch}"), json!(["set", "k", value]).to_string()] {
                assert_eq!(piped(&dev, caller, &line).status.code(), Some(code), "{line}");
                assert_eq!(
                    text(&dev.ctl(&["get", "--raw", "k"]).stdout),
                    if code == 0 { value } else { "" }
                );
                dev.ask(caller, &["delete", "k"]);
            }
        }
        dev.ask(
            caller,
            &["batch", r#"[{"checkHex":"ff","absent":true},{"setHex":"5c7836","hex":"5c7834"}]"#],
        );
        assert_eq!(dev.ask(caller, &["get", "--raw", r"\x6"]), r"\x4");
        dev.ask(caller, &["batch", r#"[{"deleteHex":"5c7836"}]"#]);
        assert_eq!(dev.ask(caller, &["count", ""]), "count 0\n");
    }
}

#[test]
fn the_input_of_a_node_is_checked_in_the_same_way() {
    let mut node = Node::of(diskeyval().args(["node", "--alone", "--proposal-timeout-ms", "60s"]));
    node.set("k", "v");
    for line in
        ["set k w EX 60", r#"set k "w""#, r#"batch [{"set":"k","value":"\\xff"}]"#, "add visits"]
    {
        assert!(node.ask(line).starts_with("error: "), "{line}");
    }
    assert_eq!(node.json("state"), json!({"k": "v"}));
    assert!(node.ask("set -- k --ttl").starts_with("ok "));
}

/// These are the lines of the `ctl` of the release before.
#[test]
fn the_control_socket_takes_what_ctl_has_checked_or_escaped() {
    let dir = Scratch::new();
    let mut node = Node::of(diskeyval().args([
        "node",
        "--alone",
        "--proposal-timeout-ms",
        "60s",
        "--data",
        dir.path(),
    ]));
    node.set("k", "v");
    let socket = UnixStream::connect(dir.file("control.sock")).expect("it listens");
    let mut answers = BufReader::new(&socket).lines();
    let mut ask = |line: &str| {
        writeln!(&socket, "{line}").expect("it reads");
        answers.next().expect("an answer").expect("text")
    };
    for (line, answer) in [
        ("set k --verbose", "ok "),
        ("set -- v", "ok "),
        (r#"["set","--","a b","\\xff\\n"]"#, "ok "),
        (r#"batch [{"set":"\\xff","value":"C:\\\\x64"}]"#, "{"),
        (r#"batch [{"set":"typed","value":"C:\\x64\\release"}]"#, "error: "),
    ] {
        assert!(ask(line).starts_with(answer), "{line}");
    }
    assert_eq!(
        node.json("state"),
        json!({"k": "--verbose", "--": "v", "a b": r"\xff\n", r"\xff": r"C:\\x64"})
    );
    assert!(ask("quit").starts_with("error: "));
    assert_eq!(ask("shutdown"), "bye");
    assert_eq!(node.ended().code(), Some(0));
}

#[test]
fn a_file_of_commands_fails_if_a_line_fails_or_is_not_run() {
    let dev = Dev::start(&[]);
    dev.ask("ctl", &["set", "k", "v"]);
    for (input, code) in [("keys k\nsett k w\n", 2), ("set k cut", 2), ("keys k\n", 0)] {
        // Nobody reads the answers.
        let (_, stdout) = std::io::pipe().expect("a pipe");
        let mut child = spawn(
            dev.command("ctl", &[]).stdin(Stdio::piped()).stdout(stdout).stderr(Stdio::null()),
        );
        child.stdin.take().expect("piped").write_all(input.as_bytes()).expect("it reads");
        assert_eq!(child.wait().expect("it ends").code(), Some(code), "{input}");
    }
    assert_eq!(dev.ask("ctl", &["get", "k"]), "value v\n");
}

#[test]
fn a_ttl_for_a_key_that_is_gone_is_a_failure_and_cas_removes_one() {
    let dev = Dev::start(&[]);
    dev.ask("ctl", &["set", "k", "v"]);
    for caller in CALLERS {
        dev.fails(caller, &["expire", "gone", "600"], 5, "absent");
        dev.ask(caller, &["expire", "k", "600"]);
        dev.ask(caller, &["cas", "k", "v", "v"]);
        assert_eq!(dev.ask("ctl", &["ttl", "k"]), "ttl none\n");
    }
}

#[test]
fn a_shell_finds_the_files_in_the_line_that_certs_prints() {
    let dir = Scratch::new();
    for (name, is_quoted) in [("it's my certs", true), ("plain", false)] {
        let printed =
            text(&run(&["certs", "--dir", &dir.file(name), "n1", "--client", "web"]).stdout);
        let line =
            printed.lines().find(|line| line.contains("diskeyval --connect")).expect("a line");
        let script =
            format!(r#"for word in {line}; do if test -f "$word"; then echo found; fi; done"#);
        let done = Command::new("sh").args(["-c", &script]).output().expect("it runs");
        assert_eq!(
            (text(&done.stdout), line.contains('\'')),
            ("found\n".repeat(3), is_quoted),
            "{line}"
        );
    }
}
