//! The syntax of commands. Each is one line.
//!
//! Lines are bytes. Keys and expected values are words without spaces and tabs. The value of `set` and `cas`
//! is the rest of the line after one space or tab, unchanged; it may be empty, and cannot contain a line
//! break. A carriage return at the end of a line belongs to the line break, and a byte order mark at its
//! beginning is ignored.
//!
//! Use `quoted` for any other key: after it, the key is a JSON string, as `state` prints it.

use std::time::Duration;

use diskeyval_proto::{Batch, ConfigError, Expiry, KeyRange, Member, MemberChange, NodeId, Position};

use super::{batch, expiry, text};
use crate::describe_lookalike;

/// A parsed command. This enum gets no further variants; [`Command`](super::Command) does.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // [`COMMANDS`] says what each does.
pub enum Request {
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
    Unlock {
        name: Vec<u8>,
    },
    /// The user has confirmed that data may be lost.
    Recover,
    Reload,
    Help,
    Quit,
}

/// Each command with its arguments, its purpose and its answer.
pub const COMMANDS: [[&str; 3]; 36] = [
    ["set K V", "gives K the value V (the rest of the line)", "ok REVISION"],
    ["get K", "reads K, linearizable", "value V | absent"],
    ["getlocal K", "reads K as this node knows it, which may be behind", "value V | absent"],
    ["delete K", "removes K", "ok REVISION found | ok REVISION absent"],
    ["cas K OLD NEW", "sets K to NEW if it is OLD (-: absent)", "ok REVISION | mismatch REVISION|absent"],
    ["add K BY", "adds BY to the number in K", "ok REVISION VALUE"],
    ["batch JSON", "all of these, or none: [{\"set\":\"K\",\"value\":\"V\"},{\"delete\":\"K\"}]", "JSON"],
    ["setex SECONDS K V", "gives K the value V, and deletes K after that time", "ok REVISION"],
    ["expire K SECONDS|never", "changes when K expires", "ok REVISION found | ok REVISION absent"],
    ["ttl K", "the time to live (TTL) that K has left", "ttl SECONDS | ttl none | absent"],
    ["lock K SECONDS", "waits that long for the lock K, and holds it until `unlock` or `quit`", "ok TOKEN"],
    ["unlock K", "releases the lock K", "ok TOKEN"],
    ["scan PREFIX [LIMIT]", "keys with this prefix (\"\": all) and their values, 1000 at most", "JSON"],
    ["range FROM TO [LIMIT]", "keys from FROM on and before TO", "JSON"],
    ["count PREFIX", "number of keys with this prefix", "count N"],
    ["changes PREFIX POSITION [SECONDS]", "updates since POSITION (now), or waits for one", "JSON"],
    ["watch PREFIX", "shows each update, until Enter (at a terminal)", ""],
    ["backup FILE", "writes all keys to a new file (-: stdout of `ctl`)", "ok REVISION"],
    ["quoted COMMAND \"K\"", "one of these, with K as `state` shows it", "as COMMAND"],
    ["state", "all keys and values as this node knows them", "JSON"],
    ["peers", "the other nodes that it was started with", "JSON"],
    ["members", "the members as this node knows them", "JSON"],
    ["leader", "the leader, if one is known", "JSON"],
    ["status", "what this node knows, and what that comes to", "JSON"],
    ["metrics", "the counters of this node", "JSON"],
    ["snapshot", "writes a snapshot of the state now", "ok REVISION"],
    ["transfer ID", "transfers leadership to ID, or to the most up-to-date voter", "ok"],
    ["add ID[=HOST:PORT]", "ID is brought up to date, and does not vote", "ok REVISION"],
    ["promote ID", "ID votes, once it has caught up", "ok REVISION"],
    ["remove ID", "ID is no member any more, and ends", "ok REVISION"],
    ["reconfigure ID[=HOST:PORT]...", "these vote, and no others", "ok REVISION"],
    ["address ID=HOST:PORT", "ID is dialled there", "ok REVISION"],
    [
        "recover --accept-data-loss",
        "forces a new cluster from this node: only if a majority is lost for good",
        "ok REVISION",
    ],
    ["reload", "reads the files of certificates and passwords now", "ok"],
    ["help", "this", ""],
    ["quit", "ends the node in order", "bye"],
];

