use super::*;

fn parsed(line: &str) -> Command {
    Command::parse(line.as_bytes()).expect(line).expect(line)
}

fn set(key: &str, value: &str) -> Command {
    Command::Set { key: key.into(), value: value.into() }
}

fn cas(key: &str, old: Option<&str>, new: &str) -> Command {
    Command::Cas { key: key.into(), old: old.map(Into::into), new: new.into() }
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
    let set = Command::SetExpiring { key: "k".into(), value: "two words".into(), ttl };
    assert_eq!(parsed("setex 1.5 k two words"), set);
    assert_eq!(parsed("expire k 1.5"), Command::Expire { key: "k".into(), expiry: ttl.into() });
    assert_eq!(
        parsed("expire k never"),
        Command::Expire { key: "k".into(), expiry: Expiry::Never }
    );
    assert_eq!(parsed(r#"quoted ttl "a b""#), Command::Ttl { key: "a b".into() });
    assert_eq!(parsed("lock jobs 1.5 "), Command::Lock { name: "jobs".into(), ttl });
    for (line, why) in [
        ("setex 5 k", "`setex SECONDS K V`"),
        ("setex k 5 v", "SECONDS is a number"),
        ("expire k", "`expire K SECONDS|never`"),
        ("expire k 5 6", "`expire K SECONDS|never`"),
        ("lock k 0", "between 0.01 and"),
    ] {
        let error = Command::parse(line.as_bytes()).expect_err(line);
        assert!(error.contains(why), "{line}: {error}");
    }
}

#[test]
fn a_byte_order_mark_is_no_part_of_a_command() {
    assert_eq!(parsed("\u{feff}set k v\r"), set("k", "v"));
    assert_eq!(Command::parse(b"\xef\xbb\xbf\r"), Ok(None));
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
        let error = Command::parse(line.as_bytes()).expect_err(line);
        assert!(error.contains(column), "{line}: {error}");
    }
    // Elsewhere they are what somebody wants to store.
    assert_eq!(parsed("set k a\u{a0}b"), set("k", "a\u{a0}b"));
}

#[test]
fn keys_and_values_may_be_any_bytes() {
    let request = Command::parse(b"get \xff\0").expect("a command");
    assert_eq!(request, Some(Command::Get { key: vec![0xff, 0] }));
}

#[test]
fn quoted_keys_have_the_syntax_in_which_they_are_printed() {
    let get = |key: &[u8]| Command::Get { key: key.into() };
    assert_eq!(parsed(r#"quoted get "k""#), get(b"k"));
    assert_eq!(parsed(r#"quoted get  "two words\\n" "#), get(br"two words\n"));
    assert_eq!(parsed(r#"quoted get "\\xff""#), get(b"\xff"));
    assert_eq!(parsed(r#"quoted get "\\\\xff""#), get(br"\xff"));
    assert_eq!(parsed(r#"quoted set "a b" c "d""#), set("a b", r#"c "d""#));
    assert_eq!(parsed(r#"quoted cas "a b" - c"#), cas("a b", None, "c"));
    for line in ["quoted", "quoted get", "quoted get k", r#"quoted get "k"#, r#"quoted get "k"l"#] {
        assert!(
            Command::parse(line.as_bytes()).is_err_and(|why| why.contains("`state`")),
            "{line}"
        );
    }
    for line in [
        r#"quoted get "k" l"#,
        r#"quoted state "k""#,
        r#"quoted quoted get "k""#,
        r#"quoted set "k""#,
    ] {
        assert!(Command::parse(line.as_bytes()).is_err(), "{line}");
    }
}

#[test]
fn a_successor_has_a_name_or_none() {
    let id = NodeId::new("n-2").expect("a name");
    assert_eq!(parsed("transfer n-2 "), Command::Transfer { to: Some(id) });
    assert_eq!(parsed("transfer "), Command::Transfer { to: None });
    let error = Command::parse(b"transfer client").expect_err("reserved");
    assert!(error.contains("\"client\" is no node id"), "{error}");
}

#[test]
fn changes_of_members_are_parsed() {
    let member = |text: &str| text.parse::<Member>().expect(text);
    let n4 = NodeId::new("n4").expect("a name");
    let changes = [
        ("add n4=[::1]:8054", MemberChange::AddLearner { member: member("n4=[::1]:8054") }),
        ("add --no-address n4", MemberChange::AddLearner { member: member("n4") }),
        ("promote n4", MemberChange::Promote { node: n4.clone() }),
        ("remove n4", MemberChange::Remove { node: n4 }),
        (
            "reconfigure n1  n4=h:1\t",
            MemberChange::Reconfigure { members: vec![member("n1"), member("n4=h:1")] },
        ),
    ];
    for (line, change) in changes {
        assert_eq!(parsed(line), Command::Change(change), "{line}");
    }
    for (line, said) in [
        ("add n4=host", "there is no port"),
        ("add n 4=host:1", "`add ID=HOST:PORT`"),
        ("add", "`add ID=HOST:PORT`"),
        ("promote n4=h:1", "`promote ID`"),
        ("promote", "`promote ID`"),
        ("remove n4 n5", "`remove ID`"),
        ("remove client", "reserved"),
        ("reconfigure", "every voter"),
        ("reconfigure n1 \u{e9}", "is no node id"),
        ("address n4", "`address ID=HOST:PORT`"),
    ] {
        let error = Command::parse(line.as_bytes()).expect_err(line);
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
        ("shutdown now", "shutdown"),
        ("transfer a b", "transfer [ID]"),
        ("recover", "recover --accept-data-loss"),
        ("recover now", "recover --accept-data-loss"),
    ] {
        let error = Command::parse(line.as_bytes()).expect_err(line);
        assert!(error.contains(&format!("`{form}`")), "{line}: {error}");
    }
    let error = Command::parse(b"SET k v\x07").expect_err("unknown");
    assert!(error.contains("\"SET\" is no command") && error.contains("`help`"), "{error}");
}

#[test]
fn a_blank_line_is_nothing() {
    for line in ["", " ", "\t\r", "\r"] {
        assert_eq!(Command::parse(line.as_bytes()), Ok(None), "{line:?}");
    }
}

#[test]
fn ranges_are_prefixes_or_have_two_ends() {
    let scan = |range, limit| Command::Scan { range, limit, is_hex: false };
    assert_eq!(parsed("scan user/ 10 "), scan(KeyRange::prefix("user/"), Some(10)));
    assert_eq!(parsed("scan \"\""), scan(KeyRange::all(), None));
    assert_eq!(parsed("range a b"), scan(KeyRange::between("a", "b"), None));
    assert_eq!(
        parsed(r#"quoted scan "two words" 3"#),
        scan(KeyRange::prefix("two words"), Some(3))
    );
    assert_eq!(parsed("count a"), Command::Count { range: KeyRange::prefix("a") });
    let (range, within) = (KeyRange::prefix("a"), Duration::from_secs(2));
    let changes = Command::Changes { range: range.clone(), after: Some(7.into()), within };
    assert_eq!(parsed("changes a 7 2"), changes);
    let within = Duration::ZERO;
    assert_eq!(parsed("changes a now"), Command::Changes { range, after: None, within });
    assert_eq!(parsed("backup two words"), Command::Backup { file: "two words".into() });
    for (line, said) in [
        ("scan", "stands for all keys"),
        ("scan a -1", "`scan PREFIX [LIMIT] [--hex]`"),
        ("scan a 1 2", "`scan PREFIX [LIMIT] [--hex]`"),
        ("range b a", "exchange FROM and TO"),
        ("range a", "`range FROM TO [LIMIT] [--hex]`"),
        ("count a b", "`count PREFIX`"),
        ("changes a", "`now`"),
        ("changes a b", "is not a position"),
        ("changes a now 9999", "at most 3600"),
        ("backup ", "`backup FILE`"),
        (r#"quoted range "a" b"#, "`state`"),
    ] {
        let error = Command::parse(line.as_bytes()).expect_err(line);
        assert!(error.contains(said), "{line}: {error}");
    }
}

#[test]
fn commands_without_arguments_take_none_and_flags_need_theirs() {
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
    }
    let forced = Command::ForceUnlock { name: "a b".into(), token: None };
    assert_eq!(Command::parse(br#"unlock --force "a b""#), Ok(Some(forced)));
    for line in [
        "unlock --force",
        "unlock --force k x",
        "delete --prefix",
        r#"delete --prefix """#,
        "keys a",
    ] {
        assert!(Command::parse(line.as_bytes()).is_err(), "{line}");
    }
    assert_eq!(Command::parse(b" # set a b"), Ok(None));
    assert_eq!(Command::parse(b"status"), Ok(Some(Command::Status)));
    assert_eq!(Command::parse(b" "), Ok(None));
}
