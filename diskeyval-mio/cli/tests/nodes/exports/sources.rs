//! An import from another store is complete and current, or is refused before it writes.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use super::Store;
use crate::common::{run, text};

const PLAIN: &str =
    "role:slave\r\nmaster_link_status:up\r\ndb0:keys=2,expires=0,avg_ttl=0,subexpiry=0\r\n";

/// Starts a server with the string `a`, and a key `b` on a second page. `answer` gets `INFO` or
/// `TYPE`, and whether `a` was read.
fn redis(answer: impl Fn(&str, bool) -> String + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("redis://{}", listener.local_addr().expect("an address"));
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let (mut lines, mut was_read) =
                (BufReader::new(&stream).lines().map_while(Result::ok), false);
            while let Some(count) = lines.next().and_then(|line| line[1..].parse::<usize>().ok()) {
                let words = Vec::from_iter(lines.by_ref().take(2 * count).skip(1).step_by(2));
                let string = |text: String| format!("${}\r\n{text}\r\n", text.len());
                let reply = match Vec::from_iter(words.iter().map(String::as_str))[..] {
                    ["SCAN", "0", ..] => "*2\r\n+1\r\n*1\r\n+a\r\n".into(),
                    ["SCAN", ..] => "*2\r\n+0\r\n*1\r\n+b\r\n".into(),
                    ["TYPE", "a"] => string("string".into()),
                    ["GET", _] => string("1".into()),
                    ["PTTL", _] => ":-1\r\n".into(),
                    _ => string(answer(&words[0], was_read)),
                };
                was_read |= words[0] == "GET";
                // The import may have ended.
                let _ = (&stream).write_all(reply.as_bytes());
            }
        }
    });
    url
}

fn with(info: String, kind: &'static str) -> String {
    redis(move |command, _| if command == "INFO" { info.clone() } else { kind.into() })
}

#[test]
fn a_redis_that_is_stale_or_cannot_be_copied_whole_needs_a_flag() {
    let store = Store::start();
    for (info, kind, why, flag, keys) in [
        (PLAIN.into(), "list", "it is a list", "--partial", 1),
        (PLAIN.replace(":up", ":down"), "string", "replica", "--stale", 2),
        (PLAIN.replace("subexpiry=0", "subexpiry=1"), "string", "lose their TTLs", "--partial", 2),
        (PLAIN.to_owned() + "cluster_enabled:1\r\n", "string", "shard", "--partial", 2),
    ] {
        let (url, other) =
            (with(info, kind), if flag == "--stale" { "--partial" } else { "--stale" });
        for flags in [&[][..], &[other]] {
            let said = store.fails(&[&["import", &url][..], flags].concat(), 4);
            assert!(said.contains(why) && said.contains(flag), "{said}");
        }
        let [answer, _] = store.ctl(&["import", &url, flag]);
        assert!(
            answer.ends_with(&format!(" {keys}\n")) && store.content().len() == keys,
            "{answer}"
        );
        store.clear();
    }
    let [answer, said] = store.ctl(&["import", &with(PLAIN.into(), "string")]);
    assert!(answer.ends_with(" 2\n") && said.is_empty(), "{answer}{said}");
}

#[test]
fn a_redis_that_changes_after_the_check_is_no_success() {
    let store = Store::start();
    let loses_its_link = redis(|command, was_read| match command {
        "INFO" if was_read => PLAIN.replace(":up", ":down"),
        "INFO" => PLAIN.into(),
        _ => "string".into(),
    });
    assert!(store.fails(&["import", &loses_its_link], 4).contains("--stale"));

    let asked = AtomicUsize::new(0);
    let gets_a_list = redis(move |command, _| match command {
        "INFO" => PLAIN.into(),
        _ => ["string", "list"][asked.fetch_add(1, Ordering::Relaxed)].into(),
    });
    let done = run(&["ctl", "--control", &store.dir.file("control"), "import", &gets_a_list]);
    assert!(done.status.code() == Some(6) && text(&done.stderr).contains("left out b"), "{done:?}");
}

#[test]
fn files_of_etcd_and_consul_lose_only_locks_and_leased_keys_without_a_flag() {
    let store = Store::start();
    let file = store.dir.file("file");
    for (content, loss) in [
        (r#"{"kvs":[{"key":"YQ==","value":"MQ=="}],"more":true}"#, Some("more keys")),
        (r#"{"kvs":[{"key":"YQ=="}]}"#, Some("--keys-only")),
        (r#"[{"key":"a","flags":42,"value":""}]"#, Some("its flags")),
        (r#"{"kvs":[{"key":"YQ=="},{"key":"Yg==","value":"MQ==","lease":7}],"more":false}"#, None),
        (
            r#"[{"key":"a","flags":0,"value":""},
                {"key":"b","flags":3304740253564472344,"value":""}]"#,
            None,
        ),
    ] {
        fs::write(&file, content).expect("a file");
        if let Some(loss) = loss {
            assert!(store.fails(&["import", &file], 4).contains(loss), "{content}");
            assert!(store.ctl(&["import", &file, "--partial"])[1].contains(loss), "{content}");
        } else {
            assert!(
                store.ctl(&["import", &file])[1].ends_with("\n1 key is left out\n"),
                "{content}"
            );
        }
        assert_eq!(store.content().len(), 1);
        store.clear();
    }
}

#[test]
fn a_file_of_etcd_empties_a_value_only_if_it_has_other_values() {
    let store = Store::start();
    let file = store.dir.file("file");
    for (value, code, afterwards) in [("", 4, "old"), (r#","value":"MQ==""#, 0, "")] {
        store.node.set("a", "old").expect("a write");
        let content = format!(r#"{{"kvs":[{{"key":"YQ=="}},{{"key":"Yg=="{value}}}]}}"#);
        fs::write(&file, content).expect("a file");
        let done = run(&["ctl", "--control", &store.dir.file("control"), "import", &file]);
        assert_eq!(done.status.code(), Some(code), "{done:?}");
        assert_eq!(store.node.get("a").expect("a read").expect("a value"), afterwards);
    }
}