impl Request {
    /// Parses a line. Returns `None` for a blank line, and for a comment, which begins with `#`.
    ///
    /// # Errors
    /// What is wrong with the line.
    pub fn parse(line: &[u8]) -> Result<Option<Request>, String> {
        Request::parse_line(line).map_err(|why| {
            let text = String::from_utf8_lossy(line.strip_prefix(b"\xef\xbb\xbf").unwrap_or(line));
            let lookalike =
                (1..).zip(text.chars()).find_map(|(column, char)| Some((column, describe_lookalike(char)?)));
            lookalike.map_or(why.clone(), |(column, what)| format!("{why}; column {column} has {what}"))
        })
    }

    fn parse_line(line: &[u8]) -> Result<Option<Request>, String> {
        let line = line.strip_suffix(b"\r").unwrap_or(line);
        // Files that were saved on Windows begin with a byte order mark, and may have been joined.
        let line = line.strip_prefix(b"\xef\xbb\xbf").unwrap_or(line);
        let (name, rest) = word(line);
        let request = match name {
            b"" | [b'#', ..] => return Ok(None),
            b"set" => {
                let (key, value) = word(rest.unwrap_or_default());
                match value {
                    Some(value) if !key.is_empty() => Request::Set { key: key.into(), value: value.into() },
                    _ => {
                        return Err(usage_error("set K V") + "; `setfile K FILE` takes the value from a file");
                    }
                }
            }
            b"get" => Request::Get { key: one(rest, "get K")? },
            b"getlocal" => Request::GetLocal { key: one(rest, "getlocal K")? },
            b"delete" => Request::Delete { key: one(rest, "delete K")? },
            b"cas" => {
                let (key, rest) = word(rest.unwrap_or_default());
                let (old, new) = word(rest.unwrap_or_default());
                let Some(new) = new.filter(|_| !old.is_empty()) else {
                    return Err(usage_error("cas K OLD NEW"));
                };
                let old = (old != b"-").then(|| old.into());
                Request::Cas { key: key.into(), old, new: new.into() }
            }
            b"scan" => {
                let (prefix, limit) = prefix(rest, "scan PREFIX [LIMIT]")?;
                Request::Scan { range: prefix, limit: number(limit, "scan PREFIX [LIMIT]")? }
            }
            b"range" => {
                let form = "range FROM TO [LIMIT]";
                let (from, rest) = word(rest.unwrap_or_default());
                let (to, limit) = word(rest.unwrap_or_default());
                if from.is_empty() || to.is_empty() {
                    return Err(usage_error(form));
                }
                let range = KeyRange::between(from, to);
                if range.is_reversed() {
                    return Err("the range ends before it starts: exchange FROM and TO".to_owned());
                }
                Request::Scan { range, limit: number(limit, form)? }
            }
            b"count" => match prefix(rest, "count PREFIX")? {
                (range, None) => Request::Count { range },
                (_, Some(_)) => return Err(usage_error("count PREFIX")),
            },
            b"changes" => changes(rest)?,
            b"watch" => match prefix(rest, "watch PREFIX")? {
                (range, None) => Request::Watch { range },
                (_, Some(_)) => return Err(usage_error("watch PREFIX")),
            },
            b"backup" => match String::from_utf8(skip_blanks(rest.unwrap_or_default()).to_vec()) {
                Ok(file) if !file.is_empty() => Request::Backup { file },
                Ok(_) => return Err(usage_error("backup FILE")),
                Err(_) => return Err("the name of the file has to be UTF-8".to_owned()),
            },
            b"quoted" => quoted(rest.unwrap_or_default())?,
            b"state" => none(Request::State, rest, "state")?,
            b"peers" => none(Request::Peers, rest, "peers")?,
            b"members" => none(Request::Members, rest, "members")?,
            b"leader" => none(Request::Leader, rest, "leader")?,
            b"status" => none(Request::Status, rest, "status")?,
            b"metrics" => none(Request::Metrics, rest, "metrics")?,
            b"snapshot" => none(Request::Snapshot, rest, "snapshot")?,
            b"transfer" => Request::Transfer { to: node(rest)? },
            b"setex" => {
                let (given, rest) = word(rest.unwrap_or_default());
                let (key, value) = word(rest.unwrap_or_default());
                match value {
                    Some(value) if !key.is_empty() => {
                        let ttl = expiry::seconds(given)?;
                        Request::SetExpiring { key: key.into(), value: value.into(), ttl }
                    }
                    _ => return Err(usage_error("setex SECONDS K V")),
                }
            }
            b"expire" => match two(rest, "expire K SECONDS|never")? {
                (key, b"never") => Request::Expire { key, expiry: Expiry::Never },
                (key, given) => Request::Expire { key, expiry: expiry::seconds(given)?.into() },
            },
            b"ttl" => Request::Ttl { key: one(rest, "ttl K")? },
            b"lock" => {
                let (name, given) = two(rest, "lock K SECONDS")?;
                Request::Lock { name, ttl: expiry::seconds(given)? }
            }
            b"unlock" => Request::Unlock { name: one(rest, "unlock K")? },
            b"batch" => Request::Batch(batch::parse(rest.unwrap_or_default())?),
            b"add" if let Some((key, by)) = addition(rest) => Request::Add { key, by },
            b"add" | b"promote" | b"remove" | b"reconfigure" | b"address" => {
                Request::Change(change(name, rest.unwrap_or_default())?)
            }
            b"recover" if one(rest, "").is_ok_and(|word| word == b"--accept-data-loss") => Request::Recover,
            b"recover" => {
                let why = "what a lost majority has acknowledged and this node does not hold is gone then";
                return Err(format!("{}: {why}", usage_error("recover --accept-data-loss")));
            }
            b"reload" => none(Request::Reload, rest, "reload")?,
            b"help" => none(Request::Help, rest, "help")?,
            b"quit" => none(Request::Quit, rest, "quit")?,
            _ => {
                let shown: String = String::from_utf8_lossy(name).chars().take(40).collect();
                return Err(format!("{shown:?} is no command: `help` lists them"));
            }
        };
        Ok(Some(request))
    }
}

