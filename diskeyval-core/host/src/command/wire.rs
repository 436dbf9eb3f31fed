//! A command as a line of the control socket. A node of 0.2.0 reads the same lines, as far as it
//! has the command.
//!
//! - Most are a JSON list of the name, the flags, `--` and the arguments. Those are written as
//!   `scan` shows keys.
//! - `batch JSON` has its operations as they are, so that they are not escaped twice.
//! - `attached` begins those that need their connection (`ports/control/caller.rs`).

use std::fmt::Display;
use std::str::FromStr;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Expiry, Limits, Member, MemberChange, Timestamp};

use super::{Cause, Command, Failed, Listing, Span, Undoing, batch, expiry, previous, text};

/// The longest time that `changes` waits.
const MAX_WAIT: Duration = Duration::from_hours(1);

/// A command, taken apart.
pub(super) struct Words {
    pub(super) name: String,
    pub(super) flags: Vec<String>,
    pub(super) arguments: Vec<Bytes>,
}

impl Words {
    fn named(name: &str) -> Words {
        Words { name: name.into(), flags: Vec::new(), arguments: Vec::new() }
    }

    fn flag(mut self, flag: &str, is_given: bool) -> Words {
        self.flags.extend(is_given.then(|| flag.into()));
        self
    }

    fn bytes(mut self, argument: &Bytes) -> Words {
        self.arguments.push(argument.clone());
        self
    }

    fn text(self, argument: impl Display) -> Words {
        self.bytes(&argument.to_string().into())
    }

    fn maybe(self, argument: Option<impl Display>) -> Words {
        argument.into_iter().fold(self, Words::text)
    }

    fn listing(prefix: &str, range: &str, Listing { span, limit, is_hex }: &Listing) -> Words {
        let words = match span {
            Span::Prefix(keys) => Words::named(prefix).bytes(keys),
            Span::Between(from, to) => Words::named(range).bytes(from).bytes(to),
        };
        words.maybe(*limit).flag("--hex", *is_hex)
    }

    fn list(&self) -> String {
        let dashes = (!self.arguments.is_empty()).then_some("--");
        let head = [&self.name].into_iter().chain(&self.flags).map(|word| &word[..]).chain(dashes);
        let words = head.map(str::as_bytes).chain(self.arguments.iter().map(|word| &word[..]));
        text::json(&Vec::from_iter(words.map(text::name)))
    }

    fn of_list(line: &[u8]) -> Option<Words> {
        let mut strings = serde_json::from_slice::<Vec<String>>(line).ok()?.into_iter().peekable();
        let name = strings.next()?;
        let is_flag = |word: &String| word.starts_with("--") && word != "--";
        let flags = std::iter::from_fn(|| strings.next_if(is_flag)).collect();
        strings.next_if_eq("--");
        let arguments = strings.map(|word| text::named(&word).map(Bytes::from));
        Some(Words { name, flags, arguments: arguments.collect::<Option<_>>()? })
    }
}

