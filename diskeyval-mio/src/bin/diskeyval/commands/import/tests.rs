use proptest::prelude::*;

use super::redis::{Reply, read_reply};
use super::*;

/// Returns each item as a short text, or the error.
fn items(file: impl Into<Vec<u8>>, is_literal: bool) -> Result<Vec<String>, String> {
    let mut items = Vec::new();
    let mut note = |item| {
        items.push(match item {
            Item::Pair(Pair { key, value, .. }) => format!("{}={}", key.escape_ascii(), value.escape_ascii()),
            Item::LeftOut(key, _) | Item::TooLarge(key) => format!("not {}", key.escape_ascii()),
            Item::Warning(_) => "warning".into(),
        });
        Ok(())
    };
    read(Box::new(Cursor::new(file.into())), "file", is_literal, &mut note)
        .map_err(|failure| format!("{failure:?}"))?;
    Ok(items)
}

const ETCD: &str = r#"{"header":{"revision":9},"kvs":[{"key":"YQ==","version":1,"value":"/wA="},{"key":"Yg=="},
    {"key":"Yw==","value":"MQ==","lease":7587869817396862469}],"more":true,"count":9}"#;
const CONSUL: &str = "[\n\t{\"key\": \"a/\", \"flags\": 0, \"value\": \"\"},\n\t{\"key\": \"a/b\", \"flags\": 42, \"value\": \"MQ==\"},\n\t\
    {\"key\": \"a/.lock\", \"flags\": 3304740253564472344, \"value\": \"\"}\n]\n";

#[test]
fn files_of_etcd_and_consul_are_read_as_shells_save_them() {
    for (file, expected) in [
        (ETCD, [r"a=\xff\x00", "b=", "not c", "warning"]),
        (CONSUL, ["a/=", "warning", "a/b=1", "not a/.lock"]),
    ] {
        let marked = format!("\u{feff}{}", file.replace('\n', "\r\n"));
        for bytes in
            [file.into(), marked.encode_utf16().flat_map(u16::to_le_bytes).collect(), marked.into_bytes()]
        {
            assert_eq!(items(bytes, false).expect(file), expected);
        }
        assert!((10..file.len() - 1).all(|cut| items(&file[..cut], false).is_err()));
    }
}

#[test]
fn unescaping_warns_once_and_can_be_turned_off() {
    let file = concat!(r#"{"key":"a","value":"\\x41"}"#, "\n").repeat(2);
    assert_eq!(items(&file[..], false).expect("valid"), ["warning", "a=A", "a=A"]);
    assert_eq!(items(file, true).expect("valid"), [r"a=\\x41"; 2]);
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
        (b"dkv-snap\x01\0", "backup export"),
        (b"\x1f\x8b\x08\0", "gunzip"),
    ] {
        let error = items(file, false).expect_err(said);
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