/// Returns the first word, and what follows the space or tab that ends it, if there is one.
fn word(line: &[u8]) -> (&[u8], Option<&[u8]>) {
    let line = skip_blanks(line);
    match line.iter().position(is_blank) {
        Some(end) => (&line[..end], Some(&line[end + 1..])),
        None => (line, None),
    }
}

/// Returns the only word.
fn one(rest: Option<&[u8]>, form: &str) -> Result<Vec<u8>, String> {
    let (key, rest) = word(rest.unwrap_or_default());
    let more = rest.is_some_and(|rest| !skip_blanks(rest).is_empty());
    if key.is_empty() || more { Err(usage_error(form)) } else { Ok(key.into()) }
}

/// Returns the only two words.
fn two<'l>(rest: Option<&'l [u8]>, form: &str) -> Result<(Vec<u8>, &'l [u8]), String> {
    let (key, rest) = word(rest.unwrap_or_default());
    let (second, rest) = word(rest.unwrap_or_default());
    let more = rest.is_some_and(|rest| !skip_blanks(rest).is_empty());
    if second.is_empty() || more { Err(usage_error(form)) } else { Ok((key.into(), second)) }
}

/// Parses a command with a quoted key.
fn quoted(rest: &[u8]) -> Result<Request, String> {
    let wrong = || {
        "the form of this command is `quoted COMMAND \"K\" ...`, with K in quotation marks as `state` shows it".to_owned()
    };
    let (name, rest) = word(rest);
    let rest = skip_blanks(rest.unwrap_or_default());
    let mut strings = serde_json::Deserializer::from_slice(rest).into_iter::<String>();
    let given = strings.next().and_then(Result::ok).and_then(|name| text::named(&name)).ok_or_else(wrong)?;
    let rest = &rest[strings.byte_offset()..];
    if !rest.first().is_none_or(is_blank) {
        return Err(wrong());
    }
    // The rest has the normal syntax, so it is parsed with a placeholder for the key.
    let mut request = Request::parse(&[name, b" K", rest].concat())?;
    match &mut request {
        Some(
            Request::Set { key, .. }
            | Request::Get { key }
            | Request::GetLocal { key }
            | Request::Delete { key }
            | Request::Add { key, .. }
            | Request::Expire { key, .. }
            | Request::Ttl { key }
            | Request::Lock { name: key, .. }
            | Request::Unlock { name: key }
            | Request::Cas { key, .. },
        ) => *key = given,
        Some(
            Request::Scan { range, .. }
            | Request::Count { range }
            | Request::Changes { range, .. }
            | Request::Watch { range },
        ) if name != b"range" => *range = KeyRange::prefix(given),
        _ => return Err(wrong()),
    }
    request.ok_or_else(wrong)
}