impl Command {
    /// Returns the line for the control socket, without its line feed.
    pub fn line(&self) -> String {
        let named = Words::named;
        let millis =
            |time: &Option<Duration>| time.map_or_default(|time| format!(" {}", time.as_millis()));
        let words = match self {
            Command::Set { key, value, ttl: None } => named("set").bytes(key).bytes(value),
            Command::Set { key, value, ttl: Some(ttl) } => {
                named("setex").text(text::seconds(*ttl)).bytes(key).bytes(value)
            }
            Command::Get { key, is_local: false } => named("get").bytes(key),
            Command::Get { key, is_local: true } => named("getlocal").bytes(key),
            Command::Delete { key } => named("delete").bytes(key),
            Command::Cas { key, old, new } => {
                named("cas").bytes(key).bytes(old.as_ref().unwrap_or(&"-".into())).bytes(new)
            }
            Command::Add { key, by } => named("add").bytes(key).text(by),
            Command::Batch(ops) => return format!("batch {}", batch::write(ops)),
            Command::Expire { key, expiry } => named("expire").bytes(key).text(match expiry {
                Expiry::After(ttl) => text::seconds(*ttl),
                Expiry::At(date) => format!("@{}", date.as_millis()),
                _ => "never".into(),
            }),
            Command::Ttl { key } => named("ttl").bytes(key),
            Command::History { key, limit } => named("history").bytes(key).maybe(*limit),
            Command::Page(listing) => Words::listing("scan", "range", listing),
            Command::Pages { listing, has_ttls } => {
                Words::listing("scan-all", "range-all", listing).flag("--ttls", *has_ttls)
            }
            Command::Keys { prefix } => named("keys").bytes(prefix),
            Command::Count { prefix } => named("count").bytes(prefix),
            Command::Changes { prefix, after, within } => {
                let after = after.map_or("now".into(), |after| after.to_string());
                named("changes").bytes(prefix).text(after).text(within.as_millis().div_ceil(1000))
            }
            Command::State => named("state"),
            Command::Queue { prefix, limit } => named("queue").bytes(prefix).text(limit),
            Command::DeletePrefix { prefix, saves_copy, is_dry_run } => {
                let words = named("delete").flag("--prefix", true).bytes(prefix);
                words.flag("--no-copy", !saves_copy).flag("--dry-run", *is_dry_run)
            }
            Command::LocateCopy { prefix } => {
                return format!("attached copy {}", hex::encode(prefix));
            }
            Command::LocateBeginning { prefix, earliest, until } => {
                return format!("attached began {earliest} {until} {}", hex::encode(prefix));
            }
            Command::Undo(Undoing { prefix, after, until, is_dry_run, overwrites, is_forced }) => {
                let words = named("undo").bytes(prefix).text(after).maybe(*until);
                let words = words.flag("--dry-run", *is_dry_run).flag("--force", *is_forced);
                words.flag("--overwrite", *overwrites)
            }
            Command::Export { prefix, is_local } => {
                named("export").bytes(prefix).flag("--local", *is_local)
            }
            Command::Spared => return "attached spared".into(),
            Command::Backup => named("backup").text("-"),
            Command::Saved => return "attached saved".into(),
            Command::Record => named("record").text("-"),
            Command::Lock { name, wait } => {
                let words = named("lock").bytes(name).text(text::seconds(*wait));
                return format!("attached timed {}", words.list());
            }
            Command::Locks => named("locks"),
            Command::ForceUnlock { name, token } => {
                named("unlock").flag("--force", true).bytes(name).maybe(*token)
            }
            Command::Health => named("health"),
            Command::Status => named("status"),
            Command::Members => named("members"),
            Command::Leader => named("leader"),
            Command::Peers => named("peers"),
            Command::Metrics => named("metrics"),
            Command::Usage { prefix } => named("usage").bytes(prefix),
            Command::Clients => named("clients"),
            Command::Largest => named("largest"),
            Command::Slow => named("slow"),
            Command::Snapshot => named("snapshot"),
            Command::Time { resets } => named("time").flag("--reset", *resets),
            Command::FinishUpgrade => named("finish-upgrade"),
            Command::Transfer { to } => named("transfer").maybe(to.as_ref()),
            Command::Change(change) => match change {
                MemberChange::AddLearner { member } => named("add").text(member),
                MemberChange::Promote { node } => named("promote").text(node),
                MemberChange::Remove { node } => named("remove").text(node),
                MemberChange::UpdateAddress { node, address } => {
                    named("address").text(format_args!("{node}={address}"))
                }
                MemberChange::Reconfigure { members } => {
                    let members = Vec::from_iter(members.iter().map(Member::to_string));
                    named("reconfigure").text(members.join(" "))
                }
                _ => unreachable!("the engine has exactly the version of this crate"),
            },
            Command::Reload => named("reload"),
            Command::Shutdown => named("shutdown"),
            Command::Recover => named("recover").flag("--accept-data-loss", true),
            Command::Init { timeout } => return format!("attached init{}", millis(timeout)),
            Command::InitFrom { timeout, lock_wait } => {
                let locks = lock_wait.map_or_default(|wait| format!(" locks={}", wait.as_secs()));
                return format!("attached init-from{}{locks}", millis(timeout));
            }
            Command::Introduce { name } => return format!("attached by {}", text::escape(name)),
            Command::Cause => return "attached cause".into(),
        };
        format!("{}{}", if self.is_framed() { "attached " } else { "" }, words.list())
    }

