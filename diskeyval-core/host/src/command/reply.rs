//! The replies to commands. Each has one line as its text, which the control socket sends, and
//! which `ctl` prints.

use std::fmt::{self, Display, Formatter};
use std::str::FromStr;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Error, Refusal, Timestamp};

use super::{CUT_OFF, Command, Decided, Health, previous, text};

/// The end of a command.
pub type Answer = Result<Reply, Failed>;

/// The reply to a command that was carried out.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// There is no more to say.
    Done,
    /// `init` has found a cluster.
    Exists,
    /// The node stops.
    Bye,
    /// The revision of a write, a backup or a snapshot.
    Revision(u64),
    /// The revision of a write, and whether its key was there.
    Found(u64, bool),
    /// The revision of an addition, and its sum.
    Sum(u64, i64),
    /// The revision of the last write, and the number of keys that were changed.
    Changed(u64, u64),
    /// The number of keys, or the bytes of a recording, in the chunks before.
    Sent(u64),
    /// The fencing token of a lock that was taken or released.
    Token(u64),
    /// The token and the holder from which a lock was taken.
    Unlocked(u64, String),
    /// The time of the cluster.
    Time(Timestamp),
    /// The level of the cluster.
    Level(u64),
    /// The directory of safety copies.
    Directory(String),
    /// The cause of the last failure.
    Cause(Cause),
    /// The value of a key.
    Value(Bytes),
    /// There is no such key.
    Absent,
    /// The key is not as expected, and has this revision unless it is absent.
    Mismatch(Option<u64>),
    /// A number of keys.
    Count(u64),
    /// The time to live that a key has left, if it has one.
    Ttl(Option<Duration>),
    /// The verdict on the cluster, and its reasons.
    Health(Health, String),
    /// The results of a batch.
    Batch(Decided),
    /// The chunks before are one JSON document.
    Json,
}

/// Why a command was not carried out, or may not have been.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failed {
    /// Whether it may have had an effect.
    pub kind: FailureKind,
    /// What a caller can do about it.
    pub cause: Cause,
    /// The reason, in one line.
    pub why: String,
}

/// The first word of a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureKind {
    /// The command has no effect.
    Refused,
    /// It may have an effect, now or later.
    Unknown,
    /// It is invalid, and has no effect.
    Invalid,
}

/// The causes of failures that callers tell apart. Their numbers are sent, and never change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(u8)]
pub enum Cause {
    /// Any other.
    #[default]
    Other = 0,
    /// The node has too much to do.
    Load = 1,
    /// The cluster has no leader, or this node no part in it.
    Election = 2,
    /// A key, a value or the command is too large.
    TooLarge = 3,
    /// The lock was not free in time.
    LockBusy = 4,
    /// The lock was lost before its release.
    LockLost = 5,
    /// The node does not know the command, since it is older.
    Lacking = 6,
    /// The caller lacks the right.
    Denied = 7,
}

impl Cause {
    pub(super) fn of_number(number: u8) -> Cause {
        use Cause::*;
        let all = [Load, Election, TooLarge, LockBusy, LockLost, Lacking, Denied];
        all.into_iter().find(|cause| *cause as u8 == number).unwrap_or_default()
    }
}

impl Failed {
    fn new(kind: FailureKind, why: impl Display) -> Failed {
        Failed { kind, cause: Cause::Other, why: text::one_line(&why.to_string()) }
    }

    /// The command has no effect.
    pub fn refused(why: impl Display) -> Failed {
        Failed::new(FailureKind::Refused, why)
    }

    /// The command may have an effect.
    pub fn unknown(why: impl Display) -> Failed {
        Failed::new(FailureKind::Unknown, why)
    }

    /// The command is invalid.
    pub fn invalid(why: impl Display) -> Failed {
        Failed::new(FailureKind::Invalid, why)
    }

    /// Returns the same failure with a cause.
    #[must_use]
    pub fn by(self, cause: Cause) -> Failed {
        Failed { cause, ..self }
    }

    /// A lock was not free in time.
    pub fn lock_busy(name: &[u8]) -> Failed {
        let name = text::escape(name);
        Failed::refused(format!("another process holds the lock \"{name}\", or waits for it"))
            .by(Cause::LockBusy)
    }

