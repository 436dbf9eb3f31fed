//! Clients of a node whose quota is reached.

use diskeyval_proto::internal::ViewExt;
use diskeyval_proto::internal::fixtures::{operations, out_of_memory};

use super::*;

/// Sends one request or pipeline for each client at once, to a node that refuses every batch that
/// grows the state.
fn at_the_quota(local: &mut LocalRedis, sent: &[&[&str]]) -> Vec<String> {
    let ids = (100..100 + sent.len() as u64).map(ClientId);
    for (id, lines) in ids.clone().zip(sent) {
        local.server.disconnect(id);
        local.server.connect(id, Endpoints::default());
        lines.iter().for_each(|line| local.server.receive(id, &request(line)));
    }
    while local.server.has_work() {
        for (number, ask) in local.server.work() {
            local.answer_by(number, ask, |local, batch| {
                let grows =
                    operations(batch.clone()).iter().any(|op| local.store.view().grows_by(op));
                if grows { Err(out_of_memory().into()) } else { Ok(local.write(batch)) }
            });
        }
    }
    let first_words = |id| {
        let replies = String::from_utf8_lossy(local.server.unread(id)).into_owned();
        replies.lines().filter_map(|line| line.split(' ').next()).collect::<Vec<_>>().join(" ")
    };
    ids.map(first_words).collect()
}

#[test]
fn writes_that_do_not_grow_succeed_beside_those_that_do() {
    let mut local = LocalRedis::default();
    expect(&mut local, &[("MSET a 1 b 1 c 1 d 1 n 1", "+OK")]);
    let first = at_the_quota(
        &mut local,
        &[&["SET new 1"], &["DEL a"], &["INCR n"], &["SET d 2"], &["SET new 2", "DEL b", "INCR m"]],
    );
    assert_eq!(first, ["-OOM", ":1", ":2", "+OK", "-OOM :1 -OOM"]);
    let second = at_the_quota(&mut local, &[&["SET new 1"], &["SET c 2"], &["EXPIRE d 100"]]);
    assert_eq!(second, ["-OOM", "+OK", ":1"]);
    expect(&mut local, &[("EXISTS new m a b", ":0"), ("GET c", "$1\r\n2"), ("GET n", "$1\r\n2")]);
}

#[test]
fn a_field_is_deleted_while_others_add_fields_to_the_same_hash() {
    let mut local = LocalRedis::default();
    expect(&mut local, &[("HSET h a 1111111111111111111111 b 1 c 1", ":3")]);
    let long = format!("HSET h new {}", "x".repeat(200));
    let replies = at_the_quota(&mut local, &[&[&long], &["HDEL h b"], &[&long, "HDEL h c"]]);
    assert_eq!(replies, ["-OOM", ":1", "-OOM :1"]);
    expect(&mut local, &[("HLEN h", ":1")]);
}

#[test]
fn open_transactions_count_for_the_buffers() {
    let settings = Settings {
        max_key: 100,
        max_value: 100_000,
        buffer_bytes: Some(200_000),
        ..Default::default()
    };
    let mut server = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
    let replies: Vec<String> = (1..=4)
        .map(ClientId)
        .map(|id| {
            server.connect(id, Endpoints::default());
            server.receive(id, &[request("MULTI"), set("k", 90_000)].concat());
            server.work();
            String::from_utf8_lossy(server.unread(id)).into_owned()
        })
        .collect();
    assert_eq!(replies[2], "+OK\r\n+QUEUED\r\n");
    assert!(
        replies[3].starts_with("+OK\r\n-TRYAGAIN") && replies[3].contains("`bufferBytes`"),
        "{}",
        replies[3]
    );
}

#[test]
fn a_list_of_keys_stays_within_the_buffers() {
    let mut local = LocalRedis::default();
    let settings = Settings {
        max_key: 1000,
        max_value: 1000,
        buffer_bytes: Some(200_000),
        ..Default::default()
    };
    local.server = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
    let id = connect(&mut local, 8);
    for key in 0..400 {
        assert_eq!(ask_as(&mut local, id, &[&format!("SET {key:0900} v")]), "+OK\r\n");
    }
    assert!(ask_as(&mut local, id, &["KEYS *"]).contains("bufferBytes"));
    let page = ask_as(&mut local, id, &["SCAN 0 COUNT 1000000"]);
    assert!(
        (50_000..200_000).contains(&page.len()) && page.lines().nth(2) != Some("0"),
        "{} bytes",
        page.len()
    );
}
