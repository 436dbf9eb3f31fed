//! Replies are compared with those of a real Redis, which are recorded in `tests/`.
//!
//! With `DISKEYVAL_REDIS=HOST:PORT`, the recorded ones are compared with those of that server (add
//! `--test-threads 1`, and name the tests of its version).
//! **It loses all its keys.** With `UPDATE=1` as well, the files are written anew.

mod contention;
mod costs;
mod failover;
mod kept;
mod libraries;
mod long_requests;
mod quota;
#[cfg(feature = "scripts")]
mod scripts;
mod spaces;
mod stalled_clients;
mod subscribers;
mod surveys;
mod timings;
mod updates;
mod watch;

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use alloc::{format, vec};
use core::time::Duration;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::Path;
use std::{env, fs};

use bytes::{Bytes, BytesMut};
use diskeyval_proto::internal::ViewExt;
use diskeyval_proto::{Instant, Op, Read, Refusal};

use super::commands::{Run, SMALL_REPLY, table};
use super::local::CLIENT;
use super::protocol::{Bounds, Parser, Reply, Version, Words};
use super::*;

/// Sends requests, and returns the replies.
fn ask(local: &mut LocalRedis, sent: &[u8]) -> String {
    String::from_utf8(local.ask(sent)).expect("text")
}

/// Sends each request, and checks how its reply begins.
#[track_caller]
fn expect(local: &mut LocalRedis, dialogue: &[(&str, &str)]) {
    for (line, expected) in dialogue {
        let reply = ask(local, &request(line));
        assert!(reply.starts_with(expected), "{line}: {reply}");
    }
}

/// Adds a client.
fn connect(local: &mut LocalRedis, number: u64) -> ClientId {
    local.server.connect(
        ClientId(number),
        Endpoints { client: format!("127.0.0.1:{number}"), ..Endpoints::default() },
    );
    ClientId(number)
}

/// Sends requests of any client at once, and returns all that it has not read yet.
fn ask_as(local: &mut LocalRedis, id: ClientId, lines: &[&str]) -> String {
    lines.iter().for_each(|line| local.server.receive(id, &request(line)));
    String::from_utf8_lossy(&local.read_as(id)).into_owned()
}

/// Answers the requests that the server has now, and none that follow from those.
fn step(local: &mut LocalRedis) {
    local.server.work().into_iter().for_each(|(number, ask)| local.answer(number, ask));
}

fn set_clock(local: &mut LocalRedis, millis: u64) {
    local.server.set_time(
        Instant::ZERO + Duration::from_millis(millis),
        Duration::from_secs(1_800_000_000),
    );
}

fn typed(line: &str) -> Words {
    let mut parser = Parser::default();
    parser.push(format!("{line}\n").as_bytes());
    parser.next(Bounds::of(1000)).expect("a request").expect("a whole one").expect("a small one")
}

/// Encodes a request that was typed.
fn request(line: &str) -> Vec<u8> {
    let words = typed(line).into_iter().map(Reply::Bulk).collect();
    let mut bytes = BytesMut::new();
    Reply::Array(words).write(Version::Two, &mut bytes);
    bytes.into()
}

/// Sets a key to a value that is too long to be typed.
fn set(key: &str, len: usize) -> Vec<u8> {
    let head = format!("*3\r\n$3\r\nSET\r\n${}\r\n{key}\r\n${len}\r\n", key.len());
    [head.as_bytes(), &vec![b'v'; len], b"\r\n"].concat()
}

/// Reads one reply.
fn read_reply(from: &mut impl BufRead, reply: &mut Vec<u8>) {
    let start = reply.len();
    from.read_until(b'\n', reply).expect("a reply");
    let head = reply[start..].trim_ascii_end().to_vec();
    let count: i64 =
        head.get(1..).and_then(|text| std::str::from_utf8(text).ok()?.parse().ok()).unwrap_or(0);
    let parts = match head.first() {
        Some(b'$' | b'=') if count >= 0 => {
            let mut text = vec![0; usize::try_from(count).expect("a length") + 2];
            from.read_exact(&mut text).expect("the whole text");
            reply.extend(text);
            0
        }
        Some(b'*' | b'~' | b'>') => count,
        Some(b'%') => 2 * count,
        _ => 0,
    };
    (0..parts).for_each(|_| read_reply(from, reply));
}

