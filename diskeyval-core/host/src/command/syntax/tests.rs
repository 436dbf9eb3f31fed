use proptest::prelude::*;

use super::*;
use crate::command::{Call, Command, describe_command, list_commands};

const AWKWARD: [&[u8]; 18] = [
    b"",
    b" ",
    b"user 7",
    b" a  b ",
    b"\"",
    b"\"\"",
    b"\"a b\"",
    b"'a'",
    b"-",
    b"--",
    b"--help",
    b"--prefix",
    b"--dry-run",
    b"a\nquit",
    b"a\rb",
    b"\xff",
    br"\xff",
    b"#",
];

fn rows() -> impl Iterator<Item = &'static Row> {
    TABLE.iter().filter(|row| row.name() != "quoted")
}

/// Checks that the node reads exactly what was given to `ctl`, in each place that takes any bytes.
fn check(row: &'static Row, first: &[u8], others: &[u8]) {
    let mut data = [first].into_iter().chain(std::iter::repeat(others));
    let values: Vec<&[u8]> = row
        .parameters()
        .filter_map(|(kind, _)| if kind.takes_any_bytes() { data.next() } else { Some(b"7") })
        .collect();
    let needs_dashes = values.iter().any(|value| value.starts_with(b"--") || value == br#""""#);
    let head =
        [row.name()].into_iter().chain(row.required_flag()).chain(needs_dashes.then_some("--"));
    let words: Vec<&[u8]> = head.map(str::as_bytes).chain(values.iter().copied()).collect();
    let given = read_words(&words).unwrap_or_else(|why| panic!("{words:?}: {why:?}"));
    assert!(
        given.row == row && (0..values.len()).all(|place| given.bytes(place) == values[place]),
        "{words:?}: {given:?}"
    );
    let line = write_line(&given, Origin::Ctl);
    assert!(!line.contains(&b'\n'));
    assert_eq!(read_line(&line, Origin::Ctl), Ok(Some(given)));
}

#[test]
fn every_row_gets_spaces_quotes_dashes_and_nothing_at_all() {
    for row in rows() {
        AWKWARD
            .iter()
            .for_each(|first| AWKWARD.iter().for_each(|others| check(row, first, others)));
    }
}

proptest! {
    #[test]
    fn every_row_gets_any_bytes(first: Vec<u8>, others: Vec<u8>) {
        prop_assume!(!first.ends_with(b"\r") && !others.ends_with(b"\r"));
        rows().for_each(|row| check(row, &first, &others));
    }
}

#[test]
fn every_row_has_help_that_fits_and_changes_nothing() {
    for row in TABLE {
        let words: Vec<&str> =
            [row.name()].into_iter().chain(row.required_flag()).chain(["--help"]).collect();
        assert_eq!(sent(&words), format!("help {}", row.name()));
        assert_eq!(sent(&[&words.join(" ")]), format!("help {}", row.name()));
        let help = describe_command(row.name().as_bytes()).expect("a command");
        assert!(help.contains(row.form) && help.lines().all(|line| line.len() <= 100), "{help}");
        assert_eq!(list_commands(true).contains(row.does), row.is_for_clients(), "{}", row.form);
        // A flag at the end of a line could not be told from the end of a value.
        assert!(!row.form.contains("--") || row.parameters().all(|(kind, _)| kind != Kind::Value));
    }
    assert_eq!(list_commands(false).lines().find(|line| line.len() > 100), None);
}

/// Returns the line for a node.
fn sent(words: &[&str]) -> String {
    match Call::of_words(&words.iter().map(|word| word.as_bytes()).collect::<Vec<_>>()) {
        Ok(call) => String::from_utf8_lossy_owned(call.line()),
        Err(_) => "wrong".into(),
    }
}

#[test]
fn arguments_give_lines_that_nodes_of_the_last_release_know() {
    for (words, expected) in [
        (&["set k two  words"][..], "set k two  words"),
        (&["set", "k", "two", "words\r"], "set k two words"),
        (&["set", "k", ""], "set k "),
        (&["set", "--", "--", "v"], "set -- v"),
        (&["set", "k", "--", "--verbose"], "set k --verbose"),
        (&["set", "--", "k", "v", "--ttl", "60"], "set k v --ttl 60"),
        (&["set -- k v --ttl 60"], "set k v --ttl 60"),
        (&["set", "k", "a", "--", "b"], "set k a -- b"),
        (&["set", "--", "k", "--", "a", "comment"], "set k -- a comment"),
        (&["set", "k", "-- a comment"], "set k -- a comment"),
        (&["set", "k", "v --ttl 60"], "set k v --ttl 60"),
        (&["set", "k", "-token"], "set k -token"),
        (&["set", "k", "EX", "60"], "set k EX 60"),
        (&["set", "k", "from", "-5"], "set k from -5"),
        (&[r#"set k {"run": "ls --all"}"#], r#"set k {"run": "ls --all"}"#),
        (
            &[r#"batch [{"set":"k","value":"ls --all ."}]"#],
            r#"batch [{"set":"k","value":"ls --all ."}]"#,
        ),
        (&["batch", r#"[{"deleteHex":"ff"}]"#], r#"batch [{"deleteHex":"ff"}]"#),
        (&[r#"quoted get "--key""#], "get --key"),
        (&["add", "--no-address", "n4"], "add --no-address n4"),
        (&["shutdown"], "shutdown"),
        (&["set", "a key", "v"], r#"quoted set "a key" v"#),
        (&["quoted", "get", r#""a key""#], r#"quoted get "a key""#),
        (&["scan", "", "5"], r#"scan "" 5"#),
        (&["scan", r#""""#, ""], r#"scan """#),
        (&["get", "a\nb\"\\"], r#"quoted get "a\nb\"\\""#),
        (&["delete", ""], r#"quoted delete """#),
        (&["cas", "a key", "-", "new value"], r#"quoted cas "a key" - new value"#),
        (&["get", "--raw", "\"a"], r#"get --raw "\"a""#),
        (&["unlock", "--force", "a key", "7"], r#"unlock --force "a key" 7"#),
        (&["setfile", "a key", "a file"], r#"setfile "a key" a file"#),
        (&["reconfigure", "a b", "c"], "reconfigure a b c"),
        (&["recover", "--accept-data-loss"], "recover --accept-data-loss"),
    ] {
        assert_eq!(sent(words), expected, "{words:?}");
    }
}

#[test]
fn what_can_be_meant_in_two_ways_is_refused() {
    for words in [
        &["status\nquit"][..],
        &["get a\nquit"],
        &[""],
        &["# a"],
        &["unlock", "--force", "k", ""],
        &["undo", "p", "7", ""],
        &["add", "visits", ""],
        &["add", "--force"],
        &["transfer", ""],
        &["reconfigure", "a", "", "c"],
        &["export", "p", ""],
        &["backup", "file", "--data", "d"],
        &["setex", "600", "user 7"],
        &["delete", "--prefix", ""],
        &["delete", "--prefix", "--dry-run"],
        &["delete", "--prefix", "p", "--dryrun"],
        &["delete", "k", "--dry-run"],
        &["status", "--json"],
        &["set", "k", "--", "a", "comment"],
        &["set", "k", "v", "--ttl", "60"],
        &["set k v --ttl 60"],
        &["set", "--ttl", "60", "k", "v"],
        &["set", "k", "--help"],
        &[r#"setex 600 "user 7" v"#],
        &["add", "user 7"],
        &["add", "visits"],
        &["add", "--", "1"],
        &["add", "--no-address", "n4=host:1"],
        &["set", "--", "v"],
        &["set", "k", "v", "--help"],
        &["set", "k", "v", "-t", "60"],
        &["set", "k", "v", "EX", "60"],
        &["set k v NX"],
        &["set k v EX 60 GET"],
        &["set", "k", "v", "KEEPTTL"],
        &[r#"set k {"a":1} --ttl 60"#],
        &["set k v --data=other"],
        &["set k ls --help"],
        &["get", "--rawer"],
        &["get --rawer"],
        &["delete --prefix 'p/'"],
        &["export", "a/", "b/", "file"],
        &[r#"["set","k","\\xff"]"#],
        &[r#"quoted get "C:\\x64""#],
        &["batch", r#"[{"set":"k","value":"\\xff"}]"#],
        &["batch", r#"[{"delete":"\u005cxff"}]"#],
    ] {
        assert_eq!(sent(words), "wrong", "{words:?}");
    }
    for text in [r#"set k {"args":"run --verbose now"}"#, "set k Chapter XX", "set k use GET"] {
        assert_eq!(sent(&[text]), text);
    }
    assert_eq!([&["set", "--help"][..], &["backup", "-h"]].map(sent), ["help set", "help backup"]);
    assert_eq!(sent(&["remove", "--", "--help"]), r#"["remove","--","--help"]"#);
    for line in [
        "delete --prefix p --dry-run",
        "delete --dry-run --prefix p",
        "\u{feff} delete --prefix --dry-run \"p\" \r",
    ] {
        let dry_run =
            Command::DeletePrefix { prefix: "p".into(), saves_copy: true, is_dry_run: true };
        assert_eq!(Command::parse(line.as_bytes()), Ok(Some(dry_run)), "{line}");
    }
}

#[test]
fn the_printed_line_of_an_undo_names_any_prefix() {
    for prefix in AWKWARD {
        let call = Call::of("undo", &[prefix, b"7", b"9"]).expect("a command");
        let line = call.typed_line();
        assert_eq!(
            Call::parse(line.as_bytes()).map(|read| read.map(|read| read.given)),
            Ok(Some(call.given.clone()))
        );
        // A line of plain words is printed without quotation marks for the shell.
        if !line.contains(['"', '\'']) {
            let words: Vec<&[u8]> = line.split(' ').map(str::as_bytes).collect();
            assert_eq!(read_words(&words), Ok(call.given));
        }
    }
}