/// Returns a key and the number to add to it, unless the line names a new member.
fn addition(rest: Option<&[u8]>) -> Option<(Vec<u8>, i64)> {
    let (key, rest) = word(rest?);
    let (by, rest) = word(rest?);
    let is_all = skip_blanks(rest.unwrap_or_default()).is_empty();
    let by = std::str::from_utf8(by).ok()?.parse().ok()?;
    is_all.then(|| (key.into(), by))
}

/// Returns the only name, or `None` if there is none.
fn node(rest: Option<&[u8]>) -> Result<Option<NodeId>, String> {
    if skip_blanks(rest.unwrap_or_default()).is_empty() {
        return Ok(None);
    }
    let id = one(rest, "transfer ID")?;
    NodeId::new(&String::from_utf8_lossy(&id)).map(Some).map_err(|error| error.to_string())
}

/// Parses a change of the members.
fn change(name: &[u8], rest: &[u8]) -> Result<MemberChange, String> {
    let rest = String::from_utf8_lossy(rest);
    let named: Vec<Member> = rest
        .split_ascii_whitespace()
        .map(str::parse)
        .collect::<Result<_, _>>()
        .map_err(|error: ConfigError| error.to_string())?;
    match (name, &named[..]) {
        (b"add", [member]) => Ok(MemberChange::AddLearner { member: member.clone() }),
        (b"add", _) => Err(usage_error("add ID[=HOST:PORT]` for a member, and `add K BY")),
        (b"promote", [Member { node, address: None }]) => Ok(MemberChange::Promote { node: node.clone() }),
        (b"promote", _) => Err(usage_error("promote ID")),
        (b"remove", [Member { node, address: None }]) => Ok(MemberChange::Remove { node: node.clone() }),
        (b"remove", _) => Err(usage_error("remove ID")),
        (b"address", [Member { node, address: Some(address) }]) => {
            Ok(MemberChange::UpdateAddress { node: node.clone(), address: address.clone() })
        }
        (b"address", _) => Err(usage_error("address ID=HOST:PORT")),
        (_, []) => Err(format!(
            "{}, and names every voter that is to be",
            usage_error("reconfigure ID[=HOST:PORT]...")
        )),
        (_, _) => Ok(MemberChange::Reconfigure { members: named }),
    }
}

/// The longest time that `changes` waits.
const MAX_SECONDS: u64 = 3600;

fn changes(rest: Option<&[u8]>) -> Result<Request, String> {
    let form = "changes PREFIX POSITION [SECONDS]";
    let (range, rest) = prefix(rest, form)?;
    let (position, seconds) = word(rest.unwrap_or_default());
    let after = match String::from_utf8_lossy(position).as_ref() {
        "" => return Err(format!("{}; `now` is the present position", usage_error(form))),
        "now" => None,
        text => Some(text.parse::<Position>().map_err(|error| error.to_string())?),
    };
    let seconds = number(seconds, form)?.unwrap_or(0);
    let within = u64::try_from(seconds).ok().filter(|seconds| *seconds <= MAX_SECONDS);
    let within = within.ok_or_else(|| format!("SECONDS is at most {MAX_SECONDS}"))?;
    Ok(Request::Changes { range, after, within: Duration::from_secs(within) })
}

