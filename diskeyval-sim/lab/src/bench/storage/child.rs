//! A process that measures one thing and prints its rows.

use std::process::{Command, Stdio};

use clap::ValueEnum as _;
use diskeyval::bench::row::Row;
use diskeyval::exit::Failure;

use super::{Part, StorageArgs};

/// A process before its start.
pub(super) struct Child {
    part: Part,
    command: Command,
}

impl Child {
    pub(super) fn new(part: Part, args: &StorageArgs, place: &tempfile::TempDir) -> Child {
        let own = std::env::current_exe().unwrap_or_else(|_| "diskeyval".into());
        let name = part.to_possible_value().map_or_default(|value| value.get_name().to_owned());
        let mut command = Command::new(own);
        command.args(["bench", "storage", "--child", &name]).arg("--data").arg(place.path());
        let numbers = [
            ("--keys", args.keys.to_string()),
            ("--nodes", args.nodes.to_string()),
            ("--in-flight", args.in_flight.to_string()),
            ("--seconds", args.seconds.as_secs_f64().to_string()),
        ];
        for (name, value) in numbers {
            command.args([name, &value]);
        }
        Child { part, command }
    }

    /// Runs the process, and returns its rows.
    pub(super) fn run(mut self, round: u16) -> Result<Vec<Row>, Failure> {
        let case = self.part.case();
        let failed = |what: String| Failure::failed(format!("{case}: {what}"));
        let output = self
            .command
            .stdin(Stdio::null())
            .stderr(Stdio::inherit())
            .output()
            .map_err(|error| failed(format!("cannot start a process: {error}")))?;
        if !output.status.success() {
            return Err(failed(format!("the process failed: {}", output.status)));
        }
        let text = String::from_utf8_lossy(&output.stdout);
        let mut rows = Row::read_all(&text).map_err(|error| failed(error.to_string()))?;
        for row in &mut rows {
            row.run = u32::from(round);
        }
        Ok(rows)
    }
}
