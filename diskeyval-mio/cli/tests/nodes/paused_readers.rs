//! Readers of long answers that pause, while the values are overwritten.

use std::fs;
use std::io::Read;
use std::process::{Output, Stdio};

use diskeyval_processes::Process;
use serde_json::{Value, json};

use crate::common::{Node, Scratch, diskeyval, output_of, run, spawn, text};

/// A node at its quota. Its answers are longer than all buffers on their way.
struct Full {
    dir: Scratch,
    node: Node,
}

impl Full {
    fn start() -> Full {
        let (dir, mut command) = (Scratch::new(), diskeyval());
        command.args(["node", "--alone", "--proposal-timeout-ms", "60s", "--data", dir.path()]);
        let node = Node::of(command.args(["--state-bytes", "3100000", "--buffer-bytes", "256Ki"]));
        let mut full = Full { dir, node };
        full.overwrite();
        full
    }

    fn overwrite(&mut self) {
        let value = "\\".repeat(100_000);
        (0..30).for_each(|key| self.node.set(&format!("k/{key}"), &value));
    }

    /// Starts a command, and reads only its first byte.
    fn pause(&self, command: &[&str]) -> Paused {
        let mut ctl = diskeyval();
        ctl.args(["ctl", "--data", self.dir.path(), "--timeout-ms", "60s"]).args(command);
        let (mut process, mut first) =
            (spawn(ctl.stdout(Stdio::piped()).stderr(Stdio::piped())), [0]);
        process.stdout.as_mut().expect("piped").read_exact(&mut first).expect("it begins");
        Paused(process, first[0])
    }

    /// Lets a reader pause until the node has cut one off. No request tells the node to look.
    fn pause_too_long(&mut self, command: &[&str]) -> Paused {
        let paused = self.pause(command);
        self.overwrite();
        self.node.error_with("was cut off");
        paused
    }

    /// Runs a command whose last argument is a file with this content.
    fn accepts(&self, command: &[&str], content: &[u8]) -> bool {
        let file = self.dir.file("received");
        fs::write(&file, content).expect("a file");
        run(&[command, &[&file]].concat()).status.success()
    }
}

struct Paused(Process, u8);

impl Paused {
    fn finish(self) -> Output {
        let mut done = output_of(self.0);
        done.stdout.insert(0, self.1);
        done
    }

    /// Returns the output of a reader that has to be cut off.
    #[track_caller]
    fn fail(self) -> Vec<u8> {
        let Output { status, stdout, stderr } = self.finish();
        assert!(
            status.code() == Some(1) && text(&stderr).contains("has cut this one off"),
            "{}",
            text(&stderr)
        );
        stdout
    }
}

#[test]
fn a_slow_backup_finishes_beside_quick_readers_and_outlasts_paused_ones() {
    let mut full = Full::start();
    let backup = full.pause(&["backup", "-"]);
    full.overwrite();

    let quick = full.pause(&["export", "k/"]);
    full.node.set("k/0", "new");
    // Each new reader applies the rule.
    assert!(full.pause(&["keys", "k/"]).finish().status.success());
    let quick = quick.finish();
    assert!(quick.status.success() && text(&quick.stdout).lines().count() == 30);

    let export = full.pause_too_long(&["export", "k/"]).fail();
    assert!(!full.accepts(&["ctl", "--data", full.dir.path(), "import"], &export));
    assert!(!full.pause_too_long(&["state"]).fail().ends_with(b"\n"));

    let backup = backup.finish();
    assert!(backup.status.success() && full.accepts(&["backup", "verify"], &backup.stdout));
}

#[test]
fn a_stalled_backup_gives_way_to_a_later_one() {
    let mut full = Full::start();
    let stalled = full.pause(&["backup", "-"]);
    full.overwrite();
    let later = full.pause_too_long(&["backup", "-"]).finish();
    assert!(later.status.success() && full.accepts(&["backup", "verify"], &later.stdout));
    assert!(!full.accepts(&["backup", "verify"], &stalled.fail()));
}

#[test]
fn the_old_values_of_a_history_count_although_the_state_is_small() {
    let mut full = Full::start();
    full.node.json(&format!(
        "batch {}",
        Value::from_iter((0..30).map(|key| json!({"delete": format!("k/{key}")})))
    ));
    let value = "\\".repeat(100_000);
    let overwrite = |node: &mut Node| (0..30).for_each(|_| node.set("k", &value));
    overwrite(&mut full.node);
    let first = full.pause(&["history", "k", "30"]);
    overwrite(&mut full.node);
    let second = full.pause(&["history", "k", "30"]);
    overwrite(&mut full.node);
    full.node.error_with("was cut off");
    assert!(!first.fail().ends_with(b"\n"));
    let answer: Value = serde_json::from_slice(&second.finish().stdout).expect("all of it");
    assert_eq!(answer["values"].as_array().map(Vec::len), Some(30));
}