/// Returns the keys with the given prefix, and the rest of the line. `""` stands for the empty prefix.
fn prefix<'l>(rest: Option<&'l [u8]>, form: &str) -> Result<(KeyRange, Option<&'l [u8]>), String> {
    let (prefix, rest) = word(rest.unwrap_or_default());
    let range = match prefix {
        b"" => return Err(format!("{}; `\"\"` stands for all keys", usage_error(form))),
        br#""""# => KeyRange::all(),
        prefix => KeyRange::prefix(prefix),
    };
    Ok((range, rest.filter(|rest| !skip_blanks(rest).is_empty())))
}

/// Returns the only number in the rest of a line, if there is a rest.
fn number(rest: Option<&[u8]>, form: &str) -> Result<Option<usize>, String> {
    let (number, rest) = word(rest.unwrap_or_default());
    let number = String::from_utf8_lossy(number);
    if number.is_empty() {
        return Ok(None);
    }
    let is_last = skip_blanks(rest.unwrap_or_default()).is_empty();
    let parsed = number.parse().ok().filter(|_| is_last && number.bytes().all(|byte| byte.is_ascii_digit()));
    parsed.map(Some).ok_or_else(|| usage_error(form))
}

fn none(request: Request, rest: Option<&[u8]>, form: &str) -> Result<Request, String> {
    if skip_blanks(rest.unwrap_or_default()).is_empty() { Ok(request) } else { Err(usage_error(form)) }
}

fn usage_error(form: &str) -> String {
    let key = if form.contains('K') { ", and K holds no space" } else { "" };
    format!("the form of this command is `{form}`{key}")
}

fn skip_blanks(line: &[u8]) -> &[u8] {
    &line[line.iter().take_while(|byte| is_blank(byte)).count()..]
}

fn is_blank(byte: &u8) -> bool {
    matches!(byte, b' ' | b'\t')
}

#[cfg(test)]
mod tests {

    use super::*;

    fn parsed(line: &str) -> Request {
        Request::parse(line.as_bytes()).expect(line).expect(line)
    }

    fn set(key: &str, value: &str) -> Request {
        Request::Set { key: key.into(), value: value.into() }
    }

    fn cas(key: &str, old: Option<&str>, new: &str) -> Request {
        Request::Cas { key: key.into(), old: old.map(Into::into), new: new.into() }
    }

    #[test]
    fn a_value_is_the_rest_of_the_line() {
        assert_eq!(parsed("set k v"), set("k", "v"));
        assert_eq!(parsed("  set\tk  two  words \r"), set("k", " two  words "));
        assert_eq!(parsed("set k "), set("k", ""));
        assert_eq!(parsed("cas k - a b"), cas("k", None, "a b"));
        assert_eq!(parsed("cas k a -"), cas("k", Some("a"), "-"));
        assert_eq!(parsed("cas k a "), cas("k", Some("a"), ""));
    }

