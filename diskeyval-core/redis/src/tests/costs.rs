//! What a request costs does not depend on the data of other requests.

use super::*;

/// Sends requests at once. Returns the bytes of their batches.
fn logged(local: &mut LocalRedis, lines: &[&str]) -> usize {
    lines.iter().for_each(|line| local.server.receive(CLIENT, &request(line)));
    let mut bytes = 0;
    while local.server.has_work() {
        for (number, ask) in local.server.work() {
            local.answer_by(number, ask, |local, batch| {
                bytes += batch.size();
                Ok(local.write(batch))
            });
        }
    }
    let replies = String::from_utf8_lossy(&local.read()).into_owned();
    assert!(!replies.is_empty() && !replies.contains('-'), "{replies}");
    bytes
}

fn with_large_values() -> LocalRedis {
    let mut local = LocalRedis::new(100, 1_000_000);
    ask(&mut local, &set("text", 500_000));
    for thousand in 0..10 {
        let pairs: String =
            (0..1000).map(|field| format!(" f{thousand}.{field} {:040}", 0)).collect();
        logged(&mut local, &[&format!("HSET hash{pairs}")]);
    }
    local
}

const EDITS: [&str; 8] = [
    "HSET hash f3.7 short",
    "HSET hash new 1",
    "HINCRBY hash new 99",
    "HDEL hash f0.0",
    "APPEND text end",
    "SETRANGE text 1000 middle",
    "EXPIRE hash 100 NX",
    "PERSIST hash",
];

fn check_edits(local: &mut LocalRedis) {
    expect(
        local,
        &[
            ("HMGET hash f3.7 new f0.0", "*3\r\n$5\r\nshort\r\n$3\r\n100\r\n$-1"),
            ("HLEN hash", ":10000"),
        ],
    );
    expect(
        local,
        &[("GETRANGE text 999 1006", "$8\r\nvmiddlev"), ("GETRANGE text -4 -1", "$4\r\nvend")],
    );
}

#[test]
fn an_edit_logs_about_what_it_changes() {
    let mut local = with_large_values();
    for line in EDITS {
        let bytes = logged(&mut local, &[line]);
        assert!(bytes < 200, "{line}: {bytes} bytes");
    }
    check_edits(&mut local);
    let mut local = with_large_values();
    assert!(logged(&mut local, &EDITS) < 500);
    check_edits(&mut local);
}

/// A turn ends when its edits have copied 32 MiB.
#[test]
fn pipelined_edits_do_not_copy_their_value_each_time() {
    let mut local = with_large_values();
    for edit in [
        "SETRANGE text #00 x",
        "APPEND text #",
        "HSET hash f7.# ________________________________________",
    ] {
        let lines: Vec<String> =
            (100..600).map(|nth| edit.replace('#', &nth.to_string())).collect();
        local.updates.clear();
        logged(&mut local, &lines.iter().map(String::as_str).collect::<Vec<_>>());
        assert_eq!(local.updates.len(), 1, "{edit}");
    }
    expect(
        &mut local,
        &[("GETRANGE text 59899 59901", "$3\r\nvxv"), ("GETRANGE text -6 -1", "$6\r\n598599")],
    );
}

#[test]
fn an_edit_in_place_changes_no_earlier_reply() {
    let mut local = with_large_values();
    let lines =
        ["SETRANGE text 0 a", "SETRANGE text 1 b", "GETRANGE text 0 2", "SETRANGE text 0 xyz"];
    assert!(ask_as(&mut local, CLIENT, &lines).contains("\r\nabv\r\n"));
    expect(&mut local, &[("GETRANGE text 0 3", "$4\r\nxyzv")]);
}

