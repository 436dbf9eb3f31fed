//! A command that runs with a lock until the test lets it end.

use std::process::Command;

use super::{Node, diskeyval};

pub(crate) struct Job(pub(crate) Node);

impl Job {
    /// Asks for a lock by `diskeyval ctl` or `diskeyval client`, whose options the command has.
    pub(crate) fn of(caller: &mut Command, lock: &str) -> Job {
        Job(Node::of(caller.args([
            "lock",
            lock,
            "600",
            "sh",
            "-c",
            "echo $DISKEYVAL_LOCK_TOKEN; exec cat",
        ])))
    }

    /// Asks for a lock at the node with this directory.
    pub(crate) fn at(data: &str, lock: &str) -> Job {
        Job::of(diskeyval().args(["ctl", "--data", data]), lock)
    }

    /// Waits until the command runs, and returns its fencing token.
    pub(crate) fn token(&self) -> u64 {
        self.0.answer().parse().expect("a token")
    }

    /// Waits until the command runs.
    pub(crate) fn running(self) -> Job {
        self.token();
        self
    }

    /// Lets the command end, and returns the exit code of its caller.
    pub(crate) fn finish(mut self) -> Option<i32> {
        self.0.input = None;
        self.0.ended().code()
    }
}
