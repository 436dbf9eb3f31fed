//! A file to which a shell redirects stored data becomes private, and no other file does.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use crate::common::dev::Dev;
use crate::common::{diskeyval, spawn, until};

/// Returns a shell in which `$0` is the command, and new files are open to all.
fn shell(dev: &Dev, script: &str) -> Command {
    let mut shell = Command::new("sh");
    dev.prepare(&mut shell).args(["-ec", &format!("umask 022; rm -f out; {script}")]);
    shell.arg(diskeyval().get_program());
    shell
}

/// Returns the mode of the file `out`, if that has some output.
fn mode(dev: &Dev) -> Option<u32> {
    let file = fs::metadata(dev.scratch.file("out")).ok().filter(|file| file.len() > 0)?;
    Some(file.permissions().mode() & 0o777)
}

#[test]
fn only_a_file_that_gets_stored_data_becomes_private() {
    let dev = Dev::start(&[]);
    dev.ask("ctl", &["set", "k", "hidden"]);
    dev.ask("ctl", &["backup", "b.dkv"]);
    let private = [
        "$0 ctl backup - > out",
        "$0 ctl backup /dev/stdout > out 2>&1",
        "$0 ctl export k --local > out",
        "$0 ctl record - > out",
        "$0 ctl get k > out",
        "$0 ctl get --raw k > out",
        "$0 ctl history k > out",
        "$0 ctl changes k now > out",
        "$0 ctl state > out",
        "$0 client scan k > out",
        "$0 client keys k > out",
        "$0 backup export b.dkv k > out",
        "$0 wal dump $DISKEYVAL_DATA > out || true",
        "{ echo first; $0 ctl export k; } > out",
        "printf 'set a 1\\nget k\\n' | $0 ctl > out",
        "printf 'state\\nquit\\n' | env -i $0 node --alone > out",
        "$0 ctl lock job 60 $0 ctl get k > out",
    ];
    let unchanged = [
        "$0 ctl set a 1 > out",
        "$0 ctl status > out",
        "$0 ctl backup named.dkv > out",
        "$0 ctl export k named.jsonl > out",
        "$0 backup export b.dkv k of-backup.jsonl > out",
        "$0 backup verify b.dkv > out",
        "$0 wal verify $DISKEYVAL_DATA > out || true",
        "$0 ctl export k | cat > out",
        "$0 ctl get k >> out",
        "echo first > out; $0 ctl export k >> out",
        "echo 'set a 1' | $0 ctl > out",
        "printf 'status\\nquit\\n' | env -i $0 node --alone > out 2>&1",
        "$0 ctl lock job 60 echo get k > out",
    ];
    for (scripts, expected) in [(&private[..], 0o600), (&unchanged[..], 0o644)] {
        for script in scripts {
            let done = shell(&dev, script).output().expect("it runs");
            assert!(done.status.success(), "{script}: {done:?}");
            assert_eq!(mode(&dev), Some(expected), "{script}");
        }
    }
    for caller in ["ctl", "client"] {
        fs::remove_file(dev.scratch.file("out")).expect("a file");
        let _watch = spawn(&mut shell(&dev, &format!("exec $0 {caller} watch k > out")));
        until("an update is printed", || {
            dev.ask("ctl", &["set", "k", "hidden"]);
            mode(&dev).is_some()
        });
        assert_eq!(mode(&dev), Some(0o600), "{caller}");
    }
}