/// How many replies a request has: one for each channel.
fn replies(line: &str) -> usize {
    match line.split(' ').collect::<Vec<_>>()[..] {
        ["SUBSCRIBE" | "PSUBSCRIBE", ref channels @ ..] => channels.len(),
        _ => 1,
    }
}

/// A request, with what Redis replies in each version, and what a node replies if that is another
/// reply on purpose.
struct Recorded {
    request: String,
    replies: [String; 2],
    own: Option<String>,
}

/// Reads the file. The second reply is only there if it is another one.
fn recorded(text: &str) -> Vec<Recorded> {
    let mut found: Vec<Recorded> = Vec::new();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        match (line.get(..4), found.last_mut()) {
            (Some("    "), Some(last)) => last.replies = [line[4..].into(), line[4..].into()],
            (Some("  3 "), Some(last)) => last.replies[1] = line[4..].into(),
            (Some("  ! "), Some(last)) => last.own = Some(line[4..].into()),
            _ => found.push(Recorded {
                request: line.into(),
                replies: [String::new(), String::new()],
                own: None,
            }),
        }
    }
    found
}

/// Asks a real server, in one version of the protocol.
fn ask_redis(address: &str, version: usize, all: &mut [Recorded]) {
    let stream = TcpStream::connect(address).expect("a Redis server");
    let (mut from, mut to) = (BufReader::new(&stream), &stream);
    let mut ask = |line: &str, replies: usize| {
        to.write_all(&request(line)).expect("it listens");
        let mut reply = Vec::new();
        (0..replies).for_each(|_| read_reply(&mut from, &mut reply));
        String::from_utf8(reply).expect("text").escape_default().to_string()
    };
    ask("FLUSHALL", 1);
    ask("SCRIPT FLUSH", 1);
    ask(&format!("HELLO {}", version + 2), 1);
    for recorded in all {
        recorded.replies[version] = ask(&recorded.request, replies(&recorded.request));
    }
}

fn as_text(all: &[Recorded]) -> String {
    let mut text = String::from("# Recorded by the test that reads this file: see src/tests.rs.\n");
    for Recorded { request, replies: [two, three], own } in all {
        text += &format!("{request}\n    {two}\n");
        if two != three {
            text += &format!("  3 {three}\n");
        }
        own.iter().for_each(|own| text += &format!("  ! {own}\n"));
    }
    text
}

#[test]
fn replies_are_those_of_redis() {
    compare_with_redis("replies.txt");
}

/// Recorded from Valkey 9.1.
#[test]
fn comparisons_reply_as_in_valkey() {
    compare_with_redis("replies-of-valkey-9.txt");
}

/// Recorded from Redis 8.8.
#[test]
fn comparisons_reply_as_in_redis_8() {
    compare_with_redis("replies-of-redis-8.txt");
}

#[test]
fn a_lock_that_has_passed_on_since_it_was_read_is_neither_renewed_nor_released() {
    for (line, reply) in [
        ("SET k a IFEQ a PX 9000", "$-1\r\n"),
        ("DELIFEQ k a", ":0\r\n"),
        ("DELEX k IFEQ a", ":0\r\n"),
    ] {
        let mut local = LocalRedis::default();
        ask(&mut local, &request("SET k a NX PX 9000"));
        local.server.receive(CLIENT, &request(line));
        // It reads the key, and is then about to commit.
        step(&mut local);
        _ = local.write(Op::set("k", "b").into());
        local.work();
        assert_eq!(local.read(), reply.as_bytes());
        expect(&mut local, &[("GET k", "$1\r\nb"), ("TTL k", ":-1")]);
    }
}

