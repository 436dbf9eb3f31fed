//! What a verb asks for. All that is wrong with it is found here, without a node.

use std::ffi::OsString;
use std::time::Duration;

use diskeyval_host::command::{Command, Listing, Span, Undoing, read_batch_of_user};
use diskeyval_mio::{Bytes, Expect, Expiry, Member, MemberChange, Position};
use diskeyval_proto::TTLS;

use super::values::time;
use super::{ImportFlags, Listed, Nodes, Prefix, Verb, Writing};

/// A valid command. The file `-` is stdin or stdout.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Action {
    /// Prints the answer of the node.
    Ask(Command),
    /// Prints the answer of each member.
    AskAll(Command),
    GetRaw {
        key: Bytes,
    },
    Write {
        key: Bytes,
        value: Content,
        expiry: Expiry,
        expect: Option<Expect>,
    },
    Delete {
        keys: Vec<Bytes>,
        if_revision: Option<u64>,
    },
    List(Listing),
    Watch {
        prefix: Bytes,
        after: Option<Position>,
    },
    /// Writes the chunks of the answer to a file.
    Save {
        command: Command,
        file: String,
    },
    Import {
        file: String,
        flags: ImportFlags,
        between: Option<(u64, u64)>,
        is_dry_run: bool,
    },
    InitFrom {
        file: String,
        lock_wait: Option<Duration>,
    },
    AwaitHealth {
        within: Duration,
        is_of_all: bool,
    },
    Run(Job),
    Help(String),
    Quit,
}

/// Where a value comes from.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Content {
    Given(Bytes),
    File(String),
}

/// A program that needs a lock.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Job {
    pub(crate) name: Bytes,
    /// The longest time to wait for the lock.
    pub(crate) wait: Duration,
    pub(crate) program: OsString,
    pub(crate) args: Vec<OsString>,
}

/// The longest time that `changes` waits.
const MAX_WAIT: Duration = Duration::from_hours(1);

impl Verb {
    /// Returns the values that the verb stores or compares.
    pub(super) fn values(&self) -> Vec<&Bytes> {
        match self {
            Verb::Set { value, .. } | Verb::Setex { value, .. } => vec![value],
            Verb::Cas { old, new, .. } => vec![old, new],
            _ => Vec::new(),
        }
    }

