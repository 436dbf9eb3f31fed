//! A command that runs with a lock behaves as without one: signals, the terminal, and what it
//! inherits.

use std::ffi::OsStr;
use std::fs;
use std::io::Write;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, Stdio};

use rustix::process::Signal;

use super::Service;
use crate::common::terminal::Shell;
use crate::common::*;

const DISKEYVAL: &str = env!("CARGO_BIN_EXE_diskeyval");

fn serving() -> (Scratch, Service) {
    let (dir, node) = Service::alone();
    node.does(&["set", "k", "v"], "ok ");
    (dir, node)
}

fn is_free(node: &Service) -> bool {
    node.ctl(&["lock", "job", "0", "true"]).status.success()
}

fn signal(job: &Node, signal: Signal) {
    job.child.signal(signal).expect("it runs");
}

/// Returns the state of a process, as a letter; `None` if it has ended.
fn state(process: &str) -> Option<char> {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    stat.rsplit_once(") ")?.1.chars().next().filter(|state| *state != 'Z')
}

#[test]
fn the_lock_is_held_until_all_signalled_processes_have_ended() {
    let (_dir, node) = serving();
    // The step is an orphan from the start, and cleans up until it gets a line.
    // Its child reports the start: just after the fork, that child would still have the trap, and
    // would lose the signal.
    let step = r#"trap "echo cleaning >&2; read line <&3; exit" TERM
        sh -c "echo started >&2; exec sleep 600" & wait"#;
    let mut job = node.job(&format!("exec 3<&0; (sh -c '{step}' &); exec sleep 600"));
    signal(&job, Signal::TERM);
    job.error("cleaning");
    assert!(!is_free(&node));
    job.input.as_mut().expect("piped").write_all(b"\n").expect("it reads");
    assert_eq!(job.ended().code(), Some(128 + 15));
    assert!(is_free(&node));
}

/// Returns a command that stands in for `su -c`, which needs root: a program of that name waits for
/// a shell in a new session.
fn under_su(dir: &Scratch, script: &str) -> String {
    let (su, file) = (dir.file("su"), dir.file("script"));
    std::os::unix::fs::symlink("/bin/sh", &su).expect("a link");
    fs::write(&file, script).expect("a file");
    format!("{su} -c 'setsid sh {file}; exit'")
}

/// Reports its process id, and runs until the input of the job is closed.
const DAEMON: &str = "echo daemon $$ >&2; exec cat <&3";

#[test]
fn a_step_under_su_ends_before_the_lock_is_released() {
    let (dir, node) = serving();
    let step = r#"trap "echo cleaning >&2; read line <&3; exit" TERM
        sh -c "echo started >&2; exec sleep 600" & wait"#;
    let mut job =
        node.job(&format!("exec 3<&0; {}", under_su(&dir, &format!("sh -c '{step}'; exit"))));
    signal(&job, Signal::TERM);
    job.error("cleaning");
    assert!(!is_free(&node));
    job.input.as_mut().expect("piped").write_all(b"\n").expect("it reads");
    assert_eq!(job.ended().code(), Some(128 + 15));
    assert!(is_free(&node));
}

#[test]
fn a_signal_for_a_job_under_su_does_not_kill_its_shell() {
    let (dir, node) = serving();
    // The signal would kill the shell under `su`. The stand-in ignores the signal, as `su` does.
    let su = under_su(
        &dir,
        "until [ -e $0.trap ]; do sleep 0.01; done; echo started >&2; read line <&3; exit 7",
    );
    let su = su.replacen("setsid", "setsid env --default-signal=USR1", 1);
    let trap = format!("trap 'echo signalled >&2' USR1; : > {}.trap", dir.file("script"));
    let mut job = node.job(&format!("exec 3<&0; trap '' USR1; {su} & {trap}; wait $!; wait $!"));
    signal(&job, Signal::USR1);
    job.error("signalled");
    assert!(!is_free(&node));
    job.input.as_mut().expect("piped").write_all(b"\n").expect("it reads");
    assert_eq!(job.ended().code(), Some(7));
}

#[test]
fn a_daemon_survives_its_job() {
    let starts: [fn(&Scratch) -> String; 4] = [
        |_| format!("setsid sh -c '{DAEMON}' &"),
        |_| format!("(setsid sh -c '{DAEMON}' &);"),
        |dir| under_su(dir, &format!("setsid sh -c '{DAEMON}' & wait")) + " &",
        |dir| format!("setsid {} &", under_su(dir, DAEMON)),
    ];
    for start in starts {
        let (dir, node) = serving();
        let script = format!("exec 3<&0; echo started >&2; {} exec sleep 600", start(&dir));
        let mut job = node.job(&script);
        let daemon = job.error("daemon ").replace("daemon ", "");
        signal(&job, Signal::TERM);
        assert_eq!(job.ended().code(), Some(128 + 15));
        assert!(is_free(&node) && state(&daemon).is_some(), "{script}");
    }
}

#[test]
fn what_a_command_leaves_running_keeps_no_lock() {
    let (_dir, node) = serving();
    let mut job = node.job("exec 3<&0; cat <&3 & echo started >&2");
    until("it has ended", || {
        job.child.try_wait().expect("a child").is_some_and(|status| status.success())
    });
    assert!(is_free(&node));
}