    pub(crate) fn lock_lost(name: &[u8]) -> Failed {
        let name = text::escape(name);
        Failed::refused(format!(
            "the lock \"{name}\" was lost before: another process may have held it meanwhile"
        ))
        .by(Cause::LockLost)
    }

    /// The node has given up the state of a long answer.
    pub fn cut_off() -> Failed {
        Failed::refused(CUT_OFF.trim_prefix("refused: "))
    }
}

impl From<Error> for Failed {
    fn from(error: Error) -> Failed {
        let why = match error {
            Error::Refused(why) => why,
            Error::Unknown(doubt) => return Failed::unknown(doubt),
        };
        Failed::refused(&why).by(match why {
            Refusal::Overloaded { .. } | Refusal::LogFull { .. } => Cause::Load,
            Refusal::NoQuorum { .. } | Refusal::NotAdmitted { .. } | Refusal::SessionEnded => {
                Cause::Election
            }
            Refusal::TooLarge { .. } => Cause::TooLarge,
            Refusal::AccessDenied { .. } => Cause::Denied,
            _ => Cause::Other,
        })
    }
}

impl From<Refusal> for Failed {
    fn from(why: Refusal) -> Failed {
        Error::from(why).into()
    }
}

impl Display for Failed {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let word = match self.kind {
            FailureKind::Refused => "refused",
            FailureKind::Unknown => "unknown",
            FailureKind::Invalid => "error",
        };
        write!(f, "{word}: {}", self.why)
    }
}

impl std::error::Error for Failed {}

impl Display for Reply {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Reply::Done => f.write_str("ok"),
            Reply::Exists => f.write_str("exists"),
            Reply::Bye => f.write_str("bye"),
            Reply::Revision(number)
            | Reply::Sent(number)
            | Reply::Token(number)
            | Reply::Level(number) => write!(f, "ok {number}"),
            Reply::Found(revision, true) => write!(f, "ok {revision} found"),
            Reply::Found(revision, false) => write!(f, "ok {revision} absent"),
            Reply::Sum(revision, sum) => write!(f, "ok {revision} {sum}"),
            Reply::Changed(revision, count) => write!(f, "ok {revision} {count}"),
            Reply::Unlocked(token, holder) => write!(f, "ok {token} {holder}"),
            Reply::Time(time) => write!(f, "ok {} {}", time.as_millis(), text::date(*time)),
            Reply::Directory(path) => write!(f, "ok {}", text::one_line(path)),
            Reply::Cause(cause) => write!(f, "ok {}", *cause as u8),
            Reply::Value(value) => write!(f, "value {}", text::escape(value)),
            Reply::Absent => f.write_str("absent"),
            Reply::Mismatch(Some(actual)) => write!(f, "mismatch {actual}"),
            Reply::Mismatch(None) => f.write_str("mismatch absent"),
            Reply::Count(count) => write!(f, "count {count}"),
            Reply::Ttl(Some(left)) => write!(f, "ttl {}", text::seconds(*left)),
            Reply::Ttl(None) => f.write_str("ttl none"),
            Reply::Health(health, why) => write!(f, "{health}: {why}"),
            Reply::Batch(decided) => f.write_str(&text::json(decided)),
            Reply::Json => Ok(()),
        }
    }
}

impl Reply {
    /// Returns the line of an answer, without its line feed.
    pub fn line_of(answer: &Answer) -> String {
        answer.as_ref().map_or_else(Failed::to_string, Reply::to_string)
    }

    /// Reads the line that answers a command. For a refusal, `cause` asks the node; one of 0.2.0
    /// does not say.
    ///
    /// # Errors
    /// The line is that of a failure, or of no reply to this command.
    pub fn parse(command: &Command, line: &str, cause: impl FnOnce() -> Option<Cause>) -> Answer {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        let failed = match word {
            "refused:" => Failed::refused(rest),
            "error:" => Failed::invalid(rest),
            "unknown:" => return Err(Failed::unknown(rest)),
            _ => {
                return parse_reply(command, line, word, rest).ok_or_else(|| {
                    Failed::unknown("the answer of the node does not fit the command")
                });
            }
        };
        let cause = cause().unwrap_or_else(|| previous::cause_of(&failed));
        Err(failed.by(cause))
    }
}