    /// Reads a line of the control socket.
    ///
    /// # Errors
    /// It is no command.
    pub fn of_line(line: &[u8]) -> Result<Command, Failed> {
        let lacking = || {
            let why = "this node has no such command: send commands with `diskeyval`, in the \
                       version of the node";
            Failed::invalid(why).by(Cause::Lacking)
        };
        if let Some(operations) = line.strip_prefix(b"batch ") {
            return batch::parse(operations).map(Command::Batch).map_err(Failed::invalid);
        }
        let attached = line.strip_prefix(b"attached ");
        if let Some(command) = attached.and_then(of_attached) {
            return Ok(command);
        }
        let line = attached.map_or(line, |line| line.trim_prefix(b"timed "));
        let words =
            if line.starts_with(b"[") { Words::of_list(line) } else { previous::words(line) };
        let command = words.as_ref().and_then(of_words).ok_or_else(lacking)?;
        // A caller that does not expect chunks would take them for answers.
        let is_attached = command.is_framed() || matches!(command, Command::Lock { .. });
        if is_attached == attached.is_some() { Ok(command) } else { Err(lacking()) }
    }
}

fn of_attached(line: &[u8]) -> Option<Command> {
    if let Some(name) = line.strip_prefix(b"by ") {
        return Some(Command::Introduce { name: Bytes::copy_from_slice(name) });
    }
    let words = Vec::from_iter(str::from_utf8(line).ok()?.splitn(5, ' '));
    let number = |before| words.iter().find_map(|word| word.strip_prefix(before)?.parse().ok());
    let timeout = || number("").map(Duration::from_millis);
    Some(match words[..] {
        ["spared"] => Command::Spared,
        ["saved"] => Command::Saved,
        ["cause"] => Command::Cause,
        ["copy", prefix] => Command::LocateCopy { prefix: hex::decode(prefix).ok()?.into() },
        ["began", earliest, until, prefix] => Command::LocateBeginning {
            prefix: hex::decode(prefix).ok()?.into(),
            earliest: earliest.parse().ok()?,
            until: until.parse().ok()?,
        },
        ["init", ..] => Command::Init { timeout: timeout() },
        ["init-from", ..] => Command::InitFrom {
            timeout: timeout(),
            lock_wait: number("locks=").map(Duration::from_secs),
        },
        _ => return None,
    })
}

fn parsed<T: FromStr>(word: &[u8]) -> Option<T> {
    str::from_utf8(word).ok()?.parse().ok()
}

/// Reads an argument that may be left out. Returns `None` if it is invalid.
fn optional<T: FromStr>(rest: &[Bytes]) -> Option<Option<T>> {
    match rest {
        [] => Some(None),
        [word] => parsed(word).map(Some),
        _ => None,
    }
}

