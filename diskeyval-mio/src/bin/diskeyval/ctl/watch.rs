//! `watch`, by asking the node for `changes` again and again.

use std::io::{self, Write};

use diskeyval_host::command::text;
use serde::{Deserialize, Serialize};

use super::Connection;
use crate::commands::{Target, outcome, print};
use crate::exit::Failure;

/// How long one request waits for an update.
const WATCH_SECONDS: u64 = 60;

/// The answer to `changes`.
#[derive(Deserialize)]
struct Changes {
    position: String,
    #[serde(default)]
    updates: Vec<Update>,
    /// Some updates are no longer known: the keys have to be read again.
    #[serde(default)]
    gap: bool,
}

#[derive(Deserialize, Serialize)]
struct Update {
    key: String,
    value: Option<String>,
    revision: u64,
}

impl Connection<'_> {
    /// Prints each update until the node or this process ends. The command is `watch`; the node is asked for `changes`.
    pub(super) fn watch(&mut self, command: &[u8]) -> Result<(), Failure> {
        let command = String::from_utf8_lossy(command).replacen("watch", "changes", 1);
        let mut position = "now".to_owned();
        let mut out = io::stdout();
        loop {
            let answer = self.request(format!("{command} {position} {WATCH_SECONDS}").as_bytes())?;
            let Ok(changes) = serde_json::from_slice::<Changes>(&answer) else {
                print(&answer);
                return outcome(&answer);
            };
            let gap = changes.gap.then(|| r#"{"gap":true}"#.to_owned());
            let updates = changes.updates.iter().filter_map(|update| serde_json::to_string(update).ok());
            for line in gap.into_iter().chain(updates) {
                // Stdout is closed.
                if writeln!(out, "{}", text::json_line(line)).is_err() {
                    return Ok(());
                }
            }
            position = changes.position;
        }
    }
}
