//! No request holds up the other clients for long.

use alloc::sync::Arc;
use core::sync::atomic::{AtomicU64, Ordering};

use super::*;

const OTHER: ClientId = ClientId(8);

/// Returns a server with a second client, a value `large` of 1 MB, and 100 keys of 100 bytes.
fn filled() -> LocalRedis {
    let mut local = LocalRedis::new(1000, 1_000_000);
    connect(&mut local, OTHER.0);
    ask(&mut local, &set("large", 1_000_000));
    _ = local.write(Vec::from_iter((0..100).map(|key| Op::set(format!("{key:0100}"), "v"))).into());
    local
}

/// A pattern that fits nothing, and compares each byte of a text with 8000 others.
fn slow_pattern() -> String {
    format!("*[{}]", "!".repeat(8000))
}

/// Answers all requests of the server up to its next job.
fn next_job(local: &mut LocalRedis) -> Option<(RequestId, Ask)> {
    let mut job = None;
    while job.is_none() && local.server.has_work() {
        for (number, ask) in local.server.work() {
            match ask {
                Ask::Run(_) => job = Some((number, ask)),
                ask => local.answer(number, ask),
            }
        }
    }
    job
}

fn block(lines: &[&str]) -> Vec<u8> {
    ["MULTI"].iter().chain(lines).chain(&["EXEC"]).flat_map(|line| request(line)).collect()
}

#[test]
fn others_are_served_while_a_long_request_runs() {
    let (slow, long) = (slow_pattern(), "c".repeat(900));
    let requests = [
        (request(&format!("KEYS {slow}")), "*0\r\n"),
        (request(&format!("SCAN 0 COUNT 1000 MATCH {slow}")), "0\r\n*0\r\n"),
        (request(&format!("HSCAN hash 0 MATCH {slow}")), "0\r\n*0\r\n"),
        (request(&format!("PUBSUB CHANNELS {slow}")), "*0\r\n"),
        (request(&format!("PUBLISH {long} m")), ":1\r\n"),
        (block(&["KEYS *x"; 1000]), "*0\r\n*0\r\n"),
        (
            block(&["COPY large copy REPLACE", "SETRANGE copy 7 x"].repeat(200)),
            ":1\r\n:1000000\r\n",
        ),
        #[cfg(feature = "scripts")]
        (request(&format!("EVAL \"return redis.pcall('keys', ARGV[1])\" 0 {slow}")), "*0\r\n"),
    ];
    for (sent, end) in requests {
        let mut local = filled();
        let subscriber = connect(&mut local, 9);
        ask_as(
            &mut local,
            subscriber,
            &[&format!("SUBSCRIBE {long}"), &format!("PSUBSCRIBE {slow}")],
        );
        expect(&mut local, &[(&format!("HSET hash {long} v"), ":1")]);
        local.server.receive(CLIENT, &sent);
        let name = String::from_utf8_lossy(&sent[..50]);
        let (number, job) =
            next_job(&mut local).unwrap_or_else(|| panic!("{name} has run in one go"));
        assert_eq!(
            ask_as(&mut local, OTHER, &["INCR n", "GETRANGE large 7 7"]),
            ":1\r\n$1\r\nv\r\n"
        );
        local.answer(number, job);
        assert!(local.read().ends_with(end.as_bytes()), "{name}");
    }
}

#[test]
fn usual_requests_need_no_thread() {
    let mut local = filled();
    let sets: Vec<String> = (0..1000).map(|key| format!("SET k{key} v EX 100")).collect();
    let sets = block(&sets.iter().map(String::as_str).collect::<Vec<_>>());
    let edits = block(&["SETRANGE large 7 x"; 1000]);
    for sent in [
        sets,
        edits,
        request("KEYS *1*"),
        request("SCAN 0 COUNT 1000 MATCH k*"),
        request("APPEND k1 x"),
    ] {
        local.server.receive(CLIENT, &sent);
        assert!(next_job(&mut local).is_none());
        assert!(!local.read().contains(&b'-'));
    }
}