fn compare_with_redis(file: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests").join(file);
    let mut all = recorded(&fs::read_to_string(&path).expect("it is there"));
    if let Ok(address) = env::var("DISKEYVAL_REDIS") {
        (0..2).for_each(|version| ask_redis(&address, version, &mut all));
        if env::var_os("UPDATE").is_some() {
            fs::write(&path, as_text(&all)).expect("it can be written");
        }
    }
    let mut differences = Vec::new();
    for version in 0..2 {
        let mut local = LocalRedis::default();
        ask(&mut local, &request(&format!("HELLO {}", version + 2)));
        for Recorded { request: line, replies, own } in &all {
            let expected = own.as_ref().unwrap_or(&replies[version]);
            let reply = ask(&mut local, &request(line)).escape_default().to_string();
            if reply != *expected {
                differences.push(format!("{line}\n  ! {reply}\n    {expected}"));
            }
        }
    }
    assert!(
        differences.is_empty(),
        "{} differences:\n{}",
        differences.len(),
        differences.join("\n")
    );
}

/// Writes that go straight into a batch must do what the same command does after reading.
#[test]
fn a_command_does_the_same_in_a_transaction() {
    let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/replies.txt"));
    let (mut plain, mut queued) = (LocalRedis::default(), LocalRedis::default());
    let mut compared = 0;
    for Recorded { request: line, .. } in recorded(&text.expect("it is there")) {
        let words = typed(&line);
        let command = table::of(&words).map(|command| command.run);
        let Ok(Run::Write(_) | Run::Update(_)) = command else { continue };
        let expected = ask(&mut plain, &request(&line));
        ask(&mut queued, &request("MULTI"));
        ask(&mut queued, &request(&line));
        assert_eq!(ask(&mut queued, &request("EXEC")), format!("*1\r\n{expected}"), "{line}");
        let keys = |local: &LocalRedis| -> Vec<_> {
            let view = local.store.view();
            let expiry = |key: &Bytes| view.expires_in(key).map(|left| left.as_secs());
            let pairs = view.pairs(&diskeyval_proto::KeyRange::all());
            pairs
                .map(|(key, found)| (key.to_bytes(), found.to_bytes(), expiry(&key.to_bytes())))
                .collect()
        };
        assert_eq!(keys(&plain), keys(&queued), "{line}");
        compared += 1;
    }
    assert!(compared > 50, "only {compared} commands");
}

#[test]
fn a_request_that_another_client_was_faster_than_is_carried_out_again() {
    let mut local = LocalRedis::default();
    ask(&mut local, &request("SET k a"));
    local.server.receive(CLIENT, &request("APPEND k c"));
    let asks = local.server.work();
    asks.into_iter().for_each(|(number, ask)| local.answer(number, ask));
    // It has read the key, and is about to commit.
    let asks = local.server.work();
    _ = local.write(Op::set("k", "b").into());
    asks.into_iter().for_each(|(number, ask)| local.answer(number, ask));
    local.work();
    assert_eq!(local.server.unread(CLIENT), b":2\r\n");
    local.server.sent(CLIENT, 4);
    assert_eq!(ask(&mut local, &request("GET k")), "$2\r\nbc\r\n");
}

/// Returns a server with room for large requests, and a key `k` with 1000 bytes.
fn spacious() -> LocalRedis {
    let mut local = LocalRedis::new(100, 100_000);
    assert_eq!(ask(&mut local, &set("k", 1000)), "+OK\r\n");
    local.asked = 0;
    local
}

/// Sends bytes as a socket would. Returns whether all were taken.
fn send(local: &mut LocalRedis, bytes: &[u8]) -> bool {
    bytes.chunks(64 << 10).all(|piece| {
        let is_taken = local.server.wants_input(CLIENT);
        if is_taken {
            local.server.receive(CLIENT, piece);
            local.work();
        }
        is_taken
    })
}

