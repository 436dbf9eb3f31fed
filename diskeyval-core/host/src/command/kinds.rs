//! All commands. [`Request`] was released as an exhaustive enum, so a new command is a variant of [`Command`].

use diskeyval_proto::internal::StatusExt;

use super::answer::{Awaited, Operate, answer_while, error_reply, json};
use super::request::{COMMANDS, Request};
use super::{reports, text};

/// A command of an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Command {
    /// One of the commands of [`Request`].
    Request(Request),
    /// Shows the slowest requests and fsyncs of ten minutes.
    Slow,
    /// Shows the keys that take the most bytes.
    Largest,
}

/// The commands besides those of [`Request`], each with its arguments, its purpose and its answer.
const FURTHER_COMMANDS: [[&str; 3]; 2] = [
    ["slow", "the slowest requests and fsyncs of ten minutes", "JSON"],
    ["largest", "the keys that take the most bytes", "JSON"],
];

impl Command {
    /// Parses a line. Returns `None` for a blank line.
    ///
    /// # Errors
    /// What is wrong with the line.
    pub fn parse(line: &[u8]) -> Result<Option<Command>, String> {
        let text = String::from_utf8_lossy(line);
        let mut words = text.trim_start_matches('\u{feff}').split_ascii_whitespace();
        match (words.next(), words.next()) {
            (Some("slow"), None) => Ok(Some(Command::Slow)),
            (Some("largest"), None) => Ok(Some(Command::Largest)),
            (Some(name @ ("slow" | "largest")), _) => Err(format!("the form of this command is `{name}`")),
            _ => Ok(Request::parse(line)?.map(Command::Request)),
        }
    }

    /// Carries out the command, and returns the answer as one line. Blocks until the node has answered.
    pub fn answer(self, node: &impl Operate) -> String {
        self.answer_while(node, &|| true)
    }

    pub(super) fn answer_while(self, node: &impl Operate, is_caller_waiting: Awaited<'_>) -> String {
        let rows = match self {
            Command::Request(request) => return answer_while(node, request, is_caller_waiting),
            Command::Slow => node.status().map(|status| reports::slow(status.latencies())),
            Command::Largest => node.view().map(|view| reports::largest(&view)),
        };
        rows.map_or_else(|error| text::one_line(&error.to_string()), |rows| json(&rows))
    }
}

/// Returns each command with its arguments, its purpose and its answer.
pub fn all_commands() -> impl Iterator<Item = [&'static str; 3]> {
    let (first, help_and_quit) = COMMANDS.split_at(COMMANDS.len() - 2);
    [first, &FURTHER_COMMANDS, help_and_quit].concat().into_iter()
}

/// Returns the answer to a line that [`Request::parse`] does not know, if [`Command::parse`] knows its command.
pub fn report(node: &impl Operate, line: &[u8]) -> Option<String> {
    match Command::parse(line) {
        Ok(None | Some(Command::Request(_))) => None,
        Ok(Some(command)) => Some(command.answer(node)),
        Err(why) => (Request::parse(line).as_ref().err() != Some(&why)).then(|| error_reply(&why)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn further_commands_are_parsed_beside_requests() {
        for [form, ..] in FURTHER_COMMANDS {
            let command = Command::parse(format!("\u{feff} {form}\r").as_bytes());
            assert!(matches!(command, Ok(Some(Command::Slow | Command::Largest))), "{form}");
            assert_eq!(
                Command::parse(format!("{form} 3").as_bytes()),
                Err(format!("the form of this command is `{form}`"))
            );
        }
        assert_eq!(Command::parse(b"status"), Ok(Some(Command::Request(Request::Status))));
        assert_eq!(Command::parse(b" "), Ok(None));
    }
}