#[test]
fn a_long_block_is_atomic_and_lists_the_keys_of_its_commit() {
    let mut local = filled();
    let slow = format!("KEYS {}", slow_pattern());
    local.server.receive(CLIENT, &block(&["INCR n", &slow, "KEYS new*"]));
    // The first attempt conflicts, and the lists of the second are outdated.
    for write in [Op::set("n", "7"), Op::set("new", "v")] {
        let (number, job) = next_job(&mut local).expect("a job");
        _ = local.write(write.into());
        local.answer(number, job);
    }
    assert!(local.read().ends_with(b"*3\r\n:8\r\n*0\r\n*1\r\n$3\r\nnew\r\n"));
    expect(&mut local, &[("GET n", "$1\r\n8")]);
}

/// Each reading of this clock takes a second.
#[test]
fn a_request_that_takes_too_long_has_no_effect() {
    let seconds = AtomicU64::new(0);
    let clock =
        move || Instant::ZERO + Duration::from_secs(seconds.fetch_add(1, Ordering::Relaxed));
    let clock = Some(Clock(Arc::new(clock)));
    let mut local = filled();
    let settings = Settings { max_key: 1000, max_value: 10_000, clock, ..Settings::default() };
    local.server = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
    local.server.connect(CLIENT, Endpoints::default());
    assert!(ask(&mut local, &block(&["INCR n"; 200])).ends_with(":200\r\n"));
    let replies = ask(&mut local, &block(&["INCR n", &format!("KEYS {}", slow_pattern())]));
    assert!(
        replies
            .contains("+QUEUED\r\n-ERR the request has no effect: it takes more than 10 seconds")
    );
    expect(&mut local, &[("GET n", "$3\r\n200")]);
}

#[test]
fn a_pipeline_of_slow_requests_lets_others_have_their_turn() {
    let slow = slow_pattern();
    // Each `PUBSUB` waits for the other nodes.
    for (command, in_first_turn) in [("HSCAN hash 0 MATCH", 2), ("PUBSUB CHANNELS", 0)] {
        let (mut local, name) = (filled(), "c".repeat(400));
        ask_as(&mut local, OTHER, &[&format!("HSET hash {name} v"), &format!("SUBSCRIBE {name}")]);
        local.server.receive(CLIENT, &request(&format!("{command} {slow}")).repeat(3));
        step(&mut local);
        let count = |replies: &[u8]| String::from_utf8_lossy(replies).matches("*0").count();
        assert_eq!(count(local.server.unread(CLIENT)), in_first_turn);
        assert_eq!(count(&local.read()), 3);
    }
}

#[test]
fn a_pattern_has_a_limit_after_its_literal_prefix() {
    let mut local = filled();
    let longest = format!("{}{}", "k".repeat(9000), "?".repeat(8192));
    for command in
        ["KEYS", "SCAN 0 MATCH", "HSCAN h 0 MATCH", "PUBSUB CHANNELS", "CONFIG GET", "PSUBSCRIBE"]
    {
        let refused =
            "-ERR the pattern has 8193 bytes from its first wildcard on, and the limit is 8192";
        expect(
            &mut local,
            &[(&format!("{command} {longest}?"), refused), (&format!("{command} {longest}"), "*")],
        );
    }
}

#[test]
fn a_large_reply_is_written_in_several_turns_and_keeps_its_place() {
    let mut local = filled();
    ask_as(&mut local, CLIENT, &["HELLO 3", "SUBSCRIBE news"]);
    let mget = format!("MGET{}", " large".repeat(20));
    local.server.receive(CLIENT, &[block(&[&mget]), request("PING")].concat());
    (0..2).for_each(|_| step(&mut local));
    assert!((1_000_000..8_000_000).contains(&local.server.unread(CLIENT).len()));
    assert_eq!(ask_as(&mut local, OTHER, &["PUBLISH news m"]), ":1\r\n");
    let value = format!("$1000000\r\n{}\r\n", "v".repeat(1_000_000));
    let message = ">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nm\r\n";
    let expected = format!("+OK\r\n+QUEUED\r\n*1\r\n*20\r\n{}{message}+PONG\r\n", value.repeat(20));
    assert!(local.read() == expected.as_bytes());
}

