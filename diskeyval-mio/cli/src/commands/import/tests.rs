use std::collections::BTreeMap;
use std::io::{self, Cursor};

use proptest::prelude::*;

use super::redis::{Reply, read_reply};
use super::sorter::Sorter;

use super::*;

/// Returns each item as a short text, or the error.
fn items(file: impl Into<Vec<u8>>, flags: ImportFlags) -> Result<Vec<String>, String> {
    let mut items = Vec::new();
    let mut note = |item| {
        items.push(match item {
            Item::Pair(Pair { key, value, .. }) => {
                format!("{}={}", key.escape_ascii(), value.escape_ascii())
            }
            Item::Spared(key, _) | Item::Unsupported(key, _) | Item::TooLarge(key) => {
                format!("not {}", key.escape_ascii())
            }
            Item::Loss(_) => "loss".into(),
            Item::Ended => "ended".into(),
        });
        Ok(())
    };
    read(&mut Cursor::new(file.into()), "file", flags, &mut note)
        .map_err(|failure| format!("{failure:?}"))?;
    Ok(items)
}

const ETCD: &str = r#"{"header":{"revision":9},"kvs":[
    {"key":"YQ==","version":1,"value":"/wA="},{"key":"Yg=="},
    {"key":"Yw==","value":"MQ==","lease":7587869817396862469}],"more":true,"count":9}"#;
const CONSUL: &str = "[\n\t{\"key\": \"a/\", \"flags\": 0, \"value\": \"\"},\n\t{\"key\": \
                      \"a/b\", \"flags\": 42, \"value\": \"MQ==\"},\n\t{\"key\": \"a/.lock\", \
                      \"flags\": 3304740253564472344, \"value\": \"\"}\n]\n";

