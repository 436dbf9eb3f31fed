//! The commands that a node answers with one line, and how their arguments are read.

use std::time::Duration;

use diskeyval_proto::{
    Batch, ConfigError, Expiry, KeyRange, Member, MemberChange, NodeId, Position,
};

use super::syntax::Origin;
use super::{Arguments, Call};

/// A command of an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // The table says what each does.
pub enum Command {
    Set {
        key: Vec<u8>,
        value: Vec<u8>,
    },
    Get {
        key: Vec<u8>,
    },
    GetLocal {
        key: Vec<u8>,
    },
    Delete {
        key: Vec<u8>,
    },
    Cas {
        key: Vec<u8>,
        /// `None` means that the key is absent.
        old: Option<Vec<u8>>,
        new: Vec<u8>,
    },
    /// Keys with their values.
    Scan {
        range: KeyRange,
        limit: Option<usize>,
        /// Values are shown as hexadecimal digits.
        is_hex: bool,
    },
    Count {
        range: KeyRange,
    },
    /// Updates after a position.
    Changes {
        range: KeyRange,
        /// `None` means now.
        after: Option<Position>,
        within: Duration,
    },
    /// Updates, one a line, until the user presses Enter.
    Watch {
        range: KeyRange,
    },
    Backup {
        file: String,
    },
    State,
    Peers,
    Members,
    Leader,
    Status,
    Metrics,
    Snapshot,
    Transfer {
        /// `None` means the most up-to-date voter.
        to: Option<NodeId>,
    },
    Change(MemberChange),
    /// Adds to a counter.
    Add {
        key: Vec<u8>,
        by: i64,
    },
    Batch(Batch),
    SetExpiring {
        key: Vec<u8>,
        value: Vec<u8>,
        ttl: Duration,
    },
    /// Changes when a key expires.
    Expire {
        key: Vec<u8>,
        expiry: Expiry,
    },
    Ttl {
        key: Vec<u8>,
    },
    Lock {
        name: Vec<u8>,
        ttl: Duration,
    },
    /// The user has confirmed that data may be lost.
    Recover,
    Reload,
    Help,
    Shutdown,
    Slow,
    Largest,
    Health,
    Locks,
    ForceUnlock {
        name: Vec<u8>,
        /// Only if this is the fencing token of the holder.
        token: Option<u64>,
    },
    DeletePrefix {
        /// It is not empty.
        prefix: Vec<u8>,
        /// Whether the node first saves the keys in its directory, for `undo`.
        saves_copy: bool,
        /// The keys are only counted.
        is_dry_run: bool,
    },
    /// A command whose row names the function that reads its arguments, and answers.
    Run(Arguments),
}

impl Command {
    /// Parses a line of a user. Returns `None` for a blank line, and for a comment, which begins
    /// with `#`.
    ///
    /// # Errors
    /// What is wrong with the line.
    pub fn parse(line: &[u8]) -> Result<Option<Command>, String> {
        Command::parse_from(line, Origin::User)
    }

    pub(super) fn parse_from(line: &[u8], origin: Origin) -> Result<Option<Command>, String> {
        Call::parse_from(line, origin)
            .map_err(|mistake| mistake.why)?
            .map(Call::into_command)
            .transpose()
    }
}

pub(super) fn cas(given: &Arguments) -> Result<Command, String> {
    Ok(Command::Cas {
        key: given.bytes(0),
        old: Some(given.bytes(1)).filter(|old| old != b"-"),
        new: given.bytes(2),
    })
}

pub(super) fn expire(given: &Arguments) -> Result<Command, String> {
    let expiry = if given.bytes(1) == b"never" { Expiry::Never } else { given.ttl(1)?.into() };
    Ok(Command::Expire { key: given.bytes(0), expiry })
}

pub(super) fn range(given: &Arguments) -> Result<Command, String> {
    match KeyRange::between(given.bytes(0), given.bytes(1)) {
        range if range.is_reversed() => {
            Err("the range ends before it starts: exchange FROM and TO".into())
        }
        range => Ok(Command::Scan { range, limit: given.number(2), is_hex: given.has("--hex") }),
    }
}

/// The longest time that `changes` waits.
const MAX_SECONDS: u64 = 3600;

pub(super) fn changes(given: &Arguments) -> Result<Command, String> {
    let after = given.text(1).filter(|text| text != "now").map(|text| text.parse::<Position>());
    let after = after.transpose().map_err(|error| error.to_string())?;
    match given.text(2).map_or(Ok(0), |_| given.parsed(2))? {
        seconds @ ..=MAX_SECONDS => Ok(Command::Changes {
            range: given.prefix(),
            after,
            within: Duration::from_secs(seconds),
        }),
        _ => Err(format!("SECONDS is at most {MAX_SECONDS}")),
    }
}

pub(super) fn transfer(given: &Arguments) -> Result<Command, String> {
    let to =
        given.text(0).map(|id| NodeId::new(&id)).transpose().map_err(|error| error.to_string())?;
    Ok(Command::Transfer { to })
}

/// Makes a change of the members.
pub(super) fn change(given: &Arguments) -> Result<Command, String> {
    let named: Result<Vec<Member>, ConfigError> =
        given.text(0).unwrap_or_default().split_ascii_whitespace().map(str::parse).collect();
    let named = named.map_err(|error| error.to_string())?;
    Ok(Command::Change(match (given.row.name(), &named[..]) {
        ("add", [member]) if member.address.is_none() || given.row.required_flag().is_none() => {
            MemberChange::AddLearner { member: member.clone() }
        }
        ("promote", [Member { node, address: None }]) => {
            MemberChange::Promote { node: node.clone() }
        }
        ("remove", [Member { node, address: None }]) => MemberChange::Remove { node: node.clone() },
        ("address", [Member { node, address: Some(address) }]) => {
            MemberChange::UpdateAddress { node: node.clone(), address: address.clone() }
        }
        ("reconfigure", _) => MemberChange::Reconfigure { members: named },
        _ => return Err(given.row.wrong_form()),
    }))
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

#[cfg(test)]
mod tests;