#[test]
fn a_message_for_many_takes_several_turns_and_ends_with_the_subscription() {
    let mut local = filled();
    let ids: Vec<ClientId> = (10..20).map(|id| connect(&mut local, id)).collect();
    ids.iter().for_each(|id| _ = ask_as(&mut local, *id, &["PSUBSCRIBE n*"]));
    let text = "m".repeat(600_000);
    let publish = format!("*3\r\n$7\r\nPUBLISH\r\n$4\r\nnews\r\n$600000\r\n{text}\r\n");
    local.server.receive(CLIENT, publish.as_bytes());
    (0..2).for_each(|_| step(&mut local));
    assert_eq!(ids.iter().filter(|id| !local.server.unread(**id).is_empty()).count(), 2);
    assert!(ask_as(&mut local, ids[9], &["PUNSUBSCRIBE"]).ends_with(":0\r\n"));
    for id in &ids[..9] {
        assert_eq!(local.read_as(*id).len(), 600_047);
    }
}

#[test]
fn many_subscriptions_come_and_go_in_several_turns() {
    let mut local = filled();
    let names: String = (0..8000).map(|name| format!(" {name}*")).collect();
    let lines = [(format!("PSUBSCRIBE{names}"), ":8000\r\n"), ("PUNSUBSCRIBE".into(), ":0\r\n")];
    for (line, count) in lines.iter().chain(&lines[..1]) {
        local.server.receive(CLIENT, &request(line));
        local.server.receive(CLIENT, &request("PING end"));
        (0..if line.starts_with("PS") { 2 } else { 1 }).for_each(|_| step(&mut local));
        let confirmations =
            |replies: &[u8]| String::from_utf8_lossy(replies).matches("subscribe").count();
        assert!((1..8000).contains(&confirmations(local.server.unread(CLIENT))));
        let replies = local.read();
        assert!(confirmations(&replies) == 8000 && replies.ends_with(b"end\r\n"));
        assert_eq!(ask_as(&mut local, OTHER, &["PUBSUB NUMPAT"]), *count);
    }
    local.server.disconnect(CLIENT);
    local.work();
    assert_eq!(ask_as(&mut local, OTHER, &["PUBSUB NUMPAT"]), ":0\r\n");
}

#[test]
fn the_last_of_many_channels_gets_the_events_after_its_confirmation() {
    let mut local = filled();
    let names: String = (0..8000).map(|name| format!(" {name}")).collect();
    local.server.receive(CLIENT, &request(&format!("SUBSCRIBE{names} __keyevent@0__:del")));
    while !local.server.unread(CLIENT).ends_with(b":8001\r\n") {
        let asks = local.server.work();
        if local.server.unread(CLIENT).ends_with(b":8001\r\n") {
            _ = local.write(Op::delete("large").into());
        }
        asks.into_iter().for_each(|(number, ask)| local.answer(number, ask));
    }
    assert!(local.read().ends_with(b"large\r\n"));
}

#[test]
fn a_block_lists_the_clients_only_so_often() {
    let mut local = filled();
    (10..1000).for_each(|id| _ = connect(&mut local, id));
    assert!(ask(&mut local, &block(&["CLIENT KILL ID 5"; 100])).ends_with(":0\r\n:0\r\n"));
    let replies = ask(&mut local, &block(&["CLIENT LIST"; 110]));
    assert!(replies.contains("more than 100 ms") && replies.contains("-EXECABORT"));
}