/// As the pipelines of many libraries do.
#[test]
fn a_client_can_send_everything_before_it_reads() {
    let mut local = spacious();
    assert!(send(&mut local, &request("GET k").repeat(20_000)));
    let unread = local.server.unread(CLIENT).len();
    assert!(unread < 100_000, "its requests take less memory than {unread} bytes of answers");
    let replies = local.read();
    let reply = format!("$1000\r\n{}\r\n", "v".repeat(1000));
    assert_eq!(replies.len(), 20_000 * reply.len());
    assert!(replies.chunks(reply.len()).all(|found| found == reply.as_bytes()));
    // Each request is carried out once, when there is room for its answer.
    assert!(local.asked < 20_000 * reply.len() / SMALL_REPLY + 10, "{} views", local.asked);
}

#[test]
fn reads_and_writes_in_turn_share_their_rounds() {
    let mut local = spacious();
    let pairs: Vec<u8> = (0..1000)
        .flat_map(|number| [request(&format!("SET n {number}")), request("GET n")])
        .flatten()
        .collect();
    let expected: String = (0..1000_u64)
        .map(|number| format!("+OK\r\n${}\r\n{number}\r\n", number.to_string().len()))
        .collect();
    assert!(ask(&mut local, &pairs) == expected, "in their order");
    assert!(local.asked < 10, "{} rounds for 2000 requests", local.asked);
}

#[test]
fn a_long_pipeline_lets_others_have_their_turn() {
    let mut local = spacious();
    let other = ClientId(CLIENT.0 + 1);
    local.server.connect(other, Endpoints::default());
    local.server.receive(CLIENT, &request("GET k").repeat(20_000));
    local.server.receive(other, &request("STRLEN k"));
    let [(number, _)] = &local.server.work()[..] else { panic!("one view for both") };
    local.server.answered(*number, Answer::Viewed(Ok(local.store.view())));
    assert_eq!(local.server.unread(other), b":1000\r\n");
    assert!(local.server.unread(CLIENT).len() < 100_000);
}

/// Otherwise both sides would wait for each other for ever.
#[test]
fn a_client_that_never_reads_is_disconnected() {
    let mut local = spacious();
    let echo = request(&format!("ECHO {}", "v".repeat(50_000)));
    const MAX_KEPT: usize = 32 << 20;
    let mut taken = 0;
    while send(&mut local, &echo) {
        taken += echo.len();
        assert!(taken < 3 * MAX_KEPT, "it holds only so much memory");
    }
    assert!(taken > MAX_KEPT);
    set_clock(&mut local, 29_999);
    assert!(!local.server.has_ended(CLIENT));
    // It reads a little, and so has time again.
    local.server.sent(CLIENT, 1);
    local.work();
    set_clock(&mut local, 30_000);
    assert!(!local.server.has_ended(CLIENT));
    set_clock(&mut local, 60_000);
    assert!(local.server.has_ended(CLIENT));
}

#[test]
fn a_connection_that_is_ending_waits_only_so_long_for_its_client() {
    let mut local = spacious();
    send(&mut local, &request("QUIT"));
    assert!(!local.server.has_ended(CLIENT));
    set_clock(&mut local, 30_000);
    assert!(local.server.has_ended(CLIENT));
}

#[test]
fn requests_before_a_close_are_answered() {
    let mut local = LocalRedis::default();
    local.server.receive(CLIENT, b"HSET h f 1\r\nSET k v\r\nGET k\r\nSET half");
    local.server.end_input(CLIENT);
    assert_eq!(local.read(), b":1\r\n+OK\r\n$1\r\nv\r\n");
    assert!(local.server.has_ended(CLIENT));
}

