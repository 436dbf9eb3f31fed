use std::time::Duration;

use diskeyval_host::command::Command;
use diskeyval_mio::{Bytes, Expect, Expiry};
use proptest::prelude::*;

use super::*;

fn read(line: &str, quoting: Quoting) -> Result<Option<Action>, String> {
    Grammar::new().read_line(line.as_bytes(), quoting).map_err(|mistake| mistake.why)
}

/// Returns the key and the value that a line stores.
fn stored(grammar: &mut Grammar, line: &str, quoting: Quoting) -> Option<[Bytes; 2]> {
    match grammar.read_line(line.as_bytes(), quoting).ok()?? {
        Action::Write { key, value: Content::Given(value), .. } => Some([key, value]),
        Action::Ask(Command::Cas { key, new, .. }) => Some([key, new]),
        other => panic!("{line}: {other:?}"),
    }
}

#[test]
fn the_verbs_fit_each_other() {
    all().debug_assert();
}

#[test]
fn flags_stand_anywhere_and_take_values() {
    let expected = Action::Write {
        key: "k".into(),
        value: Content::Given("-v".into()),
        expiry: Expiry::After(Duration::from_secs(600)),
        expect: Some(Expect::Absent),
    };
    for line in [
        "set k -v --ttl 10m --if-absent",
        "put --if-absent k --ttl=600 -v",
        "SET --ttl 10min --if-absent -- k -v",
        r#"["set","k","-v","--ttl","600s","--if-absent"]"#,
    ] {
        assert_eq!(read(line, Quoting::OfFile), Ok(Some(expected.clone())), "{line}");
    }
}

#[test]
fn a_file_keeps_plain_values_and_a_prompt_also_takes_quoted_ones() {
    let grammar = &mut Grammar::new();
    for value in ["ada", r#"{"a": "b --ttl c"}"#, "[1, 2]", r"C:\dir", "it's", "-h", "#1", ""] {
        let line = format!("set k {value}\r");
        assert_eq!(stored(grammar, &line, Quoting::OfFile), Some(["k".into(), value.into()]));
    }
    let quoted_key = stored(grammar, r#"set "a \\xff" v"#, Quoting::OfFile);
    assert_eq!(quoted_key, Some([b"a \xff"[..].into(), "v".into()]));
    for (typed, value) in
        [(r#""a b""#, "a b"), (r#"'"a"'"#, r#""a""#), (" a ", "a"), ("'-a'", "-a")]
    {
        let line = format!("set k {typed}");
        assert_eq!(stored(grammar, &line, Quoting::OfPrompt), Some(["k".into(), value.into()]));
        assert_eq!(stored(grammar, &line, Quoting::OfFile), None, "{line}");
    }
    let after_dashes = stored(grammar, "set k -- --verbose", Quoting::OfFile);
    assert_eq!(after_dashes, Some(["k".into(), "--verbose".into()]));
}

#[test]
fn habits_are_refused_and_no_message_repeats_a_value() {
    for line in [
        "set k secret EX 60",
        "set k v secret",
        "set k --secret",
        "set k v --secret",
        "set k v --secret=1",
        "set k v -secret",
        "set k v --if-absent=secret",
        "set k --ttl secret v",
        "setex secret k v",
        "cas k --secret v",
        "cas k 'secret' v",
        r#"set k "secret"#,
        r#"["set k secret"]"#,
        "add k secret",
        "delete a # secret",
        "lock k 60 --data secret run",
    ] {
        let why = read(line, Quoting::OfFile).expect_err(line);
        assert!(!why.contains("secret") && !why.contains('\n'), "{line}: {why}");
    }
}

#[test]
fn a_lock_waits_without_end_unless_a_time_comes_before_its_program() {
    let job = |line| match read(line, Quoting::OfPrompt) {
        Ok(Some(Action::Run(Job { wait, program, args, .. }))) => {
            Some((wait.as_secs(), program, args.len()))
        }
        _ => None,
    };
    let for_ever = 315_360_000;
    assert_eq!(job("lock k 60 run --json -- a"), Some((60, "run".into(), 3)));
    assert_eq!(job("lock k 2m -- run"), Some((120, "run".into(), 0)));
    assert_eq!(job("lock k ./run -x"), Some((for_ever, "./run".into(), 1)));
    assert_eq!(job("lock k -- 7z a"), Some((for_ever, "7z".into(), 1)));
    assert_eq!([job("lock k 6O run"), job("lock k 60"), job("lock k '' run")], [None, None, None]);
}

proptest! {
    /// There, the value was the rest of the line after one blank, unless a word of it was an
    /// option.
    #[test]
    fn a_line_of_a_file_stores_what_it_stored_in_the_release_before(
        has_dashes: bool,
        key in prop::sample::select(&["k", "{\"a\":", "[1,", "-", "\"k\"", "'k'"][..]),
        parts in prop::collection::vec(prop::sample::select(&[
            "a", " ", " ", "\t", "--", "-", "\"", "'", "1}", "2]", "{\"b\": 1}", "#", "\\",
        ][..]), 0..5),
    ) {
        let value = parts.concat();
        let line = format!("set {}{key} {value}", if has_dashes { "-- " } else { "" });
        let has_option = value.split([' ', '\t']).any(|word| word == "--a");
        let was_refused = !has_dashes && (key.starts_with(['"', '\'']) || has_option);
        let now = stored(&mut Grammar::new(), &line, Quoting::OfFile);
        if let Some(now) = now.filter(|_| !was_refused) {
            prop_assert_eq!(now, [Bytes::from(key), value.into()], "{}", line);
        }
    }
}