#[test]
fn files_of_etcd_and_consul_are_read_as_shells_save_them() {
    for (file, expected) in [
        (ETCD, [r"a=\xff\x00", "b=", "not c", "loss"]),
        (CONSUL, ["a/=", "loss", "a/b=1", "not a/.lock"]),
    ] {
        let marked = format!("\u{feff}{}", file.replace('\n', "\r\n"));
        for bytes in [
            file.into(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            marked.into_bytes(),
        ] {
            assert_eq!(items(bytes, ImportFlags::default()).expect(file), expected);
        }
        assert!(
            (10..file.len() - 1).all(|cut| items(&file[..cut], ImportFlags::default()).is_err())
        );
    }
}

#[test]
fn only_a_flag_gives_a_meaning_to_an_escape() {
    let (file, none) = (r#"{"key":"a\\n","value":"\\x41\\n"}"#, ImportFlags::default());
    assert!(
        items(file, none).is_err_and(|why| why.contains("--literal") && why.contains("--escaped"))
    );
    assert_eq!(
        items(file, ImportFlags { is_escaped: true, ..none }).expect("valid"),
        [r"a\\n=A\n"]
    );
    assert_eq!(
        items(file, ImportFlags { is_literal: true, ..none }).expect("valid"),
        [r"a\\n=\\x41\\n"]
    );
}

#[test]
fn an_error_names_the_field_or_the_format_and_no_value() {
    for (file, said) in [
        (&br#"{"key":"a","value":80}"#[..], "`value` has to be a text"),
        (br#"{"key":"a","value":"hidden","ttl":5}"#, "unknown field `ttl`"),
        (br#"{"key":"a","value":"hidden\\xampp"}"#, "--literal"),
        (br#""hidden""#, "invalid type"),
        (br#"[{"key":"a","value":"hidden"}]"#, "missing field `flags`"),
        (br#"[{"key":"a","flags":0,"Value":"hidden"}]"#, "missing field `value`"),
        (br#"[{"key":"a","flags":0,"value":7}]"#, "invalid type"),
        (br#"{"key":"hidden"}"#, "`value` has to be a text"),
        (br#"{"kvs":[{"key":"hidden"}]}"#, "no base64"),
        (b"REDIS0011\xfe", "redis://"),
        (b"VALKEY080\xfe", "redis://"),
        (b"dkv-snap\x01\0", "backup export"),
        (b"\x1f\x8b\x08\0", "gunzip"),
    ] {
        let error = items(file, ImportFlags::default()).expect_err(said);
        assert!(error.contains(said) && !error.contains("hidden"), "{error}");
    }
}

#[test]
fn a_reply_that_is_too_large_is_skipped() {
    let large = b"*2\r\n$40000000\r\n".chain(io::repeat(0).take(40_000_000));
    let mut input =
        BufReader::new(large.chain(&b"\r\n$1\r\na\r\n*2\r\n:7\r\n*1\r\n$0\r\n\r\n$-1\r\n"[..]));
    let replies = [(); 3].map(|()| read_reply(&mut input).expect("a reply"));
    assert_eq!(
        replies,
        [Reply::TooLarge, Reply::Words(vec!["7".into(), "".into()]), Reply::Words(Vec::new())]
    );
}

/// Repeats a text without end.
struct Endless(std::iter::Cycle<std::str::Bytes<'static>>);

impl Read for Endless {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(buffer.iter_mut().zip(&mut self.0).map(|(to, byte)| *to = byte).count())
    }
}

#[test]
fn an_endless_pipe_is_refused_with_its_cause() {
    let (long, deep, full) = ("longer than 100 MiB", "128 levels", "half of the free space");
    for (start, repeated, said) in [
        ("", "INSERT INTO users VALUES (1);\n", "line 1: expected value"),
        ("", "a", "line 1: expected value"),
        ("", " ", long),
        ("#", "a", long),
        (r#"{"key":"a","value":""#, "a", long),
        (r#"{"key":"a","value":["#, r#"{"id":1},"#, long),
        (r#"{"key":"a","value":"1"}"#, " ", long),
        (r#"{"key":"a","revision":"#, "[", deep),
        (r#"{"header":"#, r#"{"a":"#, deep),
        (r#"{"header":{},"#, r#""a":1,"#, long),
        (r#"{"kvs":[{"key":"YQ==","lease":["#, "1,", long),
        (r#"[{"key":""#, "\u{e4}", long),
        (r#"[{"key":"a","other":"#, "[", deep),
        ("[]", "\n", long),
        ("", "\n", full),
        ("", "{\"key\":\"a\",\"value\":\"1\"}\n", full),
        ("[", r#"{"key":"a","flags":0,"value":""},"#, full),
    ] {
        let input = start.as_bytes().chain(Endless(repeated.bytes().cycle()));
        let mut pipe = Pipe::new(Box::new(input), || Temporary::with_limit(300 * MIB as u64));
        let error = format!("{:?}", check(&mut pipe, "-", ImportFlags::default()).err());
        assert!(
            error.contains(said) && error.contains("nothing was written"),
            "{start}{repeated}: {error}"
        );
    }
}

#[test]
fn long_lines_and_long_documents_are_read_whole() {
    // The first lines end around the length from which a line is parsed while it is read.
    for length in (4 * MIB - 26..4 * MIB - 19).chain([90 * MIB]) {
        let value = "v".repeat(length);
        let line = format!(r#"{{"key":"k","value":"{value}"}}"#);
        let text = format!("\u{feff}{line}\r\n# \"[{value}\r\n\u{feff} {line}\n{line}");
        for bytes in [text.encode_utf16().flat_map(u16::to_le_bytes).collect(), text.into_bytes()] {
            assert_eq!(items(bytes, ImportFlags::default()), Ok(vec![format!("k={value}"); 3]));
        }
        let broken =
            items(format!("{line}\n{}\n}}", &line[..line.len() - 1]), ImportFlags::default());
        assert!(broken.is_err_and(|why| why.contains("line 2: the rest is missing")));
    }
    let entries =
        vec![format!(r#"{{"key":"YQ==","flags":0,"value":"{}"}}"#, "AAAA".repeat(MIB)); 30]
            .join(",");
    for file in [format!("[{entries}]"), format!(r#"{{"kvs":[{entries}]}}"#)] {
        assert_eq!(items(file, ImportFlags::default()).map(|items| items.len()), Ok(30));
    }
}

fn no_directory() -> io::Result<Temporary> {
    Err(io::ErrorKind::NotFound.into())
}

#[test]
fn a_pipe_is_read_again_whether_or_not_it_can_be_copied() {
    for (lines, has_directory, is_checked) in
        [(10, false, true), (5000, true, true), (5000, false, false)]
    {
        let text = String::from_iter(
            (0..lines).map(|key| format!("{{\"key\":\"{key}\",\"value\":\"\"}}\n")),
        );
        let create = if has_directory { Temporary::new } else { no_directory };
        let mut pipe = Pipe::new(Box::new(Cursor::new(text.clone())), create);
        let keys = check(&mut pipe, "-", ImportFlags::default()).ok().map(|checked| checked.keys);
        assert_eq!((keys, pipe.lacks_file.is_none()), (is_checked.then_some(lines), is_checked));
        assert_eq!(pipe.rewound().and_then(io::read_to_string).expect("a copy"), text);
    }
}

#[test]
fn a_pipe_of_etcd_without_values_is_refused_whether_or_not_it_can_be_copied() {
    for create in [Temporary::new, no_directory] {
        for (value, is_refused) in [("", true), (r#","value":"MQ==""#, false)] {
            // A pipe comes in pieces, and the first fits into the memory.
            let others = r#",{"key":"Yg=="}"#.repeat(MIB / 4);
            let start = Cursor::new(format!("{{\"kvs\":[\n{{\"key\":\"YQ==\"{value}}}{others}"));
            let rest = Cursor::new(others.repeat(3) + "]}");
            let mut pipe = Pipe::new(Box::new(start.chain(rest)), create);
            let refusal = check_pipe(&mut pipe, "-", ImportFlags::default()).err();
            let names_cause = refusal.map(|why| format!("{why:?}").contains("--keys-only"));
            assert_eq!(names_cause, is_refused.then_some(true));
        }
    }
}

#[test]
fn a_value_is_sent_in_at_most_twice_its_size() {
    let sent = |value: &[u8], seconds| {
        let pair = Pair { key: b"k".into(), value: value.into(), seconds };
        let line = diskeyval_host::command::Command::Batch(vec![pair.set()]).line();
        line.strip_circumfix("batch [", ']').expect("one operation").to_owned()
    };
    assert_eq!(sent(b"\"\"", Some(1.5)), r#"{"set":"k","value":"\"\"","seconds":1.5}"#);
    assert_eq!(sent(b"a\0", Some(4e8)), r#"{"set":"k","hex":"6100","milliseconds":400000000000}"#);
    assert_eq!(sent(b"\xff", None), r#"{"set":"k","hex":"ff"}"#);
}

fn sorted(pairs: &[Pair], create: fn() -> io::Result<Temporary>) -> Vec<Pair> {
    let mut sorted = Vec::new();
    let mut note = |item| {
        let Item::Pair(pair) = item else { panic!("{item:?}") };
        sorted.push(pair);
        Ok(())
    };
    Sorter::new(create, |_| ())
        .sort(|sink| pairs.iter().cloned().map(Item::Pair).try_for_each(sink), &mut note)
        .expect("a file");
    sorted
}

fn last_of_each_key(pairs: &[Pair]) -> Vec<Pair> {
    BTreeMap::from_iter(pairs.iter().map(|pair| (&pair.key, pair.clone()))).into_values().collect()
}

fn pair() -> impl Strategy<Value = Pair> {
    ("[ab]{0,6}", any::<u8>(), 0..3 * MIB, prop::option::of(0.01..1e9)).prop_map(
        |(key, byte, length, seconds)| Pair { key: key.into(), value: vec![byte; length], seconds },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn the_last_pair_of_each_key_is_passed_on_in_order(
        pairs in prop::collection::vec(pair(), 0..100)
    ) {
        let expected = last_of_each_key(&pairs);
        prop_assert_eq!(&sorted(&pairs, Temporary::new), &expected);
        // Without room, each key still comes once, with its last value.
        for create in [no_directory, || Temporary::with_limit(40 * MIB as u64)] {
            let mut passed_on = sorted(&pairs, create);
            passed_on.sort_by(|one, other| one.key.cmp(&other.key));
            prop_assert_eq!(&passed_on, &expected);
        }
    }
}

proptest! {
    #[test]
    fn no_reply_has_more_than_was_sent(
        sent in r"([*$:+-](-1|[0-3]|[0-9]{19,20}|a)\r\n|a\r\n|.){0,8}"
    ) {
        if let Ok(Reply::Words(words)) = read_reply(&mut sent.as_bytes()) {
            prop_assert!(words.concat().len() < sent.len());
        }
    }
}

#[test]
fn null_is_an_empty_value_of_consul() {
    let file = br#"[{"key":"a/","flags":0,"value":null}]"#;
    assert_eq!(items(file, ImportFlags::default()), Ok(vec!["a/=".to_owned()]));
}

#[test]
fn a_key_ends_at_the_earlier_of_its_date_and_its_seconds() {
    let line =
        |fields: &str| items(format!(r#"{{"key":"a","value":"1",{fields}}}"#), <_>::default());
    assert_eq!(line(r#""seconds":60,"expiresAt":1700000000000"#).unwrap(), ["ended"]);
    assert_eq!(line(r#""seconds":60,"expiresAt":9700000000000"#).unwrap(), ["a=1"]);
    assert!(line(r#""expiresAt":9700000000"#).unwrap_err().contains("not in seconds"));
}
