//! The commands that a node answers with one line, as programs see them.

use diskeyval_proto::internal::StatusExt;

use super::answer::{answer_while, wait_for_start};
use super::operate::{Awaited, Operate, error_reply, failed, json, not_for_clients};
use super::request::Request;
use super::row::{Action, Group};
use super::{Arguments, Call, Response, deletion, health, locks, reports};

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
        /// Whether the node first saves the keys in its directory, for `undo`.
        saves_copy: bool,
        /// The keys are only counted.
        is_dry_run: bool,
    },
    /// Any other command.
    #[doc(hidden)]
    Further(Further),
}

/// A command without a variant of its own. Programs can only have it answered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Further(pub(super) Arguments);

impl Command {
    /// Parses a line. Returns `None` for a blank line, and for a comment, which begins with `#`.
    ///
    /// # Errors
    /// What is wrong with the line.
    pub fn parse(line: &[u8]) -> Result<Option<Command>, String> {
        Call::parse(line).map_err(|mistake| mistake.why)?.map(Call::into_command).transpose()
    }

    /// Carries out the command, and returns the answer as one line. Blocks until the node has answered.
    pub fn answer(self, node: &impl Operate) -> String {
        self.answer_while(node, &|| true).to_string()
    }

    pub(super) fn answer_while(self, node: &dyn Operate, is_caller_waiting: Awaited<'_>) -> Response {
        let needs_keys = match &self {
            Command::Further(Further(given)) => given.row.group != Group::Node,
            other => {
                matches!(other, Command::Locks | Command::ForceUnlock { .. } | Command::DeletePrefix { .. })
            }
        };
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
                Ok(crate::api::handle::wait(health::health(node.is_client(), get, async || node.status())))
            }
            Command::Locks => return locks::list(node).unwrap_or_else(failed),
            Command::ForceUnlock { name, token } => locks::force_unlock(node, &name, token),
            Command::DeletePrefix { prefix, is_dry_run: true, .. } => deletion::count(node, &prefix),
            Command::DeletePrefix { prefix, saves_copy, is_dry_run: false } => {
                deletion::delete_prefix(node, &prefix, saves_copy, is_caller_waiting)
            }
            Command::Further(Further(given)) => match given.row.action {
                Action::Run(run) if given.row.is_for_clients() || !node.is_client() => {
                    return run(node, &given, is_caller_waiting).unwrap_or_else(failed);
                }
                _ => Err(not_for_clients()),
            },
        };
        answer.map_or_else(failed, Response::from)
    }
}

pub(super) fn delete_prefix(given: &Arguments) -> Result<Command, String> {
    match given.bytes(0) {
        prefix if prefix.is_empty() => {
            Err("the prefix is empty, which would delete every key: name a prefix".into())
        }
        prefix => Ok(Command::DeletePrefix {
            prefix,
            saves_copy: !given.has("--no-copy"),
            is_dry_run: given.has("--dry-run"),
        }),
    }
}

/// Returns the answer to a line that [`Request::parse`] does not know, if [`Command::parse`] knows its command.
pub fn report(node: &impl Operate, line: &[u8]) -> Option<String> {
    match Command::parse(line) {
        Ok(None) => None,
        Ok(Some(Command::Request(_))) if Request::parse(line).is_ok() => None,
        Ok(Some(command)) => Some(command.answer(node)),
        Err(why) => (Request::parse(line).as_ref().err() != Some(&why)).then(|| error_reply(&why)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn further_commands_are_parsed_beside_requests() {
        for (line, command) in [
            ("health", Command::Health),
            ("locks", Command::Locks),
            ("slow", Command::Slow),
            ("largest", Command::Largest),
        ] {
            assert_eq!(Command::parse(format!("\u{feff} {line}\r").as_bytes()), Ok(Some(command)));
            assert_eq!(
                Command::parse(format!("{line} 3").as_bytes()),
                Err(format!("the form of this command is `{line}`"))
            );
            assert!(Request::parse(line.as_bytes()).is_err());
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
