use proptest::prelude::*;

use super::redis::{Reply, read_reply};
use super::*;

/// Returns each item as a short text, or the error.
fn items(file: impl Into<Vec<u8>>, flags: ImportFlags) -> Result<Vec<String>, String> {
    let mut items = Vec::new();
    let mut note = |item| {
        items.push(match item {
            Item::Pair(Pair { key, value, .. }) => format!("{}={}", key.escape_ascii(), value.escape_ascii()),
            Item::Spared(key, _) | Item::Unsupported(key, _) | Item::TooLarge(key) => {
                format!("not {}", key.escape_ascii())
            }
            Item::Loss(_) => "loss".into(),
        });
        Ok(())
    };
    read(Box::new(Cursor::new(file.into())), "file", flags, &mut note)
        .map_err(|failure| format!("{failure:?}"))?;
    Ok(items)
}

const ETCD: &str = r#"{"header":{"revision":9},"kvs":[{"key":"YQ==","version":1,"value":"/wA="},{"key":"Yg=="},
    {"key":"Yw==","value":"MQ==","lease":7587869817396862469}],"more":true,"count":9}"#;
const CONSUL: &str = "[\n\t{\"key\": \"a/\", \"flags\": 0, \"value\": \"\"},\n\t{\"key\": \"a/b\", \"flags\": 42, \"value\": \"MQ==\"},\n\t\
    {\"key\": \"a/.lock\", \"flags\": 3304740253564472344, \"value\": \"\"}\n]\n";

#[test]
fn files_of_etcd_and_consul_are_read_as_shells_save_them() {
    for (file, expected) in
        [(ETCD, [r"a=\xff\x00", "b=", "not c", "loss"]), (CONSUL, ["a/=", "loss", "a/b=1", "not a/.lock"])]
    {
        let marked = format!("\u{feff}{}", file.replace('\n', "\r\n"));
        for bytes in
            [file.into(), marked.encode_utf16().flat_map(u16::to_le_bytes).collect(), marked.into_bytes()]
        {
            assert_eq!(items(bytes, ImportFlags::default()).expect(file), expected);
        }
        assert!((10..file.len() - 1).all(|cut| items(&file[..cut], ImportFlags::default()).is_err()));
    }
}

#[test]
fn only_a_flag_gives_a_meaning_to_an_escape() {
    let (file, none) = (r#"{"key":"a\\n","value":"\\x41\\n"}"#, ImportFlags::default());
    assert!(items(file, none).is_err_and(|why| why.contains("--literal") && why.contains("--escaped")));
    assert_eq!(items(file, ImportFlags { is_escaped: true, ..none }).expect("valid"), [r"a\\n=A\n"]);
    assert_eq!(items(file, ImportFlags { is_literal: true, ..none }).expect("valid"), [r"a\\n=\\x41\\n"]);
}

#[test]
fn an_error_names_the_field_or_the_format_and_no_value() {
    for (file, said) in [
        (&br#"{"key":"a","value":80}"#[..], "`value` has to be a text"),
        (br#"{"key":"a","value":"hidden","ttl":5}"#, "unknown field `ttl`"),
        (br#"{"key":"a","value":"hidden\\xampp"}"#, "--literal"),
        (br#""hidden""#, "invalid type"),
        (br#"[{"key":"a","value":"hidden"}]"#, "missing field `flags`"),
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
    let mut input = BufReader::new(large.chain(&b"\r\n$1\r\na\r\n*2\r\n:7\r\n*1\r\n$0\r\n\r\n$-1\r\n"[..]));
    let replies = [(); 3].map(|()| read_reply(&mut input).expect("a reply"));
    assert_eq!(
        replies,
        [Reply::TooLarge, Reply::Words(vec!["7".into(), "".into()]), Reply::Words(Vec::new())]
    );
}

proptest! {
    #[test]
    fn no_reply_has_more_than_was_sent(sent in r"([*$:+-](-1|[0-3]|[0-9]{19,20}|a)\r\n|a\r\n|.){0,8}") {
        if let Ok(Reply::Words(words)) = read_reply(&mut sent.as_bytes()) {
            prop_assert!(words.concat().len() < sent.len());
        }
    }
}