    /// Returns what the verb asks for. `words` are those that it was read from.
    pub(super) fn action(self, words: &[OsString]) -> Result<Action, String> {
        let at = |Nodes { all }, command| {
            if all { Action::AskAll(command) } else { Action::Ask(command) }
        };
        let to_stdout = |command| Action::Save { command, file: "-".into() };
        Ok(Action::Ask(match self {
            Verb::Set { key, value, how } => return Ok(how.action(key, Content::Given(value))),
            Verb::Setfile { key, file, how } => return Ok(how.action(key, Content::File(file))),
            Verb::Setex { ttl, key, value } => {
                let value = Content::Given(value);
                return Ok(Action::Write { key, value, expiry: ttl.into(), expect: None });
            }
            Verb::Get { key, prefix: true, .. } => {
                let span = Span::Prefix(key);
                return Ok(Action::List(Listing { span, limit: None, is_hex: false }));
            }
            Verb::Get { key, raw: true, .. } => return Ok(Action::GetRaw { key }),
            Verb::Get { key, .. } => Command::Get { key, is_local: false },
            Verb::Getlocal { key } => Command::Get { key, is_local: true },
            Verb::Delete { keys, if_revision, prefix, dry_run, no_copy } => match &keys[..] {
                [_, _, ..] if prefix => return Err("--prefix takes one prefix".into()),
                [_, _, ..] if if_revision.is_some() => {
                    return Err("--if-revision takes one key: `batch` checks several".into());
                }
                [key] if prefix && key.is_empty() => {
                    return Err(
                        "the prefix is empty, which would delete every key: name a prefix".into()
                    );
                }
                [key] if prefix => Command::DeletePrefix {
                    prefix: key.clone(),
                    saves_copy: !no_copy,
                    is_dry_run: dry_run,
                },
                [key] if if_revision.is_none() => Command::Delete { key: key.clone() },
                _ => return Ok(Action::Delete { keys, if_revision }),
            },
            Verb::Keys(prefix) => return Ok(to_stdout(Command::Keys { prefix: prefix.bytes() })),
            Verb::Scan { prefix, how } => return Ok(how.action(Span::Prefix(prefix.bytes()))),
            Verb::Range { from, to, .. } if to < from => {
                return Err("the range ends before it starts: exchange FROM and TO".into());
            }
            Verb::Range { from, to, how } => return Ok(how.action(Span::Between(from, to))),
            Verb::Count(prefix) => Command::Count { prefix: prefix.bytes() },
            Verb::Watch { prefix, from } => {
                let after = from.map(|first| first.saturating_sub(1).into());
                return Ok(Action::Watch { prefix: prefix.bytes(), after });
            }
            Verb::Changes { wait, .. } if wait > MAX_WAIT => {
                return Err("WAIT is at most an hour".into());
            }
            Verb::Changes { prefix, position, wait } => {
                let after = (position != "now").then(|| position.parse::<Position>()).transpose();
                let after = after.map_err(|error| error.to_string())?;
                Command::Changes { prefix: Prefix { prefix }.bytes(), after, within: wait }
            }
            Verb::Cas { key, old, new } => {
                Command::Cas { key, old: Some(old).filter(|old| old != "-"), new }
            }
            Verb::Incr { key, by } | Verb::Add { what: key, by: Some(by), .. } => {
                Command::Add { key, by }
            }
            Verb::Add { what, by: None, no_address } => new_member(&what, no_address)?,
            Verb::Batch { json } => Command::Batch(read_batch_of_user(&json)?),
            Verb::Expire { key, when } => Command::Expire { key, expiry: when },
            Verb::Ttl { key } => Command::Ttl { key },
            Verb::Lock { name, rest } => return Job::of(name, &rest, words).map(Action::Run),
            Verb::Locks(nodes) => return Ok(at(nodes, Command::Locks)),
            Verb::Unlock { name, token, .. } => Command::ForceUnlock { name, token },
            Verb::Queue { prefix, limit } => Command::Queue { prefix, limit },
            Verb::Health { nodes, wait: None } => return Ok(at(nodes, Command::Health)),
            Verb::Health { nodes, wait: Some(within) } => {
                let within = within.unwrap_or(Duration::MAX);
                return Ok(Action::AwaitHealth { within, is_of_all: nodes.all });
            }
            Verb::Status(nodes) => return Ok(at(nodes, Command::Status)),
            Verb::Members => Command::Members,
            Verb::Leader => Command::Leader,
            Verb::Usage(prefix) => Command::Usage { prefix: prefix.bytes() },
            Verb::Largest => Command::Largest,
            Verb::Clients(nodes) => return Ok(at(nodes, Command::Clients)),
            Verb::Slow(nodes) => return Ok(at(nodes, Command::Slow)),
            Verb::Metrics => Command::Metrics,
            Verb::Peers => Command::Peers,
            Verb::State => Command::State,
            Verb::Record { file } => return Ok(Action::Save { command: Command::Record, file }),
            Verb::History { key, limit } => Command::History { key, limit },
            Verb::Undo { prefix, revision, until, dry_run, overwrite, force } => {
                Command::Undo(Undoing {
                    prefix: Prefix { prefix }.bytes(),
                    after: revision,
                    until,
                    is_dry_run: dry_run,
                    overwrites: overwrite,
                    is_forced: force,
                })
            }
            Verb::Backup { file } => return Ok(Action::Save { command: Command::Backup, file }),
            Verb::Export { prefix, file, local } => {
                let command = Command::Export { prefix: prefix.bytes(), is_local: local };
                return Ok(Action::Save { command, file });
            }
            Verb::Import { file, between, dry_run, flags } => {
                let between = between.map(|range| (range[0], range[1]));
                return Ok(Action::Import { file, flags, between, is_dry_run: dry_run });
            }
            Verb::Init { from, file, lock_wait } => match from.or(file) {
                Some(file) => return Ok(Action::InitFrom { file, lock_wait }),
                None => Command::Init { timeout: None },
            },
            Verb::Transfer { id } => Command::Transfer { to: id },
            Verb::Promote { id } => Command::Change(MemberChange::Promote { node: id }),
            Verb::Remove { id } => Command::Change(MemberChange::Remove { node: id }),
            Verb::Reconfigure { voters } => {
                Command::Change(MemberChange::Reconfigure { members: voters })
            }
            Verb::Address { member: Member { node, address } } => {
                let address = address.ok_or("the address is missing: give ID=HOST:PORT")?;
                Command::Change(MemberChange::UpdateAddress { node, address })
            }
            Verb::Snapshot => Command::Snapshot,
            Verb::Time { reset } => Command::Time { resets: reset },
            Verb::FinishUpgrade => Command::FinishUpgrade,
            Verb::Reload => Command::Reload,
            Verb::Shutdown => Command::Shutdown,
            Verb::Recover { .. } => Command::Recover,
            Verb::Quit => return Ok(Action::Quit),
        }))
    }
}