    #[test]
    fn keys_can_expire_and_locks_have_names() {
        let ttl = Duration::from_millis(1500);
        let set = Request::SetExpiring { key: "k".into(), value: "two words".into(), ttl };
        assert_eq!(parsed("setex 1.5 k two words"), set);
        assert_eq!(parsed("expire k 1.5"), Request::Expire { key: "k".into(), expiry: ttl.into() });
        assert_eq!(parsed("expire k never"), Request::Expire { key: "k".into(), expiry: Expiry::Never });
        assert_eq!(parsed(r#"quoted ttl "a b""#), Request::Ttl { key: "a b".into() });
        assert_eq!(parsed("lock jobs 1.5 "), Request::Lock { name: "jobs".into(), ttl });
        for (line, why) in [
            ("setex 5 k", "`setex SECONDS K V`"),
            ("setex k 5 v", "SECONDS is a number"),
            ("expire k", "`expire K SECONDS|never`"),
            ("expire k 5 6", "`expire K SECONDS|never`"),
            ("lock k 0", "between 0.01 and"),
            ("unlock", "`unlock K`"),
        ] {
            let error = Request::parse(line.as_bytes()).expect_err(line);
            assert!(error.contains(why), "{line}: {error}");
        }
    }

    #[test]
    fn a_byte_order_mark_is_no_part_of_a_command() {
        assert_eq!(parsed("\u{feff}set k v\r"), set("k", "v"));
        assert_eq!(Request::parse(b"\xef\xbb\xbf\r"), Ok(None));
    }

    #[test]
    fn a_mistake_that_cannot_be_seen_is_named_with_its_column() {
        for (line, column) in [
            ("get\u{a0}k", "column 4 has a non-breaking space"),
            ("\u{feff}set\u{a0}k v", "column 4 has a non-breaking space"),
            ("set k\u{202f}v", "column 6 has a non-breaking space"),
            ("batch [{\u{201c}delete\u{201d}:\"a\"}]", "column 9 has a typographic quotation mark"),
            ("recover \u{2013}\u{2013}accept-data-loss", "column 9 has a dash"),
        ] {
            let error = Request::parse(line.as_bytes()).expect_err(line);
            assert!(error.contains(column), "{line}: {error}");
        }
        // Elsewhere they are what somebody wants to store.
        assert_eq!(parsed("set k a\u{a0}b"), set("k", "a\u{a0}b"));
    }

    #[test]
    fn keys_and_values_may_be_any_bytes() {
        let request = Request::parse(b"get \xff\0").expect("a command");
        assert_eq!(request, Some(Request::Get { key: vec![0xff, 0] }));
    }

    #[test]
    fn quoted_keys_have_the_syntax_in_which_they_are_printed() {
        let get = |key: &[u8]| Request::Get { key: key.into() };
        assert_eq!(parsed(r#"quoted get "k""#), get(b"k"));
        assert_eq!(parsed(r#"quoted get  "two words\\n" "#), get(br"two words\n"));
        assert_eq!(parsed(r#"quoted get "\\xff""#), get(b"\xff"));
        assert_eq!(parsed(r#"quoted get "\\\\xff""#), get(br"\xff"));
        assert_eq!(parsed(r#"quoted set "a b" c "d""#), set("a b", r#"c "d""#));
        assert_eq!(parsed(r#"quoted cas "a b" - c"#), cas("a b", None, "c"));
        for line in ["quoted", "quoted get", "quoted get k", r#"quoted get "k"#, r#"quoted get "k"l"#] {
            assert!(Request::parse(line.as_bytes()).is_err_and(|why| why.contains("`state`")), "{line}");
        }
        for line in
            [r#"quoted get "k" l"#, r#"quoted state "k""#, r#"quoted quoted get "k""#, r#"quoted set "k""#]
        {
            assert!(Request::parse(line.as_bytes()).is_err(), "{line}");
        }
    }

    #[test]
    fn a_successor_has_a_name_or_none() {
        let id = NodeId::new("n-2").expect("a name");
        assert_eq!(parsed("transfer n-2 "), Request::Transfer { to: Some(id) });
        assert_eq!(parsed("transfer "), Request::Transfer { to: None });
        let error = Request::parse(b"transfer client").expect_err("reserved");
        assert!(error.contains("\"client\" is no node id"), "{error}");
    }

    #[test]
    fn changes_of_members_are_parsed() {
        let member = |text: &str| text.parse::<Member>().expect(text);
        let n4 = NodeId::new("n4").expect("a name");
        let changes = [
            ("add n4=[::1]:8054", MemberChange::AddLearner { member: member("n4=[::1]:8054") }),
            ("add n4", MemberChange::AddLearner { member: member("n4") }),
            ("promote n4", MemberChange::Promote { node: n4.clone() }),
            ("remove n4", MemberChange::Remove { node: n4 }),
            (
                "reconfigure n1  n4=h:1\t",
                MemberChange::Reconfigure { members: vec![member("n1"), member("n4=h:1")] },
            ),
        ];
        for (line, change) in changes {
            assert_eq!(parsed(line), Request::Change(change), "{line}");
        }
        for (line, said) in [
            ("add n4=host", "there is no port"),
            ("add n 4=host:1", "`add ID[=HOST:PORT]`"),
            ("add", "`add ID[=HOST:PORT]`"),
            ("promote n4=h:1", "`promote ID`"),
            ("promote", "`promote ID`"),
            ("remove n4 n5", "`remove ID`"),
            ("remove client", "reserved"),
            ("reconfigure", "every voter"),
            ("reconfigure n1 \u{e9}", "is no node id"),
            ("address n4", "`address ID=HOST:PORT`"),
        ] {
            let error = Request::parse(line.as_bytes()).expect_err(line);
            assert!(error.contains(said), "{line}: {error}");
        }
    }

    #[test]
    fn a_syntax_error_shows_the_correct_form() {
        for (line, form) in [
            ("set", "set K V"),
            ("set k", "set K V"),
            ("set  ", "set K V"),
            ("get", "get K"),
            ("get a b", "get K"),
            ("getlocal ", "getlocal K"),
            ("delete a b", "delete K"),
            ("cas k", "cas K OLD NEW"),
            ("cas k -", "cas K OLD NEW"),
            ("state all", "state"),
            ("quit now", "quit"),
            ("transfer a b", "transfer ID"),
            ("recover", "recover --accept-data-loss"),
            ("recover now", "recover --accept-data-loss"),
        ] {
            let error = Request::parse(line.as_bytes()).expect_err(line);
            assert!(error.contains(&format!("`{form}`")), "{line}: {error}");
        }
        let error = Request::parse(b"SET k v\x07").expect_err("unknown");
        assert!(error.contains("\"SET\" is no command") && error.contains("`help`"), "{error}");
    }

    #[test]
    fn a_blank_line_is_nothing() {
        for line in ["", " ", "\t\r", "\r"] {
            assert_eq!(Request::parse(line.as_bytes()), Ok(None), "{line:?}");
        }
    }

    #[test]
    fn ranges_are_prefixes_or_have_two_ends() {
        let scan = |range, limit| Request::Scan { range, limit };
        assert_eq!(parsed("scan user/ 10 "), scan(KeyRange::prefix("user/"), Some(10)));
        assert_eq!(parsed("scan \"\""), scan(KeyRange::all(), None));
        assert_eq!(parsed("range a b"), scan(KeyRange::between("a", "b"), None));
        assert_eq!(parsed(r#"quoted scan "two words" 3"#), scan(KeyRange::prefix("two words"), Some(3)));
        assert_eq!(parsed("count a"), Request::Count { range: KeyRange::prefix("a") });
        let (range, within) = (KeyRange::prefix("a"), Duration::from_secs(2));
        let changes = Request::Changes { range: range.clone(), after: Some(7.into()), within };
        assert_eq!(parsed("changes a 7 2"), changes);
        let within = Duration::ZERO;
        assert_eq!(parsed("changes a now"), Request::Changes { range, after: None, within });
        assert_eq!(parsed("backup two words"), Request::Backup { file: "two words".into() });
        for (line, said) in [
            ("scan", "stands for all keys"),
            ("scan a -1", "`scan PREFIX [LIMIT]`"),
            ("scan a 1 2", "`scan PREFIX [LIMIT]`"),
            ("range b a", "exchange FROM and TO"),
            ("range a", "`range FROM TO [LIMIT]`"),
            ("count a b", "`count PREFIX`"),
            ("changes a", "`now`"),
            ("changes a b", "is not a position"),
            ("changes a now 9999", "at most 3600"),
            ("backup ", "`backup FILE`"),
            (r#"quoted range "a" b"#, "`state`"),
        ] {
            let error = Request::parse(line.as_bytes()).expect_err(line);
            assert!(error.contains(said), "{line}: {error}");
        }
    }

    #[test]
    fn the_list_of_commands_matches_the_parser() {
        for [form, ..] in COMMANDS {
            let form = form.replace("[=HOST:PORT]", "").replace("HOST:PORT", "h:1").replace("...", "");
            let form = form.replace("COMMAND", "get").replace("POSITION", "now");
            let form = form.replace("BY", "1").replace("JSON", r#"[{"delete":"K"}]"#);
            let form = form.replace(" [LIMIT]", "").replace(" [SECONDS]", "");
            let form = form.replace("SECONDS|never", "never").replace("SECONDS", "5");
            assert!(Request::parse(form.as_bytes()).is_ok_and(|request| request.is_some()), "{form}");
        }
    }
}