/// Whether a write shares a transaction with others depends on how its bytes arrive.
#[test]
fn limits_and_types_give_the_same_errors_on_every_path() {
    let (long_key, long_value) = ("k".repeat(104), "v".repeat(1001));
    for lines in [
        &["GETEX k EX 0", &format!("DEL k other {long_key}")][..],
        &["SET k v", "GET k", &format!("SET k {long_value} NX")],
        &["HSET h f v", "INCR h", "DEL h"],
        &["GETSET k v", &format!("GET {long_key}")],
    ] {
        let (mut apart, mut together) = (LocalRedis::default(), LocalRedis::default());
        let replies: String =
            lines.iter().map(|line| ask_as(&mut apart, CLIENT, &[line])).collect();
        assert_eq!(ask_as(&mut together, CLIENT, lines), replies);
    }
    let mut local = LocalRedis::default();
    expect(&mut local, &[("HSET h f v", ":1")]);
    assert!(ask_as(&mut local, CLIENT, &["INCR h", "DEL h"]).starts_with("-WRONGTYPE"));
}

#[test]
fn a_revision_is_that_of_the_last_change() {
    let mut local = LocalRedis::default();
    assert_eq!(
        ask_as(&mut local, CLIENT, &["REVISION k", "SET k v", "REVISION k"]),
        "$-1\r\n+OK\r\n:3\r\n"
    );
    let replies = ask_as(&mut local, CLIENT, &["MULTI", "SET k w", "REVISION k", "EXEC"]);
    assert!(replies.contains("+OK\r\n-ERR the key gets its revision when"), "{replies}");
}

#[test]
fn commands_of_the_connection_take_effect_with_their_transaction() {
    let mut local = LocalRedis::default();
    let replies = ask_as(
        &mut local,
        CLIENT,
        &["MULTI", "CLIENT SETNAME a", "SET k v", "CLIENT LIST", "EXEC"],
    );
    assert!(replies.contains(" name=a "), "{replies}");
    let too_many: String = (0..1025).map(|key| format!(" k{key} v")).collect();
    let mut local = spacious();
    ask_as(
        &mut local,
        CLIENT,
        &["MULTI", "CLIENT SETNAME a", "SELECT 1", &format!("MSET{too_many}"), "EXEC"],
    );
    expect(&mut local, &[("CLIENT GETNAME", "$-1"), ("EXISTS k", ":1")]);
}

#[test]
fn a_value_that_is_too_large_is_refused_and_the_connection_goes_on() {
    let mut local = spacious();
    let mut refused = |size| {
        let replies = ask(&mut local, &[set("k", size), request("PING")].concat());
        assert!(replies.starts_with("-ERR ") && replies.ends_with("\r\n+PONG\r\n"), "{replies}");
        replies
    };
    assert!(refused(100_001).contains("the value has 100001 bytes, and the limit is 100000"));
    assert!(refused(5_000_000).contains("the request has more than 200100 bytes"));
    let transaction = [request("MULTI"), set("k", 5_000_000), request("SET k w"), request("EXEC")];
    let replies = ask(&mut local, &transaction.concat());
    assert!(replies.contains("+QUEUED\r\n-EXECABORT "), "{replies}");
    assert_eq!(ask(&mut local, &request("STRLEN k")), ":1000\r\n");
}

/// What the manual says: a request can change 1024 keys.
#[test]
fn a_request_can_change_1024_keys() {
    let mut local = spacious();
    let words = |count: usize, between: &str| -> String {
        (0..count).map(|key| format!(" key{key}{between}")).collect()
    };
    let mut check = |line: &str, reply: &str| {
        let found = ask(&mut local, &request(line));
        assert!(found.starts_with(reply), "{:?}: {found}", line.split(' ').next());
    };
    for (set, reply) in [("MSET", "+OK\r\n"), ("MSETNX", ":1\r\n")] {
        check(&format!("{set}{}", words(1024, " v")), reply);
        check(&format!("EXISTS{}", words(2000, "")), ":1024\r\n");
        check(&format!("DEL{}", words(1024, "")), ":1024\r\n");
        let refused = "-ERR a request can change 1024 keys, and this one has 1025";
        check(&format!("{set}{}", words(1025, " v")), refused);
    }
    check(&format!("MSET{}", words(1024, " v")), "+OK\r\n");
    check(&format!("WATCH{}", words(1024, "")), "+OK\r\n");
    check("MULTI", "+OK\r\n");
    (0..1024).for_each(|key| check(&format!("GETDEL key{key}"), "+QUEUED\r\n"));
    check("EXEC", "*1024\r\n$1\r\nv\r\n");
    check("DBSIZE", ":1\r\n");
}

