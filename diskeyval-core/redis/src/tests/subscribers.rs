//! Messages and keyspace events.

use super::*;

/// Returns the events that a subscriber of `__keyspace@0__:*` has not read yet.
fn events(local: &mut LocalRedis, id: ClientId) -> String {
    let text = ask_as(local, id, &[]);
    let lines: Vec<&str> = text.lines().collect();
    let event =
        |message: &[&str]| format!("{} {}", message[8], &message[6]["__keyspace@0__:".len()..]);
    lines.chunks(9).map(event).collect::<Vec<_>>().join(", ")
}

#[test]
fn each_command_reports_its_events_whatever_shares_its_batch() {
    let mut local = LocalRedis::default();
    let listener = connect(&mut local, 8);
    ask_as(&mut local, listener, &["PSUBSCRIBE __keyspace@0__:*"]);
    let blind = ["SET a 1 EX 9", "INCR a", "INCR a", "SET a 2 NX", "EXPIRE a 8", "DEL a b"];
    let expected = "set a, expire a, incrby a, incrby a, expire a, del a";
    ask_as(&mut local, CLIENT, &blind);
    assert_eq!(events(&mut local, listener), expected);
    ask_as(&mut local, CLIENT, &[&["MULTI"][..], &blind, &["EXEC"]].concat());
    assert_eq!(events(&mut local, listener), expected);
    ask_as(
        &mut local,
        CLIENT,
        &["HSET z f 1", "HINCRBY z f 1", "RENAME z a", "HDEL a f", "APPEND b x", "COPY b c"],
    );
    assert_eq!(
        events(&mut local, listener),
        "hset z, hincrby z, rename_from z, rename_to a, hdel a, del a, append b, copy_to c"
    );
}

#[test]
fn only_a_subscriber_that_has_missed_something_is_disconnected() {
    let mut local = spacious();
    let (of_news, of_keys) = (connect(&mut local, 8), connect(&mut local, 9));
    ask_as(&mut local, of_news, &["SUBSCRIBE news"]);
    ask_as(&mut local, of_keys, &["SUBSCRIBE __keyevent@0__:del"]);
    // The server does not get its turn while others write more than the journal holds.
    for _ in 0..30 {
        _ = local
            .write(Vec::from_iter((0..1000).map(|key| Op::set(format!("k{key}"), "v"))).into());
    }
    expect(&mut local, &[("PUBLISH news hello", ":1")]);
    assert!(ask_as(&mut local, of_news, &[]).ends_with("hello\r\n"));
    assert_eq!([of_news, of_keys].map(|id| local.server.has_ended(id)), [false, true]);
}

#[test]
fn a_client_subscribes_to_as_many_channels_as_there_is_memory_for() {
    let mut local = LocalRedis::default();
    let lines: Vec<String> = (0..20_000).map(|number| format!("SUBSCRIBE c{number}")).collect();
    let replies = ask_as(&mut local, CLIENT, &lines.iter().map(String::as_str).collect::<Vec<_>>());
    assert!(
        replies.ends_with(":20000\r\n") && local.asked < 100,
        "{} requests to the node",
        local.asked
    );

    let settings = Settings {
        max_key: 100,
        max_value: 1000,
        buffer_bytes: Some(1 << 20),
        ..Settings::default()
    };
    local.server = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
    let id = connect(&mut local, 8);
    let replies =
        ask_as(&mut local, id, &lines[..2000].iter().map(String::as_str).collect::<Vec<_>>());
    assert!(replies.contains(":500\r\n") && replies.ends_with("(limit `bufferBytes`)\r\n"));
}
