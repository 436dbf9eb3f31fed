//! A node that nobody types to: in the background of a terminal, or with a standard input that
//! cannot be read.

#![cfg(target_os = "linux")]

use std::process::Command;

use rustix::process::Pid;

use crate::common::terminal::Shell;
use crate::common::*;

#[test]
fn a_node_in_the_background_of_a_terminal_goes_on() {
    let dir = Scratch::with_certs(&["solo"]);
    let Some(mut shell) = Shell::open() else {
        return skipped("there is no `setsid`");
    };
    let diskeyval = env!("CARGO_BIN_EXE_diskeyval");
    shell.types(&format!("cd '{}'; alias dkv='{diskeyval}'", dir.path()));
    shell.types("dkv node --id solo --listen 127.0.0.1:0 --certs . --data data --bootstrap &");
    shell.shows("ready 127.0.0.1:");
    // What is typed is shown, too: this is not what it prints.
    shell.types("echo job'': $!.");
    let job = shell.shows("job: ").trim_end_matches('.').parse().expect("the id of a process");
    shell.job = Pid::from_raw(job);
    // One that had been stopped by the terminal would answer nobody.
    shell.types("until dkv ctl --data data set k v; do :; done");
    shell.shows("ok ");
    shell.types("jobs");
    shell.shows("Running");
    shell.types("kill $!; wait $!; echo code'': $?.");
    assert_eq!(shell.shows("code: "), "0.");
    shell.job = None;
}

#[test]
fn a_node_whose_stdin_cannot_be_read_goes_on() {
    let dir = Scratch::with_certs(&["solo"]);
    let data = &*dir.file("data");
    // A directory, which can be opened; and nothing.
    for stdin in ["</", "<&-"] {
        let mut command = Command::new("sh");
        command.args([
            "-c",
            &format!("exec \"$0\" \"$@\" {stdin}"),
            env!("CARGO_BIN_EXE_diskeyval"),
        ]);
        command.args(["node", "--id", "solo", "--listen", "127.0.0.1:0"]);
        command.args(["--certs", dir.path(), "--data", data, "--bootstrap"]);
        let mut node = Node::of(&mut command);
        // After a slow start, the warning comes before the line `ready`.
        node.error_with(if stdin == "</" {
            "no more commands are taken"
        } else {
            "ready 127.0.0.1:"
        });
        let ctl =
            |command: &[&str]| text(&run(["ctl", "--data", data].iter().chain(command)).stdout);
        until("a write is committed", || ctl(&["set", "k", "v"]).starts_with("ok "));
        assert_eq!(ctl(&["shutdown"]), "bye\n");
        assert_eq!(node.ended().code(), Some(0), "{stdin}");
    }
}