#[test]
fn a_transaction_lists_the_keys_of_the_moment_of_its_commit() {
    let mut local = LocalRedis::default();
    let requests = [
        "MULTI",
        "SET mine 1",
        "DBSIZE",
        "KEYS *",
        "SCAN 0",
        "DEL mine",
        "RANDOMKEY",
        "SET mine 2",
        "EXEC",
    ];
    local.server.receive(CLIENT, &requests.map(request).concat());
    let view = local.server.work();
    _ = local.write([Op::set("first", "1"), Op::set("gone", "1")].into());
    view.into_iter().for_each(|(number, ask)| local.answer(number, ask));
    let commit = local.server.work();
    _ = local.write([Op::set("second", "1"), Op::set("third", "1"), Op::delete("gone")].into());
    commit.into_iter().for_each(|(number, ask)| local.answer(number, ask));
    _ = local.write(Op::set("too late", "1").into());
    let replies = String::from_utf8(local.read()).expect("text");
    let keys = "*4\r\n$5\r\nfirst\r\n$4\r\nmine\r\n$6\r\nsecond\r\n$5\r\nthird\r\n";
    let expected = format!("*7\r\n+OK\r\n:4\r\n{keys}*2\r\n$1\r\n0\r\n{keys}:1\r\n$");
    assert!(replies.contains(&expected) && !replies.contains("gone"), "{replies}");
    assert_eq!(ask(&mut local, &request("DBSIZE")), ":5\r\n");
}

/// As clients do that take one of so many slots.
#[test]
fn of_two_transactions_that_add_a_key_and_count_one_sees_the_other() {
    let mut local = LocalRedis::default();
    let ids = [CLIENT, connect(&mut local, 8)];
    for id in ids {
        local.server.receive(
            id,
            &["MULTI", &format!("SET {} 1", id.0), "DBSIZE", "EXEC"].map(request).concat(),
        );
    }
    let counts = ids.map(|id| ask_as(&mut local, id, &[]).lines().last().map(String::from));
    assert_eq!(counts, [Some(":1".into()), Some(":2".into())]);

    local.server.receive(CLIENT, &["MULTI", "SET k 1", "DBSIZE", "EXEC"].map(request).concat());
    step(&mut local);
    _ = local.write(Op::set("other", "1").into());
    step(&mut local);
    let (number, _) = local.server.work().remove(0);
    local.server.answered(
        number,
        Answer::Updates(Ok(diskeyval_proto::Watched::Gap { view: local.store.view() })),
    );
    assert!(
        ask_as(&mut local, CLIENT, &[])
            .contains("*2\r\n+OK\r\n-ERR the transaction has taken effect")
    );
}

