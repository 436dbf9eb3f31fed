//! A node in its own process, from the side of the suite.

use std::fs::File;
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;
use std::{env, fs};

use diskeyval_core::Config;

use super::LONG_TIMEOUT;
use super::served::{CYCLE, PART, SERVE};
use super::words::{Ask, Reply};
use crate::processes::Child;

pub(super) struct Remote {
    name: String,
    child: Child,
}

/// The process has ended before it answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Gone;

impl Remote {
    /// Starts a node. Its error output goes to a file.
    pub(super) fn start(config: &Config, log: &Path) -> Result<Remote, String> {
        Ok(Remote { name: config.node_id.to_string(), child: start(SERVE, config, log)? })
    }

    /// Sends a request and waits for the answer. Panics if there is none, so every case checks that
    /// each request is answered.
    pub(super) fn ask(&self, ask: Ask, budget: Duration) -> Result<Reply, Gone> {
        let what = format!("{:.80}", format!("{ask:?}"));
        match self.begin(ask, budget).recv_timeout(budget + LONG_TIMEOUT) {
            Ok(told) => Ok(told),
            Err(RecvTimeoutError::Disconnected) => Err(Gone),
            Err(RecvTimeoutError::Timeout) => {
                panic!("{} has not answered {what}, which had {budget:?}", self.name)
            }
        }
    }

    /// Sends a request without waiting.
    pub(super) fn begin(&self, ask: Ask, budget: Duration) -> Receiver<Reply> {
        self.child.ask(&(budget, ask))
    }

    /// Kills the node without warning.
    pub(super) fn kill(&self) {
        self.child.kill();
    }

    /// Waits until it has ended. Returns whether it ended gracefully.
    pub(super) fn ended(&self) -> bool {
        let status = self.child.wait(LONG_TIMEOUT);
        status.unwrap_or_else(|| panic!("the process of {} does not end", self.name)).success()
    }
}

/// Runs a process that starts and stops a node several times. The error says what was not released.
pub(super) fn cycle(config: &Config, log: &Path) -> Result<(), String> {
    start(CYCLE, config, log).map(drop)
}

/// Starts a process, and waits until it reports that it runs, or why not.
fn start(part: &str, config: &Config, log: &Path) -> Result<Child, String> {
    let stderr = File::options().create(true).append(true).open(log).expect("a file for its log");
    let mut program = Command::new(env::current_exe().expect("the path of this program"));
    let (sender, reports) = mpsc::channel::<Result<(), String>>();
    let heard = move |report| {
        if let Some(report) = report {
            // Only the first report is received, and there is no other.
            let _ = sender.send(report);
        }
    };
    let child = Child::start(program.env(PART, part).stderr(stderr), config, heard)
        .expect("this program runs, so it can be started");
    let silence = |_| Err(format!("its process ended without a word: {}", tail(log)));
    reports.recv().unwrap_or_else(silence).map(|()| child)
}

/// Returns the end of a log.
pub(super) fn tail(log: &Path) -> String {
    let text = fs::read(log).map_or_default(String::from_utf8_lossy_owned);
    let lines: Vec<_> = text.lines().collect();
    lines[lines.len().saturating_sub(20)..].join("\n")
}
