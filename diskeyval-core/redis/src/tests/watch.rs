//! `WATCH` sees every change of its keys.

use super::*;

const EXEC: [&str; 3] = ["MULTI", "SET result 1", "EXEC"];

#[test]
fn a_key_that_came_and_went_fails_the_transaction() {
    for (lines, fails) in [
        (&["SET busy 1", "DEL busy"][..], true),
        (&["MULTI", "SET busy 1", "DEL busy", "EXEC"], true),
        (&["HSET busy f 1", "RENAME busy other"], true),
        (&["DEL busy", "SET other 1", "DEL other", "SET busy 1 XX"], false),
    ] {
        // The other client comes before the view of `EXEC`, or between that and its commit.
        for is_after_view in [false, true] {
            let mut local = LocalRedis::default();
            let other = connect(&mut local, 8);
            expect(
                &mut local,
                &[
                    ("WATCH first", "+OK"),
                    ("MULTI", "+OK"),
                    ("SET k 1", "+QUEUED"),
                    ("EXEC", "*1"),
                    ("WATCH busy", "+OK"),
                ],
            );
            let mut commit = Vec::new();
            if is_after_view {
                local.server.receive(CLIENT, &EXEC.map(request).concat());
                step(&mut local);
                commit = local.server.work();
            }
            lines.iter().for_each(|line| local.server.receive(other, &request(line)));
            for millis in 1..20 {
                set_clock(&mut local, millis);
                local.work();
            }
            commit.into_iter().for_each(|(number, ask)| local.answer(number, ask));
            let replies = ask_as(&mut local, CLIENT, if is_after_view { &[] } else { &EXEC });
            assert!(
                replies.ends_with(if fails { "*-1\r\n" } else { "*1\r\n+OK\r\n" }),
                "{lines:?} {is_after_view}: {replies}"
            );
        }
    }
}

#[test]
fn a_refused_watch_fails_the_next_transaction() {
    let mut local = LocalRedis::default();
    local.server.receive(CLIENT, &request("WATCH k"));
    let (number, _) = local.server.work().remove(0);
    local
        .server
        .answered(number, Answer::Viewed(Err(Refusal::NoQuorum { why: "none".into() }.into())));
    assert!(ask_as(&mut local, CLIENT, &EXEC).ends_with("+QUEUED\r\n*-1\r\n"));
    expect(&mut local, &[("WATCH __redis__/k", "-ERR")]);
    assert!(ask_as(&mut local, CLIENT, &EXEC).contains("-EXECABORT"));
    assert!(ask_as(&mut local, CLIENT, &EXEC).ends_with("*1\r\n+OK\r\n"), "only the next one");
}