fn parse_reply(command: &Command, line: &str, word: &str, rest: &str) -> Option<Reply> {
    fn number<T: FromStr>(text: &str) -> Option<T> {
        text.parse().ok()
    }

    let (first, second) = rest.split_once(' ').unwrap_or((rest, ""));
    Some(match (word, command) {
        ("", _) => Reply::Json,
        ("exists", _) => Reply::Exists,
        ("bye", _) => Reply::Bye,
        ("absent", _) => Reply::Absent,
        ("value", _) => Reply::Value(text::unescape(rest)?.into()),
        ("mismatch", _) => Reply::Mismatch(number(rest)),
        ("count", _) => Reply::Count(number(rest)?),
        ("ttl", _) => Reply::Ttl(number(&rest.replace('.', "")).map(Duration::from_millis)),
        (_, Command::Health) => Reply::Health(Health::named(word.strip_suffix(':')?)?, rest.into()),
        (_, Command::Batch(_)) => Reply::Batch(serde_json::from_str(line).ok()?),
        ("ok", _) if rest.is_empty() => Reply::Done,
        ("ok", Command::Delete { .. } | Command::Expire { .. }) => {
            Reply::Found(number(first)?, second == "found")
        }
        ("ok", Command::Add { .. }) => Reply::Sum(number(first)?, number(second)?),
        ("ok", Command::DeletePrefix { .. }) => Reply::Changed(number(first)?, number(second)?),
        ("ok", Command::Spared) => Reply::Sent(number(rest)?),
        ("ok", _) if command.is_framed() && *command != Command::Backup => {
            Reply::Sent(number(rest)?)
        }
        ("ok", Command::Lock { .. }) => Reply::Token(number(rest)?),
        ("ok", Command::ForceUnlock { .. }) => Reply::Unlocked(number(first)?, second.into()),
        ("ok", Command::Time { .. }) => Reply::Time(Timestamp::from_millis(number(first)?)),
        ("ok", Command::FinishUpgrade) => Reply::Level(number(rest)?),
        ("ok", Command::LocateCopy { .. }) => Reply::Directory(rest.into()),
        ("ok", Command::Cause) => Reply::Cause(Cause::of_number(number(rest)?)),
        ("ok", _) => Reply::Revision(number(rest)?),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::Outcome;

    #[test]
    fn each_reply_is_read_from_its_line() {
        let key = || Bytes::from("k");
        let results = vec![Outcome::Ok, Outcome::Mismatch(Some(3)), Outcome::Number(-2)];
        let decided = Decided { revision: 4, applied: false, results, appended: Vec::new() };
        for (command, reply) in [
            (Command::Reload, Reply::Done),
            (Command::Init { timeout: None }, Reply::Exists),
            (Command::Shutdown, Reply::Bye),
            (Command::Backup, Reply::Revision(7)),
            (Command::Delete { key: key() }, Reply::Found(7, false)),
            (Command::Add { key: key(), by: -1 }, Reply::Sum(7, -1)),
            (Command::Record, Reply::Sent(7)),
            (Command::ForceUnlock { name: key(), token: None }, Reply::Unlocked(7, "a b".into())),
            (Command::Time { resets: false }, Reply::Time(Timestamp::from_millis(u64::MAX))),
            (Command::LocateCopy { prefix: key() }, Reply::Directory("/a b".into())),
            (Command::Cause, Reply::Cause(Cause::Denied)),
            (Command::Get { key: key(), is_local: false }, Reply::Value(b" \xff\n"[..].into())),
            (Command::Get { key: key(), is_local: false }, Reply::Value(Bytes::new())),
            (Command::Cas { key: key(), old: None, new: key() }, Reply::Mismatch(None)),
            (Command::Ttl { key: key() }, Reply::Ttl(Some(Duration::from_millis(1005)))),
            (Command::Ttl { key: key() }, Reply::Ttl(None)),
            (Command::Health, Reply::Health(Health::Degraded, "n2 is down".into())),
            (Command::Batch(Vec::new()), Reply::Batch(decided)),
            (Command::Status, Reply::Json),
        ] {
            assert_eq!(Reply::parse(&command, &reply.to_string(), || None), Ok(reply));
        }
    }

    #[test]
    fn the_cause_that_a_node_names_counts_and_not_its_words() {
        let parse = |cause| Reply::parse(&Command::Status, "refused: overloaded", || cause);
        assert_eq!(parse(Some(Cause::Denied)).map_err(|failed| failed.cause), Err(Cause::Denied));
        assert_eq!(parse(None).map_err(|failed| failed.cause), Err(Cause::Load));
    }
}