#[test]
fn a_command_is_stopped_continued_interrupted_and_killed_through_ctl() {
    let (_dir, node) = serving();
    let start = || {
        // The runner of the tests may ignore signals, or have an orphaned process group, in which
        // SIGTSTP has no effect.
        let mut ctl = Command::new("env");
        ctl.process_group(0).args(["--default-signal", DISKEYVAL]);
        ctl.args([
            "ctl",
            "--data",
            &node.data,
            "lock",
            "job",
            "60",
            "sh",
            "-c",
            "echo command $$ >&2; exec cat",
        ]);
        let job = Node::of(&mut ctl);
        let command = job.error("command ").replace("command ", "");
        (job, command)
    };
    let (mut job, command) = start();
    let both = [command, job.child.id().to_string()];
    signal(&job, Signal::TSTP);
    until("both are stopped", || both.iter().all(|process| state(process) == Some('T')));
    signal(&job, Signal::CONT);
    until("both run", || both.iter().all(|process| state(process) == Some('S')));
    signal(&job, Signal::INT);
    until("it has died", || {
        job.child.try_wait().expect("a child").is_some_and(|end| end.signal() == Some(2))
    });
    assert!(is_free(&node));

    let (job, command) = start();
    signal(&job, Signal::KILL);
    until("the command has ended", || state(&command).is_none());
}

#[test]
fn a_command_has_the_terminal() {
    let (_dir, node) = serving();
    let Some(mut shell) = Shell::open() else { return skipped("there is no `setsid`") };
    let lock = format!("'{DISKEYVAL}' ctl --data '{}' lock job 60", node.data);
    // What is typed is shown, too: this is not what it prints.
    let reads = r#"sh -c 'echo rea""dy; while read line; do echo "go""t $line"; done'"#;
    shell.types(&format!("{lock} {reads}"));
    shell.shows("ready");
    shell.presses("\x1a");
    shell.shows("Stopped");
    assert!(!is_free(&node));
    shell.types("fg");
    shell.types("this");
    assert_eq!(shell.shows("got "), "this");
    shell.presses("\x04");
    until("the end of the input ends the command", || is_free(&node));

    // The rest of a pipeline keeps the terminal.
    shell.types(&format!(
        r#"{lock} yes | sh -c 'read line; echo rea""dy; read line </dev/tty; echo "go""t $line"'"#
    ));
    shell.shows("ready");
    shell.types("that");
    assert_eq!(shell.shows("got "), "that");
}

#[test]
fn ctrl_c_ends_the_calling_script() {
    let (dir, node) = serving();
    let Some(mut shell) = Shell::open() else { return skipped("there is no `setsid`") };
    let script = format!(
        "'{DISKEYVAL}' ctl --data '{}' lock job 60 sh -c 'echo ready; exec cat'\ntouch \
         \"$0.next\"\n",
        node.data
    );
    let file = dir.file("script");
    fs::write(&file, script).expect("a file");
    shell.types(&format!("env --default-signal=INT bash '{file}'"));
    shell.shows("ready");
    shell.presses("\x03");
    until("the lock is released", || is_free(&node));
    shell.types("echo code'': $?.");
    assert_eq!(shell.shows("code: "), "130.");
    assert!(!fs::exists(format!("{file}.next")).expect("a directory"));
}

#[test]
fn a_command_inherits_what_it_would_without_a_lock() {
    let (dir, node) = serving();
    // Without a first line that names an interpreter.
    let script = dir.file("script");
    fs::write(&script, "printf '%s|' \"$@\"; umask; ulimit -Sn\n").expect("a file");
    fs::set_permissions(&script, fs::Permissions::from_mode(0o700)).expect("a file");
    let word = OsStr::new;
    let commands: [&[&OsStr]; 5] = [
        &[
            word("sh"),
            word("-c"),
            word(
                "cd /proc/self; cat limits oom_score_adj personality timerslack_ns; nice; \
                 grep -E '^(THP_enabled|NoNewPrivs|Cpus_allowed):' status",
            ),
        ],
        // Signals 1 to 32. With the first thread, glibc takes signal 33 for itself.
        &[
            word("sed"),
            word("-nE"),
            word(r"s/^(Sig[IB]..:).*(.{8})$/\1\2/p"),
            word("/proc/self/status"),
        ],
        // The descriptor that keeps the lock is the only further one, and has no number that
        // scripts can name.
        &[
            word("sh"),
            word("-c"),
            word(
                r#"ls /proc/self/fd | grep -x .
                echo $(($(ls /proc/self/fd | wc -l) ${DISKEYVAL_LOCK_TOKEN:+- 1}))"#,
            ),
        ],
        &[word("sh"), word("-c"), word("env | grep -av '^_=\\|^DISKEYVAL_LOCK_TOKEN=' | sort")],
        &[word(&script), OsStr::from_bytes(b"\xff\n"), word(""), word("--help"), word("--")],
    ];
    for caller in [
        "\"$@\"; exit",
        "trap '' HUP INT QUIT TERM USR1 TSTP PIPE; umask 027; ulimit -Sn 200; \
         ulimit -Sd 1000000; \"$@\" 7</dev/null; exit",
        "env --block-signal=TERM,USR2,CHLD --ignore-signal=CHLD,CONT \"$@\"; exit",
    ] {
        for command in commands {
            let output = |lock: &[&str]| {
                let mut shell = Command::new("sh");
                shell.args(["-c", caller, "sh"]).args(lock).args(command).stdin(Stdio::null());
                shell.env("ODD", OsStr::from_bytes(b"\xff")).output().expect("it runs")
            };
            let plain = output(&[]);
            assert!(!plain.stdout.is_empty(), "{caller}: {plain:?}");
            assert_eq!(
                output(&[DISKEYVAL, "ctl", "--data", &node.data, "lock", "job", "60"]),
                plain,
                "{caller}"
            );
        }
    }
}
