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

use super::call::with_lookalike;
use super::row::Action;
use super::table::TABLE;
use super::{Arguments, syntax};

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
    /// The user has confirmed that data may be lost.
    Recover,
    Reload,
    Help,
    Quit,
}

/// Each command with its arguments, its purpose and its answer.
pub const COMMANDS: [[&str; 3]; 35] = {
    let (mut commands, mut count, mut rows) = ([[""; 3]; 35], 0, TABLE);
    while let [row, rest @ ..] = rows {
        if row.is_request() {
            commands[count] = [row.form, row.does, row.answers];
            count += 1;
        }
        rows = rest;
    }
    assert!(count == commands.len());
    commands
};

impl Request {
    /// Parses a line. Returns `None` for a blank line, and for a comment, which begins with `#`.
    ///
    /// # Errors
    /// What is wrong with the line.
    pub fn parse(line: &[u8]) -> Result<Option<Request>, String> {
        let make = |given: Arguments| {
            if let Action::Request(make) = given.row.action { Some(make(&given)) } else { None }
        };
        let request = syntax::read_request(line).and_then(|given| Ok(given.and_then(make).transpose()?));
        request.map_err(|mistake| with_lookalike(mistake, line).why)
    }
}

pub(super) fn cas(given: &Arguments) -> Result<Request, String> {
    Ok(Request::Cas {
        key: given.bytes(0),
        old: Some(given.bytes(1)).filter(|old| old != b"-"),
        new: given.bytes(2),
    })
}

pub(super) fn expire(given: &Arguments) -> Result<Request, String> {
    let expiry = if given.bytes(1) == b"never" { Expiry::Never } else { given.ttl(1)?.into() };
    Ok(Request::Expire { key: given.bytes(0), expiry })
}

pub(super) fn range(given: &Arguments) -> Result<Request, String> {
    match KeyRange::between(given.bytes(0), given.bytes(1)) {
        range if range.is_reversed() => Err("the range ends before it starts: exchange FROM and TO".into()),
        range => Ok(Request::Scan { range, limit: given.number(2) }),
    }
}

/// The longest time that `changes` waits.
const MAX_SECONDS: u64 = 3600;

pub(super) fn changes(given: &Arguments) -> Result<Request, String> {
    let after = given.text(1).filter(|text| text != "now").map(|text| text.parse::<Position>());
    let after = after.transpose().map_err(|error| error.to_string())?;
    match given.text(2).map_or(Ok(0), |_| given.parsed(2))? {
        seconds @ ..=MAX_SECONDS => {
            Ok(Request::Changes { range: given.prefix(), after, within: Duration::from_secs(seconds) })
        }
        _ => Err(format!("SECONDS is at most {MAX_SECONDS}")),
    }
}

pub(super) fn transfer(given: &Arguments) -> Result<Request, String> {
    let to = given.text(0).map(|id| NodeId::new(&id)).transpose().map_err(|error| error.to_string())?;
    Ok(Request::Transfer { to })
}

/// Makes a change of the members.
pub(super) fn change(given: &Arguments) -> Result<Request, String> {
    let named: Result<Vec<Member>, ConfigError> =
        given.text(0).unwrap_or_default().split_ascii_whitespace().map(str::parse).collect();
    let named = named.map_err(|error| error.to_string())?;
    Ok(Request::Change(match (given.row.name(), &named[..]) {
        ("add", [member]) => MemberChange::AddLearner { member: member.clone() },
        ("promote", [Member { node, address: None }]) => MemberChange::Promote { node: node.clone() },
        ("remove", [Member { node, address: None }]) => MemberChange::Remove { node: node.clone() },
        ("address", [Member { node, address: Some(address) }]) => {
            MemberChange::UpdateAddress { node: node.clone(), address: address.clone() }
        }
        ("reconfigure", _) => MemberChange::Reconfigure { members: named },
        _ => return Err(given.row.wrong_form()),
    }))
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
            ("transfer a b", "transfer [ID]"),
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
            let form = form.replace(" [LIMIT]", "").replace(" [SECONDS]", "").replace("[ID]", "ID");
            let form = form.replace("SECONDS|never", "never").replace("SECONDS", "5");
            assert!(Request::parse(form.as_bytes()).is_ok_and(|request| request.is_some()), "{form}");
        }
    }
}
