use proptest::prelude::*;

use super::*;
use crate::command::row::Kind;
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
    let head = [row.name()].into_iter().chain(row.required_flag()).chain(needs_dashes.then_some("--"));
    let words: Vec<&[u8]> = head.map(str::as_bytes).chain(values.iter().copied()).collect();
    let (given, warning) = read_words(&words).unwrap_or_else(|why| panic!("{words:?}: {why:?}"));
    assert!(
        given.row == row
            && warning.is_none()
            && (0..values.len()).all(|place| given.bytes(place) == values[place]),
        "{words:?}: {given:?}"
    );
    let line = write_line(&given, |_| true);
    assert!(!line.contains(&b'\n'));
    assert_eq!(read_line(&line).map(|read| read.map(|(read, _)| read)), Ok(Some(given)));
}

#[test]
fn every_row_gets_spaces_quotes_dashes_and_nothing_at_all() {
    for row in rows() {
        AWKWARD.iter().for_each(|first| AWKWARD.iter().for_each(|others| check(row, first, others)));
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

/// Returns the line for a node, with `?` after a warning.
fn sent(words: &[&str]) -> String {
    match Call::of_words(&words.iter().map(|word| word.as_bytes()).collect::<Vec<_>>()) {
        Ok(call) => format!(
            "{}{}",
            String::from_utf8_lossy(&call.line()),
            if call.warning.is_some() { " ?" } else { "" }
        ),
        Err(_) => "wrong".into(),
    }
}

#[test]
fn released_forms_give_the_lines_that_older_nodes_know() {
    for (words, expected) in [
        (&["set k two  words"][..], "set k two  words"),
        (&["set", "k", "two", "words\r"], "set k two words"),
        (&["set", "k", ""], "set k "),
        (&["set", "--", "v"], "set -- v"),
        (&["add", "--", "1"], "add -- 1"),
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
fn a_certain_mistake_is_refused_and_a_probable_one_gets_a_warning() {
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
    ] {
        assert_eq!(sent(words), "wrong", "{words:?}");
    }
    for words in [
        &["set", "k", "v", "--ttl", "60"][..],
        &["set k v --ttl 60"],
        &["set", "--ttl", "60", "k", "v"],
        &["set", "k", "--help"],
        &[r#"setex 600 "user 7" v"#],
        &["add", "user 7"],
    ] {
        assert!(sent(words).ends_with(" ?"), "{words:?}");
    }
    assert_eq!([&["set", "k", "v", "--help"][..], &["backup", "-h"]].map(sent), ["help set", "help backup"]);
    assert_eq!(sent(&["remove", "--", "--help"]), r#"["remove","--","--help"]"#);
    for line in [
        "delete --prefix p --dry-run",
        "delete --dry-run --prefix p",
        "\u{feff} delete --prefix --dry-run \"p\" \r",
    ] {
        let dry_run = Command::DeletePrefix { prefix: "p".into(), saves_copy: true, is_dry_run: true };
        assert_eq!(Command::parse(line.as_bytes()), Ok(Some(dry_run)), "{line}");
    }
}