#[test]
fn a_key_expires_at_the_time_that_was_set() {
    let mut local = LocalRedis::default();
    let (now, end) = (1_800_000_000_123, 1_800_000_100_000_u64);
    for (lines, left) in [
        (&[format!("SET k v PXAT {end}")][..], 100_000),
        (&["SET k v".into(), format!("PEXPIREAT k {end}")], 99_000),
        (
            &[
                "SET k v".into(),
                format!("GETEX k PXAT {end}"),
                "RENAME k j".into(),
                "RENAME j k".into(),
            ],
            98_000,
        ),
    ] {
        // The time in the state is another one, and does not go on meanwhile.
        local.server.set_time(Instant::ZERO, Duration::from_millis(end - left));
        lines.iter().for_each(|line| _ = ask(&mut local, &request(line)));
        local.server.set_time(Instant::ZERO, Duration::from_millis(end - left + 500));
        assert_eq!(ask(&mut local, &request("PEXPIRETIME k")), format!(":{end}\r\n"), "{lines:?}");
        assert_eq!(
            ask(&mut local, &request("PTTL k")),
            format!(":{left}\r\n"),
            "the time of day does not count"
        );
        assert_eq!(ask(&mut local, &request(&format!("PEXPIREAT k {end} LT"))), ":0\r\n");
    }
    // Another node has set another time.
    local.server.set_time(Instant::ZERO, Duration::from_millis(now));
    _ = local.write(Op::set("k", "v").expires(core::time::Duration::from_secs(7)).into());
    assert_eq!(ask(&mut local, &request("PTTL k")), ":7000\r\n");
}

/// So that it can serve as a check of the node's health, unlike `PING`.
#[test]
fn info_replication_and_sentinel_need_a_majority() {
    let mut local = LocalRedis::default();
    let without_majority = |local: &mut LocalRedis, line: &str| {
        local.server.receive(CLIENT, &request(line));
        for (number, ask) in local.server.work() {
            let why = Refusal::NoQuorum { why: "n2 does not answer".into() };
            match ask {
                Ask::View(Read::Linearizable) => {
                    local.server.answered(number, Answer::Viewed(Err(why.into())));
                }
                ask => local.answer(number, ask),
            }
        }
        String::from_utf8(local.read()).expect("text")
    };
    for mode in ["READWRITE", "READONLY"] {
        assert_eq!(without_majority(&mut local, mode), "+OK\r\n");
        assert_eq!(without_majority(&mut local, "PING"), "+PONG\r\n");
        let refused = without_majority(&mut local, "INFO replication");
        assert_eq!(refused, "-TRYAGAIN refused: no quorum: n2 does not answer\r\n");
    }
    assert!(ask(&mut local, &request("INFO replication")).contains("role:master"));
    assert_eq!(without_majority(&mut local, "DBSIZE"), ":0\r\n", "a local read");
    let master = "SENTINEL get-master-addr-by-name any";
    assert_eq!(without_majority(&mut local, master), "*-1\r\n");
    expect(&mut local, &[(master, "*2\r\n$9\r\n127.0.0.1\r\n$4\r\n6379\r\n")]);
}

#[test]
fn a_connection_chooses_how_it_reads() {
    let mut local = LocalRedis::default();
    for (word, read) in
        [("LEASE", Read::Lease), ("LOCAL", Read::Local), ("LINEARIZABLE", Read::Linearizable)]
    {
        expect(&mut local, &[(&format!("CLIENT READS {word}"), "+OK")]);
        for (line, expected) in [("GET k", read), ("GETDEL k", Read::Linearizable)] {
            local.server.receive(CLIENT, &request(line));
            let (number, ask) = local.server.work().remove(0);
            core::assert_matches!(ask, Ask::View(read) if read == expected, "{line}");
            local.answer(number, ask);
            assert_eq!(local.read(), b"$-1\r\n");
        }
    }
}

/// A transaction of a few bytes can ask for the same value again and again.
#[test]
fn an_answer_has_a_limit() {
    let mut local = LocalRedis::new(100, 1_000_000);
    ask(&mut local, &set("k", 1_000_000));
    ask(&mut local, &[request("MULTI"), request("SET n 1"), request("GET k").repeat(300)].concat());
    let refused = ask(&mut local, &request("EXEC"));
    assert!(refused.starts_with("-ERR the answer has "), "{refused}");
    assert_eq!(ask(&mut local, &request("EXISTS n")), ":0\r\n", "it has no effect");
}