fn of_words(Words { name, flags, arguments }: &Words) -> Option<Command> {
    // A flag that is not asked for may be one of a later release, which must not be ignored.
    let asked = std::cell::Cell::new(0);
    let has = |flag: &str| {
        let is_given = flags.iter().any(|given| given == flag);
        asked.set(asked.get() + usize::from(is_given));
        is_given
    };
    let ttl = |word: &Bytes| expiry::seconds(word).ok();
    let listing = |span, rest| Some(Listing { span, limit: optional(rest)?, is_hex: has("--hex") });
    let of_prefix = |prefix: &Bytes, rest| listing(Span::Prefix(prefix.clone()), rest);
    let between =
        |from: &Bytes, to: &Bytes, rest| listing(Span::Between(from.clone(), to.clone()), rest);
    let command = match (&name[..], &arguments[..]) {
        ("set", [key, value]) => Command::Set { key: key.clone(), value: value.clone(), ttl: None },
        ("setex", [seconds, key, value]) => {
            Command::Set { key: key.clone(), value: value.clone(), ttl: Some(ttl(seconds)?) }
        }
        ("get" | "getlocal", [key]) => Command::Get { key: key.clone(), is_local: name != "get" },
        ("delete", [prefix]) if has("--prefix") => Command::DeletePrefix {
            prefix: Some(prefix.clone()).filter(|prefix| !prefix.is_empty())?,
            saves_copy: !has("--no-copy"),
            is_dry_run: has("--dry-run"),
        },
        ("delete", [key]) => Command::Delete { key: key.clone() },
        ("cas", [key, old, new]) => Command::Cas {
            key: key.clone(),
            old: Some(old.clone()).filter(|old| old != "-"),
            new: new.clone(),
        },
        ("add", [key, by]) => Command::Add { key: key.clone(), by: parsed(by)? },
        ("batch", [operations]) => Command::Batch(batch::parse(operations).ok()?),
        ("expire", [key, when]) => Command::Expire {
            key: key.clone(),
            expiry: match &when[..] {
                b"never" => Expiry::Never,
                [b'@', millis @ ..] => Timestamp::from_millis(parsed(millis)?).into(),
                _ => ttl(when)?.into(),
            },
        },
        ("ttl", [key]) => Command::Ttl { key: key.clone() },
        ("history", [key, rest @ ..]) => {
            Command::History { key: key.clone(), limit: optional(rest)? }
        }
        ("scan", [prefix, rest @ ..]) => Command::Page(of_prefix(prefix, rest)?),
        ("range", [from, to, rest @ ..]) => Command::Page(between(from, to, rest)?),
        ("scan-all", [prefix, rest @ ..]) => {
            Command::Pages { listing: of_prefix(prefix, rest)?, has_ttls: has("--ttls") }
        }
        ("range-all", [from, to, rest @ ..]) => {
            Command::Pages { listing: between(from, to, rest)?, has_ttls: has("--ttls") }
        }
        ("keys", [prefix]) => Command::Keys { prefix: prefix.clone() },
        ("count", [prefix]) => Command::Count { prefix: prefix.clone() },
        ("changes", [prefix, after, rest @ ..]) => Command::Changes {
            prefix: prefix.clone(),
            after: if after == "now" { None } else { Some(parsed(after)?) },
            within: Duration::from_secs(optional(rest)?.unwrap_or(0)).min(MAX_WAIT),
        },
        ("state", []) => Command::State,
        ("queue", [prefix, limit]) => {
            Command::Queue { prefix: prefix.clone(), limit: parsed(limit)? }
        }
        ("undo", [prefix, after, rest @ ..]) => Command::Undo(Undoing {
            prefix: prefix.clone(),
            after: parsed(after)?,
            until: optional(rest)?,
            is_dry_run: has("--dry-run"),
            overwrites: has("--overwrite"),
            is_forced: has("--force"),
        }),
        ("export", [prefix]) => {
            Command::Export { prefix: prefix.clone(), is_local: has("--local") }
        }
        // The caller writes the file, whatever it has named.
        ("backup", [_]) => Command::Backup,
        ("record", [_]) => Command::Record,
        ("lock", [name, wait]) => Command::Lock { name: name.clone(), wait: ttl(wait)? },
        ("locks", []) => Command::Locks,
        ("unlock", [name, rest @ ..]) if has("--force") => {
            Command::ForceUnlock { name: name.clone(), token: optional(rest)? }
        }
        ("health", []) => Command::Health,
        ("status", []) => Command::Status,
        ("members", []) => Command::Members,
        ("leader", []) => Command::Leader,
        ("peers", []) => Command::Peers,
        ("metrics", []) => Command::Metrics,
        ("usage", [] | [_]) => {
            Command::Usage { prefix: arguments.first().cloned().unwrap_or_default() }
        }
        ("clients", []) => Command::Clients,
        ("largest", []) => Command::Largest,
        ("slow", []) => Command::Slow,
        ("snapshot", []) => Command::Snapshot,
        ("time", []) => Command::Time { resets: has("--reset") },
        ("finish-upgrade", []) => Command::FinishUpgrade,
        ("transfer", rest) => Command::Transfer { to: optional(rest)? },
        ("reload", []) => Command::Reload,
        ("shutdown", []) => Command::Shutdown,
        ("recover", []) if has("--accept-data-loss") => Command::Recover,
        (name, [members]) => Command::Change(change_of(name, members)?),
        _ => return None,
    };
    (asked.get() == flags.len()).then_some(command)
}