/// With so many keys, the server takes several requests of a pipeline at once.
#[test]
fn requests_that_were_taken_ahead_keep_their_order() {
    let mut local = spacious();
    for thousand in 0..21 {
        let ops = (0..1000).map(|key| Op::set(format!("{thousand}.{key}"), ""));
        _ = local.write(ops.collect::<Vec<_>>().into());
    }
    let (mut lines, mut expected) = (Vec::new(), String::new());
    for round in 1..40 {
        lines.extend((0..round).map(|key| format!("STRLEN 1.{key}")));
        lines.extend([format!("APPEND 1.{round} x"), "APPEND 1.0 x".into(), "APPEND 1.0 x".into()]);
        expected += &format!(
            ":{}\r\n{}:{}\r\n:{}\r\n",
            2 * round - 2,
            ":1\r\n".repeat(round),
            2 * round - 1,
            2 * round
        );
        if round % 3 == 0 {
            lines.push("PING".into());
            expected += "+PONG\r\n";
        }
    }
    assert_eq!(
        ask_as(&mut local, CLIENT, &lines.iter().map(String::as_str).collect::<Vec<_>>()),
        expected
    );
}

#[test]
fn no_client_ends_the_cursor_of_another() {
    let mut local = LocalRedis::default();
    expect(&mut local, &[("MSET a 1 b 1 c 1", "+OK")]);
    let first = ask(&mut local, &request("SCAN 0 COUNT 1"));
    let other = connect(&mut local, 8);
    ask_as(&mut local, other, &["SCAN 0 COUNT 1"].repeat(70_000));
    let cursor = first.lines().nth(2).expect("a cursor");
    assert!(
        ask(&mut local, &request(&format!("SCAN {cursor}"))).ends_with("$1\r\nb\r\n$1\r\nc\r\n")
    );
}

#[test]
fn keys_are_counted_and_drawn_in_each_database() {
    let mut local = LocalRedis::default();
    expect(
        &mut local,
        &[
            ("MSET a 1 z 1", "+OK"),
            ("SELECT 1", "+OK"),
            ("SET b 1 EX 9", "+OK"),
            ("SELECT 10", "+OK"),
            ("SET c 1", "+OK"),
        ],
    );
    for (database, names) in [(0, &["a", "z"][..]), (1, &["b"]), (10, &["c"])] {
        expect(
            &mut local,
            &[(&format!("SELECT {database}"), "+OK"), ("DBSIZE", &format!(":{}", names.len()))],
        );
        let drawn = ask_as(&mut local, CLIENT, &["RANDOMKEY"; 20]);
        let drawn: alloc::collections::BTreeSet<&str> =
            drawn.lines().filter(|line| *line != "$1").collect();
        assert!(drawn.iter().eq(names), "{drawn:?}");
    }
    let info = ask(&mut local, &request("INFO keyspace"));
    assert!(
        info.contains(
            "db0:keys=2,expires=0,avg_ttl=0\r\ndb1:keys=1,expires=1,avg_ttl=0\r\ndb10:keys=1,"
        ),
        "{info}"
    );
}

#[test]
fn the_count_of_a_block_follows_its_changes() {
    let mut local = LocalRedis::default();
    expect(&mut local, &[("MSET a 1 b 1", "+OK")]);
    let steps = [
        ("GET a", 2),
        ("SET c 1", 3),
        ("SET a 2", 3),
        ("DEL a c", 1),
        ("COPY b b DB 1", 1),
        ("SELECT 1", 1),
        ("SET x 1", 2),
        ("SELECT 0", 1),
        ("SET a 3", 2),
        #[cfg(feature = "scripts")]
        ("EVAL \"redis.call('del', 'a', 'b') error()\" 0", 2),
    ];
    ask(&mut local, &request("MULTI"));
    steps.iter().for_each(|(line, _)| _ = ask_as(&mut local, CLIENT, &[line, "DBSIZE"]));
    let replies = local.ask(&request("EXEC"));
    let mut rest = replies.splitn(2, |byte| *byte == b'\n').last().expect("a list");
    for (line, count) in steps {
        let mut reply = Vec::new();
        (0..2).for_each(|_| read_reply(&mut rest, &mut reply));
        assert!(reply.ends_with(format!("\n:{count}\r\n").as_bytes()), "{line}");
    }
}
