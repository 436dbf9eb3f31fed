//! Every key that a port can make survives `export` and `import`, and released exports keep their
//! meaning.

mod limits;
mod sources;

use std::collections::BTreeMap;
use std::fs;

use diskeyval_mio::{Bytes, Config, KeyRange, Node, Op, Redis};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use crate::common::redis::{ask, connect};
use crate::common::{PATIENCE, Scratch, ports, run, text};

/// A node in this process, with its ports.
struct Store {
    node: Node,
    dir: Scratch,
    redis: u16,
}

impl Store {
    fn start() -> Store {
        let (dir, [redis]) = (Scratch::new(), ports());
        let mut config = Config::new("n1").expect("an id").alone().control(&dir.file("control"));
        config.redis = Redis::listen("127.0.0.1", redis).ok();
        config.proposal_timeout = PATIENCE;
        let node = Node::start(config).expect("a node");
        node.wait_serving(PATIENCE).expect("a node");
        Store { node, dir, redis }
    }

    /// Returns stdout and stderr.
    fn ctl(&self, args: &[&str]) -> [String; 2] {
        let done = run(["ctl", "--control", &self.dir.file("control")].iter().chain(args));
        assert!(done.status.success(), "{args:?}: {}{}", text(&done.stdout), text(&done.stderr));
        [text(&done.stdout), text(&done.stderr)]
    }

    /// Runs a command that must fail, and leave the store empty. Returns stderr.
    fn fails(&self, args: &[&str], code: i32) -> String {
        let done = run(["ctl", "--control", &self.dir.file("control")].iter().chain(args));
        assert!(
            done.status.code() == Some(code) && self.content().is_empty(),
            "{args:?}: {done:?}"
        );
        text(&done.stderr)
    }

    /// Returns each value, and its TTL in whole days.
    fn content(&self) -> BTreeMap<Bytes, (Bytes, Option<u64>)> {
        let view = self.node.view().expect("a view");
        let days = |key: &[u8]| view.expires_in(key).map(|ttl| ttl.as_secs() / DAY);
        view.range(&KeyRange::all())
            .map(|(key, found)| (key.clone(), (found.value.clone(), days(key))))
            .collect()
    }

    fn clear(&self) {
        _ = self
            .node
            .batch(self.content().into_keys().map(Op::delete).collect::<Vec<_>>())
            .expect("a write");
    }
}

const DAY: u64 = 86_400;

/// Any bytes, with many of those that mean something to JSON, to a line or to an escape.
fn bytes() -> impl Strategy<Value = Vec<u8>> {
    const SPECIAL: &[&str] =
        &["\\", "\\x", "41", "\"", " ", "\n", "\r", "\0", "#", "--", "ü", "\u{feff}", "\u{2028}"];
    let special = select(SPECIAL);
    vec(prop_oneof![4 => special.prop_map(Vec::from), 1 => vec(any::<u8>(), 0..3)], 0..6)
        .prop_map(|parts| parts.concat())
}

#[test]
fn every_key_survives_export_and_import() {
    let (from, to) = (Store::start(), Store::start());
    // Redis clients can give a TTL beyond ten years.
    let write = (0..3, 0..3, [bytes(), bytes(), bytes()], proptest::option::of(0..40_000_u64));
    let config = ProptestConfig { cases: 48, failure_persistence: None, ..Default::default() };
    let quoted = |bytes: &[u8]| {
        format!("\"{}\"", bytes.iter().map(|byte| format!("\\x{byte:02x}")).collect::<String>())
    };
    proptest!(config, |(writes in vec(write, 0..40))| {
        let mut stream = connect(from.redis).expect("the port");
        let mut redis = |request: String| ask(&mut stream, &request).expect("a reply");
        assert_eq!(redis("SET plain text".into()), "+OK");
        for (kind, database, [key, field, value], days) in writes {
            redis(format!("SELECT {database}"));
            match kind {
                0 => drop(from.node.set(key.clone(), value).expect("a write")),
                1 => drop(redis(format!("SET {} {}", quoted(&key), quoted(&value)))),
                _ => {
                    redis(format!("HSET {} {} {}", quoted(&key), quoted(&field), quoted(&value)));
                }
            }
            if let Some(days) = days {
                redis(format!("EXPIRE {} {}", quoted(&key), days * DAY + DAY / 2));
            }
        }
        let [export, _] = from.ctl(&["export", ""]);
        fs::write(to.dir.file("export"), export).expect("a file");
        let [_, warnings] = to.ctl(&["import", &to.dir.file("export")]);
        let contents = [&from, &to].map(Store::content);
        [&from, &to].into_iter().for_each(Store::clear);
        prop_assert_eq!((&contents[1], &warnings[..]), (&contents[0], ""));
    });
}

#[test]
fn an_export_has_dates_and_an_import_leaves_out_what_has_ended() {
    let store = Store::start();
    let golden = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/export-3.jsonl");
    let [_, notes] = store.ctl(&["import", golden]);
    assert!(notes.contains("1 key has expired since the export"), "{notes}");
    let line: serde_json::Value =
        serde_json::from_str(&store.ctl(&["export", ""])[0]).expect("one line");
    let now = store.node.cluster_time().expect("it serves").as_millis();
    let left = line["expiresAt"].as_u64().expect("a date") - now;
    assert!(line["key"] == "lasting" && (3_000_000..3_610_000).contains(&left), "{line}");
}

#[test]
fn both_formats_of_exports_give_the_same_keys() {
    let store = Store::start();
    let golden = |version: u8| {
        format!("{}/tests/fixtures/export-{version}.jsonl", env!("CARGO_MANIFEST_DIR"))
    };
    let get = |key: &'static [u8]| store.node.get(key).expect("a read").expect("a value");
    let said = store.fails(&["import", &golden(1)], 2);
    assert!(said.contains("--literal") && said.contains("--escaped"), "{said}");
    store.fails(&["import", &golden(1), "--literal", "--escaped"], 2);
    for (version, flags) in
        [(1, &["--escaped"][..]), (2, &[]), (2, &["--escaped"]), (2, &["--literal"])]
    {
        let [_, warnings] = store.ctl(&[&["import", &golden(version)][..], flags].concat());
        assert_eq!(warnings, "");
        assert_eq!([get(b"shell"), get(b"\xff")], [&br"printf \x1b"[..], b"\x00\xfe"]);
        assert_eq!(
            store.ctl(&["export", ""])[0],
            fs::read_to_string(golden(2)).expect("a golden file")
        );
        store.clear();
    }
    store.ctl(&["import", &golden(1), "--literal"]);
    assert_eq!(get(br"\xff"), r"\x00\xfe");
}
