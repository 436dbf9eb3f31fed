//! What a request costs does not depend on the data of other requests.

use diskeyval_proto::internal::{Action, BatchExt, OpExt};

use super::*;

/// Sends requests at once. Returns the bytes of their batches, which the node refuses if they have a patch and `is_old`.
fn logged(local: &mut LocalRedis, lines: &[&str], is_old: bool) -> usize {
    lines.iter().for_each(|line| local.server.receive(CLIENT, &request(line)));
    let mut bytes = 0;
    while local.server.has_work() {
        for (number, ask) in local.server.work() {
            local.answer_by(number, ask, |local, batch| {
                if is_old && batch.operations().iter().any(|op| matches!(op.action(), Action::Patch(..))) {
                    return Err(Refusal::NotYet { why: "n2 runs an older version".into() }.into());
                }
                bytes += batch.size();
                Ok(local.write(batch))
            });
        }
    }
    let replies = String::from_utf8_lossy(&local.read()).into_owned();
    assert!(!replies.is_empty() && !replies.contains('-'), "{replies}");
    bytes
}

fn with_large_values(is_old: bool) -> LocalRedis {
    let mut local = LocalRedis::new(100, 1_000_000);
    ask(&mut local, &set("text", 500_000));
    for thousand in 0..10 {
        let pairs: String = (0..1000).map(|field| format!(" f{thousand}.{field} {:040}", 0)).collect();
        logged(&mut local, &[&format!("HSET hash{pairs}")], is_old);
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
        &[("HMGET hash f3.7 new f0.0", "*3\r\n$5\r\nshort\r\n$3\r\n100\r\n$-1"), ("HLEN hash", ":10000")],
    );
    expect(local, &[("GETRANGE text 999 1006", "$8\r\nvmiddlev"), ("GETRANGE text -4 -1", "$4\r\nvend")]);
}

#[test]
fn an_edit_logs_about_what_it_changes() {
    let mut local = with_large_values(false);
    for line in EDITS {
        let bytes = logged(&mut local, &[line], false);
        assert!(bytes < 200, "{line}: {bytes} bytes");
    }
    check_edits(&mut local);
    let mut local = with_large_values(false);
    assert!(logged(&mut local, &EDITS, false) < 500);
    check_edits(&mut local);
}

#[test]
fn a_cluster_without_level_3_gets_whole_values() {
    let mut local = with_large_values(true);
    assert!(logged(&mut local, &EDITS, true) > 500_000);
    check_edits(&mut local);
}

#[test]
fn no_client_ends_the_cursor_of_another() {
    let mut local = LocalRedis::default();
    expect(&mut local, &[("MSET a 1 b 1 c 1", "+OK")]);
    let first = ask(&mut local, &request("SCAN 0 COUNT 1"));
    let other = connect(&mut local, 8);
    ask_as(&mut local, other, &["SCAN 0 COUNT 1"].repeat(70_000));
    let cursor = first.lines().nth(2).expect("a cursor");
    assert!(ask(&mut local, &request(&format!("SCAN {cursor}"))).ends_with("$1\r\nb\r\n$1\r\nc\r\n"));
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
        let drawn: alloc::collections::BTreeSet<&str> = drawn.lines().filter(|line| *line != "$1").collect();
        assert!(drawn.iter().eq(names), "{drawn:?}");
    }
    let info = ask(&mut local, &request("INFO keyspace"));
    assert!(
        info.contains("db0:keys=2,expires=0,avg_ttl=0\r\ndb1:keys=1,expires=1,avg_ttl=0\r\ndb10:keys=1,"),
        "{info}"
    );
}
