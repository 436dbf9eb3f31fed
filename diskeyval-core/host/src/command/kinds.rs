//! All commands. [`Request`] was released as an exhaustive enum, so a new command is a variant of [`Command`].

use diskeyval_proto::internal::StatusExt;

use super::answer::{
    Awaited, Operate, answer_while, error_reply, failed, json, not_for_clients, wait_for_start,
};
use super::for_callers::{CALLER_COMMANDS, CallerCommand};
use super::request::{COMMANDS, Request};
use super::words::Words;
use super::{Response, health, locks, ranges, reports};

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
    /// Says whether the node serves, and whether anything is wrong with the cluster.
    Health,
    /// Shows who holds each lock, and who waits for it.
    Locks,
    /// Takes a lock from its holder.
    #[non_exhaustive]
    ForceUnlock {
        /// The name of the lock.
        name: Vec<u8>,
        /// Only if this is the fencing token of the holder.
        token: Option<u64>,
    },
    /// Deletes all keys with a prefix.
    #[non_exhaustive]
    DeletePrefix {
        /// The prefix, which is not empty.
        prefix: Vec<u8>,
    },
}

/// The commands besides those of [`Request`], each with its arguments, its purpose and its answer.
const FURTHER_COMMANDS: [[&str; 3]; 6] = [
    ["health", "whether the node serves, and all is well", "healthy: | degraded: | unhealthy: WHY"],
    ["locks", "holders and waiters of all locks", "JSON"],
    ["unlock --force K [TOKEN]", "takes the lock K from its holder", "ok TOKEN HOLDER"],
    ["delete --prefix PREFIX", "removes all keys with this prefix", "ok REVISION COUNT"],
    ["slow", "the slowest requests and fsyncs of ten minutes", "JSON"],
    ["largest", "the keys that take the most bytes", "JSON"],
];

impl Command {
    /// Parses a line. Returns `None` for a blank line, and for a comment, which begins with `#`.
    ///
    /// # Errors
    /// What is wrong with the line.
    pub fn parse(line: &[u8]) -> Result<Option<Command>, String> {
        let mut words = Words::of(line);
        let (command, place) = match words.word().unwrap_or_default() {
            b"health" => (Some(Command::Health), 0),
            b"locks" => (Some(Command::Locks), 1),
            b"unlock" if words.take("--force") => (force_unlock(&mut words), 2),
            b"delete" if words.take("--prefix") => match words.key() {
                Some(prefix) if prefix.is_empty() => {
                    return Err("the prefix is empty, which would delete every key: name a prefix".to_owned());
                }
                prefix => (prefix.map(|prefix| Command::DeletePrefix { prefix }), 3),
            },
            b"slow" => (Some(Command::Slow), 4),
            b"largest" => (Some(Command::Largest), 5),
            name if name != b"backup" && CallerCommand::parse(line)?.is_some() => {
                return Err(
                    "this command works with `diskeyval ctl` and `client`, and at a terminal".to_owned()
                );
            }
            _ => return Ok(Request::parse(line)?.map(Command::Request)),
        };
        words.finish(command, FURTHER_COMMANDS[place][0])
    }

    /// Carries out the command, and returns the answer as one line. Blocks until the node has answered.
    pub fn answer(self, node: &impl Operate) -> String {
        self.answer_while(node, &|| true).to_string()
    }

    pub(super) fn answer_while(self, node: &impl Operate, is_caller_waiting: Awaited<'_>) -> Response {
        let needs_keys =
            matches!(self, Command::Locks | Command::ForceUnlock { .. } | Command::DeletePrefix { .. });
        if needs_keys && !wait_for_start(node, &Request::State, is_caller_waiting) {
            return error_reply("the caller has left").into();
        }
        let answer = match self {
            Command::Request(request) => return answer_while(node, request, is_caller_waiting),
            Command::Slow if node.is_client() => Err(not_for_clients()),
            Command::Slow => node.status().map(|status| json(&reports::slow(status.latencies()))),
            Command::Largest => node.view().map(|view| json(&reports::largest(&view))),
            Command::Health => {
                let get = async |key, read| node.get_with(key, read);
                Ok(crate::wait(health::health(node.is_client(), get, async || node.status())))
            }
            Command::Locks => return locks::list(node).unwrap_or_else(failed),
            Command::ForceUnlock { name, token } => locks::force_unlock(node, &name, token),
            Command::DeletePrefix { prefix } => ranges::delete_prefix(node, &prefix),
        };
        answer.map_or_else(failed, Response::from)
    }
}

fn force_unlock(words: &mut Words<'_>) -> Option<Command> {
    let name = words.key()?;
    let token = match words.word() {
        Some(token) => Some(str::from_utf8(token).ok()?.parse().ok()?),
        None => None,
    };
    Some(Command::ForceUnlock { name, token })
}

/// Returns each command with its arguments, its purpose and its answer.
pub fn all_commands() -> impl Iterator<Item = [&'static str; 3]> {
    let (first, help_and_quit) = COMMANDS.split_at(COMMANDS.len() - 2);
    [first, &FURTHER_COMMANDS, &CALLER_COMMANDS, help_and_quit].concat().into_iter()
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
            let line = form.replace("[TOKEN]", "7");
            let command = Command::parse(format!("\u{feff} {line}\r").as_bytes());
            assert!(
                command.is_ok_and(|command| !matches!(command, None | Some(Command::Request(_)))),
                "{form}"
            );
            assert_eq!(
                Command::parse(format!("{line} 3").as_bytes()),
                Err(format!("the form of this command is `{form}`"))
            );
        }
        let forced = Command::ForceUnlock { name: "a b".into(), token: None };
        assert_eq!(Command::parse(br#"unlock --force "a b""#), Ok(Some(forced)));
        for line in
            ["unlock --force", "unlock --force k x", "delete --prefix", r#"delete --prefix """#, "keys a"]
        {
            assert!(Command::parse(line.as_bytes()).is_err(), "{line}");
        }
        assert_eq!(Command::parse(b" # set a b"), Ok(None));
        assert_eq!(Command::parse(b"status"), Ok(Some(Command::Request(Request::Status))));
        assert_eq!(Command::parse(b" "), Ok(None));
    }
}
