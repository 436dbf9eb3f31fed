//! `diskeyval dev` as a cluster for tests.

use std::os::unix::process::CommandExt;
use std::process::{Command, Output};

use super::{Node, Scratch, diskeyval, text, until};

/// The process of `dev`, with n1 as the leader.
pub(crate) struct Dev {
    pub(crate) process: Node,
    /// What it has printed.
    pub(crate) welcome: Vec<String>,
    /// The directory of its nodes and certificates.
    pub(crate) dir: String,
    /// The address of n1.
    pub(crate) address: String,
    /// Has its temporary directory, which a killed process leaves.
    pub(crate) scratch: Scratch,
}

impl Dev {
    pub(crate) fn start(options: &[&str]) -> Dev {
        let scratch = Scratch::new();
        let process = Node::of(
            diskeyval().arg0("diskeyval").env("TMPDIR", scratch.path()).arg("dev").args(options),
        );
        let mut welcome = vec![process.answer()];
        while !welcome.last().is_some_and(|line| line.contains(" client ")) {
            welcome.push(process.answer());
        }
        let words: Vec<&str> = welcome.last().expect("a line").split_whitespace().collect();
        let (address, dir) = (words[3].to_owned(), words[5].trim_end_matches("/certs").to_owned());
        let dev = Dev { process, welcome, dir, address, scratch };
        until("n1 leads", || dev.ctl(&["transfer", "n1"]).status.success());
        until("all is well", || dev.ctl(&["health"]).status.success());
        dev
    }

    /// Gives a command the variables with which `ctl` and `client` find n1, and a directory for
    /// files.
    pub(crate) fn prepare<'c>(&self, command: &'c mut Command) -> &'c mut Command {
        command.current_dir(self.scratch.path()).env("HOME", self.scratch.path());
        command
            .env("DISKEYVAL_DATA", format!("{}/n1", self.dir))
            .env("DISKEYVAL_CONNECT", &self.address);
        command.env("DISKEYVAL_CERTS", format!("{}/certs", self.dir))
    }

    /// Returns `ctl` or `client` with its arguments.
    pub(crate) fn command(&self, caller: &str, args: &[&str]) -> Command {
        let mut command = diskeyval();
        self.prepare(&mut command).arg(caller).args(args);
        command
    }

    pub(crate) fn ctl(&self, args: &[&str]) -> Output {
        self.command("ctl", args).output().expect("it runs")
    }

    /// Returns the output of a command that has to succeed.
    #[track_caller]
    pub(crate) fn ask(&self, caller: &str, args: &[&str]) -> String {
        let done = self.command(caller, args).output().expect("it runs");
        assert!(
            done.status.success(),
            "{caller} {args:?}: {}{}",
            text(&done.stdout),
            text(&done.stderr)
        );
        text(&done.stdout)
    }

    /// Checks that a command fails with this exit code, and says this.
    #[track_caller]
    pub(crate) fn fails(&self, caller: &str, args: &[&str], code: i32, said: &str) {
        let done = self.command(caller, args).output().expect("it runs");
        let output = text(&done.stdout) + &text(&done.stderr);
        assert!(
            done.status.code() == Some(code) && output.contains(said),
            "{caller} {args:?}: {}: {output}",
            done.status
        );
    }
}