fn change_of(name: &str, members: &[u8]) -> Option<MemberChange> {
    let words = str::from_utf8(members).ok()?.split_ascii_whitespace();
    let members: Vec<Member> = words.map(|word| word.parse().ok()).collect::<Option<_>>()?;
    Some(match (name, &members[..]) {
        ("add", [member]) => MemberChange::AddLearner { member: member.clone() },
        ("promote", [Member { node, address: None }]) => {
            MemberChange::Promote { node: node.clone() }
        }
        ("remove", [Member { node, address: None }]) => MemberChange::Remove { node: node.clone() },
        ("address", [Member { node, address: Some(address) }]) => {
            MemberChange::UpdateAddress { node: node.clone(), address: address.clone() }
        }
        ("reconfigure", [_, ..]) => MemberChange::Reconfigure { members },
        _ => return None,
    })
}

/// Returns the length of the longest valid line: a `cas` with the largest values, or a `batch` with
/// one in hexadecimal, and the largest key with each byte escaped.
pub fn max_line_len(limits: &Limits) -> usize {
    limits
        .max_value
        .saturating_mul(2)
        .saturating_add(limits.max_key.saturating_mul(6))
        .saturating_add(128)
}

#[cfg(test)]
mod tests {
    use diskeyval_proto::Op;

    use super::*;

    #[test]
    fn each_command_is_read_from_its_line_whatever_its_keys_are() {
        let keys: [&[u8]; 7] = [b"k", b"--", b"--hex", b"a \"b\"\n", b"\xff", br"C:\x64", b"\"\""];
        let (time, member) =
            (Duration::from_millis(1500), "n1=h:1".parse::<Member>().expect("one"));
        for key in keys.map(Bytes::from_static) {
            let k = || key.clone();
            let listing = |span| Listing { span, limit: Some(5), is_hex: true };
            let undoing = Undoing {
                prefix: k(),
                after: 1,
                until: Some(2),
                is_dry_run: true,
                overwrites: true,
                is_forced: true,
            };
            for command in [
                Command::Set { key: k(), value: k(), ttl: None },
                Command::Set { key: k(), value: Bytes::new(), ttl: Some(time) },
                Command::Get { key: k(), is_local: true },
                Command::Delete { key: k() },
                Command::Cas { key: k(), old: Some(k()), new: k() },
                Command::Add { key: k(), by: -3 },
                Command::Batch(vec![Op::set(k(), k())]),
                Command::Expire { key: k(), expiry: Timestamp::from_millis(7).into() },
                Command::History { key: k(), limit: None },
                Command::Page(listing(Span::Prefix(k()))),
                Command::Pages { listing: listing(Span::Between(k(), k())), has_ttls: true },
                Command::Changes { prefix: k(), after: Some(7.into()), within: Duration::ZERO },
                Command::Queue { prefix: k(), limit: 3 },
                Command::DeletePrefix { prefix: k(), saves_copy: false, is_dry_run: true },
                Command::LocateBeginning { prefix: k(), earliest: 1, until: 2 },
                Command::Undo(undoing),
                Command::Export { prefix: k(), is_local: true },
                Command::Backup,
                Command::Lock { name: k(), wait: time },
                Command::ForceUnlock { name: k(), token: Some(7) },
                Command::Usage { prefix: k() },
                Command::Time { resets: true },
                Command::Change(MemberChange::Reconfigure { members: vec![member.clone(); 2] }),
                Command::Recover,
                Command::InitFrom { timeout: Some(time), lock_wait: Some(Duration::ZERO) },
            ] {
                assert_eq!(Command::of_line(command.line().as_bytes()), Ok(command));
            }
        }
    }

    #[test]
    fn a_line_that_could_be_meant_otherwise_is_refused() {
        for line in [
            r#"["delete","--prefix","--","a","b"]"#,
            r#"["delete","--prefix","--",""]"#,
            r#"["delete","--later","--","a"]"#,
            r#"["recover"]"#,
            "backup /etc/passwd",
            "quit",
            "",
        ] {
            let cause = Command::of_line(line.as_bytes()).map_err(|failed| failed.cause);
            assert_eq!(cause, Err(Cause::Lacking), "{line}");
        }
    }
}