impl Prefix {
    /// `""` stands for all keys, also if a shell has passed the quotation marks on.
    fn bytes(self) -> Bytes {
        if self.prefix == r#""""# { Bytes::new() } else { self.prefix }
    }
}

impl Listed {
    fn action(self, span: Span) -> Action {
        let limit = self.most.or(self.limit).map(|limit| limit.try_into().unwrap_or(usize::MAX));
        Action::List(Listing { span, limit, is_hex: self.hex })
    }
}

impl Writing {
    fn action(self, key: Bytes, value: Content) -> Action {
        let otherwise = if self.keep_ttl { Expiry::Keep } else { Expiry::Never };
        let expiry = self.ttl.map(Expiry::from).or(self.expires_at.map(Expiry::from));
        let expect = self.if_revision.map(Expect::Revision);
        let expect = expect.or(self.if_absent.then_some(Expect::Absent));
        Action::Write { key, value, expiry: expiry.unwrap_or(otherwise), expect }
    }
}

fn new_member(given: &[u8], has_no_address: bool) -> Result<Command, String> {
    let member = String::from_utf8_lossy(given).parse::<Member>();
    match member {
        Ok(member) if member.address.is_none() == has_no_address => {
            Ok(Command::Change(MemberChange::AddLearner { member }))
        }
        Err(error) if given.contains(&b'=') || has_no_address => Err(error.to_string()),
        _ => Err("`add KEY 1` counts, and `add ID=HOST:PORT` adds a member; for a member that \
                  connects by itself, type `add --no-address ID`"
            .into()),
    }
}

impl Job {
    fn of(name: Bytes, mut rest: &[OsString], words: &[OsString]) -> Result<Job, String> {
        let is_after_dashes = words.iter().rev().nth(rest.len()).is_some_and(|word| word == "--")
            && words
                .iter()
                .rev()
                .nth(rest.len() + 1)
                .is_some_and(|word| word.as_encoded_bytes() == name);
        let mut wait = TTLS[1];
        if let [first, later @ ..] = rest
            && !is_after_dashes
            && first.as_encoded_bytes().first().is_none_or(|byte| {
                b"0123456789.".contains(byte) && !first.as_encoded_bytes().contains(&b'/')
            })
        {
            let given = time(&first.to_string_lossy());
            // The shortest time is as good as none: a free lock is taken at once.
            wait = given.map_err(|why| format!("WAIT is invalid: {why}"))?.clamp(TTLS[0], TTLS[1]);
            rest = later.trim_prefix(&[OsString::from("--")]);
        }
        match rest {
            [] => {
                Err("a lock lasts for as long as a program runs, and is released when that ends: \
                       the form is `diskeyval lock NAME [WAIT] PROGRAM...`"
                    .into())
            }
            [program, ..] if program.as_encoded_bytes().starts_with(b"-") => {
                Err("the options of `lock` stand before WAIT and PROGRAM".into())
            }
            [program, args @ ..] => {
                Ok(Job { name, wait, program: program.clone(), args: args.to_vec() })
            }
        }
    }
}
